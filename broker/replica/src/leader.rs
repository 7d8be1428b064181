//! Leader state of a partition: the high watermark, the ISR, and the offset up to which produce requests can
//! be acknowledged.
//!
//! ```text
//! input                updates                  may advance the high watermark   may propose an ISR
//! local_appended       log end                  in page-cache mode
//! local_synced         durable end              in durable mode
//! follower_fetched     that follower            yes                              expansion
//! brokers_changed      ISR eligibility          yes: fewer to wait for
//! tick                 lagging followers        yes: fewer to wait for           shrink
//! proposal_completed   ISR members              yes                              retry
//! isr_changed          ISR members              yes
//! durability_changed   which local end counts   on a change to page-cache mode
//! ```
//!
//! Each member of the maximal ISR (`membership.rs`) contributes one offset. The leader contributes its
//! durable end or its log end, depending on the durability mode. A follower contributes its fetch offset,
//! or its durable end if it fetches during its fsync.
//!
//! The high watermark is the minimum, and never
//! decreases. It does not advance while the ISR is smaller than `min.insync.replicas`, so replicas that leave
//! the ISR then have all committed records and may be elected later (KIP-966).

use crate::Isr;
use crate::membership::{Membership, Proposal, ProposalResult};
use crate::remote::{Fetched, FollowerProgress};
use model::config::Durability;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, DurableEnd, Instant, LeaderEpoch, LogEnd, Offset, PartitionEpoch};
use std::collections::{BTreeMap, BTreeSet};

/// A produce request's `acks` setting. `acks=0` waits for nothing and is not represented.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Acks {
    /// `acks=1`: the leader has the record.
    Leader,
    /// `acks=all`: every in-sync replica has it, and enough are in sync.
    All,
}

/// Start offset, durable end and log end of a replica's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ends {
    /// Log start offset.
    pub start: Offset,
    /// One past the last record known to be durable. After a restart it excludes records that recovery has
    /// read but not fsynced.
    pub durable: DurableEnd,
    /// One past the last record.
    pub log: LogEnd,
}

/// An advance of the high watermark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct Advance {
    /// The previous high watermark.
    pub from: Offset,
    /// The new high watermark: one past the last committed record.
    pub to: Offset,
}

/// Effects of one input to a [`Leader`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Step {
    /// The high watermark advance, if any.
    pub advance: Option<Advance>,
    /// An ISR change to send to the controller. It supersedes any earlier proposal. Pass the result to
    /// [`Leader::proposal_completed`].
    pub propose: Option<Proposal>,
}

impl Step {
    /// Merges this step with the step of a later input.
    pub fn then(self, later: Step) -> Step {
        let advance = match (self.advance, later.advance) {
            (Some(first), Some(second)) => Some(Advance { from: first.from, to: second.to }),
            (first, second) => first.or(second),
        };
        Step { advance, propose: later.propose.or(self.propose) }
    }
}

/// The partition state with which a leader epoch begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// The new leader epoch.
    pub epoch: LeaderEpoch,
    /// The ISR.
    pub isr: Isr,
    /// The partition epoch of that ISR.
    pub partition_epoch: PartitionEpoch,
}

/// Topic and broker configuration that a leader needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderConfig {
    /// The topic's durability mode.
    pub durability: Durability,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
}

/// Reason why the leader rejects a follower's fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerFetchError {
    /// The broker is not, or not yet, a replica of this partition.
    NotAReplica,
    /// A later incarnation of its broker has fetched (KIP-903).
    Replaced,
}

/// Reason why the leader rejects a produce request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdmitError {
    /// The request has `acks=all`, and the ISR is smaller than `min.insync.replicas`.
    NotEnoughReplicas {
        /// Current ISR size.
        have: usize,
        /// Required ISR size.
        need: usize,
    },
}

