//! Groups the records of a sweep into series: one for each strategy or node and combination of settings.

use std::collections::HashMap;
use std::time::Duration;

use bench_data::model::{Cluster, LatencyModel, MessageModel};
use bench_data::record::{Metric, Quantile, RunRecord};
use bench_data::spec::names::{NO_BATCHING, TIMEOUT_NOT_FOUND, distinct};
use bench_data::spec::{Limits, Names, Parameter};
use bench_data::stats::median::Spread;
use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::value::{Number, ParameterValue};
use bench_harness::settings::WorkloadKind;
use node::StrategyKind;

use crate::conditions;
use crate::conditions::Conditions;

/// Returns what to show in place of the timeout of `runs`, which have none, or one that holds no value back.
pub fn in_place_of_timeout(runs: &[&RunRecord]) -> &'static str {
    if runs.iter().copied().any(has_unknown_timer) {
        TIMEOUT_NOT_FOUND
    } else {
        NO_BATCHING
    }
}

/// Returns whether values wait in a node in whose source no batch timeout was found.
fn has_unknown_timer(record: &RunRecord) -> bool {
    record.run.source.is_some()
        && record.run.batch_timeout.is_none()
        && wait_in_each_node_ms(record).is_some()
}

/// All runs of one strategy (or of one other node) under the same settings.
#[derive(Clone, Debug)]
pub struct Series<'a> {
    /// The name in tables and plots: the strategy or node, and the settings.
    pub name: String,
    /// The name without the settings: the strategy or node, plus any node parameters that distinguish the
    /// series.
    pub subject: String,
    /// The settings that distinguish this series from the others; empty if all have the same.
    pub settings: String,
    /// The parameter on the horizontal axis.
    pub axis: Parameter,
    /// The runs, including failed ones, sorted by their value on the horizontal axis.
    pub records: Vec<&'a RunRecord>,
}

/// Returns whether the node's timer holds no value back, as one for retries does not. A sweep of a source has stored that.
pub(crate) fn has_idle_timer(runs: &[&RunRecord]) -> bool {
    match runs.first().and_then(|record| record.measured.batches) {
        Some(batches) => !batches,
        None => routes_show_idle_timer(runs),
    }
}

pub(crate) fn routes_show_idle_timer(runs: &[&RunRecord]) -> bool {
    /// A value that waits for a timer waits half its period on average. This is a tenth of that.
    const MAX_SHARE: f64 = 0.05;
    /// If the timer equals the network's latency, most requests are delivered just before a tick, and only a few values
    /// wait for a whole period.
    const MAX_SHARE_OF_SLOWEST: f64 = 0.5;
    !runs.is_empty()
        && runs.iter().all(|record| {
            let (Some(routes), Some(timeout_ms)) =
                (record.undisturbed_routes(), record.batch_timeout_ms())
            else {
                return false;
            };
            record.strategy().is_none()
                && (routes.median.waited_ms as f64) < MAX_SHARE * timeout_ms as f64
                && (routes.slowest.cost.waited_ms as f64) < MAX_SHARE_OF_SLOWEST * timeout_ms as f64
        })
}

