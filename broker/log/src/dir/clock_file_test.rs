//! Tests of reading and writing `.tidemark-clock`.

use super::*;
use memory_disk::{MemoryDisk, finish};

#[test]
fn last_written_time_survives_power_loss() {
    let disk = MemoryDisk::default();
    assert_eq!(finish(read(&disk)), Ok(None));
    for (ms, jump) in [(1_700_000_000_000, None), (7, Some(ClockJump { ms: 9, wait_ms: 8 })), (-1, None)] {
        finish(write(&disk, (Timestamp(ms), jump))).unwrap();
        disk.power_loss(0);
        assert_eq!(finish(read(&disk)), Ok(Some((Timestamp(ms), jump))));
    }
}

#[test]
fn file_of_earlier_releases_is_read() {
    assert_eq!(decode("version=1\nms=5\n"), Some((Timestamp(5), None)));
}

#[test]
fn malformed_clock_file_is_ignored() {
    let disk = MemoryDisk::default();
    for content in ["", "version=1\n", "version=2\nms=5\n", "version=1\nms=5", "version=1\nms=x\n"] {
        disk.put(FILE, content.as_bytes());
        assert_eq!(finish(read(&disk)), Ok(None), "{content:?}");
    }
    disk.put(FILE, &[0xff; 4]);
    assert_eq!(finish(read(&disk)), Ok(None));
}
