//! Gradle writes either a start script, with its `application` plugin, or a jar.

use std::path::{Path, PathBuf};

use bench_evidence::options::shell;

use super::manifest::BuildScript;
use super::{Suggestion, wrapper_or};
use crate::relative;
use crate::tree::{parent, stem};

pub(super) fn suggest(manifest: &Path, root: &Path) -> Suggestion {
    let project = parent(manifest);
    let script = BuildScript::read(manifest, "//");
    let settings_file = settings_file(project, root);
    let directory = settings_file.as_deref().map_or(project, parent);

    let mut name = stem(project);
    if let Some(file) = &settings_file
        && directory == project
        && let Some(given) = BuildScript::read(file, "//").after(&["rootProject", ".", "name", "="])
    {
        name = given.to_owned();
    }

    let is_application = script.mentions("application") && script.mentions("mainClass");
    let is_jar = !is_application && script.mentions("Main-Class");
    let (task, program) = if is_jar {
        jar(&script, &name)
    } else {
        let name = property(&script, "applicationName").unwrap_or(&name);
        ("installDist", format!("build/install/{name}/bin/{name}"))
    };

    let mut command = wrapper_or(
        "gradle",
        directory,
        "gradlew",
        "gradle/wrapper/gradle-wrapper.jar",
    );
    if directory != project {
        command += &format!(" -p {}", shell::path(&relative(project, directory)));
    }
    Suggestion {
        manifest: manifest.to_owned(),
        directory: directory.to_owned(),
        command: format!("{command} {task}"),
        program: project.join(program),
        missing: (!is_application && !is_jar)
            .then_some("the plugin `application` and its `mainClass`"),
    }
}

fn settings_file(project: &Path, root: &Path) -> Option<PathBuf> {
    project
        .ancestors()
        .take_while(|folder| folder.starts_with(root))
        .flat_map(|folder| ["settings.gradle", "settings.gradle.kts"].map(|name| folder.join(name)))
        .find(|file| file.exists())
}

/// Returns the task that writes the project's jar, and the jar's path.
fn jar(script: &BuildScript, name: &str) -> (&'static str, String) {
    let (task, classifier) = if script.mentions("shadow") {
        ("shadowJar", "all")
    } else {
        ("jar", "")
    };

    let mut parts = vec![
        property(script, "archiveBaseName").unwrap_or(name),
        property(script, "archiveVersion")
            .or(version(script))
            .unwrap_or_default(),
        property(script, "archiveClassifier").unwrap_or(classifier),
    ];
    parts.retain(|part| !part.is_empty());
    let default_name = format!("{}.jar", parts.join("-"));
    (
        task,
        format!(
            "build/libs/{}",
            property(script, "archiveFileName").unwrap_or(&default_name)
        ),
    )
}

fn version(script: &BuildScript) -> Option<&str> {
    // Groovy may leave out the `=`. Plugins have such versions too, but only the project's follows its group.
    property(script, "version")
        .or_else(|| script.after(&["group", script.after(&["group"])?, "version"]))
}

fn property<'a>(script: &'a BuildScript, name: &str) -> Option<&'a str> {
    script
        .after(&[name, "="])
        .or(script.after(&[name, ".", "set", "("]))
}
