//! Invariant I105: the controller and every coordinator have the state that a successor would load.
//!
//! The broker makes the comparisons, because only it has the live state. No fault suspends them.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use runtime::{Event, ReplaySource, StateOwner};

const CONTROLLER_LOG: Rule =
    Rule::new("controller_log", "The active controller's committed image equals a replay of its log.");
const CONTROLLER_SNAPSHOT: Rule = Rule::new(
    "controller_snapshot",
    "The active controller's committed image equals a replay of a snapshot.",
);
const GROUPS_LOG: Rule =
    Rule::new("groups_log", "A coordinator's groups and offsets equal a replay of its log.");
const GROUPS_COMPACTED: Rule = Rule::new(
    "groups_compacted",
    "A coordinator's groups and offsets equal a replay of its fully compacted log.",
);
const TRANSACTIONS_LOG: Rule =
    Rule::new("transactions_log", "A coordinator's transactional ids equal a replay of its log.");
const TRANSACTIONS_COMPACTED: Rule = Rule::new(
    "transactions_compacted",
    "A coordinator's transactional ids equal a replay of its fully compacted log.",
);
const SHARE_STATE_LOG: Rule =
    Rule::new("share_state_log", "A coordinator's share-partitions equal a replay of its log.");
const SHARE_STATE_SNAPSHOT: Rule =
    Rule::new("share_state_snapshot", "A coordinator's share-partitions equal a replay of a snapshot.");
const REGISTRY_LOG: Rule =
    Rule::new("registry_log", "The registry's schemas, ids, configs and modes equal a replay of its log.");
const REGISTRY_COMPACTED: Rule = Rule::new(
    "registry_compacted",
    "The registry's schemas, ids, configs and modes equal a replay of its fully compacted log.",
);

/// The state of the `replayed_state` checker.
pub struct ReplayedState;

impl Checker for ReplayedState {
    identify!(
        "replayed_state",
        "I105",
        [
            CONTROLLER_LOG,
            CONTROLLER_SNAPSHOT,
            GROUPS_LOG,
            GROUPS_COMPACTED,
            TRANSACTIONS_LOG,
            TRANSACTIONS_COMPACTED,
            SHARE_STATE_LOG,
            SHARE_STATE_SNAPSHOT,
            REGISTRY_LOG,
            REGISTRY_COMPACTED,
        ]
    );

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Event { broker, event: Event::ReplayChecked(check) } = seen else { return };
        let rule = match (check.owner, check.source) {
            (StateOwner::Controller, ReplaySource::Log) => CONTROLLER_LOG,
            (StateOwner::Controller, ReplaySource::Compacted) => CONTROLLER_SNAPSHOT,
            (StateOwner::Groups, ReplaySource::Log) => GROUPS_LOG,
            (StateOwner::Groups, ReplaySource::Compacted) => GROUPS_COMPACTED,
            (StateOwner::Transactions, ReplaySource::Log) => TRANSACTIONS_LOG,
            (StateOwner::Transactions, ReplaySource::Compacted) => TRANSACTIONS_COMPACTED,
            (StateOwner::ShareState, ReplaySource::Log) => SHARE_STATE_LOG,
            (StateOwner::ShareState, ReplaySource::Compacted) => SHARE_STATE_SNAPSHOT,
            (StateOwner::Registry, ReplaySource::Log) => REGISTRY_LOG,
            (StateOwner::Registry, ReplaySource::Compacted) => REGISTRY_COMPACTED,
        };
        report.evaluated(rule);
        if let Err(difference) = &check.result {
            let (name, rule) = (context.name(check.partition), rule.name());
            report.violation(format!("{name}: the replay {rule} of broker {broker} differs: {difference}"));
        }
    }
}

#[cfg(test)]
#[path = "replayed_state_test.rs"]
mod tests;
