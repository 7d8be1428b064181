//! A streams group (KIP-1071), in which two members share each process.
//!
//! * A task is active on one member, and runs once in a process.
//! * Once the faults stop, every task is active, and every stateful task has its standby tasks.
//! * With rack-aware tags, a task that has standbys is in both zones.
//! * Only a client that reports offsets gets warm-up tasks.
//! * A new process gets a stateful task only after its warm-up, also across a failover, and never closes it
//!   in between.
//!
//! The model does not predict when a regular expression is resolved. In half of the cases, it does not
//! predict exact errors and epochs either.

use super::broker::{Broker, BrokerConfig, Described};
use super::cluster::TOPICS;
use super::events::Event;
use super::membership::{Action, CLIENTS, Membership, PAUSE, Round, apply_event, check_exclusive, converges};
use super::requests::ClientConfig;
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use coordinator::streams_group::{Heartbeat, Role, StreamsRequest, StreamsResponse, TaskId};
use coordinator::{GroupRequest, GroupResponse};
use proptest::prelude::*;
use records::streams_group::KeyValue;
use std::collections::BTreeSet;

/// The offset and the end offset that a client reports for each of its standby and warm-up tasks.
type Position = (i64, i64);
const BEHIND: Position = (39_999, 50_000);
const CAUGHT_UP: Position = (40_000, 50_000);
const SMALL_CHANGELOG: Position = (0, 10);
const UNKNOWN_END: Position = (0, i64::MAX);

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    client: ClientConfig,
    /// For each client, whether it reports task offsets.
    clients: Vec<bool>,
    /// Whether a new process joins at the end.
    scales_out: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Client(usize, Action),
    StandbyReplicas(usize),
    WarmupReplicas(usize),
    RackAware(bool),
    Restore(usize, Position),
    Broker(Event),
}

pub(crate) struct StreamsGroup {
    broker: Broker,
    clients: Vec<Membership<(Role, TaskId)>>,
    /// `None` for a client that reports no task offsets.
    positions: Vec<Option<Position>>,
    processes: Vec<usize>,
    standbys: usize,
    warmups: usize,
    is_rack_aware: bool,
    scales_out: bool,
}

fn zone(process: usize) -> usize {
    process % 2
}

fn request(heartbeat: Heartbeat) -> GroupRequest {
    GroupRequest::Streams(StreamsRequest::Heartbeat(Box::new(heartbeat)))
}

impl StreamsGroup {
    fn act(&mut self, at: usize, action: Action) -> Checked {
        let (client, broker) = (&mut self.clients[at], &mut self.broker);
        let (position, process) = (self.positions[at], self.processes[at]);
        match action {
            Action::Poll { loses_response } => {
                if client.is_ready(broker) {
                    let mut heartbeat =
                        client.config.streams_heartbeat(client.identity.clone(), client.sends_all, process);
                    let replicas = client.owned.iter().filter(|it| it.0 != Role::Active);
                    let all_at = |offset: i64| replicas.clone().map(|it| (it.1.clone(), offset)).collect();
                    heartbeat.task_offsets = position.map(|it| all_at(it.0));
                    heartbeat.task_end_offsets = position.map(|it| all_at(it.1));
                    let tag = || vec![KeyValue { key: "zone".into(), value: zone(process).to_string() }];
                    heartbeat.tags = client.sends_all.then(tag);
                    heartbeat.owned = Some(client.owned.clone());
                    client.send(broker, request(heartbeat))?;
                }
                let Some(response) = client.receive(broker, loses_response) else { return Ok(()) };
                let GroupResponse::Streams(StreamsResponse::Heartbeat(result)) = response else {
                    fail!("StreamsGroupHeartbeat gets {response:?}")
                };
                let count = client.owned.len();
                client.update(result.map(|it| (it.epoch, it.assignment)).map_err(|it| it.error))?;
                if client.owned.len() > count {
                    let mut warmups = client.owned.iter().filter(|it| it.0 == Role::Warmup);
                    ensure!(
                        warmups.all(|it| position.is_some() && *it.1.subtopology == *"0"),
                        "a client cannot report the lag of its warm-up task: {client:?}"
                    );
                    let tasks = BTreeSet::from_iter(client.assigned.iter().map(|it| &it.1));
                    ensure!(tasks.len() == client.assigned.len(), "a task has two roles: {client:?}");
                    self.check_owners()?;
                }
            }
            Action::Revoke => client.owned.retain(|it| client.assigned.contains(it)),
            Action::Stop { leaves: false } => _ = client.restart(broker),
            Action::Stop { leaves: true } => {
                let identity = client.restart(broker);
                let is_member = broker.describe()?.members().contains(&&identity.member);
                let response =
                    broker.call(request(client.config.streams_heartbeat(identity, false, process)))?;
                ensure_eq!(
                    matches!(response, GroupResponse::Streams(StreamsResponse::Heartbeat(Ok(_)))),
                    is_member
                );
            }
            Action::Configure(config) => client.configure(config),
            Action::Commit(age, fields) => {
                let members = if let Described::Streams(group) = broker.describe()? {
                    group.members
                } else {
                    Vec::new()
                };
                let task = |(topic, partition)| {
                    let subtopology = if topic == TOPICS[0] { "0" } else { "1" }.into();
                    (Role::Active, TaskId { subtopology, partition })
                };
                let tasks = Vec::from_iter(fields.partitions().map(task));
                let (own, others): (Vec<_>, Vec<_>) =
                    members.iter().partition(|it| it.member == client.identity.member);
                let may_own = !others.iter().any(|it| tasks.iter().any(|task| it.assigned.contains(task)));
                client.commit(broker, age, fields, &tasks, own.first().map(|it| (it.epoch, may_own)))?;
            }
        }
        Ok(())
    }

