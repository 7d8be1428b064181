//! Tests the role of a replica that a reassignment is adding: elections, the minimum ISR, and its old log.

use super::retention::{Fixture, LATEST, METADATA, SMALL, run, topic};
use ::client::single;
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};

const COMPACT: &[(&str, &str)] = &[
    SMALL,
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0.01"),
    ("delete.retention.ms", "1000"),
];

impl Fixture {
    pub(super) async fn request_move(&self, replicas: &[i32]) {
        let partitions =
            vec![ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec()) }];
        let topics = vec![ReassignableTopic { name: topic().name, partitions }];
        let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
        assert_eq!(self.call(0, 0, &request).await.responses[0].partitions[0].error_code, 0);
    }

    async fn wait_for_replicas(&self, replicas: &[i32]) {
        for _ in 0..60 {
            self.seconds(1).await;
            let response = self.call(0, METADATA, &single::one_topic("t")).await;
            if response.topics[0].partitions[0].replica_nodes == replicas {
                return;
            }
        }
        panic!("the partition did not move to {replicas:?} within a minute");
    }

    pub(super) async fn complete_move(&self, replicas: &[i32]) {
        self.request_move(replicas).await;
        self.wait_for_replicas(replicas).await;
    }

    /// Bytes of batches in a node's stray directories.
    pub(super) fn stray_bytes(&self, node: usize) -> u64 {
        self.renamed_bytes(node, "-stray/")
    }

    /// Bytes of batches in those directories of a node whose paths contain `suffix`.
    fn renamed_bytes(&self, node: usize, suffix: &str) -> u64 {
        let live = self.nodes[node].disk().live();
        let is_renamed = |path: &str| path.contains(suffix) && path.ends_with(".log");
        live.files().filter(|(path, _)| is_renamed(&path.to_string_lossy())).map(|(_, len)| len).sum()
    }
}

#[test]
fn lower_factor_deletes_the_removed_replicas_once_their_offsets_are_read_or_deleted() {
    run(5, &[SMALL, ("file.delete.delay.ms", "300000")], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(20, 1).await;
        assert_eq!(fixture.delete(fixture.leader().await.0, 7).await, Ok(7));
        fixture.complete_move(&[1]).await;
        fixture.seconds(3).await;
        assert_eq!([1, 2].map(|node| fixture.renamed_bytes(node, "t-0")), [0, 0]);
    });
}

#[test]
fn move_of_an_unclean_topic_waits_for_its_offline_source() {
    run(1, &[("unclean.leader.election.enable", "true")], |fixture| async move {
        fixture.complete_move(&[2]).await;
        fixture.produce(20, 1).await;
        fixture.nodes[1].kill();
        fixture.seconds(15).await;
        fixture.request_move(&[3]).await;
        fixture.seconds(30).await;
        fixture.boot(1);
        fixture.wait_for_replicas(&[3]).await;
        assert_eq!(fixture.offset(LATEST).await, 20);
        assert_eq!(fixture.stray_bytes(2), 0);
    });
}

#[test]
fn only_replica_accepts_acks_all_while_it_moves() {
    run(2, &[("min.insync.replicas", "2")], |fixture| async move {
        fixture.complete_move(&[2]).await;
        fixture.nodes[2].kill();
        fixture.request_move(&[2, 3]).await;
        fixture.seconds(1).await;
        fixture.produce(5, 1).await;
        fixture.boot(2);
        fixture.in_sync(2).await;
        fixture.nodes[2].kill();
        fixture.in_sync(1).await;
        fixture.seconds(1).await;
        assert_eq!(fixture.append(1, 1000).await, ErrorCode::NotEnoughReplicas, "the factor is 2 now");
    });
}

#[test]
fn replica_that_missed_its_removal_starts_empty() {
    for is_restarted in [true, false] {
        run(3, COMPACT, move |fixture| async move {
            fixture.complete_move(&[1, 3]).await;
            fixture.put_each(2, 1).await;
            if is_restarted {
                fixture.nodes[2].kill()
            } else {
                fixture.nodes[2].pause()
            }
            fixture.complete_move(&[1, 2]).await;
            fixture.put(1, None).await;
            for _ in 0..5 {
                fixture.put_each(1, 10).await;
                fixture.seconds(3).await;
            }
            let end = fixture.offset(LATEST).await;
            let expected = fixture.replay(end).await;
            assert!(!expected.contains_key(&1), "the tombstone has not expired");
            fixture.request_move(&[3]).await;
            if is_restarted {
                fixture.boot(2)
            } else {
                fixture.nodes[2].resume()
            }
            fixture.wait_for_replicas(&[3]).await;
            assert_eq!(fixture.replay(end).await, expected);
            fixture.seconds(5).await;
            assert_eq!(fixture.stray_bytes(2), 0, "the leader has all records of the old log");
        });
    }
}

#[test]
fn restarted_broker_continues_its_copy() {
    run(4, COMPACT, |fixture| async move {
        fixture.complete_move(&[1]).await;
        fixture.put_each(5, 1).await;
        // Broker 2 keeps the reassignment from completing.
        fixture.nodes[1].kill();
        fixture.request_move(&[2, 3]).await;
        fixture.in_sync(2).await;
        fixture.nodes[2].power_loss();
        fixture.in_sync(1).await;
        fixture.boot(2);
        fixture.in_sync(2).await;
        assert_eq!((fixture.stray_bytes(2), fixture.stored()[2].0), (0, fixture.stored()[0].0));
    });
}
