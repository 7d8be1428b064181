//! DeleteGroups (key 42), versions 0 to 3: forgets groups without members, and what they have committed (KIP-229).
//!
//! Version 2 is the first flexible one, 3 answers in words (KIP-1331); Kafka offers that since 4.4.

use super::pair;

records::message! {
    /// Which groups.
    pub struct DeleteGroupsRequest("0-3", flexible "2+") {
        /// Their ids.
        groups_names: Vec<String>, "0+";
    }

    /// What became of them.
    pub struct DeleteGroupsResponse("0-3", flexible "2+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// The groups.
        results: Vec<DeletableGroupResult>, "0+";
    }

    /// One group.
    pub struct DeletableGroupResult {
        /// Its id.
        group_id: String, "0+";
        /// Zero, or why it was not deleted.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "3+", nullable("3+"), default_null, ignorable, abridged;
    }
}

pair!(DeleteGroups: DeleteGroupsRequest, DeleteGroupsResponse);
