//! Per-topic counts of Produce and Fetch requests, like those of Kafka's `BrokerTopicMetrics`.
//!
//! As in Kafka, each partition of a request counts as one request. A request takes one lookup and one atomic
//! addition for each run of partitions of the same topic, and no lock.

use model::TopicId;
use protocol::ErrorCode;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Counter;

/// The errors that Kafka does not count as a failed Produce request: it expects them, or returns them before
/// or after the append.
const EXPECTED_OF_PRODUCE: &[ErrorCode] = &[
    ErrorCode::CorruptMessage,
    ErrorCode::KafkaStorageError,
    ErrorCode::MessageTooLarge,
    ErrorCode::NotEnoughReplicasAfterAppend,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::RecordListTooLarge,
    ErrorCode::RequestTimedOut,
    ErrorCode::TopicAuthorizationFailed,
    ErrorCode::TransactionalIdAuthorizationFailed,
    ErrorCode::UnknownTopicId,
    ErrorCode::UnknownTopicOrPartition,
];

/// The errors that Kafka does not count as a failed Fetch request.
const EXPECTED_OF_FETCH: &[ErrorCode] = &[
    ErrorCode::FencedLeaderEpoch,
    ErrorCode::InconsistentTopicId,
    ErrorCode::KafkaStorageError,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::OffsetOutOfRange,
    ErrorCode::ReplicaNotAvailable,
    ErrorCode::TopicAuthorizationFailed,
    ErrorCode::UnknownLeaderEpoch,
    ErrorCode::UnknownTopicId,
    ErrorCode::UnknownTopicOrPartition,
];

/// The requests of one API for one topic.
#[derive(Debug, Default)]
pub struct RequestCount {
    /// All requests.
    pub total: Counter,
    /// Those with an unexpected error.
    pub failed: Counter,
}

/// The requests for one topic.
#[derive(Debug, Default)]
pub struct TopicRequests {
    pub produce: RequestCount,
    pub fetch: RequestCount,
}

/// The counts of the topics that have a replica on this broker. Requests for other topics are not counted.
#[derive(Debug, Default)]
pub struct RequestTable(pub(super) BTreeMap<TopicId, Arc<TopicRequests>>);

impl RequestTable {
    /// Counts a Produce request, from the topic and the error of each of its partitions.
    pub fn count_produce(&self, results: impl Iterator<Item = (TopicId, Option<ErrorCode>)>) {
        self.count(results, |topic| &topic.produce, EXPECTED_OF_PRODUCE);
    }

    /// Counts a Fetch request in the same way.
    pub fn count_fetch(&self, results: impl Iterator<Item = (TopicId, Option<ErrorCode>)>) {
        self.count(results, |topic| &topic.fetch, EXPECTED_OF_FETCH);
    }

    fn count(
        &self,
        results: impl Iterator<Item = (TopicId, Option<ErrorCode>)>,
        api: fn(&TopicRequests) -> &RequestCount,
        expected: &[ErrorCode],
    ) {
        let has_failed =
            |error: Option<ErrorCode>| u64::from(error.is_some_and(|it| !expected.contains(&it)));
        let mut results = results.peekable();
        while let Some((topic, error)) = results.next() {
            let (mut total, mut failed) = (1, has_failed(error));
            while let Some((_, error)) = results.next_if(|(next, _)| *next == topic) {
                (total, failed) = (total + 1, failed + has_failed(error));
            }
            let Some(count) = self.0.get(&topic).map(|topic| api(topic)) else { continue };
            count.total.add(total);
            if failed > 0 {
                count.failed.add(failed);
            }
        }
    }
}
