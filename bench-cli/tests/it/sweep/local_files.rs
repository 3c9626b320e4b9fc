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

#[test]
fn slow_the_local_list_stays_out_of_git_beside_a_gitignore_of_the_users() {
    let sweep =
        format!("{SWEEP} --engine simulated --bin ./run.sh").replace("--name mine", "--out .");
    let project = Project::new(FILES);
    let patterns = fs::read(project.path(".gitignore")).unwrap();
    let leaks = || {
        project
            .shell(r#"git add -A; ! git grep --cached -F '".env"'"#)
            .0
            != 0
    };

    assert_eq!(project.bench(&sweep).0, 0);
    assert!(!leaks());

    // This is the earlier format.
    project.shell("mv .node-files/list.toml list; rm -r .node-files; mv list .node-files");
    assert!(project.bench(&sweep).1.contains("nothing to measure"));
    assert!(!leaks());
    assert_eq!(fs::read(project.path(".gitignore")).unwrap(), patterns);
}

#[test]
fn slow_without_an_answer_of_git_nothing_leaks_and_a_clone_still_notices_an_edit() {
    let project = Project::new(&format!(
        r#"{FILES}; write settings A=1; sed -i '/^export/i . ./settings' run.sh
           script ../refusing/git 'echo "fatal: detected dubious ownership" >&2' 'exit 128'"#
    ));
    let refused = |arguments: &str| {
        project.shell(&format!(
            "PATH=$PWD/../refusing:$PATH {} {arguments}",
            called()
        ))
    };
    let sweep = format!("{SWEEP} --engine simulated --runs 3 --bin ./run.sh");

    let (status, messages) = refused(&sweep);
    assert_eq!(status, 0);
    assert_eq!(messages.matches("git does not say").count(), 1);
    assert_eq!(
        project
            .shell(r"git add results; ! git grep --cached '\.env'")
            .0,
        0
    );

    // With an answer, the committed list gets the file that git does not ignore.
    assert!(project.bench(&sweep).1.contains("nothing to measure"));
    project.shell("rm -r results/mine/.node-files results/mine/.gitignore");
    let gate = "plot results/mine --max-latency 800 --fail-if unmet-without-patch -o ../fit.svg";
    assert_eq!(refused(gate).0, 0);
    project.shell("write settings A=2");
    assert_eq!(refused(gate).0, 4);
}
