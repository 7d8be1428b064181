//! Tests of disk stall detection.

use super::*;

#[test]
fn a_stall_lasts_for_as_long_as_it_is_told_of() {
    let at = |ms| Instant::default() + Duration::from_millis(ms);
    let stall = Stall::default();
    assert!(!stall.lasts(at(0)));
    for ms in [1000, 1500, 2000] {
        stall.clone().tell(at(ms));
        assert!(stall.lasts(at(ms)) && stall.lasts(at(ms + 900)));
    }
    assert!(!stall.lasts(at(3000)));
}
