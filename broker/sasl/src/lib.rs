//! SASL mechanisms, JAAS configs and principal mapping rules, without I/O.
//!
//! The time and random bytes are arguments. All cryptography comes from ring.
//!
//! | to | use |
//! |---|---|
//! | authenticate a client | [`SaslServer`], with an implementation of [`Credentials`] |
//! | log in to a server | [`SaslClient`] |
//! | create or check stored credentials | [`scram`], [`plain::verify_password`] |
//! | validate a bearer token | [`JwtRules::validate`], with a [`Jwks`] |
//! | read JAAS | [`JaasConfig`], [`JaasFile`] |
//! | map a certificate's name to a user | [`PrincipalMapper`] |
//!
//! `cargo test` fuzzes every parser with 2,048 mutations of valid inputs. For a million, run
//! `PROPTEST_CASES=125000 cargo test --profile ci -p tidemark-sasl fuzz`.

mod client;
mod encoding;
mod failure;
mod gs2;
mod jaas;
mod jwt;
mod mapping;
mod oauth_bearer;
pub mod plain;
pub mod scram;
mod server;

pub use client::{ClientCredentials, ClientError, ClientStep, SaslClient};
pub use failure::{Cause, Failure};
pub use jaas::{JaasConfig, JaasError, JaasFile, LoginModule};
pub use jwt::{Jwks, JwksError, JwtError, JwtRules, ValidJwt};
pub use mapping::{MappingError, PrincipalMapper};
pub use server::{Credentials, Login, SaslServer, ServerStep, TokenLogin};

/// Bytes from a secure random generator, for one nonce or one salt.
pub type Random = [u8; 32];

/// The longest SASL message that either side parses. A longer one fails the login.
pub const MESSAGE_BYTES_MAX: usize = 512 << 10;

#[cfg(test)]
mod fixture_test;
#[cfg(test)]
mod fuzz_prop;
