//! Runs Apache Kafka's admin tools against a three-node cluster while nodes are killed. The tests create and
//! delete topics, add partitions and unregister brokers, then check the partition directories and that all
//! nodes have the same metadata.

// Runs Java, and waits for other processes.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;
use tidemark_tests::{ELECTION, QUORUM, REASSIGN, TOPICS, Three, batches, binary, dump, files, run, until};

#[test]
fn administrators_go_on_when_the_active_controller_is_killed() {
    let settings = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"];
    let Some(mut three) = Three::start(&settings) else { return };
    three.create("one", "6", "1");
    three.create("all", "6", "3");
    three.tool(TOPICS, &["--alter", "--topic", "one", "--partitions", "9"]).expect("adding partitions");
    assert_eq!(three.leaders("one").len(), 9);
    let elect = ["--election-type", "preferred", "--all-topic-partitions"];
    three.tool(ELECTION, &elect).expect("electing leaders that lead");

    let killed = three.active();
    three.kill(killed);
    three.create("after", "3", "1");
    let successor = three.active();
    assert_ne!(successor, killed);
    until("leaders that live", || {
        three.leaders("all").values().all(|(leader, _)| *leader != 0 && *leader != killed as i32)
    });
    let moved: Vec<i32> = three
        .leaders("all")
        .iter()
        .filter(|(_, (leader, preferred))| leader != preferred)
        .map(|(at, _)| *at)
        .collect();
    assert!(!moved.is_empty(), "node {killed} was nobody's preferred leader");
    let partition = moved[0].to_string();
    let elect = ["--election-type", "preferred", "--topic", "all", "--partition", &partition];
    let refused = three.tool(ELECTION, &elect);
    let told = format!("{}{}", refused.text(), refused.stderr);
    assert!(!refused.success && told.contains("PreferredLeaderNotAvailable"), "{told}");

    three.tool(TOPICS, &["--delete", "--topic", "one"]).expect("deleting");
    assert_eq!(three.topics(), ["after", "all"]);
    for node in three.up() {
        until("the directories of a deleted topic", || three.dirs(node, "one").is_empty());
        assert!(!three.dirs(node, "all").is_empty());
    }
    let id = killed.to_string();
    let gone = three.cluster_tool("unregister", &["--id", &id]).expect("unregistering").text();
    assert!(gone.contains(&format!("Broker {id} is no longer registered.")), "{gone}");
    let again = three.cluster_tool("unregister", &["--id", &id]);
    assert!(
        !again.success && format!("{}{}", again.text(), again.stderr).contains("not currently registered")
    );

    // After its restart, the killed broker finds that its replicas of the deleted topic are strays.
    assert!(three.dirs(killed, "one").iter().all(|dir| !dir.ends_with("-stray")));
    three.create("one", "3", "1");
    three.start_again();
    // Once it has caught up, it is elected for the partitions that prefer it.
    let elect = ["--election-type", "preferred", "--all-topic-partitions"];
    let mut elected = String::new();
    until("elections of whoever is back", || {
        let told = three.tool(ELECTION, &elect);
        elected += &told.text();
        told.success
    });
    assert!(elected.contains("Successfully completed leader election (PREFERRED)"), "{elected}");
    assert!(three.leaders("all").values().all(|(leader, preferred)| leader == preferred));
    let strays = three.dirs(killed, "one").into_iter().filter(|dir| dir.ends_with("-stray")).count();
    assert!(strays > 0, "{:?}", three.dirs(killed, "one"));
    let endpoints = three.cluster_tool("list-endpoints", &[]).expect("listing endpoints").text();
    assert_eq!(endpoints.lines().count(), 4, "{endpoints}");
    // A controlled shutdown moves leadership away and leaves a clean shutdown marker.
    let leaver = three.active();
    three.stop(leaver);
    assert!(three.node(leaver).data().join(".kafka_cleanshutdown").exists());
    let leaders = three.leaders("all");
    assert!(leaders.values().all(|(leader, _)| *leader != leaver as i32), "{leaders:?}");
}

