//! Invariant I121: every description of a consumer, share or streams group shows a valid state.

use super::{Observed, observed};
use crate::checkers::membership::Partitions;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use sim_scenario::scenario::Group;

const EPOCHS: Rule = Rule::new(
    "epochs",
    "In a described group, no member epoch exceeds the assignment epoch, which does not exceed the group \
     epoch.",
);
const STATE: Rule = Rule::new("state", "A group is `Empty` if and only if it has no members.");
const DISJOINT: Rule = Rule::new(
    "disjoint",
    "Two members of a consumer or streams group share no partition of their current or target assignments.",
);

/// A group in a ConsumerGroupDescribe, ShareGroupDescribe or StreamsGroupDescribe response.
#[derive(Clone, Debug)]
pub struct Description {
    pub group: Group,
    pub state: String,
    pub epoch: i32,
    pub assignment_epoch: i32,
    pub members: Vec<DescribedMember>,
}

/// The partitions of a streams group's member are its active tasks.
#[derive(Clone, Debug, Default)]
pub struct DescribedMember {
    pub id: String,
    pub epoch: i32,
    pub rack: Option<String>,
    pub assigned: Partitions,
    pub target: Partitions,
}

/// The state of the `group_descriptions` checker.
pub(crate) struct GroupDescriptions;

impl Checker for GroupDescriptions {
    identify!("group_descriptions", "I121", [EPOCHS, STATE, DISJOINT]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        let Some(Observed::Group(description)) = observed(seen) else { return };
        let Description { group, state, epoch, assignment_epoch, members } = description;
        let id = group.id();
        report.evaluated(EPOCHS);
        let highest = members.iter().map(|member| member.epoch).max();
        if assignment_epoch > epoch || highest > Some(*assignment_epoch) {
            report.violation(format!(
                "{id} has epoch {epoch}, assignment epoch {assignment_epoch} and member epoch {highest:?}"
            ));
        }
        report.evaluated(STATE);
        if (state == "Empty") != members.is_empty() {
            report.violation(format!("{id} is {state} with {} members", members.len()));
        }
        for (n, a) in members.iter().enumerate().filter(|_| *group != Group::Share) {
            for b in &members[..n] {
                report.evaluated(DISJOINT);
                let mut shared = a.assigned.intersection(&b.assigned).chain(a.target.intersection(&b.target));
                if let Some(partition) = shared.next() {
                    report.violation(format!("{id} assigns {partition:?} to both {} and {}", a.id, b.id));
                }
            }
        }
    }
}
