//! Tests a power loss that leaves acknowledged records only in a corrupt or missing journal.

use crate::runtime::NodeHandle;
use crate::{kafka_files, retention};
use ::runtime::{Disk, File, OpenMode, Runtime};
use bytes::Bytes;
use model::time::Duration;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use records::batch::split;
use retention::LATEST;
use std::path::{Path, PathBuf};

const RECORDS: usize = 30;
const SEGMENT: &str = "t-0/00000000000000000000.log";
/// The position of the journal's tenth frame, across its files. Each frame has one record, from the log's
/// second on.
const FRAME: u64 = 9 * 4096;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    ChangedByte(u64),
    /// A frame's entries and their copy.
    TwoZeroedFrames,
    MissingFile,
}

/// The faults that lose records, with the number of records that remain.
const FAULTS: [(Fault, i64); 3] = [(IN_A_BATCH, 10), (Fault::TwoZeroedFrames, 10), (Fault::MissingFile, 1)];
const IN_A_BATCH: Fault = Fault::ChangedByte(FRAME + 100);

fn files(node: &NodeHandle, extension: &str) -> Vec<PathBuf> {
    let disk = node.disk().live();
    let paths = disk.files().map(|(path, _)| path.to_owned());
    paths.filter(|path| path.extension() == Some(extension.as_ref())).collect()
}

/// The file and the position of each frame.
fn frames(node: &NodeHandle) -> Vec<(PathBuf, u64)> {
    let mut frames = Vec::new();
    for path in files(node, "journal") {
        let bytes = node.disk().live().read(&path).unwrap();
        let count = bytes.chunks(4096).take_while(|block| block.starts_with(b"TMJ1")).count() as u64;
        frames.extend((0..count).map(|index| (path.clone(), index * 4096)));
    }
    frames
}

/// Leaves only the first batch in the segment of a stopped node, and applies the fault to its journal.
/// Returns the journal's remaining files.
async fn corrupt(node: &NodeHandle, fault: Fault) -> Vec<PathBuf> {
    let frames = frames(node);
    let first_batch = split(node.disk().live().read(Path::new(SEGMENT)).unwrap()).next().unwrap().unwrap();
    node.boot(move |runtime| async move {
        let disk = runtime.disk();
        let segment = disk.open(Path::new(SEGMENT), OpenMode::Write).await.unwrap();
        segment.set_len(first_batch.len() as u64).await.unwrap();
        segment.sync().await.unwrap();
        match fault {
            Fault::ChangedByte(at) => {
                let (path, frame) = &frames[at as usize / 4096];
                let (file, at) = (disk.open(path, OpenMode::Write).await.unwrap(), frame + at % 4096);
                let byte = file.read_at(at, 1).await.unwrap()[0];
                file.write_at(at, vec![Bytes::from(vec![!byte])]).await.unwrap();
                file.sync().await.unwrap();
            }
            Fault::TwoZeroedFrames => {
                for (path, at) in &frames[FRAME as usize / 4096..][..2] {
                    let file = disk.open(path, OpenMode::Write).await.unwrap();
                    file.write_at(*at, vec![Bytes::from(vec![0; 4096])]).await.unwrap();
                    file.sync().await.unwrap();
                }
            }
            Fault::MissingFile => disk.remove_file(&frames[0].0).await.unwrap(),
        }
        disk.sync_dir(Path::new("")).await.unwrap();
    });
    node.ended().await;
    files(node, "journal")
}

fn assert_journal_is_quarantined(node: &NodeHandle, journal: &[PathBuf]) {
    let renamed: Vec<_> = journal.iter().map(|path| path.with_extension("journal-corrupt")).collect();
    assert_eq!(files(node, "journal-corrupt"), renamed);
}

