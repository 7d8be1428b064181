//! The v3 routes for consumer groups, their consumers and the consumers' assignments.

use super::list::{self, Page, Pages};
use super::resource::{Cluster, ClusterAdmin, Reply, ok};
use crate::error::ApiError;
use crate::node::BoxFuture;
use crate::rest::error;
use client::admin::{AdminError, GroupDescription, GroupMember, TopicPartition};
use model::time::Duration;
use protocol::ErrorCode;
use records::consumer_protocol;
use serde_json::{Value, json};

/// The number of groups that a list describes at a time.
const GROUPS_PER_PAGE: usize = 100;
/// The time for which a list waits for a coordinator that is loading its groups.
const LOAD_TIMEOUT: Duration = Duration::from_secs(5);
const LOAD_POLL: Duration = Duration::from_millis(100);

pub(super) async fn list(cluster: Cluster) -> Reply {
    let mut admin = cluster.cluster_admin().await?;
    let remaining = group_ids(&cluster, &mut admin).await?.into_iter();
    let url = cluster.url(&["consumer-groups"]);
    list::paged(cluster, "KafkaConsumerGroup", url, GroupPages { admin, remaining }).await
}

pub(super) async fn get(cluster: Cluster) -> Reply {
    ok(&describe(&cluster, &find(&cluster, &mut cluster.cluster_admin().await?).await?))
}

pub(super) async fn consumers(cluster: Cluster) -> Reply {
    let members = find(&cluster, &mut cluster.cluster_admin().await?).await?.members;
    let url = cluster.url(&["consumer-groups", cluster.group(), "consumers"]);
    let page = Page::new(members, |cluster, member| describe_consumer(cluster, &member));
    list::of(cluster, "KafkaConsumer", url, page).await
}

pub(super) async fn consumer(cluster: Cluster) -> Reply {
    ok(&describe_consumer(&cluster, &find_consumer(&cluster).await?))
}

pub(super) async fn assignments(cluster: Cluster) -> Reply {
    let member = find_consumer(&cluster).await?;
    let url =
        cluster.url(&["consumer-groups", cluster.group(), "consumers", &member.member_id, "assignments"]);
    let page = Page::new(member.assignment, |cluster, partition| describe_assignment(cluster, &partition));
    list::of(cluster, "KafkaConsumerAssignment", url, page).await
}

pub(super) async fn assignment(cluster: Cluster) -> Reply {
    let partition = cluster.topic_partition()?;
    match find_consumer(&cluster).await?.assignment.contains(&partition) {
        true => ok(&describe_assignment(&cluster, &partition)),
        false => Err(error::not_found()),
    }
}

/// The group that the path names. As in Confluent's API, a group that the principal may not describe does
/// not exist.
pub(super) async fn find(cluster: &Cluster, admin: &mut ClusterAdmin) -> Result<GroupDescription, ApiError> {
    match admin.describe_group(cluster.group()).await {
        Ok(group) if has_consumers(&group.group_type, &group.protocol_type) => Ok(group),
        Err(cause) if !is_missing(&cause) => Err(error::admin(cause)),
        _ => Err(error::missing(format!("Consumer group {}", error::excerpt(cluster.group())))),
    }
}

async fn find_consumer(cluster: &Cluster) -> Result<GroupMember, ApiError> {
    let id = cluster.parameter("consumer");
    let mut members = find(cluster, &mut cluster.cluster_admin().await?).await?.members.into_iter();
    let member = members.find(|member| member.member_id == id);
    member.ok_or_else(|| error::missing(format!("Consumer {}", error::excerpt(id))))
}

/// Whether a group is for consumers, unlike a share group, a streams group or a group of Connect workers. A
/// group that only has offsets has no protocol type.
fn has_consumers(group_type: &str, protocol_type: &str) -> bool {
    matches!(group_type, "classic" | "consumer")
        && matches!(protocol_type, "" | consumer_protocol::PROTOCOL_TYPE)
}

fn is_missing(cause: &AdminError) -> bool {
    cause.is_unknown_group() || cause.code() == Some(ErrorCode::GroupAuthorizationFailed)
}

