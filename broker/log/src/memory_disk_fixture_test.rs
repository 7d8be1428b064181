//! An in-memory disk for tests. A crash may lose everything that the crash contract does not guarantee.
//!
//! `power_loss` uses a seed to choose which unsynced writes, lengths and directory entries survive, and tears
//! writes at sector boundaries. To simulate a kill, drop the log and keep the disk. `stop_after` blocks every
//! operation from the n-th on, so a test can crash at any point. After a failed fsync, a file still returns
//! the lost data.
#![allow(clippy::disallowed_types, reason = "the state that all handles of a disk share")]

pub(crate) use crate::test_executor::{finish, run};
use bytes::{Bytes, BytesMut};
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;

const SECTOR: usize = 512;

/// A deterministic random number generator for faults.
pub(crate) struct FaultRng(pub(crate) u64);

impl FaultRng {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)) % bound.max(1)
    }
}

#[derive(Clone)]
enum Change {
    Write(usize, Bytes),
    SetLen(usize),
}

#[derive(Clone, Default)]
struct Inode {
    visible: Vec<u8>,
    durable: Vec<u8>,
    /// Changes since the last fsync, whether it succeeded or failed.
    dirty: Vec<Change>,
    modified_ms: i64,
    unreadable: std::ops::Range<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Node {
    Dir,
    File(u64),
}

type Names = BTreeMap<PathBuf, Node>;

#[derive(Default)]
struct State {
    inodes: BTreeMap<u64, Inode>,
    next_inode: u64,
    visible: Names,
    durable: Names,
    /// Directory entry changes since the last `sync_dir` of their parent. Each is atomic.
    dirty_names: Vec<Vec<(PathBuf, Option<Node>)>>,
    locked: BTreeSet<PathBuf>,
    /// Number of operations before all operations block.
    stop_after: Option<u64>,
    /// Bytes that may still be written.
    space: Option<u64>,
    /// Number of files that may still be created.
    names: Option<u64>,
    fail_syncs: u64,
    fail_writes: u64,
    fail_removals: u64,
    fail_renames: u64,
    operations: u64,
    sync_calls: u64,
    bytes_read: u64,
    /// The modification time for files that are written.
    now_ms: i64,
}

#[derive(Clone, Default)]
pub(crate) struct MemoryDisk {
    state: Arc<Mutex<State>>,
}

#[derive(Clone)]
pub(crate) struct MemoryFile {
    disk: MemoryDisk,
    inode: u64,
}

pub(crate) struct MemoryLock(MemoryDisk, PathBuf);

impl Drop for MemoryLock {
    fn drop(&mut self) {
        self.0.state().locked.remove(&self.1);
    }
}

fn error(kind: DiskErrorKind, op: &'static str, path: &Path) -> DiskError {
    DiskError { kind, op, path: path.to_owned(), detail: format!("{kind:?}") }
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

fn apply(data: &mut Vec<u8>, change: &Change) {
    match change {
        Change::Write(at, bytes) => {
            if data.len() < at + bytes.len() {
                data.resize(at + bytes.len(), 0);
            }
            data[*at..at + bytes.len()].copy_from_slice(bytes);
        }
        Change::SetLen(len) => data.resize(*len, 0),
    }
}

/// Applies one unsynced change as a power loss would: fully, partly or not at all.
fn apply_on_power_loss(data: &mut Vec<u8>, change: &Change, rng: &mut FaultRng) {
    match (change, rng.below(5)) {
        (_, 0) => {}
        (Change::Write(at, bytes), 1) => {
            // The new length survives without the data.
            if data.len() < at + bytes.len() {
                data.resize(at + bytes.len(), 0);
            }
        }
        (Change::Write(at, bytes), 2) => {
            let mut within = 0;
            while within < bytes.len() {
                let sector_end = ((at + within) / SECTOR + 1) * SECTOR - at;
                let end = sector_end.min(bytes.len());
                if rng.below(2) == 0 {
                    apply(data, &Change::Write(at + within, bytes.slice(within..end)));
                }
                within = end;
            }
        }
        (change, _) => apply(data, change),
    }
}

impl State {
    fn set_names(&mut self, change: Vec<(PathBuf, Option<Node>)>) {
        apply_names(&mut self.visible, &change);
        self.dirty_names.push(change);
    }

    fn file(&self, path: &Path) -> Option<u64> {
        match self.visible.get(path) {
            Some(Node::File(inode)) => Some(*inode),
            _ => None,
        }
    }

    fn has_dir(&self, path: &Path) -> bool {
        path == Path::new("") || self.visible.get(path) == Some(&Node::Dir)
    }

    fn sync(&mut self, inode: u64) -> bool {
        let fails = self.fail_syncs > 0;
        self.fail_syncs = self.fail_syncs.saturating_sub(1);
        let inode = self.inodes.get_mut(&inode).expect("an inode");
        let dirty = std::mem::take(&mut inode.dirty);
        // A failed fsync clears the dirty data. It stays readable, and becomes durable only if it is written
        // again. A truncation is metadata, which the next fsync stores.
        if fails {
            inode.dirty.extend(dirty.into_iter().filter(|change| matches!(change, Change::SetLen(_))));
        } else {
            dirty.iter().for_each(|change| apply(&mut inode.durable, change));
        }
        !fails
    }

    fn write(&mut self, inode: u64, at: u64, bytes: Bytes) -> Result<(), DiskErrorKind> {
        if self.fail_writes > 0 {
            self.fail_writes -= 1;
            return Err(DiskErrorKind::Io);
        }
        let overwritten = self.inodes[&inode].visible.len().saturating_sub(at as usize).min(bytes.len());
        let writable = self.space.map_or(bytes.len(), |space| bytes.len().min(overwritten + space as usize));
        if let Some(space) = &mut self.space {
            *space -= (writable - overwritten) as u64;
        }
        let full = writable < bytes.len();
        let change = Change::Write(at as usize, bytes.slice(..writable));
        self.change(inode, change);
        if full { Err(DiskErrorKind::NoSpace) } else { Ok(()) }
    }

    fn change(&mut self, inode: u64, change: Change) {
        let now_ms = self.now_ms;
        let inode = self.inodes.get_mut(&inode).expect("an inode");
        apply(&mut inode.visible, &change);
        inode.modified_ms = now_ms;
        inode.dirty.push(change);
    }
}

fn apply_names(names: &mut Names, change: &[(PathBuf, Option<Node>)]) {
    for (path, node) in change {
        match node {
            Some(node) => drop(names.insert(path.clone(), *node)),
            None => drop(names.remove(path)),
        }
    }
}

impl MemoryDisk {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("the mutex is not poisoned")
    }

    /// Counts an operation, and blocks once the `stop_after` limit is reached.
    async fn step(&self) {
        let stopped = {
            let mut state = self.state();
            state.operations += 1;
            match &mut state.stop_after {
                Some(0) => true,
                Some(left) => {
                    *left -= 1;
                    false
                }
                None => false,
            }
        };
        if stopped {
            std::future::poll_fn(|_| match self.state().stop_after {
                Some(0) => Poll::Pending,
                _ => Poll::Ready(()),
            })
            .await;
        }
    }

    /// Simulates a power loss. The seed selects which unsynced changes survive: none for seed 0, all for seed
    /// 1.
    pub(crate) fn power_loss(&self, seed: u64) {
        let mut state = self.state();
        let state = &mut *state;
        let mut rng = FaultRng(seed);
        for inode in state.inodes.values_mut() {
            let dirty = std::mem::take(&mut inode.dirty);
            for change in &dirty {
                match seed {
                    0 => {}
                    1 => apply(&mut inode.durable, change),
                    _ => apply_on_power_loss(&mut inode.durable, change, &mut rng),
                }
            }
            inode.visible = inode.durable.clone();
        }
        for change in std::mem::take(&mut state.dirty_names) {
            if seed == 1 || (seed > 1 && rng.below(2) == 0) {
                apply_names(&mut state.durable, &change);
            }
        }
        let names = state.durable.clone();
        let rooted = |path: &Path| {
            let above = parent(path);
            above == Path::new("") || names.get(above) == Some(&Node::Dir)
        };
        state.durable.retain(|path, _| rooted(path));
        state.visible = state.durable.clone();
        state.stop_after = None;
        state.space = None;
        state.names = None;
        state.fail_syncs = 0;
        state.fail_writes = 0;
        state.fail_removals = 0;
        state.fail_renames = 0;
    }

    /// Blocks every operation after the next `operations`. `None` removes the limit, and blocked operations
    /// resume when polled.
    pub(crate) fn stop_after(&self, operations: Option<u64>) {
        self.state().stop_after = operations;
    }

    /// Limits the bytes by which files may grow. `None` removes the limit. At zero, file creation fails too.
    pub(crate) fn set_space(&self, bytes: Option<u64>) {
        self.state().space = bytes;
    }

    /// Limits the number of files that may be created. `None` removes the limit.
    pub(crate) fn set_files_left(&self, left: Option<u64>) {
        self.state().names = left;
    }

    /// Sets the clock for file modification times.
    pub(crate) fn set_now_ms(&self, now_ms: i64) {
        self.state().now_ms = now_ms;
    }

    /// Fails the next syncs.
    pub(crate) fn fail_syncs(&self, count: u64) {
        self.state().fail_syncs = count;
    }

    /// Fails the next writes with an I/O error.
    pub(crate) fn fail_writes(&self, count: u64) {
        self.state().fail_writes = count;
    }

    /// Fails the next removals of files.
    pub(crate) fn fail_removals(&self, count: u64) {
        self.state().fail_removals = count;
    }

    /// Fails the next renames for lack of space.
    pub(crate) fn fail_renames(&self, count: u64) {
        self.state().fail_renames = count;
    }

    /// The number of `sync` and `sync_many` calls so far.
    pub(crate) fn sync_calls(&self) -> u64 {
        self.state().sync_calls
    }

    /// Bytes read so far.
    pub(crate) fn bytes_read(&self) -> u64 {
        self.state().bytes_read
    }

    /// The readable content of a file.
    pub(crate) fn content(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        let state = self.state();
        state.file(path.as_ref()).map(|inode| state.inodes[&inode].visible.clone())
    }

    /// Durably creates or replaces a file.
    pub(crate) fn put(&self, path: impl AsRef<Path>, content: &[u8]) {
        let mut state = self.state();
        let inode = state.next_inode;
        state.next_inode += 1;
        let data = content.to_vec();
        state.inodes.insert(inode, Inode { visible: data.clone(), durable: data, ..Inode::default() });
        for names in [parent(path.as_ref()), path.as_ref()] {
            let node = if names == path.as_ref() { Node::File(inode) } else { Node::Dir };
            if names != Path::new("") {
                state.visible.insert(names.to_owned(), node);
                state.durable.insert(names.to_owned(), node);
            }
        }
    }

    /// Durably removes a file.
    pub(crate) fn delete(&self, path: impl AsRef<Path>) {
        let mut state = self.state();
        state.visible.remove(path.as_ref());
        state.durable.remove(path.as_ref());
        state.dirty_names.retain(|change| change.iter().all(|(changed, _)| changed != path.as_ref()));
    }

    /// Makes every read of a file fail, until another file replaces it.
    pub(crate) fn make_unreadable(&self, path: impl AsRef<Path>) {
        self.make_range_unreadable(path, 0..u64::MAX);
    }

    pub(crate) fn make_range_unreadable(&self, path: impl AsRef<Path>, range: std::ops::Range<u64>) {
        let mut state = self.state();
        let inode = state.file(path.as_ref()).expect("a file");
        state.inodes.get_mut(&inode).expect("an inode").unreadable = range;
    }

    /// All existing paths.
    pub(crate) fn paths(&self) -> Vec<String> {
        self.state().visible.keys().map(|path| path.display().to_string()).collect()
    }
}

impl Disk for MemoryDisk {
    type File = MemoryFile;
    type Lock = MemoryLock;

