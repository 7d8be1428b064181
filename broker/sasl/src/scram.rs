//! SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677), and the delegation tokens that log in with them.
//!
//! As in Kafka, names and passwords are not normalized with SASLprep, and there is no channel binding.

mod argument;
pub(crate) mod client;
mod keys;
mod messages;
pub(crate) mod server;

pub use argument::{ArgumentError, ScramUser, parse_add_scram};
pub use client::SaltedPassword;
pub use keys::{ITERATIONS_DEFAULT, credential_from_password, credential_from_salted_password};
pub use keys::{new_salt, salted_password, verify_password};
pub use keys::{token_hmac, token_hmac_matches, token_password};

#[cfg(test)]
#[path = "scram_test.rs"]
mod tests;
