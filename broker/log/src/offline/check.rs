//! Verifies one log, and records what a salvage has to do. It changes nothing.
//!
//! An invalid batch is a torn write under the rules by which recovery would truncate the log there. Any other
//! invalid batch is corruption.

use super::data_dir::{Checkpoint, DataDir, tolerate};
use super::files::{self, FileKind};
use super::finding::{Finding, Severity};
use super::index_check::IndexCheck;
use super::metadata::{self, METADATA_TOPIC};
use super::transactions::{Hole, MarkerRepair, Transactions};
use super::walk::{Batch, CorruptRange, Item, Surroundings, Walk};
use crate::append::GAP_MIN;
use crate::evidence::{Action, Defect, Place, action, is_log_start_exact};
use crate::names::{self, FileName, segment_file};
use crate::segment_list::format::{Digest, SegmentList};
use crate::{PartitionName, Recovery, corruption, epochs, journal, partition_metadata};
use model::Offset;
use records::batch::{BatchHeader, split};
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The size of a batch with a transaction marker.
const MARKER_LEN: u64 = 78;

/// The result of verifying a log or a file.
#[derive(Debug, Default)]
pub struct LogCheck {
    /// The log's directory, relative to the data directory.
    pub dir: PathBuf,
    /// The defects and remarks.
    pub findings: Vec<Finding>,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset after recovery or a salvage.
    pub end: Offset,
    /// The number of segments.
    pub segments: u64,
    /// The number of intact batches.
    pub batches: u64,
    /// The number of records in them.
    pub records: u64,
    /// Their size.
    pub bytes: u64,
    /// The transactions whose markers are lost, or may be.
    pub markers: Vec<MarkerRepair>,
    /// The offset from which a salvage drops intact records too. Only the metadata log has one.
    pub truncated_at: Option<Offset>,
    /// Why the log cannot be salvaged.
    pub refusal: Option<String>,
    pub(super) plan: Plan,
}

/// The changes that a salvage makes.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// In offset order.
    pub(super) rewrites: Vec<Rewrite>,
    /// The lost offsets, in order.
    pub(super) lost: Vec<Range<Offset>>,
    /// Files that get the suffix `.corrupt`.
    pub(super) set_aside: Vec<PathBuf>,
    /// A new log start offset.
    pub(super) log_start: Option<Offset>,
    pub(super) lacks_topic_id: bool,
    /// Whether a compaction was interrupted while it replaced segments.
    pub(super) has_swap: bool,
}

/// A segment to write again, or to create in place of a missing one.
#[derive(Debug)]
pub(super) struct Rewrite {
    pub(super) base: Offset,
    /// Its end offset afterwards.
    pub(super) end: Offset,
    pub(super) exists: bool,
    /// The size of the existing file.
    pub(super) size: u64,
    pub(super) around: Surroundings,
    /// The journal's batches that follow the file's.
    pub(super) from_journal: Vec<(PathBuf, Range<u64>)>,
}

impl LogCheck {
    /// Whether the log needs a repair or a salvage.
    pub fn is_corrupt(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == Severity::Corrupt)
    }

    /// The offsets whose records a salvage cannot recover.
    pub fn lost(&self) -> &[Range<Offset>] {
        &self.plan.lost
    }

    /// An estimate of the free space that a salvage needs.
    pub fn space_needed(&self) -> u64 {
        let sizes = || self.plan.rewrites.iter().map(|rewrite| rewrite.size);
        sizes().sum::<u64>() + sizes().max().unwrap_or(0)
    }
}

impl<D: Disk> DataDir<D> {
    /// Verifies the log in `dir`.
    pub async fn check_log(&self, dir: &Path) -> Result<LogCheck, DiskError> {
        if crate::repair::list_readable(&self.disk, dir).await?.is_none() {
            let findings = vec![Finding::corrupt(dir, "the directory is unreadable")];
            let refusal = Some("its directory is unreadable; check the file system".to_owned());
            return Ok(LogCheck { dir: dir.into(), findings, refusal, ..LogCheck::default() });
        }
        let mut checker = Checker::new(self, dir).await?;
        checker.check_log().await?;
        Ok(checker.check)
    }

