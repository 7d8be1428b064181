//! The leader's checks of transactional batches and transaction markers.

use super::messages::{AppendRejection, StartVerification, TransactionCheck};
use super::sequence_gate::SequenceGate;
use super::verification::Verifications;
use crate::shard::partition::Partition;
use crate::shard::{Shard, error_codes};
use bytes::Bytes;
use log::producers::{Admission, AppendOrigin, Draft, OPEN_TRANSACTIONS_MAX, ProducerStateError};
use model::Instant;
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

impl<R: Runtime> Shard<R> {
    /// Issues a verification guard for each batch that would begin a transaction.
    pub(crate) fn start_verification(&mut self, StartVerification { parts, reply }: StartVerification) {
        let now = self.rt.now();
        let results = parts.iter().map(|start| {
            if self.dir_failure.has_failed() {
                return Err(ErrorCode::KafkaStorageError);
            }
            let partition =
                self.partitions.get_mut(&start.partition).ok_or(ErrorCode::NotLeaderOrFollower)?;
            let epoch = partition.leader()?.epoch();
            partition.verifications.start(start, partition.log.producers().get(start.producer_id), epoch, now)
        });
        // The connection may have closed.
        let _ = reply.send(results.collect());
    }
}

impl WriteState<'_> {
    /// Validates a marker that this broker has built.
    pub fn admit_marker(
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
    pub(in crate::shard) fn admit_transactional(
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
