//! Tests finished copies that the store loses while the replicas still have their segments.

use super::fixture::{Tiered, run_with};
use super::limits::COPY_RATE;
use super::offset;
use ::runtime::store::ObjectKey;
use bytes::Bytes;

const KEPT: &[(&str, &str)] = &[("local.retention.bytes", "-1")];

fn replace(tiered: &Tiered, suffix: &str, segment: usize, content: Option<Bytes>) {
    tiered.bucket.set_object(&ObjectKey::new(&tiered.objects(suffix)[segment]).unwrap(), content);
}

#[test]
fn replicas_keep_a_segment_that_the_store_lacks_until_it_is_copied_again() {
    run_with(80, &[], KEPT, |mut tiered| async move {
        tiered.write(16).await;
        tiered.copied(3).await;
        tiered.cluster.configure(&[(COPY_RATE, "1")]).await;
        tiered.write(5).await;
        tiered.copied(4).await;
        replace(&tiered, ".log", 1, None);
        tiered.configure(&[("local.retention.bytes", "1")]).await;
        tiered.cluster.seconds(30).await;
        (0..3).for_each(|node| assert_eq!(tiered.segments(node), [5, 10, 15, 20]));
        tiered.check_all().await;
        tiered.cluster.configure(&[(COPY_RATE, "1000000")]).await;
        tiered.offloaded().await;
        tiered.until("the lost copy stays", || tiered.objects("").len() == 3 * 4).await;
        tiered.check_all().await;
    });
}

#[test]
fn copy_is_replaced_whichever_object_is_missing_or_cut_short() {
    run_with(81, &[], KEPT, |mut tiered| async move {
        tiered.write(31).await;
        tiered.copied(6).await;
        replace(&tiered, ".log", 0, Some("short".into()));
        replace(&tiered, ".log", 1, None);
        replace(&tiered, ".indexes", 2, None);
        replace(&tiered, ".rsm-manifest", 4, None);
        tiered.configure(&[("local.retention.bytes", "1")]).await;
        tiered.offloaded().await;
        tiered.until("a lost copy stays", || tiered.objects("").len() == 3 * 6).await;
        (0..3).for_each(|node| tiered.restart(node, false));
        tiered.all_in_sync().await;
        assert_eq!(offset(&tiered, -2).await, 0);
        tiered.check_all().await;
    });
}

/// The leader's store looks like another one than that in which a follower has found its segments.
#[test]
fn leader_replaces_nothing_if_its_store_lacks_what_a_follower_relies_on() {
    run_with(82, super::full_disk::RESERVE, KEPT, |mut tiered| async move {
        tiered.write(16).await;
        tiered.copied(3).await;
        // Only node 1 gives up its segments.
        super::full_disk::nearly_fill(&tiered, 1);
        tiered.until("the follower keeps its segments", || tiered.segments(1) == [15]).await;
        tiered.cluster.nodes[1].disk().adjust(|params| params.capacity_bytes = 1 << 40);
        tiered.all_in_sync().await;
        tiered.elect(&[1, 2, 3]).await;
        let objects = tiered.bucket.objects();
        (0..9).for_each(|_| replace(&tiered, "", 0, None));
        tiered.configure(&[("local.retention.bytes", "1")]).await;
        tiered.cluster.seconds(60).await;
        assert_eq!((tiered.objects(""), tiered.segments(0)), (vec![], vec![0, 5, 10, 15]));
        for (name, content) in objects {
            tiered.bucket.set_object(&ObjectKey::new(&name).unwrap(), Some(content));
        }
        tiered.check_all().await;
    });
}

/// The store is first an empty mount point, and then one that Kafka has filled.
#[test]
fn store_without_an_owner_is_claimed_only_if_it_has_the_segments() {
    run_with(83, &[], &[], |mut tiered| async move {
        tiered.write(11).await;
        tiered.copied(2).await;
        let objects = tiered.bucket.objects();
        objects.keys().for_each(|name| tiered.bucket.set_object(&ObjectKey::new(name).unwrap(), None));
        tiered.restart_without(|_, _| false).await;
        tiered.write(10).await;
        tiered.cluster.seconds(20).await;
        assert_eq!(tiered.bucket.objects().len(), 0);
        for (name, content) in objects.into_iter().filter(|(name, _)| name.starts_with("p/t-")) {
            tiered.bucket.set_object(&ObjectKey::new(&name).unwrap(), Some(content));
        }
        tiered.copied(4).await;
        assert!(tiered.bucket.objects().contains_key("p/tidemark-owner.properties"));
        tiered.check_all().await;
    });
}

#[test]
fn new_replica_copies_the_segment_that_only_its_leader_has() {
    run_with(84, &[], &[("local.retention.bytes", "15000")], |mut tiered| async move {
        tiered.reassign(&[2]).await;
        tiered.write(41).await;
        tiered.copied(8).await;
        tiered.until("the leader keeps its segments", || tiered.segments(1) == [25, 30, 35, 40]).await;
        replace(&tiered, ".log", 6, None);
        tiered.reassign(&[3]).await;
        tiered.until("the replica does not move", || tiered.segments(1).is_empty()).await;
        assert_eq!(tiered.segments(2)[0], 30);
        assert_eq!(tiered.read(2, 0).await, tiered.committed);
    });
}
