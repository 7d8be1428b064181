//! Unclean recovery (KIP-966): elects a leader by comparing logs when no replica is known to have all
//! committed records.
//!
//! ```text
//!   no leader, and an unclean election is possible ─► query the log end of every available replica
//!     the last leader is available ─► elect the best log that extends its log, or else the last leader
//!     it is not                    ─► elect the log with the latest epoch, and among those the longest
//! ```
//!
//! After the whole ISR loses power, the last leader may have lost more than the others, from its page cache
//! or because its disk ignored an fsync. But it may also have lost nothing, and then the KIP's rule (latest
//! epoch, then longest log) is harmful. A leader can commit records of earlier epochs without writing any of
//! its own, and a replica outside the ISR may have different records with a later epoch at those offsets
//! (Raft, figure 8). The KIP queries only the last ISR members. This module queries all replicas, and prefers
//! one to the last leader only if the last leader's whole log is a prefix of its own.
//!
//! A replica whose journal has lost fsynced records is *incomplete*, and cannot lead. If it is the last
//! leader, any other replica may have the only copy of those records, so the election waits for all of them.
//! If `min.insync.replicas` or more are incomplete or marked as lost, the others may all lack an acknowledged
//! record, and only an unclean election chooses one of them.
//!
//! No replica appends during the comparison, because each responds in the leaderless epoch. The server sends
//! the queries and sets their timeout.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, ElectionRules, LogComparison, Target};
use super::reassignment::Assignment;
use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::topic::Partition;
use crate::settings::Settings;
use model::{
    BrokerEpoch, BrokerId, DirectoryId, EpochEnd, LeaderEpoch, Offset, PartitionEpoch, PartitionKey,
};
use records::metadata::PartitionChangeRecord;
use std::sync::Arc;

/// The state of the log comparison for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// The partition.
    pub key: PartitionKey,
    /// The topic name.
    pub topic: Arc<str>,
    /// The leader epoch in which the partition is leaderless. A replica that has not seen it may still be
    /// appending.
    pub epoch: LeaderEpoch,
    /// Whether to wait for unavailable replicas. It is false if unclean election is enabled, because that
    /// favours availability.
    pub awaits_others: bool,
    /// The number of replicas that had each acknowledged record. `None` if the election may lose records.
    copies_min: Option<usize>,
    /// The number of replicas that were given up as corrupt and have not caught up. They are no candidates.
    lost: usize,
    partition_epoch: PartitionEpoch,
    /// The last leader, if it is available. Invariant: it is in `candidates`.
    last_leader: Option<BrokerId>,
    /// The available replicas, in assignment order.
    candidates: Vec<Candidate>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Candidate {
    broker: Arc<Broker>,
    /// The epoch of the replica's last record and its log end offset, once reported.
    tip: Option<EpochEnd>,
    /// The same values for the replica's records up to the last leader's last epoch.
    shared: Option<EpochEnd>,
    /// Whether the replica may have lost fsynced records after `tip`.
    is_incomplete: bool,
}

impl Recovery {
    /// Starts a comparison of a partition's available replicas. Returns `None` if it has a leader.
    pub(crate) fn of(image: &ClusterImage, key: PartitionKey) -> Option<Recovery> {
        let topic = image.topic(key.topic)?;
        let partition = topic.partition(key.index).filter(|partition| partition.leader.is_none())?;
        let available = may_lead(image, &Assignment::of(partition));
        let brokers =
            partition.replicas.iter().filter(|id| available(**id)).filter_map(|id| image.broker(*id));
        let candidate = |broker: &Arc<Broker>| Candidate {
            broker: broker.clone(),
            tip: None,
            shared: None,
            is_incomplete: false,
        };
        Some(Recovery {
            key,
            topic: topic.name.clone(),
            epoch: partition.leader_epoch,
            awaits_others: false,
            copies_min: None,
            lost: partition.directories.iter().filter(|directory| **directory == DirectoryId::LOST).count(),
            partition_epoch: partition.partition_epoch,
            last_leader: partition.last_known_elr.first().copied().filter(|id| available(*id)),
            candidates: brokers.map(candidate).collect(),
        })
    }

