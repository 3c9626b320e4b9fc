//! The plan in which a node is cut off for as long as clients are active.
//!
//! Random partitions rarely last that long, and rarely end after the last broadcast. But those of challenge 3c can do both.

use std::time::Duration;

use super::PlanOption;
use super::{FaultAction, FaultTarget, Plan, PlannedFault, PlannedOperation, Trigger};
use crate::address::NodeId;
use crate::function::Function;
use crate::history::{Element, OpValue};
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::settings::Settings;

/// Clients only read for so long before the cut heals. By then, no node within the limits of 3e has a new value to send,
/// which might carry the lost ones along.
const MAX_QUIET_END: Duration = Duration::from_millis(2500);

/// Further nodes are cut off later. A wait that keeps doubling outlasts the recovery only after cuts of some lengths.
const MAX_CUT_NODES: usize = 3;

impl Plan {
    /// Returns operations of `broadcast` at the rate of `settings`, and cuts that all heal at its time limit.
    pub fn long_partition(settings: &Settings, seed: u64) -> Plan {
        Plan {
            operations: operations(settings, seed),
            faults: cuts(settings, seed),
            options: [PlanOption::QuickJit].into(),
            ..Plan::default()
        }
    }

    /// Returns whether real time can follow the plan too, since it only cuts nodes off at given times.
    pub fn only_isolates(&self) -> bool {
        let is_timed_cut = |fault: &PlannedFault| {
            matches!(
                (&fault.trigger, &fault.action),
                (Trigger::At(_), FaultAction::Isolate { .. })
            )
        };
        self.stalls.is_empty() && !self.faults.is_empty() && self.faults.iter().all(is_timed_cut)
    }
}

fn cuts(settings: &Settings, seed: u64) -> Vec<PlannedFault> {
    let mut nodes: Vec<NodeId> = (0..settings.node_count as u32).map(NodeId).collect();
    RngStream::new(seed, StreamPurpose::Nemesis).shuffle(&mut nodes);
    nodes.truncate(MAX_CUT_NODES.min(settings.node_count / 2));
    let gap = settings.time_limit / (2 * nodes.len().max(1) as u32);
    let mut cuts = Vec::new();
    for (index, node) in (0..).zip(nodes) {
        let start = whole_ms(gap * index);
        let isolate = FaultAction::Isolate {
            node: FaultTarget::Node(node),
            duration: settings.time_limit - start,
        };
        cuts.push(PlannedFault::new(Trigger::At(start), isolate));
    }
    cuts
}

fn operations(settings: &Settings, seed: u64) -> Vec<PlannedOperation> {
    let mut rng = RngStream::new(seed, StreamPurpose::Generator);
    let count = (settings.rate * settings.time_limit.as_secs_f64()) as usize;
    let last_broadcast = settings.time_limit - MAX_QUIET_END.min(settings.time_limit / 3);
    let mut operations = Vec::new();
    let mut values = 0;
    for index in 0..count {
        let at = whole_ms(Duration::from_secs_f64(index as f64 / settings.rate));
        // Each node gets a value at once, so that every cut holds one back from its start.
        let is_broadcast = at < last_broadcast && (index < settings.node_count || rng.chance(0.5));
        let (function, value) = if is_broadcast {
            (
                Function::Broadcast,
                OpValue::Element(Element::generated(values)),
            )
        } else {
            (Function::Read, OpValue::Nil)
        };
        values += u32::from(is_broadcast);
        operations.push(PlannedOperation {
            at,
            client: index % settings.client_count(),
            function,
            value,
        });
    }
    operations
}

fn whole_ms(time: Duration) -> Duration {
    Duration::from_millis(time.as_millis() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::node_names;

    #[test]
    fn a_cut_covers_every_operation_and_no_value_comes_near_its_end() {
        for (node_count, expected_starts) in
            [(2, &[0][..]), (5, &[0, 5000]), (25, &[0, 3333, 6666])]
        {
            let settings = Settings {
                node_count,
                ..Settings::default()
            };
            let plan = Plan::long_partition(&settings, 7);
            let mut starts = Vec::new();
            for fault in &plan.faults {
                let (Trigger::At(start), FaultAction::Isolate { duration, .. }) =
                    (&fault.trigger, &fault.action)
                else {
                    panic!("{fault:?}")
                };
                assert_eq!(*start + *duration, settings.time_limit);
                starts.push(start.as_millis());
            }
            assert_eq!(starts, expected_starts);
            assert_eq!(plan.operations.len(), 2000);
            let last = plan
                .operations
                .iter()
                .rfind(|operation| operation.function == Function::Broadcast)
                .unwrap();
            assert!(last.at < Duration::from_millis(17_500) && plan.only_isolates());
            let names = node_names(node_count);
            assert_eq!(
                Plan::from_text(&plan.to_text(&names), &names, &settings).unwrap(),
                plan
            );
        }
    }
}
