//! Computes the leader and ISR changes that follow from a broker or config event.
//!
//! ```text
//!   broker unavailable ─► it leaves every ISR; its partitions elect a leader or become leaderless
//!   broker unavailable, possibly with data loss ─► it also leaves every ELR
//!   directories offline ─► as for an unavailable broker, but only for the replicas in them
//!   broker available ─► leaderless partitions elect it, if it is eligible
//!   configs changed ─► ELRs are recomputed; leaderless partitions elect a leader if they now can;
//!                      reassignments may complete
//! ```
//!
//! `partition_change` computes the change for a single partition.

use super::partition_change;
use super::partition_change::{Election, ElectionRules, Target};
use super::reassignment::Assignment;
use crate::features;
use crate::image::ClusterImage;
use crate::image::topic::Topic;
use crate::settings::Settings;
use model::config::{ElectionConfig, Layers};
use model::{BrokerId, DirectoryId, PartitionKey, TopicId};
use records::metadata::MetadataRecord;
use std::collections::BTreeSet;

/// An event that can change partitions. The image still shows the broker's previous state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event<'a> {
    /// The broker became unavailable and has lost no records.
    Unavailable(BrokerId),
    /// The broker became unavailable and may have lost records.
    UnavailableWithLoss(BrokerId),
    /// The broker's directories went offline, except for these.
    DirectoriesOffline(BrokerId, &'a [DirectoryId]),
    /// The broker became available.
    Available(BrokerId),
    /// Topic configs changed. The image already contains the new values.
    ConfigsChanged,
}

/// The partition changes that `event` causes. `settings` supplies the defaults for topic configs.
pub(crate) fn changes(image: &ClusterImage, event: Event<'_>, settings: &Settings) -> Vec<MetadataRecord> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let affected: Vec<PartitionKey> = match event {
        // An ELR may remain after the feature was disabled.
        Event::UnavailableWithLoss(broker) => {
            image.partitions_in_sync_on(broker).chain(image.partitions_eligible_on(broker)).collect()
        }
        Event::Unavailable(broker) => image.partitions_in_sync_on(broker).collect(),
        Event::DirectoriesOffline(broker, online) => {
            let is_offline = |key: &PartitionKey| {
                let directory = image.partition(*key).and_then(|partition| partition.directory(broker));
                directory.is_some_and(|it| !it.is_reserved() && !online.contains(&it))
            };
            image.partitions_in_sync_on(broker).filter(is_offline).collect()
        }
        Event::Available(_) => image.partitions_without_leader().collect(),
        Event::ConfigsChanged => {
            let affected = image.partitions_without_leader().chain(image.partitions_with_eligible());
            affected.chain(image.partitions_moving()).collect::<BTreeSet<_>>().into_iter().collect()
        }
    };
    let unavailable = match event {
        Event::Unavailable(id) | Event::UnavailableWithLoss(id) | Event::DirectoriesOffline(id, _) => {
            Some(id)
        }
        Event::Available(_) | Event::ConfigsChanged => None,
    };
    let mut records = Vec::new();
    for key in affected {
        let topic = image.topic(key.topic).expect("indexed partitions exist");
        let partition = topic.partition(key.index).expect("indexed partitions exist");
        let rules = rules.for_topic(topic);
        let election = if rules.unclean { Election::Unclean } else { Election::Online };
        let mut target = Target::of_partition(partition, election);
        target.isr.retain(|member| Some(*member) != unavailable);
        if let Event::UnavailableWithLoss(unavailable) = event {
            target.lost = Some(unavailable);
        }
        let may_lead = |id| match event {
            _ if unavailable == Some(id) => false,
            Event::Available(returned) if returned == id => image.broker(id).is_some_and(|broker| {
                !broker.in_controlled_shutdown && broker.has_online(partition.directory(id))
            }),
            _ => is_available(image, partition.directory(id), id),
        };
        let change = partition_change::change(key, partition, target, rules, &may_lead);
        records.extend(change.map(MetadataRecord::PartitionChange));
    }
    records
}

/// Returns a predicate for whether a replica of `assignment` is available to lead.
pub(crate) fn may_lead<'a>(
    image: &'a ClusterImage,
    assignment: &Assignment,
) -> impl Fn(BrokerId) -> bool + use<'a> {
    let assignment = assignment.clone();
    move |id| is_available(image, assignment.directory(id), id)
}

/// Whether a broker is active and the replica's directory is online.
fn is_available(image: &ClusterImage, directory: Option<DirectoryId>, id: BrokerId) -> bool {
    image.broker(id).is_some_and(|broker| broker.is_active() && broker.has_online(directory))
}

/// A cache of election configs by topic. It is effective because partitions are ordered by topic and most
/// topics have no overrides.
pub(crate) struct ElectionRulesCache<'a> {
    image: &'a ClusterImage,
    /// The layers that supply the configs a topic does not override.
    below: Layers<'a>,
    elr: bool,
    /// The config of topics without overrides.
    common: ElectionConfig,
    last: Option<(TopicId, ElectionRules)>,
}

impl<'a> ElectionRulesCache<'a> {
    pub(crate) fn new(image: &'a ClusterImage, settings: &'a Settings) -> ElectionRulesCache<'a> {
        let elr = image.feature_level(features::ELIGIBLE_LEADER_REPLICAS) > 0;
        let below = image.layers_below(settings.node, &settings.fixed);
        ElectionRulesCache { image, below, elr, common: ElectionConfig::resolve(&below), last: None }
    }

    /// The election config of one topic.
    pub(crate) fn for_topic(&mut self, topic: &Topic) -> ElectionRules {
        if let Some((_, rules)) = self.last.filter(|(id, _)| *id == topic.id) {
            return rules;
        }
        let overrides = self.image.overrides_of(topic);
        let config = match overrides.is_empty() {
            true => self.common,
            false => ElectionConfig::resolve(&Layers { own: overrides, ..self.below }),
        };
        let min_isr = config.min_insync_replicas as usize;
        let rules = ElectionRules { elr: self.elr, min_isr, unclean: config.unclean_leader_election };
        self.last = Some((topic.id, rules));
        rules
    }
}
