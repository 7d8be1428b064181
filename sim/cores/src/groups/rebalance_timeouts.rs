//! A consumer or streams group in which one member keeps its session, but omits a step of a rebalance.
//!
//! * The coordinator removes that member exactly at its rebalance timeout, and no other member.
//! * Heartbeats, new subscriptions and new target assignments do not postpone the timeout.
//! * A new coordinator starts it again, unless the member owes only a SyncGroup, which the log does not show.
//! * A classic member that sends no heartbeats is removed exactly at the session timeout of its JoinGroup.

use super::broker::{Broker, BrokerConfig};
use super::membership::Membership;
use super::requests::ClientConfig;
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use coordinator::consumer_group::{ConsumerRequest, ConsumerResponse};
use coordinator::streams_group::{Role, StreamsRequest, StreamsResponse, TaskId};
use coordinator::{GroupError, GroupRequest, GroupResponse, Member, Sync};
use model::time::Duration;
use model::{Instant, PartitionKey};
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::BTreeSet;

const PEERS_MAX: usize = 3;

/// The step that the slow member omits.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Omission {
    PartitionRevocation,
    TaskRevocation,
    /// A classic member of a consumer group omits this request.
    JoinGroup,
    SyncGroup,
}

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    client: ClientConfig,
    omission: Omission,
    rebalance_timeout_s: u64,
    is_static: bool,
}

/// Every member that is not silent sends a heartbeat after each step.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// Less than the shortest session timeout and rebalance timeout.
    Wait { ms: u64 },
    /// Members that cooperate join or leave, until there are this many.
    Peers(usize),
    /// The slow member revokes or rejoins, before its timeout.
    Cooperate,
    /// The slow member subscribes to these topics.
    Subscribe(&'static [&'static str]),
    /// A classic slow member sends no heartbeats until it is removed or rejoins, or the coordinator changes.
    Silence,
    /// A new coordinator loads the log.
    Reload { lag: usize },
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Owned {
    Partition(PartitionKey),
    Task((Role, TaskId)),
}

type Client = Membership<Owned>;

pub(crate) struct SlowMember {
    broker: Broker,
    omission: Omission,
    slow: Client,
    /// The first one never leaves, so that the group keeps its type.
    peers: Vec<Client>,
    /// The start of the slow member's rebalance timeout.
    owes_since: Option<Instant>,
    silent_since: Option<Instant>,
}

/// The heartbeat of `sender`, with what `client` owns.
fn heartbeat(broker: &Broker, client: &Client, sender: Member, process: Option<usize>) -> GroupRequest {
    let (mut partitions, mut tasks) = (BTreeSet::new(), BTreeSet::new());
    for owned in client.owned.iter().cloned() {
        match owned {
            Owned::Partition(key) => partitions.insert(key),
            Owned::Task(task) => tasks.insert(task),
        };
    }
    let is_full = client.sends_all && sender.generation >= 0;
    if let Some(process) = process {
        let mut it = client.config.streams_heartbeat(sender, is_full, process);
        it.owned = Some(tasks);
        GroupRequest::Streams(StreamsRequest::Heartbeat(Box::new(it)))
    } else {
        let mut it = client.config.consumer_heartbeat(sender, is_full, &broker.cluster);
        it.owned = Some(partitions);
        GroupRequest::Consumer(ConsumerRequest::Heartbeat(Box::new(it)))
    }
}

/// Sends a heartbeat and applies its response. Only a member of a streams group has a `process`.
fn poll(broker: &mut Broker, client: &mut Client, process: Option<usize>) -> Checked {
    let request = heartbeat(broker, client, client.identity.clone(), process);
    client.sends_all = false;
    let result = match broker.call(request)? {
        GroupResponse::Consumer(ConsumerResponse::Heartbeat(result)) => result
            .map(|it| (it.epoch, it.assignment.map(|all| all.into_iter().map(Owned::Partition).collect()))),
        GroupResponse::Streams(StreamsResponse::Heartbeat(result)) => {
            result.map(|it| (it.epoch, it.assignment.map(|all| all.into_iter().map(Owned::Task).collect())))
        }
        other => fail!("a heartbeat gets {other:?}"),
    };
    client.update(result.map_err(|it| it.error))
}

impl SlowMember {
    fn is_classic(&self) -> bool {
        matches!(self.omission, Omission::JoinGroup | Omission::SyncGroup)
    }

    fn process(&self, number: usize) -> Option<usize> {
        (self.omission == Omission::TaskRevocation).then_some(number)
    }

    fn poll_all(&mut self) -> Checked {
        for at in 0..self.peers.len() {
            let (process, peer) = (self.process(at), &mut self.peers[at]);
            poll(&mut self.broker, peer, process)?;
            peer.owned = peer.assigned.clone();
        }
        let owes = if self.is_classic() {
            self.silent_since.is_none() && self.poll_classic()?
        } else {
            let process = self.process(PEERS_MAX);
            poll(&mut self.broker, &mut self.slow, process)?;
            self.slow.owned != self.slow.assigned
        };
        self.owes_since = self.owes_since.or(owes.then_some(self.broker.now));
        Ok(())
    }

