//! Invariant I45: no producer ID is assigned twice. A partition knows an idle producer for
//! `producer.id.expiration.ms`, and forgets it within three expiration checks after that.
//!
//! The expiration starts at the timestamp of the producer's last batch, which the auditor chooses. A
//! replaced leader lacks the latest producers, and a clock that jumps ahead expires them.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::SLACK;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::Instant;
use std::collections::BTreeMap;

const UNIQUE: Rule = Rule::new("unique", "A producer id is assigned once.");
const NOT_EARLY: Rule = Rule::new("not_early", "An idle producer does not expire early.");
const NOT_LATE: Rule = Rule::new("not_late", "It is removed within three checks after its expiration.");

/// The state of the `producer_ids` checker.
#[derive(Default)]
pub struct ProducerIds {
    /// The client that got each ID.
    assigned: BTreeMap<i64, String>,
    /// By client: the producers that have written to its partition.
    written: BTreeMap<String, Vec<Written>>,
}

struct Written {
    id: i64,
    acknowledged: Instant,
    expired: bool,
}

impl Checker for ProducerIds {
    identify!("producer_ids", "I45", [UNIQUE, NOT_EARLY, NOT_LATE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { client, began, what }) = seen else { return };
        let conditions = &context.conditions;
        match what {
            Observation::ProducerId(id) => {
                report.evaluated(UNIQUE);
                if let Some(other) = self.assigned.insert(*id, client.to_string()) {
                    report.violation(format!("{client} got producer ID {id}, which {other} got before"));
                }
            }
            Observation::ProducerWrote { id, expired } => {
                let written = Written { id: *id, acknowledged: context.now(), expired: *expired };
                self.written.entry(client.to_string()).or_default().push(written);
            }
            Observation::Producers(ids) if !context.had_replaced_leader(client, *began) => {
                let allowed =
                    3 * conditions.duration("producer.id.expiration.check.interval.ms", 600_000) + SLACK;
                for Written { id, acknowledged, expired } in self.written.get(*client).into_iter().flatten() {
                    let (rule, why) = match expired {
                        false if !conditions.faults.kinds_since(&[FaultKind::ClockJump], *acknowledged) => {
                            (NOT_EARLY, "is unknown before its expiration")
                        }
                        true if !conditions.expiry_may_lag(*began)
                            && conditions.is_overdue(*acknowledged, allowed, *began) =>
                        {
                            (NOT_LATE, "is still known three checks after its expiration")
                        }
                        _ => continue,
                    };
                    report.evaluated(rule);
                    if ids.contains(id) == *expired {
                        report.violation(format!("{client}-0: producer {id} {why}"));
                    }
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "producer_ids_test.rs"]
mod tests;
