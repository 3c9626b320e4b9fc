//! Builds the programs that tests run.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

/// Returns whether a tool is installed. Otherwise the test is reported as skipped.
pub fn has(tool: &str) -> bool {
    let needs = match tool {
        "go" => "Go (apt install golang-go)",
        "python3" => "Python (apt install python3)",
        other => other,
    };
    test_helpers::skip::require(needs, Command::new(tool).arg("--version").output().is_ok())
}

/// Builds a position-independent Go executable. On x86-64 the linker alone can do that, whereas `go build
/// -buildmode=pie` would compile the standard library a second time.
pub const GO_PIE: &str = if cfg!(target_arch = "x86_64") {
    "go build -ldflags=-buildmode=pie"
} else {
    "go build -buildmode=pie"
};

/// An executable that is removed after its test.
pub struct Built(PathBuf);

impl Built {
    /// Compiles a file in the test's `SOURCES`.
    pub fn new(name: &str, compiler: &str, source: &str) -> Built {
        // Concurrent builds would each compile Go's standard library, if it is not in the cache yet.
        static GO: Mutex<()> = Mutex::new(());
        let _turn = compiler.starts_with("go ").then(|| GO.lock());
        let path =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id()));
        let mut words = compiler.split(' ');
        let mut command = Command::new(words.next().expect("a compiler"));
        command
            .args(words)
            .arg("-o")
            .arg(&path)
            .arg(source)
            .current_dir(crate::SOURCES);
        assert!(command.status().expect("a compiler").success());
        if compiler == GO_PIE {
            const ET_DYN: u8 = 3;
            assert_eq!(std::fs::read(&path).expect("an executable")[16], ET_DYN);
        }
        Built(path)
    }

    pub fn with<'a>(&'a self, argument: &'a str) -> [&'a str; 2] {
        [self.0.to_str().expect("a path in UTF-8"), argument]
    }
}

impl Drop for Built {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}
