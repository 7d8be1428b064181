//! Reads and appends a coordinator's records through the shard that owns the partition, in one leader epoch
//! only.
//!
//! While the ISR is smaller than `min.insync.replicas`, the high watermark does not advance, and a leader
//! change may truncate the records above it. So the coordinator waits for the commit of the records that it
//! has appended, and also of the uncommitted records that it has loaded. That wait has no timeout: it ends
//! with the commit, or when this broker stops leading the partition.

use super::coordinator::Loader;
use super::txn_writes::TxnBatch;
use bytes::Bytes;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::RecordBytes;
use records::batch::{BatchBuilder, BatchHeader, Compression, split};
use runtime::{Acks, Runtime};
use shard::handle::Shards;
use shard::messages::fetch::WatchedOffset;
use shard::messages::fetch::{
    DelayFetch, Fetch, FetchPart, Fetched, PartitionRead, Records, ServingReplicas, Wake,
};
use shard::messages::offsets::{ListOffsets, Listed, Listing, OffsetQuery, OffsetRequester, Target};
use shard::messages::{Message, Produce, ProducePart, Produced, TransactionCheck};
use std::future::Future;
use std::pin::Pin;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, error};

/// Maximum consecutive empty reads below the log end. A read can be empty because of concurrent compaction.
const EMPTY_READS_MAX: u32 = 10;
/// Maximum wait for a commit before checking the high watermark again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The errors of an append that are about the partition, not about the batch.
const LOG_FAILURES: [ErrorCode; 2] = [ErrorCode::KafkaStorageError, ErrorCode::NotLeaderOrFollower];

/// The log's current or future contents are unknown, so the coordinator must reload it.
#[derive(Debug)]
pub(super) struct ReloadNeeded;

/// One partition of an internal topic in one leader epoch.
#[derive(Clone)]
pub struct CoordinatorLog {
    shards: Shards,
    key: PartitionKey,
    /// The coordinator's leader epoch. In a later epoch, other brokers may have written to the log.
    epoch: LeaderEpoch,
    compression: Compression,
}

/// Records that await their commit.
pub(super) struct PendingAppend {
    /// The number of records.
    pub(super) records: usize,
    source: CommitSource,
}

/// The end of the log, as a read has found it.
pub(super) struct LogTail {
    /// One past the last record that was read.
    pub(super) end: Offset,
    /// The last records, if they are not known to be committed. Another leader could lack them, so the caller
    /// must await their commit.
    pub(super) uncommitted: Option<PendingAppend>,
    /// The batches that were read, if the runtime checks replays.
    pub(super) batches: Vec<Bytes>,
}

/// A batch that the shard has yet to append or reject.
pub(super) struct SentBatch {
    batch: Bytes,
    records: usize,
    applied: oneshot::Receiver<Duration>,
    result: oneshot::Receiver<Vec<Produced>>,
}

impl SentBatch {
    /// Waits until the shard has handled the batch. Returns the shard's error if it rejected the producer or
    /// the marker. After any other failure the log's contents are unknown, and the append ends in a reload.
    pub(super) async fn appended(self) -> Result<(Bytes, PendingAppend), ErrorCode> {
        self.appended_unless(|code| !LOG_FAILURES.contains(&code)).await
    }

    /// Returns the shard's error if it has not appended the batch and `is_reported` holds for the error.
    async fn appended_unless(
        mut self,
        is_reported: fn(ErrorCode) -> bool,
    ) -> Result<(Bytes, PendingAppend), ErrorCode> {
        let _ = self.applied.await;
        // The shard sends a rejection before it reports the request as applied.
        let received = self.result.try_recv();
        // A receiver that has returned a result or `Closed` panics when it is polled, so replace it.
        if !matches!(received, Err(TryRecvError::Empty)) {
            let (done, result) = oneshot::channel();
            self.result = result;
            if let Ok(produced) = received {
                if let [Produced { result: Err(rejected), .. }] = &produced[..]
                    && rejected.appended.is_none()
                    && is_reported(rejected.code)
                {
                    return Err(rejected.code);
                }
                let _ = done.send(produced);
            }
        }
        Ok((self.batch, PendingAppend { records: self.records, source: CommitSource::Shard(self.result) }))
    }
}

/// How the coordinator learns that records are committed.
enum CommitSource {
    /// The shard that appends them reports the result.
    Shard(oneshot::Receiver<Vec<Produced>>),
    /// They are already in the log, and the coordinator watches the high watermark.
    HighWatermark(CommitWatch),
}

/// Completes when the high watermark reaches a given offset.
type CommitWatch = Pin<Box<dyn Future<Output = Result<(), ReloadNeeded>> + Send>>;

