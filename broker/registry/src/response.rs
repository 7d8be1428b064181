//! The responses of the registry.

use crate::references::{Strictness, parse};
use crate::{Config, Error, Mode, SchemaInfo};
use serde::{Deserialize, Serialize};

/// The result of a [`Request`](crate::Request).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Response {
    /// A schema with its dependencies.
    Resolved(Box<Resolved>),
    /// One schema.
    Schema(Box<SchemaInfo>),
    /// Versions of subjects with their schemas.
    Schemas(Vec<SchemaInfo>),
    /// Subjects or contexts.
    Names(Vec<String>),
    /// A version.
    Number(i32),
    /// Versions or ids.
    Numbers(Vec<i32>),
    /// The versions that have a schema.
    SubjectVersions(Vec<SubjectVersion>),
    /// The ids of a schema in each context.
    ContextIds(Vec<ContextId>),
    /// The reasons why a schema is not compatible. It is compatible if there are none.
    Incompatibilities(Vec<String>),
    /// A config.
    Config(Box<Config>),
    /// A mode, or none if none was set.
    Mode(Option<Mode>),
    /// Success without a body.
    Empty,
}

/// A version of a subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SubjectVersion {
    /// The subject.
    pub subject: String,
    /// The version.
    pub version: i32,
}

/// The id of a schema in a context.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContextId {
    /// The context, such as `.` or `.test`.
    pub context: String,
    /// The id.
    pub id: i32,
}

/// A schema with all that another node needs to parse it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolved {
    /// The id.
    pub id: i32,
    /// The GUID.
    pub guid: String,
    /// The version, if the request selected one.
    pub version: Option<i32>,
    /// `AVRO`, `JSON` or `PROTOBUF`.
    pub schema_type: String,
    /// The schema as stored.
    pub text: String,
    /// The transitive references as (name, text), each after those that it needs.
    pub dependencies: Vec<(String, String)>,
    /// The subjects that have this schema and that the client may read, in order. Soft-deleted versions
    /// count, because their records remain readable.
    pub subjects: Vec<String>,
    /// Those of `subjects` in which a version with this schema is not deleted.
    pub live_subjects: Vec<String>,
}

impl Resolved {
    /// Parses the schema.
    pub fn parse(&self) -> Result<schema::Schema, Error> {
        let dependencies: Vec<_> = self.dependencies.iter().map(|(name, text)| (&**name, &**text)).collect();
        parse(&self.schema_type, &self.text, &dependencies, Strictness::Stored)
    }
}
