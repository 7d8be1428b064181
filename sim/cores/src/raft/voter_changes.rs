//! Extends the cluster of [`super::cluster`] with voter sets in the log.

use super::cluster::{Cluster, key};
use super::replica::offset;
use crate::check::Checked;
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, LeaderEpoch, Offset, Timestamp};
use raft::{
    Config, ElectionState, LogView, Quorum, Timeouts, VoterChange, VoterChangeError, VoterHistory, Voters,
};
use records::control::{ControlRecord, Voter, VotersRecord};
use std::collections::BTreeMap;
use std::ops::Range;

pub(crate) const NODES: usize = 5;

/// All voter sets that were proposed. An epoch and an offset identify a record.
pub(crate) struct VoterRecords {
    /// The set that the first voters were formatted with; `None` if the cluster starts with static voters.
    initial: Option<VotersRecord>,
    proposed: BTreeMap<(Offset, LeaderEpoch), VotersRecord>,
}

pub(crate) fn voter(at: usize) -> Voter {
    Voter { voter_id: at as i32, voter_directory_id: key(at).directory.unwrap().0, ..Voter::default() }
}

impl VoterRecords {
    /// A replica that restarts with `log`, the epoch of each record from offset 0 on.
    pub(crate) fn quorum(
        &self,
        mut config: Config,
        file: Option<ElectionState>,
        view: LogView,
        log: &[LeaderEpoch],
    ) -> Quorum {
        let mut history = self.of_snapshot(&log[..view.start().0 as usize]);
        if history.latest().is_none() {
            let formatted = self.initial.clone().filter(|_| config.is_voter());
            history = VoterHistory::of_snapshot(Offset::ZERO, formatted).unwrap();
        }
        history.read(&self.encode(log, view.start()..view.end().0)).unwrap();
        if self.initial.is_some() {
            config.voters = Voters::default();
        }
        let others =
            (0..NODES as i32).filter(|id| *id != config.me.id.0).map(|id| BrokerId(-2 - id)).collect();
        Quorum::new(config, file, view).with_voter_history(history, others)
    }

    pub(crate) fn of_snapshot(&self, log: &[LeaderEpoch]) -> VoterHistory {
        let end = offset(log.len());
        let last = self.within(log, Offset::ZERO..end).last().map(|(_, record)| record.clone());
        VoterHistory::of_snapshot(end, last).unwrap()
    }

    /// The control batches in a range of `log`.
    pub(crate) fn encode(&self, log: &[LeaderEpoch], range: Range<Offset>) -> Bytes {
        let batch = |((at, epoch), record): (&(Offset, LeaderEpoch), &VotersRecord)| {
            ControlRecord::batch(&[ControlRecord::Voters(record.clone())], *at, *epoch, Timestamp(0)).unwrap()
        };
        self.within(log, range).map(batch).collect::<Vec<_>>().concat().into()
    }

    fn within(
        &self,
        log: &[LeaderEpoch],
        range: Range<Offset>,
    ) -> impl Iterator<Item = (&(Offset, LeaderEpoch), &VotersRecord)> {
        self.proposed
            .iter()
            .filter(move |((at, epoch), _)| range.contains(at) && log[at.0 as usize] == *epoch)
    }
}

impl Cluster {
    /// A cluster of [`NODES`] nodes, of which the first `voters` vote.
    pub(crate) fn dynamic(voters: usize, starts_static: bool, timeouts: Timeouts) -> Checked<Cluster> {
        let initial = VotersRecord { version: 0, voters: (0..voters).map(voter).collect() };
        let records =
            VoterRecords { initial: (!starts_static).then_some(initial), proposed: BTreeMap::new() };
        Cluster::with(voters, NODES, true, Some(records), timeouts)
    }

    pub(crate) fn change_voters(
        &mut self,
        leader: usize,
        change: VoterChange,
    ) -> Checked<Result<(), VoterChangeError>> {
        let quorum = self.replicas[leader].quorum.as_mut().unwrap();
        let (committed, timeout) = (quorum.high_watermark(), quorum.config().timeouts.fetch);
        let last_change = quorum.voter_history().latest().map(|it| it.0);
        let added = if let VoterChange::Add(it) = &change { Some(BrokerId(it.voter_id)) } else { None };
        let (placed, mut records) = match quorum.propose_voters(self.now, change) {
            Ok(Some(proposed)) => proposed,
            other => return Ok(other.map(drop)),
        };
        let Some(ControlRecord::Voters(record)) = records.pop() else { fail!("no voter set") };
        let received = &mut self.replicas[leader].received;
        ensure!(
            committed > last_change.max(Some(received.epoch_start)),
            "the voters change before the election or the last change is committed"
        );
        let is_fetching = |id| received.fetches.get(&id).is_some_and(|it| self.now <= it.1 + timeout);
        ensure!(added.is_none_or(is_fetching), "the leader adds a voter that does not fetch");
        received.voters_since = self.now;
        if !self.replicas[leader].fail_append {
            self.dynamic.as_mut().unwrap().proposed.insert((Offset(placed.end.0 - 1), placed.epoch), record);
        }
        self.append(leader, placed)?;
        Ok(Ok(()))
    }

    /// Asks each replica that considers itself the leader to add or remove `node`.
    pub(crate) fn toggle_on_all_leaders(&mut self, node: usize) -> Checked {
        for leader in 0..NODES {
            if !self.leads(leader) || self.is_paused(leader) {
                continue;
            }
            let voters = self.voters_of(leader);
            let change = match self.replicas[leader].quorum.as_ref().unwrap().voter_history().latest() {
                None => VoterChange::Store(voters.into_iter().map(voter).collect()),
                Some(_) if voters.contains(&node) => VoterChange::Remove(key(node)),
                Some(_) => VoterChange::Add(voter(node)),
            };
            let _ = self.change_voters(leader, change)?;
        }
        Ok(())
    }

    /// Checks that each replica uses the last voter set in its log or snapshot, or else its initial one.
    pub(crate) fn check_voters(&self) -> Checked {
        let Some(records) = &self.dynamic else { return Ok(()) };
        for (at, replica) in self.replicas.iter().enumerate().filter(|(_, it)| it.quorum.is_some()) {
            let last = records
                .proposed
                .iter()
                .rfind(|((position, epoch), _)| replica.epoch_at(*position) == Some(*epoch));
            let mut expected: Vec<usize> = match last {
                Some((_, record)) => record.voters.iter().map(|voter| voter.voter_id as usize).collect(),
                None if records.initial.is_some() && at >= self.voters => Vec::new(),
                None => (0..self.voters).collect(),
            };
            let mut found = self.voters_of(at);
            found.sort_unstable();
            expected.sort_unstable();
            ensure_eq!(found, expected, "{at} does not use the voters of its log");
        }
        Ok(())
    }

    pub(crate) fn voters_of(&self, at: usize) -> Vec<usize> {
        let voters = &self.replicas[at].quorum.as_ref().unwrap().config().voters;
        voters.iter().map(|voter| voter.id.0 as usize).collect()
    }

    /// Lets time pass, with all messages delivered at once.
    pub(crate) fn run_for(&mut self, duration: Duration) -> Checked {
        let until = self.now + duration;
        while self.now < until {
            self.deliver_all()?;
            self.wait_until(self.now + Duration::from_millis(50))?;
        }
        self.deliver_all()
    }
}
