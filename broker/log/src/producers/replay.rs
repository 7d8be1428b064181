//! Rebuilds the producer state from a snapshot and the batches after it, when a log is opened or truncated.
//!
//! A snapshot has no history: neither the aborted transactions nor the markers above the high watermark. If
//! the log lacks one of them below its latest snapshot, it reads the batch headers again from an earlier
//! snapshot.

use super::files::{self, ProducerState};
use super::{Marker, Producers};
use crate::batch_scanner::{BatchScanner, InvalidBatch, ScanStep};
use crate::evidence::Action;
use crate::names::{self, segment_file};
use crate::offset_index::{OffsetEntry, SearchStart};
use crate::recovery::snapshot::SNAPSHOTS_MAX;
use crate::stable::UnstableHistory;
use crate::transaction_index::TransactionIndex;
use crate::{Log, OpenError, ReadError, Recovery};
use model::Offset;
use records::batch::{BatchHeader, HEADER_LEN};
use runtime::{Disk, DiskError, File, OpenMode};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Why the producer state could not be rebuilt.
#[derive(Debug)]
pub(crate) enum ReplayError {
    Disk(DiskError),
    /// A corrupt batch may hide the end of a transaction.
    Corrupt {
        path: PathBuf,
        position: u64,
        flaw: InvalidBatch,
    },
}

impl ReplayError {
    /// Without the snapshot at the first segment, a transaction that began in the remote prefix would seem to
    /// begin later, and consumers would get its aborted records.
    pub(crate) fn no_first_snapshot(dir: &Path, first: Offset) -> ReplayError {
        let path = segment_file(dir, first, names::PRODUCERS);
        ReplayError::Corrupt { path, position: 0, flaw: InvalidBatch::missing_bytes(1) }
    }
}

impl From<DiskError> for ReplayError {
    fn from(error: DiskError) -> ReplayError {
        ReplayError::Disk(error)
    }
}

impl From<ReplayError> for OpenError {
    fn from(error: ReplayError) -> OpenError {
        match error {
            ReplayError::Disk(error) => OpenError::Disk(error),
            ReplayError::Corrupt { path, position, flaw } => OpenError::Damaged { path, position, flaw },
        }
    }
}

impl From<ReplayError> for ReadError {
    fn from(error: ReplayError) -> ReadError {
        match error {
            ReplayError::Disk(error) => ReadError::Disk(error),
            ReplayError::Corrupt { path, position, flaw } => ReadError::Corrupt { path, position, flaw },
        }
    }
}

/// The files in a log's directory that the producer state depends on.
pub(crate) struct ProducerFiles {
    /// The offsets of the snapshots.
    pub(crate) snapshots: BTreeSet<Offset>,
    /// The base offsets of the transaction indexes.
    pub(crate) transaction_indexes: Vec<Offset>,
    /// The first sealed segment whose indexes were missing. As in Kafka, its transaction index is rebuilt
    /// with them.
    pub(crate) unindexed: Option<Offset>,
}

impl<D: Disk> Log<D> {
    /// Rebuilds the producer state of a newly opened log.
    pub(crate) async fn load_producers(
        &mut self,
        found: ProducerFiles,
        recovery: &Recovery,
    ) -> Result<(), ReplayError> {
        if !self.config.producers {
            return Ok(());
        }
        let transactions = TransactionIndex::load(&self.disk, &self.dir, &found.transaction_indexes).await?;
        self.producer_state =
            ProducerState { snapshots: found.snapshots, transactions, ..ProducerState::default() };
        self.truncate_aborted().await?;
        if self.producer_state.remove_beyond(&self.disk, &self.dir, self.end.0).await? {
            self.disk.sync_dir(&self.dir).await?;
        }
        let from = self.producer_state.load(&self.disk, &self.dir).await?;
        let mut wanted: BTreeSet<Offset> = self.segment_bases().collect();
        let kept = if self.durability.snapshot.mark.is_some() { SNAPSHOTS_MAX } else { 1 };
        wanted.extend(self.producer_state.snapshots.iter().rev().take(kept));
        let first = self.first_base();
        wanted.extend(self.producer_state.snapshots.range(..=first).next_back());
        self.producer_state.retain(&self.disk, &self.dir, |at| wanted.contains(&at)).await?;
        let from = from.unwrap_or(Offset::ZERO);
        let incomplete_from = self.first_unindexed(found.unindexed, recovery).filter(|at| *at < from);
        self.producer_state.unstable = UnstableHistory::for_replay(from, self.end.0);
        self.replay_producers(from).await?;
        self.restore_snapshot_state();
        match incomplete_from {
            Some(at) => self.rebuild_aborted(std::iter::once(at..self.end.0)).await,
            None => Ok(()),
        }
    }

