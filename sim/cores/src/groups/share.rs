//! A share group (KIP-932), whose requests to the share coordinator are delayed, fail or are abandoned.
//!
//! * A partition is assigned only after its state is initialized, and is not initialized while it is
//!   assigned.
//! * Only an empty group is reset or loses its state.
//! * Once the faults stop, every partition of a subscribed topic is assigned, and each subscriber has one.
//!
//! The model does not predict when a regular expression is resolved. In half of the cases, it does not
//! predict exact errors and epochs either.

use super::broker::{Broker, BrokerConfig, Described};
use super::cluster::TOPICS;
use super::events::Event;
use super::membership::{Action, CLIENTS, Membership, PAUSE, Round, apply_event, converges};
use super::requests::{ClientConfig, GROUP};
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use coordinator::share_group::{Assignment, ShareMembership, ShareRequest, ShareResponse, StateWork};
use coordinator::{GroupRequest, GroupResponse, Token};
use model::{PartitionIndex, PartitionKey};
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    client: ClientConfig,
    clients: usize,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Client(usize, Action),
    /// The share coordinator responds to one of the initializations, and fails it for this partition.
    Initialize {
        index: usize,
        failed_partition: i32,
    },
    AlterOffsets(&'static str),
    DeleteOffsets(&'static str),
    Broker(Event),
}

pub(crate) struct ShareGroup {
    broker: Broker,
    clients: Vec<Membership<PartitionKey>>,
    initializations: Vec<StateWork>,
    /// The partitions that have state at the share coordinator.
    has_state: BTreeSet<PartitionKey>,
}

fn request(request: ShareRequest) -> GroupRequest {
    GroupRequest::Share(GROUP.into(), request)
}

fn keys(assignment: &Assignment) -> impl Iterator<Item = PartitionKey> {
    assignment.iter().flat_map(|(&topic, indexes)| {
        indexes.iter().map(move |&index| PartitionKey { topic, index: PartitionIndex(index) })
    })
}

impl ShareGroup {
    fn poll(&mut self, at: usize, loses_response: bool) -> Checked {
        let client = &mut self.clients[at];
        if client.is_ready(&self.broker) {
            let heartbeat = client.config.share_heartbeat(client.identity.clone(), client.sends_all);
            let token = client.send(&mut self.broker, request(ShareRequest::Heartbeat(heartbeat)))?;
            self.check_response(token)?;
        }
        let client = &mut self.clients[at];
        match client.receive(&mut self.broker, loses_response) {
            None => {}
            Some(GroupResponse::Share(ShareResponse::Membership(it))) => {
                self.initializations.extend(it.work);
                client.update(Ok((it.epoch, it.assignment.map(|it| keys(&it).collect()))))?;
                // The assignment is not exclusive, so there is nothing to revoke.
                client.owned.clear();
            }
            Some(GroupResponse::Share(ShareResponse::Rejected(it))) => client.update(Err(it.error))?,
            Some(other) => fail!("ShareGroupHeartbeat gets {other:?}"),
        }
        Ok(())
    }

    fn check_response(&mut self, token: Token) -> Checked {
        let Some(GroupResponse::Share(ShareResponse::Membership(ShareMembership {
            assignment, work, ..
        }))) = self.broker.peek(token)
        else {
            return Ok(());
        };
        for key in assignment.iter().flat_map(keys) {
            ensure!(self.has_state.contains(&key), "{key} is assigned without state");
        }
        if let Some(work) = work.clone()
            && let Described::Share(group) = self.broker.describe()?
        {
            for key in group.members.iter().flat_map(|it| keys(&it.assignment)) {
                ensure!(!work.partitions.contains(&key), "the state of {key} is erased while it is assigned");
            }
        }
        Ok(())
    }

    fn perform(&mut self, work: StateWork, failed_partition: i32) -> Checked {
        let (failed, done): (BTreeSet<_>, _) =
            work.partitions.iter().partition(|key| key.index.0 == failed_partition);
        self.has_state = if work.deletes { &self.has_state - &done } else { &self.has_state | &done };
        self.broker.call(request(ShareRequest::Done { work, failed })).map(drop)
    }

    fn administer(&mut self, change: ShareRequest) -> Checked {
        let GroupResponse::Share(ShareResponse::Work(work)) = self.broker.call(request(change))? else {
            return Ok(());
        };
        ensure_eq!(self.broker.member_count(GROUP)?, 0, "the offsets of a group with members change");
        self.broker.change_log(LogEvent::COMMIT_ALL)?;
        if work.deletes {
            return self.perform(work, -1);
        }
        self.initializations.push(work);
        Ok(())
    }

    fn has_converged(&self) -> bool {
        let of_topic = |topic| self.broker.cluster.partitions(topic);
        let subscribed = self.clients.iter().flat_map(|it| it.config.topics).copied().flat_map(of_topic);
        let has_its_topics = |it: &Membership<PartitionKey>| {
            TOPICS.into_iter().filter(|topic| of_topic(topic).len() > 0).all(|topic| {
                of_topic(topic).any(|key| it.assigned.contains(&key)) == it.config.topics.contains(&topic)
            })
        };
        BTreeSet::from_iter(subscribed) == self.clients.iter().flat_map(|it| &it.assigned).copied().collect()
            && self.clients.iter().all(has_its_topics)
    }
}

impl Machine for ShareGroup {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        (BrokerConfig::strategy(), ClientConfig::strategy(), 1..=CLIENTS)
            .prop_map(|(broker, client, clients)| Setup { broker, client, clients })
            .boxed()
    }

    fn operations() -> Kinds<Step> {
        let mut kinds = Action::kinds(true, Step::Client);
        kinds.extend(kinds![
            12 => fields!(Step::Initialize { index: 0..3usize, failed_partition: -1..20 }),
            2 => select(&TOPICS[..]).prop_map(Step::AlterOffsets),
            2 => select(&TOPICS[..]).prop_map(Step::DeleteOffsets),
        ]);
        Event::added_to(kinds, Step::Broker)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let mut broker = Broker::new(setup.broker)?;
        let clients = (0..setup.clients).map(|_| Membership::new(&mut broker, None, setup.client)).collect();
        Ok(ShareGroup { broker, clients, initializations: Vec::new(), has_state: BTreeSet::new() })
    }

    fn apply(&mut self, step: Step) -> Checked {
        let (count, broker) = (self.clients.len(), &mut self.broker);
        match step {
            Step::Client(at, Action::Poll { loses_response }) => self.poll(at % count, loses_response)?,
            Step::Client(at, Action::Configure(config)) => self.clients[at % count].configure(config),
            Step::Client(at, Action::Stop { leaves }) => {
                let identity = self.clients[at % count].restart(broker);
                if leaves {
                    let is_member = broker.describe()?.members().contains(&&identity.member);
                    let heartbeat = self.clients[at % count].config.share_heartbeat(identity, false);
                    let response = broker.call(request(ShareRequest::Heartbeat(heartbeat)))?;
                    ensure_eq!(
                        matches!(response, GroupResponse::Share(ShareResponse::Membership(_))),
                        is_member
                    );
                }
            }
            Step::Client(_, action) => unreachable!("a share consumer has no {action:?}"),
            Step::Initialize { .. } if self.initializations.is_empty() => {}
            Step::Initialize { index, failed_partition } => {
                let work = self.initializations.remove(index % self.initializations.len());
                self.perform(work, failed_partition)?;
            }
            Step::AlterOffsets(topic) => {
                self.administer(ShareRequest::Reset(self.broker.cluster.partitions(topic).collect()))?
            }
            Step::DeleteOffsets(topic) => {
                self.administer(ShareRequest::DeleteState(Some([self.broker.cluster.id(topic)].into())))?
            }
            // The commit could create a classic group with the share group's ID.
            Step::Broker(Event::Commit(GROUP, _)) => {}
            Step::Broker(event) => apply_event(broker, &mut self.clients, event)?,
        }
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        self.broker.audit()
    }

    fn finish(&mut self) -> Checked {
        self.broker.end_faults()?;
        let round = || {
            (0..self.clients.len()).try_for_each(|at| self.poll(at, false))?;
            std::mem::take(&mut self.initializations)
                .into_iter()
                .try_for_each(|work| self.perform(work, -1))?;
            let (is_assigned, group) = (self.has_converged(), self.broker.describe()?);
            let has_its_members = group.has_exactly(self.clients.iter().map(|it| &it.identity));
            self.apply(Step::Broker(PAUSE))?;
            Ok(Round { has_its_members, is_assigned })
        };
        // Three rounds may pass before the coordinator repeats an abandoned initialization.
        if converges(5, round)? {
            return self.broker.finish();
        }
        fail!("the group does not converge: {:?}\n{:?}", self.broker.describe()?, self.clients)
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.broker.effects(), self.clients)
    }
}
