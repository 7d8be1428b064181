//! Tests for extracting lost replicas from a request, and for their error codes.

use super::*;
use controller::Reason;

fn directory(id: DirectoryId, partitions: &[i32]) -> RequestedDirectoryData {
    let partition = |index: &i32| RequestedPartitionData { partition_index: *index };
    let partitions = partitions.iter().map(partition).collect();
    let topic = RequestedTopicData { topic_id: Uuid([9; 16]), partitions };
    RequestedDirectoryData { id: id.0, topics: vec![topic] }
}

#[test]
fn only_assignments_to_lost_directory_are_accepted() {
    let key_of = |index| key(Uuid([9; 16]), index);
    let requested =
        vec![directory(DirectoryId::LOST, &[0, 1, 2]), directory(DirectoryId(Uuid([5; 16])), &[1, 3])];
    assert_eq!(lost(&requested), BTreeSet::from([key_of(0), key_of(1), key_of(2)]));
    let rejected = ApiError { reason: Reason::EligibleLeadersNotAvailable, message: String::new() };
    let outcomes = Outcomes::from([(key_of(0), Ok(())), (key_of(1), Ok(())), (key_of(2), Err(rejected))]);
    let reported = directories(requested, &outcomes);
    let codes = |at: usize| -> Vec<ErrorCode> {
        let partitions = &reported[at].topics[0].partitions;
        partitions.iter().map(|partition| ErrorCode::from_code(partition.error_code)).collect()
    };
    assert_eq!(codes(0), [ErrorCode::None, ErrorCode::None, ErrorCode::EligibleLeadersNotAvailable]);
    assert_eq!(codes(1), [ErrorCode::InvalidRequest; 2]);
}
