//! A scripted application and cluster, which exchange encoded messages through an [`Analysis`].

use super::batch::{Batch, Producer};
use super::{Analysis, Finding, InjectedFault, Log, Sent};
use crate::bridge::Owner;
use crate::fault::Kind;
use bytes::Bytes;
use model::{ProducerId, Timestamp, Uuid};
use protocol::messages::{end_txn::*, fetch::*, init_producer_id::*, metadata::*, offset_commit::*};
use protocol::messages::{offset_fetch::*, produce::*, txn_offset_commit::*};
use protocol::{Frame, Request, RequestHeader};
use records::batch::BatchBuilder;
use records::control::TransactionMarker;
use std::collections::BTreeMap;

pub use Reply::*;
pub use protocol::ErrorCode;

/// A message with defaults for the fields that are not given.
macro_rules! message {
    ($name:ident { $($field:ident: $value:expr),* }) => {{
        #[allow(clippy::needless_update)]
        let message = $name { $($field: $value,)* ..Default::default() };
        message
    }};
}
pub(super) use message;

/// What happens to a request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Reply {
    Delivered,
    Dropped,
    ClosedAfterApply,
    ClosedBeforeApply,
    TimedOutAfterApply,
    Rejected(ErrorCode),
}

impl Reply {
    pub fn is_applied(self) -> bool {
        !matches!(self, ClosedBeforeApply | Rejected(_))
    }

    fn code(self) -> i16 {
        match self {
            Rejected(error) => error.into(),
            TimedOutAfterApply => ErrorCode::RequestTimedOut.into(),
            _ => 0,
        }
    }
}

/// A batch with one record for each word of `values`.
pub fn build(mut builder: BatchBuilder, values: &str, timestamp: i64) -> Bytes {
    values.split(' ').for_each(|value| builder.push(Timestamp(timestamp), None, Some(value.as_bytes())));
    builder.build()
}

pub fn plain(values: &str, timestamp: i64) -> Bytes {
    build(BatchBuilder::produced(), values, timestamp)
}

pub fn idempotent(values: &str, id: i64, sequence: i32) -> Bytes {
    build(BatchBuilder::produced().producer(ProducerId(id), 0, sequence), values, 1)
}

/// `batch` with another base offset.
pub fn at_offset(batch: &Bytes, offset: i64) -> Bytes {
    [&offset.to_be_bytes(), &batch[8..]].concat().into()
}

pub struct Run {
    pub analysis: Analysis,
    /// The topic and partition of the next requests.
    pub topic: &'static str,
    pub partition: i32,
    pub connection: u32,
    pub fetch_offset: i64,
    pub owner: Option<Owner>,
    pub acks: i16,
    pub generation: i32,
    pub producer: Producer,
    pub now: u64,
    /// Every request with its response.
    pub exchanges: Vec<(Sent, Bytes)>,
    version: i16,
    sequence: i32,
    ids: BTreeMap<&'static str, Uuid>,
    pub logs: BTreeMap<(String, i32), Log>,
}

/// Runs a test with every version of each API.
pub fn each_version(test: impl Fn(&mut Run)) {
    (0..=18).for_each(|version| test(&mut Run::new(version)));
}

impl Run {
    /// Each API uses the version that is nearest to `version`.
    pub fn new(version: i16) -> Run {
        let mut run = Run {
            analysis: Analysis::checking_broker(),
            topic: "out",
            partition: 0,
            connection: 1,
            fetch_offset: 0,
            owner: None,
            acks: -1,
            generation: 1,
            producer: (7, 0),
            now: 0,
            exchanges: Vec::new(),
            version,
            sequence: 0,
            ids: BTreeMap::new(),
            logs: BTreeMap::new(),
        };
        run.create("out", 1);
        run.create("orders", 2);
        run
    }

    /// Creates or replaces a topic, and selects it.
    pub fn create(&mut self, topic: &'static str, id: u8) {
        self.topic = topic;
        self.ids.insert(topic, Uuid([id; 16]));
        self.logs.retain(|(name, _), _| name != topic);
        let topic = message!(MetadataResponseTopic { name: Some(self.name()), topic_id: self.id() });
        self.exchange(
            &MetadataRequest::default(),
            &message!(MetadataResponse { topics: vec![topic] }),
            Delivered,
        );
    }

    /// The next requests come from a new process.
    pub fn start_process(&mut self, instance: u32) {
        self.owner = Some(Owner { instance, pid: self.now as u32 });
    }

    /// Records a fault that the last request has triggered.
    pub fn fault(&mut self, kind: Kind, ms: u64) {
        let (name, process) =
            (kind.to_string(), self.exchanges.last().map(|(sent, _)| sent.process().into()));
        self.now += 10;
        self.analysis.table.faults.push(InjectedFault {
            kind,
            name,
            what: String::new(),
            at: self.now,
            ms,
            process,
        });
    }

