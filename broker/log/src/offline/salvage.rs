//! Replaces corrupt segments with their intact batches, or takes a whole log out of use.
//!
//! Records keep their offsets. An empty batch, like those that compaction leaves, takes the place of lost
//! offsets. So the segments stay adjacent, the checkpoints stay true, and no offset is used twice.
//!
//! The original of a segment is first copied to `*.corrupt`, and one rename then replaces the segment. After
//! an interruption each segment is either the old or the new one, and another salvage does the rest.

use super::blocks::Blocks;
use super::check::{LogCheck, Rewrite, journal_batches};
use super::data_dir::{Checkpoint, DataDir};
use super::files::{self, KEPT};
use super::metadata::{METADATA_TOPIC, Replicas};
use super::transactions::{MarkerRepair, Outcome};
use super::walk::{Batch, Item, Surroundings, Walk};
use crate::checkpoint::{write_checked_offsets, write_offsets};
use crate::dir::{boot_id, clean_shutdown, incomplete};
use crate::epochs::{self, LeaderEpochCache};
use crate::names::{self, FileName, segment_file};
use crate::segment::remove_files;
use crate::temp_segment::empty_batch;
use crate::{JournalReplay, Log, LogConfig, OpenError, PartitionName, Recovery, RenameReason, RestoreError};
use crate::{lost_offsets, partition_metadata, segment_list, swap, tiered};
use bytes::Bytes;
use model::limits::limits;
use model::{LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};
use records::batch::BatchHeader;
use records::control::TransactionMarker;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const REMOTE_LOG_METADATA_TOPIC: &str = "__remote_log_metadata";

/// A salvage has failed. It can be repeated.
#[derive(Debug, thiserror::Error)]
pub enum SalvageError {
    /// The disk failed, or is full.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Recovery rejects the log.
    #[error("the log cannot be opened: {0}")]
    Open(OpenError),
}

impl From<OpenError> for SalvageError {
    fn from(error: OpenError) -> SalvageError {
        match error {
            OpenError::Disk(error) => SalvageError::Disk(error),
            error => SalvageError::Open(error),
        }
    }
}

impl<D: Disk> DataDir<D> {
    /// Salvages a log whose `check` has no refusal, and opens it as a start would. Returns the kept files.
    pub async fn salvage(
        &mut self,
        name: &PartitionName,
        check: &mut LogCheck,
        replicas: &Replicas,
    ) -> Result<Vec<PathBuf>, SalvageError> {
        assert!(check.refusal.is_none(), "the log cannot be salvaged");
        let (disk, dir, mut kept) = (self.disk.clone(), name.dir(), Vec::new());
        match disk.create_dir(&dir).await {
            Err(error) if error.kind != DiskErrorKind::AlreadyExists => return Err(error.into()),
            _ => disk.sync_dir(Path::new("")).await?,
        }
        if check.plan.has_swap {
            swap::recover(&disk, &dir, &disk.list(&dir).await?).await?;
            *check = self.check_log(&dir).await?;
        }
        if check.plan.lacks_topic_id {
            kept.push(set_aside(&disk, &dir.join(partition_metadata::FILE)).await?);
        }
        if let Some(id) = replicas.topic_id(name)
            && matches!(partition_metadata::read(&disk, &dir).await, Ok(None))
        {
            partition_metadata::write(&disk, &dir, id).await?;
        }
        if self.may_be_tiered(name, replicas).await? && !check.plan.lost.is_empty() {
            lost_offsets::add(&disk, &dir, &check.plan.lost).await?;
            keep_log_start(&disk, check).await?;
            split_missing_segments(&disk, check).await?;
        }
        if let Some(start) = check.plan.log_start {
            self.change_checkpoint(Checkpoint::LogStarts, name, |_| Some(start)).await?;
        }
        for path in &check.plan.set_aside {
            kept.push(set_aside(&disk, path).await?);
        }
        for rewrite in &check.plan.rewrites {
            let path = segment_file(&dir, rewrite.base, names::LOG);
            kept.extend(replace_segment(&disk, &path, rewrite, &check.markers).await?);
        }
        remove_outdated_snapshots(&disk, check).await?;
        let end = check.end.max(check.start);
        for checkpoint in [Checkpoint::HighWatermarks, Checkpoint::RecoveryPoints] {
            self.change_checkpoint(checkpoint, name, |offset| offset.map(|it| it.min(end))).await?;
        }
        self.reopen(name).await?;
        Ok(kept)
    }

