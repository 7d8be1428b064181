//! Tests the encoding of requests from JSON objects.

use super::*;
use protocol::Message;
use protocol::messages::produce::ProduceRequest;
use serde_json::json;

#[test]
fn one_object_gives_the_same_request_in_old_and_flexible_versions() {
    let partitions = json!([{"partition": 2, "records": vec![7; 200]}, {"partition": 1}]);
    let object =
        json!({"acks": -1, "transactional_id": null, "topics": {"topic": "t", "partitions": partitions}});
    for version in 3..=12 {
        let request =
            ProduceRequest::decode_body(encode(ProduceRequest::SCHEMA, version, &object), version).unwrap();
        let topic = &request.topic_data[0];
        assert_eq!((request.acks, request.transactional_id, topic.name.as_str()), (-1, None, "t"));
        let found = Vec::from_iter(topic.partition_data.iter().map(|it| (it.index, it.records.clone())));
        assert_eq!(found, [(2, Some(Bytes::from(vec![7; 200]))), (1, None)]);
    }
}
