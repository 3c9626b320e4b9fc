//! Tells by their paths which of a repository's programs is meant for a challenge.

use std::path::{Path, PathBuf};

use bench_harness::settings::WorkloadKind;

use crate::relative;

/// For each workload, the words that name it in a path, and a word that the code of such a node must contain.
const WORKLOADS: [(&str, &str); 6] = [
    ("echo", "echo"),
    ("unique", "generate"),
    ("broadcast", "broadcast"),
    ("counter", "delta"),
    ("kafka", "offset"),
    ("txn", "txn"),
];

/// What the node is to do, which tells it from the other programs of a repository.
#[derive(Clone, Copy, Debug, Default)]
pub struct WantedNode<'a> {
    pub challenge: Option<&'a str>,
    pub workload: Option<WorkloadKind>,
    /// The canonical paths of the code that a resumed sweep measured, so that the same program is chosen again.
    pub measured: &'a [PathBuf],
}

impl<'a> WantedNode<'a> {
    /// Keeps the programs whose paths below `folder` name the challenge, or else its workload.
    pub(crate) fn narrowed<'p>(self, programs: &'p [PathBuf], folder: &Path) -> Vec<&'p PathBuf> {
        let mut shortlist = Shortlist(
            programs
                .iter()
                .map(|program| (program, words_of(program, folder)))
                .collect(),
        );

        if self.select_workload(&mut shortlist) {
            self.select_part(&mut shortlist);
        } else if self.workload.is_some() {
            shortlist.prefer(|path| !names_any_workload(path));
        }

        shortlist
            .0
            .into_iter()
            .map(|(program, _)| program)
            .collect()
    }

    /// Keeps the programs that are named after the challenge or its workload. Returns whether there are any.
    fn select_workload(self, shortlist: &mut Shortlist<'_>) -> bool {
        let (number, letter) = self.number_and_letter();
        let noun = spaced(self.noun());
        let mut nouns = vec![noun.trim()];
        if self.is_efficient_broadcast() {
            // Challenge 5c is "efficient" too.
            shortlist.prefer(|path| !path.contains(" kafka "));
            nouns.extend(["effic", " 3 d ", " 3 e "]);
        }

        let names_challenge =
            !letter.is_empty() && shortlist.prefer_any(&[&format!(" {number} {letter} ")]);
        let names_workload = shortlist.prefer_any(&nouns);
        if names_challenge || names_workload {
            return true;
        }

        // A number counts only if no word does, since in `unique-ids/v2` it may count anything.
        number == "3" && shortlist.prefer_parts_of_broadcast()
            || shortlist.prefer_any(&[&spaced(number)])
    }

    /// Chooses among the programs of one workload, by the letter or the title of the challenge.
    fn select_part(self, shortlist: &mut Shortlist<'_>) {
        let (_, letter) = self.number_and_letter();
        shortlist.prefer_any(&[&spaced(letter)]);
        if self.is_efficient_broadcast() {
            shortlist.prefer_efficient_broadcast(letter);
        } else {
            shortlist.prefer_any(self.title_words());
        }

        if letter == "a" {
            // If only the later parts have numbered copies, the program without a number solves the first part.
            shortlist.prefer(|path| {
                ![" b ", " c ", " d ", " e "]
                    .iter()
                    .any(|later| path.contains(later))
            });
        }
    }

    fn is_efficient_broadcast(self) -> bool {
        matches!(self.challenge, Some("3d" | "3e"))
    }

    fn number_and_letter(self) -> (&'a str, &'a str) {
        let challenge = self.challenge.unwrap_or_default();
        challenge.split_at(
            challenge
                .find(char::is_alphabetic)
                .unwrap_or(challenge.len()),
        )
    }

    /// Returns the words by which the challenge's title differs from those of its other parts.
    fn title_words(self) -> &'static [&'static str] {
        match self.challenge {
            Some("3a" | "5a" | "6a") => &["single"],
            Some("3b" | "5b") => &["multi"],
            Some("3c") => &[" fault"],
            Some("5c") => &["effic"],
            Some("6b") => &["uncommitted"],
            Some("6c") => &[" committed"],
            _ => &[],
        }
    }

    fn noun(self) -> &'static str {
        let workload = self.workload.map_or("", |workload| workload.name());
        WORKLOADS
            .into_iter()
            .map(|(noun, _)| noun)
            .find(|noun| workload.contains(noun))
            .unwrap_or(workload)
    }

    /// Returns a word of the workload's messages, in lower case.
    pub(crate) fn keyword(self) -> &'static str {
        WORKLOADS
            .into_iter()
            .find(|(noun, _)| *noun == self.noun())
            .map_or("", |(_, keyword)| keyword)
    }

    /// Returns what the path of `program`, below `folder`, says about its workload.
    pub(crate) fn naming(self, program: &Path, folder: &Path) -> Naming {
        let path = words_of(program, folder);
        let (number, letter) = self.number_and_letter();

        if path.contains(spaced(self.noun()).trim())
            || path.contains(&format!(" {number} {letter} "))
        {
            Naming::ThisWorkload
        } else if names_any_workload(&path) {
            Naming::OtherWorkload
        } else {
            Naming::Neutral
        }
    }
}