    async fn open(&self, path: &Path, mode: OpenMode) -> Result<MemoryFile, DiskError> {
        self.step().await;
        let mut state = self.state();
        if !state.has_dir(parent(path)) {
            return Err(error(DiskErrorKind::NotFound, "open", path));
        }
        let found = state.file(path);
        let inode = match (mode, found) {
            (OpenMode::Read | OpenMode::Write, None) => {
                return Err(error(DiskErrorKind::NotFound, "open", path));
            }
            (OpenMode::CreateNew, Some(_)) => return Err(error(DiskErrorKind::AlreadyExists, "open", path)),
            (OpenMode::Truncate, Some(inode)) => {
                state.change(inode, Change::SetLen(0));
                inode
            }
            (_, Some(inode)) => inode,
            (_, None) if state.space == Some(0) || state.names == Some(0) => {
                return Err(error(DiskErrorKind::NoSpace, "open", path));
            }
            (_, None) => {
                let inode = state.next_inode;
                state.next_inode += 1;
                state.names = state.names.map(|left| left - 1);
                state.inodes.insert(inode, Inode::default());
                state.set_names(vec![(path.to_owned(), Some(Node::File(inode)))]);
                inode
            }
        };
        Ok(MemoryFile { disk: self.clone(), inode })
    }

