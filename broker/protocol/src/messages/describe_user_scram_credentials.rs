//! DescribeUserScramCredentials (key 50), version 0: which users have passwords, and how those are kept (KIP-554).

use super::pair;

records::message! {
    /// Whom to tell about.
    pub struct DescribeUserScramCredentialsRequest("0", flexible "0+") {
        /// These; null or none for all.
        users: Option<Vec<UserName>>, "0+", nullable("0+");
    }

    /// A user.
    pub struct UserName {
        /// The name.
        name: String, "0+";
    }

    /// What there is.
    pub struct DescribeUserScramCredentialsResponse("0", flexible "0+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// The same for people.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// Each user.
        results: Vec<DescribeUserScramCredentialsResult>, "0+";
    }

    /// What one user has.
    pub struct DescribeUserScramCredentialsResult {
        /// The name.
        user: String, "0+";
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// The same for people.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// One entry for each mechanism.
        credential_infos: Vec<CredentialInfo>, "0+";
    }

    /// How a password is kept.
    pub struct CredentialInfo {
        /// For which mechanism.
        mechanism: i8, "0+";
        /// How often it is hashed.
        iterations: i32, "0+";
    }
}

pair!(DescribeUserScramCredentials: DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse);
