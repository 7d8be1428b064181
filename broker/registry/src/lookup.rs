//! Finds one schema: by id, by GUID, by version or by metadata.

use crate::access::may_read;
use crate::check::Task;
use crate::content::Content;
use crate::handle::Decision;
use crate::record::AVRO;
use crate::state::{Entry, Found};
use crate::subject::{self, DEFAULT_CONTEXT, context_of};
use crate::{
    Action, Authorize, ContextId, Error, Guid, Registry, Resolved, Response, SchemaInfo, Selector,
    SubjectVersion, Version, View,
};
use std::collections::BTreeSet;

impl View {
    fn has_format(&self, name: &str) -> bool {
        self.format.as_ref().is_some_and(|format| format.eq_ignore_ascii_case(name))
    }

    /// Whether the response has the schema as a Protobuf descriptor. Confluent's registry ignores a format
    /// that it does not know for the schema type.
    pub(crate) fn serializes(&self, content: &Content) -> bool {
        self.has_format("serialized") && content.schema_type == "PROTOBUF"
    }

    /// Whether the response may have the contents of referenced schemas. It then needs the right to read
    /// them, so a cache must not serve it to another client.
    pub fn may_inline_references(&self) -> bool {
        self.has_format("resolved")
    }

    pub(crate) fn inlines_references(&self, content: &Content) -> bool {
        self.may_inline_references() && content.schema_type == AVRO && !content.references.is_empty()
    }
}

impl Registry {
    /// Responds with `info`, which shows `found`.
    pub(crate) fn present(
        &self,
        view: &View,
        found: Found,
        mut info: SchemaInfo,
        authorize: Authorize,
    ) -> Result<Decision, Error> {
        if view.qualified_references {
            for reference in &mut info.references {
                reference.subject = subject::relative_to(found.subject, &reference.subject);
            }
        }
        let info = Box::new(info);
        let content = &found.entry.content;
        if view.inlines_references(content) {
            self.require_readable([(found.subject, &content.references[..])], authorize)?;
        } else if !view.serializes(content) {
            return Ok(Response::Schema(info).into());
        }
        let at = SubjectVersion { subject: found.subject.to_owned(), version: found.version };
        Ok(Task::Format { at, info, view: view.clone() }.into())
    }

    /// Normalizes a subject, and replaces an alias with its target. An alias of an alias is not followed.
    pub(crate) fn follow_alias(&self, subject: &str) -> String {
        let subject = subject::normalize(subject);
        match self.configs.get(&subject).and_then(|stored| stored.config.alias.as_deref()) {
            Some(alias) if !alias.is_empty() && !subject::is_context(&subject) => {
                subject::relative_to(&subject, alias)
            }
            _ => subject,
        }
    }

    /// As [`Registry::follow_alias`], but only an alias that the client may read counts.
    fn follow_readable_alias(&self, subject: &str, authorize: Authorize) -> String {
        let (named, target) = (subject::normalize(subject), self.follow_alias(subject));
        if target == named || may_read(authorize, &named) { target } else { named }
    }

    /// The subjects that a read tries after one of the default context: those of its name in the others.
    pub(crate) fn in_other_contexts(&self, subject: &str) -> Vec<String> {
        if context_of(subject) != DEFAULT_CONTEXT {
            return Vec::new();
        }
        let contexts = self.ids.keys().filter(|context| *context != DEFAULT_CONTEXT);
        let subjects = contexts.map(|context| subject::join(context, subject));
        subjects.filter(|other| self.subjects.contains_key(other.as_str())).collect()
    }

