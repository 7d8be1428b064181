//! Compares the files of a closed log with its segment list, and prepares them for opening.
//!
//! A listed segment with a defect stays in the log, even without a file. The log therefore keeps its start
//! offset, and a read fails instead of skipping the records. An unlisted segment is adopted after a check of
//! its end.
//!
//! The list can be an older copy. A gap after its last entry is therefore a defect even in a compacted log,
//! because only Kafka's cleaner leaves gaps between segments.

use super::format::{ListEntry, SegmentList, aborted_checksum};
use super::{ListState, Reach};
use crate::append::GAP_MIN;
use crate::batch_scanner::{BatchScanner, OrderValidator, ScanStep};
use crate::checkpoint::non_retriable;
use crate::evidence::{Action, Defect, Place, action};
use crate::index::{IndexEntry, last_on_file};
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::open::FoundSegment;
use crate::repair::AsideNames;
use crate::segment::{Indexes, SealedSegment, remove_files};
use crate::staged_files::StagedFiles;
use crate::time_index::TimeEntry;
use crate::{Log, LogConfig, OpenError, Recovery, recovery};
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, OpenMode};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What the broker knows about a log from outside its directory.
#[derive(Clone, Copy, Debug, Default)]
pub struct Expectations {
    /// The topic's policy.
    pub is_compacted: bool,
    /// See [`crate::is_log_start_exact`].
    pub is_log_start_exact: bool,
    /// Whether the topic uses tiered storage, so that the first segments may be in an object store.
    pub is_tiered: bool,
}

/// What a start has corrected by itself. The caller logs it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Corrections {
    /// Whether the segment list was corrupt, and is built again from the files.
    pub has_dropped_list: bool,
    /// The new names of segments that another one has replaced.
    pub set_aside: Vec<PathBuf>,
    /// The offset from which the transaction indexes differed from the list, and were rebuilt.
    pub aborted_from: Option<Offset>,
}

impl SegmentList {
    /// The offset up to which a log that may be compacted up to `compacted_to` can have gaps between its
    /// segments. Only Apache Kafka's cleaner leaves them, and Kafka has not run since the list was written.
    pub(crate) fn gaps_end(&self, compacted_to: Offset) -> Offset {
        self.end().map_or(compacted_to, |end| end.min(compacted_to))
    }

    /// Removes the entries that say nothing about `files`, which are base offsets with sizes. Returns the
    /// defects that the names and sizes show, and those that were found earlier.
    pub(crate) fn compare(&mut self, files: &[(Offset, u64)], log_start: Offset) -> BTreeMap<Offset, Defect> {
        let sizes: BTreeMap<Offset, u64> = files.iter().copied().collect();
        self.entries.retain(|entry| {
            // The number and the sizes of the lost segments were not known, and some are back.
            let is_restored = match entry.defect {
                Some(Defect::Gap) => sizes.range(entry.base.plus(1)..entry.end).next().is_some(),
                Some(Defect::Missing) if entry.size == 0 => {
                    // The first segment can begin below the log start offset.
                    let from = if entry.base == log_start { Offset::ZERO } else { entry.base };
                    sizes.range(from..=entry.base).next().is_some()
                }
                _ => false,
            };
            !is_restored && Place::of_segment(entry.end, log_start) != Place::Deleted
        });
        let defect_of = |entry: &ListEntry| match sizes.get(&entry.base) {
            None => Some(Defect::Missing),
            Some(size) if *size != entry.size => Some(Defect::OtherContent),
            Some(_) => entry.defect.filter(|defect| *defect != Defect::Missing),
        };
        let listed = self.entries.iter().filter_map(|entry| Some((entry.base, defect_of(entry)?)));
        let replaced = sizes.keys().filter(|base| self.covering(**base).is_some_and(|it| it.base != **base));
        listed.chain(replaced.map(|base| (*base, Defect::Overlap))).collect()
    }
}

