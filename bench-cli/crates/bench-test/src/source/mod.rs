//! `--source`: turns a configuration into a program, by building the user's source with other constants.
//!
//! ```text
//! folder ─► project ─► constants ─► --vary, an anchor or the experiment ─► edits ─► toolchain ─► a program in the cache
//! ```
//!
//! The source files are read once, so that an edit during a sweep does not mix two builds. None is ever written.

mod constant;
mod experiment;
mod project;
mod tokens;
mod toolchain;
mod tree;
mod units;
mod vary;

use std::collections::HashSet;
use std::fs;
use std::ops::Range;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context as _, bail};

use self::constant::Constant;
pub use self::experiment::Conditions;
use self::project::Project;
use self::tokens::Language;
use self::toolchain::Build;
use self::vary::Varied;
pub use self::vary::{Anchor, Vary};
use crate::errln;
use crate::options::shell;
use crate::options::template::{BATCH_TIMEOUT, EnvTemplate};
use crate::options::usage::{BATCH_TIMEOUT_VARIABLE, SOURCE_VARIABLE, UsageError};
use crate::options::value::Value;
use crate::parallel::{cores, in_parallel};

/// The values of a configuration's parameters, by name.
pub type Values = [(String, Value)];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// For measuring.
    Release,
    /// For finding bugs: with debug information and overflow checks.
    Debug,
}

/// What the user has said about the source.
#[derive(Clone, Copy, Debug)]
pub struct Recipe<'a> {
    pub path: &'a Path,
    pub command: Option<&'a str>,
    /// The program that `command` writes.
    pub bin: Option<&'a Path>,
}

impl Recipe<'_> {
    /// Returns the template of [`SOURCE_VARIABLE`]: the flags that build the node for one configuration.
    pub fn variable(&self, varied: &[Vary]) -> EnvTemplate {
        let mut words = vec!["--source".to_owned(), self.path.display().to_string()];
        words.extend(self.command.into_iter().flat_map(|command| ["--build".to_owned(), command.to_owned()]));
        words.extend(self.bin.into_iter().flat_map(|bin| ["--bin".to_owned(), bin.display().to_string()]));
        words.extend(varied.iter().flat_map(|vary| ["--vary".to_owned(), vary.to_string()]));
        let mut flags = shell::join(&words).replace('{', "{{").replace('}', "}}");
        let mut seen = HashSet::new();
        for name in varied.iter().map(|vary| &vary.parameter).filter(|name| seen.insert(*name)) {
            flags += &if name == BATCH_TIMEOUT {
                format!(" --batch-timeout {{{name}}}")
            } else {
                format!(" --param '{name}={{{name}}}'")
            };
        }
        format!("{SOURCE_VARIABLE}={flags}").parse().expect("its braces are matched")
    }
}

/// A node's source code, and the constants in it that are varied.
#[derive(Debug)]
pub struct Source {
    project: Project,
    profile: Profile,
    files: Vec<File>,
    constants: Vec<Constant>,
    varied: Vec<Varied>,
    /// A digest of the inputs that are not in `files`.
    other_inputs: String,
    cache: PathBuf,
    /// The programs that this process has built.
    built: Mutex<HashSet<PathBuf>>,
}

#[derive(Debug)]
struct File {
    path: PathBuf,
    language: Language,
    bytes: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Edit {
    file: usize,
    span: Range<usize>,
    text: String,
}

impl File {
    fn new(path: PathBuf, bytes: Vec<u8>) -> Option<File> {
        Some(File { language: Language::from_path(&path)?, path, bytes })
    }

    /// Returns the text with the same offsets as the bytes, whatever their encoding.
    fn searchable(&self) -> String {
        self.bytes.iter().map(|byte| if byte.is_ascii() { char::from(*byte) } else { '_' }).collect()
    }

