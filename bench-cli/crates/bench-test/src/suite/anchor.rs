//! Anchors: what a plan file remembers of the line of each stall, so that the stall follows it when the code is edited.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bench_evidence::config::{TestConfig, Verbosity};
use bench_harness::schedule::Plan;
use bench_runner::program::folder::temporary_folder;
use bench_runner::program::{self, executable};
use bench_runner::runner::{self, RunControl};
use simtime::{Coverage, Location, Site, StallEvent};

use super::TestCase;
use super::unverified::{self, Guesses, moved};

/// The first word of an anchor in a plan file.
pub(super) const KEYWORD: &str = "source";

/// Written as `source main.go:27 in "main.next" is "return c.last" 1/2`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Anchor {
    location: Location,
    function: String,
    /// `None` if the source could not be read.
    line: Option<SourceLine>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct SourceLine {
    text: String,
    /// Its rank among the lines of its file that have this text, from 1, and their number.
    occurrence: (usize, usize),
}

/// Returns whether a source file has changed since `program` was compiled.
pub(super) fn is_newer(source: &Path, program: &Path) -> bool {
    let modified = |path: &Path| {
        path.metadata()
            .and_then(|metadata| metadata.modified())
            .ok()
    };
    let is_compiled =
        program::head(program).is_some_and(|head| executable::platform(&head).is_some());
    // An interpreter is older than its scripts, and reads them anew.
    let is_script = source
        .extension()
        .is_some_and(|extension| extension == "py");
    is_compiled && !is_script && modified(source) > modified(program)
}

/// Returns the lines from which `program` was compiled, without what a formatter or a comment changes.
fn read_source(path: &Path, program: &Path) -> Option<Vec<String>> {
    let source = bench_evidence::text::read_lossy(path)
        .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
        .ok()?;
    if is_newer(path, program) {
        return None;
    }
    Some(source.lines().map(code).collect())
}

