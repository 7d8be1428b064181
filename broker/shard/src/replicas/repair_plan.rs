//! The next step in the repair of one segment. Pure.
//!
//! ```text
//! Confirm ─▶ Inspect ─▶ Copy ─ the replicas differ ─┬─ the topic is compacted ─▶ CopyPrefix
//!               ▲         │                         ├─ the defect may be harmless ─▶ Accept
//!               └─ retry ─┘                         └─ otherwise, the log is replicated again
//! ```

use crate::messages::repair::{Membership, Obstacle};
use log::{Action, Copied, Defect};
use model::time::Duration;
use model::{Instant, Offset};

/// The time within which a second read must fail before the active segment is rolled for an inspection.
const CONFIRM_TIME: Duration = Duration::from_secs(10);
/// The pause after the first failure, and the longest one, apart from that for wasted I/O.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(5));
/// The rate to which pauses limit the I/O of attempts that fail repeatedly, in bytes per millisecond.
const WASTED_BYTES_PER_MS: u64 = 20_000;
/// The failures from which a log is replicated again if waiting does not help.
const FAILURES_MAX: u32 = 3;
/// The failures after which a leader epoch that no running replica contradicts counts as right.
const EPOCH_FAILURES_MAX: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Wait for another report.
    Confirm,
    Inspect,
    /// Inspect, and accept what no other replica contradicts.
    Accept,
    /// With the offset that no replica had at the last attempt, which is requested first.
    Copy(Option<Offset>),
    CopyPrefix,
}

impl Step {
    pub fn is_copy(self) -> bool {
        matches!(self, Step::Copy(_) | Step::CopyPrefix)
    }
}

/// The result of a step after which the segment is not known to be intact.
#[derive(Clone, Copy, Debug)]
pub enum Outcome {
    Found,
    NotCopied(Copied),
    NoSpace,
    NoAccess,
    /// The step was cancelled.
    Interrupted,
}

/// The circumstances of an outcome.
#[derive(Clone, Copy, Debug)]
pub struct Facts {
    pub defect: Option<(Defect, Action)>,
    pub membership: Membership,
    pub is_compacted: bool,
    pub high_watermark: Offset,
    /// The bytes that the step has read or written.
    pub bytes: u64,
}

/// The repair of one segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Plan {
    pub step: Step,
    /// When the step may begin. For `Confirm`, when the suspicion ends.
    pub due: Instant,
    pub obstacle: Option<Obstacle>,
    /// Whether the log should be replicated again from this segment on. The steps continue until it is.
    pub replaces_suffix: bool,
    /// The offset up to which a prefix is copied, once that is chosen.
    pub prefix_to: Option<Offset>,
    /// The first offset that the segment cannot serve, once an inspection has found a defect.
    pub found_at: Option<Offset>,
    pub since: Instant,
    failures: u32,
}

impl Plan {
    pub fn new(is_active: bool, now: Instant) -> Plan {
        let (step, due) = if is_active { (Step::Confirm, now + CONFIRM_TIME) } else { (Step::Inspect, now) };
        Plan {
            step,
            due,
            obstacle: None,
            replaces_suffix: false,
            prefix_to: None,
            found_at: None,
            since: now,
            failures: 0,
        }
    }

    /// Records a further failed read.
    pub fn reported_again(&mut self, now: Instant) {
        if self.step == Step::Confirm {
            *self = Plan::new(false, now);
        }
    }

    pub fn step_ended(&mut self, outcome: Outcome, facts: Facts, now: Instant) {
        let Membership { has_others, are_all_in_sync, are_all_running, is_denied, .. } = facts.membership;
        let (defect, action) = facts.defect.unzip();
        let no_copy = Some(if has_others { Obstacle::NoCopy } else { Obstacle::OnlyReplica });
        let (obstacle, retry, is_futile) = match (outcome, self.step) {
            (Outcome::Found, _) if action == Some(Action::RebuildIndexes) => {
                (Some(Obstacle::NoSpace), Step::Inspect, false)
            }
            // Reads of the batch fail until this is decided, also those of a follower that is not in sync.
            (Outcome::Found, _)
                if defect == Some(Defect::OtherEpoch)
                    && (!has_others || (are_all_running && self.failures >= EPOCH_FAILURES_MAX)) =>
            {
                return self.step = Step::Accept;
            }
            (Outcome::Found, _) => return self.step = Step::Copy(None),
            // Other replicas serve only committed records.
            (Outcome::NotCopied(Copied::Unavailable(at)), _) => (
                no_copy,
                Step::Copy(Some(at)),
                (is_denied || at >= facts.high_watermark) && action != Some(Action::Compare),
            ),
            (Outcome::NotCopied(_), Step::Copy(_)) if facts.is_compacted => {
                return self.step = Step::CopyPrefix;
            }
            (Outcome::NotCopied(Copied::LacksEpoch), step) => (no_copy, step, true),
            (Outcome::NotCopied(_), Step::Copy(_)) if action == Some(Action::Compare) && are_all_in_sync => {
                return self.step = Step::Accept;
            }
            (Outcome::NotCopied(_), step) => (no_copy, step, action != Some(Action::Compare)),
            (Outcome::NoSpace, step) => (Some(Obstacle::NoSpace), step, false),
            (Outcome::NoAccess, step) => {
                ((self.failures + 1 >= FAILURES_MAX).then_some(Obstacle::NoAccess), step, false)
            }
            (Outcome::Interrupted, step) => (self.obstacle, step, self.replaces_suffix),
        };
        self.failures = self.failures.saturating_add(1);
        // The defect may have been transient, or an operator may have restored the file.
        let inspects = self.failures > 2 && self.failures.is_power_of_two();
        // An attempt that first requests the missing offset wastes little.
        let becomes_cheap = self.step == Step::Copy(None) && matches!(retry, Step::Copy(Some(_)));
        let for_io = Duration::from_millis(if becomes_cheap { 0 } else { facts.bytes / WASTED_BYTES_PER_MS });
        self.due = now + (BACKOFF.0 * self.failures).min(BACKOFF.1) + for_io;
        (self.step, self.obstacle) = (if inspects { Step::Inspect } else { retry }, obstacle);
        self.replaces_suffix = has_others && is_futile && self.failures >= FAILURES_MAX;
    }
}

#[cfg(test)]
#[path = "repair_plan_test.rs"]
mod tests;
