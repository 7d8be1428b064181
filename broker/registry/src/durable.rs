//! The part of the registry that a new coordinator must load unchanged, in a form that can be compared.

use crate::content::Content;
use crate::ids::Assignment;
use crate::{Config, Mode, Registry};
use imbl::{OrdMap, OrdSet};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

#[derive(Debug, PartialEq)]
struct DurableRegistry<'a> {
    subjects: BTreeMap<&'a Arc<str>, BTreeMap<i32, DurableVersion<'a>>>,
    ids: BTreeMap<&'a String, &'a OrdMap<i32, Assignment>>,
    references: &'a OrdSet<(Arc<str>, i32, Arc<str>, i32)>,
    configs: BTreeMap<&'a String, &'a Config>,
    modes: &'a OrdMap<String, Mode>,
    contexts: &'a OrdSet<String>,
    version_count: usize,
    stored_bytes: usize,
}

/// Without the timestamp, because the record gets its own when it is appended.
#[derive(Debug, PartialEq)]
struct DurableVersion<'a> {
    id: i32,
    deleted: bool,
    content: &'a Content,
}

impl Registry {
    /// The state that a replay of this registry's own records restores, before and after compaction.
    pub fn durable_state(&self) -> impl Debug + PartialEq + '_ {
        let subjects = self.subjects.iter().map(|(subject, versions)| {
            let versions = versions.iter().map(|(version, entry)| {
                (*version, DurableVersion { id: entry.id, deleted: entry.deleted, content: &entry.content })
            });
            (subject, versions.collect())
        });
        DurableRegistry {
            subjects: subjects.collect(),
            ids: self.ids.iter().map(|(context, ids)| (context, ids.assignments())).collect(),
            references: &self.references,
            configs: self.configs.iter().map(|(subject, stored)| (subject, &stored.config)).collect(),
            modes: &self.modes,
            contexts: &self.contexts,
            version_count: self.version_count,
            stored_bytes: self.stored_bytes,
        }
    }
}
