//! Sets, lists and deletes the SCRAM credentials of users (KIP-554). Only salted passwords are sent.

use super::{Admin, AdminError, check};
use crate::security::random;
use futures_util::future::BoxFuture;
use model::security::{ScramMechanism, Secret};
use protocol::ErrorCode;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;
use sasl::scram;

/// A user that has SCRAM credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScramUser {
    /// The user's name.
    pub name: String,
    /// The mechanism and the iteration count of each credential.
    pub credentials: Vec<(ScramMechanism, i32)>,
}

impl Admin {
    /// All users that have SCRAM credentials, sorted by name.
    pub fn scram_users(&mut self) -> BoxFuture<'_, Result<Vec<ScramUser>, AdminError>> {
        Box::pin(async move {
            let response = self.call(&DescribeUserScramCredentialsRequest { users: None }).await?;
            check(response.error_code, response.error_message)?;
            let mut users = Vec::new();
            for result in response.results {
                check(result.error_code, result.error_message)?;
                let infos = result.credential_infos.iter();
                let known = infos
                    .filter_map(|info| Some((ScramMechanism::from_id(info.mechanism)?, info.iterations)));
                let mut credentials: Vec<_> = known.collect();
                credentials.sort_unstable();
                users.push(ScramUser { name: result.user, credentials });
            }
            users.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            Ok(users)
        })
    }

    /// Creates or replaces a user's credential for one mechanism.
    pub fn set_scram_password<'a>(
        &'a mut self,
        user: &'a str,
        mechanism: ScramMechanism,
        password: &'a Secret,
        iterations: u32,
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            if !ScramMechanism::ITERATIONS.contains(&iterations) {
                return Err(AdminError::rejected(ErrorCode::UnacceptableCredential));
            }
            let salt = scram::new_salt(&random(&self.runtime));
            let salted = scram::salted_password(mechanism, password.expose(), &salt, iterations);
            let upsertion = ScramCredentialUpsertion {
                name: user.to_owned(),
                mechanism: mechanism.id(),
                iterations: iterations as i32,
                salt: salt.into(),
                salted_password: salted.expose().clone().into(),
            };
            self.alter_credential(&AlterUserScramCredentialsRequest {
                deletions: Vec::new(),
                upsertions: vec![upsertion],
            })
            .await
        })
    }

    /// Deletes a user's credential for one mechanism.
    pub fn delete_scram_credential<'a>(
        &'a mut self,
        user: &'a str,
        mechanism: ScramMechanism,
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let deletion = ScramCredentialDeletion { name: user.to_owned(), mechanism: mechanism.id() };
            self.alter_credential(&AlterUserScramCredentialsRequest {
                deletions: vec![deletion],
                upsertions: Vec::new(),
            })
            .await
        })
    }

    /// Sends one change. Kafka rejects a request that names a user twice.
    async fn alter_credential(
        &mut self,
        request: &AlterUserScramCredentialsRequest,
    ) -> Result<(), AdminError> {
        let mut retries = self.retries();
        loop {
            let result = self.call(request).await?.results.into_iter().next();
            let result = result.ok_or(AdminError::rejected(ErrorCode::UnknownServerError))?;
            match ErrorCode::from_code(result.error_code) {
                ErrorCode::NotController if retries.wait_for_next(&self.runtime).await => {}
                ErrorCode::ResourceNotFound if retries.count > 0 => return Ok(()),
                _ => return check(result.error_code, result.error_message),
            }
        }
    }
}
