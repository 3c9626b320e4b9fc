//! The one function that makes verdicts.

use bench_harness::checker::Validity;

use super::{Cause, Circumstance, Class, Evidence, Finding, Findings, Policy, Weight};

/// The verdict on one run, with all its findings.
#[derive(Clone, Debug, PartialEq)]
pub struct Judgement {
    findings: Findings,
    answer: Answer,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    Pass(Checked),
    /// Holds the findings that fail the run, causes first. There is at least one.
    Fail(Vec<Finding>),
    /// Holds the weightiest finding that is in doubt, or that says what the run could not check.
    Undecided(Finding),
}

/// The evidence for a pass, which only [`judge`] can construct: the number of answers that were checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checked(u64);

/// Decides a run. A failure stands whatever else is unknown. A pass needs results, something that was checked, and no
/// doubt about what `policy` demands.
pub fn judge(evidence: &Evidence, policy: Policy) -> Judgement {
    let findings = evidence.weighed();
    let is_rejected =
        policy.follows_maelstrom && matches!(evidence.validity, None | Some(Validity::Invalid));
    // Maelstrom has no doubts, but neither has it the time steps of a simulation.
    let fails = |finding: &&Finding| {
        policy.fails(finding.class, &finding.cause)
            || is_rejected
                && finding.cause.fails_maelstrom()
                && finding.doubt != Some(Circumstance::Polling)
    };
    let mut failures: Vec<Finding> = findings.iter().filter(fails).cloned().collect();
    // A stored verdict may lack a finding for a history that Maelstrom rejects.
    let is_polled = evidence.circumstances.contains(&Circumstance::Polling);
    if failures.is_empty() && is_rejected && evidence.validity.is_some() && !is_polled {
        failures.push(Finding::new(
            Cause::Undecided,
            "Maelstrom's checkers reject the history",
        ));
    }
    let prevents_pass = |finding: &&Finding| match finding.doubt {
        Some(doubt) if doubt.weight() == Weight::Expected => false,
        Some(_) => {
            policy.demands(finding.cause.class(), &finding.cause)
                || is_rejected && finding.cause.fails_maelstrom()
        }
        None => finding.cause.is_gap() && finding.class != Class::Warning,
    };
    let doubt = findings
        .iter()
        .filter(prevents_pass)
        .rev()
        .max_by_key(|finding| finding.weight());
    let has_checked = match evidence.validity {
        None => false,
        Some(validity) if policy.follows_maelstrom => validity == Validity::Valid,
        Some(_) => evidence.checked > 0,
    };
    let answer = match doubt {
        _ if !failures.is_empty() => Answer::Fail(failures),
        Some(doubt) => Answer::Undecided(doubt.clone()),
        None if has_checked => Answer::Pass(Checked(evidence.checked)),
        None => Answer::Undecided(why_unchecked(&findings)),
    };
    Judgement { findings, answer }
}

/// Returns the finding that best says why a run has checked nothing.
fn why_unchecked(findings: &Findings) -> Finding {
    let about_node = findings
        .iter()
        .find(|finding| finding.cause.is_root() || finding.doubt.is_some());
    let unexplained = || Finding {
        doubt: Some(Circumstance::SmallRun),
        ..Finding::new(
            Cause::Undecided,
            "no operation had an answer that could be checked",
        )
    };
    about_node.cloned().unwrap_or_else(unexplained)
}

impl Judgement {
    pub fn answer(&self) -> &Answer {
        &self.answer
    }

    pub fn findings(&self) -> &Findings {
        &self.findings
    }

    pub fn is_pass(&self) -> bool {
        matches!(self.answer, Answer::Pass(_))
    }

    /// Returns the findings that fail the run; none unless it has failed.
    pub fn failures(&self) -> &[Finding] {
        if let Answer::Fail(failures) = &self.answer {
            failures
        } else {
            &[]
        }
    }

