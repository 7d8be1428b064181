//! AssignReplicasToDirs (key 73): a broker reports the log directories of its replicas (KIP-858).
//!
//! | recorded directory | reported directory | change |
//! |---|---|---|
//! | online or unassigned | the same | none |
//! | online or unassigned | another online one | the directory |
//! | online or unassigned | offline | the directory, and the replica leaves the ISR and its leadership |
//! | offline in the last heartbeat | another one | the directory, and the replica may lead again |
//! | otherwise offline, LOST or `OUTDATED` | any | none |
//!
//! In the last case Kafka changes the directory. Here the recorded one means that the replica may be
//! incomplete (`brokers::directories`), and a delayed request must not remove that mark. A heartbeat names
//! only directories that this incarnation has opened, so a replica that leaves one of those was moved.
//!
//! `lost_replicas` handles assignments to LOST.

use super::election::{ElectionRulesCache, may_lead};
use super::lost_replicas::{LossOutcome, find_replica};
use super::partition_change::{self, Election, Target};
use crate::brokers::sessions::Sessions;
use crate::brokers::{directories, registration};
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::snapshot::directory_ids;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey};
use records::metadata::PartitionChangeRecord;
use std::collections::BTreeMap;

/// A broker's report of the directories that its replicas are in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AssignDirectories {
    /// The broker.
    pub broker: BrokerId,
    /// Its broker epoch.
    pub epoch: BrokerEpoch,
    /// The directory of each replica.
    pub directories: BTreeMap<PartitionKey, DirectoryId>,
}

impl AssignDirectories {
    /// Whether a real directory can have this ID.
    pub fn is_assignable(directory: DirectoryId) -> bool {
        !directory.is_reserved() && directory != directories::OUTDATED
    }
}

/// Handles a request partition by partition. A stale broker epoch fails the whole request.
pub(crate) fn assign_directories(
    image: &ClusterImage,
    sessions: &Sessions,
    request: &AssignDirectories,
    settings: &Settings,
) -> Result<Decision<Vec<LossOutcome>>, ApiError> {
    registration::check_epoch(image, request.broker, request.epoch)?;
    let broker = image.broker(request.broker).expect("the broker epoch was checked");
    let mut rules = ElectionRulesCache::new(image, settings);
    let (mut records, mut outcomes) = (Vec::new(), Vec::with_capacity(request.directories.len()));
    for (&key, &directory) in &request.directories {
        let assigned = assign(image, sessions, broker, key, directory, &mut rules);
        outcomes.push((key, assigned.map(|record| records.extend(record.map(Into::into)))));
    }
    Ok(Decision::prefixes(records, outcomes))
}

/// The record that assigns one replica, or `None` if nothing changes.
fn assign(
    image: &ClusterImage,
    sessions: &Sessions,
    broker: &Broker,
    key: PartitionKey,
    directory: DirectoryId,
    rules: &mut ElectionRulesCache<'_>,
) -> Result<Option<PartitionChangeRecord>, ApiError> {
    if !AssignDirectories::is_assignable(directory) {
        return Err(ApiError::new(Reason::InvalidRequest, format!("Directory ID {directory} is reserved.")));
    }
    let (topic, partition, position) = find_replica(image, broker.id, key)?;
    let recorded = partition.directories[position];
    let was_online = broker.has_online(Some(recorded));
    if recorded == directory || !(was_online || sessions.is_reported_offline(broker.id, partition)) {
        return Ok(None);
    }
    let rules = rules.for_topic(topic);
    let election = if rules.unclean { Election::Unclean } else { Election::Online };
    let mut target = Target::of_partition(partition, election);
    target.assignment.directories[position] = directory;
    let is_online = broker.has_online(Some(directory));
    if is_online && was_online {
        return Ok(Some(PartitionChangeRecord {
            topic_id: key.topic.0,
            partition_id: key.index.0,
            directories: Some(directory_ids(&target.assignment.directories)),
            ..PartitionChangeRecord::default()
        }));
    }
    target.isr.retain(|member| *member != broker.id || is_online);
    let available = may_lead(image, &target.assignment);
    Ok(partition_change::change(key, partition, target, rules, &available))
}
