//! Tests of the limit on the topics and partitions in one request.

use super::*;

#[test]
fn request_over_entry_limit_is_rejected() {
    assert_eq!(check_entry_count([].into_iter()), Ok(()));
    assert_eq!(check_entry_count([ENTRIES_MAX - 1].into_iter()), Ok(()));
    assert_eq!(check_entry_count(std::iter::repeat_n(0, ENTRIES_MAX)), Ok(()));
    assert_eq!(check_entry_count(std::iter::repeat_n(1000, 200)), Ok(()), "the largest fetch session");
    assert!(check_entry_count([ENTRIES_MAX].into_iter()).is_err());
    assert!(check_entry_count([usize::MAX, usize::MAX].into_iter()).is_err());
}
