//! Applies the records of `_schemas`. This is the only code that changes a [`Registry`].

use crate::content::fingerprint;
use crate::record::{Key, KeyType, SchemaValue, context_key, schema_key, subject_key};
use crate::state::{Entry, StoredConfig};
use crate::subject::{self, DEFAULT_CONTEXT, context_of};
use crate::{Guid, Mode, Registry};
use bytes::Bytes;
use serde::Deserialize;
use std::sync::Arc;

/// Why a record was not applied, or not fully. The caller reports it and continues with the next record.
/// The messages escape the record's text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Skipped {
    /// The key is absent or is not that of any registry.
    #[error("the key is corrupt: {0}")]
    CorruptKey(String),
    /// The value does not fit the key. An earlier value of the key remains in effect.
    #[error("the value of the key {key:?} is corrupt: {reason}")]
    CorruptValue {
        /// The start of the key.
        key: String,
        /// Where the JSON is wrong.
        reason: String,
    },
    /// Two nodes of Redpanda wrote at once, and Redpanda ignored this record too.
    #[error("Redpanda wrote the record for offset {0}, and ignores it at another offset")]
    OutOfSequence(i64),
    /// Another registry gave one id to two schemas. The version is loaded, and the id without a subject
    /// still stands for the first schema.
    #[error("version {version} of the subject {subject:?} has the id {id}, which another schema already has")]
    DuplicateId {
        /// The subject of the record.
        subject: String,
        /// Its version.
        version: i32,
        /// The id.
        id: i32,
    },
}

#[derive(Deserialize)]
struct TypeOfKey {
    keytype: KeyType,
}

#[derive(Deserialize)]
struct ModeValue {
    mode: Mode,
}

#[derive(Deserialize)]
struct DeleteSubjectValue {
    version: i32,
}

#[derive(Deserialize)]
struct ReservationValue {
    fingerprint: String,
}

