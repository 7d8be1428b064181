//! Appends a run of produce requests, with one write for each partition in it.

use super::leader_append::{PartResult, PlacedParts};
use crate::shard::inbox::Inbox;
use crate::shard::messages::{AppendRejection, Produce, ProducePart, TransactionCheck};
use crate::shard::pending_appends::{Append, Finished, PendingAppends};
use crate::shard::produce::delayed_produce::DelayedProduce;
use crate::shard::{Shard, error_codes};
use crate::storage::disk_full::DISK_FULL;
use log::AppendError;
use model::time::Duration;
use model::{Instant, PartitionKey, Timestamp};
use protocol::ErrorCode;
use runtime::internal::Event;
use runtime::{Acks, OfflineReason, Runtime};
use std::collections::BTreeMap;
use tracing::{error, warn};

/// Maximum batches in one write. With the limits per batch, this keeps a write well within the log's own
/// limits.
const WRITE_BATCHES_MAX: usize = 32;

/// Maximum bytes in one write, unless a single batch is larger.
const WRITE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The parts that a run of produce requests has for one partition.
#[derive(Default)]
struct PartitionParts {
    parts: Vec<ProducePart>,
    /// For each part, the index of its request in the run, and its slot in that request.
    from: Vec<(usize, usize)>,
}

impl PartitionParts {
    /// Removes and returns the parts that do not fit into the first write, if there are any.
    fn split_after_write(&mut self) -> Option<PartitionParts> {
        let mut bytes = 0;
        let fits = |part: &&ProducePart| {
            bytes += part.batch.len();
            bytes <= WRITE_BYTES_MAX
        };
        let count = self.parts.iter().take(WRITE_BATCHES_MAX).take_while(fits).count().max(1);
        (count < self.parts.len())
            .then(|| PartitionParts { parts: self.parts.split_off(count), from: self.from.split_off(count) })
    }
}

/// The state of an append during its write: its parts, and where they are from.
type Placed = (PlacedParts, Vec<(usize, usize)>);

