//! A model of Kafka's Java consumer for tests. It joins, syncs, sends heartbeats, and rejoins when the
//! coordinator requires it.
//!
//! An eager consumer revokes all partitions before it rejoins. A cooperative one keeps its partitions,
//! reports them, and revokes those missing from its new assignment. The leader does not reassign a partition
//! until its owner has revoked it (KIP-429).

use crate::fixture::{Fixture, member, subscription};
use crate::{Client, GroupError, GroupRequest, GroupResponse, Join, Joined, Member, Sync, Token};
use bytes::Bytes;
use model::Instant;
use model::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

/// Number of partitions that the group consumes.
pub(crate) const PARTITIONS: u8 = 5;

pub(crate) const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
pub(crate) const REBALANCE_TIMEOUT: Duration = Duration::from_secs(60);

/// Time after which the consumer retries a request that has no response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(65);

/// A model consumer.
#[derive(Clone, Debug)]
pub(crate) struct Consumer {
    pub(crate) instance: Option<String>,
    pub(crate) cooperative: bool,
    id: String,
    pub(crate) generation: i32,
    pub(crate) owned: BTreeSet<u8>,
    pub(crate) phase: Phase,
}

/// The consumer's position in the rebalance protocol.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Phase {
    /// Not in the group; sends JoinGroup next.
    Unjoined,
    /// Waiting for the response to a request sent at this time.
    Joining(Token, Instant),
    Syncing(Token, Instant),
    /// Has an assignment and is consuming.
    Consuming,
    /// Another consumer took its instance ID, so it must not rejoin.
    Fenced,
}

impl Consumer {
    pub(crate) fn new(instance: Option<String>, cooperative: bool) -> Consumer {
        Consumer {
            instance,
            cooperative,
            id: String::new(),
            generation: -1,
            owned: BTreeSet::new(),
            phase: Phase::Unjoined,
        }
    }

    pub(crate) fn identity(&self) -> Member {
        Member { instance: self.instance.clone(), ..member("g", &self.id, self.generation) }
    }

    /// Takes the next step, and appends any request that it sends to the list. Returns true if it received an
    /// assignment.
    pub(crate) fn step(&mut self, fixture: &mut Fixture, requests: &mut Vec<GroupRequest>) -> bool {
        let mut send = |fixture: &mut Fixture, request: GroupRequest| {
            requests.push(request.clone());
            fixture.send(request)
        };
        match self.phase {
            Phase::Unjoined => {
                self.phase = Phase::Joining(send(fixture, GroupRequest::Join(self.join())), fixture.now)
            }
            Phase::Joining(token, since) => match fixture.take_response(token) {
                Some(GroupResponse::Joined(Ok(joined))) => {
                    (self.id, self.generation) = (joined.member.clone(), joined.generation);
                    let sync = GroupRequest::Sync(self.sync(&joined));
                    self.phase = Phase::Syncing(send(fixture, sync), fixture.now);
                }
                Some(GroupResponse::Joined(Err(rejected)))
                    if rejected.refusal == GroupError::MemberIdRequired =>
                {
                    (self.id, self.phase) = (rejected.member, Phase::Unjoined);
                }
                Some(GroupResponse::Joined(Err(rejected))) => self.on_error(rejected.refusal),
                Some(other) => panic!("unexpected response to JoinGroup: {other:?}"),
                None => self.wait(fixture, token, since),
            },
            Phase::Syncing(token, since) => match fixture.take_response(token) {
                Some(GroupResponse::Synced(Ok(synced))) => {
                    let assigned: BTreeSet<u8> = synced.assignment.iter().copied().collect();
                    let must_revoke = self.cooperative && !self.owned.is_subset(&assigned);
                    (self.owned, self.phase) =
                        (assigned, if must_revoke { Phase::Unjoined } else { Phase::Consuming });
                    return true;
                }
                Some(GroupResponse::Synced(Err(error))) => self.on_error(error),
                Some(other) => panic!("unexpected response to SyncGroup: {other:?}"),
                None => self.wait(fixture, token, since),
            },
            Phase::Consuming => {
                let token = send(fixture, GroupRequest::Heartbeat(self.identity()));
                match fixture.take_response(token) {
                    Some(GroupResponse::Alive(Ok(()))) => {}
                    Some(GroupResponse::Alive(Err(error))) => self.on_error(error),
                    other => panic!("unexpected response to Heartbeat: {other:?}"),
                }
            }
            Phase::Fenced => {}
        }
        false
    }

    fn wait(&mut self, fixture: &Fixture, token: Token, since: Instant) {
        // A coordinator that has failed never responds: the connection closes or the request times out.
        if !fixture.is_pending(token) || fixture.now - since > REQUEST_TIMEOUT {
            self.phase = Phase::Unjoined;
        }
    }

    fn on_error(&mut self, error: GroupError) {
        self.phase = Phase::Unjoined;
        match error {
            GroupError::RebalanceInProgress if self.cooperative => {}
            GroupError::RebalanceInProgress => self.owned.clear(),
            GroupError::IllegalGeneration => (self.generation, self.owned) = (-1, BTreeSet::new()),
            GroupError::UnknownMemberId => {
                (self.id, self.generation, self.owned) = (String::new(), -1, BTreeSet::new());
            }
            GroupError::FencedInstanceId => (self.phase, self.owned) = (Phase::Fenced, BTreeSet::new()),
            other => panic!("unexpected error for a consumer: {other:?}"),
        }
    }

    fn join(&self) -> Join {
        // The owned partitions follow the subscription, in the position of the user data.
        let owned: Vec<u8> = self.owned.iter().copied().filter(|_| self.cooperative).collect();
        let metadata = Bytes::from([&subscription(&["t"])[..], &owned].concat());
        Join {
            group: "g".into(),
            member: self.id.clone(),
            instance: self.instance.clone(),
            client: Client { id: "consumer".into(), host: "/127.0.0.1".into() },
            session_timeout_ms: SESSION_TIMEOUT.as_millis() as i32,
            rebalance_timeout_ms: REBALANCE_TIMEOUT.as_millis() as i32,
            protocol_type: "consumer".into(),
            protocols: vec![("sticky".into(), metadata)],
            id_first: true,
            can_skip_assignment: true,
        }
    }

    /// The leader assigns partitions round-robin, but leaves out those that another member still owns.
    fn sync(&self, joined: &Joined) -> Sync {
        let fixed = subscription(&["t"]).len();
        let owners: BTreeMap<u8, &String> = joined
            .members
            .iter()
            .flat_map(|(id, _, metadata)| metadata[fixed..].iter().map(move |partition| (*partition, id)))
            .collect();
        let mut assignments: BTreeMap<&String, Vec<u8>> = BTreeMap::new();
        if !joined.skip_assignment {
            for partition in (0..PARTITIONS).filter(|_| !joined.members.is_empty()) {
                let (id, ..) = &joined.members[usize::from(partition) % joined.members.len()];
                if owners.get(&partition).is_none_or(|owner| *owner == id) {
                    assignments.entry(id).or_default().push(partition);
                }
            }
        }
        Sync {
            who: self.identity(),
            protocol_type: Some(joined.protocol_type.clone()),
            protocol: Some(joined.protocol.clone()),
            assignments: assignments
                .into_iter()
                .map(|(id, partitions)| (id.clone(), Bytes::from(partitions)))
                .collect(),
        }
    }
}
