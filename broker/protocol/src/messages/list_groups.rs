//! ListGroups (key 16), versions 0 to 5: lists the groups that one broker coordinates. A client queries every
//! broker for the full list.
//!
//! Version 3 is the first flexible one, 4 adds the group state and its filter (KIP-518), and 5 adds the group
//! type and its filter (KIP-848).

use super::pair;

records::message! {
    /// The ListGroups request.
    pub struct ListGroupsRequest("0-5", flexible "3+") {
        /// The group states to include; empty for all.
        states_filter: Vec<String>, "4+";
        /// The group types to include; empty for all.
        types_filter: Vec<String>, "5+";
    }

    /// The ListGroups response.
    pub struct ListGroupsResponse("0-5", flexible "3+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The groups.
        groups: Vec<ListedGroup>, "0+";
    }

    /// One group.
    pub struct ListedGroup {
        /// Group id.
        group_id: String, "0+";
        /// Protocol type, such as `consumer` or `connect`; empty for a group that only commits offsets.
        protocol_type: String, "0+";
        /// Group state, named as in DescribeGroups.
        group_state: String, "4+", ignorable;
        /// Group type: `classic` (client-side assignment), `consumer`, `share` or `streams`.
        group_type: String, "5+", ignorable;
    }
}

pair!(ListGroups: ListGroupsRequest, ListGroupsResponse);
