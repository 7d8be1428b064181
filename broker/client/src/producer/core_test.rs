//! Tests the batches, sequence numbers and outcomes that the producer core generates for each kind of
//! response.

use super::*;
use crate::backoff::Backoff;
use crate::metadata::Freshness;
use crate::producer::config::Acks;
use crate::producer::record::Delivered;
use model::ProducerId;
use model::time::Duration;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use records::batch::BatchHeader;

const BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), most: Duration::from_millis(100) };

/// A producer core with its metadata and clock.
struct Fixture {
    core: Core,
    metadata: Metadata,
    now_ms: u64,
    outcomes: BTreeMap<u64, Result<Delivered, Undelivered>>,
    producer_ids: i64,
}

/// A sent batch: its request, partition, producer and base sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Sent {
    request: u64,
    partition: i32,
    producer: (i64, i16),
    sequence: i32,
}

impl Fixture {
    /// Uses a topic with two partitions, both led by broker 1, and one record per batch.
    fn new() -> Fixture {
        Fixture::with(ProducerConfig::default())
    }

    fn with(config: ProducerConfig) -> Fixture {
        let checked_config =
            ProducerConfig { batch_bytes: 1, linger: Duration::ZERO, backoff: BACKOFF, ..config };
        checked_config.check().unwrap();
        let freshness = Freshness {
            age_max: Duration::from_secs(300),
            patience: Duration::from_millis(500),
            backoff: BACKOFF,
        };
        let metadata = Metadata::new(freshness);
        let mut fixture = Fixture {
            core: Core::new(checked_config),
            metadata,
            now_ms: 1,
            outcomes: BTreeMap::new(),
            producer_ids: 0,
        };
        fixture.metadata.want("t");
        fixture.set_leader(1, 0);
        fixture
    }

    fn set_leader(&mut self, leader: i32, epoch: i32) {
        let broker =
            |node_id| MetadataResponseBroker { node_id, host: "b".into(), port: 1, ..Default::default() };
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: leader,
            leader_epoch: epoch,
            ..Default::default()
        };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            partitions: (0..2).map(partition).collect(),
            ..Default::default()
        };
        let response = MetadataResponse {
            brokers: vec![broker(1), broker(2)],
            topics: vec![topic],
            ..Default::default()
        };
        let moment = self.moment();
        self.metadata.update(&response, moment.now, 0);
    }

    fn moment(&self) -> Moment {
        Moment { now: Instant(self.now_ms * 1_000_000), random: 200 }
    }

    fn push(&mut self, partition: i32) -> u64 {
        self.submit(Record { topic: "t".into(), partition: Some(partition), ..Record::default() })
    }

    fn submit(&mut self, record: Record) -> u64 {
        let moment = self.moment();
        self.core.push(record, 0, &mut self.metadata, moment)
    }

    /// Returns all batches that the core sends to `node` now.
    fn send_to(&mut self, node: i32) -> Vec<Sent> {
        let moment = self.moment();
        self.core.tick(&self.metadata, moment);
        if self.core.needs_producer_id(moment.now) {
            self.core.producer_id_requested(moment.now);
            self.producer_ids += 1;
            self.core.on_producer_id(
                Ok(ProducerIdAndEpoch { id: ProducerId(self.producer_ids), epoch: 0 }),
                moment,
            );
        }
        let mut sent = Vec::new();
        while let Some(outgoing) = self.core.request(node, &self.metadata, moment) {
            for ((_, partition), batch) in outgoing.batches {
                records::batch::check_crc(&batch).unwrap();
                let header = BatchHeader::parse(&batch).unwrap();
                let producer = (header.producer_id.0, header.producer_epoch);
                sent.push(Sent {
                    request: outgoing.request,
                    partition,
                    producer,
                    sequence: header.base_sequence,
                });
            }
        }
        self.collect_outcomes();
        sent
    }

    fn respond(&mut self, request: u64, partition: i32, attempt: Attempt) {
        let moment = self.moment();
        let attempts = BTreeMap::from([(("t".to_string(), partition), attempt)]);
        self.core.handle_response(request, attempts, &Attempt::Lost, moment);
        self.core.tick(&self.metadata, moment);
        self.collect_outcomes();
    }

    fn reject(&mut self, request: u64, partition: i32, code: ErrorCode) {
        self.respond(request, partition, Attempt::Rejected { code, message: None });
    }

    fn collect_outcomes(&mut self) {
        self.outcomes.extend(self.core.take_outcomes());
    }

    /// A producer whose first record for partition 0 has been acknowledged.
    fn established() -> Fixture {
        let mut fixture = Fixture::new();
        fixture.push(0);
        assert_eq!(fixture.send_to(1), [Sent { request: 0, partition: 0, producer: (1, 0), sequence: 0 }]);
        fixture.respond(0, 0, Attempt::Acknowledged { base: Some(0) });
        fixture
    }
}

