//! Uses group coordinators during an outage: the healthy ones must work, and the cut-off ones must not
//! acknowledge a commit.
//!
//! The groups are new and read nothing, so their requests are not part of the history. They are used only if
//! `__consumer_offsets` exists, because its creation may need the faulty brokers.

use super::owed::{Owed, healthy_in_sync, owed};
use super::{MARKER, Majority, REQUEST_TIMEOUT_MS, Topics};
use crate::workload::{Session, code, coordinators};
use bytes::Bytes;
use model::{PartitionIndex, PartitionKey, TopicId};
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use sim_checkers::checkers::audits::error_causes::coordinator_hash;
use sim_checkers::checkers::{Attempt, Finding};

const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// Number of groups. Their names hash to consecutive partitions, which have different preferred leaders.
const GROUPS: u32 = 3;
/// The last JoinGroup version in which a new member joins with one request.
const JOIN_VERSION: i16 = 3;
const SYNC_VERSION: i16 = 3;
/// Short, so that the member of a failed attempt does not delay the next one.
const REBALANCE_TIMEOUT_MS: i32 = 1_000;
/// The committed offset.
const OFFSET: i64 = 1;

pub(super) fn names() -> impl Iterator<Item = String> {
    (0..GROUPS).map(|n| format!("liveness-{n}"))
}

/// The partition of `__consumer_offsets` that stores a group; `None` if the topic is not fully described.
fn partition_of(group: &str, topics: &Topics) -> Option<PartitionKey> {
    let topic = topics.all.iter().find(|topic| topic.name.as_deref() == Some(OFFSETS_TOPIC))?;
    let index = coordinator_hash(group).checked_rem(topic.partitions.len() as i32)?;
    topics.complete.then_some(PartitionKey { topic: TopicId(topic.topic_id), index: PartitionIndex(index) })
}

impl Majority {
    /// Makes one attempt to join a group, commit an offset and fetch it, if its coordinator must work.
    pub(super) async fn run_group(&mut self, group: &str) -> Result<(), String> {
        let mut session = self.any_healthy().await?;
        let topics = self.describe(&mut session).await?;
        let partition =
            partition_of(group, &topics).and_then(|key| topics.partition(OFFSETS_TOPIC, key.index.0));
        let Some(partition) = partition else { return Ok(()) };
        let coordinator = match owed(partition, &topics, &self.demands, &self.client.context.wiped) {
            Owed::Nothing => return Ok(()),
            Owed::Change(why) => {
                return Err(format!("is in {OFFSETS_TOPIC}-{}, which {why}", partition.partition_index));
            }
            Owed::Writes(leader) => leader,
        };
        let required = self.demands.default_min_insync.min(partition.replica_nodes.len());
        if healthy_in_sync(partition, &self.demands) < required {
            return Ok(());
        }
        let mut session = self.connect(coordinator).await?;
        let failed = |why: String| format!("does not work at its coordinator {coordinator}: {why}");
        let (member, generation) = self.join(&mut session, group).await.map_err(failed)?;
        let (client, member) = (&self.client, (member.as_str(), generation));
        let committed =
            coordinators::commit_offset(client, &mut session, group, member, MARKER, 0, OFFSET).await;
        succeeded("OffsetCommit", committed).map_err(failed)?;
        let fetched = coordinators::fetch_all(client, &mut session, group).await;
        match fetched.is_some_and(|offsets| offsets == [(MARKER.to_string(), 0, OFFSET)]) {
            true => Ok(()),
            false => Err(failed("OffsetFetch does not return the committed offset".into())),
        }
    }

    /// Joins a group as a new member and completes the rebalance. Returns the member ID and the generation.
    async fn join(&self, session: &mut Session, group: &str) -> Result<(String, i32), String> {
        let join = JoinGroupRequest {
            group_id: group.to_string(),
            session_timeout_ms: self.demands.session_timeout_ms,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            protocol_type: "liveness".into(),
            protocols: vec![JoinGroupRequestProtocol { name: "any".into(), ..Default::default() }],
            ..Default::default()
        };
        let deadline = self.client.after_ms(2 * REQUEST_TIMEOUT_MS);
        let joined = session.connection.call(JOIN_VERSION, &join, deadline).await.ok();
        succeeded("JoinGroup", joined.as_ref().map(|joined| joined.error_code))?;
        let joined = joined.unwrap_or_default();
        let assignment = SyncGroupRequestAssignment {
            member_id: joined.member_id.clone(),
            assignment: Bytes::from_static(b"all"),
        };
        let sync = SyncGroupRequest {
            group_id: group.to_string(),
            generation_id: joined.generation_id,
            member_id: joined.member_id.clone(),
            assignments: vec![assignment],
            ..Default::default()
        };
        let synced = session.connection.call(SYNC_VERSION, &sync, deadline).await;
        succeeded("SyncGroup", synced.ok().map(|synced| synced.error_code))?;
        Ok((joined.member_id, joined.generation_id))
    }

    /// Commits for a group that a cut-off broker believes it coordinates, and reports an acknowledgement.
    pub(super) async fn commit_to_cut_off(&mut self, broker: i32) {
        let Ok(mut session) = self.connect(broker).await else { return };
        let Ok(topics) = self.describe(&mut session).await else { return };
        // The broker does not know the marker topic.
        let Some(topic) = self.client.context.topics.first() else { return };
        let mut stored = names().filter_map(|group| Some((partition_of(&group, &topics)?, group)));
        let led = stored.find(|(key, _)| session.is_with_leader(OFFSETS_TOPIC, key.index.0));
        let Some((partition, group)) = led else { return };
        let (client, topic) = (&self.client, topic.name.as_str());
        client.recorder().attempted(Attempt::FencedWrite);
        if coordinators::commit_offset(client, &mut session, &group, ("", -1), topic, 0, OFFSET).await
            == Some(0)
        {
            let (request, healthy) = ("an offset commit", &self.demands.healthy);
            client.recorder().found(&Finding::Acknowledged { broker, partition, request, healthy });
        }
    }
}

/// Checks the error code of a response; `None` stands for no response.
fn succeeded(api: &str, error: Option<i16>) -> Result<(), String> {
    match error {
        Some(0) => Ok(()),
        Some(error) => Err(format!("{api} fails with {}", code(error))),
        None => Err(format!("{api} gets no response")),
    }
}
