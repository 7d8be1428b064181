//! A model of the registry's versions, compatibility levels and modes: the response to each delete and each
//! change of a setting, the state after each write, and the responses to reads. Errors are compared by code.

use super::{SUBJECTS, context_of, level, mode, read};
use crate::check::{Checked, Required};
use registry::{
    Config, Deleted, Error, Level, Mode, Page, Registry, Request, Response, SchemaInfo, SchemaInput,
    SubjectVersion, Version, View,
};
use std::collections::{BTreeMap, BTreeSet};

const SUBJECT_NOT_FOUND: u32 = 40401;
const VERSION_NOT_FOUND: u32 = 40402;
const SCHEMA_NOT_FOUND: u32 = 40403;
const SUBJECT_SOFT_DELETED: u32 = 40404;
const SUBJECT_NOT_SOFT_DELETED: u32 = 40405;
const VERSION_SOFT_DELETED: u32 = 40406;
const VERSION_NOT_SOFT_DELETED: u32 = 40407;
const NOT_PERMITTED: u32 = 42205;
const REFERENCED: u32 = 42206;
const CONTEXT_NOT_EMPTY: u32 = 42211;

/// A subject and a version.
type Key = (String, i32);

#[derive(Debug, PartialEq)]
struct Stored {
    id: i32,
    text: String,
    references: Vec<Key>,
    is_deleted: bool,
}

/// The default context, whose name is empty, always has a level and a mode.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Expected {
    versions: BTreeMap<Key, Stored>,
    levels: BTreeMap<String, Level>,
    modes: BTreeMap<String, Mode>,
}

fn reject_if(condition: bool, code: u32) -> Result<(), u32> {
    if condition { Err(code) } else { Ok(()) }
}

fn config(level: Level) -> Response {
    Response::Config(Box::new(Config { compatibility_level: Some(level), ..Config::default() }))
}

fn check_read(registry: &mut Registry, request: Request, expected: Result<Response, u32>) -> Checked {
    ensure_eq!(read(registry, request.clone()).map_err(|it| it.code()), expected, "{request:?}");
    Ok(())
}

impl Expected {
    /// The state that the registry shows to clients.
    pub(super) fn read_from(registry: &mut Registry) -> Checked<Expected> {
        let (prefix, page, mut state) = (":*:".into(), Page::default(), Expected::default());
        let request = Request::Schemas {
            prefix,
            deleted: true,
            latest_only: false,
            aliases: false,
            rule_type: None,
            page,
        };
        let Ok(Response::Schemas(all)) = read(registry, request) else {
            fail!("the registry lists no schemas")
        };
        ensure_eq!(registry.schema_count(), all.len());
        all.into_iter().try_for_each(|info| state.insert(info))?;
        for scope in SUBJECTS[1..].iter().chain(&["", ":.c:"]) {
            state.levels.extend(level(registry, scope, false).map(|it| (scope.to_string(), it)));
            state.modes.extend(mode(registry, scope, false).map(|it| (scope.to_string(), it)));
        }
        Ok(state)
    }

    fn insert(&mut self, info: SchemaInfo) -> Checked {
        let references = info.references.into_iter().map(|it| (it.subject, it.version)).collect();
        let stored =
            Stored { id: info.id, text: info.schema, references, is_deleted: info.deleted == Some(true) };
        self.versions.insert(info.subject.zip(info.version).required()?, stored);
        Ok(())
    }

    /// The live versions of a subject in ascending order, with the soft-deleted ones if `deleted`.
    fn of(&self, subject: &str, deleted: bool) -> Vec<(&Key, &Stored)> {
        self.versions.iter().filter(|(key, it)| key.0 == subject && (deleted || !it.is_deleted)).collect()
    }

    fn referrers(&self, key: &Key, deleted: bool) -> BTreeSet<i32> {
        let all = self.versions.values().filter(|it| it.references.contains(key));
        all.filter(|it| deleted || !it.is_deleted).map(|it| it.id).collect()
    }

    fn mode(&self, scope: &str) -> Mode {
        *self.modes.get(scope).or(self.modes.get(context_of(scope))).unwrap_or(&Mode::ReadWrite)
    }

