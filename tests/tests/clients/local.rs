//! Tests `tidemark local`, which runs a cluster in one terminal, survives a node failure and leaves no
//! process running.

use launcher::Process;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tidemark_tests::{binary, directory, kcat, local, run};

/// Timeout for every wait.
const DEADLINE: Duration = Duration::from_secs(60);

struct LocalCluster {
    process: Process,
    directory: TempDir,
}

impl LocalCluster {
    fn start(directory: TempDir, arguments: &[&str]) -> LocalCluster {
        LocalCluster { process: local(directory.path(), arguments), directory }
    }

    /// Waits for the ready message and returns the bootstrap addresses.
    fn ready(&mut self) -> String {
        wait_until("the cluster is ready", || {
            self.process.check().expect("starting");
            let printed = self.process.output();
            let (_, rest) = printed.split_once("nodes are ready: connect to ")?;
            rest.split_once(';').map(|(addresses, _)| addresses.to_owned())
        })
    }

    /// The process IDs of the nodes.
    fn nodes(&self) -> Vec<u32> {
        let id = self.process.id();
        let children = std::fs::read_to_string(format!("/proc/{id}/task/{id}/children")).expect("on Linux");
        children.split_whitespace().map(|id| id.parse().expect("a process id")).collect()
    }

    fn signal(&self, name: &str) {
        signal(name, self.process.id());
    }

    fn wait_for_exit(&mut self) -> ExitStatus {
        self.process.wait(DEADLINE).expect("waiting for the exit")
    }
}

fn signal(name: &str, process: u32) {
    let sent = Command::new("kill").args([name, &process.to_string()]).status();
    assert!(sent.is_ok_and(|status| status.success()), "cannot send {name} to {process}");
}

