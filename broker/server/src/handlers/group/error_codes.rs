//! Maps the group coordinator's errors to Kafka's error codes.

use protocol::ErrorCode;

/// The error code for a request that a group coordinator rejected.
pub fn group(refused: coordinator::Refusal) -> ErrorCode {
    use coordinator::Refusal;
    match refused {
        Refusal::InvalidGroupId => ErrorCode::InvalidGroupId,
        Refusal::UnknownMemberId => ErrorCode::UnknownMemberId,
        Refusal::MemberIdRequired => ErrorCode::MemberIdRequired,
        Refusal::FencedInstanceId => ErrorCode::FencedInstanceId,
        Refusal::IllegalGeneration => ErrorCode::IllegalGeneration,
        Refusal::RebalanceInProgress => ErrorCode::RebalanceInProgress,
        Refusal::InconsistentGroupProtocol => ErrorCode::InconsistentGroupProtocol,
        Refusal::InvalidSessionTimeout => ErrorCode::InvalidSessionTimeout,
        Refusal::GroupMaxSizeReached => ErrorCode::GroupMaxSizeReached,
        Refusal::GroupIdNotFound => ErrorCode::GroupIdNotFound,
        Refusal::NonEmptyGroup => ErrorCode::NonEmptyGroup,
        Refusal::GroupSubscribedToTopic => ErrorCode::GroupSubscribedToTopic,
        Refusal::OffsetMetadataTooLarge => ErrorCode::OffsetMetadataTooLarge,
        Refusal::InvalidCommitOffsetSize => ErrorCode::InvalidCommitOffsetSize,
        Refusal::UnstableOffsetCommit => ErrorCode::UnstableOffsetCommit,
        Refusal::UnknownTopicOrPartition => ErrorCode::UnknownTopicOrPartition,
        // Kafka returns UNKNOWN_SERVER_ERROR, which does not name the cause.
        Refusal::RecordTooLarge => ErrorCode::MessageTooLarge,
        Refusal::MetadataLimitReached => ErrorCode::GroupMaxSizeReached,
    }
}