/// Leader state of one partition.
#[derive(Clone, Debug)]
pub struct Leader {
    me: BrokerId,
    epoch: LeaderEpoch,
    config: LeaderConfig,
    membership: Membership,
    /// Invariant: `durable <= log`, and neither goes back.
    ends: Ends,
    /// Start of this broker's uninterrupted leadership, which may span several epochs.
    since: Instant,
    /// Log end offset at the start of the epoch. A follower below it may lack records that earlier epochs
    /// committed.
    epoch_start: Offset,
    /// Follower states. Invariant: one entry for each other replica.
    followers: BTreeMap<BrokerId, FollowerProgress>,
    /// Written by `advance_high_watermark` only. Invariant: `start <= high_watermark <= log`.
    high_watermark: Offset,
}

impl Leader {
    /// Becomes the leader. The high watermark starts at `high_watermark` and advances at once as far as
    /// `ends` allow. For a sole replica that is its durable end or log end, depending on the durability mode.
    pub fn new(
        me: BrokerId,
        leadership: Leadership,
        config: LeaderConfig,
        ends: Ends,
        high_watermark: Offset,
        now: Instant,
    ) -> Leader {
        let Leadership { epoch, isr, partition_epoch } = leadership;
        assert!(isr.contains(me), "leader {me} is not in sync");
        let mut leader = Leader {
            me,
            epoch,
            config,
            membership: Membership::new(isr, partition_epoch),
            ends,
            since: now,
            epoch_start: ends.log.0,
            followers: BTreeMap::new(),
            high_watermark: high_watermark.clamp(ends.start, ends.log.0),
        };
        leader.reconcile_followers(now);
        let _initial = leader.advance_high_watermark(now);
        leader.assert_invariants();
        leader
    }

    /// The epoch of this leadership.
    pub fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    /// The topic's durability mode.
    pub fn durability(&self) -> Durability {
        self.config.durability
    }

    /// The committed ISR, without any pending change.
    pub fn isr(&self) -> &Isr {
        self.membership.isr()
    }

    /// The in-sync followers that can serve a fetch from `from`, with their log end offsets. Excludes
    /// followers that have not fetched since `heard_since`, because they may not be receiving new records.
    pub fn followers_with_offset(
        &self,
        from: Offset,
        heard_since: Instant,
    ) -> impl Iterator<Item = (BrokerId, Offset)> {
        let in_sync = self.followers.iter().filter(|(id, _)| self.isr().contains(**id));
        let heard =
            in_sync.filter(move |(_, remote)| remote.last_contact().is_some_and(|at| at >= heard_since));
        let ends = heard.filter_map(|(id, remote)| Some((*id, remote.start()?, remote.end()?)));
        ends.filter(move |(_, start, end)| (*start..=*end).contains(&from)).map(|(id, _, end)| (id, end))
    }

    /// The partition epoch of the committed ISR.
    pub fn partition_epoch(&self) -> PartitionEpoch {
        self.membership.partition_epoch()
    }

    /// The pending ISR change, if any.
    pub fn proposal(&self) -> Option<&Proposal> {
        self.membership.proposal()
    }

    /// The offsets of the leader's log, as last reported by the caller.
    pub fn ends(&self) -> Ends {
        self.ends
    }

    /// Start of this broker's uninterrupted leadership.
    pub fn since(&self) -> Instant {
        self.since
    }

    /// Log end offset at the start of the epoch.
    pub fn epoch_start(&self) -> Offset {
        self.epoch_start
    }

    /// One past the last committed record. Consumers may read below it.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Whether the high watermark is at least as high as any that an earlier leader can have exposed. Only
    /// then may it be returned to clients as the latest offset (KIP-207).
    pub fn knows_what_is_committed(&self) -> bool {
        self.high_watermark >= self.epoch_start
    }

    /// The lowest log start offset among the replicas on live brokers. `None` until each of those followers
    /// has fetched. A follower that sends a negative offset does not count: its log directory is offline.
    pub fn low_watermark(&self, is_alive: impl Fn(BrokerId) -> bool) -> Option<Offset> {
        let mut others = self
            .followers
            .iter()
            .filter(|(id, remote)| is_alive(**id) && remote.start().is_none_or(|it| it.0 >= 0));
        others.try_fold(self.ends.start, |lowest, (_, remote)| Some(lowest.min(remote.start()?)))
    }

