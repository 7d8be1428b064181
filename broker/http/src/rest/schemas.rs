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

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Key,
    Value,
}

impl Side {
    pub fn name(self) -> &'static str {
        match self {
            Side::Key => "key",
            Side::Value => "value",
        }
    }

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
pub(super) async fn writer_schema(
    session: &Session,
    (topic, side): (&str, Side),
    naming: &Naming,
    source: &Source,
) -> Result<WriterSchema, ApiError> {
    let by_id = async |id| {
        let failed =
            |cause| error::registry(format!("Error when fetching schema by id. schemaId = {id}"), &cause);
        session.schema_by_id(id).await.map_err(failed)
    };
    let given = match source {
        Source::Id(id) => Some(by_id(*id).await?),
        Source::Text(format, text) => Some(
            Schema::parse(*format, text, &[])
                .map_err(|cause| ApiError::coded(42205, format!("Invalid schema: {cause}")))?,
        ),
        Source::Version(_) => None,
    };
    let record_name = || {
        let name = given.as_ref().and_then(Schema::record_name);
        name.ok_or_else(|| {
            error::bad_request("the strategy needs schema_id or schema, of a type with a name")
        })
    };
    let subject = match naming {
        Naming::Subject(subject) => subject.clone(),
        Naming::TopicName => side.subject(topic),
        Naming::RecordName => record_name()?.to_owned(),
        Naming::TopicRecordName => format!("{topic}-{}", record_name()?),
    };
    let (id, version) = find_version(session, &subject, source, given.as_ref()).await.map_err(|cause| {
        let action =
            if matches!(source, Source::Text(..)) { "registering schema" } else { "fetching schema version" };
        error::registry(format!("Error when {action}. subject = {}", error::excerpt(&subject)), &cause)
    })?;
    let schema = match given {
        Some(schema) => schema,
        None => by_id(id).await?,
    };
    Ok(WriterSchema { subject, id, version, schema })
}

/// The id and the version of a schema in a subject.
async fn find_version(
    session: &Session,
    subject: &str,
    source: &Source,
    given: Option<&Schema>,
) -> Result<(i32, i32), Error> {
    // Most requests use the latest version, which the node has cached.
    if let Some(latest) = session.latest_schema(subject).await? {
        let is_latest = match source {
            Source::Id(id) => *id == latest.id,
            Source::Text(format, _) => {
                *format == latest.schema.format()
                    && given.map(Schema::canonical) == Some(latest.schema.canonical())
            }
            Source::Version(version) => [Version::Latest, Version::Number(latest.version)].contains(version),
        };
        if is_latest {
            return Ok((latest.id, latest.version));
        }
    }
    let found = match source {
        Source::Id(id) => {
            let request =
                Request::VersionsOfId { id: *id, subject: None, deleted: false, page: Page::default() };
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
pub(super) struct Framed<'a> {
    pub schema: Schema,
    pub payload: Cow<'a, [u8]>,
}

/// The schemas of the records in one response, or in one chunk of a streamed response.
pub(super) struct SchemaCache {
    session: Session,
    /// `None` for a key that the registry does not know.
    schemas: BTreeMap<SchemaKey, Option<Schema>>,
}

impl SchemaCache {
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
        if !self.schemas.contains_key(&key) {
            let found = match fetch(&self.session, key).await {
                Ok(found) => found,
                Err(cause) if cause.status() == 404 => None,
                Err(cause) => {
                    return Err(error::registry(format!("Error when fetching schema by {key}"), &cause));
                }
            };
            if self.schemas.len() >= CACHED_SCHEMAS_MAX {
                self.schemas.clear();
            }
            self.schemas.insert(key, found);
        }
        Ok(self.schemas[&key].clone().map(|schema| Framed { schema, payload }))
    }
}

async fn fetch(session: &Session, key: SchemaKey) -> Result<Option<Schema>, Error> {
    let id = match key {
        SchemaKey::Id(id @ 1..) => id,
        // Big-endian numbers often begin with five zero bytes, and no registry assigns such an id.
        SchemaKey::Id(_) => return Ok(None),
        SchemaKey::Guid(guid) => {
            match session.registry(Request::Resolve(Selector::Guid(guid.to_string()))).await? {
                Response::Resolved(resolved) => resolved.id,
                _ => return Ok(None),
            }
        }
    };
    session.schema_by_id(id).await.map(Some)
}
