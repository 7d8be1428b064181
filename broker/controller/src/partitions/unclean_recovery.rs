//! Unclean recovery (KIP-966): elects a leader by comparing logs when no replica is known to have all
//! committed records.
//!
//! ```text
//!   no leader, and an unclean election is possible ─► query the log end of every available replica
//!     the last leader is available ─► elect the best log that contains its log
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
//! A replica whose directory is offline is *incomplete* (`brokers::directories`). It takes part with the
//! valid prefix of its log. If it is the last leader, that prefix does not show what was committed. But
//! `min.insync.replicas` replicas had each committed record. So if fewer than that are incomplete or absent,
//! one of the others has all committed records, and the best log is safe if it contains all that may be that
//! one. In any other case, only an unclean election chooses a leader.
//!
//! A directory may be offline only for a time. Its replica then does not respond, or is not queried because
//! its broker reports the directory, and it cannot win. If it is in the ISR or the ELR, it may return with
//! all committed records, so the partition waits for it as for a fenced broker. After a disk is replaced, the
//! replica responds from a new log, which ends that wait.
//!
//! An *outdated* last leader was discarded or rolled back, and may have records that were truncated since.
//! Its log takes part as any other. Once all replicas have responded, a log that contains them all is safe.
//!
//! Where the topic allows unclean elections, an incomplete replica still waits for one that may be complete.
//!
//! A replica that is still copying (`image::adding`) wins only if an operator has requested the election, or
//! if all its sources have reported worse logs.
//!
//! In an unclean election, neither kind of replica wins while a running one has not responded. To give that
//! one up, an operator stops its broker.
//!
//! No replica appends during the comparison, because each responds in the leaderless epoch. The server sends
//! the queries and sets their timeout.

use super::assign_directories::AssignDirectories;
use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, ElectionRules, LogComparison, Target};
use super::reassignment::Assignment;
use crate::brokers::directories;
use crate::brokers::sessions::Sessions;
use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::topic::Partition;
use crate::settings::Settings;
use model::{
    BrokerEpoch, BrokerId, DirectoryId, EpochEnd, Instant, LeaderEpoch, Offset, PartitionEpoch, PartitionKey,
};
use records::metadata::PartitionChangeRecord;
use std::collections::{BTreeMap, BTreeSet};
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
    /// See [`Recovery::awaits_until`].
    awaits_until: Option<Instant>,
    /// The number of replicas that had each acknowledged record. `None` if the election may lose records.
    copies_min: Option<usize>,
    /// The number of replicas, available or not.
    replicas: usize,
    partition_epoch: PartitionEpoch,
    /// The last leader, if it is available. Invariant: it is in `candidates`.
    last_leader: Option<BrokerId>,
    /// The available replicas, in assignment order.
    candidates: Vec<Candidate>,
    /// The replicas that must respond before a copying replica can win. Empty for a requested election.
    sources: Vec<BrokerId>,
    /// The members of the ISR and the ELR in offline directories. Empty for a requested election.
    offline_members: Vec<BrokerId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Candidate {
    broker: Arc<Broker>,
    /// The epoch of the replica's last record and its log end offset, once reported.
    tip: Option<EpochEnd>,
    /// The same values for the replica's records up to other replicas' last epochs.
    ends: BTreeMap<LeaderEpoch, EpochEnd>,
    /// Whether the replica may lack records that it had confirmed.
    is_incomplete: bool,
    /// Whether it was reported as corrupt.
    is_marked_lost: bool,
    /// Whether it was reported as discarded or rolled back.
    is_outdated: bool,
    /// Whether a reassignment is adding it, so that earlier records were committed without it.
    is_adding: bool,
    is_copying: bool,
    /// Whether it has responded for a corrupt log that it could not open.
    is_closed: bool,
    /// Whether its broker reports its directory as offline.
    is_offline: bool,
}

