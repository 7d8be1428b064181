//! Test fixture: a coordinator with a clock and a log, driven as the server drives it.
//!
//! It asserts that no request gets two responses, and holds back a response that waits for the log until the
//! log is committed up to that point.

use super::*;
use crate::persisted_group::PersistedGroup;
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, Uuid};
use records::group::GroupRecord;
use std::collections::{BTreeMap, BTreeSet};

/// The wall-clock time at monotonic time zero, in milliseconds.
const EPOCH_MS: i64 = 1_700_000_000_000;

/// A coordinator with a simulated clock and log.
pub(crate) struct Fixture {
    pub(crate) groups: Groups,
    settings: Settings,
    pub(crate) now: Instant,
    /// Offset added to the wall clock, in milliseconds.
    pub(crate) ahead_ms: i64,
    /// All records generated so far.
    pub(crate) log: Vec<GroupRecord>,
    /// Number of committed records.
    pub(crate) committed: usize,
    /// Number of records that this coordinator knows to be committed. It lags after a failover.
    known: usize,
    /// Length of the log when this coordinator took over.
    inherited: usize,
    /// Responses that wait for the log, each with the number of records that must be committed.
    held: Vec<(usize, OutgoingResponse)>,
    /// Responses that the test has not taken yet.
    responses: BTreeMap<Token, GroupResponse>,
    /// Requests to this coordinator that have no response yet.
    pub(crate) waiting: BTreeSet<Token>,
    /// The highest generation in any JoinGroup response of this coordinator.
    pub(crate) latest_generation: i32,
    /// The rebalances that were reported.
    pub(crate) rebalances: Vec<crate::Rebalance>,
    next_token: u64,
}

impl Fixture {
    pub(crate) fn new(settings: Settings) -> Fixture {
        let mut fixture = Fixture {
            groups: Groups::new(settings.clone()),
            settings,
            now: Instant(1_000_000_000),
            ahead_ms: 0,
            log: Vec::new(),
            committed: 0,
            known: 0,
            inherited: 0,
            held: Vec::new(),
            responses: BTreeMap::new(),
            waiting: BTreeSet::new(),
            latest_generation: -1,
            rebalances: Vec::new(),
            next_token: 0,
        };
        fixture.fail_over(0);
        fixture
    }

    /// Sends a request without committing the log. The response can be taken later.
    pub(crate) fn send(&mut self, request: GroupRequest) -> Token {
        let token = Token(self.next_token);
        self.next_token += 1;
        self.waiting.insert(token);
        // Distinct tokens give distinct member IDs.
        let random_uuid = Uuid::from_random_bits(token.0, token.0);
        let effects = self.groups.handle(token, request, self.now, self.wall(), random_uuid);
        self.apply_effects(effects);
        token
    }

    /// Sends a request, then commits the whole log.
    pub(crate) fn send_and_commit(&mut self, request: GroupRequest) -> Token {
        let token = self.send(request);
        self.commit(self.log.len());
        token
    }

    /// Sends a request, commits the log, and expects a response.
    pub(crate) fn call(&mut self, request: GroupRequest) -> GroupResponse {
        let token = self.send_and_commit(request);
        self.take_response(token).expect("an immediate response")
    }

    /// Takes the response to an earlier request, if it has arrived.
    pub(crate) fn take_response(&mut self, token: Token) -> Option<GroupResponse> {
        self.responses.remove(&token)
    }

    /// Takes a successful JoinGroup response.
    pub(crate) fn joined(&mut self, token: Token) -> Joined {
        let response = self.take_response(token);
        let Some(GroupResponse::Joined(Ok(joined))) = response else { panic!("{response:?}") };
        joined
    }

    /// Takes a failed JoinGroup response, and returns its error and member ID.
    pub(crate) fn join_error(&mut self, token: Token) -> (GroupError, String) {
        let response = self.take_response(token);
        let Some(GroupResponse::Joined(Err(rejected))) = response else { panic!("{response:?}") };
        (rejected.refusal, rejected.member)
    }

    /// Obtains a pending member ID.
    pub(crate) fn pending_id(&mut self, group: &str) -> String {
        let token = self.send_and_commit(GroupRequest::Join(join(group, "")));
        let (error, id) = self.join_error(token);
        assert_eq!(error, GroupError::MemberIdRequired);
        id
    }

    /// Creates a stable group of generation 1. Returns the member IDs, the leader's first. Each member's
    /// assignment is its index in that list.
    pub(crate) fn stable(&mut self, group: &str, joins: Vec<Join>) -> Vec<String> {
        self.stable_of(group, "consumer", joins)
    }

