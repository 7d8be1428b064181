//! Gives another task what it needs to copy a log's sealed segments to an object store.

use crate::batch_scanner::BatchScanner;
use crate::names::{self, segment_file};
use crate::producers::files::{self, ProducerState};
use crate::producers::replay::replay_batches;
use crate::producers::{Marker, Producers};
use crate::segment::SealedSegment;
use crate::view::LogView;
use crate::{AbortedTransaction, AbortedTransactions, Log, ReadError};
use bytes::Bytes;
use model::{Offset, Timestamp};
use runtime::{Disk, File};
use std::collections::BTreeSet;

/// The sealed segments of a log at one moment. A base offset that is passed to it must be one of theirs.
pub struct SealedSegments<D: Disk> {
    view: LogView<D>,
    aborted: AbortedTransactions,
    snapshots: BTreeSet<Offset>,
}

/// A sealed segment's file, and the state at its end.
pub struct ExportedSegment<F> {
    /// The batches, which the reader must verify.
    pub file: F,
    /// The transactions whose abort markers are in the segment.
    pub aborts: Vec<AbortedTransaction>,
    /// A producer snapshot.
    pub producers: Bytes,
}

impl<D: Disk> Log<D> {
    /// The offsets and the size of each segment from the local start offset on. The last is the active one.
    pub fn segment_extents(&self) -> Vec<(std::ops::Range<Offset>, u64)> {
        let view = self.view();
        let sealed = view.sealed_from(self.start).map(|(it, end)| (it.base..end, it.size));
        sealed.chain([(self.active.base..self.end.0, self.active.size)]).collect()
    }

    /// The latest timestamp of the active segment, if it has one.
    pub fn active_timestamp(&self) -> Option<Timestamp> {
        self.active.indexes.highest.map(|highest| highest.timestamp)
    }

    /// Plans reads of the sealed segments, without I/O.
    pub fn sealed_segments(&self) -> SealedSegments<D> {
        let snapshots = self.producer_state.snapshots.clone();
        SealedSegments { view: self.view(), aborted: self.aborted_transactions(), snapshots }
    }
}

impl<D: Disk> SealedSegments<D> {
    /// The latest timestamp of a segment, or the time of its last write if it has none.
    pub async fn latest(&self, base: Offset) -> Result<Timestamp, ReadError> {
        self.view.latest_of(self.segment(base).0).await
    }

    /// The time of the last write to a segment, which may also be the active one.
    pub async fn last_write(&self, base: Offset) -> Result<Timestamp, ReadError> {
        Ok(Timestamp(match base == self.view.active_base {
            true => self.view.active_segment().await?.modified().await?,
            false => self.view.open(base).await?.modified().await?,
        }))
    }

    /// Fails if the segment is known to be missing, to have changed or to end early.
    pub async fn export(&self, base: Offset) -> Result<ExportedSegment<D::File>, ReadError> {
        let (segment, end) = self.segment(base);
        let file = self.view.open_undamaged(&segment).await?;
        let aborts = self.aborted.ended_from(base).take_while(|it| it.marker < end).copied().collect();
        Ok(ExportedSegment { file, aborts, producers: self.producers_at(end).await?.0.encode() })
    }

    /// Rebuilds the producer snapshot at the end of a sealed segment. Returns `None` if the state at the
    /// start of the first segment is lost, so that the result could lack a transaction.
    pub async fn rebuild_producer_snapshot(&self, end: Offset) -> Result<Option<Bytes>, ReadError> {
        let (state, is_complete) = self.producers_at(end).await?;
        Ok(is_complete.then(|| state.encode()))
    }

    fn segment(&self, base: Offset) -> (SealedSegment, Offset) {
        self.view.sealed_from(base).next().filter(|(it, _)| it.base == base).expect("the segment is sealed")
    }

    /// A roll on a full disk writes no snapshot, so the state may have to come from an earlier one. Also
    /// returns whether the log still has all batches since that one.
    async fn producers_at(&self, end: Offset) -> Result<(ProducerState, bool), ReadError> {
        let LogView { disk, dir, sealed, .. } = &self.view;
        let (mut table, mut from) = (Producers::default(), Offset::ZERO);
        for at in self.snapshots.range(..=end).rev() {
            if let Some(found) = files::read(disk, dir, *at).await? {
                (table, from) = (found, *at);
                break;
            }
        }
        let is_complete = from >= sealed[0].base;
        if !is_complete {
            table.forget_transactions();
        }
        let mut state = ProducerState { table, ..ProducerState::default() };
        for (segment, next) in self.view.sealed_from(from).take_while(|(it, _)| it.base < end) {
            let scanner = BatchScanner::new(self.view.open_undamaged(&segment).await?, 0, segment.size);
            let (path, offsets) = (segment_file(dir, segment.base, names::LOG), segment.base..next);
            if let Some(error) =
                replay_batches(&mut state, scanner, path, offsets, from, Marker::is_in).await?
            {
                return Err(error.into());
            }
        }
        Ok((state, is_complete))
    }
}
