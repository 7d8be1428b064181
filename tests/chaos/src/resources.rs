//! Cleans up a run's resources: namespaces, mounts, processes and a directory.
//!
//! Their names contain this process's ID, so one cleanup finds them all. It runs at the end, on a panic
//! (which aborts without running destructors), and at the start of the next run if this one was killed.

use crate::tools::{command, run};
use rustix::process::{Pid, Signal, kill_process};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The prefix of every name. The process ID follows it.
const PREFIX: &str = "tidemark-chaos-";

/// Timeout for killed processes to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The directory of named network namespaces.
const NAMESPACES: &str = "/run/netns";

/// Names this run's resources, and removes them on drop.
pub struct RunResources {
    /// The parent of the run's directory.
    parent: PathBuf,
}

impl RunResources {
    /// Removes the resources of earlier runs that were killed, and installs a panic hook that cleans up this
    /// run.
    pub fn begin(parent: &Path) -> Result<RunResources, String> {
        std::fs::create_dir_all(parent).map_err(|why| format!("{}: {why}", parent.display()))?;
        let parent = parent.canonicalize().map_err(|why| format!("{}: {why}", parent.display()))?;
        for pid in left_behind(&parent) {
            println!("removing leftover resources of run {pid}");
            clean_up(&parent, pid);
        }
        let (hook_parent, report) = (parent.clone(), std::panic::take_hook());
        std::panic::set_hook(Box::new(move |panic| {
            report(panic);
            clean_up(&hook_parent, std::process::id());
            std::process::abort();
        }));
        let resources = RunResources { parent };
        let directory = resources.directory();
        std::fs::create_dir(&directory).map_err(|why| format!("{}: {why}", directory.display()))?;
        Ok(resources)
    }

    /// The directory of this run.
    pub fn directory(&self) -> PathBuf {
        self.parent.join(name(std::process::id()))
    }

    /// The name of a host's namespace.
    pub fn namespace(&self, host: u8) -> String {
        format!("{}-{host}", name(std::process::id()))
    }

    /// The name of a host's device. The kernel allows 15 bytes.
    pub fn device(&self, host: u8) -> String {
        format!("tmc{}h{host}", std::process::id())
    }
}

impl Drop for RunResources {
    fn drop(&mut self) {
        clean_up(&self.parent, std::process::id());
    }
}

fn name(pid: u32) -> String {
    format!("{PREFIX}{pid}")
}

/// The process ID in a resource name.
fn owner(name: &str) -> Option<u32> {
    let digits = name.strip_prefix(PREFIX)?.split('-').next()?;
    digits.parse().ok()
}

/// The IDs of dead processes that have left resources behind.
fn left_behind(parent: &Path) -> Vec<u32> {
    let mut found: Vec<u32> = [parent, Path::new(NAMESPACES)]
        .iter()
        .flat_map(|folder| names(folder))
        .filter_map(|name| owner(&name))
        .filter(|pid| *pid != std::process::id() && !is_active_run(*pid))
        .collect();
    found.sort_unstable();
    found.dedup();
    found
}

/// Whether a chaos run with this process ID is active. The ID may have been reused by another program, or may
/// belong to a zombie.
fn is_active_run(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let expected_prefix = format!("{pid} ({})", PREFIX.trim_end_matches('-'));
    stat.strip_prefix(&expected_prefix).is_some_and(|rest| !rest.starts_with(" Z"))
}

fn names(folder: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

/// Removes all resources of this process ID, and reports those that cannot be removed.
fn clean_up(parent: &Path, pid: u32) {
    let report_error = |outcome: Result<String, String>| {
        if let Err(why) = outcome {
            eprintln!("cleanup failed: {why}");
        }
    };
    let namespaces: Vec<String> =
        names(Path::new(NAMESPACES)).into_iter().filter(|name| owner(name) == Some(pid)).collect();
    let deadline = Instant::now() + EXIT_TIMEOUT;
    for namespace in &namespaces {
        while !kill_all(namespace) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
    let directory = parent.join(name(pid));
    for mount in mounts(pid) {
        report_error(run(&mut command("umount", &[&mount])));
    }
    for namespace in &namespaces {
        report_error(run(&mut command("ip", &["netns", "del", namespace])));
    }
    // Do not delete a directory that still contains a mount.
    if mounts(pid).is_empty() && directory.exists() {
        report_error(
            std::fs::remove_dir_all(&directory).map(|()| String::new()).map_err(|why| why.to_string()),
        );
    }
}

/// Kills the processes in a namespace. Returns true if there were none.
fn kill_all(namespace: &str) -> bool {
    let output = run(&mut command("ip", &["netns", "pids", namespace])).unwrap_or_default();
    let pids: Vec<Pid> = output.lines().filter_map(|line| Pid::from_raw(line.trim().parse().ok()?)).collect();
    for pid in &pids {
        let _ = kill_process(*pid, Signal::KILL);
    }
    pids.is_empty()
}

/// The mount points under any directory named for this process ID.
fn mounts(pid: u32) -> Vec<String> {
    let (table, name) = (std::fs::read_to_string("/proc/self/mounts").unwrap_or_default(), name(pid));
    let points = table.lines().filter_map(|line| line.split(' ').nth(1));
    // The mount table escapes a space as an octal code.
    let points = points.map(|point| point.replace("\\040", " "));
    points.filter(|point| Path::new(point).iter().any(|part| part == name.as_str())).collect()
}

#[cfg(test)]
#[path = "resources_test.rs"]
mod tests;
