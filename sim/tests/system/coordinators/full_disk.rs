//! Tests three brokers whose disks are full: offset commits, restarts, and the deletions that free the disks.

use super::super::retention::run_with;
use super::*;

const RESERVE: &[(&str, &str)] =
    &[("tidemark.disk.reserve.bytes", "800000"), ("tidemark.journal.bytes", "200000")];
const NODES: [usize; 3] = [0, 1, 2];

impl Fixture {
    /// Leaves `bytes` free on a node's disk.
    fn leave_free(&self, node: usize, bytes: u64) {
        let disk = self.nodes[node].disk();
        disk.adjust(|params| params.capacity_bytes = disk.used_bytes() + bytes);
    }

    /// Produces until the leader has rejected records for several seconds.
    async fn fill(&self) {
        for _ in 0..3 {
            while self.append(20, 2_000).await == ErrorCode::None {
                self.world.sleep(Duration::from_millis(100)).await;
            }
            self.seconds(5).await;
        }
        assert_eq!(self.append(1, 2_000).await, ErrorCode::KafkaStorageError);
    }

    fn has_files_of_topic(&self) -> [bool; 3] {
        let is_of_topic = |path: &Path| path.to_string_lossy().starts_with("t-0");
        NODES.map(|node| self.nodes[node].disk().live().files().any(|(path, _)| is_of_topic(path)))
    }
}

#[test]
fn cluster_with_full_disks_commits_offsets_restarts_and_deletes_a_topic() {
    for seed in 0..4 {
        run_with(seed, RESERVE, &[], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.create_topic(offsets("2")).await;
            NODES.into_iter().for_each(|node| fixture.leave_free(node, 1_500_000));
            fixture.fill().await;
            assert_eq!(fixture.commit(&NODES, "g", 5).await, ErrorCode::None, "seed {seed}");
            for node in NODES {
                if seed % 2 == 0 {
                    fixture.nodes[node].kill();
                } else {
                    fixture.nodes[node].power_loss();
                }
                // Another program takes the rest.
                fixture.leave_free(node, 0);
                fixture.boot(node);
                fixture.seconds(10).await;
            }
            assert_eq!(fixture.committed(&NODES, "g").await, 5, "seed {seed}");
            NODES.into_iter().for_each(|node| fixture.leave_free(node, 0));
            fixture.delete_topic().await;
            fixture.seconds(5).await;
            assert_eq!(fixture.has_files_of_topic(), [false; 3], "seed {seed}");
            fixture.create(&topic().name, 1, &[]).await;
            fixture.in_sync(3).await;
            fixture.produce(1, 1).await;
        });
    }
}

#[test]
fn delete_records_frees_the_active_segment_of_a_full_follower_at_once() {
    run_with(1, RESERVE, &[("file.delete.delay.ms", "3600000")], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(100, 20).await;
        let (leader, _) = fixture.leader().await;
        let follower = if leader == 1 { 2 } else { 1 };
        fixture.seconds(15).await;
        fixture.leave_free(follower, 0);
        fixture.in_sync(2).await;
        let before = fixture.stored()[follower];
        fixture.produce(1, 1).await;
        fixture.seconds(3).await;
        assert_eq!(fixture.stored()[follower], before, "the follower has copied records into its reserve");
        assert_eq!(fixture.delete(leader, 2_000).await, Ok(2_000));
        fixture.in_sync(3).await;
        assert!(fixture.stored()[follower].0 < 2_000, "{:?}", fixture.stored());
    });
}

#[test]
fn deletion_without_a_reserve_is_retried_until_the_disk_has_space() {
    let mut waited = 0;
    for bytes in (90..150).step_by(10) {
        let (sender, was_pending) = std::sync::mpsc::channel();
        run(bytes, &[("file.delete.delay.ms", "0")], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.seconds(15).await;
            fixture.leave_free(0, bytes);
            fixture.delete_topic().await;
            fixture.seconds(3).await;
            sender.send(fixture.has_files_of_topic()[0]).unwrap();
            fixture.nodes[0].disk().adjust(|params| params.capacity_bytes = 0);
            fixture.seconds(2).await;
            assert_eq!(fixture.has_files_of_topic(), [false; 3], "{bytes} bytes");
        });
        waited += u32::from(was_pending.recv().unwrap());
    }
    assert!(waited > 0, "no disk had space for the metadata record but not for the checkpoints");
}
