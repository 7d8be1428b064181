//! SyncGroup (key 14), versions 0 to 5: the group leader submits the assignment, and each member receives its
//! part.
//!
//! Version 3 adds static members (KIP-345), and 4 is the first flexible one. Version 5 adds the protocol type
//! and name, so that the coordinator can reject a mismatch (KIP-559).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The SyncGroup request.
    pub struct SyncGroupRequest("0-5", flexible "4+") {
        /// Group id.
        group_id: String, "0+";
        /// The member's current generation.
        generation_id: i32, "0+";
        /// Member id.
        member_id: String, "0+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "3+", nullable("3+"), default_null;
        /// The protocol type that the member expects. Required from version 5 on.
        protocol_type: Option<String>, "5+", nullable("5+"), default_null, ignorable;
        /// The assignor that the member expects. Required from version 5 on.
        protocol_name: Option<String>, "5+", nullable("5+"), default_null, ignorable;
        /// Each member's assignment if the sender is the group leader; otherwise empty.
        assignments: Vec<SyncGroupRequestAssignment>, "0+";
    }

    /// The assignment of one member.
    pub struct SyncGroupRequestAssignment {
        /// Member id.
        member_id: String, "0+";
        /// The encoded assignment. It is opaque to the coordinator.
        assignment: Bytes, "0+";
    }

    /// The SyncGroup response.
    pub struct SyncGroupResponse("0-5", flexible "4+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Protocol type of the group.
        protocol_type: Option<String>, "5+", nullable("5+"), default_null, ignorable;
        /// The assignor.
        protocol_name: Option<String>, "5+", nullable("5+"), default_null, ignorable;
        /// The member's assignment, as the group leader encoded it.
        assignment: Bytes, "0+";
    }
}

pair!(SyncGroup: SyncGroupRequest, SyncGroupResponse);