impl PendingAppend {
    /// Waits until the records are committed. Safe to drop and call again until it has completed.
    pub(super) async fn committed<R: Runtime>(
        &mut self,
        log: &CoordinatorLog,
        rt: &R,
    ) -> Result<(), ReloadNeeded> {
        loop {
            let produced = match &mut self.source {
                CommitSource::Shard(result) => {
                    result.await.ok().and_then(|mut all| all.pop()).ok_or(ReloadNeeded)?
                }
                CommitSource::HighWatermark(watch) => return watch.await,
            };
            let Err(rejected) = produced.result else { return Ok(()) };
            debug!(code = %rejected.code, "the coordinator's records are not known to be committed");
            // A shard with a full purgatory fails a produce at once. Its records may still be committed.
            self.source = CommitSource::HighWatermark(log.watch(rt, rejected.appended.ok_or(ReloadNeeded)?));
        }
    }
}

impl CoordinatorLog {
    /// Creates a handle that reads and writes only while this broker leads `key` in `epoch`.
    pub fn new(
        shards: Shards,
        key: PartitionKey,
        epoch: LeaderEpoch,
        compression: Compression,
    ) -> CoordinatorLog {
        CoordinatorLog { shards, key, epoch, compression }
    }

    /// Appends records in order, in as few batches as possible. The caller must await the commit of each
    /// batch.
    pub(super) async fn append(
        &self,
        records: Vec<(Bytes, Option<Bytes>)>,
        now: Timestamp,
    ) -> Vec<PendingAppend> {
        let mut appends = Vec::new();
        for batch in self.batches(records, now) {
            let records = batch.len();
            let (_, result) = self.produce(batch.build(), TransactionCheck::Unverified, None).await;
            appends.push(PendingAppend { records, source: CommitSource::Shard(result) });
        }
        appends
    }

    /// As [`CoordinatorLog::append`], but only if the log ends at `end`, which then advances. It waits for
    /// the shard after each batch, so that no batch follows a rejected one.
    pub(super) async fn append_at(
        &self,
        end: &mut Offset,
        records: Vec<(Bytes, Option<Bytes>)>,
        now: Timestamp,
    ) -> Result<Vec<PendingAppend>, ReloadNeeded> {
        let mut appends = Vec::new();
        for batch in self.batches(records, now) {
            let (records, batch) = (batch.len(), batch.build());
            let (applied, result) =
                self.produce(batch.clone(), TransactionCheck::Unverified, Some(*end)).await;
            let sent = SentBatch { batch, records, applied, result };
            appends.push(sent.appended_unless(|_| true).await.map_err(|_| ReloadNeeded)?.1);
            *end = end.plus(records as i64);
        }
        Ok(appends)
    }

    fn batches(&self, records: Vec<(Bytes, Option<Bytes>)>, now: Timestamp) -> Vec<BatchBuilder> {
        let mut batches: Vec<BatchBuilder> = Vec::new();
        for (key, value) in records {
            let len = key.len() + value.as_ref().map_or(0, Bytes::len);
            if batches
                .last()
                .is_none_or(|batch| batch.uncompressed_len() + len > limits().coordinator_batch_bytes)
            {
                batches.push(BatchBuilder::produced().compression(self.compression));
            }
            batches.last_mut().expect("just pushed").push(now, Some(&key), value.as_deref());
        }
        batches
    }

    pub(super) fn partition(&self) -> PartitionKey {
        self.key
    }

    /// Sends a transactional batch to the shard, after all earlier appends.
    pub(super) async fn send_txn(&self, batch: TxnBatch, now: Timestamp) -> SentBatch {
        let (batch, records, check) = batch.build(self.compression, now);
        let (applied, result) = self.produce(batch.clone(), check, None).await;
        SentBatch { batch, records, applied, result }
    }

    /// Returns the channels on which the shard reports that it has handled the batch, and the final result.
    async fn produce(
        &self,
        batch: Bytes,
        transaction: TransactionCheck,
        base_offset: Option<Offset>,
    ) -> (oneshot::Receiver<Duration>, oneshot::Receiver<Vec<Produced>>) {
        let ((applied, handled), (done, result)) = (oneshot::channel(), oneshot::channel());
        let keeps_alive = batch.len();
        let part = ProducePart {
            slot: 0,
            partition: self.key,
            batch,
            keeps_alive,
            zstd: true,
            validated: None,
            faults_max: 1,
            led_in: Some(self.epoch),
            base_offset,
            transaction,
        };
        // Wait for as long as this broker leads. The client's request may time out sooner.
        let deadline = Instant(u64::MAX);
        let produce = Produce {
            parts: vec![part],
            acks: Acks::All,
            has_request_quota: false,
            deadline,
            applied,
            memory: None,
            done,
        };
        self.shards.send(self.shards.shard_of(self.key), Message::Produce(produce)).await;
        (handled, result)
    }

