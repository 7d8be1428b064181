//! One round of the balancer: it cancels and starts ordinary reassignments, and records which are its own.
//!
//! The plan was made on an earlier image. A change is dropped if its partition or its brokers have changed
//! since, and the next plan considers it again. All records of a round are in one batch, so no reassignment
//! of the balancer exists without its record, and therefore none without its throttle.

use crate::brokers::registration;
use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::configs::ResourceKind;
use crate::image::topic::{Partition, Topic};
use crate::partitions::election::{ElectionRulesCache, may_lead};
use crate::partitions::partition_change::{self, Election, Target};
use crate::partitions::reassign_partitions;
use crate::settings::Settings;
use balancer::{DECOMMISSIONED, Intent, MAINTENANCE, RUN_ONCE, RUNNING_MOVES, Reason, RunningMove, State};
use model::limits::limits;
use model::{BrokerId, PartitionEpoch, PartitionKey};
use records::metadata::{ConfigRecord, MetadataRecord, PartitionChangeRecord};
use std::fmt::Display;

/// What the balancer has decided.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BalancerRound {
    /// Each for another partition, with the partition epoch that the plan has seen.
    pub changes: Vec<(PartitionKey, PartitionEpoch, PlannedChange)>,
    /// The moves between directories that have ended. The image does not show that.
    pub ended: Vec<RunningMove>,
    /// The decommissioned brokers to unregister, if they are empty and offline.
    pub removed: Vec<BrokerId>,
    /// Whether the run that an operator has requested is complete.
    pub ends_run: bool,
}

/// The change of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlannedChange {
    /// Starts one reassignment with all these moves, or records one move between directories.
    Start(Vec<RunningMove>),
    /// Cancels the balancer's reassignment.
    Cancel,
    /// Makes a replica the preferred leader and the leader.
    Lead(BrokerId),
}

/// The reply has the partitions whose change was made.
pub(crate) fn decide(
    image: &ClusterImage,
    round: &BalancerRound,
    settings: &Settings,
) -> Decision<Vec<PartitionKey>> {
    let (before, mut rules) = (image.balancer_state(), ElectionRulesCache::new(image, settings));
    let (mut after, mut records, mut changed) = (before.clone(), Vec::new(), Vec::new());
    after.running.retain(|running| is_running(image, running) && !round.ended.contains(running));
    for (key, epoch, change) in round.changes.iter().take(limits().balancer_moves) {
        let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(*key)) else {
            continue;
        };
        if partition.partition_epoch != *epoch {
            continue;
        }
        let mut decider = Decider { image, key: *key, topic, partition, rules: &mut rules };
        let Some(record) = decider.change(change, &mut after) else { continue };
        records.extend(record.map(MetadataRecord::PartitionChange));
        changed.push(*key);
    }
    for &id in &round.removed {
        let is_gone = image.replicas_on(id) == 0 && image.broker(id).is_none_or(|broker| broker.fenced);
        if is_gone && after.decommissioned.remove(&id.0) {
            after.maintenance.remove(&id.0);
            records
                .extend(registration::unregister(image, id, settings).into_iter().flat_map(|it| it.records));
        }
    }
    records.extend(list_record(DECOMMISSIONED, &before.decommissioned, &after.decommissioned));
    records.extend(list_record(MAINTENANCE, &before.maintenance, &after.maintenance));
    records.extend(list_record(RUNNING_MOVES, &before.running, &after.running));
    records.extend((round.ends_run && before.runs_once).then(|| config_record(RUN_ONCE, None)));
    Decision::atomic(records, changed)
}

/// Gives the leaderships of the brokers in maintenance to other members of their ISRs. The reply is their
/// number. The order of the replicas stays, so that a preferred election brings them back.
pub(crate) fn relieve_maintenance(image: &ClusterImage, settings: &Settings) -> Decision<usize> {
    let (brokers, mut rules) = (image.balancer_state().maintenance, ElectionRulesCache::new(image, settings));
    let in_sync = brokers
        .iter()
        .filter(|id| **id >= 0)
        .flat_map(|id| image.partitions_in_sync_on(BrokerId(*id)).map(move |key| (BrokerId(*id), key)));
    let changes = in_sync.filter_map(|(id, key)| {
        let (topic, partition) = (image.topic(key.topic)?, image.partition(key)?);
        partition.leader.filter(|leader| *leader == id)?;
        let target = Target::of_partition(partition, Election::Online);
        let is_available = may_lead(image, &target.assignment);
        let may_lead = |id: BrokerId| is_available(id) && !brokers.contains(&id.0);
        let record = partition_change::change(key, partition, target, rules.for_topic(topic), &may_lead);
        record.filter(|record| record.leader >= 0).map(MetadataRecord::PartitionChange)
    });
    let records: Vec<MetadataRecord> = changes.take(limits().preferred_elections).collect();
    let count = records.len();
    Decision::prefixes(records, count)
}

