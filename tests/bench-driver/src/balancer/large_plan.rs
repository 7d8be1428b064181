//! A real controller plans for 500 brokers and 500,000 replicas, of which 100 brokers are new and empty.
//!
//! The brokers are threads of this process. They register, send heartbeats and respond to DescribeLogDirs,
//! and copy nothing. So the controller's moves never complete, and it plans the whole cluster repeatedly.

use super::{Figure, metric};
use crate::registry::loads::Measurement;
use crate::targets::Limit;
use crate::{Programs, usage};
use bytes::Bytes;
use launcher::{Node, Program, free_port, settings};
use model::Uuid;
use protocol::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::{BrokerRegistrationRequest, Feature, Listener};
use protocol::messages::create_topics::{CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest};
use protocol::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::{ApiKey, Frame, Request, RequestHeader};
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

const BROKERS: i32 = 500;
const LOADED_BROKERS: i32 = 400;
const RACKS: i32 = 4;
const TOPICS: i32 = 1667;
const PARTITIONS: i32 = 100;
const CLUSTER_ID: &str = "bGFyZ2UtcGxhbi1iZW5jaA";
/// The time for which heartbeats are measured, first without the balancer and then with it.
const PHASE: Duration = Duration::from_secs(30);
/// The time from one broker's heartbeat to the next one's, so that each sends one every two seconds.
const HEARTBEAT_GAP: Duration = Duration::from_millis(4);
const DESCRIBE_VERSION: i16 = 4;

pub(super) fn measure(programs: &Programs) -> Measurement<Vec<Figure>> {
    let addr = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()));
    let controller = start_controller(programs, addr)?;
    let mut brokers = Brokers::register(addr)?;
    let mut admin = Link(TcpStream::connect(addr)?);
    for topic in 0..TOPICS {
        brokers.heartbeat()?;
        let request =
            CreateTopicsRequest { topics: vec![new_topic(topic)], timeout_ms: 60_000, validate_only: false };
        check("CreateTopics", admin.call(7, &request)?.topics[0].error_code)?;
    }
    // The controller takes a snapshot of the new topics, which is no cost of the balancer.
    brokers.send_heartbeats(controller.pid(), || Ok(()))?;
    let (usual_ms, usual_bytes) = brokers.send_heartbeats(controller.pid(), || Ok(()))?;
    let config = AlterableConfig {
        name: "tidemark.balancer.enable".into(),
        config_operation: 0,
        value: Some("true".into()),
    };
    let resources =
        vec![AlterConfigsResource { resource_type: 4, resource_name: String::new(), configs: vec![config] }];
    let response = admin.call(1, &IncrementalAlterConfigsRequest { resources, validate_only: false })?;
    check("IncrementalAlterConfigs", response.responses[0].error_code)?;
    let (mut seconds, mut moves) = (0.0_f64, 0.0_f64);
    let (planning_ms, planning_bytes) = brokers.send_heartbeats(controller.pid(), || {
        seconds = seconds.max(metric(addr, "plan_seconds")?);
        moves = moves.max(metric(addr, "planned_moves")?);
        Ok(())
    })?;
    if moves == 0.0 {
        return Err("the controller has planned no move".into());
    }
    let megabytes = planning_bytes.saturating_sub(usual_bytes) as f64 / 1e6;
    Ok(vec![
        ("moves in the plan", moves, None),
        ("seconds of the slowest plan", seconds, Some(Limit::Below(2.0))),
        ("further MB of the controller", megabytes, Some(Limit::Below(300.0))),
        ("slowest heartbeat without the balancer, ms", usual_ms, None),
        ("slowest heartbeat with the balancer, ms", planning_ms, Some(Limit::Below(100.0))),
    ])
}

