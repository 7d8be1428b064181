//! Registers a schema: decides on the version in a check, and then assigns the id.

use crate::candidate::Candidate;
use crate::content::{Content, fingerprint};
use crate::entities::VERSION_PROPERTY;
use crate::ids::UNKNOWN;
use crate::limits::{
    MAX_CONTEXTS, MAX_IDS, MAX_RECORD_BYTES, MAX_STORED_BYTES, MAX_VERSIONS, MAX_VERSIONS_PER_SUBJECT,
};
use crate::record::{context_record, schema_key, schema_record};
use crate::references::Strictness;
use crate::state::Found;
use crate::subject::{DEFAULT_CONTEXT, context_of};
use crate::{Error, Mode, Record, Registry, SchemaInput};
use std::borrow::Cow;

/// The result of the check of a registration.
pub(crate) enum Registration<'a> {
    /// The subject already has the schema.
    Exists(Found<'a>),
    /// The schema may become this version.
    New(i32, Box<Candidate>),
}

impl Registry {
    pub(crate) fn check_registration(
        &self,
        subject: &str,
        input: &SchemaInput,
        normalize: bool,
    ) -> Result<Registration<'_>, Error> {
        let (config, mode) = (self.config_in_scope(subject), self.mode_in_scope(subject));
        let (id, version) = (input.imported_id(), input.version.unwrap_or(0));
        let latest = self.newest_first(subject, false).next();
        let has_text = input.text().is_some();
        let input = match latest {
            Some(latest) if !has_text && !mode.imports() => Cow::Owned(with_schema_of(latest, input)),
            _ => Cow::Borrowed(input),
        };
        let strictness = if id.is_some() { Strictness::Stored } else { Strictness::of(&config) };
        let (mut candidate, invalid_as_new) = match self.candidate(subject, &input, normalize, strictness) {
            Ok(candidate) => (candidate, None),
            Err(error) => match self.candidate(subject, &input, normalize, Strictness::Stored) {
                Ok(candidate) if latest.is_some() => (candidate, Some(with_remedy(error))),
                Ok(candidate) => (candidate, Some(error)),
                Err(_) => return Err(error),
            },
        };

        // Registering a schema again succeeds in every mode, so that serializers keep working.
        let existing = |candidate: &Candidate| {
            let versions = self.newest_first(subject, false).take(if version < 0 { 1 } else { usize::MAX });
            let versions = versions.filter(|found| id.is_none_or(|id| id == found.entry.id));
            self.search(
                candidate,
                versions.filter(|found| version <= 0 || (id.is_some() && found.version == version)),
            )
        };
        let searches_as_sent = mode.imports() || (has_text && !config.has_defaults_or_overrides());
        if searches_as_sent && let Some(found) = existing(&candidate) {
            return Ok(Registration::Exists(found));
        }
        if !mode.imports()
            && (candidate.inherit(&input, latest, &config) || !searches_as_sent)
            && let Some(found) = existing(&candidate)
        {
            return Ok(Registration::Exists(found));
        }
        self.require_writable(subject)?;
        match id {
            Some(_) if !mode.imports() => return Err(not_in_mode(subject, "import")),
            None if mode != Mode::ReadWrite => return Err(not_in_mode(subject, "read-write")),
            _ => invalid_as_new.map_or(Ok(()), Err)?,
        }

