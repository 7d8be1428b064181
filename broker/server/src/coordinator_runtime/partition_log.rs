//! Reads and appends a coordinator's records through the shard that owns the partition, in one leader epoch only.
//!
//! A partition of which too few replicas are in sync takes records and commits none. So what is at the end of the log may be lost, when it
//! is read as well as when it was just written: in both cases it is waited for, for as long as this broker leads.

use super::coordinator::Loader;
use crate::shard::fetch::messages::{Fetch, FetchPart, Fetched, Found, FromWhom, Park, Records, Wake};
use crate::shard::fetch::offset_messages::{Asker, ListOffsets, Listed, Listing, OffsetQuery, Target};
use crate::shard::handle::Shards;
use crate::shard::messages::{Message, Produce, ProducePart, Produced};
use crate::shard::purgatory::Line;
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, Compression, split};
use runtime::{Acks, Runtime};
use std::future::Future;
use std::pin::Pin;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, error};

/// Maximum bytes of one read.
const READ_BYTES: usize = 1024 * 1024;
/// Maximum bytes of records in one batch, unless a single record is longer.
const BATCH_BYTES_MAX: usize = 512 * 1024;
/// Maximum consecutive empty reads below the log end. A read can be empty because of concurrent compaction.
const IN_VAIN_MAX: u32 = 10;
/// Maximum wait for a commit before checking the high watermark again.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The log's current or future contents are unknown, so the coordinator must reload it.
#[derive(Debug)]
pub(super) struct Lost;

/// One partition of `__consumer_offsets` in one leader epoch.
#[derive(Clone)]
pub struct Journal {
    shards: Shards,
    key: PartitionKey,
    /// The coordinator's leader epoch. In a later epoch, other brokers may have written to the log.
    epoch: LeaderEpoch,
    compression: Compression,
}

/// Records that await their commit.
pub(super) struct Appending {
    /// The number of records.
    pub(super) records: usize,
    fate: Fate,
}

/// How the coordinator learns that records are committed.
enum Fate {
    /// The shard that appends them reports the result.
    Told(oneshot::Receiver<Vec<Produced>>),
    /// They are already in the log, and the coordinator watches the high watermark.
    Watched(Watch),
}

/// Completes when the high watermark reaches a given offset.
type Watch = Pin<Box<dyn Future<Output = Result<(), Lost>> + Send>>;

impl Appending {
    /// Waits until the records are committed. Safe to drop and call again until it has completed.
    pub(super) async fn committed<R: Runtime>(&mut self, journal: &Journal, rt: &R) -> Result<(), Lost> {
        loop {
            let produced = match &mut self.fate {
                Fate::Told(told) => told.await.ok().and_then(|mut all| all.pop()).ok_or(Lost)?,
                Fate::Watched(watch) => return watch.await,
            };
            let Err(refused) = produced.result else { return Ok(()) };
            debug!(code = %refused.code, "the coordinator's records are not known to be committed");
            // A leader that has lost contact with its followers fails waiting produces. The records in its
            // log may still be committed.
            self.fate = Fate::Watched(journal.watch(rt, refused.appended.ok_or(Lost)?));
        }
    }
}

impl Journal {
    /// Creates a handle that reads and writes only while this broker leads `key` in `epoch`.
    pub fn new(shards: Shards, key: PartitionKey, epoch: LeaderEpoch, compression: Compression) -> Journal {
        Journal { shards, key, epoch, compression }
    }

    /// Appends records in order, in as few batches as possible. The caller must await the commit of each
    /// batch.
    pub(super) async fn append(
        &self,
        records: Vec<(Bytes, Option<Bytes>)>,
        now: Timestamp,
    ) -> Vec<Appending> {
        let mut appending = Vec::new();
        let empty = || BatchBuilder::produced().compression(self.compression);
        let mut batch = empty();
        for (key, value) in records {
            let len = key.len() + value.as_ref().map_or(0, Bytes::len);
            if !batch.is_empty() && batch.uncompressed_len() + len > BATCH_BYTES_MAX {
                let full = std::mem::replace(&mut batch, empty());
                appending.push(self.send(full).await);
            }
            batch.push(now, Some(&key), value.as_deref());
        }
        if !batch.is_empty() {
            appending.push(self.send(batch).await);
        }
        appending
    }

    pub(super) fn partition(&self) -> PartitionKey {
        self.key
    }

