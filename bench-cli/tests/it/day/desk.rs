//! A user's folder, the model of what is in it, and the checks after each step.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use bench_analysis::runs::PartitionKind;
use bench_analysis::{View, conclude};
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::Snapshot;
use bench_sweep::store::versions::{Flaw, VersionHistory, read_named_with_paths};

use super::grid::Grid;
use super::screen::{Advice, Screen, claims_change};
use super::steps::{Engine, Git, Step, Sweep};
use crate::common::{
    Place, built_node, called, copy_folder, fixtures, kill, program, seeded, stdout,
};
use crate::versions::git;

/// The settings of the fixtures `sweeps/day-…` too.
const FLAGS: &str =
    "--source . --vary BATCH_MS --node-count 3 --rate 50 --time-limit 6 --seed 1 --no-plots";
/// Maelstrom takes no `--recovery`.
const SIMULATED: &str = "--engine simulated --recovery 4";

#[derive(Clone, Copy, Debug)]
pub enum Morning {
    Empty,
    /// A sweep of [`Design::Direct`].
    OfF8b020d3,
    /// Versions of [`Design::Direct`], of [`Design::Hub`], and of that with a comment.
    OfB1f6f35f,
    /// The same three versions.
    OfC2a63c0a,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Design {
    Direct,
    Hub,
    /// Like `Direct`, with a timeout that loses values until it is patched.
    TooPatient,
    /// It loses values at any timeout.
    Silent,
}

/// What identifies a sweep's code. The value of the varied constant does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Code {
    design: Design,
    comments: usize,
}

/// What decides the result of a sweep in an empty folder.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Question {
    design: Design,
    constant: String,
    flags: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Verdict {
    status: Option<i32>,
    has_answer: bool,
}

pub struct Desk {
    place: Place,
    /// Has the cache, and the stand-in for Maelstrom.
    outside: Place,
    code: Code,
    /// The earlier states of the node's file, for undoing.
    edits: Vec<(Code, String)>,
    challenge: &'static str,
    engine: Engine,
    /// The code behind each `origin.toml`.
    swept: HashMap<String, Code>,
    in_empty_folder: HashMap<Question, Verdict>,
    /// The content of each file that no sweep of the node has written.
    own_files: BTreeMap<PathBuf, Vec<u8>>,
    latest: PathBuf,
    pub screen: Screen,
    /// The designs that have made each row. Two can make equal rows within one second.
    makers: HashSet<(String, Design)>,
    /// The code of each commit, by its subject.
    commits: HashMap<String, Code>,
    has_second_branch: bool,
    /// Absent until its first step.
    grid: Option<Grid>,
}

impl Code {
    fn parse(text: &str) -> Code {
        let designs = [
            Design::Direct,
            Design::Hub,
            Design::TooPatient,
            Design::Silent,
        ];
        let comments = text.matches("# A comment.").count();
        let mut codes = designs.into_iter().map(|design| Code { design, comments });
        codes
            .find(|code| code.text().lines().last() == text.lines().last())
            .unwrap()
    }

    fn text(self) -> String {
        let (ms, strategy, timeout) = match self.design {
            Design::Direct => (100, "direct", "${BATCH_MS}ms"),
            Design::Hub => (100, "hub", "${BATCH_MS}ms"),
            Design::TooPatient => (8000, "direct", "\"$BATCH_MS\"ms"),
            Design::Silent => (100, "direct", "${BATCH_MS}000s"),
        };
        let comments = "# A comment.\n".repeat(self.comments);
        format!(
            "#!/bin/sh\n# Answers with init_ok.\n{comments}BATCH_MS={ms}\n\
             exec \"$DAY_NODE\" --strategy {strategy} --batch-timeout {timeout}\n"
        )
    }
}

