use std::fs;
use std::process::Command;

use tempfile::TempDir;

use super::*;

/// Creates a folder with files of package `main`.
fn sources(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        fs::write(
            folder.path().join(name),
            format!("// A node.\npackage main\n{text}\n"),
        )
        .unwrap();
    }
    folder
}

/// Inspects an executable with this build information and these names in its tables.
fn build(info: &str, names: &[&str], here: &Path) -> GoBuild {
    let names = format!("\0{}\0", names.join("\0"));
    let executable = [
        BUILD_INFO,
        format!("path\t{info}\n").as_bytes(),
        b"\xf9",
        names.as_bytes(),
    ]
    .concat();
    GoBuild::new(&executable, &here.join("n"), &here.join("n-linux"), here).unwrap()
}

/// Returns the build of a list of `files`, of which only the first has code.
fn file_list(files: &[(&str, &str)]) -> GoBuild {
    let folder = sources(files);
    build(
        FILE_LIST,
        &[folder.path().join(files[0].0).to_str().unwrap()],
        folder.path(),
    )
}

#[test]
fn a_program_is_built_again_from_its_own_sources() {
    let folder = sources(&[("a.go", "")]);
    fs::write(folder.path().join("lib.go"), "package maintenance\n").unwrap();
    let root = folder.path().to_str().unwrap();
    let command = |package: &str, sources: &str, here: &str| {
        build(
            package,
            &[&format!("{sources}/lib.go"), &format!("{sources}/a.go")],
            Path::new(here),
        )
        .command
    };
    assert_eq!(
        command("m/cmd/a", root, root),
        "GOOS=linux go build -o ./n-linux ."
    );
    assert_eq!(
        command(FILE_LIST, root, root),
        "GOOS=linux go build -o ./n-linux a.go"
    );
    assert_eq!(
        command("m/cmd/a", root, "/x"),
        format!("(cd {root} && GOOS=linux go build -o /x/n-linux .)")
    );
    assert_eq!(
        command("m/cmd/a", "m/cmd/a", "/x"),
        "GOOS=linux go build -o ./n-linux m/cmd/a"
    );
    assert_eq!(
        GoBuild::new(
            b"\x7fELF\0/a.go\0",
            Path::new("n"),
            Path::new("l"),
            Path::new("/")
        ),
        None
    );
}

#[test]
fn a_file_list_has_the_files_without_code() {
    let build = file_list(&[
        ("main.go", "func main() { print(message{}) }"),
        ("my types.go", "type message struct{}"),
        ("unused.go", "const unused = 1"),
        ("main_test.go", "const tested = 1"),
        ("_draft.go", "const draft = 1"),
        ("debug.go", "func init() {}"),
    ]);
    assert_eq!(
        build.command,
        "GOOS=linux go build -o ./n-linux main.go 'my types.go' unused.go"
    );
    assert!(build.checks.is_empty());
}

#[test]
fn a_file_list_leaves_out_other_programs_and_their_files() {
    let build = file_list(&[
        (
            "echo.go",
            "type node struct{}\nfunc main() { print(message{}, node.dead) }",
        ),
        ("types.go", "type message struct{ id id }"),
        ("id.go", "type id int"),
        ("methods.go", "func (node) dead() {}"),
        ("kafka.go", "type node struct{ log log }\nfunc main() {}"),
        (
            "log.go",
            "type log []int\nfunc (n node) poll() log { return n.log }",
        ),
    ]);
    assert_eq!(
        build.command,
        "GOOS=linux go build -o ./n-linux echo.go id.go methods.go types.go"
    );
}

#[test]
fn what_the_executable_does_not_record_is_left_to_the_user() {
    let files = [
        ("main.go", "func main() { print(n) }"),
        ("a.go", "const n = 1"),
        ("b.go", "const n = 2"),
    ];
    let ambiguous = file_list(&files);
    assert_eq!(
        ambiguous.command,
        "GOOS=linux go build -o ./n-linux a.go main.go"
    );
    assert_eq!(
        ambiguous.checks,
        ["check that the node has a.go and not b.go"]
    );

    let folder = sources(&files[..2]);
    let info = format!("{FILE_LIST}\nbuild\t-trimpath=true");
    for main in ["./main.go", "command-line-arguments/main.go"] {
        let trimmed = build(&info, &["fmt/print.go", main], folder.path());
        assert_eq!(
            trimmed.command,
            "GOOS=linux go build -trimpath -o ./n-linux a.go main.go"
        );
        assert!(matches!(&trimmed.checks[..], [check] if check.contains("-ldflags")));
    }
    assert!(build(&info, &["./moved.go"], folder.path()).checks[0].contains("the node's files"));
}

#[test]
fn flags_and_variables_reach_go_as_they_were_recorded() {
    let settings = [
        "-buildmode=exe",
        "-compiler=gc",
        r#"-gcflags="all=-N -l""#,
        r#"-ldflags="-X 'main.a=$b c' -X \"main.d=\\e\"""#,
        "-tags=raft,batch",
        "CGO_ENABLED=0",
        "GOARCH=arm64",
        "GOARM64=v8.0",
        "GOEXPERIMENT=arenas",
        "GOOS=darwin",
        "vcs=git",
    ];
    let build = build(
        &format!("m\nbuild\t{}", settings.join("\nbuild\t")),
        &[],
        Path::new("/x"),
    );
    assert!(
        build
            .command
            .starts_with("GOOS=linux CGO_ENABLED=0 GOEXPERIMENT=arenas go build "),
        "{build:?}"
    );
    let script = format!("go() {{ printf '%s|' \"$@\"; }}; {}", build.command);
    let printed = Command::new("sh")
        .args(["-c", &script])
        .output()
        .unwrap()
        .stdout;
    assert_eq!(
        String::from_utf8(printed).unwrap(),
        r#"build|-gcflags|all=-N -l|-ldflags|-X 'main.a=$b c' -X "main.d=\e"|-tags|raft,batch|-o|./n-linux|m|"#
    );
}

#[test]
fn the_race_detector_and_c_code_need_cgo() {
    let needs_cgo =
        |info: &str, function: &str| build(info, &[function], Path::new("/x")).cgo_root.is_some();
    assert!(needs_cgo("m\nbuild\t-race=true", "main.main"));
    assert!(needs_cgo(
        "m\nbuild\t-ldflags=-linkmode=external",
        "main.main"
    ));
    assert!(needs_cgo("m", "github.com/mattn/go-sqlite3._Cfunc_free"));
    assert!(!needs_cgo("m\nbuild\tCGO_ENABLED=1", "net._Cfunc_free"));
}
