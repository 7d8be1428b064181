//! Tests a log that is corrupt on one replica and intact on the others: which broker serves it, and that it
//! is repaired. `segment_repair` has further tests of open logs.

use crate::disk::{DiskOp, NextFailure, SimFile};
use crate::retention::{Fixture, SMALL, run};
use ::runtime::{Disk, DiskError, File, OpenMode, Runtime};
use bytes::Bytes;
use protocol::ErrorCode;
use std::path::PathBuf;

/// Two of the three replicas have to be in sync.
const CONFIGS: &[(&str, &str)] = &[SMALL, ("min.insync.replicas", "2")];
/// Seconds after which records are no longer read from the tail cache.
const COLD_AFTER: u64 = 35;
/// Seconds after which the recovery points have been checkpointed.
const CHECKPOINTED_AFTER: u64 = 130;
/// Seconds after which a restarted node is following.
const FOLLOWS_AFTER: u64 = 5;
/// Seconds after which a broker reports the same corrupt log to the controller again.
const RETRY_AFTER: u64 = 15;
/// Number of injected read failures, more than any retry limit.
const TRIES: usize = 100;
/// Number of unreadable logs that indicates a failing disk and not isolated bad sectors.
const MANY: i32 = 12;

impl Fixture {
    /// Returns the leader and the follower that is down.
    async fn produce_without_one_follower(&self) -> (usize, usize) {
        self.in_sync(3).await;
        self.produce(1, 1).await;
        let (leader, _) = self.leader().await;
        let stopped = if leader == 2 { 1 } else { 2 };
        self.nodes[stopped].kill();
        self.in_sync(2).await;
        self.produce(3, 100).await;
        self.seconds(COLD_AFTER).await;
        (leader, stopped)
    }

    async fn kill_follower_after_checkpoint(&self) -> usize {
        self.in_sync(3).await;
        self.produce(30, 1).await;
        self.seconds(CHECKPOINTED_AFTER).await;
        let follower = if self.leader().await.0 == 2 { 1 } else { 2 };
        self.nodes[follower].kill();
        follower
    }

    /// The non-empty segments on a node's disk, in offset order.
    fn segments(&self, node: usize) -> Vec<PathBuf> {
        let live = self.nodes[node].disk().live();
        let logs = live.files().filter(|(path, len)| {
            path.starts_with("t-0") && path.extension() == Some("log".as_ref()) && *len > 0
        });
        logs.map(|(path, _)| path.to_owned()).collect()
    }

    /// Fetches from a node while its read of the first segment fails, and returns the error code.
    async fn fetch_unreadable(&self, node: usize) -> ErrorCode {
        // The fetch reads the segment's first header, whose failure it tolerates, and then the batches.
        (0..2).for_each(|_| self.nodes[node].disk().fail_next(unreadable(&self.first_segment(node))));
        self.fetch_at(node, 0).await
    }

    fn first_segment(&self, node: usize) -> String {
        self.segments(node)[0].to_string_lossy().into_owned()
    }

    fn last_segment(&self, node: usize) -> String {
        self.segments(node).pop().unwrap().to_string_lossy().into_owned()
    }

    /// Makes reads fail on a node for paths that contain this string.
    fn fail_reads(&self, node: usize, path_contains: &str) {
        (0..TRIES).for_each(|_| self.nodes[node].disk().fail_next(unreadable(path_contains)));
    }

    /// Undoes `fail_reads`.
    fn restore_reads(&self, node: usize, path_contains: &str) {
        (0..TRIES).for_each(|_| self.nodes[node].disk().cancel_failure(&unreadable(path_contains)));
    }

    /// Durably modifies a file on a node whose broker is stopped.
    async fn modify_file<Fut>(
        &self,
        node: usize,
        path: PathBuf,
        change: impl FnOnce(SimFile) -> Fut + Send + 'static,
    ) where
        Fut: Future<Output = Result<(), DiskError>> + Send + 'static,
    {
        self.nodes[node].boot(move |runtime| async move {
            let file = runtime.disk().open(&path, OpenMode::Write).await.unwrap();
            change(file.clone()).await.unwrap();
            file.sync().await.unwrap();
        });
        self.nodes[node].ended().await;
    }

    /// Cuts a node's power and removes its first segment, as if the segment list did not have that yet.
    pub(super) async fn lose_first_segment(&self, node: usize) {
        self.nodes[node].power_loss();
        let first = self.segments(node).remove(0);
        self.nodes[node].boot(|runtime| async move {
            runtime.disk().remove_file(&first).await.unwrap();
            let _ = runtime.disk().remove_file("t-0/segment-list.deleted".as_ref()).await;
        });
        self.nodes[node].ended().await;
    }

    /// The files that a repair has set aside on a node.
    fn set_aside(&self, node: usize) -> Vec<String> {
        let live = self.nodes[node].disk().live();
        let paths = live.files().map(|(path, _)| path.to_string_lossy().into_owned());
        paths.filter(|path| path.ends_with(".corrupt")).collect()
    }

