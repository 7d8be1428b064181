//! Passes each client's Produce, Fetch, ListOffsets and OffsetForLeaderEpoch requests to the model, as they
//! are on the wire.

use super::lookups::EARLIEST;
use super::partition::Partition;
use super::writes::Attempt;
use super::written::Contents;
use super::{Check, Records, Surroundings, Verdicts};
use crate::checkers::support::faults::FaultKind::{DataLoss, DiskError, Process};
use crate::history::definite;
use bytes::Bytes;
use model::{BrokerId, Instant, Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::offset_for_leader_epoch::OffsetForLeaderEpochRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::{ApiKey, ErrorCode, Frame, Request as _};

/// The replica ID of a consumer.
const CONSUMER: i32 = -1;

/// A request whose response the model checks.
#[derive(Debug)]
pub struct Request {
    version: i16,
    body: Body,
}

#[derive(Debug)]
enum Body {
    /// With `acks`, and the topic and partition of each valid batch.
    Produce(i16, Vec<((String, Uuid, i32), Attempt)>),
    Fetch(FetchRequest),
    ListOffsets(ListOffsetsRequest),
    EpochEnds(OffsetForLeaderEpochRequest),
}

/// A request with its response.
#[derive(Debug)]
pub struct Exchange<'a> {
    pub client: &'a str,
    pub broker: BrokerId,
    /// When the request was sent.
    pub began: Instant,
    pub request: &'a Request,
    /// The response without its length.
    pub frame: &'a Bytes,
}

impl Request {
    /// `None` for other APIs, and for a request that is invalid or has a replica's ID.
    pub fn decode(api: ApiKey, version: i16, body: Bytes) -> Option<Request> {
        let body = match api {
            ApiKey::Produce => {
                let (request, mut attempts) = (ProduceRequest::decode_body(body, version).ok()?, Vec::new());
                for topic in request.topic_data {
                    for data in topic.partition_data {
                        let contents = data.records.and_then(|bytes| Contents::decode(&bytes).ok());
                        let attempt = contents.map(|it| Attempt { header: it.header, digest: it.digest() });
                        attempts
                            .extend(attempt.map(|it| ((topic.name.clone(), topic.topic_id, data.index), it)));
                    }
                }
                Body::Produce(request.acks, attempts)
            }
            ApiKey::Fetch => {
                let is_consumer =
                    |it: &FetchRequest| (it.replica_id, it.replica_state.replica_id) == (CONSUMER, CONSUMER);
                Body::Fetch(FetchRequest::decode_body(body, version).ok().filter(is_consumer)?)
            }
            ApiKey::ListOffsets => Body::ListOffsets(
                ListOffsetsRequest::decode_body(body, version).ok().filter(|it| it.replica_id == CONSUMER)?,
            ),
            ApiKey::OffsetForLeaderEpoch => {
                Body::EpochEnds(OffsetForLeaderEpochRequest::decode_body(body, version).ok()?)
            }
            _ => return None,
        };
        Some(Request { version, body })
    }
}

impl Exchange<'_> {
    /// The client fails on a response that cannot be decoded.
    fn response<Q: protocol::Request>(&self) -> Option<Q::Response> {
        Some(Frame::decode_response::<Q>(self.frame.clone(), self.request.version).ok()?.1)
    }
}

/// The only item, because the results of a repeated partition cannot be told apart.
fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

impl Records {
    pub(super) fn on_request(&mut self, request: &Request) {
        if let Body::Produce(_, attempts) = &request.body {
            attempts.iter().for_each(|(_, it)| *self.verdicts.attempts.entry(it.digest).or_default() += 1);
        }
    }

    pub(super) fn on_response(
        &mut self,
        exchange: &Exchange<'_>,
        surroundings: &Surroundings<'_>,
    ) -> Option<()> {
        match &exchange.request.body {
            Body::Produce(acks, attempts) => self.produced(exchange, *acks, attempts, surroundings),
            Body::Fetch(request) => self.fetched(exchange, request),
            Body::ListOffsets(request) => self.listed(exchange, request),
            Body::EpochEnds(request) => self.found_epoch_ends(exchange, request),
        }
    }

    fn fetched(&mut self, exchange: &Exchange<'_>, request: &FetchRequest) -> Option<()> {
        let (broker, began, is_committed) = (exchange.broker, exchange.began, request.isolation_level == 1);
        for topic in exchange.response::<FetchRequest>()?.responses {
            let id = (&topic.topic, topic.topic_id);
            let named = request.topics.iter().filter(|it| (&it.topic, it.topic_id) == id);
            for data in &topic.partitions {
                let requested = named.clone().flat_map(|it| &it.partitions);
                let requested = only(requested.filter(|it| it.partition == data.partition_index));
                self.judge(exchange, (id.0, id.1, data.partition_index), |it, verdicts| {
                    // A follower that has lost its first segments starts later.
                    if data.error_code == 0 && it.log_of_leader(broker, began).is_some() {
                        it.check_start(broker, Offset(data.log_start_offset), verdicts);
                    }
                    it.check_fetch((broker, began), (requested, is_committed), data, verdicts)
                });
            }
        }
        Some(())
    }