    async fn lock(&self, path: &Path) -> Result<MemoryLock, DiskError> {
        self.step().await;
        if !self.state().locked.insert(path.to_owned()) {
            return Err(error(DiskErrorKind::Locked, "lock", path));
        }
        Ok(MemoryLock(self.clone(), path.to_owned()))
    }

    async fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.step().await;
        let mut state = self.state();
        if state.visible.contains_key(path) {
            return Err(error(DiskErrorKind::AlreadyExists, "create_dir", path));
        }
        state.set_names(vec![(path.to_owned(), Some(Node::Dir))]);
        Ok(())
    }

    async fn list(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        self.step().await;
        let state = self.state();
        if !state.has_dir(path) {
            return Err(error(DiskErrorKind::NotFound, "list", path));
        }
        let within = state.visible.iter().filter(|(name, _)| parent(name) == path);
        Ok(within
            .map(|(name, node)| Entry {
                name: name.file_name().expect("a name").to_string_lossy().into_owned(),
                kind: match node {
                    Node::Dir => EntryKind::Dir,
                    Node::File(inode) => EntryKind::File { len: state.inodes[inode].visible.len() as u64 },
                },
            })
            .collect())
    }

    async fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.step().await;
        let mut state = self.state();
        let Some(node) = state.visible.get(from).copied() else {
            return Err(error(DiskErrorKind::NotFound, "rename", from));
        };
        if state.fail_renames > 0 {
            state.fail_renames -= 1;
            return Err(error(DiskErrorKind::NoSpace, "rename", from));
        }
        state.set_names(vec![(from.to_owned(), None), (to.to_owned(), Some(node))]);
        Ok(())
    }

    async fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.step().await;
        let mut state = self.state();
        if state.file(path).is_none() {
            return Err(error(DiskErrorKind::NotFound, "remove_file", path));
        }
        if state.fail_removals > 0 {
            state.fail_removals -= 1;
            return Err(error(DiskErrorKind::Io, "remove_file", path));
        }
        state.set_names(vec![(path.to_owned(), None)]);
        Ok(())
    }

    async fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.step().await;
        self.state().set_names(vec![(path.to_owned(), None)]);
        Ok(())
    }

    async fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.step().await;
        let mut state = self.state();
        let state = &mut *state;
        let (synced, rest): (Vec<_>, Vec<_>) = std::mem::take(&mut state.dirty_names)
            .into_iter()
            .partition(|change| parent(&change[0].0) == path);
        synced.iter().for_each(|change| apply_names(&mut state.durable, change));
        state.dirty_names = rest;
        Ok(())
    }

    async fn sync_many(&self, files: Vec<MemoryFile>) -> Result<(), DiskError> {
        self.step().await;
        let mut state = self.state();
        state.sync_calls += 1;
        let failed = files.iter().filter(|file| !state.sync(file.inode)).count();
        if failed == 0 { Ok(()) } else { Err(error(DiskErrorKind::Io, "sync_many", Path::new(""))) }
    }

    async fn sync_all(&self) -> bool {
        self.step().await;
        let mut state = self.state();
        let state = &mut *state;
        for change in std::mem::take(&mut state.dirty_names) {
            apply_names(&mut state.durable, &change);
        }
        let inodes: Vec<u64> = state.inodes.keys().copied().collect();
        inodes.into_iter().filter(|inode| !state.sync(*inode)).count() == 0
    }

    async fn free(&self) -> Result<u64, DiskError> {
        self.step().await;
        Ok(self.state().space.unwrap_or(u64::MAX))
    }
}

