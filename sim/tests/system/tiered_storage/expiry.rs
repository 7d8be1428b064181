//! Tests how the leader moves the log start offset, and what it deletes from the store.

use super::fixture::{Tiered, run, run_with};
use super::{ALWAYS, offset};
use ::runtime::store::ObjectKey;
use protocol::ErrorCode;
use sim_runtime::bucket::BucketParams;
use std::path::Path;

const EARLIEST: i64 = -2;
const LOG_STARTS: &str = "log-start-offset-checkpoint";
const EPOCHS: &str = "t-0/leader-epoch-checkpoint";

async fn delete_to(tiered: &Tiered, to: i64) {
    assert_eq!(tiered.cluster.delete(tiered.cluster.leader().await.0, to).await, Ok(to));
    tiered.cluster.seconds(10).await;
}

/// Whether the file belongs to a segment of the topic below this offset.
fn is_below(path: &Path, offset: i64) -> bool {
    let base = path.file_stem().and_then(|stem| stem.to_str()?.parse::<i64>().ok());
    path.starts_with("t-0") && base.is_some_and(|base| base < offset)
}

#[test]
fn more_segments_expire_than_one_batch_of_records_deletes() {
    run(50, |mut tiered| async move {
        tiered.write(5 * 70 + 1).await;
        tiered.copied(70).await;
        tiered.offloaded().await;
        tiered.configure(&[("retention.bytes", "10000")]).await;
        tiered.copied(2).await;
        tiered.until("objects stay", || tiered.objects("").len() == 3 * 2).await;
        assert_eq!(offset(&tiered, EARLIEST).await, 340);
        assert_eq!(tiered.read(0, 340).await, tiered.committed[340..]);
    });
}

#[test]
fn leader_with_an_outdated_log_start_passes_only_the_deleted_segments() {
    for loses_epochs in [false, true] {
        run(51, move |mut tiered| async move {
            tiered.write(41).await;
            tiered.copied(8).await;
            delete_to(&tiered, 10).await;
            tiered
                .restart_without(|_, path| {
                    path.ends_with(LOG_STARTS) || (loses_epochs && path.ends_with(EPOCHS))
                })
                .await;
            assert_eq!((offset(&tiered, EARLIEST).await, tiered.objects(".log").len()), (10, 6));
            assert_eq!(tiered.read(1, 10).await, tiered.committed[10..]);
        });
    }
}

#[test]
fn object_of_no_segment_is_deleted() {
    run(52, |mut tiered| async move {
        tiered.write(21).await;
        tiered.copied(4).await;
        let (name, content) = tiered.bucket.objects().into_iter().find(|it| it.0.ends_with(".log")).unwrap();
        delete_to(&tiered, 5).await;
        let kept = tiered.objects("");
        assert!(!kept.contains(&name));
        tiered.bucket.set_object(&ObjectKey::new(&name).unwrap(), Some(content));
        tiered.until("the object stays", || tiered.objects("") == kept).await;
        assert_eq!(tiered.read(0, 5).await, tiered.committed[5..]);
    });
}

/// Apache Kafka leaves this state: it has deleted segments, and has checkpointed no log start offset.
#[test]
fn log_start_passes_offsets_that_no_replica_and_no_store_has() {
    run_with(53, &[], &[("remote.storage.enable", "false")], |mut tiered| async move {
        tiered.write(21).await;
        delete_to(&tiered, 10).await;
        tiered.write(5).await;
        tiered.configure(&[("remote.storage.enable", "true")]).await;
        tiered.copied(3).await;
        tiered.restart_without(|_, path| path.ends_with(LOG_STARTS)).await;
        assert_eq!(offset(&tiered, EARLIEST).await, 10);
        assert_eq!(tiered.read(2, 10).await, tiered.committed[10..]);
    });
}

#[test]
fn leader_that_has_lost_its_first_segments_and_epochs_keeps_what_the_followers_have() {
    run_with(54, &[], &[("local.retention.bytes", "-1")], |mut tiered| async move {
        tiered.bucket.set_params(BucketParams { unavailable_ppm: ALWAYS, ..Default::default() });
        tiered.write(21).await;
        tiered.cluster.seconds(5).await;
        let is_lost = |path: &Path| {
            is_below(path, 10) || path.ends_with(EPOCHS) || path.ends_with("t-0/segment-list.deleted")
        };
        tiered.restart_without(|node, path| node == 0 && is_lost(path)).await;
        tiered.elect(&[1, 2, 3]).await;
        assert_eq!((tiered.cluster.leader().await.0, tiered.segments(0)[0]), (0, 10));
        // A replica that does not respond may have them too.
        (1..3).for_each(|node| tiered.cluster.nodes[node].power_loss());
        tiered.bucket.set_params(BucketParams::default());
        tiered.cluster.seconds(60).await;
        (1..3).for_each(|node| tiered.cluster.boot(node));
        tiered.until("the replica lacks its first segments", || tiered.segments(0).first() == Some(&0)).await;
        tiered.all_in_sync().await;
        assert_eq!(offset(&tiered, EARLIEST).await, 0);
        tiered.check_all().await;
    });
}

