//! Appends a run of produce requests, with one write for each partition in it.

use crate::shard::messages::{AppendRejection, AppendedBatch, Produce, ProducePart, TransactionCheck};
use crate::shard::partition::{AppendOutcome, New};
use crate::shard::produce::delayed_produce::DelayedProduce;
use crate::shard::{Shard, error_codes};
use log::AppendError;
use model::time::Duration;
use model::{PartitionKey, Timestamp};
use protocol::ErrorCode;
use runtime::{Acks, Event, OfflineReason, Runtime};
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

impl<R: Runtime> Shard<R> {
    /// Appends a run of produce requests: one write for each partition in it.
    pub(crate) async fn produce(&mut self, run: Vec<Produce>) {
        if run.is_empty() {
            return;
        }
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
        for (key, PartitionParts { parts, from }) in by_partition {
            let results = self.append(key, parts).await;
            for ((request, slot), result) in from.into_iter().zip(results) {
                delayed_produces[request].add(key, slot, result);
            }
        }
        let took = if has_request_quota { self.rt.now().since(began) } else { Duration::ZERO };
        for (delayed_produce, (acks, deadline, applied)) in delayed_produces.into_iter().zip(replies) {
            let mut waits = delayed_produce.waits(acks);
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

    /// Appends batches to one partition in as few writes as possible. Returns one result for each, in order.
    pub(crate) async fn append(
        &mut self,
        key: PartitionKey,
        parts: Vec<ProducePart>,
    ) -> Vec<Result<AppendedBatch, AppendRejection>> {
        let mut results = Vec::with_capacity(parts.len());
        let (mut write, mut bytes) = (Vec::new(), 0);
        for part in parts {
            let full = write.len() == WRITE_BATCHES_MAX || bytes + part.batch.len() > WRITE_BYTES_MAX;
            if full && !write.is_empty() {
                results.extend(self.append_write(key, std::mem::take(&mut write)).await);
                bytes = 0;
            }
            bytes += part.batch.len();
            write.push(part);
        }
        results.extend(self.append_write(key, write).await);
        results
    }

    /// Appends batches to one partition as one write.
    async fn append_write(
        &mut self,
        key: PartitionKey,
        parts: Vec<ProducePart>,
    ) -> Vec<Result<AppendedBatch, AppendRejection>> {
        let count = parts.len();
        let all = |code: ErrorCode| (0..count).map(|_| Err(code.into())).collect();
        self.reserve_file(key).await;
        if self.dir_failure.has_failed() {
            return all(ErrorCode::KafkaStorageError);
        }
        let Some(partition) = self.partitions.get_mut(&key) else {
            return all(ErrorCode::NotLeaderOrFollower);
        };
        let (now, wall) = (self.rt.now(), Timestamp(self.rt.wall_ms()));
        match partition.append(parts, now, wall, &mut self.tail).await {
            Ok(AppendOutcome { results, new, step }) => {
                if let Some(New { base, crc, rolled }) = new {
                    let (epoch, end) = (partition.epoch(), partition.log.end());
                    self.rt.observe(Event::Appended { partition: key, epoch, base, end, crc });
                    if rolled {
                        self.rt.observe(Event::Rolled { partition: key, base: partition.log.active_base() });
                    }
                    self.schedule_sync(key, rolled);
                }
                self.offsets_changed(key, step);
                results
            }
            Err(AppendError::NoSpace(error)) => {
                if self.full.record(self.rt.now()) {
                    warn!(partition = %key, %error, "rejecting appends: the disk is full");
                }
                all(ErrorCode::KafkaStorageError)
            }
            Err(error) => {
                error!(partition = %key, %error, "append failed");
                self.fail_dir(OfflineReason::WriteFailed);
                all(ErrorCode::KafkaStorageError)
            }
        }
    }
}