    /// Verifies one file. An index is compared with its segment.
    pub async fn check_file(&self, path: &Path, kind: FileKind) -> Result<LogCheck, DiskError> {
        let (disk, dir) = (&self.disk, files::parent(path));
        let mut checker = Checker::new(self, dir).await?;
        let base = files::segment_base(path).unwrap_or(Offset::ZERO);
        let invalid =
            |is_invalid: bool| is_invalid.then(|| Finding::corrupt(path, "malformed, or checksum mismatch"));
        let found = match kind {
            FileKind::Segment => checker.check_segment(path, base).await.map(|_| None)?,
            FileKind::OffsetIndex | FileKind::TimeIndex => {
                checker.check_segment(&segment_file(dir, base, names::LOG), base).await.map(|_| None)?
            }
            FileKind::TransactionIndex => invalid(files::transaction_index(disk, path).await?.is_none()),
            FileKind::ProducerSnapshot => invalid(files::producer_snapshot(disk, path).await?.is_none()),
            FileKind::MetadataSnapshot => metadata::check_snapshot(disk, path).await?,
            FileKind::Journal => None,
        };
        let mut check = checker.check;
        check.findings.extend(found);
        Ok(check)
    }
}

/// The state of a verification.
pub(super) struct Checker<'a, D: Disk> {
    pub(super) data: &'a DataDir<D>,
    pub(super) check: LogCheck,
    /// `None` for a directory that no broker would open.
    name: Option<PartitionName>,
    pub(super) listing: Vec<Entry>,
    pub(super) bases: Vec<Offset>,
    pub(super) list: SegmentList,
    pub(super) recovery: Recovery,
    around: Surroundings,
    pub(super) transactions: Transactions,
    /// Whether the next start truncates the log at `check.end`.
    is_torn: bool,
    /// The finding about corruption after the last intact batch, and an offset that the log had reached.
    corrupt_end: Option<(usize, Offset)>,
}

impl<'a, D: Disk> Checker<'a, D> {
    async fn new(data: &'a DataDir<D>, dir: &Path) -> Result<Checker<'a, D>, DiskError> {
        let listing = match data.disk.list(dir).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => Vec::new(),
            listing => listing?,
        };
        let base = |entry: &Entry| match (FileName::parse(&entry.name), entry.kind) {
            (FileName::Log(base), EntryKind::File { .. }) => Some(base),
            _ => None,
        };
        let bases: Vec<Offset> = listing.iter().filter_map(base).collect();
        let name = PartitionName::from_dir(files::name(dir));
        let mut recovery = data.recovery(name.as_ref());
        if listing.iter().any(|entry| entry.name == corruption::FILE) {
            (recovery.clean, recovery.killed) = (false, true);
        }
        let around = Surroundings {
            recovery_point: recovery.recovery_point,
            epochs: epochs::load(&data.disk, dir).await?.unwrap_or_default(),
            is_contiguous: files::name(dir).starts_with(METADATA_TOPIC),
            ..Surroundings::default()
        };
        let first = bases.first().copied().unwrap_or(recovery.log_start);
        let check = LogCheck {
            dir: dir.into(),
            start: first.max(recovery.log_start),
            end: first,
            ..LogCheck::default()
        };
        let transactions = Transactions::default();
        Ok(Checker {
            data,
            check,
            name,
            listing,
            bases,
            list: SegmentList::default(),
            recovery,
            around,
            transactions,
            is_torn: false,
            corrupt_end: None,
        })
    }

    fn has_file(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.listing.iter().any(|entry| is_wanted(&entry.name))
    }

    fn remark(&mut self, severity: Severity, message: &str) {
        self.check.findings.push(Finding::new(severity, &self.check.dir, message));
    }

