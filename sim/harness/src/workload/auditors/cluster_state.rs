//! Describes an idle cluster as its brokers report it: topics, replicas, configs, quotas and committed
//! offsets. The harness compares such descriptions between brokers, and from before a restart to after it.

use super::groups::EXPIRING;
use super::{Client, Session, call};
use crate::workload::{BROKER_CONFIGS, TOPIC_CONFIGS, coordinators};
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use std::collections::BTreeSet;
use std::net::SocketAddr;

/// `ConfigSource`: set for a topic, and set for all brokers.
const TOPIC_SOURCE: i8 = 1;
const CLUSTER_SOURCE: i8 = 3;

/// A description, as one line for each fact.
pub(crate) type Facts = BTreeSet<String>;

/// Describes the cluster, or returns why it cannot be described consistently now.
pub(crate) async fn cluster_state(client: &mut Client) -> Result<Facts, String> {
    let (mut first, mut offsets): (Option<(i32, Facts)>, Facts) = (None, Facts::new());
    let brokers: Vec<(i32, SocketAddr)> =
        client.context.ids.iter().copied().zip(client.context.brokers.to_vec()).collect();
    for (id, addr) in brokers {
        let silent = || format!("broker {id} does not describe its state");
        let mut session = Session::open_at(client, addr).await.ok_or_else(silent)?;
        let facts = metadata(client, &mut session, id).await.ok_or_else(silent)??;
        let (other, theirs) = first.get_or_insert_with(|| (id, facts.clone()));
        if let Some(fact) = facts.symmetric_difference(theirs).next() {
            return Err(format!("only one of the brokers {other} and {id} reports that {fact}"));
        }
        offsets.extend(committed_offsets(client, &mut session).await.ok_or_else(silent)?);
    }
    Ok(first.into_iter().flat_map(|(_, facts)| facts).chain(offsets).collect())
}

/// The facts that every broker must report. The error describes a replica that is out of place.
async fn metadata(client: &Client, session: &mut Session, broker: i32) -> Option<Result<Facts, String>> {
    let (mut facts, mut assigned) = (Facts::new(), BTreeSet::new());
    let resource = |resource_type, name: &str| DescribeConfigsResource {
        resource_type,
        resource_name: name.into(),
        configuration_keys: None,
    };
    let mut resources = vec![resource(BROKER_CONFIGS, "")];
    for topic in session.refresh(client).await.ok()?.topics {
        let name = topic.name?;
        for partition in topic.partitions {
            let (index, replicas) = (partition.partition_index, partition.replica_nodes);
            // No broker lists the groups of such a partition.
            if partition.leader_id < 0 && name == "__consumer_offsets" {
                return Some(Err(format!("{name}-{index} has no leader")));
            }
            if partition.leader_id >= 0 && partition.isr_nodes.len() < replicas.len() {
                return Some(Err(format!(
                    "{name}-{index} has the replicas {replicas:?}, but the ISR {:?}",
                    partition.isr_nodes
                )));
            }
            assigned.extend(replicas.contains(&broker).then(|| (name.clone(), index)));
            facts.insert(format!(
                "{name}-{index} has the topic ID {} and the replicas {replicas:?}",
                topic.topic_id
            ));
        }
        resources.push(resource(TOPIC_CONFIGS, &name));
    }
    let dirs = call(client, session, 0, &DescribeLogDirsRequest { topics: None }).await?;
    for topic in dirs.results.into_iter().flat_map(|dir| dir.topics) {
        let mut indexes = topic.partitions.iter().map(|partition| partition.partition_index);
        if let Some(index) = indexes.find(|index| !assigned.contains(&(topic.name.clone(), *index))) {
            return Some(Err(format!(
                "broker {broker} has a log of {}-{index}, but is not a replica",
                topic.name
            )));
        }
    }
    let request = DescribeConfigsRequest { resources, ..Default::default() };
    for result in call(client, session, 0, &request).await?.results {
        let source = if result.resource_type == TOPIC_CONFIGS { TOPIC_SOURCE } else { CLUSTER_SOURCE };
        for config in result.configs.iter().filter(|config| config.config_source == source) {
            facts.insert(format!(
                "{:?} has the config {}={:?}",
                result.resource_name, config.name, config.value
            ));
        }
    }
    for entry in call(client, session, 0, &DescribeClientQuotasRequest::default()).await?.entries? {
        let names: Vec<_> = entry.entity.iter().map(|entity| &entity.entity_name).collect();
        facts.extend(
            entry.values.iter().map(|quota| format!("{names:?} has the quota {}={}", quota.key, quota.value)),
        );
    }
    Some(Ok(facts))
}

/// The offsets of the groups that a broker coordinates, except those that may expire at any time.
async fn committed_offsets(client: &Client, session: &mut Session) -> Option<Facts> {
    let listed = call(client, session, 0, &ListGroupsRequest::default())
        .await
        .filter(|listed| listed.error_code == 0)?;
    let mut facts = Facts::new();
    for group in listed.groups.iter().map(|group| &group.group_id).filter(|group| !group.ends_with(EXPIRING))
    {
        for (topic, partition, offset) in coordinators::fetch_all(client, session, group).await? {
            facts.insert(format!("group {group} has the offset {offset} for {topic}-{partition}"));
        }
    }
    Some(facts)
}
