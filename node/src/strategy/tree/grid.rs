//! Arranges the nodes in a grid, and derives the spanning tree of the `tree` strategy from it.

use crate::message::PeerId;

/// The spanning tree along which the `tree` strategy forwards values.
///
/// The nodes fill a grid of side ⌈√N⌉ row by row. The leader is the middle cell of the middle row, and its
/// column is the spine. Values run up and down the spine, and from each of its cells outwards along the row.
#[derive(Clone, Copy, Debug)]
pub struct TreeGrid {
    nodes: u32,
    side: u32,
    leader: PeerId,
}

impl TreeGrid {
    /// Lays out a cluster of `nodes` nodes.
    pub fn new(nodes: u32) -> TreeGrid {
        let mut side = 1;
        while side * side < nodes {
            side += 1;
        }
        // Put the leader in the middle row, which is a full row unless the grid has only one.
        let rows = nodes.div_ceil(side).max(1);
        let row = (rows - 1) / 2;
        let width = |row: u32| (nodes - row * side).min(side);
        // Every row is reached through the leader's column, so that column must exist in a short last row
        // too.
        let column = ((side - 1) / 2).min(width(rows - 1).max(1) - 1);
        TreeGrid {
            nodes,
            side,
            leader: PeerId(row * side + column),
        }
    }

    /// Returns the root of the tree.
    pub(crate) fn leader(&self) -> PeerId {
        self.leader
    }

    /// Returns the nodes to which `node` forwards values.
    pub(crate) fn children(&self, node: PeerId) -> Vec<PeerId> {
        let (row, column) = self.cell(node);
        let (middle_row, spine) = self.cell(self.leader);
        let left = (column <= spine && column > 0).then(|| node.0 - 1);
        let right = (column >= spine && column + 1 < self.side).then(|| node.0 + 1);
        let on_spine = column == spine;
        let up = (on_spine && row <= middle_row && row > 0).then(|| node.0 - self.side);
        let down = (on_spine && row >= middle_row).then(|| node.0 + self.side);
        let children = [up, left, right, down].into_iter().flatten();
        children
            .filter(|child| *child < self.nodes)
            .map(PeerId)
            .collect()
    }

    /// Returns the maximum number of hops from the leader to any node.
    pub fn depth(&self) -> u32 {
        let (middle_row, spine) = self.cell(self.leader);
        let distance = |node| {
            let (row, column) = self.cell(PeerId(node));
            row.abs_diff(middle_row) + column.abs_diff(spine)
        };
        (0..self.nodes).map(distance).max().unwrap_or(0)
    }

    fn cell(&self, node: PeerId) -> (u32, u32) {
        (node.0 / self.side, node.0 % self.side)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn twenty_five_nodes_form_the_published_tree() {
        let grid = TreeGrid::new(25);
        assert_eq!(grid.leader, PeerId(12));
        let expected: [&[u32]; 25] = [
            &[],
            &[0],
            &[1, 3],
            &[4],
            &[],
            &[],
            &[5],
            &[2, 6, 8],
            &[9],
            &[],
            &[],
            &[10],
            &[7, 11, 13, 17],
            &[14],
            &[],
            &[],
            &[15],
            &[16, 18, 22],
            &[19],
            &[],
            &[],
            &[20],
            &[21, 23],
            &[24],
            &[],
        ];
        for (node, children) in (0..).zip(expected) {
            let children: Vec<_> = children.iter().copied().map(PeerId).collect();
            assert_eq!(grid.children(PeerId(node)), children, "n{node}");
        }
    }

    #[test]
    fn every_node_is_reached_exactly_once_within_the_depth() {
        for nodes in 1..=400 {
            let grid = TreeGrid::new(nodes);
            let mut reached = vec![0; nodes as usize];
            let mut front = vec![(grid.leader, 0)];
            let mut deepest = 0;
            while let Some((node, depth)) = front.pop() {
                reached[node.index()] += 1;
                deepest = deepest.max(depth);
                front.extend(
                    grid.children(node)
                        .into_iter()
                        .map(|child| (child, depth + 1)),
                );
            }
            assert!(
                reached.iter().all(|times| *times == 1),
                "{nodes} nodes: {reached:?}"
            );
            assert_eq!(grid.depth(), deepest, "{nodes} nodes");
        }
    }
}