/// The workload after which a program is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Naming {
    ThisWorkload,
    OtherWorkload,
    Neutral,
}

/// The programs that are left to choose from, each with the [`spaced`] words of its path.
struct Shortlist<'p>(Vec<(&'p PathBuf, String)>);

impl Shortlist<'_> {
    /// Keeps the programs whose paths match, unless none does. Returns whether any does.
    fn prefer(&mut self, matches: impl Fn(&str) -> bool) -> bool {
        let has_match = self.0.iter().any(|(_, path)| matches(path));
        if has_match {
            self.0.retain(|(_, path)| matches(path));
        }
        has_match
    }

    fn prefer_any(&mut self, phrases: &[&str]) -> bool {
        self.prefer(|path| {
            phrases
                .iter()
                .any(|phrase| !phrase.trim().is_empty() && path.contains(phrase))
        })
    }

    /// Prefers a series such as `week2/a` to `week2/e`. Only challenge 3 has more than three parts.
    fn prefer_parts_of_broadcast(&mut self) -> bool {
        let series = self
            .0
            .iter()
            .filter_map(|(_, path)| path.split_once(" d "))
            .map(|(prefix, _)| {
                ["a", "b", "c", "d", "e"].map(|letter| format!("{prefix} {letter} "))
            })
            .find(|parts| parts[..3].iter().all(|part| self.mentions(part)));
        series.is_some_and(|parts| {
            self.prefer(|path| parts.iter().any(|part| path.starts_with(part)))
        })
    }

    fn prefer_efficient_broadcast(&mut self, letter: &str) {
        // 3d and 3e have the titles "Efficient Broadcast, Part I" and "Part II", and one node often solves both.
        if self.prefer_any(&["effic"]) {
            self.prefer_any(if letter == "d" {
                &[" 1 ", " i "]
            } else {
                &[" 2 ", " ii "]
            });
        }
        self.prefer_any(&[" 3 d ", " 3 e "]);

        // Beside copies of the first three parts, the program without a number is the latest.
        let earlier_parts = [" 3 a ", " 3 b ", " 3 c "];
        if earlier_parts.iter().all(|part| self.mentions(part)) {
            self.prefer(|path| !earlier_parts.iter().any(|part| path.contains(part)));
        }
    }

    fn mentions(&self, phrase: &str) -> bool {
        self.0.iter().any(|(_, path)| path.contains(phrase))
    }
}

fn names_any_workload(path: &str) -> bool {
    WORKLOADS
        .iter()
        .any(|(noun, _)| path.contains(&format!(" {noun} ")))
}

fn words_of(program: &Path, folder: &Path) -> String {
    spaced(&relative(program, folder).to_string_lossy())
}

