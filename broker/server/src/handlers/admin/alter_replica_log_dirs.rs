//! AlterReplicaLogDirs (key 34): moves replicas between this broker's log directories (KIP-113).
//! kafka-reassign-partitions sends it when a plan contains `log_dirs`.
//!
//! * Versions 1 and 2. The response does not wait for the copy (`cluster::log_dirs`). A move to the replica's
//!   own directory cancels an earlier one, even if that directory is cordoned.
//! * A replica that this broker does not have gets REPLICA_NOT_AVAILABLE. If a reassignment adds it later, it
//!   is created in the requested directory.
//! * If a partition is listed twice, the last entry applies.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use controller::ClusterImage;
use log::PartitionName;
use model::{PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AlterReplicaLogDirsRequest,
) -> Result<Outcome, RequestError> {
    let named = request.dirs.iter().flat_map(|dir| &dir.topics);
    check_entry_count(named.map(|topic| topic.partitions.len()))?;
    let (dirs, image, me) = (&context.dirs, context.image(), context.settings.node_id);
    let cordons = dirs.cordons(&image.layers_below(context.settings.node_id, &context.settings.given));
    let is_online = |index: usize| dirs.responsive(index, context.now()).is_some();
    let results = results(&request, |path, name| {
        let state = |index| Target { index, is_online: is_online(index), is_cordoned: cordons[index] };
        let (key, target) = check_target(&image, &name, dirs.position_of_path(path).map(state))?;
        let is_replica = image.partition(key).is_some_and(|it| it.is_replica(me));
        let current = dirs.placements.dir_of(key).filter(|index| is_online(*index));
        let result = check_replica(target, is_replica, current);
        if dirs.data.len() > 1 && matches!(result, Ok(()) | Err(ErrorCode::ReplicaNotAvailable)) {
            dirs.moves.request(key, name, target.index, || dirs.placements.dir_of(key));
        }
        result
    });
    let response = AlterReplicaLogDirsResponse { results, ..AlterReplicaLogDirsResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

/// The result for each replica in the request. `start_move` gets each replica once, with its directory.
fn results(
    request: &AlterReplicaLogDirsRequest,
    start_move: impl Fn(&str, PartitionName) -> Result<(), ErrorCode>,
) -> Vec<AlterReplicaLogDirTopicResult> {
    let mut by_topic: BTreeMap<&str, BTreeMap<i32, &str>> = BTreeMap::new();
    for dir in &request.dirs {
        for topic in dir.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
            by_topic
                .entry(&topic.name)
                .or_default()
                .extend(topic.partitions.iter().map(|it| (*it, &*dir.path)));
        }
    }
    let partition = |topic: &str, (partition_index, path)| {
        let result = start_move(path, PartitionName::new(topic, PartitionIndex(partition_index)));
        AlterReplicaLogDirPartitionResult {
            partition_index,
            error_code: result.err().map_or(0, |it| it as i16),
        }
    };
    let topic = |(name, partitions): (&str, BTreeMap<i32, _>)| AlterReplicaLogDirTopicResult {
        topic_name: name.to_owned(),
        partitions: partitions.into_iter().map(|requested| partition(name, requested)).collect(),
    };
    by_topic.into_iter().map(topic).collect()
}

/// A requested directory that is in `log.dirs`.
#[derive(Clone, Copy, Debug)]
struct Target {
    index: usize,
    is_online: bool,
    is_cordoned: bool,
}

fn check_target(
    image: &ClusterImage,
    name: &PartitionName,
    target: Option<Target>,
) -> Result<(PartitionKey, Target), ErrorCode> {
    if !balancer::has_future_name(&name.topic, name.index.0) {
        return Err(ErrorCode::InvalidTopicException);
    }
    let target = target.ok_or(ErrorCode::LogDirNotFound)?;
    if !target.is_online {
        return Err(ErrorCode::KafkaStorageError);
    }
    let topic = image.topic_named(&name.topic).filter(|topic| topic.partitions.contains_key(&name.index));
    Ok((topic.ok_or(ErrorCode::UnknownTopicOrPartition)?.key(name.index), target))
}

/// `current` is the replica's directory, if that is online.
fn check_replica(target: Target, is_replica: bool, current: Option<usize>) -> Result<(), ErrorCode> {
    match current {
        Some(current) if is_replica && current == target.index => Ok(()),
        _ if target.is_cordoned => Err(ErrorCode::InvalidReplicaAssignment),
        _ if !is_replica => Err(ErrorCode::ReplicaNotAvailable),
        None => Err(ErrorCode::KafkaStorageError),
        Some(_) => Ok(()),
    }
}

#[cfg(test)]
#[path = "alter_replica_log_dirs_test.rs"]
mod tests;
