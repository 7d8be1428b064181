//! The leader role: the replica assigns offsets to proposals, serves fetches, and tracks each replica's
//! durable end.

use crate::config::Config;
use crate::effect::Token;
use crate::message::Fetch;
use crate::request_tracker::RequestTracker;
use crate::voters::{ReplicaKey, Voters};
use model::{BrokerId, DirectoryId, DurableEnd, Instant, LeaderEpoch, Offset};
use records::control::{LeaderChangeMessage, LeaderChangeVoter};
use std::collections::BTreeMap;

/// Maximum number of tracked observers. A new one evicts the one that fetched least recently.
const OBSERVERS_MAX: usize = 1024;

#[derive(Clone, Debug)]
pub(crate) struct Leader {
    epoch: LeaderEpoch,
    /// Offset of the epoch's first record, the leader change.
    start: Offset,
    /// The voters that elected this leader.
    granting: Vec<BrokerId>,
    /// The progress of the other voters that have fetched in this epoch.
    voters: BTreeMap<BrokerId, Progress>,
    /// The progress of the observers. Size limit: `OBSERVERS_MAX`.
    observers: BTreeMap<ReplicaKey, Progress>,
    /// When the leader resigns unless a majority has fetched. `None` if it is the only voter.
    pub(crate) check_quorum: Option<Instant>,
    /// The BeginQuorumEpoch requests, which are repeated until each voter fetches.
    pub(crate) begin_epoch_requests: RequestTracker,
    /// Delayed fetches that wait for new data, at most one per replica.
    pub(crate) delayed_fetches: BTreeMap<ReplicaKey, DelayedFetch>,
}

/// The replication progress of a voter or observer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The durable end of the replica's log.
    pub end: DurableEnd,
    /// The time of the last fetch.
    pub fetched: Instant,
    /// The time of the fetch before the last, if any. The replica certainly followed this leader then,
    /// because it fetched again. The last fetch proves less: it may have been delayed, and its sender may
    /// follow another leader by now.
    followed: Option<Instant>,
    /// The last time at which the replica was caught up with the leader's log end, if ever.
    pub caught_up: Option<Instant>,
    /// The leader's log end at the last fetch.
    leader_end: Offset,
    /// The directory that the replica fetched with.
    pub(crate) directory: Option<DirectoryId>,
}

/// A fetch that waits for new data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DelayedFetch {
    pub(crate) token: Token,
    pub(crate) fetch: Fetch,
    pub(crate) deadline: Instant,
}

impl Leader {
    /// The leader of `epoch`, which starts at `start`, elected by `granting`.
    pub(crate) fn new(
        epoch: LeaderEpoch,
        start: Offset,
        granting: Vec<BrokerId>,
        config: &Config,
        now: Instant,
    ) -> Leader {
        let alone = config.voters.is_only(config.me);
        Leader {
            epoch,
            start,
            granting,
            voters: BTreeMap::new(),
            observers: BTreeMap::new(),
            check_quorum: (!alone).then(|| now + config.timeouts.check_quorum()),
            begin_epoch_requests: RequestTracker::new(config.peers().map(|peer| peer.id)),
            delayed_fetches: BTreeMap::new(),
        }
    }

    pub(crate) fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    pub(crate) fn start(&self) -> Offset {
        self.start
    }

    /// Moves each replica's progress to the voters or the observers, and restarts the check for a majority.
    pub(crate) fn voters_changed(&mut self, config: &Config, now: Instant) {
        let key = |(id, progress): (BrokerId, Progress)| {
            (ReplicaKey { id, directory: progress.directory }, progress)
        };
        self.observers.extend(std::mem::take(&mut self.voters).into_iter().map(key));
        for voter in config.peers() {
            self.voters.extend(self.observers.remove(&voter).map(|progress| (voter.id, progress)));
        }
        let alone = config.voters.is_only(config.me);
        self.check_quorum = (!alone).then(|| now + config.timeouts.check_quorum());
        self.begin_epoch_requests = RequestTracker::new(config.peers().map(|peer| peer.id));
    }