impl Recovery {
    /// Starts a comparison of a partition's available replicas. Returns `None` if it has a leader.
    pub(crate) fn of(image: &ClusterImage, key: PartitionKey) -> Option<Recovery> {
        let topic = image.topic(key.topic)?;
        let partition = topic.partition(key.index).filter(|partition| partition.leader.is_none())?;
        let active = |id: &BrokerId| image.broker(*id).filter(|broker| broker.is_active());
        let candidate = |broker: &Arc<Broker>| Candidate {
            broker: broker.clone(),
            tip: None,
            ends: BTreeMap::new(),
            is_incomplete: !broker.has_online(partition.directory(broker.id)),
            is_marked_lost: partition.directory(broker.id) == Some(DirectoryId::LOST),
            is_outdated: partition.directory(broker.id) == Some(directories::OUTDATED),
            is_adding: partition.adding.contains(&broker.id),
            is_copying: partition.is_copying(broker.id),
            is_closed: false,
            is_offline: false,
        };
        // Without the ELR feature, the last leader stays in the ISR.
        let last_leader = partition.isr.first().or(partition.last_known_elr.first());
        Some(Recovery {
            key,
            topic: topic.name.clone(),
            epoch: partition.leader_epoch,
            awaits_others: false,
            awaits_until: None,
            copies_min: None,
            replicas: partition.replicas.len(),
            partition_epoch: partition.partition_epoch,
            last_leader: last_leader.and_then(active).map(|broker| broker.id),
            candidates: partition.replicas.iter().filter_map(active).map(candidate).collect(),
            sources: Vec::new(),
            offline_members: Vec::new(),
        })
    }

    /// Excludes from the queries the replicas whose directories their brokers report as offline.
    pub(crate) fn without_offline(mut self, image: &ClusterImage, sessions: &Sessions) -> Recovery {
        let partition = image.partition(self.key).expect("the recovery was started from this image");
        for it in &mut self.candidates {
            it.is_offline = it.is_incomplete && sessions.is_reported_offline(it.broker.id, partition);
        }
        self
    }

    /// The time from which to stop waiting for unavailable replicas, if the last leader was killed and no
    /// other replica is starting. Kafka would elect the last leader then, so the comparison costs no time.
    pub fn awaits_until(&self) -> Option<Instant> {
        self.awaits_until
    }

    /// The replicas to query next, each with the epoch whose end offset is needed. Empty when all are known.
    /// The responses may cause one more round of queries.
    pub fn pending_queries(&self) -> impl Iterator<Item = (&Arc<Broker>, LeaderEpoch)> {
        self.candidates
            .iter()
            .flat_map(|it| self.next_queries(it).into_iter().map(|epoch| (&it.broker, epoch)))
    }

    fn next_queries(&self, candidate: &Candidate) -> BTreeSet<LeaderEpoch> {
        if candidate.is_offline {
            return BTreeSet::new();
        }
        if candidate.tip.is_none() {
            return [self.epoch].into();
        }
        let compares_all = self.last().is_some_and(|last| last.is_incomplete);
        let others = self.candidates.iter().filter(|it| compares_all || self.is_last_leader(it));
        others
            .filter(|other| candidate.contains(other).is_none())
            .filter_map(|it| Some(it.tip?.epoch))
            .collect()
    }

    /// Records a replica's response for `up_to`: its last epoch up to that one, and that epoch's end offset.
    /// A replica without such records reports [`LeaderEpoch::UNKNOWN`] and its log start offset.
    pub fn record_epoch_end(&mut self, replica: BrokerId, up_to: LeaderEpoch, end: EpochEnd) {
        let Some(candidate) = self.candidates.iter_mut().find(|it| it.broker.id == replica) else { return };
        if up_to == self.epoch {
            candidate.tip = Some(end);
        } else {
            candidate.ends.insert(up_to, end);
        }
    }

