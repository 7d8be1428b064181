//! A classic group whose consumers crash, restart and leave, and whose requests are duplicated and delayed.
//!
//! * An assignment is sent only after it is committed, and a partition has one owner per generation.
//! * A member of an earlier generation cannot commit.
//! * Once the faults stop, the group becomes stable and stays so, and every partition is assigned.
//!
//! The model does not predict the responses between a stall and the next load.

use super::broker::{Broker, BrokerConfig};
use super::classic_consumer::{Consumer, Phase, Polled};
use super::events::Event;
use super::offsets::CommitFields;
use super::requests::{ClientConfig, decode_assignment};
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use coordinator::{GroupRequest, Member};
use model::time::Duration;
use proptest::prelude::*;
use records::group::GroupRecord;
use std::collections::BTreeMap;

/// The number of consumers. The first `STATIC` of them are static members.
const CONSUMERS: usize = 5;
const STATIC: usize = 2;
const PARTITIONS: i32 = 5;
/// Less than the shortest session timeout and rebalance timeout.
const POLL_INTERVAL: Duration = Duration::from_secs(4);
const REBALANCE_TIMEOUT_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    client: ClientConfig,
    cooperative: bool,
    starts_stable: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Poll(usize),
    /// A consumer stops without leaving the group.
    Crash(usize),
    /// A consumer starts, unless it is running.
    Start(usize, ClientConfig),
    Leave(usize),
    Commit(usize, CommitFields),
    /// The request that is this many before the last one arrives again.
    Duplicate(usize),
    Broker(Event),
}

pub(crate) struct ClassicGroup {
    broker: Broker,
    cooperative: bool,
    consumers: [Option<Consumer>; CONSUMERS],
    requests: Vec<Sent>,
    /// The longest session timeout and the shortest rebalance timeout that a consumer has had.
    session_timeout_s: u64,
    rebalance_timeout_s: u64,
}

#[derive(Clone)]
enum Sent {
    Request(GroupRequest),
    Commit(Member, CommitFields),
}

impl ClassicGroup {
    fn commit(&mut self, sender: Member, fields: CommitFields) -> Checked {
        let is_stale = (0..self.broker.latest_generation).contains(&sender.generation);
        let result = self.broker.commit(sender, fields)?;
        ensure!(!is_stale || result.is_err(), "a member of an earlier generation commits");
        Ok(())
    }

    fn poll(&mut self, at: usize) -> Checked {
        let Some(consumer) = &mut self.consumers[at] else { return Ok(()) };
        match consumer.poll(&mut self.broker, PARTITIONS)? {
            Polled::Nothing => {}
            Polled::Sent(request) => self.requests.push(Sent::Request(request)),
            Polled::Assigned => {
                let is_committed =
                    self.broker.log.history[..self.broker.log.committed].iter().rev().any(|entry| {
                        let Some(GroupRecord::Group(_, Some(value))) = &entry.record else { return false };
                        let member = value.members.iter().find(|it| it.member_id == consumer.identity.member);
                        value.generation == consumer.identity.generation
                            && member.is_some_and(|it| {
                                decode_assignment(&it.assignment).eq(consumer.owned.clone())
                            })
                    });
                ensure!(is_committed, "an assignment is sent before it is committed: {consumer:?}");
            }
        }
        Ok(())
    }

    /// The generation, if all running consumers are in it and own each partition once.
    fn stable_generation(&self) -> Option<i32> {
        let running = || self.consumers.iter().flatten().filter(|it| it.phase != Phase::Fenced);
        let Some(generation) = running().next().map(|it| it.identity.generation) else { return Some(-1) };
        let mut owned: Vec<i32> = running().flat_map(|it| it.owned.iter().copied()).collect();
        owned.sort_unstable();
        let agree = running().all(|it| (it.phase, it.identity.generation) == (Phase::Consuming, generation));
        (agree && owned.into_iter().eq(0..PARTITIONS)).then_some(generation)
    }

    /// Runs all consumers without faults until the group is stable.
    fn settle(&mut self) -> Checked {
        let commits_at_once = self.broker.config.commits_at_once;
        // A rebalance that times out renews the session of a stopped static member, which delays the next.
        let sessions = if self.rebalance_timeout_s <= self.session_timeout_s { CONSUMERS as u64 } else { 1 };
        let until =
            self.broker.now + Duration::from_secs(sessions * self.session_timeout_s) + REBALANCE_TIMEOUT_MAX;
        self.broker.end_faults()?;
        loop {
            let phases = |it: &Self| it.consumers.each_ref().map(|it| it.as_ref().map(|it| it.phase));
            for _ in 0..4 * CONSUMERS {
                let before = phases(self);
                (0..CONSUMERS).try_for_each(|at| self.poll(at))?;
                if phases(self) == before {
                    break;
                }
            }
            let running = self.consumers.iter().flatten().filter(|it| it.phase != Phase::Fenced).count();
            if self.stable_generation().is_some() && self.broker.describe()?.members().len() == running {
                self.broker.config.commits_at_once = commits_at_once;
                return Ok(());
            }
            ensure!(self.broker.now < until, "the group does not become stable: {:?}", self.consumers);
            self.broker.wait(POLL_INTERVAL)?;
        }
    }
}

