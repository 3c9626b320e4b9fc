//! Observes the user's node once in each command, and keeps its list of files and the note of its witness up to date in the
//! sweep's folder.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::bail;
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::usage::UsageError;
use bench_runner::runner::probe::{self, FirstStart, Observation, Simulated};
use bench_runner::runner::used_files::UsedFiles;
use bench_runner::signals;
use bench_source::{NodeFiles, NodeFolder};

use super::behaviour::{MeasuredSweep, Repetitions};
use super::pinned_node::{Current, PinnedNode, Start, name_of, runs_with_other_words};
use super::witness::Witness;
use super::{Existing, KeptNode, Options, checks};
use crate::engine::programs::Programs;
use crate::store::Snapshot;
use crate::store::behaviour::Behaviour;
use crate::store::code::{Code, Entry, Program, TodaysCode};
use crate::store::node_files::{self, StoredList};
use crate::store::sameness::Sameness;
use crate::store::versions::history::settings_that_differ;
use crate::store::witness_note::WitnessNote;

/// What one command has seen of its node. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    state: Arc<Mutex<State>>,
    repetitions: Repetitions,
}

/// Why a node cannot run in simulated time.
#[derive(Debug)]
pub struct SimulationObstacle {
    pub reason: String,
    /// Whether the node's wrapper was blocked in real time too, so that the reason may be gone in a moment.
    pub is_blocked: bool,
}

#[derive(Debug, Default)]
struct State {
    /// The node that has been observed, if any.
    node: Option<Node>,
    /// `None` if the source does not build with any of its values.
    witness: Option<Witness>,
    /// `None` if the build of a source makes the list.
    pinned: Option<PinnedNode>,
    /// The last list and its two parts, so that git is not asked after each run.
    divided: Option<(NodeFiles, StoredList)>,
}

impl Options {
    /// Makes the witness of the user's node, and sees which files that uses. Does nothing if this command has done so.
    ///
    /// # Errors
    /// If `spec` has no valid run, if the node of a stored sweep does not start, or after a signal.
    pub fn observe_node(&self, stored: &Snapshot, spec: &SweepSpec) -> anyhow::Result<()> {
        let kept = &self.kept_node;
        if spec.node == Node::Bundled || kept.state().node.as_ref() == Some(&spec.node) {
            return Ok(());
        }
        // Builds and starts may fail here, so an interrupted one would pass unnoticed.
        signals::interruptible(|| self.observe(stored, spec))
    }

    fn observe(&self, stored: &Snapshot, spec: &SweepSpec) -> anyhow::Result<()> {
        let kept = &self.kept_node;
        let program = match self.entry(spec)? {
            Entry::Program(program) => Some(program),
            Entry::Source(_) | Entry::SourceFolder(_) => None,
        };

        // The sweep itself reports a value with which the source does not build.
        let witness = Witness::new(kept, &self.programs, spec, Some(stored))
            .inspect_err(|error| log::info!("there is no witness: {error:#}"))
            .ok();
        let mut first = None;
        let mut simulated = Err("it does not build".to_owned());
        if let Some(witness) = &witness {
            simulated = kept.observed.repetitions.witnesses.get(witness, 0)?;
            first = Some(Start {
                run: witness.run.clone(),
                node: witness.node.clone(),
                observation: simulated.clone().ok(),
            });
        }
        if spec.engine == EngineKind::Simulated {
            ensure_date_works(&simulated)?;
        }
        let pinned = self.pin(spec, program, first)?;
        *kept.state() = State {
            node: Some(spec.node.clone()),
            witness,
            pinned,
            divided: None,
        };

        let sweep = stored.enclosing().unwrap_or(stored);
        if self.existing == Existing::Replace || !sweep.has_runs() {
            return Ok(());
        }
        let problem = match simulated.map(|observation| observation.figures) {
            Ok(Ok(_)) => "this version of bench-cli can repeat none of its stored runs".to_owned(),
            Ok(Err(failure)) => {
                self.refuse_failed_start(spec, sweep, &failure)?;
                "it does not start in simulated time".to_owned()
            }
            Err(reason) => reason,
        };
        self.compare_behaviour(spec, sweep, &problem)
    }

