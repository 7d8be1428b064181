//! Tests of the backoff for requests to the controllers.

use super::{Duration, controller_backoff};

#[test]
fn controller_backoff_is_constant_during_a_failover_and_then_grows_to_a_limit() {
    let after = |ms| controller_backoff(Duration::from_millis(20), Duration::from_millis(ms)).as_millis();
    assert_eq!([0, 2_000, 4_000, 10_000, 3_600_000].map(after), [20, 20, 500, 2_000, 2_000]);
}
