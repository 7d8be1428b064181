//! Names what keeps reassignments from completing.

use crate::commands::admin::report::{count, format_size};
use client::admin::{Admin, AdminError, Blocker, MoveSample, Reassignment};
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::BTreeMap;

/// The time for which a single check measures the produce rate of throttled partitions.
const MEASURING_TIME: Duration = Duration::from_secs(2);
/// The time between two checks of a command that waits.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// What blocks each of `moves`, in the same order.
pub async fn find(
    rt: &TokioRuntime,
    admin: &mut Admin,
    moves: &[Reassignment],
) -> Result<Vec<Option<Blocker>>, AdminError> {
    let first = admin.sample_moves(moves).await?;
    let blockers = first.blockers(moves, None);
    if !first.is_throttled() || blockers.iter().all(Option::is_some) {
        return Ok(blockers);
    }
    rt.sleep_until(rt.now() + MEASURING_TIME).await;
    Ok(admin.sample_moves(moves).await?.blockers(moves, Some(&first)))
}

/// One line for each cause, keyed by its kind and its brokers, so that its numbers may change.
pub fn lines(moves: &[Reassignment], blockers: &[Option<Blocker>]) -> BTreeMap<String, String> {
    let mut causes: BTreeMap<String, (&Reassignment, &Blocker, usize)> = BTreeMap::new();
    for (at, blocker) in moves.iter().zip(blockers).filter_map(|(at, it)| Some((at, it.as_ref()?))) {
        causes.entry(blocker.describe(|_| String::new())).or_insert((at, blocker, 0)).2 += 1;
    }
    let line = |(first, blocker, all): (&Reassignment, &Blocker, usize)| {
        let others =
            if all == 1 { "is".to_owned() } else { format!("and {} are", count(all - 1, "other partition")) };
        format!("{} {others} blocked: {}", first.partition, blocker.describe(format_size))
    };
    causes.into_iter().map(|(key, cause)| (key, line(cause))).collect()
}

/// Repeats the check for a command that waits.
#[derive(Default)]
pub struct Watch {
    next_check: Instant,
    earlier: Option<MoveSample>,
    /// The result of [`lines`] at the last check.
    known: BTreeMap<String, String>,
}

impl Watch {
    /// The lines for the causes that the last check did not find. Empty if no check is due.
    pub async fn new_causes(
        &mut self,
        now: Instant,
        admin: &mut Admin,
        moves: &[Reassignment],
    ) -> Result<Vec<String>, AdminError> {
        if now < self.next_check {
            return Ok(Vec::new());
        }
        self.next_check = now + CHECK_INTERVAL;
        let sample = admin.sample_moves(moves).await?;
        let causes = lines(moves, &sample.blockers(moves, self.earlier.as_ref()));
        let new = causes.iter().filter(|(key, _)| !self.known.contains_key(*key));
        let new = new.map(|(_, line)| line.clone()).collect();
        (self.earlier, self.known) = (Some(sample), causes);
        Ok(new)
    }
}

#[cfg(test)]
#[path = "blockers_test.rs"]
mod tests;