impl Desk {
    pub fn new(morning: Morning) -> Desk {
        let outside = Place::new();
        fs::create_dir(outside.path("bin")).unwrap();
        for tool in ["java", "dot", "gnuplot"] {
            symlink(
                fixtures().join("tools").join(tool),
                outside.path("bin").join(tool),
            )
            .unwrap();
        }
        let mut desk = Desk::with(Place::new(), outside);
        let series = [
            ("mine.v1", Design::Direct, 0),
            ("mine.v2", Design::Hub, 0),
            ("mine", Design::Hub, 1),
        ];
        let sweeps = fixtures().join("sweeps");
        let (fixture, versions): (_, &[_]) = match morning {
            Morning::Empty => (sweeps, &[]),
            Morning::OfF8b020d3 => (sweeps.join("day-f8b020d3"), &[("mine", Design::Direct, 0)]),
            Morning::OfB1f6f35f => (sweeps.join("day-b1f6f35f"), &series),
            Morning::OfC2a63c0a => {
                let mut tar = Command::new("tar");
                tar.arg("-xzf").arg(sweeps.join("day-c2a63c0a.tar.gz"));
                assert!(
                    tar.current_dir(desk.outside.0.path())
                        .status()
                        .unwrap()
                        .success()
                );
                (desk.outside.path("results"), &series)
            }
        };
        for &(name, design, comments) in versions {
            let rows = desk.rows();
            desk.write(Code { design, comments });
            desk.latest = Path::new("results").join(name);
            copy_folder(&fixture.join(name), &desk.place.0.path().join(&desk.latest));
            desk.note_swept();
            desk.note_makers(&rows);
        }

        git(&desk.place, "init");
        desk.commit("node");
        desk
    }

    fn with(place: Place, outside: Place) -> Desk {
        let code = Code {
            design: Design::Direct,
            comments: 0,
        };
        program(&place.path("node"), &code.text());
        Desk {
            place,
            outside,
            code,
            edits: Vec::new(),
            challenge: "3e",
            engine: Engine::Simulated,
            swept: HashMap::new(),
            in_empty_folder: HashMap::new(),
            own_files: BTreeMap::new(),
            latest: PathBuf::from("results/mine"),
            screen: Screen::default(),
            makers: HashSet::new(),
            commits: HashMap::new(),
            has_second_branch: false,
            grid: None,
        }
    }

    pub fn take(&mut self, step: Step) {
        let rows = self.rows();
        let screen = std::mem::take(&mut self.screen);
        match step {
            Step::Sweep(sweep) => self.sweep(sweep),
            Step::Stop(sweep, runs) => self.stop(sweep, runs),
            Step::Edit(design) => self.write(Code {
                design,
                comments: 0,
            }),
            Step::Comment => self.comment(),
            Step::Undo => self.undo(),
            Step::ApplyPatch => self.paste(&screen, "git apply"),
            Step::ChangeChallenge => {
                self.challenge = if self.challenge == "3e" { "3d" } else { "3e" }
            }
            Step::ChangeEngine(engine) => self.engine = engine,
            Step::Delete(index) => return self.delete(index),
            Step::AddFile => self.add_file(),
            Step::AddSweep => self.add_sweep(),
            Step::PlotVersions => self.plot_versions(),
            Step::Compare => self.compare(),
            Step::Paste => self.paste(&screen, ""),
            Step::Git(command) => return self.use_git(command),
            Step::Grid(step) => return self.grid.get_or_insert_with(Grid::new).take(step),
        }
        self.note_makers(&rows);
        if let Step::Sweep(_) = step {
            self.assert_made_by(&self.latest, self.code);
        }

        let now = self.rows();
        for (row, count) in rows {
            assert!(now.get(&row) >= Some(&count), "a run is gone: {row}");
        }
        for (file, content) in &self.own_files {
            assert!(
                fs::read(file).is_ok_and(|now| now == *content),
                "{} is gone",
                file.display()
            );
        }
    }

    fn use_git(&mut self, command: Git) {
        let has_rows = self.has_rows(Path::new("results/mine"));
        match command {
            Git::CommitRows if has_rows => {
                self.commit("node results/mine/sweep.toml results/mine/sweep.csv")
            }
            Git::CommitNode | Git::CommitRows => self.commit("node"),
            Git::CommitAll => self.commit("."),
            Git::Switch if self.has_second_branch => git(&self.place, "switch -f -"),
            Git::Switch => {
                git(&self.place, "switch -c second");
                self.has_second_branch = true;
            }
            Git::Stash => git(&self.place, "stash -u"),
            // This fails unless results were committed.
            Git::RestoreResults => {
                self.run_in(&self.place, "git restore results");
            }
            Git::Clean => git(&self.place, "clean -fd"),
        }

        self.code = Code::parse(&self.text());
        self.own_files
            .retain(|file, content| fs::read(file).is_ok_and(|now| now == *content));
    }

