//! Tests a power loss that leaves acknowledged records only in a corrupt or missing journal.

use crate::runtime::NodeHandle;
use crate::{kafka_files, retention};
use ::runtime::{Disk, File, OpenMode, Runtime};
use bytes::Bytes;
use records::batch::split;
use retention::LATEST;
use std::path::{Path, PathBuf};

const RECORDS: usize = 30;
const SEGMENT: &str = "t-0/00000000000000000000.log";
/// The position of the journal's tenth frame. Each frame has one record, from the log's second on.
const FRAME: u64 = 9 * 4096;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    ChangedByte(u64),
    MissingFile,
}

/// In a batch, in a length field, and in the first bytes of the file.
const FAULTS: [Fault; 4] = [
    Fault::ChangedByte(FRAME + 100),
    Fault::ChangedByte(FRAME + 39),
    Fault::ChangedByte(0),
    Fault::MissingFile,
];

fn files(node: &NodeHandle, extension: &str) -> Vec<PathBuf> {
    let disk = node.disk().live();
    let paths = disk.files().map(|(path, _)| path.to_owned());
    paths.filter(|path| path.extension() == Some(extension.as_ref())).collect()
}

/// Leaves only the first batch in the segment of a stopped node, and applies the fault to its journal.
async fn corrupt(node: &NodeHandle, fault: Fault) {
    let journal = files(node, "journal").remove(0);
    let first_batch = split(node.disk().live().read(Path::new(SEGMENT)).unwrap()).next().unwrap().unwrap();
    node.boot(move |runtime| async move {
        let disk = runtime.disk();
        let segment = disk.open(Path::new(SEGMENT), OpenMode::Write).await.unwrap();
        segment.set_len(first_batch.len() as u64).await.unwrap();
        segment.sync().await.unwrap();
        match fault {
            Fault::ChangedByte(at) => {
                let file = disk.open(&journal, OpenMode::Write).await.unwrap();
                let byte = file.read_at(at, 1).await.unwrap()[0];
                file.write_at(at, vec![Bytes::from(vec![!byte])]).await.unwrap();
                file.sync().await.unwrap();
            }
            Fault::MissingFile => disk.remove_file(&journal).await.unwrap(),
        }
        disk.sync_dir(Path::new("")).await.unwrap();
    });
    node.ended().await;
}

fn assert_journal_is_quarantined(node: &NodeHandle, fault: Fault) {
    assert_eq!(files(node, "journal-corrupt").len(), usize::from(fault != Fault::MissingFile), "{fault:?}");
}

#[test]
fn replica_with_corrupt_journal_is_repaired_from_the_others() {
    let cases = FAULTS.into_iter().flat_map(|fault| [(fault, false), (fault, true)]);
    for (seed, (fault, all_lose_power)) in (0..).zip(cases) {
        retention::run(seed, &[("min.insync.replicas", "2")], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(RECORDS, 1).await;
            let (leader, _) = fixture.leader().await;
            let stopped = if all_lose_power { 0..3 } else { leader..leader + 1 };
            stopped.clone().for_each(|node| fixture.nodes[node].power_loss());
            corrupt(&fixture.nodes[leader], fault).await;
            stopped.for_each(|node| fixture.boot(node));
            fixture.wait_repaired(leader).await;
            assert_eq!(fixture.offset(LATEST).await, RECORDS as i64, "{fault:?}");
            assert_journal_is_quarantined(&fixture.nodes[leader], fault);
        });
    }
}

#[test]
fn only_replica_does_not_start_until_the_operator_accepts_the_loss() {
    for (seed, (fault, restored)) in (0..).zip(FAULTS.into_iter().zip([10, 10, 1, 1])) {
        kafka_files::run(seed, move |fixture| async move {
            let _running = fixture.start(&[]).await.unwrap().unwrap();
            for offset in 0..RECORDS as i64 {
                assert_eq!(fixture.produce(0).await, offset);
            }
            fixture.node.power_loss();
            corrupt(&fixture.node, fault).await;
            let journal = files(&fixture.node, "journal");
            for _ in 0..3 {
                fixture.start(&[]).await.unwrap().expect_err("the log is incomplete");
                fixture.node.ended().await;
                assert_eq!(files(&fixture.node, "journal"), journal);
            }

            let accept = Path::new("accept-journal-loss");
            fixture.node.boot(move |runtime| async move {
                runtime.disk().open(accept, OpenMode::CreateNew).await.unwrap();
            });
            fixture.node.ended().await;
            let running = fixture.start(&[]).await.unwrap().unwrap();
            assert_eq!(fixture.produce(0).await, restored, "{fault:?}");
            drop(running);
            fixture.node.ended().await;
            assert_journal_is_quarantined(&fixture.node, fault);
            assert!(!fixture.files().contains_key(accept));
        });
    }
}

/// The metadata still names node 2 as the only ISR member, but its disk may be lost.
#[test]
fn corrupt_replica_is_kept_until_another_replica_has_opened_its_log() {
    for seed in 0..3 {
        retention::run(seed, &[("min.insync.replicas", "2")], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(RECORDS, 1).await;
            fixture.nodes.iter().for_each(NodeHandle::power_loss);
            corrupt(&fixture.nodes[1], Fault::ChangedByte(FRAME + 100)).await;
            (0..2).for_each(|node| fixture.boot(node));
            fixture.seconds(20).await;
            let disk = fixture.nodes[1].disk().live();
            assert!(!disk.dirs().any(|dir| dir.to_string_lossy().ends_with("-stray")), "seed {seed}");
            fixture.boot(2);
            fixture.wait_repaired(1).await;
            assert_eq!(fixture.offset(LATEST).await, RECORDS as i64);
        });
    }
}
