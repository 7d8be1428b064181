//! A group member on raw requests, whose every step an auditor chooses.

use super::{Client, Session};
use crate::workload::coordinators;
use bytes::Bytes;
use model::time::Instant;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use protocol::{ErrorCode, Request};

/// The protocol type and assignor name; the value does not matter.
pub(super) const KIND: &str = "auditor";
/// A timeout that must not be the one that ends a rebalance.
pub(super) const LONG_MS: u64 = 15_000;
/// The first JoinGroup version with instance IDs, and the same for SyncGroup and Heartbeat.
const JOIN_INSTANCES_FROM: i16 = 5;
const INSTANCES_FROM: i16 = 3;

/// A member on raw requests.
pub(super) struct Member {
    pub(super) session: Session,
    /// The member's JoinGroup request, which holds its IDs.
    pub(super) join: JoinGroupRequest,
    pub(super) generation: i32,
    /// The group's members, if this one is the leader.
    pub(super) led: Vec<String>,
    /// The assignment in the last SyncGroup response. A leader assigns each member its own ID.
    pub(super) assignment: Bytes,
    /// When the member gives up. A request without a response by then fails with `RequestTimedOut`.
    pub(super) deadline: Instant,
}

fn result_of(code: i16) -> Result<(), ErrorCode> {
    if code == 0 { Ok(()) } else { Err(ErrorCode::from_code(code)) }
}

impl Member {
    pub(super) async fn connect(
        client: &mut Client,
        group: &str,
        session_ms: u64,
        rebalance_ms: u64,
    ) -> Option<Member> {
        let join = JoinGroupRequest {
            group_id: group.to_string(),
            session_timeout_ms: session_ms as i32,
            rebalance_timeout_ms: rebalance_ms as i32,
            protocol_type: KIND.into(),
            protocols: vec![JoinGroupRequestProtocol { name: KIND.into(), metadata: Bytes::new() }],
            ..JoinGroupRequest::default()
        };
        let session = coordinators::session(client, group).await?;
        Some(Member {
            session,
            join,
            generation: -1,
            led: Vec::new(),
            assignment: Bytes::new(),
            deadline: client.after_ms(LONG_MS),
        })
    }

    pub(super) async fn call<Q: Request>(
        &mut self,
        version_min: i16,
        request: &Q,
    ) -> Result<Q::Response, ErrorCode> {
        let version = self.session.version::<Q>().max(version_min);
        self.session.connection.call(version, request, self.deadline).await.map_err(|error| match error {
            client::CallError::TimedOut => ErrorCode::RequestTimedOut,
            _ => ErrorCode::NetworkException,
        })
    }

    /// Sends one JoinGroup request.
    pub(super) async fn try_join(&mut self) -> Result<(), ErrorCode> {
        let joined = self.call(JOIN_INSTANCES_FROM, &self.join.clone()).await?;
        (self.join.member_id, self.generation) = (joined.member_id, joined.generation_id);
        self.led = joined.members.into_iter().map(|member| member.member_id).collect();
        result_of(joined.error_code)
    }

    pub(super) async fn join(&mut self) -> Result<(), ErrorCode> {
        match self.try_join().await {
            Err(ErrorCode::MemberIdRequired) => self.try_join().await,
            result => result,
        }
    }

    pub(super) async fn join_and_sync(&mut self) -> Result<(), ErrorCode> {
        self.join().await?;
        self.sync().await
    }

    pub(super) async fn sync(&mut self) -> Result<(), ErrorCode> {
        let assign =
            |id: &String| SyncGroupRequestAssignment { member_id: id.clone(), assignment: id.clone().into() };
        let request = SyncGroupRequest {
            group_id: self.join.group_id.clone(),
            generation_id: self.generation,
            member_id: self.join.member_id.clone(),
            group_instance_id: self.join.group_instance_id.clone(),
            assignments: self.led.iter().map(assign).collect(),
            protocol_type: Some(self.join.protocol_type.clone()),
            protocol_name: Some(KIND.into()),
        };
        let response = self.call(INSTANCES_FROM, &request).await?;
        self.assignment = response.assignment;
        result_of(response.error_code)
    }

    pub(super) async fn heartbeat(&mut self) -> Result<(), ErrorCode> {
        let request = HeartbeatRequest {
            group_id: self.join.group_id.clone(),
            generation_id: self.generation,
            member_id: self.join.member_id.clone(),
            group_instance_id: self.join.group_instance_id.clone(),
        };
        result_of(self.call(INSTANCES_FROM, &request).await?.error_code)
    }
}
