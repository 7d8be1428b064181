//! Tests of finding the error codes of responses.

use super::*;
use protocol::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData};
use sim_runtime::runtime::NodeId;

/// The counts for two Fetch exchanges with these partition errors, written `chunk` bytes at a time.
fn names(errors: &[i16], chunk: usize) -> Vec<String> {
    let partitions = errors.iter().map(|&error_code| PartitionData { error_code, ..Default::default() });
    let responses = vec![FetchableTopicResponse { partitions: partitions.collect(), ..Default::default() }];
    let sent = [
        protocol::Frame::request(5, None, 11, &FetchRequest::default()),
        protocol::Frame::response(5, 11, &FetchResponse { responses, ..Default::default() }),
    ];
    let (mut responses, mut names) = (Responses::new(), Vec::new());
    for (side, frame) in sent.into_iter().enumerate() {
        for data in frame.unwrap().concat().repeat(2).chunks(chunk) {
            let transfer = Transfer::Written { from: NodeId(0), to: NodeId(1), data };
            let call = SocketCall { at_nanos: 0, connection: 1, side, transfer };
            responses.read(&call, &mut |response| names.push(response.name()));
        }
    }
    names
}

#[test]
fn response_counts_once_for_each_error_however_it_is_split() {
    for chunk in 1..200 {
        assert_eq!(names(&[0, 0], chunk), ["Fetch/None"; 2]);
        assert_eq!(
            names(&[0, 1, 6, 1], chunk),
            ["Fetch/OffsetOutOfRange", "Fetch/NotLeaderOrFollower"].repeat(2)
        );
    }
}
