//! A model of Kafka's Java consumer with the classic protocol. It reads the first topic.
//!
//! An eager consumer revokes all partitions before it rejoins. A cooperative one keeps its partitions,
//! reports them, and revokes those missing from its new assignment. The leader does not reassign a partition
//! until its owner has revoked it (KIP-429).

use super::broker::Broker;
use super::cluster::TOPICS;
use super::requests::{ClientConfig, GROUP, decode_assignment, decode_subscription, encode_assignment};
use crate::check::Checked;
use coordinator::{GroupError, GroupRequest, GroupResponse, Joined, Leave, Member, Sync, Token};
use model::Instant;
use model::time::Duration;
use std::collections::BTreeSet;

/// Time after which the consumer retries a request that has no response. It exceeds every rebalance timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(65);

#[derive(Clone, Debug)]
pub(super) struct Consumer {
    pub(super) identity: Member,
    pub(super) owned: BTreeSet<i32>,
    pub(super) phase: Phase,
    config: ClientConfig,
    cooperative: bool,
    /// The number of partitions that it has assigned, if it is the leader.
    assigned_count: Option<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Phase {
    /// Sends JoinGroup next.
    Unjoined,
    /// Waits for the response to a JoinGroup or SyncGroup request that it sent at this time.
    Waiting(Token, Instant),
    Consuming,
    /// Another consumer took its instance ID, so it must not rejoin.
    Fenced,
}

/// The result of [`Consumer::poll`].
pub(super) enum Polled {
    Nothing,
    Sent(GroupRequest),
    Assigned,
}

impl Consumer {
    pub(super) fn new(instance: Option<String>, cooperative: bool, config: ClientConfig) -> Consumer {
        let identity = Member { group: GROUP.into(), member: String::new(), instance, generation: -1 };
        // The log stores only the selected assignor, so a new coordinator rejects a consumer that lacks it.
        let config = ClientConfig { assignor: Some("range"), topics: &TOPICS[..1], ..config };
        Consumer {
            identity,
            owned: BTreeSet::new(),
            phase: Phase::Unjoined,
            config,
            cooperative,
            assigned_count: None,
        }
    }

    /// Takes the next step of the protocol. As the leader, it assigns this many `partitions`.
    pub(super) fn poll(&mut self, broker: &mut Broker, partitions: i32) -> Checked<Polled> {
        let request = match self.phase {
            Phase::Fenced => return Ok(Polled::Nothing),
            Phase::Unjoined => GroupRequest::Join(
                self.config.join(self.identity.clone(), self.owned.iter().copied().collect()),
            ),
            Phase::Consuming if self.assigned_count.is_some_and(|count| count != partitions) => {
                return self.on_error(GroupError::RebalanceInProgress);
            }
            Phase::Consuming => {
                let request = GroupRequest::Heartbeat(self.identity.clone());
                let token = broker.send(request.clone())?;
                match broker.receive(token) {
                    Some(GroupResponse::Alive(Ok(()))) => {}
                    Some(GroupResponse::Alive(Err(error))) => _ = self.on_error(error)?,
                    other => fail!("Heartbeat gets {other:?}"),
                }
                return Ok(Polled::Sent(request));
            }
            Phase::Waiting(token, since) => match broker.receive(token) {
                Some(GroupResponse::Joined(Ok(joined))) => GroupRequest::Sync(self.sync(joined, partitions)),
                Some(GroupResponse::Joined(Err(rejected))) => {
                    if rejected.refusal == GroupError::MemberIdRequired {
                        self.identity.member = rejected.member;
                    }
                    return self.on_error(rejected.refusal);
                }
                Some(GroupResponse::Synced(Ok(synced))) => {
                    let assigned = decode_assignment(&synced.assignment).collect();
                    self.phase =
                        if self.owned.is_subset(&assigned) { Phase::Consuming } else { Phase::Unjoined };
                    self.owned = assigned;
                    return Ok(Polled::Assigned);
                }
                Some(GroupResponse::Synced(Err(error))) => return self.on_error(error),
                Some(other) => fail!("JoinGroup or SyncGroup gets {other:?}"),
                None => {
                    if !broker.is_pending(token) || broker.now - since > REQUEST_TIMEOUT {
                        self.phase = Phase::Unjoined;
                    }
                    return Ok(Polled::Nothing);
                }
            },
        };
        self.phase = Phase::Waiting(broker.send(request.clone())?, broker.now);
        Ok(Polled::Sent(request))
    }

    pub(super) fn leave(self) -> GroupRequest {
        let Member { group, member, instance, .. } = self.identity;
        GroupRequest::Leave(Leave { group, members: vec![(member, instance)] })
    }

    fn on_error(&mut self, error: GroupError) -> Checked<Polled> {
        self.phase = Phase::Unjoined;
        match error {
            GroupError::RebalanceInProgress if self.cooperative => return Ok(Polled::Nothing),
            GroupError::RebalanceInProgress | GroupError::MemberIdRequired => {}
            GroupError::IllegalGeneration => self.identity.generation = -1,
            GroupError::UnknownMemberId => {
                (self.identity.member, self.identity.generation) = (String::new(), -1)
            }
            GroupError::FencedInstanceId if self.identity.instance.is_some() => self.phase = Phase::Fenced,
            other => fail!("a correct consumer gets {other:?}"),
        }
        self.owned.clear();
        Ok(Polled::Nothing)
    }

    /// The leader assigns partitions round-robin, but leaves out those that another member still owns.
    fn sync(&mut self, joined: Joined, partitions: i32) -> Sync {
        (self.identity.member, self.identity.generation) = (joined.member, joined.generation);
        let members = if joined.skip_assignment { Vec::new() } else { joined.members };
        self.assigned_count = (!members.is_empty()).then_some(partitions);
        let mut owners = Vec::new();
        for (at, (.., metadata)) in (0..).zip(&members) {
            let owned =
                decode_subscription(metadata).owned_partitions.into_iter().flat_map(|it| it.partitions);
            owners.extend(owned.map(|partition| (partition, at)));
        }
        let assignments = (0..).zip(&members).map(|(at, (id, ..))| {
            let is_free = |partition: &i32| owners.iter().all(|owner| owner.0 != *partition || owner.1 == at);
            (id.clone(), encode_assignment((at..partitions).step_by(members.len()).filter(is_free).collect()))
        });
        Sync {
            who: self.identity.clone(),
            protocol_type: Some(joined.protocol_type),
            protocol: Some(joined.protocol),
            assignments: assignments.collect(),
        }
    }
}
