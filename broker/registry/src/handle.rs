//! Authorizes each request and passes it to the code that decides on it.

use crate::access::{may_read, require};
use crate::check::Task;
use crate::limits::MAX_SEARCHED_CONTEXTS;
use crate::lists::Filter;
use crate::subject::{self, normalize};
use crate::{
    Action, Authorize, Check, Error, Record, Registry, Request, Resource, Response, SchemaInfo, SchemaInput,
};

/// What the caller does next for a request.
pub enum Step {
    /// It appends the records, and responds when they and all earlier ones are committed.
    Done(Outcome),
    /// It runs the check, and passes the result to [`Registry::finish`].
    Check(Check),
}

/// The end of a request.
#[derive(Debug)]
pub struct Outcome {
    /// The records to append, in order. The registry has replayed them. If only the first few reach the
    /// log, the state that a load builds from it is valid too.
    pub records: Vec<Record>,
    /// The response. A request that fails has no records.
    pub response: Result<Response, Error>,
}

/// A step whose records the registry has not replayed yet.
pub(crate) enum Decision {
    Done(Vec<Record>, Response),
    Check(Box<Task>),
}

impl From<Response> for Decision {
    fn from(response: Response) -> Decision {
        Decision::Done(Vec::new(), response)
    }
}

impl From<Task> for Decision {
    fn from(task: Task) -> Decision {
        Decision::Check(Box::new(task))
    }
}

impl Registry {
    /// Starts a request. It parses no schema.
    pub fn handle(&mut self, request: Request, authorize: Authorize, now_ms: i64) -> Step {
        let decision = self.decide(request, authorize);
        self.step(decision, now_ms)
    }

    pub(crate) fn step(&mut self, decision: Result<Decision, Error>, now_ms: i64) -> Step {
        let (mut records, response) = match decision {
            Ok(Decision::Check(task)) => return Step::Check(Check::new(self, task)),
            Ok(Decision::Done(records, response)) => (records, Ok(response)),
            Err(error) => (Vec::new(), Err(error)),
        };
        if !records.is_empty() {
            let unreserved =
                self.ids.iter().flat_map(|(context, ids)| ids.unreserved().map(move |id| (context, id)));
            let reservations: Vec<Record> =
                unreserved.filter_map(|(context, id)| self.reservation(context, id)).collect();
            records.splice(..0, reservations);
        }
        for (key, value) in &records {
            // Only Redpanda's values depend on the offset. The soft delete of an adopted version with a
            // duplicate id is applied too, although the replay reports it.
            let _ = self.replay(0, now_ms, Some(key), value.as_deref());
        }
        Step::Done(Outcome { records, response })
    }

    /// A right on a subject holds in every context. So the first use of a context needs a right on the
    /// registry, or one client could use up the limits on contexts and configs.
    fn is_in_new_context(&self, subject: &str) -> bool {
        let context = subject::context_of(subject);
        context != subject::DEFAULT_CONTEXT && !self.ids.contains_key(context)
    }

