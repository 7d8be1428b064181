//! Runs random requests, with checks that overlap, failed appends, compaction and reloads.
//!
//! The invariants are that a load gives the same state, that an id stands for one schema for ever, and that
//! no incompatible version is accepted. The last uses its own model of Avro's rules for the test's schemas.

use crate::fixture::*;
use crate::*;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const SUBJECTS: &[&str] = &["s", "s", "t", ":.c:s"];
const SCOPES: &[&str] = &["", "s", "t", ":.c:"];
/// The fields of the schemas, as `record` takes them.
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

#[derive(Clone, Debug)]
enum Event {
    Send(Request),
    /// Starts a request, and leaves its check for a later `Finish`.
    Start(Request),
    Finish(Index),
    /// Only some of the request's records reach the log, the client gets no response, and the leader reloads.
    FailAppend(Request, Index),
    Compact(Index),
    Reload,
}

fn request() -> impl Strategy<Value = Request> {
    let subject = || select(SUBJECTS).prop_map(str::to_owned);
    let scope = || select(SCOPES).prop_map(|scope| Some(scope.to_owned()));
    let mode = select(
        &[Mode::ReadWrite, Mode::ReadWrite, Mode::ReadWrite, Mode::Import, Mode::Import, Mode::ReadOnly][..],
    );
    prop_oneof![
        10 => (subject(), select(FIELDS)).prop_map(|(subject, fields)| register(&subject, record(fields))),
        3 => (subject(), select(FIELDS), 1..6, 0..4).prop_map(|(subject, fields, id, version)| {
            register(&subject, with(record(fields), json!({"id": id, "version": version})))
        }),
        1 => (subject(), 1..3).prop_map(|(subject, version)| register("u", using("U", "R", &subject, version))),
        5 => (subject(), 1..4, any::<bool>()).prop_map(|(subject, version, permanent)| {
            Request::DeleteVersion { subject, version: Version::Number(version), permanent }
        }),
        5 => (prop_oneof![3 => subject(), 1 => Just("u".to_owned())], any::<bool>())
            .prop_map(|(subject, permanent)| Request::DeleteSubject { subject, permanent }),
        3 => (scope(), select(LEVELS))
            .prop_map(|(subject, level)| Request::SetConfig { subject, update: Box::new(ConfigUpdate::level(level)) }),
        1 => scope().prop_map(|subject| Request::DeleteConfig { subject }),
        2 => (scope(), mode, any::<bool>()).prop_map(|(subject, mode, force)| Request::SetMode { subject, mode: Some(mode), force }),
        1 => scope().prop_map(|subject| Request::DeleteMode { subject, recursive: true }),
        1 => Just(Request::DeleteContext { context: ":.c:".into() }),
    ]
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        12 => request().prop_map(Event::Send),
        3 => request().prop_map(Event::Start),
        3 => any::<Index>().prop_map(Event::Finish),
        1 => (request(), any::<Index>()).prop_map(|(request, kept)| Event::FailAppend(request, kept)),
        2 => any::<Index>().prop_map(Event::Compact),
        2 => Just(Event::Reload),
    ]
}

/// All that decides the responses of a registry.
fn dump(registry: &Registry) -> Value {
    let versions: Vec<_> = registry.covered("").map(|found| found.info()).collect();
    let configs: Vec<_> = registry.configs.iter().map(|(scope, stored)| (scope, &stored.config)).collect();
    let ids: Vec<_> = (registry.ids.iter())
        .flat_map(|(context, ids)| (0..=ids.highest()).map(move |id| (context, id, ids.assignment(id))))
        .map(|(context, id, known)| (context, id, known.map(|known| known.fingerprint.to_string())))
        .collect();
    let rest = format!("{:?} {:?} {:?}", registry.modes, registry.contexts, registry.references);
    json!([versions, configs, ids, rest, registry.stored_bytes])
}

/// The reader needs a default for each field that the writer lacks.
fn can_read(reader: &str, writer: &str) -> bool {
    reader.chars().all(|field| field.is_lowercase() || writer.to_uppercase().contains(field))
}

