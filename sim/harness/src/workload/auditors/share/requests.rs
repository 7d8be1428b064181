//! ShareFetch and ShareAcknowledge, with topic names in place of topic IDs.

use super::super::{Client, Session};
use super::{GROUP, topics};
use model::Uuid;
use protocol::messages::share_acknowledge::{
    self, AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{self, FetchPartition, FetchTopic, ForgottenTopic, ShareFetchRequest};
use sim_checkers::checkers::membership::{Partition, Partitions};
use sim_checkers::checkers::share::{AcknowledgeType, Acknowledgements, Delivery};
use std::collections::BTreeMap;

/// The first version with renewals and with a strict limit on records.
const RENEW_FROM: i16 = 2;
/// Request timeout. It exceeds the time for which a leader tries to reach the share coordinator.
const TIMEOUT_MS: u64 = 6_000;

/// A ShareFetch if it has `fetch`, otherwise a ShareAcknowledge.
#[derive(Default)]
pub(super) struct Request {
    pub(super) acknowledgements: BTreeMap<Partition, Acknowledgements>,
    pub(super) fetch: Option<Fetch>,
}

/// The fields of a ShareFetch. The default acquires nothing.
#[derive(Default)]
pub(super) struct Fetch {
    pub(super) added: Partitions,
    pub(super) forgotten: Partitions,
    pub(super) max_records: i32,
    /// Whether `max_records` may split a batch.
    pub(super) is_strict: bool,
    pub(super) min_bytes: i32,
    pub(super) max_bytes: i32,
    pub(super) max_wait_ms: i32,
}

#[derive(Default)]
pub(super) struct Response {
    pub(super) error_code: i16,
    /// Whether the fetch from a partition has failed.
    pub(super) has_fetch_error: bool,
    pub(super) acknowledge_errors: BTreeMap<Partition, i16>,
    pub(super) deliveries: Vec<(Partition, Vec<Delivery>)>,
}

impl Request {
    /// Returns `None` without a response, or if the connection's metadata lacks a topic.
    pub(super) async fn send(
        &self,
        client: &Client,
        session: &mut Session,
        member: &str,
        epoch: i32,
    ) -> Option<Response> {
        match &self.fetch {
            Some(fetch) => self.send_fetch(fetch, client, session, member, epoch).await,
            None => self.send_acknowledge(client, session, member, epoch).await,
        }
    }

    fn renews(&self) -> bool {
        self.acknowledgements.values().flatten().any(|(_, kind)| *kind == AcknowledgeType::Renew)
    }

    /// The first offset, the last offset and the types of each run of consecutive offsets.
    fn batches(&self, partition: &Partition) -> impl Iterator<Item = (i64, i64, Vec<i8>)> {
        let all: Vec<_> = self.acknowledgements.get(partition).into_iter().flatten().collect();
        let batches = all.chunk_by(|a, b| a.0 + 1 == *b.0).map(|run| {
            let mut types: Vec<i8> = run.iter().map(|(_, kind)| **kind as i8).collect();
            if types.iter().all(|kind| *kind == types[0]) {
                types.truncate(1);
            }
            (*run[0].0, *run[run.len() - 1].0, types)
        });
        batches.collect::<Vec<_>>().into_iter()
    }

    async fn send_fetch(
        &self,
        fetch: &Fetch,
        client: &Client,
        session: &mut Session,
        member: &str,
        epoch: i32,
    ) -> Option<Response> {
        let named: Partitions = fetch.added.iter().chain(self.acknowledgements.keys()).cloned().collect();
        let batch = |(first_offset, last_offset, acknowledge_types)| share_fetch::AcknowledgementBatch {
            first_offset,
            last_offset,
            acknowledge_types,
        };
        let topics = by_topic_id(session, &named, |partition| FetchPartition {
            partition_index: partition.1,
            acknowledgement_batches: self.batches(partition).map(batch).collect(),
            ..Default::default()
        })?;
        let forgotten = by_topic_id(session, &fetch.forgotten, |partition| partition.1)?.into_iter();
        let request = ShareFetchRequest {
            group_id: Some(GROUP.id().into()),
            member_id: Some(member.into()),
            share_session_epoch: epoch,
            max_wait_ms: fetch.max_wait_ms,
            min_bytes: fetch.min_bytes,
            max_bytes: fetch.max_bytes,
            max_records: fetch.max_records,
            batch_size: fetch.max_records,
            share_acquire_mode: fetch.is_strict.into(),
            is_renew_ack: self.renews(),
            topics: topics
                .into_iter()
                .map(|(topic_id, partitions)| FetchTopic { topic_id, partitions })
                .collect(),
            forgotten_topics_data: forgotten
                .map(|(topic_id, partitions)| ForgottenTopic { topic_id, partitions })
                .collect(),
        };
        let version = if self.renews() || fetch.is_strict {
            RENEW_FROM
        } else {
            session.version::<ShareFetchRequest>()
        };
        let fetched = session.connection.call(version, &request, client.after_ms(TIMEOUT_MS)).await.ok()?;
        let mut response = Response { error_code: fetched.error_code, ..Response::default() };
        for topic in fetched.responses {
            for data in topic.partitions {
                let partition = (session.topic_name(topic.topic_id)?, data.partition_index);
                response.has_fetch_error |= data.error_code != 0;
                response.acknowledge_errors.insert(partition.clone(), data.acknowledge_error_code);
                if !data.acquired_records.is_empty() {
                    response.deliveries.push((partition, deliveries(data)));
                }
            }
        }
        Some(response)
    }

    async fn send_acknowledge(
        &self,
        client: &Client,
        session: &mut Session,
        member: &str,
        epoch: i32,
    ) -> Option<Response> {
        let batch = |(first_offset, last_offset, acknowledge_types)| {
            share_acknowledge::AcknowledgementBatch { first_offset, last_offset, acknowledge_types }
        };
        let topics = by_topic_id(session, self.acknowledgements.keys(), |partition| AcknowledgePartition {
            partition_index: partition.1,
            acknowledgement_batches: self.batches(partition).map(batch).collect(),
        })?;
        let request = ShareAcknowledgeRequest {
            group_id: Some(GROUP.id().into()),
            member_id: Some(member.into()),
            share_session_epoch: epoch,
            is_renew_ack: self.renews(),
            topics: topics
                .into_iter()
                .map(|(topic_id, partitions)| AcknowledgeTopic { topic_id, partitions })
                .collect(),
        };
        let version = if self.renews() { RENEW_FROM } else { session.version::<ShareAcknowledgeRequest>() };
        let acknowledged =
            session.connection.call(version, &request, client.after_ms(TIMEOUT_MS)).await.ok()?;
        let mut response = Response { error_code: acknowledged.error_code, ..Response::default() };
        for topic in acknowledged.responses {
            let name = session.topic_name(topic.topic_id)?;
            let errors =
                topic.partitions.iter().map(|it| ((name.clone(), it.partition_index), it.error_code));
            response.acknowledge_errors.extend(errors);
        }
        Some(response)
    }
}

fn by_topic_id<'a, T>(
    session: &Session,
    partitions: impl IntoIterator<Item = &'a Partition>,
    entry: impl Fn(&Partition) -> T,
) -> Option<BTreeMap<Uuid, Vec<T>>> {
    let mut topics: BTreeMap<Uuid, Vec<T>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(session.topic(&partition.0)?.id.0).or_default().push(entry(partition));
    }
    Some(topics)
}

fn deliveries(data: share_fetch::PartitionData) -> Vec<Delivery> {
    let batches = records::batch::split(data.records.into_bytes()).map_while(Result::ok);
    let values: &BTreeMap<i64, u64> = &batches.flat_map(|batch| topics::values(&batch)).collect();
    let all = data.acquired_records.iter().flat_map(|range| {
        // One offset without a record is enough for the checker.
        let offsets = (range.first_offset..=range.last_offset).take(values.len() + 1);
        offsets.map(move |offset| Delivery {
            offset,
            count: range.delivery_count,
            value: values.get(&offset).copied(),
        })
    });
    all.collect()
}