    /// The offline tools read no topic configs. Only a cluster that has had tiered topics lists remote
    /// segments.
    pub async fn may_be_tiered(&self, name: &PartitionName, replicas: &Replicas) -> Result<bool, DiskError> {
        let list = PartitionName::new(REMOTE_LOG_METADATA_TOPIC, PartitionIndex(0));
        if replicas.others(&list).is_some() {
            return Ok(!name.topic.starts_with("__"));
        }
        match self.disk.open(&name.dir().join(tiered::MARKER), OpenMode::Read).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => Ok(false),
            opened => opened.map(|_| true),
        }
    }

    /// Rebuilds the indexes and the producer state, and removes the corruption marker and the journal tokens.
    async fn reopen(&mut self, name: &PartitionName) -> Result<(), SalvageError> {
        let config = LogConfig { producers: name.topic != METADATA_TOPIC, ..LogConfig::default() };
        let recovery = Recovery { clean: false, ..self.recovery(Some(name)) };
        // The salvage has changed the segments, and has accepted their gaps.
        crate::segment_list::remove(&self.disk, &name.dir()).await?;
        let expected = crate::Expectations { is_compacted: true, ..Default::default() };
        let opening = crate::Opening { recovery, expected, entries: None };
        let (mut log, _) = Log::open(self.disk.clone(), name.dir(), config, opening).await?;
        if !self.clean && self.replay.is_none() {
            self.replay = Some(JournalReplay::read(&self.disk).await?);
        }
        if let Some(journal) = &self.replay {
            log.replay_journal(&self.disk, journal, crate::OnLoss::Repair)
                .await
                .map_err(RestoreError::into_disk)?;
        }
        log.close().await?;
        Ok(())
    }

    /// Renames a partition's directory to `-stray`, and removes its checkpoint entries. Returns the new name,
    /// if the directory existed.
    ///
    /// The next start reports the replica as incomplete. An earlier release does not, so if other nodes may
    /// have replicas, its start at least counts as one after a power loss.
    pub async fn discard(
        &mut self,
        name: &PartitionName,
        replicas: &Replicas,
        unique: Uuid,
    ) -> Result<Option<PathBuf>, DiskError> {
        if name.topic != METADATA_TOPIC {
            incomplete::add(&self.disk, name).await?;
            if replicas.others(name).is_none_or(|others| !others.is_empty()) {
                boot_id::remove(&self.disk).await?;
                clean_shutdown::remove(&self.disk).await?;
            }
        }
        let stray = name.renamed_dir(unique, RenameReason::Stray);
        let kept = match self.disk.rename(&name.dir(), &stray).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => None,
            renamed => renamed.map(|()| Some(stray))?,
        };
        self.disk.sync_dir(Path::new("")).await?;
        for checkpoint in Checkpoint::ALL {
            self.change_checkpoint(checkpoint, name, |_| None).await?;
        }
        Ok(kept)
    }

    /// The checkpoint files that are malformed or unreadable.
    pub fn corrupt_checkpoints(&self) -> Vec<&'static str> {
        self.corrupt_checkpoints.iter().map(|checkpoint| checkpoint.file()).collect()
    }

    /// Renames those files, so that a start treats them as empty. Returns their new names.
    pub async fn set_aside_checkpoints(&mut self) -> Result<Vec<PathBuf>, DiskError> {
        let mut kept = Vec::new();
        for checkpoint in std::mem::take(&mut self.corrupt_checkpoints) {
            kept.push(set_aside(&self.disk, Path::new(checkpoint.file())).await?);
        }
        Ok(kept)
    }

    async fn change_checkpoint(
        &mut self,
        checkpoint: Checkpoint,
        name: &PartitionName,
        change: impl FnOnce(Option<Offset>) -> Option<Offset>,
    ) -> Result<(), DiskError> {
        let offsets = self.checkpoints.entry(checkpoint).or_default();
        let old = offsets.remove(name);
        let new = change(old);
        offsets.extend(new.map(|new| (name.clone(), new)));
        match checkpoint {
            _ if new == old => Ok(()),
            Checkpoint::LogStarts => write_checked_offsets(&self.disk, checkpoint.file(), offsets).await,
            _ => write_offsets(&self.disk, checkpoint.file(), offsets).await,
        }
    }
}

/// Plans empty batches for the lost first segments, because a higher log start offset would delete their
/// remote copies.
async fn keep_log_start<D: Disk>(disk: &D, check: &mut LogCheck) -> Result<(), DiskError> {
    if let Some(end) = check.plan.log_start.take() {
        let epochs = epochs::load(disk, &check.dir).await?.unwrap_or_default();
        let (base, around) = (check.plan.lost[0].start, Surroundings { epochs, ..Surroundings::default() });
        check
            .plan
            .rewrites
            .insert(0, Rewrite { base, end, exists: false, size: 0, around, from_journal: vec![] });
    }
    Ok(())
}