    async fn check_log(&mut self) -> Result<(), DiskError> {
        if self.has_file(|name| name.ends_with(names::RESET_MARKER)) {
            self.remark(Severity::Repairable, "a snapshot was about to replace this log");
            return Ok(());
        }
        self.check.plan.has_swap = self.has_file(|name| name.ends_with(names::SWAP));
        if self.check.plan.has_swap {
            self.remark(
                Severity::Repairable,
                "a compaction was interrupted, so missing segments are not detected",
            );
        } else {
            self.load_list().await?;
        }
        if self.has_file(|name| name.ends_with(files::KEPT)) {
            self.remark(Severity::Note, "an earlier repair or salvage has kept *.corrupt files");
        }
        let (disk, dir) = (&self.data.disk, self.check.dir.clone());
        let topic_id = partition_metadata::read(disk, &dir).await;
        if let (Ok(Some(found)), Some(name)) = (&topic_id, &self.name) {
            self.check.findings.extend(found.mismatch(name).map(|message| Finding::corrupt(&dir, message)));
        }
        self.check.plan.lacks_topic_id = tolerate(topic_id, &mut self.check.findings)?.is_none();
        if self.has_file(|name| name == epochs::FILE) && epochs::load(disk, &dir).await?.is_none() {
            let message = "empty or malformed; it is rebuilt from the batches";
            self.check.findings.push(Finding::new(Severity::Repairable, dir.join(epochs::FILE), message));
        }
        self.check_start();
        for base in self.bases.clone() {
            if self.is_torn || !self.check_gap(base) {
                break;
            }
            self.check_segment(&segment_file(&dir, base, names::LOG), base).await?;
        }
        self.check_end().await?;
        match self.around.is_contiguous {
            true => self.check_metadata().await,
            false => self.check_producers().await,
        }
    }

    /// Whether an index shows that a segment existed at one of these offsets.
    fn has_index_in(&self, offsets: Range<Offset>) -> bool {
        self.has_file(|name| match FileName::parse(name) {
            FileName::OffsetIndex(base) => {
                offsets.contains(&base) && self.bases.binary_search(&base).is_err()
            }
            _ => false,
        })
    }

    /// Without evidence, a late start is no corruption: Apache Kafka, and a broker on a full disk, delete
    /// segments before they checkpoint the start offset.
    fn check_start(&mut self) {
        let (checkpointed, start) = (self.recovery.log_start, self.check.start);
        if checkpointed >= start || self.check.plan.has_swap || self.around.is_contiguous {
            return;
        }
        // A salvage must not raise this log's start offset, which would delete its remote segments.
        if self.has_file(|name| name == crate::tiered::MARKER) {
            let message = format!("the offsets from {checkpointed} below {start} are in tiered storage");
            return self.remark(Severity::Note, &message);
        }
        let has_entry = self.data.checkpointed(Checkpoint::LogStarts, self.name.as_ref()).is_some();
        let has_topic_id = self.has_file(|name| name == partition_metadata::FILE);
        let is_exact = is_log_start_exact(has_entry, self.data.clean, has_topic_id);
        if self.has_index_in(checkpointed..start)
            || self.lacks_listed(&(checkpointed..start))
            || (is_exact && self.list.entries.is_empty())
        {
            let finding =
                Finding::corrupt(&self.check.dir, "one or more segments before the first file are missing");
            self.check.findings.push(finding.losing(checkpointed, Some(start)));
            self.check.plan.lost.push(checkpointed..start);
            self.check.plan.log_start = Some(start);
        } else if has_entry {
            let message = format!("the log starts at offset {start}, but its checkpoint has {checkpointed}");
            self.remark(Severity::Note, &message);
        }
    }

