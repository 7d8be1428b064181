//! Lookup of the high watermarks of partitions that have no local replica. Their leaders are queried on
//! demand, typically a few times a minute for consumer lag monitoring.

use controller::ClusterImage;
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic, ListOffsetsTopicResponse,
};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};
use tracing::debug;

/// Versions of ListOffsets.
const LIST_OFFSETS: RangeInclusive<i16> = 4..=9;
/// The ListOffsets timestamp that selects the latest offset.
const LATEST: i64 = -1;
/// The request is sent as a consumer, because a replica would get the log end, which includes uncommitted
/// records.
const CONSUMER: BrokerId = BrokerId::NONE;
/// Timeout for the leaders' responses. The caller needs a result even if some leaders are down.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// Capacity of the lookup queue. Further callers wait.
const WAITING_MAX: usize = 16;

/// Handle for looking up remote high watermarks. Cheap to clone.
#[derive(Clone)]
pub struct EndOffsetLookup {
    requests: mpsc::Sender<LookupRequest>,
}

struct LookupRequest {
    partitions: BTreeSet<PartitionKey>,
    reply: oneshot::Sender<BTreeMap<PartitionKey, Offset>>,
}

impl EndOffsetLookup {
    /// Starts the lookup task.
    pub fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        security: NodeSecurity,
        image: Arc<Snapshot<ClusterImage>>,
    ) -> EndOffsetLookup {
        let (requests, receiver) = mpsc::channel(WAITING_MAX);
        let listener = settings.inter_broker_listener.clone();
        let client_id = format!("broker-{}-ends", settings.node_id);
        let task = LookupTask { rt: rt.clone(), listener, security, client_id, image };
        rt.spawn_detached("remote-offsets", task.run(receiver));
        EndOffsetLookup { requests }
    }

    /// The high watermarks of the `partitions` whose leaders respond in time.
    pub async fn lookup(&self, partitions: BTreeSet<PartitionKey>) -> BTreeMap<PartitionKey, Offset> {
        if partitions.is_empty() {
            return BTreeMap::new();
        }
        let (reply, ends) = oneshot::channel();
        // The receiver is closed only when the process ends.
        let _ = self.requests.send(LookupRequest { partitions, reply }).await;
        ends.await.unwrap_or_default()
    }
}

/// The task's state.
struct LookupTask<R: Runtime> {
    rt: R,
    /// The listener by which brokers reach each other.
    listener: String,
    security: NodeSecurity,
    client_id: String,
    image: Arc<Snapshot<ClusterImage>>,
}

impl<R: Runtime> LookupTask<R> {
    async fn run(self, mut receiver: mpsc::Receiver<LookupRequest>) {
        while let Some(LookupRequest { partitions, reply }) = receiver.recv().await {
            // The caller may have stopped waiting.
            let _ = reply.send(self.ends(&partitions).await);
        }
    }

    /// Queries all leaders concurrently, each over a new connection.
    async fn ends(&self, partitions: &BTreeSet<PartitionKey>) -> BTreeMap<PartitionKey, Offset> {
        let image = self.image.load();
        let deadline = self.rt.now() + REQUEST_TIMEOUT;
        let mut pending = Vec::new();
        for (leader, topics) in by_leader(&image, partitions) {
            let Some(at) = image.broker(leader).and_then(|broker| broker.endpoint(&self.listener)) else {
                continue;
            };
            let link =
                NodeClient::for_broker(self.rt.clone(), &self.security, at.clone(), self.client_id.clone());
            pending.push(self.rt.spawn("end", list_offsets(link, topics, deadline)));
        }
        let mut ends = BTreeMap::new();
        for pending in pending {
            let response = pending.await.unwrap_or_default();
            ends.extend(response.iter().flat_map(|topic| valid_offsets(&image, topic)));
        }
        ends
    }
}

async fn list_offsets(
    mut link: NodeClient,
    topics: Vec<ListOffsetsTopic>,
    deadline: Instant,
) -> Vec<ListOffsetsTopicResponse> {
    let request = ListOffsetsRequest { replica_id: CONSUMER.0, topics, ..ListOffsetsRequest::default() };
    match link.call(LIST_OFFSETS, deadline, |_| Some(request)).await {
        Ok((_, response)) => response.topics,
        Err(error) => {
            debug!(leader = %link.to().host, ?error, "ListOffsets request failed");
            Vec::new()
        }
    }
}

/// Groups the partitions into one request for each leader. Leaderless partitions are skipped.
fn by_leader(
    image: &ClusterImage,
    partitions: &BTreeSet<PartitionKey>,
) -> BTreeMap<BrokerId, Vec<ListOffsetsTopic>> {
    let mut by_leader: BTreeMap<BrokerId, Vec<ListOffsetsTopic>> = BTreeMap::new();
    for key in partitions {
        let leader = image.partition(*key).and_then(|partition| partition.leader);
        let (Some(topic), Some(leader)) = (image.topic(key.topic), leader) else { continue };
        let topics = by_leader.entry(leader).or_default();
        // A topic's partitions are adjacent in the set.
        if topics.last().is_none_or(|last| last.name.as_str() != &*topic.name) {
            topics.push(ListOffsetsTopic { name: topic.name.to_string(), partitions: Vec::new() });
        }
        let partition = ListOffsetsPartition {
            partition_index: key.index.0,
            timestamp: LATEST,
            ..ListOffsetsPartition::default()
        };
        topics.last_mut().expect("just pushed").partitions.push(partition);
    }
    by_leader
}

/// The valid offsets in a leader's response for one topic.
fn valid_offsets(image: &ClusterImage, response: &ListOffsetsTopicResponse) -> Vec<(PartitionKey, Offset)> {
    let Some(topic) = image.topic_named(&response.name) else { return Vec::new() };
    let mut valid_offsets = Vec::with_capacity(response.partitions.len());
    for partition in &response.partitions {
        if partition.error_code == ErrorCode::None as i16 && partition.offset >= 0 {
            valid_offsets
                .push((topic.key(PartitionIndex(partition.partition_index)), Offset(partition.offset)));
        }
    }
    valid_offsets
}

#[cfg(test)]
#[path = "remote_offsets_test.rs"]
mod tests;
