//! An object store in a directory, which may be on a network file system.
//!
//! A put writes a temporary file beside its object, fsyncs it, renames it, and fsyncs every directory above
//! it. The store's own files have a `~`, which no key has. It uses only [`Disk`], so the simulator can cut
//! its power.
//!
//! Each request opens the directory by its path. So the store follows a new mount, and neither a stale handle
//! nor a failed fsync outlasts its request.
//!
//! An upload in parts keeps its temporary file open, and renames it through the path, which fails in another
//! directory. The adapter keeps the store's threads while the path leads to the same device.
//!
//! A search of a partition removes the temporary files that have been idle for a day. The last search of a
//! topic that is deleted or no longer tiered removes all of them.

mod root;

use bytes::Bytes;
use model::time::Duration;
use root::{Root, RootError};
use runtime::store::{
    ListedObject, Listing, ObjectKey, ObjectRange, ObjectStore, PART_BYTES, StoreError, StoreErrorKind,
    StoreFuture, Upload,
};
use runtime::{Disk, DiskError, DiskErrorKind, EntryKind, File, OpenMode, Runtime};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use sync::Counter;
use tokio::sync::SetOnce;

/// The lock that a conditional put holds between its check and its rename.
const LOCK: &str = "~lock";
const TEMPORARY_PREFIX: &str = "~upload-";
/// The longest name that file systems allow. A longer component is split into a directory and the rest, with
/// [`SPLIT`] between them.
const NAME_BYTES_MAX: usize = 255;
const SPLIT: &str = "+/+";
/// The size of a write, and thus the unit of a put's progress.
const WRITE_BYTES: usize = 1 << 20;
const REMEDY: &str = "check that its file system is mounted and works, and that the broker may use it";

/// The store. Cheap to clone.
#[derive(Clone)]
pub struct DirectoryStore<R: Runtime> {
    rt: R,
    root: Arc<Root>,
    url: Arc<str>,
}

/// The store's directory, as one request has found it.
struct Opened<R: Runtime> {
    store: DirectoryStore<R>,
    disk: R::Disk,
}

/// An object that is being written.
#[derive(Clone)]
struct Staged<R: Runtime> {
    store: DirectoryStore<R>,
    key: ObjectKey,
    temporary: PathBuf,
    file: <R::Disk as Disk>::File,
    is_completing: Arc<SetOnce<()>>,
}

struct DirectoryListing<R: Runtime> {
    store: DirectoryStore<R>,
    /// `None` before the first page.
    disk: Option<R::Disk>,
    /// The directories that have yet to be read.
    pending: Vec<PathBuf>,
}

fn path_of(key: &ObjectKey) -> PathBuf {
    let split = |name: &str| match name.len() > NAME_BYTES_MAX {
        true => [&name[..NAME_BYTES_MAX - 1], SPLIT, &name[NAME_BYTES_MAX - 1..]].concat(),
        false => name.to_owned(),
    };
    key.as_str().split('/').map(split).collect()
}

fn key_of(path: &Path) -> Option<ObjectKey> {
    ObjectKey::new(&path.to_str()?.replace(SPLIT, "")).ok()
}

/// `None` if the operation has failed with this kind of error.
fn unless<T>(kind: DiskErrorKind, result: Result<T, DiskError>) -> Result<Option<T>, DiskError> {
    result.map(Some).or_else(|error| if error.kind == kind { Ok(None) } else { Err(error) })
}

pub(crate) fn with_remedy(cause: &dyn std::fmt::Display) -> String {
    format!("{cause}: {REMEDY}")
}

impl<R: Runtime> DirectoryStore<R> {
    /// `url` is for messages. Objects leave `reserve` bytes of the file system free.
    pub fn new(rt: R, path: PathBuf, url: String, reserve: u64) -> DirectoryStore<R> {
        DirectoryStore { rt, root: Arc::new(Root::new(path, reserve)), url: url.into() }
    }

    /// Runs an operation in its own task, so that it is not stopped halfway when its caller times out. Its
    /// fsyncs yield to those of a log directory on the same device.
    fn run<T: Send + 'static, F: Future<Output = Result<T, DiskError>> + Send + 'static>(
        &self,
        op: &'static str,
        key: &ObjectKey,
        operation: impl FnOnce(Opened<R>, ObjectKey) -> F + Send + 'static,
    ) -> StoreFuture<'static, T> {
        let (store, key) = (self.clone(), key.clone());
        let task = self.rt.spawn("directory-store", async move {
            let disk = store.open(op, key.as_str()).await?;
            let work = operation(Opened { store: store.clone(), disk: disk.clone() }, key.clone());
            disk.in_background(work).await.map_err(|error| store.error(op, key.as_str(), error))
        });
        Box::pin(async move { task.await.expect("the task is never aborted") })
    }

    async fn open(&self, op: &'static str, name: &str) -> Result<R::Disk, StoreError> {
        self.root.open(&self.rt).await.map_err(|error| {
            let (kind, detail) = match error {
                RootError::Replaced => (StoreErrorKind::Config, error.to_string()),
                RootError::Open(_) | RootError::Owner(_) => {
                    (StoreErrorKind::Unavailable, with_remedy(&error))
                }
            };
            StoreError { kind, op, url: format!("{}/{name}", self.url), detail }
        })
    }

    fn error(&self, op: &'static str, name: &str, error: DiskError) -> StoreError {
        let kind = match (error.kind, op) {
            (DiskErrorKind::NotFound, "get") => StoreErrorKind::NotFound,
            (DiskErrorKind::AlreadyExists, _) => StoreErrorKind::AlreadyExists,
            // An upload that retried a part would keep the space of the others.
            (DiskErrorKind::Full, _) => StoreErrorKind::Config,
            _ => StoreErrorKind::Unavailable,
        };
        let detail = match kind {
            StoreErrorKind::Unavailable => with_remedy(&error.detail),
            StoreErrorKind::Config => format!("{}: add space, or lower the topics' retention", error.detail),
            _ => error.detail,
        };
        StoreError { kind, op, url: format!("{}/{name}", self.url), detail }
    }
}