impl Machine for ClassicGroup {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let (broker, client) = (BrokerConfig::strategy(), ClientConfig::strategy());
        fields!(Setup { broker, client, cooperative: any::<bool>(), starts_stable: any::<bool>() }).boxed()
    }

    fn operations() -> Kinds<Step> {
        let kinds = kinds![
            100 => (0..CONSUMERS).prop_map(Step::Poll),
            2 => (0..CONSUMERS).prop_map(Step::Crash),
            6 => (0..CONSUMERS, ClientConfig::strategy()).prop_map(|(at, config)| Step::Start(at, config)),
            2 => (0..CONSUMERS).prop_map(Step::Leave),
            8 => (0..CONSUMERS, CommitFields::strategy()).prop_map(|(at, fields)| Step::Commit(at, fields)),
            4 => (0..60usize).prop_map(Step::Duplicate),
        ];
        Event::added_to(kinds, Step::Broker)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let (broker, cooperative) = (Broker::new(setup.broker)?, setup.cooperative);
        let mut it = ClassicGroup {
            broker,
            cooperative,
            consumers: Default::default(),
            requests: Vec::new(),
            session_timeout_s: 0,
            rebalance_timeout_s: u64::MAX,
        };
        it.broker.splits_batches = true;
        it.broker.model_classic_protocol();
        (0..3).try_for_each(|at| it.apply(Step::Start(at, setup.client)))?;
        if setup.starts_stable {
            it.settle()?;
        }
        Ok(it)
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Poll(at) => self.poll(at)?,
            Step::Crash(at) => self.consumers[at] = None,
            Step::Start(at, config) => {
                self.session_timeout_s = self.session_timeout_s.max(config.session_timeout_s);
                self.rebalance_timeout_s = self.rebalance_timeout_s.min(config.rebalance_timeout_s);
                let instance = (at < STATIC).then(|| format!("instance-{at}"));
                self.consumers[at].get_or_insert_with(|| Consumer::new(instance, self.cooperative, config));
            }
            Step::Leave(at) => {
                let Some(request) = self.consumers[at].take().map(Consumer::leave) else { return Ok(()) };
                self.broker.call(request.clone())?;
                self.requests.push(Sent::Request(request));
            }
            Step::Commit(at, fields) => {
                let Some(Consumer { identity, .. }) = &self.consumers[at] else { return Ok(()) };
                self.requests.push(Sent::Commit(identity.clone(), fields));
                self.commit(identity.clone(), fields)?;
            }
            Step::Duplicate(age) => match self.requests.iter().nth_back(age).cloned() {
                Some(Sent::Request(request)) => _ = self.broker.send(request)?,
                Some(Sent::Commit(sender, fields)) => self.commit(sender, fields)?,
                None => {}
            },
            Step::Broker(event) => self.broker.apply(event)?,
        }
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        let mut owners = BTreeMap::new();
        for entry in &self.broker.log.history {
            let Some(GroupRecord::Group(_, value)) = &entry.record else { continue };
            // A recreated group restarts its generation numbers.
            let Some(value) = value else {
                owners.clear();
                continue;
            };
            for member in &value.members {
                // A returning static member counts as the same owner.
                let name = member.group_instance_id.as_ref().unwrap_or(&member.member_id);
                for partition in decode_assignment(&member.assignment) {
                    let owner = *owners.entry((value.generation, partition)).or_insert(name);
                    ensure_eq!(owner, name, "partition {partition} has two owners in one generation");
                }
            }
        }
        self.broker.audit()
    }

    fn finish(&mut self) -> Checked {
        self.settle()?;
        let (generation, until) = (self.stable_generation(), self.broker.now + REBALANCE_TIMEOUT_MAX);
        while self.broker.now < until {
            self.broker.wait(POLL_INTERVAL)?;
            (0..CONSUMERS).try_for_each(|at| self.poll(at))?;
        }
        ensure_eq!(self.stable_generation(), generation, "a stable group rebalances without a cause");
        self.broker.finish()
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.broker.effects(), self.consumers)
    }
}
