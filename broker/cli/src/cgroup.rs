//! Reads the memory limit of this process's cgroup, in version 1 or 2.

use std::fs::read_to_string;
use std::path::{Component, Path};

/// The limit in bytes. Version 1 reports a huge number for no limit, and version 2 gives `None`.
pub fn memory_limit() -> Option<u64> {
    lowest_limit(&read_to_string("/proc/self/cgroup").ok()?, Path::new("/sys/fs/cgroup"))
}

/// The lowest limit of the cgroups in `membership` and of their ancestors. A container may have its own
/// cgroup mounted as the root while `membership` has the host's path, so a missing directory is skipped.
fn lowest_limit(membership: &str, root: &Path) -> Option<u64> {
    let mut files = Vec::new();
    for line in membership.lines() {
        let [_, controllers, path] = line.splitn(3, ':').collect::<Vec<_>>()[..] else { continue };
        let (mount, names) = match controllers {
            "" => (root.to_owned(), &["memory.max", "memory.high"][..]),
            _ if controllers.split(',').any(|name| name == "memory") => {
                (root.join(controllers), &["memory.limit_in_bytes"][..])
            }
            _ => continue,
        };
        let path = Path::new(path.trim_start_matches('/'));
        // The limits of the mounted cgroups do not apply to a process outside its cgroup namespace.
        if path.components().all(|part| part != Component::ParentDir) {
            for cgroup in path.ancestors() {
                files.extend(names.iter().map(|name| mount.join(cgroup).join(name)));
            }
        }
    }
    files.iter().filter_map(|file| read_to_string(file).ok()?.trim().parse().ok()).min()
}

#[cfg(test)]
#[path = "cgroup_test.rs"]
mod tests;
