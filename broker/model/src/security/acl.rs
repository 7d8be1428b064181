//! ACL bindings, with the ids and names that Kafka gives to their parts.

use std::fmt;
use std::net::IpAddr;

/// The name of the only resource of type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";
/// The literal resource name, and the host, that matches all others.
pub const WILDCARD: &str = "*";
/// The principal that matches all others.
pub const WILDCARD_PRINCIPAL: &str = "User:*";

/// Declares an enum with Kafka's ids and names. The values that only filters use (ANY, MATCH) are left out.
macro_rules! kafka_enum {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $id:literal, $text:literal;)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name {
            $(#[doc = concat!("`", $text, "`.")] $variant = $id,)+
        }

        impl $name {
            /// All values, in the order of their ids.
            pub const ALL: &[$name] = &[$($name::$variant),+];

            /// The value with this id in requests and metadata records.
            pub fn from_id(id: i8) -> Option<$name> {
                Self::ALL.iter().copied().find(|value| value.id() == id)
            }

            /// The id in requests and metadata records.
            pub fn id(self) -> i8 {
                self as i8
            }

            /// The name that Kafka's tools print.
            pub fn name(self) -> &'static str {
                match self {
                    $($name::$variant => $text,)+
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name())
            }
        }
    };
}

kafka_enum! {
    /// The type of a resource that ACLs protect.
    ResourceType {
        Topic = 2, "TOPIC";
        Group = 3, "GROUP";
        Cluster = 4, "CLUSTER";
        TransactionalId = 5, "TRANSACTIONAL_ID";
        DelegationToken = 6, "DELEGATION_TOKEN";
        User = 7, "USER";
    }
}

impl ResourceType {
    /// The operations that a broker checks on this type of resource.
    pub fn operations(self) -> &'static [AclOperation] {
        use AclOperation::*;
        match self {
            ResourceType::Topic => {
                &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs, All]
            }
            ResourceType::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs, All],
            ResourceType::TransactionalId => &[Write, Describe, TwoPhaseCommit, All],
            ResourceType::Cluster => {
                &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, All]
            }
            ResourceType::DelegationToken => &[Describe, All],
            ResourceType::User => &[CreateTokens, DescribeTokens, All],
        }
    }
}

kafka_enum! {
    /// How the name in an ACL matches the name of a resource.
    PatternType {
        Literal = 3, "LITERAL";
        Prefixed = 4, "PREFIXED";
    }
}

kafka_enum! {
    /// An operation on a resource.
    AclOperation {
        All = 2, "ALL";
        Read = 3, "READ";
        Write = 4, "WRITE";
        Create = 5, "CREATE";
        Delete = 6, "DELETE";
        Alter = 7, "ALTER";
        Describe = 8, "DESCRIBE";
        ClusterAction = 9, "CLUSTER_ACTION";
        DescribeConfigs = 10, "DESCRIBE_CONFIGS";
        AlterConfigs = 11, "ALTER_CONFIGS";
        IdempotentWrite = 12, "IDEMPOTENT_WRITE";
        CreateTokens = 13, "CREATE_TOKENS";
        DescribeTokens = 14, "DESCRIBE_TOKENS";
        TwoPhaseCommit = 15, "TWO_PHASE_COMMIT";
    }
}

kafka_enum! {
    /// Whether an ACL allows or denies its operation.
    Permission {
        Deny = 2, "DENY";
        Allow = 3, "ALLOW";
    }
}

/// One ACL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AclBinding {
    /// The type of the resources.
    pub resource_type: ResourceType,
    /// The resource's name, a prefix, or [`WILDCARD`].
    pub resource_name: String,
    /// How `resource_name` matches.
    pub pattern_type: PatternType,
    /// `type:name`, or [`WILDCARD_PRINCIPAL`].
    pub principal: String,
    /// The client's address, or [`WILDCARD`].
    pub host: String,
    /// The operation.
    pub operation: AclOperation,
    /// Whether the operation is allowed or denied.
    pub permission: Permission,
}

impl fmt::Display for AclBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let AclBinding { resource_type, resource_name, pattern_type, principal, host, .. } = self;
        let [resource_name, principal, host] =
            [resource_name, principal, host].map(|name| crate::text::show_padding(name));
        write!(f, "{} {principal} from {host} {}", self.permission, self.operation)?;
        write!(f, " on {resource_type}:{pattern_type}:{resource_name}")
    }
}

/// A host as an ACL must name it. An IPv6 address is written as Java prints it, because Kafka compares the
/// text. Any other host is unchanged.
pub fn acl_host(host: &str) -> String {
    match host.parse().map(|address: IpAddr| address.to_canonical()) {
        Ok(IpAddr::V6(address)) => address.segments().map(|segment| format!("{segment:x}")).join(":"),
        Ok(address) => address.to_string(),
        Err(_) => host.to_owned(),
    }
}
