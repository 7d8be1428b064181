//! The top directory of a store: whether its path still leads to the store, and whether it has room.
//!
//! Each request reads `tidemark-owner.properties` through the store's path. Once a request has found a
//! cluster ID, a directory without that ID fails every request. So an empty mount point takes no object, and
//! its missing objects count as no loss.

use super::unless;
use crate::owner;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode, Runtime};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use sync::{Budget, Locked};
use tokio::sync::SetOnce;

/// The most uploads whose refusal is remembered. A forgotten one writes its first parts again.
const REFUSED_MAX: usize = 1024;

pub(super) struct Root {
    path: PathBuf,
    /// The first cluster ID that a request has found in the directory.
    owner: SetOnce<String>,
    /// The free bytes that no object may use.
    reserve: u64,
    /// The bytes of the writes in progress, which the free space may still include.
    writing: Budget,
    /// The objects that have found no room, each with the size that it had reached by then.
    refused: Locked<BTreeMap<PathBuf, u64>>,
}

/// Why a request has not reached the store.
#[derive(Debug, thiserror::Error)]
pub(super) enum RootError {
    #[error("cannot open the directory: {0}")]
    Open(#[from] std::io::Error),
    #[error(transparent)]
    Owner(#[from] DiskError),
    #[error(
        "the directory no longer has this cluster's {}: mount the store again, or move the store's files \
         into a share that now hides them",
        owner::KEY
    )]
    Replaced,
}

impl Root {
    pub(super) fn new(path: PathBuf, reserve: u64) -> Root {
        let (writing, refused) = (Budget::new(u64::MAX), Locked::new(BTreeMap::new()));
        Root { path, owner: SetOnce::new(), reserve, writing, refused }
    }

    /// Opens the directory that the path leads to now. Once a request has found an owner there, a directory
    /// without that owner is an error, so an empty mount point neither takes objects nor seems to lack them.
    pub(super) async fn open<R: Runtime>(&self, rt: &R) -> Result<R::Disk, RootError> {
        // Read first, because another request may claim the directory after this one has looked.
        let known = self.owner.get();
        let disk = rt.open_store_dir(&self.path).await?;
        let found =
            match unless(DiskErrorKind::NotFound, disk.open(Path::new(owner::KEY), OpenMode::Read).await)? {
                Some(file) => owner::cluster_in(&file.read_at(0, owner::BYTES_MAX as usize).await?),
                None => None,
            };
        match (known, found) {
            (Some(known), found) if found.as_ref() != Some(known) => return Err(RootError::Replaced),
            (None, Some(found)) => drop(self.owner.set(found)),
            _ => {}
        }
        Ok(disk)
    }

    /// Performs a write of `len` bytes at `from` of an object, unless that would use the reserve. A retry of
    /// a refused object fails at its first write, until the part that was refused has room too.
    /// The owner file may use the reserve, because no read succeeds without it.
    pub(super) async fn write_within_reserve<D: Disk>(
        &self,
        (disk, object): (&D, &Path),
        (from, len): (u64, u64),
        write: impl Future<Output = Result<(), DiskError>>,
    ) -> Result<(), DiskError> {
        // A log directory reserves at most half of its disk, so a smaller file system has none.
        if self.reserve == 0
            || object == Path::new(owner::KEY)
            || disk.size().await.is_ok_and(|size| size / 2 < self.reserve)
        {
            return write.await;
        }
        let end = self.refused.with(|refused| refused.remove(object)).unwrap_or(0).max(from + len);
        assert!(self.writing.try_charge(len), "the budget has no limit");
        let needed = self.reserve.saturating_add(self.writing.used()).saturating_add(end - from - len);
        let result = if disk.free().await.is_ok_and(|free| free < needed) {
            self.refused.with(|refused| {
                if refused.len() == REFUSED_MAX {
                    refused.pop_first();
                }
                refused.insert(object.to_owned(), end);
            });
            let reserve = self.reserve;
            let detail = format!(
                "the file system is full, except for the {reserve} bytes of tidemark.disk.reserve.bytes"
            );
            Err(DiskError { kind: DiskErrorKind::Full, op: "write", path: object.to_owned(), detail })
        } else {
            write.await
        };
        self.writing.release(len);
        result
    }
}
