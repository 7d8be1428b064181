//! The part of a request that parses schemas, and its return to the registry.
//!
//! A check reads a snapshot. [`Registry::finish`] uses the result only if the versions and settings that it
//! depends on are the same in the current state, and otherwise repeats the check.

use crate::content::Content;
use crate::handle::Decision;
use crate::limits::MAX_CHECK_ATTEMPTS;
use crate::register::Registration;
use crate::state::Found;
use crate::{Error, Registry, Response, SchemaInfo, SchemaInput, Step, SubjectVersion, Version, View};

/// An authorized request, with its subjects resolved.
pub(crate) enum Task {
    /// Replaces the text in `info`, which shows the version `at`, with the format of `view`.
    Format { at: SubjectVersion, info: Box<SchemaInfo>, view: View },
    /// Searches `subject`, and then the subjects of its name in other contexts.
    Lookup {
        subject: String,
        others: Vec<String>,
        input: SchemaInput,
        normalize: bool,
        deleted: bool,
        view: View,
    },
    Register {
        subject: String,
        input: SchemaInput,
        normalize: bool,
        view: View,
        /// The error unless the subject already has the schema.
        denial: Option<Error>,
    },
    Compatibility {
        subject: String,
        version: Option<Version>,
        input: SchemaInput,
        normalize: bool,
        verbose: bool,
    },
}

/// The work that a request needs outside the coordinator's task.
pub struct Check {
    snapshot: Registry,
    task: Box<Task>,
    attempt: u32,
}

/// The result of a [`Check`], for [`Registry::finish`].
pub struct Checked {
    check: Check,
    verdict: Result<Verdict, Error>,
}

enum Verdict {
    Incompatibilities(Vec<String>),
    /// The response shows an existing version.
    Shows(SubjectVersion, Box<SchemaInfo>),
    Adds(Box<NewVersion>),
}

struct NewVersion {
    at: SubjectVersion,
    imported_id: Option<i32>,
    content: Content,
    dependencies: Vec<SubjectVersion>,
    /// The text for the response, if it is not the stored one.
    formatted: Option<String>,
}

impl Check {
    pub(crate) fn new(registry: &Registry, task: Box<Task>) -> Check {
        Check { snapshot: registry.clone(), task, attempt: 1 }
    }

    /// Whether the request may generate records.
    pub fn writes(&self) -> bool {
        matches!(*self.task, Task::Register { .. })
    }

    /// Parses and compares the schemas. The [limits](crate::limits) bound the time that it takes.
    pub fn run(self) -> Checked {
        Checked { verdict: self.snapshot.run(&self.task), check: self }
    }
}

impl Checked {
    /// Whether the request may generate records.
    pub fn writes(&self) -> bool {
        self.check.writes()
    }
}

impl Registry {
    /// Continues a request after its check. The registry need not be the one that started the check: it may
    /// have been loaded again since.
    pub fn finish(&mut self, checked: Checked, now_ms: i64) -> Step {
        let Checked { check, verdict } = checked;
        let decision = match verdict {
            Ok(verdict) if !self.confirms(&verdict, &check.snapshot) => {
                if check.attempt < MAX_CHECK_ATTEMPTS {
                    return Step::Check(Check {
                        snapshot: self.clone(),
                        attempt: check.attempt + 1,
                        ..check
                    });
                }
                Err(Error::Timeout("Other requests kept changing the subject during the check".to_owned()))
            }
            Ok(Verdict::Incompatibilities(messages)) => Ok(Response::Incompatibilities(messages).into()),
            Ok(Verdict::Shows(_, info)) => Ok(Response::Schema(info).into()),
            Ok(Verdict::Adds(new)) => {
                // Without the snapshot, the tables change in place.
                drop(check);
                return self.add(*new, now_ms);
            }
            Err(error) => Err(error),
        };
        self.step(decision, now_ms)
    }

    fn add(&mut self, new: NewVersion, now_ms: i64) -> Step {
        let NewVersion { at, imported_id, content, formatted, .. } = new;
        let records = self.add_version(&at.subject, at.version, imported_id, content);
        let mut step = self.step(records.map(|records| Decision::Done(records, Response::Empty)), now_ms);
        if let Step::Done(outcome) = &mut step
            && let Ok(response) = &mut outcome.response
        {
            let mut info = as_registered(self.at(&at.subject, at.version).expect("its record was replayed"));
            info.schema = formatted.unwrap_or(info.schema);
            *response = Response::Schema(Box::new(info));
        }
        step
    }

