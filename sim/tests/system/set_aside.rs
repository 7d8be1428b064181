//! Tests that a replica keeps the records that its leader lacks, within the space limit.

use super::retention::{Fixture, LATEST, SMALL, run_with};
use model::time::Duration;
use protocol::messages::elect_leaders::ElectLeadersRequest;

const ONE: &[(&str, &str)] = &[SMALL, ("min.insync.replicas", "1")];
const UNCLEAN: &[(&str, &str)] = &[SMALL, ("unclean.leader.election.enable", "true")];
const NO_SPACE: &[(&str, &str)] = &[("tidemark.set.aside.bytes", "3000")];
/// The node that leads first, and the node with the other replica.
const FIRST: usize = 1;
const SECOND: usize = 2;
/// The time after which a high watermark is in the checkpoint file, in seconds.
const CHECKPOINTED: u64 = 12;

impl Fixture {
    /// The segments' bytes in the directories whose name contains `part`, which a power loss would leave.
    fn kept(&self, node: usize, part: &str) -> Vec<u8> {
        let files = self.nodes[node].disk().durable();
        let is_kept = |path: &str| path.contains(part) && path.ends_with(".log");
        let paths = files.files().map(|(path, _)| path).filter(|path| is_kept(&path.to_string_lossy()));
        paths.flat_map(|path| files.read(path).unwrap()).collect()
    }

    /// Places the replicas off the controller's node, and produces three records.
    async fn start_with_two_replicas(&self) {
        self.complete_move(&[2]).await;
        self.complete_move(&[2, 3]).await;
        self.in_sync(2).await;
        self.produce(3, 1).await;
    }

    /// Lets the first node commit eight records alone, and elects the second. Returns their batches.
    async fn elect_lagging_replica(&self) -> Vec<u8> {
        self.start_with_two_replicas().await;
        self.nodes[SECOND].kill();
        self.in_sync(1).await;
        let shared = self.stored()[FIRST].0 as usize;
        self.produce(8, 1).await;
        self.seconds(CHECKPOINTED + 60).await;
        let lost = self.kept(FIRST, "t-0/").split_off(shared);
        assert!(lost.len() > 8 * 900);
        self.nodes[FIRST].kill();
        self.boot(SECOND);
        self.seconds(30).await;
        let request = ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() };
        self.call(0, 2, &request).await;
        assert_eq!(self.offset(LATEST).await, 3);
        self.produce(1, 1).await;
        lost
    }

    /// Commits eight records on both replicas, kills them after `seconds`, and lets a copy of the leader from
    /// before those records lead.
    async fn roll_leader_back(&self, seconds: u64) {
        self.start_with_two_replicas().await;
        let copy = self.nodes[FIRST].disk().live();
        self.produce(8, 1).await;
        self.seconds(seconds).await;
        for node in [SECOND, FIRST] {
            self.nodes[node].kill();
            self.seconds(1).await;
        }
        self.nodes[FIRST].disk().load(&copy);
        self.boot(FIRST);
        assert_eq!(self.offset(LATEST).await, 3);
    }
}

fn records(batches: &[u8]) -> usize {
    records::batch::split(batches.to_vec().into()).map(Result::unwrap).count()
}

#[test]
fn follower_sets_committed_records_aside_before_it_truncates() {
    for (seed, millis) in [0, 150, 200, 250, 300, 400].into_iter().enumerate() {
        run_with(seed as u64, &[], ONE, move |fixture| async move {
            let lost = fixture.elect_lagging_replica().await;
            fixture.boot(FIRST);
            fixture.world.sleep(Duration::from_millis(millis)).await;
            fixture.nodes[FIRST].power_loss();
            fixture.boot(FIRST);
            fixture.in_sync(2).await;
            fixture.seconds(15).await;
            // A crash between the copy and the truncation repeats the copy.
            assert!([1, 2].map(|copies| lost.repeat(copies)).contains(&fixture.kept(FIRST, ".committed-")));
            assert!(fixture.kept(FIRST, ".partial-").is_empty());
        });
    }
}