/// Whether the image allows that a move is still in progress.
fn is_running(image: &ClusterImage, running: &RunningMove) -> bool {
    let (from, to) = (BrokerId(running.from), BrokerId(running.to));
    image.partition(running.partition).is_some_and(|partition| match running.is_between_directories() {
        true => partition.is_replica(to),
        false => partition.removing.contains(&from) && partition.adding.contains(&to),
    })
}

/// Decides the change of one partition.
struct Decider<'a, 'b> {
    image: &'a ClusterImage,
    key: PartitionKey,
    topic: &'a Topic,
    partition: &'a Partition,
    rules: &'b mut ElectionRulesCache<'a>,
}

impl Decider<'_, '_> {
    /// `None` if the change is no longer valid. A move between directories has no partition record.
    fn change(&mut self, change: &PlannedChange, state: &mut State) -> Option<Option<PartitionChangeRecord>> {
        let Decider { image, key, topic, partition, .. } = *self;
        let is_own = state.running.iter().any(|it| it.partition == key && !it.is_between_directories());
        match change {
            PlannedChange::Cancel if is_own => {
                let rules = self.rules.for_topic(topic);
                // A cancellation must never be the reason for an unclean election.
                let rules = partition_change::ElectionRules { unclean: false, ..rules };
                let record = reassign_partitions::cancel(image, topic, key.index.0, partition, rules).ok()?;
                state.running.retain(|running| running.partition != key);
                Some(record)
            }
            PlannedChange::Cancel => None,
            _ if partition.is_moving() || partition.leader.is_none() => None,
            PlannedChange::Start(moves) => {
                let mut replicas = partition.replicas.clone();
                for planned in moves {
                    let is_drained = state.intent(planned.from) == Intent::Decommission;
                    let is_allowed =
                        (is_drained || planned.reason != Reason::Drain) && self.may_receive(planned, state);
                    let replaced =
                        replicas.iter_mut().find(|id| id.0 == planned.from).filter(|_| is_allowed)?;
                    *replaced = BrokerId(planned.to);
                }
                if state.running.len() + moves.len() > limits().balancer_moves {
                    return None;
                }
                state.running.extend(moves);
                Some(self.towards(&replicas, Election::Online))
            }
            PlannedChange::Lead(leader) => {
                let mut replicas = partition.replicas.clone();
                let position = replicas.iter().position(|id| id == leader)?;
                replicas.swap(0, position);
                let may_lead = partition.isr.contains(leader) && state.intent(leader.0) == Intent::Serve;
                Some(Some(may_lead.then(|| self.towards(&replicas, Election::Preferred))??))
            }
        }
    }

    fn may_receive(&self, planned: &RunningMove, state: &State) -> bool {
        let to = BrokerId(planned.to);
        self.image.broker(to).is_some_and(|broker| broker.is_active() && broker.takes_replicas())
            && state.intent(planned.to) != Intent::Decommission
            && self.partition.is_replica(to) == planned.is_between_directories()
    }

    fn towards(&mut self, replicas: &[BrokerId], election: Election) -> Option<PartitionChangeRecord> {
        let rules = self.rules.for_topic(self.topic);
        reassign_partitions::towards(self.image, (self.key, self.partition), replicas, election, rules)
    }
}

/// The record that sets a list config, if it changes.
fn list_record<'a, L, T: Display + 'a>(name: &str, before: &'a L, after: &'a L) -> Option<MetadataRecord>
where
    L: PartialEq,
    &'a L: IntoIterator<Item = &'a T>,
{
    let text = || Vec::from_iter(after.into_iter().map(T::to_string)).join(",");
    (before != after).then(|| config_record(name, Some(text()).filter(|text| !text.is_empty())))
}

fn config_record(name: &str, value: Option<String>) -> MetadataRecord {
    let (resource_type, resource_name) = (ResourceKind::Broker.code(), String::new());
    MetadataRecord::Config(ConfigRecord { resource_type, resource_name, name: name.to_owned(), value })
}

#[cfg(test)]
#[path = "round_test.rs"]
mod tests;
