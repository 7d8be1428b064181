//! Tests which registrations show that a directory is an older copy.

use super::*;
use crate::dir::clean_shutdown;
use memory_disk::{MemoryDisk, finish};

fn id(number: u8) -> Uuid {
    Uuid([number; 16])
}

/// Starts incarnation `number` after a power loss.
fn start(disk: &MemoryDisk, number: u8) -> (Directory<MemoryDisk>, Registrations) {
    disk.power_loss(0);
    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    let found = finish(directory.record_start(id(number))).unwrap();
    finish(directory.begin(None, id(number))).unwrap();
    (directory, found)
}

fn register(disk: &MemoryDisk, number: u8, epoch: i64) -> Directory<MemoryDisk> {
    let (mut directory, _) = start(disk, number);
    finish(directory.record_registered(id(number), BrokerEpoch(epoch), LastOnline::default())).unwrap();
    directory
}

#[test]
fn only_a_later_registration_of_an_unknown_incarnation_shows_a_rollback() {
    let disk = MemoryDisk::default();
    assert!(!start(&disk, 1).1.precedes(BrokerEpoch(9), id(99)), "the directory has never registered");
    drop(register(&disk, 2, 5));
    drop(start(&disk, 3));
    let (_, found) = start(&disk, 4);
    assert_eq!((found.unclean, found.clean_epoch()), (Some(id(2)), None));
    assert!(found.precedes(BrokerEpoch(9), id(99)));
    assert!(!found.precedes(BrokerEpoch(9), id(3)), "the response was lost");
    assert!(!found.precedes(BrokerEpoch(9), id(1)), "the request was late");
    (5..50).for_each(|number| drop(start(&disk, number)));
    assert!(!start(&disk, 50).1.precedes(BrokerEpoch(5), id(2)));
}

#[test]
fn epoch_of_a_clean_shutdown_lasts_until_the_next_registration() {
    let disk = MemoryDisk::default();
    finish(register(&disk, 1, 5).close(BrokerEpoch(5))).unwrap();
    drop(start(&disk, 2));
    let (_, found) = start(&disk, 3);
    assert_eq!(found.clean_epoch(), Some(BrokerEpoch(5)));
    assert!(found.precedes(BrokerEpoch(9), id(99)));
    drop(register(&disk, 4, 9));
    assert_eq!(start(&disk, 5).1.clean_epoch(), None);
}

#[test]
fn run_of_kafka_after_a_clean_shutdown_is_no_rollback() {
    for is_killed in [false, true] {
        let disk = MemoryDisk::default();
        finish(register(&disk, 1, 5).close(BrokerEpoch(5))).unwrap();
        finish(clean_shutdown::remove(&disk)).unwrap();
        if !is_killed {
            finish(clean_shutdown::write(&disk, BrokerEpoch(9))).unwrap();
        }
        let (_, found) = start(&disk, 2);
        assert!(!found.precedes(BrokerEpoch(9), id(99)));
        assert_eq!(found.clean_epoch(), (!is_killed).then_some(BrokerEpoch(9)));
    }
}

#[test]
fn clean_shutdown_file_of_an_earlier_epoch_is_stale() {
    let disk = MemoryDisk::default();
    drop(register(&disk, 1, 9));
    finish(clean_shutdown::write(&disk, BrokerEpoch(5))).unwrap();
    let (directory, found) = start(&disk, 2);
    assert!(directory.has_stale_shutdown());
    assert_eq!((directory.clean_shutdown(), found.clean_epoch()), (None, None));
}

#[test]
fn full_disk_or_truncated_file_leaves_no_false_evidence() {
    let disk = MemoryDisk::default();
    drop(register(&disk, 1, 5));
    let content = disk.content(FILE).unwrap();
    for len in 0..content.len() {
        assert_eq!(Registrations::decode(str::from_utf8(&content[..len]).unwrap()), None, "{len} bytes");
    }
    disk.set_space(Some(0));
    assert_eq!(start(&disk, 2).1.epoch, Some(BrokerEpoch(5)));
    disk.set_space(None);
    assert!(!start(&disk, 3).1.precedes(BrokerEpoch(9), id(2)));
}

#[test]
fn last_registration_of_an_absent_directory_is_known_until_one_is_missed() {
    let (disk, own, other) = (MemoryDisk::default(), DirectoryId(id(101)), DirectoryId(id(102)));
    let mut known = LastOnline::default();
    for (number, online) in [(1, &[own, other][..]), (2, &[own]), (3, &[own])] {
        let epoch = BrokerEpoch(number.into());
        let next = known.next(epoch, id(number), online);
        finish(start(&disk, number).0.record_registered(id(number), epoch, next)).unwrap();
        known = start(&disk, 9).1.last_online(epoch, Some(id(number))).unwrap();
        assert_eq!(known.of(own), Some((epoch, id(number))));
        assert_eq!(known.of(other), Some((BrokerEpoch(1), id(1))));
    }
    assert_eq!(start(&disk, 9).1.last_online(BrokerEpoch(4), Some(id(4))), None);
    for number in 4..=4 + ABSENT_MAX as u8 {
        assert_eq!(known.of(other).is_some(), usize::from(number - 4) < ABSENT_MAX, "{number}");
        known = known.next(BrokerEpoch(number.into()), id(number), &[DirectoryId(id(number))]);
    }
}

#[test]
fn absent_directory_stays_known_whether_or_not_a_pending_registration_succeeds() {
    let (disk, own, other) = (MemoryDisk::default(), DirectoryId(id(101)), DirectoryId(id(102)));
    let known = LastOnline::default().next(BrokerEpoch(1), id(1), &[own, other]);
    assert_eq!(known.pending(id(2), &[own, other]), None);
    finish(start(&disk, 2).0.record_registering(known.pending(id(2), &[own]).unwrap())).unwrap();
    let after = |epoch, number| start(&disk, 9).1.last_online(BrokerEpoch(epoch), Some(id(number)));
    for known in [after(1, 1), after(5, 2)] {
        assert_eq!(known.unwrap().of(other), Some((BrokerEpoch(1), id(1))));
    }
    assert_eq!(after(5, 2).unwrap().of(own), Some((BrokerEpoch(5), id(2))));
    assert_eq!(after(6, 3), None);
}
