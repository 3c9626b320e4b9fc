//! Decides which version a command's folder must hold: the sweep that is there, an earlier one of the same code, or a
//! new one.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::ensure;

use super::{CSV_FILE, Options, kept_node, stopping};
use crate::campaign::confirm::CONFIRM_FOLDER;
use crate::record::csv_file;
use crate::spec::{Node, Parameter, SweepSpec};
use crate::store::attempts_table;
use crate::store::code::{Code, Sameness};
use crate::store::folder::{self, has_runs};
use crate::store::integrity::entries_that_complete;
use crate::store::origin::{Origin, stored_provenance};
use crate::store::versions::history::{is_varied_by_only_one, settings_that_differ};
use crate::store::versions::relocation::discard;
use crate::store::versions::{Flaw, History, IsReport, Lock, Member, Relocation, Version};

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
pub enum Reason {
    /// The node has changed, in these files if they are known.
    Node(Vec<String>),
    Engine,
    Challenge,
    /// Other constants of the source are varied.
    Constants,
    /// The node has ignored this parameter, and is now started or swept in another way.
    Ignored(Parameter),
    /// The folder does not show which code has made its runs.
    Flaw(Flaw),
}

/// The moves after which a command can resume its folder, or begin there.
#[derive(Clone, Debug)]
pub struct Succession<'h> {
    history: &'h History,
    /// Present if the sweep in the folder moves aside, with the folder that it gets.
    pub aside: Option<(Reason, PathBuf)>,
    /// The earlier version of which the command resumes a copy.
    pub back: Option<&'h Member>,
    /// The entries that git has brought into the folder, if they are the missing part of `back`.
    pub kept: Vec<PathBuf>,
    /// Whether the folder has a sweep without a finished run, which is in the way.
    pub discards: bool,
}

impl<'h> Succession<'h> {
    /// Plans no move if the settings differ for no known reason. The sweep then refuses to resume.
    pub fn new(history: &'h History, wanted: WantedRuns<'_>) -> anyhow::Result<Succession<'h>> {
        let latest = &history.latest;
        let mut succession = Succession {
            history,
            aside: None,
            back: None,
            kept: Vec::new(),
            discards: false,
        };
        let Ok(stored) = folder::spec_in(latest) else {
            return Ok(succession);
        };
        let flaw = Flaw::find(latest);
        if wanted.works_in(latest) || flaw.is_none() && stored.is_none() && has_runs(latest) {
            return Ok(succession);
        }

