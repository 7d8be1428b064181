//! Invariant I42: a fetch waits for `fetch.min.bytes`, at most for `fetch.max.wait.ms`, and completes when
//! the high watermark passes its offset.
//!
//! A fetch may complete early if a partition has an error or more records than fit. Checked only while the
//! run is [undisturbed](crate::checkers::support::conditions).

use super::fetch_sessions::SessionFetch;
use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::{MS, SLACK_MS};
use crate::checkers::{Checker, Report, Seen};
use model::{Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

/// The state of the `fetch_waits` checker.
#[derive(Default)]
pub struct FetchWaits {
    /// By client: its pending fetch, if that waits for one byte.
    pending: BTreeMap<String, Pending>,
}

struct Pending {
    began: u64,
    offsets: Vec<(PartitionKey, Offset)>,
    /// When a high watermark first passed one of the offsets.
    ready_at: Option<u64>,
}

impl Checker for FetchWaits {
    fn name(&self) -> &'static str {
        "fetch_waits"
    }

    fn invariant(&self) -> &'static str {
        "I42"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Event { event: Event::HighWatermark { partition, to }, .. } => {
                for pending in self.pending.values_mut().filter(|pending| pending.ready_at.is_none()) {
                    if pending.offsets.iter().any(|(key, from)| key == partition && from < to) {
                        pending.ready_at = Some(context.now);
                    }
                }
            }
            Seen::Audited(Audited { client, began, what: Observation::FetchSent(offsets) }) => {
                let pending = Pending { began: *began, offsets: offsets.clone(), ready_at: None };
                self.pending.insert(client.to_string(), pending);
            }
            Seen::Audited(Audited { client, began, what: Observation::Fetched(fetch) }) => {
                let pending = self.pending.remove(*client).filter(|pending| pending.began == *began);
                if context.conditions.undisturbed_since(*began) && !context.conditions.crowded {
                    let since = |time: u64| (context.now - time) / MS;
                    let ready_ms = pending.and_then(|pending| pending.ready_at).map(since);
                    if let Some(why) = check(fetch, since(*began), ready_ms) {
                        report.violation(format!("a fetch of {client} {why}"));
                    }
                }
            }
            _ => {}
        }
    }
}

/// Describes what is wrong with a fetch that took `took_ms`, and whose records were committed `ready_ms` ago.
fn check(fetch: &SessionFetch, took_ms: u64, ready_ms: Option<u64>) -> Option<String> {
    let SessionFetch { max_wait_ms, min_bytes, bytes, .. } = *fetch;
    let has_all = fetch.partitions.iter().all(|known| !known.failed && known.next >= known.high_watermark);
    if took_ms > max_wait_ms + SLACK_MS {
        Some(format!("took {took_ms} ms; its maximum wait is {max_wait_ms} ms"))
    } else if took_ms + 1 < max_wait_ms && bytes < min_bytes && has_all {
        Some(format!("returned {bytes} of {min_bytes} bytes after {took_ms} of {max_wait_ms} ms"))
    } else {
        let late = ready_ms.filter(|ms| *ms > SLACK_MS);
        late.map(|ms| format!("completed {ms} ms after the high watermark had passed its offset"))
    }
}

#[cfg(test)]
#[path = "fetch_waits_test.rs"]
mod tests;
