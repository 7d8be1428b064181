//! Tests a broker that catches up with the metadata log through the leader's snapshot.

use super::*;
use crate::kafka_peers::read_frame;
use crate::trace::RecordKind;
use ::client::single;
use ::runtime::{Event, Listener, Runtime};
use model::time::Duration;
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::fetch::{self, FetchRequest, FetchResponse};
use protocol::messages::fetch_snapshot::{self, FetchSnapshotResponse};
use protocol::{ApiKey, ErrorCode, Frame, Request, RequestHeader};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use tokio::io::AsyncWriteExt;

/// The snapshot ends at the leader's log end, so no append shows the broker that its disk has space again.
#[test]
fn broker_is_unfenced_after_a_snapshot_follows_its_full_disk() {
    const SETTINGS: &[(&str, &str)] =
        &[("metadata.log.max.snapshot.interval.ms", "1000"), ("metadata.max.retention.bytes", "1")];
    retention::run_with(1, SETTINGS, &[], |fixture| async move {
        let metadata = single::one_topic("t");
        fixture.seconds(5).await;
        let disk = fixture.nodes[2].disk();
        disk.adjust(|params| params.capacity_bytes = 1);
        fixture.configure(&[("log.retention.ms", "3600000")]).await;
        fixture.seconds(15).await;
        assert_eq!(fixture.call(0, METADATA, &metadata).await.brokers.len(), 2);

        let installers = Arc::new(Mutex::new(Vec::new()));
        let recorded = installers.clone();
        fixture.world.subscribe(move |record| {
            if let RecordKind::Event(Event::SnapshotInstalled { .. }) = &record.what {
                recorded.lock().unwrap().push(record.node);
            }
        });
        disk.adjust(|params| params.capacity_bytes = 0);
        fixture.seconds(10).await;
        assert!(installers.lock().unwrap().contains(&fixture.nodes[2].id()), "the broker needed no snapshot");
        assert_eq!(fixture.call(0, METADATA, &metadata).await.brokers.len(), 3);
    });
}

#[test]
fn broker_connects_to_the_leader_that_a_fetch_snapshot_response_names() {
    cluster::simulate(0, |world| async move {
        let [broker, former, successor] = ["b1", "c2", "c3"].map(|name| world.node(name));
        let (former_ip, successor_ip) = (former.ip(), successor.ip());
        former.boot(move |runtime| serve_as_former_leader(runtime, former_ip, successor_ip));
        // This process ends at its first connection.
        successor.boot(move |runtime| async move {
            let mut listener = runtime.listen(SocketAddr::new(successor_ip, CONTROLLER_PORT)).await.unwrap();
            assert!(listener.accept().await.is_ok());
        });
        let pairs = [
            ("node.id", "1".to_owned()),
            ("process.roles", "broker".to_owned()),
            ("tidemark.shards", "1".to_owned()),
            ("tidemark.cluster.id", cluster::CLUSTER_ID.to_owned()),
            ("controller.listener.names", "CONTROLLER".to_owned()),
            ("controller.quorum.bootstrap.servers", format!("{former_ip}:{CONTROLLER_PORT}")),
            ("listeners", format!("PLAINTEXT://{}:9092", broker.ip())),
        ];
        let pairs = pairs.into_iter().map(|(key, value)| (key.to_owned(), value));
        cluster::boot_broker(&broker, BrokerSettings::from_pairs(pairs).unwrap().0);
        world.sleep(Duration::from_secs(5)).await;
        assert!(!successor.is_up(), "the broker has not connected to the new leader");
    });
}

/// Node 2, which gives its successor's address only in FetchSnapshot responses.
async fn serve_as_former_leader(runtime: SimRuntime, own: IpAddr, successor: IpAddr) {
    let mut listener = runtime.listen(SocketAddr::new(own, CONTROLLER_PORT)).await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        runtime.spawn_detached("voter", async move {
            while let Ok(frame) = read_frame(&mut stream).await {
                let (header, body) = RequestHeader::decode(frame.slice(4..)).unwrap();
                let (id, version) = (header.correlation_id, header.api_version);
                let response = match ApiKey::from_key(header.api_key) {
                    Some(ApiKey::ApiVersions) => {
                        let offered = ApiVersionsResponse::offering(protocol::supported_by_controllers());
                        Frame::response(id, version, &offered)
                    }
                    Some(ApiKey::Fetch) => {
                        let request = FetchRequest::decode_body(body, version).unwrap();
                        Frame::response(id, version, &offer_snapshot(&request, own))
                    }
                    Some(ApiKey::FetchSnapshot) => Frame::response(id, version, &name_successor(successor)),
                    _ => return,
                };
                let _ = stream.write_all(&response.unwrap().concat()).await;
            }
        });
    }
}

/// The response of node 2 as the leader of epoch 1.
fn offer_snapshot(request: &FetchRequest, own: IpAddr) -> FetchResponse {
    let requested = &request.topics[0];
    let current_leader = fetch::LeaderIdAndEpoch { leader_id: 2, leader_epoch: 1 };
    let mut partition = fetch::PartitionData { current_leader, ..Default::default() };
    match requested.partitions[0].current_leader_epoch {
        1 => partition.snapshot_id = fetch::SnapshotId { end_offset: 10, epoch: 1 },
        _ => partition.error_code = ErrorCode::FencedLeaderEpoch as i16,
    }
    let (topic, topic_id) = (requested.topic.clone(), requested.topic_id);
    let (host, port) = (own.to_string(), i32::from(CONTROLLER_PORT));
    FetchResponse {
        responses: vec![fetch::FetchableTopicResponse { topic, topic_id, partitions: vec![partition] }],
        node_endpoints: vec![fetch::NodeEndpoint { node_id: 2, host, port, rack: None }],
        ..Default::default()
    }
}

/// The response of node 2 after the election of node 3.
fn name_successor(successor: IpAddr) -> FetchSnapshotResponse {
    let partitions = vec![fetch_snapshot::AnsweredPartitionSnapshot {
        error_code: ErrorCode::FencedLeaderEpoch as i16,
        current_leader: fetch_snapshot::LeaderIdAndEpoch { leader_id: 3, leader_epoch: 2 },
        ..Default::default()
    }];
    let (name, host) = ("__cluster_metadata".to_owned(), successor.to_string());
    FetchSnapshotResponse {
        topics: vec![fetch_snapshot::AnsweredTopicSnapshot { name, partitions }],
        node_endpoints: vec![fetch_snapshot::NodeEndpoint { node_id: 3, host, port: CONTROLLER_PORT }],
        ..Default::default()
    }
}