fn code(line: &str) -> String {
    line.split_whitespace()
        .take_while(|word| !word.starts_with("//"))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the numbers of the lines that have this text.
fn occurrences(source: &[String], text: &str) -> Vec<u32> {
    (1..)
        .zip(source)
        .filter(|(_, line)| *line == text)
        .map(|(number, _)| number)
        .collect()
}

fn is_same_function(one: &str, other: &str) -> bool {
    lasting_name(one) == lasting_name(other)
}

/// Returns the letters of a function's name that outlast an edit or a new compiler. Closures are numbered, so a new one
/// renames those after it. Rust's two mangling schemes differ in generic arguments, and in the brackets around a type.
fn lasting_name(name: &str) -> String {
    let mut letters = String::new();
    let (mut depth, mut previous) = (0, ' ');
    for character in name.chars() {
        match character {
            '<' if depth > 0 || previous == ':' || previous.is_alphanumeric() => depth += 1,
            '>' if depth > 0 && previous != '-' => depth -= 1,
            _ if depth == 0 && (character.is_alphabetic() || character == '_') => {
                letters.push(character)
            }
            _ => {}
        }
        previous = character;
    }
    letters
}

impl Anchor {
    /// Returns an anchor for each location of the stalls, except for a runtime's symbols, which no edit moves.
    pub(super) fn of_stalls<'a>(
        stalls: impl Iterator<Item = &'a StallEvent>,
        program: &Path,
    ) -> Vec<Anchor> {
        let distinct: BTreeMap<&Location, &StallEvent> =
            stalls.map(|stall| (&stall.location, stall)).collect();
        let anchor = |stall: &StallEvent| {
            let line = stall.source.as_ref().and_then(|(path, number)| {
                let source = read_source(path, program)?;
                let text = source.get(*number as usize - 1)?.clone();
                let all = occurrences(&source, &text);
                Some(SourceLine {
                    occurrence: (all.iter().position(|other| other == number)? + 1, all.len()),
                    text,
                })
            });
            Anchor {
                location: stall.location.clone(),
                function: stall.function.clone(),
                line,
            }
        };
        distinct
            .into_values()
            .filter(|stall| stall.function != stall.location.to_string())
            .map(anchor)
            .collect()
    }

    /// Parses the words after [`KEYWORD`].
    pub(super) fn parse(words: &[String]) -> Option<Anchor> {
        let [location, _in, function, rest @ ..] = words else {
            return None;
        };
        let line = match rest {
            [] => None,
            [_is, text, occurrence] => {
                let (rank, count) = occurrence.split_once('/')?;
                Some(SourceLine {
                    text: code(text),
                    occurrence: (rank.parse().ok()?, count.parse().ok()?),
                })
            }
            _ => return None,
        };
        Some(Anchor {
            location: location.parse().ok()?,
            function: function.clone(),
            line,
        })
    }

    /// Returns the sites that have this line now, or `None` if the source does not tell.
    fn find<'a>(
        &self,
        sites: &'a [Site],
        read: impl Fn(&Path) -> Option<Vec<String>>,
    ) -> Option<Vec<&'a Site>> {
        let (
            SourceLine {
                text,
                occurrence: (rank, count),
            },
            (file, _),
        ) = (self.line.as_ref()?, self.location.line()?);
        let paths: BTreeSet<&Path> = sites
            .iter()
            .filter_map(|site| Some(site.source.as_ref()?.0.as_path()))
            .collect();
        let mut numbers = BTreeMap::new();
        for path in paths {
            match read(path) {
                Some(source) => drop(numbers.insert(path, occurrences(&source, text))),
                None if path.ends_with(file) => return None,
                None => {}
            }
        }
        // For each site with the text: whether it has the same rank in the same file.
        let alike = sites
            .iter()
            .filter(|site| site.location.is_map_write() == self.location.is_map_write())
            .filter_map(|site| {
                let (path, number) = site.source.as_ref()?;
                let all = numbers.get(path.as_path())?;
                let position = all.iter().position(|other| other == number)?;
                Some((
                    site,
                    path.ends_with(file) && (position + 1, all.len()) == (*rank, *count),
                ))
            });
        let alike: Vec<(&Site, bool)> = alike.collect();
        let having = |needs_function: bool, needs_rank: bool| -> Vec<&Site> {
            let fits = |(site, has_rank): &&(&Site, bool)| {
                (*has_rank || !needs_rank)
                    && (!needs_function || is_same_function(&site.function, &self.function))
            };
            alike.iter().filter(fits).map(|(site, _)| *site).collect()
        };
        // If the function has gained a twin of the line, both are stalled. The last choice is a renamed function.
        let choices = [having(true, true), having(true, false), having(false, true)];
        Some(
            choices
                .into_iter()
                .find(|found| !found.is_empty())
                .unwrap_or_default(),
        )
    }
}

impl fmt::Display for Anchor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted =
            |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
        let location = self.location.to_string();
        let is_plain = !location.contains(|c: char| c.is_whitespace() || "\"'#\\".contains(c));
        write!(
            f,
            "{KEYWORD} {} in {}",
            if is_plain {
                location
            } else {
                quoted(&location)
            },
            quoted(&self.function)
        )?;
        self.line.iter().try_for_each(
            |SourceLine {
                 text,
                 occurrence: (rank, count),
             }| { write!(f, " is {} {rank}/{count}", quoted(text)) },
        )
    }
}

/// Names inlined sites after the symbols that contain them, if the stored plan does so.
fn use_names_of_plan(sites: &mut [Site], anchors: &[Anchor], coverage: &Coverage) {
    let names_host = |anchor: &Anchor| {
        let is_named = |name: &str| is_same_function(name, &anchor.function);
        let is_host = |location| coverage.host(location).is_some_and(|host| is_named(&host));
        is_host(&anchor.location)
            || sites.iter().any(|site| is_host(&site.location))
                && !sites.iter().any(|site| is_named(&site.function))
    };
    if anchors.iter().any(names_host) {
        for site in sites {
            site.function = coverage
                .host(&site.location)
                .unwrap_or_else(|| site.function.clone());
        }
    }
}

