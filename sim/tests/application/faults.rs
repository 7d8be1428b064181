//! What a client sees of each fault.

use crate::client::{Cluster, http, receive, topic};
use crate::simulator::{Simulator, assert_has, eventually};
use client::single::{self, FetchLimits};
use model::{Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use protocol::messages::produce::ProduceResponse;
use protocol::messages::sync_group::SyncGroupRequest;
use serde_json::json;
use std::io::{self, ErrorKind};
use std::net::TcpStream;
use std::time::Instant;

fn code(response: io::Result<ProduceResponse>) -> ErrorCode {
    ErrorCode::from_code(single::produced(&response.unwrap()).unwrap().error_code)
}

#[test]
fn duplicates_and_lost_records_are_reported_and_replay_exactly() {
    let (mut simulator, cluster) = Simulator::serve(&["--record", "--fault", "lose-response@produce"]);
    assert_eq!(cluster.produce(-1, b"twice").unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(code(cluster.produce(-1, b"twice")), ErrorCode::None);
    cluster.order(json!({"fault": "power-loss", "on": "produce"}));
    let (old, _) = cluster.leader();
    assert_eq!(code(cluster.produce(1, b"lost")), ErrorCode::None);
    assert_eq!(eventually(|| Some(cluster.leader()).filter(|(new, _)| *new != old)).1, 2);
    assert_has(&http(&cluster.control, "GET /findings", "", "").1, &["duplicates"]);
    let findings = ["finding duplicates", "enable.idempotence", "finding lost_records", "acks=all"];
    assert_has(
        &simulator.finish(1),
        &[&findings[..], &["FAILED seed 0: the cluster found lost_records"]].concat(),
    );
    let page = std::fs::read_to_string(simulator.saved("seed-0.html")).unwrap();
    assert_has(&page, &["1/_test_", "Produce response lost", "Remedy: "]);
    assert!(!page.contains("<test>"));

    let path = simulator.saved("seed-0.inputs");
    let replay = |code| Simulator::start("replay", &[&path]).finish(code);
    assert_has(&replay(0), &[&findings[..], &["the replay is exact"]].concat());
    for (changed, error) in [(&b"\"hash\":\""[..], "the replay differs"), (b"twic", "truncated or corrupt")] {
        let mut log = std::fs::read(&path).unwrap();
        let at = log.windows(changed.len()).position(|bytes| bytes == changed).unwrap();
        log[at + changed.len()] = b'x';
        std::fs::write(&path, &log).unwrap();
        assert_has(&replay(1), &[error]);
    }
}

#[test]
fn a_producer_sees_a_moved_leader_a_quota_and_network_faults() {
    let (mut simulator, cluster) = Simulator::serve(&["--allow", "dropped_records"]);
    cluster.order(json!({"fault": "lose-response", "on": "produce", "topic": "other"}));
    cluster.order(json!({"fault": "move-leader", "on": "produce", "topic": "t"}));
    assert_eq!(code(cluster.produce(-1, b"a")), ErrorCode::NotLeaderOrFollower);
    cluster.order(json!({"fault": "throttle", "on": "produce", "nth": 2, "ms": 700}));
    let times = [(); 3].map(|()| cluster.produce(-1, &[0; 50_000]).unwrap().throttle_time_ms);
    assert!(matches!(times, [0, 690..710, 0]), "{times:?}");
    cluster.order(json!({"fault": "slow-network", "on": "produce"}));
    let began = Instant::now();
    assert_eq!(code(cluster.produce(-1, b"a")), ErrorCode::None);
    assert!(began.elapsed().as_millis() >= 200);
    for (on, appended) in [("produce", 0), ("produce-response", 1)] {
        let ((_, end), began) = (cluster.leader(), Instant::now());
        cluster.order(json!({"fault": "cut-network", "on": on, "ms": 300}));
        assert_eq!(cluster.produce(-1, on.as_bytes()).unwrap_err().kind(), ErrorKind::ConnectionReset);
        assert!(began.elapsed().as_millis() >= 200);
        assert_eq!(cluster.leader().1, end + appended);
    }
    let faults = cluster.heal();
    assert_eq!([&faults[0]["state"], &faults[1]["state"]], ["cancelled", "injected"]);
    simulator.finish(0);
}

#[test]
fn a_stopped_broker_refuses_connections_and_the_registry_stays_up() {
    let (mut simulator, cluster) = Simulator::serve(&[]);
    cluster.produce(-1, b"kept").unwrap();
    for (broker, fault) in [(1, "power-loss"), (2, "kill-broker"), (3, "restart-broker")] {
        cluster.order(json!({"fault": fault, "broker": broker, "ms": 600_000}));
        let connect = || TcpStream::connect(&cluster.brokers[broker - 1]);
        eventually(|| connect().err().filter(|error| error.kind() == ErrorKind::ConnectionRefused));
        let request = format!("POST /subjects/{fault}/versions");
        let (status, body) = http(&cluster.registry, &request, "", r#"{"schema": "\"int\""}"#);
        assert_eq!(status, 200, "{body}");
        cluster.heal();
        assert_eq!(http(&cluster.brokers[broker - 1], "GET /health", "", "").0, 200);
    }
    cluster.order(json!({"fault": "power-loss", "ms": 1}));
    assert_eq!(cluster.leader().1, 1);
    simulator.finish(0);
}

#[test]
fn a_classic_member_sees_a_moved_coordinator_a_rebalance_and_its_expiry() {
    let (mut simulator, cluster) = Simulator::serve(&[]);
    let join = JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 600_000,
        rebalance_timeout_ms: 600_000,
        protocol_type: "test".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), ..Default::default() }],
        ..Default::default()
    };
    let JoinGroupResponse { member_id, generation_id, .. } =
        cluster.call(cluster.coordinator(), 3, &join).unwrap();
    let (group_id, member) = (join.group_id, member_id.clone());
    let sync = SyncGroupRequest { group_id, generation_id, member_id, ..Default::default() };
    assert_eq!(cluster.call(cluster.coordinator(), 3, &sync).unwrap().error_code, 0);
    let commit_after = |fault| {
        cluster.order(json!({"fault": fault, "on": "offset-commit", "group": "g"}));
        cluster.commit(&member, generation_id)
    };
    assert_eq!(commit_after("move-coordinator").unwrap(), ErrorCode::NotCoordinator);
    eventually(|| (cluster.commit(&member, generation_id).unwrap() == ErrorCode::None).then_some(()));
    assert_eq!(commit_after("lose-response").unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(commit_after("rebalance").unwrap(), ErrorCode::None);
    let SyncGroupRequest { group_id, member_id, .. } = sync;
    let heartbeat = HeartbeatRequest { group_id, generation_id, member_id, group_instance_id: None };
    let code = cluster.call(cluster.coordinator(), 3, &heartbeat).unwrap().error_code;
    assert_eq!(ErrorCode::from_code(code), ErrorCode::RebalanceInProgress);
    assert_eq!(commit_after("expire-member").unwrap(), ErrorCode::UnknownMemberId);
    simulator.finish(0);
}

