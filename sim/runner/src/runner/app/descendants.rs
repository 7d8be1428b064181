//! Finds the processes that a command has started, also in other groups and sessions. Without `/proc` it
//! finds none.

use std::collections::BTreeSet;
use std::path::Path;

struct Process {
    id: u32,
    parent: u32,
    group: u32,
    /// Its start, in clock ticks since the boot.
    started: u64,
}

/// The processes that this one may have started: those in other groups that are not older.
pub(super) struct Candidates(Vec<Process>);

impl Candidates {
    pub(super) fn list() -> Candidates {
        let Some(own) = read("/proc/self".as_ref()) else { return Candidates(Vec::new()) };
        let all =
            std::fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|it| read(&it.path()));
        Candidates(all.filter(|it| it.started >= own.started && it.group != own.group).collect())
    }

    /// Those that have inherited a variable, which finds a daemon whose parent has exited.
    pub(super) fn with_variable(&self, name: &str, value: &Path) -> Vec<u32> {
        let wanted = [name.as_bytes(), b"=", value.as_os_str().as_encoded_bytes()].concat();
        let has_it = |id: &u32| {
            std::fs::read(format!("/proc/{id}/environ"))
                .is_ok_and(|all| all.split(|byte| *byte == 0).any(|it| it == wanted))
        };
        self.0.iter().map(|it| it.id).filter(has_it).collect()
    }

    /// Adds the groups of their descendants, and returns the processes of all of them.
    pub(super) fn add_groups(&self, groups: &mut BTreeSet<u32>) -> BTreeSet<u32> {
        let all = &self.0;
        loop {
            let members: BTreeSet<u32> =
                all.iter().filter(|it| groups.contains(&it.group)).map(|it| it.id).collect();
            // Only a group that the child leads is its own.
            let is_new = |it: &&Process| {
                members.contains(&it.parent) && it.id == it.group && !members.contains(&it.id)
            };
            let Some(child) = all.iter().find(is_new) else { return members };
            groups.insert(child.group);
        }
    }
}

fn read(dir: &Path) -> Option<Process> {
    let stat = std::fs::read(dir.join("stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    // The name is in parentheses, and the state follows it.
    let mut numbers = stat.split(' ').take(1).chain(stat.rsplit_once(") ")?.1.split(' ').skip(1));
    let mut next = || numbers.next()?.parse().ok();
    let (id, parent, group) = (next()?, next()?, next()?);
    Some(Process { id, parent, group, started: numbers.nth(16)?.parse().ok()? })
}