    /// The offset from which the `.txnindex` files may lack entries, given the table of the latest snapshot.
    fn first_unindexed(&self, unindexed: Option<Offset>, recovery: &Recovery) -> Option<Offset> {
        let (index, has_markers) = (&self.producer_state.transactions, self.producers().has_markers());
        if index.has_malformed_file() || (has_markers && !index.has_files()) {
            return Some(Offset::ZERO);
        }
        // Apache Kafka can write a snapshot before it has fsynced the transaction index. It leaves no mark.
        let is_own = self.durability.snapshot.mark.is_some();
        let unsynced = (has_markers && !recovery.clean && !is_own).then_some(recovery.recovery_point);
        unsynced.into_iter().chain(unindexed).min()
    }

    /// Finds the transactions that markers in these ranges abort, and stores them. It leaves those of a lost
    /// segment to the repair.
    pub(crate) async fn rebuild_aborted(
        &mut self,
        ranges: impl IntoIterator<Item = Range<Offset>>,
    ) -> Result<(), ReplayError> {
        let mut readable = Vec::new();
        for mut markers in ranges {
            for (index, lost) in self.lost_segments(&markers) {
                Arc::make_mut(&mut self.sealed)[index].lacks_aborted = true;
                readable.push(std::mem::replace(&mut markers.start, lost.end)..lost.start);
            }
            readable.push(markers);
        }
        readable.retain(|markers| !markers.is_empty());
        for markers in readable {
            let found = self.rescan(markers, UnstableHistory::starting_at(self.end.0)).await?;
            self.producer_state.transactions.add_rebuilt(&found.transactions.aborted);
        }
        match self.save_aborted().await {
            // The next roll saves them, or the next start rebuilds them again.
            Err(error) if error.is_shortage() => Ok(()),
            saved => Ok(saved?),
        }
    }

    /// Rebuilds the producer state after a truncation, if the removed batches affected it.
    pub(crate) async fn reload_producers(&mut self) -> Result<(), ReplayError> {
        if self.producer_state.remove_beyond(&self.disk, &self.dir, self.end.0).await? {
            self.disk.sync_dir(&self.dir).await?;
        }
        self.truncate_aborted().await?;
        self.producer_state.unstable.truncate(self.end.0);
        if self.producer_state.table.is_valid_at(self.end.0) {
            return Ok(());
        }
        let from = self.producer_state.load(&self.disk, &self.dir).await?;
        self.replay_producers(from.unwrap_or(Offset::ZERO)).await
    }

    /// Replays the batches from the last snapshot at or below `offsets` to their end into a new state, which
    /// has the history of the markers from there on. The snapshot at the first segment always counts, because
    /// only it knows where the transactions began that are open there.
    pub(crate) async fn rescan(
        &self,
        offsets: Range<Offset>,
        unstable: UnstableHistory,
    ) -> Result<ProducerState, ReplayError> {
        let (table, at) = self.snapshot_at_or_below(offsets.start.max(self.first_base())).await?;
        let mut state = ProducerState { table, unstable, ..ProducerState::default() };
        self.replay(&mut state, at, offsets.end).await?;
        Ok(state)
    }

    async fn snapshot_at_or_below(&self, offset: Offset) -> Result<(Producers, Offset), DiskError> {
        for at in self.producer_state.snapshots.range(..=offset).rev() {
            if let Some(table) = files::read(&self.disk, &self.dir, *at).await? {
                return Ok((table, *at));
            }
        }
        Ok((Producers::default(), Offset::ZERO))
    }

    async fn replay_producers(&mut self, from: Offset) -> Result<(), ReplayError> {
        let mut state = std::mem::take(&mut self.producer_state);
        let replayed = self.replay(&mut state, from, self.end.0).await;
        self.producer_state = state;
        replayed
    }

