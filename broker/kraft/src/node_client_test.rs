//! Tests of a ping's deadline.

use super::*;

#[test]
fn only_a_long_round_trip_extends_the_deadline_of_a_ping() {
    let at = |ms| Instant::default() + Duration::from_millis(ms);
    assert_eq!(ping_deadline(at(0), at(1), at(250), false), at(250));
    assert_eq!(ping_deadline(at(0), at(130), at(250), false), at(390));
    assert_eq!(ping_deadline(at(0), at(130), at(375), true), at(650));
    assert_eq!(ping_deadline(at(0), at(5_000), at(250), false), at(250));
}
