//! Tests that the leaders list the remote segments again after `__remote_log_metadata` has lost them.

use super::fixture::{TIERED, Tiered, run, run_with};
use super::owner::accept;
use super::{ALWAYS, delete_topic, offset, step};
use crate::retention::{LATEST, LIST, PARTITION, topic};
use ::client::single;
use ::runtime::store::ObjectKey;
use bytes::Bytes;
use protocol::ErrorCode;
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use sim_runtime::bucket::BucketParams;
use std::path::Path;

const NAME: &str = "__remote_log_metadata";
const EARLIEST: i64 = -2;
const DELETABLE: &[(&str, &str)] = &[("tidemark.delete.internal.topics.enable", "true")];

fn is_list(path: &Path) -> bool {
    path.to_string_lossy().starts_with(NAME)
}

/// The list, the topic's directory and its log start offset.
fn is_list_or_log(path: &Path) -> bool {
    is_list(path) || path.starts_with("t-0") || path.ends_with("log-start-offset-checkpoint")
}

async fn failing(tiered: &Tiered) -> u64 {
    tiered.cluster.sum(&[0, 1, 2], "tidemark_remote_store_failing").await.unwrap()
}

fn replace(tiered: &Tiered, name: &str, content: Option<Bytes>) {
    tiered.bucket.set_object(&ObjectKey::new(name).unwrap(), content);
}

/// Shuts the cluster down cleanly. Otherwise its journals would restore lost files.
async fn stop(tiered: &Tiered) {
    for (at, node) in tiered.cluster.nodes.iter().enumerate() {
        node.kill();
        tiered.cluster.boot_for(at, Some(if at == 0 { 40 } else { 30 }));
    }
    for node in &tiered.cluster.nodes {
        node.ended().await;
    }
}

/// Starts the cluster without some files, and elects leaders as the manual says.
async fn start_without(tiered: &Tiered, is_lost: impl Fn(&Path) -> bool) {
    tiered.boot_without(|_, path| is_lost(path));
    tiered.cluster.seconds(20).await;
    let request = ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 30_000 };
    tiered.cluster.call(0, 2, &request).await;
}

async fn erase(tiered: &Tiered, is_lost: impl Fn(&Path) -> bool) {
    stop(tiered).await;
    start_without(tiered, is_lost).await;
}

/// Deletes the list while the brokers run, and gives the leaders time to rebuild it.
async fn delete_list(tiered: &Tiered) {
    let request =
        DeleteTopicsRequest { topic_names: vec![NAME.into()], timeout_ms: 5000, ..Default::default() };
    assert_eq!(tiered.cluster.call(0, 5, &request).await.responses[0].error_code, 0);
    tiered.cluster.seconds(30).await;
}

/// Writes transactions and other records, and waits until the store has all of them. Returns the end offset.
async fn fill(tiered: &mut Tiered) -> i64 {
    for number in 0..60 {
        step(tiered, number * 37).await;
    }
    while tiered.end_transaction(false).await {}
    tiered.configure(&[("local.retention.ms", "1000")]).await;
    tiered.until("a local record stays", || tiered.cluster.stored() == [(0, 1); 3]).await;
    tiered.configure(&[("local.retention.ms", "-2")]).await;
    tiered.cluster.seconds(10).await;
    offset(tiered, LATEST).await
}

/// Checks that the cluster changes no object before the operator's command, and then runs that.
async fn accept_after_a_while(tiered: &Tiered) {
    let objects = tiered.objects("");
    tiered.cluster.seconds(60).await;
    assert_eq!((tiered.objects(""), failing(tiered).await), (objects, 3));
    accept(tiered).await;
    tiered.all_in_sync().await;
    tiered.cluster.seconds(15).await;
}

/// Checks that the log continues at `end`, and that the topic has the list too, and not only the catalogs.
async fn check(tiered: &mut Tiered, end: i64) {
    tiered.write(12).await;
    assert_eq!(offset(tiered, LATEST).await, end + 12);
    tiered.offloaded().await;
    tiered.check_all().await;
    assert_eq!(failing(tiered).await, 0);
    tiered.cluster.seconds(10).await;
    tiered.restart_without(|_, _| false).await;
    tiered.check_all().await;
}

#[test]
fn cluster_without_its_list_and_its_segments_serves_every_remote_record() {
    let losses: [fn(&Path) -> bool; 3] =
        [is_list, |path| is_list(path) || path.ends_with("t-0/leader-epoch-checkpoint"), is_list_or_log];
    for (seed, is_lost) in (200..).zip(losses) {
        run(seed, move |mut tiered| async move {
            let end = fill(&mut tiered).await;
            erase(&tiered, is_lost).await;
            accept_after_a_while(&tiered).await;
            check(&mut tiered, end).await;
        });
    }
}

#[test]
fn running_cluster_rebuilds_a_deleted_list_by_itself() {
    run_with(203, DELETABLE, &[], |mut tiered| async move {
        let end = fill(&mut tiered).await;
        delete_list(&tiered).await;
        check(&mut tiered, end).await;
    });
}