    /// Checks the offsets between the last segment and the one at `base`. Returns whether the log goes on.
    fn check_gap(&mut self, base: Offset) -> bool {
        let (end, Recovery { log_start, clean_to, .. }) = (self.check.end, self.recovery);
        // Apache Kafka's cleaner leaves gaps between segments.
        let is_compacted = || {
            (base <= self.list.gaps_end(clean_to) || self.list.explains_gap(base))
                && !self.has_index_in(end..base)
                && !self.lacks_listed(&(end..base))
        };
        if base <= end.max(log_start)
            || base.0 - end.0 >= GAP_MIN
            || is_compacted()
            || self.check.plan.has_swap
        {
            return true;
        }
        self.is_torn = self.is_truncated(Defect::Gap);
        let path = segment_file(&self.check.dir, base, names::LOG);
        let finding = match self.is_torn {
            true => {
                Finding::new(Severity::Repairable, path, "torn write before this segment, which is removed")
            }
            false => {
                self.add_hole(Hole { offsets: end..base, lacks_segment: !self.has_index_in(end..base) });
                self.extend_to(base);
                let finding = match self.list.covering(end) {
                    Some(entry) => Finding::corrupt(
                        segment_file(&self.check.dir, entry.base, names::LOG),
                        "the segment is missing or too short",
                    ),
                    None => Finding::corrupt(path, "the segment before this one is missing or too short"),
                };
                finding.losing(end, Some(base))
            }
        };
        self.check.findings.push(finding);
        !self.is_torn
    }

    fn add_hole(&mut self, hole: Hole) {
        if !hole.offsets.is_empty() {
            self.check.plan.lost.push(hole.offsets.clone());
            self.transactions.add_hole(hole);
        }
    }

    /// Plans to continue the log up to `end`, in a new segment unless the last one is rewritten.
    fn extend_to(&mut self, end: Offset) -> &mut Rewrite {
        let (base, rewrites) = (std::mem::replace(&mut self.check.end, end), &mut self.check.plan.rewrites);
        let exists = self.bases.contains(&base);
        if rewrites.last().is_none_or(|last| last.end != base || (exists && last.base != base)) {
            let around = self.around.clone();
            rewrites.push(Rewrite { base, end, exists, size: 0, around, from_journal: Vec::new() });
        }
        let last = rewrites.last_mut().expect("one was just added");
        last.end = end;
        last
    }

    async fn check_segment(&mut self, path: &Path, base: Offset) -> Result<(), DiskError> {
        let (disk, dir) = (&self.data.disk, self.check.dir.clone());
        let is_listed = path == segment_file(&dir, base, names::LOG);
        let next_base =
            self.bases.get(self.bases.partition_point(|it| *it <= base)).copied().filter(|_| is_listed);
        if !is_listed {
            self.recovery = self.data.recovery(None);
        }
        let around = Surroundings { next_base, ..self.around.clone() };
        let mut walk = Walk::within(disk, path, around.clone()).await?;
        // Recovery does not trust the indexes above the recovery point.
        let is_fsynced = |next| next <= self.recovery.recovery_point || !self.data.is_data_dir;
        let has_indexes = is_listed && (self.recovery.clean || next_base.is_some_and(is_fsynced));
        let mut indexes = if has_indexes { Some(IndexCheck::open(disk, &dir, base).await?) } else { None };
        // Apache Kafka leaves the active indexes of the metadata log preallocated.
        if let Some(indexes) = indexes.as_mut().filter(|_| self.around.is_contiguous && next_base.is_none()) {
            indexes.allow_preallocation(base);
        }
        let (mut is_corrupt, mut size, mut digest) = (false, 0, Digest::default());
        (self.check.segments, self.check.end) = (self.check.segments + 1, base);
        while !self.is_torn
            && let Some(item) = walk.next().await?
        {
            match item {
                Item::Batch(batch) => {
                    size = batch.position + batch.bytes.len() as u64;
                    if let Some(flaw) = &batch.flaw {
                        if self.is_torn_write(path, batch.position..size, flaw, false) {
                            break;
                        }
                        let message = format!("{flaw}; the records are intact");
                        self.check.findings.push(Finding::corrupt(path, message).at(batch.position..size));
                        is_corrupt = true;
                    }
                    indexes.iter_mut().for_each(|indexes| indexes.add(&batch));
                    digest.add(&batch.header);
                    self.add_batch(&batch);
                }
                Item::Corrupt(range) => {
                    size = range.bytes.end;
                    let is_last_write = range.is_incomplete && next_base.is_none();
                    if !self.is_torn_write(path, range.bytes.clone(), &range.cause, is_last_write) {
                        let stated_end = walk.stated_end(range.bytes.start, range.from).await?;
                        self.add_corruption(path, range, next_base, stated_end);
                        is_corrupt = true;
                    }
                }
            }
        }
        if is_corrupt {
            let (end, from_journal) = (self.check.end, Vec::new());
            self.check.plan.rewrites.push(Rewrite { base, end, exists: true, size, around, from_journal });
            return Ok(());
        }
        self.check_entry(path, base, size, digest);
        if let Some(indexes) = indexes.filter(|_| !self.is_torn && size > 0) {
            for finding in indexes.finish() {
                self.check
                    .plan
                    .set_aside
                    .extend((finding.severity == Severity::Corrupt).then(|| finding.path.clone()));
                self.check.findings.push(finding);
            }
        }
        Ok(())
    }

