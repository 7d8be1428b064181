//! The client's side of SCRAM.

use super::keys;
use super::messages::{ServerFinal, ServerFirst};
use crate::encoding::base64;
use crate::failure::shortened;
use crate::{ClientError, gs2};
use model::security::{ScramMechanism, Secret};

/// Everything that determines a salted password.
#[derive(Clone, Debug, PartialEq, Eq)]
struct HashInput {
    mechanism: ScramMechanism,
    password: Secret,
    salt: Vec<u8>,
    iterations: u32,
}

/// A hashed password, which a client may [reuse](crate::SaslClient::reuse) for its next login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaltedPassword {
    input: HashInput,
    hash: Secret<Vec<u8>>,
}

/// An exchange in which the client waits for the server's first message.
#[derive(Debug)]
pub(crate) struct Exchange {
    mechanism: ScramMechanism,
    password: Secret,
    nonce: String,
    client_first_bare: String,
}

impl Exchange {
    pub fn new(
        mechanism: ScramMechanism,
        user: &str,
        password: &Secret,
        token_auth: bool,
        nonce: String,
    ) -> Exchange {
        let extension = if token_auth { ",tokenauth=true" } else { "" };
        let client_first_bare = format!("n={},r={nonce}{extension}", gs2::escape(user));
        Exchange { mechanism, password: password.clone(), nonce, client_first_bare }
    }

    pub fn client_first(&self) -> String {
        format!("{}{}", gs2::HEADER, self.client_first_bare)
    }

    /// Returns the client's final message, and the signature with which the server must respond.
    pub fn client_final(
        self,
        server_first: &str,
        cache: &mut Option<SaltedPassword>,
    ) -> Result<(String, Secret<Vec<u8>>), ClientError> {
        let mechanism = self.mechanism;
        let first = ServerFirst::parse(server_first).map_err(ClientError::Malformed)?;
        if first.nonce.strip_prefix(&self.nonce).is_none_or(str::is_empty) {
            return Err(ClientError::Malformed("its nonce does not extend the client's"));
        }
        // With few iterations, a false server could guess the password from the proof. With many, it could
        // occupy the client for hours.
        let iterations = u32::try_from(first.iterations)
            .ok()
            .filter(|iterations| ScramMechanism::ITERATIONS.contains(iterations))
            .ok_or(ClientError::Iterations(first.iterations))?;
        let input = HashInput { mechanism, password: self.password, salt: first.salt, iterations };
        cache.take_if(|cached| cached.input != input);
        let SaltedPassword { input, hash } = cache.get_or_insert_with(|| SaltedPassword {
            hash: keys::salted_password(mechanism, input.password.expose(), &input.salt, iterations),
            input,
        });

        let without_proof = format!("c={},r={}", base64(gs2::HEADER.as_bytes()), first.nonce);
        let auth_message = format!("{},{server_first},{without_proof}", self.client_first_bare);
        let proof = keys::proof(mechanism, hash.expose(), &auth_message);
        let credential =
            keys::credential_from_salted_password(mechanism, hash.expose(), &input.salt, iterations);
        let signature = keys::sign(mechanism, credential.server_key.expose(), auth_message.as_bytes());
        Ok((format!("{without_proof},p={}", base64(&proof)), Secret::new(signature)))
    }
}

/// Checks that the server knows the user's credential.
pub(crate) fn verify_server_final(message: &str, expected: &Secret<Vec<u8>>) -> Result<(), ClientError> {
    match ServerFinal::parse(message).map_err(ClientError::Malformed)? {
        ServerFinal::Signature(signature) if keys::equal(&signature, expected.expose()) => Ok(()),
        ServerFinal::Signature(_) => Err(ClientError::ServerSignature),
        ServerFinal::Error(error) => Err(ClientError::Rejected(shortened(error))),
    }
}
