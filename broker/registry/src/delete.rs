//! Deletes versions, subjects and contexts.
//!
//! A soft delete hides a version from its subject, and its id remains readable. Only a soft-deleted version
//! can be deleted permanently.

use crate::handle::Decision;
use crate::record::{KeyType, context_key, soft_delete_record, subject_key, subject_record};
use crate::state::Found;
use crate::subject::{self, context_of};
use crate::{Error, Record, Registry, Response, Version};
use serde_json::Map;

impl Registry {
    pub(crate) fn delete_version(
        &self,
        subject: &str,
        version: Version,
        permanent: bool,
    ) -> Result<Decision, Error> {
        let found = self.version(subject, version, true);
        let found = found.ok_or_else(|| self.version_not_found(subject, version, true))?;
        if found.entry.deleted && !permanent {
            return Err(Error::VersionSoftDeleted(subject.to_owned(), found.version));
        }
        self.require_writable(subject)?;
        if self.referrers(found, permanent).next().is_some() {
            return Err(Error::Referenced(subject.to_owned(), found.version));
        }
        if !permanent {
            return Ok(Decision::Done(vec![soft_delete_record(found)], Response::Number(found.version)));
        }
        if !found.entry.deleted {
            return Err(Error::VersionNotSoftDeleted(subject.to_owned(), found.version));
        }
        let mut records: Vec<Record> = self.hard_delete_records(found).collect();
        if self.versions(subject).nth(1).is_none() {
            records.extend(self.settings_tombstones(subject));
        }
        Ok(Decision::Done(records, Response::Number(found.version)))
    }

    pub(crate) fn delete_subject(&self, subject: &str, permanent: bool) -> Result<Decision, Error> {
        let highest =
            self.versions(subject).next_back().ok_or_else(|| Error::SubjectNotFound(subject.to_owned()))?;
        let versions: Vec<Found> =
            self.versions(subject).filter(|found| permanent || !found.entry.deleted).collect();
        if versions.is_empty() {
            return Err(Error::SubjectSoftDeleted(subject.to_owned()));
        }
        self.require_writable(subject)?;
        for found in &versions {
            if self.referrers(*found, permanent).any(|referrer| referrer.subject != subject) {
                return Err(Error::Referenced(subject.to_owned(), found.version));
            }
            if permanent && !found.entry.deleted {
                return Err(Error::SubjectNotSoftDeleted(subject.to_owned()));
            }
        }
        let records = if permanent {
            // A version may reference a lower one of its subject, so the highest goes first.
            let tombstones = versions.iter().rev().flat_map(|found| self.hard_delete_records(*found));
            tombstones.chain(self.settings_tombstones(subject)).collect()
        } else {
            // Compaction keeps only the last such record, so it also covers the versions of an earlier one.
            let fields = Map::from_iter([("version".to_owned(), highest.version.into())]);
            vec![subject_record(KeyType::DeleteSubject, subject, fields)]
        };
        Ok(Decision::Done(records, Response::Numbers(versions.iter().map(|found| found.version).collect())))
    }

    /// The ids of a deleted context remain assigned.
    pub(crate) fn delete_context(&self, name: &str) -> Result<Decision, Error> {
        let context = context_of(name);
        if self.ids.get(context).is_some_and(|ids| ids.has_versions()) {
            return Err(Error::ContextNotEmpty(subject::join(context, "")));
        }
        let records =
            if self.contexts.contains(context) { self.tombstones(context_key(context)) } else { Vec::new() };
        Ok(Decision::Done(records, Response::Empty))
    }

    /// A subject loses its mode and its config with its last version.
    fn settings_tombstones(&self, subject: &str) -> Vec<Record> {
        let present = [
            (KeyType::Mode, self.modes.contains_key(subject)),
            (KeyType::Config, self.configs.contains_key(subject)),
        ];
        let keys = present.into_iter().filter(|(_, is_present)| *is_present);
        keys.flat_map(|(keytype, _)| self.tombstones(subject_key(keytype, subject))).collect()
    }
}

#[cfg(test)]
#[path = "delete_test.rs"]
mod tests;
