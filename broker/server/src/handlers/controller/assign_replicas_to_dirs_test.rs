//! Tests for extracting the assignments from a request, and for their error codes.

use super::*;

fn directory(id: DirectoryId, partitions: &[i32]) -> RequestedDirectoryData {
    let partition = |index: &i32| RequestedPartitionData { partition_index: *index };
    let partitions = partitions.iter().map(partition).collect();
    let topic = RequestedTopicData { topic_id: Uuid([9; 16]), partitions };
    RequestedDirectoryData { id: id.0, topics: vec![topic] }
}

#[test]
fn lost_and_real_directories_are_served_in_one_request() {
    let key_of = |index| key(Uuid([9; 16]), index);
    let (first, second) = (DirectoryId(Uuid([5; 16])), DirectoryId(Uuid([6; 16])));
    let requested = vec![
        directory(DirectoryId::LOST, &[0, 1, 2]),
        directory(first, &[2, 3, 4]),
        directory(second, &[3]),
        directory(DirectoryId::UNASSIGNED, &[0, 3]),
    ];
    assert_eq!(lost(&requested), BTreeSet::from([key_of(0), key_of(1), key_of(2)]));
    let expected = BTreeMap::from([(key_of(2), first), (key_of(3), second), (key_of(4), first)]);
    assert_eq!(assigned(&requested), expected);
    let error = |reason| Err(ApiError { reason, message: String::new() });
    let outcomes = Outcomes {
        lost: [
            (key_of(0), Ok(())),
            (key_of(1), Ok(())),
            (key_of(2), error(Reason::EligibleLeadersNotAvailable)),
        ]
        .into(),
        assigned: [(key_of(2), Ok(())), (key_of(3), Ok(())), (key_of(4), error(Reason::InvalidRequest))]
            .into(),
    };
    let reported = directories(requested, &outcomes);
    let codes = |at: usize| -> Vec<ErrorCode> {
        let partitions = &reported[at].topics[0].partitions;
        partitions.iter().map(|partition| ErrorCode::from_code(partition.error_code)).collect()
    };
    assert_eq!(codes(0), [ErrorCode::None, ErrorCode::None, ErrorCode::EligibleLeadersNotAvailable]);
    assert_eq!(codes(1), [ErrorCode::None, ErrorCode::None, ErrorCode::NotLeaderOrFollower]);
    assert_eq!(codes(2), [ErrorCode::None]);
    assert_eq!(codes(3), [ErrorCode::InvalidRequest; 2]);
}
