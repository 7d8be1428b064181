//! Tests that items are returned by due time, then insertion order, regardless of cancellations.

use super::*;
use crate::random::Stream;
use std::collections::BTreeMap;

#[test]
fn items_pop_in_order_despite_cancellations() {
    let executor = madsim::runtime::Runtime::with_seed_and_config(1, madsim::Config::default());
    executor.block_on(async {
        let mut queue = EventQueue::new(TimeHandle::current());
        let mut rng = Stream::new(1, "agenda");
        let mut queued: BTreeMap<(u64, u64), Key> = BTreeMap::new();
        for number in 0..3000 {
            let at = rng.below(500);
            let key = queue.insert(at, number).unwrap();
            queued.insert((at, number), key);
            while !queued.is_empty() && rng.chance(480_000) {
                let place = *queued.keys().nth(rng.index(queued.len())).unwrap();
                let key = queued.remove(&place).unwrap();
                assert_eq!(queue.get_mut(key).copied(), Some(place.1));
                assert_eq!(queue.remove(key), Some(place.1));
                assert_eq!((queue.remove(key), queue.get_mut(key)), (None, None));
            }
            assert_eq!(queue.len(), queued.len());
            assert!(queue.heap.len() <= 2 * queued.len() + STALE_MAX + 1);
        }
        // All of them are due by then.
        madsim::time::sleep(Duration::from_millis(1)).await;
        let popped: Vec<u64> = std::iter::from_fn(|| queue.pop_due()).collect();
        let expected: Vec<u64> = queued.into_keys().map(|(_, number)| number).collect();
        assert_eq!(popped, expected);
        assert_eq!(queue.len(), 0);
    });
}
