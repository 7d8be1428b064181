//! The input of a read-process-write producer: its position, and its membership in the group (KIP-447).

use super::consumer;
use super::router::{REQUEST_MS, Router, Target};
use crate::workload::{Client, Session, coordinators};
use bytes::Bytes;
use client::single::FetchLimits;
use model::Instant;
use protocol::ErrorCode;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use sim_checkers::checkers::transactions::{Name, Observed, Processed};
use sim_scenario::scenario::transactions::{Input, KEPT, RETAINED};

/// The protocol type and assignor name; the value does not matter.
const KIND: &str = "pipeline";
/// The assignment of the member that owns the partition.
const OWNER: &[u8] = b"owner";
/// The session timeout and the rebalance timeout.
const SESSION_MS: i32 = 2_000;
/// The OffsetFetch version that can require stable offsets and has one group.
const STABLE_VERSION: i16 = 7;
/// The last JoinGroup version in which a new member joins with one request.
const JOIN_VERSION: i16 = 3;
const SYNC_VERSION: i16 = 3;
/// The member ID and generation of a producer that does not join.
const NO_MEMBER: (&str, i32) = ("", -1);

/// The consumer of a read-process-write producer.
pub(super) struct Pipeline {
    input: Input,
    coordinator: Target,
    /// The next offset to read; `None` until it is fetched from the group.
    position: Option<i64>,
    member: String,
    generation: i32,
    is_owner: bool,
}

impl Pipeline {
    pub(super) fn new(input: Input) -> Pipeline {
        let (coordinator, is_owner) = (Target::GroupCoordinator(input.group.clone()), !input.joins);
        Pipeline { input, coordinator, position: None, member: String::new(), generation: -1, is_owner }
    }

    /// The member ID and generation in which the input was read.
    pub(super) fn member(&self) -> (String, i32) {
        (self.member.clone(), self.generation)
    }

    pub(super) fn forget_position(&mut self) {
        self.position = None;
    }

    pub(super) fn advance(&mut self, position: i64) {
        self.position = Some(position);
    }

    /// Reads up to `count` committed records. Returns `None` if there are none for this producer now.
    pub(super) async fn read(
        &mut self,
        client: &mut Client,
        router: &mut Router,
        count: usize,
    ) -> Option<Processed> {
        let Some(from) = self.position(client, router).await else {
            client.rest_ms(100).await;
            return None;
        };
        let read = self.fetch(client, router, from, count, 300).await?;
        if read.inputs.is_empty() {
            self.position = Some(read.next);
            return None;
        }
        Some(read)
    }

    /// Adds up to `count` records to the input of an open transaction, without waiting for them. Returns
    /// their number.
    pub(super) async fn read_more(
        &self,
        client: &mut Client,
        router: &mut Router,
        input: &mut Processed,
        count: usize,
    ) -> Option<usize> {
        let more =
            self.fetch(client, router, input.next, count, 0).await.filter(|it| !it.inputs.is_empty())?;
        input.inputs.extend(&more.inputs);
        input.next = more.next;
        Some(more.inputs.len())
    }

    /// Fetches up to `count` committed records. Returns `None` after an error.
    async fn fetch(
        &self,
        client: &mut Client,
        router: &mut Router,
        from: i64,
        count: usize,
        max_wait_ms: i32,
    ) -> Option<Processed> {
        let tp = (KEPT.to_string(), self.input.partition);
        let (target, topic) = (Target::Leader(tp.clone()), router.topic(KEPT).clone());
        let limits = FetchLimits { max_wait_ms, min_bytes: 1, max_bytes: 2_048 };
        let session = router.session(client, &target).await?;
        let Ok(fetched) = consumer::fetch(client, session, (&topic, tp.1), from, true, limits).await else {
            router.forget(&target);
            client.rest_ms(100).await;
            return None;
        };
        let records = &fetched.records[..count.min(fetched.records.len())];
        let next = records.last().map_or(fetched.next, |(last, _)| last + 1);
        let inputs = records.iter().map(|(_, value)| *value).collect();
        Some(Processed { group: self.input.group.clone(), tp, inputs, next })
    }

    /// The position, if this producer owns the partition.
    async fn position(&mut self, client: &mut Client, router: &mut Router) -> Option<i64> {
        let session = router.session(client, &self.coordinator).await?;
        if self.refresh(client, session).await.is_none() {
            router.forget(&self.coordinator);
            return None;
        }
        self.position.filter(|_| self.is_owner)
    }

    /// Stays in the group and fetches the position. Returns `None` if the session must be reopened.
    async fn refresh(&mut self, client: &mut Client, session: &mut Session) -> Option<()> {
        if self.input.joins
            && (!self.heartbeat(client, session).await? || !self.is_owner && client.percent(10))
        {
            (self.position, self.is_owner) = (None, false);
            (self.generation, self.is_owner) = self.join(client, session).await?;
        }
        if self.is_owner && self.position.is_none() {
            if client.percent(50) {
                fetch_offset(client, session, &self.input, None).await?;
            }
            let member = (self.member.as_str(), self.generation);
            self.position =
                fetch_current_offset(client, session, &self.input, member).await?.map(|at| at.max(0));
        }
        Some(())
    }

