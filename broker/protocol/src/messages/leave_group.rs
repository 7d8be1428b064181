//! LeaveGroup (key 13), versions 0 to 5: removes members without waiting for their sessions to expire.
//!
//! Version 3 batches members and lets an administrator remove static members by instance id (KIP-345), 4 is
//! the first flexible one, and 5 adds a reason (KIP-800).

use super::pair;

records::message! {
    /// The request. It uses `member_id` before version 3 and `members` from then on.
    pub struct LeaveGroupRequest("0-5", flexible "4+") {
        /// Group id.
        group_id: String, "0+";
        /// Member id.
        member_id: String, "0-2";
        /// The members.
        members: Vec<MemberIdentity>, "3+";
    }

    /// One member.
    pub struct MemberIdentity {
        /// Member id; empty if only the instance id is known.
        member_id: String, "3+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "3+", nullable("3+"), default_null;
        /// A human-readable reason for leaving.
        reason: Option<String>, "5+", nullable("5+"), default_null, ignorable;
    }

    /// The LeaveGroup response.
    pub struct LeaveGroupResponse("0-5", flexible "4+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// Top-level error code; 0 on success. Before version 3, it carries the member's error.
        error_code: i16, "0+";
        /// The members, in the order of the request.
        members: Vec<MemberResponse>, "3+";
    }

    /// One member in the response.
    pub struct MemberResponse {
        /// Member id.
        member_id: String, "3+";
        /// Instance id of a static member; otherwise null.
        group_instance_id: Option<String>, "3+", nullable("3+");
        /// Error code; 0 on success.
        error_code: i16, "3+";
    }
}

pair!(LeaveGroup: LeaveGroupRequest, LeaveGroupResponse);
