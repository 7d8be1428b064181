//! Tests that no node without an object store starts while its cluster has tiered topics.

use crate::CONTROLLER_PORT;
use crate::kafka_files::run;
use ::client::single;
use bytes::Bytes;
use records::batch::{BatchBuilder, BatchHeader};
use records::metadata::{ConfigRecord, MetadataRecord};

/// Appends a batch that sets `remote.storage.enable` of topic `t`.
fn with_tiering(mut batches: Vec<Bytes>, is_enabled: bool) -> Vec<Bytes> {
    let last = BatchHeader::parse(batches.last().unwrap()).unwrap();
    let record = MetadataRecord::Config(ConfigRecord {
        resource_type: 2,
        resource_name: "t".to_owned(),
        name: "remote.storage.enable".to_owned(),
        value: Some(is_enabled.to_string()),
    });
    let mut batch = BatchBuilder::new(last.next_offset(), last.leader_epoch);
    batch.push(last.max_timestamp, None, Some(&record.encode().unwrap()));
    batches.push(batch.build());
    batches
}

#[test]
fn tiered_topic_prevents_a_start_in_any_role_and_no_file_changes() {
    run(0, |fixture| async move {
        fixture.write_metadata(with_tiering(fixture.metadata_batches(), true)).await;
        let before = fixture.files();

        let (ip, other) = (fixture.node.ip(), fixture.world.node("b2").ip());
        let (clients, quorum) =
            (format!("PLAINTEXT://{ip}:9092"), format!("CONTROLLER://{ip}:{CONTROLLER_PORT}"));
        let voters = format!("2@{other}:{CONTROLLER_PORT}");
        let broker =
            [("process.roles", "broker"), ("listeners", &clients), ("controller.quorum.voters", &voters)];
        let controller = [("process.roles", "controller"), ("listeners", &quorum)];
        for overrides in [&[][..], &broker, &controller] {
            let error = fixture.start(overrides).await.unwrap().unwrap_err();
            fixture.node.ended().await;
            assert!(
                error.starts_with("1 topic(s) use tiered storage, but this node has no object store (t)"),
                "{error}"
            );
            assert!(fixture.files() == before, "the directory has changed with {overrides:?}");
        }
    });
}

#[test]
fn broker_starts_if_tiering_was_disabled_while_it_was_down() {
    run(0, |controller| async move {
        let stop_controller = controller.start(&[]).await.unwrap().unwrap();
        let cluster_id = controller.call(9092, 9, &single::one_topic("t")).await.cluster_id.unwrap();
        let broker = controller.with_node("b2");
        let listeners = format!("PLAINTEXT://{}:9092", broker.node.ip());
        let voters = format!("1@{}:{CONTROLLER_PORT}", controller.node.ip());
        let settings = [
            ("node.id", "2"),
            ("process.roles", "broker"),
            ("listeners", &listeners),
            ("controller.quorum.voters", &voters),
            ("tidemark.cluster.id", &cluster_id),
        ];
        drop(broker.start(&settings).await.unwrap().unwrap());
        broker.node.ended().await;
        drop(stop_controller);
        controller.node.ended().await;

        let tiered = with_tiering(controller.metadata_batches(), true);
        broker.write_metadata(tiered.clone()).await;
        controller.write_metadata(with_tiering(tiered, false)).await;
        let error = broker.start(&settings).await.unwrap().unwrap_err();
        assert!(error.contains("use tiered storage"), "without a controller: {error}");
        broker.node.ended().await;

        let _controller = controller.start(&[]).await.unwrap().unwrap();
        let _broker = broker.start(&settings).await.unwrap().unwrap();
        assert_eq!(broker.call(9092, 9, &single::one_topic("t")).await.topics[0].partitions.len(), 3);
    });
}
