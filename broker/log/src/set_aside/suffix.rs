//! Copies the batches that a truncation is about to remove.

use crate::names::{self, segment_file};
use crate::{Log, partition_metadata, repair};
use model::{Offset, TopicId};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// The places of a log's last batches. Another task can copy them while the log stays open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSuffix {
    dir: Arc<Path>,
    /// The lowest offset that its first batch can have.
    first: Offset,
    /// The base offset and the bytes of each segment. Each range ends with its file.
    segments: Vec<(Offset, Range<u64>)>,
}

/// Why a copy is incomplete.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CopyError {
    /// Compaction, retention or the replica's removal has changed the segments.
    #[error("the log has changed")]
    Changed,
    /// A disk operation failed.
    #[error("{0}")]
    Disk(#[from] DiskError),
}

impl<D: Disk> Log<D> {
    /// The batches that a truncation to `to` removes. After a read error it has earlier ones too. The write
    /// buffer must be empty.
    pub async fn suffix(&self, to: Offset) -> LogSuffix {
        assert_eq!(self.buffered_bytes(), 0, "the segments lack buffered batches");
        let cut = self.find_truncation(to).await;
        let all =
            self.sealed.iter().map(|it| (it.base, it.size)).chain([(self.active.base, self.active.size)]);
        let ranges = all.filter(|(base, _)| *base >= cut.segment).map(|(base, size)| {
            let start = if base == cut.segment { cut.position } else { 0 };
            (base, start..size)
        });
        let segments = ranges.filter(|(_, range)| !range.is_empty()).collect();
        LogSuffix { dir: self.dir.clone(), first: cut.end, segments }
    }
}

impl LogSuffix {
    /// The size of the batches.
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(|(_, range)| range.end - range.start).sum()
    }

    /// Copies the batches to segments in the new directory `to`, and fsyncs them and that directory.
    /// Unreadable blocks become zeros.
    pub async fn copy<D: Disk>(&self, disk: &D, to: &Path, topic: TopicId) -> Result<(), CopyError> {
        disk.create_dir(to).await?;
        for (index, (base, range)) in self.segments.iter().enumerate() {
            let source = match disk.open(&segment_file(&self.dir, *base, names::LOG), OpenMode::Read).await {
                Err(error) if error.kind == DiskErrorKind::NotFound => return Err(CopyError::Changed),
                source => source?,
            };
            // The active segment may end with a part of a failed write.
            let is_last = index + 1 == self.segments.len();
            let is_unchanged = |len: u64| len == range.end || (is_last && len > range.end);
            if !is_unchanged(source.len().await?) {
                return Err(CopyError::Changed);
            }
            let target = segment_file(to, self.first.max(*base), names::LOG);
            repair::copy(disk, &source, range.clone(), &target).await?;
        }
        // This also fsyncs the directory.
        partition_metadata::write(disk, to, topic).await?;
        Ok(())
    }
}