    /// A member claims each task within its process, and an active task within the group too.
    fn check_owners(&mut self) -> Checked {
        let mut claims = Vec::new();
        for (at, client) in self.clients.iter().enumerate() {
            for (role, task) in &client.owned {
                let claim = |process| ((process, task.partition, &task.subtopology), &client.identity.member);
                claims.push(claim(Some(self.processes[at])));
                claims.extend((*role == Role::Active).then(|| claim(None)));
            }
        }
        // While a task changes its role, the member has it in both.
        claims.sort_unstable();
        claims.dedup();
        check_exclusive(&mut self.broker, claims)
    }

    fn poll_all(&mut self) -> Checked {
        for at in 0..self.clients.len() {
            self.act(at, Action::POLL)?;
            self.act(at, Action::Revoke)?;
        }
        Ok(())
    }

    fn converge(&mut self) -> Checked {
        let [stateful, stateless] = TOPICS.map(|topic| self.broker.cluster.partitions(topic).len());
        let standbys = self.standbys.min(self.processes[self.clients.len() - 1]);
        let (state, tasks) = match stateful.min(stateless) {
            0 => ("NotReady", [0, 0, 0]),
            _ => ("Stable", [stateful + stateless, stateful * standbys, 0]),
        };
        for at in 0..self.clients.len() {
            if !self.clients[at].is_ready(&self.broker) {
                self.act(at, Action::POLL)?;
            }
        }
        // A small changelog ends all queued warm-ups, so their number does not matter.
        self.positions.iter_mut().flatten().for_each(|it| *it = SMALL_CHANGELOG);
        let rounds_max = if self.warmups > 0 && self.positions.iter().any(Option::is_some) { 12 } else { 5 };
        let round = || {
            self.poll_all()?;
            let count = |role| self.clients.iter().flat_map(|it| &it.owned).filter(|it| it.0 == role).count();
            let group = self.broker.describe()?;
            let is_assigned = [Role::Active, Role::Standby, Role::Warmup].map(count) == tasks
                && matches!(&group, Described::Streams(it) if it.state == state);
            let has_its_members = group.has_exactly(self.clients.iter().map(|it| &it.identity));
            self.apply(Step::Broker(PAUSE))?;
            Ok(Round { has_its_members, is_assigned })
        };
        if converges(rounds_max, round)? {
            return self.check_zones();
        }
        fail!("the group does not converge: {:?}\n{:?}", self.broker.describe()?, self.clients)
    }

    fn check_zones(&self) -> Checked {
        let standbys = self.clients.iter().flat_map(|it| &it.owned).filter(|it| it.0 == Role::Standby);
        for (_, task) in standbys.filter(|_| self.is_rack_aware) {
            let holders = self
                .clients
                .iter()
                .zip(&self.processes)
                .filter(|it| it.0.owned.iter().any(|it| it.1 == *task));
            let zones = BTreeSet::from_iter(holders.map(|(_, process)| zone(*process)));
            ensure!(zones.len() == 2, "all copies of {task:?} are in one zone: {:?}", self.clients);
        }
        Ok(())
    }

