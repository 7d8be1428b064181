//! The schema registry, with checks of schemas that overlap with other requests and with failovers.
//!
//! * The log restores the registry, before and after compaction.
//! * An id stands for one schema for ever, and the references of every version can be resolved.
//! * A request changes exactly the versions and settings that it names, and only in a mode that allows it.
//! * A new version is accepted exactly if it is compatible, by a model of Avro's rules for these schemas.
//!
//! The model does not predict the errors of imports and references, or aliases, metadata and rules.

mod expected;

use self::expected::Expected;
use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use crate::log::{Entry, Header, Log, LogChange, LogEvent};
use proptest::prelude::*;
use proptest::sample::select;

use registry::*;
use std::collections::BTreeMap;

const NOW: i64 = 1000;
/// The versions of `u` refer to those of the other subjects.
const SUBJECTS: &[&str] = &["s", "s", "t", ":.c:s", "u"];
const SCOPES: &[&str] = &["", "s", "t", ":.c:", ":.c:s"];
/// The fields of the records. Each letter is an `int` field, which has a default if it is lowercase.
const FIELDS: &[&str] = &["", "a", "A", "b", "B", "ab", "Ab", "aB", "AB"];
const LEVELS: &[Level] = &[
    Level::None,
    Level::Backward,
    Level::BackwardTransitive,
    Level::Forward,
    Level::ForwardTransitive,
    Level::Full,
    Level::FullTransitive,
];
const MODES: &[Mode] =
    &[Mode::ReadWrite, Mode::ReadWrite, Mode::ReadWrite, Mode::Import, Mode::Import, Mode::ReadOnly];

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    /// Registers a record, with an id and a version if it is imported. A delayed check waits for `Finish`.
    Register {
        subject: &'static str,
        fields: &'static str,
        imported: Option<(i32, i32)>,
        is_delayed: bool,
    },
    Refer {
        subject: &'static str,
        version: i32,
        normalize: bool,
        is_delayed: bool,
    },
    /// Soft-deletes a version, and imports a record in its place.
    Overwrite {
        subject: &'static str,
        fields: &'static str,
        id: i32,
        version: i32,
    },
    Finish(usize),
    Send(Request),
    Log(LogEvent),
}

pub(crate) struct SchemaRegistry {
    settings: Settings,
    registry: Registry,
    expected: Expected,
    log: Log<Record>,
    /// The text for each entry of [`FIELDS`].
    texts: BTreeMap<&'static str, String>,
    /// The requests that wait for a check, each with the registry at its start.
    delayed: Vec<(Registry, Request, Step)>,
    /// The text and the references for each context and id, with the log end offset at which they were seen.
    seen: BTreeMap<(String, i32), (usize, String, Vec<Reference>)>,
}

