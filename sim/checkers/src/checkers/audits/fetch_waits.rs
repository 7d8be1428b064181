//! Invariant I42: a fetch waits for `fetch.min.bytes`, at most for `fetch.max.wait.ms`, and completes when
//! the high watermark passes its offset.
//!
//! A fetch may complete early if a partition has an error or more records than fit. The upper limits apply
//! while the run is [undisturbed](crate::checkers::support::conditions).

use super::fetch_sessions::{SessionFetch, SessionPartition};
use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::SLACK_MS;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::time::{Instant, whole_ms};
use model::{Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const MIN_BYTES: Rule = Rule::new("min_bytes", "A fetch waits for its minimum bytes.");
const MAX_WAIT: Rule = Rule::new("max_wait", "It waits at most for its maximum wait.");
const WAKES: Rule = Rule::new("wakes", "It completes when records are committed.");

/// The state of the `fetch_waits` checker.
#[derive(Default)]
pub struct FetchWaits {
    /// By client: its pending fetch, if that waits for one byte.
    pending: BTreeMap<String, Pending>,
}

struct Pending {
    began: Instant,
    offsets: Vec<(PartitionKey, Offset)>,
    /// When a high watermark first passed one of the offsets.
    ready_at: Option<Instant>,
}

impl Checker for FetchWaits {
    identify!("fetch_waits", "I42", [MIN_BYTES, MAX_WAIT, WAKES]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Event { event: Event::HighWatermark { partition, to }, .. } => {
                for pending in self.pending.values_mut().filter(|pending| pending.ready_at.is_none()) {
                    if pending.offsets.iter().any(|(key, from)| key == partition && from < to) {
                        pending.ready_at = Some(context.now());
                    }
                }
            }
            Seen::Audited(Audited { client, began, what: Observation::FetchSent(offsets) }) => {
                let pending = Pending { began: *began, offsets: offsets.clone(), ready_at: None };
                self.pending.insert(client.to_string(), pending);
            }
            Seen::Audited(Audited { client, began, what: Observation::Fetched(fetch) }) => {
                let pending = self.pending.remove(*client).filter(|pending| pending.began == *began);
                let ready_at = pending.and_then(|pending| pending.ready_at);
                if let Some(why) = check(fetch, *began, ready_at, context, report) {
                    report.violation(format!("a fetch of {client} {why}"));
                }
            }
            _ => {}
        }
    }
}

/// Describes what is wrong with a fetch whose records were committed at `ready_at`.
fn check(
    fetch: &SessionFetch,
    began: Instant,
    ready_at: Option<Instant>,
    context: &Context,
    report: &mut Report,
) -> Option<String> {
    let (conditions, took_ms) = (&context.conditions, whole_ms(context.now() - began));
    if conditions.overloaded_since(began) {
        return None;
    }
    let SessionFetch { max_wait_ms, min_bytes, bytes, .. } = *fetch;
    let has_all = fetch.partitions.iter().all(|known| !known.failed && known.next >= known.high_watermark);
    let has_moved = |known: &SessionPartition| context.leader_changed(&known.tp.0, Some(known.tp.1), began);
    // As in Kafka, a fetch completes as soon as it has records from the object store.
    let may_be_remote =
        |known: &SessionPartition| bytes > 0 && conditions.tiered_topics.contains(&known.tp.0);
    if has_all
        && !fetch.partitions.iter().any(may_be_remote)
        && (conditions.undisturbed_since(began) || !fetch.partitions.iter().any(has_moved))
    {
        report.evaluated(MIN_BYTES);
        if whole_ms(context.timer_age(began)) < max_wait_ms && bytes < min_bytes {
            return Some(format!(
                "returned {bytes} of {min_bytes} bytes after {took_ms} of {max_wait_ms} ms"
            ));
        }
    }
    if !conditions.is_timed_since(began) {
        return None;
    }
    report.evaluated(MAX_WAIT);
    if took_ms > max_wait_ms + SLACK_MS {
        return Some(format!("took {took_ms} ms; its maximum wait is {max_wait_ms} ms"));
    }
    let ms = whole_ms(context.now() - ready_at?);
    report.evaluated(WAKES);
    (ms > SLACK_MS).then(|| format!("completed {ms} ms after the high watermark had passed its offset"))
}

#[cfg(test)]
#[path = "fetch_waits_test.rs"]
mod tests;