#[test]
fn objects_and_their_offsets_stay_after_the_loss_of_their_metadata_and_epochs() {
    run(55, |mut tiered| async move {
        tiered.write(21).await;
        tiered.copied(4).await;
        tiered.cluster.seconds(5).await;
        let objects = tiered.objects("");
        let is_metadata = |path: &Path| path.to_string_lossy().starts_with("__remote_log_metadata-");
        tiered.restart_without(|_, path| path.ends_with(EPOCHS) || is_metadata(path)).await;
        tiered.cluster.seconds(150).await;
        assert_eq!((offset(&tiered, EARLIEST).await, tiered.objects("")), (0, objects));
        assert_eq!(ErrorCode::from_code(tiered.fetch(0, 0).await.error_code), ErrorCode::KafkaStorageError);
    });
}

/// An operator starts the cluster from a backup of its disks.
#[test]
fn cluster_with_older_disks_keeps_the_newer_objects() {
    run(56, |mut tiered| async move {
        tiered.write(13).await;
        tiered.copied(2).await;
        tiered.cluster.seconds(5).await;
        let backups = Vec::from_iter(tiered.cluster.nodes.iter().map(|node| node.disk().live()));
        tiered.write(20).await;
        tiered.copied(6).await;
        let objects = tiered.objects("");
        for (node, backup) in tiered.cluster.nodes.iter().zip(&backups) {
            node.power_loss();
            node.disk().load(backup);
        }
        (0..3).for_each(|node| tiered.cluster.boot(node));
        tiered.all_in_sync().await;
        assert_eq!(offset(&tiered, -1).await, 13);
        super::owner::accept(&tiered).await;
        // Its own copies cover the offsets of the newer objects.
        tiered.use_new_producer();
        tiered.write(25).await;
        tiered.cluster.seconds(130).await;
        let kept = tiered.objects("");
        assert!(kept.len() > objects.len() && objects.iter().all(|it| kept.contains(it)), "{kept:?}");
    });
}

#[test]
fn upload_that_ends_after_tiering_is_disabled_leaves_no_object() {
    run(57, |mut tiered| async move {
        tiered.write(6).await;
        tiered.copied(1).await;
        let (name, content) = tiered.bucket.objects().into_iter().find(|it| it.0.ends_with(".log")).unwrap();
        tiered.bucket.set_params(BucketParams { delay_us: (2_000_000, 2_000_000), ..Default::default() });
        tiered.write(5).await;
        tiered.until("the upload does not start", || tiered.objects(".log").len() == 2).await;
        tiered.bucket.set_params(BucketParams::default());
        tiered
            .configure(&[("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true")])
            .await;
        tiered.cluster.seconds(20).await;
        assert_eq!(tiered.objects(""), [""; 0]);
        tiered.bucket.set_object(&ObjectKey::new(&name).unwrap(), Some(content));
        tiered.until("the object of a late put stays", || tiered.objects("").is_empty()).await;
    });
}

#[test]
fn outdated_epoch_checkpoint_hides_no_remote_record() {
    for keeps_batches in [true, false] {
        run(58, move |mut tiered| async move {
            tiered.write(13).await;
            let read =
                |node: usize| tiered.cluster.nodes[node].disk().live().read(Path::new(EPOCHS)).unwrap();
            let old = [0, 1, 2].map(read);
            tiered.restart(tiered.cluster.leader().await.0, false);
            tiered.all_in_sync().await;
            tiered.write(15).await;
            tiered.offloaded().await;
            if !keeps_batches {
                tiered.configure(&[("local.retention.bytes", "-2"), ("local.retention.ms", "1000")]).await;
                tiered.until("the active segment stays", || tiered.cluster.stored() == [(0, 1); 3]).await;
            }
            for (node, old) in tiered.cluster.nodes.iter().zip(old) {
                node.power_loss();
                node.disk().overwrite(Path::new(EPOCHS), old);
            }
            (0..3).for_each(|node| tiered.cluster.boot(node));
            tiered.all_in_sync().await;
            tiered.write(1).await;
            tiered.check_all().await;
        });
    }
}
