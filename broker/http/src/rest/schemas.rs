//! Finds the schema with which a request writes, and the schema that a consumed record names.

use super::error;
use crate::error::ApiError;
use crate::session::Session;
use ::registry::{Error, Page, Request, Response, SchemaInput, Selector, Version, View};
use bytes::Bytes;
use client::consumer::Consumed;
use schema::wire::{self, SchemaKey};
use schema::{Format, Schema};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Maximum number of schemas that one response keeps. At the limit it starts again with none.
const CACHED_SCHEMAS_MAX: usize = 64;
/// Maximum size of a Protobuf schema that a request parses to find its subject.
const NAMED_PROTOBUF_BYTES_MAX: usize = 16 << 10;

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The key.
    Key,
    /// The value.
    Value,
}

impl Side {
    /// `key` or `value`.
    pub fn name(self) -> &'static str {
        match self {
            Side::Key => "key",
            Side::Value => "value",
        }
    }

    /// This side of a record, or `None` if it is null.
    pub fn of(self, record: &Consumed) -> Option<&Bytes> {
        match self {
            Side::Key => record.key.as_ref(),
            Side::Value => record.value.as_ref(),
        }
    }

    /// The subject of the topic name strategy.
    pub fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }
}

/// How a request names its schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Id(i32),
    /// The schema is registered if the subject lacks it.
    Text(Format, String),
    Version(Version),
}

/// How a request names the subject of its schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Naming {
    Subject(String),
    TopicName,
    RecordName,
    TopicRecordName,
}

/// A version of a subject with which records are written.
#[derive(Clone)]
pub(super) struct WriterSchema {
    pub subject: String,
    pub id: i32,
    pub version: i32,
    pub schema: Schema,
}

/// Finds or registers the schema that a request names. The schema must be a version of its subject.
///
/// The registry parses the schema, after it has checked the ACLs and outside the tasks that serve requests.
pub(super) async fn writer_schema(
    session: &Session,
    topic: &str,
    side: Side,
    naming: &Naming,
    source: &Source,
) -> Result<WriterSchema, ApiError> {
    let subject = match naming {
        Naming::Subject(subject) => subject.clone(),
        Naming::TopicName => side.subject(topic),
        Naming::RecordName => record_name(session, source).await?,
        Naming::TopicRecordName => format!("{topic}-{}", record_name(session, source).await?),
    };
    let (id, version) = find_version(session, &subject, source).await.map_err(|cause| {
        let action = match (source, &cause) {
            (Source::Text(..), Error::InvalidSchema(_)) => return invalid_schema(cause),
            (Source::Text(..), _) => "registering schema",
            _ => "fetching schema version",
        };
        error::registry(format!("Error when {action}. subject = {}", error::excerpt(&subject)), &cause)
    })?;
    let schema = by_id(session, id, Some(&subject)).await?;
    Ok(WriterSchema { subject, id, version, schema })
}

fn invalid_schema(cause: impl std::fmt::Display) -> ApiError {
    ApiError::coded(42205, format!("Invalid schema: {cause}"))
}

async fn by_id(session: &Session, id: i32, subject: Option<&str>) -> Result<Schema, ApiError> {
    let failed =
        |cause| error::registry(format!("Error when fetching schema by id. schemaId = {id}"), &cause);
    session.schema_by_key(SchemaKey::Id(id), subject).await.map_err(failed)
}

async fn record_name(session: &Session, source: &Source) -> Result<String, ApiError> {
    let name = match source {
        Source::Id(id) => by_id(session, *id, None).await?.record_name().map(str::to_owned),
        Source::Text(format, text) => name_in_text(*format, text)?,
        Source::Version(_) => None,
    };
    name.ok_or_else(|| error::bad_request("the strategy needs schema_id or schema, of a type with a name"))
}

/// The record name of a schema whose subject, and so whose ACL, is not known yet. It takes little time.
fn name_in_text(format: Format, text: &str) -> Result<Option<String>, ApiError> {
    #[derive(Default, serde::Deserialize)]
    struct Names {
        name: Option<String>,
        namespace: Option<String>,
        title: Option<String>,
    }
    let names = || serde_json::from_str::<Names>(text).unwrap_or_default();
    Ok(match format {
        Format::Avro => match names() {
            Names { name: Some(name), namespace: Some(namespace), .. }
                if !namespace.is_empty() && !name.contains('.') =>
            {
                Some(format!("{namespace}.{name}"))
            }
            names => names.name,
        },
        Format::Json => names().title,
        Format::Protobuf if text.len() > NAMED_PROTOBUF_BYTES_MAX => {
            return Err(error::too_large(
                NAMED_PROTOBUF_BYTES_MAX,
                "bytes in a Protobuf schema with this strategy",
            ));
        }
        Format::Protobuf => {
            Schema::parse(format, text, &[]).map_err(invalid_schema)?.record_name().map(str::to_owned)
        }
    })
}