impl<'a> Series<'a> {
    /// Returns the name of the latency that the series' workload measures.
    pub fn latency_name(series: &[Series<'_>]) -> &'static str {
        let run = series.iter().flat_map(|series| &series.records).next();
        run.map_or(WorkloadKind::default(), |run| run.settings().workload)
            .latency_name()
    }

    /// Groups records into series, sorted by settings, strategy and node. Series names mention only the
    /// settings that vary.
    pub fn group(records: &'a [RunRecord]) -> Vec<Series<'a>> {
        Series::group_on(None, records)
    }

    /// Like [`Series::group`], but uses `axis` as the horizontal axis if it is given. Words have no order, so they
    /// define series all the same.
    pub fn group_on(axis: Option<&Parameter>, records: &'a [RunRecord]) -> Vec<Series<'a>> {
        let runs: Vec<_> = records.iter().map(|record| &record.run).collect();
        let mut names = Names::among(runs.iter().copied());
        names.axis = axis
            .filter(|axis| !axis.has_words(&runs))
            .cloned()
            .unwrap_or(names.axis);
        Series::group_named(&names, records)
    }

    /// Groups records for a plot with the words of `axis` side by side. Their runs have no [`Series::x`]. Returns
    /// `None` if `axis` is numeric.
    pub fn group_on_words(axis: &Parameter, records: &'a [RunRecord]) -> Option<Vec<Series<'a>>> {
        let runs: Vec<_> = records.iter().map(|record| &record.run).collect();
        let mut names = Names::among(runs.iter().copied());
        names.axis = axis.clone();
        axis.has_words(&runs)
            .then(|| Series::group_named(&names, records))
    }

    /// Returns whether its runs had a batcher in front of the node.
    pub fn is_forecast(&self) -> bool {
        self.records
            .first()
            .is_some_and(|record| record.run.has_batcher())
    }

    /// Returns whether there are several series, but only one value on the horizontal axis. Such a sweep compares
    /// alternatives, and has no lines.
    pub fn are_alternatives(series: &[Series<'_>]) -> bool {
        let mut xs = series
            .iter()
            .flat_map(|one| one.records.iter().map(|record| one.x(record)));
        series.len() > 1
            && xs
                .next()
                .flatten()
                .is_some_and(|first| xs.all(|x| x == Some(first)))
    }

    /// Returns whether all series have the same horizontal axis, which those of several sweeps may not.
    pub fn share_axis(series: &[Series<'_>]) -> bool {
        series
            .iter()
            .all(|one| one.axis == series[0].axis && one.axis_unit() == series[0].axis_unit())
    }

    /// Like [`Series::group`], but uses the given `names`, so that the series of several sweeps are named
    /// alike.
    pub fn group_named(names: &Names, records: &'a [RunRecord]) -> Vec<Series<'a>> {
        Series::group_runs(names, records)
    }

    pub(crate) fn group_runs(
        names: &Names,
        records: impl IntoIterator<Item = &'a RunRecord>,
    ) -> Vec<Series<'a>> {
        let mut series: HashMap<String, Series<'a>> = HashMap::new();
        let mut typed_positions = HashMap::new();
        for (position, record) in records.into_iter().enumerate() {
            if !record.run.has_settings() {
                typed_positions.insert(record.id(), position);
            }
            series
                .entry(names.series(&record.run))
                .or_insert_with_key(|name| Series {
                    name: name.clone(),
                    subject: names.subject(&record.run),
                    settings: names.settings(&record.run),
                    axis: names.axis.clone(),
                    records: Vec::new(),
                })
                .records
                .push(record);
        }
        let mut series: Vec<Series<'a>> = series
            .into_values()
            .flat_map(Series::split_off_unbatched)
            .collect();
        for Series { axis, records, .. } in &mut series {
            records.sort_by_cached_key(|record| axis_value(axis, record));
        }
        // Sort the series, so that the result does not depend on the order in which runs ended. Rows without
        // settings are in the order in which a person gave them, and keep it.
        series.sort_by_cached_key(|series| {
            let typed_position = series
                .records
                .iter()
                .filter_map(|record| typed_positions.get(&record.id()))
                .min();
            (
                typed_position.copied().unwrap_or(usize::MAX),
                series.records.first().map(|record| order(record)),
                series.name.clone(),
            )
        });
        series
    }

    /// Gives the runs without a timeout a series of their own, since they are no point on the line of the others.
    fn split_off_unbatched(self) -> Vec<Series<'a>> {
        let (unbatched, batched): (Vec<_>, Vec<_>) = self
            .records
            .iter()
            .copied()
            .partition(|record| lacks_timeout(&self.axis, record));
        if unbatched.is_empty() || batched.is_empty() {
            return vec![self];
        }

        let subject = format!("unbatched {}", self.subject);
        let unbatched = Series {
            name: self.name.replacen(&self.subject, &subject, 1),
            subject,
            records: unbatched,
            ..self.clone()
        };
        vec![
            unbatched,
            Series {
                records: batched,
                ..self
            },
        ]
    }

    /// Partitions series by their settings. Each partition gets its own advice, since a user can choose a
    /// strategy and a timeout, but not the node count or the network latency.
    pub(crate) fn by_settings(series: &[Series<'a>]) -> Vec<Vec<Series<'a>>> {
        distinct(series.iter().map(|one| one.settings.clone()))
            .into_iter()
            .map(|settings| {
                series
                    .iter()
                    .filter(|one| one.settings == settings)
                    .cloned()
                    .collect()
            })
            .collect()
    }

    /// Returns the series with more runs.
    #[must_use]
    pub fn with_runs(&self, runs: &[&'a RunRecord]) -> Series<'a> {
        let mut records = [&self.records, runs].concat();
        records.sort_by_cached_key(|record| axis_value(&self.axis, record));
        Series {
            records,
            ..self.clone()
        }
    }

    /// Returns whether the series has one configuration, and its node neither a batch timeout nor a parameter.
    pub fn is_as_it_is(&self) -> bool {
        self.records.iter().all(|record| {
            record.run.values().is_empty() && record.settings() == self.records[0].settings()
        })
    }

    /// Returns whether the series has one configuration, whose values wait for no timer.
    pub fn is_unbatched(&self) -> bool {
        let has_one_timeout = self
            .records
            .iter()
            .all(|record| record.run.batch_timeout == self.records[0].run.batch_timeout);
        self.is_as_it_is()
            || self.axis == Parameter::BatchTimeout
                && has_one_timeout
                && has_idle_timer(&self.records)
    }

    /// Names the value of `record` on the axis. A node that does not batch has none.
    pub fn label(&self, record: &RunRecord) -> String {
        // A typed table does not say whether a named design batches.
        if self.is_unbatched() && record.has_verdict() {
            in_place_of_timeout(&self.records).to_owned()
        } else {
            self.axis.label(&record.run)
        }
    }

    /// Returns the bundled node's strategy, or `None` if the series is for another node.
    pub fn strategy(&self) -> Option<StrategyKind> {
        self.records.first()?.strategy()
    }

    /// Returns a run's value on the horizontal axis.
    pub fn x(&self, record: &RunRecord) -> Option<f64> {
        position(&self.axis, record)
    }

    /// Returns the runs whose value on the horizontal axis is `x`.
    pub fn at(&self, x: f64) -> impl Iterator<Item = &'a RunRecord> + '_ {
        let axis_value = move |record: &RunRecord| axis_value(&self.axis, record);
        let x = Number::new(x);
        let start = self
            .records
            .partition_point(|record| axis_value(record) < x);
        self.records[start..]
            .iter()
            .copied()
            .take_while(move |record| axis_value(record) == x)
    }

    /// Returns the title of the horizontal axis, including its unit.
    pub fn axis_title(&self) -> String {
        self.records.first().map_or_else(
            || self.axis.words(),
            |record| self.axis.axis_title(&record.run),
        )
    }

    /// Returns the unit of the horizontal axis, or `""` if there is none.
    pub fn axis_unit(&self) -> &'static str {
        self.records
            .first()
            .map_or("", |record| self.axis.unit(&record.run))
    }

    /// Returns `(x, metric value)` for each ok run.
    pub fn values(&self, metric: Metric) -> Vec<(f64, f64)> {
        self.runs(|record| metric.of(record))
            .map(|(at, _)| at)
            .collect()
    }

    /// Returns `(x, metric value)` for each ok run that a busy machine has not spoiled.
    pub(crate) fn points_to_fit(&self, metric: impl Into<Metric>) -> Vec<(f64, f64)> {
        let metric = metric.into();
        let runs = self.runs(|record| metric.of(record));
        runs.filter(|(_, record)| !record.is_spoiled())
            .map(|(at, _)| at)
            .collect()
    }

    /// Returns `(x, latency in milliseconds)` for each ok run.
    pub fn points(&self, quantile: Quantile) -> Vec<(f64, f64)> {
        self.values(quantile.into())
    }

    /// Returns whether the runs come from a table that has no values of `quantile`.
    pub fn lacks(&self, quantile: Quantile) -> bool {
        self.records
            .iter()
            .any(|record| record.is_ok() && !record.run.has_settings())
            && self.points(quantile).is_empty()
    }

    /// Yields `((x, y), record)` for each run that has an x, and for which `value` returns a y.
    pub fn runs(
        &self,
        value: impl Fn(&RunRecord) -> Option<f64>,
    ) -> impl Iterator<Item = ((f64, f64), &'a RunRecord)> {
        self.records
            .iter()
            .filter_map(move |record| Some(((self.x(record)?, value(record)?), *record)))
    }

    /// Returns the strictest [`Conditions`] that all runs of the series satisfy.
    pub(crate) fn conditions(&self) -> Conditions {
        Conditions::of_all(self.records.iter().copied())
    }

    /// Returns the limits of the Gossip Glomers challenges if all runs used the challenge settings, or else
    /// none.
    pub fn challenges(series: &[Series<'_>]) -> &'static [Limits] {
        let is_challenge = series
            .iter()
            .all(|series| series.conditions() == Conditions::Challenge);
        if is_challenge {
            Limits::challenges()
        } else {
            &[]
        }
    }

    /// Returns the cluster parameters that the models take as input. Returns `None` if the models do not
    /// apply to these runs, or the axis is not the batch timeout.
    pub(crate) fn cluster(&self) -> Option<Cluster> {
        let applies = self.axis == Parameter::BatchTimeout && self.conditions().are_regular();
        let record = self.records.first()?;
        applies.then(|| conditions::cluster(record.settings()))
    }

    /// Returns the strategy's message model. Returns `None` if the node is not the bundled one, the strategy
    /// is `tree` or `auto`, or the models do not apply to the settings.
    pub fn message_model(&self) -> Option<MessageModel> {
        MessageModel::of(self.strategy()?, self.cluster()?)
    }

    /// Returns the strategy's latency model. Returns `None` if the node is not the bundled one, the models do
    /// not apply to the settings, or theory does not predict a line over the measured timeouts.
    pub(crate) fn latency_model(&self, quantile: Quantile) -> Option<LatencyModel> {
        let longest_ms = self
            .points(quantile)
            .iter()
            .map(|point| point.0)
            .fold(0.0, f64::max);
        let longest = Duration::from_secs_f64(longest_ms / 1e3);
        LatencyModel::of(self.strategy()?, &self.cluster()?, longest, quantile)
    }

    /// Summarises the runs at each value on the horizontal axis, in ascending order.
    pub fn by_x(&self) -> Vec<Point> {
        self.records
            .chunk_by(|a, b| self.x(a) == self.x(b))
            .filter_map(|records| self.point(records))
            .collect()
    }

    /// Summarises `records`, which have the same value on the horizontal axis.
    fn point(&self, records: &[&RunRecord]) -> Option<Point> {
        let x = self.x(records[0])?;
        let label = if lacks_timeout(&self.axis, records[0]) && records[0].has_verdict() {
            in_place_of_timeout(records).to_owned()
        } else {
            self.axis.label(&records[0].run)
        };
        Some(Point::new(x, label, records))
    }
}

/// Returns a run's value on `axis` as a totally ordered number.
fn axis_value(axis: &Parameter, record: &RunRecord) -> Option<Number> {
    position(axis, record).and_then(Number::new)
}

/// Returns a run's value on `axis`. A node without a timeout holds no value back, so it stands at 0 ms.
fn position(axis: &Parameter, record: &RunRecord) -> Option<f64> {
    if lacks_timeout(axis, record) {
        Some(0.0)
    } else {
        axis.number(&record.run)
    }
}

/// Returns whether `axis` is the batch timeout, and the node of `record` has neither that nor another parameter.
fn lacks_timeout(axis: &Parameter, record: &RunRecord) -> bool {
    *axis == Parameter::BatchTimeout
        && record.run.batch_timeout.is_none()
        && record.run.values().is_empty()
}

/// Returns the sort key of a series: engine, settings, strategy, and then user parameters. Strategies sort as
/// `--help` lists them, followed by other nodes.
fn order(record: &RunRecord) -> impl Ord + use<> {
    let settings = SettingDef::ALL
        .iter()
        .map(|setting| natural_key((setting.get)(record.settings())));
    let strategy = StrategyKind::ALL
        .iter()
        .position(|strategy| Some(*strategy) == record.strategy());
    let parameters: Vec<_> = record
        .run
        .parameters
        .iter()
        .map(|(name, value)| (name.clone(), natural_key(value.clone())))
        .collect();
    (
        record.run.engine,
        settings.collect::<Vec<_>>(),
        strategy.unwrap_or(StrategyKind::ALL.len()),
        parameters,
    )
}

/// Returns a key for natural sorting, in which `2n` comes before `10n`.
fn natural_key(value: ParameterValue) -> (u64, ParameterValue) {
    let leading = value
        .as_word()
        .and_then(|word| {
            let digits: String = word.chars().take_while(char::is_ascii_digit).collect();
            digits.parse().ok()
        })
        .unwrap_or(0);
    (leading, value)
}

/// A summary of the repetitions of one series at one value on the horizontal axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Point {
    /// The value on the horizontal axis, in its unit.
    pub x: f64,
    /// `x` formatted with its unit, such as `100 ms`.
    pub label: String,
    /// The number of runs, including failed ones.
    pub runs: usize,
    /// The number of ok runs. Only ok runs contribute to the metrics.
    pub ok: usize,
    /// Messages between nodes per operation.
    pub msgs_per_op: Option<Spread>,
    /// The stable latencies' quantiles in milliseconds, in the order of [`Quantile::ALL`].
    pub latencies: [Option<Spread>; Quantile::ALL.len()],
}

impl Point {
    /// Returns the median and range of one latency quantile, in milliseconds.
    pub fn latency(&self, quantile: Quantile) -> Option<Spread> {
        self.latencies[quantile as usize]
    }

    fn new(x: f64, label: String, records: &[&RunRecord]) -> Point {
        let usable = || records.iter().filter(|record| record.is_ok());
        Point {
            x,
            label,
            runs: records.len(),
            ok: usable().count(),
            msgs_per_op: Spread::of(usable().filter_map(|record| record.msgs_per_op())),
            latencies: Quantile::ALL.map(|quantile| {
                Spread::of(
                    usable()
                        .filter_map(|record| record.latency(quantile))
                        .map(milliseconds),
                )
            }),
        }
    }
}

/// Returns how long values wait in each node, unless faults, a batcher or a busy machine may be the reason.
pub fn wait_in_each_node_ms(record: &RunRecord) -> Option<u64> {
    if record.run.has_batcher() || record.is_late() {
        return None;
    }
    record.undisturbed_routes()?.wait_in_each_node_ms()
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, failed, of_program, of_strategy, with_nodes};
    use bench_data::record::Status;

    use super::*;

    fn names(records: &[RunRecord]) -> Vec<String> {
        Series::group(records)
            .into_iter()
            .map(|series| series.name)
            .collect()
    }

    #[test]
    fn failed_runs_count_but_are_not_measured() {
        let records = [
            example(100, 1),
            failed(100, 2, Status::Crashed),
            example(200, 1),
            example(400, 1),
        ];
        let series = Series::group(&records);
        assert_eq!(series.len(), 1);
        let points = series[0].by_x();
        assert_eq!((points[0].runs, points[0].ok), (2, 1));
        assert_eq!(
            series[0].points(Quantile::P50),
            [(100.0, 250.0), (200.0, 300.0), (400.0, 400.0)]
        );
    }

    #[test]
    fn strategies_are_series_of_their_own() {
        let records = [
            example(50, 1),
            of_strategy(StrategyKind::Tree, 50),
            example(100, 1),
        ];
        let names: Vec<(String, usize)> = Series::group(&records)
            .iter()
            .map(|series| (series.name.clone(), series.records.len()))
            .collect();
        assert_eq!(names, [("tree".to_owned(), 1), ("hub".to_owned(), 2)]);
    }

    #[test]
    fn strategies_on_the_axis_share_a_series() {
        let records = [example(50, 1), of_strategy(StrategyKind::Tree, 50)];
        assert_eq!(
            Series::group_on_words(&Parameter::Strategy, &records)
                .unwrap()
                .len(),
            1
        );
        assert_eq!(
            Series::group_on(Some(&Parameter::Strategy), &records).len(),
            2
        );
    }

    #[test]
    fn combinations_of_settings_are_series_of_their_own() {
        let other = with_nodes(5, 50, 1)
            .with(|record| record.run.settings.latency.mean = Duration::from_millis(10));
        let records = [example(50, 1), other];
        assert_eq!(
            names(&records),
            [
                "hub, 5 nodes, latency 10 ms",
                "hub, 25 nodes, latency 100 ms"
            ]
        );
    }

    #[test]
    fn the_order_of_series_is_not_that_in_which_runs_ended() {
        let with = |strategy, node_count| {
            of_strategy(strategy, 50).with(|record| record.run.settings.node_count = node_count)
        };
        let other = of_program("a.py", 50).with(|record| record.run.settings.node_count = 5);
        let mut records = vec![
            with(StrategyKind::Direct, 5),
            with(StrategyKind::Hub, 25),
            other,
            with(StrategyKind::Tree, 5),
            with(StrategyKind::Hub, 5),
        ];
        let sorted = [
            "tree, 5 nodes",
            "hub, 5 nodes",
            "direct, 5 nodes",
            "a, 5 nodes",
            "hub, 25 nodes",
        ];
        assert_eq!(names(&records), sorted);
        records.reverse();
        assert_eq!(names(&records), sorted);
    }

    #[test]
    fn words_are_in_the_order_of_their_numbers() {
        assert!(natural_key(ParameterValue::word("2n")) < natural_key(ParameterValue::word("10n")));
        assert!(
            natural_key(ParameterValue::word("none"))
                < natural_key(ParameterValue::word("partition"))
        );
    }

    #[test]
    fn models_apply_where_their_assumptions_hold() {
        let of = |record: &RunRecord| {
            let series = Series::group(std::slice::from_ref(record)).remove(0);
            (
                series.message_model().is_some(),
                series.latency_model(Quantile::Max).is_some(),
            )
        };
        assert_eq!(of(&with_nodes(5, 100, 1)), (true, true));
        assert_eq!(of(&of_strategy(StrategyKind::Tree, 100)), (false, true));
        assert_eq!(of(&of_program("a.py", 100)), (false, false));
    }

    #[test]
    fn a_run_without_a_timeout_has_a_point_beside_the_line() {
        let unbatched = of_program("node", 100).with(|record| record.run.batch_timeout = None);
        let records = [unbatched, of_program("node", 100)];

        let series = Series::group(&records);
        assert_eq!(series.len(), 2);
        assert_eq!(series[0].by_x()[0].label, "100 ms");
        assert_eq!(series[1].by_x()[0].label, NO_BATCHING);
    }
}
