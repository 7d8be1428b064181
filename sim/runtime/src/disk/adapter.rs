//! `runtime::Disk` and `runtime::File` of a simulated process.

use super::call::DiskCall;
use super::directory::Inode;
use super::perform::{DiskRequest, DiskResponse, FileRef};
use super::state::DiskId;
use crate::runtime::Process;
use ::runtime::{
    Disk, DiskError, DiskErrorKind, Entry, File, FileRange, FsyncResults, FsyncTarget, OpenMode, Pacer,
    Pacing,
};
use bytes::Bytes;
use model::Instant;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

tokio::task_local! {
    /// Set within [`Disk::in_background`].
    static IN_BACKGROUND: ();
}

/// A disk of a simulated process's machine.
#[derive(Clone)]
pub struct SimDisk {
    pub(super) process: Process,
    pub(super) id: DiskId,
    fsync_results: Arc<FsyncResults>,
    pacing: Arc<Pacing>,
}

/// An open file of a simulated process.
#[derive(Clone)]
pub struct SimFile {
    disk: SimDisk,
    file: FileRef,
    writable: bool,
}

/// A held lock. Released when dropped, or when its process dies.
pub struct SimLock {
    process: Process,
    disk: DiskId,
    inode: Inode,
    number: u64,
}

impl SimDisk {
    pub(super) fn new(process: Process, id: DiskId) -> SimDisk {
        let pacing = Pacing::new(|| IN_BACKGROUND.try_with(|()| ()).is_ok());
        SimDisk { process, id, fsync_results: Arc::default(), pacing }
    }

    fn now(&self) -> Instant {
        let state = self.process.shared.lock();
        state.machine(self.process.node).clock.now(state.queue.now())
    }

    /// Executes an fsync under the rule that the real disk follows.
    async fn fsync(&self, targets: Vec<FsyncTarget>, request: DiskRequest) -> Result<(), DiskError> {
        let _permit = self.pacing.operation().await;
        let running: Vec<_> = targets.into_iter().map(|target| self.fsync_results.begin(target)).collect();
        let result = self.execute(request).await;
        // A directory that cannot be opened gets no fsync.
        if let Err(DiskError { kind: DiskErrorKind::NotFound | DiskErrorKind::WrongKind, .. }) = result {
            return result;
        }
        for reliable in running.into_iter().map(|fsync| fsync.end(result.clone())).collect::<Vec<_>>() {
            reliable.await?;
        }
        result
    }

    async fn execute(&self, request: DiskRequest) -> Result<(), DiskError> {
        DiskCall::new(self, request).await.map(DiskResponse::nothing)
    }
}

impl Disk for SimDisk {
    type File = SimFile;
    type Lock = SimLock;

    async fn open(&self, path: &Path, mode: OpenMode) -> Result<SimFile, DiskError> {
        let request = DiskRequest::Open { path: path.to_owned(), mode };
        match DiskCall::new(self, request).await? {
            DiskResponse::File(file) => {
                let file = SimFile { disk: self.clone(), file, writable: mode != OpenMode::Read };
                if matches!(mode, OpenMode::CreateNew | OpenMode::Truncate) {
                    self.fsync_results.emptied(&file.target());
                }
                Ok(file)
            }
            _ => unreachable!("open returns a file"),
        }
    }

    async fn lock(&self, path: &Path) -> Result<SimLock, DiskError> {
        match DiskCall::new(self, DiskRequest::Lock { path: path.to_owned() }).await? {
            DiskResponse::Lock { inode, number } => {
                Ok(SimLock { process: self.process.clone(), disk: self.id, inode, number })
            }
            _ => unreachable!("lock returns a lock"),
        }
    }

    async fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.execute(DiskRequest::CreateDir { path: path.to_owned() }).await
    }

    async fn list(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        match DiskCall::new(self, DiskRequest::List { path: path.to_owned() }).await? {
            DiskResponse::Entries(entries) => Ok(entries),
            _ => unreachable!("list returns entries"),
        }
    }

    /// The kernel has the inodes of open files in memory, so this takes no time.
    async fn file_lens(&self, paths: Vec<PathBuf>) -> Vec<Result<u64, DiskError>> {
        let shared = self.process.shared.lock();
        let tree = &shared.disk(self.id).tree;
        let len = |path: PathBuf| match tree.find_file(&path).ok().and_then(|inode| tree.as_file(inode)) {
            Some(file) => Ok(file.live.len()),
            None => Err(DiskError {
                kind: DiskErrorKind::NotFound,
                op: "stat",
                path,
                detail: "no such file".into(),
            }),
        };
        paths.into_iter().map(len).collect()
    }

    async fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.execute(DiskRequest::Rename { from: from.to_owned(), to: to.to_owned() }).await
    }

    async fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        let _permit = self.pacing.operation().await;
        self.execute(DiskRequest::RemoveFile { path: path.to_owned() }).await
    }

    async fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.execute(DiskRequest::RemoveDir { path: path.to_owned() }).await
    }

    async fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        let request = DiskRequest::SyncDir { path: path.to_owned(), below: None };
        self.fsync(vec![FsyncTarget::Directory(path.to_owned())], request).await
    }

    async fn sync_many(&self, files: Vec<SimFile>) -> Result<(), DiskError> {
        let targets = files.iter().map(SimFile::target).collect();
        let files = files.into_iter().map(|file| file.file).collect();
        let began = self.now();
        self.fsync(targets, DiskRequest::Sync { files, below: Vec::new() }).await?;
        self.pacing.committed(self.now().since(began));
        Ok(())
    }

    fn in_background<F: Future + Send>(&self, work: F) -> impl Future<Output = F::Output> + Send {
        IN_BACKGROUND.scope((), work)
    }

    fn set_pacer(&self, pacer: Option<Arc<dyn Pacer>>) {
        self.pacing.set(pacer);
    }

    async fn sync_all(&self) -> bool {
        let request = DiskRequest::SyncAll { below: Vec::new() };
        matches!(DiskCall::new(self, request).await, Ok(DiskResponse::All(true)))
    }

    async fn free(&self) -> Result<u64, DiskError> {
        match DiskCall::new(self, DiskRequest::Free).await? {
            DiskResponse::Free(bytes) => Ok(bytes),
            _ => unreachable!("free returns a byte count"),
        }
    }

    async fn size(&self) -> Result<u64, DiskError> {
        Ok(self.process.shared.lock().disk(self.id).size_bytes.unwrap_or(u64::MAX))
    }

    async fn inodes(&self) -> Result<Option<(u64, u64)>, DiskError> {
        Ok(self.process.shared.lock().disk(self.id).inodes())
    }
}

