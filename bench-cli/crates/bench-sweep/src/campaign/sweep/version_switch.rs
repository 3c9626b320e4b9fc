//! Decides which version a command's folder must hold: the sweep that is there, an earlier one of the same code, or a
//! new one.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use bench_data::spec::{Node, Parameter, SweepSpec};

use super::{CSV_FILE, Options, stopping};
use crate::store::behaviour::Behaviour;
use crate::store::code::Code;
use crate::store::integrity::entries_that_complete;
use crate::store::maelstrom_file::script_in;
use crate::store::sameness::Sameness;
use crate::store::versions::history::{is_varied_by_only_one, settings_that_differ};
use crate::store::versions::relocation::{discard, ensure_movable};
use crate::store::versions::{Flaw, IsReport, Lock, Member, Relocation, Version, VersionHistory};
use crate::store::{Snapshot, attempts_table, read_defaults};

/// The runs that a command wants to make. They decide which version of a sweep it can resume.
#[derive(Clone, Copy, Debug)]
pub struct WantedRuns<'a> {
    pub spec: &'a SweepSpec,
    pub options: &'a Options,
    /// The value of `--challenge`.
    pub challenge: Option<&'a str>,
    /// Whether the seed of `spec` is the user's, so that runs with another do not count.
    pub has_seed: bool,
}

/// Why a sweep cannot go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ArchiveReason {
    /// The node has changed, or may have.
    Node(Sameness),
    Engine,
    Challenge,
    /// The node gets other arguments or variables, or no longer runs behind a batcher.
    Launch,
    /// Other constants of the source are varied.
    Constants,
    /// The node has ignored this parameter, and is now started or swept in another way.
    Ignored(Parameter),
    /// The folder does not show which code has made its runs.
    Flaw(Flaw),
}

/// The moves after which a command can resume its folder, or begin there.
#[derive(Clone, Debug)]
pub struct VersionSwitch<'h> {
    history: &'h VersionHistory,
    /// Present if the sweep in the folder is archived as an earlier version.
    pub archival: Option<Archival>,
    /// The earlier version that is copied into the folder, for the command to resume.
    pub restored: Option<&'h Member>,
    /// The entries that git has brought into the folder, if the `restored` version lacks just those.
    pub entries_from_git: Vec<PathBuf>,
    /// Whether the sweep in the folder is removed instead of archived, because it has no finished run.
    pub(crate) removes_empty_sweep: bool,
    /// Describes the version that the command is about to measure. It reserves the folder once that is vacated.
    pub successor: Version,
}

/// Why a sweep becomes an earlier version, and where it goes.
#[derive(Clone, Debug)]
pub struct Archival {
    pub reason: ArchiveReason,
    pub folder: PathBuf,
}

impl<'h> VersionSwitch<'h> {
    /// Plans no move if the settings differ for no known reason. The sweep then refuses to resume.
    pub fn new(
        history: &'h VersionHistory,
        wanted: WantedRuns<'_>,
    ) -> anyhow::Result<VersionSwitch<'h>> {
        let latest = &*history.stored;
        let mut switch = VersionSwitch {
            history,
            archival: None,
            restored: None,
            entries_from_git: Vec::new(),
            removes_empty_sweep: false,
            successor: Version {
                series: history.series.clone(),
                ..Version::default()
            },
        };
        // Resuming reports a damaged `sweep.toml`.
        let Ok(stored) = latest.spec() else {
            return Ok(switch);
        };
        let flaw = Flaw::find(latest);
        let has_only_csv = flaw.is_none() && stored.is_none() && latest.has_runs();
        if wanted.works_in(latest.path()) || has_only_csv && !history.lacks_list() {
            return Ok(switch);
        }

        let has_flaw = flaw.is_some();
        if let Some(flaw) = flaw {
            switch.archive(ArchiveReason::Flaw(flaw));
        } else if has_only_csv {
            switch.archive(ArchiveReason::Node(Sameness::Unknown));
        } else if let Some(stored) = stored {
            match wanted.reason_for_new_version(latest, stored)? {
                None => return Ok(switch),
                Some(reason) if latest.has_runs() => switch.archive(reason),
                Some(_) => switch.removes_empty_sweep = true,
            }
        }