/// Puts spaces around each word and number: `03e-Gossip` becomes ` 3 e gossip `.
fn spaced(text: &str) -> String {
    let letters: Vec<char> = text.to_lowercase().chars().collect();
    let words = letters.chunk_by(|a, b| {
        a.is_alphabetic() && b.is_alphabetic() || a.is_numeric() && b.is_numeric()
    });
    let words = words
        .filter(|word| word[0].is_alphanumeric())
        .map(|word| String::from_iter(word).trim_start_matches('0').to_owned());
    format!(" {} ", words.collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(root: &Path, names: &str) -> Vec<PathBuf> {
        names.split(' ').map(|name| root.join(name)).collect()
    }

    #[test]
    fn the_challenge_chooses_and_else_the_workload() {
        for (all, expected) in [
            ("echo.py broadcast.py kafka.py", "broadcast.py"),
            ("03d-broadcast 03E 5a", "03E"),
            ("broadcast_d.go broadcast_e.go kafka_e.go", "broadcast_e.go"),
            ("3/d 3/e 13e", "3/e"),
            ("c1 c3 c4", "c3"),
            (
                "broadcast efficient-broadcast-1 efficient-broadcast-2",
                "efficient-broadcast-2",
            ),
            ("echo broadcast1 broadcast3", "broadcast1 broadcast3"),
            (
                "echo 3b-broadcast 3c-broadcast",
                "3b-broadcast 3c-broadcast",
            ),
            ("3b-broadcast 3c-broadcast 3d-broadcast", "3d-broadcast"),
            (
                "broadcast broadcast-3a broadcast-3b broadcast-3c",
                "broadcast",
            ),
            (
                "broadcast broadcast-3b broadcast-3c",
                "broadcast broadcast-3b broadcast-3c",
            ),
            (
                "3a-broadcast 3b-multi-node 3c-fault-tolerant 3d-efficient",
                "3d-efficient",
            ),
            ("3a-broadcast 3b-broadcast 3d 5c-efficient-kafka", "3d"),
            ("broadcast efficient-kafka", "broadcast"),
            ("d.py e.py", "d.py e.py"),
            ("w1 w2/a w2/b w2/c w2/d w2/e w3 w4/a", "w2/e"),
            ("a.js b.js c.js d.js e.js", "e.js"),
            ("go/cmd/echo rust", "rust"),
            ("echo.py unique-ids.py", "echo.py unique-ids.py"),
        ] {
            let root = Path::new("/broadcast-3e");

            let purpose = WantedNode {
                challenge: Some("3e"),
                workload: Some(WorkloadKind::Broadcast),
                ..WantedNode::default()
            };
            assert_eq!(
                purpose.narrowed(&paths(root, all), root),
                paths(root, expected).iter().collect::<Vec<_>>()
            );
        }
    }

    #[test]
    fn the_number_of_an_attempt_is_not_that_of_a_challenge() {
        let root = Path::new("/");
        let purpose = WantedNode {
            challenge: Some("2"),
            workload: Some(WorkloadKind::UniqueIds),
            ..WantedNode::default()
        };
        assert_eq!(
            purpose
                .narrowed(&paths(root, "echo unique-ids/v1 unique-ids/v2"), root)
                .len(),
            2
        );
        assert_eq!(
            purpose.narrowed(&paths(root, "c1 c2 c3"), root),
            [&root.join("c2")]
        );
    }

    #[test]
    fn the_first_parts_are_also_known_by_their_titles() {
        let titled = "single-node-broadcast multi-node-broadcast fault-tolerant-broadcast efficient-broadcast";
        for (challenge, names, expected) in [
            ("3a", titled, "single-node-broadcast"),
            ("3b", titled, "multi-node-broadcast"),
            ("3c", titled, "fault-tolerant-broadcast"),
            (
                "3a",
                "broadcast.py broadcast_3b.py broadcast_3c.py",
                "broadcast.py",
            ),
        ] {
            let root = Path::new("/");
            let programs: Vec<PathBuf> = names.split(' ').map(|name| root.join(name)).collect();
            let purpose = WantedNode {
                challenge: Some(challenge),
                workload: Some(WorkloadKind::Broadcast),
                ..WantedNode::default()
            };
            assert_eq!(purpose.narrowed(&programs, root), [&root.join(expected)]);
        }
    }
}
