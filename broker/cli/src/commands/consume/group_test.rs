//! Tests which offsets are committed for partitions with and without records.

use super::*;

fn offsets(entries: &[(i32, i64)]) -> Offsets {
    let at = |(partition, offset): &(i32, i64)| {
        (("tide".to_owned(), *partition), Progress { offset: *offset, leader_epoch: 0 })
    };
    entries.iter().map(at).collect()
}

#[test]
fn idle_partition_commits_its_start_position_once() {
    let (none, starts) = (offsets(&[]), offsets(&[(0, 5), (1, 7)]));
    assert_eq!(due(&none, &starts, &none), starts);
    assert_eq!(due(&none, &starts, &starts), none);
    // The position was reset.
    assert_eq!(due(&none, &offsets(&[(0, 5), (1, 9)]), &starts), offsets(&[(1, 9)]));
}

#[test]
fn printed_offset_overrides_the_start_position() {
    let (written, starts) = (offsets(&[(0, 6)]), offsets(&[(0, 5), (1, 7)]));
    assert_eq!(due(&written, &starts, &offsets(&[])), offsets(&[(0, 6), (1, 7)]));
    assert_eq!(due(&written, &starts, &starts), written);
}

#[test]
fn position_is_read_once_all_its_bytes_have_left_the_pipe() {
    let mut unread = Unread::default();
    for (partition, offset, bytes) in [(0, 1, 4), (1, 1, 4), (0, 2, 4), (0, 3, 0)] {
        unread.push(("tide".to_owned(), partition), Progress { offset, leader_epoch: 0 }, bytes);
    }
    // The pipe may also hold the bytes of another writer.
    assert_eq!(unread.take_read(20), offsets(&[]));
    assert_eq!(unread.take_read(9), offsets(&[]));
    assert_eq!(unread.take_read(1), offsets(&[(0, 1), (1, 1)]));
    assert_eq!(unread.take_read(0), offsets(&[(0, 3)]));
    assert!(unread.is_empty());
}
