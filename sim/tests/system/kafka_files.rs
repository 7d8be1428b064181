//! Tests startup on a metadata log that other software wrote: one that must be rejected, and one that Kafka
//! cannot read.

use super::kafka_peers::read_frame;
use super::*;
use crate::retention::{PRODUCE, topic};
use crate::runtime::{NodeHandle, World};
use ::client::{Connection, single};
use ::runtime::{Disk, File, Listener, OpenMode, Runtime};
use bytes::Bytes;
use model::time::Duration;
use model::{PartitionIndex, Timestamp};
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::vote::{VoteRequest, VoteResponse};
use protocol::{ApiKey, Frame, Request, RequestHeader};
use records::batch::{BatchBuilder, BatchHeader, Record, records, split};
use records::metadata::{AccessControlEntryRecord, FeatureLevelRecord, MetadataRecord};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use tokio::io::AsyncWriteExt;
use tokio::sync::oneshot;

const SEGMENT: &str = "__cluster_metadata-0/00000000000000000000.log";

pub(super) struct Fixture {
    pub(super) world: World,
    pub(super) node: NodeHandle,
    pub(super) client: SimRuntime,
}

/// Runs `main` on a node that has created the topic `t` and has stopped cleanly.
pub(super) fn run<Fut: Future<Output = ()>>(seed: u64, main: impl FnOnce(Fixture) -> Fut + Send + 'static) {
    cluster::simulate(seed, move |world| async move {
        let client = cluster::boot_client(&world.node("client"));
        let fixture = Fixture { node: world.node("b1"), world, client };
        let stop = fixture.start(&[]).await.unwrap().unwrap();
        let created = fixture.call(9092, 2, &single::create_topic("t", 3, &[], 10_000)).await;
        assert_eq!(created.topics[0].error_code, 0);
        drop(stop);
        fixture.node.ended().await;
        main(fixture).await;
    });
}

impl Fixture {
    /// The same cluster, with another machine as the node.
    pub(super) fn with_node(&self, name: &str) -> Fixture {
        Fixture { world: self.world.clone(), node: self.world.node(name), client: self.client.clone() }
    }

    /// Starts the node. The result is the error of the start, or a sender whose drop stops the node cleanly.
    pub(super) fn start(
        &self,
        overrides: &[(&str, &str)],
    ) -> oneshot::Receiver<Result<oneshot::Sender<()>, String>> {
        let ip = self.node.ip();
        let listeners = format!("PLAINTEXT://{ip}:9092,CONTROLLER://{ip}:{CONTROLLER_PORT}");
        let own = [
            ("node.id", "1"),
            ("tidemark.shards", "1"),
            ("controller.listener.names", "CONTROLLER"),
            ("listeners", &listeners),
        ];
        let pairs: BTreeMap<String, String> =
            own.iter().chain(overrides).map(|(key, value)| (key.to_string(), value.to_string())).collect();
        let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
        let (report, started) = oneshot::channel();
        self.node.boot(move |runtime| async move {
            match start_broker(runtime, settings, 1024).await {
                Ok(broker) => {
                    let (stop, stopped) = oneshot::channel();
                    let _ = report.send(Ok(stop));
                    let _ = stopped.await;
                    assert_eq!(broker.stop().await, Stopped::Clean);
                }
                Err(error) => drop(report.send(Err(error.to_string()))),
            }
        });
        started
    }

    pub(super) async fn call<Q: Request>(&self, port: u16, version: i16, request: &Q) -> Q::Response {
        let (addr, deadline) =
            (SocketAddr::new(self.node.ip(), port), self.client.now() + Duration::from_secs(10));
        let mut connection = Connection::open(&self.client, addr, "test", deadline).await.unwrap();
        connection.call(version, request, deadline).await.unwrap()
    }

