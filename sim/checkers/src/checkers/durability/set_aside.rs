//! Invariant I127: a replica reports that its leader lacks committed records only after an unclean election
//! or injected damage.
//!
//! The report is an alarm for the operator, and at its space limit the follower stops replicating. So a false
//! one is a bug, and a true one shows a loss that clients may not have noticed. For a page-cache topic, a
//! power loss or a disk failure counts as damage.

use crate::checkers::context::Context;
use crate::checkers::support::placement::{LostDisk, LostReplicas};
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use runtime::Event;

const HAS_CAUSE: Rule = Rule::new(
    "has_cause",
    "A replica sets committed records aside only after an unclean election of its partition, or after a \
     fault that may lose them.",
);

/// The state of the `set_aside` checker.
#[derive(Default)]
pub struct SetAside {
    /// Whether a broker may have lost records that were not fsynced.
    has_lost_cache: bool,
    /// The replicas that have lost fsynced records.
    lost: LostReplicas,
}

impl Checker for SetAside {
    identify!("set_aside", "I127", [HAS_CAUSE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some(disk) = LostDisk::of(seen) {
            self.lost.add(disk);
        }
        match *seen {
            Seen::Note(Note::PowerLost { .. })
            | Seen::Event { event: Event::Fenced(_) | Event::DirectoryFailed { .. }, .. } => {
                self.has_lost_cache = true;
            }
            Seen::Event { broker, event: &Event::LeaderLacksCommitted { partition, from, end } } => {
                report.evaluated(HAS_CAUSE);
                let may_lose_cache = self.has_lost_cache && context.durable_by_id(partition) != Some(true);
                if !(self.lost.has_any_of(partition)
                    || may_lose_cache
                    || context.had_unclean_election(partition))
                {
                    report.violation(format!(
                        "{}: broker {broker} found that the leader lacks its committed records {from}..{end}, \
                         but there was no unclean election and no damage",
                        context.name(partition)
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "set_aside_test.rs"]
mod tests;
