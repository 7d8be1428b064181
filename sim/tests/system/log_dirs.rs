//! Tests a partition's only replica on a broker with three log directories: moves that are interrupted at
//! every step, directories that fail or are absent, and moves by hand.

use super::retention::{FETCH, Fixture, LATEST, METADATA, PARTITION, SMALL, topic};
use super::*;
use crate::disk::{DiskControl, DiskOp, NextFailure, Restriction};
use ::client::single::{self, FetchLimits};
use ::runtime::{Disk, File, OpenMode, Runtime};
use model::Offset;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_fetch::OffsetFetchRequest;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const DIRS: [&str; 3] = ["/d0", "/d1", "/d2"];
const SETTINGS: &[(&str, &str)] = &[("log.dirs", "/d0,/d1,/d2"), ("offsets.topic.num.partitions", "1")];
/// The node with the replica. It is not a controller.
const NODE: usize = 1;
const RECORDS: i64 = 12;

/// Runs `main` with the replica in `/d1`. Its last records are not in a checkpoint yet.
fn run<Fut: Future<Output = ()>>(seed: u64, main: impl FnOnce(Fixture) -> Fut + Send + 'static) {
    cluster::simulate(seed, move |world| async move {
        let nodes = Vec::from_iter((1..=3).map(|id| world.node(&format!("b{id}"))));
        for node in &nodes {
            DIRS[1..].iter().for_each(|path| _ = node.add_disk(path));
        }
        let client = cluster::boot_client(&world.node("client"));
        let fixture = Fixture { world, nodes, client, settings: SETTINGS };
        (0..3).for_each(|node| fixture.boot(node));
        fixture.wait_for_brokers().await;
        fixture.create("t", 1, &[SMALL]).await;
        fixture.complete_move(&[NODE as i32 + 1]).await;
        fixture.produce(RECORDS as usize - 2, 1).await;
        assert_eq!(fixture.move_to(1).await, ErrorCode::None);
        fixture.seconds(2).await;
        assert_eq!(fixture.dirs_with("t-0"), [1]);
        fixture.produce(2, 1).await;
        main(fixture).await
    });
}

impl Fixture {
    fn disk(&self, dir: usize) -> DiskControl {
        self.nodes[NODE].disks().into_iter().nth(dir).unwrap()
    }

    /// The log directories with a directory whose name ends in `suffix`.
    fn dirs_with(&self, suffix: &str) -> Vec<usize> {
        let has =
            |dir: &usize| self.disk(*dir).live().dirs().any(|it| it.to_string_lossy().ends_with(suffix));
        (0..DIRS.len()).filter(has).collect()
    }

    async fn move_to(&self, dir: usize) -> ErrorCode {
        self.move_on(NODE, "t", dir).await
    }

    async fn move_on(&self, node: usize, topic: &str, dir: usize) -> ErrorCode {
        let topics = vec![AlterReplicaLogDirTopic { name: topic.to_owned(), partitions: vec![0] }];
        let dirs = vec![AlterReplicaLogDir { path: DIRS[dir].to_owned(), topics }];
        let response = self.call(node, 1, &AlterReplicaLogDirsRequest { dirs }).await;
        ErrorCode::from_code(response.results[0].partitions[0].error_code)
    }

    async fn is_led(&self) -> bool {
        self.call(0, METADATA, &single::one_topic("t")).await.topics[0].partitions[0].leader_id > 0
    }

    /// Asserts that exactly `count` records can be read.
    async fn assert_records(&self, count: i64) {
        assert_eq!(self.offset(LATEST).await, count);
        let mut read = 0;
        while read < count {
            let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };
            let request = single::fetch(&topic(), PARTITION, Offset(read), limits);
            let (response, code) =
                self.call_leader(FETCH, &request, |it| single::fetched(it).unwrap().error_code).await;
            assert_eq!(code, ErrorCode::None);
            read += records::batch::split(single::fetched(&response).unwrap().records.clone().into_bytes())
                .count() as i64;
        }
    }

    /// Asserts that the replica has all records, takes more, and ends up in one directory.
    async fn assert_recovers(&self, count: i64) {
        self.assert_records(count).await;
        self.produce(1, 1).await;
        self.seconds(15).await;
        self.assert_records(count + 1).await;
        assert_eq!(
            (self.dirs_with("t-0").len(), self.dirs_with("-future"), self.dirs_with("-stray")),
            (1, vec![], vec![])
        );
    }

    /// Moves the partition's directory as `mv` would. The node must be down.
    async fn move_by_hand(&self, from: usize, to: usize) {
        let (runtime, dir) = (self.nodes[NODE].boot_idle(), Path::new("t-0"));
        let from = runtime.open_disk(Path::new(DIRS[from]), false).await.unwrap();
        let to = runtime.open_disk(Path::new(DIRS[to]), false).await.unwrap();
        to.create_dir(dir).await.unwrap();
        for path in from.list(dir).await.unwrap().into_iter().map(|entry| dir.join(entry.name)) {
            let content = log::read_whole(&from, &path).await.unwrap().unwrap();
            to.open(&path, OpenMode::CreateNew).await.unwrap().write_at(0, vec![content]).await.unwrap();
            from.remove_file(&path).await.unwrap();
        }
        from.remove_dir(dir).await.unwrap();
        self.nodes[NODE].kill();
    }
}

