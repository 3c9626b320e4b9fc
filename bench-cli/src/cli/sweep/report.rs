//! The tables, files and result of a sweep on this machine, however it has ended.

use bench_analysis::Conclusions;
use bench_sweep::campaign::sweep::{EarlyStop, End, Ended};
use bench_sweep::store::Snapshot;

use super::SweepArgs;
use super::local::LocalSweep;
use crate::cli::flags::limits::LimitArgs;
use crate::cli::output::files::Written;
use crate::cli::output::{self, Reports, Rows, second_constant};

pub(super) struct SweepReport<'a> {
    sweep: &'a LocalSweep,
    ended: &'a Ended,
    stored: &'a Snapshot,
    reports: Reports<'a>,
}

impl<'a> SweepReport<'a> {
    pub fn new(
        sweep: &'a LocalSweep,
        args: &'a SweepArgs,
        ended: &'a Ended,
        stored: &'a Snapshot,
    ) -> SweepReport<'a> {
        let reports = Reports {
            fallback: sweep.engine_reason.fallback(sweep.spec.engine),
            ..args.reports(&sweep.options.directory)
        };
        SweepReport {
            sweep,
            ended,
            stored,
            reports,
        }
    }

    /// Returns `None` if the sweep has no rows, or must end at once.
    pub fn read_rows(&self) -> Option<Rows<'a>> {
        let Ended { sweep, end } = self.ended;
        if !self.sweep.gets_report(sweep) {
            return None;
        }
        // The rows of a node that ignores a parameter do not measure what they say, so no limit applies.
        if matches!(end, End::StoppedEarly(why @ EarlyStop::Ignored(_)) if !why.blames_script()) {
            let without_limits = Reports {
                limits: &LimitArgs::none(),
                ..self.reports
            };
            return without_limits.read_rows(sweep, self.stored);
        }
        self.reports.read_rows(sweep, self.stored)
    }

    pub fn print_tables(&self, conclusions: &Conclusions<'_>) {
        if self.has_only_noise() {
            output::print_failures(conclusions, self.reports.directory, self.reports.extent);
        } else {
            self.reports.print_tables(conclusions);
        }
    }

    pub fn write_plots_and_files(
        &self,
        rows: &Rows<'_>,
        conclusions: &Conclusions<'_>,
    ) -> anyhow::Result<Written> {
        self.reports.write_plots_and_files(rows, conclusions)
    }

    /// Prints the size of a large folder, the result, what has changed since the last version, and what to do next.
    pub fn print_result(&self, conclusions: &Conclusions<'_>, written: Option<&Written>) {
        if self.has_only_noise() {
            return;
        }
        let LocalSweep {
            options, earlier, ..
        } = self.sweep;
        let result = &self.ended.sweep;
        output::print_size(self.stored, &result.records, options);

        let mut ending = self.reports.ending(conclusions, result);
        if result.stopped {
            ending = ending.without_resume();
        } else {
            if let Some(earlier) = earlier {
                earlier.add_change(&mut ending, conclusions, &options.directory);
            }
            if let Some(source) = options.kept_node.source() {
                let closing = &mut ending.closing;
                closing.extend(second_constant::advice(conclusions, source));
                closing.extend(second_constant::runs_for_plots(
                    conclusions,
                    &options.directory,
                ));
            }
        }
        self.reports.print_ending(conclusions, ending, written);
    }

    /// Returns whether the sweep has stopped because the node or its script ignores a parameter. The tables would then
    /// show only noise, and push the cause off the screen.
    fn has_only_noise(&self) -> bool {
        matches!(self.ended.end, End::StoppedEarly(EarlyStop::Ignored(_)))
    }
}
