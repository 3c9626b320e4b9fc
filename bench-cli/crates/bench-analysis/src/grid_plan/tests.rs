use std::collections::BTreeMap;

use bench_data::examples::example;
use bench_data::record::Status;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value_list::ValueList;
use node::StrategyKind;

use super::*;

/// A sweep without a folder.
struct Sweep {
    plan: GridPlan,
    rows: Vec<RunRecord>,
}

impl Sweep {
    /// Plans two runs of `tree` and `hub` at 100 and 200 ms, and makes the first `made` of them.
    fn new(made: usize) -> Sweep {
        let mut spec = SweepSpec::bundled(
            EngineKind::Simulated,
            &[StrategyKind::Tree, StrategyKind::Hub],
            &[],
        );
        spec.grid.give("batch_timeout", "100,200").unwrap();
        spec.grid.repetitions = 2;

        let mut sweep = Sweep {
            plan: GridPlan::whole_grid(&spec).unwrap(),
            rows: Vec::new(),
        };
        sweep.make(&spec.runs().unwrap()[..made]);
        sweep
    }

    fn make(&mut self, runs: &[RunSpec]) {
        let ended = ended(&self.rows);
        for run in runs.iter().filter(|run| !ended.contains(&run.identity())) {
            self.rows
                .push(example(100, 1).with(|row| row.run = run.clone()));
        }
    }

    /// Types `lists` and `--runs`, and is interrupted before the first run.
    fn ask(&mut self, lists: &[(&str, &str)], runs: Option<u32>) -> PlanChange {
        let mut spec = self.plan.whole.clone();
        spec.grid.repetitions = runs.unwrap_or(self.plan.default_runs());
        for (name, list) in lists {
            spec.grid.give(name, list).unwrap();
        }
        let stored = self.plan.whole.grid.values(&Parameter::BatchTimeout);
        let command = GridCommand {
            listed: Some(lists.iter().map(|(name, _)| (*name).to_owned()).collect()),
            has_typed_runs: runs.is_some(),
            selects_timeouts: (spec.grid.values(&Parameter::BatchTimeout).iter())
                .any(|timeout| stored.contains(timeout)),
            may_cancel: true,
            spec,
        };

        let change = self.plan.after(&command, &self.rows).unwrap();
        self.plan = change.plan.clone();
        change
    }

    fn measure(&mut self, lists: &[(&str, &str)], runs: Option<u32>) {
        let wanted = self.ask(lists, runs).wanted;
        self.make(&wanted);
    }

    fn withholds_runs(&self, (name, list): (&str, &str)) -> bool {
        let lists = BTreeMap::from([(name.to_owned(), ValueList(list.to_owned()))]);
        self.plan.withholds_default_runs(&lists)
    }

    fn pending(&self) -> usize {
        self.plan.pending(&self.rows).unwrap().len()
    }
}

const HUB_AT_400: [(&str, &str); 2] = [("strategy", "hub"), ("batch_timeout", "400")];

#[test]
fn the_plan_is_the_union_of_the_requests_and_a_command_makes_only_its_own() {
    let mut sweep = Sweep::new(3);
    assert_eq!(sweep.ask(&HUB_AT_400, Some(5)).wanted.len(), 5);
    assert_eq!(sweep.pending(), 5 + 5);
    assert_eq!(sweep.plan.whole.run_count(), 30);

    sweep.measure(&[], None);
    assert_eq!((sweep.rows.len(), sweep.pending()), (8 + 5, 0));
}

#[test]
fn more_runs_fill_no_gap_but_a_list_fills_those_of_its_parameter() {
    let mut sweep = Sweep::new(8);
    sweep.measure(&HUB_AT_400, None);
    sweep.ask(&[], Some(3));
    assert_eq!(sweep.pending(), 5);

    sweep.ask(&[("node_count", "25")], None);
    assert_eq!(sweep.pending(), 5);
    sweep.ask(&[("strategy", "tree,hub")], None);
    assert_eq!(sweep.pending(), 5 + 3);
    assert!(sweep.plan.is_whole_grid());
}

