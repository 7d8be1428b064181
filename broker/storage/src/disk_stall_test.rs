//! Tests of disk stall detection.

use super::*;

#[test]
fn stall_ends_when_reports_stop() {
    let at = |ms| Instant::default() + Duration::from_millis(ms);
    let stall = DiskStall::default();
    assert!(!stall.is_stalled(at(0)));
    for ms in [1000, 1500, 2000] {
        stall.clone().report(at(ms));
        assert!(stall.is_stalled(at(ms)) && stall.is_stalled(at(ms + 900)));
    }
    assert!(!stall.is_stalled(at(3000)));
}
