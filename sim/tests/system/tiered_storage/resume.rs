//! Tests that an only replica which has lost local data keeps its remote records and their offsets.

use super::fixture::{Tiered, run, run_with};
use crate::retention::LATEST;
use ::runtime::Runtime;
use log::PartitionName;
use log::offline::DataDir;
use model::Uuid;
use std::path::Path;

/// Broker 2 has the only replica, so that the controller keeps running.
const NODE: usize = 1;

/// Writes 23 records, of which the store gets 20, and stops the broker.
async fn fill(tiered: &mut Tiered) {
    tiered.reassign(&[2]).await;
    tiered.write(23).await;
    tiered.copied(4).await;
    tiered.cluster.seconds(10).await;
    tiered.cluster.nodes[NODE].kill();
    tiered.cluster.seconds(15).await;
    tiered.cluster.boot_for(NODE, Some(30));
    tiered.cluster.nodes[NODE].ended().await;
}

fn remove(tiered: &Tiered, is_lost: impl Fn(&str) -> bool) {
    let disk = tiered.cluster.nodes[NODE].disk();
    let is_selected = |path: &&Path| path.to_str().unwrap().strip_prefix("t-0/").is_some_and(&is_lost);
    disk.live().files().map(|(path, _)| path).filter(is_selected).for_each(|path| disk.delete(path));
}

/// Runs `tidemark log salvage`, and starts the broker.
async fn salvage(tiered: &Tiered, discards: bool) {
    let node = &tiered.cluster.nodes[NODE];
    node.boot(move |runtime| async move {
        let mut data =
            DataDir::open(runtime.disk().clone(), runtime.boot(runtime.disk()).as_deref()).await.unwrap();
        let (name, replicas) = (PartitionName::from_dir("t-0").unwrap(), data.replicas().await.unwrap());
        if discards {
            data.discard(&name, &replicas, Uuid([1; 16])).await.unwrap();
        } else {
            let mut check = data.check_log(&name.dir()).await.unwrap();
            data.salvage(&name, &mut check, &replicas).await.unwrap();
        }
    });
    node.ended().await;
    tiered.cluster.boot(NODE);
}

/// The log must end at `end` with the first `kept` records, also after more copies and a power loss.
async fn check(mut tiered: Tiered, end: i64, kept: usize) {
    tiered.committed.truncate(kept);
    tiered.use_new_producer();
    tiered.write(1).await;
    assert_eq!(tiered.cluster.offset(LATEST).await, end + 1);
    assert_eq!(tiered.read(NODE, 0).await, tiered.committed);
    tiered.write(12).await;
    tiered.until("no further segment is copied", || tiered.objects(".rsm-manifest").len() >= 6).await;
    tiered.restart(NODE, false);
    tiered.write(1).await;
    assert_eq!(tiered.read(NODE, 0).await, tiered.committed);
    let mark = || tiered.cluster.nodes[NODE].disk().live().read("t-0/lost-offsets".as_ref());
    tiered.until("the log stays marked", || mark().is_none()).await;
}

#[test]
fn salvaged_log_without_segments_serves_the_remote_ones_and_reuses_no_offset() {
    let losses: [fn(&str) -> bool; 2] = [|name| name.ends_with(".log"), |_| true];
    for (seed, is_lost) in (120..).zip(losses) {
        run(seed, move |mut tiered| async move {
            fill(&mut tiered).await;
            remove(&tiered, is_lost);
            salvage(&tiered, false).await;
            check(tiered, 23, 20).await;
        });
    }
}

#[test]
fn salvaged_gap_is_served_from_the_store() {
    for (seed, base) in [(122, 0), (123, 10)] {
        run_with(seed, &[], &[("local.retention.bytes", "-1")], move |mut tiered| async move {
            fill(&mut tiered).await;
            remove(&tiered, |name| name == format!("{base:020}.log"));
            salvage(&tiered, false).await;
            check(tiered, 23, 23).await;
        });
    }
}

#[test]
fn replica_that_is_elected_with_the_prefix_of_a_corrupt_log_continues_after_its_remote_segments() {
    let configs = [("unclean.leader.election.enable", "true"), ("local.retention.bytes", "-1")];
    run_with(126, &[], &configs, |mut tiered| async move {
        fill(&mut tiered).await;
        remove(&tiered, |name| name.get(..20).and_then(|base| base.parse().ok()) >= Some(10));
        tiered.cluster.boot(NODE);
        check(tiered, 20, 20).await;
    });
}

#[test]
fn discarded_replica_continues_after_its_remote_segments() {
    run(124, |mut tiered| async move {
        fill(&mut tiered).await;
        salvage(&tiered, true).await;
        check(tiered, 20, 20).await;
    });
}

#[test]
fn replica_that_is_elected_with_an_empty_disk_continues_after_its_remote_segments() {
    run_with(125, &[], &[("unclean.leader.election.enable", "true")], |mut tiered| async move {
        fill(&mut tiered).await;
        tiered.restart(NODE, true);
        check(tiered, 20, 20).await;
    });
}
