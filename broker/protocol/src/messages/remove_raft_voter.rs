//! RemoveRaftVoter (key 81), version 0: removes a voter from the metadata quorum (KIP-853).

use super::pair;
use model::Uuid;

records::message! {
    /// The RemoveRaftVoter request.
    pub struct RemoveRaftVoterRequest("0", flexible "0+") {
        /// The cluster ID, or null to skip its check.
        cluster_id: Option<String>, "0+", nullable("0+");
        /// The voter's node ID.
        voter_id: i32, "0+";
        /// The ID of its metadata directory.
        voter_directory_id: Uuid, "0+";
    }

    /// The RemoveRaftVoter response.
    pub struct RemoveRaftVoterResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), ignorable, abridged;
    }
}

pair!(RemoveRaftVoter: RemoveRaftVoterRequest, RemoveRaftVoterResponse);
