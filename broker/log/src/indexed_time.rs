//! Checks the entries of a time index against the batches that they name. No checksum covers an index, so a
//! reader skips no batch on account of an entry that it has not checked.

use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::names::{self, segment_file};
use crate::offset_index::{OffsetEntry, SearchStart};
use crate::read::ReadError;
use crate::segment::SealedSegment;
use crate::time_index::TimeEntry;
use crate::view::LogView;
use model::{Offset, Timestamp};
use runtime::{Disk, File};

/// An entry of a time index, and where the search for its batch starts.
pub(crate) type TimeHint = (TimeEntry, SearchStart);

impl<D: Disk> LogView<D> {
    /// A scan that continues after the batch that the entry names. `None` if the segment has no such batch.
    pub(crate) async fn scan_after<F: File>(
        &self,
        file: F,
        segment: SealedSegment,
        (entry, start): TimeHint,
    ) -> Result<Option<BatchScanner<F>>, ReadError> {
        let indexed = self.find(segment.base, start, entry.offset).await?;
        let mut scanner = BatchScanner::new(file, indexed.map_or(0, |it| it.position.into()), segment.size);
        while let ScanStep::Batch(at) = scanner.next().await? {
            if at.header.last_offset() >= entry.offset {
                let is_named =
                    at.header.base_offset <= entry.offset && at.header.max_timestamp == entry.timestamp;
                return Ok(is_named.then_some(scanner));
            }
        }
        Ok(None)
    }

    /// The timestamp of the last entry of a time index, if the batches confirm that it is the highest.
    pub(crate) async fn checked_highest<F: File>(
        &self,
        file: F,
        segment: SealedSegment,
        last: TimeHint,
    ) -> Result<Option<Timestamp>, ReadError> {
        let Some(mut scanner) = self.scan_after(file, segment, last).await? else { return Ok(None) };
        // The index may have lost its last entries. The log itself knows the end of its active segment.
        if segment.base < self.active_base && scanner.position() < segment.size {
            let indexed = self.last::<OffsetEntry>(segment.base, segment.offset_entries).await?;
            scanner.seek(scanner.position().max(indexed.map_or(0, |it| it.position.into())));
            while let ScanStep::Batch(at) = scanner.next().await? {
                if at.header.max_timestamp > last.0.timestamp {
                    return Ok(None);
                }
            }
        }
        Ok(Some(last.0.timestamp))
    }

    /// The highest timestamp in the headers of all batches of a segment.
    pub(crate) async fn scanned_highest(
        &self,
        file: impl File,
        base: Offset,
        size: u64,
    ) -> Result<Timestamp, ReadError> {
        let (mut scanner, mut highest) = (BatchScanner::new(file, 0, size), Timestamp::NONE);
        loop {
            match scanner.next().await? {
                ScanStep::Batch(at) => highest = highest.max(at.header.max_timestamp),
                ScanStep::End => return Ok(highest),
                ScanStep::InvalidBatch(flaw) => {
                    let path = segment_file(&self.dir, base, names::LOG);
                    return Err(ReadError::Corrupt { path, position: scanner.position(), flaw });
                }
            }
        }
    }
}

#[cfg(test)]
#[path = "indexed_time_test.rs"]
mod tests;
