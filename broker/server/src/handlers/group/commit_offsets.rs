//! Selects the offsets of an OffsetCommit or TxnOffsetCommit request that go to the coordinator, and merges
//! its results into the response.

use crate::handlers::common::{denial, find_topic};
use crate::security::Access;
use controller::ClusterImage;
use coordinator::CommitOffset;
use model::security::AclOperation;
use model::{LeaderEpoch, Offset, PartitionIndex, Uuid};
use protocol::ErrorCode;

/// One partition of a request.
pub(super) struct RequestedOffset {
    pub(super) index: i32,
    pub(super) offset: i64,
    pub(super) leader_epoch: i32,
    pub(super) metadata: Option<String>,
}

/// Collects the offsets of the partitions that exist and that the client may read.
pub(super) struct CommitOffsets<'a> {
    pub(super) image: &'a ClusterImage,
    pub(super) access: &'a Access,
    /// The error for every partition, if the group or the transactional id is denied.
    pub(super) denied: Option<ErrorCode>,
    /// Whether the request identifies topics by ID.
    pub(super) by_id: bool,
    pub(super) offsets: Vec<CommitOffset>,
}

impl CommitOffsets<'_> {
    /// Adds a topic's offsets. Returns the index and the error code of each partition, which is NONE for
    /// those that go to the coordinator.
    pub(super) fn add_topic(
        &mut self,
        (name, id): (&str, Uuid),
        partitions: impl Iterator<Item = RequestedOffset>,
    ) -> Vec<(i32, i16)> {
        let known = find_topic(self.image, name, id);
        let topic = match (self.denied, known) {
            (Some(code), _) => Err(code),
            _ if denial::is_topic_denied(self.access, AclOperation::Read, known, name, self.by_id) => {
                Err(ErrorCode::TopicAuthorizationFailed)
            }
            (_, Some(topic)) => Ok(topic),
            (_, None) if self.by_id => Err(ErrorCode::UnknownTopicId),
            (_, None) => Err(ErrorCode::UnknownTopicOrPartition),
        };
        let add = |requested: RequestedOffset| {
            let partition = PartitionIndex(requested.index);
            let code = match topic {
                Ok(topic) if topic.partitions.contains_key(&partition) => {
                    self.offsets.push(CommitOffset {
                        topic: topic.name.to_string(),
                        topic_id: topic.id,
                        partition,
                        offset: Offset(requested.offset),
                        epoch: LeaderEpoch(requested.leader_epoch),
                        metadata: requested.metadata.unwrap_or_default(),
                    });
                    ErrorCode::None
                }
                Ok(_) => ErrorCode::UnknownTopicOrPartition,
                Err(code) => code,
            };
            (partition.0, code as i16)
        };
        partitions.map(add).collect()
    }
}

/// Sets, in order, those of a response's `error_codes` that are still NONE.
pub(super) fn merge_results<'a>(
    error_codes: impl Iterator<Item = &'a mut i16>,
    results: impl Iterator<Item = ErrorCode>,
) {
    for (code, result) in error_codes.filter(|code| **code == ErrorCode::None as i16).zip(results) {
        *code = result as i16;
    }
}
