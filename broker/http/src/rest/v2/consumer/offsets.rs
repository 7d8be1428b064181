//! Commits and fetches a group's offsets, with or without membership in the group.

use crate::error::ApiError;
use crate::rest::admin::{self, Admin};
use crate::rest::{CLIENT_ID, error};
use crate::session::Session;
use client::consumer::Progress;
use client::group::{GroupMetadata, TopicPartition};
use client::{Endpoint, Link};
use model::time::Duration;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::{ErrorCode, Request};
use std::collections::BTreeMap;

/// The last version of OffsetCommit and OffsetFetch that identifies topics by name.
const NAMED_VERSION: i16 = 9;
/// The time for which a request is retried.
const TIMEOUT: Duration = Duration::from_secs(30);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Committed {
    pub progress: Progress,
    pub metadata: String,
}

pub(super) type Offsets = BTreeMap<TopicPartition, Committed>;

/// The connection to a group's coordinator, which is opened when it is needed.
pub(super) struct Coordinator {
    session: Session,
    pub group: String,
    link: Option<Link>,
}

impl Coordinator {
    pub fn new(session: &Session, group: &str) -> Coordinator {
        Coordinator { session: session.clone(), group: group.to_owned(), link: None }
    }

    pub async fn commit(&mut self, member: GroupMetadata, offsets: &Offsets) -> Result<(), ApiError> {
        let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
        for ((topic, partition), committed) in offsets {
            topics.entry(topic).or_default().push(OffsetCommitRequestPartition {
                partition_index: *partition,
                committed_offset: committed.progress.offset,
                committed_leader_epoch: committed.progress.leader_epoch,
                committed_metadata: Some(committed.metadata.clone()),
            });
        }
        let topic = |(name, partitions): (&str, _)| OffsetCommitRequestTopic {
            name: name.to_owned(),
            partitions,
            ..Default::default()
        };
        let request = OffsetCommitRequest {
            group_id: member.group,
            generation_id_or_member_epoch: member.generation,
            member_id: member.member,
            topics: topics.into_iter().map(topic).collect(),
            ..Default::default()
        };
        let committed = self.call(&request, |response| {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).find(|code| *code != 0)
        });
        committed.await.map(drop)
    }

    /// The committed offsets of those partitions that have one.
    pub async fn fetch(&mut self, keys: &[TopicPartition]) -> Result<Offsets, ApiError> {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for (topic, partition) in keys {
            topics.entry(topic).or_default().push(*partition);
        }
        let topic = |(name, partition_indexes): (&str, _)| OffsetFetchRequestTopics {
            name: name.to_owned(),
            partition_indexes,
            ..Default::default()
        };
        let topics = Some(topics.into_iter().map(topic).collect());
        let group = OffsetFetchRequestGroup { group_id: self.group.clone(), topics, ..Default::default() };
        let request = OffsetFetchRequest { groups: vec![group], require_stable: true, ..Default::default() };
        let fetched = self.call(&request, |response| {
            let group = response.groups.first()?;
            let partitions = group.topics.iter().flat_map(|topic| &topic.partitions);
            [group.error_code]
                .into_iter()
                .chain(partitions.map(|entry| entry.error_code))
                .find(|code| *code != 0)
        });
        let mut offsets = Offsets::new();
        for topic in admin::only(fetched.await?.groups)?.topics {
            for entry in topic.partitions.into_iter().filter(|entry| entry.committed_offset >= 0) {
                let progress =
                    Progress { offset: entry.committed_offset, leader_epoch: entry.committed_leader_epoch };
                let committed = Committed { progress, metadata: entry.metadata.unwrap_or_default() };
                offsets.insert((topic.name.clone(), entry.partition_index), committed);
            }
        }
        Ok(offsets)
    }

    /// Sends a request until `first_error` finds no error in the response, or one that is not retriable.
    async fn call<Q: Request>(
        &mut self,
        request: &Q,
        first_error: fn(&Q::Response) -> Option<i16>,
    ) -> Result<Q::Response, ApiError> {
        let node = self.session.node().clone();
        let deadline = node.now() + TIMEOUT;
        loop {
            let error = match self.attempt(request).await {
                Ok(response) => match first_error(&response) {
                    None => return Ok(response),
                    Some(code) => error::kafka(ErrorCode::from_code(code), None),
                },
                Err(error) => error,
            };
            if error.error_code != error::RETRIABLE || node.now() + BACKOFF >= deadline {
                return Err(error);
            }
            self.link = None;
            node.sleep_until(node.now() + BACKOFF).await;
        }
    }

    async fn attempt<Q: Request>(&mut self, request: &Q) -> Result<Q::Response, ApiError> {
        let deadline = self.session.node().now() + ATTEMPT_TIMEOUT;
        let mut link = match self.link.take().filter(Link::is_open) {
            Some(link) => link,
            None => {
                let lookup = FindCoordinatorRequest {
                    coordinator_keys: vec![self.group.clone()],
                    ..Default::default()
                };
                let found = admin::only(Admin::open(&self.session).await?.call(&lookup).await?.coordinators)?;
                error::check(found.error_code, None)?;
                let endpoint =
                    Endpoint { host: found.host, port: found.port.try_into().map_err(error::retriable)? };
                Link::open(&self.session.runtime(), &endpoint, CLIENT_ID, deadline)
                    .await
                    .map_err(error::retriable)?
            }
        };
        let version = link
            .version::<Q>(NAMED_VERSION)
            .ok_or_else(|| error::kafka(ErrorCode::UnsupportedVersion, None))?;
        let pending = link.post(version, request).map_err(|cause| match cause {
            client::CallError::Encode(_) => error::bad_request(cause),
            _ => error::retriable(cause),
        })?;
        let response = pending.response(deadline).await.map_err(error::retriable)?;
        self.link = Some(link);
        Ok(response)
    }
}
