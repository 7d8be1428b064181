//! A cluster of replicas with in-memory disks and a network, which checks invariants after every effect.
//!
//! The invariants include those of Kafka's `RaftEventSimulationTest`: one leader per epoch, one vote per
//! voter and epoch, committed records never change, only durable records are reported as durable, and the
//! quorum converges once faults stop.

use super::replica::{Replica, offset};
use super::voter_changes::VoterRecords;
use crate::check::{Checked, Required};
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, DirectoryId, DurableEnd, Instant, LeaderEpoch, Offset, Uuid};
use raft::*;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum messages that the replicas may exchange while no time passes.
const DELIVERIES_MAX: usize = 100_000;

/// A message in flight.
#[derive(Clone, Debug)]
pub(crate) enum Message {
    Request { from: usize, to: usize, incarnation: u32, id: RequestId, request: Request },
    Response { from: usize, to: usize, incarnation: u32, id: RequestId, response: Response },
}

pub(crate) struct Cluster {
    pub(crate) replicas: Vec<Replica>,
    timeouts: Timeouts,
    /// The number of voters at the start.
    pub(crate) voters: usize,
    pub(crate) network: VecDeque<Message>,
    /// Directed links that are partitioned.
    pub(crate) partitioned: BTreeSet<(usize, usize)>,
    /// Paused processes, with the messages that have arrived for them.
    paused: BTreeMap<usize, VecDeque<Message>>,
    pub(crate) now: Instant,
    pub(crate) rng_state: u64,
    /// The leader of each epoch.
    leaders: BTreeMap<LeaderEpoch, usize>,
    /// The vote of each voter, disk and epoch.
    votes: BTreeMap<(usize, u32, LeaderEpoch), BrokerId>,
    pub(crate) committed: Vec<LeaderEpoch>,
    /// The highest high watermark, by the epoch of the record below it.
    committed_ends: BTreeMap<LeaderEpoch, usize>,
    /// Set if the voters are in the log.
    pub(crate) dynamic: Option<VoterRecords>,
}

pub(crate) fn key(at: usize) -> ReplicaKey {
    ReplicaKey { id: BrokerId(at as i32), directory: Some(DirectoryId(Uuid([at as u8 + 1; 16]))) }
}

fn config(me: usize, voters: usize, timeouts: Timeouts) -> Config {
    // As with `controller.quorum.voters`, voters have IDs but no directory IDs.
    let voters = Voters::new((0..voters).map(|at| ReplicaKey { id: BrokerId(at as i32), directory: None }));
    Config { me: key(me), voters, timeouts }
}

impl Cluster {
    pub(crate) fn with(
        voters: usize,
        nodes: usize,
        formatted: bool,
        dynamic: Option<VoterRecords>,
        timeouts: Timeouts,
    ) -> Checked<Cluster> {
        let zero = SnapshotId { end: Offset(0), epoch: LeaderEpoch(0) };
        let replica = |at: usize| Replica {
            quorum: None,
            incarnation: 0,
            disk: 0,
            file: (formatted && at < voters).then_some(ElectionState::NONE),
            log: Vec::new(),
            base: zero,
            snapshot: None,
            snapshot_epochs: Vec::new(),
            durable: 0,
            synced: 0,
            written: 0,
            fail_append: false,
            tokens: BTreeMap::new(),
            next_token: 0,
            intact: formatted,
            received: Default::default(),
        };
        let mut cluster = Cluster {
            replicas: (0..nodes).map(replica).collect(),
            voters,
            network: VecDeque::new(),
            timeouts,
            partitioned: BTreeSet::new(),
            paused: BTreeMap::new(),
            now: Instant(1_000_000_000),
            rng_state: 0,
            leaders: BTreeMap::new(),
            votes: BTreeMap::new(),
            committed: Vec::new(),
            committed_ends: BTreeMap::new(),
            dynamic,
        };
        for at in 0..nodes {
            cluster.restart(at)?;
        }
        Ok(cluster)
    }