    /// Like [`Fixture::stable`], with another protocol type.
    pub(crate) fn stable_of(&mut self, group: &str, kind: &str, joins: Vec<Join>) -> Vec<String> {
        let mut tokens = Vec::new();
        for mut join in joins {
            join.id_first = false;
            tokens.push(self.send_and_commit(GroupRequest::Join(join)));
        }
        self.advance(Duration::from_secs(9));
        let joined: Vec<Joined> = tokens.into_iter().map(|token| self.joined(token)).collect();
        let mut ids: Vec<String> = joined.iter().map(|joined| joined.member.clone()).collect();
        let leads =
            ids.iter().position(|id| *id == joined[0].leader).expect("the leader is one of the members");
        ids.swap(0, leads);
        let indexes: Vec<String> = (0..ids.len()).map(|index| index.to_string()).collect();
        let assignments: Vec<(&String, &str)> = ids.iter().zip(indexes.iter().map(String::as_str)).collect();
        for (id, index) in &assignments {
            let identity = Member { instance: self.instance_of(group, id), ..member(group, id, 1) };
            assert_eq!(self.heartbeat(identity.clone()), Ok(()));
            let sync = Sync { protocol_type: Some(kind.into()), ..sync(identity, &assignments) };
            assert_eq!(self.sync_assignment(sync), Ok(index.to_string()));
        }
        ids
    }

    /// A member's instance id.
    pub(crate) fn instance_of(&mut self, group: &str, id: &str) -> Option<String> {
        let GroupResponse::Described(Ok(described)) = self.call(GroupRequest::Describe(group.into())) else {
            panic!()
        };
        described.members.into_iter().find(|member| member.member == id)?.instance
    }

    /// Sends a SyncGroup, expects an immediate response, and returns the assignment.
    pub(crate) fn sync_assignment(&mut self, sync: Sync) -> Result<String, GroupError> {
        match self.call(GroupRequest::Sync(sync)) {
            GroupResponse::Synced(Ok(synced)) => Ok(String::from_utf8(synced.assignment.to_vec()).unwrap()),
            GroupResponse::Synced(Err(error)) => Err(error),
            other => panic!("{other:?}"),
        }
    }

    /// Sends a Heartbeat and returns its result.
    pub(crate) fn heartbeat(&mut self, identity: Member) -> Result<(), GroupError> {
        match self.call(GroupRequest::Heartbeat(identity)) {
            GroupResponse::Alive(alive) => alive,
            other => panic!("{other:?}"),
        }
    }

    /// The state of a group, and how many members it has.
    pub(crate) fn state(&mut self, group: &str) -> (&'static str, usize) {
        match self.call(GroupRequest::Describe(group.into())) {
            GroupResponse::Described(Ok(described)) => (described.state, described.members.len()),
            GroupResponse::Described(Err(GroupError::GroupIdNotFound)) => ("Dead", 0),
            other => panic!("{other:?}"),
        }
    }

    /// Advances the clock, and ticks the coordinator at each of its deadlines.
    pub(crate) fn advance(&mut self, time: Duration) {
        let until = self.now + time;
        while let Some(next) = self.groups.next_deadline().filter(|next| *next <= until) {
            self.now = self.now.max(next);
            let effects = self.groups.tick(self.now, self.wall());
            self.apply_effects(effects);
        }
        self.now = until;
    }

    /// Commits the log up to this many records.
    pub(crate) fn commit(&mut self, committed: usize) {
        assert!(self.committed <= committed && committed <= self.log.len());
        self.groups.committed(committed - self.known);
        (self.committed, self.known) = (committed, committed);
        self.deliver_responses();
    }

    /// Delivers the responses whose records are committed.
    fn deliver_responses(&mut self) {
        let known = self.known;
        for (_, outgoing) in self.held.extract_if(.., |(needs, _)| *needs <= known) {
            self.responses.insert(outgoing.token, outgoing.answer);
        }
    }

    /// Simulates a broker stall: advances the clock, and ticks the coordinator only at the end.
    pub(crate) fn stall(&mut self, time: Duration) {
        self.now = self.now + time;
        self.advance(Duration::ZERO);
    }

    /// Fails over to a coordinator with other settings.
    pub(crate) fn fail_over_with(&mut self, settings: Settings) {
        self.settings = settings;
        self.fail_over(self.log.len());
    }

    /// Fails over to a coordinator that has `kept` records and knows that all are committed.
    pub(crate) fn fail_over(&mut self, kept: usize) {
        self.take_over(kept, kept);
    }

    /// Fails over to a coordinator that has `kept` records and knows that `known` are committed. Outstanding
    /// requests never get a response.
    pub(crate) fn take_over(&mut self, kept: usize, known: usize) {
        assert!(self.committed <= kept && kept <= self.log.len() && known <= kept);
        self.log.truncate(kept);
        (self.committed, self.known, self.inherited) = (self.committed.max(known), known, kept);
        self.held.clear();
        self.waiting.clear();
        self.latest_generation = -1;
        self.groups = self.read(kept, known);
        let effects = self.groups.loaded(self.now, self.wall());
        self.apply_effects(effects);
    }

