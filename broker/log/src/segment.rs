//! The active segment, which keeps its latest index entries in memory, and sealed segments, which keep only
//! their size and entry counts.

use crate::LogConfig;
use crate::batch_scanner::{BatchScanner, OrderValidator, ScanStep};
use crate::evidence::{Action, Defect, Place, action};
use crate::index::{Index, last_on_file};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::segment_list::format::Digest;
use crate::time_index::TimeEntry;
use model::{Offset, Timestamp};
use records::batch::{BatchHeader, HEADER_LEN};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// A segment that is no longer appended to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SealedSegment {
    /// Its base offset.
    pub(crate) base: Offset,
    /// Its size in bytes.
    pub(crate) size: u64,
    /// Number of offset index entries.
    pub(crate) offset_entries: u32,
    /// Number of time index entries. The last one holds the segment's max timestamp.
    pub(crate) time_entries: u32,
    /// The digest of its batches, if one process has written or verified all of them.
    pub(crate) digest: Option<Digest>,
    /// Its known defect. Its file may then be missing, or have another size.
    pub(crate) defect: Option<Defect>,
    /// Whether the log may lack transactions that its markers abort. It then has a defect, until a copy
    /// replaces it.
    pub(crate) lacks_aborted: bool,
}

impl SealedSegment {
    /// What follows from its defect.
    pub(crate) fn action(&self) -> Option<Action> {
        self.defect.map(|defect| action(defect, Place::Fsynced))
    }
}

/// The indexing state of a segment that an append or recovery is writing.
#[derive(Clone, Debug)]
pub(crate) struct Indexes {
    pub(crate) offsets: Index<OffsetEntry>,
    pub(crate) times: Index<TimeEntry>,
    /// Bytes of batches since the last entry.
    since_entry: u64,
    /// The max timestamp, and the last offset of the first batch that had it.
    pub(crate) highest: Option<TimeEntry>,
    /// The first batch's max timestamp, from which the segment's age is measured.
    pub(crate) first_timestamp: Option<Timestamp>,
    /// The wall clock at this process's first append to the segment. Its age counts from here where batches
    /// have no timestamps.
    pub(crate) first_append: Option<Timestamp>,
    /// The digest of the batches, unless the indexes have continued from their files.
    pub(crate) digest: Option<Digest>,
}

impl Indexes {
    /// The indexes of an empty segment.
    pub(crate) fn new(base: Offset) -> Indexes {
        Indexes::on_file(Index::new(base), Index::new(base))
    }

    /// Indexes that continue with the batch of their last offset entry.
    pub(crate) fn on_file(offsets: Index<OffsetEntry>, times: Index<TimeEntry>) -> Indexes {
        let highest = times.last();
        let digest = offsets.last().is_none().then(Digest::default);
        Indexes { offsets, times, since_entry: 0, highest, first_timestamp: None, first_append: None, digest }
    }

    /// Describes the segment, once all entries are in the index files.
    pub(crate) fn describe(&self, base: Offset, size: u64) -> SealedSegment {
        let (offset_entries, time_entries) = (self.offsets.entries(), self.times.entries());
        SealedSegment {
            base,
            size,
            offset_entries,
            time_entries,
            digest: self.digest,
            ..SealedSegment::default()
        }
    }

    /// Indexes the batch at `position`. As in Kafka, it gets an entry if more than the index interval was
    /// written since the last entry.
    pub(crate) fn add_batch(&mut self, header: &BatchHeader, position: u64, config: &LogConfig) {
        self.digest.iter_mut().for_each(|digest| digest.add(header));
        self.first_timestamp.get_or_insert(header.max_timestamp);
        self.update_max_timestamp(header);
        if self.since_entry > u64::from(config.index_interval_bytes) && !self.is_full(config) {
            let position = u32::try_from(position).expect("a segment is less than 2 GiB");
            self.offsets.push(OffsetEntry { offset: header.last_offset(), position });
            self.add_time_entry();
            self.since_entry = 0;
        }
        self.since_entry += header.total_len() as u64;
    }

    /// Adds the max timestamp as the last time index entry. Retention uses it to expire the sealed segment.
    pub(crate) fn complete(&mut self) {
        self.add_time_entry();
    }

    /// Adds the max timestamp to the time index, unless it is already there.
    fn add_time_entry(&mut self) {
        let Some(highest) = self.highest else { return };
        if self.times.last().is_none_or(|last| highest.timestamp > last.timestamp) {
            self.times.push(highest);
        }
    }

    fn update_max_timestamp(&mut self, header: &BatchHeader) {
        let timestamp = header.max_timestamp;
        let higher = self.highest.is_none_or(|highest| timestamp > highest.timestamp);
        if timestamp > Timestamp::NONE && higher {
            self.highest = Some(TimeEntry { timestamp, offset: header.last_offset() });
        }
    }

    /// Whether an index is full. One time index slot is reserved for the final entry.
    pub(crate) fn is_full(&self, config: &LogConfig) -> bool {
        let max_bytes = config.segment_index_bytes;
        self.offsets.entries() >= max_bytes / 8 || self.times.entries() + 1 >= max_bytes / 12
    }

    /// Writes out the entries that are in memory. The offset index is never written without the time index:
    /// [`ActiveSegment::load`] reads no timestamp before the last offset entry.
    pub(crate) async fn write_out<D: Disk>(&mut self, disk: &D, dir: &Path) -> Result<(), DiskError> {
        self.times.write_out(disk, dir, false).await?;
        self.offsets.write_out(disk, dir, false).await.map(drop)
    }

    /// As [`Indexes::write_out`], but on a full disk the entries stay in memory.
    pub(crate) async fn spill<D: Disk>(&mut self, disk: &D, dir: &Path) -> Result<(), DiskError> {
        match self.write_out(disk, dir).await {
            Err(error) if !error.is_shortage() => Err(error),
            _ => Ok(()),
        }
    }

