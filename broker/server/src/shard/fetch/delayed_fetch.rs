//! A shard's handling of fetches and offset lookups, and the delaying of fetches that found too little data.

use super::messages::{Fetch, Fetched, Park, Records, Wake};
use super::offset_messages::{ListOffsets, Listed};
use super::read::Room;
use crate::shard::purgatory::Until;
use crate::shard::replica::isr;
use crate::shard::{PARKED_MAX, Parked, SWEEP_MIN, Shard};
use protocol::ErrorCode;
use replica::Step;
use runtime::Runtime;
use tokio::sync::mpsc;

impl<R: Runtime> Shard<R> {
    pub(crate) fn fetch(&mut self, fetch: Fetch) {
        let mut left = fetch.bytes_max;
        let mut any = false;
        let mut answer = Vec::with_capacity(fetch.parts.len());
        let mut steps = Vec::new();
        let (now, is_deleting) = (self.rt.now(), self.deleting_until.is_some());
        let heard_since = self.silent_before(now);
        for part in &fetch.parts {
            let room = Room { bytes_max: part.bytes_max.min(left), at_least_one: !any, tail: &self.tail };
            let result = match (self.partitions.get_mut(&part.partition), &part.replica) {
                // No more data will arrive here, so the client must not wait.
                _ if self.fences.is_fenced() => Err(ErrorCode::KafkaStorageError),
                (None, _) => Err(ErrorCode::NotLeaderOrFollower),
                (Some(partition), None) => partition.find(part, heard_since, room),
                (Some(partition), Some(replica)) => {
                    let eligible = isr::is_eligible(&self.brokers, replica.id, replica.broker);
                    let found = partition.find_for_replica(part, replica, eligible, now, room);
                    found.map(|(found, bytes, step)| {
                        // For most partitions nothing has changed that a request waits for.
                        if step != Step::default() || partition.is_restless() || is_deleting {
                            steps.push((part.partition, step));
                        }
                        (found, bytes)
                    })
                }
            };
            let result = result.map(|(mut found, bytes)| {
                left = left.saturating_sub(bytes);
                any |= !matches!(found.records, Records::None);
                // This matters only to a consumer that has read everything.
                found.is_alone =
                    part.replica.is_none() && part.from >= found.line && self.is_alone(part.partition);
                found
            });
            answer.push(Fetched { slot: part.slot, result });
        }
        let _ = fetch.reply.send(answer);
        for (key, step) in steps {
            self.moved(key, step);
        }
    }

    /// Delays a fetch, unless a watched offset has advanced since its read.
    pub(crate) fn park(&mut self, park: Park) {
        let Park { line, beyond, deadline, wake } = park;
        let waits: Vec<_> = beyond
            .into_iter()
            .map(|(partition, seen)| crate::shard::purgatory::Wait { partition, line, at: seen.plus(1) })
            .collect();
        let moved = waits.iter().any(|wait| self.line(wait.partition, wait.line) >= wait.at);
        if moved || self.fences.is_fenced() {
            wake_fetch(&wake);
            return;
        }
        self.make_room();
        if let Err(Parked::Fetch(wake)) = self.waiters.park(Parked::Fetch(wake), Until::Any, waits, deadline)
        {
            let _ = wake.try_send(Wake::GiveUp);
        }
    }

    /// Purges abandoned fetches from the purgatory once it has reached the purge threshold.
    pub(crate) fn make_room(&mut self) {
        if self.waiters.parked() >= self.sweep_at {
            self.waiters.retain(|parked| !matches!(parked, Parked::Fetch(wake) if wake.is_closed()));
            // Purge again after the size has doubled, which amortizes the cost.
            self.sweep_at = (2 * self.waiters.parked()).clamp(SWEEP_MIN, PARKED_MAX);
        }
    }

    pub(crate) fn list_offsets(&mut self, list: ListOffsets) {
        let mut answer = Vec::with_capacity(list.parts.len());
        for part in &list.parts {
            let result = match self.partitions.get(&part.partition) {
                None => Err(ErrorCode::NotLeaderOrFollower),
                Some(partition) => partition.offset(part),
            };
            answer.push(Listed { slot: part.slot, result });
        }
        let _ = list.reply.send(answer);
    }
}

/// Wakes a delayed fetch so that it reads again.
pub(crate) fn wake_fetch(wake: &mpsc::Sender<Wake>) {
    // A full channel already has a wake-up, and a closed one needs none.
    let _ = wake.try_send(Wake::Look);
}
