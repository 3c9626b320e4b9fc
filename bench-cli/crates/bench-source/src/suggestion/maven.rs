//! Maven writes a jar, whose name depends on the plugin that packs the dependencies into it.

use std::path::Path;

use bench_evidence::options::shell;

use super::manifest::XmlElements;
use super::{Suggestion, wrapper_or};
use crate::relative;
use crate::tree::{parent, stem};

pub(super) fn suggest(manifest: &Path, root: &Path) -> Suggestion {
    let project = parent(manifest);
    let pom = XmlElements::read(manifest);
    let directory = project
        .ancestors()
        .take_while(|folder| folder.starts_with(root))
        .filter(|folder| {
            XmlElements::read(&folder.join("pom.xml"))
                .text("/modules/module")
                .is_some()
        })
        .last()
        .unwrap_or(project);

    let mut command =
        wrapper_or("mvn", directory, "mvnw", ".mvn/wrapper") + " -q -DskipTests package";
    let assembly = pom.text("/descriptorRef");
    if assembly.is_some() && !packages_assembly(&pom) {
        command += " assembly:single";
        // Maven runs the goal in every module that it builds, and the others have no assembly.
        if directory != project {
            command += " -Dassembly.ignoreMissingDescriptor";
        }
    }
    if directory != project {
        command += &format!(" -am -pl {}", shell::path(&relative(project, directory)));
    }

    let mut name = final_name(&pom, project);
    if let Some(assembly) = assembly
        && pom.text("/appendAssemblyId") != Some("false")
    {
        name += &format!("-{assembly}");
    } else if pom.text("/shadedArtifactAttached") == Some("true") {
        name += &format!("-{}", pom.text("/shadedClassifierName").unwrap_or("shaded"));
    }

    let is_runnable = [
        "/manifest/mainClass",
        "/transformer/mainClass",
        "/Main-Class",
    ]
    .iter()
    .any(|path| pom.text(path).is_some())
        || pom
            .texts("/plugin/artifactId")
            .any(|plugin| plugin == "spring-boot-maven-plugin");
    Suggestion {
        manifest: manifest.to_owned(),
        directory: directory.to_owned(),
        command,
        program: project.join(format!("target/{name}.jar")),
        missing: (!is_runnable).then_some("`maven-shade-plugin` with your `mainClass`"),
    }
}

/// Returns whether `package` runs the assembly plugin. Maven does not run a plugin that is only managed.
fn packages_assembly(pom: &XmlElements) -> bool {
    let lists_plugin = |path| {
        pom.texts(path)
            .any(|plugin| plugin == "maven-assembly-plugin")
    };
    let is_only_managed = lists_plugin("/pluginManagement/plugins/plugin/artifactId")
        && !lists_plugin("/build/plugins/plugin/artifactId");
    !is_only_managed && pom.texts("/goals/goal").any(|goal| goal == "single")
}

fn final_name(pom: &XmlElements, project: &Path) -> String {
    let folder_name = stem(project);
    let artifact = pom.text("/project/artifactId").unwrap_or(&folder_name);
    let version = pom
        .text("/project/version")
        .or(pom.text("/project/parent/version"))
        .unwrap_or("VERSION");

    pom.text("/finalName")
        .unwrap_or("${artifactId}-${version}")
        .replace("${project.", "${")
        .replace("${artifactId}", artifact)
        .replace("${name}", pom.text("/project/name").unwrap_or(artifact))
        .replace("${version}", version)
}
