//! A consumer group (KIP-848) with members of both protocols, so that it is upgraded and downgraded.
//!
//! * No two clients that are members own the same partition.
//! * Once the faults stop, the members own all partitions that they subscribe to, and no others.
//!
//! The model does not predict when a regular expression is resolved. In half of the cases, it does not
//! predict exact errors and epochs either.

use super::broker::{Broker, BrokerConfig, Described};
use super::classic_consumer::{Consumer, Phase, Polled};
use super::cluster::TOPICS;
use super::events::Event;
use super::membership::{Action, Membership, PAUSE, Round, apply_event, check_exclusive, converges};
use super::requests::{ClientConfig, GROUP, regex_matches};
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use coordinator::consumer_group::{ConsumerRequest, ConsumerResponse, Heartbeat};
use coordinator::{GroupRequest, GroupResponse};
use model::{PartitionIndex, PartitionKey};
use proptest::prelude::*;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    client: ClientConfig,
    /// The number of clients that use the consumer protocol. The first is static if there are several.
    clients: usize,
    classic_clients: usize,
    cooperative: bool,
    /// Whether the case ends with a failover after all clients of the consumer protocol have left.
    ends_classic: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Client(usize, Action),
    Broker(Event),
}

pub(crate) struct ConsumerGroup {
    setup: Setup,
    broker: Broker,
    clients: Vec<Membership<PartitionKey>>,
    classic: Vec<Consumer>,
}

fn request(heartbeat: Heartbeat) -> GroupRequest {
    GroupRequest::Consumer(ConsumerRequest::Heartbeat(Box::new(heartbeat)))
}

fn key(broker: &Broker, topic: &str, index: i32) -> PartitionKey {
    PartitionKey { topic: broker.cluster.id(topic), index: PartitionIndex(index) }
}

impl ConsumerGroup {
    fn act(&mut self, at: usize, action: Action) -> Checked {
        let (client, broker) = (&mut self.clients[at], &mut self.broker);
        match action {
            Action::Poll { loses_response } => {
                if client.is_ready(broker) {
                    let sender = client.identity.clone();
                    let mut heartbeat =
                        client.config.consumer_heartbeat(sender, client.sends_all, &broker.cluster);
                    heartbeat.owned = Some(client.owned.clone());
                    client.send(broker, request(heartbeat))?;
                }
                let Some(response) = client.receive(broker, loses_response) else { return Ok(()) };
                let GroupResponse::Consumer(ConsumerResponse::Heartbeat(mut result)) = response else {
                    fail!("ConsumerGroupHeartbeat gets {response:?}")
                };
                if let Some(regex) = result.as_mut().ok().and_then(|reply| reply.stale_regex.take()) {
                    let (member, matches) =
                        (client.identity.member.clone(), regex_matches(regex, &broker.cluster));
                    broker.call(GroupRequest::Consumer(ConsumerRequest::Matched {
                        group: GROUP.into(),
                        member,
                        matches,
                    }))?;
                }
                let count = client.owned.len();
                client.update(result.map(|it| (it.epoch, it.assignment)).map_err(|it| it.error))?;
                if client.owned.len() > count {
                    self.check_owners()?;
                }
            }
            Action::Revoke => client.owned.retain(|it| client.assigned.contains(it)),
            Action::Stop { leaves } => {
                let identity = client.restart(broker);
                if leaves {
                    let heartbeat = client.config.consumer_heartbeat(identity, false, &broker.cluster);
                    broker.call(request(heartbeat))?;
                }
            }
            Action::Configure(config) => client.configure(config),
            Action::Commit(age, fields) => {
                let keys =
                    Vec::from_iter(fields.partitions().map(|(topic, index)| key(broker, topic, index)));
                let members = if let Described::Consumer(group) = broker.describe()? {
                    group.members
                } else {
                    Vec::new()
                };
                let member = members.iter().find(|it| it.member == client.identity.member);
                let member = member.map(|it| (it.epoch, keys.iter().all(|key| it.assigned.contains(key))));
                client.commit(broker, age, fields, &keys, member)?;
            }
        }
        Ok(())
    }

    fn act_classic(&mut self, at: usize, action: Action) -> Checked {
        let (consumer, broker) = (&mut self.classic[at], &mut self.broker);
        match action {
            Action::Poll { .. } | Action::Revoke => {
                // A consumer group lets a removed consumer rejoin under its old ID. It has lost its
                // partitions.
                let rejoins = consumer.phase == Phase::Unjoined && !consumer.owned.is_empty();
                if rejoins && !broker.describe()?.members().contains(&&consumer.identity.member) {
                    consumer.owned.clear();
                }
                let partitions = broker.cluster.partitions(TOPICS[0]).len() as i32;
                if let Polled::Assigned = consumer.poll(broker, partitions)? {
                    self.check_owners()?;
                }
            }
            Action::Stop { leaves } => {
                let old = std::mem::replace(
                    consumer,
                    Consumer::new(None, self.setup.cooperative, self.setup.client),
                );
                if leaves {
                    broker.call(old.leave())?;
                }
            }
            Action::Configure(config) => self.setup.client = config,
            Action::Commit(_, fields) => _ = broker.commit(consumer.identity.clone(), fields)?,
        }
        Ok(())
    }

