//! DescribeLogDirs (key 35): describes this broker's log directories and the size of each log in them
//! (KIP-113).
//!
//! * Versions 1 to 5. A null topic list selects all topics. Partitions that are not on this broker are
//!   omitted.
//! * A directory is reported by its absolute path. An offline one has KAFKA_STORAGE_ERROR, and so has one of
//!   several that hangs. From version 4 on, the response has the disk's total and usable bytes (KIP-827), or
//!   -1 if they are unknown. The usable bytes exclude the reserve, and are 0 while the disk is full.
//! * A log's offset lag is the distance from its end to the high watermark that this broker knows. A future
//!   replica's lag is the distance to the end of its original.
//! * The response to an empty topic list also has the corrupt logs and the schema registry's failure, in
//!   tagged fields.
//! * The response to a request without partitions also has the object store's failure, and both tiers of the
//!   named topics, in tagged fields.
//! * A request with a query in its tagged field gets only the result of that query.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use crate::metrics::tier_usage::{self, TierUsage};
use crate::registry::{Caller, check_topic};
use controller::ClusterImage;
use controller::features::{METADATA_VERSION, METADATA_VERSION_4_3};
use model::time::Duration;
use model::{PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::describe_corrupt_logs::{
    CorruptLog, DescribeCorruptLogsRequest, DescribeCorruptLogsResponse, TieredLog, obstacle,
};
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use shard::messages::LogStats;
use shard::messages::repair::Obstacle;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use storage::disk_state::Sample;
use storage::log_dirs::DirHandles;
use storage::moves::Move;

/// Maximum wait for a disk to report its size.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeCorruptLogsRequest,
) -> Result<Outcome, RequestError> {
    if !request.query.is_empty() {
        return Ok(run_query(context, request_ctx, &request.query));
    }
    let named = request.topics.as_deref().unwrap_or_default();
    check_entry_count(named.iter().map(|topic| topic.partitions.len()))?;
    let dirs = &context.dirs;
    // A replica that moves meanwhile is listed by at least one of these steps.
    let moves = Vec::from_iter((0..dirs.data.len()).map(|index| dirs.moves.to(index)));
    let mut measured = Vec::new();
    for (index, dir) in dirs.data.iter().enumerate() {
        let is_online = dir.online().is_some();
        measured.push(if is_online { context.shards.of_dir(index).measure().await } else { Vec::new() });
    }
    let (image, placed) = (context.image(), dirs.placements.load());
    let (cordons, mut results) =
        (dirs.cordons(&image.layers_below(context.settings.node_id, &context.settings.given)), Vec::new());
    let has_cordons = image.feature_level(METADATA_VERSION) >= METADATA_VERSION_4_3;
    let by_dir = logs_by_dir(&measured, &moves, |key| placed.dir_of(key));
    for (index, ((data, logs), is_cordoned)) in dirs.data.iter().zip(by_dir).zip(cordons).enumerate() {
        let mut result =
            DescribeLogDirsResult { log_dir: data.path.clone(), ..DescribeLogDirsResult::default() };
        if let Some(dir) = dirs.responsive(index, context.now()) {
            let (size, free) = disk_bytes(context, dir).await;
            result.total_bytes = i64::try_from(size).unwrap_or(-1);
            result.usable_bytes = i64::try_from(dir.space.state().usable_bytes(free)).unwrap_or(-1);
            (result.topics, result.is_cordoned) =
                (topics(&image, &logs, request.topics.as_deref()), is_cordoned && has_cordons);
        } else {
            result.error_code = ErrorCode::KafkaStorageError as i16;
        }
        results.push(result);
    }
    let mut response = DescribeCorruptLogsResponse { results, ..Default::default() };
    // Some clients reject tagged fields, so they must not get one for an ordinary request.
    if request.topics.is_some() && named.is_empty() {
        response.corrupt_logs =
            measured.iter().flatten().filter_map(|log| corrupt_log(&image, log)).collect();
        if context.registry.is_enabled
            && let Err(error) = check_topic(&image, &context.request_settings())
        {
            response.registry_failure = error.to_string();
        }
    }
    if request.topics.is_some() && named.iter().all(|topic| topic.partitions.is_empty()) {
        let names = BTreeSet::from_iter(named.iter().map(|topic| topic.topic.as_str()));
        let logs = tier_usage::measure(context, |name| names.contains(name)).await;
        response.tiered_logs = logs.iter().map(tiered_log).collect();
        response.store_failure = tier_usage::store_failure(context).unwrap_or_default();
    }
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

/// A query of a later release gets an empty result, as it does from an earlier one.
fn run_query(context: &Context, request_ctx: RequestContext, json: &[u8]) -> Outcome {
    let queries = context.cluster_queries.get().and_then(std::sync::Weak::upgrade);
    let (query, access) = (serde_json::from_slice(json).ok(), request_ctx.access());
    Outcome::Delayed(Box::pin(async move {
        let mut response = DescribeCorruptLogsResponse::default();
        if let Some((queries, query)) = queries.zip(query) {
            let caller = Caller { principal: request_ctx.principal.clone(), address: request_ctx.peer };
            response.query_result = queries.run(caller, access, query).await.into();
        }
        encode(&request_ctx, &response, Vec::new())
    }))
}

fn tiered_log(TierUsage { log, local_bytes, remote, copy_lag }: &TierUsage) -> TieredLog {
    let signed = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    TieredLog {
        topic: log.partition.name.to_string(),
        partition_index: log.partition.key.index.0,
        log_start_offset: log.start.0,
        local_start_offset: log.local_start.0,
        local_bytes: signed(*local_bytes),
        last_tiered_offset: remote
            .filter(|it| it.copied_end > log.start)
            .map_or(-1, |it| it.copied_end.0 - 1),
        remote_bytes: remote.map_or(-1, |it| signed(it.stored.bytes)),
        copy_lag_bytes: remote.map_or(-1, |_| signed(copy_lag.bytes)),
        copy_lag_segments: remote.map_or(-1, |_| signed(copy_lag.count)),
    }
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

/// The total and free bytes of a directory's disk, or the last measurement if it does not respond.
async fn disk_bytes(context: &Context, dir: &DirHandles) -> (u64, u64) {
    if !dir.stall.is_stalled(context.now()) {
        tokio::select! { biased;
            bytes = dir.measure() => return bytes,
            () = context.sleep_until(context.now() + MEASURE_TIMEOUT) => {}
        }
    }
    let Sample { size, free, .. } = dir.space.state().sample;
    (size, free)
}

/// A replica or its unfinished copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct DescribedLog {
    key: PartitionKey,
    bytes: u64,
    lag: u64,
    is_future: bool,
}

/// The logs of each directory. Every moving replica has one current log, also while no shard has it.
fn logs_by_dir(
    measured: &[Vec<LogStats>],
    moves: &[BTreeMap<PartitionKey, Move>],
    dir_of: impl Fn(PartitionKey) -> Option<usize>,
) -> Vec<Vec<DescribedLog>> {
    let (mut by_dir, mut ends) = (vec![Vec::new(); measured.len()], BTreeMap::new());
    for log in measured.iter().flatten() {
        if let Some(dir) = dir_of(log.partition).filter(|_| ends.insert(log.partition, log.end.0).is_none()) {
            by_dir[dir].push(DescribedLog {
                key: log.partition,
                bytes: log.bytes,
                lag: log.lag(),
                is_future: false,
            });
        }
    }
    for (key, Move { target, bytes, end, .. }) in moves.iter().flatten() {
        let (Some(dir), original) = (dir_of(*key), ends.get(key)) else { continue };
        let lag = original.map_or(0, |original| (original.0 - end.0).max(0).unsigned_abs());
        let log = DescribedLog { key: *key, bytes: *bytes, lag, is_future: false };
        by_dir[dir].extend(original.is_none().then_some(log));
        by_dir[*target].extend((dir != *target).then_some(DescribedLog { is_future: true, ..log }));
    }
    by_dir
}

/// The requested logs, grouped by topic.
fn topics<'a>(
    image: &'a ClusterImage,
    logs: &[DescribedLog],
    requested: Option<&'a [DescribableLogDirTopic]>,
) -> Vec<DescribeLogDirsTopic> {
    let names = |topic: &'a DescribableLogDirTopic| {
        topic.partitions.iter().map(|index| (topic.topic.as_str(), PartitionIndex(*index)))
    };
    let requested: Option<BTreeSet<_>> = requested.map(|topics| topics.iter().flat_map(names).collect());
    let mut by_topic: BTreeMap<String, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for DescribedLog { key: partition, bytes, lag, is_future } in logs {
        let Some(topic) = image.topic(partition.topic) else { continue };
        if requested.as_ref().is_some_and(|requested| !requested.contains(&(&*topic.name, partition.index))) {
            continue;
        }
        by_topic.entry(topic.name.to_string()).or_default().push(DescribeLogDirsPartition {
            partition_index: partition.index.0,
            partition_size: i64::try_from(*bytes).unwrap_or(i64::MAX),
            offset_lag: i64::try_from(*lag).unwrap_or(i64::MAX),
            is_future_key: *is_future,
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
