//! A Tidemark broker beside a node that behaves as Apache Kafka does.
//!
//! Node 1 is a Tidemark broker and controller behind a proxy. The proxy serves the requests of a connection
//! one after the other, reports Kafka's range of `metadata.version` and no capabilities, and records every
//! request. Node 2 is the broker under test, and reaches node 1 through the proxy only.

use super::*;
use crate::admin_requests;
use crate::runtime::{NodeHandle, World};
use ::client::Connection;
use ::client::single::{self, Topic};
use ::runtime::{Listener, Runtime};
use bytes::Bytes;
use model::time::Duration;
use model::{PartitionIndex, Timestamp, TopicId, Uuid};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::messages::broker_registration::BrokerRegistrationRequest;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::envelope::EnvelopeRequest;
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use protocol::{ApiKey, Frame, Request, RequestHeader};
use records::batch::BatchBuilder;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};

const BROKER_PORT: u16 = 9092;
/// The lowest `metadata.version` that Kafka 4.3 supports.
const KAFKA_METADATA_VERSION_MIN: i16 = 7;

#[derive(Default)]
struct ProxyState {
    requests: Vec<(RequestHeader, Bytes)>,
    /// Whether the proxy itself tells node 2 once that it is unfenced. For the node that is the same as being
    /// fenced again before it has applied the change.
    unfences_once: bool,
}

type Shared = Arc<Mutex<ProxyState>>;

impl ProxyState {
    /// Records a request. Returns the response if the proxy does not forward it.
    fn receive(&mut self, header: RequestHeader, body: Bytes) -> Option<Bytes> {
        let (id, version) = (header.correlation_id, header.api_version);
        let asks_to_unfence = header.api_key == ApiKey::BrokerHeartbeat as i16 && {
            let request = BrokerHeartbeatRequest::decode_body(body.clone(), version).unwrap();
            request.broker_id == 2 && request.current_metadata_offset >= request.broker_epoch
        };
        self.requests.push((header, body));
        let response = BrokerHeartbeatResponse { is_caught_up: true, is_fenced: false, ..Default::default() };
        (asks_to_unfence && std::mem::take(&mut self.unfences_once))
            .then(|| Frame::response(id, version, &response).unwrap().concat().into())
    }
}

struct Fixture {
    world: World,
    nodes: [NodeHandle; 2],
    proxy: IpAddr,
    client: SimRuntime,
    client_ip: IpAddr,
    state: Shared,
}

fn run<Fut: Future<Output = ()>>(seed: u64, main: impl FnOnce(Fixture) -> Fut + Send + 'static) {
    cluster::simulate(seed, move |world| async move {
        let (nodes, proxy) = ([world.node("b1"), world.node("b2")], world.node("proxy"));
        let state = Shared::default();
        let (here, there, recorded) = (proxy.ip(), nodes[0].ip(), state.clone());
        proxy.boot(move |rt| async move {
            let port =
                |port| listen(&rt, SocketAddr::new(here, port), SocketAddr::new(there, port), &recorded);
            tokio::join!(biased; port(BROKER_PORT), port(CONTROLLER_PORT));
        });
        let node = world.node("client");
        let client = cluster::boot_client(&node);
        let fixture = Fixture { world, nodes, proxy: here, client, client_ip: node.ip(), state };
        fixture.boot(0);
        fixture.boot(1);
        fixture.world.sleep(Duration::from_secs(5)).await;
        main(fixture).await;
    });
}

