//! Repairs a corrupt log that is closed: finds its valid prefix, and sets the rest aside.
//!
//! ```text
//! before   0.log [ valid ]   50.log [ valid | corrupt ... ]        90.log [ ... ]
//! after    0.log [ valid ]   50.log [ valid ]  70.log.corrupt      90.log.corrupt
//! ```
//!
//! The search changes nothing, so a broker can report the prefix and wait for the controller's decision.
//! Setting the rest aside deletes no record, and can be interrupted and repeated.

use crate::append::GAP_MIN;
use crate::batch_scanner::{BatchScanner, InvalidBatch, OrderValidator, ScanStep, skips_clean_end};
use crate::checkpoint::non_retriable;
use crate::epochs::{self, LeaderEpochCache};
use crate::evidence::{Action, Defect, Place, action};
use crate::names::{self, FileName, segment_file};
use crate::segment_list::format::SegmentList;
use crate::segment_list::{self, OldList};
use crate::{Log, OpenError, PartitionName, Recovery, RenameReason, corruption, journal, partition_metadata};
use bytes::Bytes;
use model::limits::limits;
use model::{EpochEnd, LeaderEpoch, Offset, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Bytes per read around an unreadable sector.
const BLOCK_LEN: u64 = 4096;

/// The part of a log that is known or suspected to be corrupt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The segments are valid, but the journal has lost later records, or may have.
    End,
    /// The segments are valid, but earlier ones are missing.
    Start,
    /// The segment with this offset, or its indexes.
    Segment(Offset),
    /// Any file in the directory.
    AnyFile,
    /// No file can be trusted.
    Whole,
}

impl Damage {
    /// The damage if the file at `path` is corrupt or unreadable.
    pub fn in_file(path: &Path) -> Damage {
        match path.file_name().and_then(|name| name.to_str()).map(FileName::parse) {
            Some(FileName::Log(base) | FileName::OffsetIndex(base) | FileName::TimeIndex(base)) => {
                Damage::Segment(base)
            }
            _ if path.extension().is_some_and(|it| it == "journal") => Damage::End,
            _ if path.ends_with(partition_metadata::FILE) => Damage::Whole,
            _ => Damage::AnyFile,
        }
    }

    /// The damage that made [`Log::open`] fail.
    pub fn of(error: &OpenError) -> Damage {
        match error {
            OpenError::Disk(DiskError { path, .. })
            | OpenError::Damaged { path, .. }
            | OpenError::Changed { path, .. } => Damage::in_file(path),
            OpenError::Lost { end, .. } => Damage::Segment(*end),
        }
    }

    /// `absent` has the offsets from the log start offset up to the first segment.
    fn at_segment_base(self, segments: &[(Offset, u64)], absent: std::ops::Range<Offset>) -> Damage {
        match self {
            // The first segments are lost, so the remaining ones are no prefix.
            Damage::Segment(at) if absent.contains(&at) => Damage::Start,
            Damage::Segment(at) => {
                Damage::Segment(segments.iter().rfind(|it| it.0 <= at).map_or(at, |it| it.0))
            }
            other => other,
        }
    }

    /// The damage to assume if a repair of this one has not been enough.
    pub fn widened(self) -> Option<Damage> {
        match self {
            Damage::End | Damage::Start | Damage::Segment(_) => Some(Damage::AnyFile),
            Damage::AnyFile => Some(Damage::Whole),
            Damage::Whole => None,
        }
    }
}

/// The records before the first defect of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidPrefix {
    damage: Damage,
    start: Offset,
    end: Offset,
    epochs: LeaderEpochCache,
    /// Whether the log may have a remote prefix, which needs the first segment and its producer snapshot.
    is_tiered: bool,
    /// The segment of the last valid batch, and the position after it. `None` if no segment stays.
    last: Option<(Offset, u64)>,
    /// The size of the prefix, and that of the rest of the segments.
    bytes: (u64, u64),
    /// The part of the rest that is in the segment of the last valid batch.
    copied_bytes: u64,
}

/// The end of a valid batch.
#[derive(Clone, Copy)]
struct BatchEnd {
    segment: Offset,
    position: u64,
    offset: Offset,
}

/// The state of a search for the first defect.
struct Search {
    epochs: LeaderEpochCache,
    last: Option<BatchEnd>,
    previous: Option<BatchEnd>,
    clean_end: Option<Offset>,
}

