//! Invariant I72: an acknowledged change of an ACL, a credential or a token is committed, and survives every
//! fault.
//!
//! I14 keeps the committed log unchanged, so four checks remain:
//!
//! * An acknowledged change has taken effect in a committed state.
//! * The controller changes an ACL or a credential only for a request that is still without a verdict. So
//!   nothing undoes a change, and a denied request has no effect.
//! * Every snapshot has exactly the committed state at its offset.
//! * DescribeAcls lists a committed state that the node may act on.

use super::observed::{Change, Observed};
use super::state::SecurityState;
use super::tracker::{Decider, Tracker};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Metadata, Report, Rule, Seen};
use model::security::{AclBinding, ScramMechanism};
use model::{BrokerId, Offset};
use records::metadata::MetadataRecord;

const COMMITTED: Rule = Rule::new("committed", "An acknowledged change is committed.");
const REQUESTED: Rule =
    Rule::new("requested", "No ACL or credential changes without a request, or for a denied one.");
const SNAPSHOT: Rule = Rule::new("snapshot", "Every snapshot has exactly a committed state.");
const LISTED: Rule = Rule::new("listed", "Every DescribeAcls response has exactly a committed state.");

/// The state of the `security_changes` checker.
#[derive(Default)]
pub struct SecurityChanges {
    /// The changes that were sent and neither acknowledged nor denied, with their clients.
    pending: Vec<(String, Change)>,
}

impl Checker for SecurityChanges {
    identify!("security_changes", "I72", [COMMITTED, REQUESTED, SNAPSHOT, LISTED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let tracker = &context.security;
        if let Seen::Replayed { broker, metadata, .. } | Seen::Snapshotted { broker, metadata } = seen
            && context.conditions.tracks_security
        {
            check_snapshots(*broker, metadata, tracker, report);
        }
        let Some((client, began, observed)) = super::observed(seen) else { return };
        match observed {
            Observed::Sent(change) => self.pending.push((client.to_string(), change.clone())),
            Observed::Denied(change) => self.complete(client, change),
            Observed::Acknowledged(change) => {
                self.complete(client, change);
                report.evaluated(COMMITTED);
                let window = tracker.window_of_change(began);
                if !window.any(|state| has_taken_effect(change, state)) {
                    report.violation(format!("{observed}, but {}", window.describe("it has no effect")));
                }
            }
            Observed::Committed(offset, record) => {
                report.evaluated(REQUESTED);
                if let Some(effect) = self.unrequested(record, tracker) {
                    report.violation(format!("the metadata record at {offset} {effect} without a request"));
                }
            }
            Observed::Listed { node, acls } => {
                let window = tracker.window(Decider::Node(*node), began);
                if window.loading {
                    return;
                }
                report.evaluated(LISTED);
                if !window.any(|state| state.sorted_acls() == *acls) {
                    report.violation(format!("{observed}, but {}", window.describe("the ACLs differ")));
                }
            }
            Observed::Login(_) | Observed::Request(_) | Observed::Unserved(_) => {}
        }
    }
}

impl SecurityChanges {
    fn complete(&mut self, client: &str, change: &Change) {
        if let Some(at) = self.pending.iter().rposition(|(by, sent)| by == client && sent == change) {
            self.pending.remove(at);
        }
    }

    /// Describes the effect of the latest committed record, if no pending change explains it.
    fn unrequested(&self, record: &MetadataRecord, tracker: &Tracker) -> Option<String> {
        let is_pending =
            |explains: &dyn Fn(&Change) -> bool| self.pending.iter().any(|(_, sent)| explains(sent));
        let credential = |user: &str, mechanism: i8| {
            let mechanism = ScramMechanism::from_id(mechanism)?;
            let password = tracker.latest().password(user, mechanism).map(str::to_string);
            let change = Change::Password { user: user.to_string(), mechanism, password };
            (!is_pending(&|sent| *sent == change)).then(|| format!("makes {change}"))
        };
        match record {
            MetadataRecord::AccessControlEntry(created) => {
                let acl = &tracker.latest().acls[&created.id];
                let creates = |sent: &Change| matches!(sent, Change::CreateAcls(acls) if acls.contains(acl));
                (!is_pending(&creates)).then(|| format!("creates {acl}"))
            }
            MetadataRecord::RemoveAccessControlEntry(removed) => {
                let acl = tracker.previous().acls.get(&removed.id)?;
                let deletes =
                    |sent: &Change| matches!(sent, Change::DeleteAcls(filter) if filter.matches(acl));
                (!is_pending(&deletes)).then(|| format!("deletes {acl}"))
            }
            MetadataRecord::UserScramCredential(changed) => credential(&changed.name, changed.mechanism),
            MetadataRecord::RemoveUserScramCredential(removed) => {
                credential(&removed.name, removed.mechanism)
            }
            _ => None,
        }
    }
}

fn has_taken_effect(change: &Change, state: &SecurityState) -> bool {
    let exists = |acl: &AclBinding| state.acls.values().any(|known| known == acl);
    match change {
        Change::CreateAcls(acls) => acls.iter().all(exists),
        Change::DeleteAcls(filter) => !state.acls.values().any(|acl| filter.matches(acl)),
        Change::Password { user, mechanism, password } => {
            state.password(user, *mechanism) == password.as_deref()
        }
        Change::CreateToken(id) => state.tokens.contains_key(id),
        Change::ExpireToken(id) => !state.tokens.contains_key(id),
    }
}

fn check_snapshots(broker: BrokerId, metadata: &Metadata, tracker: &Tracker, report: &mut Report) {
    // A snapshot at offset 0 holds the bootstrap records, which are not committed yet.
    for snapshot in metadata.snapshots.iter().filter(|snapshot| snapshot.end > Offset::ZERO) {
        let (found, committed) = (SecurityState::of(&snapshot.records), tracker.at(snapshot.end));
        report.evaluated(SNAPSHOT);
        if found == *committed {
            continue;
        }
        let (found, committed) = (found.facts(), committed.facts());
        let lacks = committed.iter().filter(|fact| !found.contains(fact)).map(|fact| format!("lacks {fact}"));
        let adds = found.iter().filter(|fact| !committed.contains(fact)).map(|fact| format!("adds {fact}"));
        let difference = lacks.chain(adds).next().expect("states that differ have different facts");
        report.violation(format!("broker {broker}: snapshot {} {difference}", snapshot.end));
    }
}

#[cfg(test)]
#[path = "security_changes_test.rs"]
mod tests;
