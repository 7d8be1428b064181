//! Invariant I124: of the commits, transactional commits and deletions of an offset, the last one in the log
//! that takes effect decides.
//!
//! One client sends all requests for a group, one at a time, so the acknowledged writes are in the log in
//! that order. A transactional commit has the position of its TxnOffsetCommit, not that of its marker. A
//! write with an unknown outcome may take effect at any later time.

use super::Observed;
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::membership::CommitResult;
use crate::checkers::membership::deletions::may_have_expired;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::{Checker, Context, Report, Rule, Seen, TopicPartition};
use crate::time::{Duration, Instant};
use std::collections::BTreeMap;

const WRITTEN: Rule = Rule::new(
    "written",
    "OffsetFetch returns no offset of a rejected commit, or of an open or aborted transaction.",
);
const LAST_WINS: Rule = Rule::new(
    "last_wins",
    "Among commits, committed transactions and deletions, the last write decides until it expires, also when \
     the group changes its type. A replaced coordinator may return an earlier one.",
);
/// The offset of a deletion, and of a partition without a commit.
pub const NO_OFFSET: i64 = -1;

/// A request that has ended.
#[derive(Clone, Debug)]
pub enum Step {
    Wrote(Write),
    /// EndTxn was to commit the transaction with this number.
    Committed(i64, CommitResult),
    Fetched {
        partition: TopicPartition,
        offset: i64,
        is_stable: bool,
    },
}

/// A commit or a deletion.
#[derive(Clone, Debug)]
pub struct Write {
    /// `None` for all partitions.
    pub partition: Option<TopicPartition>,
    pub offset: i64,
    pub kind: WriteKind,
    pub result: CommitResult,
}

#[derive(Clone, Copy, Debug)]
pub enum WriteKind {
    Plain,
    /// With this retention time, in milliseconds.
    Expiring(u64),
    /// In the transaction with this number.
    Transactional(i64),
}

/// The state of the `offset_writes` checker.
#[derive(Default)]
pub(crate) struct OffsetWrites {
    /// The writes of each group, each with the time of its request.
    writes: BTreeMap<String, Vec<(Instant, Write)>>,
    commits: BTreeMap<i64, CommitResult>,
}

impl Checker for OffsetWrites {
    identify!("offset_writes", "I124", [WRITTEN, LAST_WINS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited {
            began, what: Observation::Admin(Observed::Offsets(group, step)), ..
        }) = seen
        else {
            return;
        };
        match step {
            Step::Wrote(Write { result: CommitResult::Rejected, .. }) => {}
            Step::Wrote(write) => self.writes.entry(group.clone()).or_default().push((*began, write.clone())),
            Step::Committed(transaction, result) => _ = self.commits.insert(*transaction, *result),
            Step::Fetched { partition, offset, is_stable } => {
                let is_current = !context.had_replaced_leader(OFFSETS_TOPIC, *began);
                report.evaluated(WRITTEN);
                report.evaluated_if(is_current, LAST_WINS);
                let possible = self.possible(group, partition, is_current, *is_stable, context);
                if !possible.contains(offset) {
                    report.violation(format!(
                        "{group}: {partition:?} has the offset {offset} instead of one of {possible:?}"
                    ));
                }
            }
        }
    }
}

impl OffsetWrites {
    /// The offsets that OffsetFetch may return, latest first.
    fn possible(
        &self,
        group: &str,
        partition: &TopicPartition,
        is_current: bool,
        is_stable: bool,
        context: &Context,
    ) -> Vec<i64> {
        let (mut possible, mut is_decided) = (Vec::new(), false);
        for (sent, write) in self.writes.get(group).into_iter().flatten().rev() {
            let is_ordered = write.result == CommitResult::Acknowledged;
            if is_decided && is_ordered || write.partition.as_ref().is_some_and(|it| it != partition) {
                continue;
            }
            let is_visible = match write.kind {
                WriteKind::Transactional(transaction) => {
                    let Some(result) = self.commits.get(&transaction) else { continue };
                    // Only a stable offset shows that the marker has arrived.
                    *result == CommitResult::Acknowledged && is_stable
                }
                WriteKind::Plain | WriteKind::Expiring(_) => true,
            };
            let may_expire = match write.kind {
                WriteKind::Expiring(ms) => context.wall_clock_age(*sent) >= Duration::from_millis(ms),
                WriteKind::Plain | WriteKind::Transactional(_) => may_have_expired(*sent, context),
            };
            possible.push(write.offset);
            possible.extend(may_expire.then_some(NO_OFFSET));
            is_decided |= is_current && is_ordered && is_visible;
        }
        possible.extend((!is_decided).then_some(NO_OFFSET));
        possible
    }
}

#[cfg(test)]
#[path = "offset_writes_test.rs"]
mod tests;
