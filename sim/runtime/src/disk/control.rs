//! Fault injection and inspection of a simulated disk, for the harness and the checkers.

use super::image::Image;
use super::params::{DiskParams, NextFailure};
use super::restriction::Restriction;
use super::state::DiskId;
use super::tree::Tree;
use crate::runtime::World;
use crate::trace::RecordKind;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// A handle that controls and inspects one disk of a machine.
#[derive(Clone)]
pub struct DiskControl {
    pub(super) world: World,
    pub(super) id: DiskId,
}

/// The files of a disk at one moment. Cheap: it shares its bytes with the disk.
#[derive(Clone, Default, PartialEq)]
pub struct Snapshot {
    files: BTreeMap<PathBuf, Image>,
    dirs: BTreeSet<PathBuf>,
}

/// The location of a flipped bit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rot {
    /// The file.
    pub path: PathBuf,
    /// The byte offset in the file.
    pub offset: u64,
    /// The bit index; 0 is the least significant.
    pub bit: u8,
}

impl DiskControl {
    pub(crate) fn new(world: World, id: DiskId) -> DiskControl {
        DiskControl { world, id }
    }

    /// The current parameters.
    pub fn params(&self) -> DiskParams {
        self.world.shared.lock().disk(self.id).params
    }

    /// Replaces the parameters for new operations. Clearing `hung_sync` or `hung_write` resumes the hung
    /// operations.
    pub fn set_params(&self, params: DiskParams) {
        self.world.shared.lock().disk_set_params(self.id, params);
    }

    /// Changes some of the parameters.
    pub fn adjust(&self, change: impl FnOnce(&mut DiskParams)) {
        let mut params = self.params();
        change(&mut params);
        self.set_params(params);
    }

    /// Gives the file system a size, which limits its bytes and its inodes.
    pub fn set_size(&self, bytes: u64) {
        self.world.shared.lock().disk_mut(self.id).size_bytes = Some(bytes);
    }

    /// Makes the next matching operation fail, once. If several pending failures match, the oldest is used.
    pub fn fail_next(&self, failure: NextFailure) {
        self.world.shared.lock().disk_mut(self.id).failures.push(failure);
    }

    /// Cancels a failure if it is still pending.
    pub fn cancel_failure(&self, failure: &NextFailure) {
        let mut state = self.world.shared.lock();
        let failures = &mut state.disk_mut(self.id).failures;
        if let Some(index) = failures.iter().position(|next| next == failure) {
            failures.remove(index);
        }
    }

    /// Begins a restriction, or ends it with `None`.
    pub fn restrict(&self, restriction: Option<Restriction>) {
        self.world.shared.lock().disk_mut(self.id).restriction = restriction;
    }

    /// Sets whether all operations hang, also reads and name operations. They resume when it is cleared.
    pub fn set_hung(&self, is_hung: bool) {
        let mut state = self.world.shared.lock();
        state.disk_mut(self.id).is_hung = is_hung;
        let params = state.disk(self.id).params;
        state.disk_set_params(self.id, params);
    }

    /// Drops some of the writes whose fsync has failed from the page cache. They then read as the old data or
    /// as zeros. This also happens when a process exits.
    pub fn evict_failed_writes(&self) {
        let mut state = self.world.shared.lock();
        let disk = state.disk_mut(self.id);
        disk.tree.evict_failed_writes(&mut disk.crashes);
    }

    /// Flips a random bit in one of these byte ranges, both in the page cache and on the device. Returns
    /// `None` if there is no such range.
    pub fn rot(&self, ranges: &[(PathBuf, Range<u64>)]) -> Option<Rot> {
        let mut state = self.world.shared.lock();
        let disk = state.disk_mut(self.id);
        let (path, bytes) = disk.faults.pick(ranges)?.clone();
        let (offset, bit) = (disk.faults.between(bytes.start, bytes.end - 1), disk.faults.below(8) as u8);
        let inode = disk.tree.find_file(&path).ok()?;
        let file = disk.tree.file(inode);
        // Bit rot affects data on the device, so write the file back first.
        file.store_all();
        file.durable.flip(offset, bit);
        file.live.flip(offset, bit);
        let rot = Rot { path, offset, bit };
        state.record(self.id.node, RecordKind::Note(rot.to_string()));
        Some(rot)
    }