    /// Lists the changed and the untracked files, either of which can make `git switch` refuse.
    fn obstacles_to_switch(&self) -> String {
        self.run_in(&self.place, "git status --porcelain").text
    }

    fn commit(&mut self, paths: &str) {
        let subject = format!("Commit-{}", self.commits.len());
        git(&self.place, &format!("add {paths}"));
        git(&self.place, &format!("commit --allow-empty -m {subject}"));
        self.commits.insert(subject, self.code);
    }

    /// Credits the present design with the rows that were not there `before`.
    fn note_makers(&mut self, before: &BTreeMap<String, usize>) {
        let has_run = self.screen.text.contains("\n[");
        for (row, count) in self.rows() {
            if before
                .get(&row)
                .is_none_or(|earlier| has_run && count > *earlier)
            {
                self.makers.insert((row, self.code.design));
            }
        }
    }

    fn assert_made_by(&self, folder: &Path, code: Code) {
        let mut rows = self.rows_in(folder);
        // What was set aside is kept, but no longer shown.
        let leftovers = self.rows_in(&folder.join(".leftovers"));
        rows.retain(|row, count| leftovers.get(row) != Some(count));
        for row in rows.into_keys() {
            assert!(
                self.makers.contains(&(row.clone(), code.design)),
                "{} is shown for {code:?}, but other code made {row}",
                folder.display()
            );
        }
    }

    /// Counts the rows of every table, whatever its folder.
    fn rows(&self) -> BTreeMap<String, usize> {
        self.rows_in(Path::new("results"))
    }

    fn rows_in(&self, folder: &Path) -> BTreeMap<String, usize> {
        let mut rows = BTreeMap::new();
        let mut folders = vec![self.place.0.path().join(folder)];
        while let Some(folder) = folders.pop() {
            for row in fs::read_to_string(folder.join("sweep.csv"))
                .unwrap_or_default()
                .lines()
                .skip(1)
            {
                // A folder of an earlier release gains empty columns at the end.
                *rows
                    .entry(row.trim_end_matches(',').to_owned())
                    .or_default() += 1;
            }
            let entries = fs::read_dir(folder)
                .into_iter()
                .flatten()
                .map(|entry| entry.unwrap().path());
            folders.extend(entries.filter(|entry| entry.is_dir() && !entry.ends_with("runs")));
        }
        rows
    }

    fn shell(&self, place: &Place, command: &str) -> Command {
        let path = format!(
            "{}:{}",
            self.outside.path("bin").display(),
            std::env::var("PATH").unwrap()
        );
        let mut shell = seeded("sh");
        shell
            .args(["-c", &format!("exec env {command} 2>&1")])
            .current_dir(place.0.path())
            .env("PATH", path);
        shell
            .env("XDG_CACHE_HOME", self.outside.path("cache"))
            .env("DAY_NODE", built_node());
        shell
            .env("MAELSTROM", fixtures().join("simulating-maelstrom"))
            .env("BENCH_CLI", called());
        shell
    }

    fn run_in(&self, place: &Place, command: &str) -> Screen {
        let output = self.shell(place, command).output().unwrap();
        let screen = Screen {
            status: output.status.code(),
            text: stdout(&output),
        };
        Desk::check_screen(command, screen)
    }

    fn check_screen(command: &str, screen: Screen) -> Screen {
        println!("$ {command}\n{}", screen.text);
        assert!(!screen.is_refusal(), "the command is refused");
        assert!(
            !screen.text.contains("rm -r") && !screen.text.contains("--force"),
            "the advice deletes runs"
        );
        screen
    }

    fn run(&mut self, arguments: &str) {
        self.screen = self.run_in(&self.place, &format!("{} {arguments}", called()));
    }

    fn flags(&self, sweep: Sweep) -> String {
        let engine = if self.engine == Engine::Simulated {
            SIMULATED
        } else {
            "--engine maelstrom"
        };
        let answer_only = if sweep.is_answer_only {
            " --answer-only"
        } else {
            ""
        };
        format!(
            "sweep {FLAGS} --challenge {} {engine}{answer_only}",
            self.challenge
        )
    }

