//! Tests brokers that return with a discarded log or an older copy of their directory, and how soon a
//! partition has a leader after a kill.

use super::METADATA;
use super::retention::{Fixture, LATEST, SMALL, run, topic};
use ::client::single;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::elect_leaders::ElectLeadersRequest;

const ONE: &[(&str, &str)] = &[("min.insync.replicas", "1")];
const TWO: &[(&str, &str)] = &[("min.insync.replicas", "2")];
const UNCLEAN: &[(&str, &str)] = &[("unclean.leader.election.enable", "true")];
const ROLLING: &[(&str, &str)] = &[SMALL, ("min.insync.replicas", "1")];
const COMPACT: &[(&str, &str)] = &[
    SMALL,
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0.01"),
    ("delete.retention.ms", "2000"),
    ("min.insync.replicas", "1"),
];
/// The node that stops last, and is therefore the last leader.
const LAST: usize = 1;
/// The node with the other replica.
const PEER: usize = 2;
/// `broker.session.timeout.ms`, in seconds.
const SESSION: u64 = 9;

impl Fixture {
    /// Moves the partition off the controller's node, and produces five records.
    async fn use_two_replicas(&self) {
        self.leave_controller().await;
        self.produce(5, 1).await;
    }

    async fn leave_controller(&self) {
        let partition = ReassignablePartition { partition_index: 0, replicas: Some(vec![2, 3]) };
        let topics = vec![ReassignableTopic { name: topic().name, partitions: vec![partition] }];
        self.call(0, 0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }).await;
        self.seconds(2).await;
        self.in_sync(2).await;
    }

    /// Writes keys 0 and 1 to two replicas. Returns the leader and the follower.
    async fn put_two_keys(&self) -> (usize, usize) {
        self.leave_controller().await;
        self.put_each(2, 1).await;
        let leader = self.leader().await.0;
        (leader, LAST + PEER - leader)
    }

    /// Deletes key 1, and writes key 0 until the cleaner may have removed the tombstone.
    async fn delete_key(&self) {
        self.put(1, None).await;
        for _ in 0..3 {
            self.put_each(1, 6).await;
            self.seconds(3).await;
        }
    }

    fn has_deleted_value(&self, node: usize) -> bool {
        let live = self.nodes[node].disk().live();
        let mut segments = live
            .files()
            .filter(|(path, _)| path.starts_with("t-0") && path.extension() == Some("log".as_ref()));
        segments.any(|(path, _)| live.read(path).unwrap().windows(100).any(|bytes| bytes == [1; 100]))
    }

    fn is_marked(&self, node: usize) -> bool {
        self.nodes[node].disk().live().read("t-0/may-be-outdated".as_ref()).is_some()
    }

    async fn kill_both(&self) {
        for node in [PEER, LAST] {
            self.nodes[node].kill();
            self.seconds(1).await;
        }
    }

    /// Leaves the last leader's files as `log salvage --discard` does.
    fn discard(&self) {
        let mut copy = self.nodes[LAST].disk().live();
        let paths = copy.files().map(|(path, _)| (path.display().to_string(), copy.read(path).unwrap()));
        let is_kept = |path: &str| !path.starts_with("t-0/") && !path.ends_with("-offset-checkpoint");
        let mut files = Vec::from_iter(paths.filter(|(path, _)| is_kept(path)));
        files.push((".tidemark-incomplete".to_owned(), "t-0\n".into()));
        copy.set_files(files);
        self.nodes[LAST].disk().load(&copy);
    }

    async fn has_leader(&self) -> bool {
        let response = self.call(0, METADATA, &single::one_topic(&topic().name)).await;
        response.topics[0].partitions[0].leader_id > 0
    }

    /// Starts the last leader, kills it after `millis`, and starts it again. It must not lead.
    async fn start_incomplete(&self, millis: u64) {
        self.boot(LAST);
        self.world.sleep(Duration::from_millis(millis)).await;
        self.nodes[LAST].power_loss();
        self.boot(LAST);
        self.seconds(60).await;
        assert!(!self.has_leader().await, "interrupted after {millis} ms");
    }

    async fn assert_complete(&self, records: i64) {
        self.seconds(5).await;
        assert!(self.has_leader().await);
        self.in_sync(2).await;
        assert_eq!(self.offset(LATEST).await, records);
    }
}

#[test]
fn copy_from_the_registered_epoch_waits_for_the_other_eligible_replica() {
    for (configs, seconds) in [(TWO, 60), (ONE, 5)] {
        run(seconds, configs, move |fixture| async move {
            fixture.use_two_replicas().await;
            let copy = fixture.nodes[LAST].disk().live();
            fixture.produce(5, 1).await;
            fixture.kill_both().await;
            fixture.nodes[LAST].disk().load(&copy);
            fixture.boot(LAST);
            fixture.seconds(seconds).await;
            fixture.boot(PEER);
            fixture.assert_complete(10).await;
        });
    }
}

#[test]
fn copy_from_an_earlier_epoch_waits_for_all_replicas() {
    for (seed, millis) in [20, 60, 100, 150, 250, 5_000].into_iter().enumerate() {
        run(seed as u64, ONE, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.nodes[LAST].kill();
            if seed % 2 == 0 {
                fixture.boot_for(LAST, Some(3));
                fixture.nodes[LAST].ended().await;
            }
            let copy = fixture.nodes[LAST].disk().live();
            fixture.boot(LAST);
            fixture.seconds(3).await;
            fixture.in_sync(2).await;
            fixture.produce(5, 1).await;
            fixture.kill_both().await;
            fixture.nodes[LAST].disk().load(&copy);
            fixture.start_incomplete(millis).await;
            fixture.boot(PEER);
            fixture.assert_complete(10).await;
        });
    }
}