/// Runs `main` once for each of many times during a move from `/d1` to `/d2`, the last one after its end.
fn at_every_step<Fut: Future<Output = ()> + 'static>(main: fn(Fixture) -> Fut) {
    const STEPS: u64 = 24;
    let took = Arc::new(AtomicU64::new(0));
    for step in (1..=STEPS).rev() {
        let took = took.clone();
        run(1, move |fixture| async move {
            assert_eq!(fixture.move_to(2).await, ErrorCode::None);
            while step == STEPS && fixture.dirs_with("t-0") != [2] {
                fixture.world.sleep(Duration::from_micros(100)).await;
                took.fetch_add(100, Relaxed);
            }
            // Half of the times are in the last fifth of the move, which has the renames.
            let share = if step <= STEPS / 2 { step * 8 } else { 72 + step * 2 };
            fixture
                .world
                .sleep(Duration::from_micros(took.load(Relaxed) * share / 118 * u64::from(step < STEPS)))
                .await;
            main(fixture).await
        });
    }
}

#[test]
fn move_survives_a_power_loss_at_every_step() {
    at_every_step(|fixture| async move {
        fixture.nodes[NODE].power_loss();
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS).await;
    });
}

#[test]
fn move_survives_the_failure_of_either_directory_at_every_step() {
    async fn fail(fixture: Fixture, dir: usize) {
        fixture.disk(dir).restrict(Some(Restriction::Failed));
        fixture.seconds(5).await;
        // The replica may be in the directory that is left, and must then keep this record.
        let is_served = fixture.is_led().await && fixture.append(1, 1000).await == ErrorCode::None;
        assert!(fixture.nodes[NODE].is_up());
        fixture.nodes[NODE].power_loss();
        fixture.disk(dir).restrict(None);
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS + i64::from(is_served)).await;
    }
    at_every_step(|fixture| fail(fixture, 1));
    at_every_step(|fixture| fail(fixture, 2));
}

/// A copy that the broker ignored would stay on a directory in use, and repeat its move at a later start.
#[test]
fn copy_whose_fsync_has_failed_does_not_replace_the_original() {
    // With some seeds, the error is that of a full disk.
    for seed in 0..12 {
        run(seed, |fixture| async move {
            fixture
                .disk(2)
                .fail_next(NextFailure { op: DiskOp::Sync, path_contains: "-future/0".to_owned() });
            assert_eq!(fixture.move_to(2).await, ErrorCode::None);
            fixture.seconds(5).await;
            assert_eq!(fixture.dirs_with("t-0"), [1]);
            fixture.assert_records(RECORDS).await;
        });
    }
}

#[test]
fn copy_that_a_start_cannot_open_fails_its_directory() {
    run(1, |fixture| async move {
        assert_eq!(fixture.move_to(2).await, ErrorCode::None);
        while fixture.dirs_with("-future").is_empty() {
            fixture.world.sleep(Duration::from_micros(100)).await;
        }
        fixture.nodes[NODE].kill();
        fixture.disk(2).fail_next(NextFailure { op: DiskOp::Name, path_contains: "-future".to_owned() });
        fixture.boot(NODE);
        fixture.seconds(15).await;
        assert_eq!(fixture.move_to(2).await, ErrorCode::KafkaStorageError);

        fixture.nodes[NODE].kill();
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS).await;
    });
}