    pub(super) fn has_set_aside(&self, node: usize) -> bool {
        !self.set_aside(node).is_empty()
    }

    /// Waits until a node has set files aside, and then until the partition is whole.
    async fn wait_repaired(&self, node: usize) {
        for _ in 0..60 {
            if self.has_set_aside(node) {
                return self.wait_whole().await;
            }
            self.seconds(1).await;
        }
        panic!("nothing was set aside within a minute");
    }

    /// Waits until all replicas are in sync and readable from offset 0.
    pub(super) async fn wait_whole(&self) {
        for _ in 0..12 {
            self.seconds(FOLLOWS_AFTER).await;
            if self.leader().await.1 == 3 {
                for node in 0..3 {
                    assert_eq!(self.fetch_at(node, 0).await, ErrorCode::None, "node {node}");
                }
                return;
            }
        }
        panic!("the replica was not repaired within a minute");
    }
}

/// A read that fails.
fn unreadable(path_contains: &str) -> NextFailure {
    NextFailure { op: DiskOp::Read, path_contains: path_contains.to_owned() }
}

/// Changes the last byte of a file.
async fn invert_last(file: SimFile) -> Result<(), DiskError> {
    let at = file.len().await? - 1;
    let last = file.read_at(at, 1).await?[0];
    file.write_at(at, vec![Bytes::from(vec![!last])]).await
}

#[test]
fn leader_with_a_transient_read_error_keeps_leading() {
    run(60, CONFIGS, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(30, 1).await;
        fixture.seconds(COLD_AFTER).await;
        let (leader, _) = fixture.leader().await;
        assert_eq!(fixture.fetch_unreadable(leader).await, ErrorCode::KafkaStorageError);
        fixture.wait_whole().await;
        assert_eq!(fixture.leader().await.0, leader);
        assert!(!(0..3).any(|node| fixture.has_set_aside(node)));
        fixture.produce(1, 1).await;
    });
}

/// The batches are large enough to be sent as a file range, whose checksums the leader does not read.
#[test]
fn leader_finds_corruption_when_a_follower_fetches_the_same_batches_again() {
    run(59, &[], |fixture| async move {
        let (leader, stopped) = fixture.produce_without_one_follower().await;
        let second_batch = (fixture.segments(leader).remove(0), 120_000..130_000);
        fixture.nodes[leader].disk().rot(&[second_batch]).expect("the segment has those bytes");
        fixture.boot(stopped);
        fixture.wait_whole().await;
        for node in 0..3 {
            assert_eq!(fixture.fetch_at(node, 101).await, ErrorCode::None, "node {node}");
        }
    });
}

#[test]
fn corrupt_leader_is_repaired_if_a_follower_cannot_reach_the_isr_without_its_records() {
    run(58, CONFIGS, |fixture| async move {
        let (leader, stopped) = fixture.produce_without_one_follower().await;
        let batch = (fixture.segments(leader).remove(1), 50_000..60_000);
        fixture.nodes[leader].disk().rot(&[batch]).expect("the segment has those bytes");
        fixture.boot(stopped);
        fixture.wait_whole().await;
        assert_eq!(fixture.fetch_at(stopped, 1).await, ErrorCode::None);
    });
}

#[test]
fn follower_that_starts_with_zeros_in_place_of_a_batch_is_repaired() {
    run(57, CONFIGS, |fixture| async move {
        let follower = fixture.kill_follower_after_checkpoint().await;
        let last = fixture.segments(follower).pop().unwrap();
        let zero = |file: SimFile| async move { file.write_at(0, vec![Bytes::from(vec![0; 512])]).await };
        fixture.modify_file(follower, last, zero).await;
        fixture.boot(follower);
        fixture.wait_repaired(follower).await;
        assert_eq!(fixture.fetch_at(follower, 29).await, ErrorCode::None);
    });
}

#[test]
fn follower_with_corrupt_record_is_repaired() {
    run(62, CONFIGS, |fixture| async move {
        let follower = fixture.kill_follower_after_checkpoint().await;
        let first = fixture.segments(follower).remove(0);
        fixture.modify_file(follower, first, invert_last).await;
        fixture.boot(follower);
        // The follower may still be listed in the ISR just after it boots.
        fixture.seconds(FOLLOWS_AFTER).await;
        fixture.in_sync(3).await;
        // The last of the five records in the first segment.
        assert_eq!(fixture.fetch_at(follower, 4).await, ErrorCode::KafkaStorageError);
        fixture.wait_whole().await;
        assert_eq!(
            (fixture.fetch_at(follower, 4).await, fixture.has_set_aside(follower)),
            (ErrorCode::None, false)
        );
    });
}

#[test]
fn broker_starts_and_re_replicates_log_that_lost_its_tail() {
    run(63, CONFIGS, |fixture| async move {
        let follower = fixture.kill_follower_after_checkpoint().await;
        let last = fixture.segments(follower).pop().unwrap();
        fixture.modify_file(follower, last, |file| async move { file.set_len(0).await }).await;
        fixture.boot(follower);
        fixture.wait_whole().await;
        assert_eq!(
            (fixture.fetch_at(follower, 29).await, fixture.has_set_aside(follower)),
            (ErrorCode::None, false)
        );
    });
}

