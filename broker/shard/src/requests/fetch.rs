//! Serves fetches and offset lookups, and delays the fetches that found too little data.

use super::delayed::{DelayedRequest, wake_fetch};
use super::offsets::look_up;
use super::purgatory::Wait;
use super::read::Reader;
use super::state::Requests;
use crate::messages::fetch::{DelayFetch, Fetch, FetchPart, Fetched, PartitionRead, Records};
use crate::messages::offsets::{ListOffsets, Listed, OffsetQuery};
use crate::replicas::Replicas;
use crate::store::Store;
use model::limits::limits;
use model::{Instant, LeaderEpoch};
use protocol::ErrorCode;
use runtime::Disk;

impl Requests {
    /// Reads the partitions of a fetch. The size of a read from disk is not known yet, so it does not count
    /// against the limit here. The response applies the limit to the real sizes.
    pub fn fetch<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &mut Replicas,
        fetch: Fetch,
        now: Instant,
    ) {
        let (mut left, mut any, mut disk_reads) = (fetch.bytes_max, false, 0);
        let mut results = Vec::with_capacity(fetch.parts.len());
        for part in &fetch.parts {
            let reader = Reader {
                handles: &self.reads,
                tail: &self.tail,
                plan_follower_read: &|id| {
                    self.clients.get(&part.partition).map(|it| it.follower_reads.plan(id, part.from))
                },
                bytes_max: part.bytes_max.min(left),
                at_least_one: !any,
                may_read_disk: disk_reads < limits().fetch_disk_reads,
            };
            let result = match &part.replica {
                None => read_for_consumer(store, replicas, part, &reader, now),
                Some(replica) => replicas
                    .follower_fetched(store, (part, replica), self.delayed.is_deleting(), now)
                    .map(|fetched| reader.read_for_follower(&fetched, part)),
            };
            match result.as_ref().map(|found| &found.records) {
                // The store may not deliver in time, so a later partition may have the first batch.
                Ok(Records::Remote { .. }) => disk_reads += 1,
                Ok(Records::Memory { bytes, .. }) => (any, left) = (true, left.saturating_sub(*bytes)),
                Ok(Records::Disk { .. }) => (any, disk_reads) = (true, disk_reads + 1),
                _ => {}
            }
            results.push(Fetched { slot: part.slot, result });
        }
        for (index, watcher) in fetch.watchers {
            let FetchPart { partition: key, replica, .. } = fetch.parts[index];
            let Some(clients) = self.clients.get_mut(&key) else { continue };
            let (watchers, offset) = match replica {
                Some(_) => (&mut clients.end_watchers, store.log(key).map(|log| log.end().0)),
                None => (&mut clients.committed_watchers, replicas.state(key).map(|it| it.high_watermark())),
            };
            watchers.add(watcher, offset.unwrap_or_default());
        }
        let _ = fetch.reply.send(results);
        replicas.fetch_served(store);
    }

    /// Delays a fetch, unless a watched offset has advanced since its read, or no more data will arrive.
    pub fn delay_fetch<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        request: DelayFetch,
        now: Instant,
    ) {
        let DelayFetch { watched, beyond, deadline, wake } = request;
        let waits =
            beyond.into_iter().map(|(partition, seen)| Wait { partition, watched, threshold: seen.plus(1) });
        let waits = Vec::from_iter(waits);
        if store.check().is_err() || waits.iter().any(|wait| self.is_met(store, replicas, wait, now)) {
            return wake_fetch(&wake);
        }
        self.delayed.delay(DelayedRequest::Fetch(wake), waits, deadline);
    }

    pub fn list_offsets<D: Disk>(&self, store: &Store<D>, replicas: &Replicas, list: ListOffsets) {
        let listed = |query: &OffsetQuery| {
            let result = match replicas.get(store, query.partition) {
                None => replicas.closed_offset(query),
                Some(partition) => look_up(&partition, &self.reads, query),
            };
            Listed { slot: query.slot, result }
        };
        let _ = list.reply.send(list.parts.iter().map(listed).collect());
    }
}

fn read_for_consumer<D: Disk>(
    store: &Store<D>,
    replicas: &Replicas,
    part: &FetchPart,
    reader: &Reader<'_>,
    now: Instant,
) -> Result<PartitionRead, ErrorCode> {
    let partition = replicas.online(store, part.partition)?;
    let mut found = reader.read_for_consumer(&partition, part, || replicas.silent_before(now))?;
    // KafkaJS, which sends no leader epoch, would rejoin its group after every fetch.
    if part.from >= found.read_limit && part.epoch != LeaderEpoch::UNKNOWN {
        found.is_isolated = partition.leader().is_ok_and(|leader| replicas.is_isolated(leader, now));
    }
    if found.divergence.is_some() {
        found.followed_since = partition.leader().ok().and_then(|leader| leader.followed_since(now));
    }
    Ok(found)
}