    /// Checks the response to a write, and applies the write.
    pub(super) fn apply(
        &mut self,
        request: &Request,
        response: &Result<Response, Error>,
        writes: bool,
        default: Level,
    ) -> Checked {
        let expected = match request {
            Request::Register { subject, .. } => {
                let (Ok(Response::Schema(new)), true) = (response, writes) else { return Ok(()) };
                return self.add(subject, new);
            }
            Request::DeleteVersion { subject, version, permanent } => {
                self.delete_version(subject, *version, *permanent)
            }
            Request::DeleteSubject { subject, permanent } => self.delete_subject(subject, *permanent),
            Request::DeleteContext { context } => {
                let is_used = self.versions.keys().any(|key| context_of(&key.0) == context);
                reject_if(is_used, CONTEXT_NOT_EMPTY).map(|()| Response::Empty)
            }
            Request::SetConfig { subject: Some(scope), update } => {
                let level = Level::parse(update.0["compatibility"].as_str().required()?).required()?;
                self.set_level(scope, Some(level)).map(|()| config(level))
            }
            Request::DeleteConfig { subject: Some(scope) } => match self.levels.get(scope).copied() {
                Some(old) => self.set_level(scope, scope.is_empty().then_some(default)).map(|()| config(old)),
                None => Err(SUBJECT_NOT_FOUND),
            },
            Request::SetMode { subject: Some(scope), mode, force } => self.set_mode(scope, *mode, *force),
            Request::DeleteMode { subject: Some(scope), recursive } => {
                let old = self.modes.remove(scope);
                self.modes.retain(|name, _| !recursive || context_of(name) != scope);
                reject_if(old.is_none() && !recursive, SUBJECT_NOT_FOUND).map(|()| Response::Mode(old))
            }
            other => unreachable!("the machine does not send {other:?}"),
        };
        self.modes.entry(String::new()).or_insert(Mode::ReadWrite);
        ensure_eq!(response.clone().map_err(|it| it.code()), expected, "{request:?}");
        Ok(())
    }

    /// A new version replaces the earlier soft-deleted versions that have its id and no referrer.
    fn add(&mut self, subject: &str, new: &SchemaInfo) -> Checked {
        let key = (subject.to_owned(), new.version.required()?);
        let is_unused = |key: &Key, it: &Stored| it.is_deleted && self.referrers(key, true).is_empty();
        if let Some(old) = self.versions.get(&key) {
            ensure!(old.id == new.id || is_unused(&key, old), "{new:?} overwrites {old:?}");
        }
        for it in &new.references {
            let target = self.versions.get(&(it.subject.clone(), it.version));
            ensure!(target.is_some_and(|it| !it.is_deleted), "{new:?} refers to {target:?}");
        }
        let mut replaced = self.of(subject, true);
        replaced.retain(|(at, it)| at.1 < key.1 && it.id == new.id && is_unused(at, it));
        let replaced = Vec::from_iter(replaced.into_iter().map(|it| it.0.clone()));
        self.versions.retain(|key, _| !replaced.contains(key));
        self.insert(new.clone())
    }

    /// Checks the error for a schema without an id and references, whose check no other request overlaps.
    pub(super) fn check_rejection(&self, subject: &str, input: &SchemaInput, error: &Error) -> Checked {
        let exists = self.of(subject, false).iter().any(|it| Some(&it.1.text) == input.schema.as_ref());
        let has_cause = match self.mode(subject) {
            Mode::ReadWrite => matches!(error, Error::Incompatible(..)),
            _ => error.code() == NOT_PERMITTED,
        };
        ensure!(has_cause && !exists, "{input:?} gets {error:?}: {self:?}");
        Ok(())
    }

    fn delete_version(&mut self, subject: &str, version: Version, permanent: bool) -> Result<Response, u32> {
        reject_if(self.of(subject, true).is_empty(), SUBJECT_NOT_FOUND)?;
        let (key, stored) = self.find(subject, version, true).ok_or(VERSION_NOT_FOUND)?;
        reject_if(stored.is_deleted && !permanent, VERSION_SOFT_DELETED)?;
        let number = key.1;
        self.delete(subject, &[number], permanent, VERSION_NOT_SOFT_DELETED)?;
        Ok(Response::Number(number))
    }

    fn delete_subject(&mut self, subject: &str, permanent: bool) -> Result<Response, u32> {
        reject_if(self.of(subject, true).is_empty(), SUBJECT_NOT_FOUND)?;
        let numbers = Vec::from_iter(self.of(subject, permanent).iter().map(|(key, _)| key.1));
        reject_if(numbers.is_empty(), SUBJECT_SOFT_DELETED)?;
        self.delete(subject, &numbers, permanent, SUBJECT_NOT_SOFT_DELETED)?;
        Ok(Response::Numbers(numbers))
    }

    /// A subject keeps its level and its mode until the permanent delete of its last version.
    fn delete(&mut self, subject: &str, numbers: &[i32], permanent: bool, if_live: u32) -> Result<(), u32> {
        reject_if(self.mode(subject) == Mode::ReadOnly, NOT_PERMITTED)?;
        let is_named = |key: &Key| key.0 == subject && numbers.contains(&key.1);
        for (key, it) in self.versions.iter().filter(|it| is_named(it.0)) {
            reject_if(!self.referrers(key, permanent).is_empty(), REFERENCED)?;
            reject_if(permanent && !it.is_deleted, if_live)?;
        }
        self.versions.iter_mut().for_each(|(key, it)| it.is_deleted |= is_named(key));
        self.versions.retain(|key, _| !(permanent && is_named(key)));
        if self.of(subject, true).is_empty() {
            self.levels.remove(subject);
            self.modes.remove(subject);
        }
        Ok(())
    }

    fn set_level(&mut self, scope: &str, level: Option<Level>) -> Result<(), u32> {
        reject_if(self.mode(scope) == Mode::ReadOnly, NOT_PERMITTED)?;
        self.levels.remove(scope);
        self.levels.extend(level.map(|it| (scope.to_owned(), it)));
        Ok(())
    }