    /// The state loaded from the first `kept` records, all committed.
    fn replayed(&self, kept: usize) -> Groups {
        self.read(kept, kept)
    }

    /// The state loaded from the first `kept` records, of which `known` are known to be committed.
    fn read(&self, kept: usize, known: usize) -> Groups {
        let mut groups = Groups::new(self.settings.clone());
        for (at, record) in self.log[..kept].iter().enumerate() {
            let (key, value) = record.encode().expect("a generated record can be encoded");
            let record = GroupRecord::decode(key, value).expect("an encoded record can be decoded");
            if at < known { groups.replay(&record) } else { groups.replay_uncommitted(&record) }
        }
        groups
    }

    fn apply_effects(&mut self, effects: Effects) {
        self.rebalances.extend(self.groups.take_rebalances());
        for record in effects.records {
            if let GroupRecord::Group(_, None) = record {
                // A deleted group restarts its generation numbers.
                self.latest_generation = -1;
            }
            self.log.push(record);
        }
        for outgoing in effects.answers {
            assert!(self.waiting.remove(&outgoing.token), "{:?} gets one response", outgoing.token);
            if let GroupResponse::Joined(Ok(joined)) = &outgoing.answer {
                self.latest_generation = self.latest_generation.max(joined.generation);
            }
            match outgoing.when {
                When::Now => drop(self.responses.insert(outgoing.token, outgoing.answer)),
                When::Committed => self.held.push((self.log.len(), outgoing)),
            }
        }
        self.deliver_responses();
    }

    /// Checks that replaying the log gives the coordinator's persisted state.
    pub(crate) fn check_log(&self) {
        assert_eq!(durable(&self.replayed(self.log.len())), durable(&self.groups));
    }

    pub(crate) fn wall(&self) -> Timestamp {
        Timestamp(EPOCH_MS + self.ahead_ms + (self.now.0 / 1_000_000) as i64)
    }
}

/// The state that a new coordinator would load.
fn durable(groups: &Groups) -> BTreeMap<&String, &PersistedGroup> {
    groups.persisted().filter(|(_, persisted)| !persisted.is_empty()).collect()
}

/// The JoinGroup request of a consumer that subscribes to `t`.
pub(crate) fn join(group: &str, member: &str) -> Join {
    Join {
        group: group.into(),
        member: member.into(),
        instance: None,
        client: Client { id: "client".into(), host: "/127.0.0.1".into() },
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), subscription(&["t"])), ("roundrobin".into(), subscription(&["t"]))],
        id_first: true,
        can_skip_assignment: true,
    }
}

/// The JoinGroup request of a static member.
pub(crate) fn static_join(group: &str, instance: &str) -> Join {
    Join { instance: Some(instance.into()), ..join(group, "") }
}

/// A consumer's metadata, version 0, without user data.
pub(crate) fn subscription(topics: &[&str]) -> Bytes {
    let mut bytes = vec![0, 0, 0, 0, 0, topics.len() as u8];
    for topic in topics {
        bytes.extend([0, topic.len() as u8]);
        bytes.extend(topic.as_bytes());
    }
    bytes.extend([0xff; 4]);
    bytes.into()
}

pub(crate) fn member(group: &str, member: &str, generation: i32) -> Member {
    Member { group: group.into(), member: member.into(), instance: None, generation }
}

/// A SyncGroup request. Only the leader's assignments count.
pub(crate) fn sync(identity: Member, assignments: &[(&String, &str)]) -> Sync {
    let assignments = assignments.iter();
    Sync {
        who: identity,
        protocol_type: Some("consumer".into()),
        protocol: Some("range".into()),
        assignments: assignments
            .map(|(id, assignment)| (id.to_string(), Bytes::copy_from_slice(assignment.as_bytes())))
            .collect(),
    }
}

/// The ID of topic `t`.
pub(crate) const TOPIC: TopicId = TopicId(Uuid([7; 16]));

/// An OffsetCommit request for one partition of `t`.
pub(crate) fn commit(identity: Member, partition: i32, offset: i64) -> Commit {
    Commit {
        group: identity.group,
        member: identity.member,
        instance: identity.instance,
        generation: identity.generation,
        retention_ms: None,
        offsets: vec![CommitOffset {
            topic: "t".into(),
            topic_id: TOPIC,
            partition: PartitionIndex(partition),
            offset: Offset(offset),
            epoch: LeaderEpoch(3),
            metadata: String::new(),
        }],
    }
}
