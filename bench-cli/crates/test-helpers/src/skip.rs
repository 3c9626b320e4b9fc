//! Reports a test that cannot run on this machine.

use std::io::Write as _;

/// The environment variable that turns a skipped test into a failure. `.ci/run` sets it.
const REQUIRE_TOOLS: &str = "REQUIRE_TEST_TOOLS";

/// Returns `is_available`. If it is false, says that the current test is skipped, and what it `needs`.
///
/// # Panics
/// If it is false and [`REQUIRE_TOOLS`] is set.
pub fn require(needs: &str, is_available: bool) -> bool {
    if !is_available {
        assert!(
            std::env::var_os(REQUIRE_TOOLS).is_none(),
            "{REQUIRE_TOOLS} is set, but this test lacks {needs}"
        );
        let test = std::thread::current()
            .name()
            .unwrap_or("a-thread")
            .to_owned();
        // Unlike `eprintln!`, this is not captured by the test harness. `test-pool` reads it.
        let _ = std::io::stderr()
            .write_all(format!("skipped {test}, which needs {needs}\n").as_bytes());
    }
    is_available
}