    /// As [`Recovery::record_epoch_end`], for the valid prefix of a log that could not be opened. It counts
    /// only once the replica is marked as lost, because the broker takes the election of a marked replica as
    /// the permission to truncate the log.
    pub fn record_prefix_end(&mut self, replica: BrokerId, up_to: LeaderEpoch, end: EpochEnd) {
        if let Some(it) = self.candidates.iter_mut().find(|it| it.broker.id == replica && it.is_marked_lost) {
            it.is_closed = true;
            self.record_epoch_end(replica, up_to, end);
        }
    }

    /// Whether the responses so far allow an election. An incomplete last leader can prevent one.
    pub fn can_elect(&self) -> bool {
        if self.awaits_source()
            || self.lacks_intact_log()
            || self.awaits_directory()
            || self.awaited_replica().is_some()
        {
            return false;
        }
        let (Some(copies), Some(last), Some(best)) = (self.copies_min, self.last(), self.best()) else {
            return true;
        };
        // A marked last leader has had no permission to truncate its log. If the log is open again and is not
        // on a new disk, an operator has restored or salvaged it.
        let is_reopened =
            last.is_marked_lost && !last.is_closed && last.tip.is_some_and(|tip| tip.end > Offset::ZERO);
        let has_all = self.candidates.iter().filter(|it| it.tip.is_some()).count() == self.replicas;
        // As for a new disk, an operator decides whether a lagging replica replaces a discarded log.
        let is_empty = |it: &Candidate| it.tip.is_some_and(|tip| tip.end == Offset::ZERO);
        let is_superseded = last.is_outdated
            && is_empty(last) == is_empty(best)
            && self.candidates.iter().all(|it| best.contains(it) == Some(true));
        let is_restored = has_all && (is_reopened || is_superseded);
        let intact =
            || self.candidates.iter().filter(|it| it.tip.is_some() && !it.is_incomplete && !it.is_adding);
        // A log that lacks a part of the last leader's prefix has no committed record beyond that prefix.
        let is_covered = |it: &Candidate| {
            (!last.is_outdated && it.contains(last) == Some(false)) || best.contains(it) == Some(true)
        };
        let has_complete = intact().count() > self.replicas - copies.min(self.replicas);
        !last.is_incomplete || is_restored || (has_complete && intact().all(is_covered))
    }

    /// A running replica that has not responded, if the election may lose records and the best log so far is
    /// known to lack some. A lost packet, or a log that is still being opened, must not cost the better copy.
    pub(crate) fn awaited_replica(&self) -> Option<BrokerId> {
        self.best().filter(|best| self.copies_min.is_none() && (best.is_incomplete || best.is_copying))?;
        // Any other incomplete replica is on a new disk, or in a directory that may stay offline.
        let has_log = |it: &Candidate| !it.is_incomplete || it.is_marked_lost || it.is_outdated;
        self.candidates.iter().find(|it| it.tip.is_none() && has_log(it)).map(|it| it.broker.id)
    }

    /// Whether only incomplete replicas have responded, although another may be complete.
    fn lacks_intact_log(&self) -> bool {
        let is_source = |it: &Candidate| it.tip.is_some() && self.sources.contains(&it.broker.id);
        self.best().is_some_and(|best| best.is_incomplete)
            && !self.sources.is_empty()
            && !self.candidates.iter().any(is_source)
    }

    /// Whether the election needs a replica that may be in an offline directory and has not responded.
    fn awaits_directory(&self) -> bool {
        self.best().is_some_and(|best| best.is_incomplete && best.tip.is_none())
            || (self.copies_min.is_some() && !self.offline_members.iter().all(|id| self.has_responded(*id)))
    }

    fn has_responded(&self, id: BrokerId) -> bool {
        self.candidates.iter().any(|it| it.broker.id == id && it.tip.is_some())
    }

    fn may_win(&self, candidate: &Candidate) -> bool {
        let mut sources = self.sources.iter().chain(&self.offline_members);
        !candidate.is_copying || sources.all(|id| self.has_responded(*id))
    }

