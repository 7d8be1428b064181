//! A node's cache of schemas by id.
//!
//! All entries belong to one [`Generation`] of the leader's state. Every response of the leader names its
//! generation, and another one empties the cache. An entry is served only if the leader has confirmed the
//! generation within [`STALE_MAX`]. So a delete takes effect at once on the node that received it, and within
//! that time on the others.

use super::messages::Generation;
use ::registry::{Error, Resolved, Response, View};
use model::Instant;
use model::time::Duration;
use schema::Schema;
use schema::wire::SchemaKey;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::OnceCell;

/// Maximum time between the leader's last confirmation and a request that the cache serves.
const STALE_MAX: Duration = Duration::from_secs(1);
/// Maximum estimated bytes. At the limit, the half that was not used recently is dropped.
const CACHE_BYTES_MAX: usize = 64 << 20;
/// Estimated bytes of an entry, besides its texts.
const ENTRY_BYTES: usize = 512;
/// Estimated bytes of a parsed schema for each byte of its text.
const PARSED_BYTES_PER_BYTE: usize = 16;

/// What an entry is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CacheKey {
    /// The response to `GET /schemas/ids/N` with these parameters.
    Response { id: i32, subject: Option<String>, format: Option<String>, qualified_references: bool },
    /// The schema that a record names.
    Schema(SchemaKey),
    /// The schema that an id stands for in a subject.
    InSubject(i32, String),
    /// The latest version of a subject. It saves only the parsing: a new version starts no generation.
    Latest(String),
}

impl CacheKey {
    /// The key of a response to `GET /schemas/ids/N`.
    pub fn response(id: i32, subject: &Option<String>, view: &View) -> CacheKey {
        let View { format, qualified_references } = view.clone();
        CacheKey::Response { id, subject: subject.clone(), format, qualified_references }
    }

    fn bytes(&self) -> usize {
        match self {
            CacheKey::Response { subject, format, .. } => subject.iter().chain(format).map(String::len).sum(),
            CacheKey::Schema(_) => 0,
            CacheKey::InSubject(_, subject) | CacheKey::Latest(subject) => subject.len(),
        }
    }
}

/// A schema that is parsed when it is first needed.
pub struct CachedSchema {
    /// The schema, with the subjects that the first caller may read.
    pub resolved: Resolved,
    /// The subjects of its dependencies.
    pub referenced_subjects: Vec<String>,
    /// The result of parsing it.
    pub parsed: Arc<OnceCell<Result<Schema, Error>>>,
}

/// The value of an entry. Cheap to clone.
#[derive(Clone)]
pub enum Cached {
    /// A response, and the subjects of which a client must be able to read one.
    Response(Arc<(Response, Vec<String>)>),
    /// A schema.
    Schema(Arc<CachedSchema>),
}

/// The result of a lookup.
pub enum Lookup {
    /// The entry is valid.
    Hit(Cached),
    /// There is an entry, but the leader must confirm the generation first.
    Unconfirmed,
    /// There is no entry.
    Miss,
}

/// The entries, in two halves. A hit moves an entry to the recent half, and a full recent half replaces the
/// old one.
#[derive(Default)]
pub struct Cache {
    generation: Option<Generation>,
    /// When this node last saw the generation change.
    changed_at: Instant,
    /// The start of the last request whose response had the generation.
    confirmed_at: Instant,
    recent: BTreeMap<CacheKey, (Cached, usize)>,
    recent_bytes: usize,
    old: BTreeMap<CacheKey, (Cached, usize)>,
    old_bytes: usize,
}

impl Cache {
    /// Looks up an entry for a request that arrived at `arrived`.
    pub fn get(&mut self, key: &CacheKey, arrived: Instant) -> Lookup {
        match self.touch(key) {
            None => Lookup::Miss,
            Some(value) if arrived <= self.confirmed_at + STALE_MAX => Lookup::Hit(value),
            Some(_) => Lookup::Unconfirmed,
        }
    }

    /// Takes note of the generation in the response to a request that started at `started`.
    pub fn observe(&mut self, generation: Generation, started: Instant, now: Instant) {
        if self.generation == Some(generation) {
            self.confirmed_at = self.confirmed_at.max(started);
            return;
        }
        // A request from before the last change may show an older generation or a newer one.
        let generation = (started >= self.changed_at).then_some(generation);
        *self = Cache { generation, changed_at: now, confirmed_at: started, ..Cache::default() };
    }

    /// Stores the response of a generation that was passed to [`Cache::observe`].
    pub fn insert_response(&mut self, generation: Generation, key: CacheKey, value: (Response, Vec<String>)) {
        let bytes = serde_json::to_vec(&value).map_or(CACHE_BYTES_MAX, |json| json.len());
        if self.generation == Some(generation) {
            self.insert(key, Cached::Response(Arc::new(value)), bytes);
        }
    }

    /// Stores a schema in the same way. It keeps the parsed form of an equal schema under the same key.
    pub fn insert_schema(
        &mut self,
        generation: Generation,
        key: CacheKey,
        resolved: Resolved,
        referenced_subjects: Vec<String>,
    ) -> Arc<CachedSchema> {
        let is_equal = |known: &Resolved| {
            (&known.schema_type, &known.text, &known.dependencies)
                == (&resolved.schema_type, &resolved.text, &resolved.dependencies)
        };
        let parsed = match self.touch(&key) {
            Some(Cached::Schema(known)) if is_equal(&known.resolved) => known.parsed.clone(),
            _ => Arc::default(),
        };
        let texts = resolved.dependencies.iter().map(|(_, text)| text).chain([&resolved.text]);
        let subjects = resolved.subjects.iter().chain(&resolved.live_subjects).chain(&referenced_subjects);
        let bytes = texts.map(|text| text.len() * PARSED_BYTES_PER_BYTE).sum::<usize>()
            + subjects.map(|subject| subject.len() + size_of::<String>()).sum::<usize>();
        let schema = Arc::new(CachedSchema { resolved, referenced_subjects, parsed });
        if self.generation == Some(generation) {
            self.insert(key, Cached::Schema(schema.clone()), bytes);
        }
        schema
    }

    /// The estimated bytes of all entries.
    pub fn bytes(&self) -> usize {
        self.recent_bytes + self.old_bytes
    }

    fn touch(&mut self, key: &CacheKey) -> Option<Cached> {
        if let Some((value, _)) = self.recent.get(key) {
            return Some(value.clone());
        }
        let (key, (value, bytes)) = self.old.remove_entry(key)?;
        self.old_bytes -= bytes;
        self.push(key, value.clone(), bytes);
        Some(value)
    }

    fn insert(&mut self, key: CacheKey, value: Cached, value_bytes: usize) {
        self.recent_bytes -= self.recent.remove(&key).map_or(0, |(_, bytes)| bytes);
        self.old_bytes -= self.old.remove(&key).map_or(0, |(_, bytes)| bytes);
        // The largest schemas count as a whole half, so that they too are parsed only once.
        let bytes = (ENTRY_BYTES + key.bytes() + value_bytes).min(CACHE_BYTES_MAX / 2);
        self.push(key, value, bytes);
    }

    fn push(&mut self, key: CacheKey, value: Cached, bytes: usize) {
        if self.recent_bytes + bytes > CACHE_BYTES_MAX / 2 {
            self.old = std::mem::take(&mut self.recent);
            self.old_bytes = std::mem::take(&mut self.recent_bytes);
        }
        self.recent.insert(key, (value, bytes));
        self.recent_bytes += bytes;
    }
}

#[cfg(test)]
#[path = "cache_test.rs"]
mod tests;