    fn check_owners(&mut self) -> Checked {
        let claims = claims(&self.broker, &self.clients, &self.classic);
        check_exclusive(&mut self.broker, claims)
    }

    fn round(&mut self) -> Checked<Round> {
        for at in 0..self.clients.len() + self.classic.len() {
            [Action::POLL, Action::Revoke, Action::POLL]
                .into_iter()
                .try_for_each(|it| self.apply(Step::Client(at, it)))?;
        }
        let group = self.broker.describe()?;
        let cluster = &self.broker.cluster;
        let partitions =
            |topics: &[&str]| BTreeSet::from_iter(topics.iter().flat_map(|it| cluster.partitions(it)));
        let mut subscribed = partitions(&TOPICS[..self.classic.len().min(1)]);
        subscribed.extend(self.clients.iter().flat_map(|it| partitions(it.config.topics)));
        let owned = claims(&self.broker, &self.clients, &self.classic).into_iter().map(|(key, _)| key);
        let is_stable = match &group {
            Described::Consumer(it) => it.state == "Stable" && !self.clients.is_empty(),
            Described::Classic(it) => it.state == "Stable",
            _ => false,
        };
        let is_assigned = is_stable
            && BTreeSet::from_iter(owned) == subscribed
            && self.clients.iter().all(|it| it.owned.is_subset(&partitions(it.config.topics)))
            && self.classic.iter().all(|it| it.phase == Phase::Consuming);
        let classic = self.classic.iter().map(|it| &it.identity);
        let has_its_members = group.has_exactly(self.clients.iter().map(|it| &it.identity).chain(classic));
        self.apply(Step::Broker(PAUSE))?;
        Ok(Round { has_its_members, is_assigned })
    }
}

/// Each partition that a client owns, with its member ID.
fn claims<'a>(
    broker: &Broker,
    clients: &'a [Membership<PartitionKey>],
    classic: &'a [Consumer],
) -> Vec<(PartitionKey, &'a String)> {
    let key = |index: &i32| key(broker, TOPICS[0], *index);
    let classic =
        classic.iter().flat_map(|it| it.owned.iter().map(|index| (key(index), &it.identity.member)));
    clients
        .iter()
        .flat_map(|it| it.owned.iter().map(|key| (*key, &it.identity.member)))
        .chain(classic)
        .collect()
}

impl Machine for ConsumerGroup {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let (broker, client) = (BrokerConfig::strategy(), ClientConfig::strategy());
        let (clients, classic_clients, flag) = (1..4usize, 0..3usize, any::<bool>());
        fields!(Setup { broker, client, clients, classic_clients, cooperative: flag, ends_classic: flag })
            .boxed()
    }

    fn operations() -> Kinds<Step> {
        Event::added_to(Action::kinds(false, Step::Client), Step::Broker)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let mut broker = Broker::new(setup.broker)?;
        let instance = |at| (at == 0 && setup.clients > 1).then(|| "i".into());
        let clients =
            (0..setup.clients).map(|at| Membership::new(&mut broker, instance(at), setup.client)).collect();
        let classic = vec![Consumer::new(None, setup.cooperative, setup.client); setup.classic_clients];
        Ok(ConsumerGroup { setup, broker, clients, classic })
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Client(at, action) => match at % (self.clients.len() + self.classic.len()) {
                at if at < self.clients.len() => self.act(at, action),
                at => self.act_classic(at - self.clients.len(), action),
            },
            // The classic protocol has no topic IDs, so it does not define who owns a recreated partition.
            Step::Broker(Event::DeleteTopic { topic, .. })
                if topic == TOPICS[0] && !self.classic.is_empty() =>
            {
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
        if self.setup.ends_classic && !self.classic.is_empty() {
            (0..self.clients.len()).try_for_each(|at| self.act(at, Action::Stop { leaves: true }))?;
            self.clients.clear();
            self.broker.change_log(LogEvent::Reload { lag: 0 })?;
        }
        if converges(10, || self.round())? {
            return self.broker.finish();
        }
        fail!(
            "the group does not converge: {:?}\n{:?}\n{:?}",
            self.broker.describe()?,
            self.clients,
            self.classic
        )
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.broker.effects(), self.clients)
    }
}