/// The comparison for one start.
#[derive(Default)]
pub(crate) struct Comparison {
    list: SegmentList,
    /// The offsets and the checksum of the aborted transactions of each line, also of one that is outdated
    /// because an operator has restored files.
    aborted: Vec<(Range<Offset>, u32)>,
    reach: Reach,
    defects: BTreeMap<Offset, Defect>,
    corrections: Corrections,
}

impl Comparison {
    /// Reads the list.
    pub(crate) async fn load<D: Disk>(disk: &D, dir: &Path) -> Result<Comparison, DiskError> {
        let mut comparison = Comparison::default();
        match super::load(disk, dir).await? {
            Some(list) => {
                let entries = list.entries.iter().map(|entry| (entry.base..entry.end, entry.aborted));
                comparison.aborted = entries.chain(list.tail.clone()).collect();
                let tail = list.tail.as_ref().map(|(offsets, _)| offsets.end);
                (comparison.reach, comparison.list) = (Reach { entries: list.end(), tail }, list);
            }
            None => {
                super::remove(disk, dir).await?;
                comparison.corrections.has_dropped_list = true;
            }
        }
        Ok(comparison)
    }

    /// Changes `segments` to those that the log must have, and raises the recovery point to the end of the
    /// list.
    pub(crate) async fn apply<D: Disk>(
        &mut self,
        (disk, dir): (&D, &Path),
        (config, expected): (&LogConfig, Expectations),
        segments: &mut Vec<FoundSegment>,
        recovery: &mut Recovery,
    ) -> Result<(), OpenError> {
        let files: Vec<(Offset, u64)> = segments.iter().map(|it| (it.base, it.size)).collect();
        self.defects = self.list.compare(&files, recovery.log_start);
        let mut all: BTreeMap<Offset, FoundSegment> = segments.iter().map(|it| (it.base, *it)).collect();
        for &ListEntry { base, size, .. } in &self.list.entries {
            let segment = all.entry(base).or_insert(FoundSegment::empty(base));
            (segment.size, segment.is_listed) = (size, true);
        }
        if let Some(end) = self.list.end() {
            self.check_successor(disk, dir, &mut all, end, recovery.recovery_point).await?;
            recovery.recovery_point = recovery.recovery_point.max(end);
        } else if let Some(&first) = all.keys().next()
            && expected.is_log_start_exact
            && !expected.is_tiered
            && (recovery.log_start.plus(1)..=recovery.recovery_point).contains(&first)
        {
            self.add_missing(&mut all, recovery.log_start);
        }
        let gaps_to = if expected.is_compacted { super::ALL.end } else { recovery.clean_to };
        check_unlisted(&mut self.defects, disk, dir, &all, recovery, self.list.gaps_end(gaps_to)).await?;
        let mut staged = StagedFiles::new(disk, dir);
        segments.clear();
        for (base, mut segment) in all {
            match self.defects.get(&base).map(|defect| action(*defect, Place::Fsynced)) {
                Some(Action::SetAside) => {
                    self.corrections.set_aside.push(set_aside(disk, dir, base).await?);
                    continue;
                }
                Some(Action::ReplaceSegment) => segment.is_lost = true,
                _ => {}
            }
            if segment.is_listed && segment.as_sealed().is_none() {
                let (mut offsets, mut times) = (0, 0);
                if let Some(indexes) = build_indexes(disk, dir, config, &segment).await? {
                    let it =
                        recovery::store_indexes(disk, dir, base, segment.size, indexes, &mut staged).await?;
                    (offsets, times) = (it.offset_entries, it.time_entries);
                } else {
                    self.defects.entry(base).or_insert(Defect::InvalidBatch);
                }
                segment.offset_index = Some(u64::from(offsets) * OffsetEntry::LEN as u64);
                segment.time_index = Some(u64::from(times) * TimeEntry::LEN as u64);
            }
            segments.push(segment);
        }
        Ok(staged.finish().await?)
    }