/// Plans a segment for each missing one of which a file is left. The broker can then replace those that the
/// store has, and keep the others.
async fn split_missing_segments<D: Disk>(disk: &D, check: &mut LogCheck) -> Result<(), DiskError> {
    let listed = segment_list::load(disk, &check.dir).await?.unwrap_or_default();
    let mut bases = BTreeSet::from_iter(listed.entries.iter().map(|entry| entry.end));
    for entry in disk.list(&check.dir).await? {
        if let FileName::OffsetIndex(base) = FileName::parse(&entry.name) {
            bases.insert(base);
        }
    }
    for mut rest in std::mem::take(&mut check.plan.rewrites) {
        let is_missing = !rest.exists && rest.from_journal.is_empty();
        let (first, last) = (rest.base, rest.end);
        for end in bases.iter().copied().filter(|base| is_missing && first < *base && *base < last) {
            let (base, around) = (std::mem::replace(&mut rest.base, end), rest.around.clone());
            check.plan.rewrites.push(Rewrite {
                base,
                end,
                exists: false,
                size: 0,
                around,
                from_journal: vec![],
            });
        }
        check.plan.rewrites.push(rest);
    }
    Ok(())
}

/// An unused name for keeping the file at `path`.
async fn kept_path<D: Disk>(disk: &D, path: &Path) -> Result<PathBuf, DiskError> {
    let (listing, name) = (disk.list(files::parent(path)).await?, files::name(path));
    let numbered = (1..).map(|number| format!("{name}.{number}{KEPT}"));
    let mut names = std::iter::once(format!("{name}{KEPT}")).chain(numbered);
    let unused = names.find(|name| listing.iter().all(|entry| entry.name != *name));
    Ok(path.with_file_name(unused.expect("the numbers do not end")))
}

async fn set_aside<D: Disk>(disk: &D, path: &Path) -> Result<PathBuf, DiskError> {
    let kept = kept_path(disk, path).await?;
    disk.rename(path, &kept).await?;
    disk.sync_dir(files::parent(path)).await?;
    Ok(kept)
}

/// Removes the producer snapshots that follow an assumed abort, so that recovery reads its marker.
async fn remove_outdated_snapshots<D: Disk>(disk: &D, check: &LogCheck) -> Result<(), DiskError> {
    let assumed = check.markers.iter().filter(|repair| repair.outcome == Outcome::AssumedAborted);
    let Some(first) = assumed.filter_map(|repair| repair.marker).min() else { return Ok(()) };
    for entry in disk.list(&check.dir).await?.iter().rev() {
        if matches!(FileName::parse(&entry.name), FileName::Producers(end) if end > first) {
            disk.remove_file(&check.dir.join(&entry.name)).await?;
        }
    }
    disk.sync_dir(&check.dir).await
}

/// Replaces or creates the segment at `path`. Returns the copy of the original.
async fn replace_segment<D: Disk>(
    disk: &D,
    path: &Path,
    rewrite: &Rewrite,
    markers: &[MarkerRepair],
) -> Result<Option<PathBuf>, DiskError> {
    let dir = files::parent(path);
    let temporary = |role: &str| segment_file(dir, rewrite.base, &format!(".{role}{}", names::TEMPORARY));
    let (salvaged, original) = (temporary("salvaged"), temporary("original"));
    let written = async {
        if rewrite.exists {
            copy(disk, path, Output::create(disk, &original).await?).await?;
        }
        write_segment(disk, path, rewrite, markers, Output::create(disk, &salvaged).await?).await
    };
    if let Err(error) = written.await {
        for path in [&salvaged, &original] {
            // A start also removes it.
            let _ = disk.remove_file(path).await;
        }
        return Err(error);
    }
    let kept = if rewrite.exists { Some(kept_path(disk, path).await?) } else { None };
    if let Some(kept) = &kept {
        disk.rename(&original, kept).await?;
    }
    remove_files(disk, dir, rewrite.base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?;
    disk.sync_dir(dir).await?;
    disk.rename(&salvaged, path).await?;
    disk.sync_dir(dir).await?;
    Ok(kept)
}

async fn copy<D: Disk>(disk: &D, path: &Path, mut output: Output<D::File>) -> Result<(), DiskError> {
    let mut blocks = Blocks::open(disk, path).await?;
    for position in (0..blocks.len).step_by(limits().offline_read_bytes) {
        output.push(&blocks.read(position, limits().offline_read_bytes).await?).await?;
    }
    output.finish().await
}

async fn write_segment<D: Disk>(
    disk: &D,
    path: &Path,
    rewrite: &Rewrite,
    markers: &[MarkerRepair],
    output: Output<D::File>,
) -> Result<(), DiskError> {
    let mut writer = SegmentWriter {
        output,
        markers: markers.iter().filter_map(|repair| Some((repair.marker?, repair))).collect(),
        epochs: &rewrite.around.epochs,
        end: rewrite.base,
        epoch: rewrite.around.epoch.unwrap_or(LeaderEpoch(0)),
        timestamp: Timestamp::NONE,
    };
    if rewrite.exists {
        let mut walk = Walk::within(disk, path, rewrite.around.clone()).await?;
        while let Some(item) = walk.next().await? {
            match item {
                Item::Batch(batch) if batch.header.next_offset() > rewrite.end => break,
                Item::Batch(batch) => writer.push(&batch).await?,
                Item::Corrupt(_) => {}
            }
        }
    }
    for (path, range) in &rewrite.from_journal {
        for batch in journal_batches(disk, path, range.clone()).await? {
            if batch.header.base_offset >= writer.end {
                writer.push(&batch).await?;
            }
        }
    }
    writer.fill(rewrite.end, LeaderEpoch(i32::MAX)).await?;
    writer.output.finish().await
}

/// Writes batches, with markers and empty batches at the offsets between them.
struct SegmentWriter<'a, F> {
    output: Output<F>,
    markers: BTreeMap<Offset, &'a MarkerRepair>,
    epochs: &'a LeaderEpochCache,
    /// The offset after the last batch, its epoch and its max timestamp.
    end: Offset,
    epoch: LeaderEpoch,
    timestamp: Timestamp,
}