impl<D: Disk> Log<D> {
    /// The whole log, as the prefix for [`Damage::End`] or [`Damage::Start`].
    pub fn as_prefix(&self, damage: Damage) -> ValidPrefix {
        let last = Some((self.active.base, self.active.size));
        let (start, end, epochs) = (self.start, self.end.0, self.epochs.clone());
        let is_tiered = self.has_remote_prefix();
        ValidPrefix {
            damage,
            start,
            end,
            epochs,
            is_tiered,
            last,
            bytes: (self.size_bytes(), 0),
            copied_bytes: 0,
        }
    }

    /// The size of the segments from the one with `offset` on.
    pub fn size_bytes_from(&self, offset: Offset) -> u64 {
        let next_bases = self.sealed.iter().skip(1).map(|segment| segment.base).chain([self.active.base]);
        let earlier = self.sealed.iter().zip(next_bases).take_while(|(_, next)| *next <= offset);
        self.size_bytes().saturating_sub(earlier.map(|(segment, _)| segment.size).sum())
    }
}

impl ValidPrefix {
    /// Verifies the log in `dir` from its damage on. `recovery` has its checkpointed offsets.
    pub async fn find<D: Disk>(
        disk: &D,
        dir: &Path,
        damage: Damage,
        recovery: &Recovery,
    ) -> Result<ValidPrefix, DiskError> {
        let (listing, damage) =
            list_readable(disk, dir).await?.map_or((Vec::new(), Damage::Whole), |it| (it, damage));
        let clean_end = corruption::clean_end(recovery, listing.iter().any(|it| it.name == corruption::FILE));
        let mut segments = segments(&listing);
        let total = segments.iter().map(|(_, size)| size).sum();
        let mut list = segment_list::load(disk, dir).await?.unwrap_or_default();
        let defects = list.compare(&segments, recovery.log_start);
        let first = segments.iter().map(|it| it.0).chain(list.entries.first().map(|it| it.base)).min();
        let start = first.map_or(recovery.log_start, |base| recovery.log_start.max(base));
        let lost = first_lost(&list, &defects, damage);
        segments.retain(|(base, _)| lost.is_none_or(|lost| *base < lost));
        let epochs = LeaderEpochCache::default();
        let damage = damage.at_segment_base(&segments, recovery.log_start..start);
        let is_tiered =
            recovery.log_start < start && listing.iter().any(|it| it.name == crate::tiered::MARKER);
        let copied_bytes = segments.first().filter(|it| is_tiered && it.0 == start).map_or(0, |it| it.1);
        let (last, bytes) = (is_tiered.then_some((start, 0)), (0, total));
        let empty = ValidPrefix { damage, start, end: start, epochs, is_tiered, last, bytes, copied_bytes };
        let (first, stored) = match damage {
            Damage::Whole => return Ok(empty.into_nothing()),
            Damage::AnyFile => (0, None),
            Damage::Segment(at) => {
                (segments.partition_point(|(base, _)| *base <= at), epochs::load(disk, dir).await?)
            }
            Damage::End | Damage::Start => (segments.len(), epochs::load(disk, dir).await?),
        };
        // Without a usable checkpoint, the epochs come from the batches of all segments.
        let first = if stored.is_some() { first } else { 0 };
        // If the damage is at the start of a segment, the prefix ends in an earlier one.
        for first in (0..first.max(1).min(segments.len())).rev() {
            let mut search =
                Search { epochs: stored.clone().unwrap_or_default(), last: None, previous: None, clean_end };
            search.epochs.truncate_from_end(segments[first].0);
            search
                .verify(disk, dir, &segments[first..], |next| {
                    next <= recovery.clean_to || list.explains_gap(next)
                })
                .await?;
            let Some(BatchEnd { segment, position, offset }) = search.last else { continue };
            if offset <= start {
                break;
            }
            let kept =
                position + segments.iter().filter(|(base, _)| *base < segment).map(|it| it.1).sum::<u64>();
            let (epochs, last) = (search.epochs.within(start, offset), Some((segment, position)));
            let copied_bytes = segments.iter().find(|it| it.0 == segment).map_or(0, |it| it.1 - position);
            return Ok(ValidPrefix {
                end: offset,
                epochs,
                last,
                bytes: (kept, total - kept),
                copied_bytes,
                ..empty
            });
        }
        let epochs = stored.filter(|_| is_tiered).unwrap_or_default().within(recovery.log_start, start);
        Ok(ValidPrefix { epochs, ..empty })
    }

