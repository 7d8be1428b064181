//! A leader's append to one partition, before and after its write.

use super::placement::Placement;
use super::transactions::WriteState;
use crate::error_codes;
use crate::fetch::tail_cache::{Entry, TailCache};
use crate::messages::{AppendRejection, AppendedBatch, ProducePart};
use crate::partition::Partition;
use log::AppendBatch;
use model::{Instant, Offset, Timestamp};
use protocol::ErrorCode;
use replica::Step;
use runtime::Disk;

/// The outcome of one part of a request.
pub(crate) type PartResult = Result<AppendedBatch, AppendRejection>;

/// Validated parts. It is valid until the log changes.
pub(crate) struct PlacedParts {
    /// One result for each part, in order, provided that the write succeeds.
    pub results: Vec<PartResult>,
    /// The new batches, for the tail cache.
    entries: Vec<Entry>,
    /// The offset of the first new record.
    pub base: Offset,
}

impl<D: Disk> Partition<D> {
    /// Validates `parts`, one batch each, and assigns their offsets. Also returns the batches to append.
    pub(crate) fn place_parts(
        &mut self,
        parts: Vec<ProducePart>,
        now: Instant,
        wall: Timestamp,
    ) -> (PlacedParts, Vec<AppendBatch>) {
        let base = self.log.end().0;
        if let Err(code) = self.leader() {
            // This replica may lead when the producer's next batch arrives.
            parts.iter().for_each(|part| self.expect_retry(&part.batch, code, now));
            let results = parts.iter().map(|_| Err(code.into())).collect();
            return (PlacedParts { results, entries: Vec::new(), base }, Vec::new());
        }
        let mut next = base;
        let mut results = Vec::with_capacity(parts.len());
        let (mut appends, mut entries) = (Vec::with_capacity(parts.len()), Vec::with_capacity(parts.len()));
        // Each part is validated against the producer state that the earlier parts leave, before anything is
        // written.
        let mut state = WriteState {
            producers: self.log.producers().draft(),
            sequence_gate: std::mem::take(&mut self.sequence_gate),
            verifications: std::mem::take(&mut self.verifications),
        };
        for part in parts {
            match self.place(part, next, now, wall, &mut state) {
                Ok(Placement::New { header, entry, placed }) => {
                    next = placed.end;
                    let [head, rest] = entry.pieces.clone();
                    appends.push(AppendBatch { header, head, rest });
                    entries.push(entry);
                    results.push(Ok(placed));
                }
                Ok(Placement::Duplicate(placed)) => results.push(Ok(placed)),
                Err(rejection) => {
                    results.push(Err(error_codes::with_log_start(rejection, self.log.log_start())))
                }
            }
        }
        (self.sequence_gate, self.verifications) = (state.sequence_gate, state.verifications);
        (PlacedParts { results, entries, base }, appends)
    }

    /// Records that the log has the batches. Returns the effects on the high watermark and the ISR.
    pub(crate) fn parts_appended(
        &mut self,
        placed: &mut PlacedParts,
        appends: &[AppendBatch],
        now: Instant,
        tail: &mut TailCache,
    ) -> Step {
        for batch in appends {
            self.verifications.appended(&batch.header);
            self.sequence_gate.appended(&batch.header);
        }
        let (end, next) = (self.log.end(), placed.entries.last().map(|entry| entry.end));
        assert_eq!(Some(end.0), next, "the log of {} ends elsewhere than its last batch", self.key);
        self.traffic.appended(appends);
        for entry in placed.entries.drain(..) {
            tail.push(self.key, entry, now);
        }
        self.leader_appended(now)
    }

    /// Records that none of the batches is in the log, after a disk error.
    pub(crate) fn parts_failed(&mut self, appends: &[AppendBatch], now: Instant) {
        for batch in appends {
            self.sequence_gate.rejected(&batch.header, ErrorCode::KafkaStorageError, now);
        }
    }
}
