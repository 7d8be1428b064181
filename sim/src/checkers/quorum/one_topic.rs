//! I14, as clients see it: what brokers tell of topics has been committed. So a name stands for one topic, whichever broker is asked, until
//! somebody asks to delete it.
//!
//! Whoever shows what a controller has decided and no majority has written down tells of topics that come to nothing when another
//! one takes over; what is created under their names afterwards has other ids.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};
use crate::history::Call;
use model::TopicId;
use std::collections::{BTreeMap, BTreeSet};

/// See the file's header.
#[derive(Default)]
pub struct OneTopic {
    told: BTreeMap<String, TopicId>,
    /// Names that somebody has asked to delete: there may be another topic of that name at any time from then on.
    deleted: BTreeSet<String>,
}

impl Checker for OneTopic {
    fn name(&self) -> &'static str {
        "one_topic"
    }

    fn invariant(&self) -> &'static str {
        "I14"
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => {
                if let Call::DeleteTopic { topic } = &operation.call {
                    self.deleted.insert(topic.clone());
                }
            }
            Seen::Topic { id, name } if !self.deleted.contains(*name) => {
                if let Some(other) = self.told.insert(name.to_string(), *id) {
                    report.violation(format!(
                        "the topic {name} was told to be {other} and is now {id}, and nobody has asked to delete it"
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "one_topic_test.rs"]
mod tests;
