//! Tests tiered topics on disks that are full, or nearly so.

use super::fixture::{Tiered, run_with};
use super::{ALWAYS, offset};
use model::time::Duration;
use protocol::ErrorCode;
use sim_runtime::bucket::BucketParams;

pub(super) const RESERVE: &[(&str, &str)] = &[
    ("tidemark.disk.reserve.bytes", "800000"),
    ("tidemark.journal.bytes", "200000"),
    ("log.segment.delete.delay.ms", "3600000"),
];

/// Leaves a node one and a half times its reserve, including the reserve's files.
pub(super) fn nearly_fill(tiered: &Tiered, node: usize) {
    let disk = tiered.cluster.nodes[node].disk();
    let files = disk.live();
    let reserve = files.files().filter(|(path, _)| path.to_string_lossy().starts_with(".tidemark-reserve"));
    let capacity = disk.used_bytes() - reserve.map(|(_, len)| len).sum::<u64>() + 1_200_000;
    disk.adjust(|params| params.capacity_bytes = capacity);
}

#[test]
fn nearly_full_disk_deletes_the_copied_segments_and_no_others() {
    for leads in [false, true] {
        run_with(32, RESERVE, &[("local.retention.bytes", "-1")], move |mut tiered| async move {
            tiered.write(21).await;
            tiered.copied(4).await;
            tiered.configure(&[("remote.log.copy.disable", "true")]).await;
            tiered.write(15).await;
            let (full, all) =
                ((tiered.cluster.leader().await.0 + usize::from(!leads)) % 3, tiered.segments(0));
            nearly_fill(&tiered, full);
            tiered.cluster.seconds(15).await;
            for node in 0..3 {
                assert_eq!(tiered.segments(node), all[if node == full { 4 } else { 0 }..], "node {node}");
            }
            tiered.write(1).await;
            tiered.check_all().await;
        });
    }
}

/// A roll on a full disk writes no snapshot.
#[test]
fn last_copied_segment_is_deleted_although_the_next_has_no_producer_snapshot() {
    run_with(37, RESERVE, &[("local.retention.bytes", "-1")], |mut tiered| async move {
        tiered.write(21).await;
        tiered.copied(4).await;
        tiered.configure(&[("remote.log.copy.disable", "true")]).await;
        tiered.write(15).await;
        tiered.cluster.seconds(70).await;
        let (snapshot, all) = (format!("t-0/{:020}.snapshot", 20), tiered.segments(0));
        tiered.restart_without(|_, path| path.ends_with(&snapshot)).await;
        assert!(!tiered.cluster.nodes[0].disk().live().files().any(|(path, _)| path.ends_with(&snapshot)));
        nearly_fill(&tiered, 0);
        tiered.until("the segment stays", || tiered.segments(0) == all[4..]).await;
        tiered.restart(0, false);
        tiered.all_in_sync().await;
        tiered.check_all().await;
    });
}

#[test]
fn nearly_full_leader_copies_without_the_lag() {
    let configs =
        [("local.retention.bytes", "-1"), ("remote.copy.lag.bytes", "-1"), ("remote.copy.lag.ms", "-1")];
    run_with(33, RESERVE, &configs, |mut tiered| async move {
        tiered.write(21).await;
        tiered.cluster.seconds(20).await;
        assert_eq!(tiered.objects(""), [""; 0]);
        let leader = tiered.cluster.leader().await.0;
        nearly_fill(&tiered, leader);
        tiered.until("the leader keeps its segments", || tiered.segments(leader) == [20]).await;
        tiered.check_all().await;
    });
}

/// Produces until all disks are full.
async fn fill(tiered: &Tiered) {
    tiered.all_in_sync().await;
    for disk in tiered.cluster.nodes.iter().map(|node| node.disk()) {
        disk.adjust(|params| params.capacity_bytes = disk.used_bytes() + 1_500_000);
    }
    for _ in 0..3 {
        while tiered.cluster.append(50, 2_000).await == ErrorCode::None {
            tiered.cluster.world.sleep(Duration::from_millis(100)).await;
        }
        tiered.cluster.seconds(5).await;
    }
    assert_eq!(tiered.cluster.append(1, 2_000).await, ErrorCode::KafkaStorageError);
}

#[test]
fn full_cluster_recovers_when_the_store_is_back_or_tiering_is_enabled() {
    for enabled in ["true", "false"] {
        let configs = [("internal.segment.bytes", "100000"), ("remote.storage.enable", enabled)];
        run_with(34, RESERVE, &configs, |tiered| async move {
            tiered.bucket.set_params(BucketParams { unavailable_ppm: ALWAYS, ..Default::default() });
            fill(&tiered).await;
            tiered.bucket.set_params(BucketParams::default());
            assert_eq!(tiered.configure(&[("remote.storage.enable", "true")]).await, ErrorCode::None);
            tiered.offloaded().await;
            tiered.all_in_sync().await;
            tiered.cluster.produce(1, 1).await;
        });
    }
}

#[test]
fn delete_records_without_space_for_its_checkpoint_leaves_no_gap() {
    let settings = [("tidemark.disk.reserve.bytes", "0"), ("tidemark.journal.bytes", "0")];
    for copied in [0, 2] {
        run_with(35, &settings, &[], move |mut tiered| async move {
            tiered.reassign(&[2]).await;
            tiered.write(5 * copied + 1).await;
            tiered.copied(copied).await;
            tiered.cluster.seconds(5).await;
            tiered.bucket.set_params(BucketParams { unavailable_ppm: ALWAYS, ..Default::default() });
            tiered.write(20).await;
            tiered.cluster.seconds(5).await;
            let disk = tiered.cluster.nodes[1].disk();
            disk.adjust(|params| params.capacity_bytes = 1);
            assert!(tiered.cluster.delete(1, 5 * copied as i64 + 10).await.is_err());
            tiered.cluster.nodes[1].power_loss();
            disk.adjust(|params| params.capacity_bytes = 1 << 30);
            tiered.bucket.set_params(BucketParams::default());
            tiered.cluster.boot(1);
            tiered.cluster.seconds(30).await;
            let start = offset(&tiered, -2).await;
            assert_eq!(tiered.read(1, start).await, tiered.committed[start as usize..]);
        });
    }
}

#[test]
fn full_cluster_recovers_after_restarts() {
    for restarted in [&[1][..], &[0, 1, 2]] {
        run_with(36, RESERVE, &[("internal.segment.bytes", "100000")], move |tiered| async move {
            tiered.bucket.set_params(BucketParams { unavailable_ppm: ALWAYS, ..Default::default() });
            fill(&tiered).await;
            for node in restarted {
                tiered.cluster.nodes[*node].power_loss();
                tiered.cluster.seconds(12).await;
                tiered.cluster.boot(*node);
                tiered.cluster.seconds(3).await;
            }
            tiered.bucket.set_params(BucketParams::default());
            tiered.offloaded().await;
            tiered.all_in_sync().await;
            tiered.cluster.produce(1, 1).await;
        });
    }
}
