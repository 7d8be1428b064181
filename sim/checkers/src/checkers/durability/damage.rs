//! Invariant I109: while every committed record has an intact copy, damage to files loses none of them.
//!
//! The harness makes the comparisons in the damage phase, with `oracle::committed_records`.

use crate::checkers::audits::Observation;
use crate::checkers::{Audited, Checker, Context, Report, Rule, Seen};

pub const SERVED: Rule = Rule::new(
    "served",
    "In the [damage phase](overview.md#the-damage-phase), a fetch may fail, but no replica skips or changes \
     a committed record, or serves an aborted or deleted one.",
);
pub const HEALED: Rule = Rule::new(
    "healed",
    "After the damage and the manual's steps, every replica is in sync and serves all committed records, \
     and acks=all works.",
);
pub const FILES: Rule =
    Rule::new("files", "The segments are then valid again, and the indexes and checkpoints match them.");

/// The checkers that run in the damage phase. The others need the clients' history, or assume that only the
/// broker changes its files.
pub(crate) const CHECKERS: [&str; 4] = ["damage", "cluster_recovery", "one_leader", "replayed_state"];

/// The `damage` checker.
pub(crate) struct Damage;

impl Checker for Damage {
    identify!("damage", "I109", [SERVED, HEALED, FILES]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { what: Observation::Damage(rule, result), .. }) = seen {
            report.evaluated(*rule);
            if let Err(what) = result {
                report.violation(what.clone());
            }
        }
    }
}
