//! Compares a share-partition with a model of single offsets, through failed writes and new leaders.

use super::*;
use model::time::Duration;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::{BTreeMap, BTreeSet};

const LIMITS: Limits =
    Limits { lock_duration: Duration::from_secs(10), deliveries_max: 4, in_flight_max: 12, may_renew: true };

#[derive(Clone, Debug)]
enum Step {
    Fetch {
        member: u8,
        demand: Demand,
        batches: usize,
    },
    /// Acknowledges offsets, counted from the member's first.
    Acknowledge {
        member: u8,
        skip: i64,
        more: i64,
        kind: AcknowledgeType,
    },
    Close(u8),
    Wait(u64),
    Write {
        is_stored: bool,
        is_confirmed: bool,
    },
    NewLeader,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (0..3u8, 1..9i64, any::<bool>(), 1..5usize).prop_map(|(member, records, whole_batches, batches)| {
            Step::Fetch { member, demand: Demand { records, whole_batches }, batches }
        }),
        8 => (0..3u8, 0..2i64, 0..4i64, select(&AcknowledgeType::ALL[..]))
            .prop_map(|(member, skip, more, kind)| Step::Acknowledge { member, skip, more, kind }),
        1 => (0..3u8).prop_map(Step::Close),
        2 => (1..8u64).prop_map(Step::Wait),
        4 => (0..4).prop_map(|outcome| Step::Write { is_stored: outcome > 0, is_confirmed: outcome > 1 }),
        1 => Just(Step::NewLeader),
    ]
}

/// A log with gaps and batches that are not deliverable.
fn log() -> impl Strategy<Value = Vec<LogBatch>> {
    vec((prop_oneof![4 => Just(0i64), 1 => 1..20i64], 0..6i64, prop::bool::weighted(0.8)), 1..14).prop_map(
        |all| {
            let mut next = 0;
            let batch = |(gap, more, is_deliverable)| {
                let first = next + gap;
                next = first + more + 1;
                LogBatch { first, last: first + more, is_deliverable }
            };
            all.into_iter().map(batch).collect()
        },
    )
}

struct Model {
    log: Vec<LogBatch>,
    partition: SharePartition,
    now: Instant,
    stored: (i64, Vec<StateBatch>),
    locks: BTreeMap<i64, (u8, Instant)>,
    /// Each offset's last delivery count at this leader.
    deliveries: BTreeMap<i64, i16>,
    /// Offsets that this leader must not deliver.
    complete: BTreeSet<i64>,
    /// Offsets that no leader may deliver.
    confirmed: BTreeSet<i64>,
    /// Offsets that any leader has completed, and that therefore need no further delivery.
    ever_complete: BTreeSet<i64>,
}

impl Model {
    fn fetch(&mut self, member: u8, demand: Demand, batches: usize) {
        let Some(from) = self.partition.next_fetch_offset(&LIMITS) else { return };
        let read: Vec<_> =
            self.log.iter().filter(|batch| batch.last >= from).take(batches).copied().collect();
        let acquired = self.partition.acquire(&member.to_string().into(), &read, demand, &LIMITS, self.now);
        let count: i64 = acquired.iter().map(|it| it.last - it.first + 1).sum();
        assert!(demand.whole_batches || count <= demand.records);
        for it in acquired {
            for offset in it.first..=it.last {
                assert!(
                    read.iter()
                        .any(|batch| batch.is_deliverable && (batch.first..=batch.last).contains(&offset))
                );
                assert!(!self.complete.contains(&offset), "{offset} is delivered after its completion");
                let before = self.locks.insert(offset, (member, self.now + LIMITS.lock_duration));
                assert_eq!(before, None, "two members hold {offset}");
                let before = self.deliveries.insert(offset, it.deliveries);
                assert!(before.is_none_or(|before| before + 1 == it.deliveries));
                assert!(it.deliveries <= LIMITS.deliveries_max);
                assert!(offset < self.partition.in_flight.start() + LIMITS.in_flight_max + 5);
            }
        }
    }

    fn acknowledge(&mut self, member: u8, it: Acknowledgement) {
        let offsets = it.first.max(self.partition.in_flight.start())..=it.last;
        let holds =
            offsets.clone().all(|offset| self.locks.get(&offset).is_some_and(|lock| lock.0 == member));
        let result = self.partition.acknowledge(&member.to_string(), &[it], &LIMITS, self.now);
        assert_eq!(result.is_ok(), holds, "{it:?}: {result:?}");
        for offset in offsets.filter(|_| holds) {
            match it.kind {
                AcknowledgeType::Renew => {
                    self.locks.insert(offset, (member, self.now + LIMITS.lock_duration));
                }
                kind => self.unlock(offset, kind != AcknowledgeType::Release),
            }
        }
    }

    fn unlock(&mut self, offset: i64, completes: bool) {
        self.locks.remove(&offset);
        if completes || self.deliveries[&offset] == LIMITS.deliveries_max {
            self.complete.insert(offset);
            self.ever_complete.insert(offset);
        }
    }

