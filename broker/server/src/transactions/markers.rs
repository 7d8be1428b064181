//! Writes the markers of a decided transaction to its partitions. Kafka's `TransactionMarkerChannelManager`.
//!
//! A marker is repeated until its partition has committed it or no longer exists. It is never repeated while
//! the leader may still apply the first copy, except after a timeout or a lost connection: under the classic
//! protocol a late copy would end the producer's next transaction in that partition.

use super::batch_sender::{BatchEntry, BatchSender};
use super::stats::TransactionStats;
use super::{BoxFuture, ImageWatch};
use ::coordinator::transaction::Markers;
use controller::ClusterImage;
use kraft::node_security::NodeSecurity;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::task::Poll;
use tracing::{debug, warn};

/// The backoff after a first failure. It doubles with each further one, until the metadata changes.
const BACKOFF_MIN: Duration = Duration::from_millis(5);
/// The maximum backoff.
const BACKOFF_MAX: Duration = Duration::from_secs(1);

/// Serves a WriteTxnMarkers request on this broker.
pub type LocalMarkerWriter =
    Box<dyn Fn(WriteTxnMarkersRequest) -> BoxFuture<WriteTxnMarkersResponse> + Send + Sync>;

/// A topic's name and a partition index.
type Partition<'a> = (&'a str, i32);

/// Writes markers for all coordinators of this broker.
pub(super) struct MarkerSender<R> {
    rt: R,
    me: BrokerId,
    watch: ImageWatch,
    local: LocalMarkerWriter,
    remote: BatchSender<WritableTxnMarker>,
    stats: Arc<TransactionStats>,
}

/// The markers that are in flight to one leader.
struct Call<'a> {
    leader: BrokerId,
    /// The leader's broker epoch when the call started.
    incarnation: Option<BrokerEpoch>,
    partitions: Vec<Partition<'a>>,
    /// Empty if there was no response.
    results: BoxFuture<Vec<WritableTxnMarkerTopicResult>>,
}

impl<R: Runtime> MarkerSender<R> {
    pub(super) fn start(
        rt: &R,
        settings: &BrokerSettings,
        security: NodeSecurity,
        watch: ImageWatch,
        local: LocalMarkerWriter,
        stats: Arc<TransactionStats>,
    ) -> MarkerSender<R> {
        let remote = BatchSender::start(rt, settings, security, watch.image.clone());
        MarkerSender { rt: rt.clone(), me: settings.node_id, watch, local, remote, stats }
    }

    pub(super) fn image(&self) -> Arc<ClusterImage> {
        self.watch.image.load()
    }

    /// Returns when no partition needs the marker any more.
    pub(super) async fn write(&self, markers: &Markers, coordinator_epoch: LeaderEpoch) {
        let topics = markers.partitions.iter();
        let mut unsent: Vec<Partition<'_>> = topics
            .flat_map(|(topic, indexes)| indexes.iter().map(|index| (topic.as_str(), *index)))
            .collect();
        let mut calls: Vec<Call<'_>> = Vec::new();
        let (mut backoff, mut retry_at) = (BACKOFF_MIN, None);
        loop {
            let image_changed = self.watch.changed.notified();
            if retry_at.is_none() {
                let image = self.image();
                // A leader that has lost power does not close its connections.
                let replaced = calls.extract_if(.., |call| {
                    !leads_any(&image, call.leader, &call.partitions)
                        || incarnation(&image, call.leader) != call.incarnation
                });
                unsent.extend(replaced.flat_map(|call| call.partitions));
                for (leader, partitions) in take_by_leader(&image, &mut unsent) {
                    let results = self.send(leader, marker(markers, coordinator_epoch, &partitions));
                    calls.push(Call {
                        leader,
                        incarnation: incarnation(&image, leader),
                        partitions,
                        results,
                    });
                }
            }
            if unsent.is_empty() && calls.is_empty() {
                return;
            }
            tokio::select! { biased;
                (partitions, results) = next_finished(&mut calls) => {
                    let failed = self.failed(markers, partitions, &results, backoff == BACKOFF_MAX);
                    if !failed.is_empty() && retry_at.is_none() {
                        retry_at = Some(self.rt.now() + backoff);
                        backoff = (backoff * 2).min(BACKOFF_MAX);
                    }
                    unsent.extend(failed);
                }
                () = image_changed => (backoff, retry_at) = (BACKOFF_MIN, None),
                () = async { self.rt.sleep_until(retry_at.unwrap_or_default()).await }, if retry_at.is_some() => {
                    retry_at = None;
                }
            }
        }
    }

    fn send(
        &self,
        leader: BrokerId,
        marker: WritableTxnMarker,
    ) -> BoxFuture<Vec<WritableTxnMarkerTopicResult>> {
        if leader == self.me {
            let response = (self.local)(WriteTxnMarkersRequest { markers: vec![marker] });
            return Box::pin(async {
                response.await.markers.pop().map_or(Vec::new(), |marker| marker.topics)
            });
        }
        let results = self.remote.send(leader, marker);
        Box::pin(async { results.await.unwrap_or_default() })
    }

