//! Digests of the files of a node's copy that neither its code nor its toolchain names.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::NodeFiles;
use super::node_files;
use bench_evidence::{errln, listing};

use super::cache::{checksum, digest};
use super::project::Project;
use super::snapshot::{Entry, MAX_FILE_BYTES};
use super::tokens::Language;
use super::tree::{MAX_FILES, parent};
use super::{kinds, relative, shown};

/// How much of the linked files is read. Any further file is known by its length and modification time.
const MAX_READ_BYTES: u64 = 1 << 30;

/// The other files as this command has found them.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    pub(crate) files: NodeFiles,
    /// When each file that the node reads from the user's folder was modified.
    live: BTreeMap<PathBuf, Option<SystemTime>>,
    /// The folders that have too many files to be covered.
    unread: Vec<PathBuf>,
}

enum Role {
    Input,
    Derived,
    Harmless,
}

impl Survey {
    /// Covers the files of `project` that are not among the `named` ones. Ignores the file `description`.
    pub(crate) fn new(
        project: &Project,
        named: &BTreeMap<String, String>,
        description: Option<&Path>,
    ) -> Survey {
        let described = description.and_then(|file| file.metadata().ok());
        let outputs = [
            metadata_of(io::stdout().as_fd()),
            metadata_of(io::stderr().as_fd()),
            described,
        ];
        let (live, unread) = live_files(project);
        let mut survey = Survey::default();
        survey.unread = unread;
        // The files of a script are observed, unless it cannot be traced.
        if !project.toolchain.is_script() {
            survey.warn_of_unread_folders();
        }
        let mut bytes_left = MAX_READ_BYTES;
        let copied = project.snapshot.entries.iter();
        let copied =
            copied.filter(|(_, entry)| matches!(entry, Entry::File { .. } | Entry::Link(_)));
        for file in copied.map(|(path, _)| path).chain(&live) {
            let name = relative(file, &project.folder).display().to_string();
            if named.contains_key(&name) {
                continue;
            }
            let entry = match role(project, file) {
                Role::Harmless => continue,
                _ if outputs
                    .iter()
                    .flatten()
                    .any(|output| is_same_file(file, output)) =>
                {
                    // The sweep's own description and redirected output, whatever their names.
                    survey.files.mark_as_written(Path::new(&name));
                    continue;
                }
                Role::Input => node_files::Entry::Nearby,
                Role::Derived => node_files::Entry::Optional,
            };
            let digest = match project.snapshot.entries.get(file) {
                Some(Entry::File { bytes, .. }) => digest([bytes]),
                Some(Entry::Link(target)) => digest_of_link(file, target),
                _ => {
                    survey.live.insert(file.clone(), modified(file));
                    digest_of_live_file(file, &mut bytes_left).unwrap_or_default()
                }
            };
            survey.files.entries.insert(name.into(), entry(digest));
        }
        survey
    }

    pub(crate) fn warn_of_unread_folders(&self) {
        let folders = match &self.unread[..] {
            [] => return,
            [only] => format!("{} has", shown(only).display()),
            [first, others @ ..] => format!(
                "{} and {} have",
                shown(first).display(),
                bench_harness::plural::count(others.len(), "other folder")
            ),
        };
        errln!(
            "warning: {folders} too many files to notice an edit; if the node reads them, give another --name after one"
        );
    }
}

/// When the command ends, reports an edit that may have reached its nodes.
impl Drop for Survey {
    fn drop(&mut self) {
        if let Some((file, _)) = self
            .live
            .iter()
            .find(|(file, before)| modified(file) != **before)
        {
            errln!(
                "warning: {} has changed during this command, and the node has no copy of it. If the node reads it, \
                 the runs differ; repeat them with another --name",
                shown(file).display()
            );
        }
    }
}

fn role(project: &Project, file: &Path) -> Role {
    let toolchain = &project.toolchain;
    // The node's own folder, and those above it, say nothing about a file.
    let folders = || {
        file.ancestors()
            .skip(1)
            .take_while(|above| !project.folder.starts_with(above))
    };
    if kinds::is_harmless(file) || folders().any(kinds::has_harmless_content) {
        return Role::Harmless;
    }
    let is_generated_code =
        Language::from_path(file).is_some() && toolchain.is_output(parent(file));
    let is_library = kinds::is_derived(file);
    let is_compiled = is_generated_code
        || folders().any(kinds::is_compiled)
        || kinds::is_compiled(file) && !is_library;
    // A build in the copy compiles such files again. Without a build, they may be the node.
    if is_compiled && toolchain.activity().is_some() {
        Role::Harmless
    } else if is_compiled || is_library || toolchain.is_output(file) {
        Role::Derived
    } else {
        Role::Input
    }
}