/// The heartbeat of the member `m` of the group `g`. Returns its new epoch.
pub fn heartbeat(cluster: &Cluster, member_epoch: i32) -> i32 {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        member_epoch,
        rebalance_timeout_ms: 600_000,
        subscribed_topic_names: Some(vec!["t".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    let response = cluster.call(cluster.coordinator(), 1, &request).unwrap();
    assert_eq!(response.error_code, 0);
    response.member_epoch
}

#[test]
fn a_member_of_the_consumer_protocol_sees_a_rebalance_and_its_expiry() {
    let (mut simulator, cluster) = Simulator::serve(&[]);
    let first = heartbeat(&cluster, 0);
    cluster.order(json!({"fault": "rebalance", "group": "g", "ms": 0}));
    let second = eventually(|| Some(heartbeat(&cluster, first)).filter(|epoch| *epoch > first));
    cluster.order(json!({"fault": "expire-member", "on": "offset-commit"}));
    assert_eq!(cluster.commit("m", second).unwrap(), ErrorCode::UnknownMemberId);
    simulator.finish(0);
}

#[test]
fn a_client_that_does_not_read_stalls_no_other_and_a_full_disk_ends_the_run() {
    let (mut simulator, cluster) =
        Simulator::serve(&["--disk-mb", "48", "--config", "message.max.bytes=9000000"]);
    let (value, (leader, _)) = (vec![7; 6 << 20], cluster.leader());
    for _ in 0..2 {
        assert_eq!(code(cluster.produce(-1, &value)), ErrorCode::None);
    }
    let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 50 << 20 };
    let unread =
        cluster.send(leader, 12, &single::fetch(&topic(), PartitionIndex(0), Offset(0), limits)).unwrap();
    unread.peek(&mut [0]).unwrap();
    assert_eq!(code(cluster.produce(-1, b"a")), ErrorCode::None);
    let fetched = receive::<FetchRequest>(unread, 12).unwrap();
    assert!(single::fetched(&fetched).unwrap().records.len() > value.len());
    // The last of them may find the cluster gone.
    (0..7).for_each(|_| drop(cluster.produce_to(leader, -1, &value)));
    assert_has(&simulator.line(), &["FAILED seed 0: the simulated disk of broker", "48 MiB", "--disk-mb"]);
    simulator.finish(1);
}

#[test]
fn invalid_control_requests_are_rejected() {
    let (mut simulator, cluster) = Simulator::serve(&[]);
    for (request, headers, body, status, part) in [
        ("GET /", "", "", 404, "the routes are"),
        ("PUT /faults", "", "", 405, "the routes are"),
        ("GET /faults", "Origin: http://page.test\r\n", "", 403, "Origin"),
        ("GET /faults", "Host: page.test\r\n", "", 403, "localhost"),
        ("POST /faults", "", r#"{"fault": "crash"}"#, 400, "lose-response"),
        ("POST /faults", "", r#"{"fault": "rebalance", "grup": "g"}"#, 400, "unknown field"),
        ("POST /faults", "", r#"{"fault": "kill-app"}"#, 409, "tidemark-sim app"),
        ("POST /faults", "", r#"{"fault": "move-leader", "topic": "none"}"#, 409, "no such partition"),
    ] {
        let response = http(&cluster.control, request, headers, body);
        assert!(response.0 == status && response.1.contains(part), "{request} {body}: {response:?}");
    }
    simulator.finish(0);
}

#[test]
fn healing_ends_an_outage_that_has_not_stopped_its_broker_yet() {
    let (mut simulator, cluster) =
        Simulator::serve(&["--allow", "lost_records", "--allow", "dropped_records"]);
    cluster.order(json!({"fault": "restart-broker", "broker": 2, "ms": 600_000}));
    assert_eq!(cluster.heal()[0]["state"], "injected");
    cluster.order(json!({"fault": "power-loss", "on": "produce", "ms": 600_000}));
    drop(cluster.produce(1, b"a"));
    assert_eq!(cluster.heal()[1]["state"], "injected");
    simulator.finish(0);
}

#[test]
fn a_recreated_topic_keeps_its_findings_and_violates_no_invariant() {
    let (mut simulator, cluster) = Simulator::serve(&["--fault", "lose-response@produce"]);
    cluster.produce(-1, b"a").unwrap_err();
    cluster.produce(-1, b"a").unwrap();
    let delete =
        DeleteTopicsRequest { topic_names: vec!["t".into()], timeout_ms: 30_000, ..Default::default() };
    assert_eq!(cluster.call(1, 5, &delete).unwrap().responses[0].error_code, 0);
    assert_eq!(
        cluster.call(1, 7, &single::create_topic("t", 1, &[], 30_000)).unwrap().topics[0].error_code,
        0
    );
    eventually(|| (cluster.leader().1 == 0).then_some(()));
    assert_eq!(code(cluster.produce(-1, b"b")), ErrorCode::None);
    assert_has(&simulator.finish(0), &["finding duplicates"]);
}

#[test]
fn a_topic_grows_and_the_registry_goes_down() {
    let (mut simulator, cluster) = Simulator::serve(&[]);
    cluster.order(json!({"fault": "add-partitions", "topic": "t"}));
    assert_eq!(cluster.call(1, 9, &single::one_topic("t")).unwrap().topics[0].partitions.len(), 2);
    cluster.order(json!({"fault": "registry-down", "on": "registry", "ms": 600_000}));
    let mut stream = TcpStream::connect(&cluster.registry).unwrap();
    io::Write::write_all(&mut stream, b"GET /subjects HTTP/1.0\r\n\r\n").unwrap();
    assert_eq!(io::read_to_string(stream).unwrap_err().kind(), ErrorKind::ConnectionReset);
    cluster.heal();
    assert_eq!(http(&cluster.registry, "GET /subjects", "", "").0, 200);
    simulator.finish(0);
}
