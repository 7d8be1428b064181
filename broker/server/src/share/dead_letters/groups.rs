//! The counters and the limit on writes of each group that has a dead-letter topic.

use crate::share::ShareService;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::{Counter, Locked, Permits};
use tokio::sync::Semaphore;

/// Maximum writes of one group in progress, so that its unavailable topic does not delay other groups.
const GROUP_WRITES_MAX: usize = 4;
/// Minimum time between two warnings of one kind about a group.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// By group ID. Size limit: twice the groups that have a dead-letter topic or a write in progress.
pub(super) type Groups = BTreeMap<Arc<str>, Arc<GroupDeadLetters>>;

/// The dead letters of one group at this broker.
pub struct GroupDeadLetters {
    /// Dead letters that were written.
    pub written: Counter,
    /// Those of them that lack the copy for which the group is configured.
    pub not_copied: Counter,
    /// Records that were archived without their dead letter.
    pub dropped: Counter,
    /// Produce requests.
    pub requests: Counter,
    /// Writes that have failed.
    pub failures: Counter,
    pub(super) writes: Semaphore,
    /// The writes that run or wait for their turn.
    pub(super) running: Permits,
    pub(super) retry_warning: WarningLimit,
    pub(super) drop_warning: WarningLimit,
}

/// The earliest time of the next warning.
pub(super) struct WarningLimit(Locked<Instant>);

impl WarningLimit {
    /// Whether to log a warning now.
    pub(super) fn allows(&self, now: Instant) -> bool {
        self.0.with(|next| {
            let is_due = *next <= now;
            if is_due {
                *next = now + WARNING_INTERVAL;
            }
            is_due
        })
    }
}

impl ShareService {
    /// The counters of at most `count` groups.
    pub fn dead_letter_groups(&self, count: usize) -> Vec<(Arc<str>, Arc<GroupDeadLetters>)> {
        self.dead_letters
            .groups
            .with(|all| all.iter().take(count).map(|(id, it)| (id.clone(), it.clone())).collect())
    }

    /// The records of a group that this broker has archived without their dead letter since it started.
    pub fn dropped_dead_letters(&self, group: &str) -> u64 {
        self.dead_letters.groups.with(|all| all.get(group).map_or(0, |it| it.dropped.get()))
    }

    pub(super) fn dead_letter_group(&self, id: &Arc<str>) -> Arc<GroupDeadLetters> {
        let image = self.image.load();
        self.dead_letters.groups.with(|all| {
            if all.len().is_power_of_two() && !all.contains_key(id) {
                all.retain(|id, it| it.running.in_use() > 0 || self.dead_letter_config(&image, id).is_some());
            }
            let new = || GroupDeadLetters {
                written: Counter::default(),
                not_copied: Counter::default(),
                dropped: Counter::default(),
                requests: Counter::default(),
                failures: Counter::default(),
                writes: Semaphore::new(GROUP_WRITES_MAX),
                running: Permits::default(),
                retry_warning: WarningLimit(Locked::new(Instant(0))),
                drop_warning: WarningLimit(Locked::new(Instant(0))),
            };
            all.entry(id.clone()).or_insert_with(|| Arc::new(new())).clone()
        })
    }
}
