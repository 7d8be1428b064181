//! The kinds of auditors.

use serde::{Deserialize, Serialize};

/// The feature that an auditor exercises.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Audit {
    /// Compares ListOffsets and OffsetForLeaderEpoch responses with the records in the log.
    Lookups,
    /// Consumes through incremental fetch sessions with long polls, and abandons some sessions.
    FetchSessions,
    /// Runs a healthy group member beside one that follows only a part of the protocol.
    Rebalances,
    /// Sets a quota for itself, exceeds it and removes it.
    Quotas,
    /// Obtains producer IDs, uses each for one batch and abandons it.
    ProducerExpiry,
    /// Commits offsets that expire, and fetches them.
    OffsetExpiry,
    /// Requests preferred leader elections.
    Elections,
    /// Sends nothing. The harness checks that retention and compaction have run.
    Cleanup,
    /// Administers a topic of its own, and compares the responses with a model.
    Topics,
    /// Deletes keys in a compacted topic of its own, and waits until they are gone.
    Compaction,
    /// Takes groups through their life, and compares the responses with a model.
    Groups,
    /// Writes to a topic that it deletes and creates again and again.
    Recreation,
    /// Takes transactional IDs through their life, and compares the responses with a model.
    Transactions,
    /// Sends invalid admin requests, and compares the error codes with Kafka's.
    Rejections,
    /// Changes the ACLs, SCRAM credentials and delegation tokens of a secured cluster.
    SecurityAdmin,
    /// Logs in and sends requests, with and without the rights for them.
    RestrictedUser,
    /// Registers, reads and deletes schemas, and produces over HTTP to a topic that validates its keys.
    Registry,
    /// Adds and removes voters. A cluster with this auditor has a dynamic quorum.
    VoterChanges,
    /// Is a member of a consumer group of KIP-848.
    ConsumerMember,
    /// Is a member of a group in which it alternates between the classic protocol and that of KIP-848.
    MixedMember,
    /// Is a member of a share group, and produces to its topics.
    ShareMember,
    /// Commits and aborts transactions in the topics of the share group, which then has `read_committed`.
    ShareTransactions,
    /// Is a member of a streams group.
    StreamsMember,
}