fn start_controller(programs: &Programs, addr: SocketAddr) -> Measurement<Node> {
    let (dir, port) = (programs.scratch.join("large-plan"), addr.port());
    // An interrupted run has left its topics and its log.
    let _ = std::fs::remove_dir_all(&dir);
    std::fs::create_dir_all(&dir)?;
    let settings = settings::only_controller(2 * BROKERS as usize, port);
    let mut node = Node::new(Program::Tidemark(programs.tidemark.clone()), dir.join("data"), port, settings);
    node.temporary.push(dir);
    node.set(&format!("tidemark.cluster.id={CLUSTER_ID}"));
    node.set("broker.session.timeout.ms=60000");
    node.start()?;
    while metric(addr, "plan_seconds").is_err() {
        node.check()?;
        thread::sleep(Duration::from_millis(100));
    }
    // The only voter elects itself within this time.
    thread::sleep(Duration::from_secs(2));
    Ok(node)
}

/// The brokers of a partition, which are in three racks.
fn replicas(topic: i32, partition: i32) -> [i32; 3] {
    let (first, step) = ((topic * PARTITIONS + partition) % LOADED_BROKERS, 1 + RACKS * (topic % 40));
    [0, 1, 2].map(|position| (first + position * step) % LOADED_BROKERS)
}

fn new_topic(topic: i32) -> CreatableTopic {
    let assignment = |index| CreatableReplicaAssignment {
        partition_index: index,
        broker_ids: replicas(topic, index).into(),
    };
    let (name, assignments) = (format!("topic-{topic}"), (0..PARTITIONS).map(assignment).collect());
    CreatableTopic {
        name,
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        ..CreatableTopic::default()
    }
}

/// The logs of each broker, from 10 MB to 1 GB, on a disk of 4 TB.
fn log_dirs() -> Vec<DescribeLogDirsResponse> {
    let (log_dir, total_bytes) = ("/data".to_owned(), 4 << 40);
    let empty =
        DescribeLogDirsResult { log_dir, total_bytes, usable_bytes: total_bytes, ..Default::default() };
    let mut results = vec![empty; BROKERS as usize];
    for (topic, partition_index) in
        (0..TOPICS).flat_map(|topic| (0..PARTITIONS).map(move |index| (topic, index)))
    {
        let (name, partition_size) =
            (format!("topic-{topic}"), 10_000_000 * i64::from(1 + (topic * 37 + partition_index) % 100));
        for broker in replicas(topic, partition_index) {
            let partitions =
                vec![DescribeLogDirsPartition { partition_index, partition_size, ..Default::default() }];
            results[broker as usize].topics.push(DescribeLogDirsTopic { name: name.clone(), partitions });
            results[broker as usize].usable_bytes -= partition_size;
        }
    }
    results
        .into_iter()
        .map(|result| DescribeLogDirsResponse { results: vec![result], ..Default::default() })
        .collect()
}

struct Brokers {
    link: Link,
    epochs: Vec<i64>,
    next: usize,
}

impl Brokers {
    fn register(controller: SocketAddr) -> Measurement<Brokers> {
        let mut brokers =
            Brokers { link: Link(TcpStream::connect(controller)?), epochs: Vec::new(), next: 0 };
        let supported = brokers.link.call(
            4,
            &ApiVersionsRequest {
                client_software_name: "bench".into(),
                client_software_version: "1".into(),
                ..Default::default()
            },
        )?;
        let features = supported.supported_features.into_iter().map(|it| Feature {
            name: it.name,
            min_supported_version: it.min_version,
            max_supported_version: it.max_version,
        });
        let features: Vec<Feature> = features.collect();
        for (broker_id, logs) in (0..BROKERS).zip(log_dirs()) {
            let request = BrokerRegistrationRequest {
                broker_id,
                cluster_id: CLUSTER_ID.into(),
                incarnation_id: Uuid::from_random_bits(1, broker_id as u64),
                listeners: vec![Listener {
                    name: "PLAINTEXT".into(),
                    host: "127.0.0.1".into(),
                    port: serve(&logs)?,
                    security_protocol: 0,
                }],
                features: features.clone(),
                rack: Some(format!("rack-{}", broker_id % RACKS)),
                log_dirs: vec![Uuid::from_random_bits(2, broker_id as u64)],
                ..Default::default()
            };
            let response = brokers.link.call(4, &request)?;
            check("BrokerRegistration", response.error_code)?;
            brokers.epochs.push(response.broker_epoch);
        }
        (0..BROKERS).try_for_each(|_| brokers.heartbeat().map(drop))?;
        Ok(brokers)
    }

