//! The first part of a search under Maelstrom: the answer in simulated time, which Maelstrom then checks.

use std::process::ExitCode;

use bench_harness::plural::count;
use bench_report::sentences;
use bench_runner::errln;
use bench_sweep::analysis::plan::{Abridged, Question};
use bench_sweep::analysis::{SweepRuns, View, conclude};
use bench_sweep::campaign::answer::simulation::{self, Simulation};
use bench_sweep::campaign::answer::{self as campaign};
use bench_sweep::campaign::sweep::{End, Ended, Event, Observer};

use super::local::LocalSweep;
use super::narration::Narration;
use super::{SweepArgs, exit_status, measure, report_interruption, report_storm};
use crate::cli::output::earlier::Earlier;
use crate::cli::output::progress::{Screen, rounded};
use crate::cli::output::{answer, artifacts};

/// Finds and prints the answer in simulated time. Returns the exit status if the sweep ends there.
pub(super) fn run(
    sweep: &LocalSweep,
    mut simulation: Simulation,
    question: &Question,
    args: &SweepArgs,
) -> anyhow::Result<Option<ExitCode>> {
    let LocalSweep {
        spec,
        options,
        commands,
        ..
    } = sweep;
    let mut screen = Screen::new(args.runs.detail());
    measure(spec, options, &mut screen, commands, |_| {
        simulation::open(question, options, &mut Opening)
    })?;
    sweep.store_version()?;

    let earlier = sweep.earlier().map(Earlier::in_simulated_time);
    if let Some(earlier) = earlier
        .as_ref()
        .filter(|_| !simulation.options.directory.exists())
    {
        simulation.question.earlier_answer_ms = earlier.answer_ms(&question.limits);
    }
    screen.note("first in simulated time, which takes seconds");
    let Simulation {
        question: simulated,
        options: of_simulation,
    } = &simulation;
    let (ended, plan) = measure(
        &simulated.spec,
        of_simulation,
        &mut screen,
        commands,
        |screen| {
            campaign::run(
                simulated,
                of_simulation,
                &mut Narration::of_simulation(screen, simulated, of_simulation),
            )
        },
    )?;
    if matches!(ended.end, End::Interrupted) {
        return Ok(Some(report_interruption(&plan, commands)));
    }
    let attempts = simulation::store_progress(question, options)?;
    let Some(runs) = attempts.simulated.as_deref() else {
        return Ok(None);
    };
    if plan.abridged == Some(Abridged::Storm) {
        screen.note("Maelstrom makes no run, since it would take minutes to show the same storm.");
        return end_in_storm(ended, &simulation, args).map(Some);
    }
    announce(
        runs,
        &attempts,
        earlier.as_ref(),
        (sweep, question),
        &screen,
    )?;
    Ok(None)
}

fn announce(
    simulated: &SweepRuns,
    attempts: &SweepRuns,
    earlier: Option<&Earlier>,
    (LocalSweep { options, .. }, question): (&LocalSweep, &Question),
    screen: &Screen,
) -> anyhow::Result<()> {
    let directory = &options.directory;
    answer::write_patches(&conclude(attempts, View::new(&question.limits)), directory)?;
    let conclusions = conclude(simulated, View::new(&question.limits));
    screen.note("The simulated answer:");
    if let Some(change) = earlier.and_then(|earlier| earlier.change(&conclusions)) {
        screen.note(change.trim_end());
    }
    screen.note(
        answer::text(
            &sentences::answer::all(&conclusions),
            &conclusions,
            directory,
        )
        .trim_end(),
    );
    let (runs, duration) = simulation::cost_of_check(question, attempts, options)?;
    screen.note(&format!(
        "Maelstrom now checks this, in about {} and {}. Ctrl-C keeps the simulated answer.",
        count(runs, "run"),
        rounded(duration)
    ));
    Ok(())
}

/// Gives the verdict and the exit status of the same sweep in simulated time.
fn end_in_storm(
    ended: Ended,
    simulation: &Simulation,
    args: &SweepArgs,
) -> anyhow::Result<ExitCode> {
    let directory = &simulation.options.directory;
    let without_rows = report_storm(&ended.sweep, args, directory)?;
    Ok(if ended.sweep.records.is_empty() {
        without_rows
    } else {
        exit_status(args, ended.sweep, directory, None)
    })
}

/// Hears of a folder that is opened without a run.
struct Opening;

impl Observer for Opening {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        match event {
            Event::Planned(plan) if plan.replaced => artifacts::remove(plan.directory)?,
            Event::Warned(warning) => errln!("{warning}"),
            _ => {}
        }
        Ok(())
    }
}
