//! The v3 route that produces a batch of records, each with an ID that the client has chosen.
//!
//! An invalid batch writes nothing. Otherwise the status is 207, and each ID is among the `successes` or the
//! `failures`.

use super::produce::{self, Outcomes, Report, Submitted, Submitter};
use super::record;
use super::resource::{Cluster, Reply};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::response::{self, JSON};
use crate::rest::admin;
use crate::rest::json::{self, Cursor};
use crate::rest::memory::Memory;
use crate::rest::producers::Producers;
use crate::rest::yielder::Yielder;
use axum::extract::State;
use axum::http::StatusCode;
use bytes::Bytes;
use serde::Serialize;
use std::collections::BTreeSet;
use tokio::sync::mpsc;

/// Maximum number of entries in a batch.
const ENTRIES_MAX: usize = 1_000;
/// Maximum length of an entry's ID.
const ID_BYTES_MAX: usize = 80;
/// A longer message of a failure is truncated, because each entry may repeat it.
const MESSAGE_BYTES_MAX: usize = 1_000;

#[derive(Debug)]
struct Entry {
    id: String,
    /// The entry's JSON object.
    object: Bytes,
}

#[derive(Default, Serialize)]
struct Results<'a> {
    successes: Vec<WithId<'a, Report>>,
    failures: Vec<WithId<'a, ApiError>>,
}

#[derive(Serialize)]
struct WithId<'a, T> {
    id: &'a str,
    #[serde(flatten)]
    outcome: T,
}

pub(super) async fn produce(
    State(producers): State<Producers>,
    cluster: Cluster,
    memory: Memory,
    body: RequestBody,
) -> Reply {
    admin::check_topic_name(cluster.topic())?;
    let entries = parse(body.bytes()).await?;
    let (submitter, queue, outcomes) = produce::start(cluster, producers, memory);
    let ((), results) = tokio::join!(biased; submit(submitter, &entries, queue), collect(outcomes, &entries));
    Ok(response::json(StatusCode::MULTI_STATUS, JSON, &results))
}

/// Queues one result for each entry.
async fn submit(mut submitter: Submitter, entries: &[Entry], queue: mpsc::Sender<Submitted>) {
    let (mut final_error, mut yielder) = (None::<ApiError>, Yielder::default());
    for Entry { object, .. } in entries {
        let Ok(slot) = queue.reserve().await else { return };
        if let Some(error) = &final_error {
            slot.send(Err(error.clone()));
            continue;
        }
        let submitted = submitter.convert_and_submit(object, record::Form::BatchEntry).await;
        slot.send(submitted.unwrap_or_else(|error| Err(final_error.insert(error).clone())));
        yielder.processed(object.len()).await;
    }
}

async fn collect(mut outcomes: Outcomes, entries: &[Entry]) -> Results<'_> {
    let mut results = Results::default();
    for Entry { id, .. } in entries {
        match outcomes.next().await.expect("each entry is queued") {
            Ok(outcome) => results.successes.push(WithId { id, outcome }),
            Err(mut outcome) => {
                let end = outcome.message.floor_char_boundary(MESSAGE_BYTES_MAX);
                outcome.message = outcome.message[..end].to_owned();
                results.failures.push(WithId { id, outcome });
            }
        }
    }
    results
}

/// Splits the body into entries, and checks the form of each.
async fn parse(body: &Bytes) -> Result<Vec<Entry>, ApiError> {
    let (mut cursor, mut entries, mut yielder) = (Cursor::new(body)?, Vec::new(), Yielder::default());
    if body.trim_ascii().is_empty() || !cursor.enter(b'{')? {
        return Err(invalid("Request body is empty. Data is required."));
    }
    while let Some(name) = cursor.next_member()? {
        if name != "entries" {
            return Err(json::unknown_field(&name));
        }
        let is_array = cursor.enter(b'[')?;
        while is_array && cursor.next_element()? {
            if entries.len() >= ENTRIES_MAX {
                return Err(invalid(format!("Too many entries in batch. The limit is {ENTRIES_MAX}.")));
            }
            let text = cursor.raw()?.ok_or_else(invalid_id)?;
            let object = body.slice_ref(text.as_bytes());
            let id = record::batch_entry_id(&object).map_err(|mut error| {
                error.message += &format!(" (at entry {})", entries.len());
                error
            })?;
            entries.push(Entry { id: parse_id(id)?, object });
            yielder.processed(text.len()).await;
        }
    }
    cursor.finish()?;
    let mut ids = BTreeSet::new();
    if !entries.iter().all(|entry| ids.insert(&entry.id)) {
        return Err(invalid("Batch entry IDs are not distinct."));
    }
    if entries.is_empty() {
        return Err(invalid("Empty batch."));
    }
    Ok(entries)
}

fn parse_id(json: Option<&str>) -> Result<String, ApiError> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    let id = json.and_then(|json| serde_json::from_str::<String>(json).ok());
    id.filter(|id| (1..=ID_BYTES_MAX).contains(&id.len()) && id.bytes().all(is_legal)).ok_or_else(invalid_id)
}

fn invalid_id() -> ApiError {
    invalid(format!("Each entry needs an id: a string of 1 to {ID_BYTES_MAX} letters, digits, '-' and '_'."))
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::coded(42208, message)
}

#[cfg(test)]
#[path = "batch_test.rs"]
mod tests;
