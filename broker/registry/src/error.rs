//! The errors of the registry, with Confluent's codes and HTTP statuses.
//!
//! Clients and their tests match on some of the messages, so those are part of the API too.

use serde::{Deserialize, Serialize};

/// The reason why a request failed. `Display` gives the `message` of the response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Error {
    /// A field of the request has the wrong type.
    #[error("{0}")]
    Malformed(String),
    /// The client lacks a right.
    #[error("{0}")]
    Forbidden(String),
    /// The subject has no versions.
    #[error("Subject '{0}' not found.")]
    SubjectNotFound(String),
    /// The subject lacks the version.
    #[error("Version {0} not found.")]
    VersionNotFound(i32),
    /// No schema has the id or GUID, or the subject lacks the schema.
    #[error("Schema {}not found", .0.as_ref().map(|id| format!("{id} ")).unwrap_or_default())]
    SchemaNotFound(Option<String>),
    /// The subject is already soft-deleted.
    #[error("Subject '{0}' was soft deleted.Set permanent=true to delete permanently")]
    SubjectSoftDeleted(String),
    /// The subject must be soft-deleted first.
    #[error("Subject '{0}' was not deleted first before being permanently deleted")]
    SubjectNotSoftDeleted(String),
    /// The version is already soft-deleted.
    #[error("Subject '{0}' Version {1} was soft deleted.Set permanent=true to delete permanently")]
    VersionSoftDeleted(String, i32),
    /// The version must be soft-deleted first.
    #[error("Subject '{0}' Version {1} was not deleted first before being permanently deleted")]
    VersionNotSoftDeleted(String, i32),
    /// The subject has no config of its own.
    #[error("Subject '{0}' does not have subject-level compatibility configured")]
    ConfigNotFound(String),
    /// The subject has no mode of its own.
    #[error("Subject '{0}' does not have subject-level mode configured")]
    ModeNotFound(String),
    /// The schema violates the subject's compatibility level, for these reasons.
    #[error(
        "Schema being registered is incompatible with an earlier schema for subject \"{}\", details: [{}]",
        .0, .1.join(", ")
    )]
    Incompatible(String, Vec<String>),
    /// The schema or one of its references cannot be parsed.
    #[error("{0}")]
    InvalidSchema(String),
    /// The text is not a version.
    #[error(
        "The specified version '{0}' is not a valid version id. Allowed values are between [1, 2^31-1] and \
         the string \"latest\""
    )]
    InvalidVersion(String),
    /// The text is not a compatibility level.
    #[error(
        "Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, \
         forward_transitive, and full_transitive"
    )]
    InvalidLevel,
    /// The text is not a mode, or the mode is not allowed there.
    #[error("{0}")]
    InvalidMode(String),
    /// The mode or a limit forbids the request.
    #[error("{0}")]
    NotPermitted(String),
    /// Another schema references the version.
    #[error("One or more references exist to the schema {{magic=1,keytype=SCHEMA,subject={0},version={1}}}.")]
    Referenced(String, i32),
    /// The name cannot be a subject.
    #[error("The specified subject '{0}' is not valid.")]
    InvalidSubject(String),
    /// The record would be too large.
    #[error("{0}")]
    TooLarge(String),
    /// The rule set is invalid.
    #[error("{0}")]
    InvalidRuleSet(String),
    /// The context still has subjects.
    #[error("The specified context '{0}' is not empty.")]
    ContextNotEmpty(String),
    /// The topic cannot be created, read or written.
    #[error("{0}")]
    Store(String),
    /// The request did not complete in time. A write may still take effect.
    #[error("{0}")]
    Timeout(String),
    /// The request could not be forwarded to the leader of the topic. A write may still take effect.
    #[error("{0}")]
    Forwarding(String),
    /// The topic has no leader.
    #[error("{0}")]
    UnknownLeader(String),
}

impl Error {
    /// The `error_code` of the response.
    pub fn code(&self) -> u32 {
        match self {
            Error::Malformed(_) => 400,
            Error::Forbidden(_) => 40301,
            Error::SubjectNotFound(_) => 40401,
            Error::VersionNotFound(_) => 40402,
            Error::SchemaNotFound(_) => 40403,
            Error::SubjectSoftDeleted(_) => 40404,
            Error::SubjectNotSoftDeleted(_) => 40405,
            Error::VersionSoftDeleted(..) => 40406,
            Error::VersionNotSoftDeleted(..) => 40407,
            Error::ConfigNotFound(_) => 40408,
            Error::ModeNotFound(_) => 40409,
            // Confluent has 40901 since 8.2. Its Python client's tests, Karapace and older versions have 409.
            Error::Incompatible(..) => 409,
            Error::InvalidSchema(_) => 42201,
            Error::InvalidVersion(_) => 42202,
            Error::InvalidLevel => 42203,
            Error::InvalidMode(_) => 42204,
            Error::NotPermitted(_) => 42205,
            Error::Referenced(..) => 42206,
            Error::InvalidSubject(_) => 42208,
            Error::TooLarge(_) => 42209,
            Error::InvalidRuleSet(_) => 42210,
            Error::ContextNotEmpty(_) => 42211,
            Error::Store(_) => 50001,
            Error::Timeout(_) => 50002,
            Error::Forwarding(_) => 50003,
            Error::UnknownLeader(_) => 50004,
        }
    }

    /// The HTTP status of the response.
    pub fn status(&self) -> u16 {
        match self.code() {
            status @ ..1000 => status as u16,
            code => (code / 100) as u16,
        }
    }
}
