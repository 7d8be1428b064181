//! A model of a client of the heartbeat protocols, and of its session. Consumer, share and streams groups use
//! it.
//!
//! The coordinator must not fence such a client. It must remove it at its session timeout, and not before
//! unless the client has yet to confirm a revocation.

use super::broker::{Broker, Described};
use super::events::Event;
use super::offsets::CommitFields;
use super::requests::{ClientConfig, GROUP};
use crate::check::Checked;
use crate::driver::Kinds;
use coordinator::{GroupError, GroupRequest, GroupResponse, Member, Token};
use model::Instant;
use model::time::Duration;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

pub(super) const CLIENTS: usize = 5;

/// An action of one client.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    /// Sends the next request unless one is in flight, and receives the response if the broker has sent it.
    Poll {
        loses_response: bool,
    },
    /// Finishes revoking partitions.
    Revoke,
    /// Stops. The next poll is that of a new process.
    Stop {
        leaves: bool,
    },
    Configure(ClientConfig),
    /// Commits with a member epoch that is this much older than its own.
    Commit(i32, CommitFields),
}

impl Action {
    pub(super) const POLL: Action = Action::Poll { loses_response: false };

    /// The members of a share group neither revoke nor commit.
    pub(super) fn kinds<T: Debug + 'static>(is_share: bool, wrap: fn(usize, Action) -> T) -> Kinds<T> {
        let mut kinds = kinds![
            70 => prop::bool::weighted(0.15).prop_map(|loses_response| Action::Poll { loses_response }),
            5 => prop::bool::weighted(0.8).prop_map(|leaves| Action::Stop { leaves }),
            3 => ClientConfig::strategy().prop_map(Action::Configure),
        ];
        if !is_share {
            kinds.extend(kinds![
                25 => Just(Action::Revoke),
                6 => (-1..3, CommitFields::strategy()).prop_map(|(age, fields)| Action::Commit(age, fields)),
            ]);
        }
        kinds
            .into_iter()
            .map(|(weight, it)| (weight, (0..CLIENTS, it).prop_map(move |(at, it)| wrap(at, it)).boxed()))
            .collect()
    }
}

/// A client whose assignment consists of partitions or tasks of type `T`.
#[derive(Debug)]
pub(super) struct Membership<T> {
    /// The generation is the member epoch.
    pub(super) identity: Member,
    pub(super) config: ClientConfig,
    pub(super) assigned: BTreeSet<T>,
    /// The assignment, and what the client has yet to revoke.
    pub(super) owned: BTreeSet<T>,
    /// Whether the next request has all fields, as the first one and the one after a failure do.
    pub(super) sends_all: bool,
    /// The request in flight, and what the client owned when it sent it.
    in_flight: Option<(Token, BTreeSet<T>)>,
    last_sent: Instant,
    /// The time of the request that has started a revocation, or whose response is unknown.
    may_revoke_since: Option<Instant>,
    /// The shortest rebalance timeout that the client has had.
    rebalance_timeout_s: u64,
    /// Whether a timeout has removed the member. Nothing else may make it unknown.
    has_timed_out: bool,
    /// For each partition or task, the client's epoch before it last got it, and its epoch after that.
    got_between: BTreeMap<T, (i32, i32)>,
}

impl<T: Ord + Clone + Debug> Membership<T> {
    pub(super) fn new(broker: &mut Broker, instance: Option<String>, config: ClientConfig) -> Self {
        broker.requests += 1;
        Membership {
            identity: Member {
                group: GROUP.into(),
                member: format!("m{}", broker.requests),
                instance,
                generation: 0,
            },
            config,
            assigned: BTreeSet::new(),
            owned: BTreeSet::new(),
            sends_all: true,
            in_flight: None,
            last_sent: broker.now,
            may_revoke_since: None,
            rebalance_timeout_s: config.rebalance_timeout_s,
            has_timed_out: false,
            got_between: BTreeMap::new(),
        }
    }

