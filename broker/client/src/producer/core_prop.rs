//! Property test of the producer against model brokers, with delayed requests, lost responses and leader
//! changes.
//!
//! The model follows Kafka's partition leader. A new leader may lack uncommitted batches, and each producer's
//! epoch, last sequence and last five batches are derived from the log. Requests on a broken connection may
//! still arrive. At the end:
//!
//! * Every record has exactly one outcome.
//! * A delivered record is in the log once, at the reported offset.
//! * A definitely undelivered record is not in the log.
//! * No other record is duplicated, and all records are in submission order.

use super::*;
use crate::backoff::Backoff;
use crate::metadata::Freshness;
use model::ProducerId;
use model::time::Duration;
use proptest::prelude::*;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use records::batch::{self, BatchHeader};

const PARTITIONS: usize = 2;
const NODES: usize = 3;
const MS: u64 = 1_000_000;

/// One step of a test case. The numbers select among the available options.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// A record is submitted to the producer.
    Push {
        partition: usize,
    },
    /// The producer sends its ready batches.
    SendRequests,
    /// A broker processes the oldest request on one of its connections.
    Process {
        connection: usize,
        fault: Fault,
    },
    /// A partition's whole log is committed.
    Commit {
        partition: usize,
    },
    /// A response reaches the producer.
    Respond {
        node: usize,
    },
    /// The producer's connection to a broker breaks.
    Break {
        node: usize,
    },
    /// A partition gets a new leader that lacks up to `lost` uncommitted batches.
    Elect {
        partition: usize,
        node: usize,
        lost: usize,
    },
    /// The producer refreshes its metadata.
    RefreshMetadata,
    Wait {
        ms: u64,
    },
}

/// A fault that a broker injects while it handles a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    None,
    TooLarge,
    NotEnoughReplicas,
    /// Appends, then returns a storage error.
    StorageAfterAppend,
    /// Appends, then returns NOT_ENOUGH_REPLICAS_AFTER_APPEND.
    ReplicasAfterAppend,
    /// Returns UNKNOWN_SERVER_ERROR without appending.
    Unknown,
    /// Appends, then returns UNKNOWN_SERVER_ERROR.
    UnknownAfterAppend,
}

#[derive(Clone, Copy, Debug)]
struct Written {
    ticket: u64,
    producer: (i64, i16),
    /// The base sequence of the record's batch.
    base_sequence: i32,
    last_sequence: i32,
}

/// A model partition.
#[derive(Debug, Default)]
struct ModelPartition {
    log: Vec<Written>,
    committed: usize,
    leader: usize,
    epoch: i32,
}

/// The response for one partition, which may still be pending.
#[derive(Clone, Debug)]
enum PendingResponse {
    Now(Attempt),
    /// Ready once the log is committed up to `end` in this epoch.
    Committed {
        epoch: i32,
        base: usize,
        end: usize,
    },
}

#[derive(Debug)]
struct Request {
    request: u64,
    batches: Vec<(usize, Bytes)>,
    /// The responses by partition. The list is empty until the request is processed.
    due: Vec<(usize, PendingResponse)>,
}

#[derive(Debug)]
struct Connection {
    node: usize,
    /// Whether the producer still reads responses from this connection.
    open: bool,
    requests: VecDeque<Request>,
    processed: VecDeque<Request>,
}

struct World {
    core: Core,
    metadata: Metadata,
    parts: Vec<ModelPartition>,
    connections: Vec<Connection>,
    now: u64,
    rng_state: u64,
    pushed: Vec<(u64, usize)>,
    outcomes: BTreeMap<u64, Result<super::super::record::Delivered, Undelivered>>,
}

impl World {
    fn new(in_flight_max: usize, seed: u64) -> World {
        let backoff = Backoff { first: Duration::from_millis(20), most: Duration::from_millis(200) };
        let freshness =
            Freshness { age_max: Duration::from_secs(300), patience: Duration::from_millis(500), backoff };
        let config = ProducerConfig {
            in_flight_max,
            linger: Duration::from_millis(2),
            batch_bytes: 250,
            delivery_timeout: Duration::from_millis(2_000),
            backoff,
            ..ProducerConfig::default()
        };
        let mut world = World {
            core: Core::new(config),
            metadata: Metadata::new(freshness),
            parts: (0..PARTITIONS).map(|_| ModelPartition::default()).collect(),
            connections: Vec::new(),
            now: 0,
            rng_state: seed,
            pushed: Vec::new(),
            outcomes: BTreeMap::new(),
        };
        world.metadata.want("t");
        world.refresh_metadata();
        world
    }

    fn moment(&mut self) -> Moment {
        self.rng_state =
            self.rng_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        Moment { now: Instant(self.now * MS), random: self.rng_state >> 33 }
    }

