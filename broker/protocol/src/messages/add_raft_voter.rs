//! AddRaftVoter (key 80), versions 0 to 1: makes a controller a voter of the metadata quorum (KIP-853).

use super::pair;
use model::Uuid;

records::message! {
    /// The AddRaftVoter request.
    pub struct AddRaftVoterRequest("0-1", flexible "0+") {
        /// The cluster ID, or null to skip its check.
        cluster_id: Option<String>, "0+", nullable("0+");
        /// How long the client waits, in milliseconds.
        timeout_ms: i32, "0+";
        /// The voter's node ID.
        voter_id: i32, "0+";
        /// The ID of its metadata directory.
        voter_directory_id: Uuid, "0+";
        /// The voter's controller listeners.
        listeners: Vec<Listener>, "0+";
        /// Whether to respond only when the change is committed.
        ack_when_committed: bool, "1+", default_true;
    }

    /// One listener of the voter.
    pub struct Listener {
        /// Listener name.
        name: String, "0+";
        /// Host name.
        host: String, "0+";
        /// Port number.
        port: u16, "0+";
    }

    /// The AddRaftVoter response.
    pub struct AddRaftVoterResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), ignorable, abridged;
    }
}

pair!(AddRaftVoter: AddRaftVoterRequest, AddRaftVoterResponse);
