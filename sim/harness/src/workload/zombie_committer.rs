//! Clients that join their own group, leave it, often delete it, and then commit as the former member. The
//! commit must be rejected, whatever has happened to the group and its coordinator.

use super::coordinators::REQUEST_TIMEOUT_MS;
use super::group_consumer::durable;
use super::{Client, Session, code, coordinators};
use bytes::Bytes;
use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use sim_checkers::history::{Call, Reply, definite_of_commit};
use sim_scenario::scenario::TopicSpec;

/// The protocol type and assignor name; the value does not matter.
const KIND: &str = "straggler";
const SESSION_MS: i32 = 6_000;
/// The first LeaveGroup version that takes several members.
const MANY_FROM: i16 = 3;
/// Maximum number of commits after leaving.
const COMMITS_MAX: u64 = 3;

/// A member's identity in its group.
pub(super) struct Membership {
    pub(super) group: String,
    pub(super) member: String,
    pub(super) generation: i32,
}

pub(super) async fn run(mut client: Client) {
    let topics = durable(&client);
    let mut groups = 0;
    while let Some(topic) = client.stream.pick(&topics).cloned().filter(|_| !client.over()) {
        client.next_operation().await;
        groups += 1;
        let group = format!("{}-{groups}", client.name);
        // Ignore failures and try again with the next group.
        let _ = join_leave_commit(&mut client, group, &topic).await;
    }
}

async fn join_leave_commit(client: &mut Client, group: String, topic: &TopicSpec) -> Option<()> {
    let mut session = coordinators::session(client, &group).await?;
    let membership = join(client, &mut session, group).await?;
    if client.stream.chance(500_000) {
        commit(client, &mut session, &membership, topic).await?;
    }
    leave(client, &mut session, &membership).await?;
    if client.stream.chance(700_000) {
        let request = DeleteGroupsRequest { groups_names: vec![membership.group.clone()] };
        session.call(client, &request, REQUEST_TIMEOUT_MS).await.ok()?;
    }
    for _ in 0..client.stream.between(1, COMMITS_MAX) {
        if client.stream.chance(500_000) {
            client.rest_ms(500).await;
            session = coordinators::session(client, &membership.group).await?;
        }
        commit(client, &mut session, &membership, topic).await?;
    }
    Some(())
}

/// Joins as the only member and completes the assignment.
async fn join(client: &Client, session: &mut Session, group: String) -> Option<Membership> {
    let mut member = String::new();
    let generation = loop {
        let protocol = JoinGroupRequestProtocol { name: KIND.into(), metadata: Bytes::new() };
        let request = JoinGroupRequest {
            group_id: group.clone(),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: SESSION_MS,
            member_id: member.clone(),
            protocol_type: KIND.into(),
            protocols: vec![protocol],
            ..JoinGroupRequest::default()
        };
        let version = session.version::<JoinGroupRequest>();
        let deadline = client.after_ms(REQUEST_TIMEOUT_MS + SESSION_MS as u64);
        let joined = session.connection.call(version, &request, deadline).await.ok()?;
        member = joined.member_id;
        match ErrorCode::from_code(joined.error_code) {
            ErrorCode::None => break joined.generation_id,
            ErrorCode::MemberIdRequired => {}
            _ => return None,
        }
    };
    let assignment =
        SyncGroupRequestAssignment { member_id: member.clone(), assignment: Bytes::from_static(b"all") };
    let request = SyncGroupRequest {
        group_id: group.clone(),
        generation_id: generation,
        member_id: member.clone(),
        protocol_type: Some(KIND.into()),
        protocol_name: Some(KIND.into()),
        assignments: vec![assignment],
        ..SyncGroupRequest::default()
    };
    let synced = session.call(client, &request, REQUEST_TIMEOUT_MS).await.ok()?;
    (synced.error_code == 0).then_some(Membership { group, member, generation })
}

async fn leave(client: &Client, session: &mut Session, membership: &Membership) -> Option<()> {
    let version = session.version::<LeaveGroupRequest>();
    let mut request =
        LeaveGroupRequest { group_id: membership.group.clone(), ..LeaveGroupRequest::default() };
    match version >= MANY_FROM {
        true => {
            let member = MemberIdentity { member_id: membership.member.clone(), ..MemberIdentity::default() };
            request.members.push(member);
        }
        false => request.member_id = membership.member.clone(),
    }
    let op = client
        .invoke(Call::LeaveGroup { group: membership.group.clone(), generation: membership.generation });
    let left = session.connection.call(version, &request, client.after_ms(REQUEST_TIMEOUT_MS)).await;
    let is_error = |code: &i16| *code != 0;
    match left {
        Ok(left) => {
            let codes = [left.error_code].into_iter().chain(left.members.iter().map(|left| left.error_code));
            match codes.into_iter().find(is_error) {
                None => client.ok(op, Reply::Done),
                Some(number) => {
                    client.info(op, code(number));
                    return None;
                }
            }
            Some(())
        }
        Err(error) => {
            client.info(op, error.to_string());
            None
        }
    }
}

/// Commits an offset of a random partition and records the operation. Returns `None` if there was no
/// response.
pub(super) async fn commit(
    client: &mut Client,
    session: &mut Session,
    membership: &Membership,
    topic: &TopicSpec,
) -> Option<()> {
    let offset = client.stream.between(0, 1_000) as i64;
    let partition = client.stream.below(topic.partitions.max(1) as u64) as i32;
    let op = client.invoke(Call::CommitOffsets {
        group: membership.group.clone(),
        generation: membership.generation,
        offsets: vec![(topic.name.clone(), partition, offset)],
    });
    let who = (membership.member.as_str(), membership.generation);
    match coordinators::commit_offset(client, session, &membership.group, who, &topic.name, partition, offset)
        .await
    {
        Some(0) => client.ok(op, Reply::Done),
        Some(number) if definite_of_commit(number) => client.fail(op, code(number)),
        Some(number) => client.info(op, code(number)),
        None => {
            client.info(op, "no answer");
            return None;
        }
    }
    Some(())
}