#[test]
fn records_above_a_stale_high_watermark_are_kept_for_a_day() {
    run_with(1, &[], ONE, |fixture| async move {
        fixture.roll_leader_back(0).await;
        fixture.boot(SECOND);
        fixture.in_sync(2).await;
        let kept =
            || ["committed", "unconfirmed"].map(|kind| records(&fixture.kept(SECOND, &format!(".{kind}-"))));
        assert_eq!(kept(), [0, 8]);
        for (hours, expected) in [(23, 8), (2, 0)] {
            fixture.nodes[SECOND].clock().jump_wall_ms(hours * 3_600_000);
            fixture.seconds(15).await;
            assert_eq!(kept(), [0, expected]);
        }
    });
}

#[test]
fn follower_waits_if_its_committed_records_do_not_fit() {
    run_with(2, NO_SPACE, ONE, |fixture| async move {
        fixture.roll_leader_back(CHECKPOINTED).await;
        fixture.boot(SECOND);
        fixture.seconds(60).await;
        assert_eq!((fixture.leader().await, records(&fixture.kept(SECOND, "t-0/"))), ((FIRST, 1), 11));
        let request = crate::admin_requests::set_configs((2, "t"), &UNCLEAN[1..]);
        assert_eq!(fixture.call(0, 1, &request).await.responses[0].error_code, 0);
        fixture.in_sync(2).await;
    });
}

#[test]
fn follower_does_not_wait_after_an_unclean_election() {
    for configs in [ONE, UNCLEAN] {
        run_with(3, NO_SPACE, configs, |fixture| async move {
            fixture.elect_lagging_replica().await;
            fixture.boot(FIRST);
            fixture.in_sync(2).await;
            assert!(fixture.kept(FIRST, "-stray").is_empty());
        });
    }
}

#[test]
fn removed_replica_keeps_the_segments_that_its_successor_lacks() {
    for is_added_again in [false, true] {
        run_with(4, &[], UNCLEAN, move |fixture| async move {
            let lost = fixture.elect_lagging_replica().await;
            fixture.complete_move(&[3]).await;
            if is_added_again {
                fixture.request_move(&[3, 2]).await;
            }
            fixture.boot(FIRST);
            fixture.seconds(10).await;
            assert!(fixture.kept(FIRST, ".committed-").ends_with(&lost));
        });
    }
}

#[test]
fn removed_replica_is_deleted_once_a_leader_has_its_records() {
    run_with(5, &[], ONE, |fixture| async move {
        fixture.start_with_two_replicas().await;
        fixture.nodes[FIRST].kill();
        fixture.in_sync(1).await;
        fixture.complete_move(&[3]).await;
        fixture.nodes[SECOND].kill();
        fixture.boot(FIRST);
        fixture.seconds(60).await;
        assert_eq!(records(&fixture.kept(FIRST, ".removed-")), 3, "there is no leader");
        fixture.boot(SECOND);
        fixture.seconds(10).await;
        assert!(fixture.kept(FIRST, "t-0").is_empty());
    });
}

#[test]
fn removed_replica_keeps_its_high_watermark_through_a_kill_before_its_rename() {
    run_with(6, &[], UNCLEAN, |fixture| async move {
        let lost = fixture.elect_lagging_replica().await;
        fixture.complete_move(&[3]).await;
        fixture.boot(FIRST);
        let checkpoint = || fixture.nodes[FIRST].disk().live().read("replication-offset-checkpoint".as_ref());
        while String::from_utf8_lossy(&checkpoint().unwrap()).contains("\nt 0 ") {
            fixture.world.sleep(Duration::from_micros(20)).await;
        }
        fixture.nodes[FIRST].kill();
        assert!(fixture.nodes[FIRST].disk().live().dirs().any(|dir| dir.ends_with("t-0")));
        fixture.boot(FIRST);
        fixture.seconds(20).await;
        assert!(fixture.kept(FIRST, ".committed-").ends_with(&lost));
    });
}

#[test]
fn high_watermark_is_checkpointed_within_one_interval() {
    run_with(7, &[], ONE, |fixture| async move {
        fixture.start_with_two_replicas().await;
        for end in 4..12 {
            fixture.produce(1, 1).await;
            fixture.world.sleep(Duration::from_millis(5_500)).await;
            let file = fixture.nodes[FIRST].disk().durable().read("replication-offset-checkpoint".as_ref());
            assert!(String::from_utf8_lossy(&file.unwrap()).contains(&format!("\nt 0 {end}\n")), "{end}");
        }
    });
}