    /// Produces one record to `t` with acks=all. Returns its offset, or -1 after an error.
    pub(super) async fn produce(&self, partition: i32) -> i64 {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(self.client.wall_ms()), None, Some(b"value"));
        let request = single::produce(&topic(), PartitionIndex(partition), -1, 5000, batch.build());
        single::produced(&self.call(9092, PRODUCE, &request).await).unwrap().base_offset
    }

    pub(super) fn files(&self) -> BTreeMap<PathBuf, Bytes> {
        let disk = self.node.disk().live();
        disk.files().map(|(path, _)| (path.to_owned(), disk.read(path).unwrap())).collect()
    }

    pub(super) fn metadata_batches(&self) -> Vec<Bytes> {
        let is_segment = |path: &Path| {
            path.starts_with("__cluster_metadata-0") && path.extension().is_some_and(|end| end == "log")
        };
        let segments = self.files().into_iter().filter(|(path, _)| is_segment(path));
        segments.flat_map(|(_, content)| split(content).map(Result::unwrap)).collect()
    }

    /// Replaces the batches of the stopped node's metadata log, and removes the lock file as Kafka does.
    pub(super) async fn write_metadata(&self, batches: Vec<Bytes>) {
        self.node.boot(|runtime| async move {
            let file = runtime.disk().open(Path::new(SEGMENT), OpenMode::Truncate).await.unwrap();
            file.write_at(0, batches).await.unwrap();
            file.sync().await.unwrap();
            runtime.disk().remove_file(Path::new(".lock")).await.unwrap();
        });
        self.node.ended().await;
    }

    /// Gives the records of each batch different timestamps.
    async fn add_timestamp_deltas(&self) {
        let with_deltas = |batch: Bytes| {
            let mut builder = BatchBuilder::in_place_of(&BatchHeader::parse(&batch).unwrap());
            for (record, delta) in records(&batch).map(Result::unwrap).zip(0..) {
                builder.push_record(&Record { timestamp: Timestamp(record.timestamp.0 + delta), ..record });
            }
            builder.build()
        };
        self.write_metadata(self.metadata_batches().into_iter().map(with_deltas).collect()).await;
        assert!(self.metadata_batches().iter().any(has_deltas));
    }
}

fn has_deltas(batch: &Bytes) -> bool {
    let base = BatchHeader::parse(batch).unwrap().base_timestamp;
    records(batch).any(|record| record.unwrap().timestamp != base)
}

#[test]
fn rejected_startup_names_every_reason_and_changes_no_file() {
    run(0, |fixture| async move {
        let mut batches = fixture.metadata_batches();
        let last = BatchHeader::parse(batches.last().unwrap()).unwrap();
        let features = ["group.version", "share.version", "streams.version"];
        let feature = |name: &str| {
            MetadataRecord::FeatureLevel(FeatureLevelRecord { name: name.to_owned(), feature_level: 9 })
        };
        // Its resource type is 0, which is not valid.
        let acl = MetadataRecord::AccessControlEntry(AccessControlEntryRecord::default());
        let mut batch = BatchBuilder::new(last.next_offset(), last.leader_epoch);
        for record in features.map(feature).into_iter().chain([acl]) {
            batch.push(last.max_timestamp, None, Some(&record.encode().unwrap()));
        }
        batches.push(batch.build());
        fixture.write_metadata(batches).await;
        let before = fixture.files();
        assert!(before.contains_key(Path::new(".kafka_cleanshutdown")));

        let wrong = [("tidemark.cluster.id", "another"), ("tidemark.shards", "0")];
        for (overrides, more) in [(&[][..], &[][..]), (&wrong, &["cluster another", "tidemark.shards"])] {
            let error = fixture.start(overrides).await.unwrap().unwrap_err();
            fixture.node.ended().await;
            for reason in features.iter().chain(&["AccessControlEntryRecord"]).chain(more) {
                assert!(error.contains(reason), "{reason} is not in: {error}");
            }
            assert!(fixture.files() == before, "the directory has changed after: {error}");
        }
    });
}

