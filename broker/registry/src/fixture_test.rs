//! A registry with its topic, for the tests.

use crate::*;
use bytes::Bytes;
use serde_json::{Value, json};

pub const NOW: i64 = 1000;

#[derive(Default)]
pub struct Fixture {
    pub registry: Registry,
    /// The records with their offsets.
    pub log: Vec<(i64, Record)>,
    next_offset: i64,
}

impl Fixture {
    pub fn start(&mut self, request: Request) -> Step {
        self.registry.handle(request, &|_, _| true, NOW)
    }

    /// Runs the checks of a request, and appends its records.
    pub fn complete(&mut self, mut step: Step) -> Result<Response, Error> {
        loop {
            match step {
                Step::Check(check) => step = self.registry.finish(check.run(), NOW),
                Step::Done(Outcome { records, response }) => {
                    assert!(response.is_ok() || records.is_empty());
                    records.into_iter().for_each(|record| self.append(record));
                    return response;
                }
            }
        }
    }

    fn append(&mut self, record: Record) {
        self.log.push((self.next_offset, record));
        self.next_offset += 1;
    }

    pub fn send(&mut self, request: Request) -> Result<Response, Error> {
        let step = self.start(request);
        self.complete(step)
    }

    /// Sends a request as a client with these rights, and returns the response or the error code.
    pub fn send_as(&mut self, authorize: Authorize, request: Request) -> Result<Response, u32> {
        let step = self.registry.handle(request, authorize, NOW);
        self.complete(step).map_err(|error| error.code())
    }

    /// Appends and replays a record of another registry. The value `null` is a tombstone.
    pub fn adopt(&mut self, key: &str, value: &str) -> Result<(), Skipped> {
        let (key, value) =
            (Bytes::from(key.to_owned()), (value != "null").then(|| Bytes::from(value.to_owned())));
        let result = self.registry.replay(self.next_offset, NOW, Some(&key), value.as_deref());
        self.append((key, value));
        result
    }

    /// The registry that a new leader would have.
    pub fn load(&self) -> Registry {
        let mut registry = Registry::default();
        for (offset, (key, value)) in &self.log {
            let _ = registry.replay(*offset, NOW, Some(key), value.as_deref());
        }
        registry
    }

    /// Keeps only the last record of each key among the first `end` records, unless it is a tombstone.
    pub fn compact(&mut self, end: usize) {
        let tail = self.log.split_off(end);
        let mut seen = std::collections::BTreeSet::new();
        self.log.reverse();
        self.log.retain(|(_, (key, value))| seen.insert(key.clone()) && value.is_some());
        self.log.reverse();
        self.log.extend(tail);
    }

    pub fn compact_and_reload(&mut self) {
        self.compact(self.log.len());
        self.registry = self.load();
    }

    /// Registers a request's body, and returns the id and the version, or the error code.
    pub fn register(&mut self, subject: &str, body: Value) -> Result<(i32, i32), u32> {
        self.schema(register(subject, body)).map(|info| (info.id, info.version.unwrap()))
    }

    pub fn look_up(&mut self, subject: &str, body: Value) -> Result<SchemaInfo, u32> {
        let (subject, view) = (subject.to_owned(), View::default());
        self.schema(Request::Lookup { subject, schema: input(body), normalize: false, deleted: false, view })
    }

    pub fn schema(&mut self, request: Request) -> Result<SchemaInfo, u32> {
        match self.send(request).map_err(|error| error.code())? {
            Response::Schema(info) => Ok(*info),
            other => panic!("not a schema: {other:?}"),
        }
    }

    pub fn by_id(&mut self, id: i32, subject: Option<&str>) -> Result<SchemaInfo, u32> {
        self.schema(by_id(id, subject))
    }

    pub fn latest(&mut self, subject: &str) -> Result<SchemaInfo, u32> {
        let (subject, view) = (subject.to_owned(), View::default());
        self.schema(Request::SchemaByVersion { subject, version: Version::Latest, deleted: false, view })
    }

    /// The versions of a subject, the soft-deleted ones as negative numbers.
    pub fn versions(&self, subject: &str) -> Vec<i32> {
        self.registry.list_versions(subject, Deleted::Include, true).unwrap_or_default()
    }

    pub fn code(&mut self, request: Request) -> Result<(), u32> {
        self.send(request).map(drop).map_err(|error| error.code())
    }

    pub fn delete_version(&mut self, subject: &str, version: i32, permanent: bool) -> Result<(), u32> {
        self.code(Request::DeleteVersion {
            subject: subject.to_owned(),
            version: Version::Number(version),
            permanent,
        })
    }

    pub fn delete(&mut self, subject: &str, permanent: bool) -> Result<(), u32> {
        self.code(Request::DeleteSubject { subject: subject.to_owned(), permanent })
    }

    pub fn delete_permanently(&mut self, subject: &str) {
        assert_eq!((self.delete(subject, false), self.delete(subject, true)), (Ok(()), Ok(())));
    }

    pub fn configure(&mut self, scope: &str, body: Value) {
        let update = serde_json::from_value(body).unwrap();
        self.send(Request::SetConfig { subject: Some(scope.to_owned()), update }).unwrap();
    }

    pub fn set_mode(&mut self, scope: &str, mode: Mode, force: bool) -> Result<(), u32> {
        self.code(Request::SetMode { subject: Some(scope.to_owned()), mode: Some(mode), force })
    }
}

pub fn input(body: Value) -> Box<SchemaInput> {
    serde_json::from_value(body).unwrap()
}

pub fn register(subject: &str, body: Value) -> Request {
    Request::Register {
        subject: subject.to_owned(),
        schema: input(body),
        normalize: false,
        view: View::default(),
    }
}

pub fn by_id(id: i32, subject: Option<&str>) -> Request {
    Request::SchemaById {
        id,
        subject: subject.map(str::to_owned),
        view: View::default(),
        fetch_max_id: false,
    }
}

/// A body with an Avro record. Each letter is an `int` field, which has a default if it is lowercase.
pub fn record(fields: &str) -> Value {
    let field = |letter: char| {
        let default = if letter.is_lowercase() { r#","default":0"# } else { "" };
        format!(r#"{{"name":"{}","type":"int"{default}}}"#, letter.to_ascii_lowercase())
    };
    let fields: Vec<String> = fields.chars().map(field).collect();
    json!({"schema": format!(r#"{{"type":"record","name":"R","fields":[{}]}}"#, fields.join(","))})
}

/// A body with the Avro record `name`, which has a field of the record `used` from `subject`.
pub fn using(name: &str, used: &str, subject: &str, version: i32) -> Value {
    let schema = json!({"type": "record", "name": name, "fields": [{"name": "f", "type": used}]});
    json!({"schema": schema.to_string(), "references": [{"name": used, "subject": subject, "version": version}]})
}

/// `body` with more fields.
pub fn with(mut body: Value, fields: Value) -> Value {
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    body
}
