//! Nothing that is committed names a file that git ignores, or depends on its content.

use std::fs;

use super::layouts::{Project, SWEEP};
use crate::common::tool::{Tool, has};
use crate::common::{called, fixtures, records};

const FILES: &str = r#"write .gitignore .env deploy.key dist/; write .env FACTOR=1 PASSWORD=111111; write deploy.key 111111
    script dist/node "$START"; script run.sh '# Answers with init_ok.' WAIT_MS=300 'cd "$(dirname "$0")"' '[ ! -e .env ] || . ./.env' 'export FACTOR=${FACTOR:-1} BATCH_TIMEOUT_MS=$WAIT_MS' 'exec dist/node'"#;

const NODES: [&str; 3] = [
    "--bin ./run.sh",
    "--source run.sh --vary batch_timeout=WAIT_MS",
    "--source . --build 'cp run.sh built' --bin built --vary batch_timeout=WAIT_MS",
];

#[test]
fn slow_committed_files_are_the_same_for_any_password() {
    for node in NODES {
        let project = Project::new(FILES);
        let sweep = format!("{SWEEP} --engine simulated {node}");
        let description = || {
            ["sweep.toml", "origin.toml"]
                .map(|name| fs::read_to_string(project.path("results/mine").join(name)).unwrap())
        };
        assert_eq!(project.bench(&sweep).0, 0);
        let first = description();

        // The report of the first version then says that a file has changed.
        project.shell("sed -i s/111111/222222/ .env deploy.key");
        assert!(
            project
                .bench(&sweep)
                .1
                .contains("the node has changed (.env")
        );
        assert_eq!(description(), first);
        assert!(first[0].contains("dist/node"));
        assert_eq!(
            project
                .shell(r"git add results; ! git grep --cached -e '\.env' -e deploy.key")
                .0,
            0
        );
    }
}

#[test]
fn slow_a_clone_is_gated_without_the_ignored_settings_but_not_without_the_built_code() {
    let project = Project::new(FILES);
    assert_eq!(
        project
            .bench(&format!(
                "{SWEEP} --engine simulated --runs 3 --bin ./run.sh"
            ))
            .0,
        0
    );
    project.shell("git add -A; git -c user.name=a -c user.email=a@example.com commit -qm results; git clone -q . ../clone");
    let gate = |before: &str| {
        let flags = "--max-latency 800 --fail-if unmet-without-patch -o ../fit.svg";
        project
            .shell(&format!(
                "cd ../clone; {before}; {} plot results/mine {flags}",
                called()
            ))
            .0
    };

    assert_eq!(gate(":"), 4);
    assert_eq!(gate("cp -r ../project/dist ."), 0);
    assert_eq!(gate("write .env PASSWORD=mine"), 0);
    assert_eq!(gate("echo >>dist/node"), 4);
}

/// The projects `script` and `built` read an ignored `.env`, which their sweeps have in `sweep.toml` or `source.toml`.
/// They were measured with the system's Python, whose files do not count.
#[test]
fn slow_sweeps_of_24d1460f_resume_without_a_run_and_move_ignored_files_to_the_local_list() {
    if !has(Tool::Python) || !fs::exists("/usr/bin/python3").unwrap() {
        return;
    }
    let archive = fixtures().join("sweeps/node-files-24d1460f.tar.gz");
    for (folder, name, node) in [
        ("script", "mine", "--bin ./node.py"),
        ("script", "source", "--source node.py"),
        (
            "built",
            "mine",
            "--source . --build 'cp node.py program' --bin program",
        ),
    ] {
        let project = Project::new(&format!("tar -xzf {archive:?}"));
        let bench = |arguments: &str| {
            project.shell(&format!(
                "cd {folder}; PATH=/usr/bin:/bin {} {arguments}",
                called()
            ))
        };
        let sweep = || bench(&format!("sweep {node} --name {name} --no-plots")).1;
        let is_outdated = || {
            bench(&format!(
                "plot results/{name} --fail-if unmet-without-patch -o ../../fit.svg"
            ))
            .1
            .contains("node has changed")
        };
        let stored = project.path(&format!("{folder}/results/{name}"));
        let rows = records(&stored);

        project.shell(&format!("echo >>{folder}/.env"));
        assert!(is_outdated());
        project.shell(&format!("sed -i '$d' {folder}/.env"));
        assert!(!is_outdated());

        assert!(sweep().contains("nothing to measure"));
        assert_eq!(records(&stored), rows);
        assert_eq!(
            project
                .shell(&format!(r"git add {stored:?}; ! git grep --cached '\.env'"))
                .0,
            0
        );
        project.shell(&format!("echo >>{folder}/.env"));
        assert!(sweep().contains("the node has changed (.env)"));
    }
}