/// Reassigns the topic one broker at a time, as when draining a broker. No record is lost or duplicated.
#[test]
fn a_topic_moves_to_other_brokers_while_it_is_written() {
    let Some(three) = Three::start(&[]) else { return };
    three.create("moved", "3", "2");
    let produce = |from: usize| {
        let mut producer = Command::new(binary());
        producer.args(["produce", "moved", "--bootstrap-server", &three.node(1).address()]);
        let lines: String = (from..from + 1000).map(|line| format!("{line}\n")).collect();
        run(&mut producer, lines.as_bytes()).expect("producing");
    };
    let plan = three.node(1).scratch().join("plan.json");
    let path = plan.to_str().expect("UTF-8");
    let reassign = |arguments: &[&str]| {
        let file = ["--reassignment-json-file", path];
        three.tool(REASSIGN, &[arguments, &file[..]].concat()).expect("reassigning").text()
    };
    for (round, replicas) in ["[2,3]", "[3,1]", "[1,2]"].into_iter().enumerate() {
        produce(1000 * round);
        let partition =
            |index| format!("{{\"topic\":\"moved\",\"partition\":{index},\"replicas\":{replicas}}}");
        let partitions: Vec<String> = (0..3).map(partition).collect();
        let json = format!("{{\"version\":1,\"partitions\":[{}]}}", partitions.join(","));
        std::fs::write(&plan, json).expect("a plan");
        let begun = reassign(&["--execute", "--throttle", "100000000"]);
        assert!(begun.contains("Successfully started partition reassignments"), "{begun}");
        until("partitions that have arrived", || {
            reassign(&["--verify"]).matches("is completed.").count() == 3
        });
        let gone =
            [1, 2, 3].into_iter().find(|id| !replicas.contains(&id.to_string())).expect("one of three");
        until("the directories of what has moved", || three.dirs(gone, "moved").is_empty());
    }
    let mut consumer = Command::new(binary());
    consumer.args(["consume", "moved", "--from-beginning", "--exit-at-end"]);
    let consumed =
        run(consumer.args(["--bootstrap-server", &three.node(2).address()]), b"").expect("consuming");
    let lines: BTreeSet<usize> =
        consumed.text().lines().map(|line| line.parse().expect("a number")).collect();
    assert_eq!((lines.len(), consumed.text().lines().count()), (3000, 3000));
}

/// Both replicas are killed in sequence, and only the first one restarts. The partition has no leader until
/// an unclean election discards the records that only the second replica has.
#[test]
fn what_only_a_broker_that_is_gone_has_is_given_up_on_request() {
    let settings = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"];
    let Some(mut three) = Three::start(&settings) else { return };
    three.create("torn", "1", "2");
    let leader = |three: &Three| three.leaders("torn")[&0].0 as usize;
    let last = leader(&three);
    let follower = |three: &Three| three.up().find(|id| *id != last && !three.dirs(*id, "torn").is_empty());
    until("a replica that follows", || follower(&three).is_some());
    let first = follower(&three).expect("just looked at");
    let address = three.node(6 - first - last).address();
    let tidemark = |arguments: &[&str], input: &str| {
        let mut client = Command::new(binary());
        client.args(arguments).args(["--bootstrap-server", &address]);
        run(&mut client, input.as_bytes()).expect("a client").text()
    };
    let produce = |line: &str| tidemark(&["produce", "torn"], line);
    let consume = || tidemark(&["consume", "torn", "--from-beginning", "--exit-at-end"], "");
    produce("both have this\n");
    three.kill(first);
    produce("one has this\n");
    three.kill(last);
    // This restores the controller majority.
    three.start_one(first);
    until("a partition that nobody leads", || leader(&three) == 0);

    let elect = |kind| ["--election-type", kind, "--topic", "torn", "--partition", "0"];
    let refused = three.tool(ELECTION, &elect("preferred"));
    assert!(!refused.success, "{}", refused.text());
    let elected = three.tool(ELECTION, &elect("unclean")).expect("electing whoever is there").text();
    assert!(elected.contains("Successfully completed leader election (UNCLEAN)"), "{elected}");
    until("a leader", || leader(&three) == first);
    produce("they go on with this\n");
    let left = "both have this\nthey go on with this\n";
    assert_eq!(consume(), left);

    // After its restart, the old leader must truncate the records that only it had.
    three.start_again();
    let behind = ["--describe", "--topic", "torn", "--under-replicated-partitions"];
    until("both in sync", || three.tool(TOPICS, &behind).expect("describing").text().trim().is_empty());
    assert_eq!(consume(), left);
    three.stop_all();
    let stored = |id: usize| batches(&three.node(id).data().join("torn-0"));
    assert!(stored(first) == stored(last), "the replicas differ");
}

