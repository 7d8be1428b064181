//! A streams group (KIP-1071), in which two members share each process.
//!
//! * A task is active on one member, and runs once in a process.
//! * Once the faults stop, every task is active, and every stateful task has its standby tasks.

use super::broker::{Broker, BrokerConfig, Described};
use super::cluster::TOPICS;
use super::events::Event;
use super::membership::{Action, CLIENTS, Membership, PAUSE, Round, apply_event, check_exclusive, converges};
use super::requests::ClientConfig;
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use coordinator::streams_group::{Heartbeat, Role, StreamsRequest, StreamsResponse, TaskId};
use coordinator::{GroupRequest, GroupResponse};
use proptest::prelude::*;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    client: ClientConfig,
    clients: usize,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Client(usize, Action),
    StandbyReplicas(usize),
    Broker(Event),
}

pub(crate) struct StreamsGroup {
    broker: Broker,
    clients: Vec<Membership<(Role, TaskId)>>,
    standbys: usize,
}

fn request(heartbeat: Heartbeat) -> GroupRequest {
    GroupRequest::Streams(StreamsRequest::Heartbeat(Box::new(heartbeat)))
}

impl StreamsGroup {
    fn act(&mut self, at: usize, action: Action) -> Checked {
        let (client, broker) = (&mut self.clients[at], &mut self.broker);
        match action {
            Action::Poll { loses_response } => {
                if client.is_ready(broker) {
                    let heartbeat =
                        client.config.streams_heartbeat(client.identity.clone(), client.sends_all, at / 2);
                    client.send(
                        broker,
                        request(Heartbeat { owned: Some(client.owned.clone()), ..heartbeat }),
                    )?;
                }
                let Some(response) = client.receive(broker, loses_response) else { return Ok(()) };
                let GroupResponse::Streams(StreamsResponse::Heartbeat(result)) = response else {
                    fail!("StreamsGroupHeartbeat gets {response:?}")
                };
                let count = client.owned.len();
                client.update(result.map(|it| (it.epoch, it.assignment)).map_err(|it| it.error))?;
                if client.owned.len() > count {
                    self.check_owners()?;
                }
            }
            Action::Revoke => client.owned.retain(|it| client.assigned.contains(it)),
            Action::Stop { leaves: false } => _ = client.restart(broker),
            Action::Stop { leaves: true } => {
                let identity = client.restart(broker);
                let is_member = broker.describe()?.members().contains(&&identity.member);
                let response =
                    broker.call(request(client.config.streams_heartbeat(identity, false, at / 2)))?;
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
                claims.push(claim(Some(at / 2)));
                claims.extend((*role == Role::Active).then(|| claim(None)));
            }
        }
        check_exclusive(&mut self.broker, claims)
    }
}

impl Machine for StreamsGroup {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        (BrokerConfig::strategy(), ClientConfig::strategy(), 1..=CLIENTS)
            .prop_map(|(broker, client, clients)| Setup { broker, client, clients })
            .boxed()
    }

    fn operations() -> Kinds<Step> {
        let mut kinds = Action::kinds(false, Step::Client);
        kinds.push((3, (0..3usize).prop_map(Step::StandbyReplicas).boxed()));
        Event::added_to(kinds, Step::Broker)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let mut broker = Broker::new(setup.broker)?;
        let client = |at| Membership::new(&mut broker, (at == 1).then(|| "i".into()), setup.client);
        Ok(StreamsGroup { clients: (0..setup.clients).map(client).collect(), broker, standbys: 0 })
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Client(at, action) => self.act(at % self.clients.len(), action),
            Step::StandbyReplicas(count) => {
                self.standbys = count;
                self.broker
                    .change_cluster(|it| it.configure("group.streams.num.standby.replicas", count as u64));
                Ok(())
            }
            Step::Broker(event) => apply_event(&mut self.broker, &mut self.clients, event),
        }
    }

    fn audit(&mut self) -> Checked {
        self.check_owners()?;
        self.broker.audit()
    }

    fn finish(&mut self) -> Checked {
        self.broker.end_faults()?;
        let [stateful, stateless] = TOPICS.map(|topic| self.broker.cluster.partitions(topic).len());
        let standbys = self.standbys.min((self.clients.len() - 1) / 2);
        let (state, tasks) = match stateful.min(stateless) {
            0 => ("NotReady", [0, 0]),
            _ => ("Stable", [stateful + stateless, stateful * standbys]),
        };
        for at in 0..self.clients.len() {
            if !self.clients[at].is_ready(&self.broker) {
                self.act(at, Action::POLL)?;
            }
        }
        let round = || {
            for at in 0..self.clients.len() {
                self.act(at, Action::POLL)?;
                self.act(at, Action::Revoke)?;
            }
            let count = |role| self.clients.iter().flat_map(|it| &it.owned).filter(|it| it.0 == role).count();
            let group = self.broker.describe()?;
            let is_assigned = [Role::Active, Role::Standby].map(count) == tasks
                && matches!(&group, Described::Streams(it) if it.state == state);
            let has_its_members = group.has_exactly(self.clients.iter().map(|it| &it.identity));
            self.apply(Step::Broker(PAUSE))?;
            Ok(Round { has_its_members, is_assigned })
        };
        if converges(5, round)? {
            return self.broker.finish();
        }
        fail!("the group does not converge: {:?}\n{:?}", self.broker.describe()?, self.clients)
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.broker.effects(), self.clients)
    }
}
