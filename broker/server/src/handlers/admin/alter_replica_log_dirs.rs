//! AlterReplicaLogDirs (key 34): moves replicas between this broker's log directories (KIP-113).
//! kafka-reassign-partitions sends it when a plan contains `log_dirs`.
//!
//! * Versions 1 and 2. A broker has one log directory. A move to it succeeds without any work, and any other
//!   directory gets LOG_DIR_NOT_FOUND.
//! * If a partition is listed twice, the last entry applies.

use super::describe_log_dirs;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use controller::ClusterImage;
use model::{BrokerId, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// The length of the suffix of a future replica's directory name: `.`, a UUID in hex and `-future`.
const FUTURE_SUFFIX_LEN: usize = 1 + 32 + 7;

/// Maximum length of a file name, in bytes.
const FILE_NAME_MAX: usize = 255;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AlterReplicaLogDirsRequest,
) -> Result<Outcome, RequestError> {
    let named = request.dirs.iter().flat_map(|dir| &dir.topics);
    check_entry_count(named.map(|topic| topic.partitions.len()))?;
    let own = describe_log_dirs::absolute(&context.settings.log_dirs[0]);
    let results = results(&context.image(), context.settings.node_id, &own, &request);
    let response = AlterReplicaLogDirsResponse { results, ..AlterReplicaLogDirsResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

/// The result for each replica in the request, on broker `me` with the log directory `own`.
fn results(
    image: &ClusterImage,
    me: BrokerId,
    own: &str,
    request: &AlterReplicaLogDirsRequest,
) -> Vec<AlterReplicaLogDirTopicResult> {
    let mut by_topic: BTreeMap<&str, BTreeMap<i32, ErrorCode>> = BTreeMap::new();
    for dir in &request.dirs {
        let is_own = Path::new(&dir.path) == Path::new(own);
        for topic in dir.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
            let partitions = by_topic.entry(&topic.name).or_default();
            for index in &topic.partitions {
                partitions.insert(*index, result(image, me, is_own, &topic.name, *index));
            }
        }
    }
    let partition = |(partition_index, error): (i32, ErrorCode)| AlterReplicaLogDirPartitionResult {
        partition_index,
        error_code: error as i16,
    };
    let topic = |(name, partitions): (&str, BTreeMap<i32, ErrorCode>)| AlterReplicaLogDirTopicResult {
        topic_name: name.to_owned(),
        partitions: partitions.into_iter().map(partition).collect(),
    };
    by_topic.into_iter().map(topic).collect()
}

/// The result for one replica. `is_own` is true if the target is this broker's log directory.
fn result(image: &ClusterImage, me: BrokerId, is_own: bool, topic: &str, index: i32) -> ErrorCode {
    if format!("{topic}-{index}").len() + FUTURE_SUFFIX_LEN > FILE_NAME_MAX {
        return ErrorCode::InvalidTopicException;
    }
    if !is_own {
        return ErrorCode::LogDirNotFound;
    }
    let known = image.topic_named(topic);
    match known.and_then(|topic| topic.partitions.get(&PartitionIndex(index))) {
        None => ErrorCode::UnknownTopicOrPartition,
        Some(partition) if !partition.is_replica(me) => ErrorCode::ReplicaNotAvailable,
        Some(_) => ErrorCode::None,
    }
}

#[cfg(test)]
#[path = "alter_replica_log_dirs_test.rs"]
mod tests;
