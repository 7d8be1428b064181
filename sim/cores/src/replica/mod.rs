//! Replication with up to three replicas and a model controller: every record that a leader
//! commits is in the log of every later leader, and each leader decides as the model in [`expected`] does.
//!
//! Fsyncs and message deliveries are separate steps, and a power cut loses data that was not fsynced.
//! Messages between replicas and the controller may be delayed, duplicated or lost. Each replica deletes
//! committed records independently.

mod controller;
mod events;
mod expected;
mod stored;

use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use events::{Event, events};
use expected::{Expected, Input, acknowledged_end};
use model::config::Durability;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, EpochEnd, Instant, LeaderEpoch, Offset, PartitionEpoch};
use proptest::prelude::*;
use replica::*;
use stored::{Log, Record};

const ALL: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];
/// Maximum number of fault-free rounds in which the replicas must converge.
const ROUNDS_MAX: usize = 60;
/// The number of appends in [`Event::Load`].
const LOAD_ROUNDS: usize = 4;

#[derive(Debug)]
enum Role {
    Leader(Leader),
    Follower(Follower),
}

impl Role {
    fn high_watermark(&self) -> Offset {
        match self {
            Role::Leader(leader) => leader.high_watermark(),
            Role::Follower(follower) => follower.high_watermark(),
        }
    }
}

/// A broker's replica. Its log outlives its process.
#[derive(Debug)]
struct Replica {
    log: Log,
    /// Broker epoch and role; `None` while the process is down.
    up: Option<(BrokerEpoch, Role)>,
    /// Checkpointed high watermark.
    checkpoint: Offset,
    /// The model of its last leadership.
    expected: Option<Expected>,
}

impl Replica {
    fn end_of(&self, epoch: LeaderEpoch) -> Option<EpochEnd> {
        let leads = matches!(self.up, Some((_, Role::Leader(_))));
        self.log.end_of(epoch, self.role_epoch().filter(|_| leads))
    }

    fn role_epoch(&self) -> Option<LeaderEpoch> {
        self.up.as_ref().map(|(_, role)| match role {
            Role::Leader(leader) => leader.epoch(),
            Role::Follower(follower) => follower.epoch(),
        })
    }
}

/// The partition's state at the controller.
#[derive(Debug)]
struct ControllerState {
    leader: Option<BrokerId>,
    isr: Vec<BrokerId>,
    /// Eligible leader replicas, which may lead when no ISR member is alive. They have all committed records,
    /// because nothing commits while the ISR is below the minimum.
    elr: Vec<BrokerId>,
    leader_epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    /// The incarnation of each broker that is not fenced.
    alive: [Option<BrokerEpoch>; 3],
}

#[derive(Debug)]
struct HeldFetch {
    follower: BrokerId,
    epoch: LeaderEpoch,
    last: LeaderEpoch,
    from: Offset,
    durable: Offset,
    start: Offset,
    broker: BrokerEpoch,
}

#[derive(Debug)]
pub(crate) struct Cluster {
    lag_max: Duration,
    durability: Durability,
    min: usize,
    /// Number of replicas: three, or two, which reaches edge cases sooner.
    count: usize,
    replicas: Vec<Replica>,
    controller: ControllerState,
    committed: Vec<(i32, u32)>,
    held: Option<HeldFetch>,
    held_proposal: Option<(BrokerId, Proposal)>,
    now: Instant,
    incarnations: i64,
    values: u32,
    /// The batches of [`Event::Load`]. A follower may need a further round to fetch each.
    load_batches: usize,
}

