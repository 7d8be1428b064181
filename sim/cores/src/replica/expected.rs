//! The reference model of a leader. It gives the exact high watermark and ISR proposal after each input, so a
//! leader that waits or shrinks the ISR without a cause fails like one that commits too early.

use super::ALL;
use crate::check::Checked;
use model::config::Durability;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, Offset, PartitionEpoch};
use replica::*;

/// Time after its last fetch for which the high watermark waits for a follower outside the ISR.
const JOIN_WAIT: Duration = Duration::from_secs(1);

/// An input of a leader.
#[derive(Debug)]
pub(super) enum Input {
    Appended,
    Synced,
    Fetched(BrokerId, Fetched),
    Tick,
    Completed(PartitionEpoch, ProposalResult),
    /// The partition's metadata, in the same leader epoch or a later one.
    Partition(Leadership),
    /// The incarnation of each broker that is not fenced.
    Brokers([Option<BrokerEpoch>; 3]),
}

impl Input {
    pub(super) fn apply(&self, leader: &mut Leader, ends: Ends, now: Instant) -> Step {
        match self {
            Input::Appended => leader.local_appended(ends.log, now),
            Input::Synced => leader.local_synced(ends.durable, now),
            Input::Fetched(id, fetched) => leader.follower_fetched(*id, fetched, now).unwrap_or_default(),
            Input::Tick => leader.tick(now),
            Input::Completed(epoch, result) => leader.proposal_completed(*epoch, result, now),
            Input::Partition(new) if new.epoch > leader.epoch() => leader.bump_epoch(new.clone(), now),
            Input::Partition(new) => leader.isr_changed(new.isr.clone(), new.partition_epoch, now),
            Input::Brokers(alive) => {
                leader.brokers_changed(|id, epoch| epoch.is_some() && alive[id.0 as usize] == epoch, now)
            }
        }
    }
}

/// A follower's last fetch in the leader epoch.
#[derive(Clone, Copy, Debug)]
struct LastFetch {
    request: Fetched,
    at: Instant,
    leader_end: Offset,
    /// The last fetch that showed it to be caught up, if each since has reached a log end of the leader.
    paced_at: Option<Instant>,
    /// The first such log end that it had not made durable, and when the leader had it.
    unconfirmed: Option<(Instant, Offset)>,
}

#[derive(Debug)]
pub(super) struct Expected {
    me: BrokerId,
    config: LeaderConfig,
    partition: Leadership,
    epoch_start: Offset,
    pending: Option<Proposal>,
    fetches: [Option<LastFetch>; 3],
    /// The last time at which the leader had no record that the follower now lacks.
    caught_up: [Option<Instant>; 3],
    high_watermark: Offset,
}

impl Expected {
    /// The state at the start of a leader epoch.
    pub(super) fn new(
        me: BrokerId,
        partition: Leadership,
        config: LeaderConfig,
        ends: Ends,
        high_watermark: Offset,
        now: Instant,
    ) -> Expected {
        let mut expected = Expected {
            me,
            config,
            caught_up: ALL.map(|id| partition.isr.contains(id).then_some(now)),
            partition,
            epoch_start: ends.log.0,
            pending: None,
            fetches: [None; 3],
            high_watermark: high_watermark.clamp(ends.start, ends.log.0),
        };
        expected.commit(ends, now);
        expected
    }

