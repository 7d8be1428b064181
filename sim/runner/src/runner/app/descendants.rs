//! Finds the process groups that a command has created, as `timeout` and shells with job control do.

use std::collections::BTreeSet;
use std::path::Path;

struct Process {
    id: u32,
    parent: u32,
    group: u32,
    session: u32,
}

/// Adds the groups of their descendants. A daemon has a session of its own, and is left out. Without `/proc`
/// nothing is added.
pub(super) fn add_groups(groups: &mut BTreeSet<u32>) {
    let Some(own) = read("/proc/self".as_ref()) else { return };
    let all = std::fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|it| read(&it.path()));
    let all: Vec<Process> = all.filter(|it| it.session == own.session && it.group != own.group).collect();
    loop {
        let members: BTreeSet<u32> =
            all.iter().filter(|it| groups.contains(&it.group)).map(|it| it.id).collect();
        // Only a group that the child leads is its own.
        let is_new =
            |it: &&Process| members.contains(&it.parent) && it.id == it.group && !members.contains(&it.id);
        let Some(child) = all.iter().find(is_new) else { return };
        groups.insert(child.group);
    }
}

fn read(dir: &Path) -> Option<Process> {
    let stat = std::fs::read(dir.join("stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    // The name is in parentheses, and the state follows it.
    let mut numbers = stat.split(' ').take(1).chain(stat.rsplit_once(") ")?.1.split(' ').skip(1));
    let mut next = || numbers.next()?.parse().ok();
    Some(Process { id: next()?, parent: next()?, group: next()?, session: next()? })
}