impl<F: File> SegmentWriter<'_, F> {
    async fn push(&mut self, Batch { header, bytes, .. }: &Batch) -> Result<(), DiskError> {
        if self.timestamp == Timestamp::NONE {
            self.timestamp = header.max_timestamp;
        }
        self.fill(header.base_offset, header.leader_epoch).await?;
        (self.end, self.epoch, self.timestamp) =
            (header.next_offset(), header.leader_epoch, header.max_timestamp);
        self.output.push(bytes).await
    }

    /// Continues the segment up to `to`, where a batch of `next_epoch` follows. Each leader epoch keeps its
    /// start offset, because followers and consumers compare logs by those.
    async fn fill(&mut self, to: Offset, next_epoch: LeaderEpoch) -> Result<(), DiskError> {
        while self.end < to {
            let at = self.end;
            self.epoch =
                self.epochs.at(at).map_or(self.epoch, |listed| listed.max(self.epoch)).min(next_epoch);
            let epoch_end = self.epochs.entries().iter().map(|epoch| epoch.start).find(|start| *start > at);
            let bytes = match self.markers.range(at..to).next() {
                Some((offset, repair)) if *offset == at => {
                    self.end = at.plus(1);
                    marker_batch(repair, at, self.epoch, self.timestamp)
                }
                next => {
                    self.end = next.map_or(to, |(offset, _)| *offset).min(epoch_end.unwrap_or(to));
                    empty_batch(at..self.end, self.epoch, self.timestamp)
                }
            };
            self.output.push(&bytes).await?;
        }
        Ok(())
    }
}

fn marker_batch(repair: &MarkerRepair, at: Offset, epoch: LeaderEpoch, timestamp: Timestamp) -> Vec<u8> {
    let marker = TransactionMarker {
        producer_id: repair.producer,
        producer_epoch: repair.epoch,
        coordinator_epoch: 0,
        committed: repair.outcome == Outcome::Committed,
    };
    let batch = marker.batch(timestamp);
    let mut header = BatchHeader::parse(&batch).expect("a marker is a valid batch");
    header.assign_offset(at, epoch);
    let (head, records) = header.pieces(&batch);
    [head, records].concat()
}

/// A new file that is written in large pieces.
struct Output<F> {
    file: F,
    position: u64,
    buffer: Vec<u8>,
}

impl<F: File> Output<F> {
    async fn create<D: Disk<File = F>>(disk: &D, path: &Path) -> Result<Output<F>, DiskError> {
        // An interrupted salvage may have left a file whose fsync has failed.
        let _ = disk.remove_file(path).await;
        Ok(Output { file: disk.open(path, OpenMode::CreateNew).await?, position: 0, buffer: Vec::new() })
    }

    async fn push(&mut self, bytes: &[u8]) -> Result<(), DiskError> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= limits().offline_read_bytes { self.flush().await } else { Ok(()) }
    }

    async fn flush(&mut self) -> Result<(), DiskError> {
        let (position, bytes) = (self.position, Bytes::from(std::mem::take(&mut self.buffer)));
        self.position += bytes.len() as u64;
        if bytes.is_empty() { Ok(()) } else { self.file.write_at(position, vec![bytes]).await }
    }

    async fn finish(mut self) -> Result<(), DiskError> {
        self.flush().await?;
        self.file.sync().await
    }
}

#[cfg(test)]
#[path = "salvage_test.rs"]
mod tests;
