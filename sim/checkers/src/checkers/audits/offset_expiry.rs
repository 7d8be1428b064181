//! Invariant I46: a committed offset is kept for its retention time, and is deleted within two expiry checks
//! after that.
//!
//! A replaced coordinator lacks the latest offsets, and a wrong wall clock moves their expiry.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::SLACK;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::time::{Duration, Instant, whole_ms};
use std::collections::BTreeMap;

const NOT_EARLY: Rule = Rule::new("not_early", "A committed offset does not expire early.");
const NOT_LATE: Rule =
    Rule::new("not_late", "It is deleted within two expiry checks after its retention time.");

/// The state of the `offset_expiry` checker.
#[derive(Default)]
pub struct OffsetExpiry {
    /// By group: when its commit was sent and acknowledged, and its retention time.
    commits: BTreeMap<String, (Instant, Instant, Duration)>,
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
                self.commits.insert(group.clone(), (*began, context.now(), retention));
            }
            Observation::OffsetFetched { group, found } => {
                let Some(&(sent, acknowledged, retention)) = self.commits.get(group) else { return };
                if context.had_replaced_leader(OFFSETS_TOPIC, *began) {
                    return;
                }
                let allowed = 2 * conditions.duration("offsets.retention.check.interval.ms", 600_000) + SLACK;
                let left = retention.saturating_sub(context.wall_clock_age(sent));
                if !left.is_zero() {
                    report.evaluated(NOT_EARLY);
                    if !found {
                        let ms = whole_ms(left);
                        report.violation(format!("{group}: the offset is gone {ms} ms before its expiry"));
                    }
                } else if !conditions.expiry_may_lag(*began) {
                    report.evaluated_if(conditions.undisturbed_since(*began), NOT_LATE);
                    if *found && conditions.is_overdue(acknowledged + retention, allowed, *began) {
                        let ms = whole_ms(*began - (acknowledged + retention));
                        report
                            .violation(format!("{group}: the offset still exists {ms} ms after its expiry"));
                    }
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "offset_expiry_test.rs"]
mod tests;