/// Lists the files that the node would read from the user's folder. Also returns the folders that have too many.
fn live_files(project: &Project) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let (folders, mut files): (Vec<_>, Vec<_>) = project
        .snapshot
        .live
        .iter()
        .cloned()
        .partition(|path| path.is_dir());
    files.retain(|file| file.is_file());
    let (mut files_left, mut unread) = (MAX_FILES, Vec::new());
    for folder in folders {
        match files_below(&folder, files_left) {
            Some(below) => {
                files_left -= below.len();
                files.extend(below);
            }
            None => unread.push(folder),
        }
    }
    (files, unread)
}

/// Lists the files below `root` that may matter, in order. Returns `None` if they are more than `max`.
fn files_below(root: &Path, max: usize) -> Option<Vec<PathBuf>> {
    let mut files = Vec::new();
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for path in listing::paths(&folder)
            .into_iter()
            .filter(|path| !kinds::is_harmless(path))
        {
            if path.is_file() {
                files.push(path);
            } else if path.is_dir() && !path.is_symlink() {
                folders.push(path);
            }
        }
        if files.len() > max {
            return None;
        }
    }
    files.sort();
    Some(files)
}

/// Hashes only where a link leads, since its target has a digest of its own.
pub(crate) fn digest_of_link(link: &Path, target: &Path) -> String {
    digest([relative(target, parent(link))
        .as_os_str()
        .as_encoded_bytes()])
}

/// Gives a small file the digest that it would have in the copy, and a large one a faster checksum.
pub(crate) fn digest_of_live_file(file: &Path, bytes_left: &mut u64) -> io::Result<String> {
    let metadata = file.metadata()?;
    let length = metadata.len();
    if length > *bytes_left {
        return Ok(format!(
            "{length}-{}.{}",
            metadata.mtime(),
            metadata.mtime_nsec()
        ));
    }
    *bytes_left -= length;
    if length <= MAX_FILE_BYTES {
        return Ok(digest([fs::read(file)?]));
    }
    Ok(format!("{length}-{:08x}", checksum(file)?))
}

fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().ok()?.modified().ok()
}

fn metadata_of(descriptor: BorrowedFd<'_>) -> Option<fs::Metadata> {
    File::from(descriptor.try_clone_to_owned().ok()?)
        .metadata()
        .ok()
}

