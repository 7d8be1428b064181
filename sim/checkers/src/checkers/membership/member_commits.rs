//! Invariant I91: a consumer or streams group keeps its latest acknowledged commit, or a later
//! one with an unknown outcome. It never has a rejected one.

use super::deletions::retention;
use super::{CommitResult, Observed, Partition, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use std::collections::BTreeMap;

const LATEST_COMMIT: Rule = Rule::new(
    "latest_commit",
    "Until it expires, a group keeps its latest acknowledged commit, or a later one with an unknown \
     outcome. It never has a rejected one.",
);

/// The state of the `member_commits` checker.
#[derive(Default)]
pub(crate) struct MemberCommits {
    /// The offsets that each partition may have, each with the time of its acknowledgement if it got one.
    possible: BTreeMap<Partition, Vec<(i64, Option<u64>)>>,
    /// When the latest acknowledged commit of each partition was sent.
    committed_at: BTreeMap<Partition, u64>,
}

impl Checker for MemberCommits {
    fn name(&self) -> &'static str {
        "member_commits"
    }

    fn invariant(&self) -> &'static str {
        "I91"
    }

    fn rules(&self) -> &'static [Rule] {
        &[LATEST_COMMIT]
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match observed(seen) {
            Some((_, sent, Observed::Commit { partition, offset, result, .. })) => {
                let possible = self.of(partition);
                match result {
                    CommitResult::Acknowledged => {
                        possible.retain(|(_, acknowledged)| acknowledged.is_none_or(|at| at > sent));
                        possible.push((*offset, Some(context.now)));
                        self.committed_at.insert(partition.clone(), sent);
                    }
                    CommitResult::Unknown => possible.push((*offset, None)),
                    CommitResult::Rejected => {}
                }
            }
            Some((_, _, Observed::Fetched { partition, offset })) => {
                let may_have_expired = |sent: &u64| context.now - sent >= retention(context);
                if *offset == -1 && self.committed_at.get(partition).is_some_and(may_have_expired) {
                    return;
                }
                report.evaluated(LATEST_COMMIT);
                let possible: Vec<i64> = self.of(partition).iter().map(|(offset, _)| *offset).collect();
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
    fn of(&mut self, partition: &Partition) -> &mut Vec<(i64, Option<u64>)> {
        self.possible.entry(partition.clone()).or_insert_with(|| vec![(-1, Some(0))])
    }
}