    /// Whether the ISR has followers and none of them has fetched within `after`. Nothing can commit then,
    /// and this broker is probably cut off from a newly elected leader.
    pub fn is_isolated(&self, now: Instant, after: Duration) -> bool {
        let mut others = self.followers.iter().filter(|(id, _)| self.isr().contains(**id)).peekable();
        let silent =
            |remote: &FollowerProgress| remote.last_contact().is_none_or(|heard| now > heard + after);
        others.peek().is_some() && others.all(|(_, remote)| silent(remote))
    }

    /// A time since which every other ISR member has fetched in this epoch, so that none of them led before
    /// it. `None` while the ISR is too small, because a replica outside it may then be elected.
    pub fn followed_since(&self, now: Instant) -> Option<Instant> {
        if self.isr().is_short() {
            return None;
        }
        let mut members = self.followers.iter().filter(|(id, _)| self.membership.may_contain(**id));
        members.try_fold(now, |earliest, (_, remote)| Some(earliest.min(remote.last_fetch()?)))
    }

    /// The offset below which the leader and every member of the maximal ISR have the records. Unlike the
    /// high watermark, it also advances while the ISR is too small.
    pub fn replicated_end(&self) -> Offset {
        let members = self.followers.iter().filter(|(id, _)| self.membership.may_contain(**id));
        let ends = members.map(|(_, remote)| remote.end().unwrap_or(self.high_watermark));
        ends.fold(self.own_end(), Offset::min)
    }

    /// Checks whether the leader may accept a produce request with `acks`.
    pub fn admit(&self, acks: Acks) -> Result<(), AdmitError> {
        let isr = self.isr();
        if acks == Acks::All && isr.is_short() {
            return Err(AdmitError::NotEnoughReplicas { have: isr.len(), need: isr.required() });
        }
        Ok(())
    }

    /// Offset below which records may be acknowledged to a producer that uses `acks`.
    pub fn acknowledged_below(&self, acks: Acks) -> Offset {
        match acks {
            Acks::Leader => self.own_end(),
            Acks::All => self.high_watermark,
        }
    }

    /// Records an append to the leader's log.
    pub fn local_appended(&mut self, end: LogEnd, now: Instant) -> Step {
        assert!(end >= self.ends.log, "a leader's log shrank from {} to {end}", self.ends.log);
        self.ends.log = end;
        self.after_input(now)
    }

    /// Records a completed fsync of the leader's log.
    pub fn local_synced(&mut self, end: DurableEnd, now: Instant) -> Step {
        assert!(end >= self.ends.durable, "the durable end went back from {} to {end}", self.ends.durable);
        self.ends.durable = end;
        self.after_input(now)
    }

    /// Records an advance of the log start offset, by retention or DeleteRecords.
    pub fn start_moved(&mut self, start: Offset) {
        assert!(start >= self.ends.start, "a log's start went back from {} to {start}", self.ends.start);
        assert!(start <= self.high_watermark, "records up to {start} deleted before they were committed");
        self.ends.start = start;
        self.assert_invariants();
    }

    /// Records a follower's fetch. The caller has checked the leader epoch and that the logs do not diverge.
    ///
    /// The leader proposes to add the follower to the ISR once it has reached both the high watermark and the
    /// epoch's start offset. Its log start offset must also have reached the leader's, because records below
    /// that can no longer be checked for divergence.
    pub fn follower_fetched(
        &mut self,
        follower: BrokerId,
        fetched: &Fetched,
        now: Instant,
    ) -> Result<Step, FollowerFetchError> {
        assert!(
            fetched.from <= self.ends.log.0,
            "follower {follower} fetches from {}, beyond the log end {}",
            fetched.from,
            self.ends.log
        );
        assert!(
            fetched.durable <= fetched.from,
            "follower {follower} is durable beyond its log: {fetched:?}"
        );
        let remote = self.followers.get_mut(&follower).ok_or(FollowerFetchError::NotAReplica)?;
        if remote.is_stale_epoch(fetched.broker) {
            return Err(FollowerFetchError::Replaced);
        }
        remote.fetched(fetched, self.ends.log, now);
        let mut step = self.after_input(now);
        let has_all = fetched.durable >= self.high_watermark && fetched.durable >= self.epoch_start;
        let joins = has_all && fetched.start >= self.ends.start && fetched.eligible;
        if joins && self.proposal().is_none() && !self.isr().contains(follower) {
            let members = self.isr().members().chain([follower]).collect();
            step.propose = Some(self.propose(members));
            self.assert_invariants();
        }
        Ok(step)
    }