    fn step(&mut self, step: Step) {
        match step {
            Step::Push { partition } => self.push(partition),
            Step::SendRequests => self.send_requests(),
            Step::Process { connection, fault } => self.process(connection, fault),
            Step::Commit { partition } => {
                let part = &mut self.parts[partition];
                part.committed = part.log.len();
            }
            Step::Respond { node } => self.respond(node),
            Step::Break { node } => self.disconnect(node),
            Step::Elect { partition, node, lost } => {
                let part = &mut self.parts[partition];
                part.lose(lost);
                (part.leader, part.epoch) = (node, part.epoch + 1);
            }
            Step::RefreshMetadata => self.refresh_metadata(),
            Step::Wait { ms } => self.now += ms,
        }
        self.tick();
    }

    fn tick(&mut self) {
        let moment = self.moment();
        self.core.tick(&self.metadata, moment);
        for (ticket, outcome) in self.core.take_outcomes() {
            assert!(self.outcomes.insert(ticket, outcome).is_none(), "record {ticket} has two outcomes");
        }
    }

    fn push(&mut self, partition: usize) {
        let moment = self.moment();
        let ticket = self.pushed.len() as u64;
        let value = ticket.to_string().into_bytes();
        let record = Record {
            topic: "t".into(),
            partition: Some(partition as i32),
            value: Some(value.into()),
            ..Record::default()
        };
        assert_eq!(self.core.push(record, 0, &mut self.metadata, moment), ticket);
        self.pushed.push((ticket, partition));
    }

    fn send_requests(&mut self) {
        self.tick();
        let moment = self.moment();
        if self.core.needs_producer_id(moment.now) {
            self.core.producer_id_requested(moment.now);
            let id = ProducerId(self.rng_state as i64 & i64::MAX);
            self.core.on_producer_id(Ok(ProducerIdAndEpoch { id, epoch: 0 }), moment);
        }
        for node in self.core.nodes(&self.metadata, moment) {
            while let Some(outgoing) = self.core.request(node, &self.metadata, moment) {
                let batches =
                    outgoing.batches.into_iter().map(|((_, partition), batch)| (partition as usize, batch));
                let request =
                    Request { request: outgoing.request, batches: batches.collect(), due: Vec::new() };
                self.connection(node as usize).requests.push_back(request);
            }
        }
    }

    /// The producer's open connection to a broker.
    fn connection(&mut self, node: usize) -> &mut Connection {
        let open = |connection: &Connection| connection.open && connection.node == node;
        let at = self.connections.iter().position(open).unwrap_or_else(|| {
            let (requests, processed) = Default::default();
            self.connections.push(Connection { node, open: true, requests, processed });
            self.connections.len() - 1
        });
        &mut self.connections[at]
    }

    fn process(&mut self, connection: usize, fault: Fault) {
        let busy: Vec<usize> =
            (0..self.connections.len()).filter(|at| !self.connections[*at].requests.is_empty()).collect();
        if busy.is_empty() {
            return;
        }
        let at = busy[connection % busy.len()];
        let node = self.connections[at].node;
        let mut request = self.connections[at].requests.pop_front().expect("the connection has a request");
        for (partition, batch) in std::mem::take(&mut request.batches) {
            let due = self.parts[partition].append(node, &batch, fault);
            request.due.push((partition, due));
        }
        if self.connections[at].open {
            self.connections[at].processed.push_back(request);
        }
    }

    fn respond(&mut self, node: usize) {
        let open = |connection: &Connection| connection.open && connection.node == node;
        let Some(at) = self.connections.iter().position(open) else { return };
        let Some(first) = self.connections[at].processed.front() else { return };
        let mut attempts = BTreeMap::new();
        for (partition, due) in &first.due {
            let attempt = match due {
                PendingResponse::Now(attempt) => attempt.clone(),
                PendingResponse::Committed { epoch, base, end } => {
                    let part = &self.parts[*partition];
                    match (part.epoch == *epoch, part.committed >= *end) {
                        (true, true) => Attempt::Acknowledged { base: Some(*base as i64) },
                        (true, false) => return,
                        (false, _) => rejected(ErrorCode::NotLeaderOrFollower),
                    }
                }
            };
            attempts.insert(("t".to_string(), *partition as i32), attempt);
        }
        let request = self.connections[at].processed.pop_front().expect("checked above");
        let moment = self.moment();
        self.core.handle_response(request.request, attempts, &Attempt::Lost, moment);
    }

