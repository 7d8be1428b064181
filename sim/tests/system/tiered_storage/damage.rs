//! Tests damaged local segments of a tiered log.

use super::fixture::{Tiered, run_with};
use protocol::messages::describe_corrupt_logs::DescribeCorruptLogsRequest;
use std::path::{Path, PathBuf};

/// No job runs again only because of its interval.
const RARELY: (&str, &str) = ("remote.log.manager.task.interval.ms", "3600000");
const NO_SCRUB: &[(&str, &str)] = &[RARELY, ("tidemark.scrub.bytes.per.second", "0")];
const SCRUB: &[(&str, &str)] = &[RARELY, ("tidemark.scrub.interval.ms", "1000")];
/// Every segment is within local retention.
const KEPT: &[(&str, &str)] = &[("local.retention.bytes", "-1")];
/// The base offset of the fourth segment, which starts with an abort marker, and those of the later ones.
const DAMAGED: i64 = 13;
const LATER: [i64; 3] = [19, 24, 29];
/// A position in the value of a segment's first record.
const VALUE: usize = 500;

#[derive(Clone, Copy, Debug)]
enum Damage {
    Flipped,
    Unreadable,
    Shortened,
    Missing,
    /// With its indexes, and with the producer snapshot at its start.
    AllFilesMissing,
    /// With the producer snapshot at its end, so that the next segment cannot become the first.
    MissingWithNextSnapshot,
}

fn file(base: i64, extension: &str) -> PathBuf {
    format!("t-0/{base:020}.{extension}").into()
}

/// Fills the first `replicas` nodes' logs, and waits until the records have left the tail caches.
async fn fill(tiered: &mut Tiered, replicas: usize) {
    tiered.reassign(&[1, 2, 3][..replicas]).await;
    tiered.write(8).await;
    tiered.write_in_transaction(0).await;
    tiered.write(4).await;
    tiered.end_transaction(false).await;
    tiered.write(19).await;
    tiered.copied(6).await;
    tiered.cluster.seconds(35).await;
    assert_eq!(tiered.segments(0), [&[0, 5, 10, DAMAGED][..], &LATER].concat());
}

fn damage(tiered: &Tiered, node: usize, base: i64, kind: Damage) {
    let (disk, path) = (tiered.cluster.nodes[node].disk(), file(base, "log"));
    let mut content = disk.live().read(&path).unwrap().to_vec();
    content[VALUE] ^= 1;
    match kind {
        Damage::Flipped => disk.overwrite(&path, content.into()),
        Damage::Unreadable => disk.make_unreadable(&path, VALUE as u64),
        Damage::Shortened => disk.overwrite(&path, content[..VALUE].to_vec().into()),
        Damage::Missing => disk.delete(&path),
        Damage::MissingWithNextSnapshot => {
            [path, file(LATER[0], "snapshot")].iter().for_each(|it| disk.delete(it))
        }
        Damage::AllFilesMissing => {
            let is_lost = |it: &&Path| it.with_extension("log") == path;
            disk.live().files().map(|(path, _)| path).filter(is_lost).for_each(|path| disk.delete(path));
        }
    }
}

/// Checks that each replica has only the `kept` segments, serves all records, and reports no corruption.
async fn check_repaired(tiered: &Tiered, replicas: usize, kept: &[i64]) {
    tiered.cluster.seconds(15).await;
    for node in 0..replicas {
        assert_eq!(tiered.segments(node), kept, "node {node}");
        assert_eq!(tiered.read(node, 0).await, tiered.committed, "node {node}");
        let status = tiered.cluster.call(node, 4, &DescribeCorruptLogsRequest::default()).await;
        assert_eq!(status.corrupt_logs, []);
    }
    assert_eq!(tiered.cluster.leader().await.1, replicas);
}

/// The repair must also last through a power loss.
async fn check_repaired_for_good(mut tiered: Tiered, replicas: usize, kept: &[i64]) {
    check_repaired(&tiered, replicas, kept).await;
    (0..replicas).for_each(|node| tiered.restart(node, false));
    tiered.write(1).await;
    check_repaired(&tiered, replicas, kept).await;
}

#[test]
fn damage_found_at_the_start_is_served_from_the_store() {
    for replicas in [1, 3] {
        for (kind, kept) in [
            (Damage::Shortened, &LATER[..]),
            (Damage::Missing, &LATER),
            (Damage::AllFilesMissing, &LATER),
            (Damage::MissingWithNextSnapshot, &LATER[1..]),
        ] {
            run_with(20, NO_SCRUB, KEPT, move |mut tiered| async move {
                fill(&mut tiered, replicas).await;
                for node in 0..replicas {
                    tiered.cluster.nodes[node].power_loss();
                    damage(&tiered, node, DAMAGED, kind);
                }
                (0..replicas).for_each(|node| tiered.cluster.boot(node));
                tiered.cluster.seconds(15).await;
                check_repaired_for_good(tiered, replicas, kept).await;
            });
        }
    }
}

