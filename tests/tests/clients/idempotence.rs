//! Tests idempotent producers against the real binary, with stock clients and with byte-identical retries,
//! across restarts and kills.

use tidemark_tests::{
    Broker, TOPICS, ThreeNodeCluster, dump, files, kafka_tools, kcat, python, run, script, wait_until,
};

#[test]
fn duplicate_request_gets_the_original_response() {
    let Some(python) = python() else { return };
    let broker = Broker::start(&[]);
    let state = broker.scratch().join("state.json");
    let topic = format!("idempotence-{}", std::process::id());
    script(&python, "idempotence.py", &[&broker.address(), &topic, &state.display().to_string(), "begin"])
        .expect("a producer's requests");
}

#[test]
fn producer_state_survives_restart_and_kill() {
    let Some(python) = python() else { return };
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let state = broker.scratch().join("state.json").display().to_string();
    let address = broker.address();
    let run_step =
        |step: &str| script(&python, "idempotence.py", &[&address, "kept", &state, step]).expect(step);
    run_step("begin");
    broker.stop();
    broker.restart();
    run_step("go-on");
    run_step("go-on");
    broker.kill();
    broker.restart();
    run_step("go-on");
    broker.kill();
    broker.restart();
    broker.stop();
    broker.restart();
    run_step("go-on");
}

#[test]
fn idle_producers_expire_as_configured() {
    let Some(python) = python() else { return };
    let settings = ["producer.id.expiration.ms=1", "producer.id.expiration.check.interval.ms=100"];
    let Some(broker) = Broker::start_own(&settings) else { return };
    script(&python, "idempotence.py", &[&broker.address(), "forgotten", "-", "forgotten"])
        .expect("forgotten");
}

#[test]
fn serial_producer_state_survives_leader_change() {
    let _lock = crate::serial::lock();
    let Some(python) = python() else { return };
    let settings = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"];
    let Some(mut cluster) = ThreeNodeCluster::start(&settings) else { return };
    cluster.create("moved", "1", "3");
    let leader = |cluster: &ThreeNodeCluster| cluster.leaders("moved")[&0].0 as usize;
    let state = cluster.node(1).scratch().join("state.json").display().to_string();
    let run_step = |cluster: &ThreeNodeCluster, node: usize, step: &str| {
        script(&python, "idempotence.py", &[&cluster.node(node).address(), "moved", &state, step])
            .expect(step);
    };
    let first = leader(&cluster);
    run_step(&cluster, first, "begin");
    cluster.kill(first);
    wait_until("another leader", || ![0, first].contains(&leader(&cluster)));
    let second = leader(&cluster);
    run_step(&cluster, second, "go-on");
    // A batch that is not yet replicated is not acknowledged, however often it is retried.
    let others: Vec<usize> = cluster.up().filter(|id| *id != second).collect();
    others.iter().for_each(|id| cluster.node(*id).pause());
    run_step(&cluster, second, "unheard");
    others.iter().for_each(|id| cluster.node(*id).resume());
    run_step(&cluster, second, "heard");
    // The restarted broker catches up. Once it is in the ISR, the current leader can stop.
    cluster.restart_down_nodes();
    let in_sync = |cluster: &ThreeNodeCluster, id: usize| {
        let described = cluster.tool(TOPICS, &["--describe", "--topic", "moved"]).expect("describing").text();
        let isr = described.split("Isr: ").nth(1).and_then(|rest| rest.split_whitespace().next());
        isr.is_some_and(|isr| isr.split(',').any(|member| member == id.to_string()))
    };
    wait_until("the first leader rejoins the ISR", || in_sync(&cluster, first));
    cluster.stop(second);
    wait_until("a third leader", || ![0, second].contains(&leader(&cluster)));
    run_step(&cluster, leader(&cluster), "go-on");
}

#[test]
fn kcat_produces_with_idempotence() {
    if kcat("", &[]).is_none() {
        return;
    }
    let broker = Broker::start(&[]);
    let topic = format!("idempotent-{}", std::process::id());
    let lines: String = (0..2000).map(|n| format!("line {n}\n")).collect();
    let settings = ["-X", "enable.idempotence=true", "-X", "batch.num.messages=50"];
    for _ in 0..2 {
        let arguments = [&["-P", "-t", &topic, "-p", "0"], &settings[..]].concat();
        run(&mut kcat(&broker.address(), &arguments).expect("checked earlier"), lines.as_bytes())
            .expect("producing");
    }
    let arguments = ["-C", "-t", &topic, "-p", "0", "-e", "-q"];
    let read = run(&mut kcat(&broker.address(), &arguments).expect("checked earlier"), b"")
        .expect("consuming")
        .text();
    assert!(read == lines.repeat(2), "the consumed lines differ from those produced");
}

#[test]
fn serial_dump_log_reads_producer_snapshots() {
    let _lock = crate::serial::lock();
    if kafka_tools().is_none() || kcat("", &[]).is_none() {
        return;
    }
    let Some(mut broker) = Broker::start_own(&["log.segment.bytes=1048576", "num.partitions=1"]) else {
        return;
    };
    let lines: String = (0..3000).map(|n| format!("value {n} {}\n", "x".repeat(1000))).collect();
    let arguments = ["-P", "-t", "dumped", "-p", "0", "-X", "enable.idempotence=true"];
    let arguments = [&arguments[..], &["-X", "batch.num.messages=100"]].concat();
    run(&mut kcat(&broker.address(), &arguments).expect("checked earlier"), lines.as_bytes())
        .expect("producing");
    broker.stop();
    let partition = broker.data().join("dumped-0");
    let (segments, snapshots) = (files(&partition, ".log"), files(&partition, ".snapshot"));
    assert!(segments.len() > 2, "{segments:?}");
    // Each segment except the first has one at its start. There may be further ones within segments.
    let has_snapshot =
        |segment: &&std::path::PathBuf| snapshots.contains(&segment.with_extension("snapshot"));
    assert_eq!(segments.iter().filter(has_snapshot).count(), segments.len() - 1, "{snapshots:?}");
    let dumped = dump(&[], &snapshots).expect("checked earlier");
    assert!(dumped.contains("producerEpoch: 0"), "{dumped}");
    assert!(dumped.contains("lastSequence: 2999"), "the last sequence is missing:\n{dumped}");
    assert!(dumped.contains("lastOffset: 2999"), "{dumped}");
}
