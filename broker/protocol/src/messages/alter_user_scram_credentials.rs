//! AlterUserScramCredentials (key 51), version 0: sets and deletes users' SCRAM credentials (KIP-554).

use super::pair;
use bytes::Bytes;

records::message! {
    /// The AlterUserScramCredentials request.
    pub struct AlterUserScramCredentialsRequest("0", flexible "0+") {
        /// The credentials to delete.
        deletions: Vec<ScramCredentialDeletion>, "0+";
        /// The credentials to create or replace.
        upsertions: Vec<ScramCredentialUpsertion>, "0+";
    }

    /// A credential to delete.
    pub struct ScramCredentialDeletion {
        /// User name.
        name: String, "0+";
        /// SCRAM mechanism id.
        mechanism: i8, "0+";
    }

    /// A credential to create or replace.
    pub struct ScramCredentialUpsertion {
        /// User name.
        name: String, "0+";
        /// SCRAM mechanism id.
        mechanism: i8, "0+";
        /// Hash iteration count.
        iterations: i32, "0+";
        /// The salt that the client generated.
        salt: Bytes, "0+";
        /// The password, hashed with the salt (RFC 5802).
        salted_password: Bytes, "0+";
    }

    /// The AlterUserScramCredentials response.
    pub struct AlterUserScramCredentialsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// One result per user.
        results: Vec<AlterUserScramCredentialsResult>, "0+";
    }

    /// The result for one user.
    pub struct AlterUserScramCredentialsResult {
        /// User name.
        user: String, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(AlterUserScramCredentials: AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse);
