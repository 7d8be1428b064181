//! Tests controllers that start on an empty directory, on an old copy, or formatted as for a new cluster.

use super::retention::{Fixture, LATEST, run, run_with};
use super::*;
use crate::admin_requests;
use crate::runtime::{NodeHandle, World};
use ::runtime::Runtime;
use formatter::{Formatting, InitialControllers, InitialFeatures, format_directories};
use model::Uuid;
use model::time::Duration;
use std::collections::BTreeMap;
use std::path::Path;

const METADATA_DIR: &str = "__cluster_metadata-0";
const FIRST_SEGMENT: &str = "00000000000000000000.log";

fn metadata_file(node: &NodeHandle, name: &str) -> Option<bytes::Bytes> {
    node.disk().live().read(&Path::new(METADATA_DIR).join(name))
}

/// The identity that the node has stored.
fn history(node: &NodeHandle) -> Option<Uuid> {
    let text = metadata_file(node, "tidemark-history")?;
    Some(str::from_utf8(&text).unwrap().lines().next().unwrap().parse::<model::History>().unwrap().id)
}

impl Fixture {
    /// Produces five records, and lets the metadata come to rest.
    async fn settle(&self) {
        self.produce(5, 1).await;
        self.seconds(10).await;
    }

    /// Replaces the controller's directory by `replace`, restarts one broker, and checks that both brokers
    /// keep their directories and their metadata.
    async fn assert_brokers_ignore(&self, settings: &[(&str, &str)], replace: impl FnOnce(&NodeHandle)) {
        let state = |node: &NodeHandle| {
            let dirs = Vec::from_iter(node.disk().live().dirs().map(Path::to_owned));
            (dirs, metadata_file(node, FIRST_SEGMENT).unwrap())
        };
        let before = Vec::from_iter(self.nodes[1..].iter().map(state));
        self.nodes[0].kill();
        self.nodes[2].kill();
        let volume = self.nodes[0].disk().live();
        replace(&self.nodes[0]);
        // Each restart raises the epoch and lengthens the log, beyond those of the brokers.
        self.boot(2);
        for _ in 0..12 {
            cluster::boot_broker(&self.nodes[0], cluster::settings(&self.nodes, 0, 1, settings));
            self.seconds(5).await;
            self.nodes[0].kill();
        }
        assert!(
            Vec::from_iter(self.nodes[1..].iter().map(state)) == before,
            "a broker has changed its files"
        );

        self.nodes[0].disk().load(&volume);
        self.boot(0);
        self.seconds(30).await;
        self.in_sync(3).await;
        self.produce(5, 1).await;
        assert_eq!(self.offset(LATEST).await, 10);
    }
}

#[test]
fn brokers_wait_for_the_volume_of_an_empty_controller() {
    run(1, &[], |fixture| async move {
        fixture.settle().await;
        fixture.assert_brokers_ignore(&[], |controller| controller.disk().wipe()).await;
    });
}

#[test]
fn brokers_wait_for_the_volume_of_a_controller_that_runs_on_an_old_copy() {
    run(2, &[], |fixture| async move {
        let copy = fixture.nodes[0].disk().live();
        fixture.create("later", 3, &[]).await;
        fixture.settle().await;
        let listeners = format!("CONTROLLER://{}:{CONTROLLER_PORT}", fixture.nodes[0].ip());
        let only_controller = [("process.roles", "controller"), ("listeners", &listeners)];
        fixture.assert_brokers_ignore(&only_controller, |controller| controller.disk().load(&copy)).await;
    });
}

#[test]
fn broker_that_is_killed_just_after_a_change_does_not_follow_a_copy_without_it() {
    run(5, &[], |fixture| async move {
        fixture.settle().await;
        fixture.create("earlier", 1, &[]).await;
        fixture.seconds(1).await;
        let copy = fixture.nodes[0].disk().live();
        fixture.create("later", 3, &[]).await;
        fixture.seconds(1).await;
        let listeners = format!("CONTROLLER://{}:{CONTROLLER_PORT}", fixture.nodes[0].ip());
        let only_controller = [("process.roles", "controller"), ("listeners", &listeners)];
        fixture.assert_brokers_ignore(&only_controller, |controller| controller.disk().load(&copy)).await;
    });
}

