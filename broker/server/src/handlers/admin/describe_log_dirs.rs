//! DescribeLogDirs (key 35): this broker's data directory, and how large the logs in it are (KIP-113).
//!
//! * Versions 1 to 5. No topics, as null, means all of them; what is not here is left out.
//! * There is one directory, named by its whole path, and so no replica is on its way to another one. How large its disk is, and how
//!   much of that is free, is told from version 4 on (KIP-827): -1 where nobody knows.
//! * How far a log lags is what it lacks of what is known here to be committed.

use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode};
use crate::shard::messages::Measured;
use controller::ClusterImage;
use model::PartitionIndex;
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse,
    DescribeLogDirsResult, DescribeLogDirsTopic,
};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: DescribeLogDirsRequest,
) -> Result<Outcome, RequestError> {
    let named = request.topics.as_deref().unwrap_or_default();
    check_named(named.iter().map(|topic| topic.partitions.len()))?;
    let measured = context.shards.measure().await;
    let (size, free) = context.disk_bytes().await;
    let directory = DescribeLogDirsResult {
        log_dir: absolute(&context.settings.log_dirs[0]),
        topics: topics(&context.image(), &measured, request.topics.as_deref()),
        total_bytes: i64::try_from(size).unwrap_or(-1),
        usable_bytes: i64::try_from(free).unwrap_or(-1),
        ..DescribeLogDirsResult::default()
    };
    let response = DescribeLogDirsResponse { results: vec![directory], ..DescribeLogDirsResponse::default() };
    Ok(Outcome::Ready(encode(&asked, &response, Vec::new())))
}

/// A directory as tools name it, wherever they run.
pub(crate) fn absolute(dir: &Path) -> String {
    std::path::absolute(dir).as_deref().unwrap_or(dir).display().to_string()
}

/// The logs that were asked for, by topic.
fn topics<'a>(
    image: &'a ClusterImage,
    measured: &[Measured],
    wanted: Option<&'a [DescribableLogDirTopic]>,
) -> Vec<DescribeLogDirsTopic> {
    let names = |topic: &'a DescribableLogDirTopic| {
        topic.partitions.iter().map(|index| (topic.topic.as_str(), PartitionIndex(*index)))
    };
    let wanted: Option<BTreeSet<_>> = wanted.map(|topics| topics.iter().flat_map(names).collect());
    let mut by_topic: BTreeMap<String, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for log in measured {
        let Measured { partition, bytes, .. } = log;
        let Some(topic) = image.topic(partition.topic) else { continue };
        if wanted.as_ref().is_some_and(|wanted| !wanted.contains(&(&*topic.name, partition.index))) {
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
