//! Invariant I14: a voter votes for at most one candidate per epoch, even across restarts.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::{BrokerId, LeaderEpoch, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const ONE_CANDIDATE: Rule =
    Rule::new("one_candidate", "A voter votes for one candidate in an epoch, also across restarts.");

/// The state of the `one_vote` checker.
#[derive(Default)]
pub struct OneVote {
    votes: BTreeMap<(PartitionKey, LeaderEpoch, BrokerId), BrokerId>,
}

impl Checker for OneVote {
    identify!("one_vote", "I14", [ONE_CANDIDATE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Event { broker, event: Event::Voted { partition, epoch, candidate } } = seen else {
            return;
        };
        let first = self.votes.entry((*partition, *epoch, *broker)).or_insert(*candidate);
        report.evaluated(ONE_CANDIDATE);
        if first != candidate {
            report.violation(format!(
                "{}: broker {broker} voted for {candidate} in epoch {epoch} after voting for {first}",
                context.name(*partition)
            ));
        }
    }
}

#[cfg(test)]
#[path = "one_vote_test.rs"]
mod tests;
