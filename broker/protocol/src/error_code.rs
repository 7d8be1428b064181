//! Kafka's error codes. Clients decide from the code whether to retry, so the exact code matters.
//!
//! Numbers, names and retriability follow Kafka's `Errors.java` and its exception classes (trunk of August
//! 2026). The descriptions are our own and are sent in `error_message` fields.

use std::fmt;

macro_rules! error_codes {
    ($($name:ident = $code:literal $($retriable:ident)?, $description:literal;)*) => {
        /// An error code of the protocol. `ErrorCode::X as i16` is its number.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(i16)]
        pub enum ErrorCode {
            $( #[doc = $description] $name = $code, )*
        }

        impl ErrorCode {
            /// Every code, by ascending number.
            pub const ALL: &'static [ErrorCode] = &[$(ErrorCode::$name),*];

            /// A one-sentence, human-readable description.
            pub fn description(self) -> &'static str {
                match self {
                    $( ErrorCode::$name => $description, )*
                }
            }

            /// Whether the same request may succeed later, possibly after a metadata refresh.
            pub fn is_retriable(self) -> bool {
                match self {
                    $( ErrorCode::$name => error_codes!(@retriable $($retriable)?), )*
                }
            }

            /// The error with this number. As in Kafka, an unknown number maps to `UnknownServerError`.
            pub fn from_code(code: i16) -> ErrorCode {
                match code {
                    $( $code => ErrorCode::$name, )*
                    _ => ErrorCode::UnknownServerError,
                }
            }
        }
    };
    (@retriable) => { false };
    (@retriable retriable) => { true };
}