    /// Returns whether the coordinator has told the member to rejoin.
    fn poll_classic(&mut self) -> Checked<bool> {
        if self.slow.identity.generation == 0 {
            self.slow.identity.member.clear();
            self.join()?;
        }
        match self.broker.call(GroupRequest::Heartbeat(self.slow.identity.clone()))? {
            GroupResponse::Alive(Ok(())) => Ok(false),
            GroupResponse::Alive(Err(GroupError::RebalanceInProgress)) => Ok(true),
            other => fail!("Heartbeat gets {other:?}"),
        }
    }

    /// Joins as an eager consumer, which owns no partition at that moment.
    fn join(&mut self) -> Checked {
        let mut join = self.slow.config.join(self.slow.identity.clone(), Vec::new());
        join.id_first = false;
        let response = self.broker.call(GroupRequest::Join(join))?;
        let GroupResponse::Joined(Ok(joined)) = response else { fail!("JoinGroup gets {response:?}") };
        (self.slow.identity.member, self.slow.identity.generation) = (joined.member, joined.generation);
        (self.owes_since, self.silent_since) = (Some(self.broker.now), None);
        if self.omission == Omission::JoinGroup {
            let who = self.slow.identity.clone();
            let sync = Sync { who, protocol_type: None, protocol: None, assignments: Default::default() };
            match self.broker.call(GroupRequest::Sync(sync))? {
                GroupResponse::Synced(Ok(_)) => self.owes_since = None,
                GroupResponse::Synced(Err(GroupError::RebalanceInProgress)) => {}
                other => fail!("SyncGroup gets {other:?}"),
            }
        }
        Ok(())
    }

    /// A new process replaces the slow member after its removal.
    fn wait(&mut self, time: Duration) -> Checked {
        self.broker.wait(time)?;
        let (now, config) = (self.broker.now, self.slow.config);
        let has_passed =
            |since: Option<Instant>, s| since.is_some_and(|it| now - it >= Duration::from_secs(s));
        let is_member = self.broker.describe()?.members().contains(&&self.slow.identity.member);
        if has_passed(self.owes_since, config.rebalance_timeout_s)
            || has_passed(self.silent_since, config.session_timeout_s)
        {
            ensure!(!is_member, "a member outlives its timeout: {:?}", self.slow);
            self.slow.restart(&mut self.broker);
            (self.owes_since, self.silent_since) = (None, None);
        } else {
            ensure!(is_member, "a member is removed before its timeout: {:?}", self.slow);
        }
        Ok(())
    }

    fn set_peers(&mut self, count: usize) -> Checked {
        for mut peer in self.peers.split_off(count.min(self.peers.len())) {
            let sender = peer.restart(&mut self.broker);
            self.broker.call(heartbeat(&self.broker, &peer, sender, self.process(0)))?;
        }
        self.peers.resize_with(count, || Membership::new(&mut self.broker, None, self.slow.config));
        Ok(())
    }
}

impl Machine for SlowMember {
    type Setup = Setup;
    type Operation = Step;

    const LENGTH_MAX: usize = 100;

    fn setup() -> BoxedStrategy<Setup> {
        use Omission::*;
        fields!(Setup {
            broker: BrokerConfig::strategy(),
            client: ClientConfig::strategy(),
            omission: select(&[PartitionRevocation, TaskRevocation, JoinGroup, SyncGroup]),
            rebalance_timeout_s: 6..25u64,
            is_static: any::<bool>()
        })
        .boxed()
    }

    fn operations() -> Kinds<Step> {
        kinds![
            30 => (1..=20u64).prop_map(|count| Step::Wait { ms: count * 250 }),
            8 => (1..=PEERS_MAX).prop_map(Step::Peers),
            1 => Just(Step::Silence),
            2 => Just(Step::Cooperate),
            3 => ClientConfig::strategy().prop_map(|it| Step::Subscribe(it.topics)),
            4 => (0..4usize).prop_map(|lag| Step::Reload { lag }),
        ]
    }

    fn create(setup: Setup) -> Checked<Self> {
        let mut broker = Broker::new(setup.broker)?;
        broker.end_faults()?;
        let config = ClientConfig { rebalance_timeout_s: setup.rebalance_timeout_s, ..setup.client };
        let slow = Membership::new(&mut broker, setup.is_static.then(|| "i".into()), config);
        let mut it = SlowMember {
            broker,
            omission: setup.omission,
            slow,
            peers: Vec::new(),
            owes_since: None,
            silent_since: None,
        };
        it.apply(Step::Peers(1))?;
        Ok(it)
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Wait { ms } => self.wait(Duration::from_millis(ms))?,
            Step::Peers(count) => self.set_peers(count)?,
            Step::Cooperate if self.is_classic() => self.join()?,
            Step::Cooperate => (self.slow.owned, self.owes_since) = (self.slow.assigned.clone(), None),
            Step::Silence => {
                self.silent_since = self.silent_since.or(self.is_classic().then_some(self.broker.now))
            }
            Step::Subscribe(topics) => self.slow.configure(ClientConfig { topics, ..self.slow.config }),
            Step::Reload { lag } => {
                self.broker.change_log(LogEvent::Reload { lag })?;
                (self.owes_since, self.silent_since) = (None, None);
            }
        }
        self.poll_all()
    }

    fn audit(&mut self) -> Checked {
        self.broker.audit()
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.broker.effects(), (&self.slow, self.silent_since))
    }
}
