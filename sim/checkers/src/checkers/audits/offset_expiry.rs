//! Invariant I46: a committed offset is kept for its retention time, and is deleted within two expiry checks
//! after that.
//!
//! A replaced coordinator lacks the latest offsets, and a wrong wall clock moves their expiry.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::SLACK;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::time::{Duration, Instant, MILLISECOND, whole_ms};
use std::collections::BTreeMap;

const NOT_EARLY: Rule = Rule::new("not_early", "A committed offset does not expire early.");
const NOT_LATE: Rule =
    Rule::new("not_late", "It is deleted within two expiry checks after its retention time.");

/// The state of the `offset_expiry` checker.
#[derive(Default)]
pub struct OffsetExpiry {
    /// By group: the time of its commit, and the earliest and the latest time at which its retention ends.
    expiries: BTreeMap<String, (Instant, Instant, Instant)>,
}

impl Checker for OffsetExpiry {
    identify!("offset_expiry", "I46", [NOT_EARLY, NOT_LATE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { began, what, .. }) = seen else { return };
        let conditions = &context.conditions;
        match what {
            Observation::OffsetCommitted { group, retention_ms } => {
                let broker_ms = 60_000 * conditions.config("offsets.retention.minutes", 10_080);
                let retention = Duration::from_millis(retention_ms.unwrap_or(broker_ms));
                self.expiries.insert(group.clone(), (*began, *began + retention, context.now() + retention));
            }
            Observation::OffsetFetched { group, found } => {
                let Some(&(committed, earliest, latest)) = self.expiries.get(group) else { return };
                if conditions.wall_clock_wrong_since(committed)
                    || context.had_replaced_leader(OFFSETS_TOPIC, *began)
                {
                    return;
                }
                let allowed = 2 * conditions.duration("offsets.retention.check.interval.ms", 600_000) + SLACK;
                if context.now() + MILLISECOND < earliest {
                    report.evaluated(NOT_EARLY);
                }
                if !found && context.now() + MILLISECOND < earliest {
                    let ms = whole_ms(earliest - context.now());
                    report.violation(format!("{group}: the offset is gone {ms} ms before its expiry"));
                }
                if conditions.expiry_may_lag(*began) || conditions.may_be_recovering(*began) {
                    return;
                }
                if conditions.undisturbed_since(*began) && context.now() + MILLISECOND >= earliest {
                    report.evaluated(NOT_LATE);
                }
                if *found && conditions.is_overdue(latest, allowed, *began) {
                    let ms = whole_ms(*began - latest);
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
