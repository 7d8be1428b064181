//! The SCRAM credentials (KIP-900) and delegation tokens (KIP-48) of the metadata log.

use super::replay::ReplayError;
use crate::image::ClusterImage;
use model::security::{DelegationToken, KafkaPrincipal, ScramCredential, ScramMechanism, Secret};
use records::metadata::{DelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The credentials of one user.
pub(crate) type UserCredentials = BTreeMap<ScramMechanism, ScramCredential>;

impl ClusterImage {
    /// A user's credential for one mechanism.
    pub fn scram_credential(&self, user: &str, mechanism: ScramMechanism) -> Option<&ScramCredential> {
        self.scram_users.get(user)?.get(&mechanism)
    }

    /// The names of the users that have a credential, in order.
    pub fn scram_users(&self) -> impl ExactSizeIterator<Item = &str> {
        self.scram_users.keys().map(|user| &**user)
    }

    /// Every credential, by user and mechanism.
    pub fn scram_credentials(&self) -> impl Iterator<Item = (&str, ScramMechanism, &ScramCredential)> {
        self.scram_users.iter().flat_map(|(user, credentials)| {
            credentials.iter().map(move |(mechanism, credential)| (&**user, *mechanism, credential))
        })
    }

    /// A delegation token by id. It may have expired: the active controller removes such tokens only
    /// periodically.
    pub fn delegation_token(&self, id: &str) -> Option<&DelegationToken> {
        self.tokens.get(id).map(|token| &**token)
    }

    /// Every delegation token, by id.
    pub fn delegation_tokens(&self) -> impl ExactSizeIterator<Item = &DelegationToken> {
        self.tokens.values().map(|token| &**token)
    }

    pub(super) fn replay_scram_credential(
        &mut self,
        record: &UserScramCredentialRecord,
    ) -> Result<(), ReplayError> {
        let mechanism = mechanism("UserScramCredentialRecord.Mechanism", record.mechanism)?;
        let iterations =
            u32::try_from(record.iterations).ok().filter(|count| *count > 0).ok_or(ReplayError::Value {
                field: "UserScramCredentialRecord.Iterations",
                value: record.iterations.into(),
            })?;
        let credential = ScramCredential {
            salt: record.salt.to_vec(),
            stored_key: Secret::new(record.stored_key.to_vec()),
            server_key: Secret::new(record.server_key.to_vec()),
            iterations,
        };
        let credentials = self.scram_users.entry(Arc::from(record.name.as_str())).or_default();
        Arc::make_mut(credentials).insert(mechanism, credential);
        Ok(())
    }

    /// Removes a credential. As on Kafka's brokers, one that does not exist is ignored.
    pub(super) fn remove_scram_credential(
        &mut self,
        record: &RemoveUserScramCredentialRecord,
    ) -> Result<(), ReplayError> {
        let mechanism = mechanism("RemoveUserScramCredentialRecord.Mechanism", record.mechanism)?;
        let Some(credentials) = self.scram_users.get_mut(record.name.as_str()) else { return Ok(()) };
        Arc::make_mut(credentials).remove(&mechanism);
        if credentials.is_empty() {
            self.scram_users.remove(record.name.as_str());
        }
        Ok(())
    }

    pub(super) fn replay_token(&mut self, record: &DelegationTokenRecord) -> Result<(), ReplayError> {
        let principal = |text: &String| {
            KafkaPrincipal::parse(text)
                .ok_or(ReplayError::Unsupported("a delegation token with a malformed principal"))
        };
        let token = DelegationToken {
            id: record.token_id.clone(),
            owner: principal(&record.owner)?,
            requester: principal(&record.requester)?,
            renewers: record.renewers.iter().map(principal).collect::<Result<_, _>>()?,
            issued_ms: record.issue_timestamp,
            expires_ms: record.expiration_timestamp,
            expires_ms_max: record.max_timestamp,
        };
        self.tokens.insert(Arc::from(token.id.as_str()), Arc::new(token));
        Ok(())
    }
}

fn mechanism(field: &'static str, id: i8) -> Result<ScramMechanism, ReplayError> {
    ScramMechanism::from_id(id).ok_or(ReplayError::Value { field, value: id.into() })
}

/// The record that creates or replaces a user's credential.
pub fn scram_record(
    user: &str,
    mechanism: ScramMechanism,
    credential: &ScramCredential,
) -> UserScramCredentialRecord {
    UserScramCredentialRecord {
        name: user.to_owned(),
        mechanism: mechanism.id(),
        salt: credential.salt.clone().into(),
        stored_key: credential.stored_key.expose().clone().into(),
        server_key: credential.server_key.expose().clone().into(),
        iterations: i32::try_from(credential.iterations).expect("the iteration count was validated"),
    }
}

/// The record that creates or replaces a token.
pub(crate) fn token_record(token: &DelegationToken) -> DelegationTokenRecord {
    DelegationTokenRecord {
        owner: token.owner.to_string(),
        requester: token.requester.to_string(),
        renewers: token.renewers.iter().map(KafkaPrincipal::to_string).collect(),
        issue_timestamp: token.issued_ms,
        max_timestamp: token.expires_ms_max,
        expiration_timestamp: token.expires_ms,
        token_id: token.id.clone(),
    }
}
