//! Replication factors: the topics that have fewer replicas than the default, and the plan that changes one.

use super::{
    Admin, AdminError, Assignment, BrokerDescription, ConfigResource, ConfigSource, TopicDescription,
    TopicPartition,
};
use crate::status::ClusterStatus;
use balancer::{DEFAULT_FACTOR_MAX, Host, Intent, Resizer, State};
use model::CollectByInsert;
use model::config::Overrides;
use std::sync::Arc;

/// A topic with fewer replicas than a new one would get.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShortTopic {
    /// The topic's name.
    pub name: String,
    /// The lowest number of replicas among its partitions.
    pub replicas: usize,
    /// The number that it would have by default.
    pub default: usize,
    /// Whether the controller adds the replicas without a request.
    pub grows: bool,
}

/// A replication factor that the live brokers cannot provide.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{partition} can have at most {possible} replicas: a broker gets none while it is offline, decommissioned or \
     in maintenance"
)]
pub struct FactorTooHigh {
    partition: TopicPartition,
    possible: usize,
}

impl Admin {
    /// Compares the topics with the settings of one live broker. It needs DescribeConfigs on the cluster.
    pub async fn short_topics(&mut self, status: &ClusterStatus) -> Result<Vec<ShortTopic>, AdminError> {
        let Some(live) = status.brokers.iter().find(|broker| broker.bytes.is_some()) else {
            return Ok(Vec::new());
        };
        let configs = self.describe_configs(&ConfigResource::Broker(live.id)).await?;
        let default = configs.iter().find(|config| config.name == "default.replication.factor");
        let default = default.and_then(|config| config.value.as_ref()?.parse().ok()).unwrap_or(1);
        let given = configs.into_iter().filter(|config| config.source == ConfigSource::Static);
        let given: Overrides =
            given.map(|it| (Arc::from(it.name), Arc::from(it.value.unwrap_or_default()))).collect_by_insert();
        let growing = balancer::growing_topics(&given);
        let short = status.topics.iter().filter_map(|topic| {
            let replicas = topic.partitions.iter().map(|at| at.replicas.len()).min()?;
            let grows = growing.contains(&topic.name.as_str());
            let default = match balancer::factor_settings(&topic.name) {
                Some(_) => DEFAULT_FACTOR_MAX.min(if grows { status.brokers.len() } else { default }),
                None => default,
            };
            (replicas < default).then(|| ShortTopic { name: topic.name.clone(), replicas, default, grows })
        });
        Ok(short.collect())
    }
}

/// The replicas with which each partition of `topic` has `factor`. `settled` has the replicas of all
/// partitions of the cluster once the reassignments in progress are complete.
pub fn plan_replication_factor(
    topic: &TopicDescription,
    factor: usize,
    settled: &Assignment,
    brokers: &[BrokerDescription],
    state: &State,
) -> Result<Assignment, FactorTooHigh> {
    let host = |broker: &BrokerDescription| {
        let is_open = !broker.is_fenced && state.intent(broker.id) == Intent::Serve;
        (broker.id, Host { rack: broker.rack.clone(), is_open, replicas: 0 })
    };
    let mut resizer = Resizer(brokers.iter().map(host).collect_by_insert());
    settled.values().flatten().for_each(|id| resizer.0.entry(*id).or_default().replicas += 1);
    let mut plan = Assignment::new();
    for at in &topic.partitions {
        let partition = TopicPartition::new(&topic.name, at.index);
        let mut replicas = settled.get(&partition).unwrap_or(&at.replicas).clone();
        resizer.grow(&mut replicas, factor);
        resizer.shrink(&mut replicas, factor, &at.in_sync);
        if replicas.len() < factor {
            return Err(FactorTooHigh { partition, possible: replicas.len() });
        }
        plan.insert(partition, replicas);
    }
    Ok(plan)
}