    /// Replaces the client with a new process. Returns the identity with which the old one leaves.
    pub(super) fn restart(&mut self, broker: &mut Broker) -> Member {
        let new = Membership::new(broker, self.identity.instance.clone(), self.config);
        let old = std::mem::replace(self, new).identity;
        Member { generation: if old.instance.is_some() { -2 } else { -1 }, ..old }
    }

    pub(super) fn configure(&mut self, config: ClientConfig) {
        (self.config, self.sends_all) = (config, true);
        self.rebalance_timeout_s = self.rebalance_timeout_s.min(config.rebalance_timeout_s);
    }

    /// Whether the client can send a request. One that was sent to an earlier coordinator has failed.
    pub(super) fn is_ready(&mut self, broker: &Broker) -> bool {
        self.sends_all |= self.in_flight.take_if(|(token, _)| !broker.is_pending(*token)).is_some();
        self.in_flight.is_none()
    }

    pub(super) fn send(&mut self, broker: &mut Broker, request: GroupRequest) -> Checked<Token> {
        let token = broker.send(request)?;
        (self.in_flight, self.last_sent, self.sends_all) =
            (Some((token, self.owned.clone())), broker.now, false);
        self.may_revoke_since.get_or_insert(broker.now);
        Ok(token)
    }

    /// The caller must pass a response on to [`Membership::update`].
    pub(super) fn receive(&mut self, broker: &mut Broker, is_lost: bool) -> Option<GroupResponse> {
        broker.receive(self.in_flight.as_ref()?.0).filter(|_| !is_lost)
    }

    /// Applies the member epoch and the assignment of a response, or its error.
    pub(super) fn update(&mut self, result: Result<(i32, Option<BTreeSet<T>>), GroupError>) -> Checked {
        let reported = self.in_flight.take().map(|(_, owned)| owned).unwrap_or_default();
        let joins = self.identity.generation == 0;
        match result {
            Ok((epoch, assignment)) => {
                ensure!(
                    epoch >= self.identity.generation.max(1),
                    "the member epoch {epoch} follows {self:?}"
                );
                let previous = std::mem::replace(&mut self.identity.generation, epoch);
                if let Some(assignment) = assignment {
                    self.got_between
                        .extend(assignment.difference(&self.owned).map(|it| (it.clone(), (previous, epoch))));
                    self.owned.extend(assignment.iter().cloned());
                    self.assigned = assignment;
                }
                self.may_revoke_since.take_if(|_| reported.is_subset(&self.assigned));
            }
            Err(GroupError::UnknownMemberId | GroupError::GroupIdNotFound)
                if !joins && self.has_timed_out =>
            {
                (self.has_timed_out, self.got_between) = Default::default();
                (self.identity.generation, self.assigned, self.owned) = Default::default();
                self.sends_all = true;
            }
            // The coordinator does not know that the previous process has stopped.
            Err(GroupError::UnreleasedInstanceId) if joins && self.identity.instance.is_some() => {
                self.sends_all = true
            }
            Err(error) => fail!("a correct client gets {error:?}: {self:?}"),
        }
        Ok(())
    }

    /// Commits offsets for `keys`. `member` is the client's epoch at the coordinator, and whether it may own
    /// them all.
    pub(super) fn commit(
        &self,
        broker: &mut Broker,
        age: i32,
        fields: CommitFields,
        keys: &[T],
        member: Option<(i32, bool)>,
    ) -> Checked {
        let generation = (self.identity.generation - age).max(0);
        let result = broker.commit(Member { generation, ..self.identity.clone() }, fields)?;
        let lacked = |key| self.got_between.get(key).is_some_and(|it| generation < it.0);
        let had =
            |key| self.owned.contains(key) && self.got_between.get(key).is_some_and(|it| it.1 <= generation);
        match member {
            Some((epoch, _)) if generation == epoch => ensure_eq!(result.is_ok(), !fields.is_classic()),
            // The result depends on the epoch in which the member got the partition (KIP-1251).
            Some((epoch, true)) if generation < epoch && !keys.iter().any(lacked) => {
                let must_accept = !fields.is_classic() && keys.iter().all(had);
                ensure!(
                    !must_accept || result.is_ok(),
                    "the owner cannot commit in epoch {generation}: {self:?}"
                );
            }
            _ => ensure!(result.is_err(), "epoch {generation} commits for {member:?}"),
        }
        Ok(())
    }