#[test]
fn replica_is_not_created_again_while_its_directory_is_absent() {
    at_every_step(|fixture| async move {
        for absent in [2, 1] {
            fixture.nodes[NODE].power_loss();
            fixture.disk(absent).set_absent(true);
            fixture.boot(NODE);
            fixture.seconds(20).await;
            assert!(fixture.disk(absent).mount_point().is_none_or(|it| it.live().files().count() == 0));
            let request = single::list_offsets(&topic(), PARTITION, LATEST);
            let listed = single::listed(&fixture.call(NODE, 6, &request).await).unwrap().clone();
            assert!(listed.error_code != 0 || listed.offset == RECORDS, "{listed:?}");
            fixture.disk(absent).set_absent(false);
        }
        fixture.nodes[NODE].kill();
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS).await;
    });
}

#[test]
fn absent_directory_is_no_restored_copy_after_a_registration_that_was_not_recorded() {
    run(1, |fixture| async move {
        fixture.complete_move(&[NODE as i32 + 1, 3]).await;
        fixture.nodes[2].kill();
        fixture.nodes[NODE].kill();
        fixture.disk(1).set_absent(true);
        let others = || [0, 2].map(|dir| fixture.disk(dir).durable());
        let epochs = |disks: &[crate::disk::Snapshot; 2]| {
            disks.each_ref().map(|disk| {
                let file = disk.read(Path::new(".tidemark-registrations")).unwrap();
                String::from_utf8_lossy(&file).lines().nth(1).unwrap().to_owned()
            })
        };
        let mut before = others();
        fixture.boot(NODE);
        while epochs(&others()) == epochs(&before) {
            before = others();
            fixture.world.sleep(Duration::from_micros(100)).await;
        }
        // The machine has lost power just before the new epoch was durable.
        fixture.nodes[NODE].power_loss();
        [0, 2].into_iter().zip(&before).for_each(|(dir, files)| fixture.disk(dir).load(files));
        fixture.disk(1).set_absent(false);
        fixture.boot(NODE);
        fixture.seconds(30).await;
        let metadata = fixture.call(0, METADATA, &single::one_topic("t")).await;
        assert_eq!(metadata.topics[0].partitions[0].offline_replicas, [3]);
    });
}

#[test]
fn failed_directory_has_no_open_log_and_takes_no_replica() {
    run(1, |fixture| async move {
        let open = fixture.disk(1).open_files();
        fixture.disk(1).restrict(Some(Restriction::Failed));
        assert_eq!(fixture.append(1, 1000).await, ErrorCode::KafkaStorageError);
        fixture.seconds(60).await;
        assert!(fixture.nodes[NODE].is_up() && !fixture.is_led().await);
        assert!(fixture.disk(1).open_files() < open);
        assert_eq!([fixture.move_to(1).await, fixture.move_to(2).await], [ErrorCode::KafkaStorageError; 2]);
        assert_eq!(fixture.dirs_with("t-0"), [1]);
    });
}

#[test]
fn fetches_for_an_offline_replica_do_not_flood_the_metadata_log() {
    run(1, |fixture| async move {
        fixture.complete_move(&[NODE as i32 + 1, 3]).await;
        fixture.disk(1).restrict(Some(Restriction::Failed));
        fixture.append(1, 1000).await;
        fixture.seconds(15).await;
        assert_eq!(fixture.leader().await, (2, 1));
        let metadata_end = async || {
            let partitions = vec![RequestedPartitionData { partition_index: 0 }];
            let topics = vec![RequestedTopicData { topic_name: "__cluster_metadata".to_owned(), partitions }];
            fixture.call(0, 2, &DescribeQuorumRequest { topics }).await.topics[0].partitions[0].high_watermark
        };
        // A follower with outdated metadata keeps fetching.
        let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };
        let mut fetch = single::fetch(&topic(), PARTITION, Offset(fixture.offset(LATEST).await), limits);
        (fetch.replica_id, fetch.topics[0].partitions[0].log_start_offset) = (NODE as i32 + 1, 0);
        let (mut connection, before) = (fixture.connect(2).await, metadata_end().await);
        let until = fixture.client.now() + Duration::from_secs(2);
        while fixture.client.now() < until {
            connection.call(FETCH, &fetch, fixture.soon()).await.unwrap();
        }
        let records = metadata_end().await - before;
        assert!((10..100).contains(&records), "{records} metadata records");
    });
}