async fn listen(rt: &SimRuntime, here: SocketAddr, there: SocketAddr, state: &Shared) {
    let mut listener = rt.listen(here).await.unwrap();
    while let Ok((mut client, _)) = listener.accept().await {
        let (dialer, state) = (rt.clone(), state.clone());
        let serve = async move {
            let mut server = dialer.connect(there).await?;
            loop {
                let request = read_frame(&mut client).await?;
                let (header, body) = RequestHeader::decode(request.slice(4..)).unwrap();
                let (api, version) = (header.api_key, header.api_version);
                let own = state.lock().unwrap().receive(header, body);
                if let Some(response) = own {
                    client.write_all(&response).await?;
                    continue;
                }
                server.write_all(&request).await?;
                let mut response = read_frame(&mut server).await?;
                if api == ApiKey::ApiVersions as i16 {
                    response = as_kafka(response, version);
                }
                client.write_all(&response).await?;
            }
        };
        rt.spawn_detached("proxy", async move {
            let _closed: io::Result<()> = serve.await;
        });
    }
}

/// A frame with its length.
pub(super) async fn read_frame(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Bytes> {
    let length = stream.read_u32().await?;
    let mut frame = length.to_be_bytes().to_vec();
    frame.resize(4 + length as usize, 0);
    stream.read_exact(&mut frame[4..]).await?;
    Ok(frame.into())
}

fn as_kafka(frame: Bytes, version: i16) -> Bytes {
    let (id, mut response) = Frame::decode_response::<ApiVersionsRequest>(frame.slice(4..), version).unwrap();
    for feature in response.supported_features.iter_mut().filter(|feature| feature.name == "metadata.version")
    {
        feature.min_version = KAFKA_METADATA_VERSION_MIN;
    }
    response.capabilities = 0;
    Frame::response(id, version, &response).unwrap().concat().into()
}

impl Fixture {
    fn boot(&self, node: usize) {
        let advertised = if node == 0 { self.proxy } else { self.nodes[node].ip() };
        let own = [
            ("controller.quorum.voters", &*format!("1@{}:{CONTROLLER_PORT}", self.proxy)),
            ("advertised.listeners", &format!("PLAINTEXT://{advertised}:{BROKER_PORT}")),
        ];
        cluster::boot_broker(&self.nodes[node], cluster::settings(&self.nodes, node, 1, &own));
    }

    async fn call<Q: Request>(&self, node: usize, port: u16, version: i16, request: &Q) -> Q::Response {
        let (addr, deadline) =
            (SocketAddr::new(self.nodes[node].ip(), port), self.client.now() + Duration::from_secs(30));
        let mut connection = Connection::open(&self.client, addr, "test", deadline).await.unwrap();
        connection.call(version, request, deadline).await.unwrap()
    }

    /// Creates, through node 2, a topic that node 1 leads and node 2 follows.
    async fn create(&self, name: &str) {
        let request =
            CreateTopicsRequest { timeout_ms: 60_000, ..admin_requests::create_on(name, vec![1, 2]) };
        assert_eq!(self.call(1, BROKER_PORT, 2, &request).await.topics[0].error_code, 0);
    }

    /// The requests of one API that have passed the proxy.
    fn received<Q: Request>(&self) -> Vec<Q> {
        let requests = &self.state.lock().unwrap().requests;
        let of_api = requests.iter().filter(|(header, _)| header.api_key == Q::KEY as i16);
        of_api.map(|(header, body)| Q::decode_body(body.clone(), header.api_version).unwrap()).collect()
    }
}

#[test]
fn forwarded_request_carries_a_principal_and_the_address_of_its_client() {
    run(0, |fixture| async move {
        fixture.create("t").await;
        let [envelope] = &fixture.received::<EnvelopeRequest>()[..] else { panic!("not one envelope") };
        let IpAddr::V4(client) = fixture.client_ip else { panic!("the simulator uses IPv4") };
        assert_eq!(envelope.client_host_address[..], client.octets());
        assert!(envelope.request_principal.is_some());
    });
}

#[test]
fn controller_serves_the_list_of_reassignments_that_a_kafka_broker_forwards() {
    run(0, |fixture| async move {
        let request =
            Frame::request(7, Some("admin"), 0, &ListPartitionReassignmentsRequest::default()).unwrap();
        let request_data = Bytes::from(request.concat()).slice(4..);
        let envelope = EnvelopeRequest { request_data, ..Default::default() };
        let response = fixture.call(0, CONTROLLER_PORT, 0, &envelope).await;
        assert_eq!(response.error_code, 0);
        let inner =
            Frame::decode_response::<ListPartitionReassignmentsRequest>(response.response_data.unwrap(), 0);
        assert_eq!(inner.map(|(id, listed)| (id, listed.error_code)).unwrap(), (7, 0));
    });
}

#[test]
fn follower_of_a_sequential_leader_does_not_wait_behind_the_fetch_of_an_idle_partition() {
    for seed in 0..3 {
        run(seed, move |fixture| async move {
            fixture.create("busy").await;
            fixture.create("idle").await;
            fixture.world.sleep(Duration::from_secs(2)).await;
            let topic = Topic { name: "busy".to_owned(), id: TopicId(Uuid::ZERO) };
            for _ in 0..10 {
                let mut batch = BatchBuilder::produced();
                batch.push(Timestamp(1), None, Some(b"x"));
                let request = single::produce(&topic, PartitionIndex(0), -1, 10_000, batch.build());
                let sent = fixture.client.now();
                let response = fixture.call(0, BROKER_PORT, 9, &request).await;
                assert_eq!(single::produced(&response).unwrap().error_code, 0);
                // `replica.fetch.wait.max.ms` is 500.
                let took = fixture.client.now().since(sent);
                assert!(took < Duration::from_millis(150), "seed {seed}: acks=all took {took:?}");
            }
        });
    }
}

#[test]
fn killed_broker_registers_with_listeners_and_without_its_previous_epoch() {
    for seed in 0..3 {
        run(seed, move |fixture| async move {
            fixture.create("t").await;
            for _ in 0..2 {
                let epoch = fixture.received::<BrokerHeartbeatRequest>().last().unwrap().broker_epoch;
                fixture.nodes[1].kill();
                fixture.boot(1);
                fixture.world.sleep(Duration::from_secs(5)).await;
                let registrations = fixture.received::<BrokerRegistrationRequest>();
                assert!(registrations.iter().all(|request| !request.listeners.is_empty()), "seed {seed}");
                assert_eq!(registrations.last().unwrap().previous_broker_epoch, -1, "seed {seed}");
                assert!(fixture.received::<BrokerHeartbeatRequest>().last().unwrap().broker_epoch > epoch);
            }
        });
    }
}

#[test]
fn broker_registers_again_after_a_late_request_of_its_previous_process() {
    run(0, |fixture| async move {
        let late = fixture.received::<BrokerRegistrationRequest>().pop().unwrap();
        fixture.nodes[1].kill();
        fixture.boot(1);
        fixture.world.sleep(Duration::from_secs(15)).await;
        // Without a session, nothing keeps the controller from accepting the request.
        fixture.nodes[1].pause();
        fixture.world.sleep(Duration::from_secs(15)).await;
        let displaced = fixture.call(0, CONTROLLER_PORT, 3, &late).await;
        assert_eq!(displaced.error_code, 0);
        fixture.nodes[1].resume();
        fixture.world.sleep(Duration::from_secs(15)).await;
        let epoch = fixture.received::<BrokerHeartbeatRequest>().last().unwrap().broker_epoch;
        assert!(epoch > displaced.broker_epoch, "the broker still uses epoch {epoch}");
    });
}

#[test]
fn broker_that_is_fenced_again_while_it_joins_keeps_sending_heartbeats() {
    run(0, |fixture| async move {
        fixture.nodes[1].kill();
        fixture.world.sleep(Duration::from_secs(15)).await;
        fixture.state.lock().unwrap().unfences_once = true;
        fixture.boot(1);
        fixture.world.sleep(Duration::from_secs(15)).await;
        assert!(!fixture.state.lock().unwrap().unfences_once);
        assert_eq!(fixture.call(0, BROKER_PORT, 9, &single::all_topics(9)).await.brokers.len(), 2);
    });
}