    /// Adds one segment in the place of lost ones whose number and sizes are unknown.
    fn add_missing(&mut self, all: &mut BTreeMap<Offset, FoundSegment>, base: Offset) {
        self.defects.insert(base, Defect::Missing);
        all.insert(base, FoundSegment { is_listed: true, ..FoundSegment::empty(base) });
    }

    /// Checks the segment that began at the `end` of the list.
    async fn check_successor<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        all: &mut BTreeMap<Offset, FoundSegment>,
        end: Offset,
        recovery_point: Offset,
    ) -> Result<(), OpenError> {
        match all.range(end..).next().map(|(base, _)| *base) {
            Some(next) if next == end || next.0 - end.0 >= GAP_MIN => {}
            Some(next) if next <= recovery_point => self.add_missing(all, end),
            _ if end < recovery_point => return Err(OpenError::Lost { end, reached: recovery_point }),
            // Nothing here shows that it had records. Recovery and the journal may show that.
            _ => {
                disk.open(&segment_file(dir, end, names::LOG), OpenMode::Truncate).await?;
                disk.sync_dir(dir).await.map_err(non_retriable)?;
                all.insert(end, FoundSegment::empty(end));
            }
        }
        Ok(())
    }

    /// Gives a log that was opened from those segments their digests and defects.
    pub(crate) async fn attach<D: Disk>(&self, log: &mut Log<D>) -> Result<(), DiskError> {
        log.list = ListState { is_kept: true, reach: self.reach, ..ListState::default() };
        if !log.sealed.is_empty() {
            for segment in Arc::make_mut(&mut log.sealed) {
                let entry = self.list.covering(segment.base);
                segment.digest = entry.map_or(segment.digest, |entry| entry.digest);
                segment.defect = self.defects.get(&segment.base).copied();
                log.list.is_stale |= entry.is_none_or(|entry| entry.defect != segment.defect);
            }
        }
        if self.reach.entries > Some(log.active.base) {
            super::remove(&log.disk, &log.dir).await?;
            log.list.reach = Reach::default();
        }
        Ok(())
    }

    /// Rebuilds the aborted transactions if they differ from the list. The log must have its producers.
    pub(crate) async fn finish<D: Disk>(self, log: &mut Log<D>) -> Result<Corrections, OpenError> {
        let aborted = log.aborted_transactions();
        let (mut differing, mut rest): (Vec<Range<Offset>>, _) = (Vec::new(), super::ALL);
        for (offsets, crc) in self.aborted {
            rest.start = offsets.end;
            if offsets.end > log.start && aborted_checksum(&aborted, &offsets) != crc {
                let start =
                    differing.pop_if(|last| last.end == offsets.start).map_or(offsets.start, |it| it.start);
                differing.push(start..offsets.end);
            }
        }
        let aborted_from = differing.first().map(|offsets| offsets.start);
        if aborted_from.is_some() {
            // A changed offset may have moved an entry beyond the list.
            differing.push(rest);
            differing.iter().for_each(|offsets| log.producer_state.transactions.discard(offsets.clone()));
            log.rebuild_aborted(differing).await?;
            log.list.is_stale = true;
        }
        for (index, offsets) in log.lost_segments(&super::ALL) {
            let lacks_aborted = match self.list.covering(offsets.start) {
                Some(entry) => entry.aborted != aborted_checksum(&aborted, &offsets),
                None => log.sealed[index].lacks_aborted || log.producer_state.transactions.has_files(),
            };
            Arc::make_mut(&mut log.sealed)[index].lacks_aborted = lacks_aborted;
        }
        Ok(Corrections { aborted_from, ..self.corrections })
    }
}

