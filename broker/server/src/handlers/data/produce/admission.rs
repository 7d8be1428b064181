//! Decides which partitions of a produce request go to their shards, and which error each of the others gets.

use super::transactional;
use super::validation::Validator;
use crate::context::Context;
use crate::handlers::common::{RequestContext, denial, find_topic};
use crate::security::Access;
use crate::support::request_memory::Reservation;
use bytes::Bytes;
use controller::{ClusterImage, Topic};
use model::security::AclOperation;
use model::{INTERNAL_TOPICS, PartitionKey, ProducerId};
use protocol::ErrorCode;
use protocol::messages::produce::ProduceRequest;
use runtime::Acks;
use shard::messages::{AppendRejection, ProducePart};
use std::collections::BTreeSet;

/// The first version that allows zstd (KIP-110).
const ZSTD_FROM: i16 = 7;
/// The first version that identifies topics by ID.
const IDS_FROM: i16 = 13;

/// Maximum record errors in one response, in addition to the first of each partition. A small request can
/// contain millions of invalid records, and the response may have to wait for other partitions.
const FAULTS_MAX: usize = 1000;

/// The results of the checks that precede the first append of a request.
pub(super) struct Admission<'a> {
    pub(super) image: &'a ClusterImage,
    request_ctx: &'a RequestContext,
    pub(super) acks: Result<Acks, ErrorCode>,
    /// The producer ID and epoch of the transactional batches. An error fails every partition.
    producer: Result<Option<(ProducerId, i16)>, ErrorCode>,
    /// The positions of the topics that the client may not write to.
    denied: BTreeSet<usize>,
    checks: transactional::Checks,
    /// Maximum record errors of one partition.
    faults_max: usize,
}

impl<'a> Admission<'a> {
    /// Checks `acks`, and authorizes the topics.
    pub(super) fn new(
        image: &'a ClusterImage,
        request_ctx: &'a RequestContext,
        access: &Access,
        request: &ProduceRequest,
        producer: Result<Option<(ProducerId, i16)>, ErrorCode>,
    ) -> Admission<'a> {
        let partitions: usize = request.topic_data.iter().map(|topic| topic.partition_data.len()).sum();
        let faults_max = 1 + FAULTS_MAX / partitions.max(1);
        let acks = match request.acks {
            0 => Ok(Acks::None),
            1 => Ok(Acks::Leader),
            -1 => Ok(Acks::All),
            _ => Err(ErrorCode::InvalidRequiredAcks),
        };
        let mut denied = BTreeSet::new();
        if access.is_enforced() && producer.is_ok() {
            denied.extend(request.topic_data.iter().enumerate().filter_map(|(at, topic)| {
                let known = find_topic(image, &topic.name, topic.topic_id);
                let by_id = request_ctx.version >= IDS_FROM;
                denial::is_topic_denied(access, AclOperation::Write, known, &topic.name, by_id).then_some(at)
            }));
        }
        Admission {
            image,
            request_ctx,
            acks,
            producer,
            denied,
            checks: transactional::Checks::new(),
            faults_max,
        }
    }

    /// Verifies the request's transactional batches with their coordinator.
    pub(super) async fn verify_transaction(
        &mut self,
        context: &Context,
        request: &ProduceRequest,
        memory: &mut Reservation,
    ) {
        if let (Ok(Some(producer)), Ok(_)) = (self.producer, self.acks) {
            let transaction = transactional::transaction(request, self.request_ctx.version, producer);
            // Boxed, to keep the future of other requests small.
            self.checks = Box::pin(transactional::verify_batches(
                context,
                self.image,
                request,
                &self.denied,
                transaction,
                memory,
            ))
            .await;
        }
    }

    /// Checks a batch of the request's topic at position `at`. `topic` and `partition` are set if they exist.
    pub(super) fn admit(
        &self,
        at: usize,
        topic: Option<&'a Topic>,
        partition: Option<PartitionKey>,
        batch: &Bytes,
        validator: &mut Validator<'_>,
    ) -> Result<(&'a Topic, PartitionKey), AppendRejection> {
        self.producer?;
        if self.denied.contains(&at) {
            return Err(ErrorCode::TopicAuthorizationFailed.into());
        }
        let version = self.request_ctx.version;
        if topic.is_none() && version >= IDS_FROM {
            return Err(ErrorCode::UnknownTopicId.into());
        }
        let (topic, partition) = topic.zip(partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if let Err(code) = self.acks {
            return Err(validator.framing_error(topic, batch, version >= ZSTD_FROM).unwrap_or(code.into()));
        }
        if INTERNAL_TOPICS.contains(&&*topic.name) {
            return Err(ErrorCode::InvalidTopicException.into());
        }
        Ok((topic, partition))
    }

    /// What the shard gets for an admitted batch. `slot` is its position among the request's partitions.
    pub(super) fn part(&self, slot: usize, partition: PartitionKey, batch: Bytes) -> ProducePart {
        ProducePart {
            slot,
            partition,
            batch,
            keeps_alive: self.request_ctx.frame_len,
            zstd: self.request_ctx.version >= ZSTD_FROM,
            validated: None,
            faults_max: self.faults_max,
            led_in: None,
            base_offset: None,
            transaction: self.checks.get(&slot).copied().unwrap_or_default(),
        }
    }
}
