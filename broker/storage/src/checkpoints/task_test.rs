//! Tests the pause between early writes of the recovery points.

use super::*;

#[test]
fn pause_grows_with_the_number_of_logs() {
    assert_eq!([0, 200, 10_000, 100_000].map(|logs| pause(logs).as_millis()), [50, 50, 1000, 10_000]);
}
