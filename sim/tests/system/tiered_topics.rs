//! Tests that no node starts in a cluster with topics in Apache Kafka's tiered storage.

use crate::CONTROLLER_PORT;
use crate::kafka_files::run;
use records::batch::{BatchBuilder, BatchHeader};
use records::metadata::{ConfigRecord, MetadataRecord};

#[test]
fn tiered_topic_prevents_a_start_in_any_role_and_no_file_changes() {
    run(0, |fixture| async move {
        let mut batches = fixture.metadata_batches();
        let last = BatchHeader::parse(batches.last().unwrap()).unwrap();
        let record = MetadataRecord::Config(ConfigRecord {
            resource_type: 2,
            resource_name: "t".to_owned(),
            name: "remote.storage.enable".to_owned(),
            value: Some("true".to_owned()),
        });
        let mut batch = BatchBuilder::new(last.next_offset(), last.leader_epoch);
        batch.push(last.max_timestamp, None, Some(&record.encode().unwrap()));
        batches.push(batch.build());
        fixture.write_metadata(batches).await;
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
                error.starts_with("1 topic(s) use tiered storage, which is not supported (t)"),
                "{error}"
            );
            assert!(fixture.files() == before, "the directory has changed with {overrides:?}");
        }
    });
}