impl Registry {
    /// Applies the next record of the topic. It parses no schema.
    pub fn replay(
        &mut self,
        offset: i64,
        timestamp_ms: i64,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<(), Skipped> {
        let bytes = key.ok_or_else(|| Skipped::CorruptKey("the record has none".to_owned()))?;
        let key = parse_key(bytes)?;
        let subject = subject::normalize(key.subject.as_deref().unwrap_or_default());
        let context = key.context.as_deref().unwrap_or(DEFAULT_CONTEXT);
        let version = key.version.unwrap_or(0);
        let ours = match key.keytype {
            KeyType::Schema if key.subject.is_none() || version < 1 => {
                return Err(Skipped::CorruptKey("it lacks the subject or the version".to_owned()));
            }
            KeyType::Schema => Some(schema_key(&subject, version)),
            KeyType::Config | KeyType::Mode => Some(subject_key(key.keytype, &subject)),
            KeyType::Context => Some(context_key(context)),
            _ => None,
        };
        if let Some(ours) = ours.filter(|ours| ours != bytes) {
            let spelling = (ours, Bytes::copy_from_slice(bytes));
            if value.is_some() {
                self.spellings.insert(spelling)
            } else {
                self.spellings.remove(&spelling)
            };
        }

        let Some(value) = value else {
            match key.keytype {
                KeyType::Schema => self.remove_version(&subject, version),
                KeyType::Config => drop(self.configs.remove(&subject)),
                KeyType::Mode => drop(self.modes.remove(&subject)),
                KeyType::Context => drop(self.contexts.remove(context)),
                _ => {}
            }
            return Ok(());
        };
        if let Some(seq) = key.seq
            && !self.accept_seq(seq, offset)
        {
            if key.keytype == KeyType::Schema {
                self.withhold_id(&subject, value);
            }
            return Err(Skipped::OutOfSequence(seq));
        }

        let corrupt = |error| Skipped::CorruptValue {
            key: String::from_utf8_lossy(&bytes[..bytes.len().min(300)]).into_owned(),
            reason: describe(&error),
        };
        match key.keytype {
            KeyType::Schema => match serde_json::from_slice(value) {
                Ok(parsed) => return self.put_version(&subject, version, parsed, value, timestamp_ms),
                Err(error) => {
                    self.withhold_id(&subject, value);
                    return Err(corrupt(error));
                }
            },
            KeyType::Config => {
                let config = serde_json::from_slice(value).map_err(corrupt)?;
                self.configs
                    .insert(subject, Arc::new(StoredConfig { config, value: Bytes::copy_from_slice(value) }));
            }
            KeyType::Mode => {
                let ModeValue { mode } = serde_json::from_slice(value).map_err(corrupt)?;
                self.modes.insert(subject, mode);
            }
            KeyType::DeleteSubject => {
                let DeleteSubjectValue { version } = serde_json::from_slice(value).map_err(corrupt)?;
                self.soft_delete_up_to(&subject, version);
            }
            KeyType::ClearSubject => {
                let cleared = self.covered(&subject).filter(|found| found.entry.deleted);
                let cleared: Vec<_> =
                    cleared.map(|found| (found.subject.to_owned(), found.version)).collect();
                cleared.into_iter().for_each(|(subject, version)| self.remove_version(&subject, version));
            }
            KeyType::Context => drop(self.contexts.insert(context.to_owned())),
            KeyType::Noop => {
                if let Some(id) = key.reserved_id {
                    // The key alone keeps the id from being assigned, whatever the value is.
                    let ids = self.ids.entry(context.to_owned()).or_default();
                    ids.withhold(id);
                    let ReservationValue { fingerprint } = serde_json::from_slice(value).map_err(corrupt)?;
                    let invalid = || corrupt(serde::de::Error::custom("invalid fingerprint"));
                    ids.reserve(id, Guid::parse(&fingerprint).ok_or_else(invalid)?);
                }
            }
            KeyType::Unknown => {}
        }
        Ok(())
    }

    /// Redpanda ignores a record that is not at the offset in its key: another node's record took that
    /// offset. A copy of a compacted topic has lower offsets, so there the order of the keys decides.
    fn accept_seq(&mut self, seq: i64, offset: i64) -> bool {
        let is_accepted = seq == offset || (seq > offset && Some(seq) > self.last_seq);
        if is_accepted {
            self.last_seq = Some(seq);
        }
        is_accepted
    }

    /// Keeps the id of a skipped version from being assigned. If the value does not show the id, it was
    /// probably the next one.
    fn withhold_id(&mut self, subject: &str, value: &[u8]) {
        let text = String::from_utf8_lossy(value);
        let shown = text.split_once("\"id\":").and_then(|(_, rest)| {
            let rest = rest.trim_start();
            rest[..rest.find(|c: char| !c.is_ascii_digit())?].parse().ok()
        });
        let ids = self.ids.entry(context_of(subject).to_owned()).or_default();
        ids.withhold(shown.unwrap_or(ids.highest().saturating_add(1)));
    }

    fn put_version(
        &mut self,
        subject: &str,
        version: i32,
        value: SchemaValue,
        bytes: &[u8],
        timestamp_ms: i64,
    ) -> Result<(), Skipped> {
        self.remove_version(subject, version);
        let (id, deleted, context) = (value.id, value.deleted, context_of(subject));
        let original = value.may_be_incomplete().then(|| Bytes::copy_from_slice(bytes));
        let content = value.into_content();
        let guid = content.guid();
        let fingerprint = fingerprint(&content.schema_type, guid);
        let is_known = self.ids.get(context).is_some_and(|ids| id <= ids.highest());
        let first = if is_known { self.with_id(context, id).next() } else { None };
        let shared = first.map(|found| &found.entry.content).filter(|other| ***other == content).cloned();
        let content = shared.unwrap_or_else(|| Arc::new(content));

        let name: Arc<str> = subject.into();
        for reference in &content.references {
            let target = subject::relative_to(subject, &reference.subject).into();
            self.references.insert((target, reference.version, name.clone(), version));
        }
        let record_bytes = bytes.len();
        let entry = Entry { id, deleted, timestamp_ms, content, guid, fingerprint, record_bytes, original };
        Arc::make_mut(self.subjects.entry(name.clone()).or_default()).insert(version, Arc::new(entry));
        self.version_count += 1;
        self.stored_bytes += record_bytes;
        if self.ids.entry(context.to_owned()).or_default().add(id, name, version, guid, fingerprint) {
            Ok(())
        } else {
            Err(Skipped::DuplicateId { subject: subject.to_owned(), version, id })
        }
    }

    fn remove_version(&mut self, subject: &str, version: i32) {
        let Some(versions) = self.subjects.get_mut(subject) else { return };
        let Some(entry) = Arc::make_mut(versions).remove(&version) else { return };
        if versions.is_empty() {
            self.subjects.remove(subject);
        }
        let name: Arc<str> = subject.into();
        for reference in &entry.content.references {
            let target = subject::relative_to(subject, &reference.subject).into();
            self.references.remove(&(target, reference.version, name.clone(), version));
        }
        if let Some(ids) = self.ids.get_mut(context_of(subject)) {
            ids.remove(entry.id, name, version);
        }
        self.version_count -= 1;
        self.stored_bytes -= entry.record_bytes;
    }

    fn soft_delete_up_to(&mut self, subject: &str, version: i32) {
        let Some(versions) = self.subjects.get_mut(subject) else { return };
        for (_, entry) in Arc::make_mut(versions).range_mut(..=version) {
            Arc::make_mut(entry).deleted = true;
        }
    }
}

pub(crate) fn parse_key(bytes: &[u8]) -> Result<Key, Skipped> {
    serde_json::from_slice(bytes).or_else(|error| match serde_json::from_slice(bytes) {
        // In a key of an unknown type, the known fields may have other types.
        Ok(TypeOfKey { keytype: KeyType::Unknown }) => Ok(Key::default()),
        _ => Err(Skipped::CorruptKey(describe(&error))),
    })
}

/// Says where JSON is wrong. The library's message would repeat the record's text.
fn describe(error: &serde_json::Error) -> String {
    let what = if error.is_data() { "a field is missing or invalid" } else { "it is not JSON" };
    format!("{what} (column {})", error.column())
}

#[cfg(test)]
#[path = "replay_test.rs"]
mod tests;

#[cfg(test)]
#[path = "replay_prop.rs"]
mod props;
