use bench_analysis::compare::{Conclusion, Role};
use bench_data::record::Metric;

use super::*;
use crate::formats::data::comparison::json_value;
use crate::formats::markdown::comparison::markdown;
use crate::formats::terminal::comparison::{is_whole, table, text};
use crate::sentences::differences::ratio;

fn comparison<'a>(differences: &'a [Difference], question: &'a CompareOptions) -> Comparison<'a> {
    Comparison {
        first: "main",
        other: "branch",
        question,
        differences,
        failures: &[],
        axis: "timeout",
    }
}

fn differences() -> [Difference; 2] {
    let worse = Difference {
        series: "hub | 25 nodes".to_owned(),
        x: Some(50.0),
        figure: Metric::Max,
        role: Role::Primary,
        runs: (3, 3),
        means: Some((100.0, 150.0)),
        relative: 0.5,
        margin: Some(0.1),
        p: Some(0.0001),
        conclusion: Conclusion::Worse,
    };
    let conclusion = Conclusion::SingleRuns;
    let single = Difference {
        x: None,
        means: None,
        margin: None,
        p: None,
        conclusion,
        ..worse.clone()
    };
    [worse, single]
}

#[test]
fn markdown_is_tables_with_escaped_bars() {
    let text = markdown(
        &[comparison(&differences(), &CompareOptions::default())],
        Shown::Relevant,
    );
    assert_eq!(
        text,
        "### main → branch\n\n\
             - hub \\| 25 nodes: +50.0 % max latency, +50.0 % max latency (single runs)\n\n\
             | series | timeout |  | main | branch | difference | p | verdict |\n\
             |---|---|---|---:|---:|---:|---:|---|\n\
             | hub \\| 25 nodes | 50 | max | 100 ms | 150 ms | +50 % (+40 to +61) | \\< 0.001 | worse |\n\
             | hub \\| 25 nodes | all | max |  |  | +50.0 % | – | single runs |\n\n\
             Means; in brackets, the confidence interval of the difference.\n"
    );
}

#[test]
fn the_verdict_names_what_is_worse_and_what_is_better() {
    let [worse, single] = differences();
    let with = |figure, conclusion| Difference {
        figure,
        conclusion,
        ..worse.clone()
    };
    let question = CompareOptions {
        figures: vec![Metric::Max],
        ..CompareOptions::default()
    };
    let verdict = |differences: &[Difference]| comparison(differences, &question).verdict(true);
    let (better, same) = (
        with(Metric::MsgsPerOp, Conclusion::Better),
        with(Metric::Max, Conclusion::NotSignificant),
    );
    assert_eq!(
        verdict(&[worse.clone(), better.clone(), same.clone()]),
        "branch is worse than main in max (1 of 2 series), and better in msgs/op"
    );
    assert_eq!(
        verdict(&[better, same.clone()]),
        "branch is better than main in msgs/op"
    );
    let all = comparison(std::slice::from_ref(&same), &CompareOptions::default()).verdict(true);
    assert!(
        all.ends_with(" in max; not measured in both: msgs/op, median"),
        "{all}"
    );
    assert_eq!(
        verdict(&[same]),
        "branch does not differ significantly from main in max"
    );
    assert!(verdict(&[single]).starts_with("undecided: too few runs"));
}

#[test]
fn equal_single_runs_are_summarized_in_one_line() {
    let [worse, single] = differences();
    let equal = Difference {
        relative: 0.0,
        ..single
    };
    let both = [
        equal.clone(),
        Difference {
            figure: Metric::P50,
            ..equal
        },
    ];
    let question = CompareOptions::default();
    let text = text(&[comparison(&both, &question)], Shown::Relevant, 80);
    assert!(
        text.contains("hub | 25 nodes: equal in every measurement\n"),
        "{text}"
    );
    assert!(
        !text.contains("single runs") && verdict(&worse) == "worse",
        "{text}"
    );
    let named = Comparison {
        first: "<script>",
        ..comparison(&both, &question)
    };
    assert!(!markdown(&[named], Shown::Relevant).contains(" <script>"));
}

#[test]
fn insignificant_differences_are_shown_on_request() {
    let [worse, _] = differences();
    let quiet = Difference {
        relative: 0.42,
        p: Some(0.025),
        role: Role::Exploratory,
        conclusion: Conclusion::NotSignificant,
        ..worse.clone()
    };
    let (differences, question) = ([worse, quiet], CompareOptions::default());
    let text = |shown| text(&[comparison(&differences, &question)], shown, usize::MAX);
    assert!(
        !text(Shown::Relevant).contains("(not gated)"),
        "{}",
        text(Shown::Relevant)
    );
    assert!(text(Shown::Relevant).contains("--all shows 1 more."));
    // The series name gets a line of its own; with the name the row would need 107 columns.
    let all = text(Shown::All);
    assert!(all.contains("\nhub | 25 nodes\n"), "{all}");
    assert!(all.contains("not significant (not gated)"), "{all}");
}

