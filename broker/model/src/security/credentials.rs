//! The credentials that the metadata log stores: those of SCRAM users, and delegation tokens.

use super::{KafkaPrincipal, Secret};
use std::ops::RangeInclusive;

/// The hash function of a SCRAM exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScramMechanism {
    /// `SCRAM-SHA-256`.
    Sha256 = 1,
    /// `SCRAM-SHA-512`.
    Sha512 = 2,
}

impl ScramMechanism {
    /// Both mechanisms.
    pub const ALL: [ScramMechanism; 2] = [ScramMechanism::Sha256, ScramMechanism::Sha512];
    /// The iteration counts that Kafka accepts.
    pub const ITERATIONS: RangeInclusive<u32> = 4096..=16384;

    /// The mechanism with this id in requests and metadata records.
    pub fn from_id(id: i8) -> Option<ScramMechanism> {
        Self::ALL.into_iter().find(|mechanism| mechanism.id() == id)
    }

    /// The mechanism with this SASL name.
    pub fn from_name(name: &str) -> Option<ScramMechanism> {
        Self::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }

    /// The id in requests and metadata records.
    pub fn id(self) -> i8 {
        self as i8
    }

    /// The SASL name.
    pub fn name(self) -> &'static str {
        match self {
            ScramMechanism::Sha256 => "SCRAM-SHA-256",
            ScramMechanism::Sha512 => "SCRAM-SHA-512",
        }
    }
}

/// What a server stores to verify one user's password with one mechanism (RFC 5802).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScramCredential {
    /// The salt of the password hash.
    pub salt: Vec<u8>,
    /// The key with which the server verifies the client's proof.
    pub stored_key: Secret<Vec<u8>>,
    /// The key with which the server proves its identity.
    pub server_key: Secret<Vec<u8>>,
    /// The iteration count of the password hash.
    pub iterations: u32,
}

/// A delegation token (KIP-48). Its password is not stored: it is the HMAC of `id` under the cluster's key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegationToken {
    /// The token's id, which is the user name at login.
    pub id: String,
    /// The principal as which the token logs in.
    pub owner: KafkaPrincipal,
    /// The principal that created the token.
    pub requester: KafkaPrincipal,
    /// The other principals that may renew or expire the token.
    pub renewers: Vec<KafkaPrincipal>,
    /// The time of creation. All times are milliseconds since the Unix epoch.
    pub issued_ms: i64,
    /// The time at which the token expires unless it is renewed.
    pub expires_ms: i64,
    /// The time beyond which it cannot be renewed.
    pub expires_ms_max: i64,
}