    fn decide(&self, request: Request, authorize: Authorize) -> Result<Decision, Error> {
        let open = |subject: &str, action| self.authorized_subject(subject, action, authorize);
        let scope = |subject, action| self.authorized_scope(subject, action, authorize);
        Ok(match request {
            Request::Resolve(selector) => {
                Response::Resolved(Box::new(self.resolve(selector, authorize)?)).into()
            }
            Request::SchemaById { id, subject, view, fetch_max_id } => {
                self.schema_by_id(id, subject.as_deref(), &view, fetch_max_id, authorize)?
            }
            Request::SchemaByGuid { guid, view } => {
                let found = self.by_guid(&guid, authorize)?;
                self.present(
                    &view,
                    found,
                    SchemaInfo { subject: None, version: None, ..found.info() },
                    authorize,
                )?
            }
            Request::IdsOfGuid { guid } => Response::ContextIds(self.ids_of_guid(&guid, authorize)).into(),
            Request::SubjectsOfId { id, subject, deleted, page } => {
                let versions = self.versions_of_id(id, subject.as_deref(), deleted, authorize)?;
                Response::Names(page.of(versions).map(|version| version.subject).collect()).into()
            }
            Request::VersionsOfId { id, subject, deleted, page } => {
                let versions = self.versions_of_id(id, subject.as_deref(), deleted, authorize)?;
                Response::SubjectVersions(page.of(versions).collect()).into()
            }
            Request::Schemas { prefix, deleted, latest_only, aliases, rule_type, page } => {
                let filter = Filter { prefix, deleted, latest_only, aliases, rule_type };
                Response::Schemas(self.list_schemas(&filter, page, authorize)?).into()
            }
            Request::Subjects { prefix, deleted, page } => {
                Response::Names(self.list_subjects(&prefix, deleted, page, authorize)).into()
            }
            Request::Versions { subject, deleted, deleted_as_negative, page } => {
                let versions =
                    self.list_versions(&open(&subject, Action::Read)?, deleted, deleted_as_negative)?;
                Response::Numbers(page.of(versions).collect()).into()
            }
            Request::SchemaByVersion { subject, version, deleted, view } => {
                let found = self.by_version(&open(&subject, Action::Read)?, version, deleted, authorize)?;
                self.present(&view, found, found.info(), authorize)?
            }
            Request::SchemaByMetadata { subject, properties, deleted, view } => {
                let found = self.by_metadata(&open(&subject, Action::Read)?, &properties, deleted)?;
                self.present(&view, found, found.info(), authorize)?
            }
            Request::ReferencedBy { subject, version, deleted, page } => {
                let found = self.by_version(&open(&subject, Action::Read)?, version, true, authorize)?;
                Response::Numbers(page.of(self.referring_ids(found, deleted, authorize)).collect()).into()
            }
            Request::Lookup { subject, schema, normalize, deleted, view } => {
                let subject = open(&subject, Action::Read)?;
                self.require_references(&subject, &schema, authorize)?;
                let others = self.lookup_fallbacks(&subject, &schema, authorize);
                Task::Lookup { subject, others, input: *schema, normalize, deleted, view }.into()
            }
            Request::Register { subject, schema, normalize, view } => {
                let subject = open(&subject, Action::Write)?;
                self.admit_registration(&subject, &schema, authorize)?;
                let denial = self.require_compared_references(&subject, None, authorize).err();
                Task::Register { subject, input: *schema, normalize, view, denial }.into()
            }
            Request::Compatibility { subject, version, schema, normalize, verbose } => {
                let subject = open(&subject, Action::Read)?;
                self.require_references(&subject, &schema, authorize)?;
                self.require_compared_references(&subject, version, authorize)?;
                Task::Compatibility { subject, version, input: *schema, normalize, verbose }.into()
            }
            Request::DeleteVersion { subject, version, permanent } => {
                self.delete_version(&open(&subject, Action::Delete)?, version, permanent)?
            }
            Request::DeleteSubject { subject, permanent } => {
                self.delete_subject(&open(&subject, Action::Delete)?, permanent)?
            }
            Request::GetConfig { subject, default_to_global } => {
                let scope = scope(subject, Action::Read)?;
                let config =
                    if default_to_global { Some(self.config_in_scope(&scope)) } else { self.config(&scope) };
                Response::Config(Box::new(config.ok_or(Error::ConfigNotFound(scope))?)).into()
            }
            Request::SetConfig { subject, update } => {
                let scope = scope(subject, Action::Configure)?;
                update.alias().map_or(Ok(()), |alias| self.admit_alias(&scope, alias, authorize))?;
                self.set_config(&scope, &update)?
            }
            Request::DeleteConfig { subject } => self.delete_config(&scope(subject, Action::Configure)?)?,
            Request::GetMode { subject, default_to_global } => {
                let scope = scope(subject, Action::Read)?;
                let mode =
                    if default_to_global { Some(self.mode_in_scope(&scope)) } else { self.mode(&scope) };
                Response::Mode(Some(mode.ok_or(Error::ModeNotFound(scope))?)).into()
            }
            Request::SetMode { subject, mode, force } => {
                self.set_mode(&scope(subject, Action::Configure)?, mode, force, authorize)?
            }
            Request::DeleteMode { subject, recursive } => {
                self.delete_mode(&scope(subject, Action::Configure)?, recursive, authorize)?
            }
            Request::Contexts { prefix, page } => {
                Response::Names(page.of(self.list_contexts(&prefix, authorize)).collect()).into()
            }
            Request::DeleteContext { context } => {
                require(authorize, Resource::Registry, Action::Delete)?;
                self.delete_context(&normalize(&context))?
            }
        })
    }

    /// The subject, or the target of its alias, if the client may perform `action` on both.
    pub(crate) fn authorized_subject(
        &self,
        subject: &str,
        action: Action,
        authorize: Authorize,
    ) -> Result<String, Error> {
        let (named, target) = (normalize(subject), self.follow_alias(subject));
        require(authorize, Resource::Subject(&named), action)?;
        if target != named {
            require(authorize, Resource::Subject(&target), action)?;
        }
        Ok(target)
    }

    /// An alias redirects the reads, registrations and deletes of other clients, which may have more rights.
    /// So the client that sets it must be allowed to do the same with the target, and to configure it.
    fn admit_alias(&self, scope: &str, alias: &str, authorize: Authorize) -> Result<(), Error> {
        let target = subject::relative_to(scope, alias);
        let target = self.authorized_scope(Some(target), Action::Configure, authorize)?;
        for action in [Action::Read, Action::Write, Action::Delete] {
            require(authorize, Resource::Subject(&target), action)?;
        }
        if self.is_in_new_context(&target) {
            require(authorize, Resource::Registry, Action::Write)?;
        }
        Ok(())
    }

    /// The subject or context of a config or mode, if the client may perform `action` on it.
    fn authorized_scope(
        &self,
        subject: Option<String>,
        action: Action,
        authorize: Authorize,
    ) -> Result<String, Error> {
        let scope = normalize(&subject.unwrap_or_default());
        let resource =
            if subject::is_context(&scope) { Resource::Registry } else { Resource::Subject(&scope) };
        require(authorize, resource, action)?;
        if action == Action::Configure && self.is_in_new_context(&scope) {
            require(authorize, Resource::Registry, action)?;
        }
        Ok(scope)
    }

    /// The subjects of the same name in other contexts in which the client may look up `schema`.
    fn lookup_fallbacks(&self, subject: &str, schema: &SchemaInput, authorize: Authorize) -> Vec<String> {
        (self.in_other_contexts(subject).into_iter())
            .filter(|other| may_read(authorize, other))
            .take(MAX_SEARCHED_CONTEXTS)
            .filter(|other| self.require_references(other, schema, authorize).is_ok())
            .collect()
    }

    /// The checks of a registration that precede the parsing of its schema.
    fn admit_registration(
        &self,
        subject: &str,
        schema: &SchemaInput,
        authorize: Authorize,
    ) -> Result<(), Error> {
        // The response may quote an earlier version.
        require(authorize, Resource::Subject(subject), Action::Read)?;
        if schema.imported_id().is_some() || self.is_in_new_context(subject) {
            require(authorize, Resource::Registry, Action::Write)?;
        }
        self.require_references(subject, schema, authorize)?;
        schema.rule_set.iter().try_for_each(|rules| rules.validate())?;
        subject::validate(subject)
    }
}

#[cfg(test)]
#[path = "handle_test.rs"]
mod tests;
