//! The manager's requests to the leader of a partition. A request to this broker uses no connection, because
//! its advertised address may not lead back to it.

use super::JobError;
use crate::context::Context;
use crate::share::LocalHandlers;
use bytes::Bytes;
use client::ClientRuntime;
use client::single::{self, FetchLimits, Topic};
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionKey};
use protocol::{ErrorCode, Request};
use records::RecordBytes;
use shard::messages::Message;
use shard::messages::fetch::{Fetch, FetchPart, Records, ServingReplicas};
use shard::messages::offsets::{ListOffsets, Listing, OffsetQuery, OffsetRequester, Target};
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use sync::Locked;
use tokio::sync::oneshot;

/// The ListOffsets timestamps of the log start offset, and of the last offset in the store.
pub(super) const EARLIEST: i64 = -2;
pub(super) const LATEST_TIERED: i64 = -5;
/// Those of the local start offset and of the log end offset.
pub(super) const EARLIEST_LOCAL: i64 = -4;
const LATEST: i64 = -1;
/// The replica ID of a ListOffsets request that a follower responds to.
const DEBUGGER: i32 = -2;

const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Links {
    rt: ClientRuntime,
    context: Arc<Context>,
    security: NodeSecurity,
    /// One idle connection to each broker. A concurrent request opens another one, and closes it.
    idle: Locked<BTreeMap<BrokerId, (BrokerEpoch, NodeClient)>>,
}

/// A partition and the broker to ask, which is usually its leader.
pub(super) struct Destination {
    topic: Topic,
    key: PartitionKey,
    leader: BrokerId,
}

impl Destination {
    pub(super) fn error(&self, code: ErrorCode) -> JobError {
        JobError::Cluster(format!("{}-{} on broker {}: {code}", self.topic.name, self.key.index, self.leader))
    }

    /// Checks the error code of a response's only partition.
    fn check<T>(&self, result: Option<T>, code: impl Fn(&T) -> i16) -> Result<T, JobError> {
        match result.as_ref().map_or(ErrorCode::NetworkException, |it| ErrorCode::from_code(code(it))) {
            ErrorCode::None => Ok(result.expect("it has an error code")),
            code => Err(self.error(code)),
        }
    }
}

impl Links {
    pub(super) fn new(rt: ClientRuntime, context: Arc<Context>, security: NodeSecurity) -> Links {
        Links { rt, context, security, idle: Locked::new(BTreeMap::new()) }
    }

    pub(super) fn leader_of(&self, key: PartitionKey) -> Result<Destination, JobError> {
        let image = self.context.image();
        let name = image.topic(key.topic).map_or_else(|| key.topic.0.to_string(), |it| it.name.to_string());
        let leader = image.partition(key).and_then(|it| it.leader);
        let leader =
            leader.ok_or_else(|| JobError::Cluster(format!("{name}-{} has no leader", key.index)))?;
        Ok(Destination { topic: Topic { name, id: key.topic }, key, leader })
    }

    /// Appends a batch with acks=all, and returns its base offset.
    pub(super) async fn produce(&self, to: &Destination, batch: Bytes) -> Result<Offset, JobError> {
        let request = single::produce(&to.topic, to.key.index, -1, TIMEOUT.as_millis() as i32, batch);
        let response = match self.is_local(to) {
            true => Arc::downgrade(&self.context).produce(request).await,
            false => self.call(to, 9..=13, request).await,
        };
        Ok(Offset(to.check(response.as_ref().and_then(single::produced), |it| it.error_code)?.base_offset))
    }

    /// Committed batches and the high watermark. `None` if the offset is out of range.
    pub(super) async fn fetch(
        &self,
        to: &Destination,
        from: Offset,
    ) -> Result<Option<(Bytes, Offset)>, JobError> {
        let result = match self.is_local(to) {
            true => self.fetch_locally(to.key, from).await,
            false => {
                let limits = FetchLimits {
                    max_wait_ms: 0,
                    min_bytes: 0,
                    max_bytes: limits().remote_list_fetch_bytes as i32,
                };
                let response =
                    self.call(to, 13..=17, single::fetch(&to.topic, to.key.index, from, limits)).await;
                match response.as_ref().and_then(single::fetched) {
                    Some(it) if it.error_code == 0 => {
                        Ok((it.records.clone().into_bytes(), Offset(it.high_watermark)))
                    }
                    it => {
                        Err(it.map_or(ErrorCode::NetworkException, |it| ErrorCode::from_code(it.error_code)))
                    }
                }
            }
        };
        result
            .map(Some)
            .or_else(|code| if code == ErrorCode::OffsetOutOfRange { Ok(None) } else { Err(to.error(code)) })
    }

    /// The log start offset.
    pub(super) async fn earliest(&self, to: &Destination) -> Result<Offset, JobError> {
        if !self.is_local(to) {
            return Ok(self.list_offset(to, LeaderEpoch::UNKNOWN, EARLIEST).await?.0);
        }
        let ((reply, response), requester) = (oneshot::channel(), OffsetRequester::Consumer);
        let (partition, epoch) = (to.key, LeaderEpoch::UNKNOWN);
        let parts = vec![OffsetQuery { slot: 0, partition, epoch, target: Target::Earliest, requester }];
        self.send(partition, Message::ListOffsets(ListOffsets { parts, reply })).await;
        match response.await.ok().and_then(|mut all| all.pop()).map(|it| it.result) {
            Some(Ok(Listing::Known(Some(found)))) => Ok(found.offset),
            _ => Err(to.error(ErrorCode::NotLeaderOrFollower)),
        }
    }