    /// Applies the batches between `from` and `to` to `state`, which describes the batches below `from`.
    async fn replay(&self, state: &mut ProducerState, from: Offset, to: Offset) -> Result<(), ReplayError> {
        if from < self.first_base() {
            // The deleted batches after the snapshot may have had the markers. A transaction that is still
            // open starts again at its next batch.
            state.table.forget_transactions();
        }
        let sealed = self.sealed.iter().map(|segment| (segment.base, segment.size));
        let segments: Vec<(Offset, u64)> = sealed.chain([(self.active.base, self.active.size)]).collect();
        let ends = segments.iter().skip(1).map(|(base, _)| *base).chain([self.end.0]);
        for (segment, end) in segments.iter().zip(ends).filter(|((base, _), end)| *end > from && *base < to) {
            self.replay_segment(state, *segment, from, end.min(to)).await?;
        }
        let has_transactions = state.table.has_transactions() || state.transactions.has_files();
        if from < self.first_base() && self.has_remote_prefix() && has_transactions {
            return Err(ReplayError::no_first_snapshot(&self.dir, self.first_base()));
        }
        Ok(())
    }

    /// The position of a batch below `from` in the segment at `base`, or 0 if its index gives none.
    async fn position_below(&self, file: &D::File, base: Offset, from: Offset) -> Result<u64, DiskError> {
        if from <= base {
            return Ok(0);
        }
        let below = from.plus(-1);
        let start = match self.sealed.iter().rfind(|segment| segment.base == base) {
            Some(segment) => SearchStart::InFile(segment.offset_entries),
            None => self.active.indexes.offsets.start_for(below),
        };
        let Ok(Some(OffsetEntry { offset, position })) = self.view().find(base, start, below).await else {
            return Ok(0);
        };
        let header = BatchHeader::parse(&file.read_at(position.into(), HEADER_LEN).await?);
        let is_indexed = header.is_ok_and(|header| (base..=offset).contains(&header.last_offset()));
        Ok(if is_indexed { position.into() } else { 0 })
    }

    /// Replays a segment's batches between two offsets. Corrupt data is an error if it may hide the end of a
    /// transaction. Otherwise it is skipped here, and reported when a reader reaches it.
    async fn replay_segment(
        &self,
        state: &mut ProducerState,
        (base, size): (Offset, u64),
        from: Offset,
        end: Offset,
    ) -> Result<(), ReplayError> {
        let path = segment_file(&self.dir, base, names::LOG);
        let index = self.sealed.binary_search_by_key(&base, |segment| segment.base);
        if index.is_ok_and(|index| self.sealed[index].action() == Some(Action::ReplaceSegment)) {
            return Err(ReplayError::Corrupt { path, position: 0, flaw: InvalidBatch::missing_bytes(size) });
        }
        let file = match self.active.file.clone().filter(|_| base == self.active.base) {
            Some(file) => file,
            None => self.disk.open(&path, OpenMode::Read).await?,
        };
        let position = self.position_below(&file, base, from).await?;
        let scanner = BatchScanner::new(file, if position < size { position } else { 0 }, size);
        match replay_batches(state, scanner, path, base..end, from, Marker::is_in).await? {
            Some(error) if state.table.has_transactions() => Err(error),
            _ => Ok(()),
        }
    }
}

/// Applies the batches of a segment with these offsets, from `from` on. It stops at an invalid header, and
/// returns that defect. `is_verified` selects the batches to read whole, and must include the markers.
pub(crate) async fn replay_batches<F: File>(
    state: &mut ProducerState,
    mut scanner: BatchScanner<F>,
    path: PathBuf,
    Range { start: base, end }: Range<Offset>,
    from: Offset,
    is_verified: fn(&BatchHeader) -> bool,
) -> Result<Option<ReplayError>, ReplayError> {
    let mut reached = base;
    loop {
        let at = match scanner.next().await? {
            ScanStep::Batch(at) if at.header.base_offset < end => at,
            ScanStep::InvalidBatch(flaw) if reached < end => {
                return Ok(Some(ReplayError::Corrupt { path, position: scanner.position(), flaw }));
            }
            _ => return Ok(None),
        };
        reached = at.header.next_offset();
        if at.header.base_offset < from || !(at.header.has_producer_id() || is_verified(&at.header)) {
            continue;
        }
        let bytes = match is_verified(&at.header) {
            true => scanner.read_verified(&at).await?.map_err(|error| ReplayError::Corrupt {
                path: path.clone(),
                position: at.position,
                flaw: InvalidBatch::Batch(error),
            })?,
            false => Default::default(),
        };
        state.apply(&at.header, || bytes);
    }
}
