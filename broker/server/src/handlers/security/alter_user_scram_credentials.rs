//! AlterUserScramCredentials (key 51): sets and deletes SCRAM credentials, through the controller (KIP-554).
//!
//! The client sends a salted password. Only the two keys that are derived from it reach the metadata log.

use super::error_fields;
use crate::context::Context;
use crate::handlers::common::denial::message;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, decode, encode_controller_response,
};
use crate::handlers::parsed_request::Request;
use crate::handlers::rejections::Rejectable;
use controller::AlteredCredential;
use kraft::{Handle, error_codes};
use model::CollectByInsert;
use model::security::{AclOperation, ScramCredential, ScramMechanism, Secret};
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentialsResult,
    ScramCredentialUpsertion,
};
use protocol::{ApiKey, ErrorCode};
use sasl::scram::credential_from_salted_password;
use std::collections::BTreeSet;

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: AlterUserScramCredentialsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(std::iter::repeat_n(0, request.deletions.len() + request.upsertions.len()))?;
    let deletions = request.deletions.iter().map(|deletion| AlteredCredential {
        user: deletion.name.clone(),
        mechanism: ScramMechanism::from_id(deletion.mechanism),
        credential: None,
    });
    let changes = deletions.chain(request.upsertions.iter().map(upsertion)).collect();
    let decided = metadata.alter_scram_credentials(changes).await;
    let not_controller = error_codes::is_not_controller(&decided);
    let response = match decided {
        Ok(outcomes) => {
            response(outcomes.into_iter().map(|(user, outcome)| (user, error_fields(outcome.err()))))
        }
        Err(rejection) => failed(request, error_fields(Some(rejection))),
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

/// Rejects a request that deletes a credential of a user as which this node logs in, which would disconnect
/// the nodes from each other. The forwarding broker and the controller both check their own users.
pub(in crate::handlers) fn protect_node_users(
    context: &Context,
    api: ApiKey,
    request: &Request,
) -> Option<Outcome> {
    let Request { context: request_ctx, body, .. } = request;
    if api != ApiKey::AlterUserScramCredentials || !request_ctx.access.allows_cluster(AclOperation::Alter) {
        return None;
    }
    let request: AlterUserScramCredentialsRequest = decode(body.clone(), request_ctx.version).ok()?;
    check_entry_count(std::iter::once(request.result_count())).ok()?;
    let user = request.deletions.iter().find(|it| context.logins.node_users.contains(&it.name))?.name.clone();
    let message = format!(
        "Node {} logs in to other nodes as user {user}. To delete the user, first restart all nodes with \
         another one.",
        context.settings.node_id
    );
    let mut response = failed(request, (ErrorCode::PolicyViolation as i16, None));
    response.results.iter_mut().find(|result| result.user == user)?.error_message = Some(message);
    Some(Outcome::Ready(encode_controller_response(request_ctx, &response, false)))
}

fn upsertion(entry: &ScramCredentialUpsertion) -> AlteredCredential {
    let mechanism = ScramMechanism::from_id(entry.mechanism);
    let iterations = u32::try_from(entry.iterations).unwrap_or(0);
    let credential = mechanism.map(|mechanism| {
        let credential =
            credential_from_salted_password(mechanism, &entry.salted_password, &entry.salt, iterations);
        // Any client can derive the keys of an empty salted password. The controller rejects an empty key.
        match entry.salted_password.is_empty() {
            true => ScramCredential { stored_key: Secret::default(), ..credential },
            false => credential,
        }
    });
    AlteredCredential { user: entry.name.clone(), mechanism, credential }
}

fn response(
    results: impl Iterator<Item = (String, (i16, Option<String>))>,
) -> AlterUserScramCredentialsResponse {
    let results = results.map(|(user, (error_code, error_message))| AlterUserScramCredentialsResult {
        user,
        error_code,
        error_message,
    });
    AlterUserScramCredentialsResponse { results: results.collect(), ..Default::default() }
}

/// The response that gives each user of the request the same error.
fn failed(
    request: AlterUserScramCredentialsRequest,
    error: (i16, Option<String>),
) -> AlterUserScramCredentialsResponse {
    let deleted = request.deletions.into_iter().map(|entry| entry.name);
    let users: BTreeSet<_> =
        deleted.chain(request.upsertions.into_iter().map(|entry| entry.name)).collect_by_insert();
    response(users.into_iter().map(|user| (user, error.clone())))
}

impl Rejectable for AlterUserScramCredentialsRequest {
    fn result_count(&self) -> usize {
        self.deletions.len() + self.upsertions.len()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        failed(self, (code as i16, message(code)))
    }
}