    /// Repeats a run of the stored `sweep` if the node's files are the same. If that is impossible, names the `problem`.
    fn compare_behaviour(
        &self,
        spec: &SweepSpec,
        sweep: &Snapshot,
        problem: &str,
    ) -> anyhow::Result<()> {
        // Other settings start a version, or are refused. Only `confirm` has another folder than its sweep.
        let is_resumed = sweep.path() != self.directory
            || (sweep.intact_spec())
                .is_some_and(|stored| settings_that_differ(stored, spec).is_empty());
        let code = Code::read(sweep);
        if !is_resumed || !code.is_sweep() {
            return Ok(());
        }

        let today = self.todays_code(spec)?;
        if code.compare_with_today(&today) == Sameness::Same
            && code.behaviour(&today) == Behaviour::Unknown
        {
            self.kept_node.observed.repetitions.ensure_complete()?;
            errln!(
                "note: only the files of your node are compared with the stored runs, and not its behaviour, since {problem}"
            );
        }
        Ok(())
    }

    /// Lists the files of the `first` start, and of one for each further word of a `--param`.
    fn pin(
        &self,
        spec: &SweepSpec,
        program: Option<Program>,
        first: Option<Start>,
    ) -> anyhow::Result<Option<PinnedNode>> {
        let kept = &self.kept_node;
        // A compiler says what its program consists of.
        if kept.source().is_some_and(|source| !source.is_script()) {
            return Ok(None);
        }

        let mut starts = Vec::from_iter(first);
        if let [first] = &starts[..] {
            let can_simulate = first.observation.is_some();
            let date = first.node.start_date;
            for run in runs_with_other_words(spec, &first.run.clone())? {
                if kept.build(std::slice::from_ref(&run)).is_ok() {
                    let node = NodeCommand {
                        start_date: date,
                        ..kept.command(&self.programs, &run)?
                    };
                    let mut observation = None;
                    if can_simulate {
                        observation = probe::simulates_workload(&node, &run.settings)?.ok();
                    }
                    starts.push(Start {
                        run,
                        node,
                        observation,
                    });
                }
            }
        }

        let folder = kept.folder_of(program.as_ref());
        let mut code =
            BTreeSet::from_iter(program.iter().map(|program| name_of(program).to_owned()));
        if let Some(source) = kept.source() {
            if !starts
                .iter()
                .any(|start| start.observation.as_ref().is_some_and(Observation::has_run))
            {
                source.warn_of_unread_folders();
                return Ok(None);
            }
            code.extend(source.code_files().filter_map(|file| folder.name_of(file)));
        }
        Ok(Some(PinnedNode::new(&folder, program, &code, starts)))
    }

    /// Ends the command before it counts or moves stored runs, since a start that fails shows nothing about the node. A node
    /// that has never started in simulated time may still run, for example behind the user's script for Maelstrom.
    fn refuse_failed_start(
        &self,
        spec: &SweepSpec,
        sweep: &Snapshot,
        failure: &str,
    ) -> anyhow::Result<()> {
        if self.preflight {
            checks::ensure_node_starts(spec, self)?;
        }

        let code = Code::read(sweep);
        let noted = code.list().and_then(|list| list.witness.as_ref());
        if noted.is_some_and(|note| {
            Witness::from_note(&self.kept_node, &self.programs, spec, note).is_some()
        }) && code.compare_with_today(&self.todays_code(spec)?) == Sameness::Same
        {
            bail!("your node does not start, although its files are the same: {failure}");
        }
        Ok(())
    }

    /// Identifies the user's node as it is now. Comparing it starts the node only if this command has observed it.
    pub(crate) fn todays_code<'a>(&'a self, spec: &'a SweepSpec) -> anyhow::Result<TodaysCode<'a>> {
        let mut today = TodaysCode::unstarted(self.entry(spec)?);
        let state = self.kept_node.state();
        if let Some(pinned) = &state.pinned {
            today.probes.clone_from(&pinned.probes);
            today.files = pinned.files().clone();
        }
        // Once the runs start a copy, the original is no longer their node.
        let is_replaced = state.pinned.as_ref().is_some_and(PinnedNode::is_replaced);
        if !is_replaced && let Some(witness) = state.witness.clone() {
            let repetitions = &self.kept_node.observed.repetitions;
            today.repeat = Some(Box::new(move |folder, note| {
                repetitions.compare(MeasuredSweep { folder, note }, &witness, spec, self)
            }));
        }
        Ok(today)
    }

