//! Validates a produced batch on the leader, and assigns its offsets or finds that it is a duplicate.

use super::transactions::WriteState;
use crate::error_codes;
use crate::fetch::tail_cache::Entry;
use crate::messages::{AppendRejection, AppendedBatch, ProducePart, TransactionCheck};
use crate::partition::Partition;
use bytes::{Bytes, BytesMut};
use log::producers::{Admission, AppendOrigin};
use model::config::{TimestampType, TopicConfig};
use model::{Instant, Offset, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, HEADER_LEN, ProduceRules, Produced, validate};
use runtime::Disk;

/// Batches shorter than this are copied into one buffer with their new header. For longer ones only the
/// header is copied, and the rest stays in the request's buffer.
const COPY_BELOW: usize = 32 * 1024;

/// The minimum value of `segment.bytes`.
const SEGMENT_BYTES_MIN: u32 = 1024 * 1024;

/// The result of validating one batch.
pub(crate) enum Placement {
    /// A new batch, with its final header, its bytes and its response.
    New { header: BatchHeader, entry: Entry, placed: AppendedBatch },
    /// A duplicate of a batch that is in the log or in this write, with its response.
    Duplicate(AppendedBatch),
}

impl<D: Disk> Partition<D> {
    /// Validates one batch and assigns its base offset, its epoch and, for LogAppendTime, its timestamp. A
    /// duplicate from an idempotent producer keeps its original offsets.
    pub(crate) fn place(
        &self,
        part: ProducePart,
        base: Offset,
        now: Instant,
        wall: Timestamp,
        state: &mut WriteState<'_>,
    ) -> Result<Placement, AppendRejection> {
        let ProducePart { batch, keeps_alive, validated, faults_max, led_in, transaction, .. } = part;
        if led_in.is_some_and(|epoch| epoch != self.epoch()) {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        if part.base_offset.is_some_and(|required| required != base) {
            return Err(ErrorCode::OffsetOutOfRange.into());
        }
        let mut rules = produce_rules(&self.config, part.zstd, wall);
        if led_in.is_some() {
            rules.batch_bytes_max = usize::MAX;
        }
        let Produced { mut header, batch } = match validated {
            Some(Ok(header)) => Produced { header, batch },
            Some(Err(rejection)) => {
                // The producer retries this batch, so its later ones have to wait.
                if let (ErrorCode::RequestTimedOut, Ok(header)) = (rejection.code, BatchHeader::parse(&batch))
                {
                    state.sequence_gate.rejected(&header, rejection.code, now);
                }
                return Err(rejection);
            }
            None if matches!(transaction, TransactionCheck::Marker { .. }) => {
                Produced { header: BatchHeader::parse(&batch).expect("the sender built a marker"), batch }
            }
            None => validate(&batch, &rules, faults_max).map_err(error_codes::rejected)?,
        };
        // Only tests have smaller segments (`internal.segment.bytes`), possibly one for each batch.
        if led_in.is_none() && batch.len() > self.config.segment_bytes.max(SEGMENT_BYTES_MIN) as usize {
            return Err(ErrorCode::RecordListTooLarge.into());
        }
        let mut log_append_time = Timestamp::NONE;
        if self.config.timestamp_type == TimestampType::LogAppendTime {
            header.stamp_log_append_time(wall, &batch[HEADER_LEN..]);
            log_append_time = wall;
        }
        header.assign_offset(base, self.epoch());
        let log_start = self.log.log_start();
        let origin = if led_in.is_some() { AppendOrigin::Coordinator } else { AppendOrigin::Client };
        if origin == AppendOrigin::Client && !header.is_control() {
            let WriteState { producers, sequence_gate, .. } = state;
            sequence_gate.check(&header, producers.get(header.producer_id), now)?;
        }
        let admission = match transaction {
            TransactionCheck::Marker { transaction_version } => {
                state.admit_marker(&header, &batch, transaction_version)?
            }
            check if header.is_transactional() => {
                self.admit_transactional(state, &header, origin, check, now)?
            }
            _ => state.producers.admit(&header).map_err(error_codes::producer)?,
        };
        match admission {
            Admission::Append => {}
            Admission::Duplicate(kept) => {
                let (base, end, log_append_time) =
                    (kept.first_offset(), kept.last_offset.plus(1), kept.timestamp);
                return Ok(Placement::Duplicate(AppendedBatch { base, end, log_append_time, log_start }));
            }
            Admission::Written { .. } => unreachable!("the producer state never returns it"),
        }
        let (pieces, keeps_alive) = if batch.len() < COPY_BELOW || batch.len() < keeps_alive / 2 {
            let mut copy = BytesMut::with_capacity(batch.len());
            copy.extend_from_slice(&header.to_bytes());
            copy.extend_from_slice(&batch[HEADER_LEN..]);
            ([copy.freeze(), Bytes::new()], batch.len())
        } else {
            let (head, body) = header.pieces(&batch);
            ([head, body], keeps_alive)
        };
        let end = header.next_offset();
        let placed = AppendedBatch { base, end, log_append_time, log_start };
        Ok(Placement::New { header, entry: Entry { base, end, pieces, keeps_alive }, placed })
    }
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