    fn listed(&mut self, exchange: &Exchange<'_>, request: &ListOffsetsRequest) -> Option<()> {
        let (broker, began, is_committed) = (exchange.broker, exchange.began, request.isolation_level == 1);
        for topic in exchange.response::<ListOffsetsRequest>()?.topics {
            let named = request.topics.iter().filter(|it| it.name == topic.name);
            for listed in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let requested = named.clone().flat_map(|it| &it.partitions);
                let target =
                    only(requested.filter(|it| it.partition_index == listed.partition_index))?.timestamp;
                self.judge(exchange, (&topic.name, Uuid::ZERO, listed.partition_index), |it, verdicts| {
                    let Some(log) = it.log_of_leader(broker, began) else { return Ok(()) };
                    if target == EARLIEST {
                        it.check_start(broker, Offset(listed.offset), verdicts);
                    }
                    it.check_listed((log, began), (target, is_committed), listed, verdicts)
                });
            }
        }
        Some(())
    }

    fn found_epoch_ends(
        &mut self,
        exchange: &Exchange<'_>,
        request: &OffsetForLeaderEpochRequest,
    ) -> Option<()> {
        let Exchange { broker, began, .. } = *exchange;
        for topic in exchange.response::<OffsetForLeaderEpochRequest>()?.topics {
            let named = request.topics.iter().filter(|it| it.topic == topic.topic);
            for found in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let requested = named.clone().flat_map(|it| &it.partitions);
                let target = only(requested.filter(|it| it.partition == found.partition))?.leader_epoch;
                self.judge(exchange, (&topic.topic, Uuid::ZERO, found.partition), |it, verdicts| {
                    let log = it.log_of_leader(broker, began);
                    log.map_or(Ok(()), |log| it.check_epoch_end((log, began), target, found, verdicts))
                });
            }
        }
        Some(())
    }

    fn produced(
        &mut self,
        exchange: &Exchange<'_>,
        acks: i16,
        attempts: &[((String, Uuid, i32), Attempt)],
        surroundings: &Surroundings<'_>,
    ) -> Option<()> {
        let Exchange { broker, began, .. } = *exchange;
        for topic in exchange.response::<ProduceRequest>()?.responses {
            for result in &topic.partition_responses {
                let tp = (topic.name.clone(), topic.topic_id, result.index);
                let Some(&(_, attempt)) = only(attempts.iter().filter(|it| it.0 == tp)) else { continue };
                let code = ErrorCode::from_code(result.error_code);
                // A stock producer without idempotence retries NOT_LEADER_OR_FOLLOWER at once. A leader that
                // stops, or whose disk fails, may return it after the append and before the leader change.
                let is_redirected = code == ErrorCode::NotLeaderOrFollower
                    && self.keys((&tp.0, tp.1, tp.2)).all(|key| surroundings.has_stable_leader(key, began))
                    && !surroundings.conditions.faults.on_broker_since(
                        broker,
                        &[Process, DiskError, DataLoss],
                        began,
                    );
                let is_rejected = is_redirected
                    || definite(result.error_code)
                    || code == ErrorCode::OutOfOrderSequenceNumber;
                self.verdicts
                    .attempts
                    .entry(attempt.digest)
                    .and_modify(|count| *count -= usize::from(is_rejected));
                self.judge(exchange, (&tp.0, tp.1, tp.2), |it, verdicts| {
                    if is_rejected {
                        it.check_rejected(attempt, verdicts);
                    }
                    match code {
                        ErrorCode::None if result.base_offset >= 0 => it.check_acknowledged(
                            broker,
                            (attempt, acks),
                            Offset(result.base_offset),
                            verdicts,
                        ),
                        ErrorCode::OutOfOrderSequenceNumber => {
                            it.check_out_of_order((broker, began), attempt)
                        }
                        _ => Ok(()),
                    }
                });
            }
        }
        Some(())
    }

    /// The partitions that a message can mean.
    fn keys(&self, (name, id, index): (&str, Uuid, i32)) -> impl Iterator<Item = PartitionKey> {
        let ids = self.ids.get(name).into_iter().flatten().copied();
        ids.chain(name.is_empty().then_some(TopicId(id)))
            .map(move |topic| PartitionKey { topic, index: PartitionIndex(index) })
    }

    /// Checks one partition of a response. The name of a recreated topic means the topic that the broker has
    /// opened last, unless it has done so during the request.
    fn judge(
        &mut self,
        &Exchange { client, broker, began, .. }: &Exchange<'_>,
        tp: (&str, Uuid, i32),
        check: impl FnOnce(&mut Partition, &mut Verdicts) -> Check,
    ) {
        let opened = |key| Some((self.partitions.get(&key)?.replicas.get(&broker)?.opened_at, key));
        let opened = Vec::from_iter(self.keys(tp).filter_map(opened));
        let latest = opened.iter().max().filter(|(at, _)| opened.len() == 1 || *at < began);
        if let Some(partition) = latest.and_then(|(_, key)| self.partitions.get_mut(key))
            && let Err((rule, what)) = check(partition, &mut self.verdicts)
        {
            self.verdicts.fail(rule, format!("{}: broker {broker} gave {client} {what}", partition.name));
        }
    }
}
