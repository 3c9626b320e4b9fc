//! Whether two specs describe one sweep, and the spec that covers both.

use bench_evidence::options::list::Choice;
use bench_evidence::options::shell;

use super::{Parameter, SweepSpec};

/// Widens `now` to include the values and repetitions of `before`, so that the spec covers every run in the folder.
pub fn covering(before: &SweepSpec, now: SweepSpec) -> SweepSpec {
    let mut whole = now.clone();
    whole.grid.include(&before.grid);
    // Naming a part of a list does not change its order.
    for (parameter, values) in &mut whole.grid.axes {
        let stored = before.grid.values(parameter);
        if values.len() == stored.len() && now.grid.values(parameter).len() < stored.len() {
            *values = stored.to_vec();
        }
    }
    whole.grid.repetitions = now.grid.repetitions.max(before.grid.repetitions);
    if before.grid.sample.or(now.grid.sample).is_none() {
        return whole;
    }

    // A sample of the same grid includes every smaller one. Other values give another sample, which must therefore
    // grow until it has the configurations of both.
    if before.grid.axes == now.grid.axes {
        return whole;
    }
    whole.with_sample_including(&[before, &now]).unwrap_or(now)
}

/// Lists the incompatibilities of two specs, as `(name, stored value, new value)`.
///
/// If `may_extend` is set, `now` may add values to a parameter. It may also name only a part of a
/// parameter's values, and change the batch timeouts and repetitions.
pub fn differences<'a>(
    stored: &'a SweepSpec,
    now: &'a SweepSpec,
    may_extend: bool,
) -> Vec<(&'a str, String, String)> {
    let both = |name, of: &dyn Fn(&SweepSpec) -> String| (name, of(stored), of(now));
    let mut all = vec![
        both("engine", &|spec| spec.engine.to_string()),
        both("node_bin", &|spec| spec.node.shown()),
        both("node_args", &|spec| spec.args.to_string()),
        both("--batcher", &|spec| {
            if spec.has_batcher {
                "given"
            } else {
                "not given"
            }
            .to_owned()
        }),
        both("node_env", &|spec| {
            let variables = spec.env.iter();
            variables
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(" ")
        }),
        both("source", &|spec| match &spec.source {
            Some(source) => shell::join(&source.program_flags().concat()),
            None => String::new(),
        }),
        both("seed", &|spec| spec.seed.to_string()),
    ];
    if !may_extend {
        all.push(both("repetitions", &|spec| {
            spec.grid.repetitions.to_string()
        }));
        all.push(both("sample", &|spec| {
            spec.grid
                .sample
                .map_or_else(String::new, |sample| sample.to_string())
        }));
    }
    let shown = |values: &[Choice]| {
        values
            .iter()
            .map(|choice| choice.text.as_str())
            .collect::<Vec<_>>()
            .join(", ")
    };
    let new = now
        .grid
        .axes
        .iter()
        .filter(|(parameter, _)| stored.grid.values(parameter).is_empty());
    for (parameter, _) in stored.grid.axes.iter().chain(new) {
        let (before, after) = (stored.grid.values(parameter), now.grid.values(parameter));
        let is_same = match parameter {
            _ if !may_extend => before == after,
            Parameter::BatchTimeout => true,
            Parameter::Strategy => includes(after, before) || includes(before, after),
            _ if before.is_empty() || after.is_empty() => false,
            _ => includes(after, before) || includes(before, after),
        };
        if !is_same {
            all.push((parameter.name(), shown(before), shown(after)));
        }
    }
    all.retain(|(_, stored, now)| stored != now);
    for (_, stored, now) in &mut all {
        [stored, now]
            .into_iter()
            .filter(|text| text.is_empty())
            .for_each(|text| text.push_str("none"));
    }
    all
}

fn includes(values: &[Choice], part: &[Choice]) -> bool {
    part.iter().all(|choice| values.contains(choice))
}
