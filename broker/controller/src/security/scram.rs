//! AlterUserScramCredentials (KIP-554). As in Kafka, one request changes at most one credential of a user.
//!
//! Unlike in Kafka, the deletion of a user's last credential also removes the delegation tokens that the user
//! owns or has requested. They would still log in.

use super::{one_batch, tokens};
use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::image::ClusterImage;
use crate::image::credentials::scram_record;
use model::security::{KafkaPrincipal, ScramCredential, ScramMechanism};
use records::metadata::{MetadataRecord, RemoveUserScramCredentialRecord};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of users with a credential.
const USERS_MAX: usize = 1_000_000;
/// Maximum size of a salt. Kafka's tools generate about 26 bytes.
const SALT_BYTES_MAX: usize = 1024;

/// A change to one credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlteredCredential {
    /// The user's name.
    pub user: String,
    /// The mechanism; `None` if the request names an unknown one.
    pub mechanism: Option<ScramMechanism>,
    /// The new credential; `None` deletes the credential.
    pub credential: Option<ScramCredential>,
}

/// The result for each user of a request.
pub type CredentialOutcomes = BTreeMap<String, Result<(), ApiError>>;

/// Applies the changes of the users that have exactly one, if it is valid.
pub(crate) fn alter(
    image: &ClusterImage,
    changes: &[AlteredCredential],
) -> Result<Decision<CredentialOutcomes>, ApiError> {
    let mut by_user: BTreeMap<&str, Result<MetadataRecord, ApiError>> = BTreeMap::new();
    for change in changes {
        let outcome = match by_user.get(change.user.as_str()) {
            None => record(image, change),
            Some(Ok(_)) => Err(ApiError::new(
                Reason::DuplicateResource,
                "A user credential cannot be altered twice in the same request",
            )),
            Some(Err(_)) => continue,
        };
        by_user.insert(&change.user, outcome);
    }
    let added =
        by_user.iter().filter(|(user, record)| record.is_ok() && !image.scram_users.contains_key(**user));
    let added = added.count();
    if added > 0 && image.scram_users.len() + added > USERS_MAX {
        let message = format!("The cluster cannot have more than {USERS_MAX} SCRAM users.");
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    let mut records = Vec::new();
    let outcomes = by_user
        .into_iter()
        .map(|(user, outcome)| (user.to_owned(), outcome.map(|record| records.push(record))));
    let outcomes = outcomes.collect();
    Ok(with_token_removals(image, one_batch(records, outcomes)?))
}

/// Adds the removal of the deleted users' tokens. They may exceed one batch, so they come first: if the write
/// is interrupted, the user still exists, and the client repeats the request.
fn with_token_removals<T>(image: &ClusterImage, decision: Decision<T>) -> Decision<T> {
    let deleted_user = |record: &MetadataRecord| match record {
        MetadataRecord::RemoveUserScramCredential(removed) => {
            let is_last = image.scram_users.get(removed.name.as_str())?.len() == 1;
            is_last.then(|| KafkaPrincipal::user(&removed.name))
        }
        _ => None,
    };
    let deleted: BTreeSet<_> = decision.records.iter().filter_map(deleted_user).collect();
    let theirs = image
        .delegation_tokens()
        .filter(|token| deleted.contains(&token.owner) || deleted.contains(&token.requester));
    let records: Vec<_> = theirs.map(tokens::removal).chain(decision.records).collect();
    match records.len() {
        0..=RECORDS_MAX => Decision::atomic(records, decision.reply),
        _ => Decision::prefixes(records, decision.reply),
    }
}

fn record(image: &ClusterImage, change: &AlteredCredential) -> Result<MetadataRecord, ApiError> {
    let unacceptable = |message| Err(ApiError::new(Reason::UnacceptableCredential, message));
    let user = change.user.as_str();
    if user.is_empty() {
        return unacceptable("Username must not be empty");
    }
    let Some(mechanism) = change.mechanism else {
        return Err(ApiError::new(Reason::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"));
    };
    match &change.credential {
        Some(new) if new.iterations < *ScramMechanism::ITERATIONS.start() => {
            unacceptable("Too few iterations")
        }
        Some(new) if new.iterations > *ScramMechanism::ITERATIONS.end() => {
            unacceptable("Too many iterations")
        }
        Some(new) if new.salt.len() > SALT_BYTES_MAX => unacceptable("The salt is too long"),
        Some(new) if new.stored_key.expose().is_empty() => {
            unacceptable("The salted password must not be empty")
        }
        Some(new) => Ok(scram_record(user, mechanism, new).into()),
        None if image.scram_credential(user, mechanism).is_some() => {
            Ok(RemoveUserScramCredentialRecord { name: user.to_owned(), mechanism: mechanism.id() }.into())
        }
        None => Err(ApiError::new(
            Reason::ResourceNotFound,
            "Attempt to delete a user credential that does not exist",
        )),
    }
}

#[cfg(test)]
#[path = "scram_test.rs"]
mod tests;
