//! Stalled and slow clients beside healthy ones, with the default pools; fetch limits; limits on group
//! metadata.

use super::retention::{FETCH, Fixture, PARTITION, PRODUCE, run, run_with, topic};
use crate::group_versions::first_join;
use crate::runtime::SimRuntime;
use crate::trace::RecordKind;
use ::client::Connection;
use ::client::single::{self, FetchLimits};
use ::runtime::{Event, Runtime};
use bytes::Bytes;
use model::time::Duration;
use model::{Offset, Timestamp};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::{ErrorCode, Frame, Request};
use records::batch::BatchBuilder;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

type Socket = <SimRuntime as Runtime>::Stream;

const SECOND: Duration = Duration::from_secs(1);

fn fetch(min_bytes: i32, max_bytes: i32) -> FetchRequest {
    single::fetch(&topic(), PARTITION, Offset::ZERO, FetchLimits { max_wait_ms: 5000, min_bytes, max_bytes })
}

fn frame<Q: Request>(version: i16, request: &Q) -> Vec<u8> {
    Frame::request(1, None, version, request).unwrap().concat()
}

impl Fixture {
    fn large_produce(&self) -> ProduceRequest {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(self.client.wall_ms()), None, Some(&vec![b'x'; 900_000]));
        single::produce(&topic(), PARTITION, -1, 30_000, batch.build())
    }

    /// The leader, once it has a batch of 900 KB.
    async fn leader_with_large_batch(&self) -> usize {
        self.in_sync(3).await;
        let code = |response: &_| single::produced(response).unwrap().error_code;
        assert_eq!(self.call_leader(PRODUCE, &self.large_produce(), code).await.1, ErrorCode::None);
        self.leader().await.0
    }

    async fn socket(&self, node: usize) -> Socket {
        self.client.connect(SocketAddr::new(self.nodes[node].ip(), 9092)).await.unwrap()
    }

    /// Opens connections that send `bytes` and then do nothing.
    async fn stall(&self, node: usize, connections: usize, bytes: Bytes) {
        for _ in 0..connections {
            let (mut socket, bytes) = (self.socket(node).await, bytes.clone());
            self.client.spawn_detached("stalled", async move {
                // The broker may close the connection.
                let _ = socket.write_all(&bytes).await;
                std::future::pending::<()>().await;
            });
        }
    }

    async fn metric(&self, node: usize, name: &str) -> u64 {
        let (mut socket, mut page) = (self.socket(node).await, String::new());
        socket.write_all(b"GET /metrics HTTP/1.1\r\nConnection: close\r\n\r\n").await.unwrap();
        socket.read_to_string(&mut page).await.unwrap();
        page.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap()
    }

    /// Bytes of records that a fetch returns within a second.
    async fn fetched_bytes(&self, connection: &mut Connection, request: &FetchRequest) -> usize {
        let response = connection.call(FETCH, request, self.client.now() + SECOND).await.unwrap();
        single::fetched(&response).unwrap().records.len()
    }
}

#[test]
fn consumers_that_do_not_read_are_closed_and_delay_no_other_consumer() {
    // From the tail cache; and from disk with a limit of one byte, where the first batch's length is not
    // known in advance.
    for (max_bytes, wait) in [(50 << 20, 0), (1, 35)] {
        run(124, &[], move |fixture| async move {
            let leader = fixture.leader_with_large_batch().await;
            fixture.seconds(wait).await;
            // 256 MiB hold 298 of these responses, and the broker's descriptors allow 384 connections.
            fixture.stall(leader, 360, frame(FETCH, &fetch(1, max_bytes)).into()).await;
            let mut healthy = fixture.connect(leader).await;
            assert!(fixture.fetched_bytes(&mut healthy, &fetch(1, max_bytes)).await > 900_000);
            fixture.seconds(2).await;
            assert!(fixture.metric(leader, "tidemark_pool_bytes{pool=\"responses\"}").await <= 256 << 20);
            assert!(fixture.metric(leader, "tidemark_stalled_connections_closed_total").await > 0);
        });
    }
}

#[test]
fn partial_requests_are_closed_and_delay_no_other_producer() {
    run(130, &[], |fixture| async move {
        let leader = fixture.leader_with_large_batch().await;
        let request = fixture.large_produce();
        fixture.stall(leader, 250, Bytes::from(frame(PRODUCE, &request)).slice(..800_000)).await;
        for _ in 0..2 {
            let mut healthy = fixture.connect(leader).await;
            let response = healthy.call(PRODUCE, &request, fixture.client.now() + SECOND).await.unwrap();
            assert_eq!(single::produced(&response).unwrap().error_code, 0);
            fixture.seconds(2).await;
        }
        let closed = fixture.metric(leader, "tidemark_stalled_connections_closed_total").await;
        assert!((100..120).contains(&closed), "128 MiB hold 146 of them; {closed} were closed");
        assert!(fixture.metric(leader, "tidemark_stalled_transfers_total").await >= 250 - closed);
    });
}

