//! The v3 routes for the lag of a consumer group.
//!
//! As in Confluent's API, the lag ends at the last stable offset, and only partitions with a committed offset
//! have one. A partition whose leader does not respond fails the request, because the total would be too low.

use super::groups;
use super::list::{self, Page};
use super::resource::{Cluster, Reply, ok};
use crate::error::ApiError;
use crate::rest::error;
use client::admin::{GroupMember, OffsetSpec, PartitionLag, TopicPartition};
use protocol::ErrorCode;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

struct Lag {
    position: PartitionLag,
    records: u64,
    /// The member to which the partition is assigned. Its IDs are empty if there is none.
    member: Arc<GroupMember>,
}

pub(super) async fn list(cluster: Cluster) -> Reply {
    let lags = read(&cluster, None).await?;
    let url = cluster.url(&["consumer-groups", cluster.group(), "lags"]);
    list::of(cluster, "KafkaConsumerLag", url, Page::new(lags, |cluster, lag| describe(cluster, &lag))).await
}

pub(super) async fn get(cluster: Cluster) -> Reply {
    let partition = cluster.topic_partition()?;
    ok(&describe(&cluster, &read(&cluster, Some(&partition)).await?[0]))
}

pub(super) async fn summary(cluster: Cluster) -> Reply {
    let (lags, group) = (read(&cluster, None).await?, cluster.group());
    let Lag { position: PartitionLag { partition, .. }, records, member } = &lags[0];
    let fields = json!({
        "consumer_group_id": group,
        "max_lag": records,
        "total_lag": lags.iter().map(|lag| lag.records).fold(0, u64::saturating_add),
        "max_lag_consumer_id": member.member_id,
        "max_lag_instance_id": member.instance_id,
        "max_lag_client_id": member.client_id,
        "max_lag_topic_name": partition.topic,
        "max_lag_partition_id": partition.partition,
        "max_lag_consumer": cluster.link(&["consumer-groups", group, "consumers", &member.member_id]),
        "max_lag_partition":
            cluster.link(&["topics", &partition.topic, "partitions", &partition.partition.to_string()]),
    });
    ok(&cluster.resource("KafkaConsumerGroupLagSummary", &["consumer-groups", group, "lag-summary"], fields))
}

/// The lags of the group in all partitions or `only` in one, the largest first. There is at least one.
async fn read(cluster: &Cluster, only: Option<&TopicPartition>) -> Result<Vec<Lag>, ApiError> {
    let mut admin = cluster.cluster_admin().await?;
    let group = groups::find(cluster, &mut admin).await?;
    let mut fetched = admin.committed_offsets(std::slice::from_ref(&group.id)).await.map_err(error::admin)?;
    let mut committed = fetched.remove(&group.id).transpose().map_err(error::admin)?.unwrap_or_default();
    committed.retain(|partition, _| only.is_none_or(|only| only == partition));
    let partitions: Vec<TopicPartition> = committed.keys().cloned().collect();
    let ends = admin.list_offsets(&partitions, OffsetSpec::LastStable).await.map_err(error::admin)?;

    let (owners, unassigned, mut lags) = (owners(group.members), Arc::<GroupMember>::default(), Vec::new());
    for (partition, end) in ends {
        let end = match end {
            Ok(end) => end.map(|listed| listed.offset),
            // The topic has just been deleted, and the coordinator has not deleted its offsets yet.
            Err(cause) if cause.is_unknown_topic() => continue,
            Err(cause) => {
                return Err(error::about(
                    &format!("Cannot get the end offset of {partition}"),
                    error::admin(cause),
                ));
            }
        };
        let member = owners.get(&partition).unwrap_or(&unassigned).clone();
        let position = PartitionLag {
            committed: committed.get(&partition).copied(),
            partition,
            start: None,
            end,
            lag_ms: None,
        };
        let records = position.records().ok_or_else(|| error::kafka(ErrorCode::OffsetNotAvailable, None))?;
        lags.push(Lag { position, records, member });
    }
    if lags.is_empty() {
        return Err(error::missing("A committed offset of the group"));
    }
    // The sort is stable, so equal lags stay in the order of their partitions.
    lags.sort_by_key(|lag| Reverse(lag.records));
    Ok(lags)
}

fn owners(members: Vec<GroupMember>) -> BTreeMap<TopicPartition, Arc<GroupMember>> {
    let mut owners = BTreeMap::new();
    for mut member in members {
        let assignment = std::mem::take(&mut member.assignment);
        let member = Arc::new(member);
        owners.extend(assignment.into_iter().map(|partition| (partition, member.clone())));
    }
    owners
}

fn describe(cluster: &Cluster, Lag { position, records, member }: &Lag) -> Value {
    let TopicPartition { topic, partition } = &position.partition;
    let fields = json!({
        "consumer_group_id": cluster.group(),
        "topic_name": topic,
        "partition_id": partition,
        "consumer_id": member.member_id,
        "instance_id": member.instance_id,
        "client_id": member.client_id,
        "current_offset": position.committed,
        "log_end_offset": position.end,
        "lag": records,
    });
    let path = ["consumer-groups", cluster.group(), "lags", topic, "partitions", &partition.to_string()];
    cluster.resource("KafkaConsumerLag", &path, fields)
}
