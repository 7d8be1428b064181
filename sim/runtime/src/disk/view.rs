//! Read-only access to a disk for a machine's observer: what the process sees, and what it has fsynced.

use super::directory::{DirNode, Inode};
use super::file::FileNode;
use super::removal::join;
use super::state::DiskState;
use super::tree::Tree;
use crate::runtime::{NodeId, State};
use ::runtime::Event;
use bytes::Bytes;
use std::path::Path;

/// A disk that has never ignored an fsync. The root directory is the empty string.
#[derive(Clone, Copy)]
pub struct DiskView<'a> {
    /// The incarnation of the running process.
    pub incarnation: u32,
    /// The disk's position among those of its machine.
    pub index: usize,
    /// All disks of its machine.
    pub machine: DiskViews<'a>,
    tree: &'a Tree,
}

/// The disks of a machine.
#[derive(Clone, Copy)]
pub struct DiskViews<'a> {
    /// The incarnation of the running process.
    pub incarnation: u32,
    pub(super) disks: &'a [DiskState],
}

impl<'a> DiskViews<'a> {
    /// The disks that are mounted, and have never ignored an fsync.
    pub fn iter(self) -> impl Iterator<Item = DiskView<'a>> + use<'a> {
        (0..self.disks.len()).filter_map(move |index| self.get(index))
    }

    /// The disk at this position, if it is one of those.
    pub fn get(self, index: usize) -> Option<DiskView<'a>> {
        let disk = self.disks.get(index).filter(|it| it.mount.is_mounted_disk() && !it.tree.broke_fsync)?;
        Some(DiskView { incarnation: self.incarnation, index, machine: self, tree: &disk.tree })
    }
}

impl<'a> DiskView<'a> {
    /// The names that the process sees in `dir`, in order.
    pub fn live_names(self, dir: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        self.live_dir(dir).into_iter().flat_map(|dir| dir.live.keys()).map(String::as_str)
    }

    /// The names in `dir` after a power loss that undoes every unsynced change, in order.
    pub fn durable_names(self, dir: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let dir = self.durable_inode(dir).and_then(|inode| self.tree.as_dir(inode));
        dir.into_iter().flat_map(|dir| dir.durable.keys()).map(String::as_str)
    }

    /// The contents that the process sees.
    pub fn live(self, path: &str) -> Option<Bytes> {
        Some(self.live_file(path)?.live.read(0, u64::MAX))
    }

    /// The contents after such a power loss.
    pub fn durable(self, path: &str) -> Option<Bytes> {
        Some(self.tree.as_file(self.durable_inode(path)?)?.durable.read(0, u64::MAX))
    }

    /// The paths and contents in `dir` after such a power loss, for the names that are `wanted`.
    pub fn durable_files(self, dir: &str, wanted: impl Fn(&str) -> bool) -> Vec<(String, Bytes)> {
        let paths = self.durable_names(dir).filter(|name| wanted(name)).map(|name| join(dir, name));
        paths.filter_map(|path| self.durable(&path).map(|bytes| (path, bytes))).collect()
    }

    /// Whether the file has a change that no fsync has covered.
    pub fn needs_fsync(self, path: &str) -> bool {
        self.live_file(path).is_some_and(|file| file.dirty.iter().any(|change| !change.sync_failed))
    }

    /// Whether a file in `dir` has a change that a failed fsync keeps from the device.
    pub fn has_failed_fsync(self, dir: &str) -> bool {
        let inodes = self.live_dir(dir).into_iter().flat_map(DirNode::reachable);
        let files = inodes.filter_map(|inode| self.tree.as_file(inode));
        files.flat_map(|file| &file.dirty).any(|change| change.sync_failed)
    }

    fn live_dir(self, dir: &str) -> Option<&'a DirNode> {
        self.tree.as_dir(self.tree.find(Path::new(dir)).ok()?)
    }

    fn live_file(self, path: &str) -> Option<&'a FileNode> {
        self.tree.as_file(self.tree.find(Path::new(path)).ok()?)
    }

    fn durable_inode(self, path: &str) -> Option<Inode> {
        let root = self.tree.find(Path::new("")).ok()?;
        path.split_terminator('/')
            .try_fold(root, |dir, name| self.tree.as_dir(dir)?.durable.get(name).copied())
    }
}

impl State {
    /// Shows an event of the running process, and the disks, to the machine's observer.
    pub(crate) fn disk_observe_event(&mut self, node: NodeId, event: &Event) {
        let now = self.queue.now();
        let machine = self.machine_mut(node);
        if let Some(observer) = &mut machine.observer {
            observer.reported(
                now,
                event,
                DiskViews { incarnation: machine.incarnation, disks: &machine.disks },
            );
        }
    }
}
