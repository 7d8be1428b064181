//! Read-only clients that send ListOffsets and Metadata requests at every version.

use super::{Client, Session};
use client::single;
use model::{TopicId, Uuid};
use protocol::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseTopic};
use runtime::Runtime;
use sim_checkers::history::{Call, Reply};

pub(super) async fn run(mut client: Client) {
    while let Some(mut session) = Session::open(&mut client).await {
        while !client.over() {
            client.next_operation().await;
            let fine = if client.stream.chance(500_000) {
                list_topics(&client, &mut session).await
            } else {
                list_offsets(&mut client, &mut session).await
            };
            if !fine {
                break;
            }
        }
    }
}

async fn list_offsets(client: &mut Client, session: &mut Session) -> bool {
    let Some((name, partition)) = client.any_partition() else { return true };
    let Some(topic) = session.topic(&name).cloned() else { return false };
    let timestamp = weighted!(client.stream, {
        1 => -1,
        1 => -2,
        2 => client.runtime.wall_ms() - client.stream.between(0, 60_000) as i64,
    });
    session.offset(client, &topic, partition, timestamp).await.is_some()
}

async fn list_topics(client: &Client, session: &mut Session) -> bool {
    let op = client.invoke(Call::Metadata);
    let version = session.version::<MetadataRequest>();
    match session.connection.call(version, &single::all_topics(version), client.after_ms(3_000)).await {
        Ok(response) if client.brokers() > 1 => {
            learn(client, &response);
            client.info(op, "the broker may be behind the controller");
            true
        }
        Ok(response) => {
            client.ok(op, Reply::Topics { topics: topics(&response) });
            true
        }
        Err(e) => {
            client.info(op, e.to_string());
            false
        }
    }
}

/// Registers the topic IDs in a response, if its version has them.
fn learn(client: &Client, response: &MetadataResponse) {
    let known = |topic: &&MetadataResponseTopic| topic.error_code == 0 && topic.topic_id != Uuid::ZERO;
    for topic in response.topics.iter().filter(known) {
        client.recorder().learn(TopicId(topic.topic_id), topic.name.as_deref().unwrap_or_default());
    }
}

/// The names and partition counts of the non-internal topics that have no error in a response.
pub(crate) fn topics(response: &MetadataResponse) -> Vec<(String, i32)> {
    let mut topics: Vec<(String, i32)> = response
        .topics
        .iter()
        .filter(|topic| topic.error_code == 0)
        .filter_map(|topic| Some((topic.name.clone()?, topic.partitions.len() as i32)))
        .filter(|(name, _)| !name.starts_with('_'))
        .collect();
    topics.sort();
    topics
}
