//! DescribeGroups (key 15), versions 0 to 6: groups whose members assign, and those members.
//!
//! Version 3 tells what the sender may do to them (KIP-430), 4 knows static members (KIP-345), 5 is the first flexible one,
//! 6 says GROUP_ID_NOT_FOUND where older ones tell of a `Dead` group (KIP-1043).

use super::pair;
use bytes::Bytes;

records::message! {
    /// Which groups.
    pub struct DescribeGroupsRequest("0-6", flexible "5+") {
        /// Their ids.
        groups: Vec<String>, "0+";
        /// Tell what the sender may do to them.
        include_authorized_operations: bool, "3+";
    }

    /// The groups.
    pub struct DescribeGroupsResponse("0-6", flexible "5+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "1+", ignorable;
        /// The groups.
        groups: Vec<DescribedGroup>, "0+";
    }

    /// One group.
    pub struct DescribedGroup {
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "6+", nullable("6+"), default_null, abridged;
        /// Its id.
        group_id: String, "0+";
        /// `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Stable` or `Dead`; empty where it is not known.
        group_state: String, "0+";
        /// What kind of group it is; empty for none.
        protocol_type: String, "0+";
        /// The assignor of a stable group; else empty.
        protocol_data: String, "0+";
        /// Its members.
        members: Vec<DescribedGroupMember>, "0+";
        /// What the sender may do to it, as a bit field; the least number when that is not told.
        authorized_operations: i32, "3+", default(-2_147_483_648);
    }

    /// One member.
    pub struct DescribedGroupMember {
        /// Its id.
        member_id: String, "0+";
        /// The name that a static member keeps across restarts; null for others.
        group_instance_id: Option<String>, "4+", nullable("4+"), default_null, ignorable;
        /// Its client's id.
        client_id: String, "0+";
        /// Its client's address.
        client_host: String, "0+";
        /// What the assignor knows of it; empty unless the group is stable.
        member_metadata: Bytes, "0+";
        /// What it got; empty unless the group is stable.
        member_assignment: Bytes, "0+";
    }
}

pair!(DescribeGroups: DescribeGroupsRequest, DescribeGroupsResponse);
