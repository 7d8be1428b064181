//! Adds, removes and moves voters of the metadata quorum with Kafka's tools (KIP-853).

use tidemark_tests::Software::{Kafka, Tidemark};
use tidemark_tests::{MixedCluster, QUORUM, Software, wait_until};

const FEATURES: &str = "org.apache.kafka.tools.FeatureCommand";

/// Makes each node replace its log by snapshots all the time, so that restarts read the voters from one.
const SNAPSHOTS: &[&str] =
    &["metadata.log.max.record.bytes.between.snapshots=200", "metadata.max.retention.bytes=1"];

fn voters(cluster: &MixedCluster) -> Vec<usize> {
    let listed = cluster.quorum_status("CurrentVoters");
    let mut ids: Vec<usize> =
        listed.split("\"id\": ").skip(1).map(|rest| rest[..1].parse().unwrap()).collect();
    ids.sort_unstable();
    ids
}

fn add(cluster: &MixedCluster, id: usize) {
    let file = cluster.settings_file(id);
    let arguments = ["--command-config", file.to_str().unwrap(), "add-controller"];
    cluster.tool(QUORUM, &arguments).expect("add-controller");
}

fn remove(cluster: &MixedCluster, id: usize, directory: &str) {
    let arguments =
        ["remove-controller", "--controller-id", &id.to_string(), "--controller-directory-id", directory];
    cluster.tool(QUORUM, &arguments).expect("remove-controller");
}

/// Fails unless the quorum commits.
fn create_topic(cluster: &MixedCluster, name: &str) {
    wait_until(name, || {
        cluster.client(&["topics", "create", name], "");
        cluster.client(&["topics", "list"], "").text().contains(name)
    });
}

/// Node 1 starts alone. The other two join, and node 1 leaves while it is the leader.
fn replace_the_only_voter(first: Software, joining: Software) {
    let Some(mut cluster) = MixedCluster::new(3, SNAPSHOTS) else { return };
    cluster.format(1, first, &["--standalone"]);
    cluster.start(&[1], first);
    create_topic(&cluster, "alone");
    for id in [2, 3] {
        cluster.format(id, joining, &["--no-initial-controllers"]);
        cluster.start(&[id], joining);
        add(&cluster, id);
    }
    assert_eq!(voters(&cluster), [1, 2, 3]);
    remove(&cluster, 1, &cluster.directory_id(1));
    create_topic(&cluster, "removed");
    assert_eq!(voters(&cluster), [2, 3]);
    for id in [1, 2, 3] {
        match first {
            // Kafka refuses a directory that has a journal.
            Kafka(_) if id > 1 => cluster.stop(id),
            _ => cluster.kill(id),
        }
    }
    cluster.start(&[2, 3], first);
    create_topic(&cluster, "restarted");
}

#[test]
fn serial_the_only_voter_is_replaced_by_two_others() {
    let _lock = crate::serial::lock();
    replace_the_only_voter(Tidemark, Tidemark);
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_by_voter_changes_works_in_both_directions() {
    let _lock = crate::serial::lock();
    replace_the_only_voter(Kafka("4.1.0"), Tidemark);
    replace_the_only_voter(Tidemark, Kafka("4.4.0"));
}

#[test]
fn serial_static_voters_become_dynamic_and_survive_a_new_address_and_a_lost_disk() {
    let _lock = crate::serial::lock();
    let Some(mut cluster) = MixedCluster::new(3, &["controller.quorum.voters={voters}"]) else { return };
    (1..=3).for_each(|id| cluster.format(id, Tidemark, &[]));
    cluster.start(&[1, 2, 3], Tidemark);
    wait_until("the upgrade", || {
        cluster.tool(FEATURES, &["upgrade", "--feature", "kraft.version=1"]).success
    });
    let refused = cluster.tool(FEATURES, &["downgrade", "--feature", "kraft.version=0"]);
    assert!(refused.text().contains("Can't downgrade"), "{}", refused.text());

    cluster.configure(&[]);
    cluster.stop(2);
    cluster.move_controller(2);
    cluster.start(&[2], Tidemark);
    wait_until("the new address", || {
        cluster.quorum_status("CurrentVoters").contains(&cluster.controller_address(2))
    });

    let lost = cluster.directory_id(3);
    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data(3)).unwrap();
    cluster.format(3, Tidemark, &["--replacement"]);
    cluster.start(&[3], Tidemark);
    assert!(cluster.quorum_status("CurrentObservers").contains(&cluster.directory_id(3)));
    remove(&cluster, 3, &lost);
    add(&cluster, 3);
    cluster.kill(1);
    create_topic(&cluster, "without-node-1");
}

/// Nodes 2 and 3 join node 1. Node 3 joins again with a new disk, and is then decommissioned.
fn join_and_unregister(first: Software, joining: Software) {
    let Some(mut cluster) = MixedCluster::new(3, &["controller.quorum.auto.join.enable=true"]) else {
        return;
    };
    let wait_for_voters = |cluster: &MixedCluster| {
        wait_until("three voters", || {
            let voters = cluster.quorum_status("CurrentVoters");
            (1..=3).all(|id| voters.contains(&cluster.directory_id(id)))
        });
        create_topic(cluster, &format!("with-{}", cluster.directory_id(3)));
    };
    cluster.format(1, first, &["--standalone"]);
    cluster.start(&[1], first);
    (2..=3).for_each(|id| cluster.format(id, joining, &["--no-initial-controllers"]));
    cluster.start(&[2, 3], joining);
    wait_for_voters(&cluster);

    cluster.stop(3);
    std::fs::remove_dir_all(cluster.data(3)).unwrap();
    cluster.format(3, joining, &["--no-initial-controllers"]);
    cluster.start(&[3], joining);
    wait_for_voters(&cluster);

    cluster.stop(3);
    let unregister = || cluster.client(&["cluster", "unregister-controller", "3"], "");
    cluster.client(&["cluster", "set-feature", "metadata.version", "33"], "").expect("the upgrade");
    assert!(unregister().stderr.contains("controller 3 is a voter"));
    remove(&cluster, 3, &cluster.directory_id(3));
    unregister().expect("unregister-controller");
    assert!(unregister().stderr.contains("Controller ID 3 is not currently registered"));
}

#[test]
fn serial_controllers_join_by_themselves_and_one_is_unregistered() {
    let _lock = crate::serial::lock();
    join_and_unregister(Tidemark, Tidemark);
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_by_auto_join_works_in_both_directions() {
    let _lock = crate::serial::lock();
    join_and_unregister(Kafka("4.4.0"), Tidemark);
    join_and_unregister(Tidemark, Kafka("4.4.0"));
}
