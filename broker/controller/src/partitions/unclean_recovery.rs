//! Unclean recovery (KIP-966): where nobody is known to have everything that is committed, the replicas' logs say who leads.
//!
//! ```text
//!   no leader, and somebody could be elected uncleanly ─► every available replica is asked where its log ends
//!     the last leader is among them ─► it leads, or whoever has all that it has, and most besides
//!     it is not                     ─► whoever has records of the latest epoch leads, and of these the most
//! ```
//!
//! After a power cut of all that were in sync the last leader may have lost more than the others: of a page cache, or by a disk that
//! lied. But it may as well have lost nothing, and the KIP's rule (the latest epoch, then the longest log) would do harm then: a leader
//! commits records of earlier epochs without writing one of its own, and a replica that has been out of the ISR may have others in their
//! place, of a later epoch (Raft, figure 8). The KIP asks only those that were in sync last; here all are asked, and nobody is preferred to
//! the last leader whose log does not begin with the whole of the last leader's.
//!
//! Nothing is appended to any replica meanwhile: each answers in the epoch that has no leader. Who asks, and for how long, is the
//! server's business.

use super::election::{TopicRules, may_lead};
use super::partition_change;
use super::partition_change::{Compared, Election, Rules, Target};
use super::reassignment::Assignment;
use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::topic::Partition;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, EpochEnd, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use records::metadata::PartitionChangeRecord;
use std::sync::Arc;

/// The comparison of one partition's replicas, as far as it has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// The partition.
    pub key: PartitionKey,
    /// Its topic's name.
    pub topic: Arc<str>,
    /// The epoch in which nobody leads it. A replica that has not heard of it may still be appending.
    pub epoch: LeaderEpoch,
    /// Whether a replica that is not available is worth waiting for. Not where unclean elections are allowed: who allows them wants a
    /// leader soon.
    pub awaits_others: bool,
    partition_epoch: PartitionEpoch,
    /// Who led last. Invariant: it is one of `candidates`.
    last: Option<BrokerId>,
    /// The replicas that are available, in the order of the assignment.
    candidates: Vec<Candidate>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Candidate {
    broker: Arc<Broker>,
    /// The epoch of its last record and the end of its log, once it has told.
    tip: Option<EpochEnd>,
    /// The same of its records up to the last leader's last epoch.
    shared: Option<EpochEnd>,
}

impl Recovery {
    /// The comparison of a partition's available replicas; none if it has a leader.
    pub(crate) fn of(image: &ClusterImage, key: PartitionKey) -> Option<Recovery> {
        let topic = image.topic(key.topic)?;
        let partition = topic.partition(key.index).filter(|partition| partition.leader.is_none())?;
        let available = may_lead(image, &Assignment::of(partition));
        let brokers =
            partition.replicas.iter().filter(|id| available(**id)).filter_map(|id| image.broker(*id));
        let candidate = |broker: &Arc<Broker>| Candidate { broker: broker.clone(), tip: None, shared: None };
        Some(Recovery {
            key,
            topic: topic.name.clone(),
            epoch: partition.leader_epoch,
            awaits_others: false,
            partition_epoch: partition.partition_epoch,
            last: partition.last_known_elr.first().copied().filter(|id| available(*id)),
            candidates: brokers.map(candidate).collect(),
        })
    }

    /// Who is to be asked next, and up to which epoch it is to tell where its records end. Nobody, when all is known. An answer may
    /// bring one further question to each replica.
    pub fn questions(&self) -> impl Iterator<Item = (&Arc<Broker>, LeaderEpoch)> {
        self.candidates.iter().filter_map(|candidate| Some((&candidate.broker, self.question(candidate)?)))
    }

    fn question(&self, candidate: &Candidate) -> Option<LeaderEpoch> {
        match candidate.tip {
            None => Some(self.epoch),
            Some(_) => {
                self.floor().filter(|floor| candidate.has_all_of(*floor).is_none()).map(|floor| floor.epoch)
            }
        }
    }

    /// A replica has answered the question for `up_to`: the last epoch up to that one of which it has records, and where they end.
    /// [`LeaderEpoch::UNKNOWN`] and the start of its log, if it has none.
    pub fn told(&mut self, replica: BrokerId, up_to: LeaderEpoch, end: EpochEnd) {
        let Some(candidate) = self.candidates.iter_mut().find(|it| it.broker.id == replica) else { return };
        let answer = if up_to == self.epoch { &mut candidate.tip } else { &mut candidate.shared };
        *answer = Some(end);
    }

