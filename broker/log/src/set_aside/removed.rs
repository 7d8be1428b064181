//! Reads the end of a removed replica's log, without a recovery and without a write.

use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::checkpoint::non_retriable;
use crate::index::{self, IndexEntry};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::repair;
use model::{EpochEnd, LeaderEpoch, Offset};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::{Path, PathBuf};

/// The segments of a log that no broker will open again. It may have a torn end and stale indexes.
#[derive(Clone, Debug)]
pub struct RemovedLog {
    dir: PathBuf,
    /// The base offsets and sizes, in order.
    segments: Vec<(Offset, u64)>,
}

impl RemovedLog {
    /// Lists the segments in `dir`.
    pub async fn list<D: Disk>(disk: &D, dir: &Path) -> Result<RemovedLog, DiskError> {
        Ok(RemovedLog { dir: dir.to_owned(), segments: repair::segments(&disk.list(dir).await?) })
    }

    /// The base offset of the first segment.
    pub fn start(&self) -> Offset {
        self.segments.first().map_or(Offset::ZERO, |(base, _)| *base)
    }

    /// The epoch and the end offset of the last batch, if there is one.
    pub async fn end<D: Disk>(&self, disk: &D) -> Result<Option<EpochEnd>, DiskError> {
        self.end_within(disk, EpochEnd { epoch: LeaderEpoch(i32::MAX), end: Offset(i64::MAX) }).await
    }

    /// The epoch and the end offset of the last batch in which neither exceeds `limit`. A segment counts up
    /// to its first invalid batch.
    pub async fn end_within<D: Disk>(
        &self,
        disk: &D,
        limit: EpochEnd,
    ) -> Result<Option<EpochEnd>, DiskError> {
        for &(base, size) in self.segments.iter().rev().filter(|(base, _)| *base < limit.end) {
            let file = disk.open(&segment_file(&self.dir, base, names::LOG), OpenMode::Read).await?;
            if let Some(entry) = self.last_entry(disk, base).await? {
                let mut scanner = BatchScanner::new(file.clone(), entry.position.into(), size);
                if let ScanStep::Batch(at) = scanner.next().await?
                    && at.header.last_offset() == entry.offset
                    && let Some(end) = scan(file.clone(), at.position, size, limit).await?
                {
                    return Ok(Some(end));
                }
            }
            if let Some(end) = scan(file, 0, size, limit).await? {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    /// The size of the segments from the one with `offset` on.
    pub fn bytes_from(&self, offset: Offset) -> u64 {
        self.segments_from(offset).iter().map(|(_, size)| size).sum()
    }

    /// Fsyncs the segments from the one with `offset` on, and removes the files of the earlier ones.
    pub async fn keep_from<D: Disk>(&self, disk: &D, offset: Offset) -> Result<(), DiskError> {
        let kept = self.segments_from(offset);
        for (base, _) in kept {
            let file = disk.open(&segment_file(&self.dir, *base, names::LOG), OpenMode::Write).await?;
            file.sync().await.map_err(non_retriable)?;
        }
        let Some((first, _)) = kept.first() else { return Ok(()) };
        for entry in disk.list(&self.dir).await? {
            if names::first_offset(&entry.name).is_some_and(|base| base < *first) {
                disk.remove_file(&self.dir.join(entry.name)).await?;
            }
        }
        disk.sync_dir(&self.dir).await.map_err(non_retriable)
    }

    fn segments_from(&self, offset: Offset) -> &[(Offset, u64)] {
        &self.segments[self.segments.partition_point(|(base, _)| *base <= offset).saturating_sub(1)..]
    }

    /// The last entry of a segment's offset index, which may be wrong.
    async fn last_entry<D: Disk>(&self, disk: &D, base: Offset) -> Result<Option<OffsetEntry>, DiskError> {
        let read = async {
            let Some(file) = index::open::<D, OffsetEntry>(disk, &self.dir, base).await? else {
                return Ok(None);
            };
            let entries = u32::try_from(file.len().await? / OffsetEntry::LEN as u64).unwrap_or(0);
            index::last_of(Some(file), base, entries).await
        };
        match read.await {
            Err(DiskError { kind: DiskErrorKind::Unreadable, .. }) => Ok(None),
            entry => entry,
        }
    }
}

/// The last of the consecutive batches from `position` on that do not exceed `limit`.
async fn scan<F: File>(
    file: F,
    position: u64,
    size: u64,
    limit: EpochEnd,
) -> Result<Option<EpochEnd>, DiskError> {
    let (mut scanner, mut last) = (BatchScanner::new(file, position, size), None::<EpochEnd>);
    while let ScanStep::Batch(at) = scanner.next().await? {
        let found = EpochEnd { epoch: at.header.leader_epoch, end: at.header.next_offset() };
        // A torn end may have stale batches.
        let is_in_order = last.is_none_or(|last| last.epoch <= found.epoch && last.end < found.end);
        if !is_in_order || found.epoch > limit.epoch || found.end > limit.end {
            break;
        }
        last = Some(found);
    }
    Ok(last)
}
