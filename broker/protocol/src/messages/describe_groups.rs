//! DescribeGroups (key 15), versions 0 to 6: describes classic groups and their members.
//!
//! Version 3 adds authorized operations (KIP-430), 4 adds static members (KIP-345), and 5 is the first
//! flexible one. Version 6 returns GROUP_ID_NOT_FOUND where older versions report a `Dead` group (KIP-1043).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The DescribeGroups request.
    pub struct DescribeGroupsRequest("0-6", flexible "5+") {
        /// Group ids.
        groups: Vec<String>, "0+";
        /// Whether to return the client's authorized operations on the group.
        include_authorized_operations: bool, "3+";
    }

    /// The DescribeGroups response.
    pub struct DescribeGroupsResponse("0-6", flexible "5+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// The groups.
        groups: Vec<DescribedGroup>, "0+";
    }

    /// One group.
    pub struct DescribedGroup {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "6+", nullable("6+"), default_null, abridged;
        /// Group id.
        group_id: String, "0+";
        /// `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Stable` or `Dead`; empty where it is not
        /// known.
        group_state: String, "0+";
        /// Protocol type of the group; empty for none.
        protocol_type: String, "0+";
        /// The selected assignor; empty unless the group is stable.
        protocol_data: String, "0+";
        /// The group's members.
        members: Vec<DescribedGroupMember>, "0+";
        /// The client's authorized operations on the group, as a bit field; `i32::MIN` if omitted.
        authorized_operations: i32, "3+", default(-2_147_483_648);
    }

    /// One member.
    pub struct DescribedGroupMember {
        /// Member id.
        member_id: String, "0+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        group_instance_id: Option<String>, "4+", nullable("4+"), default_null, ignorable;
        /// The member's client id.
        client_id: String, "0+";
        /// The member's client address.
        client_host: String, "0+";
        /// The member's subscription metadata; empty unless the group is stable.
        member_metadata: Bytes, "0+";
        /// The member's assignment; empty unless the group is stable.
        member_assignment: Bytes, "0+";
    }
}

pair!(DescribeGroups: DescribeGroupsRequest, DescribeGroupsResponse);
