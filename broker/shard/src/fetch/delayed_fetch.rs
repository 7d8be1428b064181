//! A shard's handling of fetches and offset lookups, and the delaying of fetches that found too little data.

use super::messages::{DelayFetch, Fetch, Fetched, Records, Wake};
use super::offset_messages::{ListOffsets, Listed};
use super::read::ReadLimits;
use crate::purgatory::Wait;
use crate::{DelayedRequest, Shard};
use model::LeaderEpoch;
use protocol::ErrorCode;
use replica::Step;
use runtime::Runtime;
use tokio::sync::mpsc;

/// Maximum partitions of one fetch for which a shard plans a read from disk. Each may keep a file open.
const DISK_READS_MAX: usize = 256;

impl<R: Runtime> Shard<R> {
    /// Reads the partitions of a fetch. The size of a read from disk is not known yet, so it does not count
    /// against the limit here. The response applies the limit to the real sizes.
    pub fn fetch(&mut self, fetch: Fetch) {
        let mut left = fetch.bytes_max;
        let (mut any, mut disk_reads) = (false, 0);
        let mut results = Vec::with_capacity(fetch.parts.len());
        let (mut steps, mut compared) = (Vec::new(), Vec::new());
        let (now, is_deleting) = (self.rt.now(), self.delayed.is_deleting());
        let has_handovers = !self.handovers.is_empty();
        let heard_since = self.isr_checks.silent_before(now);
        for part in &fetch.parts {
            let limits = ReadLimits {
                bytes_max: part.bytes_max.min(left),
                at_least_one: !any,
                may_read_disk: disk_reads < DISK_READS_MAX,
                tail: &self.tail,
            };
            let result = match (self.partitions.get_mut(&part.partition), &part.replica) {
                // No more data will arrive here, so the client must not wait.
                _ if self.dir.failure.has_failed() => Err(ErrorCode::KafkaStorageError),
                (None, _) => Err(ErrorCode::NotLeaderOrFollower),
                (Some(partition), None) => partition.read_for_consumer(part, heard_since, limits),
                (Some(partition), Some(replica)) => {
                    let eligible = self.isr_checks.is_eligible(replica.id, replica.broker);
                    let found = partition.read_for_follower(part, replica, eligible, now, limits);
                    if found.is_ok() {
                        compared.extend(partition.lacks_start_of_follower().map(|it| (part.partition, it)));
                    }
                    found.map(|(found, bytes, step)| {
                        // For most partitions nothing has changed that a request waits for.
                        if step != Step::default() || partition.needs_tick() || is_deleting || has_handovers {
                            steps.push((part.partition, step));
                        }
                        (found, bytes)
                    })
                }
            };
            let result = result.map(|(mut found, bytes)| {
                left = left.saturating_sub(bytes);
                // The store may not deliver in time, so a later partition may have the first batch.
                any |=
                    !matches!(found.records, Records::None | Records::Throttled(_) | Records::Remote { .. });
                disk_reads +=
                    usize::from(matches!(found.records, Records::Disk { .. } | Records::Remote { .. }));
                if part.replica.is_none() && part.from >= found.read_limit {
                    // KafkaJS, which sends no leader epoch, would rejoin its group after every fetch.
                    found.is_isolated =
                        part.epoch != LeaderEpoch::UNKNOWN && self.is_isolated(part.partition);
                }
                if part.replica.is_none() && found.divergence.is_some() {
                    let leader = self.partitions.get(&part.partition).and_then(|it| it.leader().ok());
                    found.followed_since = leader.and_then(|leader| leader.followed_since(now));
                }
                found
            });
            results.push(Fetched { slot: part.slot, result });
        }
        for (index, watcher) in fetch.watchers {
            let part = &fetch.parts[index];
            if let Some(partition) = self.partitions.get_mut(&part.partition) {
                partition.watch(watcher, part.replica.is_some());
            }
        }
        let _ = fetch.reply.send(results);
        compared.into_iter().for_each(|(key, lacks_start)| self.set_lacks_records(key, lacks_start));
        for (key, step) in steps {
            self.offsets_changed(key, step);
        }
    }

    /// Delays a fetch, unless a watched offset has advanced since its read.
    pub(crate) fn delay_fetch(&mut self, request: DelayFetch) {
        let DelayFetch { watched, beyond, deadline, wake } = request;
        let waits: Vec<_> = beyond
            .into_iter()
            .map(|(partition, seen)| Wait { partition, watched, threshold: seen.plus(1) })
            .collect();
        let moved =
            waits.iter().any(|wait| self.watched_offset(wait.partition, wait.watched) >= wait.threshold);
        if moved || self.dir.failure.has_failed() {
            wake_fetch(&wake);
            return;
        }
        self.delayed.delay(DelayedRequest::Fetch(wake), waits, deadline);
    }

    pub fn list_offsets(&mut self, list: ListOffsets) {
        let mut results = Vec::with_capacity(list.parts.len());
        for part in &list.parts {
            let result = match self.partitions.get(&part.partition) {
                None => self.closed_offset(part),
                Some(partition) => partition.offset(part),
            };
            results.push(Listed { slot: part.slot, result });
        }
        let _ = list.reply.send(results);
    }
}

/// Wakes a delayed fetch so that it reads again.
pub(crate) fn wake_fetch(wake: &mpsc::Sender<Wake>) {
    // A full channel already has a wake-up, and a closed one needs none.
    let _ = wake.try_send(Wake::Retry);
}