fn record(fields: &str) -> String {
    let field = |letter: char| {
        let default = if letter.is_lowercase() { r#","default":0"# } else { "" };
        format!(r#"{{"name":"{}","type":"int"{default}}}"#, letter.to_ascii_lowercase())
    };
    format!(
        r#"{{"type":"record","name":"R","fields":[{}]}}"#,
        Vec::from_iter(fields.chars().map(field)).join(",")
    )
}

/// The reader needs a default for each field that the writer lacks.
fn can_read(reader: &str, writer: &str) -> bool {
    reader.chars().all(|field| field.is_lowercase() || writer.to_uppercase().contains(field))
}

fn complete(registry: &mut Registry, mut step: Step) -> Outcome {
    loop {
        match step {
            Step::Check(check) => step = registry.finish(check.run(), NOW),
            Step::Done(outcome) => return outcome,
        }
    }
}

fn read(registry: &mut Registry, request: Request) -> Result<Response, Error> {
    let step = registry.handle(request, &|_, _| true, NOW);
    complete(registry, step).response
}

/// The versions of a subject. The soft-deleted ones are negative.
fn versions(registry: &mut Registry, subject: &str) -> Vec<i32> {
    let request = Request::Versions {
        subject: subject.into(),
        deleted: Deleted::Include,
        deleted_as_negative: true,
        page: Page::default(),
    };
    let Ok(Response::Numbers(mut versions)) = read(registry, request) else { return Vec::new() };
    versions.sort_unstable_by_key(|version| version.abs());
    versions
}

fn schema(registry: &mut Registry, subject: &str, version: i32) -> Checked<Box<SchemaInfo>> {
    let (version, view) = (Version::Number(version), View::default());
    match read(registry, Request::SchemaByVersion { subject: subject.into(), version, deleted: true, view }) {
        Ok(Response::Schema(info)) => Ok(info),
        other => fail!("{version:?} of {subject} is {other:?}"),
    }
}

fn mode(registry: &mut Registry, scope: &str, inherits: bool) -> Option<Mode> {
    match read(registry, Request::GetMode { subject: Some(scope.into()), default_to_global: inherits }) {
        Ok(Response::Mode(mode)) => mode,
        _ => None,
    }
}

fn level(registry: &mut Registry, scope: &str, inherits: bool) -> Option<Level> {
    match read(registry, Request::GetConfig { subject: Some(scope.into()), default_to_global: inherits }) {
        Ok(Response::Config(config)) => config.compatibility_level,
        _ => None,
    }
}

fn context_of(subject: &str) -> &'static str {
    if subject.starts_with(":.c:") { ":.c:" } else { "" }
}

/// Checks that a new version repeats no live one of its subject, and has an id that its schema already has in
/// the context.
fn check_shared_id(before: &mut Registry, subject: &str, new: &SchemaInfo) -> Checked {
    let mut ids = Vec::new();
    for other in SUBJECTS[1..].iter().filter(|other| context_of(other) == context_of(subject)) {
        for version in versions(before, other) {
            let old = schema(before, other, version.abs())?;
            if (&old.schema, &old.references) == (&new.schema, &new.references) {
                ensure!(*other != subject || version < 0, "{new:?} repeats version {version}");
                ids.push(old.id);
            }
        }
    }
    ensure!(ids.is_empty() || ids.contains(&new.id), "{new:?} has none of the ids {ids:?}");
    Ok(())
}

impl SchemaRegistry {
    fn register(&mut self, subject: &str, schema: SchemaInput, normalize: bool, is_delayed: bool) -> Checked {
        let (schema, view) = (Box::new(schema), View::default());
        self.start(Request::Register { subject: subject.into(), schema, normalize, view }, is_delayed)
    }

    fn start(&mut self, request: Request, is_delayed: bool) -> Checked {
        let before = self.registry.clone();
        match self.registry.handle(request.clone(), &|_, _| true, NOW) {
            step @ Step::Check(_) if is_delayed => self.delayed.push((before, request, step)),
            step => self.respond(None, before, request, step)?,
        }
        Ok(())
    }

    fn respond(
        &mut self,
        started: Option<Registry>,
        mut before: Registry,
        request: Request,
        step: Step,
    ) -> Checked {
        let Outcome { records, response } = complete(&mut self.registry, step);
        ensure!(response.is_ok() || records.is_empty(), "a rejected request writes {records:?}");
        let writes = !records.is_empty();
        records.into_iter().for_each(|record| self.log.append(Header::of(&record.0, &record.1), record));
        self.expected.apply(&request, &response, writes, self.settings.default_level)?;
        if response.is_ok() {
            ensure_eq!(Expected::read_from(&mut self.registry)?, self.expected, "after {request:?}");
        }
        if let (Request::Register { subject, schema, .. }, Err(error), None) = (&request, &response, &started)
            && schema.id.is_none()
            && schema.references.is_empty()
        {
            self.expected.check_rejection(subject, schema, error)?;
        }
        match (request, response) {
            (Request::Register { subject, schema: input, .. }, Ok(Response::Schema(info))) => {
                let version = info.version.required()?;
                let stored = schema(&mut self.registry, &subject, version)?;
                ensure_eq!((stored.id, &stored.schema, stored.deleted), (info.id, &info.schema, Some(false)));
                ensure!(
                    subject == "u" || input.schema.as_ref() == Some(&info.schema),
                    "the response has {info:?}"
                );
                ensure!(input.id.is_none_or(|id| id == info.id), "an import gets the id {}", info.id);
                if writes {
                    ensure_eq!(
                        mode(&mut before, &subject, true).required()?,
                        input.id.map_or(Mode::ReadWrite, |_| Mode::Import)
                    );
                }
                if writes && input.id.is_none() {
                    ensure_eq!(version, versions(&mut before, &subject).last().map_or(1, |it| it.abs() + 1));
                    ensure!(
                        subject == "u" || self.is_compatible(&mut before, &subject, &info.schema)?,
                        "an incompatible version is accepted"
                    );
                }
                if writes && input.id.is_none() {
                    check_shared_id(&mut before, &subject, &info)?;
                } else if writes && versions(&mut before, &subject).contains(&-version) {
                    // The next write would reserve the old id, and so hide that this one has not.
                    self.check_compacted()?;
                }
                self.check_id(&subject, *info)?;
            }
            (Request::Register { subject, schema, .. }, Err(Error::Incompatible(..))) if subject != "u" => {
                let text = schema.schema.required()?;
                let was_compatible =
                    started.map_or(Ok(true), |mut it| self.is_compatible(&mut it, &subject, &text))?;
                ensure!(
                    !was_compatible || !self.is_compatible(&mut before, &subject, &text)?,
                    "a compatible version is rejected"
                );
            }
            _ => {}
        }
        Ok(())
    }

    fn is_compatible(&self, registry: &mut Registry, subject: &str, text: &str) -> Checked<bool> {
        let fields = |text: &str| self.texts.iter().find(|it| it.1 == text).map(|it| *it.0).required();
        let (level, new) = (level(registry, subject, true).required()?.to_string(), fields(text)?);
        let needs = |direction| level.starts_with(direction) || level.starts_with("FULL");
        let count = if level.ends_with("TRANSITIVE") { usize::MAX } else { 1 };
        for version in versions(registry, subject).into_iter().rev().filter(|it| *it > 0).take(count) {
            let old = fields(&schema(registry, subject, version)?.schema)?;
            if (needs("BACKWARD") && !can_read(new, old)) || (needs("FORWARD") && !can_read(old, new)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn check_id(&mut self, subject: &str, SchemaInfo { id, schema, references, .. }: SchemaInfo) -> Checked {
        let context = if subject.starts_with(":.c:") { ":.c:" } else { ":.:" };
        let selector = Selector::Id { id, subject: Some(context.into()) };
        match read(&mut self.registry, Request::Resolve(selector)) {
            Ok(Response::Resolved(it)) => {
                ensure_eq!((&it.text, it.dependencies.len()), (&schema, references.len()))
            }
            other => fail!("id {id} of {subject} is {other:?}"),
        }
        let first = self
            .seen
            .entry((context.into(), id))
            .or_insert_with(|| (self.log.end(), schema.clone(), references.clone()));
        ensure_eq!((&first.1, &first.2), (&schema, &references), "id {id} stands for two schemas");
        Ok(())
    }

    /// Checks that the last value of each key restores the registry.
    fn check_compacted(&self) -> Checked {
        let last: BTreeMap<_, _> = self.log.stored().map(|it| (&it.record.0[..], it.offset)).collect();
        let kept =
            self.log.stored().filter(|it| it.record.1.is_some() && last[&it.record.0[..]] == it.offset);
        let loaded = self.replay(kept)?;
        ensure_eq!(self.registry.durable_state(), loaded.durable_state(), "compaction changes the registry");
        Ok(())
    }

    fn load(&self) -> Checked<Registry> {
        self.replay(self.log.stored())
    }

    fn replay<'a>(&self, entries: impl Iterator<Item = &'a Entry<Record>>) -> Checked<Registry> {
        let mut registry = Registry::new(self.settings);
        for entry in entries {
            let (key, value) = &entry.record;
            registry.replay(entry.offset as i64, NOW, Some(key), value.as_deref()).required()?;
        }
        Ok(registry)
    }
}

impl Machine for SchemaRegistry {
    type Setup = Settings;
    type Operation = Operation;

    const LENGTH_MAX: usize = 150;

    fn setup() -> BoxedStrategy<Settings> {
        select(LEVELS).prop_map(|default_level| Settings { default_level }).boxed()
    }

    fn operations() -> Kinds<Operation> {
        use Operation::*;
        let (subject, scope) = (
            || select(SUBJECTS).prop_map(String::from),
            || select(SCOPES).prop_map(|it| Some(it.to_owned())),
        );
        let (target, flag, delay) = (|| select(&SUBJECTS[..4]), any::<bool>(), prop::bool::weighted(0.2));
        let kinds = kinds![
            14 => (target(), select(FIELDS), delay).prop_map(|(subject, fields, is_delayed)| {
                Register { subject, fields, imported: None, is_delayed }
            }),
            4 => (target(), select(FIELDS), (1..6, 0..4), delay).prop_map(|(subject, fields, it, delay)| {
                Register { subject, fields, imported: Some(it), is_delayed: delay }
            }),
            3 => fields!(Refer { subject: target(), version: 1..3, normalize: flag, is_delayed: delay }),
            1 => fields!(Overwrite { subject: target(), fields: select(FIELDS), id: 1..12, version: 1..3 }),
            4 => (0..4usize).prop_map(Finish),
            8 => (subject(), 0..4, flag).prop_map(|(subject, number, permanent)| {
                let version = if number == 0 { Version::Latest } else { Version::Number(number) };
                Send(Request::DeleteVersion { subject, version, permanent })
            }),
            7 => (subject(), flag)
                .prop_map(|(subject, permanent)| Send(Request::DeleteSubject { subject, permanent })),
            4 => (scope(), select(LEVELS)).prop_map(|(subject, level)| {
                Send(Request::SetConfig { subject, update: Box::new(ConfigUpdate::level(level)) })
            }),
            2 => scope().prop_map(|subject| Send(Request::DeleteConfig { subject })),
            3 => (scope(), select(MODES), flag)
                .prop_map(|(subject, it, force)| Send(Request::SetMode { subject, mode: Some(it), force })),
            2 => (scope(), flag).prop_map(|(subject, recursive)| {
                Send(Request::DeleteMode { subject, recursive })
            }),
            2 => Just(Send(Request::DeleteContext { context: ":.c:".into() })),
        ];
        LogEvent::added_to(kinds, 10, Log)
    }

    fn create(settings: Settings) -> Checked<Self> {
        let (mut registry, texts) =
            (Registry::new(settings), FIELDS.iter().map(|fields| (*fields, record(fields))).collect());
        Ok(SchemaRegistry {
            settings,
            expected: Expected::read_from(&mut registry)?,
            registry,
            log: Log::new(),
            texts,
            delayed: Vec::new(),
            seen: BTreeMap::new(),
        })
    }

    fn apply(&mut self, operation: Operation) -> Checked {
        match operation {
            Operation::Register { subject, fields, imported, is_delayed } => {
                let ((id, version), schema) = (imported.unzip(), Some(self.texts[fields].clone()));
                self.register(
                    subject,
                    SchemaInput { schema, id, version, ..SchemaInput::default() },
                    false,
                    is_delayed,
                )
            }
            Operation::Refer { subject, version, normalize, is_delayed } => {
                let schema =
                    Some(r#"{"type":"record","name":"U","fields":[{"name":"f","type":"R"}]}"#.into());
                let references = vec![Reference { name: "R".into(), subject: subject.into(), version }];
                self.register(
                    "u",
                    SchemaInput { schema, references, ..SchemaInput::default() },
                    normalize,
                    is_delayed,
                )
            }
            Operation::Overwrite { subject, fields, id, version } => {
                let set_mode = |mode| Request::SetMode { subject: Some(subject.into()), mode, force: true };
                let (imported, version) = (Some((id, version)), Version::Number(version));
                self.start(set_mode(Some(Mode::Import)), false)?;
                self.start(
                    Request::DeleteVersion { subject: subject.into(), version, permanent: false },
                    false,
                )?;
                self.apply(Operation::Register { subject, fields, imported, is_delayed: false })?;
                self.start(set_mode(None), false)
            }
            Operation::Finish(_) if self.delayed.is_empty() => Ok(()),
            Operation::Finish(at) => {
                let (started, request, step) = self.delayed.remove(at % self.delayed.len());
                self.respond(Some(started), self.registry.clone(), request, step)
            }
            Operation::Send(request) => self.start(request, false),
            Operation::Log(event) => {
                let end = self.log.end();
                if let LogChange::NewLeader = self.log.apply(event) {
                    self.seen.retain(|_, (seen_at, ..)| *seen_at <= self.log.end());
                    let loaded = self.load()?;
                    if end == self.log.end() {
                        ensure_eq!(self.registry.durable_state(), loaded.durable_state());
                    }
                    self.registry = loaded;
                    // The log may have kept only the first records of a request.
                    self.expected = Expected::read_from(&mut self.registry)?;
                }
                Ok(())
            }
        }
    }

    fn audit(&mut self) -> Checked {
        self.expected.check_reads(&mut self.registry, false)?;
        self.expected.check_reads(&mut self.registry, true)?;
        for subject in &SUBJECTS[1..] {
            let (registry, scopes) = (&mut self.registry, [*subject, context_of(subject)]);
            let nearest = scopes.iter().find_map(|scope| mode(registry, scope, false));
            ensure_eq!(mode(registry, subject, true), nearest.or(Some(Mode::ReadWrite)));
            let nearest = scopes.iter().find_map(|scope| level(registry, scope, false));
            ensure_eq!(level(registry, subject, true), nearest.or(Some(self.settings.default_level)));
            for version in versions(&mut self.registry, subject) {
                let info = schema(&mut self.registry, subject, version.abs())?;
                self.check_id(subject, *info)?;
            }
        }
        let loaded = self.load()?;
        ensure_eq!(self.registry.durable_state(), loaded.durable_state());
        Ok(())
    }

    fn finish(&mut self) -> Checked {
        self.log.apply(LogEvent::COMMIT_ALL);
        self.log.apply(LogEvent::Compact { percent: 100, removes_tombstones: true });
        Ok(())
    }

    fn effects(&self) -> String {
        self.log.effects()
    }
}
