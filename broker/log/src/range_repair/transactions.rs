//! The repair of a segment that was lost together with its transaction index.
//!
//! The copy finds the aborted transactions again. For that it needs the transactions that are open at the
//! segment's base offset, and the producer snapshot there has often been removed with the segment.

use super::RangeRepair;
use crate::batch_scanner::BatchScanner;
use crate::evidence::{Action, Defect, Place, action};
use crate::names::{self, segment_file};
use crate::producers::Producers;
use crate::producers::files::{self, ProducerState};
use crate::producers::replay::{ReplayError, replay_batches};
use crate::scrub::Evidence;
use crate::stable::UnstableHistory;
use crate::{ReadError, segment_list};
use model::Offset;
use runtime::Disk;

impl<D: Disk> RangeRepair<D> {
    /// The evidence of an inspection. A segment whose aborted transactions are unknown needs a copy even if
    /// an operator has restored its file.
    pub(super) fn with_unknown_aborts(&self, found: Option<Evidence>) -> Option<Evidence> {
        let (view, segment) = (&self.scrub.view, self.scrub.segment);
        if !segment.lacks_aborted {
            return found;
        }
        let path = segment_file(&view.dir, segment.base, names::TRANSACTION_INDEX);
        let cause = format!("{}: the file is missing or differs from the segment list", path.display());
        let lost = found.filter(|it| action(it.defect, Place::Fsynced) == Action::ReplaceSegment);
        lost.or(Some(Evidence { defect: Defect::OtherContent, offset: segment.base, cause }))
    }

    /// A table with the transactions that are open at the segment's base offset. It may lack them if the log
    /// has all that the segment aborts.
    pub(super) async fn open_transactions(&self) -> Result<Producers, ReadError> {
        let (view, segment) = (&self.scrub.view, self.scrub.segment);
        let earlier = Vec::from_iter(view.sealed_from(self.start).take_while(|it| it.1 <= segment.base));
        let last_abort =
            self.aborted.ended_from(Offset::ZERO).take_while(|it| it.marker < segment.base).last();
        // The transactions that began below this offset have ended.
        let stable = last_abort.map_or(self.start, |it| it.last_stable);
        let is_needed = segment.lacks_aborted || segment.defect == Some(Defect::Gap);
        let (mut from, mut first) = (segment.base, earlier.len());
        let table = loop {
            match files::read(&view.disk, &view.dir, from).await? {
                Some(table) => break table,
                // The segment goes once the object store has it.
                None if first == 0 && is_needed && self.has_remote_prefix => {
                    return Err(ReplayError::no_first_snapshot(&view.dir, from).into());
                }
                None if first == 0 || from <= stable || !is_needed => break Producers::default(),
                None => (from, first) = (earlier[first - 1].0.base, first - 1),
            }
        };
        let unstable = UnstableHistory::starting_at(segment_list::ALL.end);
        let mut state = ProducerState { table, unstable, ..ProducerState::default() };
        for (segment, end) in &earlier[first..] {
            let scanner = BatchScanner::new(view.open_undamaged(segment).await?, 0, segment.size);
            let path = segment_file(&view.dir, segment.base, names::LOG);
            let stopped_at =
                replay_batches(&mut state, scanner, path, segment.base..*end, from, |_| true).await?;
            // The batches after a corrupt one may begin a transaction.
            stopped_at.map_or(Ok(()), Err)?;
        }
        Ok(state.table)
    }
}
