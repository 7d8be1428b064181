//! ElectLeaders (key 43), and the controller's periodic election of preferred leaders.
//!
//! A partition's first replica is its *preferred* leader, and placement spreads preferred leaders evenly.
//! Leadership moves away from a broker that goes offline. It moves back only on request or with
//! `auto.leader.rebalance.enable`.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, LogComparison, Target};
use super::unclean_recovery::{self, Recovery};
use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::image::ClusterImage;
use crate::image::topic::{Partition, Topic};
use crate::settings::Settings;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionIndex, PartitionKey};
use records::metadata::{MetadataRecord, PartitionChangeRecord};
use std::collections::{BTreeMap, BTreeSet};

/// The delay after a full round. It lets other requests run, and prevents a busy loop if the round could not
/// be appended.
const BALANCE_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The type of election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionKind {
    /// Elect the preferred leader.
    Preferred,
    /// Elect the replica with the most complete log for a leaderless partition. Records that it lacks are
    /// lost.
    Unclean,
}

/// An ElectLeaders request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ElectLeaders {
    /// The type of election.
    pub kind: ElectionKind,
    /// The partition indexes by topic, or `None` for all partitions.
    pub partitions: Option<Vec<(String, Vec<i32>)>>,
}

/// A topic name and the result for each of its partitions.
pub type ElectionOutcomes = (String, Vec<(i32, Result<(), ApiError>)>);

/// The log comparisons for the leaderless partitions in a request.
pub(crate) fn recoveries(image: &ClusterImage, request: &ElectLeaders) -> Vec<Recovery> {
    let keys: BTreeSet<PartitionKey> = match &request.partitions {
        Some(topics) => {
            let known = topics.iter().filter_map(|(name, indexes)| Some((image.topic_named(name)?, indexes)));
            known
                .flat_map(|(topic, indexes)| indexes.iter().map(|index| topic.key(PartitionIndex(*index))))
                .collect()
        }
        None => image.partitions_without_leader().collect(),
    };
    keys.into_iter().filter_map(|key| Recovery::of(image, key)).collect()
}

/// Handles a request. A request for all partitions omits those that need no election from its results.
pub(crate) fn elect_leaders(
    image: &ClusterImage,
    request: &ElectLeaders,
    recoveries: &[Recovery],
    settings: &Settings,
) -> Result<Decision<Vec<ElectionOutcomes>>, ApiError> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let mut records = Vec::new();
    let comparisons: BTreeMap<_, _> = recoveries.iter().map(|it| (it.key, it)).collect();
    let mut elect = |topic: &Topic, index: i32| {
        let recovery = comparisons.get(&topic.key(PartitionIndex(index))).copied();
        let record = elect(image, topic, index, request.kind, recovery, &mut rules)?;
        records.push(MetadataRecord::PartitionChange(record));
        Ok(())
    };
    let mut outcomes: Vec<ElectionOutcomes> = Vec::new();
    match &request.partitions {
        Some(topics) => {
            // A partition that the request names twice gets one election, and its outcome twice.
            let mut elected = BTreeMap::new();
            for (name, indexes) in topics {
                let outcome = |index: &i32| match image.topic_named(name) {
                    Some(topic) => {
                        let outcome =
                            elected.entry((topic.id, *index)).or_insert_with(|| elect(topic, *index));
                        (*index, outcome.clone())
                    }
                    None => (*index, Err(unknown(format!("No such topic as {name}")))),
                };
                outcomes.push((name.clone(), indexes.iter().map(outcome).collect()));
            }
        }
        None => {
            for topic in image.topics() {
                let outcome = |index: &PartitionIndex| (index.0, elect(topic, index.0));
                let needed = |(_, outcome): &(i32, Result<(), ApiError>)| {
                    outcome
                        .as_ref()
                        .err()
                        .is_none_or(|rejection| rejection.reason != Reason::ElectionNotNeeded)
                };
                let topic_outcomes = topic.partitions.keys().map(outcome).filter(needed).collect();
                outcomes.push((topic.name.to_string(), topic_outcomes));
            }
        }
    }
    if records.len() > RECORDS_MAX {
        let message =
            format!("Unable to perform excessively large batch operation: {} records.", records.len());
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    Ok(Decision::prefixes(records, outcomes))
}

