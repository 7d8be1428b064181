//! Property test of the consumer against a model log with leader changes, including unclean elections that
//! lose records it has read.
//!
//! At the end, the last value read at each offset must match the log. The consumer never skips records and
//! rewinds only after a truncation. Responses may be delayed or lost, and brokers that are not the leader
//! return errors.

use super::*;
use crate::backoff::Backoff;
use crate::consumer::config::Reset;
use crate::metadata::Freshness;
use model::time::Duration;
use model::{Offset, Timestamp};
use proptest::prelude::*;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use records::batch::BatchBuilder;

const NODES: i32 = 3;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Appends one batch of records.
    Append {
        records: usize,
    },
    /// Appends a control batch.
    AppendControl,
    /// Elects a leader whose log lacks the last `lost` batches.
    Elect {
        node: i32,
        lost: usize,
    },
    RefreshMetadata,
    SendRequests,
    /// Serves the oldest request and queues its response.
    Serve,
    /// Delivers or drops the oldest response.
    Deliver {
        lost: bool,
    },
    Poll,
    Wait {
        ms: u64,
    },
}

/// A batch in the model log.
#[derive(Clone, Debug)]
struct Entry {
    base: i64,
    epoch: i32,
    values: Vec<u64>,
    control: bool,
}

struct World {
    core: Core,
    metadata: Metadata,
    log: Vec<Entry>,
    leader: i32,
    epoch: i32,
    requests: VecDeque<(i32, BrokerRequest)>,
    responses: VecDeque<(u64, BTreeMap<TopicPartition, PartitionResult>)>,
    now: u64,
    random: u64,
    values: u64,
    /// The value most recently read at each offset.
    seen: BTreeMap<i64, u64>,
    next: i64,
    /// The number of truncations for which the consumer has not rewound yet. A response may reflect the log
    /// between two truncations.
    truncated: usize,
}

impl World {
    fn new() -> World {
        let backoff = Backoff { first: Duration::from_millis(10), most: Duration::from_millis(10) };
        let config = ConsumerConfig {
            reset: Reset::Earliest,
            poll_records_max: 3,
            backoff,
            ..ConsumerConfig::default()
        };
        let freshness = Freshness { age_max: Duration::from_secs(300), patience: Duration::ZERO, backoff };
        let mut world = World {
            core: Core::new(config),
            metadata: Metadata::new(freshness),
            log: Vec::new(),
            leader: 0,
            epoch: 0,
            requests: VecDeque::new(),
            responses: VecDeque::new(),
            now: 0,
            random: 0,
            values: 0,
            seen: BTreeMap::new(),
            next: 0,
            truncated: 0,
        };
        world.metadata.want("t");
        world.core.assign(("t".into(), 0), Start::Earliest);
        world.step(Step::RefreshMetadata);
        world
    }

    fn end(&self) -> i64 {
        self.log.last().map_or(0, |last| last.base + last.values.len() as i64)
    }

    fn now(&self) -> Instant {
        Instant(self.now * 1_000_000)
    }

    fn step(&mut self, step: Step) {
        self.random += 7;
        match step {
            Step::Append { records } => self.append(records, false),
            Step::AppendControl => self.append(1, true),
            Step::Elect { node, lost } => {
                self.log.truncate(self.log.len().saturating_sub(lost));
                self.truncated += usize::from(lost > 0);
                (self.leader, self.epoch) = (node, self.epoch + 1);
            }
            Step::RefreshMetadata => self.refresh_metadata(),
            Step::SendRequests => {
                let ready = self.core.nodes(&self.metadata, self.now()).into_iter().collect();
                self.requests.extend(self.core.next_requests(&self.metadata, self.now(), &ready));
            }
            Step::Serve => {
                if let Some((node, sent)) = self.requests.pop_front() {
                    let results = self.serve(node, sent.query);
                    self.responses.push_back((sent.id, results));
                }
            }
            Step::Deliver { lost } => {
                if let Some((request, results)) = self.responses.pop_front() {
                    let results = if lost { BTreeMap::new() } else { results };
                    self.core.handle_response(request, results, self.now(), self.random);
                }
            }
            Step::Poll => self.poll(),
            Step::Wait { ms } => self.now += ms,
        }
        assert_eq!(self.core.next_error(), None);
        let at = self.core.position(&("t".to_string(), 0)).and_then(Position::offset);
        if let Some(at) = at.filter(|at| *at < self.next) {
            assert!(self.truncated > 0, "the consumer rewound to {at} without a truncation");
            self.truncated -= 1;
            // Discard the values read from the truncated part of the log.
            self.seen.split_off(&at);
            self.next = at;
        }
    }

    fn append(&mut self, records: usize, control: bool) {
        let values = (0..records as u64).map(|n| self.values + n).collect();
        self.values += records as u64;
        self.log.push(Entry { base: self.end(), epoch: self.epoch, values, control });
    }

