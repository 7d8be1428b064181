//! Compares the logs of removed replicas with their leaders' logs, before they are deleted.
//!
//! A replica that was out of sync at its removal may have committed records that its successors lack, after
//! an unclean election or a rollback. Its directory is therefore only renamed (`cluster::local_replicas`).
//! So is that of a replica which a lower replication factor removes, because the others may be damaged.
//! This task asks the leader with OffsetForLeaderEpoch, which Kafka's brokers serve too, reads the common
//! records (`read_back`), and passes the result to `storage::set_aside`. The directory stays for as long as
//! the partition has no leader, or that read fails.
//!
//! The task also drops the temporary directories of deleted topics.

use super::fetcher::Cluster;
use super::peer_reads::PeerReads;
use super::read_back::{Copies, ReadBack};
use controller::ClusterImage;
use kraft::node_client::NodeClient;
use log::set_aside::{AsideKind, AsideName, RemovedLog};
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, EpochEnd, Instant, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use replica::RemovedComparison;
use runtime::{DiskError, DiskErrorKind, Runtime};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;
use storage::dir_failure::LogDirFailure;
use storage::dir_rename::DirOwner;
use storage::log_dir::LogDir;
use storage::set_aside::inventory::AsideDir;
use storage::set_aside::{LostRecords, SetAside};
use tracing::{debug, info, warn};

/// The first and the longest interval between rounds. A leader rejects the query until it knows its epoch.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));
/// Timeout of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// The time for which one round reads from the replicas of one leader's partitions.
const READ_TIME: Duration = Duration::from_secs(1);
/// Versions of OffsetForLeaderEpoch that have the current leader epoch.
const VERSIONS: RangeInclusive<i16> = 2..=4;

/// A comparison in progress.
struct Compared {
    name: AsideName,
    key: PartitionKey,
    high_watermark: Offset,
    log: RemovedLog,
    /// The epoch of the log's last batch.
    last_epoch: LeaderEpoch,
    comparison: RemovedComparison,
    read_back: ReadBack,
}

/// Directories, each with the records to keep.
type Resolved = Vec<(AsideName, Option<LostRecords>)>;

struct RemovedReplicas<R: Runtime> {
    rt: R,
    disk: R::Disk,
    cluster: Cluster,
    set_aside: SetAside,
    /// By directory. Size limit: the directories of removed replicas.
    compared: BTreeMap<String, Compared>,
}

/// Starts the task, which runs until the log directory fails.
pub fn start<R: Runtime>(rt: &R, cluster: Cluster, dir: &LogDir<R::Disk>) {
    let (disk, set_aside) = (dir.disk.clone(), dir.set_aside.clone());
    let task = RemovedReplicas { rt: rt.clone(), disk, cluster, set_aside, compared: BTreeMap::new() };
    rt.spawn_detached("removed-replicas", task.run(dir.failure.clone()));
}

impl<R: Runtime> RemovedReplicas<R> {
    async fn run(mut self, dir_failure: LogDirFailure) {
        let mut backoff = BACKOFF.0;
        while !dir_failure.has_failed() {
            let has_dirs =
                self.set_aside.inventory().dirs.values().any(|it| it.name.kind != AsideKind::Committed);
            tokio::select! { biased;
                () = self.set_aside.found_dirs() => backoff = BACKOFF.0,
                () = self.rt.sleep_until(self.rt.now() + backoff), if has_dirs => {
                    backoff = (backoff * 2).min(BACKOFF.1);
                }
            }
            let image = self.cluster.image.load();
            // An image from before this incarnation's registration may lack topics that exist.
            if image.broker(self.cluster.settings.node_id).map(|it| it.epoch)
                == Some(*self.cluster.epoch.load())
                && self.round(&image).await
            {
                backoff = BACKOFF.0;
            }
        }
    }

    /// Returns whether the reads have used up their time, so that the next round should follow soon.
    async fn round(&mut self, image: &ClusterImage) -> bool {
        let (inventory, mut resolved) = (self.set_aside.inventory(), Resolved::new());
        self.compared.retain(|dir, it| inventory.dirs.contains_key(dir) && image.partition(it.key).is_some());
        for (dir, found) in &inventory.dirs {
            if self.compared.contains_key(dir) {
                continue;
            }
            match self.begin(image, found).await {
                Ok(true) => {}
                Ok(false) => resolved.push((found.name.clone(), None)),
                Err(error) => report_unreadable(dir, &error),
            }
        }
        let mut by_leader: BTreeMap<BrokerId, Vec<String>> = BTreeMap::new();
        for (dir, compared) in self.compared.iter().filter(|(_, it)| it.read_back.due <= self.rt.now()) {
            if let Some(leader) = image.partition(compared.key).and_then(|partition| partition.leader) {
                by_leader.entry(leader).or_default().push(dir.clone());
            }
        }
        let mut is_busy = false;
        for (leader, mut dirs) in by_leader {
            dirs.truncate(limits().removed_replica_partitions);
            let responses = self.query(image, leader, dirs).await;
            let until = self.rt.now() + READ_TIME;
            for (dir, theirs) in responses {
                match self.advance(image, &dir, theirs, until).await {
                    Ok(result) => resolved.extend(result),
                    Err(error) => report_unreadable(&dir, &error),
                }
            }
            is_busy |= self.rt.now() >= until;
        }
        if !resolved.is_empty() {
            self.set_aside.resolve(resolved).await;
        }
        is_busy
    }