fn sequences(sent: &[Sent]) -> Vec<(i16, i32)> {
    sent.iter().map(|sent| (sent.producer.1, sent.sequence)).collect()
}

#[test]
fn first_batch_is_sent_alone_then_five_are_in_flight() {
    let mut fixture = Fixture::new();
    (0..8).for_each(|_| _ = fixture.push(0));
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 0)]);
    fixture.respond(0, 0, Attempt::Acknowledged { base: Some(40) });
    assert_eq!(fixture.outcomes[&0], Ok(Delivered { partition: 0, offset: Some(40) }));
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 1), (0, 2), (0, 3), (0, 4), (0, 5)]);
    assert_eq!(fixture.core.nodes(&fixture.metadata, fixture.moment()), BTreeSet::new());
    fixture.respond(1, 0, Attempt::Acknowledged { base: Some(41) });
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 6)]);
}

#[test]
fn fatal_error_resends_later_batches_in_new_epoch() {
    let mut fixture = Fixture::established();
    let tickets: Vec<u64> = (0..3).map(|_| fixture.push(0)).collect();
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 1), (0, 2), (0, 3)]);
    fixture.reject(1, 0, ErrorCode::MessageTooLarge);
    assert!(fixture.outcomes[&tickets[0]].as_ref().is_err_and(|error| error.definite));
    fixture.push(0);
    assert_eq!(fixture.send_to(1), [], "the broker would reject the next sequence");
    fixture.reject(2, 0, ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(fixture.send_to(1), [], "another attempt is still in flight");
    fixture.reject(3, 0, ErrorCode::OutOfOrderSequenceNumber);
    let again = fixture.send_to(1);
    assert_eq!(again, [Sent { request: 4, partition: 0, producer: (1, 1), sequence: 0 }]);
    fixture.respond(4, 0, Attempt::Acknowledged { base: Some(1) });
    assert_eq!(sequences(&fixture.send_to(1)), [(1, 1), (1, 2)]);
    fixture.respond(5, 0, Attempt::Acknowledged { base: Some(2) });
    fixture.respond(6, 0, Attempt::Acknowledged { base: Some(3) });
    assert_eq!(fixture.outcomes[&tickets[2]], Ok(Delivered { partition: 0, offset: Some(2) }));
    assert_eq!(fixture.core.charge(), 0);
}

#[test]
fn batch_that_is_too_large_is_split_and_keeps_its_place() {
    let mut fixture = Fixture::established();
    fixture.core.config.batch_bytes = 10_000;
    let mut tickets: Vec<u64> = (0..3).map(|_| fixture.push(0)).collect();
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 1)]);
    tickets.push(fixture.push(0));
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 4)]);
    fixture.reject(1, 0, ErrorCode::MessageTooLarge);
    fixture.reject(2, 0, ErrorCode::OutOfOrderSequenceNumber);
    fixture.now_ms += 1000;
    for (request, sequence) in [(3, 1), (4, 2), (5, 4)] {
        assert_eq!(sequences(&fixture.send_to(1)), [(0, sequence)]);
        fixture.respond(request, 0, Attempt::Acknowledged { base: Some(sequence.into()) });
    }
    let offsets = tickets.iter().map(|ticket| fixture.outcomes[ticket].clone().unwrap().offset);
    assert_eq!(Vec::from_iter(offsets), [1, 2, 3, 4].map(Some));
    assert_eq!(fixture.core.charge(), 0);
}

