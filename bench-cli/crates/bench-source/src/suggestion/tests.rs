use std::fs;

use bench_harness::settings::WorkloadKind;

use super::*;
use crate::{BuildProfile, Recipe, Source};

/// Checks the only command that is suggested for challenge 3e in a folder `repo` with these files.
#[track_caller]
fn assert_suggests(files: &[(&str, &str)], build: &str, bin: &str) {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path().canonicalize().unwrap().join("repo");
    for (name, text) in files {
        fs::create_dir_all(parent(&folder.join(name))).unwrap();
        fs::write(folder.join(name), text).unwrap();
    }

    let purpose = WantedNode {
        challenge: Some("3e"),
        workload: Some(WorkloadKind::Broadcast),
        ..WantedNode::default()
    };
    let advice = NeedsBuild::new(&folder, purpose)
        .unwrap()
        .advice(&CommandLine::new("sweep"));
    let commands: Vec<_> = advice.lines().skip(2).filter_map(shlex::split).collect();
    assert_eq!(
        commands,
        [["bench-cli", "sweep", "--build", build, "--bin", bin]],
        "{advice}"
    );
    assert!(!advice.contains("Add "), "{advice}");
}

#[test]
fn a_folder_without_a_program_is_a_usage_error_for_a_library_caller() {
    let folder = tempfile::tempdir().unwrap();
    let recipe = Recipe {
        path: folder.path(),
        command: None,
        bin: None,
    };

    let opened = Source::open(
        recipe,
        WantedNode::default(),
        BuildProfile::Release,
        crate::Trust::Trusted,
        true,
    );
    let usage: UsageError = opened.unwrap_err().downcast().unwrap();
    assert!(usage.to_string().contains("--build COMMAND"), "{usage}");
}

#[test]
fn gradle_installs_an_application() {
    let application = "plugins { application }\napplication { mainClass.set(\"a.Main\") }";
    let settings = (
        "settings.gradle.kts",
        "// rootProject.name = \"old\"\nrootProject.name = \"gossip\"",
    );
    assert_suggests(
        &[("build.gradle.kts", application), settings],
        "gradle installDist",
        "build/install/gossip/bin/gossip",
    );
    assert_suggests(
        &[
            ("app/build.gradle.kts", application),
            ("library/build.gradle.kts", ""),
            settings,
        ],
        "gradle -p app installDist",
        "app/build/install/app/bin/app",
    );
}

#[test]
fn gradle_names_a_jar_after_the_project_and_its_version() {
    let main = "jar { manifest { attributes 'Main-Class': 'Main' } }";
    let shadow = format!(
        "plugins {{ id 'com.gradleup.shadow' version '8.3' }}\ngroup 'a'\nversion '1.0'\n{main}"
    );
    assert_suggests(
        &[("build.gradle", main)],
        "gradle jar",
        "build/libs/repo.jar",
    );
    assert_suggests(
        &[("build.gradle", &shadow)],
        "gradle shadowJar",
        "build/libs/repo-1.0-all.jar",
    );
}

#[test]
fn maven_builds_a_module_with_those_that_it_needs() {
    let module = "<project xmlns='urn:pom'><parent><artifactId>all</artifactId><version>2</version></parent>\
                  <artifactId>node</artifactId><manifest><mainClass>Main</mainClass></manifest>\
                  <descriptorRef>jar-with-dependencies</descriptorRef><goals><goal>single</goal></goals></project>";
    let modules = "<project><modules><module>broadcast</module></modules></project>";
    assert_suggests(
        &[
            ("pom.xml", modules),
            ("echo/pom.xml", module),
            ("broadcast/pom.xml", module),
        ],
        "mvn -q -DskipTests package -am -pl broadcast",
        "broadcast/target/node-2-jar-with-dependencies.jar",
    );
}

#[test]
fn dotnet_builds_the_executable_and_not_its_tests() {
    let project = "\u{feff}<Project>\r\n<OutputType>Exe</OutputType><AssemblyName>gossip</AssemblyName></Project>";
    assert_suggests(
        &[
            ("My Node/Node.csproj", project),
            ("Broadcast.Tests/Tests.csproj", "<Project/>"),
        ],
        "dotnet build 'My Node/Node.csproj' -c Release -o 'My Node/bin/Release'",
        "My Node/bin/Release/gossip",
    );
}

#[test]
fn mix_names_an_escript_after_its_options_or_its_application() {
    let plain =
        "[app: :gossip, name: \"Docs\", escript: [main_module: G], deps: [{:a, path: \"../a\"}]]";
    assert_suggests(
        &[("node/mix.exs", plain), ("node/deps/a/mix.exs", plain)],
        "cd node && mix escript.build",
        "node/gossip",
    );

    let with_path = "[app: :gossip, escript: [path: \"bin/g\", main_module: G]]";
    assert_suggests(
        &[("mix.exs", with_path), ("mix.lock", "")],
        "mix deps.get && mix escript.build",
        "bin/g",
    );
}

#[test]
fn maven_is_told_to_run_a_plugin_that_is_only_managed() {
    let pom = "<project><artifactId>node</artifactId><version>1</version><build><pluginManagement><plugins><plugin>\
               <artifactId>maven-assembly-plugin</artifactId><manifest><mainClass>Main</mainClass></manifest>\
               <descriptorRef>all</descriptorRef><goals><goal>single</goal></goals>\
               </plugin></plugins></pluginManagement></build></project>";
    assert_suggests(
        &[("pom.xml", pom)],
        "mvn -q -DskipTests package assembly:single",
        "target/node-1-all.jar",
    );
}

#[test]
fn tsc_writes_the_script_of_the_challenge_below_its_out_dir() {
    let config = "{ // \"outDir\": \"old\",\n \"compilerOptions\": {\"outDir\": \"./lib\",}}";
    assert_suggests(
        &[
            ("tsconfig.json", config),
            ("src/echo.ts", "init_ok"),
            ("src/broadcast.ts", "init_ok"),
            ("lib/broadcast.js", "init_ok"),
        ],
        "npm install && npx tsc",
        "lib/broadcast.js",
    );
}
