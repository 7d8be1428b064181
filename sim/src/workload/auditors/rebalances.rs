//! An auditor that runs two members in a new group: one that leaves out a part of the protocol, and a healthy
//! one that waits until it is the only member. Neither leaves the group afterwards.

use super::{Client, Session, call};
use crate::checkers::audits::Observation;
use crate::checkers::audits::group_timeouts::{Ending, Omission, Rebalance};
use crate::workload::coordinators;
use ::runtime::Runtime;
use bytes::Bytes;
use model::time::Instant;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use protocol::{ErrorCode, Request};

/// The protocol type and assignor name; the value does not matter.
const KIND: &str = "auditor";
const HEARTBEAT_MS: u64 = 250;
/// A timeout that must not be the one that ends a rebalance.
const LONG_MS: u64 = 15_000;
/// The time for which a rebalance waits for a client that has only a member ID.
const PENDING_MEMBER_MS: u64 = 5_000;
/// The first JoinGroup version with instance IDs, and the same for SyncGroup and Heartbeat.
const JOIN_INSTANCES_FROM: i16 = 5;
const INSTANCES_FROM: i16 = 3;
/// The first ListGroups version that has the groups' states.
const STATES_FROM: i16 = 4;

const OMISSIONS: [Omission; 6] = [
    Omission::Heartbeat,
    Omission::StaticHeartbeat,
    Omission::Rejoin,
    Omission::LeaderSync,
    Omission::FollowerSync,
    Omission::SecondJoin,
];

/// A member on raw requests.
struct Member {
    session: Session,
    /// The member's JoinGroup request, which holds its IDs.
    join: JoinGroupRequest,
    generation: i32,
    /// The group's members, if this one is the leader.
    led: Vec<String>,
    /// When the member gives up. A request without a response by then fails with `RequestTimedOut`.
    deadline: Instant,
}

pub(super) async fn run(mut client: Client, number: u32) {
    let mut groups = 0;
    while !client.over() {
        client.next_operation().await;
        groups += 1;
        let group = format!("{}-{number}-{groups}", client.name);
        // After an error, continue with the next group.
        let _ = audit_group(&mut client, group).await;
    }
}

async fn audit_group(client: &mut Client, group: String) -> Option<()> {
    let omission = OMISSIONS[client.stream.index(OMISSIONS.len())];
    let (short_ms, heartbeats) = (client.stream.between(1_000, 2_000), client.stream.below(10));
    // The healthy member's session is shorter than some rebalances, during which it cannot send heartbeats.
    let (session_ms, rebalance_ms, timeout_ms) = match omission {
        Omission::Heartbeat | Omission::StaticHeartbeat => (short_ms, LONG_MS, short_ms),
        Omission::SecondJoin => (LONG_MS, LONG_MS, PENDING_MEMBER_MS),
        _ => (short_ms + 1_000, short_ms + 500, short_ms + 500),
    };
    let mut healthy = Member::connect(client, &group, short_ms, rebalance_ms).await?;
    let mut other = Member::connect(client, &group, session_ms, rebalance_ms).await?;
    other.join.group_instance_id = (omission == Omission::StaticHeartbeat).then(|| KIND.to_string());
    let client = &*client;

    if matches!(omission, Omission::FollowerSync | Omission::SecondJoin) {
        healthy.join_and_sync().await.ok()?;
    }
    let mut began = client.true_now();
    match omission {
        Omission::Heartbeat | Omission::StaticHeartbeat | Omission::Rejoin => {
            other.join_and_sync().await.ok()?;
            for _ in 0..=heartbeats {
                client.runtime.sleep_until(client.after_ms(HEARTBEAT_MS)).await;
                began = client.true_now();
                other.heartbeat().await.ok()?;
            }
        }
        Omission::LeaderSync => other.join().await.ok()?,
        Omission::FollowerSync | Omission::SecondJoin => {
            other.try_join().await.err().filter(|code| *code == ErrorCode::MemberIdRequired)?;
        }
    }
    let deadline = client.after_ms(timeout_ms + LONG_MS / 2);
    (healthy.deadline, other.deadline) = (deadline, deadline);
    let result = tokio::select! {
        biased;
        result = healthy.wait_until_alone(client, omission != Omission::FollowerSync) => result,
        result = other.misbehave(client, omission) => result,
    };
    let ending = match result {
        Ok(()) => Ending::Alone,
        Err(ErrorCode::RequestTimedOut) => Ending::Waiting,
        Err(ErrorCode::UnknownMemberId) => Ending::Removed,
        Err(_) => return None,
    };
    client.observed(began, Observation::Rebalance(Rebalance { group, omission, timeout_ms, ending }));
    Some(())
}

fn result_of(code: i16) -> Result<(), ErrorCode> {
    if code == 0 { Ok(()) } else { Err(ErrorCode::from_code(code)) }
}

