//! The controller mutation quota: limits the partitions that a client may create and delete (KIP-599).
//!
//! The token buckets live in the server. A decision receives the available permits and reports how many it
//! used. Permits are taken topic by topic: one topic of any size may overdraw the bucket, and later topics
//! are rejected.

use crate::decision::{ApiError, Reason};

/// A client's mutation quota for one request, at one permit per partition.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Permits {
    /// The available permits. The value is negative if the bucket is already overdrawn.
    available: f64,
    taken: usize,
    rejected: bool,
}

impl Permits {
    /// Permits for a client that has no quota, or that is throttled afterwards instead of rejected.
    pub fn unlimited() -> Permits {
        Permits::of(f64::INFINITY)
    }

    /// A limit of `available` permits, for a client that understands THROTTLING_QUOTA_EXCEEDED.
    pub fn of(available: f64) -> Permits {
        Permits { available, taken: 0, rejected: false }
    }

    /// The number of permits used.
    pub fn taken(&self) -> usize {
        self.taken
    }

    /// Whether a topic was rejected for lack of permits.
    pub fn have_run_out(&self) -> bool {
        self.rejected
    }

    /// Takes the permits for a topic that has passed all other checks.
    pub(crate) fn take(&mut self, partitions: usize) -> Result<(), ApiError> {
        if self.taken as f64 > self.available {
            self.rejected = true;
            let message = "The throttling quota has been exceeded.";
            return Err(ApiError::new(Reason::ThrottlingQuotaExceeded, message));
        }
        self.taken += partitions;
        Ok(())
    }
}

#[cfg(test)]
#[path = "mutation_quota_test.rs"]
mod tests;