    /// A prefix without records, from which a replica fetches the whole log again.
    pub fn into_nothing(self) -> ValidPrefix {
        let (start, end, epochs) = (Offset::ZERO, Offset::ZERO, LeaderEpochCache::default());
        ValidPrefix {
            start,
            end,
            epochs,
            is_tiered: false,
            last: None,
            bytes: (0, self.bytes.0 + self.bytes.1),
            copied_bytes: 0,
            ..self
        }
    }

    /// Whether only the object store has its batches. The producer snapshot after them may be lost too.
    pub fn is_only_remote(&self) -> bool {
        self.is_tiered && self.bytes.0 == 0
    }

    /// The damage that follows the prefix.
    pub fn damage(&self) -> Damage {
        self.damage
    }

    /// The log end offset after the repair.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Whether the segments are empty or missing.
    pub fn is_log_missing(&self) -> bool {
        matches!(self.damage, Damage::Segment(_)) && self.bytes == (0, 0)
    }

    /// The size of what a repair sets aside.
    pub fn rest_bytes(&self) -> u64 {
        self.bytes.1
    }

    /// The free space that [`ValidPrefix::set_rest_aside`] needs.
    pub fn copied_bytes(&self) -> u64 {
        self.copied_bytes
    }

    /// As [`Log::records_up_to`].
    pub fn records_up_to(&self, epoch: LeaderEpoch) -> EpochEnd {
        let none = EpochEnd { epoch: LeaderEpoch::UNKNOWN, end: self.start };
        self.epochs.records_up_to(epoch, self.end).unwrap_or(none)
    }

    /// The state with which to open the log after [`ValidPrefix::set_rest_aside`]. The caller must first make
    /// its offsets durable in the checkpoints.
    pub fn recovery(&self, before: Recovery) -> Recovery {
        let log_start = if self.last.is_some() { before.log_start } else { self.start };
        let recovery_point = before.recovery_point.min(self.end);
        Recovery { clean: false, settled: false, recovery_point, log_start, clean_to: Offset::ZERO, ..before }
    }

    /// Durably moves everything after the prefix to `*.corrupt` files, and removes the files that describe
    /// it.
    pub async fn set_rest_aside<D: Disk>(&self, disk: &D, dir: &Path) -> Result<(), DiskError> {
        if self.damage == Damage::Whole && list_readable(disk, dir).await?.is_none() {
            return set_dir_aside(disk, dir).await;
        }
        self.move_rest(disk, dir).await?;
        // The list changes last, because it may be the only evidence of the damage.
        if let Some(mut list) = segment_list::load(disk, dir).await?.filter(|list| !list.is_empty()) {
            list.entries.retain(|entry| self.last.is_some_and(|(last, _)| entry.end <= last));
            segment_list::store(disk, dir, &list, OldList::Wrong).await?;
        }
        Ok(())
    }