    /// Completes the indexes and writes them out. Returns their files, for an fsync.
    pub(crate) async fn seal<D: Disk>(&mut self, disk: &D, dir: &Path) -> Result<[D::File; 2], DiskError> {
        self.complete();
        // In the same order as in `write_out`, because the disk may be full after the first.
        let times = self.times.write_out(disk, dir, true).await?;
        let offsets = self.offsets.write_out(disk, dir, true).await?;
        Ok([offsets, times])
    }
}

/// The segment that is appended to.
pub(crate) struct ActiveSegment<D: Disk> {
    /// Its base offset.
    pub(crate) base: Offset,
    /// Bytes of whole, valid batches. Any further bytes in the file are from a failed write.
    pub(crate) size: u64,
    /// Whether a failed write may have left bytes beyond `size`.
    pub(crate) torn: bool,
    /// Whether such bytes were truncated. A crash can restore them until the file is fsynced.
    pub(crate) truncated: bool,
    /// Its file, unless [`Log::close_file`](crate::Log::close_file) has closed it.
    pub(crate) file: Option<D::File>,
    pub(crate) indexes: Indexes,
}

impl<D: Disk> ActiveSegment<D> {
    /// Creates the file of a new segment, which is not durable before the file and the directory are synced.
    pub(crate) async fn create(disk: &D, dir: &Path, base: Offset) -> Result<ActiveSegment<D>, DiskError> {
        // Truncate, because an earlier attempt may have left a partial file.
        let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Truncate).await?;
        Ok(ActiveSegment {
            base,
            size: 0,
            torn: false,
            truncated: false,
            file: Some(file),
            indexes: Indexes::new(base),
        })
    }

    /// Describes the segment as sealed. Its indexes must already be sealed.
    pub(crate) fn sealed(&self) -> SealedSegment {
        assert!(self.indexes.offsets.tail().is_empty(), "sealed with entries in memory");
        self.on_file()
    }

    /// Describes the segment, counting only the index entries that are in the files.
    pub(crate) fn on_file(&self) -> SealedSegment {
        SealedSegment {
            offset_entries: self.indexes.offsets.persisted(),
            time_entries: self.indexes.times.persisted(),
            ..self.indexes.describe(self.base, self.size)
        }
    }

    /// Opens a segment that is trusted up to `sealed.size`, and reads only from its last indexed batch on.
    /// Returns the segment with its end offset and last epoch, or `None` if the files are inconsistent.
    pub(crate) async fn load(
        disk: &D,
        dir: &Path,
        sealed: SealedSegment,
        config: &LogConfig,
    ) -> Result<Option<(ActiveSegment<D>, OrderValidator)>, DiskError> {
        let SealedSegment { base, size, offset_entries, time_entries, .. } = sealed;
        let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Write).await?;
        let last_offset = last_on_file::<D, OffsetEntry>(disk, dir, base, offset_entries).await?;
        let last_time = last_on_file::<D, TimeEntry>(disk, dir, base, time_entries).await?;
        if (last_offset.is_none() && offset_entries > 0) || (last_time.is_none() && time_entries > 0) {
            return Ok(None);
        }
        let mut indexes = Indexes::on_file(
            Index::on_file(base, offset_entries, last_offset),
            Index::on_file(base, time_entries, last_time),
        );
        if size > 0 {
            let bytes = file.read_at(0, HEADER_LEN).await?;
            let Ok(first) = BatchHeader::parse(&bytes) else { return Ok(None) };
            indexes.first_timestamp = Some(first.max_timestamp);
        }
        let from = last_offset.map_or(0, |entry| u64::from(entry.position));
        let mut scanner = BatchScanner::new(file.clone(), from, size);
        let mut order = OrderValidator::new(base);
        loop {
            let at = match scanner.next().await? {
                ScanStep::Batch(at) => at,
                ScanStep::End => break,
                ScanStep::InvalidBatch(_) => return Ok(None),
            };
            if order.admit(&at.header, at.position).is_err() || scanner.read_verified(&at).await?.is_err() {
                return Ok(None);
            }
            match last_offset {
                // The indexed batch, or one of several that were appended together. See
                // `Slice::read_segment`.
                Some(entry) if at.header.last_offset() <= entry.offset => {
                    indexes.update_max_timestamp(&at.header);
                    indexes.since_entry += at.header.total_len() as u64;
                }
                Some(_) if at.position == from => return Ok(None),
                _ => indexes.add_batch(&at.header, at.position, config),
            }
        }
        // An entry may hold the offset of a later batch than the one it points to, but that batch must exist.
        let beyond = last_offset.is_some_and(|entry| entry.offset >= order.expected);
        if scanner.position() != size || beyond {
            return Ok(None);
        }
        // A header may have changed while the log was closed, and a digest would approve that.
        indexes.digest.take_if(|_| size > 0);
        let active = ActiveSegment { base, size, torn: false, truncated: false, file: Some(file), indexes };
        Ok(Some((active, order)))
    }
}

/// Removes the files of a segment, the `.log` first. The removal is durable after an fsync of the directory.
pub(crate) async fn remove_segment<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<(), DiskError> {
    remove_files(disk, dir, base, &[names::LOG, names::OFFSET_INDEX, names::TIME_INDEX]).await
}

/// Removes a segment's files with these suffixes, if they exist.
pub(crate) async fn remove_files<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
    suffixes: &[&str],
) -> Result<(), DiskError> {
    for suffix in suffixes {
        match disk.remove_file(&segment_file(dir, base, suffix)).await {
            Ok(()) => {}
            Err(error) if error.kind == DiskErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
