//! Tests the format of the handover request.

use super::*;

#[test]
fn request_is_decoded_only_if_it_ends_with_a_whole_partition() {
    let key = |index| PartitionKey { topic: TopicId(Uuid([7; 16])), index: PartitionIndex(index) };
    let request = HandoverRequest { incarnation: Uuid([3; 16]), partitions: vec![key(0), key(70_000)] };
    let envelope = request.encode();
    assert_eq!(HandoverRequest::decode(&envelope), Some(request));
    for len in 0..envelope.request_data.len() {
        let short = EnvelopeRequest { request_data: envelope.request_data.slice(..len), ..envelope.clone() };
        assert_eq!(HandoverRequest::decode(&short).is_some(), [18, 38].contains(&len), "{len} bytes");
    }
}