    /// The replicas to query next, each with the epoch whose end offset is needed. Empty when all are known.
    /// A response may cause one more query to each replica.
    pub fn pending_queries(&self) -> impl Iterator<Item = (&Arc<Broker>, LeaderEpoch)> {
        self.candidates.iter().filter_map(|candidate| Some((&candidate.broker, self.next_query(candidate)?)))
    }

    fn next_query(&self, candidate: &Candidate) -> Option<LeaderEpoch> {
        match candidate.tip {
            None => Some(self.epoch),
            Some(_) if candidate.is_incomplete => None,
            Some(_) => self
                .last_leader_end()
                .filter(|floor| candidate.has_all_of(*floor).is_none())
                .map(|floor| floor.epoch),
        }
    }

    /// Records a replica's response for `up_to`: its last epoch up to that one, and that epoch's end offset.
    /// A replica without such records reports [`LeaderEpoch::UNKNOWN`] and its log start offset.
    pub fn record_epoch_end(&mut self, replica: BrokerId, up_to: LeaderEpoch, end: EpochEnd) {
        let Some(candidate) = self.candidates.iter_mut().find(|it| it.broker.id == replica) else { return };
        let slot = if up_to == self.epoch { &mut candidate.tip } else { &mut candidate.shared };
        *slot = Some(end);
    }

    /// Records that a replica cannot lead, because it may have lost fsynced records after `end`.
    #[doc(hidden)]
    pub fn record_incomplete(&mut self, replica: BrokerId, end: EpochEnd) {
        let Some(candidate) = self.candidates.iter_mut().find(|it| it.broker.id == replica) else { return };
        (candidate.tip, candidate.is_incomplete) = (Some(end), true);
    }

    /// Whether the responses so far allow an election. Only an incomplete replica prevents one.
    #[doc(hidden)]
    pub fn can_elect(&self) -> bool {
        let lacks_responses = self.awaits_others || self.pending_queries().next().is_some();
        let elected = self.best().or(self.candidates.first().map(|first| first.broker.id));
        let incomplete = self.lost + self.candidates.iter().filter(|it| it.is_incomplete).count();
        let may_lose_records = lacks_responses || self.copies_min.is_some_and(|copies| incomplete >= copies);
        !(self.is_incomplete(elected) || (self.is_incomplete(self.last_leader) && may_lose_records))
    }

    fn is_incomplete(&self, replica: Option<BrokerId>) -> bool {
        self.candidates.iter().any(|it| Some(it.broker.id) == replica && it.is_incomplete)
    }

    /// The last leader's log end.
    fn last_leader_end(&self) -> Option<EpochEnd> {
        self.candidates.iter().find(|candidate| Some(candidate.broker.id) == self.last_leader)?.tip
    }

    /// The best leader according to the responses so far. The default candidate is not skipped just because
    /// it has not responded.
    fn best(&self) -> Option<BrokerId> {
        let floor = self.last_leader_end();
        let is_better = |candidate: &&Candidate| match (self.last_leader, floor) {
            _ if candidate.is_incomplete => false,
            (None, _) => self.candidates[0].tip.is_some(),
            (Some(_), Some(floor)) if self.is_incomplete(self.last_leader) => match floor.epoch {
                LeaderEpoch::UNKNOWN => candidate.tip.is_some_and(|tip| tip.end >= floor.end),
                _ => candidate.has_all_of(floor) == Some(true),
            },
            (Some(_), Some(floor)) => {
                candidate.tip > Some(floor) && candidate.has_all_of(floor) == Some(true)
            }
            // The last leader has not responded and may be the only complete replica.
            (Some(_), None) => false,
        };
        // `max_by_key` returns the last maximum, so the reversal favours assignment order in a tie.
        let best = self.candidates.iter().rev().filter(is_better).max_by_key(|candidate| candidate.tip);
        best.map(|candidate| candidate.broker.id).or(self.last_leader)
    }