    /// Adds a process to the stable group. It stays behind during a failover, and then catches up.
    fn scale_out(&mut self) -> Checked {
        let at = self.clients.len();
        self.positions.iter_mut().flatten().for_each(|it| *it = CAUGHT_UP);
        self.poll_all()?;
        self.clients.push(Membership::new(&mut self.broker, None, self.clients[0].config));
        self.positions.push(Some(BEHIND));
        self.processes.push(self.processes[at - 1] + 1);
        let stateful = |group: &StreamsGroup, role: Role| {
            let owned = group.clients[at].owned.iter().filter(|it| it.0 == role && *it.1.subtopology == *"0");
            BTreeSet::from_iter(owned.map(|it| it.1.partition))
        };
        for event in [PAUSE, PAUSE, Event::Log(LogEvent::Reload { lag: 0 }), PAUSE, PAUSE, PAUSE] {
            self.poll_all()?;
            let [active, warmups] = [Role::Active, Role::Warmup].map(|role| stateful(self, role));
            ensure!(active.is_empty(), "a task moves before its warm-up: {:?}", self.clients);
            ensure!(warmups.len() <= self.warmups, "too many warm-ups: {:?}", self.clients);
            self.apply(Step::Broker(event))?;
        }
        let warmups = stateful(self, Role::Warmup);
        self.positions[at] = Some(CAUGHT_UP);
        for _ in 0..5 {
            self.poll_all()?;
            let open = &stateful(self, Role::Warmup) | &stateful(self, Role::Active);
            ensure!(
                warmups.is_subset(&open),
                "a warm-up task closes before it is active: {:?}",
                self.clients
            );
            self.apply(Step::Broker(PAUSE))?;
        }
        ensure!(
            warmups.is_subset(&stateful(self, Role::Active)),
            "a warm-up does not end: {:?}",
            self.clients
        );
        Ok(())
    }
}

impl Machine for StreamsGroup {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let clients = prop::collection::vec(prop::bool::weighted(0.6), 1..=CLIENTS);
        (BrokerConfig::strategy(), ClientConfig::strategy(), clients, prop::bool::weighted(0.25))
            .prop_map(|(broker, client, clients, scales_out)| Setup { broker, client, clients, scales_out })
            .boxed()
    }

    fn operations() -> Kinds<Step> {
        let mut kinds = Action::kinds(false, Step::Client);
        kinds.push((3, (0..3usize).prop_map(Step::StandbyReplicas).boxed()));
        let position = prop::sample::select(&[BEHIND, CAUGHT_UP, SMALL_CHANGELOG, UNKNOWN_END][..]);
        kinds.extend(kinds![
            1 => (0..3usize).prop_map(Step::WarmupReplicas),
            2 => prop::bool::weighted(0.7).prop_map(Step::RackAware),
            8 => (0..CLIENTS, position).prop_map(|(at, position)| Step::Restore(at, position)),
        ]);
        Event::added_to(kinds, Step::Broker)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let mut broker = Broker::new(setup.broker)?;
        let client = |at| Membership::new(&mut broker, (at == 1).then(|| "i".into()), setup.client);
        Ok(StreamsGroup {
            clients: (0..setup.clients.len()).map(client).collect(),
            broker,
            positions: setup.clients.iter().map(|reports| reports.then_some(BEHIND)).collect(),
            processes: (0..setup.clients.len()).map(|at| at / 2).collect(),
            standbys: 0,
            warmups: 2,
            is_rack_aware: false,
            scales_out: setup.scales_out,
        })
    }

    fn apply(&mut self, step: Step) -> Checked {
        let mut configure = |name, value: &str| self.broker.change_cluster(|it| it.configure(name, value));
        match step {
            Step::Client(at, action) => self.act(at % self.clients.len(), action)?,
            Step::StandbyReplicas(count) => {
                self.standbys = count;
                configure("group.streams.num.standby.replicas", &count.to_string());
            }
            Step::WarmupReplicas(count) => {
                self.warmups = count;
                configure("group.streams.num.warmup.replicas", &count.to_string());
            }
            Step::RackAware(is_on) => {
                self.is_rack_aware = is_on;
                configure("group.streams.rack.aware.assignment.tags", if is_on { "zone" } else { "" });
            }
            Step::Restore(at, position) => {
                let own = &mut self.positions[at % self.clients.len()];
                *own = own.and(Some(position));
            }
            Step::Broker(event) => apply_event(&mut self.broker, &mut self.clients, event)?,
        }
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        self.check_owners()?;
        self.broker.audit()
    }

    fn finish(&mut self) -> Checked {
        self.broker.end_faults()?;
        self.converge()?;
        if self.scales_out && self.warmups > 0 {
            self.scale_out()?;
            self.converge()?;
        }
        self.broker.finish()
    }

    fn effects(&self) -> String {
        format!("{} {:?} {:?}", self.broker.effects(), self.clients, self.positions)
    }
}