        if let Some(flaw) = flaw {
            succession.aside = Some((
                Reason::Flaw(flaw),
                history.folder_with(history.next_number()),
            ));
        } else if let Some(stored) = &stored {
            let Some(reason) = wanted.reason_to_leave(latest, stored)? else {
                return Ok(succession);
            };
            succession.discards = !has_runs(latest);
            if !succession.discards {
                succession.aside = Some((reason, history.folder_with(history.next_number())));
            }
        }
        for member in history.moved_aside() {
            // A folder that does not exist lends nothing, so only the same question comes back to it.
            let has_limits = stored.is_some() || member.spec.limits == wanted.spec.limits;
            if has_limits && wanted.can_resume(member) {
                succession.back = Some(member);
                break;
            }
        }
        if let (Some((Reason::Flaw(_), _)), None, Some(stored)) =
            (&succession.aside, succession.back, &stored)
        {
            succession.reunite(wanted, stored);
        }
        Ok(succession)
    }

    /// Looks for the rest of the sweep whose committed files, with the spec `stored`, git has put into the folder.
    fn reunite(&mut self, wanted: WantedRuns<'_>, stored: &SweepSpec) {
        if stored.seed != wanted.spec.seed || !settings_that_differ(stored, wanted.spec).is_empty()
        {
            return;
        }

        for member in self.history.moved_aside() {
            if let Ok(Some(true)) = wanted.has_measured(&member.folder, stored)
                && let Some(entries) = entries_that_complete(&member.folder, &self.history.latest)
            {
                self.back = Some(member);
                self.kept = entries;
                return;
            }
        }
    }

    /// Moves the sweep aside if its node now reads the parameter that it has ignored, although the node's own file is
    /// unchanged. It may be a script that starts another program. This makes control runs.
    pub fn notice_indirect_change(&mut self, wanted: WantedRuns<'_>) -> anyhow::Result<()> {
        let latest = &self.history.latest;
        let (Some(parameter), Some(stored)) = (ignored_parameter(latest), folder::spec_in(latest)?)
        else {
            return Ok(());
        };

        let records = folder::records_in(latest)?;
        if stopping::has_gained_effect(&stored, &parameter, wanted.options, &records)? {
            let aside = self.history.folder_with(self.history.next_number());
            self.aside = Some((Reason::Node(Vec::new()), aside));
        }
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        self.aside.is_none() && self.back.is_none() && !self.discards
    }

    /// Lists the moves, in order.
    pub fn relocations(&self, is_report: IsReport) -> Vec<Relocation> {
        let History { latest, series, .. } = self.history;
        let mut relocations = Vec::new();
        if let Some((_, aside)) = &self.aside {
            let stored = Version::read(latest).unwrap_or_default();
            let version = Version {
                series: series.clone(),
                number: Some(self.history.next_number()),
                ..stored
            };
            relocations.push(Relocation::new(latest, aside, version, is_report));
        }
        if let Some(member) = self.back {
            let now = jiff::Timestamp::now().as_microsecond();
            let version = Version {
                series: series.clone(),
                number: None,
                latest_since_us: Some(now),
                ..member.version.clone()
            };
            if let Some((_, aside)) = &self.aside
                && !self.kept.is_empty()
            {
                let copy = Relocation::new(aside, latest, version.clone(), is_report).into_copy();
                relocations.push(copy.with_entries(self.kept.clone()));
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
        let _lock = self
            .back
            .map(|member| Lock::take(&member.folder))
            .transpose()?;
        let leaving = (self.aside.is_some() || self.discards).then_some(latest);
        for sweep in leaving
            .into_iter()
            .chain(self.back.map(|member| &member.folder))
        {
            folder::ensure_owned_with_reports(sweep, &[], is_report)?;
            let tables = [
                sweep.join(CSV_FILE),
                sweep.join(CONFIRM_FOLDER).join(CSV_FILE),
            ];
            ensure!(
                !tables.iter().any(|table| csv_file::is_being_written(table)),
                "another sweep is writing to {}; wait for it, or give another --out or --name",
                sweep.display()
            );
        }
        if self.discards {
            discard(latest, is_report)?;
        }
        self.relocations(is_report)
            .iter()
            .try_for_each(|relocation| relocation.execute(latest))?;
        // Commands that name no sweep take the one whose rows are newest.
        if let Ok(rows) = File::options().append(true).open(latest.join(CSV_FILE)) {
            let _ = rows.set_modified(SystemTime::now());
        }
        Ok(())
    }
}

/// Returns the parameter that the node of the sweep in `directory` is known to ignore.
pub fn ignored_parameter(directory: &Path) -> Option<Parameter> {
    attempts_table::ignored_in(directory)?.parameter_in(&folder::spec_in(directory).ok()??)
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

    fn reason_to_leave(
        &self,
        directory: &Path,
        stored: &SweepSpec,
    ) -> anyhow::Result<Option<Reason>> {
        let Some(is_same_node) = self.has_measured(directory, stored)? else {
            return Ok(None);
        };
        let mut differing = settings_that_differ(stored, self.spec);
        if let Some(parameter) = ignored_parameter(directory)
            && (!differing.is_empty() || self.spec.grid.values(&parameter).is_empty())
        {
            return Ok(Some(Reason::Ignored(parameter)));
        }

        let stored_challenge = Version::challenge_in(directory);
        let is_next_challenge = self
            .challenge
            .zip(stored_challenge)
            .is_some_and(|(now, before)| now != before);
        if is_next_challenge && !differing.is_empty() {
            return Ok(Some(Reason::Challenge));
        }
        if !differing.is_empty()
            && differing
                .iter()
                .all(|name| is_varied_by_only_one(name, stored, self.spec))
        {
            return Ok(Some(Reason::Constants));
        }
        let is_renamed =
            matches!(&stored.node, Node::Program(path) if stored.has_source() && !path.exists());
        differing.retain(|name| !(is_renamed && name == "node_bin"));
        // Engines differ in the settings that they take, so another engine can bring other settings.
        if differing.iter().any(|name| name == "engine") {
            differing.retain(|name| name == "engine" || name == "node_bin");
        }
        Ok(match differing.as_slice() {
            others if others.iter().any(|name| name != "engine") => None,
            _ if !is_same_node || is_renamed => Some(Reason::Node(self.changed_files(directory))),
            [] => None,
            _ => Some(Reason::Engine),
        })
    }

    fn can_resume(&self, member: &Member) -> bool {
        let has_seed = !self.has_seed || member.spec.seed == self.spec.seed;
        has_seed && self.repeats(member) && Flaw::find(&member.folder).is_none()
    }

    /// Returns whether `member` claims the same code, engine and settings.
    pub fn repeats(&self, member: &Member) -> bool {
        member.is_like(self.spec)
            && matches!(
                self.has_measured(&member.folder, &member.spec),
                Ok(Some(true))
            )
    }

    /// Returns whether the sweep in `directory` has measured the node as it is now. That is unknown of shards and old
    /// folders.
    pub fn has_measured(
        &self,
        directory: &Path,
        stored: &SweepSpec,
    ) -> anyhow::Result<Option<bool>> {
        let origin = Origin::claimed(directory)?;
        if stored.node == Node::Bundled || self.spec.node == Node::Bundled {
            return Ok((origin.is_none() && stored.node == self.spec.node).then_some(true));
        }
        if !origin.is_some_and(|origin| origin.is_whole) {
            return Ok(None);
        }

        let now = match self.options.kept_node.source() {
            Some(source) => Code::Source(source),
            None => {
                let node = self.options.node_command(&self.spec.first_run()?)?;
                Code::Program(Origin::of_node(
                    &node.bin,
                    kept_node::script(&node).as_deref(),
                )?)
            }
        };
        let sameness = Code::read(directory).compare(&now);
        Ok((sameness != Sameness::Unknown).then_some(sameness == Sameness::Same))
    }

    fn changed_files(&self, directory: &Path) -> Vec<String> {
        match (
            self.options.kept_node.source(),
            stored_provenance(directory),
        ) {
            (Some(source), Some(stored)) => stored.differences(&source.provenance()),
            (Some(_), None) => Vec::new(),
            (None, _) => vec![self.spec.node.shown()],
        }
    }
}