fn elect(
    image: &ClusterImage,
    topic: &Topic,
    index: i32,
    kind: ElectionKind,
    recovery: Option<&Recovery>,
    rules: &mut ElectionRulesCache<'_>,
) -> Result<PartitionChangeRecord, ApiError> {
    let Some(partition) = topic.partition(PartitionIndex(index)) else {
        return Err(unknown(format!("No such partition as {}-{index}", topic.name)));
    };
    let (not_needed, election) = match kind {
        ElectionKind::Preferred => (partition.has_preferred_leader(), Election::Preferred),
        ElectionKind::Unclean => (partition.leader.is_some(), Election::Unclean),
    };
    if not_needed {
        let message = "Leader election not needed for topic partition.";
        return Err(ApiError::new(Reason::ElectionNotNeeded, message));
    }
    let compared = recovery.map_or(LogComparison::Pending, |it| it.comparison(image));
    let target = match kind {
        ElectionKind::Preferred => Target::of_partition(partition, election),
        ElectionKind::Unclean => unclean_recovery::target(image, partition, election, compared),
    };
    let change = change(image, topic, PartitionIndex(index), partition, target, rules);
    change.ok_or_else(|| match kind {
        ElectionKind::Preferred => {
            ApiError::new(Reason::PreferredLeaderNotAvailable, "The preferred leader was not available.")
        }
        ElectionKind::Unclean => {
            let message = match recovery.and_then(Recovery::awaited_replica) {
                Some(id) => format!(
                    "Broker {id} has not reported its log, which may be the most complete. Try again, or stop \
                     that broker to elect another replica."
                ),
                None => "Eligible topic partition leaders are not available.".to_owned(),
            };
            ApiError::new(Reason::EligibleLeadersNotAvailable, message)
        }
    })
}

/// The change that elects a different leader, or `None` if no other replica can lead. An unavailable leader
/// is left to the decision that removes it, which also updates the ISR. A preferred leader that is in
/// maintenance is not elected.
fn change(
    image: &ClusterImage,
    topic: &Topic,
    index: PartitionIndex,
    partition: &Partition,
    target: Target,
    rules: &mut ElectionRulesCache<'_>,
) -> Option<PartitionChangeRecord> {
    if target.election == Election::Preferred
        && image.is_listed_in(balancer::MAINTENANCE, partition.replicas[0])
    {
        return None;
    }
    let may_lead = may_lead(image, &target.assignment);
    let change =
        partition_change::change(topic.key(index), partition, target, rules.for_topic(topic), &may_lead);
    change.filter(|record| record.leader >= 0 && partition.leader != Some(BrokerId(record.leader)))
}

fn unknown(message: String) -> ApiError {
    ApiError::new(Reason::UnknownTopicOrPartition, message)
}

/// The schedule on which the active controller elects preferred leaders.
#[derive(Clone, Debug)]
pub(crate) struct LeaderBalancer {
    /// `leader.imbalance.check.interval.seconds`, or `None` if `auto.leader.rebalance.enable` is off.
    interval: Option<Duration>,
    /// The time of the next round, or `None` on a standby.
    due: Option<Instant>,
}

impl LeaderBalancer {
    pub(crate) fn new(interval: Option<Duration>) -> LeaderBalancer {
        LeaderBalancer { interval, due: None }
    }

    /// Starts the schedule when the node becomes the active controller.
    pub(crate) fn begin(&mut self, now: Instant) {
        self.due = self.interval.map(|interval| now + interval);
    }

    /// Stops the schedule when the node becomes a standby.
    pub(crate) fn end(&mut self) {
        self.due = None;
    }

    /// The time of the next round.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Runs a round of at most `Limits::preferred_elections` elections. Returns `None` if no round is due or
    /// no leader changes.
    pub(crate) fn round(
        &mut self,
        now: Instant,
        image: &ClusterImage,
        settings: &Settings,
    ) -> Option<Vec<MetadataRecord>> {
        let interval = self.interval.filter(|_| self.due.is_some_and(|due| due <= now))?;
        let mut rules = ElectionRulesCache::new(image, settings);
        let changes = image.partitions_led_by_another().filter_map(|key| {
            let topic = image.topic(key.topic).expect("indexed partitions exist");
            let partition = topic.partition(key.index).expect("indexed partitions exist");
            change(
                image,
                topic,
                key.index,
                partition,
                Target::of_partition(partition, Election::Preferred),
                &mut rules,
            )
        });
        let records: Vec<_> =
            changes.take(limits().preferred_elections).map(MetadataRecord::PartitionChange).collect();
        self.due = Some(
            now + if records.len() < limits().preferred_elections { interval } else { BALANCE_RETRY_DELAY },
        );
        (!records.is_empty()).then_some(records)
    }
}

#[cfg(test)]
#[path = "elect_leaders_test.rs"]
mod tests;
