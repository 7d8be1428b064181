//! CreateAcls (key 30), versions 1 to 3: creates access control rules.

use super::pair;

records::message! {
    /// The CreateAcls request.
    pub struct CreateAclsRequest("1-3", flexible "2+") {
        /// The ACLs to create.
        creations: Vec<AclCreation>, "0+";
    }

    /// One ACL.
    pub struct AclCreation {
        /// Resource type.
        resource_type: i8, "0+";
        /// Resource name.
        resource_name: String, "0+";
        /// How the resource name is matched, such as literally or as a prefix.
        resource_pattern_type: i8, "1+", default(3);
        /// The principal that the ACL applies to.
        principal: String, "0+";
        /// The client host that the ACL applies to.
        host: String, "0+";
        /// The operation, as an `AclOperation` id.
        operation: i8, "0+";
        /// Allow or deny, as an `AclPermissionType` id.
        permission_type: i8, "0+";
    }

    /// The CreateAcls response.
    pub struct CreateAclsResponse("1-3", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// One result per ACL, in request order.
        results: Vec<AclCreationResult>, "0+";
    }

    /// The result for one ACL.
    pub struct AclCreationResult {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(CreateAcls: CreateAclsRequest, CreateAclsResponse);