    /// Breaks a connection. Its queued requests may still be processed, but their responses are lost.
    fn disconnect(&mut self, node: usize) {
        let open = |connection: &&mut Connection| connection.open && connection.node == node;
        let Some(connection) = self.connections.iter_mut().find(open) else { return };
        connection.open = false;
        let lost: Vec<u64> = connection
            .processed
            .drain(..)
            .map(|r| r.request)
            .chain(connection.requests.iter().map(|r| r.request))
            .collect();
        for request in lost {
            let moment = self.moment();
            self.core.handle_response(request, BTreeMap::new(), &Attempt::Lost, moment);
        }
    }

    fn refresh_metadata(&mut self) {
        let moment = self.moment();
        let broker = |node: usize| MetadataResponseBroker {
            node_id: node as i32,
            host: "b".into(),
            port: 9092,
            ..Default::default()
        };
        let partition = |(index, part): (usize, &ModelPartition)| MetadataResponsePartition {
            partition_index: index as i32,
            leader_id: part.leader as i32,
            leader_epoch: part.epoch,
            ..Default::default()
        };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            partitions: self.parts.iter().enumerate().map(partition).collect(),
            ..Default::default()
        };
        let response = MetadataResponse {
            brokers: (0..NODES).map(broker).collect(),
            topics: vec![topic],
            ..Default::default()
        };
        self.metadata.update(&response, moment.now, moment.random);
    }

    /// Runs without faults until every record has an outcome.
    fn settle(&mut self) {
        for _ in 0..1_000 {
            if self.core.charge() == 0 {
                return;
            }
            let requests = self.connections.iter().map(|connection| connection.requests.len()).sum::<usize>();
            let steps = [Step::RefreshMetadata, Step::SendRequests].into_iter();
            let steps =
                steps.chain((0..requests + 1).map(|_| Step::Process { connection: 0, fault: Fault::None }));
            let steps = steps.chain((0..PARTITIONS).map(|partition| Step::Commit { partition }));
            let steps = steps.chain((0..5 * NODES).map(|n| Step::Respond { node: n % NODES }));
            steps.chain([Step::Wait { ms: 50 }]).for_each(|step| self.step(step));
        }
        panic!("the producer does not settle: {:?}", self.core);
    }

    fn check(&self) {
        for (ticket, partition) in &self.pushed {
            let log = &self.parts[*partition].log;
            let offsets: Vec<usize> = (0..log.len()).filter(|at| log[*at].ticket == *ticket).collect();
            let outcome =
                self.outcomes.get(ticket).unwrap_or_else(|| panic!("record {ticket} has no outcome"));
            match outcome {
                Ok(delivered) => {
                    assert_eq!(offsets.len(), 1, "record {ticket} was delivered and is at {offsets:?}");
                    assert!(
                        delivered.offset.is_none_or(|reported| reported == offsets[0] as i64),
                        "record {ticket}"
                    );
                }
                Err(undelivered) if undelivered.definite => {
                    assert!(offsets.is_empty(), "record {ticket} is definitely undelivered: {undelivered:?}");
                }
                Err(_) => assert!(offsets.len() <= 1, "record {ticket} is at {offsets:?}"),
            }
        }
        for part in &self.parts {
            let tickets: Vec<u64> = part.log.iter().map(|written| written.ticket).collect();
            assert!(tickets.is_sorted(), "records are not in submission order: {tickets:?}");
        }
    }
}

impl ModelPartition {
    /// Removes up to `batches` uncommitted batches from the end of the log.
    fn lose(&mut self, batches: usize) {
        for _ in 0..batches {
            let Some(last) = self.log.get(self.committed..).and_then(|open| open.last().copied()) else {
                return;
            };
            let matches = |written: &Written| {
                written.producer == last.producer && written.base_sequence == last.base_sequence
            };
            let end = self.log.iter().rposition(|written| !matches(written)).map_or(0, |at| at + 1);
            self.log.truncate(end);
        }
    }

    /// Models the relevant parts of Kafka's `ProducerAppendInfo` and
    /// `UnifiedLog.analyzeAndValidateProducerState`.
    fn append(&mut self, node: usize, bytes: &Bytes, fault: Fault) -> PendingResponse {
        if node != self.leader {
            return PendingResponse::Now(rejected(ErrorCode::NotLeaderOrFollower));
        }
        match fault {
            Fault::TooLarge => return PendingResponse::Now(rejected(ErrorCode::MessageTooLarge)),
            Fault::NotEnoughReplicas => return PendingResponse::Now(rejected(ErrorCode::NotEnoughReplicas)),
            Fault::Unknown => return PendingResponse::Now(rejected(ErrorCode::UnknownServerError)),
            _ => {}
        }
        batch::check_crc(bytes).expect("the batch has a valid CRC");
        let header = BatchHeader::parse(bytes).unwrap();
        let producer = (header.producer_id.0, header.producer_epoch);
        let (first, last) = (header.base_sequence, header.last_sequence());
        let matches = |written: &&Written| written.producer.0 == producer.0;
        let newest = self.log.iter().rev().find(matches).copied();
        if let Some(newest) = newest {
            if newest.producer.1 > producer.1 {
                return PendingResponse::Now(rejected(ErrorCode::InvalidProducerEpoch));
            }
            let due = if newest.producer.1 == producer.1 {
                newest.last_sequence.wrapping_add(1) & i32::MAX
            } else {
                0
            };
            if let Some(base) = self.find_duplicate(producer, first, last) {
                return self.wait(base, (last - first + 1) as usize, fault);
            }
            if first != due {
                return PendingResponse::Now(rejected(ErrorCode::OutOfOrderSequenceNumber));
            }
        }
        let base = self.log.len();
        for record in batch::records(bytes) {
            let value = record.unwrap().value.unwrap();
            let ticket = std::str::from_utf8(&value).unwrap().parse().unwrap();
            self.log.push(Written { ticket, producer, base_sequence: first, last_sequence: last });
        }
        self.wait(base, self.log.len() - base, fault)
    }

