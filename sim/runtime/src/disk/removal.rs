//! The disk after the worst power loss that can follow an operation that destroys data: the operation has
//! reached the device, and no other unsynced change has, except those that it depends on.

use super::directory::{DirNode, Inode, NameChange, Names, apply};
use super::perform::DiskRequest;
use super::state::DiskId;
use super::tree::Tree;
use super::view::DiskViews;
use crate::runtime::State;
use ::runtime::OpenMode;
use bytes::Bytes;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

/// A file that was just removed, renamed or truncated, and the disk at that moment.
pub struct Removal<'a> {
    /// The disk's position among those of its machine.
    pub disk: usize,
    /// `removed`, `renamed` or `truncated`.
    pub verb: &'static str,
    /// The file's path before the operation.
    pub path: &'a Path,
    /// Its path after a rename.
    pub renamed_to: Option<&'a Path>,
    tree: &'a Tree,
    /// The truncated file, or else the directory that had the name.
    changed: Inode,
}

impl<'a> Removal<'a> {
    /// `None` if the request, which has just succeeded, destroys nothing.
    fn of(request: &'a DiskRequest, tree: &'a Tree, disk: usize) -> Option<Removal<'a>> {
        let parent = |path: &Path| tree.find(path.parent()?).ok();
        let (verb, path, renamed_to, changed) = match request {
            DiskRequest::RemoveFile { path } => ("removed", &**path, None, parent(path)?),
            DiskRequest::Rename { from, to } => ("renamed", &**from, Some(&**to), parent(from)?),
            DiskRequest::SetLen { file, .. } => ("truncated", &*file.path, None, file.inode),
            DiskRequest::Open { path, mode: OpenMode::Truncate } => {
                ("truncated", &**path, None, tree.find(path).ok()?)
            }
            _ => return None,
        };
        let destroys = tree.as_file(changed).is_none_or(|file| file.live.len() < file.durable.len());
        destroys.then_some(Removal { disk, verb, path, renamed_to, tree, changed })
    }

    /// The fsynced contents of the file that has lost its name; empty after a truncation.
    pub fn contents(&self) -> Bytes {
        let change = self.tree.as_dir(self.changed).and_then(|dir| dir.pending.last());
        match change.map(|pending| &pending.change) {
            Some(NameChange::Unlink { inode, .. } | NameChange::Rename { inode, .. }) => {
                self.tree.as_file(*inode).map_or_else(Bytes::new, |file| file.durable.read(0, u64::MAX))
            }
            _ => Bytes::new(),
        }
    }

    /// The names that the process sees in `dir`, in order. The root is the empty string.
    pub fn live_names(&self, dir: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        self.live_entries(dir).map(|(name, _)| name.as_str())
    }

    /// The paths and contents that the process sees in `dir`, for the names that are `wanted`.
    pub fn live_files(&self, dir: &str, wanted: impl Fn(&str) -> bool) -> Vec<(String, Bytes)> {
        let read = |(name, inode): (&String, &Inode)| {
            Some((join(dir, name), self.tree.as_file(*inode)?.live.read(0, u64::MAX)))
        };
        self.live_entries(dir).filter(|(name, _)| wanted(name)).filter_map(read).collect()
    }

    /// As [`Removal::live_files`], after the power loss.
    pub fn surviving_files(&self, dir: &str, wanted: impl Fn(&str) -> bool) -> Vec<(String, Bytes)> {
        let read = |(name, inode): (&String, &Inode)| {
            let file = self.tree.as_file(*inode)?;
            let len = if *inode == self.changed { file.live.len() } else { u64::MAX };
            Some((join(dir, name), file.durable.read(0, len)))
        };
        let names = self.surviving_names(dir).unwrap_or_default();
        names.iter().filter(|(name, _)| wanted(name)).filter_map(read).collect()
    }

    fn live_entries(&self, dir: &str) -> impl Iterator<Item = (&'a String, &'a Inode)> + use<'a> {
        let dir = self.tree.find(Path::new(dir)).ok().and_then(|inode| self.tree.as_dir(inode));
        dir.into_iter().flat_map(|dir| &dir.live)
    }

    fn surviving_names(&self, dir: &str) -> Option<Cow<'a, Names>> {
        let mut inode = self.tree.find(Path::new("")).ok()?;
        for name in dir.split_terminator('/') {
            inode = *self.tree.as_dir(inode)?.durable.get(name)?;
        }
        let dir = self.tree.as_dir(inode)?;
        Some(if inode == self.changed {
            Cow::Owned(with_last_change(dir))
        } else {
            Cow::Borrowed(&dir.durable)
        })
    }
}

pub(super) fn join(dir: &str, name: &str) -> String {
    if dir.is_empty() { name.to_owned() } else { format!("{dir}/{name}") }
}

/// The durable names after the last change, and after the earlier changes to the same names.
fn with_last_change(dir: &DirNode) -> Names {
    let (mut touched, mut needed) = (BTreeSet::new(), Vec::new());
    for change in dir.pending.iter().rev().map(|pending| &pending.change) {
        if needed.is_empty() || change.names().iter().any(|name| touched.contains(name)) {
            touched.extend(change.names());
            needed.push(change);
        }
    }
    let mut names = dir.durable.clone();
    needed.into_iter().rev().for_each(|change| apply(&mut names, change));
    names
}

impl State {
    /// Shows a request that has just succeeded to the machine's observer, if it destroys data.
    pub(super) fn disk_observe(&mut self, id: DiskId, request: &DiskRequest) {
        let now = self.queue.now();
        let machine = self.machine_mut(id.node);
        let disk = &machine.disks[id.index];
        let disks = DiskViews { incarnation: machine.incarnation, disks: &machine.disks };
        if machine.alive
            && !disk.params.lies
            && let Some(observer) = &mut machine.observer
            && let Some(removal) = Removal::of(request, &disk.tree, id.index)
        {
            observer.removed(now, &removal);
            if let Some((to, disk)) = removal.renamed_to.zip(disks.get(id.index)) {
                observer.renamed(now, &to.to_string_lossy(), disk);
            }
        }
    }
}

#[cfg(test)]
#[path = "removal_test.rs"]
mod tests;