#[test]
fn leader_that_has_never_rolled_lists_the_segments_of_its_predecessor_again() {
    run_with(230, DELETABLE, &[("local.retention.bytes", "-2")], |mut tiered| async move {
        tiered.elect(&[1, 2, 3]).await;
        tiered.write(16).await;
        tiered.copied(3).await;
        assert_eq!(tiered.configure(&[("internal.segment.bytes", "10000000")]).await, ErrorCode::None);
        tiered.restart(1, true);
        tiered.all_in_sync().await;
        tiered.elect(&[2, 1, 3]).await;
        assert_eq!((tiered.cluster.leader().await.0, tiered.segments(1)), (1, vec![0]));
        delete_list(&tiered).await;
        // The leader deletes only the segments that it has listed.
        assert_eq!(tiered.cluster.delete(1, 10).await, Ok(10));
        tiered.copied(1).await;
        assert_eq!((tiered.objects("").len(), tiered.segments(1)), (3, vec![0]));
    });
}

#[test]
fn older_copy_of_the_list_gets_the_later_segments_and_no_deleted_one() {
    run(204, |mut tiered| async move {
        tiered.write(16).await;
        tiered.copied(3).await;
        // The older list has the start of the next copy, and not its end.
        tiered.bucket.set_params(BucketParams { delay_us: (3_000_000, 3_000_000), ..Default::default() });
        tiered.write(5).await;
        tiered.until("the upload does not start", || tiered.objects(".log").len() == 4).await;
        let backups = Vec::from_iter(tiered.cluster.nodes.iter().map(|node| node.disk().live()));
        tiered.bucket.set_params(BucketParams::default());
        tiered.write(10).await;
        tiered.copied(6).await;
        assert_eq!(tiered.cluster.delete(tiered.cluster.leader().await.0, 17).await, Ok(17));
        tiered.copied(3).await;
        stop(&tiered).await;
        for (node, backup) in tiered.cluster.nodes.iter().zip(&backups) {
            let mut files = node.disk().durable();
            let mut kept = Vec::new();
            for (image, has_list) in [(&files, false), (backup, true)] {
                let paths = image.files().map(|(path, _)| path).filter(|path| is_list(path) == has_list);
                kept.extend(paths.map(|path| (path.display().to_string(), image.read(path).unwrap())));
            }
            files.set_files(kept);
            node.disk().load(&files);
        }
        start_without(&tiered, |_| false).await;
        accept_after_a_while(&tiered).await;
        assert_eq!((offset(&tiered, EARLIEST).await, failing(&tiered).await), (17, 0));
        assert_eq!(tiered.read(0, 17).await, tiered.committed[17..]);
    });
}

#[test]
fn segments_that_are_still_local_are_not_copied_again() {
    run_with(205, &[], &[("local.retention.bytes", "-1")], |mut tiered| async move {
        tiered.write(200).await;
        tiered.copied(39).await;
        let objects = tiered.objects("");
        erase(&tiered, is_list).await;
        accept_after_a_while(&tiered).await;
        tiered.configure(&[("local.retention.bytes", "1")]).await;
        tiered.offloaded().await;
        assert_eq!(tiered.objects(""), objects);
        tiered.check_all().await;
    });
}

#[test]
fn deleted_records_do_not_return_to_a_log_that_has_lost_its_start_offset() {
    // The last manifest has the first start offset. Only the missing objects show the second one.
    for (seed, later, start) in [(206, 0, 12), (207, 20, 20)] {
        run(seed, move |mut tiered| async move {
            tiered.write(21).await;
            tiered.copied(4).await;
            let (name, content) =
                tiered.bucket.objects().into_iter().find(|it| it.0.ends_with(".log")).unwrap();
            assert_eq!(tiered.cluster.delete(tiered.cluster.leader().await.0, 12).await, Ok(12));
            tiered.write(10).await;
            tiered.cluster.seconds(10).await;
            tiered.cluster.delete(tiered.cluster.leader().await.0, later).await.unwrap();
            tiered.cluster.seconds(10).await;
            let objects = tiered.objects("");
            // Its deletion has not finished.
            replace(&tiered, &name, Some(content));
            erase(&tiered, is_list_or_log).await;
            accept_after_a_while(&tiered).await;
            assert_eq!([offset(&tiered, EARLIEST).await, offset(&tiered, LATEST).await], [start, 30]);
            assert_eq!(tiered.read(0, start).await, tiered.committed[start as usize..30]);
            assert_eq!((tiered.objects(""), failing(&tiered).await), (objects, 0));
        });
    }
}