#[test]
fn batches_with_timestamp_deltas_are_deleted_whenever_the_upgrade_is_interrupted() {
    for seed in 0..40 {
        run(seed, move |fixture| async move {
            fixture.add_timestamp_deltas().await;
            // The interruptions are spread over the time that a start takes.
            let interrupted = fixture.start(&[]);
            fixture.world.sleep(Duration::from_millis(4 * seed)).await;
            if seed % 2 == 0 {
                fixture.node.power_loss()
            } else {
                fixture.node.kill()
            }
            drop(interrupted);
            for _ in 0..2 {
                let stop = fixture.start(&[]).await.unwrap().unwrap();
                let metadata = fixture.call(9092, 9, &single::one_topic("t")).await;
                assert_eq!(metadata.topics[0].partitions.len(), 3, "seed {seed}");
                drop(stop);
                fixture.node.ended().await;
                assert!(!fixture.metadata_batches().iter().any(has_deltas), "seed {seed}");
            }
        });
    }
}

#[test]
fn batches_with_timestamp_deltas_are_not_served_while_they_are_still_in_the_log() {
    run(0, |fixture| async move {
        fixture.add_timestamp_deltas().await;
        // Node 2 grants its vote and never fetches. So node 1 leads, but commits nothing and deletes nothing.
        let voter = fixture.world.node("b2");
        let (here, there) = (fixture.node.ip(), voter.ip());
        voter.boot(move |runtime| grant_votes(runtime, SocketAddr::new(there, CONTROLLER_PORT)));
        let voters = format!("1@{here}:{CONTROLLER_PORT},2@{there}:{CONTROLLER_PORT}");
        let _starting = fixture.start(&[("controller.quorum.voters", &voters)]);
        let mut epoch = 0;
        for _ in 0..100 {
            fixture.world.sleep(Duration::from_millis(300)).await;
            let partition = FetchPartition {
                current_leader_epoch: epoch,
                last_fetched_epoch: 0,
                partition_max_bytes: 1 << 20,
                ..Default::default()
            };
            let topic = FetchTopic {
                topic: "__cluster_metadata".to_owned(),
                partitions: vec![partition],
                ..Default::default()
            };
            let request = FetchRequest { replica_id: 9, topics: vec![topic], ..Default::default() };
            let data =
                fixture.call(CONTROLLER_PORT, 12, &request).await.responses.remove(0).partitions.remove(0);
            epoch = data.current_leader.leader_epoch;
            let served: Vec<Bytes> = split(data.records.into_bytes()).map(Result::unwrap).collect();
            if !served.is_empty() {
                let stored = fixture.metadata_batches();
                assert!(stored.iter().any(has_deltas) && !served.iter().any(has_deltas));
                // The response ends with the first segment. The second has the new leader's control batch.
                assert_eq!(served.len(), stored.len() - 1);
                return;
            }
        }
        panic!("node 1 never served its log");
    });
}

/// A voter that grants every vote, and closes the connection on any other request.
async fn grant_votes(runtime: SimRuntime, addr: SocketAddr) {
    let mut listener = runtime.listen(addr).await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        runtime.spawn_detached("voter", async move {
            while let Ok(frame) = read_frame(&mut stream).await {
                let (header, body) = RequestHeader::decode(frame.slice(4..)).unwrap();
                let (id, version) = (header.correlation_id, header.api_version);
                let response = match ApiKey::from_key(header.api_key) {
                    Some(ApiKey::ApiVersions) => Frame::response(
                        id,
                        version,
                        &ApiVersionsResponse::offering(protocol::supported_by_controllers()),
                    ),
                    Some(ApiKey::Vote) => Frame::response(
                        id,
                        version,
                        &granted(VoteRequest::decode_body(body, version).unwrap()),
                    ),
                    _ => return,
                };
                let _ = stream.write_all(&response.unwrap().concat()).await;
            }
        });
    }
}

fn granted(request: VoteRequest) -> VoteResponse {
    let mut response = VoteResponse { topics: vec![Default::default()], ..Default::default() };
    let topic = &mut response.topics[0];
    topic.topic_name = request.topics[0].topic_name.clone();
    topic.partitions.push(Default::default());
    let partition = &mut topic.partitions[0];
    (partition.leader_id, partition.vote_granted) = (-1, true);
    partition.leader_epoch = request.topics[0].partitions[0].replica_epoch;
    response
}
