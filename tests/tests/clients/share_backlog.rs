//! Tests that a share group's backlog shows in `tidemark status`, the console and `/metrics`.

use serde_json::{Value, json};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use tidemark_tests::{Broker, binary, run, wait_until};

const SHARE_GROUP_HEARTBEAT: i16 = 76;
const SHARE_FETCH: i16 = 78;
const MEMBER: &str = "member";

/// Runs a client command, which must succeed, and returns its output.
pub fn client(broker: &Broker, line: &str, input: &[u8]) -> String {
    let mut command = Command::new(binary());
    run(command.args(line.split(' ')).args(["-b", &broker.address()]), input).expect(line).text()
}

/// The body of a page.
pub fn http_get(broker: &Broker, path: &str) -> String {
    let mut stream = TcpStream::connect(broker.address()).expect("the broker listens");
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("a request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response.split_once("\r\n\r\n").expect("a body").1.to_owned()
}

/// A short compact string.
fn text(short: &str) -> Vec<u8> {
    [&[short.len() as u8 + 1], short.as_bytes()].concat()
}

/// Sends a request of version 1 whose first fields are the group and the member. Returns the response.
fn call(stream: &mut TcpStream, api: i16, group: &str, fields: &[&[u8]]) -> Vec<u8> {
    // The version, the correlation id, an empty client id and no tagged fields.
    let header = [&api.to_be_bytes()[..], &[0, 1, 0, 0, 0, 1, 0, 0, 0]].concat();
    let frame = [header, text(group), text(MEMBER), fields.concat(), vec![0]].concat();
    stream.write_all(&[&(frame.len() as u32).to_be_bytes()[..], &frame].concat()).expect("a request");
    let mut length = [0; 4];
    stream.read_exact(&mut length).expect("a response");
    let mut response = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut response).expect("a whole response");
    response
}

/// Creates a share group that starts at the end of a topic with one partition, and has no members. Returns
/// the connection that keeps its share session open.
pub fn start_share_group(broker: &Broker, group: &str, topic: &str) -> TcpStream {
    // An assignment ends the response: the topic ID, an array with partition 0, and three empty tag sections.
    const AFTER_ID: [u8; 8] = [2, 0, 0, 0, 0, 0, 0, 0];
    let mut stream = TcpStream::connect(broker.address()).expect("the broker listens");
    let mut topic_id = Vec::new();
    wait_until("the partition is assigned", || {
        let response = call(&mut stream, SHARE_GROUP_HEARTBEAT, group, &[&[0; 4], &[0, 2], &text(topic)]);
        let before = response.strip_suffix(&AFTER_ID).and_then(|before| before.last_chunk::<16>());
        topic_id = before.map_or(Vec::new(), |id| id.to_vec());
        before.is_some()
    });
    // The session epoch, the maximum wait, the minimum and maximum bytes, and the maximum and batch records.
    let limits = [0, 50, 1, 1_000, 1, 1].map(i32::to_be_bytes).concat();
    call(&mut stream, SHARE_FETCH, group, &[&limits, &[2], &topic_id, &[2, 0, 0, 0, 0, 1, 0, 0, 1]]);
    wait_until("the leader has loaded the share-partition", || {
        http_get(broker, "/metrics").contains(&format!("tidemark_share_records_in_flight{{group=\"{group}\""))
    });
    call(&mut stream, SHARE_GROUP_HEARTBEAT, group, &[&(-1i32).to_be_bytes(), &[0, 0]]);
    stream
}

fn assert_backlog_shows(broker: &Broker) {
    wait_until("the metrics have the backlog", || {
        let metrics = http_get(broker, "/metrics");
        metrics.contains("tidemark_share_group_lag{group=\"workers\",topic=\"jobs\"} 23\n")
            && metrics.contains("kafka_consumergroup_lag_sum{consumergroup=\"workers\",topic=\"jobs\"} 23\n")
    });
    let status: Value = serde_json::from_str(&client(broker, "status --output json", b"")).expect("JSON");
    let group = |id, lag| json!({"group": id, "state": "Empty", "members": 0, "lag": lag, "lag_known": true});
    assert_eq!(status["groups"], json!([group("offsets", 24), group("workers", 23)]));
    let status = client(broker, "status", b"");
    assert!(status.split_whitespace().rev().take(4).eq(["23", "0", "Empty", "workers"]), "{status}");
    let list = http_get(broker, "/console/groups?q=workers");
    assert!(list.contains(">23</td>") && list.contains(">jobs</a>"), "{list}");
    let tab = http_get(broker, "/console/topics/jobs/groups");
    assert!(tab.contains(">23</td>") && tab.contains(">24</td>"), "{tab}");
}

#[test]
fn backlog_of_a_share_group_without_members_shows_before_and_after_a_restart() {
    let settings = ["offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"];
    let Some(mut broker) = Broker::start_own(&settings) else { return };
    client(&broker, "produce jobs", b"before\n");
    client(&broker, "groups reset offsets --topic jobs --to-earliest --execute", b"");
    drop(start_share_group(&broker, "workers", "jobs"));
    client(&broker, "produce jobs", "job\n".repeat(23).as_bytes());
    assert_backlog_shows(&broker);
    broker.kill();
    broker.restart();
    assert_backlog_shows(&broker);
}
