//! Tests the repair of damaged segments in open logs, on three brokers.

use crate::retention::{FETCH, Fixture, PARTITION, SMALL, run, run_with, topic};
use ::client::admin::{Admin, TopicPartition};
use ::client::single::{self, FetchLimits};
use bytes::Bytes;
use model::Offset;
use protocol::ErrorCode;
use protocol::messages::describe_corrupt_logs::{DescribeCorruptLogsRequest, obstacle};
use std::path::PathBuf;

/// acks=all fails if any replica leaves the ISR.
const ALL_IN_SYNC: &[(&str, &str)] = &[SMALL, ("min.insync.replicas", "3")];
const TWO_IN_SYNC: &[(&str, &str)] = &[SMALL, ("min.insync.replicas", "2")];
/// A segment has five batches.
const BATCHES: i64 = 28;
/// Positions in the first batch of a segment.
const EPOCH: usize = 13;
const VALUE: usize = 500;

fn segment(base: i64) -> PathBuf {
    format!("t-0/{base:020}.log").into()
}

impl Fixture {
    /// Produces batches, and waits until they have left the tail cache. Returns the leader.
    async fn produce_old(&self, batches: i64) -> usize {
        self.in_sync(3).await;
        self.produce(batches as usize, 1).await;
        self.seconds(35).await;
        self.leader().await.0
    }

    fn segment_content(&self, node: usize, base: i64) -> Option<Bytes> {
        self.nodes[node].disk().live().read(&segment(base))
    }

    fn flip_bit(&self, node: usize, base: i64, position: usize) {
        let mut content = self.segment_content(node, base).unwrap().to_vec();
        content[position] ^= 1;
        self.nodes[node].disk().overwrite(&segment(base), content.into());
    }

    /// Reads each offset as a consumer that retries, and produces with acks=all while it waits.
    async fn read_each(&self, node: usize) {
        let deadline = self.soon();
        for offset in 0..BATCHES {
            while let Some(code) = Some(self.fetch_at(node, offset).await).filter(|it| *it != ErrorCode::None)
            {
                assert!(
                    matches!(code, ErrorCode::KafkaStorageError | ErrorCode::NotLeaderOrFollower),
                    "{code:?}"
                );
                assert!(::runtime::Runtime::now(&self.client) < deadline, "offset {offset} is not repaired");
                self.produce(1, 1).await;
                self.world.sleep(model::time::Duration::from_millis(50)).await;
            }
        }
    }

    /// What a node reports to `tidemark status`.
    async fn obstacles(&self, node: usize) -> Vec<i8> {
        let response = self.call(node, 4, &DescribeCorruptLogsRequest::default()).await;
        response.corrupt_logs.iter().map(|log| log.obstacle).collect()
    }
}

#[test]
fn a_running_leader_repairs_any_damage_of_a_segment_and_keeps_leading() {
    run(90, ALL_IN_SYNC, |fixture| async move {
        let leader = fixture.produce_old(BATCHES).await;
        let (disk, bases) = (fixture.nodes[leader].disk(), [0, 5, 10, 15, 20]);
        let before = bases.map(|base| fixture.segment_content(leader, base));
        disk.delete(&segment(0));
        disk.overwrite(&segment(5), before[1].as_ref().unwrap().slice(..VALUE));
        disk.make_unreadable(&segment(10), VALUE as u64);
        fixture.flip_bit(leader, 15, EPOCH);
        fixture.flip_bit(leader, 20, VALUE);
        fixture.read_each(leader).await;
        assert_eq!(bases.map(|base| fixture.segment_content(leader, base)), before);
        assert_eq!((fixture.leader().await, fixture.obstacles(leader).await), ((leader, 3), vec![]));
    });
}

#[test]
fn replicas_that_are_all_damaged_repair_each_other() {
    // In three closed segments, and in three batches of the active one.
    for places in [[(0, VALUE), (10, VALUE), (20, VALUE)], [(25, VALUE), (25, 1500), (25, 2500)]] {
        run(91, ALL_IN_SYNC, move |fixture| async move {
            let leader = fixture.produce_old(BATCHES).await;
            for (node, (base, position)) in places.into_iter().enumerate() {
                fixture.flip_bit(node, base, position);
            }
            for node in 0..3 {
                fixture.read_each(node).await;
                assert!(!fixture.has_set_aside(node));
            }
            assert_eq!(fixture.leader().await, (leader, 3));
        });
    }
}

#[test]
fn the_repair_of_the_oldest_of_a_hundred_segments_needs_no_other_one() {
    run(92, ALL_IN_SYNC, |fixture| async move {
        let leader = fixture.produce_old(500).await;
        fixture.flip_bit(leader, 0, VALUE);
        for node in (0..3).filter(|node| *node != leader) {
            (1..99).for_each(|later| fixture.nodes[node].disk().make_unreadable(&segment(5 * later), 0));
        }
        fixture.read_each(leader).await;
        assert_eq!(fixture.leader().await, (leader, 3));
    });
}

#[test]
fn segments_that_are_missing_after_a_clean_stop_are_fetched_without_a_read() {
    run(93, TWO_IN_SYNC, |fixture| async move {
        fixture.produce_old(BATCHES).await;
        fixture.nodes[1].kill();
        fixture.boot_for(1, Some(10));
        fixture.nodes[1].ended().await;
        let before = [0, 15].map(|base| fixture.segment_content(1, base));
        [0, 15].into_iter().for_each(|base| fixture.nodes[1].disk().delete(&segment(base)));
        fixture.boot(1);
        fixture.wait_whole().await;
        assert_eq!([0, 15].map(|base| fixture.segment_content(1, base)), before);
    });
}