    async fn move_rest<D: Disk>(&self, disk: &D, dir: &Path) -> Result<(), DiskError> {
        let listing = match disk.list(dir).await {
            // An earlier attempt has set the whole directory aside.
            Err(error) if error.kind == DiskErrorKind::NotFound && self.last.is_none() => return Ok(()),
            listing => listing?,
        };
        if self.is_only_remote()
            && !listing.iter().any(|it| FileName::parse(&it.name) == FileName::Log(self.start))
        {
            disk.open(&segment_file(dir, self.start, names::LOG), OpenMode::Truncate).await?;
        }
        let mut names = AsideNames::new(dir, &listing);
        for entry in listing.iter().filter(|entry| self.is_outdated(&entry.name)) {
            disk.remove_file(&dir.join(&entry.name)).await?;
        }
        disk.sync_dir(dir).await.map_err(non_retriable)?;
        // The last segment goes first, so that a crash leaves a log without a gap.
        for entry in listing.iter().rev().filter(|entry| self.is_rest(&entry.name)) {
            let path = dir.join(&entry.name);
            if entry.kind == (EntryKind::File { len: 0 }) {
                disk.remove_file(&path).await?;
            } else {
                disk.open(&path, OpenMode::Write).await?.sync().await.map_err(non_retriable)?;
                disk.rename(&path, &names.next(&entry.name)).await?;
            }
            disk.sync_dir(dir).await.map_err(non_retriable)?;
        }
        if self.damage == Damage::Whole && names.taken.contains(partition_metadata::FILE) {
            disk.rename(&dir.join(partition_metadata::FILE), &names.next(partition_metadata::FILE)).await?;
            disk.sync_dir(dir).await.map_err(non_retriable)?;
        }
        let Some((base, position)) = self.last else { return Ok(()) };
        let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Write).await?;
        let size = file.len().await?;
        if size > position {
            let path = names.next(&format!("{:020}{}", self.end.0, names::LOG));
            if let Err(error) = copy(disk, &file, position..size, &path).await {
                // A retry on a full disk needs the space.
                let _ = disk.remove_file(&path).await;
                return Err(error);
            }
            disk.sync_dir(dir).await.map_err(non_retriable)?;
            file.set_len(position).await?;
            file.sync().await.map_err(non_retriable)?;
        }
        Ok(())
    }

    /// Whether the file has batches, all of which follow the prefix.
    fn is_rest(&self, name: &str) -> bool {
        match (FileName::parse(name), self.last) {
            (FileName::Log(base), last) => last.is_none_or(|(last, _)| base > last),
            (_, last) => last.is_none() && name.ends_with(names::SWAP),
        }
    }

    /// Whether the file is derived from the batches, and may be corrupt or describe the rest. Opening the log
    /// rebuilds it.
    fn is_outdated(&self, name: &str) -> bool {
        // No batch on this disk shows the transactions that are open there.
        if self.is_tiered && FileName::parse(name) == FileName::Producers(self.start) {
            return false;
        }
        let Some((last, _)) = self.last.filter(|_| self.damage != Damage::AnyFile) else {
            // The journal's entries continue the prefix, if there is one.
            let is_token = self.last.is_none() && journal::parse_token(name).is_some();
            let is_derived = !matches!(FileName::parse(name), FileName::Log(_) | FileName::Other);
            return is_token
                || is_derived
                || name == epochs::FILE
                || name.ends_with(names::TRANSACTION_INDEX);
        };
        match (FileName::parse(name), self.damage) {
            (_, Damage::End) => false,
            (FileName::OffsetIndex(base) | FileName::TimeIndex(base), damage) => {
                base >= last || damage == Damage::Segment(base)
            }
            _ => name.ends_with(names::TRANSACTION_INDEX) && names::first_offset(name) > Some(last),
        }
    }
}

impl Search {
    /// Verifies `segments` up to the first defect.
    async fn verify<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        segments: &[(Offset, u64)],
        is_compacted_to: impl Fn(Offset) -> bool,
    ) -> Result<(), DiskError> {
        for (index, segment) in segments.iter().enumerate() {
            let next = segments.get(index + 1).map(|(base, _)| *base);
            let is_valid = match self.verify_segment(disk, dir, *segment, next).await {
                Err(error) if error.kind == DiskErrorKind::Unreadable => false,
                result => result?,
            };
            let end = self.last.map_or(segment.0, |last| last.offset.max(segment.0));
            // Apache Kafka's cleaner leaves gaps between segments, and so does a gap too wide for an index.
            let continues = |next: Offset| {
                next == end || (is_valid && (is_compacted_to(next) || next.0 - end.0 >= GAP_MIN))
            };
            if !next.is_some_and(continues) {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether all batches below `next` are valid.
    async fn verify_segment<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        (base, size): (Offset, u64),
        next: Option<Offset>,
    ) -> Result<bool, DiskError> {
        let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Read).await?;
        let (mut scanner, mut order) = (BatchScanner::new(file, 0, size), OrderValidator::new(base));
        loop {
            let at = match scanner.next().await? {
                ScanStep::Batch(at) => at,
                step => return Ok(step == ScanStep::End),
            };
            if next.is_some_and(|next| at.header.next_offset() > next)
                || scanner.read_verified(&at).await?.is_err()
            {
                return Ok(false);
            }
            if next.is_none() && skips_clean_end(order.expected, &at.header, self.clean_end) {
                return Ok(false);
            }
            if let Err(flaw) = order.admit(&at.header, at.position) {
                // The checksum covers neither the offset nor the epoch, so the previous batch may be the
                // corrupt one.
                if at.position > 0 && flaw != InvalidBatch::TooFar {
                    self.last = self.previous.take();
                }
                return Ok(false);
            }
            let epoch = at.header.leader_epoch;
            if epoch.0 >= 0 && self.epochs.latest().is_none_or(|latest| epoch > latest) {
                self.epochs.assign(epoch, at.header.base_offset);
            }
            let end =
                BatchEnd { segment: base, position: scanner.position(), offset: at.header.next_offset() };
            self.previous = self.last.replace(end);
        }
    }
}

