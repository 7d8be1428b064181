//! What a replica must do with one input, also during faults: its vote, the leader's high watermark, and the
//! fetch and check-quorum timeouts (KIP-595, KIP-996).

use super::replica::{Replica, offset};
use crate::check::{Checked, Required};
use model::{BrokerId, Instant, LeaderEpoch, Offset};
use raft::*;
use std::collections::BTreeMap;

/// What a replica's process has received.
#[derive(Default)]
pub(crate) struct Received {
    /// The offset of the leader's first record.
    pub(super) epoch_start: Offset,
    /// The time of the leader's election or of its last voter change.
    pub(super) voters_since: Instant,
    /// The acknowledged offset and the time of each replica's last fetch from the leader.
    pub(super) fetches: BTreeMap<BrokerId, (Offset, Instant)>,
    /// The time of the last message that may have come from a leader.
    contact: Instant,
    is_stopping: bool,
}

/// The results that an input must have. `None` allows any.
#[derive(Default)]
pub(super) struct Expected {
    grants: Option<bool>,
    /// A fetch, and whether the follower's log is a prefix of the leader's.
    fetch: Option<(Token, bool)>,
    high_watermark: Option<Option<Offset>>,
    stays_leader: bool,
    loses_leader: bool,
}

impl Replica {
    /// Call it before the replica handles `input`.
    pub(super) fn expect(&mut self, input: &Input, now: Instant) -> Expected {
        let mut expected = Expected::default();
        let Some(quorum) = &self.quorum else { return expected };
        let (leads, mut may_commit) = (quorum.role() == RoleName::Leader, false);
        match input {
            Input::Start => self.received = Received::default(),
            Input::Resign => self.received.is_stopping = true,
            Input::Synced { .. } => may_commit = leads,
            Input::Tick => expected.stays_leader = leads && self.has_majority(quorum, now),
            Input::Response(_, Response { body: Ok(_), .. })
            | Input::Request(_, Request::BeginEpoch { .. }) => self.received.contact = now,
            Input::Request(_, Request::EndEpoch { epoch, .. }) => {
                expected.loses_leader = *epoch == quorum.epoch()
            }
            Input::Request(_, Request::Vote(vote)) => expected.grants = self.grants(quorum, vote),
            Input::Request(token, Request::Fetch(it)) if leads && it.epoch == quorum.epoch() => {
                may_commit = it.from >= self.base.end && self.epoch_before(it.from) == Some(it.last_epoch);
                expected.fetch = Some((*token, may_commit));
                self.received
                    .fetches
                    .insert(it.replica.id, (if may_commit { it.from } else { Offset::ZERO }, now));
            }
            Input::Request(_, Request::FetchSnapshot(it)) if leads && it.epoch == quorum.epoch() => {
                self.received.fetches.insert(it.replica.id, (Offset::ZERO, now));
            }
            _ => {}
        }
        if may_commit {
            let own = offset(self.synced);
            let ends = self.received.fetches.values().map(|it| it.0.min(own)).chain([own]);
            let ends =
                ends.filter(|end| *end > self.received.epoch_start && Some(*end) > quorum.high_watermark());
            let committed = ends.filter(|end| self.is_majority(quorum, |it| it.0 >= *end)).max();
            expected.high_watermark = Some(committed.or(quorum.high_watermark()));
        }
        expected
    }

    /// Call it after the replica has handled the input, and before its effects are performed.
    pub(super) fn check(&mut self, expected: Expected, effects: &[Effect], now: Instant) -> Checked {
        let quorum = self.quorum.as_ref().required()?;
        for effect in effects {
            match effect {
                Effect::BecameLeader { start, .. } => {
                    self.received = Received { epoch_start: *start, voters_since: now, ..Received::default() }
                }
                Effect::Reply(_, Response { body: Ok(ResponseBody::Vote { granted }), .. }) => {
                    ensure!(
                        expected.grants != Some(!granted),
                        "the voter responds granted={granted}: {quorum:?}"
                    );
                }
                Effect::Reply(token, Response { body: Ok(body), .. }) => {
                    let has_records = matches!(body, ResponseBody::Records(_));
                    ensure!(expected.fetch != Some((*token, !has_records)), "a fetch wrongly gets {body:?}");
                }
                Effect::Send(_, _, Request::EndEpoch { successors, .. }) => {
                    let ends = successors.iter().rev().map(|id| self.received.fetches.get(id).map(|it| it.0));
                    ensure!(ends.is_sorted(), "the successors {successors:?} are not ordered by their logs");
                }
                _ => {}
            }
        }
        if let Some(end) = expected.high_watermark {
            ensure_eq!(quorum.high_watermark(), end, "the leader's high watermark is not that of a majority");
        }
        if quorum.role() == RoleName::Leader {
            ensure!(self.has_majority(quorum, now), "the leader stays without fetches from a majority");
        } else {
            ensure!(!expected.stays_leader, "the leader resigns although a majority fetches");
            let has_contact =
                !expected.loses_leader && now < self.received.contact + quorum.config().timeouts.fetch;
            ensure!(has_contact || !quorum.has_live_leader(), "the follower counts a lost leader as alive");
        }
        Ok(())
    }

    fn grants(&self, quorum: &Quorum, vote: &Vote) -> Option<bool> {
        let end = offset(self.end());
        let is_behind = (Some(vote.last.epoch), vote.last.end) < (self.epoch_before(end), end);
        if is_behind || vote.epoch < quorum.epoch() || self.received.is_stopping {
            return Some(false);
        }
        // A voter without the file may be recovering.
        let file = self.file?;
        let is_free = quorum.leader().is_none() && file.voted.is_none_or(|it| it.id == vote.candidate.id);
        Some(vote.epoch > file.epoch || if vote.pre_vote { !quorum.has_live_leader() } else { is_free })
    }

    fn epoch_before(&self, end: Offset) -> Option<LeaderEpoch> {
        if end == Offset::ZERO { Some(LeaderEpoch(0)) } else { self.epoch_at(Offset(end.0 - 1)) }
    }

    fn has_majority(&self, quorum: &Quorum, now: Instant) -> bool {
        let timeout = quorum.config().timeouts.fetch * 3 / 2;
        now < self.received.voters_since + timeout || self.is_majority(quorum, |it| now < it.1 + timeout)
    }

    /// Whether the leader and the replicas whose last fetch `counts` include most voters.
    fn is_majority(&self, quorum: &Quorum, counts: impl Fn(&(Offset, Instant)) -> bool) -> bool {
        let Config { me, voters, .. } = quorum.config();
        let agreeing = voters
            .iter()
            .filter(|it| it.id == me.id || self.received.fetches.get(&it.id).is_some_and(&counts));
        2 * agreeing.count() > voters.len()
    }
}