impl SimFile {
    fn target(&self) -> FsyncTarget {
        FsyncTarget::File { device: 0, inode: self.file.inode }
    }

    /// The file as the next process would open it, which does not know of a failed fsync.
    #[cfg(test)]
    pub(super) fn in_next_process(self) -> SimFile {
        SimFile { disk: SimDisk::new(self.disk.process, self.disk.id), ..self }
    }

    async fn execute(&self, request: DiskRequest) -> Result<(), DiskError> {
        self.disk.execute(request).await
    }

    fn writable(&self, op: &'static str) -> Result<(), DiskError> {
        if self.writable {
            return Ok(());
        }
        let detail = "opened for reading only".to_owned();
        Err(DiskError { kind: DiskErrorKind::Io, op, path: self.file.path.to_path_buf(), detail })
    }
}

impl File for SimFile {
    async fn write_at(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        self.writable("write")?;
        let max_bytes = parts.iter().map(|part| part.len() as u64).sum();
        self.execute(DiskRequest::Write { file: self.file.clone(), offset, parts, max_bytes }).await
    }

    async fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        match DiskCall::new(&self.disk, DiskRequest::Read { file: self.file.clone(), offset, len }).await? {
            DiskResponse::Data(data) => Ok(data),
            _ => unreachable!("read returns data"),
        }
    }

    async fn read_once(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        let _permit = self.disk.pacing.transfer(len as u64).await;
        self.read_at(offset, len).await
    }

    async fn cached_range(&self, offset: u64, len: usize) -> Option<FileRange> {
        let bytes = self.read_at(offset, len).await.ok().filter(|bytes| bytes.len() == len)?;
        Some(FileRange::new(Arc::new(bytes), 0, len))
    }

    async fn len(&self) -> Result<u64, DiskError> {
        match DiskCall::new(&self.disk, DiskRequest::Len { file: self.file.clone() }).await? {
            DiskResponse::Len(len) => Ok(len),
            _ => unreachable!("len returns a length"),
        }
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        match DiskCall::new(&self.disk, DiskRequest::Modified { file: self.file.clone() }).await? {
            DiskResponse::Modified(at_ms) => Ok(at_ms),
            _ => unreachable!("modified returns a time"),
        }
    }

    async fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.writable("set_len")?;
        self.execute(DiskRequest::SetLen { file: self.file.clone(), len }).await
    }

    async fn sync(&self) -> Result<(), DiskError> {
        self.disk.sync_many(vec![self.clone()]).await
    }

    async fn start_writeback(&self, range: Range<u64>) {
        let _permit = self.disk.pacing.transfer(range.end.saturating_sub(range.start)).await;
        let started = self.execute(DiskRequest::Writeback { file: self.file.clone(), end: range.end }).await;
        started.expect("only the next fsync reports a failed writeback");
    }

    /// As with `RWF_DSYNC`, it does not wait for a write that overlaps it.
    async fn write_durably(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        let (began, bytes) = (self.disk.now(), parts.iter().map(|part| part.len() as u64).sum());
        self.write_at(offset, parts).await?;
        let sync = DiskRequest::Sync { files: vec![self.file.clone()], below: Vec::new() };
        self.execute(sync).await.map_err(::runtime::failed_sync)?;
        let range = offset..offset + bytes;
        if self.disk.process.shared.lock().disk_mut(self.disk.id).tree.file(self.file.inode).has_lost(range) {
            let (path, detail) = (self.file.path.to_path_buf(), "an overlapping fsync has failed".to_owned());
            return Err(DiskError { kind: DiskErrorKind::Io, op: "sync", path, detail });
        }
        self.disk.pacing.journal_written(bytes, self.disk.now().since(began));
        Ok(())
    }

    /// Writes only a file's first block. That meets the same faults as all of them, and takes little memory.
    async fn write_zeros(&self, range: Range<u64>) -> Result<(), DiskError> {
        if range.start == 0 { self.write_at(0, vec![Bytes::from_static(&[0; 4096])]).await } else { Ok(()) }
    }

    /// Allocates only the start of a large journal file, because the checkers read all of its bytes.
    async fn allocate(&self, len: u64) {
        let is_journal = self.file.path.extension() == Some("journal".as_ref());
        let len = if is_journal && len >= 1 << 20 { 16 << 10 } else { len };
        if self.disk.free().await.is_ok_and(|free| free >= len) {
            let _ = self.set_len(len).await;
        }
    }
}

impl Drop for SimLock {
    fn drop(&mut self) {
        let mut state = self.process.shared.lock();
        if state.is_alive(self.process.node, self.process.incarnation) {
            let locks = &mut state.disk_mut(self.disk).locks;
            if locks.get(&self.inode) == Some(&self.number) {
                locks.remove(&self.inode);
            }
        }
    }
}
