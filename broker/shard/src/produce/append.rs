//! Appends the parts of produce requests. Consecutive parts for one partition share a write.

use super::leader_append::{PartResult, PlacedParts};
use super::requests::{OpenRequest, QueuedPart};
use crate::messages::{AppendRejection, Produce, ProducePart, TransactionCheck};
use crate::operations::appends::{Append, Source};
use crate::operations::{Operation, Progress};
use crate::{Shard, error_codes};
use log::{AppendBatch, AppendError};
use model::time::Duration;
use model::{Instant, PartitionKey, REMOTE_LOG_METADATA_TOPIC, Timestamp};
use protocol::ErrorCode;
use runtime::{Acks, Event, OfflineReason, Runtime};
use storage::disk_full::DISK_FULL;
use tracing::{error, warn};

/// Maximum batches in one write. With the limits per batch, this keeps a write well within the log's own
/// limits.
const WRITE_BATCHES_MAX: usize = 32;

/// Maximum bytes in one write, unless a single batch is larger.
const WRITE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// For each part of an append, its request and its slot in that request.
type Senders = Vec<(u64, usize)>;

/// The state of a leader's append during its write.
pub(crate) struct ProducedAppend {
    placed: PlacedParts,
    senders: Senders,
}

/// The same error for any number of parts.
fn all_failed(code: ErrorCode) -> impl Iterator<Item = PartResult> {
    std::iter::repeat_with(move || Err(code.into()))
}

/// Whether a part is neither a coordinator's write nor a transaction marker, which may use the disk reserve.
fn has_client_records(part: &ProducePart) -> bool {
    part.led_in.is_none() && !matches!(part.transaction, TransactionCheck::Marker { .. })
}

impl<R: Runtime> Shard<R> {
    /// Adds the parts of a request to their partitions' queues, unless it must wait for a handover.
    pub(crate) fn receive_produce(&mut self, produce: Produce) {
        if self.must_not_delay_produce(self.rt.now()) {
            return self.reject_stalled(produce);
        }
        let Some(produce) = self.hold_for_handover(produce) else { return };
        for queued in self.produce_requests.add(produce, self.rt.now()) {
            self.operations.push(queued.part.partition, Operation::Produce(queued));
        }
    }

    /// Whether the disk is stalled, and a waiting request would keep its connection from the other log
    /// directories.
    pub(crate) fn must_not_delay_produce(&self, now: Instant) -> bool {
        self.others.has_other_dirs && self.dir.stall.is_stalled(now)
    }

    /// Without a reply, the parts get KAFKA_STORAGE_ERROR.
    fn reject_stalled(&mut self, produce: Produce) {
        for part in produce.parts {
            if let Some(partition) = self.partitions.get_mut(&part.partition) {
                partition.expect_retry(&part.batch, ErrorCode::KafkaStorageError, self.rt.now());
            }
        }
    }

    /// Adds the results of one partition's parts to their requests.
    fn report(
        &mut self,
        key: PartitionKey,
        senders: &[(u64, usize)],
        results: impl IntoIterator<Item = PartResult>,
    ) {
        for (sender, result) in senders.iter().zip(results) {
            if let Some(request) = self.produce_requests.record(*sender, key, result) {
                self.await_acks(request);
            }
        }
    }

    /// Responds to a request whose parts are all appended or rejected, or delays it.
    fn await_acks(
        &mut self,
        OpenRequest { results, acks, deadline, applied, charged_from, .. }: OpenRequest,
    ) {
        let mut waits = results.waits(acks);
        if acks == Acks::All {
            waits.extend(self.sequence_error_waits(&results));
        }
        waits.retain(|wait| self.watched_offset(wait.partition, wait.watched) < wait.threshold);
        if waits.is_empty() {
            results.done();
        } else {
            self.delay_produce(results, waits, deadline);
        }
        let _ = applied.send(charged_from.map_or(Duration::ZERO, |from| self.rt.now().since(from)));
    }

    /// Rejects a batch whose verification has failed, and checks `min.insync.replicas` for a batch with
    /// `acks`. Leadership is checked later.
    pub fn admit(&mut self, part: &ProducePart, acks: Acks) -> Result<(), AppendRejection> {
        if let TransactionCheck::Failed(code) = part.transaction {
            if let Some(partition) = self.partitions.get_mut(&part.partition).filter(|_| code.is_retriable())
            {
                partition.expect_retry(&part.batch, code, self.rt.now());
            }
            return Err(error_codes::guard(code));
        }
        match self.partitions.get_mut(&part.partition) {
            Some(partition) if acks == Acks::All => {
                partition.admit(&part.batch, ::replica::Acks::All, self.rt.now())
            }
            _ => Ok(()),
        }
    }