    fn add_batch(&mut self, batch: &Batch) {
        self.transactions.add(batch);
        self.around.epoch = Some(batch.header.leader_epoch);
        self.check.end = batch.header.next_offset();
        self.check.batches += 1;
        self.check.records += batch.header.record_count as u64;
        self.check.bytes += batch.bytes.len() as u64;
    }

    /// Whether a crash explains a defect after the batches so far.
    fn is_truncated(&self, defect: Defect) -> bool {
        let place =
            if self.recovery.clean { Place::Fsynced } else { Place::of(self.check.end, &self.recovery) };
        action(defect, place) == Action::Truncate
    }

    /// Whether recovery would truncate the log at these invalid bytes. Adds the finding if so.
    fn is_torn_write(&mut self, path: &Path, bytes: Range<u64>, cause: &str, is_last_write: bool) -> bool {
        self.is_torn =
            self.is_truncated(if is_last_write { Defect::PartialWrite } else { Defect::InvalidBatch });
        if self.is_torn {
            let message = format!("torn write ({cause}); the log is truncated at offset {}", self.check.end);
            self.check.findings.push(Finding::new(Severity::Repairable, path, message).at(bytes));
        }
        self.is_torn
    }

    fn add_corruption(
        &mut self,
        path: &Path,
        range: CorruptRange,
        next_base: Option<Offset>,
        stated: Option<Offset>,
    ) {
        let CorruptRange { bytes, from, to, cause, is_old_format, .. } = range;
        if is_old_format {
            self.check.refusal = Some("it has messages in the format of Apache Kafka before 0.11".to_owned());
        }
        let len = bytes.end - bytes.start;
        let lacks_marker = to.is_some_and(|to| len < MARKER_LEN || (to == from.plus(1) && len != MARKER_LEN));
        let to = to.or(next_base.map(|next| if next.0 - from.0 < GAP_MIN { next } else { from }));
        match to {
            Some(to) if lacks_marker => self.check.plan.lost.extend((from < to).then_some(from..to)),
            Some(to) => self.add_hole(Hole { offsets: from..to, lacks_segment: false }),
            None => self.corrupt_end = Some((self.check.findings.len(), stated.unwrap_or(from))),
        }
        self.check.end = to.unwrap_or(from);
        self.check.findings.push(Finding::corrupt(path, cause).at(bytes).losing(from, to));
    }

