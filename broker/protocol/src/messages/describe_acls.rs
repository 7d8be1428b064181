//! DescribeAcls (key 29), versions 1 to 3: lists access control rules.

use super::pair;

records::message! {
    /// The DescribeAcls request.
    pub struct DescribeAclsRequest("1-3", flexible "2+") {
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

    /// The DescribeAcls response.
    pub struct DescribeAclsResponse("1-3", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The resources with matching ACLs.
        resources: Vec<DescribeAclsResource>, "0+";
    }

    /// A resource name or prefix, with its ACLs.
    pub struct DescribeAclsResource {
        /// Resource type.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
        /// How the resource name is matched, such as literally or as a prefix.
        pattern_type: i8, "1+", default(3);
        /// The ACLs of this resource.
        acls: Vec<AclDescription>, "0+";
    }

    /// One ACL.
    pub struct AclDescription {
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

pair!(DescribeAcls: DescribeAclsRequest, DescribeAclsResponse);
