//! An object store in a directory, which may be on a network file system.
//!
//! A put writes a temporary file beside its object, fsyncs it, renames it, and fsyncs every directory above
//! it. The store's own files have a `~`, which no key has. It uses only [`Disk`], so the simulator can cut
//! its power.

use bytes::Bytes;
use model::time::Duration;
use runtime::store::{
    ListedObject, Listing, ObjectKey, ObjectRange, ObjectStore, PART_BYTES, StoreError, StoreErrorKind,
    StoreFuture, Upload,
};
use runtime::{Disk, DiskError, DiskErrorKind, EntryKind, File, OpenMode, Runtime};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::SetOnce;

/// The lock that a conditional put holds between its check and its rename.
const LOCK: &str = "~lock";
const TEMPORARY_PREFIX: &str = "~upload-";
/// The longest name that file systems allow. A longer component is split into a directory and the rest, with
/// [`SPLIT`] between them.
const NAME_BYTES_MAX: usize = 255;
const SPLIT: &str = "+/+";

/// The store. Cheap to clone.
#[derive(Clone)]
pub struct DirectoryStore<R: Runtime> {
    rt: R,
    disk: R::Disk,
    url: Arc<str>,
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

impl<R: Runtime> DirectoryStore<R> {
    /// `url` is for messages.
    pub fn new(rt: R, disk: R::Disk, url: String) -> DirectoryStore<R> {
        DirectoryStore { rt, disk, url: url.into() }
    }

    /// Runs an operation in its own task, so that it is not stopped halfway when its caller times out. Its
    /// fsyncs yield to those of a log directory on the same device.
    fn run<T: Send + 'static, F: Future<Output = Result<T, DiskError>> + Send + 'static>(
        &self,
        op: &'static str,
        key: &ObjectKey,
        operation: impl FnOnce(DirectoryStore<R>, ObjectKey) -> F,
    ) -> StoreFuture<'static, T> {
        let (store, key) = (self.clone(), key.clone());
        let (disk, work) = (self.disk.clone(), operation(store.clone(), key.clone()));
        let task = self.rt.spawn("directory-store", async move { disk.in_background(work).await });
        Box::pin(async move {
            task.await
                .expect("the task is never aborted")
                .map_err(|error| store.error(op, key.as_str(), error))
        })
    }

    fn error(&self, op: &'static str, name: &str, error: DiskError) -> StoreError {
        let kind = match (error.kind, op) {
            (DiskErrorKind::NotFound, "get") => StoreErrorKind::NotFound,
            (DiskErrorKind::AlreadyExists, _) => StoreErrorKind::AlreadyExists,
            _ => StoreErrorKind::Unavailable,
        };
        StoreError { kind, op, url: format!("{}/{name}", self.url), detail: error.detail }
    }

    async fn stage(self, key: ObjectKey) -> Result<Staged<R>, DiskError> {
        let path = path_of(&key);
        for directory in Vec::from_iter(path.ancestors().skip(1)).into_iter().rev().skip(1) {
            unless(DiskErrorKind::AlreadyExists, self.disk.create_dir(directory).await)?;
        }
        let temporary = path.with_file_name(format!("{TEMPORARY_PREFIX}{:016x}", self.rt.draw()));
        let file = self.disk.open(&temporary, OpenMode::Truncate).await?;
        Ok(Staged { store: self, key, temporary, file, is_completing: Arc::default() })
    }

    async fn write(self, key: ObjectKey, bytes: Bytes) -> Result<(), DiskError> {
        let staged = self.stage(key).await?;
        let mut result = if bytes.is_empty() { Ok(()) } else { staged.file.write_at(0, vec![bytes]).await };
        if result.is_ok() {
            result = staged.publish().await;
        }
        if result.is_err() {
            let _ = staged.store.disk.remove_file(&staged.temporary).await;
        }
        result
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
        self.run("put", key, |store, key| store.write(key, bytes))
    }

