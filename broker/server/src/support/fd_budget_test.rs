//! Tests for dividing the file descriptor limit.

use super::*;

#[test]
fn connections_and_segments_never_use_the_reserve() {
    for limit in [16, 64, 256, 1024, 65_536, 1 << 20, u64::MAX] {
        for requested in [1, 100, i32::MAX as u32] {
            let shared = FdBudget::new(limit, requested, limit >= 1024);
            let FdBudget { connections_max, controllers_max, segment_files_max, .. } = shared;
            let taken = u64::from(connections_max)
                + u64::from(controllers_max)
                + segment_files_max
                + shared.over_limit_max;
            assert!(taken + RESERVE.min(limit / 2) <= limit, "{taken} of {limit}");
            assert!(connections_max >= 1 && connections_max <= requested);
        }
    }
}

#[test]
fn segments_get_descriptors_that_connections_do_not_need() {
    let shared = |requested| FdBudget::new(1024, requested, false);
    assert_eq!((shared(u32::MAX).connections_max, shared(u32::MAX).segment_files_max), (384, 368));
    assert_eq!((shared(100).connections_max, shared(100).segment_files_max), (100, 652));
    assert_eq!(
        FdBudget::new(1024, 100, true).segment_files_max,
        556,
        "the controller listener has its own share"
    );
    assert_eq!(
        FdBudget::new(20_000, 100, true).controllers_max,
        2468,
        "it does not depend on max.connections"
    );
}

#[test]
fn low_limit_produces_startup_warning() {
    let warning = |limit, requested| FdBudget::new(limit, requested, false).warning(requested);
    let no_limit = i32::MAX as u32;
    let message = warning(1024, no_limit).expect("a warning about the low limit");
    assert!(message.contains("384 connections and 368 open segment files"), "{message}");
    assert!(
        warning(65_536, 60_000)
            .expect("a warning about max.connections")
            .starts_with("max.connections is 60000")
    );
    assert_eq!((warning(65_536, no_limit), warning(65_536, 100)), (None, None));
}

#[test]
fn more_shards_get_transient_descriptors_only_from_spare_segment_files() {
    for limit in [16, 256, 1024, 4096, 65_536, 1 << 20, u64::MAX] {
        for shards in [1, 2, 64, 1024] {
            let before = FdBudget::new(limit, u32::MAX, false);
            let after = before.with_shards(shards);
            let files = |budget: FdBudget| budget.segment_files_max + budget.transient_max;
            assert_eq!((files(after), after.connections_max), (files(before), before.connections_max));
            assert!(after.segment_files_max >= before.segment_files_max / 4 * 3);
        }
    }
    let transient = |limit| FdBudget::new(limit, u32::MAX, false).with_shards(64).transient_max;
    assert_eq!((transient(1024), transient(1 << 20)), (128, 64 * PER_SHARD_MAX));
}
