//! The operations of tiered storage that are failing, for `tidemark status`, the console and the metrics.

use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use std::collections::BTreeMap;
use std::fmt::Display;
use sync::Locked;

/// The time for which a failed read counts, unless its offset is read or deleted.
const READ_EXPIRY: Duration = Duration::from_secs(60);
/// The time after which an operation that has not been repeated no longer counts, for example because it
/// waits for its turn. It is longer than the backoff between two attempts.
const RETRY_EXPIRY: Duration = Duration::from_secs(180);
/// The most failures that are kept. Only one is reported.
const KEPT_MAX: usize = 64;
const MESSAGE_BYTES_MAX: usize = 2_000;

/// What has failed. An earlier variant is reported first, because it can be the cause of the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    Open,
    /// The store fails or does not respond.
    Use,
    /// The cluster does not own the store.
    Own,
    /// A kind of the manager's jobs, and its partition.
    Job(u8, PartitionKey),
    /// A read of a partition from this offset.
    Read(PartitionKey, Offset),
    /// The broker may not abort an upload.
    Abort,
}

/// The latest error of each failing operation, with the time at which it expires.
pub struct Failures(Locked<BTreeMap<Operation, (Instant, String)>>);

impl Default for Failures {
    fn default() -> Failures {
        Failures(Locked::new(BTreeMap::new()))
    }
}

impl Failures {
    /// `purpose` completes "cannot".
    pub fn record(&self, operation: Operation, purpose: &str, error: &dyn Display, now: Instant) {
        let mut message = format!("cannot {purpose}: {error}");
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        let expiry = now + if matches!(operation, Operation::Read(..)) { READ_EXPIRY } else { RETRY_EXPIRY };
        self.0.with(|all| {
            all.retain(|_, (expiry, _)| now < *expiry);
            all.insert(operation, (expiry, message));
            if all.len() > KEPT_MAX {
                all.pop_last();
            }
        });
    }

    /// Records that an operation has succeeded.
    pub fn clear(&self, operation: Operation) {
        self.0.with(|all| all.remove(&operation));
    }

    /// Drops the failures of the jobs and the reads, which an outage may have caused. One with another cause
    /// returns with its next attempt.
    pub fn end_outage(&self) {
        self.retain(|it| matches!(it, Operation::Open | Operation::Use | Operation::Own));
    }

    /// Drops the failures that no longer count.
    pub fn retain(&self, counts: impl Fn(Operation) -> bool) {
        self.0.with(|all| all.retain(|it, _| counts(*it)));
    }

    /// Whether the store cannot be opened, fails or does not respond.
    pub fn has_outage(&self) -> bool {
        self.0.with(|all| all.contains_key(&Operation::Open) || all.contains_key(&Operation::Use))
    }

    /// The message of the first operation that is failing.
    pub fn current(&self, now: Instant) -> Option<String> {
        self.0.with(|all| all.values().find(|(expiry, _)| now < *expiry).map(|(_, message)| message.clone()))
    }
}

#[cfg(test)]
#[path = "failures_test.rs"]
mod tests;