impl Cluster {
    fn new(durability: Durability, min: usize, count: usize, lag_max: Duration) -> Checked<Cluster> {
        let replica = || Replica { log: Log::new(), up: None, checkpoint: Offset::ZERO, expected: None };
        let controller = ControllerState {
            leader: None,
            isr: ALL[..count].to_vec(),
            elr: Vec::new(),
            leader_epoch: LeaderEpoch(0),
            partition_epoch: PartitionEpoch(0),
            alive: [None; 3],
        };
        let mut cluster = Cluster {
            lag_max,
            durability,
            min,
            count,
            replicas: (0..count).map(|_| replica()).collect(),
            controller,
            committed: Vec::new(),
            held: None,
            held_proposal: None,
            now: Instant(1),
            incarnations: 0,
            values: 0,
            load_batches: 0,
        };
        (0..count).try_for_each(|at| cluster.start(at))?;
        (0..count).try_for_each(|at| cluster.publish_metadata(at))?;
        Ok(cluster)
    }

    fn isr(&self) -> Isr {
        Isr::new(&ALL[..self.count], &self.controller.isr, self.min)
    }

    fn run(&mut self, event: Event) -> Checked {
        if event.at().is_some_and(|at| at >= self.count) {
            return Ok(());
        }
        self.now = self.now + Duration::from_millis(1);
        match event {
            Event::Produce(at, records) => self.produce(at, records)?,
            Event::Sync(at) => self.sync(at)?,
            Event::AdvanceStart(at, share) => self.advance_start(at, share)?,
            Event::Fetch(at, delivered) => self.fetch(at, delivered)?,
            Event::Hold(at) => self.held = self.build_fetch(at),
            Event::Late => {
                if let Some(held) = self.held.take() {
                    let _lost_response = self.serve(&held)?;
                }
            }
            Event::Tick(at, ms) => {
                self.now = self.now + Duration::from_millis(ms.into());
                self.lead(at, Input::Tick)?;
            }
            Event::Load(ms) => self.load(ms)?,
            Event::Propose(at, delivered) => self.propose(at, delivered)?,
            Event::HoldProposal(at) => {
                if let Some((_, Role::Leader(leader))) = &self.replicas[at].up {
                    self.held_proposal = leader.proposal().map(|proposal| (ALL[at], proposal.clone()));
                }
            }
            Event::ProposeTwice(at, fenced) => {
                let sequence = [Event::HoldProposal(at), Event::Fence(fenced), Event::Propose(at, true)];
                sequence.into_iter().chain([Event::Unfence(fenced)]).try_for_each(|event| self.run(event))?;
            }
            Event::LateProposal => {
                if let Some((leader, proposal)) = self.held_proposal.take() {
                    let _lost_response = self.decide(leader, &proposal);
                }
            }
            Event::Min(min) => {
                self.min = min;
                // The leader may now commit without the ELR members.
                if self.controller.isr.len() >= min.min(self.count) {
                    self.controller.elr.clear();
                }
            }
            Event::Publish(at) => self.publish_metadata(at)?,
            Event::Fence(at) => self.fence(at)?,
            Event::Unfence(at) => self.unfence(at)?,
            Event::Kill(at) => self.stop(at)?,
            Event::PowerCut(at) => {
                self.stop(at)?;
                let replica = &mut self.replicas[at];
                replica.log.truncate(replica.log.durable);
                if self.durability == Durability::PageCache {
                    self.lost(at)?;
                }
            }
            Event::Start(at) if self.replicas[at].up.is_none() => self.start(at)?,
            Event::Start(_) => {}
        }
        Ok(())
    }

    /// The leader appends before each fetch, so no follower fetches from the log end.
    fn load(&mut self, interval_ms: u8) -> Checked {
        let Some(leader) = self.controller.leader.map(|id| id.0 as usize) else { return Ok(()) };
        self.load_batches += LOAD_ROUNDS;
        for _ in 0..LOAD_ROUNDS {
            self.produce(leader, 1)?;
            for at in 0..self.count {
                self.fetch(at, true)?;
                self.sync(at)?;
            }
            self.run(Event::Tick(leader, interval_ms))?;
        }
        Ok(())
    }