fn fields_of(text: &str) -> Option<&'static str> {
    FIELDS.iter().copied().find(|fields| record(fields)["schema"] == text)
}

#[derive(Default)]
struct Harness {
    f: Fixture,
    pending: Vec<(Request, Step)>,
    /// The text and the references that clients have seen for each context and id.
    seen: BTreeMap<(String, i32), (String, Vec<Reference>)>,
}

impl Harness {
    fn apply(&mut self, event: Event) {
        match event {
            Event::Send(request) => {
                let step = self.f.start(request.clone());
                self.complete(&request, step);
            }
            Event::Start(request) => match self.f.start(request.clone()) {
                step @ Step::Check(_) => self.pending.push((request, step)),
                step => self.complete(&request, step),
            },
            Event::Finish(index) if !self.pending.is_empty() => {
                let (request, step) = self.pending.remove(index.index(self.pending.len()));
                self.complete(&request, step);
            }
            Event::Finish(_) => {}
            Event::FailAppend(request, kept) => {
                let before = self.f.log.len();
                let _ = self.f.send(request.clone());
                // The client's retry starts from the state that has the uncommitted records.
                if let step @ Step::Check(_) = self.f.start(request.clone()) {
                    self.pending.push((request, step));
                }
                self.f.log.truncate(before + kept.index(self.f.log.len() - before + 1));
                self.f.registry = self.f.load();
            }
            Event::Compact(end) => {
                self.f.compact(end.index(self.f.log.len() + 1));
                assert_eq!(dump(&self.f.load()), dump(&self.f.registry));
            }
            Event::Reload => {
                let loaded = self.f.load();
                assert_eq!(dump(&loaded), dump(&self.f.registry));
                self.f.registry = loaded;
            }
        }
        let registry = self.f.registry.clone();
        for found in registry.covered("") {
            self.observe(found.info());
            assert!(registry.dependencies(found.subject, &found.entry.content.references).is_ok());
        }
    }

    fn complete(&mut self, request: &Request, step: Step) {
        let before = self.f.registry.clone();
        let (Ok(Response::Schema(info)), Request::Register { subject, schema, .. }) =
            (self.f.complete(step), request)
        else {
            return;
        };
        self.observe((*info).clone());
        assert_eq!(
            self.f.by_id(info.id, Some(&subject::join(subject::context_of(subject), ""))).unwrap().schema,
            info.schema
        );
        let is_new = before.at(subject, info.version.unwrap()).is_none();
        let Some(new) = fields_of(&info.schema).filter(|_| is_new && schema.id.is_none()) else { return };
        assert_eq!(before.mode_in_scope(subject), Mode::ReadWrite);
        let level = before.config_in_scope(subject).compatibility_level.unwrap().to_string();
        let count = if level.ends_with("TRANSITIVE") { usize::MAX } else { 1 };
        for old in before.newest_first(subject, false).take(count) {
            let old = fields_of(&old.entry.content.text).unwrap();
            let needs = |direction| level.starts_with(direction) || level.starts_with("FULL");
            assert!(!needs("BACKWARD") || can_read(new, old), "{new:?} after {old:?} under {level}");
            assert!(!needs("FORWARD") || can_read(old, new), "{new:?} after {old:?} under {level}");
        }
    }

    fn observe(&mut self, info: SchemaInfo) {
        let context = subject::context_of(info.subject.as_deref().unwrap()).to_owned();
        let schema = (info.schema, info.references);
        assert_eq!(*self.seen.entry((context, info.id)).or_insert(schema.clone()), schema, "id {}", info.id);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn invariants_hold_through_failures_compaction_and_reloads(events in prop::collection::vec(event(), 1..60)) {
        let mut harness = Harness::default();
        events.into_iter().for_each(|event| harness.apply(event));
        harness.f.compact(harness.f.log.len());
        harness.apply(Event::Reload);
    }
}
