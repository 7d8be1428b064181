//! Tests of reading and writing `.tidemark-boot`.

use super::*;
use memory_disk::{MemoryDisk, finish};

fn boot(found: Option<i64>) -> BootFile {
    let (found, recovered) = (found.map(BrokerEpoch), found.is_some());
    BootFile { boot_id: "1f0c-7".into(), incarnation: Uuid([7; 16]), previous_epoch: found, recovered }
}

#[test]
fn boot_file_round_trips_until_removed() {
    let disk = MemoryDisk::default();
    assert_eq!(finish(read(&disk)), Ok(None));
    for found in [None, Some(0), Some(4)] {
        finish(write(&disk, &boot(found))).unwrap();
        assert_eq!(finish(read(&disk)), Ok(Some(boot(found))));
    }
    finish(remove(&disk)).unwrap();
    assert_eq!(finish(read(&disk)), Ok(None));
    finish(remove(&disk)).unwrap();
}

#[test]
fn malformed_boot_file_is_ignored() {
    let whole = "version=1\nboot=a\nincarnation=BwcHBwcHBwcHBwcHBwcHBw\nbroker.epoch=3\n";
    assert_eq!(decode(whole.as_bytes()).map(|boot| boot.recovered), Some(false), "a missing key means false");
    for (part, other) in [
        ("version=1", "version=0"),
        ("boot=a", "boot="),
        ("BwcHBwcHBwcHBwcHBwcHBw", "Bw"),
        ("incarnation", "incarnations"),
        ("=3", "=x"),
        ("broker.epoch=3\n", ""),
    ] {
        let content = whole.replacen(part, other, 1);
        assert_eq!(decode(content.as_bytes()), None, "{content:?}");
    }
}