    fn next_random(&mut self) -> u64 {
        self.rng_state = self.rng_state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.rng_state ^ (self.rng_state >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed ^ (mixed >> 27)
    }

    pub(crate) fn deliver(&mut self, which: usize) -> Checked {
        if self.network.is_empty() {
            return Ok(());
        }
        let message = self.network.remove(which % self.network.len().min(6)).expect("in range");
        self.arrive(message)
    }

    /// Delivers a message, unless its link is partitioned.
    pub(crate) fn arrive(&mut self, message: Message) -> Checked {
        let (Message::Request { from, to, .. } | Message::Response { from, to, .. }) = message;
        if self.partitioned.contains(&(from, to)) {
            return self.lost(message, Failure::TimedOut);
        }
        if let Some(inbox) = self.paused.get_mut(&to) {
            inbox.push_back(message);
            return Ok(());
        }
        match message {
            Message::Request { to, .. } if self.replicas[to].quorum.is_none() => {
                self.lost(message, Failure::Refused)?;
            }
            Message::Request { from, to, incarnation, id, request } => {
                let token = Token(self.replicas[to].next_token);
                self.replicas[to].next_token += 1;
                self.replicas[to].tokens.insert(token, (from, incarnation, id));
                self.input(to, Input::Request(token, request))?;
            }
            Message::Response { to, incarnation, id, response, .. } => {
                if self.replicas[to].incarnation == incarnation {
                    self.input(to, Input::Response(id, response))?;
                }
            }
        }
        Ok(())
    }

    /// Drops a message and reports the failure to the requester.
    pub(crate) fn lost(&mut self, message: Message, failure: Failure) -> Checked {
        let (requester, incarnation, id) = match message {
            Message::Request { from, incarnation, id, .. } => (from, incarnation, id),
            Message::Response { to, incarnation, id, .. } => (to, incarnation, id),
        };
        if self.replicas[requester].incarnation == incarnation {
            self.input(requester, Input::Failed(id, failure))?;
        }
        Ok(())
    }

    pub(crate) fn wait_until(&mut self, at: Instant) -> Checked {
        self.now = self.now.max(at);
        for at in 0..self.replicas.len() {
            if !self.paused.contains_key(&at) {
                self.input(at, Input::Tick)?;
            }
        }
        Ok(())
    }

    /// Partitions a replica from all others.
    pub(crate) fn isolate(&mut self, at: usize) {
        self.partitioned.extend((0..self.replicas.len()).flat_map(|other| [(at, other), (other, at)]));
    }

    /// Pauses a process.
    pub(crate) fn pause(&mut self, at: usize) {
        if self.replicas[at].quorum.is_some() {
            self.paused.entry(at).or_default();
        }
    }

    pub(crate) fn is_paused(&self, at: usize) -> bool {
        self.paused.contains_key(&at)
    }

    /// Resumes a process. It handles the queued messages before its timers.
    pub(crate) fn resume(&mut self, at: usize) -> Checked {
        for message in self.paused.remove(&at).unwrap_or_default() {
            self.arrive(message)?;
        }
        self.input(at, Input::Tick)
    }

    pub(crate) fn propose(&mut self, at: usize, records: usize) -> Checked {
        let replica = &mut self.replicas[at];
        let Some(quorum) = replica.quorum.as_mut().filter(|_| !self.paused.contains_key(&at)) else {
            return Ok(());
        };
        let Ok(placed) = quorum.propose(records) else { return Ok(()) };
        self.append(at, placed)
    }

    pub(crate) fn append(&mut self, at: usize, placed: Placement) -> Checked {
        let (replica, records) = (&mut self.replicas[at], (placed.end.0 - placed.base.0) as usize);
        ensure_eq!(placed.base, offset(replica.end()), "a proposal must be placed at the log end");
        let input = replica.append(std::iter::repeat_n(placed.epoch, records));
        self.input(at, input)
    }

    pub(crate) fn sync(&mut self, at: usize) -> Checked {
        let replica = &mut self.replicas[at];
        if replica.quorum.is_none() || self.paused.contains_key(&at) {
            return Ok(());
        }
        replica.durable = replica.end();
        replica.synced = replica.end();
        let end = DurableEnd(offset(replica.synced));
        self.input(at, Input::Synced { end })
    }

    pub(crate) fn crash(&mut self, at: usize, kept: usize) -> Checked {
        let replica = &mut self.replicas[at];
        if replica.quorum.take().is_none() {
            return Ok(());
        }
        let unsynced = replica.end() - replica.durable;
        let end = replica.durable + unsynced * (kept % 101) / 100;
        replica.log.truncate(end - replica.snapshot_epochs.len());
        replica.fail_append = false;
        let tokens = std::mem::take(&mut replica.tokens);
        replica.incarnation += 1;
        for message in self.paused.remove(&at).unwrap_or_default() {
            self.lost(message, Failure::Lost)?;
        }
        for (from, incarnation, id) in tokens.into_values() {
            if self.replicas[from].incarnation == incarnation && self.replicas[from].quorum.is_some() {
                self.input(from, Input::Failed(id, Failure::Lost))?;
            }
        }
        Ok(())
    }

    pub(crate) fn restart(&mut self, at: usize) -> Checked {
        let config = config(at, self.voters, self.timeouts);
        let replica = &mut self.replicas[at];
        if replica.quorum.is_some() {
            return Ok(());
        }
        replica.synced = replica.snapshot_epochs.len();
        replica.quorum = Some(match &self.dynamic {
            Some(dynamic) => dynamic.quorum(config, replica.file, replica.view(), &replica.all()),
            None => Quorum::new(config, replica.file, replica.view()),
        });
        self.input(at, Input::Start)
    }

    pub(crate) fn snapshot(&mut self, at: usize, advance_start: bool) -> Checked {
        let replica = &mut self.replicas[at];
        let Some(to) = replica.quorum.as_ref().and_then(Quorum::high_watermark) else { return Ok(()) };
        let end = to.0 as usize;
        if end <= replica.snapshot_epochs.len() {
            return Ok(());
        }
        let id = SnapshotId { end: to, epoch: replica.log[end - replica.snapshot_epochs.len() - 1] };
        replica.snapshot = Some(id);
        self.input(at, Input::SnapshotTaken(id))?;
        if advance_start {
            let replica = &mut self.replicas[at];
            if replica.quorum.is_none() {
                return Ok(());
            }
            let kept = replica.log.split_off(end - replica.snapshot_epochs.len());
            replica.snapshot_epochs.append(&mut replica.log);
            (replica.log, replica.base) = (kept, id);
            self.input(at, Input::Trimmed(id))?;
        }
        Ok(())
    }

    /// Replaces a stopped replica's disk, provided that a majority of voters besides it have intact disks.
    /// The quorum tolerates no more.
    pub(crate) fn wipe(&mut self, at: usize) -> Checked {
        let is_intact =
            |(other, replica): (usize, &Replica)| other != at && other < self.voters && replica.intact;
        let others = self.replicas.iter().enumerate().filter(|entry| is_intact(*entry)).count();
        if self.replicas[at].quorum.is_some() || others < self.voters / 2 + 1 {
            return Ok(());
        }
        // Records that this disk and one other committed are now only on the other, and must survive there.
        let holds = |replica: &Replica| replica.all().starts_with(&self.committed);
        let replica = &mut self.replicas[at];
        replica.file = None;
        replica.log.clear();
        replica.snapshot_epochs.clear();
        replica.base = SnapshotId { end: Offset(0), epoch: LeaderEpoch(0) };
        (replica.snapshot, replica.durable) = (None, 0);
        replica.intact = false;
        replica.disk += 1;
        ensure!(self.replicas.iter().any(holds), "no replica has the committed records");
        Ok(())
    }

    pub(crate) fn input(&mut self, at: usize, input: Input) -> Checked {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let (now, random) = (self.now, self.next_random());
            let expected = self.replicas[at].expect(&input, now);
            let Some(quorum) = &mut self.replicas[at].quorum else { return Ok(()) };
            let before = (quorum.epoch(), quorum.high_watermark());
            let effects = quorum.step(now, random, input);
            ensure!(quorum.epoch() >= before.0, "the epoch decreased");
            ensure!(quorum.high_watermark() >= before.1, "the high watermark decreased");
            self.replicas[at].check(expected, &effects, now)?;
            for effect in effects {
                inputs.extend(self.perform(at, effect)?);
                if self.replicas[at].quorum.is_none() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Performs an effect, and returns the input that results from it.
    fn perform(&mut self, at: usize, effect: Effect) -> Checked<Option<Input>> {
        let replica = &mut self.replicas[at];
        match effect {
            Effect::Persist(state) => self.persist(at, state)?,
            Effect::Send(to, id, request) => self.send(at, to, id, request)?,
            Effect::Reply(token, response) => self.respond(at, token, response)?,
            Effect::AppendLeaderChange { base, epoch, .. } => {
                ensure_eq!(base, offset(replica.end()));
                return Ok(Some(replica.append([epoch])));
            }
            Effect::Append(batches) => {
                ensure_eq!(batches.base, offset(replica.end()));
                let start = |at| batches.epochs.iter().rfind(|entry| entry.start.0 <= at);
                let epoch = |at| start(at).expect("every record has an epoch").epoch;
                return Ok(Some(replica.append((batches.base.0..batches.end.0).map(epoch))));
            }
            Effect::Truncate(to) => {
                ensure!(to.0 as usize >= replica.snapshot_epochs.len());
                replica.log.truncate(to.0 as usize - replica.snapshot_epochs.len());
                replica.durable = replica.durable.min(replica.end());
                replica.synced = replica.synced.min(replica.end());
            }
            Effect::WriteSnapshot(SnapshotPiece { position, bytes, .. }) => {
                ensure!(position == 0 || position == replica.written, "a snapshot chunk is missing");
                replica.written = position + bytes.len() as u64;
            }
            Effect::InstallSnapshot(id) => return self.install_snapshot(at, id).map(Some),
            Effect::BecameLeader { epoch, start } => self.check_new_leader(at, epoch, start)?,
            Effect::HighWatermark { to } => self.commit(at, to.0 as usize)?,
            Effect::LeaderAccepted { epoch } => ensure!(self.committed.contains(&epoch)),
            Effect::BecameFollower { .. } | Effect::Resigned { .. } => {}
        }
        Ok(None)
    }

    fn persist(&mut self, at: usize, state: ElectionState) -> Checked {
        let replica = &mut self.replicas[at];
        let older = replica.file.replace(state);
        ensure!(older.is_none_or(|older| older.epoch <= state.epoch), "the persisted epoch decreased");
        if let Some(voted) = state.voted.filter(|_| at < self.voters || self.dynamic.is_some()) {
            let other = self.votes.insert((at, replica.disk, state.epoch), voted.id);
            ensure!(other.is_none_or(|other| other == voted.id), "{at} votes twice in {}", state.epoch);
        }
        replica.intact = true;
        Ok(())
    }

    fn send(&mut self, at: usize, to: BrokerId, id: RequestId, request: Request) -> Checked {
        let replica = &self.replicas[at];
        // A bootstrap server has a negative ID.
        let to = if to.0 < 0 { -2 - to.0 } else { to.0 } as usize;
        ensure!(to != at, "a replica sent a request to itself");
        if let Request::Vote(Vote { pre_vote: false, epoch, .. }) = request {
            ensure_eq!(
                replica.file.map(|file| file.epoch),
                Some(epoch),
                "votes were requested before the candidate's own was persisted"
            );
        }
        if let Request::Fetch(fetch) = &request {
            ensure_eq!(fetch.from, offset(replica.synced), "a fetch reported records that are not durable");
            ensure_eq!(fetch.from, offset(replica.end()));
        }
        let incarnation = replica.incarnation;
        self.network.push_back(Message::Request { from: at, to, incarnation, id, request });
        Ok(())
    }

    fn respond(&mut self, at: usize, token: Token, mut response: Response) -> Checked {
        let replica = &mut self.replicas[at];
        let (to, incarnation, id) = replica.tokens.remove(&token).required()?;
        if let Ok(ResponseBody::Records(Records { from, batches, .. })) = &mut response.body {
            *batches = replica.read(from.0 as usize);
            if let Some((dynamic, batches)) = self.dynamic.as_ref().zip(batches.as_mut()) {
                batches.bytes = dynamic.encode(&replica.all(), batches.base..batches.end);
            }
        }
        if let Ok(ResponseBody::SnapshotPiece(chunk)) = &mut response.body {
            // A snapshot has two chunks of one byte each.
            chunk.size = 2;
            chunk.bytes = Bytes::from_static(&[0]);
            if replica.snapshot != Some(chunk.id) {
                response.body = Err(Rejection::SnapshotNotFound);
            }
        }
        self.network.push_back(Message::Response { from: at, to, incarnation, id, response });
        Ok(())
    }

    fn install_snapshot(&mut self, at: usize, id: SnapshotId) -> Checked<Input> {
        let (replica, committed) = (&mut self.replicas[at], &self.committed);
        ensure_eq!(replica.written, 2, "an incomplete snapshot was installed");
        if std::mem::take(&mut replica.fail_append) {
            return Ok(Input::SnapshotFailed(id));
        }
        let end = id.end.0 as usize;
        ensure_eq!(committed.get(end - 1), Some(&id.epoch), "a snapshot contains uncommitted records");
        replica.snapshot_epochs = committed[..end].to_vec();
        replica.log.clear();
        (replica.base, replica.snapshot) = (id, Some(id));
        (replica.durable, replica.synced) = (end, end);
        if let Some((dynamic, quorum)) = self.dynamic.as_ref().zip(replica.quorum.as_mut()) {
            quorum.snapshot_has_voters(dynamic.of_snapshot(&committed[..end]));
        }
        Ok(Input::SnapshotInstalled(id))
    }

    fn check_new_leader(&mut self, at: usize, epoch: LeaderEpoch, start: Offset) -> Checked {
        let (replica, committed) = (&self.replicas[at], &self.committed);
        let other = self.leaders.insert(epoch, at);
        ensure_eq!(other, None, "{at} is a second leader of epoch {epoch}");
        ensure_eq!(start, offset(replica.end()));
        // A candidate that gets its votes late may win an epoch after a later one has committed records.
        let end = self.committed_ends.range(..epoch).map(|(_, end)| *end).max().unwrap_or(0);
        ensure!(replica.all().starts_with(&committed[..end]), "the leader lacks committed records");
        ensure!(replica.log.iter().all(|earlier| *earlier < epoch), "epoch {epoch} is already in the log");
        let file = replica.file.required()?;
        ensure_eq!((file.epoch, file.leader), (epoch, Some(BrokerId(at as i32))));
        Ok(())
    }

    fn commit(&mut self, at: usize, to: usize) -> Checked {
        let (replica, committed) = (&self.replicas[at], &self.committed);
        let all = replica.all();
        ensure!(to <= replica.synced, "the high watermark exceeds the durable end");
        let shorter = to.min(committed.len());
        ensure_eq!(all[..shorter], committed[..shorter], "a committed record changed at {at}");
        if to > committed.len() {
            self.committed = all[..to].to_vec();
            self.committed_ends.insert(all[to - 1], to);
        }
        Ok(())
    }

    /// Removes all faults, and checks that all replicas converge within 30 seconds.
    pub(crate) fn heal(&mut self) -> Checked {
        self.partitioned.clear();
        for at in 0..self.replicas.len() {
            self.replicas[at].fail_append = false;
            self.resume(at)?;
            self.restart(at)?;
        }
        let until = self.now + Duration::from_secs(30);
        let mut proposed = false;
        while self.now < until {
            self.deliver_all()?;
            let leader = self.leader();
            if let Some(leader) = leader
                && !proposed
            {
                self.propose(leader, 1)?;
                proposed = true;
                continue;
            }
            let agreed = leader.is_some_and(|leader| {
                let all = self.replicas[leader].all();
                self.replicas.iter().all(|replica| {
                    let committed = replica.quorum.as_ref().and_then(Quorum::high_watermark);
                    replica.all() == all && committed == Some(offset(all.len()))
                })
            });
            if agreed {
                return Ok(());
            }
            let Some(next) = self.next_deadline() else {
                fail!("the quorum has not converged, and has no deadline")
            };
            self.wait_until(next.max(self.now + Duration::from_micros(100)))?;
        }
        let quorums = self.replicas.iter().filter_map(|replica| replica.quorum.as_ref());
        let states: Vec<_> =
            quorums.map(|it| (it.role(), it.epoch(), it.leader(), it.high_watermark(), it.log())).collect();
        fail!("the quorum did not converge within 30 s: {states:?}")
    }

    /// Delivers messages and fsyncs logs until nothing is left to do.
    pub(crate) fn deliver_all(&mut self) -> Checked {
        for _ in 0..DELIVERIES_MAX {
            self.deliver(0)?;
            if self.network.is_empty() {
                (0..self.replicas.len()).try_for_each(|at| self.sync(at))?;
            }
            if self.network.is_empty() {
                return Ok(());
            }
        }
        fail!("the replicas send messages without end")
    }

    /// The earliest deadline of any replica.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.replicas.iter().filter_map(|replica| replica.quorum.as_ref()?.next_deadline()).min()
    }

    pub(crate) fn leader(&self) -> Option<usize> {
        // A deposed leader may not know about the new epoch yet.
        let epoch = |at: &usize| self.replicas[*at].quorum.as_ref().map(Quorum::epoch);
        (0..self.replicas.len()).filter(|at| self.leads(*at)).max_by_key(epoch)
    }

    pub(crate) fn leads(&self, at: usize) -> bool {
        self.replicas[at].quorum.as_ref().is_some_and(|quorum| quorum.role() == RoleName::Leader)
    }
}
