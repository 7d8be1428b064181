//! Tests of the states of disks.

use super::*;

#[test]
fn large_disk_is_low_at_a_smaller_share() {
    let state = |total_gib: u64, usable_gib: u64| DiskState::of(total_gib << 30, usable_gib << 30);
    assert_eq!([10, 9, 0].map(|usable| state(100, usable)), [DiskState::Ok, DiskState::Low, DiskState::Full]);
    assert_eq!([500, 499].map(|usable| state(10_000, usable)), [DiskState::Ok, DiskState::Low]);
}