    async fn send(&self, batch: BatchBuilder) -> Appending {
        let ((applied, _), (done, told)) = (oneshot::channel(), oneshot::channel());
        let (records, batch) = (batch.len(), batch.build());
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
        };
        // Wait for as long as this broker leads. The client's request may time out sooner.
        let deadline = Instant(u64::MAX);
        let produce = Produce { parts: vec![part], acks: Acks::All, timed: false, deadline, applied, done };
        self.shards.send(self.shards.of(self.key), Message::Produce(produce)).await;
        Appending { records, fate: Fate::Told(told) }
    }

    /// Replays the whole log into `groups`. Returns the last records if they are not known to be committed:
    /// another leader could lack them, so the caller must await their commit.
    pub(super) async fn read<R: Runtime>(
        &self,
        rt: &R,
        loader: &mut impl Loader,
    ) -> Result<Option<Appending>, Lost> {
        let end = self.offset(Target::EndOf(self.epoch)).await?.unwrap_or(Offset::ZERO);
        let mut next = self.offset(Target::Earliest).await?.unwrap_or(Offset::ZERO);

        let (mut uncommitted, mut in_vain) = (0, 0);
        while next < end {
            let found = self.fetch(next, FromWhom::Itself).await?;
            let batches = match found.records {
                Records::None => Bytes::new(),
                Records::Memory { pieces, .. } => Bytes::from(pieces.concat()),
                Records::Disk { read, .. } => read.await.map_err(|_| Lost)?.0,
            };
            let before = next;
            for batch in split(batches) {
                let batch = batch.map_err(|error| self.unreadable(&error))?;
                let header = BatchHeader::parse(&batch).map_err(|error| self.unreadable(&error))?;
                next = header.next_offset();

                // If an uncommitted record is lost, all later records are lost too.
                let committed = uncommitted == 0 && next <= found.high_watermark;
                let applied =
                    loader.replay(&header, &batch, committed).map_err(|error| self.unreadable(&error))?;
                if !committed {
                    uncommitted += applied;
                }
            }
            in_vain = if next == before { in_vain + 1 } else { 0 };
            if in_vain == IN_VAIN_MAX {
                return Err(self.unreadable(&"nothing where there are records"));
            }
        }
        let watched = || Appending { records: uncommitted, fate: Fate::Watched(self.watch(rt, next)) };
        Ok((uncommitted > 0).then(watched))
    }

    fn unreadable(&self, error: &dyn std::fmt::Display) -> Lost {
        error!(partition = %self.key, %error, "cannot load the coordinator's partition");
        Lost
    }

    /// Whether this broker still leads in this epoch, as far as it knows. The shards learn of a leader change
    /// before any other task.
    pub(super) async fn leads(&self) -> bool {
        self.offset(Target::Earliest).await.is_ok()
    }

    async fn offset(&self, target: Target) -> Result<Option<Offset>, Lost> {
        let asker = Asker::Consumer;
        let query = OffsetQuery { slot: 0, partition: self.key, epoch: self.epoch, target, asker };
        let (reply, answer) = oneshot::channel();
        let list = ListOffsets { parts: vec![query], reply };
        self.shards.send(self.shards.of(self.key), Message::ListOffsets(list)).await;
        match answer.await.map_err(|_| Lost)?.pop() {
            Some(Listed { result: Ok(Listing::Known(found)), .. }) => Ok(found.map(|found| found.offset)),
            _ => Err(Lost),
        }
    }

    async fn fetch(&self, from: Offset, from_whom: FromWhom) -> Result<Found, Lost> {
        let part = FetchPart {
            slot: 0,
            partition: self.key,
            epoch: self.epoch,
            from,
            last: LeaderEpoch::UNKNOWN,
            bytes_max: READ_BYTES,
            replica: None,
            from_whom,
        };
        let (reply, answer) = oneshot::channel();
        let fetch = Fetch { parts: vec![part], bytes_max: READ_BYTES, reply };
        self.shards.send(self.shards.of(self.key), Message::Fetch(fetch)).await;
        match answer.await.map_err(|_| Lost)?.pop() {
            Some(Fetched { result: Ok(found), .. }) => Ok(found),
            _ => Err(Lost),
        }
    }

    /// Waits until everything below `end` is committed, for as long as this leadership lasts.
    fn watch<R: Runtime>(&self, rt: &R, end: Offset) -> Watch {
        let (journal, rt) = (self.clone(), rt.clone());
        Box::pin(async move {
            loop {
                let committed = journal.fetch(end, FromWhom::Leader).await?.high_watermark;
                if committed >= end {
                    return Ok(());
                }
                journal.wait_beyond(&rt, committed).await;
            }
        })
    }

    /// Waits until the high watermark exceeds `threshold`, for at most [`POLL_INTERVAL`].
    async fn wait_beyond<R: Runtime>(&self, rt: &R, line: Offset) {
        let (wake, mut woken) = mpsc::channel(1);
        let deadline = rt.now() + LOOK_EVERY;
        let park = Park { line: Line::Committed, beyond: vec![(self.key, line)], deadline, wake };
        self.shards.send(self.shards.of(self.key), Message::Park(park)).await;
        if woken.recv().await == Some(Wake::GiveUp) {
            // The purgatory cannot take the wait now, so sleep instead.
            rt.sleep_until(deadline).await;
        }
    }
}

#[cfg(test)]
#[path = "partition_log_test.rs"]
mod tests;
