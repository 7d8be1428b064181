//! Property tests of a search in several steps.

use super::*;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use proptest::prelude::*;
use records::batch::BatchBuilder;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// A batch to generate: the offsets that compaction removed before it, the timestamp of each record and
/// whether it matches, the size of its values, and whether its transaction was aborted.
type Plan = (i64, Vec<(i64, bool)>, usize, bool);

/// The partition, the offset, the timestamp and the outcome of a match.
type Match = (i32, i64, i64, Outcome);

#[derive(Default)]
struct Logs {
    /// The batches of each partition, and whether each was aborted.
    partitions: Vec<Vec<(Bytes, bool)>>,
    spans: BTreeMap<i32, Span>,
    matches: Vec<Match>,
    /// Every fetch with this number fails.
    fails_every: usize,
    fetches: usize,
    fetched_bytes: usize,
}

impl Logs {
    /// The last `unstable` batches of each partition are after its last stable offset.
    fn new(plans: &[Vec<Plan>], unstable: usize) -> Logs {
        let mut logs = Logs { fails_every: usize::MAX, ..Logs::default() };
        for (partition, plan) in (0..).zip(plans) {
            let (mut batches, mut next, mut last_stable_offset) = (Vec::new(), 0, 0);
            for (index, (gap, records, size, is_aborted)) in plan.iter().enumerate() {
                let is_stable = index + unstable < plan.len();
                let outcome = match (is_stable, is_aborted) {
                    (false, _) => Outcome::Unstable,
                    (true, true) => Outcome::Aborted,
                    (true, false) => Outcome::Committed,
                };
                next += gap;
                let batch = BatchBuilder::new(Offset(next), LeaderEpoch(0));
                let mut batch = batch.transactional().producer(ProducerId(index as i64), 0, 0);
                for &(timestamp, is_match) in records {
                    let key: &[u8] = if is_match { b"yes" } else { b"no" };
                    batch.push(Timestamp(timestamp), Some(key), Some(&vec![b'.'; *size]));
                    logs.matches.extend(is_match.then_some((partition, next, timestamp, outcome)));
                    next += 1;
                }
                last_stable_offset = if is_stable { next } else { last_stable_offset };
                batches.push((batch.build(), *is_aborted));
            }
            logs.spans.insert(partition, Span { offsets: 0..next, last_stable_offset });
            logs.partitions.push(batches);
        }
        logs
    }

    /// Runs steps until no offsets remain.
    fn search(&mut self, direction: Direction, includes_aborted: bool, budget: Budget) -> Vec<Match> {
        let matcher = Matcher::new("yes", "", false, true);
        let mut search = Search { direction, matcher, includes_aborted, schemas: Schemas::default() };
        let (mut spans, mut found) = (self.spans.clone(), Vec::new());
        while !spans.is_empty() {
            let step = block_on(search.step(self, spans.clone(), budget));
            assert!(step.hits.len() <= budget.hits && step.skipped.is_empty());
            assert!(step.remaining != spans || !step.failures.is_empty(), "the step made no progress");
            let describe = |it: &Hit| (it.partition, it.record.offset.0, it.record.timestamp.0, it.outcome);
            found.extend(step.hits.iter().map(describe));
            spans = step.remaining;
        }
        found
    }
}

impl Source for Logs {
    fn now(&self) -> Instant {
        Instant(0)
    }

    async fn fetch(&mut self, request: Fetch) -> Result<Fetched, FetchError> {
        self.fetches += 1;
        if self.fetches.is_multiple_of(self.fails_every) {
            return Err(FetchError::Failed("no leader".into()));
        }
        let end =
            if request.is_stable { self.spans[&request.partition].last_stable_offset } else { i64::MAX };
        let (mut records, mut aborted) = (Vec::new(), Vec::new());
        for (bytes, is_aborted) in &self.partitions[request.partition as usize] {
            let header = BatchHeader::parse(bytes).unwrap();
            let room = if records.is_empty() {
                bytes.len()
            } else {
                request.bytes_max.saturating_sub(records.len())
            };
            if (request.offset..end).contains(&header.last_offset().0) {
                records.extend_from_slice(&bytes[..room.min(bytes.len())]);
                aborted.extend(
                    (*is_aborted && request.is_stable).then_some((header.base_offset.0, header.producer_id)),
                );
            }
        }
        self.fetched_bytes += records.len();
        Ok(Fetched { records: records.into(), aborted: AbortedTransactions::new(aborted) })
    }