    fn put_if_absent(&self, key: &ObjectKey, bytes: Bytes) -> StoreFuture<'static, ()> {
        self.run("put", key, |store, key| async move {
            let (_lock, path) = (store.disk.lock(Path::new(LOCK)).await?, path_of(&key));
            if unless(DiskErrorKind::NotFound, store.disk.open(&path, OpenMode::Read).await)?.is_none() {
                return store.write(key, bytes).await;
            }
            store.sync_ancestors(&path).await?;
            Err(DiskError {
                kind: DiskErrorKind::AlreadyExists,
                op: "put",
                path,
                detail: "the object exists".into(),
            })
        })
    }

    fn begin_upload(&self, key: &ObjectKey) -> StoreFuture<'static, Box<dyn Upload>> {
        self.run("put", key, |store, key| async { Ok(Box::new(store.stage(key).await?) as Box<dyn Upload>) })
    }

    fn get(&self, key: &ObjectKey, range: Range<u64>) -> StoreFuture<'static, ObjectRange> {
        assert!(!range.is_empty(), "an empty range of {key}");
        self.run("get", key, |store, key| async move {
            let file = store.disk.open(&path_of(&key), OpenMode::Read).await?;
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
            pending: vec![directory.map(path_of).unwrap_or_default()],
        })
    }

    fn delete(&self, key: &ObjectKey) -> StoreFuture<'static, ()> {
        self.run("delete", key, |store, key| async move { store.remove(&path_of(&key)).await })
    }

    fn expire_uploads(&self, directory: &ObjectKey, age: Duration) -> StoreFuture<'static, ()> {
        self.run("list", directory, |store, key| async move {
            let entries =
                unless(DiskErrorKind::NotFound, store.disk.list(&path_of(&key)).await)?.unwrap_or_default();
            for entry in entries.into_iter().filter(|entry| entry.name.starts_with(TEMPORARY_PREFIX)) {
                let path = path_of(&key).join(entry.name);
                let Some(file) =
                    unless(DiskErrorKind::NotFound, store.disk.open(&path, OpenMode::Read).await)?
                else {
                    continue;
                };
                if i128::from(store.rt.wall_ms()) - i128::from(file.modified().await?)
                    >= age.as_millis() as i128
                {
                    store.remove(&path).await?;
                }
            }
            Ok(())
        })
    }
}

impl<R: Runtime> Staged<R> {
    async fn publish(&self) -> Result<(), DiskError> {
        let path = path_of(&self.key);
        // A second fsync could succeed without the data.
        if self.is_completing.set(()).is_err() {
            let (kind, path) = (DiskErrorKind::Io, self.temporary.clone());
            return Err(DiskError { kind, op: "sync", path, detail: "the upload has already ended".into() });
        }
        self.file.sync().await?;
        self.store.disk.rename(&self.temporary, &path).await?;
        self.store.sync_ancestors(&path).await
    }
}

impl<R: Runtime> Upload for Staged<R> {
    fn put_part(&self, number: usize, part: Bytes) -> StoreFuture<'static, ()> {
        let (file, from) = (self.file.clone(), (number * PART_BYTES) as u64);
        self.store.run("put", &self.key, |_, _| async move {
            let written = from..from + part.len() as u64;
            file.write_at(from, vec![part]).await?;
            // Otherwise one fsync would send the whole object to the device.
            file.start_writeback(written).await;
            Ok(())
        })
    }

    fn complete(&self) -> StoreFuture<'static, ()> {
        let staged = self.clone();
        self.store.run("put", &self.key, |_, _| async move { staged.publish().await })
    }

    fn abort(&self) -> StoreFuture<'static, ()> {
        let temporary = self.temporary.clone();
        self.store.run(
            "abort the put of",
            &self.key,
            |store, _| async move { store.remove(&temporary).await },
        )
    }
}

impl<R: Runtime> Listing for DirectoryListing<R> {
    /// A page has the objects of one directory.
    fn next_page(&mut self) -> StoreFuture<'_, Vec<ListedObject>> {
        Box::pin(async {
            let mut page = Vec::new();
            while let Some(directory) = self.pending.pop_if(|_| page.is_empty()) {
                let entries = unless(DiskErrorKind::NotFound, self.store.disk.list(&directory).await);
                let entries =
                    entries.map_err(|error| self.store.error("list", &directory.to_string_lossy(), error))?;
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
