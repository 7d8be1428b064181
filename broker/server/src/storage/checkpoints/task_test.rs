//! Tests the pause between early writes of the recovery points.

use super::*;

#[test]
fn early_writes_take_at_most_a_twentieth_of_the_time() {
    let at = |ms| Instant::default() + Duration::from_millis(ms);
    assert_eq!(pause_until(at(1000), at(1002)), at(1502));
    assert_eq!(pause_until(at(1000), at(1100)), at(3000));
}
