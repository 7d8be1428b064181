//! Tests of the leader epoch cache against the cases of KIP-101, and of its file format.

use super::*;
use memory_disk::{MemoryDisk, finish};
use proptest::prelude::*;

fn epochs(entries: &[(i32, i64)]) -> LeaderEpochCache {
    let mut epochs = LeaderEpochCache::default();
    for (epoch, start) in entries {
        epochs.assign(LeaderEpoch(*epoch), Offset(*start));
    }
    epochs
}

fn entries(epochs: &LeaderEpochCache) -> Vec<(i32, i64)> {
    epochs.entries().iter().map(|entry| (entry.epoch.0, entry.start.0)).collect()
}

fn end(epochs: &LeaderEpochCache, epoch: i32) -> Option<(i32, i64)> {
    epochs.end_of(LeaderEpoch(epoch), Offset(100)).map(|end| (end.epoch.0, end.end.0))
}

#[test]
fn epoch_ends_at_start_of_next_epoch() {
    let epochs = epochs(&[(2, 10), (4, 20), (7, 50)]);
    assert_eq!(end(&epochs, 2), Some((2, 20)));
    assert_eq!(end(&epochs, 3), Some((2, 20)), "a missing epoch yields the largest epoch below it");
    assert_eq!(end(&epochs, 4), Some((4, 50)));
    assert_eq!(end(&epochs, 7), Some((7, 100)), "the latest epoch ends at the log end");
    assert_eq!(end(&epochs, 8), None, "an epoch above the latest is unknown");
    assert_eq!(end(&epochs, 1), Some((1, 10)), "an epoch below the oldest ends at the log start");
    assert_eq!(end(&epochs, -1), None);
    assert_eq!(end(&LeaderEpochCache::default(), 0), None);
}

#[test]
fn records_up_to_skips_epoch_without_records() {
    let epochs = epochs(&[(2, 10), (4, 20), (7, 50)]);
    let up_to = |epoch, log_end| {
        epochs.records_up_to(LeaderEpoch(epoch), Offset(log_end)).map(|end| (end.epoch.0, end.end.0))
    };
    assert_eq!(
        [up_to(9, 50), up_to(9, 51), up_to(3, 51), up_to(1, 51)],
        [Some((4, 50)), Some((7, 51)), Some((2, 20)), None]
    );
}

#[test]
fn epoch_zero_is_valid() {
    let epochs = epochs(&[(0, 0)]);
    assert_eq!(epochs.latest(), Some(LeaderEpoch(0)));
    assert_eq!(end(&epochs, 0), Some((0, 100)));
}

#[test]
fn assign_removes_conflicting_entries() {
    let mut known = epochs(&[(1, 0), (2, 10), (3, 20)]);
    assert!(!known.assign(LeaderEpoch(3), Offset(25)), "the epoch has begun already");
    assert!(known.assign(LeaderEpoch(4), Offset(20)), "nothing was written in epoch 3");
    assert_eq!(entries(&known), [(1, 0), (2, 10), (4, 20)]);
    assert!(known.assign(LeaderEpoch(2), Offset(5)));
    assert_eq!(entries(&known), [(1, 0), (2, 5)]);
}

#[test]
fn truncate_from_end_removes_epochs_starting_at_new_end() {
    let mut known = epochs(&[(1, 0), (2, 10), (3, 20)]);
    assert!(!known.truncate_from_end(Offset(21)));
    assert!(known.truncate_from_end(Offset(20)), "epoch 3 starts at the new end and has no records left");
    assert_eq!(entries(&known), [(1, 0), (2, 10)]);
    assert!(known.truncate_from_end(Offset(0)));
    assert_eq!(known.latest(), None);
}

#[test]
fn truncate_from_start_advances_oldest_epoch() {
    let mut known = epochs(&[(1, 0), (2, 10), (3, 20)]);
    assert!(!known.truncate_from_start(Offset(0)));
    assert!(known.truncate_from_start(Offset(15)));
    assert_eq!(entries(&known), [(2, 15), (3, 20)]);
    assert!(known.truncate_from_start(Offset(20)));
    assert_eq!(entries(&known), [(3, 20)]);
    assert_eq!(known.at(Offset(19)), None);
    assert_eq!(known.at(Offset(20)), Some(LeaderEpoch(3)));
}

#[test]
fn checkpoint_matches_kafka_format() {
    assert_eq!(epochs(&[(0, 0), (5, 42)]).encode().trim_ascii_end(), b"0\n2\n0 0\n5 42");
    assert_eq!(&epochs(&[]).encode()[..], b"0\n0\n");
    assert_eq!(LeaderEpochCache::decode("0\n2\n0 0\n5 42\n"), Ok(epochs(&[(0, 0), (5, 42)])));
    for bad in ["1\n0\n", "0\n2\n0 0\n", "0\n1\n-1 0\n", "0\n1\n0 x\n", "0\nx\n", "0\n1\n0 0 0\n"] {
        assert!(LeaderEpochCache::decode(bad).is_err(), "{bad:?}");
    }
}

#[test]
fn missing_or_corrupt_checkpoint_loads_as_none() {
    let disk = MemoryDisk::default();
    let dir = Path::new("t-0");
    assert_eq!(finish(load(&disk, dir)), Ok(None));
    disk.put("t-0/leader-epoch-checkpoint", b"");
    assert_eq!(finish(load(&disk, dir)), Ok(None));
    disk.put("t-0/leader-epoch-checkpoint", b"0\n7\n0 0\n");
    assert_eq!(finish(load(&disk, dir)), Ok(None));
    finish(store(&disk, dir, epochs(&[(3, 7)]).encode())).unwrap();
    disk.power_loss(0);
    assert_eq!(finish(load(&disk, dir)), Ok(Some(epochs(&[(3, 7)]))));
}

proptest! {
    #[test]
    fn no_changed_bit_yields_other_epochs(pairs in prop::collection::vec((0i32..200, 0i64..3000), 0..6)) {
        let known = epochs(&pairs);
        let stored = known.encode();
        for bit in 0..stored.len() * 8 {
            let mut changed = stored.to_vec();
            changed[bit / 8] ^= 1 << (bit % 8);
            if let Ok(read) = LeaderEpochCache::decode(&String::from_utf8_lossy(&changed)) {
                prop_assert_eq!(&read, &known, "bit {}", bit);
            }
        }
    }

    #[test]
    fn any_assignments_leave_ascending_epochs(pairs in prop::collection::vec((0i32..9, 0i64..30), 0..20)) {
        let mut known = LeaderEpochCache::default();
        for (epoch, start) in pairs {
            known.assign(LeaderEpoch(epoch), Offset(start));
            prop_assert!(known.entries().windows(2).all(|w| w[0].epoch < w[1].epoch && w[0].start < w[1].start));
            let at = known.entries().iter().find(|entry| entry.epoch == LeaderEpoch(epoch));
            prop_assert!(at.is_some_and(|entry| entry.start <= Offset(start)));
        }
    }
}