    /// Applies an input to a leader, and compares the result with the model.
    fn lead(&mut self, at: usize, input: Input) -> Checked {
        let Replica { log, up: Some((_, Role::Leader(leader))), expected, .. } = &mut self.replicas[at]
        else {
            return Ok(());
        };
        let (expected, ends, now) = (expected.as_mut().required()?, log.ends(), self.now);
        let is_idle_tick = matches!(input, Input::Tick) && leader.is_idle();
        let step = input.apply(leader, ends, now);
        ensure!(!is_idle_tick || step == Step::default(), "an idle leader's tick has an effect: {step:?}");
        ensure_eq!(step, expected.step(&input, ends, now), "leader {at} handles {input:?} wrongly");
        expected.check(leader, ends, now)?;
        step.advance.map_or(Ok(()), |advance| self.commit(at, advance.to))
    }

    /// Checks a leader's high watermark against the records committed so far.
    fn commit(&mut self, at: usize, to: Offset) -> Checked {
        let log = &self.replicas[at].log;
        let both = to.0.min(self.committed.len() as i64);
        ensure!(log.contains_prefix(&self.committed[..both as usize]), "conflicting records are committed");
        self.committed.extend((both..to.0).map(|offset| log.at(offset)));
        Ok(())
    }

    fn produce(&mut self, at: usize, records: u8) -> Checked {
        let replica = &mut self.replicas[at];
        let Some((_, Role::Leader(leader))) = &replica.up else { return Ok(()) };
        let first = self.values + 1;
        self.values += u32::from(records);
        replica.log.append(leader.epoch().0, first..=self.values)?;
        self.lead(at, Input::Appended)
    }

    fn sync(&mut self, at: usize) -> Checked {
        let replica = &mut self.replicas[at];
        if replica.up.is_none() {
            return Ok(());
        }
        replica.log.durable = replica.log.end();
        let end = replica.log.ends().durable;
        if let Some((_, Role::Follower(follower))) = &mut replica.up {
            follower.synced(end);
        }
        self.lead(at, Input::Synced)
    }

    fn advance_start(&mut self, at: usize, share: u8) -> Checked {
        let Replica { log, up: Some((_, role)), .. } = &mut self.replicas[at] else { return Ok(()) };
        let known = role.high_watermark();
        let deletable = known.0.min(log.durable) - log.start();
        if deletable <= 0 {
            return Ok(());
        }
        let to = log.start() + i64::from(share) % (deletable + 1);
        ensure!(to <= self.committed.len() as i64, "uncommitted records are deleted");
        log.advance_start(to)?;
        match role {
            Role::Leader(leader) => leader.start_moved(Offset(to)),
            Role::Follower(follower) => follower.start_moved(Offset(to)),
        }
        Ok(())
    }

    fn build_fetch(&self, at: usize) -> Option<HeldFetch> {
        let replica = &self.replicas[at];
        let Some((broker, Role::Follower(follower))) = &replica.up else { return None };
        // One of the brokers never fetches during its fsync.
        let from = follower.position().or(follower.early_position().filter(|_| at != 2))?;
        let durable = acknowledged_end(self.durability, follower.ends());
        let (epoch, last, start) = (follower.epoch(), replica.log.last_epoch(), Offset(replica.log.start()));
        Some(HeldFetch { follower: ALL[at], epoch, last, from, durable, start, broker: *broker })
    }