    fn refresh_metadata(&mut self) {
        let broker =
            |node_id| MetadataResponseBroker { node_id, host: "b".into(), port: 1, ..Default::default() };
        let partition = MetadataResponsePartition {
            leader_id: self.leader,
            leader_epoch: self.epoch,
            ..Default::default()
        };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            partitions: vec![partition],
            ..Default::default()
        };
        let response = MetadataResponse {
            brokers: (0..NODES).map(broker).collect(),
            topics: vec![topic],
            ..Default::default()
        };
        self.metadata.update(&response, self.now(), 0);
    }

    fn serve(&self, node: i32, query: Query) -> BTreeMap<TopicPartition, PartitionResult> {
        let (key, epoch) = match &query {
            Query::Offsets(entries) | Query::Records(entries) => (entries[0].0.clone(), entries[0].1),
            Query::EpochEnds(entries) => (entries[0].0.clone(), entries[0].1),
        };
        let result = if node != self.leader {
            PartitionResult::Error(ErrorCode::NotLeaderOrFollower)
        } else if epoch.0 < self.epoch {
            PartitionResult::Error(ErrorCode::FencedLeaderEpoch)
        } else {
            match query {
                Query::Offsets(_) => PartitionResult::Offset { offset: Some(0), epoch: LeaderEpoch::UNKNOWN },
                Query::EpochEnds(entries) => PartitionResult::EpochEnd(self.end_of(entries[0].2)),
                Query::Records(entries) => self.records(entries[0].2),
            }
        };
        BTreeMap::from([(key, result)])
    }

    fn end_of(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, i64)> {
        let last = self.log.iter().rposition(|entry| entry.epoch <= epoch.0)?;
        let end = self.log.get(last + 1).map_or(self.end(), |next| next.base);
        Some((LeaderEpoch(self.log[last].epoch), end))
    }

    fn records(&self, from: i64) -> PartitionResult {
        if from > self.end() {
            return PartitionResult::Error(ErrorCode::OffsetOutOfRange);
        }
        let entries = self.log.iter().filter(|entry| entry.base + entry.values.len() as i64 > from).take(2);
        let mut bytes = Vec::new();
        for entry in entries {
            let mut builder = BatchBuilder::new(Offset(entry.base), LeaderEpoch(entry.epoch));
            if entry.control {
                builder = builder.control();
            }
            for value in &entry.values {
                builder.push(Timestamp(0), None, Some(value.to_string().as_bytes()));
            }
            bytes.extend_from_slice(&builder.build());
        }
        PartitionResult::Records { records: bytes.into(), high_watermark: self.end(), stable: None }
    }

    fn poll(&mut self) {
        for record in self.core.poll() {
            let value = std::str::from_utf8(&record.value.unwrap()).unwrap().parse().unwrap();
            assert!(record.offset >= self.next, "the consumer went backwards within a poll");
            self.seen.insert(record.offset, value);
            self.next = record.offset + 1;
        }
    }

    fn settle(&mut self) {
        for _ in 0..80 {
            [
                Step::RefreshMetadata,
                Step::SendRequests,
                Step::Serve,
                Step::Deliver { lost: false },
                Step::Poll,
                Step::Wait { ms: 20 },
            ]
            .into_iter()
            .for_each(|step| self.step(step));
        }
    }

    fn check(&self) {
        let key = ("t".to_string(), 0);
        assert_eq!(self.core.position(&key).and_then(Position::offset), Some(self.end()));
        let mut expected = BTreeMap::new();
        for entry in self.log.iter().filter(|entry| !entry.control) {
            expected
                .extend(entry.values.iter().enumerate().map(|(at, value)| (entry.base + at as i64, *value)));
        }
        let seen: BTreeMap<i64, u64> =
            self.seen.range(..self.end()).map(|(at, value)| (*at, *value)).collect();
        assert_eq!(seen, expected);
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        5 => (1..4usize).prop_map(|records| Step::Append { records }),
        1 => Just(Step::AppendControl),
        2 => (0..NODES, prop_oneof![2 => Just(0), 1 => 1..4usize]).prop_map(|(node, lost)| Step::Elect { node, lost }),
        3 => Just(Step::RefreshMetadata),
        6 => Just(Step::SendRequests),
        6 => Just(Step::Serve),
        6 => prop::bool::weighted(0.15).prop_map(|lost| Step::Deliver { lost }),
        5 => Just(Step::Poll),
        4 => (0..25u64).prop_map(|ms| Step::Wait { ms }),
    ];
    prop::collection::vec(step, 1..120)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]

    #[test]
    fn last_value_read_at_each_offset_matches_log(steps in steps()) {
        let mut world = World::new();
        for step in steps {
            world.step(step);
        }
        world.settle();
        world.check();
    }
}
