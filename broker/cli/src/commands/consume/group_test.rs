//! Tests which offsets are committed for partitions with and without records.

use super::*;
use client::consumer::Progress;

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
