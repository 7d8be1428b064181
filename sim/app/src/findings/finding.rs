//! A finding, and the request that it points to.

use super::Sent;
use super::partition::Partition;
use crate::bridge::{COMMAND, Owner};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The names of the findings about an application.
pub const FINDINGS: &[&str] = &[
    "aborted_reads",
    "analysis_incomplete",
    "changed_output",
    "commit_beyond_fetch",
    "dropped_records",
    "duplicates",
    "lost_records",
    "offsets_outside_transaction",
    "reordered_records",
    "skipped_records",
];

/// The hints that a run shows also if it passes. Each depends on a threshold, which a correct application may
/// exceed.
pub const ADVICE: &[&str] =
    &["abandoned_transaction", "producer_per_record", "repeated_joins", "stalled_consumer"];

/// The findings that prove missing or wrong records. `duplicates` is not one, because an application may
/// have chosen to deliver at least once.
const FATAL: &[&str] = &[
    "aborted_reads",
    "commit_beyond_fetch",
    "dropped_records",
    "lost_records",
    "offsets_outside_transaction",
    "reordered_records",
    "skipped_records",
];

/// A mistake of the application, or a violated invariant of the broker.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Finding {
    /// The kind of finding, such as `duplicates`.
    pub name: String,
    /// What the cluster saw.
    pub what: String,
    /// What the user should change.
    pub remedy: String,
    /// The simulated time of the decisive request or response, in nanoseconds.
    pub at: u64,
    /// The connection of that request, as the report names it.
    pub lane: String,
    /// Its process, or else its client ID.
    pub process: String,
    /// Whether the broker is at fault, and not the application.
    pub is_broker_bug: bool,
    /// The topic of the affected records.
    pub topic: Option<String>,
    /// The partition and the offsets of the first of them.
    pub records: Option<(String, Range<i64>)>,
    /// The test that was running.
    pub test: Option<String>,
}

impl Finding {
    /// Whether it fails a run also without `--strict`.
    pub fn is_fatal(&self) -> bool {
        FATAL.contains(&self.name.as_str())
    }

    pub(super) fn about(self, topic: &str) -> Finding {
        Finding { topic: Some(topic.into()), ..self }
    }

    pub(super) fn at_offsets(self, partition: &Partition, offsets: Range<i64>) -> Finding {
        Finding { records: Some((partition.to_string(), offsets)), ..self.about(&partition.topic) }
    }
}

/// The client, connection and time of a request or a response.
#[derive(Clone)]
pub(super) struct Origin {
    pub owner: Option<Owner>,
    pub client_id: String,
    pub lane: String,
    pub at: u64,
}

impl Origin {
    pub fn of(sent: &Sent) -> Origin {
        Origin { owner: sent.owner, client_id: sent.client_id.clone(), lane: sent.lane.clone(), at: sent.at }
    }

    /// See [`Sent::process`].
    pub fn process(&self) -> &str {
        if self.owner.is_some() { &self.lane } else { &self.client_id }
    }

    /// A finding whose text is the client's name followed by `predicate`.
    pub fn finding(&self, name: &str, predicate: &str, remedy: &str) -> Finding {
        Finding {
            name: name.to_string(),
            what: match self.owner.filter(|owner| owner.instance != COMMAND) {
                Some(_) => format!("Client {:?} in {} {predicate}", self.client_id, self.lane),
                None => format!("Client {:?} {predicate}", self.client_id),
            },
            remedy: remedy.to_string(),
            at: self.at,
            lane: self.lane.clone(),
            process: self.process().into(),
            ..Finding::default()
        }
    }

    pub fn broker_bug(&self, name: &str, predicate: &str) -> Finding {
        let remedy = "This is a bug in Tidemark, unless a setting such as unclean.leader.election.enable \
                      allows data loss. Report it with the input log of this run.";
        Finding { is_broker_bug: true, ..self.finding(name, predicate, remedy) }
    }
}

/// "1 record" or "2 records".
pub(super) fn record_count(count: usize) -> String {
    format!("{count} record{}", if count == 1 { "" } else { "s" })
}

/// "offset 3" or "offsets 3 to 5".
pub(super) fn offset_range(Range { start, end }: &Range<i64>) -> String {
    let last = end.saturating_sub(1);
    if last == *start { format!("offset {start}") } else { format!("offsets {start} to {last}") }
}