#[test]
fn a_slow_client_completes_its_requests_without_pressure() {
    run(131, &[], |fixture| async move {
        let leader = fixture.leader_with_large_batch().await;
        let mut socket = fixture.socket(leader).await;
        let requests = [frame(PRODUCE, &fixture.large_produce()), frame(FETCH, &fetch(1, 50 << 20))].concat();
        for chunk in requests.chunks(100_000) {
            fixture.seconds(15).await;
            socket.write_all(chunk).await.unwrap();
        }
        let mut lengths = Vec::new();
        for _ in 0..2 {
            let mut response = vec![0; socket.read_u32().await.unwrap() as usize];
            for chunk in response.chunks_mut(200_000) {
                fixture.seconds(15).await;
                socket.read_exact(chunk).await.unwrap();
            }
            lengths.push(response.len());
        }
        assert!(lengths[1] > 1_800_000, "both batches: {lengths:?}");
        assert_eq!(fixture.metric(leader, "tidemark_stalled_connections_closed_total").await, 0);
    });
}

#[test]
fn a_fetch_with_min_bytes_at_its_limit_returns_a_backlog_at_once() {
    run(132, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(5, 10).await;
        let mut connection = fixture.connect(fixture.leader().await.0).await;
        let bytes = fixture.fetched_bytes(&mut connection, &fetch(20_000, 20_000)).await;
        assert!((18_000..20_000).contains(&bytes), "two whole batches: {bytes}");
    });
}

#[test]
fn fetch_ignores_negative_epoch_and_omits_aborted_transactions_on_error() {
    run(135, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 1).await;
        let mut connection = fixture.connect(fixture.leader().await.0).await;
        let mut request = fetch(1, 1000);
        request.topics[0].partitions[0].current_leader_epoch = -2;
        assert!(fixture.fetched_bytes(&mut connection, &request).await > 0);
        request.topics[0].partitions[0].current_leader_epoch = 99;
        let response = connection.call(FETCH, &request, fixture.soon()).await.unwrap();
        let failed = single::fetched(&response).unwrap();
        assert_eq!(failed.error_code, ErrorCode::UnknownLeaderEpoch as i16);
        assert!(failed.aborted_transactions.is_none());
    });
}

#[test]
fn a_fetch_response_is_capped_at_the_quota_window() {
    run(133, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(10, 10).await;
        let leader = fixture.leader().await.0;
        super::quotas::limit(&fixture, leader, "consumer_byte_rate", 2_000.0).await;
        let bytes = fixture.fetched_bytes(&mut fixture.connect(leader).await, &fetch(50_000, 50 << 20)).await;
        assert!((18_000..=20_000).contains(&bytes), "ten seconds of the quota: {bytes}");
    });
}

#[test]
fn an_oversized_join_gets_message_too_large_and_members_count_as_group_metadata() {
    run(134, &[], |fixture| async move {
        let find = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
        let join = async |bytes| loop {
            let found = fixture.call(0, 2, &find).await;
            if found.error_code == 0 {
                let mut request = first_join("g", "consumer", 10_000);
                request.protocols[0].metadata = vec![0; bytes].into();
                let node = found.node_id as usize - 1;
                let joined = fixture.call(node, 3, &request).await;
                match ErrorCode::from_code(joined.error_code) {
                    ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress => {}
                    code => break (code, fixture.metric(node, "tidemark_group_metadata_bytes").await),
                }
            }
            fixture.seconds(1).await;
        };
        assert_eq!(join(20_000_000).await, (ErrorCode::MessageTooLarge, 0));
        let (code, held) = join(900_000).await;
        assert!(code == ErrorCode::None && (900_000..910_000).contains(&held), "{code}, {held}");
    });
}

/// The controller reads no heartbeats while its connections drain, which takes longer than a session here.
#[test]
fn stopping_controller_fences_no_broker_while_a_consumer_does_not_read() {
    const SHORT_SESSIONS: &[(&str, &str)] =
        &[("broker.session.timeout.ms", "3000"), ("broker.heartbeat.interval.ms", "500")];
    run_with(1, SHORT_SESSIONS, &[], |fixture| async move {
        fixture.nodes[0].kill();
        fixture.boot_for(0, Some(20));
        let stops_at = fixture.client.now() + 20 * SECOND;
        fixture.seconds(15).await;
        fixture.leader_with_large_batch().await;
        fixture.seconds(2).await;
        fixture.stall(0, 1, frame(FETCH, &fetch(1, 1 << 20)).repeat(4).into()).await;
        let fenced = Arc::new(Mutex::new(Vec::new()));
        let recorded = fenced.clone();
        fixture.world.subscribe(move |record| {
            if let RecordKind::Event(Event::BrokerFenced { broker, .. }) = &record.what {
                recorded.lock().unwrap().push(broker.0);
            }
        });
        fixture.nodes[0].ended().await;
        assert!(fixture.client.now() > stops_at + 4 * SECOND, "the consumer has not delayed the shutdown");
        let fenced = fenced.lock().unwrap().clone();
        assert!(fenced.iter().all(|id| *id == 1), "{fenced:?}");
    });
}
