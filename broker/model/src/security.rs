//! The values of authentication and authorization: principals, ACLs, credentials and secrets.

mod acl;
mod credentials;
mod principal;
mod protocol;
mod secret;

pub use acl::{
    AclBinding, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType, WILDCARD,
    WILDCARD_PRINCIPAL, acl_host,
};
pub use credentials::{DelegationToken, ScramCredential, ScramMechanism};
pub use principal::KafkaPrincipal;
pub use protocol::{SaslMechanism, SecurityProtocol};
pub use secret::Secret;

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
