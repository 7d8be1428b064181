//! Raw group coordinator requests at every supported version, for clients that are not members or that
//! misbehave.

use super::{Client, Session, optional_fields};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse,
};
use sim_scenario::ports::{FORWARDED_PORT, PORT};
use sim_scenario::scenario::TopicSpec;
use std::net::SocketAddr;

/// Request timeout.
pub(super) const REQUEST_TIMEOUT_MS: u64 = 3_000;
/// The first FindCoordinator version with a key type, and the types.
const KEY_TYPES_FROM: i16 = 1;
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
/// The first FindCoordinator version that takes several groups.
const MANY_FROM: i16 = 4;
/// The first OffsetFetch version that takes several groups.
const GROUPS_FROM: i16 = 8;
/// The first OffsetCommit and OffsetFetch version that uses topic IDs.
const IDS_FROM: i16 = 10;
/// The last OffsetFetch version that can return deleted topics, which have a name but no ID.
const NAMES_TO: i16 = 9;

/// Finds a group's coordinator through any broker and opens a session with it. Returns `None` if there is
/// none or it is unreachable.
pub(crate) async fn session(client: &mut Client, group: &str) -> Option<Session> {
    find(client, group, GROUP).await
}

/// Like [`session`], for the coordinator of a transactional ID.
pub(super) async fn transaction_session(client: &mut Client, id: &str) -> Option<Session> {
    find(client, id, TRANSACTION).await
}

async fn find(client: &mut Client, key: &str, key_type: i8) -> Option<Session> {
    let mut session = Session::open(client).await?;
    let version_min = if key_type == GROUP { 0 } else { KEY_TYPES_FROM };
    let version = session.version::<FindCoordinatorRequest>().max(version_min);
    let mut request = FindCoordinatorRequest { key_type, ..Default::default() };
    match version >= MANY_FROM {
        true => request.coordinator_keys.push(key.to_string()),
        false => request.key = key.to_string(),
    }
    let response =
        session.connection.call(version, &request, client.after_ms(REQUEST_TIMEOUT_MS)).await.ok()?;
    let (code, host, port) = match response.coordinators.into_iter().next() {
        Some(found) => (found.error_code, found.host, found.port),
        None => (response.error_code, response.host, response.port),
    };
    if code != 0 {
        return None;
    }
    let port = u16::try_from(port).ok()?;
    let port = if port == FORWARDED_PORT { PORT } else { port };
    let addr = SocketAddr::new(host.parse().ok()?, port);
    if addr == session.addr() { Some(session) } else { Session::open_at(client, addr).await }
}

/// Fetches a group's committed offsets for all partitions of these topics. Returns `None` on any error.
pub(super) async fn fetch_offsets(
    client: &Client,
    session: &mut Session,
    group: &str,
    topics: &[TopicSpec],
) -> Option<Vec<(String, i32, i64)>> {
    let version = session.version::<OffsetFetchRequest>();
    let require_stable = session.optional.requires_stable_offsets(version);
    let mut request = OffsetFetchRequest { require_stable, ..Default::default() };
    if version >= GROUPS_FROM {
        let mut named = Vec::new();
        for topic in topics {
            let known = session.topic(&topic.name)?;
            named.push(OffsetFetchRequestTopics {
                name: if version < IDS_FROM { known.name.clone() } else { String::new() },
                topic_id: if version < IDS_FROM { model::Uuid::ZERO } else { known.id.0 },
                partition_indexes: (0..topic.partitions).collect(),
            });
        }
        let group_id = group.to_string();
        let request_group = OffsetFetchRequestGroup { group_id, topics: Some(named), ..Default::default() };
        request.groups.push(request_group);
    } else {
        let named = |topic: &TopicSpec| OffsetFetchRequestTopic {
            name: topic.name.clone(),
            partition_indexes: (0..topic.partitions).collect(),
        };
        request.group_id = group.to_string();
        request.topics = Some(topics.iter().map(named).collect());
    }
    let response =
        session.connection.call(version, &request, client.after_ms(REQUEST_TIMEOUT_MS)).await.ok()?;
    let name = |id: model::Uuid| {
        let same = |topic: &&TopicSpec| session.topic(&topic.name).is_some_and(|known| known.id.0 == id);
        topics.iter().find(same).map(|topic| topic.name.clone())
    };
    offsets(response, name)
}

/// Fetches all of a group's stable offsets, for any topic. Returns `None` on any error.
pub(super) async fn fetch_all(
    client: &Client,
    session: &mut Session,
    group: &str,
) -> Option<Vec<(String, i32, i64)>> {
    let request_group =
        OffsetFetchRequestGroup { group_id: group.to_string(), topics: None, ..Default::default() };
    let request =
        OffsetFetchRequest { groups: vec![request_group], require_stable: true, ..Default::default() };
    let response =
        session.connection.call(NAMES_TO, &request, client.after_ms(REQUEST_TIMEOUT_MS)).await.ok()?;
    optional_fields::check_commit_fields(client, &response);
    offsets(response, |_| None)
}

/// The offsets in a response; `None` if it contains any error.
fn offsets(
    response: OffsetFetchResponse,
    name: impl Fn(model::Uuid) -> Option<String>,
) -> Option<Vec<(String, i32, i64)>> {
    let mut code = response.error_code;
    let mut offsets = Vec::new();
    for topic in response.topics {
        for result in topic.partitions {
            code = if code == 0 { result.error_code } else { code };
            offsets.push((topic.name.clone(), result.partition_index, result.committed_offset));
        }
    }
    for group in response.groups {
        code = if code == 0 { group.error_code } else { code };
        for topic in group.topics {
            let name = if topic.name.is_empty() { name(topic.topic_id)? } else { topic.name };
            for result in topic.partitions {
                code = if code == 0 { result.error_code } else { code };
                offsets.push((name.clone(), result.partition_index, result.committed_offset));
            }
        }
    }
    (code == 0).then_some(offsets)
}

/// Commits one offset as a member of a generation. Returns the error code, or `None` if there was no
/// response.
pub(super) async fn commit_offset(
    client: &Client,
    session: &mut Session,
    group: &str,
    (member, generation): (&str, i32),
    topic: &str,
    partition: i32,
    offset: i64,
) -> Option<i16> {
    let version = session.version::<OffsetCommitRequest>();
    let known = session.topic(topic)?;
    let (committed_leader_epoch, committed_metadata) = optional_fields::commit_fields(client, group, offset);
    let partition = OffsetCommitRequestPartition {
        partition_index: partition,
        committed_offset: offset,
        committed_leader_epoch,
        committed_metadata,
    };
    let topic = OffsetCommitRequestTopic {
        name: if version < IDS_FROM { known.name.clone() } else { String::new() },
        topic_id: if version < IDS_FROM { model::Uuid::ZERO } else { known.id.0 },
        partitions: vec![partition],
    };
    let request = OffsetCommitRequest {
        group_id: group.to_string(),
        generation_id_or_member_epoch: generation,
        member_id: member.to_string(),
        topics: vec![topic],
        ..Default::default()
    };
    let response =
        session.connection.call(version, &request, client.after_ms(REQUEST_TIMEOUT_MS)).await.ok()?;
    response.topics.first()?.partitions.first().map(|result| result.error_code)
}