    /// Whether a copying replica that cannot win yet has records that the best replica has lost. The election
    /// would truncate them. An unclean election accepts that for a replica that only lags.
    fn awaits_source(&self) -> bool {
        let Some(best) = self.best().filter(|it| it.tip.is_some()) else { return false };
        let has_more = |it: &Candidate| it.tip > best.tip && it.contains(best) != Some(false);
        (self.copies_min.is_some() || best.is_incomplete)
            && self.candidates.iter().any(|it| !self.may_win(it) && has_more(it))
    }

    fn is_last_leader(&self, candidate: &Candidate) -> bool {
        Some(candidate.broker.id) == self.last_leader
    }

    fn last(&self) -> Option<&Candidate> {
        self.candidates.iter().find(|it| self.is_last_leader(it))
    }

    /// The best leader according to the responses so far.
    fn best(&self) -> Option<&Candidate> {
        let candidates = || self.candidates.iter().filter(|it| self.may_win(it));
        let (last, first) = (self.last(), candidates().min_by_key(|it| (it.is_incomplete, it.is_copying)));
        // The replica that would lead without a comparison is not skipped just because it has not responded.
        if let Some(default) = last.or(first).filter(|it| it.tip.is_none() && !it.is_incomplete) {
            return Some(default);
        }
        let floor = last.filter(|last| last.tip.is_some() && !last.is_outdated);
        let is_eligible =
            |it: &&Candidate| it.tip.is_some() && floor.is_none_or(|floor| it.contains(floor) == Some(true));
        // `max_by_key` returns the last maximum, so the reversal favours assignment order in a tie.
        let eligible = candidates().rev().filter(is_eligible);
        eligible
            .max_by_key(|it| (it.tip, !it.is_incomplete, self.is_last_leader(it), !it.is_copying))
            .or(first)
    }

    /// The result for the election. It is pending if the partition or the set of available replicas has
    /// changed since the queries.
    pub(crate) fn comparison(&self, image: &ClusterImage) -> LogComparison {
        let is_same = |now: &Recovery| {
            now.partition_epoch == self.partition_epoch && now.incarnations().eq(self.incarnations())
        };
        match Recovery::of(image, self.key).filter(is_same) {
            Some(_) if self.can_elect() => LogComparison::Best(self.best().map(|it| it.broker.id)),
            _ => LogComparison::Pending,
        }
    }

    /// The candidates, each with its broker epoch and whether its directory is offline.
    fn incarnations(&self) -> impl Iterator<Item = (BrokerId, BrokerEpoch, bool)> {
        self.candidates.iter().map(|it| (it.broker.id, it.broker.epoch, it.is_incomplete))
    }
}

impl Candidate {
    /// Whether the log of `other` is a prefix of this replica's log, or `None` if a response is missing. Two
    /// logs with records of one epoch are identical up to the lower end offset of that epoch.
    fn contains(&self, other: &Candidate) -> Option<bool> {
        let (tip, floor) = (self.tip?, other.tip?);
        if floor.epoch == LeaderEpoch::UNKNOWN {
            // The other log is empty. If its records were deleted, they cannot be compared, and a log that is
            // known to be complete has priority.
            let is_empty = floor.end == Offset::ZERO || tip == floor;
            return Some(is_empty || (other.is_incomplete && tip.end >= floor.end));
        }
        let shared = if tip.epoch <= floor.epoch { tip } else { *self.ends.get(&floor.epoch)? };
        // A log that starts after `floor` has deleted that prefix, and only committed records are deleted.
        Some([floor.epoch, LeaderEpoch::UNKNOWN].contains(&shared.epoch) && shared.end >= floor.end)
    }
}

/// The partitions that need only a log comparison, whose result may be that none of the logs is safe.
pub(crate) fn due(image: &ClusterImage, sessions: &Sessions, settings: &Settings) -> Vec<Recovery> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let due = image.partitions_without_leader().filter_map(|key| due_for(image, key, &mut rules));
    due.map(|recovery| recovery.without_offline(image, sessions))
        .map(|recovery| Recovery { awaits_until: awaits_until(image, sessions, &recovery), ..recovery })
        .collect()
}

