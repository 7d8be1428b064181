//! DeleteGroups (key 42), versions 0 to 3: deletes empty groups and their committed offsets (KIP-229).
//!
//! Version 2 is the first flexible one. Version 3 adds error messages (KIP-1331) and is available from Kafka
//! 4.4.

use super::pair;

records::message! {
    /// The DeleteGroups request.
    pub struct DeleteGroupsRequest("0-3", flexible "2+") {
        /// Group ids.
        groups_names: Vec<String>, "0+";
    }

    /// The DeleteGroups response.
    pub struct DeleteGroupsResponse("0-3", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The groups.
        results: Vec<DeletableGroupResult>, "0+";
    }

    /// One group.
    pub struct DeletableGroupResult {
        /// Group id.
        group_id: String, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "3+", nullable("3+"), default_null, ignorable, abridged;
    }
}

pair!(DeleteGroups: DeleteGroupsRequest, DeleteGroupsResponse);
