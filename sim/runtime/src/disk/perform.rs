//! Executes disk operations and injects their faults.

use super::directory::Inode;
use super::params::DiskOp;
use super::state::{DiskId, Outcome};
use super::tree::{NameError, Tree};
use crate::random::Stream;
use crate::runtime::State;
use ::runtime::{DiskError, DiskErrorKind, Entry, OpenMode};
use bytes::Bytes;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Share of failed fsyncs that report a full disk, in parts per million.
const FULL_AT_SYNC_PPM: u32 = 200_000;

/// Share of writebacks whose data leaves the device's volatile cache without an fsync, in parts per million.
/// A power loss may keep or lose any part of the others.
const WRITEBACK_DURABLE_PPM: u32 = 300_000;

pub(super) const INJECTED: &str = "injected input/output error";

/// A reference that keeps an open file alive even if it is unlinked.
#[derive(Clone)]
pub(super) struct FileRef {
    pub(super) inode: Inode,
    pub(super) path: Arc<Path>,
    _open: Arc<()>,
}

/// A request to the disk.
#[derive(Clone)]
pub(super) enum DiskRequest {
    Read {
        file: FileRef,
        offset: u64,
        len: usize,
    },
    Write {
        file: FileRef,
        offset: u64,
        parts: Vec<Bytes>,
        max_bytes: u64,
    },
    SetLen {
        file: FileRef,
        len: u64,
    },
    /// Starts the writeback of the data below `end`.
    Writeback {
        file: FileRef,
        end: u64,
    },
    Len {
        file: FileRef,
    },
    Modified {
        file: FileRef,
    },
    Free,
    /// `below`: for each file, the bound on the changes that the fsync covers. Set by `begin`.
    Sync {
        files: Vec<FileRef>,
        below: Vec<u64>,
    },
    SyncDir {
        path: PathBuf,
        below: Option<(Inode, u64)>,
    },
    /// `below`: as in `Sync`, for every file and directory.
    SyncAll {
        below: Vec<(Inode, u64)>,
    },
    Open {
        path: PathBuf,
        mode: OpenMode,
    },
    Lock {
        path: PathBuf,
    },
    CreateDir {
        path: PathBuf,
    },
    List {
        path: PathBuf,
    },
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
    RemoveFile {
        path: PathBuf,
    },
    RemoveDir {
        path: PathBuf,
    },
}

/// The result of a successful request.
pub(super) enum DiskResponse {
    Nothing,
    Data(Bytes),
    Len(u64),
    Modified(i64),
    Free(u64),
    /// Whether everything was synced.
    All(bool),
    File(FileRef),
    Lock {
        inode: Inode,
        number: u64,
    },
    Entries(Vec<Entry>),
}

impl DiskRequest {
    pub(super) fn op(&self) -> DiskOp {
        match self {
            DiskRequest::Read { .. } => DiskOp::Read,
            DiskRequest::Write { .. } | DiskRequest::SetLen { .. } | DiskRequest::Writeback { .. } => {
                DiskOp::Write
            }
            DiskRequest::Sync { .. } | DiskRequest::SyncDir { .. } | DiskRequest::SyncAll { .. } => {
                DiskOp::Sync
            }
            _ => DiskOp::Name,
        }
    }

    pub(super) fn files(&self) -> usize {
        if let DiskRequest::Sync { files, .. } = self { files.len() } else { 0 }
    }

    /// Starts the operation. An fsync covers the changes made before this call.
    pub(super) fn begin(&mut self, tree: &mut Tree) {
        match self {
            DiskRequest::Sync { files, below } => {
                *below = files.iter().map(|file| tree.file(file.inode).next_change()).collect();
            }
            DiskRequest::SyncDir { path, below } => {
                *below = tree.find_dir(path).ok().map(|inode| (inode, tree.dir(inode).next_change()));
            }
            DiskRequest::SyncAll { below } => *below = tree.next_changes(),
            _ => {}
        }
    }