    /// Starts a new generation, but keeps the old one for the transaction that is in progress.
    pub(super) async fn rejoin_unnoticed(&mut self, client: &mut Client, router: &mut Router) {
        if self.input.joins
            && let Some(session) = router.session(client, &self.coordinator).await
        {
            let member = self.member.clone();
            self.join(client, session).await;
            self.member = member;
            client.rest_ms(300).await;
        }
    }

    /// Returns whether the member's generation is still the current one.
    async fn heartbeat(&self, client: &Client, session: &mut Session) -> Option<bool> {
        let request = HeartbeatRequest {
            group_id: self.input.group.clone(),
            generation_id: self.generation,
            member_id: self.member.clone(),
            ..Default::default()
        };
        let response = session.call(client, &request, REQUEST_MS).await.ok()?;
        Some(response.error_code == 0)
    }

    /// Joins the group. Returns the generation, and whether the leader has chosen this member as the owner.
    async fn join(&mut self, client: &mut Client, session: &mut Session) -> Option<(i32, bool)> {
        // New metadata starts a rebalance.
        let metadata = Bytes::from(client.true_now().0.to_string());
        let join = JoinGroupRequest {
            group_id: self.input.group.clone(),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: SESSION_MS,
            member_id: self.member.clone(),
            protocol_type: KIND.into(),
            protocols: vec![JoinGroupRequestProtocol { name: KIND.into(), metadata }],
            ..Default::default()
        };
        let deadline = client.after_ms(REQUEST_MS + 2 * SESSION_MS as u64);
        let joined = session.connection.call(JOIN_VERSION, &join, deadline).await.ok()?;
        match ErrorCode::from_code(joined.error_code) {
            ErrorCode::None => self.member = joined.member_id,
            ErrorCode::UnknownMemberId => {
                self.member.clear();
                return None;
            }
            _ => return None,
        }
        let owner = client.stream.pick(&joined.members).map(|owner| SyncGroupRequestAssignment {
            member_id: owner.member_id.clone(),
            assignment: Bytes::from_static(OWNER),
        });
        let sync = SyncGroupRequest {
            group_id: self.input.group.clone(),
            generation_id: joined.generation_id,
            member_id: self.member.clone(),
            assignments: owner.into_iter().collect(),
            ..Default::default()
        };
        let synced = session.connection.call(SYNC_VERSION, &sync, deadline).await.ok()?;
        (synced.error_code == 0).then(|| (joined.generation_id, synced.assignment == OWNER))
    }
}

/// Fetches the stable offset of a group without members. See [`fetch_current_offset`].
pub(super) async fn fetch_final_offset(
    client: &Client,
    session: &mut Session,
    input: &Input,
) -> Option<Option<i64>> {
    fetch_current_offset(client, session, input, NO_MEMBER).await
}

/// Fetches a group's stable offset; the inner value is `None` while a transaction has a pending one.
///
/// A deposed coordinator may return an old offset. So the client first commits an offset of another topic,
/// which only the current coordinator can acknowledge.
async fn fetch_current_offset(
    client: &Client,
    session: &mut Session,
    input: &Input,
    member: (&str, i32),
) -> Option<Option<i64>> {
    let began = client.true_now();
    let code = coordinators::commit_offset(client, session, &input.group, member, RETAINED, 0, 0).await;
    code.filter(|code| *code == 0)?;
    fetch_offset(client, session, input, Some(began)).await
}

/// Fetches a group's offset. With `current_since`, it requires a stable one.
async fn fetch_offset(
    client: &Client,
    session: &mut Session,
    Input { group, partition, .. }: &Input,
    current_since: Option<Instant>,
) -> Option<Option<i64>> {
    let (began, is_current) = (current_since.unwrap_or(client.true_now()), current_since.is_some());
    let (code, offset, metadata) =
        offset_fetch(client, session, group, (KEPT, *partition), is_current).await?;
    if code != ErrorCode::None {
        return (code == ErrorCode::UnstableOffsetCommit).then_some(None);
    }
    let transaction = metadata.parse().ok().map(Name);
    client.report_since(
        began,
        Observed::OffsetFetched { group: group.clone(), offset, transaction, is_current },
    );
    Some(Some(offset))
}

/// Sends OffsetFetch for one partition. Returns the error code, the offset and its metadata.
pub(in crate::workload) async fn offset_fetch(
    client: &Client,
    session: &mut Session,
    group: &str,
    (topic, partition): (&str, i32),
    require_stable: bool,
) -> Option<(ErrorCode, i64, String)> {
    let topics =
        Some(vec![OffsetFetchRequestTopic { name: topic.into(), partition_indexes: vec![partition] }]);
    let request = OffsetFetchRequest { group_id: group.into(), topics, require_stable, ..Default::default() };
    let response =
        session.connection.call(STABLE_VERSION, &request, client.after_ms(REQUEST_MS)).await.ok()?;
    let found = response.topics.first().filter(|_| response.error_code == 0)?.partitions.first()?;
    Some((
        ErrorCode::from_code(found.error_code),
        found.committed_offset,
        found.metadata.clone().unwrap_or_default(),
    ))
}
