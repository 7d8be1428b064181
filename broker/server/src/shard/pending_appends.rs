//! The appends of one round, to different logs, whose writes go to the log directory in one call.
//!
//! ```text
//! prepare ─┬─ busy shard, and the journal takes it ─▶ write buffer ──────────▶ appended
//!          └─ otherwise ─▶ pending ─▶ written with the other pending appends ─▶ appended, or rejected
//! ```

use super::Shard;
use super::inbox::Inbox;
use log::{AppendBatch, AppendError};
use model::{Instant, PartitionKey, Timestamp};
use runtime::{Disk, FileWrite, Runtime};
use std::collections::BTreeSet;

/// The batches of one append.
pub(crate) struct Append {
    pub(crate) key: PartitionKey,
    pub(crate) batches: Vec<AppendBatch>,
    pub(crate) wall: Timestamp,
}

/// Appends that wait for their write, each with the caller's state.
pub(crate) struct PendingAppends<R: Runtime, T> {
    writes: Vec<FileWrite<<R::Disk as Disk>::File>>,
    appends: Vec<(Append, T)>,
    keys: BTreeSet<PartitionKey>,
}

/// An append that has succeeded or failed, with the caller's state.
pub(crate) type Finished<T> = (Append, T, Result<(), AppendError>);

impl<R: Runtime, T> PendingAppends<R, T> {
    pub(crate) fn new() -> PendingAppends<R, T> {
        PendingAppends { writes: Vec::new(), appends: Vec::new(), keys: BTreeSet::new() }
    }

    /// Whether the log has a pending append.
    pub(crate) fn contains(&self, key: PartitionKey) -> bool {
        self.keys.contains(&key)
    }
}

impl<R: Runtime> Shard<R> {
    /// Begins an append to an open log that has none pending. Returns it unless it has become pending. With
    /// `is_shared`, the batches are small parts of a buffer that they must not keep allocated for long.
    pub(crate) async fn begin_append<T>(
        &mut self,
        pending: &mut PendingAppends<R, T>,
        mut append: Append,
        state: T,
        is_shared: bool,
        now: Instant,
    ) -> Option<Finished<T>> {
        if let Err(error) = self.prepare_append(append.key, &append.batches, append.wall).await {
            return Some((append, state, Err(error)));
        }
        let partition = self.partitions.get_mut(&append.key).expect("checked by the caller");
        let log = &mut partition.log;
        let bytes: usize = append.batches.iter().map(|batch| batch.header.total_len()).sum();
        self.load.appended(bytes as u64, now);
        partition.bypasses_journal |= self.load.starts_bypass((log.journal_backlog() + bytes) as u64);
        let uses_journal = log.choose_journal(bytes, !partition.bypasses_journal);
        if !(uses_journal && self.load.is_busy() && self.background_writes.has_room(bytes as u64, now)) {
            pending.writes.push(log.begin_append(&append.batches));
            pending.keys.insert(append.key);
            pending.appends.push((append, state));
            return None;
        }
        for batch in append.batches.iter_mut().filter(|_| is_shared) {
            *batch = AppendBatch::whole(batch.header, [&batch.head[..], &batch.rest].concat().into());
        }
        log.append_to_buffer(&append.batches, Some(append.wall));
        self.track_writes(append.key, now);
        Some((append, state, Ok(())))
    }

    /// Writes the pending appends, and returns them in order.
    pub(crate) async fn write_pending<T>(
        &mut self,
        inbox: &mut Inbox<'_, R>,
        pending: &mut PendingAppends<R, T>,
    ) -> Vec<Finished<T>> {
        if pending.writes.is_empty() {
            return Vec::new();
        }
        pending.keys.clear();
        let disk = self.rt.disk().clone();
        let results =
            self.serve_reads_during(inbox, disk.write_many(std::mem::take(&mut pending.writes))).await;
        let (mut finished, now) = (Vec::with_capacity(results.len()), self.rt.now());
        for ((append, state), written) in pending.appends.drain(..).zip(results) {
            let log = &mut self.partitions.get_mut(&append.key).expect("a read removes no log").log;
            let result = log.finish_append(&append.batches, Some(append.wall), written).await;
            self.track_writes(append.key, now);
            finished.push((append, state, result));
        }
        finished
    }
}
