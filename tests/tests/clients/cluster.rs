//! Runs Apache Kafka's admin tools against a three-node cluster while nodes are killed. The tests create and
//! delete topics, add partitions and unregister brokers, then check the partition directories and that all
//! nodes have the same metadata.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;
use tidemark_tests::{
    ELECTION, QUORUM, REASSIGN, TOPICS, ThreeNodeCluster, batches, binary, dump, files, run, wait_until,
};

#[test]
fn serial_admin_operations_continue_after_active_controller_is_killed() {
    let _lock = crate::serial::lock();
    let settings = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"];
    let Some(mut cluster) = ThreeNodeCluster::start(&settings) else { return };
    cluster.create("one", "6", "1");
    cluster.create("all", "6", "3");
    cluster.tool(TOPICS, &["--alter", "--topic", "one", "--partitions", "9"]).expect("adding partitions");
    assert_eq!(cluster.leaders("one").len(), 9);
    let elect = ["--election-type", "preferred", "--all-topic-partitions"];
    cluster.tool(ELECTION, &elect).expect("electing leaders that are already preferred");

    let killed = cluster.active_controller();
    cluster.kill(killed);
    cluster.create("after", "3", "1");
    let successor = cluster.active_controller();
    assert_ne!(successor, killed);
    wait_until("all leaders are live brokers", || {
        cluster.leaders("all").values().all(|(leader, _)| *leader != 0 && *leader != killed as i32)
    });
    let moved: Vec<i32> = cluster
        .leaders("all")
        .iter()
        .filter(|(_, (leader, preferred))| leader != preferred)
        .map(|(at, _)| *at)
        .collect();
    assert!(!moved.is_empty(), "node {killed} was not the preferred leader of any partition");
    let partition = moved[0].to_string();
    let elect = ["--election-type", "preferred", "--topic", "all", "--partition", &partition];
    let rejected = cluster.tool(ELECTION, &elect);
    let output = format!("{}{}", rejected.text(), rejected.stderr);
    assert!(!rejected.success && output.contains("PreferredLeaderNotAvailable"), "{output}");

    cluster.tool(TOPICS, &["--delete", "--topic", "one"]).expect("deleting");
    assert_eq!(cluster.topics(), ["after", "all"]);
    for node in cluster.up() {
        wait_until("the deleted topic's directories are removed", || cluster.dirs(node, "one").is_empty());
        assert!(!cluster.dirs(node, "all").is_empty());
    }
    let id = killed.to_string();
    let unregistered = cluster.cluster_tool("unregister", &["--id", &id]).expect("unregistering").text();
    assert!(unregistered.contains(&format!("Broker {id} is no longer registered.")), "{unregistered}");
    let again = cluster.cluster_tool("unregister", &["--id", &id]);
    assert!(
        !again.success && format!("{}{}", again.text(), again.stderr).contains("not currently registered")
    );

    // After its restart, the killed broker finds that its replicas of the deleted topic are strays.
    assert!(cluster.dirs(killed, "one").iter().all(|dir| !dir.ends_with("-stray")));
    cluster.create("one", "3", "1");
    cluster.restart_down_nodes();
    // Once it has caught up, it is elected for the partitions that prefer it.
    let elect = ["--election-type", "preferred", "--all-topic-partitions"];
    let mut elected = String::new();
    wait_until("the restarted broker is elected", || {
        let output = cluster.tool(ELECTION, &elect);
        elected += &output.text();
        output.success
    });
    assert!(elected.contains("Successfully completed leader election (PREFERRED)"), "{elected}");
    assert!(cluster.leaders("all").values().all(|(leader, preferred)| leader == preferred));
    let strays = cluster.dirs(killed, "one").into_iter().filter(|dir| dir.ends_with("-stray")).count();
    assert!(strays > 0, "{:?}", cluster.dirs(killed, "one"));
    let endpoints = cluster.cluster_tool("list-endpoints", &[]).expect("listing endpoints").text();
    assert_eq!(endpoints.lines().count(), 4, "{endpoints}");
    // A controlled shutdown moves leadership away and leaves a clean shutdown marker.
    let stopped = cluster.active_controller();
    cluster.stop(stopped);
    assert!(cluster.node(stopped).data().join(".kafka_cleanshutdown").exists());
    let leaders = cluster.leaders("all");
    assert!(leaders.values().all(|(leader, _)| *leader != stopped as i32), "{leaders:?}");
}