    /// Compares the log's end with its recovery point and with the journal. A salvage continues the log up to
    /// the highest offset that it is known to have reached, so that no offset is used twice.
    async fn check_end(&mut self) -> Result<(), DiskError> {
        let (data, end, recovery_point) = (self.data, self.check.end, self.recovery.recovery_point);
        let (mut reached, first_finding) = (recovery_point, self.check.findings.len());
        let lacks_segment = self.corrupt_end.is_none() && end.max(self.recovery.log_start) < recovery_point;
        if lacks_segment {
            let what = if self.bases.is_empty() { "has no segments" } else { "ends too early" };
            let finding = Finding::corrupt(
                &self.check.dir,
                format!("the log {what}, but had reached offset {reached}"),
            );
            self.check.findings.push(finding.losing(end, Some(reached)));
        }
        let first_hole = self.check.plan.lost.len();
        let from_journal = self.check_journal(&mut reached, lacks_segment).await?;
        if self.corrupt_end.is_some() || self.check.findings.len() > first_finding {
            let committed = data.checkpointed(Checkpoint::HighWatermarks, self.name.as_ref());
            let known = [Some(reached), committed, self.corrupt_end.map(|(_, stated)| stated)];
            let restored = std::mem::replace(&mut self.check.end, end);
            let reached =
                known.into_iter().flatten().filter(|it| it.0 - end.0 < GAP_MIN).fold(restored, Offset::max);
            self.add_hole(Hole { offsets: restored..reached, lacks_segment });
            if reached > end {
                self.extend_to(reached).from_journal = from_journal;
            }
        }
        if let Some((finding, _)) = self.corrupt_end {
            let finding = &mut self.check.findings[finding];
            let lost = self.check.plan.lost.get(first_hole);
            if lost.is_some() || self.check.end > end || self.recovery.clean {
                (finding.lost_from, finding.lost_to) = (lost.map(|it| it.start), lost.map(|it| it.end));
            }
        }
        if let Some(at) = &data.lost_frames
            && self.has_file(|name| journal::parse_token(name).is_some())
        {
            let message = format!(
                "the journal has lost frames from {at}, which may have had later records of this log"
            );
            self.check.findings.push(Finding::corrupt(&self.check.dir, message).losing(self.check.end, None));
        }
        Ok(())
    }

    /// Continues the log with the journal's entries, and returns their locations. A corrupt entry raises
    /// `reached`.
    async fn check_journal(
        &mut self,
        reached: &mut Offset,
        lacks_segment: bool,
    ) -> Result<Vec<(PathBuf, Range<u64>)>, DiskError> {
        let (data, mut from_journal) = (self.data, Vec::new());
        let entries = self.name.as_ref().and_then(|name| data.journal.get(name));
        for (path, entry) in entries.map(Vec::as_slice).unwrap_or_default() {
            let (end, Range { start: from, end: to }) = (self.check.end, entry.offsets.clone());
            if to <= end || from.0 - end.0 >= GAP_MIN {
                continue;
            }
            if !entry.is_valid {
                if !entry.was_fsynced {
                    break;
                }
                let finding = Finding::corrupt(
                    path,
                    format!("checksum mismatch in records of {}", self.check.dir.display()),
                );
                self.check.findings.push(finding.at(entry.range.clone()).losing(end.max(from), Some(to)));
                *reached = to.max(*reached);
                continue;
            }
            if from > end.max(*reached) && self.corrupt_end.is_none() {
                let message = "the journal has later records, but not the ones that continue the log";
                self.check.findings.push(Finding::corrupt(&self.check.dir, message).losing(end, Some(from)));
            }
            self.add_hole(Hole { offsets: end..from, lacks_segment });
            for batch in journal_batches(&data.disk, path, entry.range.clone()).await? {
                if batch.header.base_offset >= self.check.end {
                    self.add_batch(&batch);
                }
            }
            from_journal.push((path.clone(), entry.range.clone()));
        }
        Ok(from_journal)
    }
}

/// The batches of a valid entry of the journal.
pub(super) async fn journal_batches<D: Disk>(
    disk: &D,
    path: &Path,
    range: Range<u64>,
) -> Result<Vec<Batch>, DiskError> {
    let file = disk.open(path, OpenMode::Read).await?;
    let bytes = file.read_at(range.start, (range.end - range.start) as usize).await?;
    let batches = split(bytes).map_while(Result::ok).map_while(|bytes| {
        Some(Batch { position: range.start, header: BatchHeader::parse(&bytes).ok()?, bytes, flaw: None })
    });
    Ok(batches.collect())
}

#[cfg(test)]
#[path = "check_test.rs"]
mod tests;