/// Runs `copy` as a controller with `settings` until its log is far longer than those of the brokers, which
/// are down meanwhile. Checks that they do not follow it, and that they continue with the original.
async fn assert_brokers_ignore_longer(
    fixture: &Fixture,
    copy: impl FnOnce(&NodeHandle),
    settings: &[(&str, &str)],
) {
    let logs = || Vec::from_iter(fixture.nodes[1..].iter().map(|node| metadata_file(node, FIRST_SEGMENT)));
    fixture.nodes.iter().for_each(NodeHandle::kill);
    let (volume, before) = (fixture.nodes[0].disk().live(), logs());
    copy(&fixture.nodes[0]);
    cluster::boot_broker(&fixture.nodes[0], cluster::settings(&fixture.nodes, 0, 1, settings));
    fixture.seconds(20).await;
    for change in 0..100 {
        let request =
            admin_requests::set_configs((4, ""), &[("log.retention.ms", &format!("{}", 9_000_000 + change))]);
        assert_eq!(fixture.call(0, 1, &request).await.responses[0].error_code, 0);
    }
    fixture.seconds(70).await;
    (1..3).for_each(|node| fixture.boot(node));
    fixture.seconds(20).await;
    assert!(logs() == before, "a broker has followed the copy");

    fixture.nodes.iter().for_each(NodeHandle::kill);
    fixture.nodes[0].disk().load(&volume);
    (0..3).for_each(|node| fixture.boot(node));
    fixture.seconds(30).await;
    fixture.in_sync(3).await;
    assert_eq!(fixture.offset(LATEST).await, 5);
}

#[test]
fn brokers_do_not_follow_a_longer_copy_with_the_same_epoch() {
    run(6, &[], |fixture| async move {
        fixture.settle().await;
        let copy = fixture.nodes[0].disk().live();
        fixture.nodes[0].kill();
        fixture.boot(0);
        fixture.seconds(20).await;
        fixture.create("later", 1, &[]).await;
        fixture.seconds(5).await;
        assert_brokers_ignore_longer(&fixture, |controller| controller.disk().load(&copy), &[]).await;
    });
}

#[test]
fn brokers_do_not_load_the_snapshot_of_a_longer_copy() {
    run(7, &[], |fixture| async move {
        fixture.settle().await;
        let copy = fixture.nodes[0].disk().live();
        fixture.create("later", 1, &[]).await;
        fixture.seconds(5).await;
        let settings =
            [("metadata.log.max.snapshot.interval.ms", "1000"), ("metadata.max.retention.bytes", "1")];
        assert_brokers_ignore_longer(&fixture, |controller| controller.disk().load(&copy), &settings).await;
    });
}

#[test]
fn a_broker_follows_its_controller_after_more_elections_than_the_metadata_lists() {
    run(8, &[], |fixture| async move {
        fixture.settle().await;
        for elections in [1, 3, 105] {
            fixture.nodes[2].kill();
            for _ in 0..elections {
                fixture.nodes[0].kill();
                fixture.boot(0);
                fixture.seconds(1).await;
            }
            fixture.boot(2);
            fixture.seconds(30).await;
            assert!(
                metadata_file(&fixture.nodes[2], FIRST_SEGMENT)
                    == metadata_file(&fixture.nodes[0], FIRST_SEGMENT)
            );
        }
        let log = metadata_file(&fixture.nodes[2], FIRST_SEGMENT).unwrap();
        assert!(String::from_utf8_lossy(&log).matches("tidemark.history.activations").count() > 105);
    });
}

/// A broker forwards only while it takes the controller for alive, so this one is paused during the restart.
#[test]
fn a_broker_forwards_no_request_to_an_empty_controller() {
    run_with(9, &[("controller.quorum.fetch.timeout.ms", "60000")], &[], |fixture| async move {
        let is_acknowledged = async || {
            let request = admin_requests::set_configs((4, ""), &[("log.retention.ms", "7654321")]);
            let deadline = fixture.client.now() + Duration::from_secs(10);
            let response = fixture.connect(1).await.call(1, &request, deadline).await;
            response.is_ok_and(|response| response.responses[0].error_code == 0)
        };
        let is_logged = || {
            String::from_utf8_lossy(&metadata_file(&fixture.nodes[0], FIRST_SEGMENT).unwrap())
                .contains("7654321")
        };
        fixture.settle().await;
        assert!(is_acknowledged().await && is_logged());
        fixture.nodes[1].pause();
        fixture.nodes[0].kill();
        fixture.nodes[0].disk().wipe();
        fixture.boot(0);
        fixture.seconds(5).await;
        fixture.nodes[1].resume();
        fixture.seconds(1).await;
        assert!(history(&fixture.nodes[0]).is_some_and(|id| Some(id) != history(&fixture.nodes[1])));
        assert!(!is_acknowledged().await && !is_logged());
    });
}

