//! Checks that OffsetFetch returns no less than the acknowledged commits allow.
//!
//! A group may commit a lower offset, and a commit that failed may still apply. The bound is therefore the
//! lowest offset of the commits that no acknowledged commit has certainly replaced.

use crate::findings::finding::Origin;
use crate::findings::partition::Partition;
use crate::findings::{Finding, Outcome, SECOND_NS, Step};
use std::collections::BTreeMap;

/// How long a request of a closed connection may take to reach the coordinator.
const LATE_REQUEST_NS: u64 = 60 * SECOND_NS;
/// The lowest value of `offsets.retention.minutes`. An older commit may have expired.
const RETENTION_MIN_NS: u64 = 60 * SECOND_NS;

enum Progress {
    Pending,
    Responded(Step),
    Disconnected,
}

struct Commit {
    offset: i64,
    sent_at: u64,
    progress: Progress,
}

#[derive(Default)]
struct Group {
    /// The commits that may be in effect, by the step of their request.
    candidates: BTreeMap<Step, Commit>,
    /// The step of the last acknowledgement, and the time of its request.
    acknowledged: Option<(Step, u64)>,
    /// Without `require_stable`, OffsetFetch does not wait for the marker of a committed transaction.
    is_transactional: bool,
    /// The first offset that was too low, and its bound.
    violation: Option<(i64, i64, Origin)>,
}

/// The commits of each group for one partition.
#[derive(Default)]
pub(in crate::findings) struct CommittedOffsets(BTreeMap<String, Group>);

impl CommittedOffsets {
    pub fn entries(&self) -> usize {
        self.0.values().map(|group| group.candidates.len()).sum()
    }

    pub fn requested(&mut self, group: &str, offset: i64, step: Step, sent_at: u64) {
        let commit = Commit { offset, sent_at, progress: Progress::Pending };
        self.0.entry(group.to_string()).or_default().candidates.insert(step, commit);
    }

    pub fn completed(&mut self, group: &str, requested: Step, responded: Option<Step>) {
        if let Some(commit) = self.0.get_mut(group).and_then(|group| group.candidates.get_mut(&requested)) {
            commit.progress = responded.map_or(Progress::Disconnected, Progress::Responded);
        }
    }

    pub fn acknowledged(&mut self, group: &str, requested: Step, now: Step, is_transactional: bool) {
        let Some(group) = self.0.get_mut(group) else { return };
        let Some(&Commit { sent_at, .. }) = group.candidates.get(&requested) else { return };
        group.candidates.retain(|_, other| match other.progress {
            Progress::Pending => true,
            Progress::Responded(step) => step > requested,
            Progress::Disconnected => sent_at.saturating_sub(other.sent_at) < LATE_REQUEST_NS,
        });
        group.acknowledged = Some((now, sent_at));
        group.is_transactional |= is_transactional;
    }

    pub fn fetched(&mut self, group: &str, offset: i64, require_stable: bool, outcome: &Outcome) {
        let Some(group) = self.0.get_mut(group) else { return };
        let Some((step, sent_at)) = group.acknowledged else { return };
        let is_visible = step < outcome.pending.step && (require_stable || !group.is_transactional);
        let may_have_expired = offset < 0 && outcome.at.saturating_sub(sent_at) >= RETENTION_MIN_NS;
        let bound = group.candidates.values().map(|commit| commit.offset).min().unwrap_or(offset);
        if is_visible && !may_have_expired && offset < bound {
            group.violation.get_or_insert_with(|| (offset, bound, outcome.origin()));
        }
    }

    pub fn findings(&self, partition: &Partition) -> impl Iterator<Item = Finding> {
        self.0.iter().filter_map(move |(name, group)| {
            let (offset, bound, origin) = group.violation.as_ref()?;
            let what = format!(
                "got offset {offset} of {partition} for group {name:?} from OffsetFetch, but the acknowledged \
                 commits allow no less than offset {bound}."
            );
            Some(origin.broker_bug("committed_offset_lost", &what))
        })
    }
}

#[cfg(test)]
#[path = "committed_offsets_test.rs"]
mod tests;
