//! Finds the process of a connection in `/proc`, among those of the running commands and instances.

use super::descendants::Candidates;
use sim_app::Owner;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::sync::{Mutex, MutexGuard};

/// The process group of each running instance, and of the command.
pub(super) fn groups() -> MutexGuard<'static, BTreeMap<u32, u32>> {
    static GROUPS: Mutex<BTreeMap<u32, u32>> = Mutex::new(BTreeMap::new());
    GROUPS.lock().expect("a panic ends the process")
}

/// See [`sim_app::FindOwner`].
pub(super) fn find(from: u16, to: u16) -> Option<Owner> {
    let groups = Some(groups().clone()).filter(|all| !all.is_empty())?;
    let (socket, candidates) = (format!("socket:[{}]", inode(from, to)?), Candidates::list());
    let has_socket = |pid: &u32| {
        let mut descriptors = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
        descriptors.any(|it| fs::read_link(it.path()).is_ok_and(|target| target.as_os_str() == &*socket))
    };
    groups.into_iter().find_map(|(instance, group)| {
        Some(Owner {
            instance,
            pid: candidates.add_groups(&mut [group].into()).into_iter().find(has_socket)?,
        })
    })
}

/// The inode of the socket with these ports. A JVM uses an IPv6 socket for an IPv4 address.
fn inode(from: u16, to: u16) -> Option<String> {
    let [from, to] = [from, to].map(|port| format!(":{port:04X}"));
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().filter_map(|path| File::open(path).ok());
    tables.flat_map(|table| BufReader::new(table).lines().map_while(Result::ok)).find_map(|line| {
        let mut fields = line.split_whitespace().skip(1);
        (fields.next()?.ends_with(&from) && fields.next()?.ends_with(&to)).then_some(())?;
        fields.nth(6).filter(|inode| *inode != "0").map(String::from)
    })
}
