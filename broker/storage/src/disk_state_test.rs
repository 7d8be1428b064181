//! Tests of when a disk counts as low and as full, and of the sizes of the reserve.

use super::*;
use proptest::prelude::*;

const MIB: u64 = 1 << 20;
/// A disk with a reserve of 64 MiB, of which half is in files of 2 MiB, and a journal of 128 MiB.
const SIZE: u64 = 1024 * MIB;

fn at(millis: u64) -> Instant {
    Instant::default() + Duration::from_millis(millis)
}

fn new_state() -> SpaceState {
    SpaceState::new(Limits::new(SIZE, None, 1 << 30))
}

/// Measures a disk with a complete reserve, which counts towards `left`, and ends a shortage if it may end.
fn measure(state: &mut SpaceState, millis: u64, left: u64) -> DiskState {
    state.measured(at(millis), Sample { size: SIZE, free: left - 32 * MIB, inodes: None, files: FILES });
    if state.may_recover(at(millis)) {
        state.recover();
    }
    state.disk_state()
}

#[test]
fn default_reserve_suits_small_and_large_disks() {
    let sizes = |size| {
        let limits = Limits::new(size, None, 1 << 30);
        [limits.reserve, limits.file_bytes() * FILES, limits.journal].map(|bytes| bytes / MIB)
    };
    assert_eq!(sizes(32 * MIB), [4, 2, 4]);
    assert_eq!(sizes(64 * MIB), [8, 4, 8]);
    assert_eq!(sizes(SIZE), [64, 32, 128]);
    assert_eq!(sizes(10 << 40), [512, 64, 1024]);
    assert_eq!(sizes(u64::MAX), [0, 0, 1024]);
    assert_eq!(Limits::new(SIZE, Some(u64::MAX), 0).reserve, SIZE / 2);
}

#[test]
fn disk_is_low_before_it_is_full_and_recovers_with_a_margin() {
    let mut state = new_state();
    let steps = [
        (500, DiskState::Ok),
        (160, DiskState::Low),
        (64, DiskState::Low),
        (63, DiskState::Full),
        (95, DiskState::Full),
        (96, DiskState::Low),
        (170, DiskState::Low),
        (180, DiskState::Ok),
    ];
    for (left, expected) in steps {
        assert_eq!(measure(&mut state, 0, left * MIB), expected, "{left} MiB");
    }
}

#[test]
fn broker_resigns_only_after_a_second() {
    let mut state = new_state();
    for (millis, is_short) in [(0, false), (750, false), (1_000, true)] {
        measure(&mut state, millis, 40 * MIB);
        assert_eq!((state.rejects_records(), state.is_short()), (true, is_short));
    }
}

#[test]
fn one_failed_write_rejects_records_for_a_moment_without_resigning() {
    let mut state = new_state();
    state.write_failed(at(0), true);
    assert_eq!(measure(&mut state, 1_000, 500 * MIB), DiskState::Full);
    assert!(!state.is_short());
    assert_eq!(measure(&mut state, 1_250, 500 * MIB), DiskState::Ok);
}

#[test]
fn lack_of_descriptors_is_not_a_full_disk() {
    let mut state = new_state();
    state.write_failed(at(0), false);
    state.write_failed(at(900), false);
    assert_eq!(measure(&mut state, 1_000, 500 * MIB), DiskState::Ok);
    assert!(state.is_short() && !state.rejects_records());
}

#[test]
fn lack_of_inodes_is_a_full_disk() {
    let mut state = new_state();
    for (free, expected) in [(900, DiskState::Low), (600, DiskState::Full), (0, DiskState::Full)] {
        let sample = Sample { size: SIZE, free: SIZE / 2, inodes: Some((free, 10_000)), files: FILES };
        state.measured(at(0), sample);
        assert_eq!((state.disk_state(), state.may_recover(at(5_000))), (expected, false));
    }
    assert_eq!(state.files_to_release(), FILES_AT_ONCE);
}

#[test]
fn space_that_the_journal_frees_does_not_let_it_grow_again() {
    let mut state = new_state();
    for (left, must_free) in [(128, false), (127, true), (127 + 128, true), (288, false)] {
        measure(&mut state, 0, left * MIB);
        assert_eq!(state.must_free_space(), must_free, "{left} MiB");
    }
}

#[test]
fn disk_without_a_reserve_rejects_only_the_writes_that_fail() {
    let mut state = SpaceState::new(Limits::new(u64::MAX, None, 1 << 30));
    assert_eq!(state.next_sample_in(), None);
    state.write_failed(at(0), true);
    state.measured(at(1_000), Sample { free: 0, ..Sample::UNKNOWN });
    assert!(state.is_short() && !state.rejects_records() && !state.may_grow_reserve(at(9_000)));
    assert_eq!(state.disk_state(), DiskState::Full);
}

proptest! {
    #[test]
    fn clients_see_no_usable_bytes_exactly_while_records_are_rejected(
        steps in prop::collection::vec((32 * MIB..200 * MIB, any::<bool>()), 1..40),
    ) {
        let mut state = new_state();
        for (step, (left, fails)) in (0..).zip(steps) {
            if fails {
                state.write_failed(at(step * 700), true);
            }
            measure(&mut state, step * 700, left);
            prop_assert!(state.rejects_records() || !(fails || left < 64 * MIB));
            prop_assert_eq!(state.usable_bytes(state.sample.free) == 0, state.rejects_records());
        }
    }

    #[test]
    fn reserve_does_not_take_back_what_a_full_disk_gets_at_once(free in 0..20 * MIB, files in 0..FILES) {
        let mut state = new_state();
        state.measured(at(0), Sample { size: SIZE, free, inodes: None, files });
        if state.may_grow_reserve(at(0)) {
            state.measured(at(0), Sample { free: free - 2 * MIB, files: files + 1, ..state.sample });
            prop_assert_eq!(state.files_to_release(), 0);
        }
    }
}

#[test]
fn copy_stops_at_the_headroom_and_counts_unmeasured_bytes() {
    let mut state = new_state();
    assert!(state.admits_copy(u64::MAX, u64::MAX), "the disk has not been measured");
    // Records may use 100 MiB, of which 51.2 MiB are headroom.
    measure(&mut state, 0, 164 * MIB);
    let admits = |(unmeasured, bytes)| state.admits_copy(unmeasured * MIB, bytes * MIB);
    assert_eq!([(48, 1), (49, 1), (0, 74), (0, 75)].map(admits), [true, false, true, false]);
}

#[test]
fn copy_leaves_a_second_reserve_on_a_disk_of_unknown_size() {
    let admits = |reserve, free| {
        let mut state = SpaceState::new(Limits::new(u64::MAX, reserve, 0));
        state.measured(at(0), Sample { free, ..Sample::UNKNOWN });
        state.admits_copy(0, 1)
    };
    assert_eq!([admits(Some(100), 201), admits(Some(100), 200), admits(None, 0)], [true, false, true]);
}
