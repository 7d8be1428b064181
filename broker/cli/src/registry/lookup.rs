//! Fetches a schema with the schemas that it references, and parses it.

use super::{Registry, RegistryError};
use schema::limits::{MAX_DEPENDENCIES, MAX_TOTAL_SCHEMA_BYTES};
use schema::wire::SchemaKey;
use schema::{Format, Schema};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt::Display;

const SUBJECT_NOT_FOUND: u32 = 40401;
const VERSION_NOT_FOUND: u32 = 40402;
const SCHEMA_NOT_FOUND: u32 = 40403;
/// Asks for the subjects of references with their context, which may differ from that of the request.
const QUALIFIED: &str = "referenceFormat=qualified";

/// A schema as the registry returns it. A lookup by id has no id and no version, and they are 0.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Stored {
    #[serde(default)]
    pub id: i32,
    #[serde(default)]
    pub version: i32,
    #[serde(default)]
    pub schema_type: Format,
    pub schema: String,
    #[serde(default)]
    pub references: Vec<Reference>,
}

/// The version of a subject that a schema imports under `name`.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Reference {
    pub name: String,
    pub subject: String,
    /// -1 is the latest version.
    pub version: i32,
}

/// `text` as one segment of a URL.
pub fn segment(text: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

/// The path of a version, which is a number or `latest`.
pub fn version_path(subject: &str, version: impl Display) -> String {
    format!("/subjects/{}/versions/{version}", segment(subject))
}

impl Registry {
    /// The latest version of a subject, or `None` if the registry responds that there is none.
    pub async fn latest(&mut self, subject: &str) -> Result<Option<(Stored, Schema)>, RegistryError> {
        let stored: Stored = match self.get(&format!("{}?{QUALIFIED}", version_path(subject, "latest"))).await
        {
            Err(error) if error.is(&[SUBJECT_NOT_FOUND, VERSION_NOT_FOUND]) => return Ok(None),
            result => result?,
        };
        if stored.version == 0 {
            return Err(RegistryError::Failed("the registry's response has no version".to_owned()));
        }
        let schema = self.with_references(&stored).await?;
        Ok(Some((stored, schema)))
    }

    /// The schema with an id or a GUID, or `None` if the registry responds that there is none. Each context
    /// has its own ids, so an id is sought in `subject` first.
    pub async fn schema(&mut self, key: SchemaKey, subject: &str) -> Result<Option<Schema>, RegistryError> {
        let paths = match key {
            // Not every registry tries the other subjects itself.
            SchemaKey::Id(id) => vec![
                format!("/schemas/ids/{id}?{QUALIFIED}&subject={}", segment(subject)),
                format!("/schemas/ids/{id}?{QUALIFIED}"),
            ],
            SchemaKey::Guid(guid) => vec![format!("/schemas/guids/{guid}?{QUALIFIED}")],
        };
        for path in paths {
            match self.get(&path).await {
                Err(error) if error.is(&[SUBJECT_NOT_FOUND, SCHEMA_NOT_FOUND]) => {}
                result => return self.with_references(&result?).await.map(Some),
            }
        }
        Ok(None)
    }

    async fn with_references(&mut self, stored: &Stored) -> Result<Schema, RegistryError> {
        // A depth-first search. Each entry is a schema's name, its text and its unvisited references.
        let mut path = vec![(String::new(), String::new(), stored.references.clone().into_iter())];
        let (mut visited, mut dependencies, mut bytes) = (BTreeSet::new(), Vec::new(), 0);
        while let Some((_, _, references)) = path.last_mut() {
            let Some(Reference { name, subject, version }) = references.next() else {
                dependencies
                    .extend(path.pop().filter(|_| !path.is_empty()).map(|(name, text, _)| (name, text)));
                continue;
            };
            if !visited.insert(name.clone()) {
                continue;
            }
            // The records of a soft-deleted schema stay readable, also if its references are deleted.
            let version = version_path(&subject, version);
            let found: Stored = self.get(&format!("{version}?deleted=true&{QUALIFIED}")).await?;
            bytes += found.schema.len();
            if visited.len() > MAX_DEPENDENCIES || bytes > MAX_TOTAL_SCHEMA_BYTES {
                return Err(RegistryError::Failed(format!(
                    "the schema's references exceed {MAX_DEPENDENCIES} schemas or {MAX_TOTAL_SCHEMA_BYTES} bytes"
                )));
            }
            path.push((name, found.schema, found.references.into_iter()));
        }
        let dependencies: Vec<_> =
            dependencies.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        Schema::parse_stored(stored.schema_type, &stored.schema, &dependencies)
            .map_err(|error| RegistryError::Failed(format!("the registry's schema cannot be used: {error}")))
    }
}