/// The sorted IDs of the consumer groups. Fails if the groups of a live broker are missing.
async fn group_ids(cluster: &Cluster, admin: &mut ClusterAdmin) -> Result<Vec<String>, ApiError> {
    let node = cluster.session.node();
    let deadline = node.now() + LOAD_TIMEOUT;
    loop {
        let mut listed = admin.list_groups().await.map_err(error::admin)?;
        let Some((broker, cause)) = listed.failed_brokers.pop_first() else {
            listed.groups.retain(|group| has_consumers(&group.group_type, &group.protocol_type));
            return Ok(listed.groups.into_iter().map(|group| group.id).collect());
        };
        if node.now() >= deadline || !cause.code().is_some_and(ErrorCode::is_retriable) {
            return Err(error::about(
                &format!("Cannot list the groups of broker {broker}"),
                error::admin(cause),
            ));
        }
        node.sleep_until(node.now() + LOAD_POLL).await;
    }
}

struct GroupPages {
    admin: ClusterAdmin,
    remaining: std::vec::IntoIter<String>,
}

impl Pages for GroupPages {
    fn next<'a>(&'a mut self, _: &'a Cluster) -> BoxFuture<'a, Result<Option<Page>, ApiError>> {
        Box::pin(async move {
            let ids: Vec<String> = self.remaining.by_ref().take(GROUPS_PER_PAGE).collect();
            if ids.is_empty() {
                return Ok(None);
            }
            let mut groups = Vec::new();
            for described in self.admin.describe_groups(&ids).await.map_err(error::admin)?.into_values() {
                match described {
                    Ok(group) => groups.push(group),
                    // The group has just been deleted, or reads a topic that the principal may not describe.
                    Err(cause) if cause.is_unknown_group() || cause.is_denied() => {}
                    Err(cause) => return Err(error::admin(cause)),
                }
            }
            Ok(Some(Page::new(groups, |cluster, group| describe(cluster, &group))))
        })
    }
}

fn describe(cluster: &Cluster, group: &GroupDescription) -> Value {
    let is_classic = |member: &GroupMember| member.consumer.as_ref().is_some_and(|state| state.is_classic);
    let fields = json!({
        "consumer_group_id": group.id,
        "is_simple": group.protocol_type.is_empty(),
        "partition_assignor": group.assignor,
        "state": constant_name(&group.state),
        "type": constant_name(&group.group_type),
        "is_mixed_consumer_group": group.members.iter().any(is_classic),
        "coordinator": cluster.link(&["brokers", &group.coordinator.to_string()]),
        "consumers": cluster.link(&["consumer-groups", &group.id, "consumers"]),
        "lag_summary": cluster.link(&["consumer-groups", &group.id, "lag-summary"]),
    });
    cluster.resource("KafkaConsumerGroup", &["consumer-groups", &group.id], fields)
}

/// Converts `PreparingRebalance` to `PREPARING_REBALANCE`.
fn constant_name(name: &str) -> String {
    let mut constant = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !constant.is_empty() {
            constant.push('_');
        }
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}

fn describe_consumer(cluster: &Cluster, member: &GroupMember) -> Value {
    let (group, id) = (cluster.group(), member.member_id.as_str());
    let fields = json!({
        "consumer_group_id": group,
        "consumer_id": id,
        "instance_id": member.instance_id,
        "client_id": member.client_id,
        "assignments": cluster.link(&["consumer-groups", group, "consumers", id, "assignments"]),
    });
    cluster.resource("KafkaConsumer", &["consumer-groups", group, "consumers", id], fields)
}

fn describe_assignment(cluster: &Cluster, partition: &TopicPartition) -> Value {
    let (group, consumer) = (cluster.group(), cluster.parameter("consumer"));
    let (topic, index) = (partition.topic.as_str(), partition.partition.to_string());
    let fields = json!({
        "consumer_group_id": group,
        "consumer_id": consumer,
        "topic_name": topic,
        "partition_id": partition.partition,
        "partition": cluster.link(&["topics", topic, "partitions", &index]),
        "lag": cluster.link(&["consumer-groups", group, "lags", topic, "partitions", &index]),
    });
    let path = ["consumer-groups", group, "consumers", consumer, "assignments", topic, "partitions", &index];
    cluster.resource("KafkaConsumerAssignment", &path, fields)
}

#[cfg(test)]
#[path = "groups_test.rs"]
mod tests;
