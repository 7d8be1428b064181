//! Values for the request fields that clients leave at their defaults without the setting `vary_requests`.
//!
//! Most must not change the result, so the checkers of the history apply as they are. The fields that a
//! coordinator stores are derived from the offset, so any client can check them.

use super::Client;
use client::consumer::{ConsumerConfig, IsolationLevel};
use model::time::Duration;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::offset_fetch::OffsetFetchResponse;
use sim_checkers::checkers::admin::admin_responses::COMMIT_FIELDS;
use sim_scenario::scenario::Group;
use sim_scenario::scenario::transactions::KEPT;

/// The first ListOffsets version with an isolation level, and the first OffsetFetch version that can require
/// stable offsets.
const ISOLATION_FROM: i16 = 2;
const STABLE_FROM: i16 = 7;

/// The values of one session.
#[derive(Default)]
pub(super) struct OptionalFields {
    read_committed: bool,
    /// A rack that no broker has.
    rack: &'static str,
    timeout_ms: i32,
}

impl OptionalFields {
    pub(super) fn sample(client: &mut Client) -> OptionalFields {
        if !client.settings().vary_requests {
            return OptionalFields::default();
        }
        OptionalFields {
            read_committed: client.stream.chance(500_000),
            rack: ["", "unknown"][client.stream.index(2)],
            timeout_ms: client.stream.between(0, 30_000) as i32,
        }
    }

    /// The level makes no difference in a topic without transactions.
    fn isolation_level(&self, topic: &str) -> i8 {
        (self.read_committed && !topic.contains(KEPT) && !Group::Share.owns(topic)).into()
    }

    pub(super) fn fetch(&self, request: FetchRequest) -> FetchRequest {
        let isolation_level =
            request.topics.iter().map(|it| self.isolation_level(&it.topic)).min().unwrap_or(0);
        FetchRequest { isolation_level, rack_id: self.rack.into(), ..request }
    }

    pub(super) fn list_offsets(&self, version: i16, mut request: ListOffsetsRequest) -> ListOffsetsRequest {
        if version >= ISOLATION_FROM {
            request.isolation_level = self.isolation_level(&request.topics[0].name);
        }
        request.timeout_ms += self.timeout_ms;
        request
    }

    pub(super) fn requires_stable_offsets(&self, version: i16) -> bool {
        self.read_committed && version >= STABLE_FROM
    }
}

/// The fetch limits and the isolation level of one incarnation of a group member.
pub(super) fn member_config(client: &mut Client, config: ConsumerConfig) -> (ConsumerConfig, IsolationLevel) {
    if !client.settings().vary_requests {
        return (config, IsolationLevel::default());
    }
    let stream = &mut client.stream;
    let config = ConsumerConfig {
        max_wait: Duration::from_millis(stream.between(20, 500)),
        min_bytes: 1 << stream.below(12),
        max_bytes: 1 << stream.below(21),
        partition_max_bytes: 1 << stream.below(21),
        ..config
    };
    (config, if stream.chance(500_000) { IsolationLevel::ReadCommitted } else { IsolationLevel::default() })
}

/// Whether a group's commits have a leader epoch and metadata. No library member may be in such a group.
fn has_commit_fields(client: &Client, group: &str) -> bool {
    [Group::Consumer, Group::Mixed, Group::Streams].iter().any(|it| it.id() == group)
        && client.settings().vary_requests
}

/// The leader epoch and the metadata of a commit.
pub(super) fn commit_fields(client: &Client, group: &str, offset: i64) -> (i32, Option<String>) {
    match has_commit_fields(client, group) {
        true => ((offset % 100) as i32 - 1, Some(format!("é{offset}").repeat(offset as usize % 23))),
        false => (-1, Some(String::new())),
    }
}

pub(super) fn check_commit_fields(client: &Client, response: &OffsetFetchResponse) {
    for group in response.groups.iter().filter(|group| has_commit_fields(client, &group.group_id)) {
        for it in
            group.topics.iter().flat_map(|topic| &topic.partitions).filter(|it| it.committed_offset >= 0)
        {
            let what = format!("the fields of offset {} in {}", it.committed_offset, group.group_id);
            let sent = commit_fields(client, &group.group_id, it.committed_offset);
            client.compare(COMMIT_FIELDS, &what, (it.committed_leader_epoch, it.metadata.clone()), sent);
        }
    }
}
