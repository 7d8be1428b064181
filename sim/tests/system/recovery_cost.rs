//! Tests what a broker writes so that a recovery and many truncations cost little.

use super::retention::{PRODUCE, run, run_with};
use crate::disk::{DiskView, DiskViews, Removal};
use crate::harness::{self, world_params};
use crate::runtime::{MachineObserver, run_seed};
use crate::scenario::distribution::Distribution;
use crate::system;
use ::client::single::{self, Topic};
use ::runtime::{Event, Runtime};
use model::{PartitionIndex, Timestamp, TopicId, Uuid};
use records::batch::BatchBuilder;
use std::path::Path;
use std::sync::{Arc, Mutex};

const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";

/// Counts a node's truncations, and its writes of the recovery points.
#[derive(Clone, Default)]
struct Counts(Arc<Mutex<(usize, usize)>>);

impl MachineObserver for Counts {
    fn removed(&mut self, _now: u64, _removal: &Removal<'_>) {}

    fn renamed(&mut self, _now: u64, path: &str, _disk: DiskView<'_>) {
        self.0.lock().unwrap().1 += usize::from(path == RECOVERY_POINTS);
    }

    fn reported(&mut self, _now: u64, event: &Event, _disks: DiskViews<'_>) {
        self.0.lock().unwrap().0 += usize::from(matches!(event, Event::Truncated { .. }));
    }
}

#[test]
fn truncations_of_many_logs_share_checkpoint_writes() {
    const PARTITIONS: i32 = 120;
    run(1, &[], |fixture| async move {
        fixture.create("many", PARTITIONS, &[]).await;
        fixture.seconds(5).await;
        // The third node takes records that its followers never get. A pending fetch gets the first ones.
        fixture.nodes[..2].iter().for_each(|node| node.pause());
        let topic = Topic { name: "many".to_owned(), id: TopicId(Uuid::ZERO) };
        let mut connection = fixture.connect(2).await;
        for index in (0..PARTITIONS).chain(0..PARTITIONS) {
            let mut batch = BatchBuilder::produced();
            batch.push(Timestamp(fixture.client.wall_ms()), None, Some(b"x"));
            let request = single::produce(&topic, PartitionIndex(index), 1, 1000, batch.build());
            connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
        }
        fixture.seconds(1).await;
        fixture.nodes[2].kill();
        fixture.nodes[..2].iter().for_each(|node| node.resume());
        fixture.seconds(20).await;
        let counts = Counts::default();
        fixture.nodes[2].set_observer(counts.clone());
        fixture.boot(2);
        fixture.seconds(10).await;
        let (truncations, writes) = *counts.0.lock().unwrap();
        assert!(
            truncations >= 40 && (1..=10).contains(&writes),
            "{truncations} truncations, {writes} writes"
        );
    });
}

#[test]
fn idle_replicas_store_a_snapshot_and_their_recovery_point() {
    run_with(1, &[("tidemark.recovery.point.bytes", "1000000")], &[], |fixture| async move {
        fixture.produce(20, 5).await;
        fixture.seconds(2).await;
        for node in &fixture.nodes {
            let files = node.disk().durable();
            assert!(files.read(Path::new("t-0/00000000000000000100.snapshot")).is_some());
            let points = files.read(Path::new(RECOVERY_POINTS)).expect("a checkpoint");
            assert!(String::from_utf8_lossy(&points).contains("\nt 0 100\n"), "{points:?}");
            let live = node.disk().live();
            assert!(live.files().any(|(path, _)| path.to_string_lossy().contains("00.19-")), "no index mark");
        }
    });
}

/// No segment rolls, so every recovery starts at an index mark.
#[test]
fn recoveries_from_index_marks_violate_no_invariant() {
    let text = include_str!("../../../scenarios/crash_amid_recovery_points.toml")
        .replace("segment_bytes = [2048, 65536]", "segment_bytes = 100000000");
    let distribution = Distribution::from_toml(&text).unwrap();
    for seed in 0..2 {
        let scenario = distribution.sample(seed);
        let (world_seed, params) = (scenario.seed, world_params(&scenario));
        let run = move |world| harness::run(world, scenario, Arc::new(system::run_broker), None);
        assert_eq!(run_seed(world_seed, params, run).unwrap().value.0.violations, [], "seed {seed}");
    }
}
