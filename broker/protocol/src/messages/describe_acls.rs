//! DescribeAcls (key 29), versions 1 to 3: which rules there are.

use super::pair;

records::message! {
    /// What those are like that are asked for.
    pub struct DescribeAclsRequest("1-3", flexible "2+") {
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

    /// The rules.
    pub struct DescribeAclsResponse("1-3", flexible "2+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// The same for people.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// What is protected.
        resources: Vec<DescribeAclsResource>, "0+";
    }

    /// One thing that is protected, or several whose names begin alike.
    pub struct DescribeAclsResource {
        /// Its kind.
        resource_type: i8, "0+";
        /// Its name.
        resource_name: String, "0+";
        /// How that name is meant.
        pattern_type: i8, "1+", default(3);
        /// The rules for it.
        acls: Vec<AclDescription>, "0+";
    }

    /// One rule.
    pub struct AclDescription {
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

pair!(DescribeAcls: DescribeAclsRequest, DescribeAclsResponse);