        if mode.imports() && version > 0 {
            return Ok(Registration::New(version, Box::new(candidate)));
        }
        let next = self.versions(subject).next_back().map_or(Some(1), |found| found.version.checked_add(1));
        let next = next.ok_or_else(|| limit("version numbers in a subject", i32::MAX as usize))?;
        if !mode.imports() {
            let inherits_version = input.metadata.is_none()
                && latest.is_some_and(|found| found.entry.content.property(VERSION_PROPERTY).is_some());
            if version != 0 || inherits_version || candidate.content.property(VERSION_PROPERTY).is_some() {
                let metadata = candidate.content.metadata.get_or_insert_default();
                metadata.properties.insert(VERSION_PROPERTY.to_owned(), next.to_string());
            }
            let earlier: Vec<Found> = self.newest_first(subject, false).collect();
            let violations = self.violations(&candidate, &config, &earlier);
            if !violations.is_empty() {
                return Err(Error::Incompatible(subject.to_owned(), violations));
            }
            if version > 0 && version != next {
                return Err(Error::InvalidSchema("Version is not one more than previous version".to_owned()));
            }
        }
        Ok(Registration::New(next, Box::new(candidate)))
    }

    /// The records that add a checked version.
    pub(crate) fn add_version(
        &self,
        subject: &str,
        version: i32,
        imported_id: Option<i32>,
        content: Content,
    ) -> Result<Vec<Record>, Error> {
        let context = context_of(subject);
        let id = self.id_for(context, imported_id, &content)?;
        let mut records = Vec::new();
        if context != DEFAULT_CONTEXT && !self.contexts.contains(context) {
            records.push(context_record(context));
        }
        if let Some(old) = self.at(subject, version) {
            let is_restored = old.entry.id == id && *old.entry.content == content;
            if !is_restored && (!old.entry.deleted || self.referrers(old, true).next().is_some()) {
                let text = format!("Overwrite of version {version} of subject {subject} is not permitted.");
                return Err(Error::NotPermitted(text));
            }
            records.extend(self.reservation(context, old.entry.id));
        }

        let (key, value) = schema_record(subject, version, id, content, false);
        let bytes = key.len() + value.as_ref().map_or(0, |value| value.len());
        if bytes > MAX_RECORD_BYTES {
            return Err(Error::TooLarge(format!(
                "Register operation failed because schema is too large: its record would have {bytes} bytes, \
                 and the limit is {MAX_RECORD_BYTES}"
            )));
        }
        let ids = self.ids.get(context);
        for (count, maximum, what) in [
            (self.versions(subject).count() + 1, MAX_VERSIONS_PER_SUBJECT, "versions in a subject"),
            (self.version_count + 1, MAX_VERSIONS, "versions"),
            (self.stored_bytes + bytes, MAX_STORED_BYTES, "bytes of schemas"),
            (ids.map_or(0, |ids| ids.count()) + 1, MAX_IDS, "ids in a context"),
            (if ids.is_none() { self.ids.len() + 1 } else { 0 }, MAX_CONTEXTS, "contexts"),
        ] {
            if count > maximum {
                return Err(limit(what, maximum));
            }
        }
        records.push((key, value));

        // As in Confluent's registry, the new version replaces soft-deleted ones with its id.
        for old in self.versions(subject).filter(|old| old.version < version && old.entry.id == id) {
            if old.entry.deleted && self.defines_id(old) && self.referrers(old, true).next().is_none() {
                records.extend(self.tombstones(schema_key(subject, old.version)));
            }
        }
        Ok(records)
    }

    /// The imported id, or the id that the content has in the context, or the next one.
    fn id_for(&self, context: &str, imported_id: Option<i32>, content: &Content) -> Result<i32, Error> {
        let Some(ids) = self.ids.get(context) else { return Ok(imported_id.unwrap_or(1)) };
        let guid = content.guid();
        // MD5 has collisions, so a stored schema is compared in full.
        let stands_for_content = |id| {
            let stored = self.with_id(context, id).find(|found| self.defines_id(*found));
            stored.map(|found| *found.entry.content == *content)
        };
        let Some(id) = imported_id else {
            let existing = ids.with_guid(guid).filter(|id| stands_for_content(*id) == Some(true)).last();
            let next = ids.highest().max(0).checked_add(1);
            return existing.or(next).ok_or_else(|| limit("as the highest id", i32::MAX as usize));
        };
        let is_allowed = stands_for_content(id).unwrap_or_else(|| {
            let allowed = [UNKNOWN, fingerprint(&content.schema_type, guid)];
            ids.assignment(id).is_none_or(|known| allowed.contains(&known.fingerprint))
        });
        if !is_allowed {
            return Err(Error::NotPermitted(format!("Overwrite new schema with id {id} is not permitted.")));
        }
        Ok(id)
    }
}

fn with_schema_of(latest: Found, input: &SchemaInput) -> SchemaInput {
    let content = &latest.entry.content;
    SchemaInput {
        schema: Some(content.text.clone()),
        schema_type: Some(content.schema_type.clone()),
        references: content.references.clone(),
        ..input.clone()
    }
}

/// Adds the remedy to the error of a schema that is valid only as a stored one, as a subject's adopted
/// versions may be.
fn with_remedy(error: Error) -> Error {
    let Error::InvalidSchema(message) = error else { return error };
    Error::InvalidSchema(format!("{message} (the config validateNewSchemas=false accepts this schema)"))
}

fn not_in_mode(subject: &str, mode: &str) -> Error {
    Error::NotPermitted(format!("Subject {subject} is not in {mode} mode"))
}

pub(crate) fn limit(what: &str, maximum: usize) -> Error {
    Error::NotPermitted(format!("The registry has reached its limit of {maximum} {what}"))
}

#[cfg(test)]
#[path = "register_test.rs"]
mod tests;
