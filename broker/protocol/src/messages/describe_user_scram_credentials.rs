//! DescribeUserScramCredentials (key 50), version 0: lists users' SCRAM mechanisms and iteration counts
//! (KIP-554).

use super::pair;

records::message! {
    /// The DescribeUserScramCredentials request.
    pub struct DescribeUserScramCredentialsRequest("0", flexible "0+") {
        /// The users to describe; null or empty for all.
        users: Option<Vec<UserName>>, "0+", nullable("0+");
    }

    /// A user.
    pub struct UserName {
        /// User name.
        name: String, "0+";
    }

    /// The DescribeUserScramCredentials response.
    pub struct DescribeUserScramCredentialsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// One result per user.
        results: Vec<DescribeUserScramCredentialsResult>, "0+";
    }

    /// The credentials of one user.
    pub struct DescribeUserScramCredentialsResult {
        /// User name.
        user: String, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// One entry for each mechanism.
        credential_infos: Vec<CredentialInfo>, "0+";
    }

    /// The parameters of one SCRAM credential.
    pub struct CredentialInfo {
        /// SCRAM mechanism id.
        mechanism: i8, "0+";
        /// Hash iteration count.
        iterations: i32, "0+";
    }
}

pair!(DescribeUserScramCredentials: DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse);
