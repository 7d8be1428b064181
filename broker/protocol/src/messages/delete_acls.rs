//! DeleteAcls (key 31), versions 1 to 3: deletes access control rules.

use super::pair;

records::message! {
    /// The DeleteAcls request.
    pub struct DeleteAclsRequest("1-3", flexible "2+") {
        /// The filters. An ACL that matches any of them is deleted.
        filters: Vec<DeleteAclsFilter>, "0+";
    }

    /// A filter that selects ACLs.
    pub struct DeleteAclsFilter {
        /// The resource type to match.
        resource_type_filter: i8, "0+";
        /// Resource name; null for any.
        resource_name_filter: Option<String>, "0+", nullable("0+");
        /// How the resource name is matched, such as literally or as a prefix.
        pattern_type_filter: i8, "1+", default(3);
        /// Principal; null for any.
        principal_filter: Option<String>, "0+", nullable("0+");
        /// Client host; null for any.
        host_filter: Option<String>, "0+", nullable("0+");
        /// The operation, as an `AclOperation` id.
        operation: i8, "0+";
        /// Allow or deny, as an `AclPermissionType` id.
        permission_type: i8, "0+";
    }

    /// The DeleteAcls response.
    pub struct DeleteAclsResponse("1-3", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// One result per filter, in request order.
        filter_results: Vec<DeleteAclsFilterResult>, "0+";
    }

    /// The result for one filter.
    pub struct DeleteAclsFilterResult {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The ACLs that match the filter.
        matching_acls: Vec<DeleteAclsMatchingAcl>, "0+";
    }

    /// One matching ACL.
    pub struct DeleteAclsMatchingAcl {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Resource type.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
        /// How the resource name is matched, such as literally or as a prefix.
        pattern_type: i8, "1+", default(3);
        /// The principal that the ACL applies to.
        principal: String, "0+";
        /// The client host that the ACL applies to.
        host: String, "0+";
        /// The operation, as an `AclOperation` id.
        operation: i8, "0+";
        /// Allow or deny, as an `AclPermissionType` id.
        permission_type: i8, "0+";
    }
}

pair!(DeleteAcls: DeleteAclsRequest, DeleteAclsResponse);
