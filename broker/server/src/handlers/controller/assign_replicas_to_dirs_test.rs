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
fn only_what_is_in_no_directory_is_lost() {
    let of = |index| key(Uuid([9; 16]), index);
    let asked =
        vec![directory(DirectoryId::LOST, &[0, 1, 2]), directory(DirectoryId(Uuid([5; 16])), &[1, 3])];
    assert_eq!(lost(&asked), BTreeSet::from([of(0), of(1), of(2)]));
    let refused = Refusal { reason: Reason::EligibleLeadersNotAvailable, message: String::new() };
    let outcomes = Outcomes::from([(of(0), Ok(())), (of(1), Ok(())), (of(2), Err(refused))]);
    let told = directories(asked, &outcomes);
    let codes = |at: usize| -> Vec<ErrorCode> {
        let partitions = &told[at].topics[0].partitions;
        partitions.iter().map(|partition| ErrorCode::from_code(partition.error_code)).collect()
    };
    assert_eq!(codes(0), [ErrorCode::None, ErrorCode::None, ErrorCode::EligibleLeadersNotAvailable]);
    assert_eq!(codes(1), [ErrorCode::InvalidRequest; 2]);
}
