//! Go builds in the user's folder, with an overlay of edited files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::anyhow;

use super::{Build, Toolchain, output};
use crate::listing;
use crate::source::project::{Project, read, stem};
use crate::source::{Profile, shown, tree};

/// Prints the files of the packages that are neither in the standard library nor downloaded.
const OWN_FILES: &str = "{{if not .Standard}}{{if or (not .Module) .Module.Main (and .Module.Replace (not .Module.Replace.Version))}}\
    {{range .GoFiles}}{{$.Dir}}/{{.}}\n{{end}}{{range .CgoFiles}}{{$.Dir}}/{{.}}\n{{end}}{{with .Module}}{{.GoMod}}\n{{end}}{{end}}{{end}}";

fn is_code(file: &Path) -> bool {
    let name = file.to_string_lossy();
    name.ends_with(".go") && !name.ends_with("_test.go")
}

fn has_main(file: &Path) -> bool {
    is_code(file) && read(file).lines().any(|line| line.starts_with("func main("))
}

/// Lists the folders that have one `main`, and the files of those that have several.
pub(in crate::source) fn programs(files: &[PathBuf]) -> Vec<PathBuf> {
    let mut folders: BTreeMap<&Path, Vec<PathBuf>> = BTreeMap::new();
    for file in files.iter().filter(|file| !file.iter().any(|name| name == "vendor") && has_main(file)) {
        folders.entry(file.parent().unwrap_or(file)).or_default().push(file.clone());
    }
    folders
        .into_iter()
        .flat_map(|(folder, files)| if files.len() == 1 { vec![folder.to_owned()] } else { files })
        .collect()
}

/// Describes the package in `folder`. If several of its files have a `main`, that of `file` counts.
pub(in crate::source) fn project(folder: &Path, file: Option<&Path>) -> anyhow::Result<Project> {
    let mut files = listing::paths(folder);
    files.retain(|other| is_code(other));
    let is_rival =
        |other: &PathBuf| file.is_some_and(|file| other != file && has_main(file)) && has_main(other);
    let has_rivals = files.iter().any(is_rival);
    files.retain(|other| !is_rival(other));
    let is_package = !has_rivals && folder.ancestors().any(|above| above.join("go.mod").exists());
    let name = |file: &PathBuf| file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let arguments: Vec<String> =
        if is_package { vec![".".to_owned()] } else { files.iter().map(name).collect() };
    let scratch = tempfile::tempdir()?;
    let listed = output(
        go(folder, scratch.path())?
            .args(["list", "-buildvcs=false", "-deps", "-f", OWN_FILES])
            .args(&arguments),
        None,
    )?;
    let inputs: BTreeSet<PathBuf> =
        listed.lines().filter_map(|line| Path::new(line).canonicalize().ok()).collect();
    Ok(Project {
        folder: folder.to_owned(),
        name: stem(file.filter(|_| has_rivals).unwrap_or(folder)),
        toolchain: Toolchain::Go { arguments },
        code: inputs.iter().filter(|file| is_code(file)).cloned().collect(),
        inputs: inputs.into_iter().collect(),
    })
}

/// Returns the `go` command for `folder`. A workspace's file is copied to `scratch`, since Go writes its sums beside it.
fn go(folder: &Path, scratch: &Path) -> anyhow::Result<Command> {
    let mut go = Command::new("go");
    go.current_dir(folder).env("PWD", folder);
    let root = folder.ancestors().find(|above| above.join("go.work").exists());
    if let Some(root) =
        root.filter(|root| std::env::var_os("GOWORK").is_none() && !root.join("vendor").exists())
    {
        let absolute = |word: &str| match root.join(word.trim_matches('"')) {
            path if path.join("go.mod").exists() => format!("{:?}", path.canonicalize().unwrap_or(path)),
            _ => word.to_owned(),
        };
        let text = read(&root.join("go.work"));
        let lines: Vec<String> = text
            .lines()
            .map(|line| line.split_whitespace().map(absolute).collect::<Vec<_>>().join(" "))
            .collect();
        fs::write(scratch.join("go.work"), lines.join("\n") + "\n")?;
        fs::write(scratch.join("go.work.sum"), read(&root.join("go.work.sum")))?;
        go.env("GOWORK", scratch.join("go.work"));
    }
    Ok(go)
}

pub(super) fn build(build: &Build<'_>, arguments: &[String], program: &Path) -> anyhow::Result<()> {
    let (scratch, folder) = (tempfile::tempdir()?, &build.project.folder);
    tree::copy(scratch.path(), &build.project.code, &build.contents)?;
    let replaced: BTreeMap<&PathBuf, PathBuf> =
        build.project.code.iter().map(|file| (file, tree::within(scratch.path(), file))).collect();
    let overlay = scratch.path().join("overlay.json");
    fs::write(&overlay, serde_json::json!({ "Replace": replaced }).to_string())?;
    let mut go = go(folder, scratch.path())?;
    go.args(["build", "-buildvcs=false", "-overlay"]).arg(overlay).arg("-o").arg(program);
    // Linking without debug information takes half the time.
    let has_own_flags = std::env::var("GOFLAGS").is_ok_and(|flags| flags.contains("ldflags"));
    go.args((build.profile == Profile::Release && !has_own_flags).then_some("-ldflags=-w"));
    let built = output(go.args(arguments), Some(scratch.path()));
    // Go names files relative to the package, or to the overlay.
    let own = |line: &str| match line.split_once(".go:").and_then(|(file, rest)| {
        Some((
            build.project.code.iter().find(|own| {
                file.ends_with(own.with_extension("").to_str().unwrap_or(file))
                    || folder.join(file) == own.with_extension("")
            })?,
            rest,
        ))
    }) {
        Some((file, rest)) => format!("{}:{rest}", shown(file).display()),
        None => line.to_owned(),
    };
    built
        .map(drop)
        .map_err(|error| anyhow!(error.to_string().lines().map(own).collect::<Vec<_>>().join("\n")))
}
