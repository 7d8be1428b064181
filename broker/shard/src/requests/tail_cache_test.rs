//! Tests of the tail cache, including a comparison with a list of all appended batches.

use super::*;
use model::{PartitionIndex, TopicId};
use proptest::prelude::*;

const NOW: Instant = Instant(7_000_000_000);

fn partition(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId::default(), index: PartitionIndex(index) }
}

fn entry(base: i64, records: i64, len: usize) -> Entry {
    let bytes = Bytes::from(vec![base as u8; len]);
    let pieces = [bytes.slice(..len / 2), bytes.slice(len / 2..)];
    Entry { base: Offset(base), end: Offset(base + records), pieces, keeps_alive: len }
}

/// A cache whose budget fits `entries` entries with `limit` bytes in total.
fn cache(limit: usize, entries: usize) -> (TailCache, Arc<Budget>) {
    let budget = Arc::new(Budget::new((limit + entries * ENTRY_BYTES) as u64));
    (TailCache::new(budget.clone()), budget)
}

#[test]
fn batch_that_does_not_fit_drops_the_partitions_tail() {
    let (mut cache, budget) = cache(100, 2);
    cache.push(partition(0), entry(0, 10, 60), NOW);
    cache.push(partition(0), entry(10, 10, 200 + 2 * ENTRY_BYTES), NOW);
    assert_eq!(budget.used(), 0);
    assert!(cache.slice(partition(0), Offset(0), Offset(20), 1000, true).is_none());
}

#[test]
fn another_shards_bytes_count_against_the_same_budget() {
    let (mut one, budget) = cache(100, 1);
    let mut two = TailCache::new(budget.clone());
    one.push(partition(0), entry(0, 1, 80), NOW);
    two.push(partition(1), entry(0, 1, 80), NOW);
    assert_eq!(budget.used(), 80 + ENTRY_BYTES as u64);
    assert!(two.slice(partition(1), Offset(0), Offset(1), 1000, true).is_none());
    drop(one);
    assert_eq!(budget.used(), 0);
}

#[test]
fn idle_shard_releases_its_budget() {
    let (mut one, budget) = cache(100, 1);
    let mut two = TailCache::new(budget.clone());
    one.push(partition(0), entry(0, 1, 80), NOW);
    let due = one.due().unwrap();
    one.expire(NOW + (KEPT_FOR - Duration::from_nanos(1)));
    assert_eq!(budget.used(), 80 + ENTRY_BYTES as u64, "the entry has not expired");
    one.expire(due);
    assert_eq!((budget.used(), one.due()), (0, None));
    two.push(partition(1), entry(0, 1, 80), due);
    assert!(two.slice(partition(1), Offset(0), Offset(1), 1000, true).is_some());
}

#[test]
fn oversized_first_batch_is_returned_only_with_at_least_one() {
    let (mut cache, _budget) = cache(1000, 1);
    cache.push(partition(0), entry(0, 10, 60), NOW);
    let len =
        |least: bool| -> usize { cache.slice(partition(0), Offset(5), Offset(10), 10, least).unwrap().bytes };
    assert_eq!((len(true), len(false)), (60, 0));
}

/// With one-byte entries, the overhead stays within the budget while the cache fills, while it evicts, and
/// after other partitions take over.
#[test]
fn entry_overhead_is_charged_to_the_budget() {
    let (mut cache, budget) = cache(1 << 20, 0);
    let mut pushed = 0;
    for (index, entries) in [(0, 10_000), (1, 1000), (2, 4000)] {
        for base in 0..entries {
            cache.push(partition(index), entry(base, 1, 1), NOW);
            pushed += 1;
        }
        let places: usize = cache.tails.values().map(VecDeque::capacity).sum();
        let queues = places * size_of::<Entry>() + cache.order.capacity() * size_of::<EvictionSlot>();
        let buffers = cache.entries * (1 + 2 * BUFFER_BYTES);
        assert!(cache.entries < pushed, "the budget is spent");
        assert!(queues + buffers <= budget.used() as usize, "{queues} and {buffers} of {}", budget.used());
    }
}

proptest! {
    /// Every slice that the cache returns equals a scan of all appended batches.
    #[test]
    fn slices_equal_a_scan(
        appends in prop::collection::vec((0..2i32, 1..5i64, 1..40usize, prop::option::weighted(0.2, 0..60i64)), 1..60),
        reads in prop::collection::vec((0..2i32, 0..120i64, 0..150i64, 0..200usize, any::<bool>()), 1..20),
        (limit, entries) in (1..400usize, 1..12usize),
    ) {
        let (mut cache, budget) = cache(limit, entries);
        let mut all: BTreeMap<i32, Vec<Entry>> = BTreeMap::new();
        for (index, records, len, start) in appends {
            let history = all.entry(index).or_default();
            let base = history.last().map_or(0, |e| e.end.0);
            let new = entry(base, records, len);
            history.push(new.clone());
            cache.push(partition(index), new, NOW);
            prop_assert!(budget.used() <= budget.limit());
            if let Some(start) = start {
                let before = budget.used();
                cache.remove_below(partition(index), Offset(start));
                let over = cache.tails.get(&partition(index)).and_then(|tail| tail.front());
                prop_assert!(over.is_none_or(|first| first.end.0 > start) && budget.used() <= before);
            }
        }
        for (index, from, below, bytes_max, least) in reads {
            let got = cache.slice(partition(index), Offset(from), Offset(below), bytes_max, least);
            let Some(got) = got else { continue };
            let mut expected: Vec<u8> = Vec::new();
            let history = all.get(&index).map(Vec::as_slice).unwrap_or_default();
            for entry in history.iter().filter(|e| e.end.0 > from) {
                let fits = expected.len() + entry.len() <= bytes_max || (expected.is_empty() && least);
                if entry.end.0 > below || !fits {
                    break;
                }
                expected.extend(entry.pieces.iter().flatten());
            }
            prop_assert_eq!(got.bytes, expected.len());
            prop_assert_eq!(got.pieces.concat(), expected);
        }
        drop(cache);
        prop_assert_eq!(budget.used(), 0);
    }
}
