//! Reads `__remote_log_metadata` into the catalog, and appends to it. A broker reads a partition only when
//! one of its jobs or fetches needs it.
//!
//! Each later read begins with the last batch that the broker knows. If that is gone or has another CRC, the
//! broker forgets the partition's segments and starts again.
//!
//! It decodes the records outside the catalog's lock, and only two large fetches at a time, because decoded
//! records take several times their size.

use super::links::Destination;
use super::{JobError, Manager};
use crate::handlers::create_internal_topic;
use crate::remote_tier::{Decoded, METADATA_TOPIC};
use bytes::Bytes;
use controller::{ClusterImage, Topic};
use model::limits::limits;
use model::{Instant, Offset, PartitionKey, TopicId, Uuid};
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use records::remote_log::RemoteLogRecord;
use runtime::Runtime;
use runtime::store::StoreUrl;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::Locked;
use tiering::TopicPartition;
use tokio::sync::{Semaphore, SemaphorePermit};
use tracing::{info, warn};

/// The replication factor of the topic from which no warning is logged.
const REPLICAS_ENOUGH: usize = 3;
/// The larger fetches that are decoded and replayed at a time. Each then takes several times its size.
const DECODING_MAX: usize = 2;

/// Lets the jobs share their reads.
pub(super) struct Readers {
    /// Size limit: the topic's partitions.
    all: Locked<BTreeMap<PartitionKey, Arc<Reader>>>,
    decoding: Semaphore,
}

impl Default for Readers {
    fn default() -> Readers {
        Readers { all: Locked::new(BTreeMap::new()), decoding: Semaphore::new(DECODING_MAX) }
    }
}

struct Reader {
    turn: Semaphore,
    /// When the last read began, and its error.
    last: Locked<Option<(Instant, Option<String>)>>,
}

impl<R: Runtime> Manager<R> {
    /// Only this creates a store's directory. Once the topic exists, a missing one may have had segments.
    pub(super) async fn create_topic(&self, is_first_attempt: bool) {
        if is_first_attempt {
            info!(
                "creating {METADATA_TOPIC}; unless its replication factor is set, a new cluster may wait for more brokers"
            );
        }
        if self.tier.settings.is_on_demand
            && let Ok(StoreUrl::Directory(path)) = self.tier.settings.url.parse()
            && let Err(error) = self.rt.open_disk(&path, true).await
        {
            return warn!(path = %path.display(), %error, "cannot create the directory for tiered storage");
        }
        create_internal_topic(&self.context, METADATA_TOPIC).await;
    }

    /// A tiered topic that has more replicas than the list of its remote segments, if that has few.
    pub(super) fn better_replicated(image: &ClusterImage, tiered: &BTreeSet<TopicId>) -> Option<Arc<str>> {
        let fewest =
            |topic: &Topic| topic.partitions.values().map(|it| it.replicas.len() - it.adding.len()).min();
        let own = fewest(image.topic_named(METADATA_TOPIC)?).filter(|own| *own < REPLICAS_ENOUGH)?;
        let found =
            tiered.iter().filter_map(|id| image.topic(*id)).find(|topic| fewest(topic) > Some(own))?;
        Some(found.name.clone())
    }

    /// Begins to read the partitions that fetches wait for, ahead of the jobs, which report any failure.
    pub(super) fn load_awaited(self: &Arc<Self>) {
        let awaited = self.tier.awaited.with(std::mem::take);
        for partition in BTreeSet::from_iter(awaited.into_iter().flat_map(|key| self.partition_for(key))) {
            if self
                .readers
                .all
                .with(|all| all.get(&partition).is_none_or(|it| it.turn.available_permits() > 0))
            {
                let (manager, now) = (self.clone(), self.rt.now());
                self.spawn(
                    "remote-catalog",
                    async move { drop(manager.refresh_partition(partition, now).await) },
                );
            }
        }
    }

    /// Reads the records about `key` that its leader had committed at `since`. A leader that is new, or has
    /// been replaced, may omit the latest ones: see [`Manager::barrier`].
    pub(super) async fn refresh(&self, key: PartitionKey, since: Instant) -> Result<(), JobError> {
        self.refresh_partition(self.partition_for(key)?, since).await
    }

    /// As [`Manager::refresh`], for a partition of the metadata topic.
    pub(super) async fn refresh_partition(
        &self,
        partition: PartitionKey,
        since: Instant,
    ) -> Result<(), JobError> {
        let new = || Arc::new(Reader { turn: Semaphore::new(1), last: Locked::new(None) });
        let reader = self.readers.all.with(|all| all.entry(partition).or_insert_with(new).clone());
        let _turn = reader.turn.acquire().await;
        // A failure is shared too, so that the jobs do not each wait for a broker that is down.
        if let Some((_, error)) = reader.last.with(|last| last.clone()).filter(|(began, _)| *began > since) {
            return error.map_or(Ok(()), |error| Err(JobError::Cluster(error)));
        }
        let (began, result) = (self.rt.now(), self.read_to_end(partition).await);
        reader.last.with(|last| *last = Some((began, result.as_ref().err().map(ToString::to_string))));
        result
    }

    /// Appends records about `key` in one batch, and reads them back. After an error they may still be
    /// committed.
    pub(super) async fn commit(
        &self,
        key: PartitionKey,
        records: impl IntoIterator<Item = RemoteLogRecord>,
    ) -> Result<(), JobError> {
        self.commit_to(self.partition_for(key)?, records).await
    }