/// Reassigns the topic one broker at a time, as when draining a broker. No record is lost or duplicated.
#[test]
fn serial_reassignment_keeps_all_produced_records() {
    let _lock = crate::serial::lock();
    let Some(cluster) = ThreeNodeCluster::start(&[]) else { return };
    cluster.create("moved", "3", "2");
    let produce = |from: usize| {
        let mut producer = Command::new(binary());
        producer.args(["produce", "moved", "--bootstrap-server", &cluster.node(1).address()]);
        let lines: String = (from..from + 1000).map(|line| format!("{line}\n")).collect();
        run(&mut producer, lines.as_bytes()).expect("producing");
    };
    let plan = cluster.node(1).scratch().join("plan.json");
    let path = plan.to_str().expect("UTF-8");
    let reassign = |arguments: &[&str]| {
        let file = ["--reassignment-json-file", path];
        cluster.tool(REASSIGN, &[arguments, &file[..]].concat()).expect("reassigning").text()
    };
    for (round, replicas) in ["[2,3]", "[3,1]", "[1,2]"].into_iter().enumerate() {
        produce(1000 * round);
        let partition =
            |index| format!("{{\"topic\":\"moved\",\"partition\":{index},\"replicas\":{replicas}}}");
        let partitions: Vec<String> = (0..3).map(partition).collect();
        let json = format!("{{\"version\":1,\"partitions\":[{}]}}", partitions.join(","));
        std::fs::write(&plan, json).expect("writing the plan");
        let started = reassign(&["--execute", "--throttle", "100000000"]);
        assert!(started.contains("Successfully started partition reassignments"), "{started}");
        wait_until("the reassignments complete", || {
            reassign(&["--verify"]).matches("is completed.").count() == 3
        });
        let removed =
            [1, 2, 3].into_iter().find(|id| !replicas.contains(&id.to_string())).expect("one of three");
        wait_until("the removed replicas' directories are deleted", || {
            cluster.dirs(removed, "moved").is_empty()
        });
    }
    let mut consumer = Command::new(binary());
    consumer.args(["consume", "moved", "--from-beginning", "--exit-at-end"]);
    let consumed =
        run(consumer.args(["--bootstrap-server", &cluster.node(2).address()]), b"").expect("consuming");
    let lines: BTreeSet<usize> =
        consumed.text().lines().map(|line| line.parse().expect("a number")).collect();
    assert_eq!((lines.len(), consumed.text().lines().count()), (3000, 3000));
}

/// Both replicas are killed in sequence, and only the first one restarts. The partition has no leader until
/// an unclean election discards the records that only the second replica has.
#[test]
fn serial_unclean_election_discards_records_of_dead_replica() {
    let _lock = crate::serial::lock();
    let settings = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"];
    let Some(mut cluster) = ThreeNodeCluster::start(&settings) else { return };
    cluster.create("torn", "1", "2");
    let leader = |cluster: &ThreeNodeCluster| cluster.leaders("torn")[&0].0 as usize;
    let last = leader(&cluster);
    let follower = |cluster: &ThreeNodeCluster| {
        cluster.up().find(|id| *id != last && !cluster.dirs(*id, "torn").is_empty())
    };
    wait_until("a follower replica exists", || follower(&cluster).is_some());
    let first = follower(&cluster).expect("checked above");
    let address = cluster.node(6 - first - last).address();
    let tidemark = |arguments: &[&str], input: &str| {
        let mut client = Command::new(binary());
        client.args(arguments).args(["--bootstrap-server", &address]);
        run(&mut client, input.as_bytes()).expect("a client").text()
    };
    let produce = |line: &str| tidemark(&["produce", "torn"], line);
    let consume = || tidemark(&["consume", "torn", "--from-beginning", "--exit-at-end"], "");
    produce("both have this\n");
    cluster.kill(first);
    produce("one has this\n");
    cluster.kill(last);
    // This restores the controller majority.
    cluster.restart_node(first);
    wait_until("the partition has no leader", || leader(&cluster) == 0);

    let elect = |kind| ["--election-type", kind, "--topic", "torn", "--partition", "0"];
    let rejected = cluster.tool(ELECTION, &elect("preferred"));
    assert!(!rejected.success, "{}", rejected.text());
    let elected = cluster.tool(ELECTION, &elect("unclean")).expect("running an unclean election").text();
    assert!(elected.contains("Successfully completed leader election (UNCLEAN)"), "{elected}");
    wait_until("the restarted replica is the leader", || leader(&cluster) == first);
    produce("they go on with this\n");
    let left = "both have this\nthey go on with this\n";
    assert_eq!(consume(), left);

    // After its restart, the old leader must truncate the records that only it had.
    cluster.restart_down_nodes();
    let behind = ["--describe", "--topic", "torn", "--under-replicated-partitions"];
    wait_until("both replicas are in the ISR", || {
        cluster.tool(TOPICS, &behind).expect("describing").text().trim().is_empty()
    });
    assert_eq!(consume(), left);
    cluster.stop_all();
    let stored = |id: usize| batches(&cluster.node(id).data().join("torn-0"));
    assert!(stored(first) == stored(last), "the replicas differ");
}

/// The file names of a node's snapshots.
fn snapshots(cluster: &ThreeNodeCluster, id: usize) -> BTreeSet<String> {
    let snapshots = files(&cluster.metadata(id), ".checkpoint");
    snapshots.iter().map(|path| path.file_name().expect("a file").to_string_lossy().into_owned()).collect()
}