/// The first segment from the damage on of which no batch can be trusted. Earlier ones are repaired when the
/// log is open again.
fn first_lost(list: &SegmentList, defects: &BTreeMap<Offset, Defect>, damage: Damage) -> Option<Offset> {
    let from = match damage {
        Damage::Segment(at) => list.covering(at).map_or(at, |entry| entry.base),
        _ => Offset::ZERO,
    };
    let lost = defects.range(from..).find(|(_, it)| action(**it, Place::Fsynced) == Action::ReplaceSegment);
    lost.map(|(base, _)| *base)
}

/// Lists a directory. `None` if the directory itself is corrupt.
pub(crate) async fn list_readable<D: Disk>(disk: &D, dir: &Path) -> Result<Option<Vec<Entry>>, DiskError> {
    // ext4 leaves a corrupt block out of a listing, and fails only the lookup of a name.
    let looked_up = disk.open(&dir.join(partition_metadata::FILE), OpenMode::Read).await.err();
    match (disk.list(dir).await, looked_up) {
        (Err(error), _) | (_, Some(error)) if error.kind == DiskErrorKind::Unreadable => Ok(None),
        (Err(error), _) if error.kind == DiskErrorKind::NotFound => Ok(Some(Vec::new())),
        (listing, _) => listing.map(Some),
    }
}

/// Durably renames a corrupt directory to `-stray`.
async fn set_dir_aside<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    let name = dir.to_str().and_then(PartitionName::from_dir).expect("a partition's directory");
    let taken = disk.list(Path::new("")).await?;
    let mut names = (0u128..).map(|it| name.renamed_dir(Uuid(it.to_be_bytes()), RenameReason::Damaged));
    let free = names.find(|name| taken.iter().all(|entry| Path::new(&entry.name) != name));
    disk.rename(dir, &free.expect("more numbers than directories")).await?;
    disk.sync_dir(Path::new("")).await.map_err(non_retriable)
}

/// The base offsets and sizes of the segments, in order.
pub(crate) fn segments(listing: &[Entry]) -> Vec<(Offset, u64)> {
    let segment = |entry: &Entry| match (FileName::parse(&entry.name), entry.kind) {
        (FileName::Log(base), EntryKind::File { len }) => Some((base, len)),
        _ => None,
    };
    listing.iter().filter_map(segment).collect()
}

/// Chooses names that replace no file of an earlier repair.
pub(crate) struct AsideNames<'a> {
    dir: &'a Path,
    taken: BTreeSet<String>,
}

impl<'a> AsideNames<'a> {
    pub(crate) fn new(dir: &'a Path, listing: &[Entry]) -> AsideNames<'a> {
        AsideNames { dir, taken: listing.iter().map(|entry| entry.name.clone()).collect() }
    }

    pub(crate) fn next(&mut self, name: &str) -> PathBuf {
        let numbered = (2..).map(|number| format!("{name}.{number}.corrupt"));
        let mut candidates = [format!("{name}.corrupt")].into_iter().chain(numbered);
        self.dir.join(candidates.find(|it| self.taken.insert(it.clone())).expect("more numbers than files"))
    }
}

/// Copies a range to a new file and fsyncs it. Unreadable blocks become zeros.
pub(crate) async fn copy<D: Disk>(
    disk: &D,
    source: &D::File,
    range: std::ops::Range<u64>,
    to: &Path,
) -> Result<(), DiskError> {
    let target = disk.open(to, OpenMode::CreateNew).await?;
    let (mut at, mut unreadable_until) = (range.start, 0);
    while at < range.end {
        let step = if at < unreadable_until { BLOCK_LEN } else { limits().set_aside_copy_bytes };
        let len = ((at + 1).next_multiple_of(step).min(range.end) - at) as usize;
        let bytes = match source.read_at(at, len).await {
            Err(error)
                if error.kind == DiskErrorKind::Unreadable && step == limits().set_aside_copy_bytes =>
            {
                unreadable_until = at + len as u64;
                continue;
            }
            Err(error) if error.kind == DiskErrorKind::Unreadable => Bytes::from(vec![0; len]),
            bytes => bytes?,
        };
        target.write_at(at - range.start, vec![bytes]).await?;
        at += len as u64;
    }
    target.sync().await.map_err(non_retriable)
}

#[cfg(test)]
#[path = "repair_test.rs"]
mod tests;