    /// Handles a fetch on the leader. Returns the response and the records.
    fn serve(&mut self, fetch: &HeldFetch) -> Checked<Option<(LeaderResponse, Vec<Record>)>> {
        let follower = fetch.follower.0 as usize;
        let leader = (0..self.count).find(|at| {
            let replica = &self.replicas[*at];
            matches!(&replica.up, Some((_, Role::Leader(leader))) if leader.epoch() == fetch.epoch)
        });
        let Some(leader) = leader else { return Ok(None) };
        let eligible = self.controller.alive[follower] == Some(fetch.broker);
        let replica = &self.replicas[leader];
        let ends = replica.log.ends();
        let known = replica.end_of(fetch.last);
        let records = replica.log.read(fetch.from.0.max(ends.start.0));
        let found = match fit(fetch.from, fetch.last, ends.start, known) {
            Fit::Diverges(theirs) => {
                FetchOutcome::Diverges { theirs, ours: self.replicas[follower].end_of(theirs.epoch) }
            }
            Fit::Agrees if fetch.from <= ends.log.0 => {
                FetchOutcome::Records { first: records.first().map(|first| Offset(first.batch)) }
            }
            _ => FetchOutcome::OutOfRange,
        };
        if let FetchOutcome::Records { .. } = found {
            let fetched = Fetched {
                from: fetch.from,
                durable: fetch.durable,
                start: fetch.start,
                broker: Some(fetch.broker),
                eligible,
            };
            self.lead(leader, Input::Fetched(fetch.follower, fetched))?;
        }
        let Some((_, Role::Leader(leading))) = &self.replicas[leader].up else {
            unreachable!("the replica is the leader")
        };
        let high_watermark = leading.high_watermark();
        Ok(Some((LeaderResponse { from: fetch.from, high_watermark, start: ends.start, found }, records)))
    }

    fn fetch(&mut self, at: usize, delivered: bool) -> Checked {
        let Some(fetch) = self.build_fetch(at) else { return Ok(()) };
        let Some((response, records)) = self.serve(&fetch)?.filter(|_| delivered) else { return Ok(()) };
        let Replica { log, up, .. } = &mut self.replicas[at];
        let Some((_, Role::Follower(follower))) = up else { unreachable!("the replica is a follower") };
        let action = follower.handle_response(&response);
        match action {
            FollowerAction::Nothing | FollowerAction::Append => {}
            FollowerAction::Cut(to) => {
                log.truncate(to.0);
                let lost = follower.truncated(log.ends());
                ensure_eq!(lost, None, "committed records were truncated");
            }
            FollowerAction::StartOver(at) | FollowerAction::AppendFrom(at) => {
                // An empty log has nothing to lose, so it may move back to the start of the batch that
                // contains its start offset.
                let empty = log.start() == log.end();
                ensure!(
                    empty || follower.high_watermark() <= at.max(response.start),
                    "committed records were discarded"
                );
                log.start_over(at.0);
                follower.started_over(log.ends());
            }
        }
        if matches!(action, FollowerAction::Append | FollowerAction::AppendFrom(_)) {
            log.copy(&records)?;
            follower.appended(log.ends().log);
        }
        if !matches!(response.found, FetchOutcome::Records { .. }) {
            return Ok(());
        }
        let (from, ends) = (follower.high_watermark(), follower.ends());
        let to = response.high_watermark.min(acknowledged_end(self.durability, ends)).max(from);
        let start = Some(response.start.min(to)).filter(|start| *start > ends.start);
        ensure_eq!(follower.update_offsets(&response), ((to > from).then_some(Advance { from, to }), start));
        if let Some(start) = start.filter(|start| start.0 <= log.durable) {
            log.advance_start(start.0)?;
            follower.start_moved(start);
        }
        Ok(())
    }

    fn propose(&mut self, at: usize, delivered: bool) -> Checked {
        let Some((_, Role::Leader(leader))) = &self.replicas[at].up else { return Ok(()) };
        let Some(proposal) = leader.proposal().cloned() else { return Ok(()) };
        let result = self.decide(ALL[at], &proposal);
        let result = if delivered { result } else { ProposalResult::Unheard };
        self.lead(at, Input::Completed(proposal.partition_epoch, result))
    }

    /// Stops the process and fences the broker.
    fn stop(&mut self, at: usize) -> Checked {
        let replica = &mut self.replicas[at];
        if let Some((_, role)) = replica.up.take() {
            replica.checkpoint = role.high_watermark();
            self.fence(at)?;
        }
        Ok(())
    }

    fn start(&mut self, at: usize) -> Checked {
        self.incarnations += 1;
        let broker = BrokerEpoch(self.incarnations);
        self.controller.alive[at] = Some(broker);
        let replica = &mut self.replicas[at];
        // Recovery fsyncs the log before the replica acknowledges anything.
        replica.log.durable = replica.log.end();
        replica.log.restart();
        let ends = replica.log.ends();
        let follower = Follower::new(LeaderEpoch(-1), None, self.durability, ends, replica.checkpoint);
        replica.up = Some((broker, Role::Follower(follower)));
        self.elect()
    }

