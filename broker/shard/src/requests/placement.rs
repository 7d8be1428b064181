//! Validates produced batches on the leader, and assigns their offsets or finds that they are duplicates.

use super::state::Clients;
use crate::error_codes;
use crate::messages::{AppendRejection, AppendedBatch, ProducePart, TransactionCheck};
use crate::replicas::Partition;
use crate::store::PlacedPart;
use bytes::{Bytes, BytesMut};
use log::AppendBatch;
use log::producers::{Admission, AppendOrigin, Draft, OPEN_TRANSACTIONS_MAX, ProducerStateError};
use model::config::{TimestampType, TopicConfig};
use model::limits::limits;
use model::{Instant, Offset, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, HEADER_LEN, ProduceRules, Produced, validate};
use records::control::TransactionMarker;
use runtime::Disk;

/// The minimum value of `segment.bytes`.
const SEGMENT_BYTES_MIN: u32 = 1024 * 1024;

/// A part's request, and its slot in that request.
pub(super) type Sender = (u64, usize);

/// Validates `parts`, one batch each, and assigns their offsets. Also returns the batches to append. The
/// result is valid until the log changes.
pub(super) fn place_parts<D: Disk>(
    partition: &Partition<'_, D>,
    clients: &mut Clients,
    parts: Vec<(Sender, ProducePart)>,
    wall: Timestamp,
    now: Instant,
) -> (Vec<PlacedPart>, Vec<AppendBatch>) {
    let (mut placed, mut batches) = (Vec::with_capacity(parts.len()), Vec::with_capacity(parts.len()));
    let (producers, next) = (partition.log.producers().draft(), partition.log.end().0);
    let mut write = Write { partition, clients, producers, next, wall, now };
    for (sender, part) in parts {
        let (result, new) = match write.place(part) {
            Ok((appended, new)) => (Ok(appended), new),
            Err(rejection) => (Err(error_codes::with_log_start(rejection, partition.log.log_start())), None),
        };
        let (batch, keeps_alive) = new.unzip();
        batches.extend(batch);
        placed.push(PlacedPart { sender, result, keeps_alive });
    }
    (placed, batches)
}

/// One write. Each batch is validated against the state that the earlier ones leave, before anything is
/// written.
struct Write<'a, D: Disk> {
    partition: &'a Partition<'a, D>,
    clients: &'a mut Clients,
    producers: Draft<'a>,
    /// The base offset of the next batch.
    next: Offset,
    wall: Timestamp,
    now: Instant,
}

