//! The auditor of the schema registry, of validation in produce, and of produce over HTTP.
//!
//! All auditors register in the same few subjects, so a check for compatibility often runs against a version
//! that is no longer the latest.

mod http;
mod records;
mod schemas;

use super::Client;
use http::Http;
use sim_checkers::checkers::registry::Fields;
use sim_checkers::history::Value;

/// The subjects that all auditors share. None is a prefix of another.
const SHARED: [&str; 2] = ["shared-a", "shared-b"];
/// The fields that a schema may have, with or without a default.
const FIELDS: [&str; 3] = ["a", "b", "c"];
/// The number of names for one more field, which has a default. With few names, clients repeat schemas.
const EXTRA_NAMES: u64 = 30;
/// Interval between attempts to read the registry back.
const RETRY_MS: u64 = 200;

/// What one auditor knows.
#[derive(Default)]
struct Auditor {
    http: Http,
    /// The highest id that it has got.
    highest_id: i64,
    /// The latest id in its topic's subject, and the latest one outside it.
    valid_id: Option<i64>,
    invalid_id: Option<i64>,
}

pub(super) async fn run(mut client: Client, number: u32) {
    let mut auditor = Auditor::default();
    for round in 0.. {
        client.next_operation().await;
        if client.over() {
            return;
        }
        if client.stream.chance(400_000) {
            auditor.http.close();
        }
        auditor.step(&mut client, Value { client: number, counter: 4 * round }).await;
    }
}

/// Lists the shared subjects, and looks up the latest schema of each. Returns false at the client's deadline.
pub(crate) async fn read_registry(mut client: Client) -> bool {
    for subject in SHARED {
        while read_subject(&mut client, &mut Http::default(), subject).await.is_none() {
            if client.over() {
                return false;
            }
            client.rest_ms(RETRY_MS).await;
        }
    }
    true
}

async fn read_subject(client: &mut Client, http: &mut Http, subject: &str) -> Option<()> {
    match schemas::list(client, http, subject).await?.last() {
        Some(latest) => schemas::look_up(client, http, latest.id).await,
        None => Some(()),
    }
}

impl Auditor {
    /// Sends a few related requests. `first` and the three values after it are unused.
    async fn step(&mut self, client: &mut Client, first: Value) -> Option<()> {
        let (http, shared) = (&mut self.http, SHARED[client.stream.index(SHARED.len())]);
        let unique = || Fields([(format!("f{}_{}", first.client, first.counter), true)].into());
        let id = weighted!(client.stream, {
            4 => {
                let schema = any_schema(client);
                *self.invalid_id.insert(schemas::register(client, http, shared, true, schema).await?)
            },
            // The highest id loses its records, which the next leader must not take for an unused id.
            1 => {
                let subject = format!("temporary-{}-{}", first.client, first.counter);
                let id = schemas::register(client, http, &subject, false, unique()).await?;
                schemas::delete(client, http, &subject).await?;
                id
            },
            1 => {
                let subject = format!("{}-key", client.name);
                let id = schemas::register(client, http, &subject, true, unique()).await?;
                records::produce_validated(client, first, *self.valid_id.insert(id), true).await?;
                id
            },
            1 => return read_subject(client, http, shared).await,
            2 => (self.highest_id + client.stream.between(0, 5) as i64 - 2).max(1),
            1 => {
                let is_valid = client.stream.chance(500_000);
                let id = if is_valid { self.valid_id } else { self.invalid_id }?;
                return records::produce_validated(client, first, id, is_valid).await;
            },
            2 => {
                let counters = first.counter..first.counter + client.stream.between(1, 4);
                let values = counters.map(|counter| Value { counter, ..first }).collect();
                records::produce_over_http(client, http, values).await;
                return Some(());
            },
        });
        self.highest_id = self.highest_id.max(self.invalid_id.max(self.valid_id).unwrap_or(0));
        // Most likely, another broker responds.
        http.close();
        schemas::look_up(client, http, id).await
    }
}

fn any_schema(client: &mut Client) -> Fields {
    let mut schema = Fields([(format!("x{}", client.stream.below(EXTRA_NAMES)), true)].into());
    for name in FIELDS {
        let choice = client.stream.below(4);
        if choice > 0 {
            schema.0.insert(name.to_string(), choice > 1);
        }
    }
    schema
}