    /// Updates the followers' ISR eligibility after broker changes. `eligible` returns whether a broker
    /// incarnation may join an ISR.
    pub fn brokers_changed(
        &mut self,
        eligible: impl Fn(BrokerId, Option<BrokerEpoch>) -> bool,
        now: Instant,
    ) -> Step {
        for (id, remote) in &mut self.followers {
            remote.set_eligible(eligible(*id, remote.broker()));
        }
        self.after_input(now)
    }

    /// Proposes to remove ISR members that have lagged for longer than `replica.lag.time.max.ms`.
    pub fn tick(&mut self, now: Instant) -> Step {
        let mut step = self.after_input(now);
        if self.proposal().is_some() {
            return step;
        }
        let stays = |id: &BrokerId| *id == self.me || self.is_caught_up(*id, now);
        let members: BTreeSet<BrokerId> = self.isr().members().filter(stays).collect();
        if members.len() < self.isr().len() {
            step.propose = Some(self.propose(members));
        }
        step
    }

    /// The earliest time at which the leader stops waiting for a follower that is about to join the ISR. Call
    /// [`Leader::tick`] by then so that the high watermark can advance. `tick` must also run periodically to
    /// shrink the ISR.
    pub fn next_deadline(&self) -> Option<Instant> {
        let joins = |id: &BrokerId| !self.membership.may_contain(*id);
        let waited_for = self.followers.iter().filter(|(id, _)| joins(id));
        waited_for.filter_map(|(_, remote)| remote.join_deadline()).min()
    }

    /// Whether [`Leader::tick`] has no effect until the next input: no follower is about to join, and either
    /// all ISR members are at the log end or a proposal is pending.
    pub fn is_idle(&self) -> bool {
        let mut in_sync = self.followers.iter().filter(|(id, _)| self.isr().contains(**id));
        let has_all = |remote: &FollowerProgress| remote.end() == Some(self.ends.log.0);
        self.next_deadline().is_none()
            && (self.proposal().is_some() || in_sync.all(|(_, remote)| has_all(remote)))
    }

    /// Whether commits wait for this follower: it is in the maximal ISR or about to join.
    pub fn waits_for(&self, follower: BrokerId, now: Instant) -> bool {
        let joins = |remote: &FollowerProgress| remote.is_about_to_join(now);
        self.membership.may_contain(follower) || self.followers.get(&follower).is_some_and(joins)
    }

    /// Handles the controller's response to a proposal, or the failure to get one.
    pub fn proposal_completed(
        &mut self,
        partition_epoch: PartitionEpoch,
        result: &ProposalResult,
        now: Instant,
    ) -> Step {
        let retry = self.membership.handle_result(partition_epoch, result);
        Step { propose: retry, ..self.after_input(now) }
    }

    /// Applies the ISR from the metadata log, within the current leader epoch.
    pub fn isr_changed(&mut self, isr: Isr, partition_epoch: PartitionEpoch, now: Instant) -> Step {
        assert!(isr.contains(self.me), "leader {} is not in sync", self.me);
        self.membership.apply_metadata(isr, partition_epoch);
        self.reconcile_followers(now);
        self.after_input(now)
    }

    /// Applies a change of `min.insync.replicas`.
    pub fn min_changed(&mut self, min: usize, now: Instant) -> Step {
        let isr = self.isr().clone().with_min(min);
        self.membership.apply_metadata(isr, self.membership.partition_epoch());
        self.after_input(now)
    }

