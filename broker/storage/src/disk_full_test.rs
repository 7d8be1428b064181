//! Tests of the rate limit on disk-full log messages.

use super::*;
use runtime::DiskErrorKind;

#[test]
fn full_disk_is_logged_at_once_and_then_every_ten_seconds() {
    let mut full = DiskFullReporter::default();
    let error =
        DiskError { kind: DiskErrorKind::Full, op: "write", path: "t-0".into(), detail: String::new() };
    let at = |millis| Instant::default() + Duration::from_millis(millis);
    let logged: Vec<u64> =
        (0..25_000).step_by(100).filter(|millis| full.record(at(*millis), &error)).collect();
    assert_eq!(logged, [0, 10_000, 20_000]);
}
