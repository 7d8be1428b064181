//! UpdateRaftVoter (key 82), version 0: a voter reports its listeners and versions to the leader (KIP-853).

use super::pair;
use model::Uuid;

records::message! {
    /// The UpdateRaftVoter request.
    pub struct UpdateRaftVoterRequest("0", flexible "0+") {
        /// The cluster ID, or null to skip its check.
        cluster_id: Option<String>, "0+", nullable("0+");
        /// The epoch of the leader, as the voter knows it.
        current_leader_epoch: i32, "0+";
        /// The voter's node ID.
        voter_id: i32, "0+";
        /// The ID of its metadata directory.
        voter_directory_id: Uuid, "0+";
        /// The voter's controller listeners.
        listeners: Vec<Listener>, "0+";
        /// The levels of `kraft.version` that the voter supports.
        k_raft_version_feature: KRaftVersionFeature, "0+";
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

    /// A range of levels.
    pub struct KRaftVersionFeature {
        /// The lowest level supported.
        min_supported_version: i16, "0+";
        /// The highest level supported.
        max_supported_version: i16, "0+";
    }

    /// The UpdateRaftVoter response.
    pub struct UpdateRaftVoterResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The leader, as the responder knows it.
        current_leader: CurrentLeader, "0+", tag(0, "0+");
    }

    /// The leader of the quorum.
    pub struct CurrentLeader {
        /// Its node ID, or -1.
        leader_id: i32, "0+", default(-1);
        /// Its epoch.
        leader_epoch: i32, "0+", default(-1);
        /// Host name.
        host: String, "0+";
        /// Port number.
        port: i32, "0+";
    }
}

pair!(UpdateRaftVoter: UpdateRaftVoterRequest, UpdateRaftVoterResponse);
