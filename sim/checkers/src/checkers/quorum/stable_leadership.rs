//! Invariant I26: a responsive leader of the metadata quorum is not challenged (StableLeadership in Kafka's
//! RaftEventSimulationTest).
//!
//! Checked in the idle phase, after the faults have healed, the read-back is done and the cluster has
//! settled. In that phase no node may vote, resign, become leader or become a follower again. A node becomes
//! a follower again after it starts an election and learns that the leader is alive. The leader
//! also stays while the harness cuts its link to one voter (`harness::lost_link`).

use super::committed::METADATA;
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use runtime::Event;

const IDLE: Rule = Rule::new("idle", "A healthy, idle quorum holds no election.");
const LOST_LINK: Rule =
    Rule::new("lost_link", "The quorum's leader stays when one voter loses its link to it.");

/// The state of the `stable_leadership` checker.
#[derive(Default)]
pub struct StableLeadership {
    idle: bool,
}

impl Checker for StableLeadership {
    identify!("stable_leadership", "I26", [IDLE, LOST_LINK]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        report.evaluated_if(
            matches!(seen, Seen::Audited(Audited { what: Observation::LinkCut(Some(_)), .. })),
            LOST_LINK,
        );
        report.evaluated_if(matches!(seen, Seen::Note(Note::RestEnds)), IDLE);
        let (broker, event) = match seen {
            Seen::Note(Note::RestBegins) => return self.idle = true,
            Seen::Note(Note::RestEnds) => return self.idle = false,
            Seen::Audited(Audited { what: Observation::LeaderReplaced { leader, voter }, .. }) => {
                return report.violation(format!(
                    "broker {leader} lost the quorum's leadership while only voter {voter} could not reach it"
                ));
            }
            Seen::Event { broker, event } if self.idle => (broker, event),
            _ => return,
        };
        let did = match event {
            Event::Voted { partition: METADATA, epoch, candidate } => {
                format!("voted for {candidate} in epoch {epoch}")
            }
            Event::BecameLeader { partition: METADATA, epoch } => format!("became leader of epoch {epoch}"),
            Event::Resigned { partition: METADATA, epoch } => format!("resigned in epoch {epoch}"),
            Event::BecameFollower { partition: METADATA, epoch, leader } => {
                format!("became a follower of {leader} again in epoch {epoch}")
            }
            _ => return,
        };
        report.violation(format!("broker {broker} {did} while the cluster was healthy and idle"));
    }
}

#[cfg(test)]
#[path = "stable_leadership_test.rs"]
mod tests;
