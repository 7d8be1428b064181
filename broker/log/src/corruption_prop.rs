//! Property tests that recovery after a kill never confuses a partial write with corruption.

use super::tests::{end, killed};
use super::*;
use crate::recovery_tests::{append, batch, check_records, open, point};
use memory_disk::{MemoryDisk, finish};
use model::Offset;
use proptest::prelude::*;
use proptest::sample::Index;

/// Number of batches in a full segment.
const FULL: i64 = 3;

/// The path of the segment with base offset `base`.
fn segment(base: i64) -> String {
    format!("t-0/{base:020}.log")
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// The interrupted write has three batches.
    #[test]
    fn partial_write_after_kill_is_truncated(before in 0..8i64, recovery_point in 0..8i64, cut in any::<Index>()) {
        let (disk, len) = (MemoryDisk::default(), batch(0).head.len());
        let mut log = open(&disk, point(0));
        append(&mut log, before as usize);
        finish(log.append(&[batch(before), batch(before + 1), batch(before + 2)])).expect("appends");
        let last = segment(log.active_base().0);
        drop(log);
        let content = disk.content(&last).expect("the segment exists");
        let written = cut.index(3 * len + 1);
        disk.put(&last, &content[..content.len() - 3 * len + written]);
        let log = open(&disk, killed(recovery_point.min(before)));
        prop_assert_eq!(log.end().0, Offset(before + (written / len) as i64));
        check_records(&log);
    }

    /// The base offset and the leader epoch are excluded, because the checksum does not cover them.
    #[test]
    fn any_changed_byte_after_kill_is_corruption(
        victim in 0..6i64,
        following in 0..4i64,
        recovery_point in 0..6i64,
        cut in any::<Index>(),
        at in any::<Index>(),
        flipped in 1..=255u8,
    ) {
        let (disk, len, count) = (MemoryDisk::default(), batch(0).head.len(), victim + 1 + following);
        append(&mut open(&disk, point(0)), count as usize);
        // Also append a prefix of one more batch.
        let last = segment(count / FULL * FULL);
        let content = disk.content(&last).unwrap_or_default();
        disk.put(&last, &[&content[..], &batch(count).head[..cut.index(len)]].concat());

        let covered: Vec<usize> = (8..12).chain(16..len).collect();
        let path = segment(victim / FULL * FULL);
        let mut content = disk.content(&path).expect("the segment exists");
        content[(victim % FULL) as usize * len + at.get(&covered)] ^= flipped;
        disk.put(&path, &content);
        let found = end(&disk, killed(recovery_point.min(victim)));
        prop_assert!(matches!(found, Err(OpenError::Changed { .. })), "{:?}", found);
    }
}