impl<D: Disk> Write<'_, D> {
    /// Validates one batch and assigns its base offset, its epoch and, for LogAppendTime, its timestamp.
    /// Returns its response, and a new batch with the memory that it keeps allocated. A duplicate from an
    /// idempotent producer keeps its original offsets.
    fn place(
        &mut self,
        part: ProducePart,
    ) -> Result<(AppendedBatch, Option<(AppendBatch, usize)>), AppendRejection> {
        let (partition, base, keeps_alive, transaction) =
            (self.partition, self.next, part.keeps_alive, part.transaction);
        let origin = if part.led_in.is_some() { AppendOrigin::Coordinator } else { AppendOrigin::Client };
        let Produced { mut header, batch } = self.validate(part)?;
        let (mut log_append_time, log_start) = (Timestamp::NONE, partition.log.log_start());
        if partition.config.timestamp_type == TimestampType::LogAppendTime {
            header.stamp_log_append_time(self.wall, &batch[HEADER_LEN..]);
            log_append_time = self.wall;
        }
        header.assign_offset(base, partition.epoch());
        if origin == AppendOrigin::Client && !header.is_control() {
            self.clients.sequence_gate.check(&header, self.producers.get(header.producer_id), self.now)?;
        }
        let admission = match transaction {
            TransactionCheck::Marker { transaction_version } => {
                self.admit_marker(&header, &batch, transaction_version)?
            }
            check if header.is_transactional() => self.admit_transactional(&header, origin, check)?,
            _ => self.producers.admit(&header).map_err(error_codes::producer)?,
        };
        if let Admission::Duplicate(kept) = admission {
            let (base, end, log_append_time) =
                (kept.first_offset(), kept.last_offset.plus(1), kept.timestamp);
            return Ok((AppendedBatch { base, end, log_append_time, log_start }, None));
        }
        self.next = header.next_offset();
        let appended = AppendedBatch { base, end: self.next, log_append_time, log_start };
        Ok((appended, Some(with_header(header, &batch, keeps_alive))))
    }

    /// The checks that need no producer state.
    fn validate(&mut self, part: ProducePart) -> Result<Produced, AppendRejection> {
        let ProducePart { batch, validated, faults_max, led_in, transaction, .. } = part;
        let (partition, gate) = (self.partition, &mut self.clients.sequence_gate);
        if let Err(code) = partition.leader() {
            // This replica may lead when the producer's next batch arrives.
            gate.rejected_bytes(&batch, code, self.now);
            return Err(code.into());
        }
        if led_in.is_some_and(|epoch| epoch != partition.epoch()) {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        if part.base_offset.is_some_and(|required| required != self.next) {
            return Err(ErrorCode::OffsetOutOfRange.into());
        }
        let mut rules = produce_rules(partition.config, part.zstd, self.wall);
        if led_in.is_some() {
            rules.batch_bytes_max = usize::MAX;
        }
        let produced = match validated {
            Some(Ok(header)) => Produced { header, batch },
            Some(Err(rejection)) => {
                // The producer retries this batch, so its later ones have to wait.
                if rejection.code == ErrorCode::RequestTimedOut {
                    gate.rejected_bytes(&batch, rejection.code, self.now);
                }
                return Err(rejection);
            }
            None if matches!(transaction, TransactionCheck::Marker { .. }) => {
                Produced { header: BatchHeader::parse(&batch).expect("the sender built a marker"), batch }
            }
            None => validate(&batch, &rules, faults_max).map_err(error_codes::rejected)?,
        };
        // Only tests have smaller segments (`internal.segment.bytes`), possibly one for each batch.
        if led_in.is_none()
            && produced.batch.len() > partition.config.segment_bytes.max(SEGMENT_BYTES_MIN) as usize
        {
            return Err(ErrorCode::RecordListTooLarge.into());
        }
        Ok(produced)
    }

    /// Validates a marker that this broker has built.
    fn admit_marker(
        &mut self,
        header: &BatchHeader,
        batch: &Bytes,
        transaction_version: i8,
    ) -> Result<Admission, AppendRejection> {
        let marker = TransactionMarker::read(header, batch).expect("the sender built a marker");
        self.producers.admit_marker(&marker, transaction_version).map_err(error_codes::marker)?;
        self.clients.verifications.end_transaction(&marker, transaction_version);
        Ok(Admission::Append)
    }

    /// Validates a transactional data batch.
    fn admit_transactional(
        &mut self,
        header: &BatchHeader,
        origin: AppendOrigin,
        check: TransactionCheck,
    ) -> Result<Admission, AppendRejection> {
        let needs_first = origin == AppendOrigin::Client && self.producers.get(header.producer_id).is_none();
        let may_begin = match check {
            TransactionCheck::Verified(guard) => {
                self.clients.verifications.check(header, guard, self.partition.epoch(), needs_first)
            }
            TransactionCheck::Skipped => Ok(()),
            _ => Err(ErrorCode::InvalidTxnState),
        };
        let may_begin = may_begin.map_err(error_codes::guard).and_then(|()| self.check_open_transactions());
        match (self.producers.admit_from(origin, header, may_begin.is_ok()), may_begin) {
            (Err(ProducerStateError::NoTransaction), Err(rejection)) => {
                if rejection.code.is_retriable() && origin == AppendOrigin::Client {
                    self.clients.sequence_gate.rejected(header, rejection.code, self.now);
                }
                Err(rejection)
            }
            (admitted, _) => admitted.map_err(error_codes::producer),
        }
    }

    fn check_open_transactions(&self) -> Result<(), AppendRejection> {
        if self.partition.log.producers().open_transactions() < OPEN_TRANSACTIONS_MAX {
            return Ok(());
        }
        let message = Some("the partition has too many open transactions");
        Err(AppendRejection { message, ..ErrorCode::NotEnoughReplicas.into() })
    }
}

/// A batch with its final header, and the memory that it keeps allocated.
fn with_header(header: BatchHeader, batch: &Bytes, keeps_alive: usize) -> (AppendBatch, usize) {
    if batch.len() < limits().copied_batch_bytes || batch.len() < keeps_alive / 2 {
        let mut copy = BytesMut::with_capacity(batch.len());
        copy.extend_from_slice(&header.to_bytes());
        copy.extend_from_slice(&batch[HEADER_LEN..]);
        return (AppendBatch { header, head: copy.freeze(), rest: Bytes::new() }, batch.len());
    }
    let (head, rest) = header.pieces(batch);
    (AppendBatch { header, head, rest }, keeps_alive)
}

/// The validation rules for a topic's batches. `zstd` is whether the request's version allows that codec.
pub fn produce_rules(config: &TopicConfig, zstd: bool, now: Timestamp) -> ProduceRules {
    ProduceRules {
        now,
        batch_bytes_max: config.max_message_bytes as usize,
        timestamp_type: config.timestamp_type,
        before_max_ms: i64::try_from(config.timestamp_before_max_ms).unwrap_or(i64::MAX),
        after_max_ms: i64::try_from(config.timestamp_after_max_ms).unwrap_or(i64::MAX),
        zstd,
        keys: config.cleanup.compact,
    }
}