        // A command inherits nothing from an empty folder, so it resumes only a version with the limits that it names,
        // and without other timeouts.
        let inherits_timeouts = stored.is_some() || history.version_being_replaced().is_some();
        // If the files do not tell this node from the last one, they do not tell it from an earlier one either.
        let reason = switch.archival.as_ref().map(|archival| &archival.reason);
        let needs_witness = reason == Some(&ArchiveReason::Node(Sameness::OtherBehaviour));
        switch.restored = history.moved_aside().find(|member| {
            let has_limits = stored.is_some() || member.spec.limits == wanted.spec.limits;
            has_limits
                && (!needs_witness || wanted.behaves_like(member))
                && wanted.can_resume(member)
                && !wanted.knows_less_of(&member.stored, latest)
                && (inherits_timeouts || wanted.has_all_timeouts_of(member))
        });
        if has_flaw
            && switch.restored.is_none()
            && let Some(stored) = stored
        {
            switch.find_rest_of_committed_sweep(wanted, stored);
        }
        Ok(switch)
    }

    fn archive(&mut self, reason: ArchiveReason) {
        self.archival = Some(Archival {
            reason,
            folder: self.history.next_folder(),
        });
    }

    /// Looks for the rest of the sweep whose committed files, with the spec `stored`, git has put into the folder.
    fn find_rest_of_committed_sweep(&mut self, wanted: WantedRuns<'_>, stored: &SweepSpec) {
        if stored.seed != wanted.spec.seed || !settings_that_differ(stored, wanted.spec).is_empty()
        {
            return;
        }

        for member in self.history.moved_aside() {
            if let Ok(Some(Sameness::Same)) = wanted.compare(&member.stored, stored)
                && let Some(entries) = entries_that_complete(&member.stored, &self.history.stored)
            {
                self.restored = Some(member);
                self.entries_from_git = entries;
                return;
            }
        }
    }

    /// Archives the sweep if its node now reads the parameter that it has ignored, although the node's own file is
    /// unchanged. It may be a script that starts another program. Likewise if an unchanged script for Maelstrom now passes
    /// the parameter on. This makes control runs.
    pub fn notice_indirect_change(&mut self, wanted: WantedRuns<'_>) -> anyhow::Result<()> {
        let latest = &*self.history.stored;
        let (Some(parameter), Some(stored)) = (ignored_parameter(latest), latest.spec()?) else {
            return Ok(());
        };

        let records = latest.rows()?;
        if has_script_lost_parameter(latest) {
            if stopping::is_passed_on_now(
                stored,
                &parameter,
                wanted.options,
                &latest.runs().unwrap_or_default(),
            ) {
                self.archive(ArchiveReason::Launch);
            }
        } else if stopping::has_gained_effect(stored, &parameter, wanted.options, records)? {
            self.archive(ArchiveReason::Node(Sameness::OtherFiles(Vec::new())));
        }
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        !self.vacates_folder() && self.restored.is_none()
    }

    fn vacates_folder(&self) -> bool {
        self.archival.is_some() || self.removes_empty_sweep
    }

    /// Lists the moves, in order.
    pub fn relocations(&self, is_report: IsReport) -> Vec<Relocation> {
        let VersionHistory { latest, series, .. } = self.history;
        let mut relocations = Vec::new();
        if self.archival.is_some() {
            relocations.push(
                self.history
                    .archival(is_report)
                    .with_successor(self.successor.clone()),
            );
        }

        if let Some(member) = self.restored {
            let now = jiff::Timestamp::now().as_microsecond();
            let version = Version {
                series: series.clone(),
                number: None,
                latest_since_us: Some(now),
                ..member.version.clone()
            };
            if let Some(archival) = &self.archival
                && !self.entries_from_git.is_empty()
            {
                let copy = Relocation::new(&archival.folder, latest, version.clone(), is_report);
                relocations.push(copy.into_copy().with_entries(self.entries_from_git.clone()));
            }
            relocations
                .push(Relocation::new(&member.folder, latest, version, is_report).into_copy());
        }
        relocations
    }

    /// Makes the moves. The caller holds the [`Lock`] of the latest version.
    ///
    /// # Errors
    /// If a command is using one of the sweeps, or the user's files lie among its runs. Nothing has moved then.
    pub fn execute(&self, is_report: IsReport) -> anyhow::Result<()> {
        let latest = &self.history.latest;
        let restored = self.restored.map(|member| &member.folder);
        let _lock = restored.map(|folder| Lock::take(folder)).transpose()?;
        if self.vacates_folder() {
            ensure_movable(latest, is_report)?;
        }
        if let Some(restored) = restored {
            ensure_movable(restored, is_report)?;
        }

        if self.removes_empty_sweep {
            discard(latest, is_report)?;
            self.successor.store_as_latest(latest)?;
        }
        for relocation in self.relocations(is_report) {
            relocation.execute(latest)?;
        }

        // Commands that name no sweep take the one whose rows are newest.
        let csv = latest.join(CSV_FILE);
        if let Ok(rows) = File::options().append(true).open(&csv)
            && let Err(error) = rows.set_modified(SystemTime::now())
        {
            log::debug!("{} keeps its old time: {error}", csv.display());
        }
        Ok(())
    }
}

