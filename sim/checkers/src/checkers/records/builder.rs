//! Describes the life of one partition, for the unit tests of the model.
//!
//! The record at offset `o` of producer `n` has the value `n/o`, the timestamp `10 * o`, and the sequence
//! `o`.

use super::catalog::Policy;
use super::partition::Partition;
use super::{Check, Harm, Records, Verdicts};
use crate::checkers::support::history_builder::{T0, high_watermark, recovered, synced};
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, LeaderEpoch, LogEnd, Offset, PartitionKey, ProducerId, Timestamp};
use protocol::messages::fetch::{FetchPartition, PartitionData};
use records::batch::{BatchBuilder, BatchHeader};
use runtime::Event;

/// One batch. All but a pair have one record.
#[derive(Clone, Copy)]
pub(crate) enum Write {
    Plain,
    Pair,
    Value(&'static str),
    Tombstone(&'static str),
    /// With its producer and its sequence.
    Idempotent(i64, i32),
    Transactional(i64),
    /// With its producer, and whether it commits.
    Marker(i64, bool),
}

/// A partition with the brokers 1 to 3 and `min.insync.replicas=2`, which broker 1 leads in epoch 0.
pub(crate) struct Fixture {
    pub(super) partition: Partition,
    pub(super) verdicts: Verdicts,
    /// The bytes of every write, in order.
    pub(super) batches: Vec<Bytes>,
    leader: (i32, i32),
}

pub(crate) fn batch(write: Write, offset: i64, epoch: i32) -> Bytes {
    let builder = BatchBuilder::new(Offset(offset), LeaderEpoch(epoch));
    let of = |builder: BatchBuilder, id, sequence| builder.producer(ProducerId(id), 0, sequence);
    let (mut builder, producer, key) = match write {
        Write::Plain | Write::Pair => (builder, 0, None),
        Write::Value(key) | Write::Tombstone(key) => (builder, 0, Some(key.as_bytes().to_vec())),
        Write::Idempotent(id, sequence) => (of(builder, id, sequence), id, None),
        Write::Transactional(id) => {
            (of(builder, id, offset as i32).transactional(), id, Some(vec![offset as u8]))
        }
        Write::Marker(id, commits) => {
            (of(builder, id, -1).transactional().control(), -1, Some(vec![0, 0, 0, commits.into()]))
        }
    };
    let value = Some(format!("{producer}/{offset}")).filter(|_| !matches!(write, Write::Tombstone(_)));
    builder.push(Timestamp(10 * offset), key.as_deref(), value.as_ref().map(String::as_bytes));
    if matches!(write, Write::Pair) {
        builder.push(Timestamp(10 * offset + 10), None, Some(format!("0/{}", offset + 1).as_bytes()));
    }
    builder.build()
}

impl Fixture {
    pub(crate) fn new() -> Fixture {
        let (assigned, policy) = ([1, 2, 3].map(BrokerId).into(), Policy { min_isr: 2, ..Policy::default() });
        let partition =
            Partition { name: "t-0".into(), assigned, policy, is_replicated: true, ..Partition::default() };
        let fixture =
            Fixture { partition, verdicts: Verdicts::default(), batches: Vec::new(), leader: (1, 0) };
        [1, 2, 3].into_iter().fold(fixture, |it, broker| it.event(broker, recovered(0, 0))).elect(1, 0)
    }

    pub(super) fn with(mut self, change: impl FnOnce(&mut Policy)) -> Fixture {
        change(&mut self.partition.policy);
        self
    }

    pub(super) fn event(mut self, broker: i32, event: Event) -> Fixture {
        self.verdicts.now = self.verdicts.now + Duration::from_millis(1);
        self.partition.on_event(BrokerId(broker), &event, &mut self.verdicts);
        self
    }

    pub(super) fn elect(self, broker: i32, epoch: i32) -> Fixture {
        let event = Event::BecameLeader { partition: T0, epoch: LeaderEpoch(epoch) };
        Fixture { leader: (broker, epoch), ..self }.event(broker, event)
    }

    pub(super) fn end(&self, broker: i32) -> i64 {
        self.partition.written.end(self.partition.replicas[&BrokerId(broker)].log).0
    }

    /// The leader writes batches, and these brokers append them.
    pub(super) fn write(mut self, writes: &[Write], brokers: &[i32]) -> Fixture {
        let (leader, epoch) = self.leader;
        for write in writes {
            let batches = batch(*write, self.end(leader), epoch);
            self.batches.push(batches.clone());
            self = self.event(leader, Event::Appending { partition: T0, batches });
            self = brokers.iter().fold(self, |it, broker| it.append_last(*broker));
        }
        self
    }

    pub(super) fn append_last(self, broker: i32) -> Fixture {
        let header =
            BatchHeader::parse(self.batches.last().expect("a batch was written")).expect("it is valid");
        let (epoch, base, end) = (header.leader_epoch, header.base_offset, LogEnd(header.next_offset()));
        self.event(broker, Event::Appended { partition: T0, epoch, base, end, crc: header.crc })
    }

    /// These brokers append and fsync batches, and the leader commits them.
    pub(crate) fn commit(self, writes: &[Write], brokers: &[i32]) -> Fixture {
        let written = self.write(writes, brokers);
        let (leader, end) = (written.leader.0, written.end(written.leader.0));
        brokers
            .iter()
            .fold(written, |it, broker| it.event(*broker, synced(end)))
            .event(leader, high_watermark(end))
    }

    pub(super) fn harm(mut self, broker: i32, harm: Harm) -> Fixture {
        self.partition.harm(BrokerId(broker), harm);
        self
    }

    /// A successful response with these writes, at the current high watermark.
    pub(super) fn response(&self, writes: &[usize]) -> PartitionData {
        let bytes = Bytes::from(writes.iter().flat_map(|at| self.batches[*at].clone()).collect::<Vec<u8>>());
        let high_watermark = self.partition.high_watermark.0;
        PartitionData {
            high_watermark,
            last_stable_offset: high_watermark,
            records: bytes.into(),
            ..Default::default()
        }
    }

    /// The leader responds to a fetch from offset 0.
    pub(super) fn fetch(self, read_committed: bool, data: impl FnOnce(&Fixture) -> PartitionData) -> Fixture {
        let (data, request) = (data(&self), FetchPartition::default());
        self.check(|it, leader, verdicts| {
            it.check_fetch((leader, verdicts.now), (Some(&request), read_committed), &data, verdicts)
        })
    }

    pub(super) fn check(
        mut self,
        check: impl FnOnce(&mut Partition, BrokerId, &mut Verdicts) -> Check,
    ) -> Fixture {
        self.verdicts.now = self.verdicts.now + Duration::from_millis(1);
        let result = check(&mut self.partition, BrokerId(self.leader.0), &mut self.verdicts);
        self.verdicts.violations.extend(result.err());
        self
    }

    #[track_caller]
    pub(super) fn assert_violations(self, expected: &[&str]) {
        let violations = self.verdicts.violations;
        assert_eq!(
            Vec::from_iter(violations.iter().map(|(rule, _)| rule.name())),
            expected,
            "{violations:#?}"
        );
    }
}

impl Records {
    /// Makes the fixture a partition of the model.
    pub(crate) fn insert(&mut self, topic: &str, key: PartitionKey, fixture: Fixture) {
        self.ids.insert(topic.into(), vec![key.topic]);
        self.partitions.insert(key, fixture.partition);
        self.verdicts.decided.extend(fixture.verdicts.decided);
    }
}