    /// Returns the admitted parts among `first` and those after it that fit into one write.
    fn take_parts(&mut self, key: PartitionKey, first: QueuedPart) -> (Vec<ProducePart>, Senders) {
        let (mut parts, mut senders, mut bytes) = (Vec::with_capacity(1), Vec::new(), 0);
        let mut next = Some(Operation::Produce(first));
        while let Some(Operation::Produce(QueuedPart { request, acks, has_request_quota, part })) = next {
            if has_request_quota {
                self.produce_requests.charge_from(request, self.rt.now());
            }
            if part.led_in.is_none()
                && let Err(rejection) = self.admit(&part, acks)
            {
                self.report(key, &[(request, part.slot)], [Err(rejection)]);
            } else {
                bytes += part.batch.len();
                senders.push((request, part.slot));
                parts.push(part);
            }
            let has_room = !has_request_quota && parts.len() < WRITE_BATCHES_MAX;
            let fits = |next: &QueuedPart| {
                !next.has_request_quota && bytes + next.part.batch.len() <= WRITE_BYTES_MAX
            };
            next = self
                .operations
                .take_if(key, |next| matches!(next, Operation::Produce(next) if has_room && fits(next)));
        }
        (parts, senders)
    }

    /// Begins the append of the parts at the front of a partition's queue.
    pub(crate) fn append_produced(&mut self, key: PartitionKey, first: QueuedPart) -> Progress {
        let (parts, senders) = self.take_parts(key, first);
        self.update_gate_of_move(key, &parts);
        let has_failed = self.dir.failure.has_failed();
        let Some(partition) = self.partitions.get_mut(&key).filter(|_| !has_failed) else {
            let code = if has_failed { ErrorCode::KafkaStorageError } else { ErrorCode::NotLeaderOrFollower };
            self.report(key, &senders, all_failed(code));
            return Progress::Done;
        };
        let (now, wall) = (self.rt.now(), Timestamp(self.rt.wall_ms()));
        // Only a copy that is committed to that topic lets the broker delete a segment of a tiered topic.
        let is_rejected = self.dir.space.rejects_records()
            && parts.iter().any(has_client_records)
            && partition.name.topic != REMOTE_LOG_METADATA_TOPIC;
        let (placed, batches) = partition.place_parts(parts, now, wall);
        if batches.is_empty() {
            self.report(key, &senders, placed.results);
        } else if is_rejected {
            partition.parts_failed(&batches, now);
            let rejection =
                || AppendRejection { message: Some(DISK_FULL), ..ErrorCode::KafkaStorageError.into() };
            self.report(key, &senders, std::iter::repeat_with(|| Err(rejection())));
        } else {
            let source = Source::Producers(ProducedAppend { placed, senders });
            return self.begin_append(Append { key, batches, wall, source, has_rolled: false });
        }
        Progress::Done
    }

    /// Applies the result of a leader's append.
    pub(crate) fn leader_append_ended(
        &mut self,
        key: PartitionKey,
        batches: &[AppendBatch],
        ProducedAppend { mut placed, senders }: ProducedAppend,
        result: Result<(), AppendError>,
        now: Instant,
    ) {
        let partition = self.partitions.get_mut(&key).expect("a removal waits for the append");
        if let Err(error) = result {
            partition.parts_failed(batches, now);
            self.leader_append_failed(key, &error, now);
            return self.report(key, &senders, all_failed(ErrorCode::KafkaStorageError));
        }
        let step = partition.parts_appended(&mut placed, batches, now, &mut self.tail);
        let (epoch, end) = (partition.epoch(), partition.log.end());
        let crc = batches.last().expect("an append has batches").header.crc;
        self.rt.report(Event::Appended { partition: key, epoch, base: placed.base, end, crc });
        self.offsets_changed(key, step);
        self.report(key, &senders, placed.results);
    }

    fn leader_append_failed(&mut self, key: PartitionKey, error: &AppendError, now: Instant) {
        let AppendError::NoSpace(error) = error else {
            error!(partition = %key, %error, "append failed");
            return self.fail_dir(OfflineReason::WriteFailed);
        };
        if self.full.record(now, error) {
            warn!(partition = %key, %error, "rejecting appends: {}", error.shortage());
        }
    }
}