    /// Continues as the leader in a later epoch. Keeps the high watermark and resets the follower states.
    pub fn bump_epoch(&mut self, leadership: Leadership, now: Instant) -> Step {
        let Leadership { epoch, isr, partition_epoch } = leadership;
        assert!(epoch > self.epoch, "epoch {epoch} is not later than {}", self.epoch);
        assert!(isr.contains(self.me), "leader {} is not in sync", self.me);
        self.epoch = epoch;
        self.epoch_start = self.ends.log.0;
        self.membership = Membership::new(isr, partition_epoch);
        self.followers.clear();
        self.reconcile_followers(now);
        self.after_input(now)
    }

    /// Applies a change of the topic's durability mode. The high watermark does not decrease.
    pub fn durability_changed(&mut self, durability: Durability, now: Instant) -> Step {
        self.config.durability = durability;
        self.after_input(now)
    }

    /// Adds and removes follower states to match the replica assignment.
    fn reconcile_followers(&mut self, now: Instant) {
        let Leader { me, membership, followers, .. } = self;
        let isr = membership.isr();
        followers.retain(|id, _| isr.has_replica(*id));
        for id in isr.replicas().filter(|id| id != me) {
            followers.entry(id).or_insert_with(|| FollowerProgress::new(isr.contains(id), now));
        }
    }

    fn propose(&mut self, members: BTreeSet<BrokerId>) -> Proposal {
        let incarnation = |id| self.followers.get(&id).and_then(FollowerProgress::broker);
        self.membership.propose(Proposal {
            leader_epoch: self.epoch,
            partition_epoch: self.membership.partition_epoch(),
            isr: members.into_iter().map(|id| (id, incarnation(id))).collect(),
        })
    }

    fn is_caught_up(&self, follower: BrokerId, now: Instant) -> bool {
        let remote = &self.followers[&follower];
        remote.is_caught_up(self.ends.log, now, self.config.lag_max)
    }

    fn after_input(&mut self, now: Instant) -> Step {
        let advance = self.advance_high_watermark(now);
        self.assert_invariants();
        Step { advance, propose: None }
    }

    /// The only writer of the high watermark.
    fn advance_high_watermark(&mut self, now: Instant) -> Option<Advance> {
        let from = self.high_watermark;
        let to = self.committed_end(now)?;
        if to <= from {
            // A member that joined the ISR in this epoch may be below the high watermark.
            return None;
        }
        self.high_watermark = to;
        Some(Advance { from, to })
    }

    /// The offset that all in-sync replicas have reached. `None` if the ISR is too small or a member has not
    /// fetched yet. A follower that is about to join also counts; otherwise it could never reach the high
    /// watermark under constant load.
    fn committed_end(&self, now: Instant) -> Option<Offset> {
        if self.isr().is_short() {
            return None;
        }
        let mut lowest = self.own_end();
        for (id, remote) in &self.followers {
            if self.waits_for(*id, now) {
                lowest = lowest.min(remote.end()?);
            }
        }
        Some(lowest)
    }

    /// The leader's own contribution to the high watermark.
    fn own_end(&self) -> Offset {
        match self.config.durability {
            Durability::Durable => self.ends.durable.0,
            Durability::PageCache => self.ends.log.0,
        }
    }

    fn assert_invariants(&self) {
        assert!(self.ends.durable.0 <= self.ends.log.0, "durable beyond the log's end: {:?}", self.ends);
        assert!(self.ends.start <= self.high_watermark, "watermark below the log's start: {self:?}");
        assert!(self.high_watermark <= self.ends.log.0, "watermark beyond the log's end: {self:?}");
        let others = self.isr().replicas().filter(|id| *id != self.me);
        assert!(
            others.eq(self.followers.keys().copied()),
            "follower states do not match the replicas: {self:?}"
        );
    }
}

#[cfg(test)]
#[path = "leader_test.rs"]
mod tests;
