//! The classic protocol, for members that share a group with members of KIP-848.
//!
//! The member rebalances eagerly: it releases all partitions before it joins again.

use super::super::{Client, Session, call};
use super::heartbeats::{Heartbeat, REBALANCE_TIMEOUT_MS, Response, by_topic};
use super::{Group, partitions_in};
use protocol::ErrorCode;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use protocol::messages::leave_group::LeaveGroupRequest;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use records::consumer_protocol::{
    AssignedTopicPartition, ConsumerProtocolAssignment, ConsumerProtocolSubscription, PROTOCOL_TYPE, decode,
    encode,
};
use sim_checkers::checkers::membership::Partitions;

const GROUP: Group = Group::Mixed;
const ASSIGNOR: &str = "roundrobin";
const SESSION_TIMEOUT_MS: i32 = 2_500;
/// The last LeaveGroup version with a single member.
const SINGLE_LEAVE_TO: i16 = 2;

/// The state of a classic member.
#[derive(Default)]
pub(super) struct Classic {
    /// The ID that the coordinator has chosen.
    pub(super) member_id: String,
    /// The topics of the last JoinGroup, or `None` if the member must join.
    joined_with: Option<Vec<String>>,
}

impl Classic {
    /// Sends the requests that correspond to a heartbeat of KIP-848, which must have all its fields.
    pub(super) async fn send(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        client: &Client,
        session: &mut Session,
    ) -> Option<Response> {
        let (group_id, member_id, epoch) = (GROUP.id().to_owned(), self.member_id.clone(), heartbeat.epoch);
        if epoch < 0 {
            let request = LeaveGroupRequest { group_id, member_id, ..Default::default() };
            let response =
                session.connection.call(SINGLE_LEAVE_TO, &request, client.after_ms(REBALANCE_TIMEOUT_MS));
            return Some(Response { error_code: response.await.ok()?.error_code, epoch, assigned: None });
        }
        let topics = heartbeat.subscription?.topics();
        self.joined_with.take_if(|joined_with| *joined_with != topics);
        let mut response = if self.joined_with.is_none() && heartbeat.owned?.is_empty() {
            self.join(topics, client, session).await?
        } else {
            let request =
                HeartbeatRequest { group_id, member_id, generation_id: epoch, group_instance_id: None };
            Response {
                error_code: call(client, session, 0, &request).await?.error_code,
                epoch,
                assigned: None,
            }
        };
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration | ErrorCode::MemberIdRequired => {
                (self.joined_with, response.error_code, response.epoch) = (None, 0, epoch);
            }
            ErrorCode::UnknownMemberId => *self = Classic::default(),
            _ => {}
        }
        if self.joined_with.is_none() {
            response.assigned = Some(Partitions::new());
        }
        Some(response)
    }

    async fn join(
        &mut self,
        topics: Vec<String>,
        client: &Client,
        session: &mut Session,
    ) -> Option<Response> {
        let metadata =
            encode(&ConsumerProtocolSubscription { topics: topics.clone(), ..Default::default() }).ok()?;
        let request = JoinGroupRequest {
            group_id: GROUP.id().into(),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS as i32,
            member_id: self.member_id.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: vec![JoinGroupRequestProtocol { name: ASSIGNOR.into(), metadata }],
            ..Default::default()
        };
        let joined = call(client, session, 0, &request).await?;
        if !joined.member_id.is_empty() {
            self.member_id = joined.member_id.clone();
        }
        let epoch = joined.generation_id;
        if joined.error_code != 0 {
            return Some(Response { error_code: joined.error_code, epoch, assigned: None });
        }
        let request = SyncGroupRequest {
            group_id: GROUP.id().into(),
            generation_id: epoch,
            member_id: self.member_id.clone(),
            group_instance_id: None,
            protocol_type: Some(PROTOCOL_TYPE.into()),
            protocol_name: Some(ASSIGNOR.into()),
            assignments: assign(&joined, partitions_in(session.refresh(client).await.ok()?, GROUP))?,
        };
        let synced = call(client, session, 0, &request).await?;
        self.joined_with = (synced.error_code == 0).then_some(topics);
        let assignment: ConsumerProtocolAssignment = decode(synced.assignment).unwrap_or_default();
        let topics = assignment.assigned_partitions.iter();
        let assigned =
            topics.flat_map(|it| it.partitions.iter().map(|index| (it.topic.clone(), *index))).collect();
        Some(Response { error_code: synced.error_code, epoch, assigned: Some(assigned) })
    }
}

/// Assigns the partitions to their subscribers in turn. Only the leader's response lists members.
fn assign(joined: &JoinGroupResponse, all: Partitions) -> Option<Vec<SyncGroupRequestAssignment>> {
    let subscriptions: Vec<ConsumerProtocolSubscription> =
        joined.members.iter().map(|member| decode(member.metadata.clone()).ok()).collect::<Option<_>>()?;
    let mut assigned = vec![Partitions::new(); subscriptions.len()];
    for (turn, partition) in (joined.generation_id.unsigned_abs() as usize..).zip(all) {
        let subscribers =
            (0..subscriptions.len()).filter(|at| subscriptions[*at].topics.contains(&partition.0));
        if let Some(at) = subscribers.cycle().nth(turn) {
            assigned[at].insert(partition);
        }
    }
    let assignments = joined.members.iter().zip(&assigned).map(|(member, partitions)| {
        let topics = by_topic(partitions).into_iter();
        let assigned_partitions = topics
            .map(|(topic, partitions)| AssignedTopicPartition { topic: topic.into(), partitions })
            .collect();
        let assignment = encode(&ConsumerProtocolAssignment { assigned_partitions, user_data: None }).ok()?;
        Some(SyncGroupRequestAssignment { member_id: member.member_id.clone(), assignment })
    });
    assignments.collect()
}