    /// Flips a bit back, as an operator does who restores the file from a copy. Does nothing if the file no
    /// longer exists.
    pub fn restore(&self, rot: &Rot) {
        let mut state = self.world.shared.lock();
        let tree = &mut state.disk_mut(self.id).tree;
        let Ok(inode) = tree.find_file(&rot.path) else { return };
        let file = tree.file(inode);
        file.durable.flip(rot.offset, rot.bit);
        file.live.flip(rot.offset, rot.bit);
        state.record(self.id.node, RecordKind::Note(format!("restored {} from a copy", rot.path.display())));
    }

    /// Replaces the disk with an empty one. Panics if a process is running.
    pub fn wipe(&self) {
        self.load(&Snapshot::default());
    }

    /// Replaces the disk with one that has these files, all durable. Panics if a process is running.
    pub fn load(&self, snapshot: &Snapshot) {
        let mut state = self.world.shared.lock();
        let machine = state.machine_mut(self.id.node);
        assert!(!machine.alive, "cannot replace the disk while {} is running", machine.name);
        let mut tree = Tree::new();
        for dir in snapshot.dirs.iter().filter(|dir| !dir.as_os_str().is_empty()) {
            tree.load_dir(dir);
        }
        for (path, image) in &snapshot.files {
            tree.load_file(path, image.clone());
        }
        tree.sync_all_names();
        machine.disks[self.id.index].tree = tree;
    }

    /// The state that is guaranteed to survive a power loss: fsynced data under fsynced names. Has no side
    /// effects.
    pub fn durable(&self) -> Snapshot {
        self.snapshot(true)
    }

    /// The state that a process would read now. Has no side effects.
    pub fn live(&self) -> Snapshot {
        self.snapshot(false)
    }

    /// Total size of the live files, in bytes.
    pub fn used_bytes(&self) -> u64 {
        let mut state = self.world.shared.lock();
        let tree = &mut state.disk_mut(self.id).tree;
        tree.collect_garbage();
        tree.used_bytes()
    }

    /// Number of open file handles.
    pub fn open_files(&self) -> usize {
        self.world.shared.lock().disk(self.id).tree.open_files()
    }

    fn snapshot(&self, durable: bool) -> Snapshot {
        let mut state = self.world.shared.lock();
        let tree = &mut state.disk_mut(self.id).tree;
        let (files, dirs) = tree.walk(durable);
        let mut image = |inode| {
            let file = tree.file(inode);
            if durable { file.durable.clone() } else { file.live.clone() }
        };
        Snapshot { files: files.into_iter().map(|(path, inode)| (path, image(inode))).collect(), dirs }
    }
}

impl Snapshot {
    /// Every file and its length, by path.
    pub fn files(&self) -> impl Iterator<Item = (&Path, u64)> {
        self.files.iter().map(|(path, image)| (path.as_path(), image.len()))
    }

    /// Replaces all files. The directories stay, and must contain the new files.
    pub fn set_files(&mut self, files: impl IntoIterator<Item = (String, Bytes)>) {
        let file = |(path, bytes): (String, Bytes)| {
            let mut image = Image::default();
            image.write(0, &bytes);
            (PathBuf::from(path), image)
        };
        self.files = files.into_iter().map(file).collect();
    }

    /// Every directory, by path; the root is the empty path.
    pub fn dirs(&self) -> impl Iterator<Item = &Path> {
        self.dirs.iter().map(PathBuf::as_path)
    }

    /// A file's bytes; `None` when there is no such file.
    pub fn read(&self, path: &Path) -> Option<Bytes> {
        self.files.get(path).map(|image| image.read(0, image.len()))
    }

    /// A part of a file's bytes, shorter where the file ends; `None` when there is no such file.
    pub fn read_at(&self, path: &Path, offset: u64, len: u64) -> Option<Bytes> {
        self.files.get(path).map(|image| image.read(offset, len))
    }
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.files()).finish()
    }
}

impl fmt::Display for Rot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "flipped bit {} of byte {} of {}", self.bit, self.offset, self.path.display())
    }
}