    /// Without `force`, the import mode needs a scope without live versions, and removes the other versions.
    fn set_mode(&mut self, scope: &str, mode: Option<Mode>, force: bool) -> Result<Response, u32> {
        if mode == Some(Mode::Import) && self.mode(scope) != Mode::Import && !force {
            let covers = |key: &Key| ["", key.0.as_str(), context_of(&key.0)].contains(&scope);
            let covered = || self.versions.iter().filter(|it| covers(it.0));
            reject_if(covered().any(|it| !it.1.is_deleted), NOT_PERMITTED)?;
            reject_if(covered().any(|it| !self.referrers(it.0, true).is_empty()), REFERENCED)?;
            self.versions.retain(|key, _| !covers(key));
        }
        self.modes.remove(scope);
        self.modes.extend(mode.map(|it| (scope.to_owned(), it)));
        Ok(Response::Mode(mode))
    }

    fn find(&self, subject: &str, version: Version, deleted: bool) -> Option<(&Key, &Stored)> {
        match version {
            Version::Latest => self.of(subject, false).pop(),
            Version::Number(number) => self.of(subject, deleted).into_iter().find(|(key, _)| key.1 == number),
        }
    }

    /// Checks the lists and the lookups, which include soft-deleted versions if `deleted`.
    pub(super) fn check_reads(&self, registry: &mut Registry, deleted: bool) -> Checked {
        let (page, filter) = (Page::default(), if deleted { Deleted::Include } else { Deleted::Exclude });
        let visible = || self.versions.iter().filter(|it| deleted || !it.1.is_deleted);
        let names = BTreeSet::from_iter(visible().map(|(key, _)| key.0.clone()));
        let request = Request::Subjects { prefix: ":*:".into(), deleted: filter, page };
        check_read(registry, request, Ok(Response::Names(Vec::from_iter(names))))?;
        for &subject in &SUBJECTS[1..] {
            let numbers = Vec::from_iter(self.of(subject, deleted).iter().map(|(key, _)| key.1));
            let request = Request::Versions {
                subject: subject.into(),
                deleted: filter,
                deleted_as_negative: false,
                page,
            };
            let exists = reject_if(numbers.is_empty(), SUBJECT_NOT_FOUND);
            check_read(registry, request, exists.map(|()| Response::Numbers(numbers)))?;
            self.check_lookups(registry, subject, deleted)?;
        }
        for (key, stored) in &self.versions {
            let (subject, version) = (key.0.clone(), Version::Number(key.1));
            let ids = Response::Numbers(Vec::from_iter(self.referrers(key, deleted)));
            check_read(registry, Request::ReferencedBy { subject, version, deleted, page }, Ok(ids))?;
            let same =
                visible().filter(|(at, it)| it.id == stored.id && context_of(&at.0) == context_of(&key.0));
            let highest: BTreeMap<_, _> = same.map(|it| it.0.clone()).collect();
            let holders = highest.into_iter().map(|(subject, version)| SubjectVersion { subject, version });
            let request =
                Request::VersionsOfId { id: stored.id, subject: Some(key.0.clone()), deleted, page };
            check_read(registry, request, Ok(Response::SubjectVersions(holders.collect())))?;
        }
        Ok(())
    }

    /// A lookup that fails in the default context continues in the other context.
    fn check_lookups(&self, registry: &mut Registry, subject: &str, deleted: bool) -> Checked {
        let other = format!(":.c:{subject}");
        let mut check = |request: Request, allowed: Vec<(&Key, &Stored)>, missing| -> Checked {
            let missing = if self.of(subject, deleted).is_empty() { SUBJECT_NOT_FOUND } else { missing };
            let response = read(registry, request.clone());
            let is_correct = match &response {
                Ok(Response::Schema(info)) => allowed
                    .iter()
                    .any(|(key, it)| (Some(key.1), it.id, &it.text) == (info.version, info.id, &info.schema)),
                Ok(_) => false,
                Err(error) => allowed.is_empty() && error.code() == missing,
            };
            ensure!(is_correct, "{request:?} gets {response:?} instead of {allowed:?}");
            Ok(())
        };
        for version in [Version::Latest, Version::Number(1), Version::Number(2)] {
            let found = self.find(subject, version, deleted).or(self.find(&other, version, deleted));
            let request =
                Request::SchemaByVersion { subject: subject.into(), version, deleted, view: View::default() };
            check(request, Vec::from_iter(found), VERSION_NOT_FOUND)?;
        }
        for (_, stored) in self.of(subject, true).into_iter().filter(|it| it.1.references.is_empty()) {
            let [own, others] = [subject, other.as_str()].map(|name| {
                Vec::from_iter(self.of(name, deleted).into_iter().filter(|it| it.1.text == stored.text))
            });
            let schema =
                Box::new(SchemaInput { schema: Some(stored.text.clone()), ..SchemaInput::default() });
            let request = Request::Lookup {
                subject: subject.into(),
                schema,
                normalize: false,
                deleted,
                view: View::default(),
            };
            check(request, if own.is_empty() { others } else { own }, SCHEMA_NOT_FOUND)?;
        }
        Ok(())
    }
}
