//! A client that sends single requests and retries nothing.

use crate::simulator::{TIMEOUT, eventually};
use client::single::{self, Topic};
use model::{PartitionIndex, Timestamp, TopicId, Uuid};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestTopic};
use protocol::messages::produce::ProduceResponse;
use protocol::{ErrorCode, Frame, Request};
use records::batch::BatchBuilder;
use serde_json::Value;
use std::io::{self, Read, Write};
use std::net::TcpStream;

pub struct Cluster {
    pub brokers: Vec<String>,
    pub registry: String,
    pub control: String,
}

pub fn topic() -> Topic {
    Topic { name: "t".into(), id: TopicId(Uuid::ZERO) }
}

impl Cluster {
    pub fn from_variables(lines: &str) -> Cluster {
        let value = |start| lines.lines().find_map(|line| line.strip_prefix(start)).unwrap().to_owned();
        Cluster {
            brokers: value("KAFKA_BOOTSTRAP_SERVERS=").split(',').map(String::from).collect(),
            registry: value("SCHEMA_REGISTRY_URL=http://"),
            control: value("TIDEMARK_SIM_URL=http://"),
        }
    }

    pub fn send<Q: Request>(&self, broker: i32, version: i16, request: &Q) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect(&self.brokers[broker as usize - 1])?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(&Frame::request(1, Some("<test>"), version, request).unwrap().concat())?;
        Ok(stream)
    }

    pub fn call<Q: Request>(&self, broker: i32, version: i16, request: &Q) -> io::Result<Q::Response> {
        receive::<Q>(self.send(broker, version, request)?, version)
    }

    /// The leader of `t-0`, once it serves, and its log end offset.
    pub fn leader(&self) -> (i32, i64) {
        let request = single::list_offsets(&topic(), PartitionIndex(0), -1);
        let end =
            |id| single::listed(&self.call(id, 7, &request).ok()?).filter(|it| it.error_code == 0).cloned();
        eventually(|| (1..=3).find_map(|id| Some((id, end(id)?.offset))))
    }

    pub fn produce(&self, acks: i16, value: &[u8]) -> io::Result<ProduceResponse> {
        self.produce_to(self.leader().0, acks, value)
    }

    pub fn produce_to(&self, broker: i32, acks: i16, value: &[u8]) -> io::Result<ProduceResponse> {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64), None, Some(value));
        self.call(broker, 9, &single::produce(&topic(), PartitionIndex(0), acks, 30_000, batch.build()))
    }

    pub fn coordinator(&self) -> i32 {
        self.call(1, 3, &FindCoordinatorRequest { key: "g".into(), ..Default::default() }).unwrap().node_id
    }

    /// Commits offset 0 for the group `g`.
    pub fn commit(&self, member: &str, generation: i32) -> io::Result<ErrorCode> {
        let topic = OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![Default::default()],
            ..Default::default()
        };
        let request = OffsetCommitRequest {
            group_id: "g".into(),
            member_id: member.into(),
            generation_id_or_member_epoch: generation,
            topics: vec![topic],
            ..Default::default()
        };
        Ok(ErrorCode::from_code(
            self.call(self.coordinator(), 9, &request)?.topics[0].partitions[0].error_code,
        ))
    }

    pub fn order(&self, fault: Value) {
        let (status, body) = http(&self.control, "POST /faults", "", &fault.to_string());
        assert_eq!(status, 200, "{body}");
    }

    /// Returns the list of faults.
    pub fn heal(&self) -> Value {
        serde_json::from_str(&http(&self.control, "DELETE /faults", "", "").1).unwrap()
    }
}

pub fn receive<Q: Request>(mut stream: TcpStream, version: i16) -> io::Result<Q::Response> {
    let mut size = [0; 4];
    stream.read_exact(&mut size)?;
    let mut frame = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut frame)?;
    Ok(Frame::decode_response::<Q>(frame.into(), version).unwrap().1)
}

pub fn http(address: &str, request: &str, headers: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let content = format!("Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let text = format!("{request} HTTP/1.1\r\n{headers}Host: {address}\r\nConnection: close\r\n{content}");
    stream.write_all(text.as_bytes()).unwrap();
    let response = io::read_to_string(stream).unwrap();
    (response[9..12].parse().unwrap(), response.split_once("\r\n\r\n").unwrap().1.into())
}