/// The snapshots that all nodes have.
fn common_snapshots(cluster: &ThreeNodeCluster) -> BTreeSet<String> {
    let mut each = (1..=3).map(|id| snapshots(cluster, id));
    let first = each.next().expect("three nodes");
    each.fold(first, |common, own| common.intersection(&own).cloned().collect())
}

/// The lag of each voter according to kafka-metadata-quorum. Observers are excluded.
fn lags(cluster: &ThreeNodeCluster) -> BTreeMap<usize, u64> {
    let described =
        cluster.tool(QUORUM, &["describe", "--replication"]).expect("describing the quorum").text();
    let lines = described.lines().filter(|line| line.contains("Leader") || line.contains("Follower"));
    let lag = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        Some((words.first()?.parse().ok()?, words.get(3)?.parse().ok()?))
    };
    // The columns are NodeId, DirectoryId, LogEndOffset, Lag, ... The header line does not start with a
    // number.
    lines.filter_map(lag).collect()
}

#[test]
fn serial_metadata_stays_identical_when_each_node_is_killed() {
    let _lock = crate::serial::lock();
    let settings = [
        // Once the cluster is idle, every node has a snapshot of the whole log.
        "metadata.log.max.record.bytes.between.snapshots=1",
        // The start of the log is then deleted.
        "metadata.max.retention.bytes=48000",
    ];
    let Some(mut cluster) = ThreeNodeCluster::start(&settings) else { return };
    let decoder = ["--cluster-metadata-decoder"];
    for victim in 1..=3 {
        let (topic, before) = (format!("round-{victim}"), format!("round-{}", victim - 1));
        cluster.kill(victim);
        cluster.create(&topic, "9", "1");
        assert_ne!(cluster.active_controller(), victim);
        let lags = lags(&cluster);
        assert_eq!(lags.keys().copied().collect::<Vec<_>>(), [1, 2, 3], "all voters are listed");
        assert!(cluster.up().all(|id| lags[&id] < 10), "{lags:?}");
        assert_eq!(cluster.leaders(&topic).len(), 9);
        if victim > 1 {
            cluster.tool(TOPICS, &["--delete", "--topic", &before]).expect("deleting");
        }
        assert_eq!(cluster.topics(), std::slice::from_ref(&topic));
        // The killed node's files are readable before recovery.
        let left = [".log", ".checkpoint"].map(|end| files(&cluster.metadata(victim), end)).concat();
        assert!(dump(&decoder, &left).expect("checked earlier").contains("REGISTER_BROKER_RECORD"));
        cluster.restart_down_nodes();
        wait_until("the restarted node catches up", || self::lags(&cluster).get(&victim) == Some(&0));
    }
    wait_until("snapshots on all nodes", || !common_snapshots(&cluster).is_empty());
    cluster.stop_all();
    let every =
        |end: &str| -> Vec<PathBuf> { (1..=3).flat_map(|id| files(&cluster.metadata(id), end)).collect() };
    let dumped = dump(&decoder, &every(".log")).expect("checked earlier");
    assert!(dumped.contains("\"name\":\"round-3\""), "{dumped}");
    let dumped = dump(&decoder, &every(".checkpoint")).expect("checked earlier");
    assert_eq!(dumped.matches("SnapshotFooter").count(), every(".checkpoint").len(), "{dumped}");
    assert_same_metadata(&cluster);
}

/// Asserts that the stopped nodes' metadata logs and snapshots are identical where they overlap.
fn assert_same_metadata(cluster: &ThreeNodeCluster) {
    let logs: Vec<BTreeMap<u64, Vec<u8>>> = (1..=3).map(|id| batches(&cluster.metadata(id))).collect();
    let first = |log: &BTreeMap<u64, Vec<u8>>| *log.first_key_value().expect("a log that is not empty").0;
    let last = |log: &BTreeMap<u64, Vec<u8>>| *log.last_key_value().expect("a log that is not empty").0;
    let common = logs.iter().map(first).max().expect("three")..=logs.iter().map(last).min().expect("three");
    let within = |log: &BTreeMap<u64, Vec<u8>>| -> BTreeMap<u64, Vec<u8>> {
        log.range(common.clone()).map(|(offset, bytes)| (*offset, bytes.clone())).collect()
    };
    let one = within(&logs[0]);
    assert!(one.len() > 5, "the logs overlap too little to compare: {common:?}");
    for (at, log) in logs.iter().enumerate() {
        assert!(within(log) == one, "the logs of nodes 1 and {} differ within {common:?}", at + 1);
    }
    let names = common_snapshots(cluster);
    assert!(!names.is_empty());
    for name in names {
        let read = |id| std::fs::read(cluster.metadata(id).join(&name)).expect("a snapshot");
        assert!((2..=3).all(|id| read(id) == read(1)), "snapshots {name} differ");
    }
}
