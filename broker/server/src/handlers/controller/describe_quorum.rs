//! DescribeQuorum (key 55): returns the leader of the metadata quorum and the progress of its replicas.
//!
//! * Only the leader has this information. As in Kafka, other controllers return NOT_LEADER_OR_FOLLOWER for
//!   the partition. A broker forwards the request.
//! * Version 1 adds the last fetch and caught-up times (KIP-836). Version 2 adds the voters' endpoints and
//!   error messages (KIP-853).
//! * The leader reports the current time as its own last fetch and caught-up time.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::METADATA_TOPIC;
use kraft::QuorumView;
use model::time::Duration;
use model::{BrokerId, Instant, Uuid};
use protocol::ErrorCode;
use protocol::messages::describe_quorum::{
    AnsweredPartitionData, AnsweredTopicData, DescribeQuorumRequest, DescribeQuorumResponse, Listener, Node,
    ReplicaState,
};
use raft::Progress;
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeQuorumRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let known = matches!(&request.topics[..], [topic] if topic.topic_name == METADATA_TOPIC
        && matches!(&topic.partitions[..], [partition] if partition.partition_index == 0));
    if !known {
        let response = unknown_partitions(request);
        return Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, false)));
    }
    let partition = context
        .metadata
        .read(move |view| describe(view, request_ctx.version))
        .await
        .ok_or(RequestError::QuorumStopped)?;
    let not_leader = partition.error_code != ErrorCode::None as i16;
    let node = |(id, at): (&BrokerId, &controller::NodeEndpoint)| Node {
        node_id: id.0,
        listeners: vec![Listener { name: at.name.clone(), host: at.host.clone(), port: at.port }],
    };
    let nodes = context.replicas.controllers.load().voters().iter().map(node).collect();
    let topic = AnsweredTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let response = DescribeQuorumResponse {
        topics: vec![topic],
        nodes: if request_ctx.version >= 2 { nodes } else { Vec::new() },
        ..DescribeQuorumResponse::default()
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_leader)))
}

/// The response to a request for anything but exactly the metadata partition: an error for each partition.
fn unknown_partitions(request: DescribeQuorumRequest) -> DescribeQuorumResponse {
    let unknown = |partition_index| AnsweredPartitionData {
        partition_index,
        error_code: ErrorCode::UnknownTopicOrPartition as i16,
        ..AnsweredPartitionData::default()
    };
    let topics = request.topics.into_iter().map(|topic| AnsweredTopicData {
        topic_name: topic.topic_name,
        partitions: topic.partitions.iter().map(|partition| unknown(partition.partition_index)).collect(),
    });
    DescribeQuorumResponse { topics: topics.collect(), ..DescribeQuorumResponse::default() }
}

/// The first version with the replicas' directory IDs.
const DIRECTORIES_FROM: i16 = 2;

/// How long an observer stays listed after its last fetch, as in Kafka.
const OBSERVER_TIMEOUT: Duration = Duration::from_secs(300);

/// The quorum as its leader sees it.
fn describe(view: &QuorumView<'_>, version: i16) -> AnsweredPartitionData {
    let quorum = view.quorum;
    let (Some(voters), Some(observers)) = (quorum.voters(), quorum.observers()) else {
        return AnsweredPartitionData {
            error_code: ErrorCode::NotLeaderOrFollower as i16,
            leader_id: quorum.leader().unwrap_or(BrokerId::NONE).0,
            leader_epoch: quorum.epoch().0,
            high_watermark: -1,
            ..AnsweredPartitionData::default()
        };
    };
    let me = quorum.config().me;
    let state = |id: BrokerId, directory: Uuid, progress: Option<&Progress>| {
        let caught_up = progress.and_then(|progress| progress.caught_up);
        ReplicaState {
            replica_id: id.0,
            replica_directory_id: directory,
            log_end_offset: progress.map_or(-1, |progress| progress.end.0.0),
            last_fetch_timestamp: progress.map_or(-1, |progress| wall(view, progress.fetched)),
            last_caught_up_timestamp: caught_up.map_or(-1, |at| wall(view, at)),
        }
    };
    // Earlier versions have no field for it.
    let if_supported = |directory: &model::DirectoryId| (version >= DIRECTORIES_FROM).then_some(directory.0);
    let directory =
        |key: raft::ReplicaKey| key.directory.as_ref().and_then(if_supported).unwrap_or(Uuid::ZERO);
    // Voters that are configured by ID alone, including the leader, are reported without a directory ID.
    let own = |key: raft::ReplicaKey| ReplicaState {
        replica_id: key.id.0,
        replica_directory_id: directory(key),
        log_end_offset: quorum.log().end().0.0,
        last_fetch_timestamp: view.wall.0,
        last_caught_up_timestamp: view.wall.0,
    };
    let voter = |key: raft::ReplicaKey| match key.id == me.id {
        true => own(key),
        false => state(key.id, directory(key), voters.get(&key.id)),
    };
    let observer =
        |(key, progress): (&raft::ReplicaKey, &Progress)| state(key.id, directory(*key), Some(progress));
    let is_recent =
        |(_, progress): &(&raft::ReplicaKey, &Progress)| view.now.since(progress.fetched) < OBSERVER_TIMEOUT;
    AnsweredPartitionData {
        leader_id: me.id.0,
        leader_epoch: quorum.epoch().0,
        high_watermark: quorum.high_watermark().map_or(-1, |offset| offset.0),
        current_voters: quorum.config().voters.iter().map(voter).collect(),
        observers: observers.iter().filter(is_recent).map(observer).collect(),
        ..AnsweredPartitionData::default()
    }
}

/// Converts a past instant to wall-clock milliseconds, assuming that the wall clock has not jumped since.
fn wall(view: &QuorumView<'_>, at: Instant) -> i64 {
    let ago = i64::try_from(view.now.since(at).as_millis()).unwrap_or(i64::MAX);
    view.wall.0.saturating_sub(ago)
}