    /// A version with the id that the client may read. It is in `subject` if that has the id.
    fn by_id(&self, id: i32, subject: Option<&str>, authorize: Authorize) -> Result<Found<'_>, Error> {
        let subject = self.follow_readable_alias(subject.unwrap_or_default(), authorize);
        let in_subject = |subject: &str| {
            let found = self.newest_first(subject, true).find(|found| found.entry.id == id);
            found.filter(|found| may_read(authorize, found.subject))
        };
        if !subject::is_context(&subject) {
            let in_others = || self.in_other_contexts(&subject).iter().find_map(|other| in_subject(other));
            if let Some(found) = in_subject(&subject).or_else(in_others) {
                return Ok(found);
            }
        }
        let versions = self.with_id(context_of(&subject), id).filter(|found| self.defines_id(*found));
        first_readable(versions, &id.to_string(), authorize)
    }

    pub(crate) fn schema_by_id(
        &self,
        id: i32,
        subject: Option<&str>,
        view: &View,
        fetch_max_id: bool,
        authorize: Authorize,
    ) -> Result<Decision, Error> {
        let found = self.by_id(id, subject, authorize)?;
        let mut info = found.info();
        match subject.map(|subject| self.follow_readable_alias(subject, authorize)) {
            None => (info.subject, info.version) = (None, None),
            // Confluent's registry tries the other subjects only in the default context.
            Some(named)
                if context_of(&named) != DEFAULT_CONTEXT && !subject::covers(&named, found.subject) =>
            {
                return Err(Error::SchemaNotFound(Some(id.to_string())));
            }
            Some(_) => {}
        }
        if fetch_max_id {
            info.max_id = self.ids.get(context_of(found.subject)).map(|ids| ids.highest());
        }
        self.present(view, found, info, authorize)
    }

    /// The versions with a GUID, by context and id.
    fn with_guid<'a>(&'a self, guid: &str) -> impl Iterator<Item = Found<'a>> + use<'a> {
        Guid::parse(guid).into_iter().flat_map(move |guid| {
            let ids = self
                .ids
                .iter()
                .flat_map(move |(context, ids)| ids.with_guid(guid).map(move |id| (context, id)));
            ids.flat_map(|(context, id)| self.with_id(context, id))
                .filter(move |found| found.entry.guid == guid)
        })
    }

    pub(crate) fn by_guid(&self, guid: &str, authorize: Authorize) -> Result<Found<'_>, Error> {
        first_readable(self.with_guid(guid), guid, authorize)
    }

    pub(crate) fn ids_of_guid(&self, guid: &str, authorize: Authorize) -> Vec<ContextId> {
        let readable = self.with_guid(guid).filter(|found| may_read(authorize, found.subject));
        let mut ids: Vec<_> = readable.map(|found| (context_of(found.subject), found.entry.id)).collect();
        ids.dedup_by_key(|(context, _)| *context);
        ids.into_iter().map(|(context, id)| ContextId { context: context.to_owned(), id }).collect()
    }

    /// The highest version with the id in each subject that the client may read.
    pub(crate) fn versions_of_id(
        &self,
        id: i32,
        subject: Option<&str>,
        deleted: bool,
        authorize: Authorize,
    ) -> Result<Vec<SubjectVersion>, Error> {
        let found = self.by_id(id, subject, authorize).map_err(|error| match error {
            Error::SchemaNotFound(_) => Error::SchemaNotFound(None),
            other => other,
        })?;
        Ok(self.holders(found, &|entry| deleted || !entry.deleted, authorize))
    }

    /// The subjects that have the schema with the id, and that the client may read. A cache may serve the
    /// schema to a client that may read one of them.
    pub fn subjects_with_schema(&self, id: i32, subject: Option<&str>, authorize: Authorize) -> Vec<String> {
        let Ok(found) = self.by_id(id, subject, authorize) else { return Vec::new() };
        let holders = self.holders(found, &|entry| has_schema(entry, found), authorize);
        holders.into_iter().map(|at| at.subject).collect()
    }

    /// In each subject that the client may read, the highest version with the id of `of` that `counts`.
    fn holders(
        &self,
        of: Found,
        counts: &dyn Fn(&Entry) -> bool,
        authorize: Authorize,
    ) -> Vec<SubjectVersion> {
        let mut versions: Vec<SubjectVersion> = Vec::new();
        for Found { subject, version, entry } in self.with_id(context_of(of.subject), of.entry.id) {
            match versions.last_mut() {
                _ if !counts(entry) => {}
                Some(last) if last.subject == subject => last.version = version,
                _ if may_read(authorize, subject) => {
                    versions.push(SubjectVersion { subject: subject.to_owned(), version })
                }
                _ => {}
            }
        }
        versions
    }

    pub(crate) fn by_version(
        &self,
        subject: &str,
        version: Version,
        deleted: bool,
        authorize: Authorize,
    ) -> Result<Found<'_>, Error> {
        let in_others = || {
            let mut others =
                self.in_other_contexts(subject).into_iter().filter(|other| may_read(authorize, other));
            others.find_map(|other| self.version(&other, version, deleted))
        };
        let found = self.version(subject, version, deleted).or_else(in_others);
        found.ok_or_else(|| self.version_not_found(subject, version, deleted))
    }

    pub(crate) fn version_not_found(&self, subject: &str, version: Version, deleted: bool) -> Error {
        if self.has_subject(subject, deleted) {
            Error::VersionNotFound(version.number())
        } else {
            Error::SubjectNotFound(subject.to_owned())
        }
    }

    pub(crate) fn by_metadata(
        &self,
        subject: &str,
        properties: &[(String, String)],
        deleted: bool,
    ) -> Result<Found<'_>, Error> {
        if !self.has_subject(subject, deleted) {
            return Err(Error::SubjectNotFound(subject.to_owned()));
        }
        let found = self.newest_first(subject, deleted).find(|found| {
            let content = &found.entry.content;
            content.metadata.is_some()
                && properties.iter().all(|(name, value)| content.property(name) == Some(value))
        });
        found.ok_or(Error::SchemaNotFound(None))
    }

    fn select(&self, selector: &Selector, authorize: Authorize) -> Result<Found<'_>, Error> {
        match selector {
            Selector::Id { id, subject } => self.by_id(*id, subject.as_deref(), authorize),
            Selector::Guid(guid) => self.by_guid(guid, authorize),
            Selector::Version { subject, version } => {
                let subject = self.authorized_subject(subject, Action::Read, authorize)?;
                self.by_version(&subject, *version, false, authorize)
            }
        }
    }

    /// The subjects of the dependencies in the response to [`Request::Resolve`](crate::Request::Resolve). A
    /// cache may serve that response only to a client that may read them all.
    pub fn referenced_subjects(&self, selector: &Selector, authorize: Authorize) -> Vec<String> {
        let found = self.select(selector, authorize);
        let used = found.and_then(|found| self.dependencies(found.subject, &found.entry.content.references));
        let subjects = used.unwrap_or_default().versions.into_iter().map(|(_, found)| found.subject);
        BTreeSet::from_iter(subjects).into_iter().map(str::to_owned).collect()
    }

    pub(crate) fn resolve(&self, selector: Selector, authorize: Authorize) -> Result<Resolved, Error> {
        let found = self.select(&selector, authorize)?;
        let content = &found.entry.content;
        self.require_readable([(found.subject, &content.references[..])], authorize)?;
        let dependencies = self.dependencies(found.subject, &content.references)?;
        let subjects = |counts: &dyn Fn(&Entry) -> bool| {
            self.holders(found, counts, authorize).into_iter().map(|at| at.subject).collect()
        };
        Ok(Resolved {
            id: found.entry.id,
            guid: found.entry.guid.to_string(),
            version: matches!(selector, Selector::Version { .. }).then_some(found.version),
            schema_type: content.schema_type.clone(),
            text: content.text.clone(),
            dependencies: dependencies
                .texts()
                .into_iter()
                .map(|(name, text)| (name.into(), text.into()))
                .collect(),
            subjects: subjects(&|entry| has_schema(entry, found)),
            live_subjects: subjects(&|entry| !entry.deleted),
        })
    }
}

/// Whether a version with the id of `of` also has its schema. In the data of another registry it may not, and
/// the right to read its subject must not count for `of`.
fn has_schema(entry: &Entry, of: Found) -> bool {
    entry.fingerprint == of.entry.fingerprint
}

/// The first version that the client may read. The error does not name a subject.
fn first_readable<'a>(
    versions: impl Iterator<Item = Found<'a>>,
    name: &str,
    authorize: Authorize,
) -> Result<Found<'a>, Error> {
    let mut versions = versions.peekable();
    if versions.peek().is_none() {
        return Err(Error::SchemaNotFound(Some(name.to_owned())));
    }
    let denied =
        || Error::Forbidden(format!("User is denied operation Read on the subjects of schema {name}"));
    versions.find(|found| may_read(authorize, found.subject)).ok_or_else(denied)
}

#[cfg(test)]
#[path = "lookup_test.rs"]
mod tests;