fn is_same_file(file: &Path, other: &fs::Metadata) -> bool {
    file.metadata()
        .is_ok_and(|metadata| metadata.dev() == other.dev() && metadata.ino() == other.ino())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::cache::within;
    use crate::copy::{Edited, Times};
    use crate::{Recipe, WantedNode};

    /// A folder with the script `app/node.sh`, in which a shell has run `layout`.
    struct Node {
        _temporary: tempfile::TempDir,
        folder: PathBuf,
    }

    impl Node {
        fn new(layout: &str) -> Node {
            let temporary = tempfile::tempdir().unwrap();
            let folder = temporary.path().canonicalize().unwrap().join("app");
            fs::create_dir(&folder).unwrap();
            fs::write(folder.join("node.sh"), "#!/bin/sh\n").unwrap();
            let node = Node {
                _temporary: temporary,
                folder,
            };
            node.shell(layout);
            node
        }

        fn shell(&self, script: &str) {
            let status = Command::new("sh")
                .args(["-ec", script])
                .current_dir(&self.folder)
                .status();
            assert!(status.unwrap().success(), "{script}");
        }

        fn write(&self, name: &str, text: &str) {
            let file = self.folder.join(name);
            fs::create_dir_all(parent(&file)).unwrap();
            fs::write(file, text).unwrap();
        }

        fn open(&self, command: Option<&str>, bin: Option<&str>) -> Project {
            let recipe = Recipe {
                path: &self.folder.join("node.sh"),
                command,
                bin: bin.map(Path::new),
            };
            Project::open(recipe, WantedNode::default(), crate::Trust::Trusted)
                .unwrap()
                .0
        }

        fn digests(&self, command: Option<&str>, bin: Option<&str>) -> Digests {
            let survey = Survey::new(&self.open(command, bin), &BTreeMap::new(), None);
            let mut digests = Digests::default();
            for (name, entry) in survey.files.entries.clone() {
                let (table, digest) = match entry {
                    node_files::Entry::Nearby(digest) => (&mut digests.inputs, digest),
                    node_files::Entry::Optional(digest) => (&mut digests.derived, digest),
                    other => panic!("{name:?} is {other:?}"),
                };
                table.insert(name.display().to_string(), digest);
            }
            digests
        }
    }

    #[derive(Debug, Default, PartialEq)]
    struct Digests {
        inputs: BTreeMap<String, String>,
        derived: BTreeMap<String, String>,
    }

    #[test]
    fn every_file_counts_unless_its_kind_is_harmless() {
        let inputs = "node.json settings .env .config/fanout peers.txt conf/deep/a.yaml Store.pm lib.php core.cljc \
                      table.csv log.json main.d copied/settings";
        let harmless = "README.md README LICENSE NOTES.txt docs/design.pdf plot.SVG best.patch node.log out.txt \
                        .gitignore .idea/workspace.xml .github/workflows/ci.yml .node.sh.swp node.sh~ sweep.toml \
                        out/sweep.csv out/runs/a.json big/shards/1/sweep.toml big/slurm/job.toml store/latest \
                        copied/sweep.csv store/a/b.edn kept/history.edn kept/routes.json";
        let node = Node::new(":");
        let before = [
            node.digests(None, None),
            node.digests(Some("make"), Some("node")),
        ];
        harmless.split(' ').for_each(|name| node.write(name, "1"));
        assert_eq!(
            [
                node.digests(None, None),
                node.digests(Some("make"), Some("node"))
            ],
            before
        );
        inputs.split(' ').for_each(|name| node.write(name, "1"));
        for digests in [
            node.digests(None, None),
            node.digests(Some("make"), Some("node")),
        ] {
            let missing: Vec<&str> = inputs
                .split(' ')
                .filter(|name| !digests.inputs.contains_key(*name))
                .collect();
            assert!(missing.is_empty(), "{missing:?}");
        }
    }

    #[test]
    fn compiled_files_count_only_if_nothing_builds_them() {
        let node = Node::new(":");
        node.write("main.d", "main.o: main.c");
        node.write("a.out", "\x7fELF");
        for name in ["main.o", "Node.class", "_build/state", "libx.a", "mix.lock"] {
            node.write(name, "1");
        }
        let built = node.digests(Some("make"), Some("node"));
        assert_eq!(Vec::from_iter(built.inputs.keys()), ["node.sh"]);
        assert_eq!(Vec::from_iter(built.derived.keys()), ["libx.a", "mix.lock"]);
        assert_eq!(node.digests(None, Some("a.out")).derived.len(), 7);

        node.write("target/CACHEDIR.TAG", "");
        node.write("target/node", "\x7fELF");
        assert!(
            node.digests(None, Some("target/node"))
                .derived
                .contains_key("target/node")
        );
    }

    #[test]
    fn slow_edits_are_noticed_behind_links_and_in_what_is_too_large_to_copy() {
        let node = Node::new(
            "mkdir ../profiles many; echo 1 | tee ../profiles/a ../profiles/b ../outside >many/settings
             ln -s ../profiles/a profile; ln -s ../profiles all; ln -s ../outside .; ln -s nothing dangling
             ln -s . again; mkfifo pipe; dd if=/dev/zero of=large bs=1 count=1 seek=17000000 2>/dev/null",
        );
        (0..2_100).for_each(|number| node.write(&format!("many/{number}"), ""));
        let mut before = node.digests(None, None);
        for (edit, changed) in [
            ("touch large many/settings", ""),
            ("echo 2 >../outside", "../outside"),
            ("echo 2 >../profiles/b", "../profiles/b"),
            ("ln -sf ../profiles/b profile", "profile"),
            ("echo 2 >many/settings", "many/settings"),
            (
                "echo 2 | dd of=large bs=1 seek=9000000 conv=notrunc 2>/dev/null",
                "large",
            ),
        ] {
            node.shell(edit);
            let after = node.digests(None, None);
            let differing = after
                .inputs
                .iter()
                .filter(|(name, digest)| before.inputs.get(*name) != Some(digest));
            assert_eq!(
                differing.map(|(name, _)| name.as_str()).collect::<String>(),
                changed,
                "{edit}"
            );
            before = after;
        }
    }

    #[test]
    fn a_later_edit_does_not_reach_the_copy_and_a_write_does_not_leave_it() {
        let names = ["node.json", ".env", "conf/deep/a", "linked"];
        let node = Node::new("touch ../outside; ln -s ../outside linked");
        names.iter().for_each(|name| node.write(name, "old"));
        let project = node.open(None, None);
        names.iter().for_each(|name| node.write(name, "new"));
        let copy = tempfile::tempdir().unwrap();
        project
            .snapshot
            .write(copy.path(), &Edited::new(), Times::Kept)
            .unwrap();
        for file in names.map(|name| node.folder.join(name)) {
            assert_eq!(
                fs::read_to_string(within(copy.path(), &file)).unwrap(),
                "old",
                "{}",
                file.display()
            );
            fs::write(within(copy.path(), &file), "the node's").unwrap();
            assert_eq!(fs::read_to_string(file).unwrap(), "new");
        }
    }
}