    /// As [`Manager::commit`], for a partition of the metadata topic.
    pub(super) async fn commit_to(
        &self,
        partition: PartitionKey,
        records: impl IntoIterator<Item = RemoteLogRecord>,
    ) -> Result<(), JobError> {
        let mut batch = BatchBuilder::produced();
        for record in records {
            batch.push(self.author().now, None, Some(&record.encode().expect("a topic's name is short")));
        }
        let leader = self.links.leader_of(partition)?;
        let base = self.links.produce(&leader, batch.build()).await?;
        self.refresh_partition(partition, self.rt.now()).await?;
        let is_read = self.tier.catalog.with(|catalog| catalog.position(partition)) > Some(base);
        if is_read { Ok(()) } else { Err(leader.error(ErrorCode::OffsetNotAvailable)) }
    }

    /// Afterwards the catalog has every record about the partition that was committed before the call.
    pub(super) async fn barrier(&self, partition: &TopicPartition) -> Result<(), JobError> {
        self.commit(partition.key, [partition.barrier(self.new_id(), self.author())]).await
    }

    /// Of `ids`, which the catalog lacks, those whose copies no record about `key` starts, and those whose
    /// deletion one finishes. It may read the topic's partition again.
    pub(super) async fn never_started_and_deleted(
        &self,
        key: PartitionKey,
        ids: BTreeSet<Uuid>,
    ) -> Result<(BTreeSet<Uuid>, BTreeSet<Uuid>), JobError> {
        let (mut never_started, mut deleted) = (ids.clone(), BTreeSet::new());
        if self.tier.catalog.with(|catalog| catalog.knows(key) && !catalog.logs.of(key).has_deleted) {
            return Ok((never_started, deleted));
        }
        let leader = self.links.leader_of(self.partition_for(key)?)?;
        let mut from = self.links.earliest(&leader).await?;
        while deleted.len() < ids.len() {
            let fetched = self.links.fetch(&leader, from).await?;
            let (batches, end) = fetched.ok_or_else(|| leader.error(ErrorCode::OffsetOutOfRange))?;
            if from >= end {
                break;
            }
            let decoded = self.rt.compute(|| Decoded::new(batches)).await.ok().filter(|it| it.next > from);
            let decoded = decoded.ok_or_else(|| leader.error(ErrorCode::CorruptMessage))?;
            decoded.started().chain(decoded.deleted()).for_each(|id| _ = never_started.remove(&id));
            deleted.extend(decoded.deleted().filter(|id| ids.contains(id)));
            from = decoded.next;
        }
        Ok((never_started, deleted))
    }

    fn partition_for(&self, key: PartitionKey) -> Result<PartitionKey, JobError> {
        let found = self.tier.catalog.with(|catalog| catalog.partition_for(key));
        found.ok_or_else(|| JobError::Cluster(format!("{METADATA_TOPIC} has no partitions")))
    }

    async fn read_to_end(&self, partition: PartitionKey) -> Result<(), JobError> {
        let (leader, catalog, mut end) = (self.links.leader_of(partition)?, &self.tier.catalog, None);
        let mut last_crc = catalog.with(|catalog| catalog.last_crc(partition));
        loop {
            let position = || catalog.with(|catalog| catalog.position(partition));
            let from = position().ok_or_else(|| leader.error(ErrorCode::UnknownTopicId))?;
            // The first fetch repeats the last batch.
            let repeated = last_crc.take().map(|crc| (from, crc));
            let fetched = match self.links.fetch(&leader, repeated.map_or(from, |_| from.plus(-1))).await? {
                Some((batches, high_watermark)) => {
                    Some((self.decode(&leader, batches).await?, high_watermark))
                }
                None => None,
            };
            let continues = |it: &Decoded| it.batches.first().zip(repeated).is_none_or(|(a, b)| *a == b);
            if let Some(((decoded, _turn), high_watermark)) = fetched.filter(|((it, _), _)| continues(it)) {
                let end: Offset = *end.get_or_insert(high_watermark);
                if let Some(store) = self.tier.store.get() {
                    decoded.deleted().for_each(|segment| store.evict(segment));
                }
                if catalog.with(|catalog| catalog.replay(partition, &decoded, end)) {
                    self.tier.loaded.notify_waiters();
                    return Ok(());
                }
            } else {
                let start = self.links.earliest(&leader).await?;
                if start != from || repeated.is_some() {
                    warn!(partition = %partition.index, %start, "{METADATA_TOPIC} has lost records; the leaders will list their segments again from the object store");
                    catalog.with(|catalog| catalog.start_again(partition, start));
                    end = None;
                }
            }
            if repeated.is_none() && position() == Some(from) {
                return Err(leader.error(ErrorCode::OffsetOutOfRange));
            }
        }
    }

    /// The caller keeps the permit of a large fetch until it drops the records.
    async fn decode(
        &self,
        leader: &Destination,
        batches: Bytes,
    ) -> Result<(Decoded, Option<SemaphorePermit<'_>>), JobError> {
        let (turn, decoded) = match batches.len() {
            len if len <= limits().remote_list_inline_bytes => (None, Decoded::new(batches)),
            _ => {
                (self.readers.decoding.acquire().await.ok(), self.rt.compute(|| Decoded::new(batches)).await)
            }
        };
        Ok((decoded.map_err(|_| leader.error(ErrorCode::CorruptMessage))?, turn))
    }
}
