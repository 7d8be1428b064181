//! Invariant I29: a topic's config has the value that was set last. A broker that has applied all
//! acknowledged changes never returns a value that a later acknowledged change replaced.
//!
//! The checker does not know a topic's initial configs, so it accepts any value until a change is
//! acknowledged. In a cluster without settings for replication, the controller gives a topic with two
//! replicas its own `min.insync.replicas=1`, also after a client has deleted that config.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply};
use std::collections::BTreeMap;

const LAST_VALUE: Rule = Rule::new("last_value", "A topic's config is the last value set.");

/// A change of one config.
#[derive(Clone, Debug)]
struct Change {
    operation: u64,
    value: Option<String>,
    started: u64,
    /// When it was acknowledged, if it was.
    acknowledged: Option<u64>,
}

/// The state of the `configs` checker.
#[derive(Debug, Default)]
pub struct Configs {
    /// Changes by topic and config name. Rejected changes are removed.
    changes: BTreeMap<(String, String), Vec<Change>>,
    /// Start times of in-flight describe requests, by operation ID.
    describe_starts: BTreeMap<u64, u64>,
    /// A logical clock that counts observations, so that simultaneous ones are ordered.
    clock: u64,
}

impl Checker for Configs {
    identify!("configs", "I29", [LAST_VALUE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        self.clock += 1;
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::SetConfig { topic, name, value } => {
                    let changes = self.changes.entry((topic.clone(), name.clone())).or_default();
                    changes.push(Change {
                        operation: operation.id,
                        value: value.clone(),
                        started: self.clock,
                        acknowledged: None,
                    });
                }
                Call::Configs { .. } => _ = self.describe_starts.insert(operation.id, self.clock),
                _ => {}
            },
            Seen::Done(operation, outcome) => match (&operation.call, outcome) {
                (Call::SetConfig { topic, name, .. }, outcome) => {
                    let key = (topic.clone(), name.clone());
                    let Some(changes) = self.changes.get_mut(&key) else { return };
                    let Some(at) = changes.iter().rposition(|change| change.operation == operation.id) else {
                        return;
                    };
                    match outcome {
                        Outcome::Ok(_) => changes[at].acknowledged = Some(self.clock),
                        Outcome::Fail(_) => _ = changes.remove(at),
                        Outcome::Info(_) => {}
                    }
                }
                (Call::Configs { topic }, outcome) => {
                    let started = self.describe_starts.remove(&operation.id).unwrap_or_default();
                    if let Outcome::Ok(Reply::Configs { configs }) = outcome {
                        self.check_response(topic, configs, started, context, report);
                    }
                }
                _ => {}
            },
            _ => {}
        }
    }
}

impl Configs {
    /// Checks the response to a describe request that was sent at `started`.
    fn check_response(
        &self,
        topic: &str,
        described: &[(String, String)],
        started: u64,
        context: &Context,
        report: &mut Report,
    ) {
        for ((_, name), changes) in
            self.changes.iter().filter(|((changed_topic, _), _)| changed_topic == topic)
        {
            let value = described.iter().find(|(described, _)| described == name).map(|(_, value)| value);
            let visible = |change: &&Change| change.acknowledged.is_some_and(|at| at < started);
            let visible: Vec<&Change> = changes.iter().filter(visible).collect();
            let replaced = |change: &Change| {
                let ended = change.acknowledged.unwrap_or(u64::MAX);
                visible.iter().any(|later| later.started > ended)
            };
            report.evaluated_if(!visible.is_empty(), LAST_VALUE);
            let may_be_default = context.conditions.settings.grows
                && name == "min.insync.replicas"
                && value.is_some_and(|value| value == "1");
            let explains = |change: &Change| {
                change.value.as_ref() == value || (change.value.is_none() && may_be_default)
            };
            let explained =
                visible.is_empty() || changes.iter().any(|change| explains(change) && !replaced(change));
            if !explained {
                let value = value.map_or("unset".to_owned(), |value| format!("{value:?}"));
                let last = visible.last().and_then(|change| change.value.clone());
                report.violation(format!(
                    "{topic}: {name} is described as {value}, but was last set to {last:?}"
                ));
            }
        }
    }
}

#[cfg(test)]
#[path = "configs_test.rs"]
mod tests;