#[test]
fn partition_that_was_moved_by_hand_gets_the_records_of_its_old_journal() {
    for seed in 0..4 {
        run(seed, |fixture| async move {
            fixture.nodes[NODE].power_loss();
            fixture.move_by_hand(1, 2).await;
            fixture.boot(NODE);
            fixture.assert_recovers(RECORDS).await;
            assert_eq!(fixture.dirs_with("t-0"), [2]);
            // The old directory has kept no entry that would make the replica look corrupt there.
            assert_eq!(fixture.move_to(1).await, ErrorCode::None);
            fixture.assert_recovers(RECORDS + 1).await;
        });
    }
}

#[test]
fn start_is_refused_if_the_journal_of_a_moved_partition_is_not_configured() {
    run(1, |fixture| async move {
        fixture.nodes[NODE].power_loss();
        fixture.move_by_hand(1, 2).await;
        let settings = cluster::settings(&fixture.nodes, NODE, 1, &[("log.dirs", "/d0,/d2")]);
        fixture.nodes[NODE]
            .boot(|runtime| async { assert!(start_broker(runtime, settings, 1024).await.is_err()) });
        fixture.seconds(30).await;
        assert!(!fixture.nodes[NODE].is_up());
        // The remedy of the error message.
        fixture.move_by_hand(2, 1).await;
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS).await;
    });
}

#[test]
fn replicas_that_move_out_of_a_full_directory_lead_and_are_in_sync_again() {
    run(1, |fixture| async move {
        // The broker gives up a full directory only for the sake of replicated partitions.
        fixture.create("replicated", 6, &[]).await;
        fixture.seconds(2).await;
        let size = 64 << 20;
        fixture.disk(1).set_size(size);
        fixture.nodes[NODE].kill();
        fixture.boot(NODE);
        fixture.seconds(20).await;
        let used = fixture.disk(1).used_bytes();
        fixture.disk(1).adjust(|params| params.capacity_bytes = used);
        fixture.seconds(10).await;
        assert!(!fixture.is_led().await);
        assert_eq!(fixture.move_to(2).await, ErrorCode::None);
        fixture.seconds(10).await;
        assert!(fixture.is_led().await);
        fixture.assert_recovers(RECORDS).await;

        // No record changes the fetch offsets of these replicas.
        let in_sync = async || {
            let response = fixture.call(0, METADATA, &single::one_topic("replicated")).await;
            response.topics[0].partitions.iter().all(|partition| partition.isr_nodes.len() == 3)
        };
        assert!(!in_sync().await);
        let topics =
            vec![AlterReplicaLogDirTopic { name: "replicated".to_owned(), partitions: (0..6).collect() }];
        let dirs = vec![AlterReplicaLogDir { path: DIRS[2].to_owned(), topics }];
        fixture.call(NODE, 1, &AlterReplicaLogDirsRequest { dirs }).await;
        fixture.seconds(20).await;
        assert!(in_sync().await);
    });
}

#[test]
fn coordinator_serves_again_after_its_log_has_moved_under_its_requests() {
    run(1, |fixture| async move {
        let find = FindCoordinatorRequest { key: "g".to_owned(), ..Default::default() };
        fixture.call(0, 3, &find).await;
        fixture.seconds(5).await;
        let node = fixture.call(0, 3, &find).await.node_id as usize - 1;
        let (mut connection, mut failures) = (fixture.connect(node).await, 0);
        let fetch = OffsetFetchRequest { group_id: "g".to_owned(), topics: None, ..Default::default() };
        for dir in [1, 2] {
            assert_eq!(fixture.move_on(node, "__consumer_offsets", dir).await, ErrorCode::None);
            let until = fixture.client.now() + Duration::from_secs(1);
            while fixture.client.now() < until {
                failures +=
                    u32::from(connection.call(7, &fetch, fixture.soon()).await.unwrap().error_code != 0);
            }
        }
        assert!(failures > 0, "no request has met a switch");
        assert_eq!(connection.call(7, &fetch, fixture.soon()).await.unwrap().error_code, 0);
    });
}

#[test]
fn appended_request_times_out_if_its_log_moves_below_the_minimum_isr() {
    run(1, |fixture| async move {
        fixture.complete_move(&[NODE as i32 + 1, 3]).await;
        fixture.configure(&[("min.insync.replicas", "2")]).await;
        fixture.nodes[2].kill();
        let began = fixture.client.now();
        let (code, ()) = tokio::join!(biased; fixture.append(1, 60_000), async {
            fixture.in_sync(1).await;
            assert_eq!(fixture.move_to(2).await, ErrorCode::None);
        });
        assert_eq!(code, ErrorCode::RequestTimedOut);
        assert!(fixture.client.now() < began + Duration::from_secs(20), "the switch ends the wait");
    });
}