impl Member {
    async fn connect(client: &mut Client, group: &str, session_ms: u64, rebalance_ms: u64) -> Option<Member> {
        let join = JoinGroupRequest {
            group_id: group.to_string(),
            session_timeout_ms: session_ms as i32,
            rebalance_timeout_ms: rebalance_ms as i32,
            protocol_type: KIND.into(),
            protocols: vec![JoinGroupRequestProtocol { name: KIND.into(), metadata: Bytes::new() }],
            ..JoinGroupRequest::default()
        };
        let session = coordinators::session(client, group).await?;
        Some(Member { session, join, generation: -1, led: Vec::new(), deadline: client.after_ms(LONG_MS) })
    }

    async fn call<Q: Request>(&mut self, version_min: i16, request: &Q) -> Result<Q::Response, ErrorCode> {
        let version = self.session.version::<Q>().max(version_min);
        self.session.connection.call(version, request, self.deadline).await.map_err(|error| match error {
            client::CallError::TimedOut => ErrorCode::RequestTimedOut,
            _ => ErrorCode::NetworkException,
        })
    }

    /// Sends one JoinGroup request.
    async fn try_join(&mut self) -> Result<(), ErrorCode> {
        let joined = self.call(JOIN_INSTANCES_FROM, &self.join.clone()).await?;
        (self.join.member_id, self.generation) = (joined.member_id, joined.generation_id);
        self.led = joined.members.into_iter().map(|member| member.member_id).collect();
        result_of(joined.error_code)
    }

    async fn join(&mut self) -> Result<(), ErrorCode> {
        match self.try_join().await {
            Err(ErrorCode::MemberIdRequired) => self.try_join().await,
            result => result,
        }
    }

    async fn join_and_sync(&mut self) -> Result<(), ErrorCode> {
        self.join().await?;
        let assign =
            |id: &String| SyncGroupRequestAssignment { member_id: id.clone(), assignment: Bytes::new() };
        let request = SyncGroupRequest {
            group_id: self.join.group_id.clone(),
            generation_id: self.generation,
            member_id: self.join.member_id.clone(),
            group_instance_id: self.join.group_instance_id.clone(),
            assignments: self.led.iter().map(assign).collect(),
            ..SyncGroupRequest::default()
        };
        result_of(self.call(INSTANCES_FROM, &request).await?.error_code)
    }

    async fn heartbeat(&mut self) -> Result<(), ErrorCode> {
        let request = HeartbeatRequest {
            group_id: self.join.group_id.clone(),
            generation_id: self.generation,
            member_id: self.join.member_id.clone(),
            group_instance_id: self.join.group_instance_id.clone(),
        };
        result_of(self.call(INSTANCES_FROM, &request).await?.error_code)
    }

    /// Follows the protocol until the member has its assignment in a generation without other members.
    async fn wait_until_alone(&mut self, client: &Client, mut must_join: bool) -> Result<(), ErrorCode> {
        loop {
            let result = if must_join { self.join_and_sync().await } else { self.heartbeat().await };
            match result {
                Ok(()) if must_join && self.led.len() == 1 => return Ok(()),
                Ok(()) if client.runtime.now() >= self.deadline => return Err(ErrorCode::RequestTimedOut),
                Ok(()) => client.runtime.sleep_until(client.after_ms(HEARTBEAT_MS)).await,
                Err(ErrorCode::RebalanceInProgress) => {}
                Err(code) => return Err(code),
            }
            must_join = result.is_err();
        }
    }

    /// Sends the requests that the omission leaves, until the coordinator rejects one. Never completes.
    async fn misbehave<T>(&mut self, client: &Client, omission: Omission) -> T {
        let rejoins = matches!(omission, Omission::LeaderSync | Omission::FollowerSync);
        let mut result = if omission == Omission::FollowerSync { self.join().await } else { Ok(()) };
        while (rejoins || omission == Omission::Rejoin)
            && matches!(result, Ok(()) | Err(ErrorCode::RebalanceInProgress))
        {
            client.runtime.sleep_until(client.after_ms(HEARTBEAT_MS)).await;
            result = self.heartbeat().await;
            if rejoins && result == Err(ErrorCode::RebalanceInProgress) {
                result = self.join().await;
            }
        }
        std::future::pending().await
    }
}

/// Describes a group that has members, if any broker lists one.
pub(crate) async fn group_with_members(client: &mut Client) -> Option<String> {
    for addr in client.context.brokers.clone().iter() {
        let Some(mut session) = Session::open_at(client, *addr).await else { continue };
        let Some(listed) = call(client, &mut session, STATES_FROM, &ListGroupsRequest::default()).await
        else {
            continue;
        };
        if let Some(group) = listed.groups.iter().find(|group| group.group_state != "Empty") {
            return Some(format!("the abandoned group {} is {}", group.group_id, group.group_state));
        }
    }
    None
}
