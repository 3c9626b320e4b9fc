//! .NET writes an executable that is named after the project's assembly.

use std::path::Path;

use bench_evidence::options::shell;

use super::Suggestion;
use super::manifest::XmlElements;
use crate::relative;
use crate::tree::{self, parent, stem};

pub(super) fn suggest(manifest: &Path, root: &Path) -> Suggestion {
    let project = XmlElements::read(manifest);
    let name = project
        .text("/AssemblyName")
        .map_or_else(|| stem(manifest), str::to_owned);
    // These SDKs build an executable by default.
    let is_service = ["Sdk.Worker", "Sdk.Web"]
        .iter()
        .any(|sdk| tree::read(manifest).contains(sdk));
    let is_executable = is_service
        || project
            .texts("/OutputType")
            .any(|kind| kind.eq_ignore_ascii_case("exe"));

    // The default folder depends on the framework and the platform.
    let output = parent(manifest).join("bin/Release");
    Suggestion {
        manifest: manifest.to_owned(),
        directory: root.to_owned(),
        command: format!(
            "dotnet build {} -c Release -o {}",
            shell::path(&relative(manifest, root)),
            shell::path(&relative(&output, root))
        ),
        program: output.join(name),
        missing: (!is_executable).then_some("`<OutputType>Exe</OutputType>`"),
    }
}