error_codes! {
    UnknownServerError = -1, "The server encountered an unexpected condition.";
    None = 0, "There is no error.";
    OffsetOutOfRange = 1, "The offset lies outside the partition's log.";
    CorruptMessage = 2 retriable, "The records are corrupt: a checksum or length is wrong, or a required key is missing.";
    UnknownTopicOrPartition = 3 retriable, "The topic or partition is unknown to this broker.";
    InvalidFetchSize = 4, "The fetch size is not valid.";
    LeaderNotAvailable = 5 retriable, "The partition has no leader at the moment.";
    NotLeaderOrFollower = 6 retriable, "This broker is not the partition's leader, or holds no replica of it.";
    RequestTimedOut = 7 retriable, "The request did not complete within its timeout.";
    BrokerNotAvailable = 8, "The broker is not available.";
    ReplicaNotAvailable = 9 retriable, "The replica is not available here.";
    MessageTooLarge = 10, "The batch is larger than the topic or the broker accepts.";
    StaleControllerEpoch = 11, "The controller has moved to another node.";
    OffsetMetadataTooLarge = 12, "The metadata of a committed offset is too large.";
    NetworkException = 13 retriable, "The connection closed before the response arrived.";
    CoordinatorLoadInProgress = 14 retriable, "The coordinator is still loading its state.";
    CoordinatorNotAvailable = 15 retriable, "There is no coordinator at the moment.";
    NotCoordinator = 16 retriable, "This broker is not the coordinator.";
    InvalidTopicException = 17, "The topic's name is not valid, or the operation is not allowed on it.";
    RecordListTooLarge = 18, "The records are larger than a segment of the log.";
    NotEnoughReplicas = 19 retriable, "Fewer replicas are in sync than the topic requires; nothing was written.";
    NotEnoughReplicasAfterAppend = 20 retriable, "The records were written, but to fewer replicas than required.";
    InvalidRequiredAcks = 21, "The acks value must be 0, 1 or -1.";
    IllegalGeneration = 22, "The generation in the request is not the group's current generation.";
    InconsistentGroupProtocol = 23, "The member and the group have no protocol in common.";
    InvalidGroupId = 24, "The group's id is not valid.";
    UnknownMemberId = 25, "The group has no such member.";
    InvalidSessionTimeout = 26, "The session timeout lies outside what the broker allows.";
    RebalanceInProgress = 27, "The group is rebalancing; the member must rejoin.";
    InvalidCommitOffsetSize = 28, "The offsets to commit are too large.";
    TopicAuthorizationFailed = 29, "Access to the topic is denied.";
    GroupAuthorizationFailed = 30, "Access to the group is denied.";
    ClusterAuthorizationFailed = 31, "The operation on the cluster is denied.";
    InvalidTimestamp = 32, "A record's timestamp lies outside what the topic allows.";
    UnsupportedSaslMechanism = 33, "The broker does not support this SASL mechanism.";
    IllegalSaslState = 34, "The request is not valid in the current authentication state.";
    UnsupportedVersion = 35, "The broker does not support this version of the API.";
    TopicAlreadyExists = 36, "A topic with this name already exists.";
    InvalidPartitions = 37, "The number of partitions is not valid.";
    InvalidReplicationFactor = 38, "The replication factor is below one or above the number of brokers.";
    InvalidReplicaAssignment = 39, "The replica assignment is not valid.";
    InvalidConfig = 40, "A configuration is not valid.";
    NotController = 41 retriable, "This node is not the active controller.";
    InvalidRequest = 42, "The request is malformed or inconsistent.";
    UnsupportedForMessageFormat = 43, "The format of the records does not allow the operation.";
    PolicyViolation = 44, "A policy of the cluster forbids the request.";
    OutOfOrderSequenceNumber = 45, "The batch's sequence number does not follow the producer's previous batch.";
    DuplicateSequenceNumber = 46, "The batch is a duplicate of one that was already written.";
    InvalidProducerEpoch = 47, "The producer's epoch is out of date.";
    InvalidTxnState = 48, "The transaction is not in a state that allows this.";
    InvalidProducerIdMapping = 49, "The producer id does not belong to the transactional id.";
    InvalidTransactionTimeout = 50, "The transaction timeout is above what the broker allows.";
    ConcurrentTransactions = 51 retriable, "Another operation on the transaction is still in progress.";
    TransactionCoordinatorFenced = 52, "A newer transaction coordinator has taken over.";
    TransactionalIdAuthorizationFailed = 53, "Access to the transactional id is denied.";
    SecurityDisabled = 54, "Security is not enabled.";
    OperationNotAttempted = 55, "Another part of the request failed, so this one was not tried.";
    KafkaStorageError = 56 retriable, "The disk that holds the log is full or has failed, or its object store has.";
    LogDirNotFound = 57, "The broker has no such log directory.";
    SaslAuthenticationFailed = 58, "Authentication failed.";
    UnknownProducerId = 59, "The broker has no state for this producer id.";
    ReassignmentInProgress = 60, "The partition is being reassigned.";
    DelegationTokenAuthDisabled = 61, "Delegation tokens are not enabled.";
    DelegationTokenNotFound = 62, "There is no such delegation token.";
    DelegationTokenOwnerMismatch = 63, "The delegation token belongs to another principal.";
    DelegationTokenRequestNotAllowed = 64, "Delegation token requests are not allowed on this kind of connection.";
    DelegationTokenAuthorizationFailed = 65, "Access to the delegation token is denied.";
    DelegationTokenExpired = 66, "The delegation token has expired.";
    InvalidPrincipalType = 67, "The type of principal is not known.";
    NonEmptyGroup = 68, "The group has members.";
    GroupIdNotFound = 69, "There is no such group.";
    FetchSessionIdNotFound = 70 retriable, "There is no such fetch session.";
    InvalidFetchSessionEpoch = 71 retriable, "The fetch session epoch is not the expected one.";
    ListenerNotFound = 72 retriable, "The partition's leader has no listener matching the one that received the request.";
    TopicDeletionDisabled = 73, "Topic deletion is disabled in this cluster.";
    FencedLeaderEpoch = 74 retriable, "The leader epoch in the request is older than the broker's.";
    UnknownLeaderEpoch = 75 retriable, "The leader epoch in the request is newer than the broker's.";
    UnsupportedCompressionType = 76, "The request version does not support this compression codec.";
    StaleBrokerEpoch = 77, "The broker epoch is stale; the broker has registered again.";
    OffsetNotAvailable = 78 retriable, "The new leader's high watermark has not caught up yet.";
    MemberIdRequired = 79, "The member must rejoin with the member id in this response.";
    PreferredLeaderNotAvailable = 80 retriable, "The preferred leader is not available.";
    GroupMaxSizeReached = 81, "The group is full.";
    FencedInstanceId = 82, "Another member has taken over the static instance id.";
    EligibleLeadersNotAvailable = 83 retriable, "No replica that could lead is available.";
    ElectionNotNeeded = 84 retriable, "The partition needs no election.";
    NoReassignmentInProgress = 85, "The partition is not being reassigned.";
    GroupSubscribedToTopic = 86, "The group is still subscribed to the topic, so its offsets cannot be deleted.";
    InvalidRecord = 87, "A record failed the broker's validation.";
    UnstableOffsetCommit = 88 retriable, "An open transaction has pending offset commits.";
    ThrottlingQuotaExceeded = 89 retriable, "A quota is exceeded.";
    ProducerFenced = 90, "A newer producer has the same transactional id.";
    ResourceNotFound = 91, "The request refers to a resource that does not exist.";
    DuplicateResource = 92, "The request refers to the same resource twice.";
    UnacceptableCredential = 93, "The credential does not meet the requirements.";
    InconsistentVoterSet = 94, "The sender and the receiver disagree on the voter set.";
    InvalidUpdateVersion = 95, "The version of the update is not valid.";
    FeatureUpdateFailed = 96, "The features could not be updated.";
    PrincipalDeserializationFailure = 97, "The principal of a forwarded request cannot be deserialized.";
    SnapshotNotFound = 98, "There is no such snapshot.";
    PositionOutOfRange = 99, "The position lies outside the snapshot.";
    UnknownTopicId = 100 retriable, "The topic id is unknown to this broker.";
    DuplicateBrokerRegistration = 101, "Another live broker has this id.";
    BrokerIdNotRegistered = 102, "No broker with this id is registered.";
    InconsistentTopicId = 103 retriable, "The log's topic id differs from the one in the request.";
    InconsistentClusterId = 104, "The request is meant for another cluster.";
    TransactionalIdNotFound = 105, "There is no such transactional id.";
    FetchSessionTopicIdError = 106 retriable, "The fetch session mixes topic names and topic ids.";
    IneligibleReplica = 107, "A replica in the proposed ISR is not eligible.";
    NewLeaderElected = 108, "The partition was updated as requested, and the update changed its leader.";
    OffsetMovedToTieredStorage = 109, "The offset is in tiered storage.";
    FencedMemberEpoch = 110, "The member's epoch is fenced; it must release its partitions and rejoin.";
    UnreleasedInstanceId = 111, "Another member still uses the static instance id.";
    UnsupportedAssignor = 112, "The group does not support this assignor.";
    StaleMemberEpoch = 113, "The member's epoch is stale; the next heartbeat returns the current one.";
    MismatchedEndpointType = 114, "The request went to the wrong kind of endpoint.";
    UnsupportedEndpointType = 115, "The kind of endpoint is not supported.";
    UnknownControllerId = 116, "There is no controller with this id.";
    UnknownSubscriptionId = 117, "The telemetry subscription is not known or out of date.";
    TelemetryTooLarge = 118, "The telemetry is larger than the broker accepts.";
    InvalidRegistration = 119, "The controller rejected the broker's registration.";
    TransactionAbortable = 120, "The transaction failed; the producer can continue after aborting it.";
    InvalidRecordState = 121, "The record is not in a state that can be acknowledged.";
    ShareSessionNotFound = 122 retriable, "There is no such share session.";
    InvalidShareSessionEpoch = 123 retriable, "The share session epoch is not the expected one.";
    FencedStateEpoch = 124, "The state epoch differs from the coordinator's.";
    InvalidVoterKey = 125, "The voter key does not match the receiver's.";
    DuplicateVoter = 126, "The node is a voter already.";
    VoterNotFound = 127, "The node is not a voter.";
    InvalidRegularExpression = 128, "The regular expression is not valid.";
    RebootstrapRequired = 129, "The client's metadata is out of date; it has to bootstrap again.";
    StreamsInvalidTopology = 130, "The topology is not valid.";
    StreamsInvalidTopologyEpoch = 131, "The topology's epoch is not valid.";
    StreamsTopologyFenced = 132, "The topology's epoch is out of date.";
    ShareSessionLimitReached = 133 retriable, "The broker has reached its share session limit.";
    GroupDeletionFailed = 134, "The group could not be deleted; its result gives the reason.";
    StreamsTopologyDescriptionUpdateFailed = 135, "The topology's description could not be stored.";
    ControllerIdNotRegistered = 136, "No controller with this id is registered.";
}

impl From<ErrorCode> for i16 {
    fn from(code: ErrorCode) -> i16 {
        code as i16
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}({})", *self as i16)
    }
}

#[cfg(test)]
#[path = "error_code_test.rs"]
mod tests;