    /// The partitions of a finished call that still need the marker.
    fn failed<'a>(
        &self,
        markers: &Markers,
        mut partitions: Vec<Partition<'a>>,
        results: &[WritableTxnMarkerTopicResult],
        is_persistent: bool,
    ) -> Vec<Partition<'a>> {
        let (codes, transactional_id) = (error_codes(results), &markers.transactional_id);
        partitions.retain(|&(topic, index)| {
            let code = codes.get(&(topic, index)).copied().unwrap_or(ErrorCode::NetworkException);
            if code == ErrorCode::InvalidProducerEpoch {
                warn!(?transactional_id, topic, index, "marker not written: the partition has a later epoch");
            }
            if is_final(code) {
                return false;
            }
            match self.stats.marker_retries.count(self.rt.now()).filter(|_| is_persistent) {
                Some(total) => {
                    warn!(?transactional_id, topic, index, %code, total, "cannot write a marker yet")
                }
                None => debug!(?transactional_id, topic, index, %code, "cannot write a marker yet"),
            }
            true
        });
        partitions
    }
}

/// Whether a partition with this result needs no further attempt. Every other error is retried, a storage
/// error too (KAFKA-9749). A fenced coordinator retries until it learns of its successor, and so never
/// completes the transaction. An epoch never decreases, so after INVALID_PRODUCER_EPOCH no attempt can
/// succeed. Kafka then leaves the transactional id unusable.
fn is_final(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::None | ErrorCode::InvalidProducerEpoch)
}

fn error_codes(results: &[WritableTxnMarkerTopicResult]) -> BTreeMap<Partition<'_>, ErrorCode> {
    let mut codes = BTreeMap::new();
    for topic in results {
        for partition in &topic.partitions {
            codes.insert(
                (&*topic.name, partition.partition_index),
                ErrorCode::from_code(partition.error_code),
            );
        }
    }
    codes
}

/// Removes the first call that finishes. Returns its partitions and results.
async fn next_finished<'a>(
    calls: &mut Vec<Call<'a>>,
) -> (Vec<Partition<'a>>, Vec<WritableTxnMarkerTopicResult>) {
    poll_fn(|context| {
        for index in 0..calls.len() {
            if let Poll::Ready(results) = calls[index].results.as_mut().poll(context) {
                return Poll::Ready((calls.remove(index).partitions, results));
            }
        }
        Poll::Pending
    })
    .await
}

/// The partition's leader, if it has one. `None` if the partition does not exist.
fn leader_of(image: &ClusterImage, (topic, index): Partition<'_>) -> Option<Option<BrokerId>> {
    Some(image.topic_named(topic)?.partition(PartitionIndex(index))?.leader)
}

fn incarnation(image: &ClusterImage, broker: BrokerId) -> Option<BrokerEpoch> {
    image.broker(broker).map(|broker| broker.epoch)
}

fn leads_any(image: &ClusterImage, broker: BrokerId, partitions: &[Partition<'_>]) -> bool {
    partitions.iter().any(|partition| leader_of(image, *partition) == Some(Some(broker)))
}

/// Leaves only the leaderless partitions in `unsent`, and returns the others, sorted, by leader.
///
/// A partition that the image lacks was deleted and is dropped. It cannot be too new for the image: the
/// coordinator that added it had it in its image, and the record that made this broker the coordinator is
/// later.
fn take_by_leader<'a>(
    image: &ClusterImage,
    unsent: &mut Vec<Partition<'a>>,
) -> BTreeMap<BrokerId, Vec<Partition<'a>>> {
    let mut by_leader: BTreeMap<BrokerId, Vec<Partition<'a>>> = BTreeMap::new();
    unsent.sort_unstable();
    unsent.retain(|partition| {
        let leader = leader_of(image, *partition);
        if let Some(Some(leader)) = leader {
            by_leader.entry(leader).or_default().push(*partition);
        }
        leader == Some(None)
    });
    by_leader
}

fn marker(markers: &Markers, coordinator_epoch: LeaderEpoch, sorted: &[Partition<'_>]) -> WritableTxnMarker {
    let topics = sorted.chunk_by(|a, b| a.0 == b.0).map(|topic| WritableTxnMarkerTopic {
        name: topic[0].0.to_owned(),
        partition_indexes: topic.iter().map(|(_, index)| *index).collect(),
    });
    WritableTxnMarker {
        producer_id: markers.producer.id.0,
        producer_epoch: markers.producer.epoch,
        transaction_result: markers.commit,
        topics: topics.collect(),
        coordinator_epoch: coordinator_epoch.0,
        transaction_version: markers.transaction_version as i8,
    }
}

impl BatchEntry for WritableTxnMarker {
    type Key = i64;
    type Result = Vec<WritableTxnMarkerTopicResult>;
    type Request = WriteTxnMarkersRequest;

    const NAME: &'static str = "txn-markers";
    const VERSIONS: RangeInclusive<i16> = 1..=2;
    /// Longer than the 30 seconds for which a leader waits for a marker's commit.
    const TIMEOUT: Duration = Duration::from_secs(35);

    fn key(&self) -> i64 {
        self.producer_id
    }

    fn partition_count(&self) -> usize {
        self.topics.iter().map(|topic| topic.partition_indexes.len()).sum()
    }

    fn request(markers: Vec<WritableTxnMarker>) -> WriteTxnMarkersRequest {
        WriteTxnMarkersRequest { markers }
    }

    fn results(response: WriteTxnMarkersResponse) -> BTreeMap<i64, Self::Result> {
        response.markers.into_iter().map(|marker| (marker.producer_id, marker.topics)).collect()
    }
}

#[cfg(test)]
#[path = "markers_test.rs"]
mod tests;
