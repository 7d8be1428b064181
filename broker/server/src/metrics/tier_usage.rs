//! Measures both tiers of the partitions that this broker leads, for DescribeLogDirs and the metrics.
//!
//! The work grows with the local segments, and not with the remote ones.

use crate::context::Context;
use kraft::tiered_topics::is_tiered;
use model::config::{BrokerSettings, TieredTopic};
use model::{CollectByInsert, TopicId};
use shard::messages::Message;
use shard::messages::tiered::TierRequest;
use shard::remote_reads::ReplicaView;
use shard::remote_reads::usage::{RemoteUsage, Segments};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::oneshot;

/// Both tiers of a partition.
pub(crate) struct TierUsage {
    pub log: ReplicaView,
    pub local_bytes: u64,
    /// `None` until the broker has read the partition's records in the metadata topic.
    pub remote: Option<RemoteUsage>,
    /// The closed segments that wait for their copy. There are none while copies are disabled.
    pub copy_lag: Segments,
}

/// The error with which this broker fails to use its store, if it does.
pub(crate) fn store_failure(context: &Context) -> Option<String> {
    context.remote.as_ref()?.stats().failures.current(context.now())
}

/// Measures the tiered topics whose names are wanted. Without any, it sends no message to a shard.
pub(crate) async fn measure(context: &Context, is_wanted: impl Fn(&str) -> bool) -> Vec<TierUsage> {
    let Some(remote) = &context.remote else { return Vec::new() };
    let (image, BrokerSettings { node_id, given, .. }) = (context.image(), &context.settings);
    let tiered = image.topics().filter(|topic| is_wanted(&topic.name) && is_tiered(&image, &topic.name));
    let copies: BTreeMap<TopicId, bool> = tiered
        .filter_map(|it| {
            Some((it.id, TieredTopic::resolve(&image.layers(&it.name, *node_id, given))?.copies))
        })
        .collect_by_insert();
    if copies.is_empty() {
        return Vec::new();
    }
    let (topics, mut all) = (Arc::new(BTreeSet::from_iter(copies.keys().copied())), Vec::new());
    for shard in 0..context.shards.count() {
        let (reply, response) = oneshot::channel();
        let request = Message::Tiered(Box::new(TierRequest::Measure(topics.clone(), reply)));
        context.shards.send(shard, request).await;
        for (log, segments) in response.await.unwrap_or_default() {
            let (remote, mut copy_lag) = (remote.usage(&log), Segments::default());
            if let Some(RemoteUsage { copied_end, .. }) = remote.filter(|_| copies[&log.partition.key.topic])
            {
                let closed = segments.iter().rev().skip(1);
                for (_, bytes) in closed.take_while(|(offsets, _)| offsets.end > copied_end) {
                    copy_lag = Segments { count: copy_lag.count + 1, bytes: copy_lag.bytes + bytes };
                }
            }
            let local_bytes = segments.iter().map(|(_, bytes)| bytes).sum();
            all.push(TierUsage { log, local_bytes, remote, copy_lag });
        }
    }
    all
}