    /// The step that the leader must return.
    pub(super) fn step(&mut self, input: &Input, ends: Ends, now: Instant) -> Step {
        let (from, mut propose) = (self.high_watermark, None);
        match input {
            Input::Appended | Input::Synced | Input::Tick => {}
            Input::Fetched(id, request) if request.broker < self.broker_epoch(*id) => return Step::default(),
            Input::Fetched(id, request) => self.record_fetch(id.0 as usize, *request, ends.log.0, now),
            Input::Completed(_, ProposalResult::Outdated) => {}
            Input::Completed(_, ProposalResult::Unheard) => propose = self.pending.clone(),
            Input::Completed(_, ProposalResult::Refused) => self.pending = None,
            Input::Completed(_, ProposalResult::Written { partition_epoch }) => {
                self.written(*partition_epoch)
            }
            Input::Partition(new) if new.epoch > self.partition.epoch => {
                *self = Expected::new(self.me, new.clone(), self.config, ends, from, now);
            }
            Input::Partition(new) if new.partition_epoch > self.partition.partition_epoch => {
                (self.partition, self.pending) = (new.clone(), None);
            }
            Input::Partition(new) => self.partition.isr = self.partition.isr.clone().with_min(new.isr.min()),
            Input::Brokers(alive) => {
                for (last, epoch) in self.fetches.iter_mut().zip(alive) {
                    if let Some(last) = last {
                        last.request.eligible = last.request.broker == *epoch;
                    }
                }
            }
        }
        self.commit(ends, now);
        if self.pending.is_none() {
            self.pending = self.proposal(input, ends, now);
            propose = self.pending.clone();
        }
        let to = self.high_watermark;
        Step { advance: (to > from).then_some(Advance { from, to }), propose }
    }

    /// Compares what the server reads from the leader.
    pub(super) fn check(&self, leader: &Leader, ends: Ends, now: Instant) -> Checked {
        ensure_eq!(leader.high_watermark(), self.high_watermark);
        ensure_eq!(leader.isr(), &self.partition.isr);
        ensure_eq!(leader.proposal(), self.pending.as_ref());
        ensure_eq!(leader.knows_what_is_committed(), self.high_watermark >= self.epoch_start);
        ensure_eq!(leader.admit(Acks::All).is_ok(), self.has_min_isr());
        ensure!(leader.admit(Acks::Leader).is_ok());
        ensure_eq!(leader.acknowledged_below(Acks::All), self.high_watermark);
        ensure_eq!(leader.acknowledged_below(Acks::Leader), self.own_end(ends));
        for id in self.followers() {
            ensure_eq!(leader.waits_for(id, now), self.waits_for(id, now), "whether commits wait for {id}");
            let start = self.last(id).map(|last| last.request.start.min(ends.start));
            ensure_eq!(leader.low_watermark(|alive| alive == id), start);
        }
        let outside = self.followers().filter(|id| !self.is_in_maximal_isr(*id));
        ensure_eq!(leader.next_deadline(), outside.filter_map(|id| self.join_deadline(id)).min());
        self.check_contacts(leader, now)
    }

    /// Compares the results that depend on the times of the ISR members' last fetches.
    fn check_contacts(&self, leader: &Leader, now: Instant) -> Checked {
        let members = || self.partition.isr.members().filter(|id| *id != self.me);
        let contact = |id: BrokerId| self.last(id).map(|last| last.at).or(self.caught_up[id.0 as usize]);
        let (latest, timeout) = (members().filter_map(contact).max(), self.config.lag_max);
        let is_isolated = self.partition.isr.len() > 1 && latest.is_none_or(|at| now > at + timeout);
        ensure_eq!(leader.is_isolated(now, timeout), is_isolated);
        let (offset, since) = (self.high_watermark, latest.unwrap_or(now));
        let readable = members().filter_map(|id| {
            let LastFetch { request, at, .. } = self.last(id)?;
            (at >= since && (request.start..=request.durable).contains(&offset))
                .then_some((id, request.durable))
        });
        let is_equal = leader.followers_with_offset(offset, since).eq(readable);
        ensure!(is_equal, "the leader offers the wrong read replicas for offset {offset}");
        Ok(())
    }

    fn record_fetch(&mut self, at: usize, request: Fetched, leader_end: Offset, now: Instant) {
        if self.fetches[at].take_if(|last| last.request.broker != request.broker).is_some() {
            self.caught_up[at] = None;
        }
        let known_ends = [Some((now, leader_end)), self.fetches[at].map(|last| (last.at, last.leader_end))];
        let reached = known_ends.into_iter().flatten().find(|(_, end)| request.from >= *end);
        let (paced_at, earlier) = self.fetches[at].map_or((None, None), |it| (it.paced_at, it.unconfirmed));
        let (confirmed, waiting): (Vec<_>, Vec<_>) =
            earlier.into_iter().chain(reached).partition(|(_, end)| request.durable >= *end);
        self.caught_up[at] =
            confirmed.iter().map(|(time, _)| Some(*time)).fold(self.caught_up[at], Option::max);
        let paced_at = reached.and(if confirmed.is_empty() { paced_at } else { Some(now) });
        let unconfirmed = waiting.first().copied();
        self.fetches[at] = Some(LastFetch { request, at: now, leader_end, paced_at, unconfirmed });
    }

