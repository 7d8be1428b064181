//! Tests that a report is a violation only until the files that it describes are fsynced.

use super::*;
use model::{LeaderEpoch, LogEnd, Offset, Timestamp};
use records::batch::BatchBuilder;
use runtime::{Disk, File, OpenMode, Runtime};
use sim_runtime::disk::{DiskViews, Removal};
use sim_runtime::runtime::{MachineObserver, WorldParams, run_seed};
use std::path::Path;
use std::sync::mpsc::{Sender, channel};

struct Violated(Reports, Sender<Vec<Rule>>);

impl MachineObserver for Violated {
    fn removed(&mut self, _: u64, _: &Removal<'_>) {}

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
            let recovered = Event::Recovered { partition, start, end, truncated_bytes: 0, clean: false };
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
