//! Tests of the `partition.metadata` format.

use super::*;
use memory_disk::{MemoryDisk, finish};

#[test]
fn file_has_the_lines_of_kafka_and_names_the_partition() {
    let disk = MemoryDisk::default();
    let dir = Path::new("t-0");
    disk.put("t-0/other", b"");
    assert_eq!(finish(read(&disk, dir)), Ok(None));
    let topic = TopicId("4KxO0tFoTvGBqnfwlKnXLw".parse().unwrap());
    finish(write(&disk, dir, topic)).unwrap();
    disk.power_loss(0);
    let content = disk.content("t-0/partition.metadata").unwrap();
    assert_eq!(content, b"version: 0\ntopic_id: 4KxO0tFoTvGBqnfwlKnXLw\npartition: t-0");
    let found = finish(read(&disk, dir)).unwrap().unwrap();
    let is_other = |name| found.mismatch(&PartitionName::from_dir(name).unwrap()).is_some();
    assert_eq!((found.topic, ["t-0", "t-1", "u-0"].map(is_other)), (topic, [false, true, true]));
    let of_kafka = decode("version: 0\ntopic_id: 4KxO0tFoTvGBqnfwlKnXLw");
    assert_eq!(of_kafka, Some(PartitionMetadata { topic, partition: None }));
}

#[test]
fn malformed_content_is_rejected() {
    for bad in [
        "",
        "version: 0",
        "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA",
        "version: x\ntopic_id: 4KxO0tFoTvGBqnfwlKnXLw",
        "version: -1\ntopic_id: 4KxO0tFoTvGBqnfwlKnXLw",
        "version: 0\ntopic_id: short",
    ] {
        assert_eq!(decode(bad), None, "{bad:?}");
    }
    assert!(decode("version: 1\ntopic_id: 4KxO0tFoTvGBqnfwlKnXLw\nmore: 1\n").is_some(), "a later version");
}
