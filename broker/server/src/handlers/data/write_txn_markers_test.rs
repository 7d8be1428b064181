//! Tests of the routing of markers and of the response.

use super::*;
use crate::support::test_image::image;
use protocol::messages::write_txn_markers::WritableTxnMarkerTopic;

fn requested(producer_id: i64, partition_indexes: Vec<i32>) -> WritableTxnMarker {
    let topics = vec![WritableTxnMarkerTopic { name: "a".into(), partition_indexes }];
    WritableTxnMarker { producer_id, topics, ..Default::default() }
}

#[test]
fn marker_needs_a_local_replica_and_a_valid_producer() {
    let image = image();
    let route = |me, producer_id, name, index| {
        route(
            &image,
            BrokerId(me),
            &marker_of(&requested(producer_id, Vec::new())),
            (name, PartitionIndex(index)),
        )
    };
    assert_eq!(route(1, 0, "a", 0), Route::Shard(image.topic_named("a").unwrap().key(PartitionIndex(0))));
    let unknown = Route::Respond(ErrorCode::UnknownTopicOrPartition);
    assert_eq!([route(9, 0, "a", 0), route(1, 0, "a", 99), route(1, 0, "missing", 0)], [unknown; 3]);
    assert_eq!(route(1, -1, "a", 0), Route::Respond(ErrorCode::InvalidRequest));
}

#[test]
fn response_has_each_producer_and_partition_once_and_hides_no_error() {
    let markers = vec![requested(5, vec![0, 1]), requested(3, vec![0]), requested(5, vec![1, 2])];
    let (ok, failed) = (ErrorCode::None, ErrorCode::InvalidProducerEpoch);
    let response = respond(&WriteTxnMarkersRequest { markers }, vec![ok, failed, ok, ok, ok]);
    let codes = |marker: &WritableTxnMarkerResult| {
        let partitions = marker.topics[0].partitions.iter();
        (
            marker.producer_id,
            partitions.map(|result| (result.partition_index, result.error_code)).collect::<Vec<_>>(),
        )
    };
    let found: Vec<_> = response.markers.iter().map(codes).collect();
    assert_eq!(found, [(3, vec![(0, 0)]), (5, vec![(0, 0), (1, failed as i16), (2, 0)])]);
}

#[test]
fn only_the_aborts_of_an_administrator_are_audited_with_their_results() {
    let commit = WritableTxnMarker { transaction_result: true, ..requested(3, vec![0]) };
    let request = WriteTxnMarkersRequest { markers: vec![requested(7, vec![2, 1]), commit] };
    assert_eq!(forced_aborts(Some("admin"), &request), [(7, "a", 2), (7, "a", 1)]);
    for coordinator in ["broker-1-txn-markers", "broker-1-txn-marker-sender"] {
        assert!(forced_aborts(Some(coordinator), &request).is_empty());
    }
    let response = respond(&request, [ErrorCode::InvalidProducerEpoch, ErrorCode::None, ErrorCode::None]);
    let codes = [2, 1].map(|index| code_of(&response, 7, "a", index));
    assert_eq!(codes, [ErrorCode::InvalidProducerEpoch, ErrorCode::None]);
}
