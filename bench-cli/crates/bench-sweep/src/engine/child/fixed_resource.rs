//! Finds a port or a file that would make the nodes of two runs collide. Only Linux shows what a process has open.

use std::fs;
use std::path::Path;

use bench_runner::system::IS_LINUX;
use rustix::fs::OFlags;

/// Names a port on which `process` listens, or a file that it may overwrite outside its `run_folder`.
pub(super) fn held_by(process: u32, run_folder: &Path) -> Option<String> {
    if !IS_LINUX {
        return None;
    }

    // The process may close a descriptor or exit at any time, so a file that cannot be read is no error.
    let folder = Path::new("/proc").join(process.to_string());
    fs::read_dir(folder.join("fd"))
        .ok()?
        .flatten()
        .find_map(|entry| {
            let descriptor: u32 = entry.file_name().to_str()?.parse().ok()?;
            let target = fs::read_link(entry.path()).ok()?;
            match target.to_str()?.strip_prefix("socket:[") {
                // Maelstrom gives each node its own standard streams.
                _ if descriptor <= 2 => None,
                Some(inode) => listening_port(&folder, inode.trim_end_matches(']'))
                    .map(|port| format!("port {port}")),
                None => {
                    let is_fixed = target.is_file()
                        && !is_private(&target, process, run_folder)
                        && holds_state(&folder, descriptor)?;
                    is_fixed.then(|| format!("the file {}", target.display()))
                }
            }
        })
}

fn listening_port(process_folder: &Path, inode: &str) -> Option<u16> {
    for protocol in ["tcp", "tcp6", "udp", "udp6"] {
        let table =
            fs::read_to_string(process_folder.join("net").join(protocol)).unwrap_or_default();
        for line in table.lines() {
            let fields: Vec<&str> = line.split_whitespace().collect();
            if let [_, local, remote, _, _, _, _, _, _, socket, ..] = fields[..]
                && socket == inode
                && remote.ends_with(":0000")
            {
                return u16::from_str_radix(local.rsplit_once(':')?.1, 16).ok();
            }
        }
    }
    None
}

/// Returns whether `file` is named after its process, as those of a JVM are, or lies in the folder of its run.
fn is_private(file: &Path, process: u32, run_folder: &Path) -> bool {
    file.starts_with(run_folder) || file.to_string_lossy().contains(&process.to_string())
}

/// Returns whether a descriptor is open for writing, and not only for appending. Any number of runs can share a log.
fn holds_state(process_folder: &Path, descriptor: u32) -> Option<bool> {
    let info = fs::read_to_string(process_folder.join(format!("fdinfo/{descriptor}"))).ok()?;
    let octal = info.lines().find_map(|line| line.strip_prefix("flags:"))?;
    let flags = OFlags::from_bits_retain(u32::from_str_radix(octal.trim(), 8).ok()?);
    Some(flags.intersects(OFlags::WRONLY | OFlags::RDWR) && !flags.contains(OFlags::APPEND))
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;
    use std::net::TcpListener;
    use std::os::fd::OwnedFd;
    use std::process::{Command, Stdio};

    use super::*;

    /// Examines a shell after these `redirections`, in a folder with the file `state`.
    fn held_after(redirections: &str, stderr: Stdio) -> Option<String> {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("state"), "").unwrap();
        let mut shell = Command::new("sh")
            .args(["-c", &format!("exec {redirections}; echo; read line")])
            .current_dir(&folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(stderr)
            .spawn()
            .unwrap();
        shell.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

        let held = held_by(shell.id(), &folder.path().join("run"));
        shell.wait().unwrap();
        held
    }

    #[test]
    fn a_port_and_a_state_file_are_fixed() {
        if !IS_LINUX {
            return;
        }
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        assert_eq!(
            held_after("3>&2", OwnedFd::from(listener).into()),
            Some(format!("port {port}"))
        );
        assert!(
            held_after("3>state", Stdio::null())
                .unwrap()
                .ends_with("/state")
        );
    }

    #[test]
    fn logs_inputs_devices_and_files_of_one_process_are_not() {
        assert_eq!(
            held_after("3>>log 4<state 5>/dev/null 6>state-$$", Stdio::null()),
            None
        );
    }
}
