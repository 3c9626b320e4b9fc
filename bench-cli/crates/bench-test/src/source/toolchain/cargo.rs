//! Cargo builds a copy of the workspace. All projects share one target folder, so a dependency is compiled once.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;
use serde::Deserialize;

use super::{Build, Toolchain, output};
use crate::options::usage::UsageError;
use crate::source::project::{Project, read};
use crate::source::{Profile, shown, tree};

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
    workspace_root: PathBuf,
}

#[derive(Deserialize)]
struct Package {
    manifest_path: PathBuf,
    targets: Vec<Target>,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
    src_path: PathBuf,
}

#[derive(Deserialize)]
struct Dependency {
    path: Option<PathBuf>,
}

impl Metadata {
    /// Reads the workspace around `path`. Without dependencies, Cargo writes no lock file.
    fn read(path: &Path) -> anyhow::Result<Metadata> {
        let folder = path.ancestors().find(|above| above.join("Cargo.toml").exists());
        let folder = folder.with_context(|| {
            UsageError::new(format!(
                "{} has no Cargo.toml; add --build COMMAND and --bin FILE",
                shown(path).display()
            ))
        })?;
        let text = output(
            Command::new("cargo")
                .args(["metadata", "--no-deps", "--format-version", "1"])
                .current_dir(folder),
            None,
        )?;
        serde_json::from_str(&text).context("cannot read the output of cargo metadata")
    }
}

impl Target {
    fn is(&self, kinds: &[&str]) -> bool {
        self.kind.iter().any(|kind| kinds.contains(&kind.as_str()))
    }
}

/// Lists the main files of the binaries in `folder`, which has `files`.
pub(in crate::source) fn programs(folder: &Path, files: &[PathBuf]) -> Vec<PathBuf> {
    let has_main = |file: &&PathBuf| {
        file.extension().is_some_and(|extension| extension == "rs")
            && !file.ends_with("build.rs")
            && read(file).contains("fn main(")
    };
    let mut mains: Vec<PathBuf> = files.iter().filter(has_main).cloned().collect();
    if let Some(metadata) = (!mains.is_empty()).then(|| Metadata::read(folder).ok()).flatten() {
        let targets = || {
            metadata
                .packages
                .iter()
                .flat_map(|package| &package.targets)
                .filter(|target| target.src_path.starts_with(folder))
        };
        let kind = if targets().any(|target| target.is(&["bin"])) { "bin" } else { "example" };
        mains = targets().filter(|target| target.is(&[kind])).map(|target| target.src_path.clone()).collect();
    }
    mains
}

/// Describes the binary whose main file is `file`, or else the only binary of its package.
pub(in crate::source) fn project(file: &Path) -> anyhow::Result<Project> {
    let Metadata { mut packages, workspace_root } = Metadata::read(file)?;
    let folder_of =
        |package: &Package| package.manifest_path.with_file_name("").components().collect::<PathBuf>();
    let own = packages
        .iter()
        .filter(|package| file.starts_with(folder_of(package)))
        .max_by_key(|package| folder_of(package));
    let no_binary = || {
        UsageError::new(format!(
            "{} is not the main file of a binary; name that file, or its folder",
            shown(file).display()
        ))
    };
    let own = own.with_context(no_binary)?;
    let binaries: Vec<&Target> = own.targets.iter().filter(|target| target.is(&["bin"])).collect();
    let target = own.targets.iter().find(|target| target.src_path == file && target.is(&["bin", "example"]));
    let target =
        target.or(binaries.first().copied().filter(|_| binaries.len() == 1)).with_context(no_binary)?;
    let (name, main, folder) = (target.name.clone(), target.src_path.clone(), folder_of(own));
    let toolchain = Toolchain::Cargo { manifest: own.manifest_path.clone(), kind: target.kind[0].clone() };

    let (mut roots, mut used, mut code) =
        (BTreeSet::from([workspace_root]), vec![folder.clone()], vec![main]);
    let mut next = 0;
    while let Some(path) = used.get(next).cloned() {
        if !packages.iter().any(|package| folder_of(package) == path) {
            let other = Metadata::read(&path)?;
            roots.insert(other.workspace_root);
            packages.extend(other.packages);
        }
        for package in packages.iter().filter(|package| folder_of(package) == path) {
            code.extend(
                package
                    .targets
                    .iter()
                    .filter(|target| target.is(&["lib", "rlib"]))
                    .map(|target| target.src_path.clone()),
            );
            let new = package
                .dependencies
                .iter()
                .filter_map(|dependency| dependency.path.clone())
                .filter(|path| !used.contains(path));
            used.extend(new.collect::<BTreeSet<_>>());
        }
        next += 1;
    }
    let crate_roots = code.len();
    let mut next = 0;
    while let Some(file) = code.get(next).cloned() {
        let new = modules(&file, next < crate_roots).into_iter().filter(|module| !code.contains(module));
        code.extend(new.collect::<Vec<_>>());
        next += 1;
    }
    let inputs = roots.iter().map(|root| tree::walk(root)).collect::<anyhow::Result<Vec<_>>>()?.concat();
    Ok(Project { folder, name, toolchain, code, inputs })
}