    /// Begins the comparison of a directory that needs one. Returns whether to keep the directory for now.
    async fn begin(&mut self, image: &ClusterImage, dir: &AsideDir) -> Result<bool, DiskError> {
        let key = match dir.owner {
            _ if matches!(dir.name.kind, AsideKind::Committed | AsideKind::Partial) => return Ok(true),
            DirOwner::Unknown(_) => return Ok(true),
            DirOwner::Unassigned => return Ok(false),
            DirOwner::Topic(topic) => PartitionKey { topic, index: dir.name.partition.index },
        };
        if image.partition(key).is_none() {
            return Ok(false);
        }
        let AsideKind::Removed { high_watermark } = dir.name.kind else { return Ok(true) };
        let log = RemovedLog::list(&self.disk, Path::new(&dir.name.dir())).await?;
        let Some(last) = log.end(&self.disk).await? else { return Ok(false) };
        let (name, comparison) = (dir.name.clone(), RemovedComparison::new(last));
        let (last_epoch, read_back) = (last.epoch, ReadBack::new(&log));
        let compared = Compared { name, key, high_watermark, log, last_epoch, comparison, read_back };
        self.compared.insert(dir.name.dir(), compared);
        Ok(true)
    }

    /// Asks a leader for the end of each candidate's epoch. Returns the directories that got a result.
    async fn query(
        &self,
        image: &ClusterImage,
        leader: BrokerId,
        mut dirs: Vec<String>,
    ) -> Vec<(String, Option<EpochEnd>)> {
        let settings = &self.cluster.settings;
        let Some(endpoint) = image.broker(leader).and_then(|it| it.endpoint(&settings.inter_broker_listener))
        else {
            return Vec::new();
        };
        let mut topics: BTreeMap<&str, BTreeMap<i32, (OffsetForLeaderPartition, String)>> = BTreeMap::new();
        // Of several logs of one partition, each round compares one.
        for dir in dirs.drain(..) {
            let Compared { key, comparison, .. } = &self.compared[&dir];
            let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(*key)) else {
                continue;
            };
            let query = OffsetForLeaderPartition {
                partition: key.index.0,
                current_leader_epoch: partition.leader_epoch.0,
                leader_epoch: comparison.candidate().epoch.0,
            };
            topics.entry(&topic.name).or_default().insert(key.index.0, (query, dir));
        }
        let requested = topics.iter().map(|(topic, queries)| OffsetForLeaderTopic {
            topic: topic.to_string(),
            partitions: queries.values().map(|(query, _)| query.clone()).collect(),
        });
        let request =
            OffsetForLeaderEpochRequest { replica_id: settings.node_id.0, topics: requested.collect() };
        let client_id = format!("broker-{}-removed-replicas", settings.node_id);
        let mut link =
            NodeClient::for_broker(self.rt.clone(), &self.cluster.security, endpoint.clone(), client_id);
        let response = match link.call(VERSIONS, link.deadline(REQUEST_TIMEOUT), |_| Some(request)).await {
            Ok((_, response)) => response,
            Err(error) => {
                debug!(%leader, ?error, "OffsetForLeaderEpoch request for removed replicas failed");
                return Vec::new();
            }
        };
        let mut results = Vec::new();
        for topic in &response.topics {
            for result in topic.partitions.iter().filter(|it| it.error_code == ErrorCode::None as i16) {
                let asked =
                    topics.get_mut(&*topic.topic).and_then(|queries| queries.remove(&result.partition));
                let end =
                    EpochEnd { epoch: LeaderEpoch(result.leader_epoch), end: Offset(result.end_offset) };
                results.extend(asked.map(|(_, dir)| (dir, Some(end).filter(|_| result.end_offset >= 0))));
            }
        }
        results
    }

    /// Applies a leader's response. Returns the records to keep once the comparison and the reads have ended.
    /// Until then each round asks again, because the leader may change.
    async fn advance(
        &mut self,
        image: &ClusterImage,
        dir: &str,
        theirs: Option<EpochEnd>,
        until: Instant,
    ) -> Result<Option<(AsideName, Option<LostRecords>)>, DiskError> {
        let Compared { name, key, high_watermark, log, last_epoch, comparison, read_back } =
            self.compared.get_mut(dir).expect("the directory was queried");
        let common_end = match comparison.leader_responded(theirs) {
            None => comparison.candidate().end,
            Some(limit) => match log.end_within(&self.disk, limit).await? {
                None => log.start(),
                Some(batch) => {
                    comparison.continue_from(batch);
                    return Ok(None);
                }
            },
        };
        let (settings, topic) =
            (&self.cluster.settings, image.topic(key.topic).expect("the topic was queried"));
        let config = image.topic_config(&topic.name, settings.node_id, &settings.given);
        let peers = PeerReads::of_successors(&self.rt, &self.cluster, image, *key).expect("it was queried");
        let is_compacted = config.cleanup.compact;
        let copies = Copies { disk: &self.disk, dir, log, topic: &topic.name, is_compacted, peers };
        if !read_back.run(&self.rt, copies, common_end, until).await? {
            return Ok(None);
        }
        let lost =
            comparison.result(common_end, *high_watermark, config.cleanup.compact).map(|it| LostRecords {
                partition: *key,
                offsets: it.from..it.end,
                committed_to: it.committed_to,
                is_accepted: self.set_aside.accepted_losses.covers(*key, &config, *last_epoch),
            });
        if lost.is_none() {
            info!(
                dir,
                "deleting the log of a removed replica: the leader has its records, or has deleted their offsets"
            );
        }
        Ok(Some((name.clone(), lost)))
    }
}

fn report_unreadable(dir: &str, error: &DiskError) {
    if error.kind != DiskErrorKind::NotFound {
        warn!(dir, %error, "cannot compare the log of a removed replica with the leader's; keeping it");
    }
}