#[test]
fn discarded_last_leader_is_not_elected_in_place_of_a_lagging_replica() {
    for (configs, millis) in [(ONE, 50), (ONE, 5_000), (UNCLEAN, 100)] {
        run(millis, configs, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.kill_both().await;
            fixture.discard();
            fixture.start_incomplete(millis).await;
            fixture.boot(PEER);
            fixture.seconds(5).await;
            assert_eq!(fixture.has_leader().await, configs == UNCLEAN);
            let request =
                ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() };
            fixture.call(0, 2, &request).await;
            fixture.assert_complete(5).await;
        });
    }
}

/// Kafka accepts the registration when the killed incarnation's session has expired, and elects it at once.
#[test]
fn killed_last_leader_returns_alone_and_leads_as_soon_as_on_kafka() {
    for down in [0, 4, 30] {
        run(down, ONE, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.kill_both().await;
            fixture.seconds(down).await;
            fixture.boot(LAST);
            fixture.seconds(SESSION.saturating_sub(down + 1)).await;
            fixture.world.sleep(Duration::from_millis(500)).await;
            assert!(fixture.has_leader().await, "down for {down} s");
            assert_eq!(fixture.offset(LATEST).await, 5);
        });
    }
}

#[test]
fn last_leader_that_lost_power_waits_for_the_others_however_long_it_was_down() {
    run(0, ONE, |fixture| async move {
        fixture.use_two_replicas().await;
        fixture.kill_both().await;
        fixture.nodes[LAST].power_loss();
        fixture.seconds(30).await;
        fixture.boot(LAST);
        fixture.seconds(8).await;
        assert!(!fixture.has_leader().await);
        fixture.seconds(4).await;
        assert!(fixture.has_leader().await);
    });
}

/// The restored node first runs without a leader, and stops cleanly.
#[test]
fn restored_replica_keeps_no_value_whose_tombstone_is_gone() {
    for is_from_last_run in [false, true] {
        run(1, COMPACT, move |fixture| async move {
            let (leader, follower) = fixture.put_two_keys().await;
            let node = &fixture.nodes[follower];
            let copy = node.disk().live();
            if !is_from_last_run {
                node.kill();
                fixture.boot(follower);
                fixture.seconds(SESSION + 3).await;
            }
            fixture.delete_key().await;
            assert!(!fixture.replay(21).await.contains_key(&1));
            node.kill();
            fixture.in_sync(1).await;
            fixture.nodes[leader].kill();
            node.disk().load(&copy);
            node.clock().jump_wall_ms(if is_from_last_run { 2 * 3_600_000 } else { 0 });
            fixture.boot_for(follower, Some(5));
            node.ended().await;
            assert!(fixture.has_deleted_value(follower), "the only running replica keeps its log");
            [leader, follower].into_iter().for_each(|node| fixture.boot(node));
            fixture.seconds(15).await;
            fixture.assert_complete(21).await;
            assert!(!fixture.has_deleted_value(follower), "from the last run: {is_from_last_run}");
            assert!(fixture.has_set_aside(follower) && !fixture.is_marked(follower));
        });
    }
}

#[test]
fn outage_copies_no_compacted_log_again_if_it_is_short_or_the_leader_has_every_record() {
    for is_long in [false, true] {
        run(2, COMPACT, move |fixture| async move {
            let (_, follower) = fixture.put_two_keys().await;
            fixture.nodes[follower].kill();
            fixture.in_sync(1).await;
            if is_long {
                fixture.put(1, None).await;
                fixture.nodes[follower].clock().jump_wall_ms(2 * 3_600_000);
            } else {
                fixture.delete_key().await;
            }
            fixture.boot(follower);
            fixture.assert_complete(if is_long { 3 } else { 21 }).await;
            assert!(!fixture.has_set_aside(follower) && !fixture.is_marked(follower), "long: {is_long}");
        });
    }
}

/// If both replicas lack the segment, it looks like a deletion.
#[test]
fn leader_that_lost_its_first_segment_and_its_list_makes_no_follower_delete_them() {
    for has_peer_lost_it in [false, true] {
        run(3, ROLLING, move |fixture| async move {
            fixture.use_two_replicas().await;
            fixture.produce(10, 1).await;
            fixture.kill_both().await;
            fixture.lose_first_segment(LAST).await;
            if has_peer_lost_it {
                fixture.lose_first_segment(PEER).await;
            }
            // The suspicion outlasts a run as the leader, and its checkpoint.
            fixture.boot(LAST);
            fixture.seconds(85).await;
            assert_eq!(fixture.leader().await, (LAST, 1));
            fixture.nodes[LAST].kill();
            fixture.boot(LAST);
            fixture.seconds(25).await;
            assert_eq!(fixture.leader().await, (LAST, 1));
            fixture.boot(PEER);
            fixture.seconds(10).await;
            fixture.assert_complete(15).await;
            let expected = if has_peer_lost_it { ErrorCode::OffsetOutOfRange } else { ErrorCode::None };
            for node in [LAST, PEER] {
                assert_eq!(fixture.fetch_at(node, 0).await, expected);
            }
            assert_eq!(fixture.has_set_aside(LAST), !has_peer_lost_it);
        });
    }
}
