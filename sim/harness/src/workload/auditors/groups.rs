//! An auditor that takes a new group through its life, and compares each response with Kafka's rules:
//! commits, fencing, offset expiry, leaving and deletion.

use super::Client;
use super::member::{KIND, LONG_MS, Member};
use super::rounds::{Round, verdict};
use crate::workload::coordinators;
use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use records::consumer_protocol::{self, ConsumerProtocolSubscription};
use runtime::Runtime;
use sim_checkers::checkers::audits::responses::Assumptions;

/// Marks the groups whose offsets may expire during a run.
pub(super) const EXPIRING: &str = "expiring";
const SESSION_MS: u64 = 6_000;
/// The last OffsetCommit version with a retention time.
const RETENTION_TO: i16 = 4;
/// The first LeaveGroup version with a list of members.
const MEMBERS_FROM: i16 = 3;

/// The state of one round.
struct Audit<'a> {
    client: &'a mut Client,
    round: Round,
    group: String,
    member: Member,
}

pub(super) async fn run(mut client: Client, number: u32) {
    let mut groups = 0;
    while !client.over() {
        client.next_operation().await;
        groups += 1;
        let expires = client.stream.chance(200_000);
        let group = format!("{}-{number}-{groups}-{}", client.name, if expires { EXPIRING } else { "kept" });
        let assumptions =
            Assumptions { same_coordinators: true, timeout_ms: Some(SESSION_MS), ..Default::default() };
        let round = Round::assuming(&client, assumptions);
        let topic = client.name.clone();
        let Some(member) = consumer(&mut client, &group, topic).await else { continue };
        let _ = Audit { client: &mut client, round, group, member }.run(expires).await;
    }
}

/// A member that subscribes to one topic.
pub(super) async fn consumer(client: &mut Client, group: &str, topic: String) -> Option<Member> {
    let mut member = Member::connect(client, group, SESSION_MS, LONG_MS).await?;
    let subscription = ConsumerProtocolSubscription { topics: vec![topic], ..Default::default() };
    member.join.protocol_type = "consumer".into();
    member.join.protocols[0].metadata = consumer_protocol::encode(&subscription).ok()?;
    Some(member)
}

fn code_of(result: Result<(), ErrorCode>) -> Option<ErrorCode> {
    verdict(result.err().unwrap_or(ErrorCode::None) as i16)
        .filter(|code| *code != ErrorCode::NetworkException)
}

