//! Invariant I49: every response to an auditor with a model is the one that Kafka's rules give.
//!
//! The auditor states the [`Assumptions`] of each prediction. A comparison is exempt only if the history
//! since the start of its round shows that one of them may not hold.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::transactions::STATE_TOPIC;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::time::{Duration, Instant};

const WITHOUT_FAULTS: Rule = Rule::new(
    "without_faults",
    "Responses about a topic, a group or a transactional ID that one auditor uses alone follow Kafka's \
     rules. So do those to invalid admin requests, in share sessions, and of the schema registry.",
);
const DURING_FAULTS: Rule = Rule::new(
    "during_faults",
    "They do so during faults too, unless a leader change, a coordinator's reload, a wrong clock, a \
     timeout or a late request explains the difference.",
);
const IN_TIME: Rule = Rule::new(
    "in_time",
    "Without faults, config changes, reassignments, compaction, markers and timeouts take effect in time.",
);

/// What a prediction assumes. By default, it holds under all faults.
#[derive(Clone, Copy, Debug, Default)]
pub struct Assumptions {
    /// The brokers have done something within a time limit.
    pub time_limit: bool,
    /// The topic with the auditor's name has kept its leader.
    pub same_leader: bool,
    /// No group coordinator or transaction coordinator has changed.
    pub same_coordinators: bool,
    /// The group coordinator has not reloaded its log, which it does after a disk error fails an append.
    pub no_reload: bool,
    /// The wall clocks are right.
    pub wall_clocks: bool,
    /// A timeout of this many milliseconds, which started during the round, has not expired.
    pub timeout_ms: Option<u64>,
    /// No request takes effect that the auditor abandoned at this time.
    pub abandoned_at: Option<Instant>,
}

impl Assumptions {
    /// Whether they hold in a disturbed round of `client`.
    fn hold(&self, client: &str, began: Instant, context: &Context) -> bool {
        let conditions = &context.conditions;
        let has_moved = |topic| context.leader_changed(topic, None, began);
        let may_expire = |ms| context.timer_age(began) >= Duration::from_millis(ms);
        !(self.time_limit
            || self.same_leader && has_moved(client)
            || self.same_coordinators && (has_moved(OFFSETS_TOPIC) || has_moved(STATE_TOPIC))
            || self.no_reload && conditions.faults.kinds_since(&[FaultKind::DiskError], began)
            || self.wall_clocks
                && conditions.faults.kinds_since(&[FaultKind::ClockJump, FaultKind::ClockDrift], began)
            || self.timeout_ms.is_some_and(may_expire)
            || self.abandoned_at.is_some_and(|at| conditions.faults.may_delay(at, began)))
    }
}

/// The state of the `responses` checker.
pub struct Responses;

impl Checker for Responses {
    identify!("responses", "I49", [WITHOUT_FAULTS, DURING_FAULTS, IN_TIME]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { client, began, what }) = seen else { return };
        let (assumptions, difference) = match what {
            Observation::Compared(assumptions, difference) => (*assumptions, difference.as_ref()),
            Observation::Unexpected(what) => (Assumptions::default(), Some(what)),
            _ => return,
        };
        let conditions = &context.conditions;
        let may_be_late = || match assumptions.wall_clocks {
            true => conditions.expiry_may_lag(*began),
            false => conditions.may_be_recovering(*began),
        };
        report.evaluated(match conditions.undisturbed_since(*began) {
            _ if assumptions.time_limit && may_be_late() => return,
            true if assumptions.time_limit => IN_TIME,
            true => WITHOUT_FAULTS,
            false if assumptions.hold(client, *began, context) => DURING_FAULTS,
            false => return,
        });
        if let Some(what) = difference {
            report.violation(format!("{client}: {what}"));
        }
    }
}

#[cfg(test)]
#[path = "responses_test.rs"]
mod tests;
