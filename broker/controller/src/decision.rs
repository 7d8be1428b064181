//! The result of handling a request: records and a reply, or an error.
//!
//! **Batches.** Most decisions are one atomic batch. Those that grow with a broker's partition count may be
//! too large for that. They can be appended in several batches, provided that nothing else is appended in
//! between. Their records are ordered so that every prefix leaves a valid image, from which the next
//! controller reaches the same result:
//!
//! ```text
//!   fence, new incarnation, unregister:   partitions first, the broker's record last
//!       if interrupted, the broker keeps its session with fewer partitions, and is fenced or registers again
//!   unfence, controlled shutdown:         the broker's record first, then partitions
//!       if interrupted, its next heartbeat handles the partitions that are leaderless or still led by it
//!   offline directories:                  partitions first, the broker's record last
//!       if interrupted, its next heartbeat reports them again
//!   elections, balancing, reassignments:  partitions in any order, each independent of the others
//!   configs that affect elections:        ELR removals, then the configs, then elections
//! ```
//!
//! No prefix therefore has a fenced leader, or treats a broker as available that was not when the decision
//! was made.

use records::metadata::MetadataRecord;

/// Whether a decision's records must be appended atomically.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Atomicity {
    /// The records are one batch of at most [`RECORDS_MAX`].
    Whole,
    /// Any prefix of its records may be appended before the rest, and is safe if the rest never is.
    Prefixes,
}

/// Maximum number of records in one batch, as in Kafka.
pub const RECORDS_MAX: usize = 10_000;

/// Records to append, and the reply to send once they are all committed. Without records, the reply is sent
/// once all earlier records are committed.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision<T> {
    /// The records, in append and replay order.
    pub records: Vec<MetadataRecord>,
    /// Whether the records must be one batch.
    pub atomicity: Atomicity,
    /// The reply to the request.
    pub reply: T,
}

impl<T> Decision<T> {
    /// A decision that changes nothing.
    pub fn nothing(reply: T) -> Decision<T> {
        Decision::atomic(Vec::new(), reply)
    }

    /// A decision whose records are appended atomically.
    pub fn atomic(records: Vec<MetadataRecord>, reply: T) -> Decision<T> {
        assert!(records.len() <= RECORDS_MAX, "{} records in one batch", records.len());
        Decision { records, atomicity: Atomicity::Whole, reply }
    }

    /// A decision for which every prefix of the records is safe.
    pub(crate) fn prefixes(records: Vec<MetadataRecord>, reply: T) -> Decision<T> {
        Decision { records, atomicity: Atomicity::Prefixes, reply }
    }

    /// The batches to append consecutively, with nothing in between. An atomic decision is one batch, and
    /// others are split every `records_max` records. A decision without records has no batches.
    pub fn batches(&self, records_max: usize) -> impl Iterator<Item = &[MetadataRecord]> {
        assert!(records_max > 0, "a batch must hold at least one record");
        let size = match self.atomicity {
            Atomicity::Whole => self.records.len().max(1),
            Atomicity::Prefixes => records_max.min(RECORDS_MAX),
        };
        self.records.chunks(size)
    }
}

/// The kind of a controller error. The server maps each to a Kafka error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// The node is not the active controller.
    NotController,
    /// INVALID_TOPIC_EXCEPTION: the name is illegal or collides with another.
    InvalidTopic,
    /// TOPIC_ALREADY_EXISTS.
    TopicExists,
    /// INVALID_REQUEST.
    InvalidRequest,
    /// INVALID_PARTITIONS.
    InvalidPartitions,
    /// INVALID_REPLICATION_FACTOR.
    InvalidReplicationFactor,
    /// INVALID_REPLICA_ASSIGNMENT.
    InvalidReplicaAssignment,
    /// INVALID_CONFIG.
    InvalidConfig,
    /// POLICY_VIOLATION: the request is too large.
    PolicyViolation,
    /// INCONSISTENT_CLUSTER_ID.
    InconsistentClusterId,
    /// DUPLICATE_BROKER_REGISTRATION.
    DuplicateBrokerRegistration,
    /// INVALID_REGISTRATION.
    InvalidRegistration,
    /// UNSUPPORTED_VERSION: the registering node does not support a finalized feature.
    UnsupportedVersion,
    /// STALE_BROKER_EPOCH.
    StaleBrokerEpoch,
    /// UNKNOWN_TOPIC_OR_PARTITION.
    UnknownTopicOrPartition,
    /// UNKNOWN_TOPIC_ID.
    UnknownTopicId,
    /// TOPIC_DELETION_DISABLED, or INVALID_REQUEST for DeleteTopics below version 3.
    TopicDeletionDisabled,
    /// BROKER_ID_NOT_REGISTERED.
    BrokerIdNotRegistered,
    /// ELECTION_NOT_NEEDED.
    ElectionNotNeeded,
    /// PREFERRED_LEADER_NOT_AVAILABLE.
    PreferredLeaderNotAvailable,
    /// ELIGIBLE_LEADERS_NOT_AVAILABLE.
    EligibleLeadersNotAvailable,
    /// FENCED_LEADER_EPOCH.
    FencedLeaderEpoch,
    /// INVALID_UPDATE_VERSION.
    InvalidUpdateVersion,
    /// INELIGIBLE_REPLICA.
    IneligibleReplica,
    /// NO_REASSIGNMENT_IN_PROGRESS.
    NoReassignmentInProgress,
    /// NEW_LEADER_ELECTED: the change was applied and made another broker the leader.
    NewLeaderElected,
    /// THROTTLING_QUOTA_EXCEEDED: the client has exceeded its mutation quota and must wait.
    ThrottlingQuotaExceeded,
    /// UNKNOWN_SERVER_ERROR: a problem that the client cannot fix.
    Unexpected,
    /// KAFKA_STORAGE_ERROR, which clients retry: the request is valid, but the disk is full.
    Storage,
    /// RESOURCE_NOT_FOUND.
    ResourceNotFound,
    /// DUPLICATE_RESOURCE.
    DuplicateResource,
    /// UNACCEPTABLE_CREDENTIAL.
    UnacceptableCredential,
    /// UNSUPPORTED_SASL_MECHANISM.
    UnsupportedSaslMechanism,
    /// SECURITY_DISABLED: the controller has no authorizer.
    SecurityDisabled,
    /// DELEGATION_TOKEN_AUTH_DISABLED.
    TokensDisabled,
    /// DELEGATION_TOKEN_NOT_FOUND.
    TokenNotFound,
    /// DELEGATION_TOKEN_OWNER_MISMATCH.
    TokenOwnerMismatch,
    /// DELEGATION_TOKEN_EXPIRED.
    TokenExpired,
}

/// The error for a request or for one of its items: a kind and a human-readable message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason:?}: {message}")]
pub struct ApiError {
    /// The kind of error.
    pub reason: Reason,
    /// The message, which matches Kafka's where Kafka has one.
    pub message: String,
}

impl ApiError {
    pub(crate) fn new(reason: Reason, message: impl Into<String>) -> ApiError {
        ApiError { reason, message: message.into() }
    }
}