    /// The part of the operation that takes effect if its process dies during it. A write may stop at any
    /// byte.
    pub(super) fn interrupted(mut self, rng: &mut Stream) -> DiskRequest {
        if let DiskRequest::Write { max_bytes, .. } = &mut self
            && rng.chance(500_000)
        {
            *max_bytes = rng.between(0, *max_bytes);
        }
        self
    }

    /// Whether the operation creates a new file or directory.
    pub(super) fn creates_name(&self, tree: &Tree) -> bool {
        match self {
            DiskRequest::Open { path, mode: OpenMode::CreateNew | OpenMode::Truncate }
            | DiskRequest::Lock { path }
            | DiskRequest::CreateDir { path } => tree.find(path).is_err(),
            _ => false,
        }
    }

    fn name(&self) -> &'static str {
        match self {
            DiskRequest::Read { .. } => "read",
            DiskRequest::Write { .. } => "write",
            DiskRequest::SetLen { .. } => "set_len",
            DiskRequest::Writeback { .. } => "writeback",
            DiskRequest::Len { .. } => "len",
            DiskRequest::Modified { .. } => "stat",
            DiskRequest::Free => "free",
            DiskRequest::Sync { .. } => "sync",
            DiskRequest::SyncDir { .. } => "sync_dir",
            DiskRequest::SyncAll { .. } => "sync_all",
            DiskRequest::Open { .. } => "open",
            DiskRequest::Lock { .. } => "lock",
            DiskRequest::CreateDir { .. } => "create_dir",
            DiskRequest::List { .. } => "list",
            DiskRequest::Rename { .. } => "rename",
            DiskRequest::RemoveFile { .. } => "remove_file",
            DiskRequest::RemoveDir { .. } => "remove_dir",
        }
    }

    fn paths(&self) -> Vec<&Path> {
        match self {
            DiskRequest::Read { file, .. }
            | DiskRequest::Write { file, .. }
            | DiskRequest::Writeback { file, .. } => vec![&file.path],
            DiskRequest::SetLen { file, .. } | DiskRequest::Len { file } | DiskRequest::Modified { file } => {
                vec![&file.path]
            }
            DiskRequest::Sync { files, .. } => files.iter().map(|file| &*file.path).collect(),
            DiskRequest::SyncDir { path, .. }
            | DiskRequest::Open { path, .. }
            | DiskRequest::Lock { path } => vec![path],
            DiskRequest::CreateDir { path } | DiskRequest::List { path } => vec![path],
            DiskRequest::RemoveFile { path } | DiskRequest::RemoveDir { path } => vec![path],
            DiskRequest::Rename { from, to } => vec![from, to],
            DiskRequest::Free | DiskRequest::SyncAll { .. } => Vec::new(),
        }
    }

    fn error(&self, kind: DiskErrorKind, detail: &str) -> DiskError {
        let path = self.paths().first().map(|path| path.to_path_buf()).unwrap_or_default();
        DiskError { kind, op: self.name(), path, detail: detail.to_owned() }
    }
}