    /// Only the expansion of an ISR that has its minimum size takes effect before the metadata arrives.
    fn written(&mut self, partition_epoch: PartitionEpoch) {
        let (size, has_min_isr) = (self.partition.isr.len(), self.has_min_isr());
        if let Some(proposal) = self.pending.take_if(|it| has_min_isr && it.isr.len() > size) {
            let members: Vec<BrokerId> = proposal.isr.iter().map(|(id, _)| *id).collect();
            self.partition.isr = self.partition.isr.clone().with_members(&members);
            self.partition.partition_epoch = partition_epoch;
        }
    }

    fn commit(&mut self, ends: Ends, now: Instant) {
        if self.has_min_isr() {
            let end = self
                .followers()
                .filter(|id| self.waits_for(*id, now))
                .map(|id| self.last(id).map_or(Offset::ZERO, |last| last.request.durable))
                .fold(self.own_end(ends), std::cmp::min);
            self.high_watermark = self.high_watermark.max(end);
        }
    }

    /// The change of the ISR that the input causes.
    fn proposal(&self, input: &Input, ends: Ends, now: Instant) -> Option<Proposal> {
        let isr = &self.partition.isr;
        let belongs = |id: BrokerId| match input {
            Input::Fetched(follower, request) if *follower == id && !isr.contains(id) => {
                request.eligible
                    && request.durable >= self.high_watermark.max(self.epoch_start)
                    && request.start >= ends.start
            }
            Input::Tick if id != self.me && isr.contains(id) => {
                self.last(id).is_some_and(|last| last.request.durable == ends.log.0)
                    || self.caught_up[id.0 as usize].is_some_and(|at| now <= at + self.config.lag_max)
            }
            _ => isr.contains(id),
        };
        let differs = isr.replicas().any(|id| belongs(id) != isr.contains(id));
        differs.then(|| Proposal {
            leader_epoch: self.partition.epoch,
            partition_epoch: self.partition.partition_epoch,
            isr: isr.replicas().filter(|id| belongs(*id)).map(|id| (id, self.broker_epoch(id))).collect(),
        })
    }

    fn followers(&self) -> impl Iterator<Item = BrokerId> {
        self.partition.isr.replicas().filter(move |id| *id != self.me)
    }

    fn last(&self, id: BrokerId) -> Option<LastFetch> {
        self.fetches[id.0 as usize]
    }

    fn broker_epoch(&self, id: BrokerId) -> Option<BrokerEpoch> {
        self.last(id)?.request.broker
    }

    fn has_min_isr(&self) -> bool {
        let isr = &self.partition.isr;
        isr.len() >= isr.min() || isr.len() == isr.replicas().count()
    }

    fn is_in_maximal_isr(&self, id: BrokerId) -> bool {
        self.partition.isr.contains(id) || self.pending.iter().flat_map(|it| &it.isr).any(|it| it.0 == id)
    }

    fn join_deadline(&self, id: BrokerId) -> Option<Instant> {
        Some(self.last(id).filter(|last| last.request.eligible)?.paced_at? + JOIN_WAIT)
    }

    fn waits_for(&self, id: BrokerId, now: Instant) -> bool {
        self.is_in_maximal_isr(id) || self.join_deadline(id).is_some_and(|deadline| now < deadline)
    }

    fn own_end(&self, ends: Ends) -> Offset {
        acknowledged_end(self.config.durability, ends)
    }
}

/// The end of the records that a replica may acknowledge.
pub(super) fn acknowledged_end(durability: Durability, ends: Ends) -> Offset {
    if durability == Durability::Durable { ends.durable.0 } else { ends.log.0 }
}