    /// Where the last leader's log ends.
    fn floor(&self) -> Option<EpochEnd> {
        self.candidates.iter().find(|candidate| Some(candidate.broker.id) == self.last)?.tip
    }

    /// Who should lead, by what has been told. Whoever would lead without a comparison is not passed over for having told nothing.
    fn best(&self) -> Option<BrokerId> {
        let floor = self.floor();
        let is_better = |candidate: &&Candidate| match (self.last, floor) {
            (None, _) => self.candidates[0].tip.is_some(),
            (Some(_), Some(floor)) => {
                candidate.tip > Some(floor) && candidate.has_all_of(floor) == Some(true)
            }
            // It may be the only one that has everything.
            (Some(_), None) => false,
        };
        // Of equals the last one wins, which is the first of the assignment.
        let best = self.candidates.iter().rev().filter(is_better).max_by_key(|candidate| candidate.tip);
        best.map(|candidate| candidate.broker.id).or(self.last)
    }

    /// What an election is to go by: nothing, if the partition is another by now, or others are available than were asked.
    pub(crate) fn verdict(&self, image: &ClusterImage) -> Compared {
        let is_same = |now: &Recovery| {
            now.partition_epoch == self.partition_epoch && now.incarnations().eq(self.incarnations())
        };
        match Recovery::of(image, self.key).filter(is_same) {
            Some(_) => Compared::Best(self.best()),
            None => Compared::NotYet,
        }
    }

    fn incarnations(&self) -> impl Iterator<Item = (BrokerId, BrokerEpoch)> {
        self.candidates.iter().map(|candidate| (candidate.broker.id, candidate.broker.epoch))
    }
}

impl Candidate {
    /// Whether its log begins with all of one that ends at `floor`; none if it has not told enough. Two logs that have records of an
    /// epoch are alike up to the shorter one's end of it.
    fn has_all_of(&self, floor: EpochEnd) -> Option<bool> {
        let tip = self.tip?;
        if floor.epoch == LeaderEpoch::UNKNOWN {
            // Where records were deleted, nothing is left to compare.
            return Some(floor.end == Offset::ZERO);
        }
        let shared = if tip.epoch <= floor.epoch { tip } else { self.shared? };
        // A log that begins behind that one's end has deleted it, and nothing is deleted that was not committed.
        Some([floor.epoch, LeaderEpoch::UNKNOWN].contains(&shared.epoch) && shared.end >= floor.end)
    }
}

/// The partitions that get a leader once their replicas have been compared.
pub(crate) fn due(image: &ClusterImage, settings: &Settings) -> Vec<Recovery> {
    let mut rules = TopicRules::new(image, settings);
    let recovery = |key: PartitionKey| {
        let (rules, partition) = (rules.of(image.topic(key.topic)?), image.partition(key)?);
        elect(image, key, partition, rules, Compared::Best(None))?;
        let is_away = |id: &BrokerId| image.broker(*id).is_some_and(|broker| !broker.is_active());
        let awaits_others = !rules.unclean && partition.replicas.iter().any(is_away);
        Some(Recovery { awaits_others, ..Recovery::of(image, key)? })
    };
    image.partitions_without_leader().filter_map(recovery).collect()
}

/// Elects by comparisons that are over, of different partitions. The reply has those partitions that another one leads than did last.
pub(crate) fn recover(
    image: &ClusterImage,
    recoveries: &[Recovery],
    settings: &Settings,
) -> Decision<Vec<(PartitionKey, BrokerId)>> {
    let mut rules = TopicRules::new(image, settings);
    let (mut records, mut others) = (Vec::new(), Vec::new());
    for recovery in recoveries {
        let key = recovery.key;
        let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(key)) else { continue };
        let Some(record) = elect(image, key, partition, rules.of(topic), recovery.verdict(image)) else {
            continue;
        };
        let leader = BrokerId(record.leader);
        others.extend((recovery.last != Some(leader)).then_some((key, leader)));
        records.push(record.into());
    }
    Decision::prefixes(records, others)
}

/// The change that gives a leader to a partition without one.
fn elect(
    image: &ClusterImage,
    key: PartitionKey,
    partition: &Partition,
    rules: Rules,
    compared: Compared,
) -> Option<PartitionChangeRecord> {
    let election = if rules.unclean { Election::Unclean } else { Election::Online };
    let target = Target { compared, ..Target::of(partition, election) };
    let available = may_lead(image, &target.assignment);
    let change = partition_change::change(key, partition, target, rules, &available);
    change.filter(|record| partition.leader.is_none() && record.leader >= 0)
}

#[cfg(test)]
#[path = "unclean_recovery_test.rs"]
mod tests;
