//! The ACLs, SCRAM credentials and delegation tokens that a sequence of metadata records leaves.

use model::Uuid;
use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType, ScramMechanism};
use records::metadata::{AccessControlEntryRecord, MetadataRecord};
use sim_scenario::scenario::security::NODE;
use std::collections::BTreeMap;

/// The security metadata at one offset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecurityState {
    pub acls: BTreeMap<Uuid, AclBinding>,
    /// The password of each user and mechanism. The administrator uses a password as its own salt, so the
    /// record reveals it. The nodes' credential is left out.
    pub(crate) passwords: BTreeMap<(String, ScramMechanism), String>,
    /// The expiry time of each token, in milliseconds since the epoch.
    pub tokens: BTreeMap<String, i64>,
}

impl SecurityState {
    /// Whether a record changes the security metadata.
    pub fn depends_on(record: &MetadataRecord) -> bool {
        use MetadataRecord::*;
        match record {
            UserScramCredential(credential) => credential.name != NODE,
            AccessControlEntry(_)
            | RemoveAccessControlEntry(_)
            | RemoveUserScramCredential(_)
            | DelegationToken(_)
            | RemoveDelegationToken(_) => true,
            _ => false,
        }
    }

    /// The state in a snapshot.
    pub(crate) fn of(records: &[MetadataRecord]) -> SecurityState {
        let mut state = SecurityState::default();
        records.iter().filter(|record| Self::depends_on(record)).for_each(|record| state.replay(record));
        state
    }

    pub(crate) fn replay(&mut self, record: &MetadataRecord) {
        let mechanism = |id| ScramMechanism::from_id(id).expect("the controller writes known mechanisms");
        match record {
            MetadataRecord::AccessControlEntry(acl) => {
                self.acls.insert(acl.id, binding(acl).expect("the controller writes only valid ACLs"));
            }
            MetadataRecord::RemoveAccessControlEntry(removed) => _ = self.acls.remove(&removed.id),
            MetadataRecord::UserScramCredential(credential) => {
                let password = String::from_utf8_lossy(&credential.salt).into_owned();
                self.passwords.insert((credential.name.clone(), mechanism(credential.mechanism)), password);
            }
            MetadataRecord::RemoveUserScramCredential(removed) => {
                self.passwords.remove(&(removed.name.clone(), mechanism(removed.mechanism)));
            }
            MetadataRecord::DelegationToken(token) => {
                self.tokens.insert(token.token_id.clone(), token.expiration_timestamp);
            }
            MetadataRecord::RemoveDelegationToken(removed) => _ = self.tokens.remove(&removed.token_id),
            _ => {}
        }
    }

    pub fn password(&self, user: &str, mechanism: ScramMechanism) -> Option<&str> {
        self.passwords.get(&(user.to_string(), mechanism)).map(String::as_str)
    }

    /// The ACLs in their sort order.
    pub fn sorted_acls(&self) -> Vec<AclBinding> {
        let mut acls: Vec<AclBinding> = self.acls.values().cloned().collect();
        acls.sort();
        acls
    }

    /// One line for each ACL, credential and token.
    pub(crate) fn facts(&self) -> Vec<String> {
        let acls = self.acls.iter().map(|(id, acl)| format!("the ACL {acl} with the ID {id}"));
        let passwords = self
            .passwords
            .iter()
            .map(|((user, with), password)| format!("the {with:?} {password} of {user}"));
        let tokens = self.tokens.iter().map(|(id, at_ms)| format!("the token {id} that expires at {at_ms}"));
        acls.chain(passwords).chain(tokens).collect()
    }
}

fn binding(record: &AccessControlEntryRecord) -> Option<AclBinding> {
    Some(AclBinding {
        resource_type: ResourceType::from_id(record.resource_type)?,
        resource_name: record.resource_name.clone(),
        pattern_type: PatternType::from_id(record.pattern_type)?,
        principal: record.principal.clone(),
        host: record.host.clone(),
        operation: AclOperation::from_id(record.operation)?,
        permission: Permission::from_id(record.permission_type)?,
    })
}