#[test]
fn wide_rows_keep_their_verdicts_and_repeat_no_pooled_difference() {
    let [worse, _] = differences();
    let wide = Difference {
        means: Some((12345.0, 123456.0)),
        relative: 9.0,
        margin: Some(2.0),
        ..worse
    };
    let at = |x, conclusion| Difference {
        x: Some(x),
        role: Role::Exploratory,
        conclusion,
        ..wide.clone()
    };
    let all = [
        at(50.0, Conclusion::Worse),
        at(77.0, Conclusion::Better),
        Difference { x: None, ..wide },
    ];
    let question = CompareOptions::default();
    let comparison = Comparison {
        axis: "retransmission (ms)",
        ..comparison(&all, &question)
    };
    assert_eq!(
        comparison
            .shown(Shown::Relevant)
            .map(|one| one.x)
            .collect::<Vec<_>>(),
        [Some(77.0), None]
    );
    let shown = table(&comparison, Shown::All, 80);
    assert!(is_whole(&shown, 80), "{shown}");
}

#[test]
fn long_names_break_and_numbers_do_not() {
    let name = "hub (5 nodes, latency 50 ms exponential, partition every 2 s) → gossip (5 nodes)";
    let named = |one: Difference| Difference {
        series: name.to_owned(),
        conclusion: Conclusion::NotSignificant,
        p: Some(0.123),
        role: Role::Exploratory,
        ..one
    };
    let (differences, question) = (differences().map(named), CompareOptions::default());
    let first = "results/long-names/of-some-folder/before/sweep.csv";
    let other = "results/long-names/of-some-folder/after/sweep.csv";
    let comparison = Comparison {
        first,
        other,
        ..comparison(&differences, &question)
    };
    for width in [80, 100] {
        let shown = table(&comparison, Shown::All, width);
        assert!(
            shown.lines().all(|line| line.chars().count() <= width),
            "{shown}"
        );
        let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        let numbers = "50 max 100 ms 150 ms +50 % (+40 to +61) 0.123 not";
        assert_eq!(
            shown
                .lines()
                .filter(|line| words(line).starts_with(numbers))
                .count(),
            1,
            "{shown}"
        );
        // The series name appears once, wrapped if necessary.
        assert_eq!(words(&shown).matches(name).count(), 1, "{shown}");
    }
    let shown = table(&comparison, Shown::All, 100);
    assert!(shown.lines().any(|line| line == name), "{shown}");
}

#[test]
fn changes_are_per_cent_as_in_the_table() {
    let said = |metric, relative: f64, conclusion, runs| {
        let [worse, _] = differences();
        ratio(&Difference {
            figure: metric,
            relative,
            conclusion,
            runs,
            p: Some(0.5),
            ..worse
        })
    };
    let better = |metric, relative| said(metric, relative, Conclusion::Better, (3, 3));
    assert_eq!(
        better(Metric::MsgsPerOp, 1.0 / 8.8 - 1.0),
        "-88.6 % msgs/op (8.8 × fewer)"
    );
    assert_eq!(
        better(Metric::MsgsPerOp, 1.0 / 24.0 - 1.0),
        "-95.8 % msgs/op (24 × fewer)"
    );
    assert_eq!(
        better(Metric::P50, 1.0 / 1.4 - 1.0),
        "-28.6 % median latency"
    );
    assert_eq!(
        said(Metric::Max, 0.42, Conclusion::NotSignificant, (3, 5)),
        "+42.0 % max latency (not significant, n = 3 and 5)"
    );
    assert_eq!(
        said(Metric::Max, 0.031, Conclusion::Worse, (3, 3)),
        "+3.1 % max latency"
    );
}

#[test]
fn json_has_numbers_and_nulls() {
    let differences = differences();
    let read = serde_json::json!([json_value(&comparison(
        &differences,
        &CompareOptions::default()
    ))]);
    assert_eq!(read[0]["regressions"], 1);
    let [worse, single] = [&read[0]["differences"][0], &read[0]["differences"][1]];
    assert_eq!(
        (&worse["x"], &worse["other"]),
        (&50.0.into(), &150.0.into())
    );
    assert_eq!(
        (&worse["change"], &worse["verdict"]),
        (&0.5.into(), &"worse".into())
    );
    assert!(single["x"].is_null() && single["p"].is_null() && single["first"].is_null());
}
