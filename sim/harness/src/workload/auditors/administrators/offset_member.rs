//! The only member of a group of the [offset writer](super::offset_writer). Its protocol sets the group's
//! type. It sends no further heartbeat, so it stays until it leaves or its session expires.

use super::super::{Client, REQUEST_MS, Session, call, groups};
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::streams_group_heartbeat::{
    Endpoint, KeyValue, StreamsGroupHeartbeatRequest, Subtopology, TaskOffset, Topology,
};

const LEAVE_EPOCH: i32 = -1;
/// The first LeaveGroup version with a list of members.
const MEMBERS_FROM: i16 = 3;
/// The first ConsumerGroupHeartbeat version with regular expressions.
const REGEX_FROM: i16 = 1;

#[derive(Clone, Copy)]
enum Protocol {
    Classic,
    Consumer,
    Streams,
}

pub(super) struct OffsetMember {
    protocol: Protocol,
    group: String,
    pub(super) id: String,
    pub(super) instance: Option<String>,
    /// The member epoch or the generation.
    pub(super) epoch: i32,
}

impl OffsetMember {
    /// Joins with a random protocol and subscribes to a topic. Returns `None` on any error.
    pub(super) async fn join(
        client: &mut Client,
        session: &mut Session,
        group: &str,
        topic: String,
    ) -> Option<OffsetMember> {
        let protocol = [Protocol::Classic, Protocol::Consumer, Protocol::Streams][client.stream.index(3)];
        let id = format!("writer-{}", client.true_now().0);
        let instance = client.random_flag().then(|| id.clone());
        let mut member = OffsetMember { protocol, group: group.into(), id, instance, epoch: 0 };
        member.epoch = match protocol {
            Protocol::Classic => {
                let mut classic = groups::consumer(client, group, topic).await?;
                classic.join.group_instance_id = member.instance.clone();
                classic.join.reason = client.random_flag().then(|| "a new writer".into());
                classic.deadline = client.after_ms(REQUEST_MS);
                classic.join_and_sync().await.ok()?;
                member.id = classic.join.member_id;
                classic.generation
            }
            Protocol::Consumer => {
                let request = ConsumerGroupHeartbeatRequest {
                    rebalance_timeout_ms: client.stream.between(1, REQUEST_MS) as i32,
                    subscribed_topic_names: Some(vec![topic]),
                    // It also matches the topics that other clients create and delete.
                    subscribed_topic_regex: client.stream.chance(300_000).then(|| ".*".into()),
                    topic_partitions: Some(Vec::new()),
                    ..member.consumer_heartbeat()
                };
                call(client, session, REGEX_FROM, &request)
                    .await
                    .filter(|it| it.error_code == 0)?
                    .member_epoch
            }
            Protocol::Streams => {
                let request = member.streams_join(client, topic);
                call(client, session, 0, &request).await.filter(|it| it.error_code == 0)?.member_epoch
            }
        };
        Some(member)
    }

    /// Returns `None` without a response.
    pub(super) async fn leave(mut self, client: &mut Client, session: &mut Session) -> Option<()> {
        self.epoch = LEAVE_EPOCH;
        match self.protocol {
            Protocol::Classic => {
                let reason = client.random_flag().then(|| "the writer is done".into());
                let members =
                    vec![MemberIdentity { member_id: self.id, group_instance_id: self.instance, reason }];
                let request = LeaveGroupRequest { group_id: self.group, members, ..Default::default() };
                call(client, session, MEMBERS_FROM, &request).await.map(drop)
            }
            Protocol::Consumer => call(client, session, 0, &self.consumer_heartbeat()).await.map(drop),
            Protocol::Streams => {
                let request = self.streams_heartbeat(client);
                call(client, session, 0, &request).await.map(drop)
            }
        }
    }

    fn consumer_heartbeat(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: self.group.clone(),
            member_id: self.id.clone(),
            member_epoch: self.epoch,
            instance_id: self.instance.clone(),
            ..Default::default()
        }
    }

    fn streams_heartbeat(&self, client: &mut Client) -> StreamsGroupHeartbeatRequest {
        StreamsGroupHeartbeatRequest {
            group_id: self.group.clone(),
            member_id: self.id.clone(),
            member_epoch: self.epoch,
            instance_id: self.instance.clone(),
            endpoint_information_epoch: client.stream.below(3) as i32,
            shutdown_application: client.stream.chance(200_000),
            ..Default::default()
        }
    }

    fn streams_join(&self, client: &mut Client, topic: String) -> StreamsGroupHeartbeatRequest {
        let offsets = vec![TaskOffset { subtopology_id: topic.clone(), partition: 0, offset: 1 }];
        let subtopology =
            Subtopology { subtopology_id: topic.clone(), source_topics: vec![topic], ..Default::default() };
        StreamsGroupHeartbeatRequest {
            rebalance_timeout_ms: client.stream.between(1, REQUEST_MS) as i32,
            topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology] }),
            active_tasks: Some(Vec::new()),
            standby_tasks: Some(Vec::new()),
            warmup_tasks: Some(Vec::new()),
            process_id: Some(self.id.clone()),
            user_endpoint: client.random_flag().then(|| Endpoint { host: self.id.clone(), port: 1 }),
            client_tags: client
                .random_flag()
                .then(|| vec![KeyValue { key: "zone".into(), value: "a".into() }]),
            task_offsets: client.random_flag().then(|| offsets.clone()),
            task_end_offsets: client.random_flag().then_some(offsets),
            ..self.streams_heartbeat(client)
        }
    }
}