/// Formats and starts a controller as a start script does. The first `voters` nodes are the initial voters of
/// a dynamic quorum; with 0, the quorum is static.
fn format_and_boot(nodes: &[NodeHandle], node: usize, voters: usize) {
    let address = |node: usize| format!("{}:{CONTROLLER_PORT}", nodes[node].ip());
    let voter = |node: usize| format!("{}@{}", node + 1, address(node));
    let (key, list) = match voters {
        0 => ("controller.quorum.voters", [0, 1, 2].map(voter)),
        _ => ("controller.quorum.bootstrap.servers", [0, 1, 2].map(address)),
    };
    let pairs = [
        ("node.id", (node + 1).to_string()),
        ("process.roles", "controller".to_owned()),
        ("tidemark.shards", "1".to_owned()),
        ("tidemark.cluster.id", cluster::CLUSTER_ID.to_owned()),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("listeners", format!("CONTROLLER://{}", address(node))),
        (key, list.join(",")),
    ];
    let pairs = BTreeMap::from(pairs.map(|(key, value)| (key.to_owned(), value)));
    let listed = |node: usize| format!("{}:{}", voter(node), Uuid([node as u8 + 1; 16])).parse().unwrap();
    let initial = (voters > 0).then(|| match node < voters {
        true => InitialControllers::Listed((0..voters).map(listed).collect()),
        false => InitialControllers::None,
    });
    nodes[node].boot(move |runtime| async move {
        let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
        let formatting = Formatting { ignore_formatted: true, ..Formatting::default() };
        let features = InitialFeatures::default();
        format_directories(&runtime, &settings, formatting, &[], initial.as_ref(), &features).await.unwrap();
        start_broker(runtime, settings, 1024).await.unwrap().stopped().await;
    });
}

/// Runs three controllers until they have one history, and then stops and wipes the first.
async fn lose_first_disk(world: &World, voters: usize) -> Vec<NodeHandle> {
    let nodes = Vec::from_iter((1..=3).map(|id| world.node(&format!("c{id}"))));
    (0..3).for_each(|node| format_and_boot(&nodes, node, voters));
    world.sleep(Duration::from_secs(10)).await;
    assert!(nodes.iter().all(|node| history(node).is_some() && history(node) == history(&nodes[0])));
    nodes[0].kill();
    nodes[0].disk().wipe();
    nodes
}

#[test]
fn a_voter_that_is_formatted_again_does_not_vote_until_it_has_caught_up() {
    for voters in [0, 3] {
        cluster::simulate(3, move |world| async move {
            let nodes = lose_first_disk(&world, voters).await;
            nodes[2].kill();
            world.sleep(Duration::from_secs(10)).await;
            format_and_boot(&nodes, 0, voters);
            world.sleep(Duration::from_secs(20)).await;
            assert_eq!(history(&nodes[0]), None, "it has elected a leader");
            format_and_boot(&nodes, 2, voters);
            world.sleep(Duration::from_secs(20)).await;
            assert_eq!(history(&nodes[0]), history(&nodes[1]));
            assert!(metadata_file(&nodes[0], "quorum-state").is_some());
        });
    }
}

#[test]
fn the_first_voter_stops_if_it_is_formatted_again() {
    for others_run in [true, false] {
        cluster::simulate(4, move |world| async move {
            let nodes = lose_first_disk(&world, 1).await;
            let stopped = if others_run { 0..0 } else { 1..3 };
            stopped.clone().for_each(|node| nodes[node].kill());
            format_and_boot(&nodes, 0, 1);
            world.sleep(Duration::from_secs(10)).await;
            assert_eq!(nodes[0].is_up(), !others_run);
            stopped.for_each(|node| format_and_boot(&nodes, node, 1));
            world.sleep(Duration::from_secs(10)).await;
            assert!(!nodes[0].is_up());
            assert_ne!(history(&nodes[0]), history(&nodes[1]));
        });
    }
}

#[test]
fn an_old_copy_of_the_only_voter_stops_beside_a_controller_with_later_metadata() {
    cluster::simulate(10, |world| async move {
        let nodes = Vec::from_iter((1..=3).map(|id| world.node(&format!("c{id}"))));
        (0..3).for_each(|node| format_and_boot(&nodes, node, 1));
        world.sleep(Duration::from_secs(10)).await;
        let copy = nodes[0].disk().live();
        for is_copy in [false, true] {
            nodes[0].kill();
            if is_copy {
                nodes[0].disk().load(&copy);
            }
            format_and_boot(&nodes, 0, 1);
            world.sleep(Duration::from_secs(20)).await;
            assert_eq!(nodes[0].is_up(), !is_copy);
        }
    });
}
