//! The balancer's state and the planner's input, as the image has them.

use crate::image::ClusterImage;
use crate::image::configs::ConfigResource;
use crate::image::topic::Partition;
use crate::partitions::election::ElectionRulesCache;
use crate::settings::Settings;
use balancer::{Broker, Cluster, Presence, Replica, Role, State};
use model::BrokerId;
use model::config::Overrides;

impl ClusterImage {
    /// The dynamic defaults of all brokers.
    pub fn broker_defaults(&self) -> &Overrides {
        self.overrides(&ConfigResource::cluster())
    }

    /// The operators' requests to the balancer, and its running moves.
    pub fn balancer_state(&self) -> State {
        State::of(self.broker_defaults())
    }

    /// Whether the list config `name` of the balancer has this broker.
    pub(crate) fn is_listed_in(&self, name: &str, id: BrokerId) -> bool {
        balancer::broker_ids(self.broker_defaults(), name).any(|listed| listed == id.0)
    }

    /// The cluster without sizes and directories. An unregistered broker is lost, and so is an offline one
    /// for which `is_lost` holds.
    pub(super) fn planner_input(&self, settings: &Settings, is_lost: impl Fn(BrokerId) -> bool) -> Cluster {
        let brokers = self.brokers().map(|broker| {
            let presence = match broker.is_active() {
                true => Presence::Online,
                false if is_lost(broker.id) => Presence::Lost,
                false => Presence::Offline,
            };
            Broker::new(broker.id.0, broker.rack.clone(), presence)
        });
        let (mut rules, mut partitions) = (ElectionRulesCache::new(self, settings), Vec::new());
        for topic in self.topics() {
            let min_isr = rules.for_topic(topic).min_isr;
            let is_excluded =
                balancer::is_excluded(self.overrides_of(topic).get(balancer::EXCLUDE).map(|it| &**it));
            partitions.extend(topic.partitions.iter().map(|(index, partition)| balancer::Partition {
                topic: topic.name.clone(),
                index: index.0,
                replicas: partition.replicas.iter().map(|id| replica(partition, *id)).collect(),
                leader: partition.leader.map(|id| id.0),
                min_isr,
                is_excluded,
                has_own_move: false,
            }));
        }
        Cluster::new(brokers.collect(), partitions, Presence::Lost)
    }
}

fn replica(partition: &Partition, id: BrokerId) -> Replica {
    let is_in_sync = partition.leader.is_some() && partition.isr.contains(&id);
    Replica::new(id.0, Role::of(&id, &partition.adding, &partition.removing), is_in_sync)
}
