//! Mix writes an escript, which by default is named after the application.

use std::path::Path;

use super::Suggestion;
use super::manifest::BuildScript;
use crate::tree::{parent, stem};

pub(super) fn suggest(manifest: &Path) -> Suggestion {
    let project = parent(manifest);
    let script = BuildScript::read(manifest, "#");
    // Dependencies have a `path` too, and the project may have a `name`.
    let escript = script.list_with("main_module");

    let folder_name = stem(project);
    let program = escript
        .after(&["path", ":"])
        .or(escript.after(&["name", ":", ":"]))
        .or(escript.after(&["name", ":"]))
        .or(script.after(&["app", ":", ":"]))
        .or(script.after(&["@", "app", ":"]))
        .unwrap_or(&folder_name);

    let lacks_dependencies = project.join("mix.lock").exists() && !project.join("deps").exists();
    let download = if lacks_dependencies {
        "mix deps.get && "
    } else {
        ""
    };
    Suggestion {
        manifest: manifest.to_owned(),
        directory: project.to_owned(),
        command: format!("{download}mix escript.build"),
        program: project.join(program),
        missing: (!script.mentions("main_module"))
            .then_some("`escript: [main_module: YourModule]`"),
    }
}
