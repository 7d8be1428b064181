//! Invariant I43: a member that follows only a part of the group protocol is removed when its timeout
//! expires, and not earlier. A healthy member of the same group stays, and gets its assignment.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::SLACK_MS;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::time::whole_ms;

const NOT_EARLY: Rule = Rule::new(
    "not_early",
    "A member that omits its heartbeats, its rejoin or its SyncGroup is not removed before its timeout.",
);
const NOT_LATE: Rule = Rule::new(
    "not_late",
    "It is removed at its timeout, and an unused member id delays a rebalance for at most 5 s.",
);
const HEALTHY_STAYS: Rule = Rule::new("healthy_stays", "A healthy member of the same group stays.");

/// The part of the protocol that a member leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Omission {
    /// A dynamic member stops its heartbeats.
    Heartbeat,
    /// A static member stops its heartbeats.
    StaticHeartbeat,
    /// The member sends heartbeats, but does not rejoin.
    Rejoin,
    /// The leader joins and sends heartbeats, but no assignments.
    LeaderSync,
    /// A follower joins and sends heartbeats, but no SyncGroup.
    FollowerSync,
    /// The client requests a member ID and never joins with it.
    SecondJoin,
    /// A new follower sends nothing after its JoinGroup.
    AllAfterJoin,
    /// A new follower sends nothing after its SyncGroup.
    AllAfterSync,
}

impl Omission {
    /// Whether the member joins a group in which the healthy member is already the leader.
    pub fn is_of_follower(self) -> bool {
        matches!(self, Omission::FollowerSync | Omission::AllAfterJoin | Omission::AllAfterSync)
    }
}

/// What happened to the healthy member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It got its assignment as the only member.
    Alone,
    /// It was still waiting when it gave up.
    Waiting,
    /// The coordinator removed it.
    Removed,
}

/// One rebalance. It began no later than the misbehaving member's timeout did.
#[derive(Clone, Debug)]
pub struct Rebalance {
    pub group: String,
    pub omission: Omission,
    /// The timeout that applies to the omission.
    pub timeout_ms: u64,
    pub ending: Ending,
}

/// The state of the `group_timeouts` checker.
pub struct GroupTimeouts;

impl Checker for GroupTimeouts {
    identify!("group_timeouts", "I43", [NOT_EARLY, NOT_LATE, HEALTHY_STAYS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { began, what: Observation::Rebalance(rebalance), .. }) = seen else {
            return;
        };
        let Rebalance { group, omission, timeout_ms, ending } = rebalance;
        let (conditions, took_ms) = (&context.conditions, whole_ms(context.now() - *began));
        let undisturbed = conditions.undisturbed_since(*began);
        let has_minimum = match omission {
            // The member is in the log, so a new coordinator knows it too.
            Omission::Heartbeat | Omission::StaticHeartbeat | Omission::Rejoin => true,
            Omission::LeaderSync
            | Omission::FollowerSync
            | Omission::AllAfterJoin
            | Omission::AllAfterSync => {
                // A coordinator that loads its state again does not know the member.
                undisturbed
                    || !context.leader_changed(OFFSETS_TOPIC, None, *began)
                        && !conditions.faults.kinds_since(&[FaultKind::DiskError], *began)
            }
            Omission::SecondJoin => false,
        };
        let limit_ms = timeout_ms + 2 * conditions.config("group.initial.rebalance.delay.ms", 0) + SLACK_MS;
        if has_minimum && *ending == Ending::Alone {
            report.evaluated(NOT_EARLY);
        }
        let is_timed = conditions.is_timed_since(*began);
        report.evaluated_if(is_timed, NOT_LATE);
        report.evaluated_if(undisturbed, HEALTHY_STAYS);
        let why = match ending {
            Ending::Alone if has_minimum && whole_ms(context.timer_age(*began)) < *timeout_ms => {
                "was removed after only"
            }
            Ending::Removed if undisturbed => "caused the removal of a healthy member after",
            Ending::Alone | Ending::Waiting if is_timed && took_ms > limit_ms => "blocked the group for",
            _ => return,
        };
        report.violation(format!(
            "{group}: a member that omits {omission:?} {why} {took_ms} ms; its timeout is {timeout_ms} ms"
        ));
    }
}

#[cfg(test)]
#[path = "group_timeouts_test.rs"]
mod tests;
