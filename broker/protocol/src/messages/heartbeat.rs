//! Heartbeat (key 12), versions 0 to 4: a member renews its session and learns of rebalances.
//!
//! Version 3 adds static members (KIP-345), and 4 is the first flexible one.

use super::pair;

records::message! {
    /// The Heartbeat request.
    pub struct HeartbeatRequest("0-4", flexible "4+") {
        /// Group id.
        group_id: String, "0+";
        /// The member's current generation.
        generation_id: i32, "0+";
        /// Member id.
        member_id: String, "0+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "3+", nullable("3+"), default_null;
    }

    /// The Heartbeat response.
    pub struct HeartbeatResponse("0-4", flexible "4+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// Error code; 0 on success, REBALANCE_IN_PROGRESS if the member must rejoin.
        error_code: i16, "0+";
    }
}

pair!(Heartbeat: HeartbeatRequest, HeartbeatResponse);
