//! Tests that of a cluster and its copies, only one changes the store.

use super::delete_topic;
use super::fixture::{Tiered, run};
use ::runtime::store::ObjectKey;

const ENTRIES: &str = "p/tidemark-owner/";

/// The operator confirms that this cluster replaces the store's owner.
pub(super) async fn accept(tiered: &Tiered) {
    let generation = |name: &str| {
        let mut parts = name.strip_prefix(ENTRIES)?.split('.');
        Some((parts.next()?.parse::<u64>().ok()?, parts.next()?.to_owned()))
    };
    let (generation, id) = tiered.bucket.objects().keys().filter_map(|it| generation(it)).max().unwrap();
    let history = format!("{id}:{generation}");
    tiered.cluster.configure(&[("tidemark.remote.storage.accept.history", &history)]).await;
}

async fn failing(tiered: &Tiered) -> u64 {
    tiered.cluster.sum(&[0, 1, 2], "tidemark_remote_store_failing").await.unwrap()
}

async fn start(tiered: &Tiered) {
    (0..3).for_each(|node| tiered.cluster.boot(node));
    tiered.all_in_sync().await;
}

async fn filled(tiered: &mut Tiered) {
    tiered.write(21).await;
    tiered.offloaded().await;
    tiered.cluster.seconds(20).await;
}

/// Checks that a copy reads the store, reports that it is no owner, and neither writes nor deletes.
async fn check_refused(copy: &mut Tiered) {
    let objects = copy.objects("");
    copy.write(10).await;
    copy.cluster.seconds(40).await;
    copy.check_all().await;
    delete_topic(copy).await;
    copy.cluster.seconds(40).await;
    assert_eq!((copy.objects(""), failing(copy).await), (objects, 3));
}

async fn check_owner(tiered: &mut Tiered) {
    let count = tiered.objects(".rsm-manifest").len();
    tiered.write(10).await;
    tiered.copied(count + 2).await;
    tiered.check_all().await;
    assert_eq!(failing(tiered).await, 0);
}

#[test]
fn fresh_copy_of_a_running_cluster_changes_nothing() {
    run(110, |mut tiered| async move {
        filled(&mut tiered).await;
        let mut copy = tiered.copy(&[]);
        start(&copy).await;
        check_refused(&mut copy).await;
        check_owner(&mut tiered).await;
    });
}

#[test]
fn copy_in_other_directories_changes_nothing_while_the_original_is_stopped() {
    run(111, |mut tiered| async move {
        filled(&mut tiered).await;
        tiered.cluster.nodes.iter().for_each(|node| node.kill());
        let mut copy = tiered.copy(&[("log.dirs", "/copy")]);
        start(&copy).await;
        check_refused(&mut copy).await;
        start(&tiered).await;
        check_owner(&mut tiered).await;
    });
}

#[test]
fn restored_backup_takes_the_store_only_after_the_operator_accepts_it() {
    run(112, |mut tiered| async move {
        filled(&mut tiered).await;
        let mut backup = tiered.copy(&[]);
        check_owner(&mut tiered).await;
        tiered.cluster.seconds(10).await;
        tiered.cluster.nodes.iter().for_each(|node| node.power_loss());
        start(&backup).await;
        backup.write(5).await;
        backup.cluster.seconds(60).await;
        assert_eq!((backup.objects(".log").len(), failing(&backup).await), (6, 3));
        accept(&backup).await;
        backup.copied(7).await;
        backup.cluster.seconds(10).await;
        check_owner(&mut backup).await;
        start(&tiered).await;
        check_refused(&mut tiered).await;
    });
}

/// A store of release 0.3.0 has no generations.
#[test]
fn store_without_generations_goes_to_the_cluster_that_knows_its_segments() {
    run(113, |mut tiered| async move {
        filled(&mut tiered).await;
        let mut copy = tiered.copy(&[]);
        check_owner(&mut tiered).await;
        tiered.cluster.nodes.iter().for_each(|node| node.power_loss());
        tiered.cluster.seconds(1).await;
        for name in tiered.bucket.objects().keys().filter(|name| name.starts_with(ENTRIES)) {
            tiered.bucket.set_object(&ObjectKey::new(name).unwrap(), None);
        }
        start(&copy).await;
        copy.cluster.seconds(40).await;
        assert_eq!(failing(&copy).await, 3);
        start(&tiered).await;
        check_owner(&mut tiered).await;
        check_refused(&mut copy).await;
    });
}