    fn name(&self) -> String {
        self.topic.to_string()
    }

    fn id(&self) -> Uuid {
        self.ids[self.topic]
    }

    pub fn log(&mut self) -> &mut Log {
        let empty = Log { topic_id: self.id(), start: 0, end: 0, is_compacted: false, batches: Vec::new() };
        self.logs.entry((self.name(), self.partition)).or_insert(empty)
    }

    pub fn append(&mut self, batch: &Bytes) -> i64 {
        let log = self.log();
        let offsets = Batch::parse(batch.clone()).unwrap().offsets_from(log.end);
        log.batches.push(at_offset(batch, offsets.start));
        log.end = offsets.end;
        offsets.start
    }

    pub fn truncate_last_batch(&mut self) {
        let log = self.log();
        log.end = Batch::parse(log.batches.pop().unwrap()).unwrap().offsets().start;
    }

    pub fn exchange<Q: Request>(&mut self, request: &Q, response: &Q::Response, reply: Reply) {
        self.now += 10;
        // TxnOffsetCommit has topic IDs from version 6, and Metadata only from version 10.
        let wanted = self.version + if Q::KEY == MetadataRequest::KEY { 4 } else { 0 };
        let version = wanted.clamp(Q::SCHEMA.versions.min, Q::SCHEMA.versions.max);
        let without_size = |parts: Vec<Bytes>| Bytes::from(parts.concat()).slice(4..);
        let (_, body) =
            RequestHeader::decode(without_size(Frame::request(0, None, version, request).unwrap())).unwrap();
        let (lane, client_id, at) =
            (format!("app{}", self.owner.map_or(1, |it| it.instance)), "shop".to_string(), self.now);
        let sent = Sent {
            connection: self.connection,
            owner: self.owner,
            lane,
            client_id,
            api: Q::KEY,
            version,
            correlation_id: 0,
            body,
            at,
        };
        let frame = without_size(Frame::response(0, version, response).unwrap());
        self.analysis.request(&sent);
        match reply {
            _ if self.acks == 0 => {}
            ClosedAfterApply | ClosedBeforeApply => self.analysis.no_response(&sent),
            _ => self.analysis.response(&sent, frame.clone(), reply != Dropped, at + 1),
        }
        self.exchanges.push((sent, frame));
    }

    /// Sends a batch, which the cluster deduplicates if it is idempotent.
    pub fn produce(&mut self, batch: Bytes, reply: Reply) {
        let sequence = Batch::parse(batch.clone()).unwrap().sequence();
        let mut stored = self.log().batches.clone().into_iter().filter_map(Batch::parse);
        let offset = match stored.find(|stored| sequence.is_some() && stored.sequence() == sequence) {
            Some(stored) => stored.offsets().start,
            None if reply.is_applied() => self.append(&batch),
            None => -1,
        };
        let data = message!(PartitionProduceData { index: self.partition, records: Some(batch) });
        let topic =
            message!(TopicProduceData { name: self.name(), topic_id: self.id(), partition_data: vec![data] });
        let request = message!(ProduceRequest {
            transactional_id: Some("tx".into()),
            acks: self.acks,
            topic_data: vec![topic]
        });
        let result = message!(PartitionProduceResponse {
            index: self.partition,
            error_code: reply.code(),
            base_offset: offset
        });
        let topic = message!(TopicProduceResponse {
            name: self.name(),
            topic_id: self.id(),
            partition_responses: vec![result]
        });
        self.exchange(&request, &message!(ProduceResponse { responses: vec![topic] }), reply);
    }

    /// Produces in a transaction.
    pub fn write(&mut self, values: &str, reply: Reply) {
        let builder =
            BatchBuilder::produced().producer(ProducerId(self.producer.0), self.producer.1, self.sequence);
        self.produce(build(builder.transactional(), values, 1), reply);
        self.sequence += i32::from(reply == Delivered);
    }

    pub fn append_marker(&mut self, committed: bool) {
        let (producer_id, producer_epoch) = (ProducerId(self.producer.0), self.producer.1);
        let marker = TransactionMarker { producer_id, producer_epoch, committed, coordinator_epoch: 0 };
        self.append(&marker.batch(Timestamp(1)));
    }

    pub fn end(&mut self, committed: bool, reply: Reply) {
        let (producer_id, producer_epoch) = self.producer;
        let request = EndTxnRequest { transactional_id: "tx".into(), producer_id, producer_epoch, committed };
        self.exchange(&request, &message!(EndTxnResponse { error_code: reply.code() }), reply);
        self.producer.1 += i16::from(reply == Delivered && self.version >= 5);
        if reply.is_applied() {
            self.append_marker(committed);
        }
    }

