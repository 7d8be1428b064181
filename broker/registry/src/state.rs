//! The tables of the registry, and the basic ways to read them.

use crate::content::Content;
use crate::ids::Ids;
use crate::subject::context_of;
use crate::{Config, Guid, Level, Mode, SchemaInfo, Version};
use bytes::Bytes;
use imbl::{OrdMap, OrdSet};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The settings that do not come from the topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The compatibility level where no config gives one.
    pub default_level: Level,
}

/// The state after the replayed records. A clone takes constant time and shares the tables.
#[derive(Clone, Default)]
pub struct Registry {
    pub(crate) settings: Settings,
    /// The versions of each subject that has any.
    pub(crate) subjects: OrdMap<Arc<str>, Arc<BTreeMap<i32, Arc<Entry>>>>,
    /// The ids of each context.
    pub(crate) ids: OrdMap<String, Ids>,
    /// The subject and version of the target of each reference, and then of its source.
    pub(crate) references: OrdSet<(Arc<str>, i32, Arc<str>, i32)>,
    /// By subject or context. The default context has the empty name.
    pub(crate) configs: OrdMap<String, Arc<StoredConfig>>,
    pub(crate) modes: OrdMap<String, Mode>,
    /// The contexts that have a record.
    pub(crate) contexts: OrdSet<String>,
    /// A key as this registry writes it, with each other spelling that has a value in the topic. Compaction
    /// compares bytes, so a delete needs a tombstone for each.
    pub(crate) spellings: OrdSet<(Bytes, Bytes)>,
    /// The `seq` of the last accepted record that Redpanda wrote.
    pub(crate) last_seq: Option<i64>,
    pub(crate) version_count: usize,
    /// The size of the records of all versions.
    pub(crate) stored_bytes: usize,
}

/// One version of a subject.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub id: i32,
    pub deleted: bool,
    pub timestamp_ms: i64,
    pub content: Arc<Content>,
    pub guid: Guid,
    pub fingerprint: Guid,
    pub record_bytes: usize,
    /// The record's value, if it may have fields that `content` lacks. A soft delete writes them again.
    pub original: Option<Bytes>,
}

impl Entry {
    /// Whether a request would treat the two alike.
    pub fn is_same(&self, other: &Entry) -> bool {
        (self.id, self.deleted, self.fingerprint) == (other.id, other.deleted, other.fingerprint)
    }
}

/// A config with its record.
pub(crate) struct StoredConfig {
    pub config: Config,
    /// The value of the record, which may have unknown fields. Only an update parses them.
    pub value: Bytes,
}

/// An entry with its position.
#[derive(Clone, Copy)]
pub(crate) struct Found<'a> {
    pub subject: &'a str,
    pub version: i32,
    pub entry: &'a Entry,
}

impl Found<'_> {
    pub fn info(self) -> SchemaInfo {
        let content = &self.entry.content;
        SchemaInfo {
            subject: Some(self.subject.to_owned()),
            version: Some(self.version),
            id: self.entry.id,
            guid: self.entry.guid.to_string(),
            schema_type: content.schema_type.clone(),
            references: content.references.clone(),
            metadata: content.metadata.clone(),
            rule_set: content.rule_set.clone(),
            schema: content.text.clone(),
            max_id: None,
            ts: Some(self.entry.timestamp_ms),
            deleted: Some(self.entry.deleted),
            aliases: Vec::new(),
        }
    }
}

impl Registry {
    /// The registry of an empty topic.
    pub fn new(settings: Settings) -> Registry {
        Registry { settings, ..Registry::default() }
    }

    /// The number of subjects, soft-deleted ones included.
    pub fn subject_count(&self) -> usize {
        self.subjects.len()
    }

    /// The number of versions of all subjects, soft-deleted ones included.
    pub fn schema_count(&self) -> usize {
        self.version_count
    }

    /// All versions of a subject, in ascending order.
    pub(crate) fn versions<'a>(
        &'a self,
        subject: &str,
    ) -> impl DoubleEndedIterator<Item = Found<'a>> + use<'a> {
        self.subjects.get_key_value(subject).into_iter().flat_map(|(subject, versions)| {
            versions.iter().map(move |(&version, entry)| Found { subject, version, entry })
        })
    }

    /// The versions of a subject that are not soft-deleted, or all if `deleted`, in descending order.
    pub(crate) fn newest_first<'a>(
        &'a self,
        subject: &str,
        deleted: bool,
    ) -> impl Iterator<Item = Found<'a>> + use<'a> {
        self.versions(subject).rev().filter(move |found| deleted || !found.entry.deleted)
    }

    pub(crate) fn has_subject(&self, subject: &str, deleted: bool) -> bool {
        self.newest_first(subject, deleted).next().is_some()
    }

    /// A version, soft-deleted or not.
    pub(crate) fn at(&self, subject: &str, version: i32) -> Option<Found<'_>> {
        let (subject, versions) = self.subjects.get_key_value(subject)?;
        Some(Found { subject, version, entry: versions.get(&version)? })
    }

    /// A version, which may be soft-deleted if `deleted`. The latest version is never soft-deleted.
    pub(crate) fn version(&self, subject: &str, version: Version, deleted: bool) -> Option<Found<'_>> {
        match version {
            Version::Latest => self.newest_first(subject, false).next(),
            Version::Number(number) => {
                self.at(subject, number).filter(|found| deleted || !found.entry.deleted)
            }
        }
    }

    /// The versions that have an id.
    pub(crate) fn with_id<'a>(&'a self, context: &str, id: i32) -> impl Iterator<Item = Found<'a>> + use<'a> {
        let versions = self.ids.get(context).into_iter().flat_map(move |ids| ids.versions(id));
        versions.filter_map(|(subject, version)| self.at(subject, version))
    }

    /// Whether the version has the schema that its id stands for. Only the data of another registry can have
    /// one that does not.
    pub(crate) fn defines_id(&self, found: Found) -> bool {
        let assignment =
            self.ids.get(context_of(found.subject)).and_then(|ids| ids.assignment(found.entry.id));
        assignment.is_some_and(|known| known.fingerprint == found.entry.fingerprint)
    }

    /// The versions that reference `target`, soft-deleted ones too if `deleted`.
    pub(crate) fn referrers<'a>(
        &'a self,
        target: Found<'a>,
        deleted: bool,
    ) -> impl Iterator<Item = Found<'a>> {
        self.references
            .range((Arc::from(target.subject), target.version, Arc::from(""), i32::MIN)..)
            .take_while(move |reference| &*reference.0 == target.subject && reference.1 == target.version)
            .filter_map(|(_, _, subject, version)| self.at(subject, *version))
            .filter(move |found| deleted || !found.entry.deleted)
    }
}