    /// Records a fetch from offset `end`, which acknowledges all records below it as durable.
    pub(crate) fn record_fetch(
        &mut self,
        replica: ReplicaKey,
        end: Offset,
        leader_end: Offset,
        config: &Config,
        now: Instant,
    ) {
        let voter = config.voters.contains(replica) && replica.id != config.me.id;
        let before = match voter {
            true => self.voters.get(&replica.id),
            false => self.observers.get(&replica),
        };
        let caught_up = match before {
            _ if end >= leader_end => Some(now),
            Some(before) if end >= before.leader_end => Some(before.fetched).max(before.caught_up),
            Some(before) => before.caught_up,
            None => None,
        };
        let followed = before.map(|before| before.fetched);
        // Accept an end that is lower than before, because the replica's disk may have been replaced.
        let progress = Progress {
            end: DurableEnd(end),
            fetched: now,
            followed,
            caught_up,
            leader_end,
            directory: replica.directory,
        };
        if voter {
            self.voters.insert(replica.id, progress);
            return;
        }
        if self.observers.len() >= OBSERVERS_MAX && !self.observers.contains_key(&replica) {
            let oldest = self.observers.iter().min_by_key(|(_, progress)| progress.fetched);
            let oldest = *oldest.expect("the map is not empty").0;
            // A delayed fetch of the evicted observer still gets its response.
            self.observers.remove(&oldest);
        }
        self.observers.insert(replica, progress);
    }

    /// The latest time since which a majority, including this leader, has fetched.
    pub(crate) fn majority_fetched_at(&self, config: &Config) -> Option<Instant> {
        self.majority_at(config, |progress| Some(progress.fetched))
    }

    /// The latest time at which a majority, including this leader, certainly followed it.
    pub(crate) fn majority_followed_at(&self, config: &Config) -> Option<Instant> {
        self.majority_at(config, |progress| progress.followed)
    }

    /// The latest value of `at` that a majority has reached, including this leader.
    fn majority_at(&self, config: &Config, at: impl Fn(&Progress) -> Option<Instant>) -> Option<Instant> {
        let mut reached: Vec<Instant> = self.voters.values().filter_map(at).collect();
        reached.sort_unstable_by(|a, b| b.cmp(a));
        // The leader itself counts towards the majority, unless it is being removed.
        let others = config.voters.majority() - usize::from(config.is_voter());
        reached.get(others.checked_sub(1)?).copied()
    }

    /// Whether a voter has fetched since `since`.
    pub(crate) fn has_fetched_since(&self, voter: BrokerId, since: Instant) -> bool {
        self.voters.get(&voter).is_some_and(|voter| voter.fetched >= since)
    }

    /// The end of the committed records: the offset that is durable on a majority of voters, once that
    /// includes the epoch's first record. `own` is the leader's durable end. Until then, records of earlier
    /// epochs are not committed even on a majority, because another leader could still overwrite them (Raft,
    /// section 5.4.2).
    pub(crate) fn committed_end(&self, own: DurableEnd, voters: &Voters, me: BrokerId) -> Option<Offset> {
        let end = |voter: ReplicaKey| match voter.id == me {
            true => own,
            false => self.voters.get(&voter.id).map_or(DurableEnd::default(), |progress| progress.end),
        };
        let mut ends: Vec<DurableEnd> = voters.iter().map(end).collect();
        ends.sort_unstable_by(|a, b| b.cmp(a));
        let majority_end = ends[voters.majority() - 1].0;
        (majority_end > self.start).then_some(majority_end)
    }

    /// The other voters, ordered from the longest log to the shortest.
    pub(crate) fn successors(&self, config: &Config) -> Vec<BrokerId> {
        let mut peers: Vec<BrokerId> = config.peers().map(|peer| peer.id).collect();
        let end = |peer: &BrokerId| self.voters.get(peer).map(|progress| progress.end);
        peers.sort_by_key(|peer| std::cmp::Reverse(end(peer)));
        peers
    }

    /// The progress of the other voters.
    pub(crate) fn voters(&self) -> &BTreeMap<BrokerId, Progress> {
        &self.voters
    }

    /// The progress of the observers.
    pub(crate) fn observers(&self) -> &BTreeMap<ReplicaKey, Progress> {
        &self.observers
    }

    /// The epoch's first record.
    pub(crate) fn leader_change(&self, config: &Config) -> LeaderChangeMessage {
        // Version 0, which has no directory IDs, is the only one that Kafka writes and reads.
        let voter = |id: BrokerId| LeaderChangeVoter { voter_id: id.0, ..LeaderChangeVoter::default() };
        LeaderChangeMessage {
            version: 0,
            leader_id: config.me.id.0,
            voters: config.voters.iter().map(|key| voter(key.id)).collect(),
            granting_voters: self.granting.iter().copied().map(voter).collect(),
        }
    }
}

#[cfg(test)]
#[path = "leader_test.rs"]
mod tests;
