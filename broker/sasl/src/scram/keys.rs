//! The keys and signatures of SCRAM, and the HMACs of delegation tokens.

use crate::{Cause, Random, encoding};
use model::security::{ScramCredential, ScramMechanism, Secret};
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use subtle::ConstantTimeEq;

/// The iteration count of delegation tokens, and of users for which none was given.
pub const ITERATIONS_DEFAULT: u32 = 4096;

fn algorithms(mechanism: ScramMechanism) -> (hmac::Algorithm, pbkdf2::Algorithm) {
    match mechanism {
        ScramMechanism::Sha256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
        ScramMechanism::Sha512 => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
    }
}

/// The length of the mechanism's keys, signatures and salted passwords.
pub(super) fn key_bytes(mechanism: ScramMechanism) -> usize {
    algorithms(mechanism).0.digest_algorithm().output_len()
}

pub(super) fn sign(mechanism: ScramMechanism, key: &[u8], message: &[u8]) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(algorithms(mechanism).0, key), message).as_ref().to_vec()
}

fn hash(mechanism: ScramMechanism, bytes: &[u8]) -> Vec<u8> {
    digest::digest(algorithms(mechanism).0.digest_algorithm(), bytes).as_ref().to_vec()
}

fn xor(left: &[u8], right: &[u8]) -> Vec<u8> {
    left.iter().zip(right).map(|(left, right)| left ^ right).collect()
}

/// Compares in constant time. Only the lengths may affect the duration.
pub(super) fn equal(left: &[u8], right: &[u8]) -> bool {
    left.ct_eq(right).into()
}

/// A salt in the form that Kafka's tools generate.
pub fn new_salt(random: &Random) -> Vec<u8> {
    encoding::random_text(random).into_bytes()
}

/// The salt for a name that has no stored one. It has the same form as a real salt. A user and a token of one
/// name get different salts, because equal ones would show that the user does not exist.
pub(super) fn derived_salt(key: &[u8], mechanism: ScramMechanism, name: &str, is_token: bool) -> Vec<u8> {
    let input = format!("{},{is_token},{name}", mechanism.name());
    let bytes = sign(ScramMechanism::Sha256, key, input.as_bytes());
    new_salt(&bytes.try_into().expect("SHA-256 has 32 bytes"))
}

/// Hashes a password, as a client does for AlterUserScramCredentials. Zero iterations count as one.
pub fn salted_password(
    mechanism: ScramMechanism,
    password: &str,
    salt: &[u8],
    iterations: u32,
) -> Secret<Vec<u8>> {
    let mut salted = vec![0; key_bytes(mechanism)];
    let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
    pbkdf2::derive(algorithms(mechanism).1, iterations, salt, password.as_bytes(), &mut salted);
    Secret::new(salted)
}

/// The credential to store for a salted password.
pub fn credential_from_salted_password(
    mechanism: ScramMechanism,
    salted_password: &[u8],
    salt: &[u8],
    iterations: u32,
) -> ScramCredential {
    ScramCredential {
        salt: salt.to_vec(),
        stored_key: Secret::new(hash(mechanism, &client_key(mechanism, salted_password))),
        server_key: Secret::new(sign(mechanism, salted_password, b"Server Key")),
        iterations,
    }
}

/// The credential to store for a password.
pub fn credential_from_password(
    mechanism: ScramMechanism,
    password: &str,
    salt: &[u8],
    iterations: u32,
) -> ScramCredential {
    let salted = salted_password(mechanism, password, salt, iterations);
    credential_from_salted_password(mechanism, salted.expose(), salt, iterations)
}

/// Checks a password that came in clear text, as with HTTP Basic. `credential` is `None` for an unknown user,
/// who takes as long as a user with the default iteration count.
pub fn verify_password(
    mechanism: ScramMechanism,
    credential: Option<&ScramCredential>,
    password: &str,
) -> Result<(), Cause> {
    let (salt, iterations) =
        credential.map_or((&[][..], ITERATIONS_DEFAULT), |stored| (&stored.salt[..], stored.iterations));
    let computed = std::hint::black_box(credential_from_password(mechanism, password, salt, iterations));
    let stored = credential.ok_or(Cause::UnknownUser)?;
    if !equal(computed.stored_key.expose(), stored.stored_key.expose()) {
        return Err(Cause::WrongPassword);
    }
    check_strength(stored)
}

pub(super) fn check_strength(credential: &ScramCredential) -> Result<(), Cause> {
    if credential.iterations < *ScramMechanism::ITERATIONS.start() {
        Err(Cause::WeakCredential)
    } else {
        Ok(())
    }
}

fn client_key(mechanism: ScramMechanism, salted_password: &[u8]) -> Vec<u8> {
    sign(mechanism, salted_password, b"Client Key")
}

/// The client's proof that it knows the password.
pub(super) fn proof(mechanism: ScramMechanism, salted_password: &[u8], auth_message: &str) -> Vec<u8> {
    let client_key = client_key(mechanism, salted_password);
    xor(&client_key, &sign(mechanism, &hash(mechanism, &client_key), auth_message.as_bytes()))
}

pub(super) fn verify_proof(
    mechanism: ScramMechanism,
    stored_key: &[u8],
    auth_message: &str,
    proof: &[u8],
) -> bool {
    let client_key = xor(proof, &sign(mechanism, stored_key, auth_message.as_bytes()));
    proof.len() == key_bytes(mechanism) && equal(&hash(mechanism, &client_key), stored_key)
}

/// The HMAC of a delegation token. `secret_key` is the value of `delegation.token.secret.key`.
pub fn token_hmac(secret_key: &Secret, token_id: &str) -> Secret<Vec<u8>> {
    Secret::new(sign(ScramMechanism::Sha512, secret_key.expose().as_bytes(), token_id.as_bytes()))
}

/// Whether a client's `hmac` belongs to this token. The comparison takes constant time.
pub fn token_hmac_matches(secret_key: &Secret, token_id: &str, hmac: &[u8]) -> bool {
    equal(token_hmac(secret_key, token_id).expose(), hmac)
}

/// The password with which a delegation token logs in: its HMAC in base 64.
pub fn token_password(hmac: &[u8]) -> Secret {
    Secret::new(encoding::base64(hmac))
}

/// The SCRAM credential of a delegation token.
pub(super) fn token_credential(mechanism: ScramMechanism, hmac: &[u8], salt: &[u8]) -> ScramCredential {
    credential_from_password(mechanism, token_password(hmac).expose(), salt, ITERATIONS_DEFAULT)
}
