//! AlterPartitionReassignments (key 45), versions 0 to 1: gives partitions to other brokers, or leaves them where they
//! are after all (KIP-455).
//!
//! Version 1 can insist that each keeps its number of replicas (KIP-860).

use super::pair;

records::message! {
    /// Who is to hold what.
    pub struct AlterPartitionReassignmentsRequest("0-1", flexible "0+") {
        /// Milliseconds to wait until it is decided; moving takes longer.
        timeout_ms: i32, "0+", default(60_000);
        /// A partition may get more or fewer replicas than it has.
        allow_replication_factor_change: bool, "1+", default_true;
        /// The topics.
        topics: Vec<ReassignableTopic>, "0+";
    }

    /// One topic of a request.
    pub struct ReassignableTopic {
        /// Its name.
        name: String, "0+";
        /// Its partitions.
        partitions: Vec<ReassignablePartition>, "0+";
    }

    /// One partition of a request.
    pub struct ReassignablePartition {
        /// Its number.
        partition_index: i32, "0+";
        /// The brokers, the preferred leader first; null to end a move that is going on.
        replicas: Option<Vec<i32>>, "0+", nullable("0+"), default_null;
    }

    /// What became of it.
    pub struct AlterPartitionReassignmentsResponse("0-1", flexible "0+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// As in the request.
        allow_replication_factor_change: bool, "1+", default_true, ignorable;
        /// Zero, or what went wrong.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The topics.
        responses: Vec<ReassignableTopicResponse>, "0+";
    }

    /// One topic of an answer.
    pub struct ReassignableTopicResponse {
        /// Its name.
        name: String, "0+";
        /// Its partitions.
        partitions: Vec<ReassignablePartitionResponse>, "0+";
    }

    /// One partition of an answer.
    pub struct ReassignablePartitionResponse {
        /// Its number.
        partition_index: i32, "0+";
        /// Zero, or why it does not move.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(AlterPartitionReassignments: AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse);