#[test]
fn follower_that_lost_first_segment_re_replicates() {
    run(64, CONFIGS, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(30, 1).await;
        let follower = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.lose_first_segment(follower).await;
        fixture.boot(follower);
        fixture.wait_repaired(follower).await;
    });
}

/// The follower checkpoints its log start and restarts while the partition has no leader.
#[test]
fn lost_log_start_is_remembered_until_a_leader_confirms_it() {
    for clean_shutdown in [false, true] {
        run(64, CONFIGS, move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(30, 1).await;
            let (leader, _) = fixture.leader().await;
            let stopped = if leader == 2 { 1 } else { 2 };
            let follower = 3 - leader - stopped;
            fixture.nodes[stopped].kill();
            fixture.in_sync(2).await;
            fixture.lose_first_segment(follower).await;
            fixture.nodes[leader].kill();
            fixture.boot(stopped);
            fixture.boot_for(follower, clean_shutdown.then_some(CHECKPOINTED_AFTER));
            if clean_shutdown {
                fixture.nodes[follower].ended().await;
            } else {
                fixture.seconds(CHECKPOINTED_AFTER).await;
                fixture.nodes[follower].kill();
            }
            fixture.boot(follower);
            fixture.seconds(2 * RETRY_AFTER).await;
            assert!(!fixture.has_set_aside(follower));
            fixture.boot(leader);
            fixture.wait_repaired(follower).await;
        });
    }
}

/// All replicas are complete except for the corrupt record. The old leader must not truncate there, and no
/// follower may truncate to match it.
#[test]
fn killed_leader_with_corrupt_record_does_not_lead_with_truncated_log() {
    run(64, CONFIGS, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(30, 1).await;
        let (leader, _) = fixture.leader().await;
        (0..3).for_each(|node| fixture.nodes[node].kill());
        let last = fixture.segments(leader).pop().unwrap();
        fixture.modify_file(leader, last, invert_last).await;
        (0..3).for_each(|node| fixture.boot(node));
        fixture.wait_repaired(leader).await;
        assert_eq!(fixture.fetch_at(fixture.leader().await.0, 29).await, ErrorCode::None);
    });
}

/// The leader may have removed a tombstone for a record in the prefix.
#[test]
fn corrupt_compacted_log_is_fetched_from_its_start() {
    run(68, CONFIGS, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(30, 1).await;
        fixture
            .configure(&[("log.cleanup.policy", "compact"), ("log.cleaner.min.compaction.lag.ms", "3600000")])
            .await;
        fixture.seconds(1).await;
        let follower = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.nodes[follower].kill();
        fixture.modify_file(follower, fixture.segments(follower).pop().unwrap(), invert_last).await;
        fixture.boot(follower);
        fixture.wait_repaired(follower).await;
        assert_eq!(fixture.set_aside(follower)[0], "t-0/00000000000000000000.log.corrupt");
    });
}

#[test]
fn broker_starts_with_one_unreadable_log() {
    run(65, CONFIGS, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(30, 1).await;
        let follower = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.nodes[follower].kill();
        let last = fixture.last_segment(follower);
        fixture.fail_reads(follower, &last);
        fixture.boot(follower);
        for _ in 0..60 {
            if fixture.has_set_aside(follower) {
                break;
            }
            fixture.seconds(1).await;
        }
        // The new replica has a segment with the same name.
        fixture.restore_reads(follower, &last);
        fixture.wait_repaired(follower).await;
    });
}

#[test]
fn log_is_kept_after_transient_read_error() {
    run(66, CONFIGS, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(30, 1).await;
        let follower = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.nodes[follower].kill();
        fixture.nodes[follower].disk().fail_next(unreadable(&fixture.last_segment(follower)));
        fixture.boot(follower);
        fixture.in_sync(3).await;
        fixture.seconds(RETRY_AFTER).await;
        assert!(!fixture.has_set_aside(follower));
        assert_eq!(fixture.fetch_at(follower, 0).await, ErrorCode::None);
    });
}

/// Re-replicating to a failing disk would be pointless.
#[test]
fn broker_with_many_unreadable_logs_exits_without_repairing_them() {
    run(67, CONFIGS, |fixture| async move {
        fixture.create("many", MANY, &[]).await;
        fixture.in_sync(3).await;
        fixture.seconds(2).await;
        fixture.nodes[2].kill();
        let dirs: Vec<String> = (0..MANY).map(|index| format!("many-{index}/")).collect();
        dirs.iter().for_each(|dir| fixture.fail_reads(2, dir));
        fixture.boot(2);
        tokio::select! { biased;
            () = fixture.nodes[2].ended() => {}
            () = fixture.seconds(60) => panic!("the broker did not exit"),
        }
        dirs.iter().for_each(|dir| fixture.restore_reads(2, dir));
        assert!(!fixture.has_set_aside(2));
        fixture.boot(2);
        fixture.in_sync(3).await;
        assert!(!fixture.has_set_aside(2));
    });
}
