//! Logs with and without work for retention and compaction.

use super::*;

/// Three segments of ten records and 100 bytes, the last one active.
fn log(start: i64, cleaned: i64) -> LogSummary {
    let segment =
        |n: i64| SegmentSummary { base: 10 * n, end: 10 * n + 10, bytes: 100, latest_ms: Some(1_000 * n) };
    LogSummary { dir: "t-0".into(), start, cleaned, segments: (0..3).map(segment).collect() }
}

#[test]
fn each_rule_finds_its_work() {
    let by_size = Rules { retention_bytes: Some(150), ..Rules::default() };
    let by_time = Rules { expired_ms: Some(2_001), ..Rules::default() };
    let by_ratio = Rules { dirty_ratio: Some(0.3), ..Rules::default() };
    let files = Rules { deletes_files: true, ..Rules::default() };
    for (rules, undone, done) in [
        (by_size, log(0, 0), log(10, 0)),
        (by_time, log(20, 0), log(30, 0)),
        (by_ratio, log(0, 10), log(0, 20)),
        (files, log(10, 0), log(9, 0)),
    ] {
        assert!(rules.undone(&undone).is_some(), "{rules:?}");
        assert_eq!(rules.undone(&done), None);
    }
}

#[test]
fn rule_applies_only_if_its_check_is_frequent() {
    let topic = BTreeMap::from([("retention.ms".to_string(), "100".to_string())]);
    let broker = BTreeMap::from([("log.retention.check.interval.ms".to_string(), "500".to_string())]);
    assert_eq!(Rules::of(&topic, &broker, 500, Some(1_000)).expired_ms, Some(900));
    assert_eq!(Rules::of(&topic, &broker, 499, Some(1_000)).expired_ms, None);
    assert_eq!(Rules::of(&topic, &broker, 500, None).expired_ms, None);
}
