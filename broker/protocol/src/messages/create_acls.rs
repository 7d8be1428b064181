//! CreateAcls (key 30), versions 1 to 3: who may do what.

use super::pair;

records::message! {
    /// What is to be allowed or denied.
    pub struct CreateAclsRequest("1-3", flexible "2+") {
        /// Each rule.
        creations: Vec<AclCreation>, "0+";
    }

    /// One rule.
    pub struct AclCreation {
        /// The kind of what it protects.
        resource_type: i8, "0+";
        /// Its name.
        resource_name: String, "0+";
        /// Whether that is the name itself, or how names begin.
        resource_pattern_type: i8, "1+", default(3);
        /// Whom it concerns.
        principal: String, "0+";
        /// From where.
        host: String, "0+";
        /// What they want to do.
        operation: i8, "0+";
        /// Whether they may.
        permission_type: i8, "0+";
    }

    /// What has become of the rules.
    pub struct CreateAclsResponse("1-3", flexible "2+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Of each, in the order in which they were asked for.
        results: Vec<AclCreationResult>, "0+";
    }

    /// What has become of one.
    pub struct AclCreationResult {
        /// Zero, or why there is no such rule.
        error_code: i16, "0+";
        /// The same for people.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(CreateAcls: CreateAclsRequest, CreateAclsResponse);