fn wait_until<T>(what: &str, mut is: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + DEADLINE;
    loop {
        if let Some(is) = is() {
            return is;
        }
        assert!(Instant::now() < deadline, "timed out after {DEADLINE:?}: {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn is_running(process: u32) -> bool {
    Path::new(&format!("/proc/{process}")).exists()
}

/// Creates a topic by producing to it, then consumes the record.
fn topic_works(addresses: &str, topic: &str) {
    let line = format!("to {topic}\n");
    // Metadata may briefly still list a killed node as the leader.
    let arguments = ["-P", "-t", topic, "-p", "0", "-X", "message.timeout.ms=30000"];
    run(&mut kcat(addresses, &arguments).expect("checked earlier"), line.as_bytes()).expect("kcat");
    let read = ["-C", "-t", topic, "-p", "0", "-c", "1", "-q"];
    let read = run(&mut kcat(addresses, &read).expect("checked earlier"), b"").expect("kcat");
    assert_eq!(read.text(), line);
}

#[test]
fn cluster_survives_node_kill_and_leaves_no_processes() {
    if tidemark_tests::Broker::skips_own() || kcat("", &[]).is_none() {
        return;
    }
    let mut local = LocalCluster::start(directory(), &["--nodes", "3", "--port", "0"]);
    let addresses = local.ready();
    let nodes = local.nodes();
    assert_eq!((nodes.len(), addresses.split(',').count()), (3, 3), "{addresses}");
    topic_works(&addresses, "before");
    let mut describe = Command::new(binary());
    describe.args(["topics", "describe", "before", "--bootstrap-server", &addresses]);
    let described = run(&mut describe, b"").expect("describing").text();
    assert!(
        described.contains("ReplicationFactor: 3"),
        "the default replication factor must be 3: {described}"
    );
    signal("-KILL", nodes[0]);
    wait_until("the node's exit is reported", || {
        local.process.output().contains("exited (signal: 9").then_some(())
    });
    // Until the node is fenced, it may be chosen as a new topic's leader. It must be fenced because its
    // process is dead, not because its nine-second session expired.
    let fenced = "fenced a broker: it failed a liveness probe id=1";
    wait_until("the killed node is fenced", || local.process.output().contains(fenced).then_some(()));
    topic_works(&addresses, "after");
    local.signal("-INT");
    assert_eq!(local.wait_for_exit().code(), Some(7), "a node has failed: {}", local.process.output());
    assert!(!nodes.iter().any(|node| is_running(*node)), "a node is still running");

    // Restart the same cluster with all its nodes, and shut it down cleanly this time.
    let directory = std::mem::replace(&mut local.directory, directory());
    let mut local = LocalCluster::start(directory, &["--nodes", "3", "--port", "0"]);
    topic_works(&local.ready(), "again");
    let nodes = local.nodes();
    local.signal("-TERM");
    assert_eq!(local.wait_for_exit().code(), Some(0), "{}", local.process.output());
    assert!(!nodes.iter().any(|node| is_running(*node)), "a node is still running");
}

#[test]
fn nodes_are_killed_stopped_and_started_again() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    // The path is longer than a socket's may be.
    let data = "d".repeat(120);
    let mut local = LocalCluster::start(directory(), &["--port", "0", "--data", &data]);
    let (addresses, dir) = (local.ready(), local.directory.path().to_owned());
    let tidemark = |typed: &str, input: &str| {
        run(Command::new(binary()).args(typed.split(' ')).current_dir(&dir), input.as_bytes())
    };
    let control = |typed: &str| tidemark(&format!("local {typed} --data {data}"), "");
    let pids = local.nodes();
    let status = control("status --output json").text();
    for ((id, pid), address) in (1..).zip(&pids).zip(addresses.split(',')) {
        assert!(
            local.process.output().contains(&format!("node {id} has pid {pid} and listens on {address}"))
        );
        let expected = format!(r#"{{"node":{id},"state":"running","pid":{pid},"address":"{address}"}}"#);
        assert!(status.contains(&expected), "{status}");
    }
    tidemark(&format!("produce tide -b {addresses}"), "before\n").expect("producing");

    signal("-KILL", pids[0]);
    wait_until("the exit is reported", || {
        local.process.output().contains("`tidemark local start 1").then_some(())
    });
    assert!(control("start 1").expect("starting").text().starts_with("node 1 is running with pid "));
    control("kill 2").expect("killing");
    assert!(!is_running(pids[1]) && control("status").text().contains("2     stopped  -"));
    control("start 2").expect("starting");
    control("restart 3").expect("restarting");
    assert!(local.nodes().len() == 3 && !pids.iter().any(|pid| is_running(*pid)));
    assert_eq!(tidemark(&format!("consume tide --last 1 -b {addresses}"), "").text(), "before\n");
    assert!(control("kill 4").stderr.contains("the nodes are 1 to 3"));

    // A node that was killed on request, or was started again, has not failed.
    for id in 1..=3 {
        control(&format!("kill {id}")).expect("killing");
    }
    control("status").expect("the supervisor waits for a start");
    local.signal("-TERM");
    assert_eq!(local.wait_for_exit().code(), Some(0), "{}", local.process.output());
    assert!(control("status").stderr.contains("no local cluster is ready"));
}

#[test]
fn added_broker_keeps_its_replicas_when_the_cluster_is_restored_from_a_backup() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let start = |directory| LocalCluster::start(directory, &["--port", "0"]);
    let stop = |mut local: LocalCluster| {
        local.signal("-TERM");
        assert_eq!(local.wait_for_exit().code(), Some(0), "{}", local.process.output());
        std::mem::replace(&mut local.directory, directory())
    };
    let mut local = start(directory());
    let (addresses, dir) = (local.ready(), local.directory.path().to_owned());
    let tidemark = |typed: &str, input: &str| {
        run(Command::new(binary()).args(typed.split(' ')).current_dir(&dir), input.as_bytes())
    };
    let added = tidemark("local add", "").expect("adding").text();
    let address = added.strip_prefix("node 4 is running and listens on ").expect(&added).trim();
    tidemark(&format!("topics create tide -p 1 -r 4 -b {address}"), "").expect("creating");
    tidemark(&format!("produce tide -b {address}"), "kept\n").expect("producing");
    let first = addresses.split(',').next().expect("an address");
    assert!(
        local.process.output().contains(&format!("the console is at http://{first}")),
        "{}",
        local.process.output()
    );

    let directory = stop(local);
    run(Command::new("cp").args(["-a", "tidemark-cluster", "backup"]).current_dir(&dir), b"").expect("cp");
    let mut local = start(directory);
    tidemark(&format!("produce tide -b {}", local.ready()), "lost\n").expect("producing");
    let directory = stop(local);
    std::fs::remove_dir_all(dir.join("tidemark-cluster")).expect("removing the data");
    std::fs::rename(dir.join("backup"), dir.join("tidemark-cluster")).expect("restoring the backup");

    let mut local = start(directory);
    let addresses = local.ready();
    assert_eq!(addresses.split(',').count(), 4);
    let succeeds =
        |typed: &str| Some(tidemark(&format!("{typed} -b {addresses}"), "")).filter(|it| it.success);
    wait_until("all replicas are in sync", || succeeds("status"));
    tidemark(&format!("produce tide -b {addresses}"), "new\n").expect("producing");
    assert_eq!(succeeds("consume tide -o earliest -n 2").expect("consuming").text(), "kept\nnew\n");
    stop(local);
}

#[test]
fn nodes_exit_when_parent_is_killed() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let mut local = LocalCluster::start(directory(), &["--nodes", "1", "--port", "0"]);
    local.ready();
    let nodes = local.nodes();
    assert_eq!(nodes.len(), 1);
    local.signal("-KILL");
    wait_until("the node exits", || (!is_running(nodes[0])).then_some(()));
    let clean = local.directory.path().join("tidemark-cluster/node-1/.kafka_cleanshutdown");
    assert!(clean.exists(), "the node did not shut down cleanly");
}