impl Audit<'_> {
    async fn run(&mut self, expires: bool) -> Option<()> {
        self.commit("a commit without a group", ("", -1), 1, ErrorCode::None).await?;
        self.expect_offset("after a commit", Some(1)).await?;
        self.member.join.group_instance_id = self.client.stream.chance(500_000).then(|| KIND.to_string());
        self.join().await?;
        let (id, generation) = (self.member.join.member_id.clone(), self.member.generation);
        self.commit("a commit of the member", (&id, generation), 2, ErrorCode::None).await?;
        self.commit("a commit in a later generation", (&id, generation + 1), 3, ErrorCode::IllegalGeneration)
            .await?;
        self.commit("a commit of an unknown member", ("other", generation), 3, ErrorCode::UnknownMemberId)
            .await?;
        self.commit("a commit from outside the group", ("", -1), 3, ErrorCode::UnknownMemberId).await?;
        self.delete_offset(ErrorCode::GroupSubscribedToTopic).await?;
        self.delete_group(ErrorCode::NonEmptyGroup).await?;
        self.expect_offset("after rejected requests", Some(2)).await?;
        if expires {
            return self.outlive_retention().await;
        }
        if self.member.join.group_instance_id.is_some() {
            self.replace_static_member().await?;
        }
        self.leave().await?;
        self.expect_offset("after the member has left", Some(2)).await?;
        match self.client.stream.below(3) {
            0 => return Some(()),
            1 => self.delete_offset(ErrorCode::None).await?,
            _ => self.delete_group(ErrorCode::None).await?,
        }
        self.expect_offset("after its deletion", None).await
    }

    fn expect<T: PartialEq + std::fmt::Debug>(&self, what: &str, found: T, expected: T) -> Option<()> {
        self.round.expect(self.client, &format!("group {}: {what}", self.group), found, expected)
    }

    async fn join(&mut self) -> Option<()> {
        let found = code_of(self.member.join_and_sync().await)?;
        // The log has no record of a new member until its SyncGroup, so a reload drops the member.
        let round =
            if found == ErrorCode::UnknownMemberId { self.round.without_reload() } else { self.round };
        round.expect(self.client, &format!("group {}: a join", self.group), found, ErrorCode::None)?;
        let id = self.member.join.member_id.clone();
        self.expect("the assignment", &self.member.assignment[..], id.as_bytes())?;
        self.expect_state("Stable", vec![id]).await
    }

    /// A new process of a static member takes over its assignment, and the old one is fenced.
    async fn replace_static_member(&mut self) -> Option<()> {
        let topic = self.client.name.clone();
        let mut old = consumer(self.client, &self.group, topic).await?;
        old.join.group_instance_id = self.member.join.group_instance_id.clone();
        std::mem::swap(&mut old, &mut self.member);
        let found = code_of(self.member.join_and_sync().await)?;
        self.expect("the join of a restarted static member", found, ErrorCode::None)?;
        self.expect("the generation after that join", self.member.generation, old.generation)?;
        self.expect("the assignment after that join", &self.member.assignment, &old.assignment)?;
        self.expect(
            "a heartbeat of the old process",
            code_of(old.heartbeat().await)?,
            ErrorCode::FencedInstanceId,
        )
    }

    /// The offset of a subscribed topic does not expire while the group has members.
    async fn outlive_retention(&mut self) -> Option<()> {
        let partitions = vec![OffsetCommitRequestPartition { committed_offset: 4, ..Default::default() }];
        let request = OffsetCommitRequest {
            group_id: self.group.clone(),
            generation_id_or_member_epoch: self.member.generation,
            member_id: self.member.join.member_id.clone(),
            retention_time_ms: 1,
            topics: vec![OffsetCommitRequestTopic {
                name: self.client.name.clone(),
                partitions,
                ..Default::default()
            }],
            ..Default::default()
        };
        let response =
            self.member.session.connection.call(RETENTION_TO, &request, self.member.deadline).await.ok()?;
        response.topics.first()?.partitions.first().filter(|result| result.error_code == 0)?;
        self.client.runtime.sleep_until(self.client.after_ms(SESSION_MS / 2)).await;
        self.expect_offset("after its retention time, while a member subscribes", Some(4)).await
    }

    async fn leave(&mut self) -> Option<()> {
        let (member_id, group_instance_id) =
            (self.member.join.member_id.clone(), self.member.join.group_instance_id.clone());
        let members = vec![MemberIdentity { member_id, group_instance_id, reason: None }];
        let request = LeaveGroupRequest { group_id: self.group.clone(), members, ..Default::default() };
        let response = self.member.call(MEMBERS_FROM, &request).await.ok()?;
        let found =
            verdict(response.members.first().map_or(response.error_code, |member| member.error_code))?;
        self.expect("LeaveGroup", found, ErrorCode::None)?;
        self.expect_state("Empty", Vec::new()).await?;
        let found = code_of(self.member.heartbeat().await)?;
        self.expect("a heartbeat after LeaveGroup", found, ErrorCode::UnknownMemberId)
    }

    async fn commit(&mut self, what: &str, by: (&str, i32), offset: i64, expected: ErrorCode) -> Option<()> {
        let (session, topic) = (&mut self.member.session, self.client.name.as_str());
        let found = verdict(
            coordinators::commit_offset(self.client, session, &self.group, by, topic, 0, offset).await?,
        )?;
        self.expect(what, found, expected)
    }

    async fn delete_offset(&mut self, expected: ErrorCode) -> Option<()> {
        let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
        let topics = vec![OffsetDeleteRequestTopic { name: self.client.name.clone(), partitions }];
        let response =
            self.member.call(0, &OffsetDeleteRequest { group_id: self.group.clone(), topics }).await.ok()?;
        let partition = response.topics.first().and_then(|topic| topic.partitions.first());
        self.expect(
            "OffsetDelete",
            verdict(partition.map_or(response.error_code, |partition| partition.error_code))?,
            expected,
        )
    }

    async fn delete_group(&mut self, expected: ErrorCode) -> Option<()> {
        let response = self
            .member
            .call(0, &DeleteGroupsRequest { groups_names: vec![self.group.clone()] })
            .await
            .ok()?;
        self.expect("DeleteGroups", verdict(response.results.first()?.error_code)?, expected)
    }

    async fn expect_offset(&mut self, when: &str, expected: Option<i64>) -> Option<()> {
        let offsets = coordinators::fetch_all(self.client, &mut self.member.session, &self.group).await?;
        self.expect(&format!("the offset {when}"), offsets.first().map(|(.., offset)| *offset), expected)
    }

    async fn expect_state(&mut self, state: &str, members: Vec<String>) -> Option<()> {
        let request = DescribeGroupsRequest { groups: vec![self.group.clone()], ..Default::default() };
        let group = self.member.call(0, &request).await.ok()?.groups.pop()?;
        let found = (
            verdict(group.error_code)?,
            group.group_state.as_str(),
            group.members.into_iter().map(|member| member.member_id).collect(),
        );
        self.expect("DescribeGroups", found, (ErrorCode::None, state, members))
    }
}
