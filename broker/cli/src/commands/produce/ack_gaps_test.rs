//! Tests that a gap counts only time with records in flight, and that only an acknowledgement ends it.

use super::*;

fn at(ms: u64) -> Instant {
    Instant(ms * 1_000_000)
}

fn ms(length: u64, at: u64) -> Option<Gap> {
    Some(Gap { length: Duration::from_millis(length), at: Duration::from_millis(at) })
}

#[test]
fn gap_starts_at_first_record_or_last_acknowledgement() {
    let mut gaps = Gaps::default();
    assert_eq!(gaps.longest(), None);
    gaps.on_send(at(100));
    gaps.on_send(at(110));
    assert_eq!(gaps.on_result(true, at(130)), ms(30, 0));
    assert_eq!(gaps.on_result(true, at(135)), ms(5, 30));
    // Time without records in flight is not counted.
    gaps.on_send(at(9_000));
    assert_eq!(gaps.on_result(true, at(9_010)), ms(10, 8_900));
    assert_eq!(gaps.longest(), ms(30, 0));
}

#[test]
fn failed_delivery_does_not_end_a_gap() {
    let mut gaps = Gaps::default();
    gaps.on_send(at(0));
    gaps.on_send(at(0));
    assert_eq!(gaps.on_result(false, at(50)), None);
    assert_eq!(gaps.on_result(true, at(80)), ms(80, 0));
}