#[test]
fn produce_request_to_a_hung_directory_gets_an_error() {
    run(1, |fixture| async move {
        fixture.disk(1).set_hung(true);
        // The first request waits until the write is overdue, and the second not at all.
        for seconds_max in [35, 1] {
            let deadline = fixture.client.now() + Duration::from_secs(seconds_max);
            assert_ne!(fixture.append(1, 120_000).await, ErrorCode::None);
            assert!(fixture.client.now() < deadline);
        }
    });
}

#[test]
fn only_controller_does_not_start_without_its_metadata_log() {
    run(1, |fixture| async move {
        fixture.create("replicated", 6, &[]).await;
        fixture.seconds(2).await;
        fixture.nodes[0].kill();
        let own = [("log.dirs", "/d1,/d2"), ("metadata.log.dir", "/new")];
        let settings = cluster::settings(&fixture.nodes, 0, 1, &own);
        let meta = fixture.nodes[0].disk().live().read(Path::new("meta.properties")).unwrap();
        fixture.nodes[0].disk().wipe();
        let runtime = fixture.nodes[0].boot_idle();
        log::replace(runtime.disk(), Path::new(""), "meta.properties", meta).await.unwrap();
        let error = start_broker(runtime, settings, 1024).await.err().unwrap().to_string();
        assert!(error.contains("no other controller knows their topics"), "{error}");
    });
}

#[test]
fn older_copy_in_the_recorded_directory_does_not_replace_the_moved_log() {
    run(1, |fixture| async move {
        fixture.nodes[NODE].kill();
        fixture.boot_for(NODE, Some(5));
        fixture.seconds(20).await;
        let old = fixture.disk(1).live();
        fixture.boot_for(NODE, Some(20));
        fixture.produce(3, 1).await;
        fixture.seconds(40).await;
        fixture.move_by_hand(1, 2).await;
        let runtime = fixture.nodes[NODE].boot_idle();
        let disk = runtime.open_disk(Path::new(DIRS[1]), false).await.unwrap();
        disk.create_dir(Path::new("t-0")).await.unwrap();
        for (path, _) in old.files().filter(|(path, _)| path.starts_with("t-0")) {
            let file = disk.open(path, OpenMode::CreateNew).await.unwrap();
            file.write_at(0, vec![old.read(path).unwrap()]).await.unwrap();
        }
        fixture.nodes[NODE].kill();
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS + 3).await;
    });
}

#[test]
fn probe_file_of_an_earlier_process_is_removed() {
    run(1, |fixture| async move {
        let path = Path::new(".tidemark-probe");
        fixture.nodes[NODE].kill();
        let runtime = fixture.nodes[NODE].boot_idle();
        let disk = runtime.open_disk(Path::new(DIRS[1]), false).await.unwrap();
        disk.open(path, OpenMode::CreateNew).await.unwrap();
        fixture.nodes[NODE].kill();
        fixture.boot(NODE);
        fixture.assert_recovers(RECORDS).await;
        assert_eq!(fixture.disk(1).live().read(path), None);
    });
}

#[test]
fn last_leader_leads_again_when_its_disk_returns_but_not_with_an_older_copy() {
    for is_older_copy in [false, true] {
        run(1, move |fixture| async move {
            let restart = async |seconds| {
                fixture.nodes[NODE].kill();
                fixture.boot(NODE);
                fixture.seconds(seconds).await;
            };
            let older = fixture.disk(1).live();
            restart(15).await;
            fixture.configure(&[("min.insync.replicas", "1")]).await;
            fixture.complete_move(&[NODE as i32 + 1, 3]).await;
            fixture.nodes[2].kill();
            fixture.seconds(15).await;
            fixture.produce(2, 1).await;

            fixture.nodes[NODE].power_loss();
            fixture.disk(1).set_absent(true);
            for _ in 0..2 {
                restart(15).await;
                assert!(!fixture.is_led().await);
            }
            fixture.nodes[NODE].kill();
            fixture.disk(1).set_absent(false);
            if is_older_copy {
                fixture.disk(1).load(&older);
            }
            restart(90).await;
            assert_eq!(fixture.is_led().await, !is_older_copy);
            if !is_older_copy {
                fixture.assert_records(RECORDS + 2).await;
            }
        });
    }
}