    fn publish_metadata(&mut self, at: usize) -> Checked {
        let ControllerState { leader, leader_epoch: epoch, partition_epoch, alive, .. } = self.controller;
        let (isr, config, now) = (self.isr(), self.config(), self.now);
        let replica = &mut self.replicas[at];
        let ends = replica.log.ends();
        let known = replica.role_epoch();
        let Some((_, role)) = &mut replica.up else { return Ok(()) };
        let (mine, known) = (leader == Some(ALL[at]), known.expect("a running replica has a role"));
        let leadership = Leadership { epoch, isr, partition_epoch };
        let committed = role.high_watermark();
        if mine && matches!(role, Role::Leader(_)) {
            self.lead(at, Input::Partition(leadership))?;
            self.lead(at, Input::Brokers(alive))?;
        } else if mine && epoch > known {
            let expected = Expected::new(ALL[at], leadership.clone(), config, ends, committed, now);
            let leader = Leader::new(ALL[at], leadership, config, ends, committed, now);
            expected.check(&leader, ends, now)?;
            let high_watermark = leader.high_watermark();
            *role = Role::Leader(leader);
            replica.expected = Some(expected);
            self.commit(at, high_watermark)?;
        } else if epoch > known {
            *role = Role::Follower(Follower::new(epoch, leader, config.durability, ends, committed));
        }
        Ok(())
    }

    fn config(&self) -> LeaderConfig {
        LeaderConfig { durability: self.durability, lag_max: self.lag_max }
    }

    /// Ends all faults: starts and unfences every broker, then replicates until the replicas converge.
    fn settle(&mut self) -> Checked {
        (0..self.count).try_for_each(|at| self.run(Event::Start(at)))?;
        (0..self.count).try_for_each(|at| self.run(Event::Unfence(at)))?;
        for _ in 0..ROUNDS_MAX + self.load_batches {
            let same =
                |log: &Log| log.end() == self.committed.len() as i64 && log.contains_prefix(&self.committed);
            let agreed = self.replicas.iter().all(|replica| same(&replica.log));
            if agreed && self.controller.isr.len() == self.count {
                return Ok(());
            }
            for at in 0..self.count {
                self.run(Event::Publish(at))?;
                self.run(Event::Fetch(at, true))?;
                self.run(Event::Sync(at))?;
                self.run(Event::Propose(at, true))?;
            }
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    durability: Durability,
    min_isr: usize,
    replicas: usize,
    lag_max_ms: u64,
}

impl Machine for Cluster {
    type Setup = Setup;
    type Operation = Event;

    fn setup() -> BoxedStrategy<Setup> {
        fields!(Setup {
            durability: prop::sample::select(&[Durability::Durable, Durability::PageCache][..]),
            min_isr: 1..4usize,
            replicas: 2..4usize,
            lag_max_ms: 30..400u64
        })
        .boxed()
    }

    fn operations() -> Kinds<Event> {
        events()
    }

    fn create(setup: Setup) -> Checked<Cluster> {
        Cluster::new(setup.durability, setup.min_isr, setup.replicas, Duration::from_millis(setup.lag_max_ms))
    }

    fn apply(&mut self, event: Event) -> Checked {
        self.run(event)
    }

    fn finish(&mut self) -> Checked {
        self.settle()?;
        ensure_eq!(self.controller.isr.len(), self.count, "a replica is not back in the ISR: {self:?}");
        for Replica { log, .. } in &self.replicas {
            ensure!(log.contains_prefix(&self.committed), "committed records are missing from {log:?}");
            ensure_eq!(log.end(), self.committed.len() as i64, "a part of the log is not committed");
        }
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{:?}", (&self.replicas, &self.controller, self.min, &self.held, &self.held_proposal))
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