#[test]
fn unreadable_manifest_hides_only_its_own_segment_and_keeps_its_offsets() {
    run(208, |mut tiered| async move {
        tiered.write(21).await;
        tiered.copied(4).await;
        let (names, objects) = (tiered.objects(".rsm-manifest"), tiered.bucket.objects());
        [0, 3].into_iter().for_each(|at| replace(&tiered, &names[at], Some("{".into())));
        // Aiven's plugin writes no checksums.
        let plain = str::from_utf8(&objects[&names[1]]).unwrap().replace("\"tidemark\"", "\"unknown\"");
        replace(&tiered, &names[1], Some(plain.into()));
        erase(&tiered, is_list_or_log).await;
        tiered.cluster.seconds(60).await;
        accept(&tiered).await;
        tiered.cluster.seconds(60).await;
        let leader = tiered.cluster.leader().await.0;
        assert_ne!(tiered.fetch(leader, 15).await.error_code, 0, "the leader would reuse offset 15");

        replace(&tiered, &names[3], Some(objects[&names[3]].clone()));
        tiered.all_in_sync().await;
        tiered.committed.truncate(20);
        assert_eq!(tiered.read(leader, 5).await, tiered.committed[5..]);
        assert_eq!(
            ErrorCode::from_code(tiered.fetch(leader, 0).await.error_code),
            ErrorCode::KafkaStorageError
        );
        replace(&tiered, &names[0], Some(objects[&names[0]].clone()));
        tiered.check_all().await;
    });
}

/// Both clusters use the same offsets in the same leader epoch.
#[test]
fn restored_backup_serves_its_own_records_and_not_those_of_the_original() {
    run(209, |mut tiered| async move {
        tiered.write(13).await;
        tiered.copied(2).await;
        tiered.cluster.seconds(5).await;
        let backups = Vec::from_iter(tiered.cluster.nodes.iter().map(|node| node.disk().live()));
        for _ in 0..2 {
            for (node, backup) in tiered.cluster.nodes.iter().zip(&backups) {
                node.power_loss();
                node.disk().load(backup);
            }
            (0..3).for_each(|node| tiered.cluster.boot(node));
            tiered.all_in_sync().await;
            tiered.committed.truncate(13);
            tiered.use_new_producer();
            tiered.write(20).await;
            tiered.cluster.seconds(30).await;
            accept(&tiered).await;
            tiered.offloaded().await;
            tiered.cluster.seconds(10).await;
        }
        tiered.check_all().await;
        assert_eq!(tiered.objects(".log").len(), 2 + 4 + 4);
    });
}

/// A store of release 0.3.0 has no generations.
#[test]
fn copy_from_before_the_first_segment_takes_no_store_without_generations() {
    run(212, |mut tiered| async move {
        tiered.cluster.seconds(20).await;
        let copy = tiered.copy(&[]);
        tiered.write(11).await;
        tiered.copied(2).await;
        tiered.cluster.nodes.iter().for_each(|node| node.power_loss());
        tiered.cluster.seconds(1).await;
        let entries = || tiered.bucket.objects().into_keys().filter(|it| it.starts_with("p/tidemark-owner/"));
        entries().for_each(|name| replace(&tiered, &name, None));
        (0..3).for_each(|node| copy.cluster.boot(node));
        copy.cluster.seconds(60).await;
        assert_eq!((entries().count(), failing(&copy).await), (0, 3));
    });
}

#[test]
fn objects_of_a_former_topic_with_the_same_name_are_neither_served_nor_deleted() {
    run(210, |mut tiered| async move {
        tiered.write(21).await;
        tiered.copied(4).await;
        let mut former = tiered.bucket.objects();
        former.retain(|name, _| name.starts_with("p/t-"));
        delete_topic(&tiered).await;
        tiered.copied(0).await;
        tiered.cluster.create("t", 1, TIERED).await;
        tiered.committed.clear();
        tiered.use_new_producer();
        tiered.write(11).await;
        tiered.copied(2).await;
        tiered.cluster.seconds(10).await;
        former.iter().for_each(|(name, content)| replace(&tiered, name, Some(content.clone())));
        erase(&tiered, is_list).await;
        accept_after_a_while(&tiered).await;
        tiered.cluster.seconds(130).await;
        tiered.check_all().await;
        assert_eq!(tiered.objects(".log").len(), 4 + 2);
    });
}

#[test]
fn empty_log_leads_while_the_store_fails_unless_the_list_is_erased() {
    for erases in [false, true] {
        run(211, move |mut tiered| async move {
            match erases {
                true => tiered.write(11).await,
                false => tiered.reassign(&[2]).await,
            }
            tiered.cluster.seconds(20).await;
            stop(&tiered).await;
            tiered.bucket.set_params(BucketParams { unavailable_ppm: ALWAYS, ..Default::default() });
            start_without(&tiered, |path| erases && is_list_or_log(path)).await;
            tiered.cluster.seconds(60).await;
            let leader = tiered.cluster.leader().await.0;
            let request = single::list_offsets(&topic(), PARTITION, LATEST);
            let response = tiered.cluster.call(leader, LIST, &request).await;
            assert_eq!(single::listed(&response).unwrap().error_code != 0, erases);
        });
    }
}
