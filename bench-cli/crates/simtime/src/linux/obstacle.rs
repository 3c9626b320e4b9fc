//! Says why this system does not allow tracing, and what would.

use std::fs;
use std::sync::LazyLock;

/// `SECCOMP_FILTER_FLAG_SPEC_ALLOW` is the newest feature that is needed.
const MIN_KERNEL: (u32, u32) = (4, 17);

pub const EMULATION: &str = "this system has no ptrace, as when qemu or Rosetta emulates the processor; use a \
                             container image and a node that are built for the machine's own processor";

pub fn check_kernel() -> Result<(), String> {
    static VERDICT: LazyLock<Result<(), String>> =
        LazyLock::new(|| check_release(read("/proc/sys/kernel/osrelease").trim()));
    VERDICT.clone()
}

fn check_release(release: &str) -> Result<(), String> {
    let mut numbers = release
        .split(|next: char| !next.is_ascii_digit())
        .map_while(|part| part.parse().ok());
    match numbers.next().zip(numbers.next()) {
        Some(version) if version < MIN_KERNEL => Err(format!(
            "it needs Linux {}.{}, and this is {release}",
            MIN_KERNEL.0, MIN_KERNEL.1
        )),
        _ => Ok(()),
    }
}

/// Explains why `PTRACE_TRACEME` was refused.
pub fn to_ptrace() -> String {
    explain(
        &read("/proc/self/status"),
        &read("/proc/sys/kernel/yama/ptrace_scope"),
    )
}

fn explain(status: &str, yama_scope: &str) -> String {
    let is_set = |name| {
        status
            .lines()
            .filter_map(|line| line.strip_prefix(name))
            .any(|value| value.trim() != "0")
    };
    let cause = match yama_scope.trim() {
        _ if is_set("TracerPid:") => {
            "a debugger or strace already traces this program's children; run it alone"
        }
        "3" => {
            "Yama forbids ptrace until the next boot; set kernel.yama.ptrace_scope to 1, and reboot"
        }
        "2" => {
            "Yama reserves ptrace for administrators; sudo sysctl kernel.yama.ptrace_scope=1 allows it"
        }
        _ if is_set("Seccomp:") => {
            "a seccomp profile refuses ptrace; in Docker or Podman, --security-opt seccomp=unconfined allows it"
        }
        _ => {
            "a security module such as SELinux or AppArmor refuses ptrace; the audit log names the rule"
        }
    };
    cause.to_owned()
}

fn read(path: &str) -> String {
    String::from_utf8_lossy_owned(fs::read(path).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_kernels_are_refused() {
        let releases = [
            "3.10.0-1160.el7",
            "4.15.0",
            "4.18.0-553.el8",
            "6.10.14-linuxkit",
            "",
        ];
        assert_eq!(
            releases.map(|release| check_release(release).is_ok()),
            [false, false, true, true, true]
        );
    }

    #[test]
    fn each_obstacle_is_named() {
        for (tracer, seccomp, scope, cause) in [
            (0, 2, "1\n", "seccomp"),
            (0, 2, "2\n", "ptrace_scope=1"),
            (0, 0, "3\n", "reboot"),
            (77, 2, "", "strace"),
            (0, 0, "", "SELinux"),
        ] {
            let text = explain(
                &format!("TracerPid:\t{tracer}\nSeccomp:\t{seccomp}\nSeccomp_filters:\t1\n"),
                scope,
            );
            assert!(text.contains(cause), "{text}");
        }
    }
}