impl<R: Runtime> Opened<R> {
    async fn stage(&self, key: ObjectKey) -> Result<Staged<R>, DiskError> {
        let path = path_of(&key);
        for directory in Vec::from_iter(path.ancestors().skip(1)).into_iter().rev().skip(1) {
            unless(DiskErrorKind::AlreadyExists, self.disk.create_dir(directory).await)?;
        }
        let temporary = path.with_file_name(format!("{TEMPORARY_PREFIX}{:016x}", self.store.rt.draw()));
        let file = self.disk.open(&temporary, OpenMode::Truncate).await?;
        Ok(Staged { store: self.store.clone(), key, temporary, file, is_completing: Arc::default() })
    }

    async fn put(&self, key: ObjectKey, bytes: Bytes, sent: &Counter) -> Result<(), DiskError> {
        let staged = self.stage(key).await?;
        let mut result = if bytes.is_empty() { Ok(()) } else { self.write(&staged, 0, bytes, sent).await };
        if result.is_ok() {
            result = self.publish(&staged).await;
        }
        if result.is_err() {
            let _ = self.disk.remove_file(&staged.temporary).await;
        }
        result
    }

    async fn write(
        &self,
        staged: &Staged<R>,
        from: u64,
        bytes: Bytes,
        sent: &Counter,
    ) -> Result<(), DiskError> {
        let (object, len) = (path_of(&staged.key), bytes.len() as u64);
        let write = async move {
            for at in (0..bytes.len()).step_by(WRITE_BYTES) {
                let end = bytes.len().min(at + WRITE_BYTES);
                staged.file.write_at(from + at as u64, vec![bytes.slice(at..end)]).await?;
                sent.add((end - at) as u64);
            }
            Ok(())
        };
        self.store.root.write_within_reserve((&self.disk, &object), (from, len), write).await
    }

    /// The rename fails if the upload has begun in a directory that the path no longer leads to.
    async fn publish(&self, staged: &Staged<R>) -> Result<(), DiskError> {
        let path = path_of(&staged.key);
        // A second fsync could succeed without the data.
        if staged.is_completing.set(()).is_err() {
            let (kind, path) = (DiskErrorKind::Io, staged.temporary.clone());
            return Err(DiskError { kind, op: "sync", path, detail: "the upload has already ended".into() });
        }
        staged.file.sync().await?;
        self.disk.rename(&staged.temporary, &path).await?;
        self.sync_ancestors(&path).await
    }

    /// Another put may have created a directory, and not have fsynced its parent yet.
    async fn sync_ancestors(&self, path: &Path) -> Result<(), DiskError> {
        for directory in path.ancestors().skip(1) {
            self.disk.sync_dir(directory).await?;
        }
        Ok(())
    }

    /// Removes a file durably, and then the directories that have become empty.
    async fn remove(&self, path: &Path) -> Result<(), DiskError> {
        unless(DiskErrorKind::NotFound, self.disk.remove_file(path).await)?;
        unless(DiskErrorKind::NotFound, self.disk.sync_dir(path.parent().unwrap_or(path)).await)?;
        for directory in path.ancestors().skip(1).filter(|directory| !directory.as_os_str().is_empty()) {
            if self.disk.remove_dir(directory).await.is_err() {
                break;
            }
        }
        Ok(())
    }
}