    fn release_where(&mut self, ends: impl Fn(u8, Instant) -> bool) {
        for (offset, _) in self.locks.clone().into_iter().filter(|(_, lock)| ends(lock.0, lock.1)) {
            self.unlock(offset, false);
        }
    }

    fn apply(&mut self, step: Step) {
        match step {
            Step::Fetch { member, demand, batches } => self.fetch(member, demand, batches),
            Step::Acknowledge { member, skip, more, kind } => {
                let first = self.locks.iter().find(|(_, lock)| lock.0 == member).map_or(0, |it| *it.0) + skip;
                self.acknowledge(member, Acknowledgement { first, last: first + more, kind });
            }
            Step::Close(member) => {
                self.partition.release_member(&member.to_string(), &LIMITS);
                self.release_where(|holder, _| holder == member);
            }
            Step::Wait(seconds) => {
                let now = self.now + Duration::from_secs(seconds);
                self.now = now;
                self.partition.expire_locks(now, &LIMITS);
                self.release_where(|_, until| until <= now);
            }
            Step::Write { is_stored, is_confirmed } => {
                let changes = self.partition.take_changes();
                if is_stored {
                    let batches = self.stored.1.iter().chain(&changes.batches).copied();
                    self.stored = (changes.start_offset, combine(batches, changes.start_offset));
                }
                match is_confirmed {
                    true => self.confirmed.extend(&self.complete),
                    false => self.partition.write_failed(changes),
                }
            }
            Step::NewLeader => {
                self.partition = SharePartition::new(self.stored.0, &self.stored.1);
                (self.locks, self.deliveries) = Default::default();
                self.complete = self.confirmed.clone();
            }
        }
        assert_eq!(self.partition.summary().acquired, self.locks.len() as i64);
    }
}

proptest! {
    #[test]
    fn each_record_is_delivered_to_one_member_until_it_is_complete(log in log(), steps in vec(step(), 0..120)) {
        let mut model = Model {
            log,
            partition: SharePartition::new(0, &[]),
            now: Instant(0),
            stored: (0, Vec::new()),
            locks: BTreeMap::new(),
            deliveries: BTreeMap::new(),
            complete: BTreeSet::new(),
            confirmed: BTreeSet::new(),
            ever_complete: BTreeSet::new(),
        };
        steps.into_iter().for_each(|step| model.apply(step));
        model.apply(Step::Wait(10));
        for _ in 0..100 {
            model.fetch(0, Demand { records: 5, whole_batches: false }, 2);
            for first in model.locks.clone().into_keys() {
                model.acknowledge(0, Acknowledgement { first, last: first, kind: AcknowledgeType::Accept });
            }
        }
        let records = model.log.iter().filter(|batch| batch.is_deliverable).flat_map(|it| it.first..=it.last);
        prop_assert_eq!(records.collect::<BTreeSet<_>>(), model.ever_complete);
        prop_assert_eq!(model.partition.summary().start_offset, model.log.last().unwrap().last + 1);
    }
}

fn acquire_all(partition: &mut SharePartition, last: i64) -> Vec<Acquired> {
    let log = [LogBatch { first: 0, last, is_deliverable: true }];
    partition.acquire(&"a".into(), &log, Demand { records: 1, whole_batches: true }, &LIMITS, Instant(0))
}

#[test]
fn a_batch_that_fails_repeatedly_is_delivered_in_smaller_parts() {
    let mut partition = SharePartition::new(0, &[]);
    for (last, deliveries) in [(7, 1), (7, 2), (3, 3), (0, 4)] {
        assert_eq!(acquire_all(&mut partition, 7), [Acquired { first: 0, last, deliveries }]);
        partition.release_member("a", &LIMITS);
    }
    assert_eq!(partition.summary().start_offset, 1);
}

#[test]
fn a_withdrawn_acquisition_is_not_a_delivery() {
    let mut partition = SharePartition::new(0, &[]);
    let acquired = acquire_all(&mut partition, 7);
    partition.withdraw("a", &acquired);
    assert_eq!(acquire_all(&mut partition, 7), acquired);
}

#[test]
fn a_huge_batch_is_acquired_only_up_to_the_fixed_limit() {
    let acquired = acquire_all(&mut SharePartition::new(0, &[]), 1_000_000);
    assert_eq!(acquired, [Acquired { first: 0, last: IN_FLIGHT_MAX - 1, deliveries: 1 }]);
}

#[test]
fn records_that_retention_deletes_are_skipped() {
    let mut partition = SharePartition::new(0, &[]);
    acquire_all(&mut partition, 7);
    partition.skip_to(5);
    let accept = Acknowledgement { first: 0, last: 7, kind: AcknowledgeType::Accept };
    assert_eq!(partition.acknowledge("a", &[accept], &LIMITS, Instant(0)), Ok(()));
    assert_eq!(
        partition.take_changes(),
        StateChanges { start_offset: 8, complete_count: 0, batches: Vec::new() }
    );
}