    fn check_session(&mut self, broker: &Broker, is_member: bool) -> Checked {
        self.has_timed_out |= !is_member;
        let has_passed = |since: Instant, seconds| {
            broker.now - since.max(broker.loaded_at) >= Duration::from_secs(seconds)
        };
        if has_passed(self.last_sent, broker.config.session_timeout_s) {
            ensure!(!is_member || broker.now < broker.grace_until, "a member outlives its session: {self:?}");
        } else if !self.may_revoke_since.is_some_and(|since| has_passed(since, self.rebalance_timeout_s)) {
            ensure!(is_member, "a member is removed during its session: {self:?}");
        }
        Ok(())
    }
}

/// Applies an event, and checks the sessions if time passes.
pub(super) fn apply_event<T: Ord + Clone + Debug>(
    broker: &mut Broker,
    clients: &mut [Membership<T>],
    event: Event,
) -> Checked {
    let until = match event {
        Event::Wait { ms } => broker.now + Duration::from_millis(ms),
        Event::Skip { seconds } => broker.now + Duration::from_secs(seconds),
        _ => return broker.apply(event),
    };
    // Without a tick the members stay, which is correct unless a session ends.
    let session = Duration::from_secs(broker.config.session_timeout_s);
    if broker.groups.next_deadline() > Some(until) && clients.iter().all(|it| until < it.last_sent + session)
    {
        return broker.apply(event);
    }
    let (end, before) = (broker.log.end(), broker.describe()?);
    broker.apply(event)?;
    let after: &Described = if end == broker.log.end() { &before } else { &broker.describe()? };
    let (before, after) = (before.members(), after.members());
    let mut members = clients.iter_mut().filter(|it| before.contains(&&it.identity.member));
    members.try_for_each(|it| it.check_session(broker, after.contains(&&it.identity.member)))
}

/// Checks that no two members claim the same thing. A client that the coordinator has removed does not count.
pub(super) fn check_exclusive<T: Ord + Debug>(broker: &mut Broker, mut claims: Vec<(T, &String)>) -> Checked {
    let conflict = |claims: &[(T, &String)]| claims.windows(2).position(|pair| pair[0].0 == pair[1].0);
    claims.sort_unstable();
    if conflict(&claims).is_some() {
        let group = broker.describe()?;
        let members = group.members();
        claims.retain(|(_, id)| members.contains(id));
        if let Some(at) = conflict(&claims) {
            fail!("two members own the same partition or task: {:?}", &claims[at..at + 2]);
        }
    }
    Ok(())
}

/// The pause between two rounds of heartbeats without faults, and the most rounds that a group may need to
/// become stable. They cover the session of a stopped member and a classic rebalance.
pub(super) const PAUSE: Event = Event::Wait { ms: 5000 };
const ROUNDS_MAX: usize = 30;

/// The state of a group after a round of heartbeats.
pub(super) struct Round {
    /// Whether the members are exactly the running clients.
    pub(super) has_its_members: bool,
    pub(super) is_assigned: bool,
}

/// Whether the assignment is complete in two successive rounds. Once the group has its members, the first of
/// them must be among the next `rounds_max`.
pub(super) fn converges(rounds_max: usize, mut round: impl FnMut() -> Checked<Round>) -> Checked<bool> {
    let (mut incomplete, mut complete) = (0, 0);
    for _ in 0..ROUNDS_MAX {
        let Round { has_its_members, is_assigned } = round()?;
        complete = if has_its_members && is_assigned { complete + 1 } else { 0 };
        incomplete += usize::from(has_its_members && !is_assigned);
        if complete == 2 || incomplete == rounds_max {
            break;
        }
    }
    Ok(complete == 2)
}