#[test]
fn possibly_written_batch_is_not_resent_in_new_epoch() {
    let mut fixture = Fixture::established();
    let (lost, behind) = (fixture.push(0), fixture.push(0));
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 1), (0, 2)]);
    fixture.respond(1, 0, Attempt::Lost);
    fixture.reject(2, 0, ErrorCode::OutOfOrderSequenceNumber);
    fixture.now_ms += 100;
    assert_eq!(
        sequences(&fixture.send_to(1)),
        [(0, 1)],
        "the batch is retried alone, with its original sequence"
    );
    // The broker has lost the producer's state.
    fixture.reject(3, 0, ErrorCode::OutOfOrderSequenceNumber);
    let error = fixture.outcomes[&lost].clone().unwrap_err();
    assert_eq!((error.cause, error.definite), (Cause::Forgotten, false));
    assert_eq!(sequences(&fixture.send_to(1)), [(1, 0)]);
    fixture.respond(4, 0, Attempt::Acknowledged { base: Some(2) });
    assert!(fixture.outcomes[&behind].is_ok());
}

#[test]
fn duplicate_sequence_counts_as_delivered_without_offset() {
    let mut fixture = Fixture::established();
    let ticket = fixture.push(0);
    fixture.send_to(1);
    fixture.reject(1, 0, ErrorCode::DuplicateSequenceNumber);
    assert_eq!(fixture.outcomes[&ticket], Ok(Delivered { partition: 0, offset: None }));
}

#[test]
fn lost_producer_state_bumps_epoch() {
    for code in [ErrorCode::UnknownProducerId, ErrorCode::OutOfOrderSequenceNumber] {
        let mut fixture = Fixture::established();
        fixture.push(0);
        fixture.send_to(1);
        fixture.reject(1, 0, code);
        assert_eq!(fixture.send_to(1)[0], Sent { request: 2, partition: 0, producer: (1, 1), sequence: 0 });
    }
}

#[test]
fn fenced_producer_requests_new_id() {
    let mut fixture = Fixture::established();
    let ticket = fixture.push(0);
    fixture.send_to(1);
    fixture.reject(1, 0, ErrorCode::InvalidProducerEpoch);
    assert_eq!(fixture.send_to(1)[0], Sent { request: 2, partition: 0, producer: (2, 0), sequence: 0 });
    fixture.respond(2, 0, Attempt::Acknowledged { base: Some(9) });
    assert!(fixture.outcomes[&ticket].is_ok());
    // Another partition also starts with the new ID.
    fixture.push(1);
    assert_eq!(fixture.send_to(1)[0].producer, (2, 0));
}

#[test]
fn delivery_timeout_is_definite_only_for_unsent_batches() {
    let mut fixture = Fixture::established();
    let (in_flight, lost) = (fixture.push(0), fixture.push(0));
    fixture.send_to(1);
    fixture.respond(2, 0, Attempt::Lost);
    let waiting = fixture.push(1);
    fixture.now_ms += 120_000;
    fixture.send_to(2);
    let definite = |fixture: &Fixture, ticket| fixture.outcomes[&ticket].clone().unwrap_err().definite;
    assert_eq!((definite(&fixture, in_flight), definite(&fixture, lost)), (false, false));
    assert!(definite(&fixture, waiting));
    // The in-flight batch keeps its slot, because its result determines the next sequence.
    let next = fixture.push(0);
    assert_eq!(fixture.send_to(1), []);
    fixture.respond(1, 0, Attempt::Lost);
    assert_eq!(sequences(&fixture.send_to(1)), [(1, 0)]);
    fixture.respond(3, 0, Attempt::Acknowledged { base: Some(5) });
    assert!(fixture.outcomes[&next].is_ok());
}

