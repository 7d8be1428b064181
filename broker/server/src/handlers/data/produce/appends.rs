//! Sends the batches of a produce request to their shards, and collects the results.

use super::admission::Admission;
use super::schema_scan::SchemaFault;
use super::unapplied::{Applied, Unapplied};
use super::unknown_topics::{RequestedPartition, UnknownTopics};
use super::validation::{Held, Validator};
use crate::context::Context;
use crate::handlers::common::find_topic;
use crate::support::request_memory::Reservation;
use model::time::Duration;
use model::{Instant, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::produce::{TopicProduceData, TopicProduceResponse};
use runtime::Acks;
use shard::messages::produce::SharedReservation;
use shard::messages::{
    AppendRejection, AppendedBatch, Message, Produce, ProducePart, Produced, TransactionCheck,
};
use std::sync::Arc;
use tokio::sync::oneshot;

/// One partition of the request, in request order.
pub(super) struct ProduceSlot {
    /// The index of its topic in the request and in the response.
    pub(super) topic: usize,
    pub(super) index: i32,
    /// The partition's key, if the partition exists.
    pub(super) partition: Option<PartitionKey>,
    pub(super) result: Result<AppendedBatch, AppendRejection>,
    /// The records that schema validation has rejected.
    pub(super) schema_faults: Vec<SchemaFault>,
}

/// Hands the parts of one request to their shards.
pub(super) struct Appends<'a> {
    context: &'a Context,
    acks: Acks,
    deadline: Instant,
    /// Where to add the time that shards spend on the request.
    appending: Option<&'a mut Duration>,
    earlier: &'a mut Unapplied,
    slots: Vec<ProduceSlot>,
    by_shard: Vec<Vec<ProducePart>>,
    /// The results of the parts that were sent.
    results: Vec<oneshot::Receiver<Vec<Produced>>>,
}

impl<'a> Appends<'a> {
    pub(super) fn new(
        context: &'a Context,
        acks: Acks,
        deadline: Instant,
        appending: Option<&'a mut Duration>,
        earlier: &'a mut Unapplied,
    ) -> Appends<'a> {
        earlier.begin(context.shards.placement_version());
        let by_shard = (0..context.shards.count()).map(|_| Vec::new()).collect();
        Appends {
            context,
            acks,
            deadline,
            appending,
            earlier,
            slots: Vec::new(),
            by_shard,
            results: Vec::new(),
        }
    }

    /// Validates and collects the batches of the request's topic at position `at`. Returns the topic's entry
    /// in the response, without partitions.
    pub(super) async fn add_topic(
        &mut self,
        at: usize,
        topic: TopicProduceData,
        admission: &Admission<'_>,
        validator: &mut Validator<'_>,
        unknown_topics: &mut UnknownTopics,
    ) -> TopicProduceResponse {
        let known = find_topic(admission.image, &topic.name, topic.topic_id).map(Arc::as_ref);
        for data in topic.partition_data {
            let index = PartitionIndex(data.index);
            let partition =
                known.filter(|topic| topic.partitions.contains_key(&index)).map(|topic| topic.key(index));
            let batch = data.records.unwrap_or_default();
            let requested = RequestedPartition { name: &topic.name, id: topic.topic_id, index: data.index };
            let admitted = admission.admit(at, known, partition, &batch, validator).and_then(|admitted| {
                unknown_topics.check(requested, &batch)?;
                Ok(admitted)
            });
            let error = match admitted {
                Ok((topic, partition)) => {
                    let mut part = admission.part(self.slots.len(), partition, batch);
                    let held = match part.transaction {
                        TransactionCheck::Failed(_) => Held::default(),
                        _ => validator.validate(topic, &mut part, self.earlier).await,
                    };
                    self.by_shard[self.context.shards.shard_of(partition)].push(part);
                    if held.iter().any(Option::is_some) {
                        self.flush().await;
                    }
                    // The shard's result replaces this error, unless the shard has stopped.
                    ErrorCode::KafkaStorageError.into()
                }
                Err(error) => {
                    unknown_topics.rejected(requested, &batch, error.code, self.context.now());
                    error
                }
            };
            let (result, schema_faults) = (Err(error), validator.take_schema_faults());
            self.slots.push(ProduceSlot { topic: at, index: data.index, partition, result, schema_faults });
        }
        TopicProduceResponse { name: topic.name, topic_id: topic.topic_id, ..TopicProduceResponse::default() }
    }

    /// Sends the remaining parts of a request of `bytes`. The shards get its `memory` if the connection need
    /// not wait for them.
    pub(super) async fn finish(&mut self, bytes: usize, memory: &mut Reservation) {
        // A handover holds a request with acks=1 outside the queues, and a request quota needs the time.
        if self.acks != Acks::All || self.appending.is_some() {
            return self.flush().await;
        }
        let applied = self.send(Some(Arc::new(std::mem::take(memory)))).await;
        self.earlier.add(applied, bytes).await;
    }

    async fn send(&mut self, memory: Option<SharedReservation>) -> Vec<Applied> {
        if self.earlier.may_have_moved(&self.context.shards.placement_version()) {
            self.earlier.wait().await;
        }
        let mut applied = Vec::new();
        for (shard, parts) in self.by_shard.iter_mut().enumerate().filter(|(_, parts)| !parts.is_empty()) {
            let (applied_tx, applied_rx) = oneshot::channel();
            let (done, result) = oneshot::channel();
            let (parts, acks, deadline) = (std::mem::take(parts), self.acks, self.deadline);
            // An acks=0 request is not charged: its batches are appended together with other clients'.
            let has_request_quota = self.appending.is_some() && acks != Acks::None;
            let produce = Produce {
                parts,
                acks,
                has_request_quota,
                deadline,
                applied: applied_tx,
                memory: memory.clone(),
                done,
            };
            self.context.shards.send(shard, Message::Produce(produce)).await;
            applied.push(applied_rx);
            self.results.push(result);
        }
        applied
    }

    /// Sends the parts collected so far, and waits until each is appended or rejected.
    async fn flush(&mut self) {
        for applied in self.send(None).await {
            // A shard that has stopped does not respond, and its slots keep their error.
            let took = applied.await.unwrap_or_default();
            if let Some(appending) = &mut self.appending {
                **appending += took;
            }
        }
    }

    /// Completes when each part that was sent has met `acks` or failed.
    pub(super) fn results(self) -> impl Future<Output = Vec<ProduceSlot>> + use<> {
        let Appends { mut slots, results, .. } = self;
        async move {
            for done in results {
                for Produced { slot, result } in done.await.unwrap_or_default() {
                    slots[slot].result = result;
                }
            }
            slots
        }
    }
}
