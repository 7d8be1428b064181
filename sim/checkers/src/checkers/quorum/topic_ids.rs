//! I14, as clients see it: brokers expose only committed topic metadata. So a name has the same topic ID on
//! every broker until a client requests its deletion.
//!
//! A broker that exposes uncommitted controller decisions reports topics that vanish at a controller
//! failover. Topics created later under those names have different IDs.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Call;
use model::TopicId;
use std::collections::{BTreeMap, BTreeSet};

const SAME_ID: Rule = Rule::new(
    "same_id",
    "Clients see only committed topics: a name keeps its topic ID until a client deletes the topic.",
);

/// The state of the `topic_ids` checker.
#[derive(Default)]
pub struct TopicIds {
    ids: BTreeMap<String, TopicId>,
    /// Names whose deletion was requested. They may get a new topic ID at any later time.
    deleted: BTreeSet<String>,
}

impl Checker for TopicIds {
    identify!("topic_ids", "I14", [SAME_ID]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => {
                if let Call::DeleteTopic { topic } = &operation.call {
                    self.deleted.insert(topic.clone());
                }
            }
            Seen::Topic { id, name } if !self.deleted.contains(*name) => {
                report.evaluated(SAME_ID);
                if let Some(other) = self.ids.insert(name.to_string(), *id) {
                    report.violation(format!(
                        "the ID of topic {name} changed from {other} to {id} without a deletion request"
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "topic_ids_test.rs"]
mod tests;