#[test]
fn acknowledged_batch_closes_earlier_sequence_gap() {
    let mut fixture = Fixture::established();
    (0..2).for_each(|_| _ = fixture.push(0));
    fixture.send_to(1);
    fixture.respond(1, 0, Attempt::Lost);
    fixture.now_ms += 120_000;
    // The first batch expires, but the second is acknowledged, so the sequence continues.
    fixture.send_to(2);
    fixture.respond(2, 0, Attempt::Acknowledged { base: Some(2) });
    fixture.push(0);
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 3)]);
}

#[test]
fn leader_change_resends_without_waiting_for_old_leader() {
    let mut fixture = Fixture::established();
    let ticket = fixture.push(0);
    fixture.send_to(1);
    assert!(fixture.core.unresponsive_brokers(fixture.moment().now).is_empty());
    fixture.now_ms += 500;
    assert_eq!(fixture.core.unresponsive_brokers(fixture.moment().now), BTreeSet::from([1]));
    fixture.set_leader(2, 1);
    assert_eq!(sequences(&fixture.send_to(2)), [(0, 1)], "the same sequence is sent to the new leader");
    fixture.respond(2, 0, Attempt::Acknowledged { base: Some(1) });
    // A late response from the old leader is ignored.
    fixture.reject(1, 0, ErrorCode::NotLeaderOrFollower);
    assert_eq!(fixture.outcomes[&ticket], Ok(Delivered { partition: 0, offset: Some(1) }));
    assert_eq!(fixture.core.charge(), 0);
}

#[test]
fn retriable_error_backs_off_and_keeps_order() {
    let mut fixture = Fixture::established();
    let ticket = fixture.push(0);
    fixture.send_to(1);
    fixture.reject(1, 0, ErrorCode::NotEnoughReplicas);
    fixture.push(0);
    assert_eq!(fixture.send_to(1), [], "no later batch overtakes the retry");
    assert_eq!(fixture.core.wake(fixture.moment().now), Some(Instant((fixture.now_ms + 100) * 1_000_000)));
    fixture.now_ms += 100;
    assert_eq!(sequences(&fixture.send_to(1)), [(0, 1), (0, 2)]);
    fixture.now_ms += 120_000;
    fixture.reject(2, 0, ErrorCode::NotEnoughReplicas);
    let error = fixture.outcomes[&ticket].clone().unwrap_err();
    assert_eq!(error.cause, Cause::Overdue { last: Some(ErrorCode::NotEnoughReplicas) });
    assert!(error.definite, "every attempt was rejected before the append");
}

#[test]
fn non_idempotent_producer_uses_no_producer_id() {
    let config = ProducerConfig { idempotent: false, acks: Acks::Leader, ..ProducerConfig::default() };
    let mut fixture = Fixture::with(config);
    (0..3).for_each(|_| _ = fixture.push(0));
    assert_eq!(sequences(&fixture.send_to(1)), [(-1, -1), (-1, -1), (-1, -1)]);
    assert_eq!(fixture.producer_ids, 0);
    fixture.reject(0, 0, ErrorCode::MessageTooLarge);
    fixture.respond(1, 0, Attempt::Acknowledged { base: Some(0) });
    fixture.respond(2, 0, Attempt::Acknowledged { base: Some(1) });
    assert_eq!(fixture.outcomes.values().filter(|error| error.is_ok()).count(), 2);
}

#[test]
fn records_wait_for_metadata_and_fail_on_invalid_topic() {
    let mut fixture = Fixture::new();
    let record = |topic: &str| Record { topic: topic.into(), ..Record::default() };
    let (waiting, invalid) = (fixture.submit(record("later")), fixture.submit(record("in valid")));
    let topic = |topic_name: &str, code: ErrorCode| MetadataResponseTopic {
        name: Some(topic_name.into()),
        error_code: code as i16,
        ..Default::default()
    };
    let topics = vec![
        topic("later", ErrorCode::UnknownTopicOrPartition),
        topic("in valid", ErrorCode::InvalidTopicException),
    ];
    let brokers = vec![MetadataResponseBroker { host: "b".into(), port: 1, ..Default::default() }];
    let moment = fixture.moment();
    fixture.metadata.update(&MetadataResponse { brokers, topics, ..Default::default() }, moment.now, 0);
    fixture.send_to(1);
    assert_eq!(
        fixture.outcomes[&invalid].clone().unwrap_err().cause,
        Cause::Refused { code: ErrorCode::InvalidTopicException, words: None }
    );
    assert!(!fixture.outcomes.contains_key(&waiting));
    fixture.now_ms += 120_000;
    fixture.send_to(1);
    let cause = Cause::Overdue { last: Some(ErrorCode::UnknownTopicOrPartition) };
    assert_eq!(fixture.outcomes[&waiting], Err(Undelivered { cause, definite: true }));
    assert_eq!(fixture.core.charge(), 0);
}

