//! The brokers' disks. Unlike a real broker, this one never pauses a copy, so only the balancer keeps a disk
//! from filling up.

use balancer::{Directory, DirectoryState, DiskSize, copy_headroom};
use controller::{ClusterImage, DirectoryReport, DirectoryRequest};
use model::{BrokerId, PartitionKey};
use std::collections::BTreeMap;

/// A replica's log, or its copy in another directory.
#[derive(Clone, Copy, Debug)]
pub(super) struct Log {
    pub directory: usize,
    pub bytes: u64,
}

#[derive(Debug, Default)]
pub(super) struct Disks {
    /// The sizes of each broker's disks.
    pub capacities: BTreeMap<BrokerId, Vec<u64>>,
    /// The size of each partition.
    pub sizes: BTreeMap<PartitionKey, u64>,
    pub logs: BTreeMap<(BrokerId, PartitionKey), Log>,
    pub futures: BTreeMap<(BrokerId, PartitionKey), Log>,
    /// The requested directories of replicas that do not exist yet.
    requested: BTreeMap<(BrokerId, PartitionKey), usize>,
}

impl Disks {
    /// Deletes the logs of removed replicas, and creates empty ones for new replicas.
    pub(super) fn apply(&mut self, image: &ClusterImage) {
        let is_assigned =
            |(id, key): &(BrokerId, PartitionKey)| image.partition(*key).is_some_and(|it| it.is_replica(*id));
        self.logs.retain(|replica, _| is_assigned(replica));
        self.futures.retain(|replica, _| is_assigned(replica));
        for topic in image.topics() {
            for (index, partition) in &topic.partitions {
                for replica in partition.replicas.iter().map(|id| (*id, topic.key(*index))) {
                    let directory = self.requested.remove(&replica).unwrap_or(0);
                    self.logs.entry(replica).or_insert(Log { directory, bytes: 0 });
                }
            }
        }
    }

    /// AlterReplicaLogDirs.
    pub(super) fn request(&mut self, DirectoryRequest { broker, key, path }: &DirectoryRequest) {
        let (replica, directory) = ((*broker, *key), path.parse().expect("a path of `reports`"));
        match self.logs.get(&replica) {
            None => _ = self.requested.insert(replica, directory),
            Some(log) if log.directory == directory => _ = self.futures.remove(&replica),
            Some(_) => _ = self.futures.insert(replica, Log { directory, bytes: 0 }),
        }
    }

    fn in_directory(
        &self,
        broker: BrokerId,
        directory: usize,
    ) -> impl Iterator<Item = (PartitionKey, u64, bool)> {
        let all = self.logs.iter().map(|it| (it, false)).chain(self.futures.iter().map(|it| (it, true)));
        let own = all.filter(move |(((id, _), log), _)| *id == broker && log.directory == directory);
        own.map(|(((_, key), log), is_future)| (*key, log.bytes, is_future))
    }

    /// The bytes that a directory can take once all its copies are complete. Negative if it overfills.
    pub(super) fn room(&self, broker: BrokerId, directory: usize) -> i128 {
        let needed: u64 =
            self.in_directory(broker, directory).filter_map(|(key, ..)| self.sizes.get(&key)).sum();
        let capacity = self.capacities[&broker][directory];
        i128::from(capacity - copy_headroom(capacity)) - i128::from(needed)
    }

    /// Whether a directory has an incomplete copy whose final size no active broker can report.
    pub(super) fn awaits_offline_source(
        &self,
        image: &ClusterImage,
        broker: BrokerId,
        directory: usize,
    ) -> bool {
        let is_active = |id: &BrokerId| image.broker(*id).is_some_and(|it| it.is_active());
        self.in_directory(broker, directory).any(|(key, bytes, _)| {
            self.sizes.get(&key).is_some_and(|size| bytes < *size)
                && image.partition(key).is_some_and(|it| !it.isr.iter().any(is_active))
        })
    }

    /// DescribeLogDirs, of each active broker.
    pub(super) fn reports(&self, image: &ClusterImage) -> BTreeMap<BrokerId, Vec<DirectoryReport>> {
        let report = |broker: BrokerId, directory: usize, total: u64| {
            let logs = self.in_directory(broker, directory).filter_map(|(key, bytes, is_future)| {
                Some((image.topic(key.topic)?.name.to_string(), vec![(key.index.0, bytes, is_future)]))
            });
            let usable =
                total.saturating_sub(self.in_directory(broker, directory).map(|(_, bytes, _)| bytes).sum());
            let directory =
                Directory::new(directory.to_string(), DirectoryState::Open, Some(DiskSize { total, usable }));
            DirectoryReport { directory, logs: logs.collect() }
        };
        let of_broker = |id: BrokerId| {
            (id, self.capacities[&id].iter().enumerate().map(|(at, it)| report(id, at, *it)).collect())
        };
        image.brokers().filter(|broker| broker.is_active()).map(|broker| of_broker(broker.id)).collect()
    }
}
