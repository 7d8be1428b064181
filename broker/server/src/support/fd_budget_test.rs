//! Tests for dividing the file descriptor limit.

use super::*;

#[test]
fn connections_and_partitions_never_use_the_reserve() {
    for limit in [16, 64, 256, 1024, 65_536, 1 << 20, u64::MAX] {
        for requested in [1, 100, i32::MAX as u32] {
            let shared = FdBudget::new(limit, requested, limit >= 1024);
            let FdBudget { connections_max, controllers_max, partitions_max, .. } = shared;
            let taken = u64::from(connections_max) + u64::from(controllers_max) + partitions_max;
            assert!(taken + RESERVE.min(limit / 2) <= limit, "{taken} of {limit}");
            assert!(connections_max >= 1 && connections_max <= requested);
        }
    }
}

#[test]
fn partitions_get_descriptors_that_connections_do_not_need() {
    let shared = |requested| FdBudget::new(1024, requested, false);
    assert_eq!((shared(u32::MAX).connections_max, shared(u32::MAX).partitions_max), (384, 384));
    assert_eq!((shared(100).connections_max, shared(100).partitions_max), (100, 668));
    assert_eq!(
        FdBudget::new(1024, 100, true).partitions_max,
        604,
        "the controller listener has its own share"
    );
}

#[test]
fn topics_over_limit_are_rejected_and_smaller_ones_still_fit() {
    let descriptors = FdBudget::new(1024, 100, false);
    let requested = [("a", 300), ("b", 300), ("c", 60)];
    assert_eq!(descriptors.topics_over_limit(8, requested), BTreeSet::new());
    assert_eq!(descriptors.topics_over_limit(300, requested), BTreeSet::from(["b".to_string()]));
    assert_eq!(descriptors.topics_over_limit(700, requested).len(), 3, "the limit was lowered");
    assert!(descriptors.limit_error_message(700).contains("open file limit of 1024 allows 668 partitions"));
}

#[test]
fn low_limit_produces_startup_warning() {
    let warning = |limit, requested| FdBudget::new(limit, requested, false).warning(requested);
    let no_limit = i32::MAX as u32;
    let message = warning(1024, no_limit).expect("a warning about the low limit");
    assert!(message.contains("384 connections and 384 partitions"), "{message}");
    assert!(
        warning(65_536, 60_000)
            .expect("a warning about max.connections")
            .starts_with("max.connections is 60000")
    );
    assert_eq!((warning(65_536, no_limit), warning(65_536, 100)), (None, None));
}
