//! Invariant I91: a consumer or streams group keeps its latest acknowledged commit, or a later
//! one with an unknown outcome. It never has a rejected one.

use super::deletions::may_have_expired;
use super::{CommitResult, Deletion, Observed, Partition, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;
use std::collections::BTreeMap;

const LATEST_COMMIT: Rule = Rule::new(
    "latest_commit",
    "Until it expires, a group keeps its latest acknowledged commit, or a later one with an unknown \
     outcome. It never has a rejected or a deleted one.",
);

/// The state of the `member_commits` checker.
#[derive(Default)]
pub(crate) struct MemberCommits {
    /// The commits of each partition, and the deletions. None was rejected.
    commits: BTreeMap<Partition, Vec<Write>>,
    deletions: Vec<(Deletion, Write)>,
}

/// A commit, or with the offset -1 a deletion.
struct Write {
    offset: i64,
    sent: Instant,
    acknowledged: Option<Instant>,
}

impl Checker for MemberCommits {
    identify!("member_commits", "I91", [LATEST_COMMIT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((_, sent, observed)) = observed(seen) else { return };
        let write = |offset, result| {
            let acknowledged = (result == CommitResult::Acknowledged).then_some(context.now());
            (result != CommitResult::Rejected).then_some(Write { offset, sent, acknowledged })
        };
        match observed {
            Observed::Commit { partition, offset, result, .. } => {
                self.commits.entry(partition.clone()).or_default().extend(write(*offset, *result));
            }
            Observed::Deleted(deletion, result) => {
                self.deletions.extend(write(-1, *result).map(|it| (deletion.clone(), it)));
            }
            Observed::Fetched { partition, offset } => {
                report.evaluated(LATEST_COMMIT);
                let possible = self.possible(partition, context);
                if !possible.contains(offset) {
                    report.violation(format!(
                        "{partition:?} has the offset {offset} instead of one of {possible:?}"
                    ));
                }
            }
            _ => {}
        }
    }
}

impl MemberCommits {
    /// The offsets that a partition may have.
    fn possible(&self, partition: &Partition, context: &Context) -> Vec<i64> {
        let deletions = self.deletions.iter().filter(|(it, _)| {
            partition.0.starts_with(&it.topic_prefix)
                && it.partition.as_ref().is_none_or(|only| only == partition)
        });
        let writes = self.commits.get(partition).into_iter().flatten().chain(deletions.map(|(_, it)| it));
        let last_sent = writes.clone().filter(|it| it.acknowledged.is_some()).map(|it| it.sent).max();
        let latest = writes.filter(|it| it.acknowledged.is_none() || it.acknowledged > last_sent);
        let may_have_none = last_sent.is_none_or(|sent| may_have_expired(sent, context));
        latest.map(|it| it.offset).chain(may_have_none.then_some(-1)).collect()
    }
}