    /// Asks another broker, which must lead in `epoch` if that is known, for an offset and its epoch.
    pub(super) async fn list_offset(
        &self,
        to: &Destination,
        epoch: LeaderEpoch,
        timestamp: i64,
    ) -> Result<(Offset, LeaderEpoch), JobError> {
        self.list_offset_as(self.context.settings.node_id.0, to, epoch, timestamp).await
    }

    /// The offsets on another replica's disk.
    pub(super) async fn local_offsets_of(
        &self,
        key: PartitionKey,
        replica: BrokerId,
    ) -> Result<Range<Offset>, JobError> {
        let to = Destination { leader: replica, ..self.leader_of(key)? };
        let list = |timestamp| self.list_offset_as(DEBUGGER, &to, LeaderEpoch::UNKNOWN, timestamp);
        Ok(list(EARLIEST_LOCAL).await?.0..list(LATEST).await?.0)
    }

    /// The first offset that a follower has, or of which it knows the epoch. `None` if there is none.
    pub(super) async fn first_known_to(
        &self,
        key: PartitionKey,
        follower: BrokerId,
    ) -> Result<Option<Offset>, JobError> {
        let to = Destination { leader: follower, ..self.leader_of(key)? };
        let list = |timestamp| self.list_offset_as(DEBUGGER, &to, LeaderEpoch::UNKNOWN, timestamp);
        let ((start, epoch), (end, _)) = (list(EARLIEST).await?, list(LATEST).await?);
        let first = if epoch == LeaderEpoch::UNKNOWN { list(EARLIEST_LOCAL).await?.0 } else { start };
        Ok(Some(first).filter(|first| *first < end))
    }

    async fn list_offset_as(
        &self,
        replica_id: i32,
        to: &Destination,
        epoch: LeaderEpoch,
        timestamp: i64,
    ) -> Result<(Offset, LeaderEpoch), JobError> {
        let mut request = single::list_offsets(&to.topic, to.key.index, timestamp);
        request.replica_id = replica_id;
        request.topics[0].partitions[0].current_leader_epoch = epoch.0;
        let response = self.call(to, 9..=9, request).await;
        let found = to.check(response.as_ref().and_then(single::listed), |it| it.error_code)?;
        Ok((Offset(found.offset), LeaderEpoch(found.leader_epoch)))
    }

    fn is_local(&self, to: &Destination) -> bool {
        to.leader == self.context.settings.node_id
    }

    async fn send(&self, key: PartitionKey, message: Message) {
        self.context.shards.send(self.context.shards.shard_of(key), message).await;
    }

    async fn fetch_locally(
        &self,
        partition: PartitionKey,
        from: Offset,
    ) -> Result<(Bytes, Offset), ErrorCode> {
        let (reply, response) = oneshot::channel();
        let parts = vec![FetchPart::local(
            partition,
            from,
            limits().remote_list_fetch_bytes,
            ServingReplicas::LocalSharePartition,
        )];
        self.send(
            partition,
            Message::Fetch(Fetch {
                parts,
                bytes_max: limits().remote_list_fetch_bytes,
                watchers: Vec::new(),
                reply,
            }),
        )
        .await;
        let found =
            response.await.ok().and_then(|mut all| all.pop()).ok_or(ErrorCode::KafkaStorageError)?.result?;
        if found.divergence.is_some() {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let records = match found.records {
            Records::Disk { read, .. } => {
                let _open = self.context.cold_reads.acquire().await;
                read.await?
            }
            records => records,
        };
        let pieces = if let Records::Memory { pieces, .. } = records { pieces } else { Vec::new() };
        Ok((RecordBytes::from(pieces).into_bytes(), found.high_watermark))
    }

    /// `None` if there is no response.
    async fn call<Q: Request>(
        &self,
        to: &Destination,
        versions: RangeInclusive<i16>,
        request: Q,
    ) -> Option<Q::Response> {
        let (settings, broker) = (&self.context.settings, self.context.image().broker(to.leader)?.clone());
        let idle = self.idle.with(|idle| idle.remove(&to.leader)).filter(|(epoch, _)| *epoch == broker.epoch);
        let mut link = match idle {
            Some((_, link)) => link,
            None => {
                let endpoint = broker.endpoint(&settings.inter_broker_listener)?.clone();
                let client_id = format!("broker-{}-remote-log", settings.node_id);
                NodeClient::for_broker(self.rt.clone(), &self.security, endpoint, client_id)
            }
        };
        let (_, response) = link.call(versions, link.deadline(TIMEOUT), |_| Some(request)).await.ok()?;
        self.idle.with(|idle| idle.insert(to.leader, (broker.epoch, link)));
        Some(response)
    }
}
