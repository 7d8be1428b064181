//! Test of the counter.

use super::Counter;

#[test]
fn counter_sums_additions() {
    let counter = Counter::default();
    counter.add(3);
    counter.add(4);
    assert_eq!(counter.get(), 7);
}