    /// Whether the verdict on `snapshot` also holds now.
    fn confirms(&self, verdict: &Verdict, snapshot: &Registry) -> bool {
        let is_same = |at: &SubjectVersion| {
            let both = self.at(&at.subject, at.version).zip(snapshot.at(&at.subject, at.version));
            both.is_some_and(|(now, then)| now.entry.is_same(then.entry))
        };
        match verdict {
            Verdict::Incompatibilities(_) => true,
            // The snapshot may have had a version that was never committed. Its id must not reach a client.
            Verdict::Shows(at, _) => is_same(at),
            Verdict::Adds(new) => {
                let subject = &new.at.subject;
                let summary = |found: Found| {
                    (found.version, found.entry.id, found.entry.deleted, found.entry.fingerprint)
                };
                self.versions(subject).map(summary).eq(snapshot.versions(subject).map(summary))
                    && self.config_in_scope(subject) == snapshot.config_in_scope(subject)
                    && self.mode_in_scope(subject) == snapshot.mode_in_scope(subject)
                    && new.dependencies.iter().all(is_same)
            }
        }
    }

    fn run(&self, task: &Task) -> Result<Verdict, Error> {
        match task {
            Task::Format { at, info, view } => {
                let found = self.at(&at.subject, at.version);
                let found = found
                    .filter(|found| found.entry.id == info.id && found.entry.content.text == info.schema);
                self.show(found.ok_or(Error::SchemaNotFound(None))?, (**info).clone(), view)
            }
            Task::Lookup { subject, others, input, normalize, deleted, view } => {
                let in_others = || {
                    others.iter().find_map(|other| self.look_up(other, input, *normalize, *deleted).ok()?)
                };
                match self.look_up(subject, input, *normalize, *deleted)?.or_else(in_others) {
                    Some(found) => self.show(found, as_registered(found), view),
                    None if self.has_subject(subject, *deleted) => Err(Error::SchemaNotFound(None)),
                    None => Err(Error::SubjectNotFound(subject.clone())),
                }
            }
            Task::Register { subject, input, normalize, view, denial } => {
                let checked = self.check_registration(subject, input, *normalize);
                if let Some(denial) = denial
                    && !matches!(checked, Ok(Registration::Exists(_)))
                {
                    return Err(denial.clone());
                }
                match checked? {
                    Registration::Exists(found) => self.show(found, as_registered(found), view),
                    Registration::New(version, candidate) => Ok(Verdict::Adds(Box::new(NewVersion {
                        at: SubjectVersion { subject: subject.clone(), version },
                        imported_id: input.imported_id(),
                        formatted: if view.inlines_references(&candidate.content) {
                            Some(self.inline_references(subject, &candidate.content)?)
                        } else {
                            view.serializes(&candidate.content)
                                .then(|| candidate.parsed.serialized())
                                .flatten()
                        },
                        content: candidate.content,
                        dependencies: candidate.dependencies,
                    }))),
                }
            }
            Task::Compatibility { subject, version, input, normalize, verbose } => {
                match self.test_compatibility(subject, *version, input, *normalize) {
                    Err(Error::InvalidSchema(message)) if *verbose => {
                        Ok(Verdict::Incompatibilities(vec![message]))
                    }
                    result => result.map(Verdict::Incompatibilities),
                }
            }
        }
    }

    fn show(&self, found: Found, mut info: SchemaInfo, view: &View) -> Result<Verdict, Error> {
        if view.inlines_references(&found.entry.content) {
            info.schema = self.inline_references(found.subject, &found.entry.content)?;
        } else if view.serializes(&found.entry.content) {
            info.schema = self.parse_version(found).0?.serialized().unwrap_or(info.schema);
        }
        let at = SubjectVersion { subject: found.subject.to_owned(), version: found.version };
        Ok(Verdict::Shows(at, Box::new(info)))
    }
}

/// A version as the response to a registration or a lookup shows it.
fn as_registered(found: Found) -> SchemaInfo {
    SchemaInfo { ts: None, deleted: found.entry.deleted.then_some(true), ..found.info() }
}

#[cfg(test)]
#[path = "check_test.rs"]
mod tests;