    fn sweep_command(&self, sweep: Sweep) -> String {
        format!(
            "{} {}{}",
            called(),
            self.flags(sweep),
            if sweep.is_named { " --name mine" } else { "" }
        )
    }

    fn sweep(&mut self, sweep: Sweep) {
        let folders = self.folders();
        let was_committed = self.obstacles_to_switch().is_empty()
            && self
                .place
                .0
                .path()
                .join(&self.latest)
                .join("all-runs.csv")
                .exists();
        self.screen = self.run_in(&self.place, &self.sweep_command(sweep));
        if was_committed
            && !self.screen.text.contains("\n[")
            && self.folders() == folders
            && self.screen.text.contains("nothing to measure")
        {
            assert_eq!(
                self.obstacles_to_switch(),
                "",
                "a sweep without runs obstructs git switch"
            );
        }
        self.find_latest(sweep, &folders);
        let verdict = verdict(self.screen.status, &self.place.0.path().join(&self.latest));
        assert_eq!(
            verdict,
            self.verdict_in_empty_folder(sweep),
            "an empty folder has another verdict"
        );
        if let Some((version, line)) = self.screen.change() {
            let history = VersionHistory::read(
                &Snapshot::read(&self.place.0.path().join(&self.latest)).unwrap(),
                true,
                None,
            );
            let earlier = match version {
                "the last version" => {
                    let mut folders = history.earlier.iter().map(|member| member.folder.clone());
                    folders.rfind(|folder| self.code_of(folder) != Some(self.code))
                }
                name => Some(self.place.path("results").join(name)),
            };
            if let Some(folder) = &earlier
                && let Some(code) = self.code_of(folder)
            {
                self.assert_made_by(folder, code);
            }
            if let Some(earlier) = earlier
                && self.behaves_alike(&earlier, &history.latest)
            {
                assert!(
                    !claims_change(&line, lacks_runs(&earlier)),
                    "equal code is called better or worse: {line}"
                );
            }
        }
    }

    fn stop(&mut self, sweep: Sweep, runs: usize) {
        let folders = self.folders();
        let command = self.sweep_command(sweep);
        let mut child = self
            .shell(&self.place, &command)
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        let mut text = String::new();
        let mut ended = 0;
        for line in BufReader::new(child.stdout.take().unwrap())
            .lines()
            .map(Result::unwrap)
        {
            ended += usize::from(line.starts_with('['));
            if line.starts_with('[') && ended == runs {
                kill("TERM", &child.id().to_string());
            }
            text += &(line + "\n");
        }
        self.screen = Desk::check_screen(
            &command,
            Screen {
                status: child.wait().unwrap().code(),
                text,
            },
        );
        self.find_latest(sweep, &folders);
    }

