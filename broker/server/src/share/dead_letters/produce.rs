//! Produces a batch of dead letters to its partition's leader, on any broker.

use super::topic::Destination;
use crate::share::{BoxFuture, ShareService};
use crate::transactions::batch_sender::BatchEntry;
use bytes::Bytes;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Timeout for a produce request. Each timeout may cause duplicates.
const PRODUCE_TIMEOUT: Duration = Duration::from_secs(10);

/// This broker's request handlers, which it calls on its own behalf.
pub trait LocalHandlers: Send + Sync {
    /// The result is `None` if there is no response.
    fn produce(&self, request: ProduceRequest) -> BoxFuture<Option<ProduceResponse>>;
    /// If the topics are created in time, they are in the image afterwards.
    fn create_topics(&self, request: CreateTopicsRequest) -> BoxFuture<()>;
}

/// A request for another broker. All have the same key, so none waits for the partition of another.
pub(in crate::share) struct RemoteProduce(ProduceRequest);

impl BatchEntry for RemoteProduce {
    type Key = ();
    type Result = ProduceResponse;
    type Request = ProduceRequest;

    const NAME: &'static str = "dead-letters";
    const VERSIONS: RangeInclusive<i16> = 9..=13;
    const TIMEOUT: Duration = PRODUCE_TIMEOUT;

    fn key(&self) {}

    fn partition_count(&self) -> usize {
        1
    }

    fn request(mut entries: Vec<RemoteProduce>) -> ProduceRequest {
        entries.pop().expect("a request has one entry").0
    }

    fn results(response: ProduceResponse) -> BTreeMap<(), ProduceResponse> {
        BTreeMap::from([((), response)])
    }
}

impl ShareService {
    /// Sends one request with acks=all, and returns its error code.
    pub(super) async fn produce(&self, to: &Destination, batch: Bytes) -> ErrorCode {
        let partition_data = vec![PartitionProduceData { index: to.partition.index.0, records: Some(batch) }];
        let topic =
            TopicProduceData { name: to.topic.clone(), topic_id: to.partition.topic.0, partition_data };
        let timeout_ms = PRODUCE_TIMEOUT.as_millis() as i32;
        let request =
            ProduceRequest { transactional_id: None, acks: -1, timeout_ms, topic_data: vec![topic] };
        let send = async {
            let response = match to.leader == self.settings.node_id {
                true => self.dead_letters.local.produce(request).await?,
                false => self.dead_letters.remote.send(to.leader, RemoteProduce(request)).await.ok()?,
            };
            Some(ErrorCode::from_code(response.responses.first()?.partition_responses.first()?.error_code))
        };
        tokio::select! { biased;
            code = send => code.unwrap_or(ErrorCode::NetworkException),
            () = self.leader_replaced(to) => ErrorCode::NotLeaderOrFollower,
            () = self.tasks.sleep_until(self.tasks.now() + PRODUCE_TIMEOUT) => ErrorCode::RequestTimedOut,
        }
    }

    async fn leader_replaced(&self, Destination { partition, leader, .. }: &Destination) {
        let current = || self.image.load().topic(partition.topic)?.partition(partition.index)?.leader;
        loop {
            let image_changed = self.image_changed.notified();
            if current() != Some(*leader) {
                return;
            }
            image_changed.await;
        }
    }
}