    async fn schema(&mut self, _: Named) -> Result<Schema, Unavailable> {
        Err(Unavailable::NotRegistered)
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return output;
        }
    }
}

fn budget(hits: usize, bytes: u64) -> Budget {
    Budget { hits, time: Duration::from_secs(1), bytes }
}

fn plans() -> impl Strategy<Value = Vec<Vec<Plan>>> {
    let gap = prop_oneof![6 => Just(0), 2 => 1..5_i64, 1 => Just(100_000)];
    let records = prop::collection::vec((0..50_i64, any::<bool>()), 1..6);
    let size = prop_oneof![6 => Just(3), 1 => Just(20_000)];
    prop::collection::vec(prop::collection::vec((gap, records, size, prop::bool::weighted(0.2)), 0..10), 1..4)
}

fn directions() -> impl Strategy<Value = Direction> {
    prop_oneof![Just(Direction::Forward), Just(Direction::Backward)]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn steps_return_each_match_once_in_the_order_of_its_partition(
        plans in plans(),
        direction in directions(),
        (hits, bytes) in (1..8_usize, prop_oneof![Just(1), Just(500), Just(u64::MAX)]),
        (unstable, includes_aborted) in (0..3_usize, any::<bool>()),
        fails_every in prop_oneof![Just(usize::MAX), 20..30_usize],
        (skip_first, skip_last) in (0..4_i64, 0..4_i64),
    ) {
        let mut logs = Logs { fails_every, ..Logs::new(&plans, unstable) };
        for span in logs.spans.values_mut() {
            span.offsets = skip_first..span.offsets.end - skip_last;
        }
        let mut found = logs.search(direction, includes_aborted, budget(hits, bytes));
        if direction == Direction::Backward {
            found.reverse();
        }
        found.sort_by_key(|it| it.0);
        let mut expected = logs.matches.clone();
        expected.retain(|it| logs.spans[&it.0].offsets.contains(&it.1) && (includes_aborted || it.3 != Outcome::Aborted));
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn pages_are_in_order_of_time_if_each_partition_is(
        mut plans in plans(),
        direction in directions(),
        hits in 1..8_usize,
    ) {
        for plan in &mut plans {
            let mut now = 0;
            for (timestamp, _) in plan.iter_mut().flat_map(|batch| &mut batch.1) {
                now += *timestamp;
                *timestamp = now;
            }
        }
        let mut found = Logs::new(&plans, 0).search(direction, true, budget(hits, u64::MAX));
        if direction == Direction::Backward {
            found.reverse();
        }
        prop_assert!(found.is_sorted_by_key(|it| it.2), "{found:?}");
    }
}

#[test]
fn backward_search_fetches_little_more_than_the_log() {
    let mut logs = Logs::new(&[vec![(0, vec![(0, false); 10], 2_000, false); 1_000]], 0);
    assert_eq!(logs.search(Direction::Backward, true, budget(50, u64::MAX)), []);
    assert!(logs.fetched_bytes < 28_000_000 && logs.fetches < 25, "{} bytes", logs.fetched_bytes);
}

#[test]
fn corrupt_batch_is_reported_and_skipped() {
    let mut logs = Logs::new(&[vec![(0, vec![(0, true)], 3, false); 3]], 0);
    let mut corrupt = logs.partitions[0][1].0.to_vec();
    *corrupt.last_mut().unwrap() ^= 1;
    logs.partitions[0][1].0 = corrupt.into();
    let (matcher, schemas, spans) = (Matcher::default(), Schemas::default(), logs.spans.clone());
    let mut search = Search { direction: Direction::Forward, matcher, includes_aborted: false, schemas };
    let step = block_on(search.step(&mut logs, spans, budget(50, u64::MAX)));
    assert_eq!(step.hits.iter().map(|hit| hit.record.offset.0).collect::<Vec<_>>(), [0, 2]);
    assert!(step.skipped[0].starts_with("Skipped offsets 1 to 1 of partition 0"), "{:?}", step.skipped);
}