/// Returns the files of the modules that `file` declares.
fn modules(file: &Path, is_crate_root: bool) -> Vec<PathBuf> {
    let folder = if is_crate_root || file.ends_with("mod.rs") {
        file.with_file_name("")
    } else {
        file.with_extension("")
    };
    let module = |line: &str| {
        if let Some(path) = line.trim().strip_prefix("#[path") {
            return file.with_file_name(path.split('"').nth(1)?).canonicalize().ok();
        }
        let name =
            line.split_once("mod ").filter(|(before, _)| !before.contains("//"))?.1.split_once(';')?.0.trim();
        [folder.join(format!("{name}.rs")), folder.join(name).join("mod.rs")]
            .into_iter()
            .find(|path| path.is_file() && name != "tests")
    };
    read(file).lines().filter_map(module).collect()
}

pub(super) fn build(build: &Build<'_>, manifest: &Path, kind: &str, program: &Path) -> anyhow::Result<()> {
    let Project { folder, name, inputs, .. } = build.project;
    let (target, copy) =
        (build.cache.join("cargo"), build.cache.join(tree::digest([folder.as_os_str().as_encoded_bytes()])));
    let _locks = (tree::lock(&target)?, tree::lock(&copy)?);
    let is_gone = |file: &PathBuf| {
        !file.ends_with("Cargo.lock")
            && !file.ends_with(".lock")
            && file.strip_prefix(&copy).is_ok_and(|path| !Path::new("/").join(path).exists())
    };
    tree::walk(&copy)?.into_iter().filter(is_gone).try_for_each(fs::remove_file)?;
    tree::copy(&copy, inputs, &build.contents)?;
    let (profile, output_folder) =
        if build.profile == Profile::Release { ("release", "release") } else { ("dev", "debug") };
    // The user's folder selects the toolchain and Cargo's configuration.
    let mut cargo = Command::new("cargo");
    cargo.current_dir(folder).env("CARGO_PROFILE_RELEASE_INCREMENTAL", "true");
    cargo.args([
        "build",
        "--quiet",
        "--message-format",
        "json-render-diagnostics",
        "--profile",
        profile,
        &format!("--{kind}"),
        name,
    ]);
    cargo.arg("--manifest-path").arg(tree::within(&copy, manifest)).arg("--target-dir").arg(&target);
    // Cargo tells packages apart by their path in the workspace, and trusts file times, so another project's build could
    // pass for this one.
    let owner = target.join(format!("{output_folder}.owner"));
    if fs::read(&owner).ok().as_deref() != Some(copy.as_os_str().as_encoded_bytes()) {
        for file in &build.project.code {
            fs::File::open(tree::within(&copy, file))?.set_modified(std::time::SystemTime::now())?;
        }
        fs::write(owner, copy.as_os_str().as_encoded_bytes())?;
    }
    let messages = output(&mut cargo, Some(&copy))?;
    let executable = |line: &str| {
        Some(serde_json::from_str::<serde_json::Value>(line).ok()?["executable"].as_str()?.to_owned())
    };
    fs::copy(messages.lines().rev().find_map(executable).context("cargo names no executable")?, program)?;
    Ok(())
}
