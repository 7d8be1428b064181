//! Tests that incomplete replicas are remembered until they are reported.

use super::*;
use memory_disk::{MemoryDisk, finish};
use model::PartitionIndex;

fn name(index: i32) -> PartitionName {
    PartitionName::new("a-b", PartitionIndex(index))
}

fn after_power_loss(disk: &MemoryDisk) -> Option<IncompleteReplicas> {
    disk.power_loss(0);
    finish(read(disk)).unwrap()
}

#[test]
fn replicas_are_incomplete_until_they_are_reported() {
    let disk = MemoryDisk::default();
    let open = || finish(Directory::open(disk.clone())).unwrap();
    [0, 7].into_iter().for_each(|index| finish(add(&disk, &name(index))).unwrap());
    assert_eq!(after_power_loss(&disk), Some(IncompleteReplicas::Listed([name(0), name(7)].into())));
    finish(open().record_rollback()).unwrap();
    finish(add(&disk, &name(1))).unwrap();
    assert_eq!(after_power_loss(&disk), Some(IncompleteReplicas::All));
    finish(open().record_reported()).unwrap();
    assert_eq!(after_power_loss(&disk), None);
}

#[test]
fn corrupt_file_stands_for_all_replicas() {
    for content in [&b"a-b-1"[..], b"a-b-0\nwhat\n", b"\xff\n", b"\n"] {
        let disk = MemoryDisk::default();
        disk.put(FILE, content);
        assert_eq!(finish(read(&disk)).unwrap(), Some(IncompleteReplicas::All), "{content:?}");
    }
}