    /// Returns the finding with which to begin the report of a run that has not passed: the failure or its root cause,
    /// or else the doubt.
    pub fn lead(&self) -> Option<&Finding> {
        match &self.answer {
            Answer::Pass(_) => None,
            Answer::Fail(failures) => self
                .findings
                .iter()
                .find(|finding| finding.cause.is_root() || failures.contains(finding))
                .or(failures.first()),
            Answer::Undecided(doubt) => Some(doubt),
        }
    }

    /// Returns the findings about the node that a pass must mention.
    pub fn reservations(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| {
            let is_expected = finding
                .doubt
                .is_some_and(|doubt| doubt.weight() == Weight::Expected);
            self.is_pass()
                && !is_expected
                && finding.class != Class::NotTheNode
                && finding.cause != Cause::LivenessUnknown
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{select, subsequence};

    use super::*;

    const POLICIES: [Policy; 7] = [
        Policy::CHECK,
        Policy::TEST,
        Policy::CHALLENGE,
        Policy::STRICT,
        Policy::STRICT_CHALLENGE,
        Policy::SWEEP,
        Policy::SEARCH,
    ];

    fn wrong() -> Cause {
        Cause::WrongValue("old".to_owned())
    }

    fn lost() -> Cause {
        Cause::Omission("lost".to_owned())
    }

    fn causes() -> Vec<Cause> {
        use Cause::*;
        let of_nodes = [
            Crash,
            SetUp,
            Storm,
            DataRace,
            wrong(),
            Stuck,
            lost(),
            Overlooked,
            ReportedError,
            StrayLine,
        ];
        let lesser = [
            LateReply,
            NeverSucceeded,
            NeverAnswered,
            BrokeAfterRun,
            Availability,
            MissingValues,
            NoFinalRead,
        ];
        [
            &of_nodes[..],
            &lesser,
            &[
                Limits,
                Undecided,
                Runner,
                UnmodelledPowerLoss,
                StalePlan,
                IdleEntry,
            ],
        ]
        .concat()
    }

    fn evidence(
        causes: &[Cause],
        circumstances: &[Circumstance],
        validity: Option<Validity>,
    ) -> Evidence {
        let mut findings = Findings::default();
        findings.extend(causes.iter().map(|cause| Finding::new(cause.clone(), "")));
        Evidence {
            findings,
            circumstances: circumstances.iter().copied().collect(),
            validity,
            checked: 1,
        }
    }

    /// Returns 0 for a pass, 1 for undecided and 2 for a failure.
    fn rank(evidence: &Evidence, policy: Policy) -> u8 {
        match judge(evidence, policy).answer {
            Answer::Pass(_) => 0,
            Answer::Undecided(_) => 1,
            Answer::Fail(_) => 2,
        }
    }

    #[test]
    fn a_pass_needs_results_and_something_checked() {
        for policy in POLICIES {
            assert_eq!(rank(&Evidence::default(), policy), 1);
            assert_eq!(rank(&evidence(&[], &[], Some(Validity::Valid)), policy), 0);
        }
        let small = evidence(
            &[Cause::NeverSucceeded],
            &[Circumstance::SmallRun],
            Some(Validity::Invalid),
        );
        assert_eq!(rank(&small, Policy::SEARCH), 0);
        assert_eq!(
            rank(
                &Evidence {
                    checked: 0,
                    ..small
                },
                Policy::SEARCH
            ),
            1
        );
    }

    #[test]
    fn a_doubt_keeps_its_finding_and_its_reason() {
        let paused = |cause| evidence(&[cause], &[Circumstance::Pause], Some(Validity::Invalid));
        let judgement = judge(&paused(lost()), Policy::SEARCH);
        let Answer::Undecided(doubt) = judgement.answer() else {
            panic!("{judgement:?}")
        };
        assert_eq!(
            (&doubt.cause, doubt.doubt),
            (&lost(), Some(Circumstance::Pause))
        );
        assert_eq!(rank(&paused(wrong()), Policy::SEARCH), 2);
        assert_eq!(
            rank(&paused(lost()), Policy::TEST),
            2,
            "Maelstrom's verdict stands"
        );
    }

    #[test]
    fn a_proven_loss_fails_a_test_and_one_in_doubt_does_not() {
        let missing = |circumstances| {
            evidence(
                &[Cause::MissingValues],
                circumstances,
                Some(Validity::Valid),
            )
        };
        for policy in [Policy::TEST, Policy::CHALLENGE] {
            assert_eq!(rank(&missing(&[]), policy), 2);
            assert_eq!(rank(&missing(&[Circumstance::Pause]), policy), 0);
        }
        assert_eq!(rank(&missing(&[]), Policy::CHECK), 0);
    }

    #[test]
    fn a_crash_after_the_run_excuses_no_deadlock() {
        let broke = |causes: &[Cause]| {
            evidence(
                causes,
                &[Circumstance::RepeatedRequests],
                Some(Validity::Valid),
            )
        };
        assert_eq!(
            rank(
                &broke(&[Cause::Stuck, Cause::BrokeAfterRun]),
                Policy::STRICT
            ),
            2
        );
        assert_eq!(rank(&broke(&[Cause::BrokeAfterRun]), Policy::STRICT), 1);
        assert_eq!(
            rank(&broke(&[Cause::Stuck, Cause::BrokeAfterRun]), Policy::TEST),
            0
        );
    }

    #[test]
    fn a_slow_network_excuses_only_the_silence_of_a_node_that_retries() {
        let stuck = evidence(
            &[Cause::Stuck],
            &[Circumstance::SlowNetwork],
            Some(Validity::Valid),
        );
        assert_eq!(
            rank(&stuck.clone().with_retrying_nodes(false), Policy::SEARCH),
            2
        );
        assert_eq!(rank(&stuck.with_retrying_nodes(true), Policy::SEARCH), 1);
    }

    #[test]
    fn the_manual_shows_each_doubt() {
        let manual = include_str!("../../../../INTERNALS.md");
        for circumstance in Circumstance::ALL {
            let start = format!(
                "| `{}` |",
                serde_json::to_value(circumstance)
                    .unwrap()
                    .as_str()
                    .unwrap()
            );
            let end = [
                "| can pass |",
                "| undecided |",
                "| undecided, and so is `soak` |",
            ][circumstance.weight() as usize];
            assert!(
                manual
                    .lines()
                    .any(|line| line.starts_with(&start) && line.ends_with(end)),
                "{start} … {end}"
            );
        }
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(2000))]

        #[test]
        fn more_faults_never_give_a_better_judgement(
            found in subsequence(causes(), 0..4),
            more in select(causes()),
            circumstances in subsequence(Circumstance::ALL.to_vec(), 0..4),
            validity in select(vec![None, Some(Validity::Valid), Some(Validity::Unknown), Some(Validity::Invalid)]),
            policy in select(POLICIES.to_vec()),
        ) {
            let before = evidence(&found, &circumstances, validity);
            let after = evidence(&[found.clone(), vec![more]].concat(), &circumstances, validity);
            prop_assert!(rank(&after, policy) >= rank(&before, policy));
            prop_assert_eq!(judge(&after, policy).findings().len(), found.len() + 1);
            // Nor does a doubt make a pass, unless the finding was to be expected.
            let expected: Vec<_> = circumstances.iter().copied().filter(|one| one.weight() == Weight::Expected).collect();
            // Without `--strict`, a test fails a finding of safety only on proof, though.
            let mut undoubted = found.clone();
            if !policy.demands(Class::Safety, &wrong()) {
                let is_in_doubt = |cause: &Cause| circumstances.iter().any(|circumstance| circumstance.explains(cause));
                undoubted.retain(|cause| cause.class() != Class::Safety || !is_in_doubt(cause));
            }
            prop_assert!(rank(&before, policy) > 0 || rank(&evidence(&undoubted, &expected, validity), policy) == 0);
            if found.contains(&wrong()) && policy.demands(Class::Safety, &wrong()) {
                prop_assert_eq!(rank(&before, policy), 2);
            }
        }
    }
}
