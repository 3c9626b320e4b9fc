//! The translation between names in messages and addresses in the harness.

use bench_harness::address::{Address, ClientId, NodeId};
use rustc_hash::FxHashMap;

/// Maps between names and addresses. Nodes have configurable names; clients are `c0`, `c1` and so on.
#[derive(Debug)]
pub struct AddressBook {
    names: Vec<String>,
    by_name: FxHashMap<String, NodeId>,
}

impl AddressBook {
    pub fn new(names: &[String]) -> AddressBook {
        AddressBook {
            names: names.to_vec(),
            by_name: names.iter().cloned().zip((0..).map(NodeId)).collect(),
        }
    }

    /// Iterates over all nodes in index order.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + Clone + use<> {
        (0..self.names.len() as u32).map(NodeId)
    }

    /// Returns the node's name.
    pub fn of(&self, node: NodeId) -> &str {
        &self.names[node.index()]
    }

    /// Resolves the name of a node, client or service. A client need not exist: the network checks that.
    pub fn address(&self, name: &str) -> Option<Address> {
        let node = || self.by_name.get(name).map(|&node| Address::Node(node));
        let service = || name.parse().ok().map(Address::Service);
        node()
            .or_else(|| client(name).map(Address::Client))
            .or_else(service)
    }

    /// Returns the name of a node, client or service.
    pub fn name(&self, address: Address) -> String {
        match address {
            Address::Node(node) => self.of(node).to_owned(),
            Address::Client(_) | Address::Service(_) => address.to_string(),
        }
    }
}

/// Parses a client's name: `c` and a number without a sign or leading zeros.
fn client(name: &str) -> Option<ClientId> {
    let number = name.strip_prefix('c')?;
    let id = number.parse::<u32>().ok()?;
    (id.to_string() == number).then_some(ClientId(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_names_are_the_same_both_ways() {
        let names = AddressBook::new(&["n0".to_owned(), "c\"x".to_owned()]);
        for name in ["n0", "c\"x", "c12", "lin-kv"] {
            let address = names.address(name).expect("an address");
            assert_eq!(names.name(address), name);
        }
        for nobody in ["n1", "c", "cx", "c-1", "c+1", "c01", "", "kv"] {
            assert_eq!(names.address(nobody), None);
        }
    }
}