    /// Replays the log into `loader`, from the offset `from` or else from the log start.
    pub(super) async fn read<R: Runtime>(
        &self,
        rt: &R,
        from: Option<Offset>,
        loader: &mut impl Loader,
    ) -> Result<LogTail, ReloadNeeded> {
        let end = self.offset(Target::EndOf(self.epoch)).await?.unwrap_or(Offset::ZERO);
        let mut next = match from {
            Some(from) => from,
            None => self.offset(Target::Earliest).await?.unwrap_or(Offset::ZERO),
        };

        let mut copied = Vec::new();
        let (mut uncommitted, mut empty_reads) = (0, 0);
        while next < end {
            let fetched = self.fetch(next, ServingReplicas::LocalCoordinator).await?;
            let records = match fetched.records {
                Records::Disk { read, .. } => read.await.map_err(|_| ReloadNeeded)?,
                records => records,
            };
            let batches = match records {
                Records::Memory { pieces, .. } => RecordBytes::from(pieces).into_bytes(),
                _ => Bytes::new(),
            };
            let before = next;
            for batch in split(batches) {
                let batch = batch.map_err(|error| self.unreadable(&error))?;
                let header = BatchHeader::parse(&batch).map_err(|error| self.unreadable(&error))?;
                next = header.next_offset();

                // If an uncommitted record is lost, all later records are lost too.
                let committed = uncommitted == 0 && next <= fetched.high_watermark;
                let applied =
                    loader.replay(&header, &batch, committed).map_err(|error| self.unreadable(&error))?;
                if !committed {
                    uncommitted += applied;
                }
                copied.extend(rt.checks_replay().then_some(batch));
            }
            empty_reads = if next == before { empty_reads + 1 } else { 0 };
            if empty_reads == EMPTY_READS_MAX {
                return Err(self.unreadable(&"repeated empty reads below the log end offset"));
            }
        }
        let watched = || PendingAppend {
            records: uncommitted,
            source: CommitSource::HighWatermark(self.watch(rt, next)),
        };
        Ok(LogTail { end: next, uncommitted: (uncommitted > 0).then(watched), batches: copied })
    }

    fn unreadable(&self, error: &dyn std::fmt::Display) -> ReloadNeeded {
        error!(partition = %self.key, %error, "cannot load the coordinator's partition");
        ReloadNeeded
    }

    /// Whether this broker still leads in this epoch, as far as it knows. The shards learn of a leader change
    /// before any other task.
    pub(super) async fn leads(&self) -> bool {
        self.offset(Target::Earliest).await.is_ok()
    }

    async fn offset(&self, target: Target) -> Result<Option<Offset>, ReloadNeeded> {
        let requester = OffsetRequester::Consumer;
        let query = OffsetQuery { slot: 0, partition: self.key, epoch: self.epoch, target, requester };
        let (reply, response) = oneshot::channel();
        let list = ListOffsets { parts: vec![query], reply };
        self.shards.send(self.shards.shard_of(self.key), Message::ListOffsets(list)).await;
        match response.await.map_err(|_| ReloadNeeded)?.pop() {
            Some(Listed { result: Ok(Listing::Known(fetched)), .. }) => {
                Ok(fetched.map(|fetched| fetched.offset))
            }
            _ => Err(ReloadNeeded),
        }
    }

    async fn fetch(&self, from: Offset, served_by: ServingReplicas) -> Result<PartitionRead, ReloadNeeded> {
        let part = FetchPart {
            slot: 0,
            partition: self.key,
            epoch: self.epoch,
            from,
            last: LeaderEpoch::UNKNOWN,
            bytes_max: limits().replay_read_bytes,
            replica: None,
            served_by,
            read_committed: false,
        };
        let (reply, response) = oneshot::channel();
        let fetch =
            Fetch { parts: vec![part], watchers: Vec::new(), bytes_max: limits().replay_read_bytes, reply };
        self.shards.send(self.shards.shard_of(self.key), Message::Fetch(fetch)).await;
        match response.await.map_err(|_| ReloadNeeded)?.pop() {
            Some(Fetched { result: Ok(fetched), .. }) => Ok(fetched),
            _ => Err(ReloadNeeded),
        }
    }

    /// Waits until everything below `end` is committed, for as long as this leadership lasts.
    fn watch<R: Runtime>(&self, rt: &R, end: Offset) -> CommitWatch {
        let (log, rt) = (self.clone(), rt.clone());
        Box::pin(async move {
            loop {
                let committed = log.fetch(end, ServingReplicas::Leader).await?.high_watermark;
                if committed >= end {
                    return Ok(());
                }
                log.wait_beyond(&rt, committed).await;
            }
        })
    }

    /// Waits until the high watermark exceeds `threshold`, for at most [`POLL_INTERVAL`].
    async fn wait_beyond<R: Runtime>(&self, rt: &R, threshold: Offset) {
        let (wake, mut woken) = mpsc::channel(1);
        let deadline = rt.now() + POLL_INTERVAL;
        let delayed = DelayFetch {
            watched: WatchedOffset::Committed,
            beyond: vec![(self.key, threshold)],
            deadline,
            wake,
        };
        self.shards.send(self.shards.shard_of(self.key), Message::DelayFetch(delayed)).await;
        if woken.recv().await == Some(Wake::Respond) {
            // The purgatory cannot take the wait now, so sleep instead.
            rt.sleep_until(deadline).await;
        }
    }
}

#[cfg(test)]
#[path = "partition_log_test.rs"]
mod tests;
