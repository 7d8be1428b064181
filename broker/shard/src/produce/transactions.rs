//! The leader's checks of transactional batches and transaction markers.

use super::messages::{
    AppendRejection, StartVerification, TransactionCheck, VerificationResult, VerificationStart,
};
use super::sequence_gate::SequenceGate;
use super::verification::Verifications;
use crate::operations::Operation;
use crate::partition::Partition;
use crate::{Shard, error_codes};
use bytes::Bytes;
use log::producers::{Admission, AppendOrigin, Draft, OPEN_TRANSACTIONS_MAX, ProducerStateError};
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use records::control::TransactionMarker;
use runtime::{Disk, Runtime};

/// The state against which the batches of one write are validated. Each batch updates it for the next one.
pub struct WriteState<'a> {
    pub producers: Draft<'a>,
    pub sequence_gate: SequenceGate,
    pub verifications: Verifications,
}

/// A request for verification guards, and the results of its first parts.
pub(crate) struct PendingVerification {
    request: StartVerification,
    results: Vec<VerificationResult>,
}

impl<R: Runtime> Shard<R> {
    /// Issues a verification guard for each batch that would begin a transaction.
    pub fn start_verification(&mut self, request: StartVerification) {
        self.continue_verification(PendingVerification { request, results: Vec::new() }, None);
    }

    /// A part waits for its partition's earlier operations, or its guard could outlast a marker that is being
    /// written. `has_turn` is the partition in whose queue the request has waited.
    pub(crate) fn continue_verification(
        &mut self,
        mut pending: PendingVerification,
        has_turn: Option<PartitionKey>,
    ) {
        while let Some(start) = pending.request.parts.get(pending.results.len()) {
            if Some(start.partition) != has_turn && self.operations.contains(start.partition) {
                return self.operations.push(start.partition, Operation::Verify(Box::new(pending)));
            }
            pending.results.push(self.issue_guard(start));
        }
        // The connection may have closed.
        let _ = pending.request.reply.send(pending.results);
    }

    fn issue_guard(&mut self, start: &VerificationStart) -> VerificationResult {
        if self.dir.failure.has_failed() {
            return Err(ErrorCode::KafkaStorageError);
        }
        let partition = self.partitions.get_mut(&start.partition).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let (epoch, now) = (partition.leader()?.epoch(), self.rt.now());
        partition.verifications.start(start, partition.log.producers().get(start.producer_id), epoch, now)
    }
}

impl WriteState<'_> {
    /// Validates a marker that this broker has built.
    pub(crate) fn admit_marker(
        &mut self,
        header: &BatchHeader,
        batch: &Bytes,
        transaction_version: i8,
    ) -> Result<Admission, AppendRejection> {
        let marker = TransactionMarker::read(header, batch).expect("the sender built a marker");
        self.producers.admit_marker(&marker, transaction_version).map_err(error_codes::marker)?;
        self.verifications.end_transaction(&marker, transaction_version);
        Ok(Admission::Append)
    }
}

impl<D: Disk> Partition<D> {
    /// Validates a transactional data batch.
    pub(crate) fn admit_transactional(
        &self,
        state: &mut WriteState<'_>,
        header: &BatchHeader,
        origin: AppendOrigin,
        check: TransactionCheck,
        now: Instant,
    ) -> Result<Admission, AppendRejection> {
        let needs_first = origin == AppendOrigin::Client && state.producers.get(header.producer_id).is_none();
        let may_begin = match check {
            TransactionCheck::Verified(guard) => state
                .verifications
                .check(header, guard, self.epoch(), needs_first)
                .map_err(error_codes::guard),
            TransactionCheck::Skipped => Ok(()),
            _ => Err(error_codes::guard(ErrorCode::InvalidTxnState)),
        };
        let may_begin = may_begin.and_then(|()| self.check_open_transactions());
        match (state.producers.admit_from(origin, header, may_begin.is_ok()), may_begin) {
            (Err(ProducerStateError::NoTransaction), Err(rejection)) => {
                if rejection.code.is_retriable() && origin == AppendOrigin::Client {
                    state.sequence_gate.rejected(header, rejection.code, now);
                }
                Err(rejection)
            }
            (admitted, _) => admitted.map_err(error_codes::producer),
        }
    }

    fn check_open_transactions(&self) -> Result<(), AppendRejection> {
        if self.log.producers().open_transactions() < OPEN_TRANSACTIONS_MAX {
            return Ok(());
        }
        let message = Some("the partition has too many open transactions");
        Err(AppendRejection { message, ..ErrorCode::NotEnoughReplicas.into() })
    }
}
