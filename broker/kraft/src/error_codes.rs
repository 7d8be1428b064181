//! Maps the controller's errors to Kafka's error codes.

use controller::{ApiError, Reason};
use protocol::ErrorCode;

/// The error code for a request that the controller rejected.
pub fn controller(reason: Reason) -> ErrorCode {
    match reason {
        Reason::NotController => ErrorCode::NotController,
        Reason::InvalidTopic => ErrorCode::InvalidTopicException,
        Reason::TopicExists => ErrorCode::TopicAlreadyExists,
        Reason::InvalidRequest => ErrorCode::InvalidRequest,
        Reason::InvalidPartitions => ErrorCode::InvalidPartitions,
        Reason::InvalidReplicationFactor => ErrorCode::InvalidReplicationFactor,
        Reason::InvalidReplicaAssignment => ErrorCode::InvalidReplicaAssignment,
        Reason::InvalidConfig => ErrorCode::InvalidConfig,
        Reason::PolicyViolation => ErrorCode::PolicyViolation,
        Reason::InconsistentClusterId => ErrorCode::InconsistentClusterId,
        Reason::DuplicateBrokerRegistration => ErrorCode::DuplicateBrokerRegistration,
        Reason::InvalidRegistration => ErrorCode::InvalidRegistration,
        Reason::UnsupportedVersion => ErrorCode::UnsupportedVersion,
        Reason::StaleBrokerEpoch => ErrorCode::StaleBrokerEpoch,
        Reason::UnknownTopicOrPartition => ErrorCode::UnknownTopicOrPartition,
        Reason::UnknownTopicId => ErrorCode::UnknownTopicId,
        Reason::TopicDeletionDisabled => ErrorCode::TopicDeletionDisabled,
        Reason::BrokerIdNotRegistered => ErrorCode::BrokerIdNotRegistered,
        Reason::ElectionNotNeeded => ErrorCode::ElectionNotNeeded,
        Reason::PreferredLeaderNotAvailable => ErrorCode::PreferredLeaderNotAvailable,
        Reason::EligibleLeadersNotAvailable => ErrorCode::EligibleLeadersNotAvailable,
        Reason::FencedLeaderEpoch => ErrorCode::FencedLeaderEpoch,
        Reason::InvalidUpdateVersion => ErrorCode::InvalidUpdateVersion,
        Reason::IneligibleReplica => ErrorCode::IneligibleReplica,
        Reason::NoReassignmentInProgress => ErrorCode::NoReassignmentInProgress,
        Reason::NewLeaderElected => ErrorCode::NewLeaderElected,
        Reason::ThrottlingQuotaExceeded => ErrorCode::ThrottlingQuotaExceeded,
        Reason::Unexpected => ErrorCode::UnknownServerError,
        Reason::Storage => ErrorCode::KafkaStorageError,
        Reason::ResourceNotFound => ErrorCode::ResourceNotFound,
        Reason::DuplicateResource => ErrorCode::DuplicateResource,
        Reason::UnacceptableCredential => ErrorCode::UnacceptableCredential,
        Reason::UnsupportedSaslMechanism => ErrorCode::UnsupportedSaslMechanism,
        Reason::SecurityDisabled => ErrorCode::SecurityDisabled,
        Reason::TokensDisabled => ErrorCode::DelegationTokenAuthDisabled,
        Reason::TokenNotFound => ErrorCode::DelegationTokenNotFound,
        Reason::TokenOwnerMismatch => ErrorCode::DelegationTokenOwnerMismatch,
        Reason::TokenExpired => ErrorCode::DelegationTokenExpired,
    }
}

/// Whether the controller rejected the request only because it is not the active controller.
pub fn is_not_controller<T>(outcome: &Result<T, ApiError>) -> bool {
    outcome.as_ref().is_err_and(|rejection| rejection.reason == Reason::NotController)
}
