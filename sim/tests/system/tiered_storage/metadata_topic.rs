//! Tests an operator's requests about `__remote_log_metadata`.

use super::delete_topic;
use super::fixture::{Tiered, run};
use protocol::ErrorCode;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::delete_topics::DeleteTopicsRequest;

const NAME: &str = "__remote_log_metadata";

/// Sends DeleteRecords for both partitions to every broker, so that their leaders get it.
pub(super) async fn delete_all_records(tiered: &Tiered) {
    let partitions =
        Vec::from([0, 1].map(|partition_index| DeleteRecordsPartition { partition_index, offset: -1 }));
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic { name: NAME.into(), partitions }],
        timeout_ms: 5000,
    };
    let mut deleted = 0;
    for node in 0..3 {
        let response = tiered.cluster.call(node, 2, &request).await;
        deleted += response.topics[0].partitions.iter().filter(|it| it.error_code == 0).count();
    }
    assert_eq!(deleted, 2);
}

/// The errors of CreatePartitions and of DeleteTopics.
async fn grow_and_delete(tiered: &Tiered) -> [(ErrorCode, String); 2] {
    let topics = vec![CreatePartitionsTopic { name: NAME.into(), count: 3, assignments: None }];
    let request = CreatePartitionsRequest { topics, timeout_ms: 5000, validate_only: false };
    let grown = tiered.cluster.call(0, 1, &request).await.results.remove(0);
    let request =
        DeleteTopicsRequest { topic_names: vec![NAME.into()], timeout_ms: 5000, ..Default::default() };
    let deleted = tiered.cluster.call(0, 5, &request).await.responses.remove(0);
    [(grown.error_code, grown.error_message), (deleted.error_code, deleted.error_message)]
        .map(|(code, message)| (ErrorCode::from_code(code), message.unwrap_or_default()))
}

#[test]
fn metadata_topic_keeps_its_partitions_while_a_tiered_topic_exists() {
    run(60, |mut tiered| async move {
        tiered.write(21).await;
        tiered.offloaded().await;
        let errors = grow_and_delete(&tiered).await;
        assert!(errors.iter().all(|(_, message)| message.contains("the tiered topic t")), "{errors:?}");
        assert_eq!(errors.map(|(code, _)| code), [ErrorCode::InvalidPartitions, ErrorCode::InvalidRequest]);
        tiered.check_all().await;
        delete_topic(&tiered).await;
        assert_eq!(grow_and_delete(&tiered).await.map(|(code, _)| code), [ErrorCode::None; 2]);
    });
}