#[test]
fn damage_found_by_the_scrub_is_served_from_the_store() {
    for (replicas, kind) in [(1, Damage::Flipped), (1, Damage::Unreadable), (3, Damage::Flipped)] {
        run_with(21, SCRUB, KEPT, move |mut tiered| async move {
            fill(&mut tiered, replicas).await;
            (0..replicas).for_each(|node| damage(&tiered, node, DAMAGED, kind));
            check_repaired_for_good(tiered, replicas, &LATER).await;
        });
    }
}

#[test]
fn damage_found_by_a_fetch_is_served_from_the_store() {
    for (replicas, kind) in
        [(1, Damage::Unreadable), (1, Damage::Shortened), (1, Damage::Missing), (3, Damage::Flipped)]
    {
        run_with(22, NO_SCRUB, KEPT, move |mut tiered| async move {
            fill(&mut tiered, replicas).await;
            for node in 0..replicas {
                damage(&tiered, node, DAMAGED, kind);
            }
            for node in 0..replicas {
                assert_ne!(tiered.fetch(node, DAMAGED + 1).await.error_code, 0, "{kind:?}");
            }
            check_repaired_for_good(tiered, replicas, &LATER).await;
        });
    }
}

/// The lost transaction index of a segment that the log has given up must not hold back `read_committed`.
#[test]
fn records_are_served_before_the_damaged_files_are_deleted() {
    run_with(23, NO_SCRUB, KEPT, |mut tiered| async move {
        tiered.configure(&[("file.delete.delay.ms", "3600000")]).await;
        fill(&mut tiered, 1).await;
        tiered.cluster.nodes[0].power_loss();
        damage(&tiered, 0, DAMAGED, Damage::AllFilesMissing);
        tiered.cluster.boot(0);
        tiered.cluster.seconds(30).await;
        assert_eq!((tiered.segments(0)[0], tiered.fetch(0, 0).await.error_code), (0, 0));
        assert_eq!(tiered.read(0, 0).await, tiered.committed);
    });
}

#[test]
fn damaged_segment_that_the_store_lacks_stays_and_delays_no_other_repair() {
    run_with(24, SCRUB, KEPT, |mut tiered| async move {
        fill(&mut tiered, 1).await;
        tiered.configure(&[("remote.log.copy.disable", "true")]).await;
        tiered.write(10).await;
        tiered.cluster.seconds(35).await;
        damage(&tiered, 0, 34, Damage::Flipped);
        tiered.cluster.seconds(10).await;
        damage(&tiered, 0, DAMAGED, Damage::Flipped);
        tiered.cluster.seconds(15).await;
        assert_eq!(tiered.segments(0), [&LATER[..], &[34, 39]].concat());
        let status = tiered.cluster.call(0, 4, &DescribeCorruptLogsRequest::default()).await;
        assert_eq!(status.corrupt_logs.len(), 1);
    });
}

#[test]
fn damaged_index_is_rebuilt_and_its_segment_stays() {
    run_with(25, SCRUB, &[KEPT, &[("index.interval.bytes", "1")]].concat(), |mut tiered| async move {
        fill(&mut tiered, 1).await;
        let (disk, before) = (tiered.cluster.nodes[0].disk(), tiered.segments(0));
        let intact = disk.live().read(&file(DAMAGED, "index")).unwrap();
        disk.overwrite(&file(DAMAGED, "index"), vec![7; intact.len()].into());
        check_repaired(&tiered, 1, &before).await;
        assert_eq!(disk.live().read(&file(DAMAGED, "index")), Some(intact));
    });
}

/// Without its segment list, such a log looks like one that has offloaded the segment.
#[test]
fn first_segment_that_the_store_lacks_is_fetched_from_another_replica() {
    let configs = [("remote.log.copy.disable", "true"), ("local.retention.bytes", "-2")];
    // Node 0 is the leader. In the last case, its successor lacks the segment too.
    for damaged in [&[0][..], &[1], &[0, 1]] {
        run_with(26, &[], &configs, move |mut tiered| async move {
            tiered.elect(&[1, 2, 3]).await;
            tiered.write(12).await;
            tiered.cluster.seconds(5).await;
            let is_lost = |path: &Path| {
                path.with_extension("log") == file(0, "log") || path == Path::new("t-0/segment-list.deleted")
            };
            tiered.boot_without(|node, path| damaged.contains(&node) && is_lost(path));
            assert_eq!(tiered.segments(damaged[0]), [5, 10]);
            let has_start = |node| tiered.segments(node).first() == Some(&0);
            tiered.until("a replica lacks the segment", || (0..3).all(has_start)).await;
            tiered.all_in_sync().await;
            tiered.check_all().await;
        });
    }
}