/// Adds the gaps and overlaps after the fsynced segments that the list lacks.
pub(crate) async fn check_unlisted<D: Disk>(
    defects: &mut BTreeMap<Offset, Defect>,
    disk: &D,
    dir: &Path,
    all: &BTreeMap<Offset, FoundSegment>,
    recovery: &Recovery,
    gaps_end: Offset,
) -> Result<(), DiskError> {
    for (found, &next) in all.values().zip(all.keys().skip(1)) {
        let is_known = found.is_listed || defects.contains_key(&found.base);
        let is_checked = !is_known && recovery.log_start < next && next <= recovery.recovery_point;
        let Some(segment) = found.as_sealed().filter(|_| is_checked) else { continue };
        let (end, indexed) = match ends(disk, dir, segment).await {
            Ok(Some(ends)) => ends,
            // A read or the scrub finds the cause.
            Ok(None) | Err(DiskError { kind: DiskErrorKind::Unreadable, .. }) => continue,
            Err(error) => return Err(error),
        };
        if (1..GAP_MIN).contains(&(next.0 - end.0)) && next > gaps_end {
            defects.insert(found.base, Defect::Gap);
        }
        // After a crash, the later batches can instead be ones that an earlier release has moved.
        let is_merged = recovery.clean || end <= recovery.clean_to;
        if is_merged && (next..end).contains(&indexed) && all.range(end..).next().is_some() {
            let replaced = all.range(next..end).filter(|(_, it)| !it.is_listed);
            defects.extend(replaced.map(|(base, _)| (*base, Defect::Overlap)));
        }
    }
    Ok(())
}

/// The end offset of a segment's batches, and the highest offset in its indexes. `None` if a header is
/// invalid.
async fn ends<D: Disk>(
    disk: &D,
    dir: &Path,
    SealedSegment { base, size, offset_entries, time_entries, .. }: SealedSegment,
) -> Result<Option<(Offset, Offset)>, DiskError> {
    let last = last_on_file::<D, OffsetEntry>(disk, dir, base, offset_entries).await?;
    let last_time = last_on_file::<D, TimeEntry>(disk, dir, base, time_entries).await?;
    let indexed = last.map(|it| it.offset).max(last_time.map(|it| it.offset)).unwrap_or(base);
    let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Read).await?;
    // The index of a shortened file can point beyond its end.
    let from = last.map(|it| u64::from(it.position)).filter(|position| *position < size).unwrap_or(0);
    let (mut scanner, mut end) = (BatchScanner::new(file, from, size), base);
    loop {
        match scanner.next().await? {
            ScanStep::Batch(at) if at.header.base_offset >= end => end = at.header.next_offset(),
            ScanStep::End => return Ok(Some((end, indexed))),
            ScanStep::Batch(_) | ScanStep::InvalidBatch(_) => return Ok(None),
        }
    }
}

/// Builds a segment's indexes. `None` if a header is invalid or unreadable.
pub(crate) async fn build_indexes<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    segment: &FoundSegment,
) -> Result<Option<Indexes>, DiskError> {
    if segment.is_lost {
        return Ok(None);
    }
    let file = disk.open(&segment_file(dir, segment.base, names::LOG), OpenMode::Read).await?;
    let mut scanner = BatchScanner::new(file, 0, segment.size);
    let (mut indexes, mut order) = (Indexes::new(segment.base), OrderValidator::new(segment.base));
    loop {
        match scanner.next().await {
            Ok(ScanStep::Batch(at)) if order.admit(&at.header, at.position).is_ok() => {
                indexes.add_batch(&at.header, at.position, config);
            }
            Ok(ScanStep::End) => return Ok(Some(indexes)),
            Err(error) if error.kind != DiskErrorKind::Unreadable => return Err(error),
            _ => return Ok(None),
        }
    }
}

/// Durably renames a segment to `*.corrupt`, and removes its indexes. Returns the new name.
async fn set_aside<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<PathBuf, DiskError> {
    let kept = AsideNames::new(dir, &disk.list(dir).await?).next(&format!("{:020}{}", base.0, names::LOG));
    disk.rename(&segment_file(dir, base, names::LOG), &kept).await?;
    remove_files(disk, dir, base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?;
    disk.sync_dir(dir).await.map_err(non_retriable)?;
    Ok(kept)
}