/// Adds the results of one partition's parts to their requests.
fn report(
    requests: &mut [DelayedProduce],
    key: PartitionKey,
    from: Vec<(usize, usize)>,
    results: impl IntoIterator<Item = PartResult>,
) {
    for ((request, slot), result) in from.into_iter().zip(results) {
        requests[request].add(key, slot, result);
    }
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
    /// Appends a run of produce requests: one write for each partition in it.
    pub(crate) async fn produce(&mut self, inbox: &mut Inbox<'_, R>, run: Vec<Produce>) {
        let (began, has_request_quota) = (self.rt.now(), run[0].has_request_quota);
        let mut delayed_produces = Vec::with_capacity(run.len());
        let mut replies = Vec::with_capacity(run.len());
        let mut by_partition: BTreeMap<PartitionKey, PartitionParts> = BTreeMap::new();
        for (request, produce) in run.into_iter().enumerate() {
            delayed_produces.push(DelayedProduce::new(produce.done, produce.parts.len(), began));
            replies.push((produce.acks, produce.deadline, produce.applied));
            for part in produce.parts {
                if part.led_in.is_none()
                    && let Err(rejection) = self.admit(&part, produce.acks)
                {
                    delayed_produces[request].add(part.partition, part.slot, Err(rejection));
                    continue;
                }
                let grouped = by_partition.entry(part.partition).or_default();
                grouped.from.push((request, part.slot));
                grouped.parts.push(part);
            }
        }
        while !by_partition.is_empty() {
            by_partition = self.append_round(inbox, by_partition, &mut delayed_produces).await;
        }
        let took = if has_request_quota { self.rt.now().since(began) } else { Duration::ZERO };
        for (delayed_produce, (acks, deadline, applied)) in delayed_produces.into_iter().zip(replies) {
            let mut waits = delayed_produce.waits(acks);
            if acks == Acks::All {
                waits.extend(self.sequence_error_waits(&delayed_produce));
            }
            waits.retain(|wait| self.watched_offset(wait.partition, wait.watched) < wait.threshold);
            if waits.is_empty() {
                delayed_produce.done();
            } else {
                self.delay_produce(delayed_produce, waits, deadline);
            }
            let _ = applied.send(took);
        }
    }

    /// Rejects a batch whose verification has failed, and checks `min.insync.replicas` for a batch with
    /// `acks`. Leadership is checked later.
    pub(crate) fn admit(&mut self, part: &ProducePart, acks: Acks) -> Result<(), AppendRejection> {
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

    /// Appends to each partition as many parts as fit into one write, and returns the others.
    async fn append_round(
        &mut self,
        inbox: &mut Inbox<'_, R>,
        by_partition: BTreeMap<PartitionKey, PartitionParts>,
        requests: &mut [DelayedProduce],
    ) -> BTreeMap<PartitionKey, PartitionParts> {
        let (mut pending, mut later) = (PendingAppends::new(), BTreeMap::new());
        for (key, mut parts) in by_partition {
            later.extend(parts.split_after_write().map(|rest| (key, rest)));
            if self.must_close_files(key) {
                self.finish_leader_appends(inbox, &mut pending, requests).await;
            }
            self.begin_leader_append(&mut pending, key, parts, requests).await;
        }
        self.finish_leader_appends(inbox, &mut pending, requests).await;
        later
    }

    async fn begin_leader_append(
        &mut self,
        pending: &mut PendingAppends<R, Placed>,
        key: PartitionKey,
        PartitionParts { parts, from }: PartitionParts,
        requests: &mut [DelayedProduce],
    ) {
        self.reserve_file(key).await;
        if self.dir_failure.has_failed() {
            return report(requests, key, from, all_failed(ErrorCode::KafkaStorageError));
        }
        let Some(partition) = self.partitions.get_mut(&key) else {
            return report(requests, key, from, all_failed(ErrorCode::NotLeaderOrFollower));
        };
        let (now, wall) = (self.rt.now(), Timestamp(self.rt.wall_ms()));
        let is_rejected = self.others.space.rejects_records() && parts.iter().any(has_client_records);
        let (placed, batches) = partition.place_parts(parts, now, wall);
        if batches.is_empty() {
            return report(requests, key, from, placed.results);
        }
        if is_rejected {
            partition.parts_failed(&batches, now);
            let rejection =
                || AppendRejection { message: Some(DISK_FULL), ..ErrorCode::KafkaStorageError.into() };
            return report(requests, key, from, std::iter::repeat_with(|| Err(rejection())));
        }
        let append = Append { key, batches, wall };
        if let Some(finished) = self.begin_append(pending, append, (placed, from), false, now).await {
            self.leader_append_done(finished, requests, now);
        }
    }

    async fn finish_leader_appends(
        &mut self,
        inbox: &mut Inbox<'_, R>,
        pending: &mut PendingAppends<R, Placed>,
        requests: &mut [DelayedProduce],
    ) {
        for finished in self.write_pending(inbox, pending).await {
            self.leader_append_done(finished, requests, self.rt.now());
        }
    }

    fn leader_append_done(
        &mut self,
        finished: Finished<Placed>,
        requests: &mut [DelayedProduce],
        now: Instant,
    ) {
        let (Append { key, batches, .. }, (mut placed, from), result) = finished;
        let partition = self.partitions.get_mut(&key).expect("no log is removed during a write");
        if let Err(error) = result {
            partition.parts_failed(&batches, now);
            self.leader_append_failed(key, &error, now);
            return report(requests, key, from, all_failed(ErrorCode::KafkaStorageError));
        }
        let step = partition.parts_appended(&mut placed, &batches, now, &mut self.tail);
        let (epoch, end, segment) = (partition.epoch(), partition.log.end(), partition.log.active_base());
        let crc = batches.last().expect("an append has batches").header.crc;
        self.rt.report(Event::Appended { partition: key, epoch, base: placed.base, end, crc });
        let rolled = segment != placed.segment;
        if rolled {
            self.rt.report(Event::Rolled { partition: key, base: segment });
        }
        self.schedule_sync(key, rolled);
        self.offsets_changed(key, step);
        report(requests, key, from, placed.results);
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