#[test]
fn a_leader_without_space_for_the_repair_hands_the_partition_over() {
    let settings = &[("tidemark.journal.bytes", "0"), ("tidemark.disk.reserve.bytes", "65536")];
    run_with(94, settings, &[("min.insync.replicas", "2")], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(4, 500).await;
        let leader = fixture.produce_old(0).await;
        let disk = fixture.nodes[leader].disk();
        disk.set_size(disk.used_bytes() + (1 << 20));
        fixture.flip_bit(leader, 0, VALUE);
        for _ in 0..20 {
            assert_eq!(fixture.fetch_at(leader, 0).await, ErrorCode::KafkaStorageError);
            fixture.seconds(1).await;
        }
        let (next, in_sync) = fixture.leader().await;
        assert_eq!((fixture.fetch_at(next, 0).await, in_sync), (ErrorCode::None, 3));
        assert_eq!(fixture.obstacles(leader).await, [obstacle::NO_SPACE]);
        disk.set_size(1 << 30);
        fixture.read_each(leader).await;
    });
}

#[test]
fn status_has_the_corrupt_log_of_a_broker_that_is_fenced_for_a_full_disk() {
    run(97, TWO_IN_SYNC, |fixture| async move {
        fixture.produce_old(BATCHES).await;
        (0..3).for_each(|node| fixture.flip_bit(node, 5, VALUE));
        fixture.fetch_at(2, 5).await;
        fixture.seconds(5).await;
        fixture.nodes[2].disk().adjust(|params| params.capacity_bytes = 1);
        fixture.create("other", 1, &[]).await;
        fixture.seconds(15).await;
        let bootstrap = format!("{}:9092", fixture.nodes[0].ip()).parse().unwrap();
        let config = ::client::ClusterConfig::new(vec![bootstrap], "status");
        let mut admin = Admin::connect(fixture.client.clone(), config).await.unwrap();
        let live = admin.log_dirs(None).await.unwrap();
        assert!(!live.contains_key(&3), "the broker is not fenced");
        let status = admin.storage_status(&[], live, model::time::Duration::from_secs(1)).await;
        assert!(status.corrupt.contains_key(&(TopicPartition::new("t", 0), 3)), "{status:?}");
    });
}

#[test]
fn without_any_copy_the_replicas_keep_their_other_records_and_their_leader() {
    run(95, ALL_IN_SYNC, |fixture| async move {
        let leader = fixture.produce_old(BATCHES).await;
        (0..3).for_each(|node| fixture.flip_bit(node, 5, VALUE));
        for _ in 0..30 {
            assert_eq!(fixture.fetch_at(leader, 5).await, ErrorCode::KafkaStorageError);
            assert_eq!(fixture.fetch_at(leader, 6).await, ErrorCode::None);
            fixture.seconds(1).await;
        }
        assert_eq!(
            (fixture.leader().await, fixture.obstacles(leader).await),
            ((leader, 3), vec![obstacle::NO_COPY])
        );
        // An operator restores one copy.
        fixture.flip_bit((leader + 1) % 3, 5, VALUE);
        fixture.seconds(15).await;
        for node in 0..3 {
            assert_eq!(fixture.fetch_at(node, 5).await, ErrorCode::None);
        }
    });
}

#[test]
fn old_files_that_are_removed_together_with_the_list_are_fetched_again() {
    // An operator removes `*.deleted`, and a cleaner of temporary files removes every old file.
    for kept in [&["partition.metadata", "leader-epoch-checkpoint"][..], &[]] {
        run(96, TWO_IN_SYNC, move |fixture| async move {
            fixture.produce_old(BATCHES).await;
            fixture.nodes[1].kill();
            fixture.boot_for(1, Some(10));
            fixture.nodes[1].ended().await;
            let disk = fixture.nodes[1].disk();
            for (path, _) in disk.live().files().filter(|(path, _)| path.starts_with("t-0")) {
                let name = path.file_name().unwrap().to_str().unwrap();
                let is_recent = name.split('.').next().unwrap().parse().is_ok_and(|base: i64| base >= 25);
                if !is_recent && !kept.contains(&name) {
                    disk.delete(path);
                }
            }
            fixture.boot(1);
            fixture.seconds(30).await;
            fixture.in_sync(3).await;
            fixture.read_each(1).await;
        });
    }
}

#[test]
fn committed_reads_below_a_lost_segment_wait_if_its_transaction_index_is_wrong() {
    run(99, TWO_IN_SYNC, |fixture| async move {
        let leader = fixture.produce_old(BATCHES).await;
        let (node, content) = ((leader + 1) % 3, fixture.segment_content(leader, 10).unwrap());
        let read_committed = async |offset| {
            let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };
            let mut request = single::fetch(&topic(), PARTITION, Offset(offset), limits);
            request.isolation_level = 1;
            let response = fixture.call(node, FETCH, &request).await;
            ErrorCode::from_code(single::fetched(&response).unwrap().error_code)
        };
        fixture.nodes[node].kill();
        (0..3).for_each(|it| fixture.nodes[it].disk().delete(&segment(10)));
        let entry = [&[0; 2], [7, 3, 12, 13].map(i64::to_be_bytes).as_flattened()].concat();
        fixture.nodes[node].disk().overwrite(&segment(10).with_extension("txnindex"), entry.into());
        fixture.boot(node);
        fixture.seconds(20).await;
        assert_eq!(read_committed(3).await, ErrorCode::KafkaStorageError);
        assert_eq!([read_committed(15).await, fixture.fetch_at(node, 3).await], [ErrorCode::None; 2]);
        fixture.nodes[leader].disk().overwrite(&segment(10), content);
        fixture.seconds(120).await;
        assert_eq!(read_committed(3).await, ErrorCode::None);
    });
}
