//! Tests that items are returned by due time, then insertion order, regardless of cancellations.

use super::*;
use crate::random::Stream;
use std::collections::BTreeMap;

#[test]
fn items_come_in_order_whatever_is_taken_back() {
    let executor = madsim::runtime::Runtime::with_seed_and_config(1, madsim::Config::default());
    executor.block_on(async {
        let mut agenda = Agenda::new(TimeHandle::current());
        let mut draws = Stream::new(1, "agenda");
        let mut entered: BTreeMap<(u64, u64), Key> = BTreeMap::new();
        for number in 0..3000 {
            let at = draws.below(500);
            let key = agenda.insert(at, number).unwrap();
            entered.insert((at, number), key);
            while !entered.is_empty() && draws.chance(480_000) {
                let place = *entered.keys().nth(draws.index(entered.len())).unwrap();
                let key = entered.remove(&place).unwrap();
                assert_eq!(agenda.get_mut(key).copied(), Some(place.1));
                assert_eq!(agenda.remove(key), Some(place.1));
                assert_eq!((agenda.remove(key), agenda.get_mut(key)), (None, None));
            }
            assert_eq!(agenda.len(), entered.len());
            assert!(agenda.turns.len() <= 2 * entered.len() + STALE_MAX + 1);
        }
        // All of them are due by then.
        madsim::time::sleep(Duration::from_millis(1)).await;
        let came: Vec<u64> = std::iter::from_fn(|| agenda.pop_due()).collect();
        let expected: Vec<u64> = entered.into_keys().map(|(_, number)| number).collect();
        assert_eq!(came, expected);
        assert_eq!(agenda.len(), 0);
    });
}