#[test]
fn node_startup_failure_stops_all_nodes() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let mut local = LocalCluster::start(directory(), &["--nodes", "2", "--port", "0"]);
    local.ready();
    // A second instance of the same cluster finds the directories locked.
    let mut second = Command::new(binary());
    second.args(["local", "--nodes", "2", "--port", "0"]).current_dir(local.directory.path());
    let second = second.stdin(Stdio::null()).output().expect("the binary under test");
    let printed = String::from_utf8_lossy(&second.stderr);
    assert_eq!(second.status.code(), Some(7), "{printed}");
    assert!(printed.contains("before the cluster was ready"), "{printed}");
}

#[test]
fn port_in_use_is_reported_before_any_node_starts() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let taken = std::net::TcpListener::bind(("127.0.0.1", 0)).expect("a port");
    let port = taken.local_addr().expect("the listener is bound").port().to_string();
    let mut local = LocalCluster::start(directory(), &["--nodes", "2", "--port", &port]);
    assert_eq!(local.wait_for_exit().code(), Some(3), "{}", local.process.output());
    assert!(local.process.output().contains("choose other ports with --port"), "{}", local.process.output());
}

#[test]
fn restart_with_different_node_count_is_rejected() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let mut local =
        LocalCluster::start(tempfile::tempdir().expect("a directory"), &["--nodes", "3", "--port", "0"]);
    local.ready();
    local.signal("-TERM");
    assert_eq!(local.wait_for_exit().code(), Some(0), "{}", local.process.output());
    for nodes in ["1", "4"] {
        let directory = std::mem::replace(&mut local.directory, tempfile::tempdir().expect("another"));
        local = LocalCluster::start(directory, &["--nodes", nodes, "--port", "0"]);
        assert_eq!(local.wait_for_exit().code(), Some(4), "{}", local.process.output());
        let expected = "tidemark-cluster: it holds a cluster of 3 nodes";
        assert!(local.process.output().contains(expected), "{}", local.process.output());
        assert!(
            !local.directory.path().join("tidemark-cluster/node-4").exists(),
            "no node directory may be created"
        );
    }
    let mut single = Command::new(binary());
    single.args(["--set", "log.dirs=tidemark-cluster"]).current_dir(local.directory.path());
    let single = run(&mut single, b"");
    assert!(
        !single.success && single.stderr.contains("start that with `tidemark local "),
        "{}",
        single.stderr
    );
    // A node that has lost its data can still start, as long as its directory exists.
    let lost = local.directory.path().join("tidemark-cluster/node-3");
    std::fs::remove_dir_all(&lost).expect("removing the node's directory");
    std::fs::create_dir(&lost).expect("creating an empty directory");
    let directory = std::mem::replace(&mut local.directory, tempfile::tempdir().expect("another"));
    let mut local = LocalCluster::start(directory, &["--nodes", "3", "--port", "0"]);
    local.ready();
    local.signal("-TERM");
    assert_eq!(local.wait_for_exit().code(), Some(0), "{}", local.process.output());
}

#[test]
fn nodes_share_a_default_store_for_tiered_topics() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let interval = "remote.log.manager.task.interval.ms=300";
    let mut local = LocalCluster::start(
        directory(),
        &["--port", "0", "--data", "data", "--nodes", "3", "--set", interval],
    );
    let (addresses, data) = (local.ready(), local.directory.path().join("data"));
    let client = |command: &str, input: &str| {
        let mut process = Command::new(binary());
        run(process.args(command.split(' ')).args(["-b", &addresses]), input.as_bytes())
            .expect(command)
            .text()
    };
    let configs = "-c segment.bytes=1MiB -c file.delete.delay.ms=0";
    client(&format!("topics create t -p 1 --tiered --local-retention-bytes 1 {configs}"), "");
    let records: String = (0..4000).map(|number| format!("{number:01000}\n")).collect();
    client("produce t", &records);
    // A replica deletes a segment only after it has found the leader's copy in its own store.
    for node in 1..=3 {
        let first = data.join(format!("node-{node}/t-0/{:020}.log", 0));
        wait_until("each replica deletes its first segment", || (!first.exists()).then_some(()));
    }
    assert!(data.join("tiered_storage/tidemark-owner.properties").exists());
    assert!(client("consume t --from-beginning --exit-at-end", "") == records, "the records differ");
    local.signal("-INT");
    assert!(local.wait_for_exit().success());
}