impl State {
    /// Executes an operation immediately.
    pub(super) fn disk_perform(&mut self, id: DiskId, request: DiskRequest) -> Outcome {
        let now = self.queue.now();
        self.hasher.mix(now);
        self.hasher.mix((id.index as u64) << 32 ^ u64::from(id.node.0) << 8 ^ request.op() as u64);
        let disk = self.disk(id);
        if let Some((kind, detail)) = disk.restriction.and_then(|one| one.rejects(&request, &disk.tree)) {
            return Err(request.error(kind, detail));
        }
        let fails = self.disk_fails(id, &request);
        let wall_ms = self.machine(id.node).clock.wall_ms(now);
        let disk = self.disk_mut(id);
        let outcome = match &request {
            DiskRequest::Read { .. } | DiskRequest::Len { .. } | DiskRequest::Modified { .. } if fails => {
                Err(request.error(DiskErrorKind::Unreadable, INJECTED))
            }
            DiskRequest::Read { file, offset, len } => {
                Ok(DiskResponse::Data(disk.tree.file(file.inode).live.read(*offset, *len as u64)))
            }
            DiskRequest::Len { file } => Ok(DiskResponse::Len(disk.tree.file(file.inode).live.len())),
            DiskRequest::Modified { file } => {
                Ok(DiskResponse::Modified(disk.tree.file(file.inode).modified_ms))
            }
            DiskRequest::Free => Ok(DiskResponse::Free(disk.free().unwrap_or(u64::MAX))),
            DiskRequest::Write { file, offset, parts, max_bytes } => {
                let mut max_bytes = *max_bytes;
                let mut result = Ok(DiskResponse::Nothing);
                if fails {
                    max_bytes = disk.faults.between(0, max_bytes);
                    result = Err(request.error(DiskErrorKind::Io, INJECTED));
                }
                if let Some(available) = disk.writable_bytes(file.inode, *offset)
                    && available < max_bytes
                {
                    max_bytes = disk.faults.between(0, available);
                    result = Err(request.error(DiskErrorKind::Full, "no space left on device"));
                }
                let dirty_bytes = disk.params.dirty_bytes;
                let file =
                    disk.tree.resize(file.inode, |it| it.write(*offset, parts, max_bytes, dirty_bytes));
                file.modified_ms = wall_ms;
                result
            }
            DiskRequest::Writeback { file, end } => {
                let file = disk.tree.file(file.inode);
                if fails {
                    file.writeback_failed();
                } else if !disk.params.lies && disk.faults.chance(WRITEBACK_DURABLE_PPM) {
                    file.written_back(*end);
                }
                Ok(DiskResponse::Nothing)
            }
            DiskRequest::SetLen { .. } if fails => Err(request.error(DiskErrorKind::Io, INJECTED)),
            DiskRequest::SetLen { file, len } => {
                disk.tree.resize(file.inode, |file| file.set_len(*len)).modified_ms = wall_ms;
                Ok(DiskResponse::Nothing)
            }
            _ if request.op() == DiskOp::Sync => self.disk_fsync(id, &request, fails),
            _ if fails => Err(request.error(DiskErrorKind::Io, INJECTED)),
            _ => self.disk_names(id, &request).map_err(|(kind, detail)| request.error(kind, detail)),
        };
        outcome.inspect(|_| self.disk_observe(id, &request))
    }

    /// Executes an fsync of files, of a directory or of the whole disk.
    fn disk_fsync(&mut self, id: DiskId, request: &DiskRequest, fails: bool) -> Outcome {
        let disk = self.disk_mut(id);
        disk.tree.broke_fsync |= disk.params.lies;
        match request {
            DiskRequest::Sync { files, .. } if fails => {
                for file in files {
                    disk.tree.file(file.inode).sync_failed();
                }
                // With delayed allocation, a full disk is first reported at fsync. The writes are lost as
                // with any failed fsync.
                if disk.faults.chance(FULL_AT_SYNC_PPM) {
                    return Err(request.error(DiskErrorKind::Full, "no space left on device"));
                }
                Err(request.error(DiskErrorKind::Io, INJECTED))
            }
            DiskRequest::SyncAll { .. } if fails => {
                disk.tree.all_failed();
                Ok(DiskResponse::All(false))
            }
            DiskRequest::SyncAll { below } => {
                // Some platforms do not support this, and on others there is too much to write.
                let supported = disk.sync_all_rng.chance(500_000);
                if supported && !disk.params.lies {
                    disk.tree.all_synced(below);
                }
                Ok(DiskResponse::All(supported))
            }
            DiskRequest::Sync { .. } | DiskRequest::SyncDir { .. } if !fails && disk.params.lies => {
                Ok(DiskResponse::Nothing)
            }
            DiskRequest::Sync { files, below } => {
                for (file, below) in files.iter().zip(below) {
                    disk.tree.file(file.inode).synced(*below);
                }
                Ok(DiskResponse::Nothing)
            }
            _ if fails => Err(request.error(DiskErrorKind::Io, INJECTED)),
            _ => self.disk_names(id, request).map_err(|(kind, detail)| request.error(kind, detail)),
        }
    }