/// The id and the version of a schema in a subject.
async fn find_version(session: &Session, subject: &str, source: &Source) -> Result<(i32, i32), Error> {
    let found = match source {
        Source::Id(id) => {
            let request = Request::VersionsOfId {
                id: *id,
                subject: Some(subject.to_owned()),
                deleted: false,
                page: Page::default(),
            };
            match session.registry(request).await? {
                Response::SubjectVersions(versions) => {
                    versions.iter().find(|entry| entry.subject == subject).map(|entry| (*id, entry.version))
                }
                _ => None,
            }
        }
        Source::Version(version) => {
            let selector = Selector::Version { subject: subject.to_owned(), version: *version };
            match session.registry(Request::Resolve(selector)).await? {
                Response::Resolved(resolved) => resolved.version.map(|version| (resolved.id, version)),
                _ => None,
            }
        }
        Source::Text(format, text) => look_up_or_register(session, subject, *format, text).await?,
    };
    found.ok_or(Error::SchemaNotFound(None))
}

/// Looks the schema up first, because that needs no right to write.
async fn look_up_or_register(
    session: &Session,
    subject: &str,
    format: Format,
    text: &str,
) -> Result<Option<(i32, i32)>, Error> {
    let (subject, view) = (subject.to_owned(), View::default());
    let schema = Box::new(SchemaInput {
        schema: Some(text.to_owned()),
        schema_type: Some(format.name().to_owned()),
        ..SchemaInput::default()
    });
    let lookup = Request::Lookup {
        subject: subject.clone(),
        schema: schema.clone(),
        normalize: false,
        deleted: false,
        view: view.clone(),
    };
    let response = match session.registry(lookup.clone()).await {
        Err(cause) if cause.status() == 404 => {
            session.registry(Request::Register { subject, schema, normalize: false, view }).await?;
            session.registry(lookup).await?
        }
        response => response?,
    };
    Ok(match response {
        Response::Schema(info) => info.version.map(|version| (info.id, version)),
        _ => None,
    })
}

/// A key or value with the schema that it names.
pub struct Framed<'a> {
    /// The writer's schema.
    pub schema: Schema,
    /// The encoded data, without the schema's ID.
    pub payload: Cow<'a, [u8]>,
}

/// The schemas of the records in one response, or in one chunk of a streamed response.
pub struct SchemaCache {
    session: Session,
    /// By key and subject. `None` for a key that the registry does not know.
    schemas: BTreeMap<(SchemaKey, String), Option<Schema>>,
}

impl SchemaCache {
    /// Creates an empty cache.
    pub fn new(session: &Session) -> SchemaCache {
        SchemaCache { session: session.clone(), schemas: BTreeMap::new() }
    }

    /// Splits a key or value. Returns `None` if neither its prefix nor a header names a registered schema.
    pub async fn unframe<'a>(
        &mut self,
        record: &'a Consumed,
        side: Side,
    ) -> Result<Option<Framed<'a>>, ApiError> {
        let name = if side == Side::Key { wire::KEY_SCHEMA_HEADER } else { wire::VALUE_SCHEMA_HEADER };
        let header =
            record.headers.iter().rfind(|header| header.0 == name).and_then(|header| header.1.as_deref());
        let Some(Ok((key, payload))) = side.of(record).map(|bytes| wire::unframe(header, bytes)) else {
            return Ok(None);
        };
        let named = (key, side.subject(&record.topic));
        if !self.schemas.contains_key(&named) {
            let found = match self.session.schema_by_key(key, Some(&named.1)).await {
                Ok(found) => Some(found),
                Err(cause) if cause.status() == 404 => None,
                Err(cause) => {
                    return Err(error::registry(format!("Error when fetching schema by {key}"), &cause));
                }
            };
            if self.schemas.len() >= CACHED_SCHEMAS_MAX {
                self.schemas.clear();
            }
            self.schemas.insert(named.clone(), found);
        }
        Ok(self.schemas[&named].clone().map(|schema| Framed { schema, payload }))
    }
}

#[cfg(test)]
#[path = "schemas_test.rs"]
mod tests;
