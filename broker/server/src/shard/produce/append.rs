//! Appends a run of produce requests, with one write for each partition in it.

use crate::shard::Shard;
use crate::shard::messages::Placed;
use crate::shard::messages::Produce;
use crate::shard::messages::ProducePart;
use crate::shard::messages::Refused;
use crate::shard::partition::Appended;
use crate::shard::partition::New;
use crate::shard::produce::delayed_produce::Acking;
use log::AppendError;
use model::PartitionKey;
use model::Timestamp;
use model::time::Duration;
use protocol::ErrorCode;
use runtime::Acks;
use runtime::Event;
use runtime::Fence;
use runtime::Runtime;
use std::collections::BTreeMap;
use tracing::error;
use tracing::warn;

/// Maximum batches in one write. With the limits per batch, this keeps a write well within the log's own
/// limits.
const WRITE_BATCHES_MAX: usize = 32;

/// Maximum bytes in one write, unless a single batch is larger.
const WRITE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The parts that a run of produce requests has for one partition.
#[derive(Default)]
struct Grouped {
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
        let (began, timed) = (self.rt.now(), run[0].timed);
        let mut ackings = Vec::with_capacity(run.len());
        let mut askers = Vec::with_capacity(run.len());
        let mut by_partition: BTreeMap<PartitionKey, Grouped> = BTreeMap::new();
        for (request, produce) in run.into_iter().enumerate() {
            ackings.push(Acking::new(produce.done, produce.parts.len(), began));
            askers.push((produce.acks, produce.deadline, produce.applied));
            for part in produce.parts {
                if part.led_in.is_none()
                    && let Err(refused) = self.admit(&part, produce.acks)
                {
                    ackings[request].add(part.partition, part.slot, Err(refused));
                    continue;
                }
                let grouped = by_partition.entry(part.partition).or_default();
                grouped.from.push((request, part.slot));
                grouped.parts.push(part);
            }
        }
        for (key, Grouped { parts, from }) in by_partition {
            let results = self.append(key, parts).await;
            for ((request, slot), result) in from.into_iter().zip(results) {
                ackings[request].add(key, slot, result);
            }
        }
        let took = if timed { self.rt.now().since(began) } else { Duration::ZERO };
        for (acking, (acks, deadline, applied)) in ackings.into_iter().zip(askers) {
            let _ = applied.send(took);
            let mut waits = acking.waits(acks);
            waits.retain(|wait| self.line(wait.partition, wait.line) < wait.at);
            if waits.is_empty() {
                acking.done();
                continue;
            }
            self.delay_produce(acking, waits, deadline);
        }
    }

    /// Whether a batch may be appended that is to be acknowledged so. Who leads is asked later.
    pub(crate) fn admit(&mut self, part: &ProducePart, acks: Acks) -> Result<(), Refused> {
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
    ) -> Vec<Result<Placed, Refused>> {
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
    ) -> Vec<Result<Placed, Refused>> {
        let count = parts.len();
        let all = |code: ErrorCode| (0..count).map(|_| Err(code.into())).collect();
        if self.fences.is_fenced() {
            return all(ErrorCode::KafkaStorageError);
        }
        let Some(partition) = self.partitions.get_mut(&key) else {
            return all(ErrorCode::NotLeaderOrFollower);
        };
        let now = (self.rt.now(), Timestamp(self.rt.wall_ms()));
        match partition.append(parts, now, &mut self.tail).await {
            Ok(Appended { results, new, step }) => {
                if let Some(New { base, crc, rolled }) = new {
                    let (epoch, end) = (partition.epoch(), partition.log.end());
                    self.rt.observe(Event::Appended { partition: key, epoch, base, end, crc });
                    if rolled {
                        self.rt.observe(Event::Rolled { partition: key, base: partition.log.active_base() });
                    }
                    self.sync_in_time(key, rolled);
                }
                self.moved(key, step);
                results
            }
            Err(AppendError::NoSpace(error)) => {
                if self.full.met(self.rt.now()) {
                    warn!(partition = %key, %error, "the disk is full: appends are refused");
                }
                all(ErrorCode::KafkaStorageError)
            }
            Err(error) => {
                error!(partition = %key, %error, "append failed");
                self.fence(Fence::WriteFailed);
                all(ErrorCode::KafkaStorageError)
            }
        }
    }
}
