//! Reads a partition's committed batches from its other replicas.
//!
//! The requests are a consumer's, because only those are served by followers and by replicas outside the ISR.
//! Apache Kafka's brokers serve them too. The broker's principal needs Read on the topic. The requests have
//! no leader epoch, because committed batches stay valid when the leader changes. They have the
//! replica ID of Kafka's debugging consumer, for which Tidemark reads its files and no cache.

use super::fetcher::Cluster;
use bytes::Bytes;
use controller::ClusterImage;
use kraft::node_client::NodeClient;
use log::Replicas;
use model::time::Duration;
use model::{BrokerId, Offset, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::offset_for_leader_epoch::DEBUGGER;
use runtime::Runtime;
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::SetOnce;
use tracing::debug;

/// The versions of Fetch that have topic IDs and the field `replica_id`.
const VERSIONS: RangeInclusive<i16> = 13..=14;
/// The timestamp that stands for the first offset on a broker's disk, and its versions of ListOffsets.
const EARLIEST_LOCAL: (i64, RangeInclusive<i16>) = (-4, 8..=9);
/// Timeout of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The size limits of the first and of the later requests. Most repairs need only one batch.
const FETCH_BYTES: (i32, i32) = (16 << 10, 1 << 20);

/// The other replicas of one partition whose brokers are running.
pub(super) struct PeerReads<R: Runtime> {
    rt: R,
    key: PartitionKey,
    /// Each with whether it is in the ISR. Those come first.
    links: Vec<(NodeClient, bool)>,
    max_bytes: i32,
    /// Set if a replica denies a request.
    pub(super) denied: Arc<SetOnce<()>>,
}

impl<R: Runtime> PeerReads<R> {
    pub(super) fn new(
        rt: &R,
        cluster: &Cluster,
        image: &ClusterImage,
        key: PartitionKey,
    ) -> Option<PeerReads<R>> {
        PeerReads::of(rt, cluster, image, key, |id| id != cluster.settings.node_id)
    }

    /// The replicas that succeed a removed log of this broker: the ISR, or only this broker if it is a
    /// member. An image from before the removal then selects no replica that is being removed too.
    pub(super) fn of_successors(
        rt: &R,
        cluster: &Cluster,
        image: &ClusterImage,
        key: PartitionKey,
    ) -> Option<PeerReads<R>> {
        let (me, isr) = (cluster.settings.node_id, &image.partition(key)?.isr);
        PeerReads::of(
            rt,
            cluster,
            image,
            key,
            |id| if isr.contains(&me) { id == me } else { isr.contains(&id) },
        )
    }

    fn of(
        rt: &R,
        cluster: &Cluster,
        image: &ClusterImage,
        key: PartitionKey,
        is_read: impl Fn(BrokerId) -> bool,
    ) -> Option<PeerReads<R>> {
        let (settings, partition) = (&cluster.settings, image.partition(key)?);
        let read = partition.replicas.iter().filter(|id| is_read(**id));
        let mut links = Vec::from_iter(read.filter_map(|id| {
            let endpoint =
                image.broker(*id).filter(|it| !it.fenced)?.endpoint(&settings.inter_broker_listener)?;
            let client_id = format!("broker-{}-repair", settings.node_id);
            let link = NodeClient::for_broker(rt.clone(), &cluster.security, endpoint.clone(), client_id);
            Some((link, partition.isr.contains(id)))
        }));
        links.sort_by_key(|(_, is_in_sync)| !is_in_sync);
        Some(PeerReads { rt: rt.clone(), key, links, max_bytes: FETCH_BYTES.0, denied: Arc::default() })
    }

    /// Leaves out the replicas that are not in the ISR.
    pub(super) fn keep_in_sync(&mut self) {
        self.links.retain(|(_, is_in_sync)| *is_in_sync);
    }

    /// The first offset on a replica's disk. `topic` is the name of the partition's topic.
    pub(super) async fn local_start(&mut self, replica: usize, topic: &str) -> Option<Offset> {
        let (timestamp, versions) = EARLIEST_LOCAL;
        let partition =
            ListOffsetsPartition { partition_index: self.key.index.0, timestamp, ..Default::default() };
        let topics = vec![ListOffsetsTopic { name: topic.to_owned(), partitions: vec![partition] }];
        let request = ListOffsetsRequest { replica_id: DEBUGGER, topics, ..Default::default() };
        let link = &mut self.links[replica].0;
        let (_, response) =
            link.call(versions, link.deadline(REQUEST_TIMEOUT), |_| Some(request)).await.ok()?;
        let listed = response.topics.first()?.partitions.first()?;
        (listed.error_code == 0).then_some(Offset(listed.offset))
    }

    async fn request(&mut self, replica: usize, from: Offset) -> Option<Bytes> {
        let partition = FetchPartition {
            partition: self.key.index.0,
            fetch_offset: from.0,
            partition_max_bytes: self.max_bytes,
            ..FetchPartition::default()
        };
        self.max_bytes = (2 * self.max_bytes).min(FETCH_BYTES.1);
        let topic =
            FetchTopic { topic_id: self.key.topic.0, partitions: vec![partition], ..FetchTopic::default() };
        let (request, link) = (
            FetchRequest { replica_id: DEBUGGER, topics: vec![topic], ..FetchRequest::default() },
            &mut self.links[replica].0,
        );
        loop {
            let called = link.call(VERSIONS, link.deadline(REQUEST_TIMEOUT), |_| Some(request.clone())).await;
            let (_, response) =
                called.inspect_err(|error| debug!(?error, "a fetch for a repair failed")).ok()?;
            let throttle = Duration::from_millis(response.throttle_time_ms.try_into().unwrap_or(0));
            self.rt.sleep_until(self.rt.now() + throttle).await;
            match response.responses.into_iter().flat_map(|topic| topic.partitions).next() {
                // A broker responds to a consumer over its quota without any partition.
                None if !throttle.is_zero() => {}
                Some(data) if data.error_code == ErrorCode::TopicAuthorizationFailed as i16 => {
                    let _ = self.denied.set(());
                    return None;
                }
                data => return data.filter(|it| it.error_code == 0).map(|it| it.records.into_bytes()),
            }
        }
    }
}

impl<R: Runtime> Replicas for PeerReads<R> {
    fn count(&self) -> usize {
        self.links.len()
    }

    fn is_in_sync(&self, replica: usize) -> bool {
        self.links[replica].1
    }

    fn fetch(&mut self, replica: usize, from: Offset) -> Pin<Box<dyn Future<Output = Bytes> + Send + '_>> {
        Box::pin(async move { self.request(replica, from).await.unwrap_or_default() })
    }
}
