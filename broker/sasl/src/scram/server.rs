//! The server's side of SCRAM.
//!
//! Kafka rejects an unknown user after the first message, which tells the client that the user does not
//! exist. This server continues with a derived salt, and fails where a wrong password would.

use super::keys::{self, ITERATIONS_DEFAULT};
use super::messages::{ClientFinal, ClientFirst};
use crate::encoding::base64;
use crate::{Cause, Credentials, Failure, Login, TokenLogin, gs2};
use model::security::{SaslMechanism, ScramCredential, ScramMechanism};

/// An exchange in which the server waits for the client's final message.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    mechanism: ScramMechanism,
    user: String,
    token_auth: bool,
    client_first_bare: String,
    client_nonce_bytes: usize,
    /// The client's nonce, followed by the server's.
    nonce: String,
    salt: Vec<u8>,
    iterations: u32,
}

impl Exchange {
    /// Processes the client's first message.
    pub fn start(
        mechanism: ScramMechanism,
        message: &str,
        server_nonce: &str,
        credentials: &dyn Credentials,
    ) -> Result<Exchange, Failure> {
        let failure = |cause| Failure::new(SaslMechanism::Scram(mechanism), cause, None);
        let (authorization_id, bare) = gs2::split_header(message).map_err(failure)?;
        let first = ClientFirst::parse(bare).map_err(|problem| failure(Cause::Malformed(problem)))?;
        let mut exchange = Exchange {
            mechanism,
            salt: keys::derived_salt(
                &credentials.unknown_user_key(),
                mechanism,
                &first.user,
                first.token_auth,
            ),
            iterations: ITERATIONS_DEFAULT,
            user: first.user,
            token_auth: first.token_auth,
            client_first_bare: bare.to_owned(),
            client_nonce_bytes: first.nonce.len(),
            nonce: format!("{}{server_nonce}", first.nonce),
        };
        if authorization_id.is_some_and(|id| id != exchange.user) {
            return Err(exchange.failure(Cause::AuthorizationId));
        }
        if !exchange.token_auth
            && let Some(stored) = credentials.scram_credential(mechanism, &exchange.user)
        {
            (exchange.salt, exchange.iterations) = (stored.salt, stored.iterations);
        }
        Ok(exchange)
    }

    pub fn server_first(&self) -> String {
        format!("r={},s={},i={}", self.nonce, base64(&self.salt), self.iterations)
    }

    /// Processes the client's final message, and returns the server's.
    pub fn finish(
        &self,
        message: &str,
        credentials: &dyn Credentials,
        now_ms: i64,
    ) -> Result<(String, Login), Failure> {
        self.verify(message, credentials, now_ms).map_err(|cause| self.failure(cause))
    }

    fn verify(
        &self,
        message: &str,
        credentials: &dyn Credentials,
        now_ms: i64,
    ) -> Result<(String, Login), Cause> {
        let last = ClientFinal::parse(message).map_err(Cause::Malformed)?;
        // librdkafka before 2.6.1 puts its own nonce in front once more. Kafka 4 rejects that, but the
        // message still has the server's nonce, so it cannot be replayed.
        let after_repetition = last.nonce.strip_prefix(&self.nonce[..self.client_nonce_bytes]);
        if last.nonce != self.nonce && after_repetition != Some(&self.nonce) {
            return Err(Cause::WrongNonce);
        }
        let auth_message =
            format!("{},{},{}", self.client_first_bare, self.server_first(), last.without_proof);
        let found = self.look_up(credentials);
        // The server verifies the proof of an unknown user too, so that both failures take equally long.
        let stored_key = found.as_ref().map_or(&[][..], |(credential, _)| credential.stored_key.expose());
        let proven =
            std::hint::black_box(keys::verify_proof(self.mechanism, stored_key, &auth_message, &last.proof));
        let (credential, login) = found?;
        if !proven {
            return Err(Cause::WrongPassword);
        }
        keys::check_strength(&credential)?;
        if login.expires_ms.is_some_and(|expires_ms| expires_ms <= now_ms) {
            return Err(Cause::ExpiredDelegationToken);
        }
        let signature = keys::sign(self.mechanism, credential.server_key.expose(), auth_message.as_bytes());
        Ok((format!("v={}", base64(&signature)), login))
    }

    /// The current credential, and the login that it grants.
    fn look_up(&self, credentials: &dyn Credentials) -> Result<(ScramCredential, Login), Cause> {
        if !self.token_auth {
            let credential = credentials.scram_credential(self.mechanism, &self.user);
            return Ok((credential.ok_or(Cause::UnknownUser)?, Login::with_password(&self.user)));
        }
        // Hashing the token's password takes milliseconds, which only a client that knows a token's id can
        // cause. The time reveals that the id exists, but ids are random UUIDs.
        let (token, hmac) = credentials.delegation_token(&self.user).ok_or(Cause::UnknownDelegationToken)?;
        let login = Login {
            user: token.owner.name().to_owned(),
            expires_ms: Some(token.expires_ms.min(token.expires_ms_max)),
            token: Some(TokenLogin { id: token.id, owner: token.owner }),
        };
        Ok((keys::token_credential(self.mechanism, hmac.expose(), &self.salt), login))
    }

    fn failure(&self, cause: Cause) -> Failure {
        Failure::new(SaslMechanism::Scram(self.mechanism), cause, Some(&self.user))
    }
}
