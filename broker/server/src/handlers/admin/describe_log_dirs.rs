//! DescribeLogDirs (key 35): describes this broker's data directory and the size of each log in it (KIP-113).
//!
//! * Versions 1 to 5. A null topic list selects all topics. Partitions that are not on this broker are
//!   omitted.
//! * There is one directory, reported by its absolute path, so there are no future replicas. From version 4
//!   on, the response has the disk's total and usable bytes (KIP-827), or -1 if they are unknown. The
//!   usable bytes exclude the reserve, and are 0 while the disk is full.
//! * A log's offset lag is the distance from its end to the high watermark that this broker knows.
//! * The response to an empty topic list also has the corrupt logs, in a tagged field.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use crate::shard::messages::LogStats;
use crate::shard::repair::plan::Obstacle;
use controller::ClusterImage;
use model::PartitionIndex;
use protocol::messages::describe_corrupt_logs::{CorruptLog, DescribeCorruptLogsResponse, obstacle};
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResult,
    DescribeLogDirsTopic,
};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeLogDirsRequest,
) -> Result<Outcome, RequestError> {
    let named = request.topics.as_deref().unwrap_or_default();
    check_entry_count(named.iter().map(|topic| topic.partitions.len()))?;
    let measured = context.shards.measure().await;
    let (size, free) = context.disk_bytes().await;
    let directory = DescribeLogDirsResult {
        log_dir: absolute(&context.settings.log_dirs[0]),
        topics: topics(&context.image(), &measured, request.topics.as_deref()),
        total_bytes: i64::try_from(size).unwrap_or(-1),
        usable_bytes: i64::try_from(context.space.state().usable_bytes(free)).unwrap_or(-1),
        ..DescribeLogDirsResult::default()
    };
    let mut response = DescribeCorruptLogsResponse { results: vec![directory], ..Default::default() };
    // Some clients reject tagged fields, so they must not get one for an ordinary request.
    if request.topics.is_some() && named.is_empty() {
        let image = context.image();
        response.corrupt_logs = measured.iter().filter_map(|log| corrupt_log(&image, log)).collect();
    }
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

fn corrupt_log(image: &ClusterImage, log: &LogStats) -> Option<CorruptLog> {
    let obstacle = match log.repair?.obstacle {
        None => obstacle::NONE,
        Some(Obstacle::NoSpace) => obstacle::NO_SPACE,
        Some(Obstacle::NoCopy) => obstacle::NO_COPY,
        Some(Obstacle::OnlyReplica) => obstacle::ONLY_REPLICA,
        Some(Obstacle::NoAccess) => obstacle::NO_ACCESS,
    };
    let topic = image.topic(log.partition.topic)?.name.to_string();
    Some(CorruptLog { topic, partition_index: log.partition.index.0, obstacle })
}

/// The absolute path of a directory, which does not depend on where a tool runs.
pub(crate) fn absolute(dir: &Path) -> String {
    std::path::absolute(dir).as_deref().unwrap_or(dir).display().to_string()
}

/// The requested logs, grouped by topic.
fn topics<'a>(
    image: &'a ClusterImage,
    measured: &[LogStats],
    requested: Option<&'a [DescribableLogDirTopic]>,
) -> Vec<DescribeLogDirsTopic> {
    let names = |topic: &'a DescribableLogDirTopic| {
        topic.partitions.iter().map(|index| (topic.topic.as_str(), PartitionIndex(*index)))
    };
    let requested: Option<BTreeSet<_>> = requested.map(|topics| topics.iter().flat_map(names).collect());
    let mut by_topic: BTreeMap<String, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for log in measured {
        let LogStats { partition, bytes, .. } = log;
        let Some(topic) = image.topic(partition.topic) else { continue };
        if requested.as_ref().is_some_and(|requested| !requested.contains(&(&*topic.name, partition.index))) {
            continue;
        }
        by_topic.entry(topic.name.to_string()).or_default().push(DescribeLogDirsPartition {
            partition_index: partition.index.0,
            partition_size: i64::try_from(*bytes).unwrap_or(i64::MAX),
            offset_lag: i64::try_from(log.lag()).unwrap_or(i64::MAX),
            is_future_key: false,
        });
    }
    let topic = |(name, mut partitions): (String, Vec<DescribeLogDirsPartition>)| {
        partitions.sort_unstable_by_key(|partition| partition.partition_index);
        DescribeLogDirsTopic { name, partitions }
    };
    by_topic.into_iter().map(topic).collect()
}

#[cfg(test)]
#[path = "describe_log_dirs_test.rs"]
mod tests;