impl File for MemoryFile {
    async fn write_at(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        self.disk.step().await;
        let whole: BytesMut = parts.iter().flat_map(|part| part.iter()).collect();
        let outcome = self.disk.state().write(self.inode, offset, whole.freeze());
        outcome.map_err(|kind| error(kind, "write", Path::new("")))
    }

    async fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        self.disk.step().await;
        let mut state = self.disk.state();
        let Inode { visible: data, unreadable, .. } = &state.inodes[&self.inode];
        if offset < unreadable.end && unreadable.start < offset + len.max(1) as u64 {
            return Err(error(DiskErrorKind::Unreadable, "read", Path::new("")));
        }
        let from = data.len().min(offset as usize);
        let bytes = Bytes::copy_from_slice(&data[from..data.len().min(from + len)]);
        state.bytes_read += bytes.len() as u64;
        Ok(bytes)
    }

    async fn cached_range(&self, offset: u64, len: usize) -> Option<runtime::FileRange> {
        let bytes = self.read_at(offset, len).await.ok()?;
        Some(runtime::FileRange::new(std::sync::Arc::new(bytes), 0, len))
    }

    async fn len(&self) -> Result<u64, DiskError> {
        self.disk.step().await;
        Ok(self.disk.state().inodes[&self.inode].visible.len() as u64)
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        self.disk.step().await;
        Ok(self.disk.state().inodes[&self.inode].modified_ms)
    }

    async fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.disk.step().await;
        self.disk.state().change(self.inode, Change::SetLen(len as usize));
        Ok(())
    }

    async fn sync(&self) -> Result<(), DiskError> {
        self.disk.step().await;
        let mut state = self.disk.state();
        state.sync_calls += 1;
        match state.sync(self.inode) {
            true => Ok(()),
            false => Err(error(DiskErrorKind::Io, "sync", Path::new(""))),
        }
    }
}