    fn entry(&self, spec: &SweepSpec) -> anyhow::Result<Entry<'_>> {
        if let Some(source) = self.kept_node.source() {
            return Ok(Entry::Source(source));
        }
        let node = self.programs.unchecked_node_command(&spec.first_run()?)?;
        Ok(Entry::Program(Program::new(node.bin, &node.args)))
    }

    /// Joins what this command has seen with the `stored` list of the same node, and stores the result.
    pub(super) fn join_node_files(
        &self,
        folder: Snapshot,
        spec: &SweepSpec,
        stored: Option<StoredList>,
        has_runs: bool,
    ) -> anyhow::Result<Snapshot> {
        self.kept_node.observed.repetitions.ensure_complete()?;
        let settings = spec.first_run()?.settings;
        let is_simulated = spec.engine == EngineKind::Simulated;
        let traced = stored
            .as_ref()
            .map(StoredList::all)
            .filter(|files| !files.is_of_build());
        let joined = self.kept_node.with_pinned(|pinned, folder| {
            match &traced {
                Some(traced) => pinned.tracker.add_stored(folder, traced),
                None if is_simulated => {}
                None => pinned.add_unseen_files(folder, self.kept_node.source(), &settings)?,
            }
            anyhow::Ok(())
        });
        joined.transpose()?;

        // A subfolder keeps the kind of list that its sweep has.
        let is_own_list = folder.lender_of_list().is_none();
        self.kept_node.with_pinned(|pinned, folder| {
            if pinned.files().has_named_files || is_own_list && !is_simulated {
                pinned.add_named_files(folder);
            }
        });

        // A witness beside runs in real time would disturb them.
        self.store_list(folder, stored, has_runs || !is_simulated)
    }

    /// Adds the files that a run has shown to the list in the folder.
    pub(super) fn update_node_files(&self) -> anyhow::Result<()> {
        // The runs of other folders share the list, and may have added to it.
        let folder = Snapshot::read(&self.directory)?;
        let list = folder.node_files().cloned();
        self.store_list(folder, list, true).map(drop)
    }

    /// Replaces the `stored` list. The witness is noted once the node `is_warm`, since a first start may fill caches.
    fn store_list(
        &self,
        folder: Snapshot,
        stored: Option<StoredList>,
        is_warm: bool,
    ) -> anyhow::Result<Snapshot> {
        let kept = &self.kept_node;
        let mut note = stored.as_ref().and_then(|stored| stored.witness.clone());
        // The tasks of a sweep run on several machines.
        if is_warm && self.shard.is_none() {
            note = kept.renewed_note(note);
        }

        let is_traced_today = kept.state().pinned.is_some();
        let list = match (kept.list_after(stored.as_ref()), stored) {
            // Today's start has shown less than that list has.
            (_, Some(stored)) if !is_traced_today && !stored.committed.is_of_build() => stored,
            (Some(list), _) => list,
            (None, _) => return Ok(folder),
        };
        node_files::write(
            folder,
            &StoredList {
                witness: note,
                ..list
            },
        )
    }
}

/// Fails if every simulated run would crash because of its date, which says nothing about the node.
fn ensure_date_works(simulated: &Simulated) -> Result<(), UsageError> {
    match simulated {
        Ok(Observation {
            working_date: Some(date),
            figures: Err(crash),
            ..
        }) => Err(UsageError::new(format!(
            "your node needs another date than that of the simulated clock; add --start-date {date}\n{crash}"
        ))),
        _ => Ok(()),
    }
}

impl KeptNode {
    /// Makes the first witness of the sweep of `spec`, which may be `stored`. Returns why the node cannot be simulated, if it cannot.
    ///
    /// # Errors
    /// If the node's source does not build, if the simulated date makes the node crash, or after a signal.
    pub fn find_obstacle(
        &self,
        programs: &Programs,
        spec: &SweepSpec,
        stored: Option<&Snapshot>,
    ) -> anyhow::Result<Option<SimulationObstacle>> {
        signals::interruptible(|| {
            let witness = Witness::new(self, programs, spec, stored)?;
            let simulated = self.observed.repetitions.witnesses.get(&witness, 0)?;
            ensure_date_works(&simulated)?;
            Ok(simulated.err().map(|reason| SimulationObstacle {
                reason,
                is_blocked: probe::first_start_was(&witness.node, FirstStart::Blocked),
            }))
        })
    }