    /// Returns the offset of a duplicate among the producer's last five batches.
    fn find_duplicate(&self, producer: (i64, i16), first: i32, last: i32) -> Option<usize> {
        let mut batches: Vec<(usize, i32, i32)> = Vec::new();
        for (at, written) in self.log.iter().enumerate().filter(|(_, written)| written.producer == producer) {
            if batches.last().is_none_or(|(_, base, _)| *base != written.base_sequence) {
                batches.push((at, written.base_sequence, written.last_sequence));
            }
        }
        let found = batches.iter().rev().take(5).find(|(_, f, l)| (*f, *l) == (first, last));
        found.map(|(at, ..)| *at)
    }

    fn wait(&self, base: usize, count: usize, fault: Fault) -> PendingResponse {
        match fault {
            Fault::StorageAfterAppend => PendingResponse::Now(rejected(ErrorCode::KafkaStorageError)),
            Fault::UnknownAfterAppend => PendingResponse::Now(rejected(ErrorCode::UnknownServerError)),
            Fault::ReplicasAfterAppend => {
                PendingResponse::Now(rejected(ErrorCode::NotEnoughReplicasAfterAppend))
            }
            _ => PendingResponse::Committed { epoch: self.epoch, base, end: base + count },
        }
    }
}

fn rejected(code: ErrorCode) -> Attempt {
    Attempt::Rejected { code, message: None }
}

fn faults() -> impl Strategy<Value = Fault> {
    prop_oneof![
        12 => Just(Fault::None),
        1 => Just(Fault::TooLarge),
        1 => Just(Fault::NotEnoughReplicas),
        1 => Just(Fault::StorageAfterAppend),
        1 => Just(Fault::ReplicasAfterAppend),
        1 => Just(Fault::Unknown),
        1 => Just(Fault::UnknownAfterAppend),
    ]
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        8 => (0..PARTITIONS).prop_map(|partition| Step::Push { partition }),
        8 => Just(Step::SendRequests),
        8 => (0..10usize, faults()).prop_map(|(connection, fault)| Step::Process { connection, fault }),
        4 => (0..PARTITIONS).prop_map(|partition| Step::Commit { partition }),
        6 => (0..NODES).prop_map(|node| Step::Respond { node }),
        2 => (0..NODES).prop_map(|node| Step::Break { node }),
        2 => (0..PARTITIONS, 0..NODES, 0..4usize)
            .prop_map(|(partition, node, lost)| Step::Elect { partition, node, lost }),
        3 => Just(Step::RefreshMetadata),
        5 => (0..60u64).prop_map(|ms| Step::Wait { ms }),
        1 => (0..1_500u64).prop_map(|ms| Step::Wait { ms }),
    ];
    prop::collection::vec(step, 1..150)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    #[test]
    fn delivered_records_are_in_log_once_and_in_order(
        steps in steps(),
        in_flight_max in 1..=5usize,
        seed in any::<u64>(),
    ) {
        let mut world = World::new(in_flight_max, seed);
        for step in steps {
            world.step(step);
        }
        world.settle();
        // The producer recovers: new records are delivered.
        let before = world.pushed.len() as u64;
        (0..6).for_each(|n| world.step(Step::Push { partition: n % PARTITIONS }));
        world.settle();
        world.check();
        assert!(world.outcomes.range(before..).all(|(_, outcome)| outcome.is_ok()), "{:?}", world.outcomes);
    }
}

#[test]
fn all_records_are_delivered_without_faults() {
    let mut world = World::new(5, 1);
    for n in 0..40 {
        world.step(Step::Push { partition: n % PARTITIONS });
        world.step(Step::SendRequests);
    }
    world.settle();
    world.check();
    assert!(world.outcomes.values().all(Result::is_ok), "{:?}", world.outcomes);
}