    /// Sends the next broker's heartbeat, and returns the time until its response.
    fn heartbeat(&mut self) -> Measurement<Duration> {
        let (at, began) = (self.next, Instant::now());
        self.next = (at + 1) % self.epochs.len();
        let (broker_id, broker_epoch) = (at as i32, self.epochs[at]);
        let request = BrokerHeartbeatRequest {
            broker_id,
            broker_epoch,
            current_metadata_offset: i64::MAX / 2,
            ..Default::default()
        };
        let response = self.link.call(1, &request)?;
        check("BrokerHeartbeat", response.error_code.max(response.is_fenced.into()))?;
        Ok(began.elapsed())
    }

    /// Returns the slowest heartbeat of a phase in milliseconds, and the controller's largest resident size.
    /// Another thread calls `sample` twice a second.
    fn send_heartbeats(
        &mut self,
        pid: u32,
        mut sample: impl FnMut() -> Measurement<()> + Send,
    ) -> Measurement<(f64, u64)> {
        let (end, mut slowest, mut resident) = (Instant::now() + PHASE, Duration::ZERO, 0);
        thread::scope(|scope| {
            let sampler = scope.spawn(|| -> Measurement<()> {
                while Instant::now() < end {
                    sample()?;
                    thread::sleep(Duration::from_millis(500));
                }
                Ok(())
            });
            while Instant::now() < end {
                (slowest, resident) = (slowest.max(self.heartbeat()?), resident.max(usage::resident(pid)?));
                thread::sleep(HEARTBEAT_GAP);
            }
            sampler.join().expect("the thread only sends requests")
        })?;
        Ok((slowest.as_secs_f64() * 1e3, resident))
    }
}

/// Responds to ApiVersions and DescribeLogDirs on a new port, for the life of this process.
fn serve(logs: &DescribeLogDirsResponse) -> Measurement<u16> {
    let (listener, described) = (
        TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?,
        Arc::new(Frame::response(0, DESCRIBE_VERSION, logs)?.concat()),
    );
    let port = listener.local_addr()?.port();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let described = described.clone();
            thread::spawn(move || respond(Link(stream), &described));
        }
    });
    Ok(port)
}

fn respond(mut link: Link, described: &[u8]) -> Measurement<()> {
    let api =
        |key: ApiKey, min_version, max_version| ApiVersion { api_key: key as i16, min_version, max_version };
    let api_keys = vec![
        api(ApiKey::ApiVersions, 0, 4),
        api(ApiKey::DescribeLogDirs, DESCRIBE_VERSION, DESCRIBE_VERSION),
    ];
    let versions = ApiVersionsResponse { api_keys, ..Default::default() };
    loop {
        let (header, _) = RequestHeader::decode(link.read()?)?;
        let mut response = match header.api_key == ApiKey::ApiVersions as i16 {
            true => Frame::response(0, header.api_version, &versions)?.concat(),
            false => described.to_vec(),
        };
        response[4..8].copy_from_slice(&header.correlation_id.to_be_bytes());
        link.0.write_all(&response)?;
    }
}

struct Link(TcpStream);

impl Link {
    fn call<Q: Request>(&mut self, version: i16, request: &Q) -> Measurement<Q::Response> {
        self.0.write_all(&Frame::request(0, Some("bench"), version, request)?.concat())?;
        Ok(Frame::decode_response::<Q>(self.read()?, version)?.1)
    }

    fn read(&mut self) -> Measurement<Bytes> {
        let mut length = [0; 4];
        self.0.read_exact(&mut length)?;
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        self.0.read_exact(&mut frame)?;
        Ok(frame.into())
    }
}

fn check(api: &str, error_code: i16) -> Measurement<()> {
    if error_code == 0 {
        Ok(())
    } else {
        Err(format!("{api} has failed with error code {error_code}").into())
    }
}