/// The file names of a node's snapshots.
fn snapshots(three: &Three, id: usize) -> BTreeSet<String> {
    let snapshots = files(&three.metadata(id), ".checkpoint");
    snapshots.iter().map(|path| path.file_name().expect("a file").to_string_lossy().into_owned()).collect()
}

/// The snapshots that all nodes have.
fn common_snapshots(three: &Three) -> BTreeSet<String> {
    let mut each = (1..=3).map(|id| snapshots(three, id));
    let first = each.next().expect("three nodes");
    each.fold(first, |common, own| common.intersection(&own).cloned().collect())
}

/// The lag of each voter according to kafka-metadata-quorum. Observers are excluded.
fn lags(three: &Three) -> BTreeMap<usize, u64> {
    let described = three.tool(QUORUM, &["describe", "--replication"]).expect("describing the quorum").text();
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
fn whichever_node_is_killed_tools_go_on_and_all_nodes_keep_the_same_metadata() {
    let settings = [
        // Once the cluster is idle, every node has a snapshot of the whole log.
        "metadata.log.max.record.bytes.between.snapshots=1",
        // The start of the log is then deleted.
        "metadata.max.retention.bytes=48000",
    ];
    let Some(mut three) = Three::start(&settings) else { return };
    let decoder = ["--cluster-metadata-decoder"];
    for victim in 1..=3 {
        let (topic, before) = (format!("round-{victim}"), format!("round-{}", victim - 1));
        three.kill(victim);
        three.create(&topic, "9", "1");
        assert_ne!(three.active(), victim);
        let lags = lags(&three);
        assert_eq!(lags.keys().copied().collect::<Vec<_>>(), [1, 2, 3], "all voters are told of");
        assert!(three.up().all(|id| lags[&id] < 10), "{lags:?}");
        assert_eq!(three.leaders(&topic).len(), 9);
        if victim > 1 {
            three.tool(TOPICS, &["--delete", "--topic", &before]).expect("deleting");
        }
        assert_eq!(three.topics(), std::slice::from_ref(&topic));
        // The killed node's files are readable before recovery.
        let left = [".log", ".checkpoint"].map(|end| files(&three.metadata(victim), end)).concat();
        assert!(dump(&decoder, &left).expect("looked for").contains("REGISTER_BROKER_RECORD"));
        three.start_again();
        until("a node that has caught up", || self::lags(&three).get(&victim) == Some(&0));
    }
    until("snapshots on all nodes", || !common_snapshots(&three).is_empty());
    three.stop_all();
    let every =
        |end: &str| -> Vec<PathBuf> { (1..=3).flat_map(|id| files(&three.metadata(id), end)).collect() };
    let dumped = dump(&decoder, &every(".log")).expect("looked for");
    assert!(dumped.contains("\"name\":\"round-3\""), "{dumped}");
    let dumped = dump(&decoder, &every(".checkpoint")).expect("looked for");
    assert_eq!(dumped.matches("SnapshotFooter").count(), every(".checkpoint").len(), "{dumped}");
    agree(&three);
}

/// Asserts that the stopped nodes' metadata logs and snapshots are identical where they overlap.
fn agree(three: &Three) {
    let logs: Vec<BTreeMap<u64, Vec<u8>>> = (1..=3).map(|id| batches(&three.metadata(id))).collect();
    let first = |log: &BTreeMap<u64, Vec<u8>>| *log.first_key_value().expect("a log that is not empty").0;
    let last = |log: &BTreeMap<u64, Vec<u8>>| *log.last_key_value().expect("a log that is not empty").0;
    let common = logs.iter().map(first).max().expect("three")..=logs.iter().map(last).min().expect("three");
    let within = |log: &BTreeMap<u64, Vec<u8>>| -> BTreeMap<u64, Vec<u8>> {
        log.range(common.clone()).map(|(offset, bytes)| (*offset, bytes.clone())).collect()
    };
    let one = within(&logs[0]);
    assert!(one.len() > 5, "too little in common to say anything: {common:?}");
    for (at, log) in logs.iter().enumerate() {
        assert!(within(log) == one, "the logs of nodes 1 and {} differ within {common:?}", at + 1);
    }
    let names = common_snapshots(three);
    assert!(!names.is_empty());
    for name in names {
        let read = |id| std::fs::read(three.metadata(id).join(&name)).expect("a snapshot");
        assert!((2..=3).all(|id| read(id) == read(1)), "snapshots {name} differ");
    }
}
