//! Clients that fetch groups' committed offsets from their coordinators, as lag monitors do.

use super::group_consumer::{durable, group_name};
use super::{Client, Session, coordinators};
use sim_checkers::history::{Call, Reply};
use sim_scenario::scenario::TopicSpec;

/// Maximum number of requests to one coordinator before the client picks a group again.
const FETCHES_MAX: u64 = 10;
/// The generation recorded for a non-member.
const NO_MEMBER: i32 = -1;

pub(super) async fn run(mut client: Client, groups: u32) {
    let topics = durable(&client);
    while !client.over() && !topics.is_empty() {
        client.next_operation().await;
        let group = group_name(client.stream.between(1, u64::from(groups.max(1))) as u32);
        let Some(mut session) = coordinators::session(&mut client, &group).await else { continue };
        for _ in 0..client.stream.between(1, FETCHES_MAX) {
            if !fetch_committed(&client, &mut session, &group, &topics).await {
                break;
            }
            client.next_operation().await;
            if client.over() {
                return;
            }
        }
    }
}

/// Fetches a group's offsets for these topics and records the operation. Returns whether it succeeded.
pub(super) async fn fetch_committed(
    client: &Client,
    session: &mut Session,
    group: &str,
    topics: &[TopicSpec],
) -> bool {
    let op = begin(client, group);
    let result = coordinators::fetch_offsets(client, session, group, topics).await;
    end(client, op, result)
}

/// Fetches all of a group's offsets, including those of deleted topics, and records each attempt. Retries
/// until it succeeds; returns false if the client's deadline passes first.
pub(crate) async fn fetch_all_committed(client: &mut Client, group: &str) -> bool {
    while !client.over() {
        if let Some(mut session) = coordinators::session(client, group).await {
            let op = begin(client, group);
            let result = coordinators::fetch_all(client, &mut session, group).await;
            if end(client, op, result) {
                return true;
            }
        }
        client.rest_ms(100).await;
    }
    false
}

fn begin(client: &Client, group: &str) -> u64 {
    client.invoke(Call::FetchOffsets { group: group.to_string(), generation: NO_MEMBER })
}

fn end(client: &Client, op: u64, result: Option<Vec<(String, i32, i64)>>) -> bool {
    let Some(offsets) = result else {
        client.info(op, "no answer to rely on");
        return false;
    };
    client.ok(op, Reply::Offsets { offsets });
    true
}