    fn edited(&self, edits: &[&Edit]) -> Vec<u8> {
        let (mut bytes, mut edits) = (self.bytes.clone(), edits.to_vec());
        edits.sort_by_key(|edit| edit.span.start);
        edits.dedup_by_key(|edit| edit.span.start);
        for edit in edits.into_iter().rev() {
            bytes.splice(edit.span.clone(), edit.text.bytes());
        }
        bytes
    }
}

impl Source {
    /// Reads the source. No constant is varied yet.
    pub fn open(Recipe { path, command, bin }: Recipe<'_>, profile: Profile) -> anyhow::Result<Source> {
        let found = path.canonicalize().map_err(|error| {
            UsageError::new(format!(
                "--source {}: {error}; name the node's folder or main file",
                path.display()
            ))
        })?;
        let project = match (command, bin) {
            (_, Some(bin)) => Project::from_command(&found, command, bin)?,
            (Some(_), None) => {
                bail!(UsageError::new("with --source, --build needs --bin, the program that it writes"))
            }
            (None, None) => Project::find(&found)?,
        };
        let read = |path: &PathBuf| fs::read(path).with_context(|| format!("cannot read {}", path.display()));
        let files = project
            .code
            .iter()
            .map(|path| Ok(File::new(path.clone(), read(path)?)))
            .collect::<anyhow::Result<Vec<_>>>()?;
        let files: Vec<File> = files.into_iter().flatten().collect();
        // Logs, notes and results beside the source are no part of it.
        let is_input = |path: &&PathBuf| {
            let is_manifest =
                ["go.mod", "Cargo.toml", "package.json", "Makefile"].iter().any(|name| path.ends_with(name));
            (is_manifest || Language::from_path(path).is_some()) && !project.code.contains(path)
        };
        let others =
            project.inputs.iter().filter(is_input).map(read).chain(command.map(|command| Ok(command.into())));
        let other_inputs = tree::digest(others.collect::<anyhow::Result<Vec<_>>>()?);
        let constants = constant::scan(&files);
        Ok(Source {
            project,
            profile,
            files,
            constants,
            varied: Vec::new(),
            other_inputs,
            cache: tree::cache()?,
            built: Mutex::default(),
        })
    }

    /// Returns the program's name.
    pub fn name(&self) -> &str {
        &self.project.name
    }

    /// Varies the constants of `--vary`, and for all other parameters those that a sweep has `stored`.
    pub fn select(&mut self, typed: &[Vary], stored: &[Anchor]) -> anyhow::Result<()> {
        let stored =
            stored.iter().filter(|anchor| typed.iter().all(|vary| vary.parameter != anchor.parameter));
        let varied =
            typed.iter().map(|vary| self.find(vary)).chain(stored.map(|anchor| self.relocate(anchor)));
        self.varied = varied.collect::<anyhow::Result<_>>().map_err(|error| UsageError::caused_by(&error))?;
        Ok(())
    }

    /// Returns whether the node gets its batch timeout neither from a varied constant nor from its environment.
    pub fn lacks_timeout(&self) -> bool {
        let is_read = self.files.iter().any(|file| {
            let text = file.searchable();
            let is_variable = |token: &tokens::Token<'_>| {
                token.kind == tokens::Kind::Text && token.text.contains(BATCH_TIMEOUT_VARIABLE)
            };
            text.contains(&format!("env.{BATCH_TIMEOUT_VARIABLE}"))
                || tokens::tokens(&text, file.language).iter().any(is_variable)
        });
        !is_read && self.varied.iter().all(|varied| varied.parameter != BATCH_TIMEOUT)
    }