#[test]
fn invalid_partition_or_oversized_record_fails_immediately() {
    let mut fixture = Fixture::new();
    let ticket = fixture.push(7);
    let record = Record { topic: "t".into(), value: Some(vec![0; 2 << 20].into()), ..Record::default() };
    let large = fixture.submit(record);
    fixture.collect_outcomes();
    assert_eq!(fixture.outcomes[&ticket].clone().unwrap_err().cause, Cause::NoPartition);
    assert!(matches!(fixture.outcomes[&large].clone().unwrap_err().cause, Cause::TooLarge { .. }));
}

#[test]
fn fatal_init_producer_id_error_fails_records() {
    let mut fixture = Fixture::new();
    let ticket = fixture.push(0);
    let moment = fixture.moment();
    fixture.core.tick(&fixture.metadata, moment);
    assert!(fixture.core.needs_producer_id(moment.now));
    fixture.core.producer_id_requested(moment.now);
    fixture.core.on_producer_id(Err(Some(ErrorCode::CoordinatorLoadInProgress)), moment);
    assert!(!fixture.core.needs_producer_id(moment.now));
    fixture.now_ms += 100;
    let moment = fixture.moment();
    assert!(fixture.core.needs_producer_id(moment.now));
    fixture.core.producer_id_requested(moment.now);
    fixture.core.on_producer_id(Err(Some(ErrorCode::UnsupportedVersion)), moment);
    fixture.send_to(1);
    let cause = Cause::NoProducerId(ErrorCode::UnsupportedVersion);
    assert_eq!(fixture.outcomes[&ticket], Err(Undelivered { cause, definite: true }));
}

/// Any broker can serve InitProducerId. If one hangs, the producer tries another and uses the first response.
#[test]
fn slow_init_producer_id_is_repeated_and_first_response_wins() {
    let mut fixture = Fixture::new();
    fixture.push(0);
    let moment = fixture.moment();
    fixture.core.tick(&fixture.metadata, moment);
    fixture.core.producer_id_requested(moment.now);
    assert!(!fixture.core.needs_producer_id(moment.now));
    fixture.now_ms += 250;
    assert_eq!(fixture.core.wake(moment.now), Some(fixture.moment().now));
    let moment = fixture.moment();
    assert!(fixture.core.needs_producer_id(moment.now));
    fixture.core.producer_id_requested(moment.now);
    let assigned = |id| Ok(ProducerIdAndEpoch { id: ProducerId(id), epoch: 0 });
    fixture.core.on_producer_id(assigned(7), moment);
    for late in [assigned(8), Err(None), Err(Some(ErrorCode::UnsupportedVersion))] {
        fixture.core.on_producer_id(late, moment);
        assert!(!fixture.core.needs_producer_id(moment.now));
    }
    assert_eq!(fixture.send_to(1), [Sent { request: 0, partition: 0, producer: (7, 0), sequence: 0 }]);
}

#[test]
fn invalid_config_is_rejected() {
    let check = |config: ProducerConfig| config.check().is_ok();
    let base = ProducerConfig::default;
    assert!(check(base()));
    assert!(!check(ProducerConfig { acks: Acks::Leader, ..base() }));
    assert!(!check(ProducerConfig { in_flight_max: 6, ..base() }));
    assert!(!check(ProducerConfig { in_flight_max: 0, ..base() }));
    assert!(!check(ProducerConfig { batch_bytes: 2 << 20, ..base() }));
}
