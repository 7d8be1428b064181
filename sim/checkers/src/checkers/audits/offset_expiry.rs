//! Invariant I46: a committed offset is kept for its retention time, and is deleted within two expiry checks
//! after that.
//!
//! Offsets are compared only while the run is [undisturbed](crate::checkers::support::conditions), because a
//! deposed coordinator lacks the latest ones. Commits from the fault phase are compared in the audit phase.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::{MS, SLACK_MS};
use crate::checkers::{Checker, Report, Seen};
use std::collections::BTreeMap;

/// The state of the `offset_expiry` checker.
#[derive(Default)]
pub struct OffsetExpiry {
    /// By group: the earliest and the latest time at which its offset's retention ends.
    expiries: BTreeMap<String, (u64, u64)>,
}

impl Checker for OffsetExpiry {
    fn name(&self) -> &'static str {
        "offset_expiry"
    }

    fn invariant(&self) -> &'static str {
        "I46"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { began, what, .. }) = seen else { return };
        let conditions = &context.conditions;
        match what {
            Observation::OffsetCommitted { group, retention_ms } => {
                let broker_ms = 60_000 * conditions.config("offsets.retention.minutes", 10_080);
                let retention = retention_ms.unwrap_or(broker_ms) * MS;
                self.expiries.insert(group.clone(), (began + retention, context.now + retention));
            }
            Observation::OffsetFetched { group, found }
                if conditions.undisturbed_since(*began) && !conditions.unsteady_clocks =>
            {
                let Some(&(earliest, latest)) = self.expiries.get(group) else { return };
                let allowed_ms =
                    2 * conditions.config("offsets.retention.check.interval.ms", 600_000) + SLACK_MS;
                if !found && context.now + MS < earliest {
                    let ms = (earliest - context.now) / MS;
                    report.violation(format!("{group}: the offset is gone {ms} ms before its expiry"));
                }
                if *found && conditions.is_overdue(latest, allowed_ms, *began) {
                    let ms = (began - latest) / MS;
                    report.violation(format!("{group}: the offset still exists {ms} ms after its expiry"));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "offset_expiry_test.rs"]
mod tests;