    pub fn folders(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.place.path("results"))
            .into_iter()
            .flatten();
        let mut folders: Vec<PathBuf> = entries
            .map(|entry| Path::new("results").join(entry.unwrap().file_name()))
            .collect();
        folders.sort();
        folders
    }

    fn find_latest(&mut self, sweep: Sweep, before: &[PathBuf]) {
        let new = self
            .folders()
            .into_iter()
            .find(|folder| !before.contains(folder));
        self.latest = if sweep.is_named {
            PathBuf::from("results/mine")
        } else {
            new.unwrap()
        };
        self.note_swept();
    }

    fn origin(&self, folder: &Path) -> String {
        fs::read_to_string(self.place.0.path().join(folder).join("origin.toml")).unwrap_or_default()
    }

    fn note_swept(&mut self) {
        // Git may have left only the committed files.
        if self.origin(&self.latest).is_empty() {
            return;
        }
        let earlier = self.swept.insert(self.origin(&self.latest), self.code);
        assert!(
            earlier.is_none_or(|earlier| earlier == self.code),
            "the folder has runs of other code"
        );
    }

    fn code_of(&self, folder: &Path) -> Option<Code> {
        self.swept.get(&self.origin(folder)).copied()
    }

    /// A patch changes how [`Design::TooPatient`] behaves, and so that design is like no other.
    fn behaves_alike(&self, a: &Path, b: &Path) -> bool {
        let [a, b] = [a, b].map(|folder| self.code_of(folder).map(|code| code.design));
        a == b && matches!(a, Some(Design::Direct | Design::Hub))
    }

    fn verdict_in_empty_folder(&mut self, sweep: Sweep) -> Verdict {
        let text = self.text();
        let constant = text
            .lines()
            .find(|line| line.starts_with("BATCH_MS="))
            .unwrap()
            .to_owned();
        let question = Question {
            design: self.code.design,
            constant,
            flags: self.flags(sweep),
        };
        if let Some(known) = self.in_empty_folder.get(&question) {
            return known.clone();
        }
        let empty = Place::new();
        program(&empty.path("node"), &text);
        let screen = self.run_in(
            &empty,
            &format!("{} {} --out out", called(), question.flags),
        );
        self.in_empty_folder
            .entry(question)
            .or_insert(verdict(screen.status, &empty.path("out")))
            .clone()
    }

    fn text(&self) -> String {
        fs::read_to_string(self.place.path("node")).unwrap()
    }

    fn replace(&mut self, code: Code, text: &str) {
        self.edits.push((self.code, self.text()));
        self.code = code;
        fs::write(self.place.path("node"), text).unwrap();
    }

    fn write(&mut self, code: Code) {
        self.replace(code, &code.text());
    }

    fn comment(&mut self) {
        let code = Code {
            comments: self.code.comments + 1,
            ..self.code
        };
        self.replace(
            code,
            &self
                .text()
                .replace("\nBATCH_MS=", "\n# A comment.\nBATCH_MS="),
        );
    }

    fn undo(&mut self) {
        if let Some((code, text)) = self.edits.pop() {
            self.code = code;
            fs::write(self.place.path("node"), text).unwrap();
        }
    }

    fn delete(&mut self, index: usize) {
        let folders = self.folders();
        if let Some(folder) = index
            .checked_rem(folders.len())
            .map(|index| self.place.0.path().join(&folders[index]))
        {
            fs::remove_dir_all(&folder).unwrap();
            self.own_files.retain(|file, _| !file.starts_with(&folder));
        }
    }

    fn add_file(&mut self) {
        let file = self
            .place
            .path(&format!("results/mine/notes-{}.md", self.own_files.len()));
        fs::create_dir_all(self.place.path("results/mine")).unwrap();
        File::create(&file).unwrap();
        self.own_files.insert(file, Vec::new());
    }

    /// Gives another sweep the name that the next version would get.
    fn add_sweep(&mut self) {
        let mut names = (1..).map(|number| format!("mine.v{number}"));
        let name = names
            .find(|name| !self.place.path("results").join(name).exists())
            .unwrap();
        self.run(&format!(
            "sweep {FLAGS} {SIMULATED} --batch-timeout 70 --runs 1 --label mine --name {name}"
        ));
        let rows = self.place.path("results").join(name).join("sweep.csv");
        self.own_files.insert(rows.clone(), fs::read(rows).unwrap());
    }

    fn has_rows(&self, folder: &Path) -> bool {
        fs::metadata(self.place.0.path().join(folder).join("sweep.csv"))
            .is_ok_and(|rows| rows.len() > 0)
    }

    fn plot_versions(&mut self) {
        if !self.has_rows(&self.latest) {
            return;
        }
        let figure = self.outside.path("versions.svg");
        self.run(&format!(
            "plot {} --versions --format markdown -o {}",
            self.latest.display(),
            figure.display()
        ));
        let rows = self
            .screen
            .text
            .lines()
            .filter(|line| line.starts_with("| ") && line.contains(self.challenge));
        let cells: Vec<Vec<&str>> = rows
            .map(|row| row.split('|').map(str::trim).collect())
            .collect();
        let history = VersionHistory::read(
            &Snapshot::read(&self.place.0.path().join(&self.latest)).unwrap(),
            true,
            None,
        );
        let versions = read_named_with_paths(&history.distinct());
        let mut folders = Vec::new();
        for row in &cells {
            // A name ends with the settings in which the versions differ.
            let name = row[1].split(", ").next().unwrap();
            let Some((folder, _)) = versions
                .iter()
                .find(|(_, version)| [row[1], name].contains(&version.name.as_str()))
            else {
                assert!(
                    versions
                        .iter()
                        .filter(|(folder, _)| self.has_rows(folder))
                        .count()
                        < 2,
                    "no version is named {}",
                    row[1]
                );
                return;
            };
            let named = self.commits.get(name).copied();
            for code in named.into_iter().chain(self.code_of(folder)) {
                self.assert_made_by(folder, code);
            }
            folders.push(folder.clone());
        }
        // The last cells have the limits with their settings, and the verdict.
        let questions = folders.iter().zip(&cells);
        let questions: Vec<(Code, &str)> = questions
            .filter_map(|(folder, row)| Some((self.code_of(folder)?, row[row.len() - 3])))
            .collect();
        assert!(
            questions
                .iter()
                .enumerate()
                .all(|(index, question)| !questions[..index].contains(question)),
            "one code has two rows"
        );
        let is_own = |folder: &PathBuf| {
            self.own_files
                .contains_key(&self.place.0.path().join(folder).join("sweep.csv"))
        };
        assert!(
            !folders.iter().any(is_own),
            "the user's own sweep is shown as a version"
        );
    }

    fn compare(&mut self) {
        let history = VersionHistory::read(
            &Snapshot::read(&self.place.0.path().join(&self.latest)).unwrap(),
            true,
            None,
        );
        let Some(earlier) = history.earlier.last().map(|member| member.folder.clone()) else {
            return;
        };
        if !self.has_rows(&earlier) || !self.has_rows(&self.latest) {
            return;
        }
        let name = Path::new("results").join(earlier.file_name().unwrap());
        self.run(&format!(
            "compare {} {} --fail-on-regression",
            name.display(),
            self.latest.display()
        ));
        if Flaw::find_replaced(&Snapshot::read(&earlier).unwrap()).is_some() {
            return assert_ne!(
                self.screen.status,
                Some(0),
                "the gate passes rows of unknown code"
            );
        }
        let is_same = self.behaves_alike(&earlier, &self.latest);
        assert!(
            !(is_same && self.screen.status == Some(3)),
            "the gate fails equal code"
        );
    }

    /// Runs the commands of `screen` that begin with `start`. Patches come last, and only the last of them is applied.
    fn paste(&mut self, screen: &Screen, start: &str) {
        let (mut patches, commands): (Vec<Advice>, Vec<Advice>) = screen
            .advice()
            .into_iter()
            .partition(|advice| advice.command.starts_with("git apply"));
        for Advice {
            command,
            shows_failure,
        } in commands.into_iter().chain(patches.pop())
        {
            if !command.starts_with(start) {
                continue;
            }
            let before = (self.code, self.text());
            let Screen { status, text } = self.run_in(&self.place, &command);
            if command.starts_with("git apply") {
                assert!(
                    status == Some(0) && self.text() != before.1,
                    "the patch does not apply"
                );
                self.edits.push(before);
            } else if shows_failure {
                assert!(
                    status == Some(1) && text.contains("lack"),
                    "the command does not show the loss"
                );
            } else {
                let has_failure = matches!(self.code.design, Design::Silent | Design::TooPatient)
                    || command.contains(" plot ");
                assert!(
                    status == Some(0) || has_failure && status == Some(1),
                    "the command fails"
                );
            }
        }
    }
}

fn verdict(status: Option<i32>, folder: &Path) -> Verdict {
    let stored = StoredSweep::read(folder).unwrap();
    let (runs, _) = stored.runs();
    let conclusions = conclude(&runs, View::new(&stored.spec.as_ref().unwrap().limits));
    let mut decisions = conclusions.decisions();
    let has_answer = decisions.all(|(_, decision)| decision.outcome().passed().is_some());
    Verdict { status, has_answer }
}

/// Returns whether the sweep in `folder` was stopped early, or is of a release that made no run with a long partition.
fn lacks_runs(folder: &Path) -> bool {
    if !bench_sweep::store::folder::has_rows(folder) {
        return true;
    }
    let (runs, _) = StoredSweep::read(folder).unwrap().runs();
    let is_unfinished =
        !runs.has_finished_search() || runs.missing_data().unfinished_grid.is_some();
    is_unfinished || !runs.or_simulated().has_tried(PartitionKind::Long)
}
