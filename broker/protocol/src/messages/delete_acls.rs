//! DeleteAcls (key 31), versions 1 to 3: rules that are to hold no more.

use super::pair;

records::message! {
    /// Which rules.
    pub struct DeleteAclsRequest("1-3", flexible "2+") {
        /// What they are like: those that match any of these go.
        filters: Vec<DeleteAclsFilter>, "0+";
    }

    /// What some rules have in common.
    pub struct DeleteAclsFilter {
        /// The kind of what they protect.
        resource_type_filter: i8, "0+";
        /// Its name; null for any.
        resource_name_filter: Option<String>, "0+", nullable("0+");
        /// How that name is meant.
        pattern_type_filter: i8, "1+", default(3);
        /// Whom they concern; null for anybody.
        principal_filter: Option<String>, "0+", nullable("0+");
        /// From where; null for anywhere.
        host_filter: Option<String>, "0+", nullable("0+");
        /// What they are about.
        operation: i8, "0+";
        /// Whether they allow it.
        permission_type: i8, "0+";
    }

    /// What has gone.
    pub struct DeleteAclsResponse("1-3", flexible "2+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Of each filter, in the order in which they were asked for.
        filter_results: Vec<DeleteAclsFilterResult>, "0+";
    }

    /// What one filter has found.
    pub struct DeleteAclsFilterResult {
        /// Zero, or why nothing was looked for.
        error_code: i16, "0+";
        /// The same for people.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The rules that match it.
        matching_acls: Vec<DeleteAclsMatchingAcl>, "0+";
    }

    /// One of them.
    pub struct DeleteAclsMatchingAcl {
        /// Zero, or why it stays.
        error_code: i16, "0+";
        /// The same for people.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The kind of what it protects.
        resource_type: i8, "0+";
        /// Its name.
        resource_name: String, "0+";
        /// How that name is meant.
        pattern_type: i8, "1+", default(3);
        /// Whom it concerns.
        principal: String, "0+";
        /// From where.
        host: String, "0+";
        /// What it is about.
        operation: i8, "0+";
        /// Whether it allows that.
        permission_type: i8, "0+";
    }
}

pair!(DeleteAcls: DeleteAclsRequest, DeleteAclsResponse);