    fn disk_names(&mut self, id: DiskId, request: &DiskRequest) -> Result<DiskResponse, NameError> {
        let wall_ms = self.machine(id.node).clock.wall_ms(self.queue.now());
        let disk = self.disk_mut(id);
        if request.creates_name(&disk.tree) && disk.is_out_of_names() {
            return Err((DiskErrorKind::Full, "no space left on device"));
        }
        let (tight, tree) = (disk.may_lack_space(), &mut disk.tree);
        match request {
            DiskRequest::Open { path, mode } => {
                let inode = match mode {
                    OpenMode::Read | OpenMode::Write => tree.find_file(path)?,
                    OpenMode::CreateNew => tree.create_file(path)?,
                    OpenMode::Truncate => match tree.find_file(path) {
                        Err((DiskErrorKind::NotFound, _)) => tree.create_file(path)?,
                        found => found?,
                    },
                };
                if *mode == OpenMode::Truncate {
                    tree.resize(inode, |file| file.set_len(0));
                }
                let file = tree.file(inode);
                if matches!(mode, OpenMode::CreateNew | OpenMode::Truncate) {
                    file.modified_ms = wall_ms;
                }
                let open = file.handles.clone();
                return Ok(DiskResponse::File(FileRef { inode, path: path.as_path().into(), _open: open }));
            }
            DiskRequest::Lock { path } => {
                let inode = match tree.find_file(path) {
                    Err((DiskErrorKind::NotFound, _)) => tree.create_file(path)?,
                    found => found?,
                };
                if disk.locks.contains_key(&inode) {
                    return Err((DiskErrorKind::Locked, "another process holds the lock"));
                }
                let number = disk.next_lock;
                disk.next_lock += 1;
                disk.locks.insert(inode, number);
                return Ok(DiskResponse::Lock { inode, number });
            }
            DiskRequest::SyncDir { path, below } => {
                // The directory may have been renamed or removed since the fsync started, so use its inode.
                let (inode, below) = match below {
                    Some(covered) => *covered,
                    None => (tree.find_dir(path)?, 0),
                };
                if tree.is_dir(inode) {
                    tree.dir_synced(inode, below, tight);
                }
            }
            DiskRequest::List { path } => return Ok(DiskResponse::Entries(tree.list(path)?)),
            DiskRequest::CreateDir { path } => {
                tree.create_dir(path)?;
            }
            DiskRequest::Rename { from, to } => tree.rename(from, to)?,
            DiskRequest::RemoveFile { path } => tree.remove_file(path)?,
            DiskRequest::RemoveDir { path } => tree.remove_dir(path)?,
            _ => unreachable!("not a name operation"),
        }
        Ok(DiskResponse::Nothing)
    }

    /// Whether to inject a failure into the operation.
    fn disk_fails(&mut self, id: DiskId, request: &DiskRequest) -> bool {
        let disk = self.disk_mut(id);
        match request {
            DiskRequest::Read { file, offset, len } => {
                let (bad, end) = (&disk.tree.file(file.inode).unreadable, offset.saturating_add(*len as u64));
                if bad.as_ref().is_some_and(|bad| bad.start < end && *offset < bad.end) {
                    return true;
                }
            }
            DiskRequest::Writeback { .. } => return disk.faults.chance(disk.params.sync_error_ppm),
            DiskRequest::Sync { files, .. } => {
                let unreported =
                    files.iter().filter(|file| disk.tree.file(file.inode).take_writeback_error());
                if unreported.count() > 0 {
                    return true;
                }
            }
            _ => {}
        }
        let op = request.op();
        let wanted = disk.failures.iter().position(|next| {
            let contains = |path: &&Path| path.to_string_lossy().contains(&next.path_contains);
            next.op == op && request.paths().iter().any(contains)
        });
        if let Some(index) = wanted {
            disk.failures.remove(index);
            return true;
        }
        let ppm = match op {
            DiskOp::Read => disk.params.read_error_ppm,
            DiskOp::Write => disk.params.write_error_ppm,
            DiskOp::Sync => disk.params.sync_error_ppm,
            DiskOp::Name => 0,
        };
        disk.faults.chance(ppm)
    }
}
