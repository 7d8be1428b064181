//! JoinGroup (key 11), versions 0 to 9: joins the next generation of a classic group.
//!
//! Version 1 adds the rebalance timeout (KIP-62), 4 requires a new member to rejoin with its assigned id
//! (KIP-394), 5 adds static members (KIP-345), 6 is the first flexible one, 7 returns the protocol type
//! (KIP-559), 8 adds a reason (KIP-800), and 9 can make the leader skip the assignment (KIP-814).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The JoinGroup request.
    pub struct JoinGroupRequest("0-9", flexible "6+") {
        /// Group id.
        group_id: String, "0+";
        /// Time without a heartbeat after which the member is removed, in milliseconds.
        session_timeout_ms: i32, "0+";
        /// Time allowed to rejoin in a rebalance, in milliseconds. -1, as in version 0, means the session
        /// timeout.
        rebalance_timeout_ms: i32, "1+", default(-1), ignorable;
        /// The id that the coordinator assigned; empty for a new member.
        member_id: String, "0+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "5+", nullable("5+"), default_null;
        /// Protocol type, such as `consumer` or `connect`.
        protocol_type: String, "0+";
        /// The assignors that the member supports, in order of preference.
        protocols: Vec<JoinGroupRequestProtocol>, "0+";
        /// A human-readable reason for joining.
        reason: Option<String>, "8+", nullable("8+"), default_null, ignorable;
    }

    /// One assignor.
    pub struct JoinGroupRequestProtocol {
        /// Assignor name.
        name: String, "0+";
        /// The member's input to the assignor, mainly its subscription.
        metadata: Bytes, "0+";
    }

    /// The JoinGroup response.
    pub struct JoinGroupResponse("0-9", flexible "6+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "2+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Generation id; -1 for none.
        generation_id: i32, "0+", default(-1);
        /// Protocol type of the group.
        protocol_type: Option<String>, "7+", nullable("7+"), default_null, ignorable;
        /// The selected assignor, which all members support. Null for none, or empty before version 7.
        protocol_name: Option<String>, "0+", nullable("7+");
        /// The member id of the group leader, which computes the assignment.
        leader: String, "0+";
        /// Whether the leader must keep the existing assignment.
        skip_assignment: bool, "9+";
        /// The receiver's member id.
        member_id: String, "0+";
        /// All members if the receiver is the group leader; otherwise empty.
        members: Vec<JoinGroupResponseMember>, "0+";
    }

    /// One member.
    pub struct JoinGroupResponseMember {
        /// Member id.
        member_id: String, "0+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "5+", nullable("5+"), default_null, ignorable;
        /// The member's input to the assignor.
        metadata: Bytes, "0+";
    }
}

pair!(JoinGroup: JoinGroupRequest, JoinGroupResponse);