/// Starts the nodes once to list their sites, since `--bin` may be a script that starts the program. Returns `None` if
/// that fails, which the run itself will report.
fn sites(config: &TestConfig, plan: &Plan, anchors: &[Anchor]) -> Option<Vec<Site>> {
    let folder = temporary_folder()
        .inspect_err(|error| log::debug!("no temporary folder is created: {error}"))
        .ok()?;
    let coverage = Coverage::including(runner::stalled_dependencies(plan));
    let verbosity = Verbosity {
        silent: true,
        ..Verbosity::default()
    };
    let mut config = TestConfig {
        directory: folder.path().to_owned(),
        verbosity,
        ..config.clone()
    };
    config.settings.recovery = Duration::ZERO;
    let control = RunControl {
        plan: Some(Arc::default()),
        coverage: Some(coverage.clone()),
        ..RunControl::default()
    };
    let has_run = runner::execute(&config, &control, &mut |_| ())
        .result
        .is_ok();
    let mut sites: Vec<Site> = coverage.sites().into_iter().map(|(site, _)| site).collect();
    use_names_of_plan(&mut sites, anchors, &coverage);
    (has_run || !sites.is_empty()).then_some(sites)
}

/// Returns the places of the same kind as `location` in the functions that `is_function` selects.
fn places(
    sites: &[Site],
    location: &Location,
    is_function: impl Fn(&Site) -> bool,
) -> Vec<Location> {
    let alike = sites.iter().filter(|site| {
        site.location.is_map_write() == location.is_map_write() && is_function(site)
    });
    alike
        .map(|site| site.location.clone())
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}

/// Returns the places in the function that now has the line of `location`, or the last line before it.
fn places_around(sites: &[Site], location: &Location) -> Vec<Location> {
    let Some((file, line)) = location.line() else {
        return Vec::new();
    };
    let number = |site: &Site| {
        site.location
            .line()
            .filter(|(own, _)| Path::new(own).ends_with(file) || Path::new(file).ends_with(own))
            .map(|(_, number)| number)
    };
    let nearest = sites
        .iter()
        .filter_map(|site| Some((number(site).filter(|number| *number <= line)?, site)));
    let Some((_, nearest)) = nearest.max_by_key(|(number, _)| *number) else {
        return Vec::new();
    };
    places(sites, location, |site| {
        site.function == nearest.function && number(site).is_some()
    })
}

/// Moves the stalls of a case's plan to where their lines are now. Returns warnings, or why the plan is stale.
pub(crate) fn follow_edits(case: &mut TestCase, anchors: &[Anchor]) -> Result<Vec<String>, String> {
    let Some(plan) = case.plan.clone() else {
        return Ok(Vec::new());
    };
    let anchor_of =
        |location: &Location| anchors.iter().rfind(|anchor| anchor.location == *location);
    let mut locations: BTreeSet<Location> = plan
        .stalls
        .iter()
        .filter_map(|stall| stall.location.parse().ok())
        .collect();
    // No edit moves a runtime's symbols.
    locations.retain(|location| location.line().is_some() || anchor_of(location).is_some());
    let Some(sites) = (!locations.is_empty())
        .then(|| sites(&case.config, &plan, anchors))
        .flatten()
    else {
        return Ok(Vec::new());
    };
    let (mut verified, mut guesses) = (BTreeMap::new(), Guesses::new());
    let mut reasons: BTreeMap<String, Vec<Location>> = BTreeMap::new();
    for location in locations {
        let mut guess = |places: Vec<Location>, why: &str| {
            reasons
                .entry(why.to_owned())
                .or_default()
                .push(location.clone());
            guesses.insert(location.clone(), places);
        };
        let Some(anchor) = anchor_of(&location) else {
            let why = format!(
                "the plan has no `{KEYWORD}` line; the plan.txt of a run has one for each stall that took effect"
            );
            guess(places_around(&sites, &location), &why);
            continue;
        };
        let line = anchor.line.as_ref().map_or_else(
            || "the code".to_owned(),
            |line| format!("the line `{}`", line.text),
        );
        let stale = || {
            format!(
                "{line} of the stall at {location} is no longer in {}",
                anchor.function
            )
        };
        match anchor.find(&sites, |path| read_source(path, &case.config.node.bin)) {
            Some(found) if found.is_empty() => return Err(stale()),
            Some(found) => drop(verified.insert(
                location.clone(),
                found.iter().map(|site| site.location.clone()).collect(),
            )),
            None => {
                let all = places(&sites, &location, |site| {
                    is_same_function(&site.function, &anchor.function)
                });
                let why = why_unverified(&sites, &location, &case.config.node.bin);
                guess(
                    Some(all).filter(|all| !all.is_empty()).ok_or_else(stale)?,
                    &why,
                );
            }
        }
    }
    case.plan = Some(Arc::new(moved(&plan, &verified)));
    case.unverified = unverified::try_all(case, &guesses);
    Ok(reasons
        .iter()
        .map(|(why, locations)| warning(why, locations))
        .collect())
}

