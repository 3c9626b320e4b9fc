use std::process::Command;

use super::*;
use crate::copy::{Edited, Times};
use crate::project::Project;
use crate::{Recipe, Trust, WantedNode};

/// `package FOLDER` writes a package with a small and a large file.
const PRELUDE: &str = r#"
package() { mkdir -p "$1/deep"; echo old >"$1/small"; printf '%9000s\n' old >"$1/deep/large"; }
packages() { for name in kept replaced removed; do package "$1/$name"; done; }
venv() { mkdir -p "$1/bin"; echo 'home = /usr/bin' >"$1/pyvenv.cfg"; ln -s /bin/sh "$1/bin/python"; ln -s lib "$1/lib64"; packages "$1/$SITE"; }
SITE=lib/python3/site-packages
"#;

/// Works file by file, as pip and uv do.
const INSTALLER: &str = r#"
grep -q old kept/small; grep -q old kept/deep/large
package added; echo new >kept/deep/added
for file in replaced/small replaced/deep/large; do rm $file; echo new >$file; done
rm removed/small removed/deep/large; rmdir removed/deep; rm -r removed
"#;

fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", &format!("{PRELUDE}{script}")])
        .current_dir(folder)
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{script}\n{errors}");
    String::from_utf8(output.stdout).unwrap()
}

/// The project `user/app`, and a copy of it.
struct Copied {
    _place: tempfile::TempDir,
    app: PathBuf,
    copy: PathBuf,
    snapshot: Snapshot,
}

impl Copied {
    fn new(layout: &str, command: Option<&str>, name_of_copy: &str) -> Copied {
        let place = tempfile::tempdir().unwrap();
        let top = place.path().canonicalize().unwrap();
        let (app, copy) = (top.join("user/app"), top.join(name_of_copy));
        fs::create_dir_all(&app).unwrap();
        shell(&app, &format!("echo '#!/bin/sh' >node.sh; {layout}"));

        let recipe = Recipe {
            path: &app.join("node.sh"),
            command,
            bin: command.and(Some(Path::new("node.sh"))),
        };
        let (project, _) = Project::open(recipe, WantedNode::default(), Trust::Trusted).unwrap();
        let snapshot = project.snapshot;
        snapshot.write(&copy, &Edited::new(), Times::Kept).unwrap();
        Copied {
            _place: place,
            app,
            copy,
            snapshot,
        }
    }

    /// Runs `script` in the copy, and asserts that none of the user's files changes.
    fn run(&self, script: &str) -> String {
        const LISTING: &str = "find . | sort; find . -type f -exec cksum {} + | sort";
        let before = shell(parent(&self.app), LISTING);
        let printed = shell(&within(&self.copy, &self.app), script);
        assert!(shell(parent(&self.app), LISTING) == before, "{script}");
        printed
    }
}

fn assert_installs_in_copy(layout: &str, folder: &str) {
    for command in [None, Some("true")] {
        Copied::new(layout, command, "copy").run(&format!("cd {folder}; {INSTALLER}"));
    }
}

#[test]
fn an_installer_leaves_a_virtual_environment_alone() {
    assert_installs_in_copy("venv .venv", ".venv/$SITE");
    assert_installs_in_copy("venv tools/env", "tools/env/lib64/python3/site-packages");
    assert_installs_in_copy("venv ../env; ln -s ../env .venv", ".venv/$SITE");
}

#[test]
fn an_installer_leaves_node_modules_alone() {
    assert_installs_in_copy("packages node_modules", "node_modules");
    assert_installs_in_copy("packages node_modules/@scope", "node_modules/@scope");
    assert_installs_in_copy("packages web/node_modules", "web/node_modules");
    assert_installs_in_copy(
        "packages node_modules/.pnpm; cd node_modules; ln -s .pnpm/* .",
        "node_modules",
    );
}

#[test]
fn an_installer_leaves_the_store_behind_the_link_of_a_tool_alone() {
    assert_installs_in_copy("packages ../store; ln -s ../store result", "result");
    assert_installs_in_copy(
        "packages ../store; ln -s . ../store/loop; mkdir .tool; ln -s ../../store .tool/packages",
        ".tool/packages/loop",
    );
}

#[test]
fn an_installer_leaves_a_cache_alone() {
    assert_installs_in_copy("packages .cache", ".cache");
}

#[test]
fn a_copy_in_the_projects_cache_does_not_contain_itself() {
    let copied = Copied::new("mkdir .cache", None, "user/app/.cache/copy");
    assert!(
        within(&copied.copy, &copied.app)
            .join(".cache")
            .is_symlink()
    );
}

#[test]
fn slow_an_installer_leaves_a_folder_alone_that_is_too_large_to_copy() {
    assert_installs_in_copy(
        "packages vendor; cd vendor; seq 2100 | xargs touch",
        "vendor",
    );
}

#[test]
fn what_a_tool_rewrites_in_an_environment_is_the_copys_own() {
    let layout = r#"venv .venv; cd .venv; package $SITE/app; mkdir $SITE/app-1.dist-info
        echo '{"dir_info": {}}' >$SITE/app-1.dist-info/direct_url.json; echo app/deep/large,, >$SITE/app-1.dist-info/RECORD
        for file in bin/app $SITE/app.pth $SITE/loose.py; do cp $SITE/app/deep/large $file; done"#;
    Copied::new(layout, None, "copy").run(
        "cd .venv; for file in pyvenv.cfg bin/app $SITE/app.pth $SITE/loose.py $SITE/app/deep/large; do echo new >>$file; done",
    );
}

#[test]
fn the_paths_in_an_environment_lead_into_the_copy() {
    // The environment was made through another path, as below `/tmp` on macOS.
    let layout = r#"venv .venv; mkdir src; echo "$(pwd -P)/src" >.venv/$SITE/app.pth; ln -s app ../alias; cd ../alias
        echo "VIRTUAL_ENV='$PWD/.venv'" >.venv/bin/activate
        rm .venv/bin/python; ln -s /bin/echo .venv/bin/python
        echo "$(printf '#!')$PWD/.venv/bin/python" >.venv/bin/app; chmod +x .venv/bin/app"#;
    for name_of_copy in ["copy", "with space", &"long".repeat(60)] {
        let copied = Copied::new(layout, None, name_of_copy);
        let own = within(&copied.copy, &copied.app).display().to_string();

        let printed = copied
            .run(". .venv/bin/activate; echo $VIRTUAL_ENV; cat .venv/$SITE/app.pth; .venv/bin/app");
        assert_eq!(printed, format!("{own}/.venv\n{own}/src\n.venv/bin/app\n"));
        assert!(
            copied
                .run("cat .venv/bin/app")
                .contains(&*copied.copy.to_string_lossy())
        );
    }
}

#[test]
fn an_activated_environment_is_exchanged_for_that_of_the_copy() {
    let copied = Copied::new("venv .venv", Some("true"), "with space");
    let users = copied.app.join(".venv").display().to_string();
    let own = format!("{}{users}", copied.copy.display());
    let path = format!("/first:{users}/bin:/last");

    let activation = copied.snapshot.activation_for(
        |name| match name {
            "PATH" => Some(path.clone()),
            _ => Some(users.clone()),
        },
        &copied.copy,
    );
    let printed = copied.run(&format!(
        "PATH={path} VIRTUAL_ENV={users} UV_PROJECT_ENVIRONMENT=other\n{activation}echo $PATH $VIRTUAL_ENV $UV_PROJECT_ENVIRONMENT"
    ));
    assert_eq!(printed, format!("/first:{own}/bin:/last {own} other\n"));
}
