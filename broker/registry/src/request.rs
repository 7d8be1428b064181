//! The requests of the registry, one for each operation of Confluent's API.
//!
//! Subjects are as the client wrote them. The registry normalizes them, and follows aliases except in
//! deletes, configs and modes.

use crate::{ConfigUpdate, Error, Mode, SchemaInput};
use serde::{Deserialize, Serialize};

/// A request to the registry. Each variant names the [`Response`](crate::Response) that it gets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are the parameters of Confluent's API")]
pub enum Request {
    /// Gets a schema with all that is needed to parse it: `Resolved`.
    Resolve(Selector),
    /// `GET /schemas/ids/N`: `Schema`. The subject selects the context.
    SchemaById { id: i32, subject: Option<String>, view: View, fetch_max_id: bool },
    /// `GET /schemas/guids/G`: `Schema`.
    SchemaByGuid { guid: String, view: View },
    /// `GET /schemas/guids/G/ids`: `ContextIds`.
    IdsOfGuid { guid: String },
    /// `GET /schemas/ids/N/subjects`: `Names`.
    SubjectsOfId { id: i32, subject: Option<String>, deleted: bool, page: Page },
    /// `GET /schemas/ids/N/versions`: `SubjectVersions`.
    VersionsOfId { id: i32, subject: Option<String>, deleted: bool, page: Page },
    /// `GET /schemas`: `Schemas`.
    Schemas {
        prefix: String,
        deleted: bool,
        latest_only: bool,
        aliases: bool,
        rule_type: Option<String>,
        page: Page,
    },
    /// `GET /subjects`: `Names`. The prefix `:*:` matches all contexts.
    Subjects { prefix: String, deleted: Deleted, page: Page },
    /// `GET /subjects/S/versions`: `Numbers`.
    Versions { subject: String, deleted: Deleted, deleted_as_negative: bool, page: Page },
    /// `GET /subjects/S/versions/V`: `Schema`.
    SchemaByVersion { subject: String, version: Version, deleted: bool, view: View },
    /// `GET /subjects/S/metadata`, the latest version with these properties: `Schema`.
    SchemaByMetadata { subject: String, properties: Vec<(String, String)>, deleted: bool, view: View },
    /// `GET /subjects/S/versions/V/referencedby`: `Numbers`.
    ReferencedBy { subject: String, version: Version, deleted: bool, page: Page },
    /// `POST /subjects/S`: `Schema`.
    Lookup { subject: String, schema: Box<SchemaInput>, normalize: bool, deleted: bool, view: View },
    /// `POST /subjects/S/versions`: `Schema`.
    Register { subject: String, schema: Box<SchemaInput>, normalize: bool, view: View },
    /// `POST /compatibility/subjects/S/versions[/V]`: `Incompatibilities`. With `verbose`, an invalid schema
    /// is an incompatibility and not an error.
    Compatibility {
        subject: String,
        version: Option<Version>,
        schema: Box<SchemaInput>,
        normalize: bool,
        verbose: bool,
    },
    /// `DELETE /subjects/S/versions/V`: `Number`.
    DeleteVersion { subject: String, version: Version, permanent: bool },
    /// `DELETE /subjects/S`: `Numbers`.
    DeleteSubject { subject: String, permanent: bool },
    /// `GET /config[/S]`: `Config`.
    GetConfig { subject: Option<String>, default_to_global: bool },
    /// `PUT /config[/S]`: `Config`, as stored.
    SetConfig { subject: Option<String>, update: Box<ConfigUpdate> },
    /// `DELETE /config[/S]`: `Config`, as it was.
    DeleteConfig { subject: Option<String> },
    /// `GET /mode[/S]`: `Mode`.
    GetMode { subject: Option<String>, default_to_global: bool },
    /// `PUT /mode[/S]`: `Mode`. Without a mode, it removes the setting.
    SetMode { subject: Option<String>, mode: Option<Mode>, force: bool },
    /// `DELETE /mode[/S]`: `Mode`, as it was.
    DeleteMode { subject: Option<String>, recursive: bool },
    /// `GET /contexts`: `Names`.
    Contexts { prefix: String, page: Page },
    /// `DELETE /contexts/C`: `Empty`.
    DeleteContext { context: String },
}

impl Request {
    /// Whether the request may generate records. An empty [`Registry`](crate::Registry) can handle any other
    /// request while the topic does not exist.
    pub fn writes(&self) -> bool {
        matches!(
            self,
            Request::Register { .. }
                | Request::DeleteVersion { .. }
                | Request::DeleteSubject { .. }
                | Request::SetConfig { .. }
                | Request::DeleteConfig { .. }
                | Request::SetMode { .. }
                | Request::DeleteMode { .. }
                | Request::DeleteContext { .. }
        )
    }

    /// Whether the request gets the same response if the registry has already applied it once.
    pub fn is_idempotent(&self) -> bool {
        match self {
            Request::Register { schema, .. } => schema.id.is_some() || schema.version.is_none_or(|v| v <= 0),
            Request::SetConfig { .. } | Request::SetMode { .. } => true,
            other => !other.writes(),
        }
    }
}

/// Selects the schema of a [`Request::Resolve`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Selector {
    /// The schema with an id.
    Id {
        /// The id in the record.
        id: i32,
        /// Selects the context, as in `GET /schemas/ids/N?subject=S`. The schema need not be in the subject.
        subject: Option<String>,
    },
    /// The schema with a GUID, such as `8e1b1a4c-5c5e-3c0e-9d0b-0f6f4c1d2e3a`.
    Guid(String),
    /// A version of a subject that is not deleted.
    Version {
        /// The subject.
        subject: String,
        /// The version.
        version: Version,
    },
}

/// A version of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Version {
    /// The highest version that is not deleted.
    Latest,
    /// A version from 1.
    Number(i32),
}

impl Version {
    /// Parses a positive number, `latest` or `-1`.
    pub fn parse(text: &str) -> Result<Version, Error> {
        match text.trim().parse() {
            Ok(-1) => Ok(Version::Latest),
            Ok(number @ 1..) => Ok(Version::Number(number)),
            _ if text.trim().eq_ignore_ascii_case("latest") => Ok(Version::Latest),
            _ => Err(Error::InvalidVersion(text.to_owned())),
        }
    }

    /// The number in Confluent's messages, which is -1 for the latest version.
    pub(crate) fn number(self) -> i32 {
        match self {
            Version::Latest => -1,
            Version::Number(number) => number,
        }
    }
}

/// Whether a list has the soft-deleted entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Deleted {
    /// It has only the others.
    #[default]
    Exclude,
    /// It has both.
    Include,
    /// It has only these.
    Only,
}

impl Deleted {
    pub(crate) fn admits(self, deleted: bool) -> bool {
        self == Deleted::Include || deleted == (self == Deleted::Only)
    }
}

/// A part of a list. The default is as much as the list's limit allows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The number of entries to skip.
    pub offset: usize,
    /// The maximum number of entries.
    pub limit: Option<usize>,
}

impl Page {
    pub(crate) fn of<T>(self, entries: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        entries.into_iter().skip(self.offset).take(self.limit.unwrap_or(usize::MAX))
    }
}

/// The form of a schema in a response. The default is the schema as stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    /// The parameter `format`, such as `serialized` for a Protobuf descriptor in base64.
    pub format: Option<String>,
    /// Whether the subjects of references get the context of the schema.
    pub qualified_references: bool,
}