    /// The result for the election. It is pending if the partition or the set of available replicas has
    /// changed since the queries.
    pub(crate) fn comparison(&self, image: &ClusterImage) -> LogComparison {
        let is_same = |now: &Recovery| {
            now.partition_epoch == self.partition_epoch && now.incarnations().eq(self.incarnations())
        };
        match Recovery::of(image, self.key).filter(is_same) {
            Some(_) if self.can_elect() => LogComparison::Best(self.best()),
            _ => LogComparison::Pending,
        }
    }

    fn incarnations(&self) -> impl Iterator<Item = (BrokerId, BrokerEpoch)> {
        self.candidates.iter().map(|candidate| (candidate.broker.id, candidate.broker.epoch))
    }
}

impl Candidate {
    /// Whether the log that ends at `floor` is a prefix of this replica's log, or `None` if more data is
    /// needed. Two logs with records of one epoch are identical up to the lower end offset of that epoch.
    fn has_all_of(&self, floor: EpochEnd) -> Option<bool> {
        let tip = self.tip?;
        if floor.epoch == LeaderEpoch::UNKNOWN {
            // The last leader's log is empty. If its records were deleted, they cannot be compared.
            return Some(floor.end == Offset::ZERO);
        }
        let shared = if tip.epoch <= floor.epoch { tip } else { self.shared? };
        // A log that starts after `floor` has deleted that prefix, and only committed records are deleted.
        Some([floor.epoch, LeaderEpoch::UNKNOWN].contains(&shared.epoch) && shared.end >= floor.end)
    }
}

/// The partitions that can elect a leader after a log comparison.
pub(crate) fn due(image: &ClusterImage, settings: &Settings) -> Vec<Recovery> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let recovery = |key: PartitionKey| {
        let (rules, partition) = (rules.for_topic(image.topic(key.topic)?), image.partition(key)?);
        elect(image, key, partition, rules, LogComparison::Best(None))?;
        let is_unavailable = |id: &BrokerId| image.broker(*id).is_some_and(|broker| !broker.is_active());
        let awaits_others = !rules.unclean && partition.replicas.iter().any(is_unavailable);
        let copies_min = (!rules.unclean).then_some(rules.min_isr);
        Some(Recovery { awaits_others, copies_min, ..Recovery::of(image, key)? })
    };
    image.partitions_without_leader().filter_map(recovery).collect()
}

/// Elects leaders from finished comparisons of distinct partitions. The reply lists those whose new leader is
/// not the last leader.
pub(crate) fn recover(
    image: &ClusterImage,
    recoveries: &[Recovery],
    settings: &Settings,
) -> Decision<Vec<(PartitionKey, BrokerId)>> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let (mut records, mut others) = (Vec::new(), Vec::new());
    for recovery in recoveries {
        let key = recovery.key;
        let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(key)) else { continue };
        let Some(record) = elect(image, key, partition, rules.for_topic(topic), recovery.comparison(image))
        else {
            continue;
        };
        let leader = BrokerId(record.leader);
        others.extend((recovery.last_leader != Some(leader)).then_some((key, leader)));
        records.push(record.into());
    }
    Decision::prefixes(records, others)
}

/// The change that elects a leader for a leaderless partition.
fn elect(
    image: &ClusterImage,
    key: PartitionKey,
    partition: &Partition,
    rules: ElectionRules,
    compared: LogComparison,
) -> Option<PartitionChangeRecord> {
    let election = if rules.unclean { Election::Unclean } else { Election::Online };
    let target = Target { compared, ..Target::of_partition(partition, election) };
    let available = may_lead(image, &target.assignment);
    let change = partition_change::change(key, partition, target, rules, &available);
    change.filter(|record| partition.leader.is_none() && record.leader >= 0)
}

#[cfg(test)]
#[path = "unclean_recovery_test.rs"]
mod tests;