fn awaits_until(image: &ClusterImage, sessions: &Sessions, recovery: &Recovery) -> Option<Instant> {
    let last = recovery.last().filter(|last| !last.is_incomplete)?;
    let is_starting = image.partition(recovery.key)?.replicas.iter().any(|id| sessions.is_starting(*id));
    sessions.previous_killed_until(last.broker.id).filter(|_| !is_starting)
}

fn due_for(image: &ClusterImage, key: PartitionKey, rules: &mut ElectionRulesCache<'_>) -> Option<Recovery> {
    let (rules, partition) = (rules.for_topic(image.topic(key.topic)?), image.partition(key)?);
    let is_incomplete =
        |id: &BrokerId| image.broker(*id).is_some_and(|it| !it.has_online(partition.directory(*id)));
    let members = || partition.isr.iter().chain(&partition.elr);
    let is_unmarked = |id: &BrokerId| partition.directory(*id).is_some_and(AssignDirectories::is_assignable);
    let offline_members = members().copied().filter(|id| is_incomplete(id) && is_unmarked(id)).collect();
    let sources = image.copy_sources(partition);
    let recovery = Recovery { sources, offline_members, ..Recovery::of(image, key)? };
    recovery.best()?;
    let awaits_member = !members().all(is_incomplete);
    // A failover between the records of one decision can leave an eligible replica without the leadership.
    let is_free = rules.unclean || has_eligible_leader(image, partition);
    let is_unavailable = |id: &BrokerId| image.broker(*id).is_some_and(|broker| !broker.is_active());
    let awaits_others = !rules.unclean && partition.replicas.iter().any(is_unavailable);
    let copies = rules.min_isr.min(partition.replicas.len() - partition.adding.len());
    let is_due = is_free || (recovery.last_leader.is_some() && !awaits_member);
    is_due.then(|| Recovery { awaits_others, copies_min: (!is_free).then_some(copies), ..recovery })
}

fn has_eligible_leader(image: &ClusterImage, partition: &Partition) -> bool {
    let members = if partition.isr.is_empty() { &partition.elr } else { &partition.isr };
    members.iter().copied().any(may_lead(image, &Assignment::of(partition)))
}

/// The target of an election after a log comparison. An incomplete replica that wins gets its broker's
/// directory.
pub(crate) fn target(
    image: &ClusterImage,
    partition: &Partition,
    election: Election,
    compared: LogComparison,
) -> Target {
    let mut target = Target { compared, ..Target::of_partition(partition, election) };
    if let LogComparison::Best(Some(best)) = compared
        && !has_eligible_leader(image, partition)
        && let Some(directories) = directories::current_directories(partition, |id| {
            image.broker(id).filter(|_| id == best).map(AsRef::as_ref)
        })
    {
        target.assignment.directories = directories;
    }
    if let LogComparison::Best(Some(_)) = compared {
        // Without the ELR feature, an incomplete last leader is still in the ISR. It must not complete a
        // reassignment that removes the winner.
        let assignment = &target.assignment;
        target.isr.retain(|id| image.broker(*id).is_none_or(|it| it.has_online(assignment.directory(*id))));
    }
    target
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
        // The topic's configs may have changed since the queries.
        let Some(due) = due_for(image, key, &mut rules) else { continue };
        let Recovery { copies_min, sources, offline_members, .. } = due;
        let compared =
            Recovery { copies_min, sources, offline_members, ..recovery.clone() }.comparison(image);
        let Some(record) = elect(image, key, partition, rules.for_topic(topic), compared) else { continue };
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
    let target = target(image, partition, election, compared);
    let available = may_lead(image, &target.assignment);
    let change = partition_change::change(key, partition, target, rules, &available);
    change.filter(|record| partition.leader.is_none() && record.leader >= 0)
}

#[cfg(test)]
#[path = "unclean_recovery_test.rs"]
mod tests;
