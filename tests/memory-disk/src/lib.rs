//! An in-memory disk for tests. A crash may lose everything that the crash contract does not guarantee.
//!
//! `power_loss` uses a seed to choose which unsynced writes, lengths and directory entries survive, and tears
//! writes at sector boundaries. To simulate a kill, drop the log and call `kill`. `stop_after` blocks every
//! operation from the n-th on, so a test can crash at any point. After a failed fsync, a file still returns
//! the lost data.
#![allow(clippy::disallowed_types, reason = "the state that all handles of a disk share")]

mod executor;
mod memory_runtime;
mod operations;

use bytes::Bytes;
pub use executor::{finish, run};
pub use memory_runtime::MemoryRuntime;
use runtime::{DiskError, DiskErrorKind, FsyncResults, FsyncTarget};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;

const SECTOR: usize = 512;

/// A deterministic random number generator for faults.
struct FaultRng(u64);

impl FaultRng {
    fn below(&mut self, bound: u64) -> u64 {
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
    /// Each open file has a clone.
    handles: Arc<()>,
    fails_next: bool,
    lacks_sync_all: bool,
    fsync_results: FsyncResults,
    failed_syncs: u64,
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

/// A disk. Its clones share the files.
#[derive(Clone, Default)]
pub struct MemoryDisk {
    state: Arc<Mutex<State>>,
}

/// An open file.
#[derive(Clone)]
pub struct MemoryFile {
    disk: MemoryDisk,
    inode: u64,
    _handle: Arc<()>,
}

/// A lock, which is released on drop.
pub struct MemoryLock(MemoryDisk, PathBuf);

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

    fn sync_file(&mut self, inode: u64) -> Result<(), DiskError> {
        let result =
            self.sync(inode).then_some(()).ok_or_else(|| error(DiskErrorKind::Io, "sync", Path::new("")));
        finish(self.fsync_results.begin(FsyncTarget::File { device: 0, inode }).end(result))
    }

    fn sync(&mut self, inode: u64) -> bool {
        let fails = std::mem::take(&mut self.fails_next) || self.fail_syncs > 0;
        self.failed_syncs += u64::from(fails);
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
        if full { Err(DiskErrorKind::Full) } else { Ok(()) }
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
        std::future::poll_fn(|_| {
            let mut state = self.state();
            if state.stop_after == Some(0) {
                return Poll::Pending;
            }
            state.stop_after = state.stop_after.map(|left| left - 1);
            state.operations += 1;
            Poll::Ready(())
        })
        .await;
    }

    async fn fallible_step(&self, op: &'static str, path: &Path) -> Result<(), DiskError> {
        self.step().await;
        let fails = std::mem::take(&mut self.state().fails_next);
        if fails { Err(error(DiskErrorKind::Io, op, path)) } else { Ok(()) }
    }

    /// Simulates the end of a process. The next one does not know which fsyncs have failed.
    pub fn kill(&self) {
        self.state().fsync_results = FsyncResults::default();
    }

    /// Simulates a power loss. The seed selects which unsynced changes survive: none for seed 0, all for seed
    /// 1.
    pub fn power_loss(&self, seed: u64) {
        self.kill();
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
            inode.visible.clone_from(&inode.durable);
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
    pub fn stop_after(&self, operations: Option<u64>) {
        self.state().stop_after = operations;
    }

    /// Limits the bytes by which files may grow. `None` removes the limit. At zero, file creation fails too.
    pub fn set_space(&self, bytes: Option<u64>) {
        self.state().space = bytes;
    }

    /// Limits the number of files that may be created. `None` removes the limit.
    pub fn set_files_left(&self, left: Option<u64>) {
        self.state().names = left;
    }

    /// Sets the clock for file modification times.
    pub fn set_now_ms(&self, now_ms: i64) {
        self.state().now_ms = now_ms;
    }

    /// Sets whether `sync_all` is supported, which is the default.
    pub fn set_sync_all(&self, is_supported: bool) {
        self.state().lacks_sync_all = !is_supported;
    }

    /// Sets whether the next operation fails with an I/O error.
    pub fn fail_next(&self, fails: bool) {
        self.state().fails_next = fails;
    }

    /// The number of handles of open files.
    pub fn open_files(&self) -> usize {
        Arc::strong_count(&self.state().handles) - 1
    }

    /// The number of operations so far.
    pub fn operations(&self) -> u64 {
        self.state().operations
    }

    /// The number of files whose fsync has failed so far.
    pub fn failed_syncs(&self) -> u64 {
        self.state().failed_syncs
    }

    /// Inverts the `bits` of one byte of a file. Open handles see the change.
    pub fn flip(&self, path: impl AsRef<Path>, position: usize, bits: u8) {
        let mut state = self.state();
        let inode = state.file(path.as_ref()).expect("a file");
        let Inode { visible, durable, .. } = state.inodes.get_mut(&inode).expect("an inode");
        [visible, durable].into_iter().filter_map(|data| data.get_mut(position)).for_each(|it| *it ^= bits);
    }

    /// Fails the next syncs.
    pub fn fail_syncs(&self, count: u64) {
        self.state().fail_syncs = count;
    }

    /// Fails the next writes with an I/O error.
    pub fn fail_writes(&self, count: u64) {
        self.state().fail_writes = count;
    }

    /// Fails the next removals of files.
    pub fn fail_removals(&self, count: u64) {
        self.state().fail_removals = count;
    }

    /// Fails the next renames for lack of space.
    pub fn fail_renames(&self, count: u64) {
        self.state().fail_renames = count;
    }

    /// The number of `sync` and `sync_many` calls so far.
    pub fn sync_calls(&self) -> u64 {
        self.state().sync_calls
    }

    /// Bytes read so far.
    pub fn bytes_read(&self) -> u64 {
        self.state().bytes_read
    }

    /// The readable content of a file.
    pub fn content(&self, path: impl AsRef<Path>) -> Option<Vec<u8>> {
        let state = self.state();
        state.file(path.as_ref()).map(|inode| state.inodes[&inode].visible.clone())
    }

    /// Durably creates or replaces a file.
    pub fn put(&self, path: impl AsRef<Path>, content: &[u8]) {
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
    pub fn delete(&self, path: impl AsRef<Path>) {
        let mut state = self.state();
        state.visible.remove(path.as_ref());
        state.durable.remove(path.as_ref());
        state.dirty_names.retain(|change| change.iter().all(|(changed, _)| changed != path.as_ref()));
    }

    /// Makes every read of a file fail, until another file replaces it.
    pub fn make_unreadable(&self, path: impl AsRef<Path>) {
        self.make_range_unreadable(path, 0..u64::MAX);
    }

    /// Makes the reads of these bytes fail.
    pub fn make_range_unreadable(&self, path: impl AsRef<Path>, range: std::ops::Range<u64>) {
        let mut state = self.state();
        let inode = state.file(path.as_ref()).expect("a file");
        state.inodes.get_mut(&inode).expect("an inode").unreadable = range;
    }

    /// All existing paths.
    pub fn paths(&self) -> Vec<String> {
        self.state().visible.keys().map(|path| path.display().to_string()).collect()
    }
}