impl<R: Runtime> ObjectStore for DirectoryStore<R> {
    fn put(&self, key: &ObjectKey, bytes: Bytes) -> StoreFuture<'static, ()> {
        let put = self.put_counting(key, bytes, Arc::default());
        Box::pin(async { put.await.map(drop) })
    }

    fn put_counting(&self, key: &ObjectKey, bytes: Bytes, sent: Arc<Counter>) -> StoreFuture<'static, bool> {
        self.run("put", key, |opened, key| async move { opened.put(key, bytes, &sent).await.map(|()| false) })
    }

    fn put_if_absent(&self, key: &ObjectKey, bytes: Bytes) -> StoreFuture<'static, ()> {
        self.run("put", key, |opened, key| async move {
            let (_lock, path) = (opened.disk.lock(Path::new(LOCK)).await?, path_of(&key));
            if unless(DiskErrorKind::NotFound, opened.disk.open(&path, OpenMode::Read).await)?.is_none() {
                return opened.put(key, bytes, &Counter::default()).await;
            }
            opened.sync_ancestors(&path).await?;
            Err(DiskError {
                kind: DiskErrorKind::AlreadyExists,
                op: "put",
                path,
                detail: "the object exists".into(),
            })
        })
    }

    fn begin_upload(&self, key: &ObjectKey) -> StoreFuture<'static, Box<dyn Upload>> {
        self.run("put", key, |opened, key| async move {
            Ok(Box::new(opened.stage(key).await?) as Box<dyn Upload>)
        })
    }

    fn get(&self, key: &ObjectKey, range: Range<u64>) -> StoreFuture<'static, ObjectRange> {
        assert!(!range.is_empty(), "an empty range of {key}");
        self.run("get", key, move |opened, key| async move {
            let file = opened.disk.open(&path_of(&key), OpenMode::Read).await?;
            let len = file.len().await?;
            let bytes = file
                .read_at(range.start.min(len), range.end.min(len).saturating_sub(range.start) as usize)
                .await?;
            Ok(ObjectRange { bytes, len })
        })
    }

    fn list(&self, directory: Option<&ObjectKey>) -> Box<dyn Listing> {
        Box::new(DirectoryListing {
            store: self.clone(),
            disk: None,
            pending: vec![directory.map(path_of).unwrap_or_default()],
        })
    }

    fn delete(&self, key: &ObjectKey) -> StoreFuture<'static, ()> {
        self.run("delete", key, |opened, key| async move { opened.remove(&path_of(&key)).await })
    }

    fn expire_uploads(&self, directory: &ObjectKey, age: Duration) -> StoreFuture<'static, ()> {
        self.run("list", directory, move |opened, key| async move {
            let entries =
                unless(DiskErrorKind::NotFound, opened.disk.list(&path_of(&key)).await)?.unwrap_or_default();
            for entry in entries.into_iter().filter(|entry| entry.name.starts_with(TEMPORARY_PREFIX)) {
                let path = path_of(&key).join(entry.name);
                let Some(file) =
                    unless(DiskErrorKind::NotFound, opened.disk.open(&path, OpenMode::Read).await)?
                else {
                    continue;
                };
                // The share's clock may be ahead.
                let idle_ms = opened.store.rt.wall_ms().saturating_sub(file.modified().await?).max(0);
                if Duration::from_millis(idle_ms.unsigned_abs()) >= age {
                    opened.remove(&path).await?;
                }
            }
            Ok(())
        })
    }
}

impl<R: Runtime> Upload for Staged<R> {
    fn put_part(&self, number: usize, part: Bytes) -> StoreFuture<'static, ()> {
        let put = self.put_part_counting(number, part, Arc::default());
        Box::pin(async { put.await.map(drop) })
    }

    fn put_part_counting(
        &self,
        number: usize,
        part: Bytes,
        sent: Arc<Counter>,
    ) -> StoreFuture<'static, bool> {
        let (staged, from) = (self.clone(), (number * PART_BYTES) as u64);
        self.store.run("put", &self.key, move |opened, _| async move {
            let written = from..from + part.len() as u64;
            opened.write(&staged, from, part, &sent).await?;
            // Otherwise one fsync would send the whole object to the device.
            staged.file.start_writeback(written).await;
            Ok(false)
        })
    }

    fn complete(&self) -> StoreFuture<'static, ()> {
        let staged = self.clone();
        self.store.run("put", &self.key, |opened, _| async move { opened.publish(&staged).await })
    }

    fn abort(&self) -> StoreFuture<'static, ()> {
        let temporary = self.temporary.clone();
        self.store.run(
            "abort the put of",
            &self.key,
            |opened, _| async move { opened.remove(&temporary).await },
        )
    }
}

impl<R: Runtime> Listing for DirectoryListing<R> {
    /// A page has the objects of one directory.
    fn next_page(&mut self) -> StoreFuture<'_, Vec<ListedObject>> {
        Box::pin(async {
            let mut page = Vec::new();
            while let Some(directory) = self.pending.pop_if(|_| page.is_empty()) {
                let name = directory.to_string_lossy();
                let disk = match self.disk.take() {
                    Some(disk) => disk,
                    None => self.store.open("list", &name).await?,
                };
                let entries = unless(DiskErrorKind::NotFound, self.disk.insert(disk).list(&directory).await);
                let entries = entries.map_err(|error| self.store.error("list", &name, error))?;
                for entry in entries.unwrap_or_default() {
                    let path = directory.join(entry.name);
                    match entry.kind {
                        EntryKind::Dir => self.pending.push(path),
                        EntryKind::File { len } => {
                            page.extend(key_of(&path).map(|key| ListedObject { key, len }))
                        }
                    }
                }
            }
            Ok(page)
        })
    }
}