/// Says why the source does not show where the line of `location` is now.
fn why_unverified(sites: &[Site], location: &Location, program: &Path) -> String {
    let file = location.line().map(|(file, _)| file);
    let mut sources = sites
        .iter()
        .filter_map(|site| Some(site.source.as_ref()?.0.as_path()));
    let is_own = |source: &&Path| file.is_some_and(|file| source.ends_with(file));
    match sources
        .find(is_own)
        .filter(|source| is_newer(source, program))
        .and_then(Path::file_name)
    {
        Some(name) => format!("{} is newer than {}", name.display(), program.display()),
        None => "the node's source or debug information is missing".to_owned(),
    }
}

/// Warns once of all the stalls that cannot follow edits for one reason.
fn warning(why: &str, locations: &[Location]) -> String {
    let (stalls, each) = match locations {
        [location] => (format!("the stall at {location}"), "it"),
        _ => (format!("the stalls at {} places", locations.len()), "each"),
    };
    format!("{stalls} cannot follow edits, so {each} is tried at each line of its function: {why}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns where the second `unlock` of `g` is in a file, whose lines are given with their functions.
    fn followed(file: &str) -> Vec<u32> {
        let anchor = r#"a.go:4 in "g.func1" is "unlock  \"x\" // why" 3/3"#;
        let anchor = Anchor::parse(&shlex::split(anchor).unwrap()).unwrap();
        assert_eq!(
            anchor.to_string(),
            r#"source a.go:4 in "g.func1" is "unlock \"x\"" 3/3"#
        );
        let lines: Vec<(&str, &str)> = file
            .split(", ")
            .map(|line| line.split_once(' ').unwrap())
            .collect();
        let site = |(number, (function, _)): (u32, &(&str, &str))| Site {
            location: format!("a.go:{number}").parse().unwrap(),
            source: Some(("/x/a.go".into(), number)),
            function: (*function).to_owned(),
        };
        let sites: Vec<Site> = (1..).zip(&lines).map(site).collect();
        let found = anchor.find(&sites, |_| {
            Some(
                lines
                    .iter()
                    .map(|(_, text)| format!("{text} \"x\""))
                    .collect(),
            )
        });
        found
            .unwrap()
            .iter()
            .map(|site| site.location.line().unwrap().1)
            .collect()
    }

    #[test]
    fn a_line_is_followed_by_its_text_its_function_and_its_rank() {
        assert_eq!(
            followed("f log, f log, f unlock, g.func2 unlock, g.func2 read, g.func2 unlock"),
            [6]
        );
        assert_eq!(followed("f unlock, h unlock, h read, h unlock"), [4]);
        assert_eq!(
            followed("f unlock, f unlock, g.func1 unlock, g.func1 read, g.func1 unlock"),
            [3, 5]
        );
        assert_eq!(followed("f unlock, g.func1 read"), [0; 0]);
    }

    #[test]
    fn a_function_keeps_its_name_under_both_of_rusts_mangling_schemes() {
        for (legacy, v0) in [
            ("node::main::{closure}", "node::main::{closure#2}"),
            ("node::Server<T>::next", "<node::Server<u32>>::next"),
            ("node::spawn", "node::spawn::<fn() -> u8, Vec<()>>"),
            ("<node::Log as Drop>::drop", "<node::Log as Drop>::drop"),
        ] {
            assert!(is_same_function(legacy, v0), "{v0}");
        }
        assert!(!is_same_function(
            "<node::Log>::next",
            "<node::Server>::next"
        ));
    }
}