#[test]
fn a_list_gets_the_runs_of_the_last_request() {
    for (lists, pending) in [
        (("batch_timeout", "100,200"), 2 * 8),
        (("batch_timeout", "100,200,300"), 2 * 8 + 2 * 10),
        (("batch_timeout", "300"), 2 * 10),
        // The last request had both strategies, so this list asks for nothing new.
        (("strategy", "tree,hub"), 0),
    ] {
        let mut sweep = Sweep::new(8);
        sweep.measure(&[("batch_timeout", "200")], Some(10));
        assert_eq!(sweep.withholds_runs(lists), pending == 0, "{lists:?}");
        sweep.ask(&[lists], None);
        assert_eq!(sweep.pending(), pending, "{lists:?}");
    }

    let mut sweep = Sweep::new(8);
    sweep.measure(&[("strategy", "hub")], Some(5));
    sweep.ask(&[("strategy", "tree,hub")], None);
    assert_eq!(sweep.pending(), 2 * 3);
}

#[test]
fn a_list_of_earlier_configurations_makes_no_runs_and_becomes_the_last_request() {
    let mut sweep = Sweep::new(8);
    sweep.measure(&[("batch_timeout", "400")], Some(5));
    for list in ["100", "100", "100,200,400"] {
        assert!(sweep.withholds_runs(("batch_timeout", list)), "{list}");
        sweep.ask(&[("batch_timeout", list)], None);
        assert_eq!(sweep.pending(), 0, "{list}");
    }

    assert!(!sweep.withholds_runs(("batch_timeout", "800")));
    sweep.ask(&[("batch_timeout", "800")], None);
    assert_eq!(sweep.pending(), 2 * 5);
}

#[test]
fn new_timeouts_get_more_than_the_last_typed_runs_if_all_others_have_more() {
    let mut sweep = Sweep::new(8);
    sweep.measure(&[], Some(1));
    assert_eq!(sweep.plan.default_runs(), 2);
    sweep.measure(&HUB_AT_400, Some(1));
    assert_eq!(sweep.plan.default_runs(), 1);
}

#[test]
fn fewer_runs_and_a_shorter_list_cancel_only_what_was_never_made() {
    let mut sweep = Sweep::new(5);
    assert_eq!(sweep.ask(&[], Some(1)).cancelled.len(), 3);
    assert_eq!((sweep.pending(), sweep.plan.whole.grid.repetitions), (0, 2));

    let mut sweep = Sweep::new(1);
    assert_eq!(
        sweep.ask(&[("batch_timeout", "100")], None).cancelled.len(),
        4
    );
    assert_eq!(sweep.pending(), 3);
    assert!(sweep.plan.is_whole_grid());
}

#[test]
fn a_row_without_a_result_is_pending_and_is_repeated_even_if_its_timeout_was_cancelled() {
    let mut sweep = Sweep::new(8);
    sweep.rows[1].measured.status = Status::RunnerFailed;
    assert_eq!(sweep.pending(), 1);

    sweep.ask(&[("batch_timeout", "100")], None);
    assert_eq!(sweep.pending(), 0);
    let spoiled = sweep.rows[1].run.clone();
    assert!(sweep.ask(&[], None).wanted.contains(&spoiled));
}

#[test]
fn the_requests_give_the_same_plan_again() {
    let mut sweep = Sweep::new(0);
    sweep.ask(&HUB_AT_400, Some(5));
    sweep.ask(&[("latency", "100,50"), ("batch_timeout", "800")], Some(7));

    let requests = sweep.plan.requests_to_store().unwrap();
    let runs: Vec<u32> = requests.iter().map(|request| request.repetitions).collect();
    assert_eq!(runs, [2, 5, 7]);
    assert_eq!(
        GridPlan::from_requests(&sweep.plan.whole, &requests).unwrap(),
        sweep.plan
    );
}
