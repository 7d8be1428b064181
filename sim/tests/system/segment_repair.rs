//! Tests the repair of damaged segments in open logs, on three brokers.

use crate::admin_requests;
use crate::retention::{CREATE, FETCH, Fixture, PARTITION, SMALL, run, run_with, topic};
use ::client::admin::{Admin, TopicPartition};
use ::client::single::{self, FetchLimits};
use ::runtime::{Disk, Runtime};
use bytes::Bytes;
use model::Offset;
use protocol::ErrorCode;
use protocol::messages::delete_topics::DeleteTopicsRequest;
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

    /// Stops a node cleanly, removes a segment with the files that describe it, and starts the node.
    async fn restart_with_a_gap(&self, node: usize, base: i64) {
        self.nodes[node].kill();
        self.boot_for(node, Some(20));
        self.nodes[node].ended().await;
        for path in [segment(base), "t-0/segment-list.deleted".into(), "t-0/leader-epoch-checkpoint".into()] {
            self.nodes[node].disk().delete(&path);
        }
        self.boot(node);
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
fn a_consumer_of_an_only_replica_does_not_skip_a_gap() {
    run(113, &[SMALL], |fixture| async move {
        fixture.complete_move(&[2]).await;
        fixture.produce(BATCHES as usize, 1).await;
        fixture.restart_with_a_gap(1, 10).await;
        fixture.seconds(20).await;
        for (offset, code) in
            [(9, ErrorCode::None), (10, ErrorCode::KafkaStorageError), (15, ErrorCode::None)]
        {
            assert_eq!(fixture.fetch_at(1, offset).await, code, "offset {offset}");
        }
    });
}

#[test]
fn a_gap_in_which_a_leader_epoch_began_is_filled() {
    run(114, &[SMALL], |fixture| async move {
        fixture.complete_move(&[3]).await;
        fixture.complete_move(&[3, 2]).await;
        fixture.in_sync(2).await;
        fixture.produce(12, 1).await;
        fixture.complete_move(&[2]).await;
        fixture.produce(BATCHES as usize - 12, 1).await;
        fixture.complete_move(&[3, 1, 2]).await;
        fixture.restart_with_a_gap(1, 10).await;
        fixture.seconds(60).await;
        fixture.wait_whole().await;
        let stored = fixture.stored();
        assert_eq!(stored[1].0, stored[2].0);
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
        let live = admin.describe_log_dirs(None).await.unwrap();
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

#[test]
fn an_only_replica_serves_no_changed_batch() {
    run(100, &[], |fixture| async move {
        fixture.call(0, CREATE, &admin_requests::create_on("one", vec![2])).await;
        fixture.seconds(2).await;
        let topic = ::client::single::Topic { name: "one".into(), ..topic() };
        // The second batch is large enough to be sent as a file range.
        for len in [1000, 100_000] {
            let mut batch = records::batch::BatchBuilder::produced();
            batch.push(model::Timestamp(fixture.client.wall_ms()), None, Some(&vec![0; len]));
            fixture.call(1, 9, &single::produce(&topic, PARTITION, -1, 5000, batch.build())).await;
        }
        fixture.seconds(35).await;
        let (disk, path) = (fixture.nodes[1].disk(), PathBuf::from(format!("one-0/{:020}.log", 0)));
        let mut content = disk.live().read(&path).unwrap().to_vec();
        content[50_000] ^= 1;
        disk.overwrite(&path, content.into());
        for (from, code) in [(0, ErrorCode::None), (1, ErrorCode::CorruptMessage)] {
            let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };
            let response =
                fixture.call(1, FETCH, &single::fetch(&topic, PARTITION, Offset(from), limits)).await;
            let fetched = single::fetched(&response).unwrap();
            assert_eq!(ErrorCode::from_code(fetched.error_code), code);
            assert!(fetched.records.len() < 2000, "the changed batch is served");
        }
    });
}

#[test]
fn a_removed_active_segment_is_written_back_within_seconds() {
    run(101, ALL_IN_SYNC, |fixture| async move {
        let leader = fixture.produce_old(BATCHES).await;
        (0..3).for_each(|node| fixture.nodes[node].disk().delete(&segment(25)));
        fixture.produce(1, 1).await;
        fixture.seconds(3).await;
        for node in 0..3 {
            let copy = fixture.nodes[node].disk().durable().read(&segment(25)).unwrap();
            assert_eq!(records::batch::split(copy).count(), 4);
        }
        fixture.produce(5, 1).await;
        fixture.read_each(leader).await;
    });
}

#[test]
fn changed_indexes_of_the_active_segment_are_rebuilt_without_an_append() {
    let settings = &[("tidemark.scrub.interval.ms", "1000")];
    run_with(102, settings, &[("index.interval.bytes", "1")], |fixture| async move {
        fixture.produce_old(BATCHES).await;
        fixture.nodes[1].kill();
        fixture.boot_for(1, Some(10));
        fixture.nodes[1].ended().await;
        let (disk, path) = (fixture.nodes[1].disk(), segment(0).with_extension("index"));
        let intact = disk.live().read(&path).unwrap();
        let mut changed = intact.to_vec();
        changed[15] ^= 1;
        disk.overwrite(&path, changed.into());
        fixture.boot(1);
        fixture.seconds(30).await;
        assert_eq!(disk.live().read(&path), Some(intact));
    });
}

#[test]
fn a_follower_whose_last_batch_has_a_changed_epoch_returns_to_the_isr() {
    // An epoch that the leader has not reached, and its current one.
    for byte in [EPOCH, EPOCH + 2] {
        run(103, &[], move |fixture| async move {
            let leader = fixture.produce_old(3).await;
            let (node, content) =
                (if leader == 2 { 1 } else { 2 }, fixture.segment_content(leader, 0).unwrap());
            fixture.nodes[node].kill();
            fixture.in_sync(2).await;
            fixture.produce(1, 1).await;
            fixture.nodes[leader].kill();
            fixture.boot(leader);
            fixture.seconds(30).await;
            fixture.nodes[node].disk().overwrite(&segment(0), content.clone());
            fixture.flip_bit(node, 0, content.len() / 3 * 2 + byte);
            fixture.boot(node);
            fixture.wait_whole().await;
            fixture.seconds(70).await;
            assert!(fixture.segment_content(node, 0).unwrap().starts_with(&content));
        });
    }
}

#[test]
fn swapped_directories_of_two_partitions_are_replicated_again() {
    run(104, &[], |fixture| async move {
        fixture.create("u", 2, &[]).await;
        let leader = fixture.produce_old(3).await;
        for (a, b) in [("u-0", "u-1"), ("t-0", "u-1")] {
            fixture.nodes[1].kill();
            fixture.nodes[1].boot(move |runtime| async move {
                for (from, to) in [(a, "x"), (b, a), ("x", b)] {
                    runtime.disk().rename(from.as_ref(), to.as_ref()).await.unwrap();
                }
            });
            fixture.nodes[1].ended().await;
            fixture.boot(1);
            fixture.seconds(30).await;
            fixture.wait_whole().await;
            let live = fixture.nodes[1].disk().live();
            assert!(live.read(format!("{a}/partition.metadata.corrupt").as_ref()).is_some(), "{a}");
        }
        fixture.seconds(70).await;
        assert_eq!(fixture.segment_content(1, 0), fixture.segment_content(leader, 0));
    });
}

#[test]
fn a_deleted_topic_keeps_its_files_for_its_delay_unless_the_disk_is_nearly_full() {
    let settings = &[("tidemark.journal.bytes", "0"), ("tidemark.disk.reserve.bytes", "1048576")];
    run_with(105, settings, &[("file.delete.delay.ms", "100000")], |fixture| async move {
        fixture.produce_old(3).await;
        let has_records = |node: usize| {
            let live = fixture.nodes[node].disk().live();
            live.files().any(|(path, len)| path.to_string_lossy().contains("-delete/") && len > 2000)
        };
        let request =
            DeleteTopicsRequest { topic_names: vec!["t".into()], timeout_ms: 10_000, ..Default::default() };
        fixture.call(0, 5, &request).await;
        fixture.seconds(10).await;
        fixture.nodes[1].kill();
        fixture.boot(1);
        let disk = fixture.nodes[2].disk();
        disk.set_size(disk.used_bytes() + (1 << 19));
        fixture.seconds(80).await;
        assert_eq!([0, 1, 2].map(has_records), [true, true, false]);
        fixture.seconds(30).await;
        assert_eq!([0, 1, 2].map(has_records), [false; 3]);
    });
}

#[test]
fn lower_factor_keeps_the_intact_replica_until_the_damaged_one_is_restored() {
    for (is_missing, is_removed_while_down) in [(false, false), (true, false), (false, true)] {
        run(110, &[SMALL], move |fixture| async move {
            fixture.complete_move(&[2, 3]).await;
            // The tail cache still has these batches when the file is damaged.
            fixture.produce(BATCHES as usize, 1).await;
            fixture.seconds(5).await;
            let intact = fixture.segment_content(2, 10).unwrap();
            match is_missing {
                true => fixture.nodes[1].disk().delete(&segment(10)),
                false => fixture.flip_bit(1, 10, VALUE),
            }
            if is_removed_while_down {
                fixture.nodes[2].kill();
                fixture.in_sync(1).await;
            }
            fixture.complete_move(&[2]).await;
            if is_removed_while_down {
                fixture.boot(2);
            }
            fixture.seconds(120).await;
            assert!(fixture.stray_bytes(2) > 5 * intact.len() as u64, "the intact log is gone");
            assert_eq!(fixture.obstacles(1).await, [obstacle::ONLY_REPLICA]);
            fixture.nodes[1].kill();
            fixture.nodes[1].disk().overwrite(&segment(10), intact);
            fixture.boot(1);
            fixture.seconds(90).await;
            assert_eq!(fixture.stray_bytes(2), 0);
        });
    }
}

#[test]
fn saved_files_of_a_deleted_topic_keep_its_log_start_offset() {
    run(111, &[SMALL, ("file.delete.delay.ms", "60000")], |fixture| async move {
        fixture.complete_move(&[2]).await;
        fixture.produce(8, 1).await;
        assert_eq!(fixture.delete(1, 2).await, Ok(2));
        let request =
            DeleteTopicsRequest { topic_names: vec![topic().name], timeout_ms: 5000, ..Default::default() };
        assert_eq!(fixture.call(0, 4, &request).await.responses[0].error_code, 0);
        fixture.seconds(1).await;
        fixture.create("t", 1, &[SMALL]).await;
        fixture.complete_move(&[2]).await;
        fixture.nodes[1].kill();
        let (disk, live) = (fixture.nodes[1].disk(), fixture.nodes[1].disk().live());
        for (path, _) in live.files() {
            let (dir, name) = path.to_str().unwrap().split_once('/').unwrap_or_default();
            if dir.ends_with("-delete") && (name.ends_with(".log") || name.starts_with("log-start-offset-")) {
                disk.overwrite(&PathBuf::from("t-0").join(name), live.read(path.as_ref()).unwrap());
            }
        }
        for _ in 0..2 {
            fixture.boot(1);
            fixture.seconds(20).await;
            assert_eq!(fixture.fetch_at(1, 1).await, ErrorCode::OffsetOutOfRange);
            assert_eq!(fixture.fetch_at(1, 7).await, ErrorCode::None);
            fixture.nodes[1].kill();
        }
    });
}

#[test]
fn broker_reports_a_schemas_topic_that_its_registry_cannot_use() {
    run(112, &[], |fixture| async move {
        let request = DescribeCorruptLogsRequest::default();
        assert_eq!(fixture.call(0, 4, &request).await.registry_failure, "");
        fixture.create("_schemas", 2, &[]).await;
        fixture.seconds(1).await;
        assert!(fixture.call(0, 4, &request).await.registry_failure.contains("has 2 partitions"));
    });
}