    pub fn transaction(&mut self, values: &str, committed: bool) {
        self.write(values, Delivered);
        self.end(committed, Delivered);
    }

    pub fn new_producer(&mut self) {
        let request = message!(InitProducerIdRequest { transactional_id: Some("tx".into()) });
        self.exchange(&request, &InitProducerIdResponse::default(), Delivered);
        self.producer.1 += 1;
        self.append_marker(false);
    }

    /// Fetches the whole log.
    pub fn fetch(&mut self, read_committed: bool, reply: Reply) {
        let topic = message!(FetchTopic {
            topic: self.name(),
            topic_id: self.id(),
            partitions: vec![message!(FetchPartition { fetch_offset: self.fetch_offset })]
        });
        let request = message!(FetchRequest { isolation_level: read_committed.into(), topics: vec![topic] });
        let data =
            message!(PartitionData { error_code: reply.code(), records: self.log().batches.clone().into() });
        let topic = message!(FetchableTopicResponse {
            topic: self.name(),
            topic_id: self.id(),
            partitions: vec![data]
        });
        self.exchange(&request, &message!(FetchResponse { responses: vec![topic] }), reply);
    }

    pub fn commit(&mut self, offset: i64, reply: Reply) {
        let partitions = vec![message!(OffsetCommitRequestPartition { committed_offset: offset })];
        let topics = vec![OffsetCommitRequestTopic { name: self.name(), topic_id: self.id(), partitions }];
        let request = message!(OffsetCommitRequest {
            group_id: "g".into(),
            generation_id_or_member_epoch: self.generation,
            topics: topics
        });
        let partitions = vec![message!(OffsetCommitResponsePartition { error_code: reply.code() })];
        let topics = vec![OffsetCommitResponseTopic { name: self.name(), topic_id: self.id(), partitions }];
        self.exchange(&request, &OffsetCommitResponse { topics, throttle_time_ms: 0 }, reply);
    }

    pub fn commit_in_transaction(&mut self, offset: i64, reply: Reply) {
        let partitions = vec![message!(TxnOffsetCommitRequestPartition { committed_offset: offset })];
        let request = message!(TxnOffsetCommitRequest {
            transactional_id: "tx".into(),
            group_id: "g".into(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            topics: vec![TxnOffsetCommitRequestTopic { name: self.name(), topic_id: self.id(), partitions }]
        });
        let partitions = vec![message!(TxnOffsetCommitResponsePartition { error_code: reply.code() })];
        let topics =
            vec![TxnOffsetCommitResponseTopic { name: self.name(), topic_id: self.id(), partitions }];
        self.exchange(&request, &TxnOffsetCommitResponse { topics, throttle_time_ms: 0 }, reply);
    }

    /// An OffsetFetch that returns `offset`.
    pub fn offset_fetch(&mut self, offset: i64, require_stable: bool) {
        let mut request = OffsetFetchRequest { require_stable, ..Default::default() };
        let mut response = OffsetFetchResponse::default();
        if self.version < 8 {
            request.group_id = "g".into();
            let partitions = vec![message!(OffsetFetchResponsePartition { committed_offset: offset })];
            response.topics.push(OffsetFetchResponseTopic { name: self.name(), partitions });
        } else {
            let partitions = vec![message!(OffsetFetchResponsePartitions { committed_offset: offset })];
            let topics =
                vec![OffsetFetchResponseTopics { name: self.name(), topic_id: self.id(), partitions }];
            response.groups.push(OffsetFetchResponseGroup { group_id: "g".into(), topics, error_code: 0 });
        }
        self.exchange(&request, &response, Delivered);
    }

    /// The findings from only the logs that the analysis asks for.
    pub fn findings(&self, has_ended: bool) -> Vec<Finding> {
        let needed = self.analysis.needed_logs();
        let logs = self.logs.iter().filter(|(key, _)| needed.contains(key));
        let logs = logs.map(|(key, log)| (key.clone(), Log { batches: log.batches.clone(), ..*log }));
        let advice = if has_ended { self.analysis.advice() } else { Vec::new() };
        let mut all = [self.analysis.findings(&logs.collect(), has_ended), advice].concat();
        all.sort_by_key(|finding| finding.at);
        all
    }

    /// Stops checking the broker, as in a user's run.
    pub fn without_invariants(&mut self) -> &mut Run {
        self.analysis.checks_broker = false;
        self
    }

    #[track_caller]
    pub fn assert_none(&self) {
        assert_eq!(self.findings(true), [], "version {}", self.version);
    }

    #[track_caller]
    pub fn assert_only(&self, name: &str, text: &str) -> Finding {
        let findings = self.findings(true);
        let is_expected = matches!(&findings[..], [only] if only.name == name && only.what.contains(text));
        assert!(is_expected, "version {}: {findings:#?}", self.version);
        findings[0].clone()
    }
}