    /// Finds the batch timeout by experiment, and varies it. Returns a line on each runner-up.
    pub fn find_timeout(
        &mut self,
        conditions: &Conditions<'_>,
        is_quiet: bool,
    ) -> anyhow::Result<Vec<String>> {
        if !is_quiet && std::io::IsTerminal::is_terminal(&std::io::stderr()) {
            errln!("finding the batch timeout: building the node with each of its durations doubled");
        }
        let (constant, effects) = self.experiment(conditions)?;
        let vary = |constant: &Constant| self.vary(&Varied::new(BATCH_TIMEOUT, constant, None));
        if constant.ms().is_none() {
            let (vary, code) = (vary(constant), self.code(constant, None));
            bail!(UsageError::new(format!(
                "the batch timeout is `{code}`, but its unit is unknown; add --vary {vary}:ms or --vary {vary}:s"
            )));
        }
        let line = |effect: &experiment::Effect<'_>| {
            format!(
                "also matters: --vary {}  {} ({})",
                vary(effect.constant),
                self.code(effect.constant, None),
                effect.describe()
            )
        };
        let (others, varied) =
            (effects.iter().skip(1).map(line).collect(), Varied::new(BATCH_TIMEOUT, constant, None));
        self.varied.push(varied);
        Ok(others)
    }

    /// Prints which constants are varied, and then `notes`.
    pub fn announce(&self, notes: &[String]) {
        for varied in &self.varied {
            let vary = Vary::to_string(&self.vary(varied));
            let place = vary.strip_prefix(&format!("{}=", varied.parameter)).unwrap_or(&vary);
            errln!(
                "{}: {place}  {}",
                varied.parameter.replace(BATCH_TIMEOUT, "batch timeout"),
                self.code(&varied.constant, None)
            );
        }
        notes.iter().for_each(|note| errln!("{note}"));
    }

    /// Returns the flags that name the varied constants.
    pub fn varied(&self) -> Vec<Vary> {
        self.varied.iter().map(|varied| self.vary(varied)).collect()
    }

    /// Returns the batch timeout that the source has, in milliseconds, if a constant is varied for it.
    pub fn own_timeout_ms(&self) -> Option<f64> {
        self.varied.iter().find(|varied| varied.parameter == BATCH_TIMEOUT)?.constant.ms()
    }

    /// Returns the configuration that the source is as written, with the types of `like`. There is none if two constants
    /// of one parameter differ.
    pub fn own_values(&self, like: &Values) -> Option<Vec<(String, Value)>> {
        let mut own = Vec::new();
        for (name, like) in like {
            let mut values =
                self.varied.iter().filter(|one| one.parameter == *name).map(|one| one.constant.get(like));
            if let Some(first) = values.next() {
                own.push((name.clone(), first.clone().filter(|_| values.all(|other| other == first))?));
            }
        }
        Some(own)
    }

    fn candidates(&self) -> Vec<&Constant> {
        let is_free = |constant: &&Constant| {
            self.varied.iter().all(|varied| {
                (varied.constant.file, &varied.constant.span) != (constant.file, &constant.span)
            })
        };
        self.constants.iter().filter(|constant| constant.is_candidate()).filter(is_free).collect()
    }

    /// Returns the edits for a configuration. A constant whose parameter has no value stays as it is.
    fn edits(&self, values: &Values) -> anyhow::Result<Vec<Edit>> {
        let mut edits = Vec::new();
        for varied in &self.varied {
            let Some((_, value)) = values.iter().find(|(name, _)| *name == varied.parameter) else {
                continue;
            };
            let refused = |error| {
                UsageError::new(format!(
                    "cannot vary {} (`{}`): {error}",
                    self.vary(varied),
                    self.code(&varied.constant, None)
                ))
            };
            if varied.constant.get(value).as_ref() != Some(value) {
                edits.extend(varied.constant.set(value).map_err(refused)?);
            }
        }
        Ok(edits)
    }

    fn contents(&self, edits: &[Edit]) -> impl Iterator<Item = (&File, Vec<u8>)> {
        let own = |index: usize| edits.iter().filter(|edit| edit.file == index).collect::<Vec<_>>();
        self.files.iter().enumerate().map(move |(index, file)| (file, file.edited(&own(index))))
    }

    /// Returns a digest of the source. It leaves out the varied constants, so a sweep resumes after its patch is applied.
    pub fn digest(&self) -> String {
        let blank = |Varied { constant, .. }: &Varied| Edit {
            file: constant.file,
            span: constant.span.clone(),
            text: "{}".to_owned(),
        };
        self.digest_with(&self.varied.iter().map(blank).collect::<Vec<_>>())
    }

    fn digest_with(&self, edits: &[Edit]) -> String {
        tree::digest(self.contents(edits).map(|(_, bytes)| bytes).chain([self.other_inputs.clone().into()]))
    }

    /// Returns the path of a configuration's program, which exists after [`Source::build`].
    pub fn program(&self, values: &Values) -> anyhow::Result<PathBuf> {
        Ok(self.path(&self.edits(values)?))
    }

    fn path(&self, edits: &[Edit]) -> PathBuf {
        let identity = format!("{:?} {:?} {}", self.project.folder, self.profile, self.digest_with(edits));
        self.cache.join(tree::digest([identity])).join(&self.project.name)
    }

    /// Builds the programs of `configurations`, unless this process has done so.
    pub fn build(&self, configurations: &[Vec<(String, Value)>]) -> anyhow::Result<()> {
        let mut all =
            configurations.iter().map(|values| self.edits(values)).collect::<anyhow::Result<Vec<_>>>()?;
        let mut seen = HashSet::new();
        all.retain(|edits| seen.insert(self.path(edits)));
        let mut outcome = Ok(());
        in_parallel(
            cores().get(),
            all.iter(),
            |edits| self.built(edits),
            |built| {
                outcome = built.map(drop);
                outcome.is_ok()
            },
        );
        outcome
    }

    fn built(&self, edits: &[Edit]) -> anyhow::Result<PathBuf> {
        let (program, built) =
            (self.path(edits), || self.built.lock().unwrap_or_else(PoisonError::into_inner));
        if !built().contains(&program) {
            let contents = self.contents(edits).map(|(file, bytes)| (&*file.path, bytes)).collect();
            let Source { project, profile, cache, .. } = self;
            Build {
                project,
                profile: *profile,
                cache,
                contents,
                is_edited: !edits.is_empty(),
                program: &program,
            }
            .run()?;
            built().insert(program.clone());
        }
        Ok(program)
    }

    /// Returns the folder in which patches apply: the current one, if it contains all of the source.
    pub fn patch_base(&self) -> anyhow::Result<PathBuf> {
        let here = std::env::current_dir()?.canonicalize()?;
        let has_all = |folder: &&Path| {
            self.varied.iter().all(|one| self.files[one.constant.file].path.starts_with(folder))
        };
        Ok(std::iter::once(&*here)
            .chain(self.project.folder.ancestors())
            .find(has_all)
            .unwrap_or(&here)
            .to_owned())
    }

    /// Returns the unified diff that gives the source `values`, for `git apply` in `base`.
    pub fn patch(&self, values: &Values, base: &Path) -> anyhow::Result<Vec<u8>> {
        let mut patch = Vec::new();
        for (file, new) in self.contents(&self.edits(values)?).filter(|(file, new)| file.bytes != *new) {
            patch.extend(format!("--- a/{0}\n+++ b/{0}\n", relative(&file.path, base).display()).bytes());
            similar::TextDiff::from_lines(&file.bytes[..], &new[..]).unified_diff().to_writer(&mut patch)?;
        }
        Ok(patch)
    }
}

/// Returns the path from `base` to `path`, both of which are absolute.
pub fn relative(path: &Path, base: &Path) -> PathBuf {
    let shared = path.components().zip(base.components()).take_while(|(a, b)| a == b).count();
    let up = base.components().skip(shared).map(|_| Component::ParentDir);
    Some(up.chain(path.components().skip(shared)).collect::<PathBuf>())
        .filter(|path| *path != PathBuf::new())
        .unwrap_or(".".into())
}

/// Returns a canonical path as the user would type it.
fn shown(path: &Path) -> PathBuf {
    let here = std::env::current_dir().and_then(|here| here.canonicalize());
    here.ok()
        .filter(|here| path.starts_with(here))
        .map_or_else(|| path.to_owned(), |here| relative(path, &here))
}
