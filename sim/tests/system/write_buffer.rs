//! Tests a node whose last acknowledged record is in the write buffer, and not in its segment.

use crate::kafka_files::{self, Fixture};
use crate::retention::{PRODUCE, SMALL};
use ::client::single::{self, Topic};
use model::time::Duration;
use model::{PartitionIndex, Timestamp, TopicId, Uuid};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use records::batch::BatchBuilder;

const NAME: &str = "buffered";
const ALWAYS_BUFFER: &[(&str, &str)] = &[("tidemark.write.buffer.min.rate", "0")];

/// Returns the record's offset, or -1 after an error.
async fn produce(fixture: &Fixture) -> i64 {
    let mut batch = BatchBuilder::produced();
    batch.push(Timestamp::NONE, None, Some(&[b'x'; 900]));
    let topic = Topic { name: NAME.to_owned(), id: TopicId(Uuid::ZERO) };
    let request = single::produce(&topic, PartitionIndex(0), -1, 5000, batch.build());
    single::produced(&fixture.call(9092, PRODUCE, &request).await).unwrap().base_offset
}

fn segment_bytes(fixture: &Fixture) -> u64 {
    let disk = fixture.node.disk().live();
    let files = disk.files().filter(|(path, _)| path.starts_with(format!("{NAME}-0")));
    files.filter(|(path, _)| path.extension() == Some("log".as_ref())).map(|(_, len)| len).sum()
}

/// Fills several segments, and then produces until a record stays in the buffer. Returns the log end offset.
async fn end_in_buffer(fixture: &Fixture) -> i64 {
    let configs = [(SMALL.0.to_owned(), SMALL.1.to_owned())];
    let created = fixture.call(9092, 2, &single::create_topic(NAME, 1, &configs, 10_000)).await;
    assert_eq!(created.topics[0].error_code, 0);
    fixture.world.sleep(Duration::from_secs(1)).await;
    for offset in 0..100 {
        let before = segment_bytes(fixture);
        assert_eq!(produce(fixture).await, offset);
        if offset > 30 && segment_bytes(fixture) == before {
            return offset + 1;
        }
    }
    panic!("no append was buffered");
}

#[test]
fn buffered_record_survives_a_kill() {
    kafka_files::run(1, |fixture| async move {
        let _killed = fixture.start(ALWAYS_BUFFER).await.unwrap().unwrap();
        let end = end_in_buffer(&fixture).await;
        fixture.node.kill();
        let _running = fixture.start(&[]).await.unwrap().unwrap();
        fixture.world.sleep(Duration::from_secs(5)).await;
        assert_eq!(produce(&fixture).await, end);
    });
}

#[test]
fn delete_records_frees_space_although_the_buffer_cannot_be_written() {
    kafka_files::run(1, |fixture| async move {
        let _running = fixture.start(ALWAYS_BUFFER).await.unwrap().unwrap();
        let end = end_in_buffer(&fixture).await;
        fixture.node.disk().adjust(|params| params.capacity_bytes = 1);
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: end }];
        let topics = vec![DeleteRecordsTopic { name: NAME.to_owned(), partitions }];
        fixture.call(9092, 2, &DeleteRecordsRequest { topics, timeout_ms: 5000 }).await;
        assert!(segment_bytes(&fixture) < 10_000, "{} bytes are left", segment_bytes(&fixture));

        fixture.node.disk().adjust(|params| params.capacity_bytes = 0);
        fixture.world.sleep(Duration::from_secs(15)).await;
        assert_eq!(produce(&fixture).await, end);
    });
}
