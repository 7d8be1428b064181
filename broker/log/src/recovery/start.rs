//! Finds the batch of the last segment at which a recovery starts: the last one below the recovery point that
//! has a marked index entry (see `index_mark`).

use crate::index::{self, Index};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::recovery::index_mark::IndexMark;
use crate::segment::Indexes;
use crate::time_index::TimeEntry;
use model::Offset;
use records::batch::{BatchHeader, HEADER_LEN};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// Where the validation of a segment starts.
pub(crate) struct ScanStart {
    /// The position of the first batch.
    pub(crate) position: u64,
    /// The lowest offset that this batch may have.
    pub(crate) offset: Offset,
    /// The indexes of the batches before it.
    pub(crate) indexes: Indexes,
}

impl ScanStart {
    /// The start of the segment at `base`.
    pub(crate) fn beginning(base: Offset) -> ScanStart {
        ScanStart { position: 0, offset: base, indexes: Indexes::new(base) }
    }

    /// The start in the marked segment, and the mark of the entries that it relies on. `None` if no entry is
    /// below `recovery_point`, or if the indexes are unreadable or do not match the segment.
    pub(crate) async fn find<D: Disk>(
        disk: &D,
        dir: &Path,
        mark: IndexMark,
        recovery_point: Offset,
    ) -> Result<Option<(ScanStart, IndexMark)>, DiskError> {
        let base = mark.base;
        let search = async {
            let below = |entry: &OffsetEntry| entry.offset < recovery_point;
            let offsets = index::partition(disk, dir, base, mark.offset_entries, below).await?;
            let below = |entry: &TimeEntry| entry.offset < recovery_point;
            Ok((offsets, index::partition(disk, dir, base, mark.time_entries, below).await?))
        };
        let ((offset_entries, last), (time_entries, last_time)) = match search.await {
            Err(DiskError { kind: DiskErrorKind::Unreadable, .. }) => return Ok(None),
            found => found?,
        };
        let Some(entry) = last else { return Ok(None) };
        let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Read).await?;
        let position = u64::from(entry.position);
        let indexed = BatchHeader::parse(&file.read_at(position, HEADER_LEN).await?);
        let first = BatchHeader::parse(&file.read_at(0, HEADER_LEN).await?);
        let (Ok(first), Ok(indexed)) = (first, indexed) else { return Ok(None) };
        if indexed.last_offset() != entry.offset || indexed.base_offset < base {
            return Ok(None);
        }
        let (offsets, times) =
            (Index::on_file(base, offset_entries, last), Index::on_file(base, time_entries, last_time));
        let mut indexes = Indexes::on_file(offsets, times);
        indexes.first_timestamp = Some(first.max_timestamp);
        let start = ScanStart { position, offset: indexed.base_offset, indexes };
        Ok(Some((start, IndexMark { base, offset_entries, time_entries })))
    }
}