    /// Adds today's witness to the `stored` note. If that is missing or cannot be repeated, a new one also gets a variation.
    fn renewed_note(&self, stored: Option<WitnessNote>) -> Option<WitnessNote> {
        let runs = &self.observed.repetitions.witnesses;
        let witness = self.state().witness.clone();
        let Some((figures, witness)) =
            witness.and_then(|witness| Some((runs.figures(&witness)?, witness)))
        else {
            return stored;
        };

        let fresh = witness.empty_note();
        let mut note = stored
            .filter(|stored| stored.set_up == fresh.set_up)
            .unwrap_or(fresh);
        let is_new = note.outcomes.is_empty();
        note.add([figures]);

        let is_edited = self.with_pinned(|pinned, folder| pinned.has_changed(folder)) == Some(true);
        // After a signal, the sweep stops by itself, and keeps its finished runs.
        if is_new
            && !is_edited
            && let Ok(Ok(second)) = runs.get(&witness, 1)
        {
            self.with_pinned(|pinned, folder| {
                pinned.tracker.add_used(folder, &second.files);
                pinned.has_changed(folder)
            });
            note.add(second.figures.ok());
        }
        Some(note)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.observed
            .state
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn folder_of(&self, program: Option<&Program>) -> NodeFolder<'_> {
        match self.source() {
            Some(source) => NodeFolder::of_source(source, &source.anchors(&[])),
            None => NodeFolder::of_program(program.map_or(Path::new(""), Program::file)),
        }
    }

    fn with_pinned<T>(
        &self,
        action: impl FnOnce(&mut PinnedNode, &NodeFolder<'_>) -> T,
    ) -> Option<T> {
        let mut state = self.state();
        let pinned = state.pinned.as_mut()?;
        let folder = self.folder_of(pinned.program.as_ref());
        Some(action(pinned, &folder))
    }

    /// Returns the node's files, as far as this command knows them.
    pub(crate) fn list(&self) -> Option<StoredList> {
        self.list_after(None)
    }

    fn list_after(&self, stored: Option<&StoredList>) -> Option<StoredList> {
        let mut state = self.state();
        let mut files = match &state.pinned {
            Some(pinned) => pinned.files().clone(),
            None => {
                let mut files = self.source()?.files();
                stored.inspect(|stored| files.keep_ignoring(&stored.all()));
                files
            }
        };
        files.source_folder = self
            .source()
            .and_then(bench_source::Source::folder_from_here);

        if state
            .divided
            .as_ref()
            .is_none_or(|(whole, _)| *whole != files)
        {
            let folder = self.folder_of(
                state
                    .pinned
                    .as_ref()
                    .and_then(|pinned| pinned.program.as_ref()),
            );
            state.divided = Some((files.clone(), StoredList::new(files, &folder)));
        }
        Some(state.divided.as_ref()?.1.clone())
    }

    /// Copies the program into the folder of a `sweep`, so that the user may rebuild it meanwhile.
    pub(super) fn keep_copy(&self, sweep: &Path) {
        self.with_pinned(|pinned, _| pinned.keep_copy(sweep));
    }

    /// See [`PinnedNode::current`].
    pub(super) fn current(&self, program: &Path, run: Option<usize>) -> anyhow::Result<Current> {
        let current = self.with_pinned(|pinned, folder| pinned.current(folder, program, run));
        current.unwrap_or_else(|| {
            Ok(Current {
                program: program.to_owned(),
                is_first_copy: false,
            })
        })
    }

    /// See [`PinnedNode::end_run`]. The run has left its files in `directory`.
    pub(super) fn end_run(&self, run: usize, directory: &Path, is_ok: bool) -> bool {
        let used = UsedFiles::take_from(directory);
        let is_one_build =
            self.with_pinned(|pinned, folder| pinned.end_run(folder, run, used.as_ref(), is_ok));
        is_one_build.unwrap_or(true)
    }
}
