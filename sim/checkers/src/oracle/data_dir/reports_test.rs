//! Tests that a report is a violation only until the files that it describes are fsynced.

use super::*;
use model::{DurableEnd, LeaderEpoch, LogEnd, Offset, PartitionIndex, Timestamp, TopicId, Uuid};
use records::batch::BatchBuilder;
use runtime::{Disk, File, OpenMode, Runtime};
use sim_runtime::disk::{DiskViews, Removal};
use sim_runtime::runtime::{MachineObserver, WorldParams, run_seed};
use std::path::Path;
use std::sync::mpsc::{Sender, channel};

struct Violated(Reports, Sender<Vec<Rule>>);

impl MachineObserver for Violated {
    fn removed(&mut self, _: u64, _: &Removal<'_>) {}

    fn renamed(&mut self, _: u64, path: &str, disk: DiskView<'_>) {
        let verdicts = self.0.renamed(path, disk).into_iter();
        self.1.send(verdicts.filter_map(|(rule, text)| text.map(|_| rule)).collect()).unwrap();
    }

    fn reported(&mut self, _: u64, event: &Event, disks: DiskViews<'_>) {
        let verdicts = self.0.event(event, disks).into_iter();
        self.1.send(verdicts.filter_map(|(rule, text)| text.map(|_| rule)).collect()).unwrap();
    }
}

#[test]
fn records_and_truncations_need_an_fsync() {
    let (sender, violated) = channel();
    let finished = run_seed(0, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        node.set_observer(Violated(Reports::default(), sender));
        node.boot(|rt| async move {
            let (disk, dir, partition) = (rt.disk(), Path::new("__cluster_metadata-0"), committed::METADATA);
            let (start, end) = (Offset::ZERO, LogEnd(Offset(1)));
            let recovered =
                Event::Recovered { partition, directory: None, start, end, truncated_bytes: 0, clean: false };
            let mut batch = BatchBuilder::new(start, LeaderEpoch(0));
            batch.push(Timestamp(1), None, None);
            disk.create_dir(dir).await.unwrap();
            let file = disk.open(&dir.join("0.log"), OpenMode::CreateNew).await.unwrap();
            file.write_at(0, vec![batch.build()]).await.unwrap();
            file.sync().await.unwrap();
            for dir in [dir, Path::new("")] {
                disk.sync_dir(dir).await.unwrap();
                rt.report(recovered.clone());
            }
            file.set_len(0).await.unwrap();
            rt.report(Event::Truncated { partition, end: LogEnd(start) });
        });
        node.ended().await;
    });
    finished.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(violated.try_iter().collect::<Vec<_>>(), [vec![RECORDS], vec![], vec![TRUNCATION]]);
}

async fn create_replica_dir(disk: &impl Disk, dir: &str, topic: TopicId) {
    disk.create_dir(Path::new(dir)).await.unwrap();
    let file = disk.open(&Path::new(dir).join("partition.metadata"), OpenMode::CreateNew).await.unwrap();
    file.write_at(0, vec![format!("version: 0\ntopic_id: {}", topic.0).into()]).await.unwrap();
    file.sync().await.unwrap();
    for dir in [dir, ""] {
        disk.sync_dir(Path::new(dir)).await.unwrap();
    }
}

#[test]
fn only_the_deletion_of_the_open_log_needs_a_whole_copy() {
    let (sender, violated) = channel();
    let finished = run_seed(0, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        node.add_disk("/second");
        node.set_observer(Violated(Reports::default(), sender));
        node.boot(|rt| async move {
            let (disk, topic) = (rt.disk(), TopicId(Uuid::from_random_bits(1, 2)));
            let (partition, start) = (PartitionKey { topic, index: PartitionIndex(0) }, Offset::ZERO);
            create_replica_dir(disk, "t-0", topic).await;
            create_replica_dir(disk, "t-0.earlier-stray", topic).await;
            let end = LogEnd(start);
            rt.report(Event::Recovered {
                partition,
                directory: Some(0),
                start,
                end,
                truncated_bytes: 0,
                clean: false,
            });
            let (epoch, end) = (LeaderEpoch(0), LogEnd(Offset(1)));
            rt.report(Event::Appended { partition, epoch, base: start, end, crc: 0 });
            disk.rename(Path::new("t-0.earlier-stray"), Path::new("t-0.earlier-delete")).await.unwrap();

            let second = rt.open_disk(Path::new("/second"), false).await.unwrap();
            create_replica_dir(&second, "t-0", topic).await;
            disk.rename(Path::new("t-0"), Path::new("t-0.moved-delete")).await.unwrap();
        });
        node.ended().await;
    });
    finished.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(violated.try_iter().collect::<Vec<_>>(), [vec![], vec![], vec![], vec![RECORDS]]);
}

/// Creates an empty log of one partition on each of two disks.
async fn two_logs(rt: &impl Runtime) -> PartitionKey {
    let topic = TopicId(Uuid::from_random_bits(1, 2));
    create_replica_dir(rt.disk(), "t-0", topic).await;
    create_replica_dir(&rt.open_disk(Path::new("/second"), false).await.unwrap(), "t-0", topic).await;
    PartitionKey { topic, index: PartitionIndex(0) }
}

fn opened(partition: PartitionKey, directory: usize) -> Event {
    let (directory, start, end) = (Some(directory), Offset::ZERO, LogEnd(Offset::ZERO));
    Event::Recovered { partition, directory, start, end, truncated_bytes: 0, clean: false }
}

/// Passes on whether each opened log is a second one, and the disk that is compared from then on.
struct Opened(Reports, Sender<(bool, Option<usize>)>);

impl MachineObserver for Opened {
    fn removed(&mut self, _: u64, _: &Removal<'_>) {}

    fn reported(&mut self, _: u64, event: &Event, disks: DiskViews<'_>) {
        let Event::Recovered { partition, directory: Some(directory), .. } = *event else { return };
        let is_second = self.0.is_second_log(partition, directory, disks);
        self.0.event(event, disks);
        self.1.send((is_second, self.0.disk_of(partition))).unwrap();
    }
}

#[test]
fn of_two_logs_of_a_partition_the_opened_one_is_compared() {
    let (sender, seen) = channel();
    let finished = run_seed(0, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        node.add_disk("/second");
        node.set_observer(Opened(Reports::default(), sender));
        node.boot(|rt| async move {
            let partition = two_logs(&rt).await;
            let open = |directory| rt.report(opened(partition, directory));
            open(1);
            open(0);
            rt.disk().rename(Path::new("t-0"), Path::new("t-0.moved-delete")).await.unwrap();
            open(1);
        });
        node.ended().await;
    });
    finished.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(seen.try_iter().collect::<Vec<_>>(), [(false, Some(1)), (true, Some(0)), (false, Some(1))]);
}

#[test]
fn fsync_is_that_of_the_second_log_once_the_first_has_left() {
    let (sender, violated) = channel();
    let finished = run_seed(0, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        node.add_disk("/second");
        node.set_observer(Violated(Reports::default(), sender));
        node.boot(|rt| async move {
            let partition = two_logs(&rt).await;
            let synced = Event::Synced { partition, end: DurableEnd(Offset(3)) };
            let events = [
                opened(partition, 0),
                opened(partition, 1),
                synced.clone(),
                Event::Left { partition },
                synced,
            ];
            events.into_iter().for_each(|event| rt.report(event));
        });
        node.ended().await;
    });
    finished.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(violated.try_iter().collect::<Vec<_>>(), [vec![], vec![], vec![], vec![], vec![RECORDS]]);
}