/// Returns the parameter that the node of the `stored` sweep is known to ignore.
pub fn ignored_parameter(stored: &Snapshot) -> Option<Parameter> {
    attempts_table::ignored_in(stored)?.parameter_in(stored.intact_spec()?)
}

/// Returns whether the [`ignored_parameter`] never reached the node, because the user's script for Maelstrom has lost it.
pub fn has_script_lost_parameter(stored: &Snapshot) -> bool {
    attempts_table::ignored_in(stored).is_some_and(|finding| finding.is_lost_in_script)
}

/// Returns whether `name`, one of the [`settings_that_differ`], says how the node is started.
fn is_about_launch(name: &str) -> bool {
    matches!(name, "node_args" | "node_env" | "--batcher")
}

fn is_parameter_of_user(name: &str) -> bool {
    !matches!(name, "engine" | "node_bin" | "--source")
        && matches!(Parameter::named(name), Ok(Parameter::User(_)))
}

impl WantedRuns<'_> {
    /// Returns whether `directory` holds the node, or the directory of this command.
    fn works_in(&self, directory: &Path) -> bool {
        let Ok(directory) = directory.canonicalize() else {
            return false;
        };
        let program = if let Node::Program(program) = &self.spec.node {
            Some(program.as_path())
        } else {
            None
        };
        program.into_iter().chain([Path::new(".")]).any(|path| {
            path.canonicalize()
                .is_ok_and(|path| path.starts_with(&directory))
        })
    }

    /// Returns `None` if the `stored` sweep in `folder` is to be resumed, or to refuse the command.
    fn reason_for_new_version(
        &self,
        folder: &Snapshot,
        stored: &SweepSpec,
    ) -> anyhow::Result<Option<ArchiveReason>> {
        if self.replaces_lossy_script(folder, stored) {
            return Ok(Some(ArchiveReason::Launch));
        }

        let Some(sameness) = self.compare(folder, stored)? else {
            return Ok(None);
        };
        let is_same_code = sameness == Sameness::Same;
        let mut differing = settings_that_differ(stored, self.spec);
        if let Some(parameter) = ignored_parameter(folder)
            && (!differing.is_empty() || self.spec.grid.values(&parameter).is_empty())
        {
            return Ok(Some(ArchiveReason::Ignored(parameter)));
        }

        let stored_challenge = Version::challenge_in(folder);
        let is_next_challenge = self
            .challenge
            .zip(stored_challenge)
            .is_some_and(|(now, before)| now != before);
        if is_next_challenge && !differing.is_empty() {
            return Ok(Some(ArchiveReason::Challenge));
        }
        if !differing.is_empty()
            && differing
                .iter()
                .all(|name| is_varied_by_only_one(name, stored, self.spec))
        {
            return Ok(Some(ArchiveReason::Constants));
        }
        let is_renamed =
            matches!(&stored.node, Node::Program(path) if stored.has_source() && !path.exists());
        differing.retain(|name| !(is_renamed && name == "node_bin"));
        // Engines differ in the settings that they take, so another engine can bring other settings.
        if differing.iter().any(|name| name == "engine") {
            differing.retain(|name| name == "engine" || name == "node_bin");
        }

        // Other parameters come with other code or another launch. By themselves, they would replace measured values.
        let changes_launch = differing.iter().any(|name| is_about_launch(name))
            || stored.node != Node::Bundled && self.options.other_date_in(folder).is_some();
        if changes_launch || !is_same_code {
            differing.retain(|name| !is_about_launch(name) && !is_parameter_of_user(name));
        }

        Ok(if differing.iter().any(|name| name != "engine") {
            None
        } else if !is_same_code {
            Some(ArchiveReason::Node(sameness))
        } else if is_renamed {
            Some(ArchiveReason::Node(Sameness::OtherFiles(Vec::new())))
        } else if !differing.is_empty() {
            Some(ArchiveReason::Engine)
        } else {
            changes_launch.then_some(ArchiveReason::Launch)
        })
    }

    /// Returns whether a script has lost a parameter of the `stored` sweep, and the command has changed since, or has no script.
    fn replaces_lossy_script(&self, folder: &Snapshot, stored: &SweepSpec) -> bool {
        let Some(finding) = attempts_table::ignored_in(folder) else {
            return false;
        };
        if !finding.is_lost_in_script {
            return false;
        }
        let Some(parameter) = finding.parameter() else {
            return false;
        };

        stopping::Script::find(self.spec, &self.options.programs).is_none()
            || !settings_that_differ(stored, self.spec).is_empty()
            || self.spec.grid.values(&parameter).is_empty()
    }

    fn can_resume(&self, member: &Member) -> bool {
        let has_seed = !self.has_seed || member.spec.seed == self.spec.seed;
        has_seed
            && self.options.other_date_in(&member.stored).is_none()
            && self.repeats(member)
            && !has_script_lost_parameter(&member.stored)
            && Flaw::find(&member.stored).is_none()
    }

    /// Returns whether the `earlier` version lacks a digest that the `latest` has. It would then match any content of that
    /// file, and so return after the very edit that ends the latest version.
    fn knows_less_of(&self, earlier: &Snapshot, latest: &Snapshot) -> bool {
        let lacks_script = script_in(earlier.path()).is_none()
            && script_in(latest.path()).is_some()
            && stopping::Script::find(self.spec, &self.options.programs).is_some();
        lacks_script || Code::read(earlier).lacks_named_files_of(&Code::read(latest))
    }

    /// Returns whether the command asks for each timeout of `member`, apart from those that its source has had.
    fn has_all_timeouts_of(&self, member: &Member) -> bool {
        let Ok(Some(stored)) = read_defaults(&member.stored) else {
            return false;
        };
        let asked = self.spec.grid.values(&Parameter::BatchTimeout);
        let timeouts = member.spec.grid.values(&Parameter::BatchTimeout);
        timeouts.iter().all(|timeout| {
            asked.iter().any(|other| other.value == timeout.value) || stored.is_from_source(timeout)
        })
    }

    /// Returns whether `member` claims the same code, engine and settings.
    pub fn repeats(&self, member: &Member) -> bool {
        member.is_like(self.spec)
            && matches!(
                self.compare(&member.stored, &member.spec),
                Ok(Some(Sameness::Same))
            )
    }

    fn behaves_like(&self, member: &Member) -> bool {
        let today = self.options.todays_code(self.spec);
        today
            .is_ok_and(|today| Code::read(&member.stored).behaviour(&today) == Behaviour::Unchanged)
    }

    /// Compares the node of the `stored` sweep in `folder`, and its script for Maelstrom, with today's. Returns `None` for
    /// a sweep that has no versions: a merged one that has its list, or one of another kind of node.
    fn compare(&self, folder: &Snapshot, stored: &SweepSpec) -> anyhow::Result<Option<Sameness>> {
        Ok(match self.compare_node(folder, stored)? {
            Some(Sameness::Same) if self.options.has_other_script_than(folder, self.spec) => {
                Some(Sameness::OtherScript)
            }
            sameness => sameness,
        })
    }

    fn compare_node(
        &self,
        folder: &Snapshot,
        stored: &SweepSpec,
    ) -> anyhow::Result<Option<Sameness>> {
        let origin = folder.claimed_origin()?;
        if stored.node == Node::Bundled || self.spec.node == Node::Bundled {
            return Ok(
                (origin.is_none() && stored.node == self.spec.node).then_some(Sameness::Same)
            );
        }
        let code = Code::read(folder);
        let is_divided = origin.is_some_and(|origin| !origin.is_whole);
        if code.list().is_some() && is_divided || code.list().is_none() && !folder.has_runs() {
            return Ok(None);
        }
        Ok(Some(
            code.compare_with_today(&self.options.todays_code(self.spec)?),
        ))
    }
}