#[test]
fn replica_with_corrupt_journal_is_repaired_from_the_others() {
    let cases = FAULTS.into_iter().flat_map(|(fault, _)| [(fault, false), (fault, true)]);
    for (seed, (fault, all_lose_power)) in (0..).zip(cases) {
        retention::run(seed, &[("min.insync.replicas", "2")], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(RECORDS, 1).await;
            let (leader, _) = fixture.leader().await;
            let stopped = if all_lose_power { 0..3 } else { leader..leader + 1 };
            stopped.clone().for_each(|node| fixture.nodes[node].power_loss());
            let journal = corrupt(&fixture.nodes[leader], fault).await;
            stopped.for_each(|node| fixture.boot(node));
            fixture.wait_whole().await;
            assert_eq!(fixture.offset(LATEST).await, RECORDS as i64, "{fault:?}");
            assert_journal_is_quarantined(&fixture.nodes[leader], &journal);
        });
    }
}

/// Leaves the only replica of `t-0` with a corrupt journal.
async fn corrupt_only_replica(fixture: &kafka_files::Fixture, fault: Fault) {
    let _running = fixture.start(&[]).await.unwrap().unwrap();
    for offset in 0..RECORDS as i64 {
        assert_eq!(fixture.produce(0).await, offset);
    }
    fixture.node.power_loss();
    corrupt(&fixture.node, fault).await;
}

#[test]
fn changed_byte_in_the_entries_of_a_frame_loses_nothing() {
    for (seed, at) in (0..).zip([0, FRAME + 20, FRAME + 39]) {
        kafka_files::run(seed, move |fixture| async move {
            corrupt_only_replica(&fixture, Fault::ChangedByte(at)).await;
            let _running = fixture.start(&[]).await.unwrap().unwrap();
            assert_eq!(fixture.produce(0).await, RECORDS as i64);
        });
    }
}

#[test]
fn only_replica_is_offline_until_the_operator_accepts_the_loss() {
    let cases = FAULTS.into_iter().flat_map(|fault| [(fault, false), (fault, true)]);
    for (seed, ((fault, restored), elects)) in (0..).zip(cases) {
        kafka_files::run(seed, move |fixture| async move {
            corrupt_only_replica(&fixture, fault).await;
            let journal = files(&fixture.node, "journal");
            for other_offset in 0..2 {
                let _running = fixture.start(&[]).await.unwrap().unwrap();
                fixture.world.sleep(Duration::from_secs(40)).await;
                assert_eq!([fixture.produce(0).await, fixture.produce(1).await], [-1, other_offset]);
                assert!(files(&fixture.node, "journal").starts_with(&journal));
                fixture.node.kill();
            }

            let accept = Path::new("accept-journal-loss");
            if !elects {
                fixture.node.boot(move |runtime| async move {
                    runtime.disk().open(accept, OpenMode::CreateNew).await.unwrap();
                });
                fixture.node.ended().await;
            }
            let running = fixture.start(&[]).await.unwrap().unwrap();
            if elects {
                let request =
                    ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 5000 };
                fixture.call(9092, 2, &request).await;
            }
            fixture.world.sleep(Duration::from_secs(2)).await;
            assert_eq!([fixture.produce(0).await, fixture.produce(1).await], [restored, 2], "{fault:?}");
            drop(running);
            fixture.node.ended().await;
            let kept = files(&fixture.node, "journal-corrupt");
            assert!(journal.iter().all(|path| kept.contains(&path.with_extension("journal-corrupt"))));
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
            let journal = corrupt(&fixture.nodes[1], IN_A_BATCH).await;
            (0..2).for_each(|node| fixture.boot(node));
            fixture.seconds(20).await;
            assert!(files(&fixture.nodes[1], "journal-corrupt").is_empty(), "seed {seed}");
            fixture.boot(2);
            fixture.wait_whole().await;
            assert_journal_is_quarantined(&fixture.nodes[1], &journal);
            assert_eq!(fixture.offset(LATEST).await, RECORDS as i64);
        });
    }
}
