//! Invariant I33: a leader that was replaced during its own pause does not acknowledge, with acks=1, a record
//! that it appends after the pause and has not committed.
//!
//! The successor never gets such a record, so it would be lost. The rule ends 8 s after the
//! pause, because a leader that reaches no controller then acknowledges again. It does not apply after a
//! network fault, in which the leader may confirm its metadata with a controller that was replaced too, or
//! while a clock drifts.

use crate::checkers::audits::Observation;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::{Audited, Checker, Context, Report, Rule, Seen};
use crate::history::Note;
use crate::time::{Duration, Instant, whole_ms};
use model::{BrokerId, LeaderEpoch, Offset, PartitionKey};
use runtime::{Acks, Event};
use std::collections::BTreeMap;
use std::ops::Range;

const NO_ACKNOWLEDGEMENT: Rule = Rule::new(
    "no_acknowledgement",
    "A leader that was replaced during its own pause acknowledges no later record with acks=1 before it is \
     committed.",
);

/// A leader may be replaced during a shorter pause, but not because of it.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// Time after the pause for which the rule applies.
const APPLIES_FOR: Duration = Duration::from_millis(8_000);

/// The state of the `paused_leaders` checker.
#[derive(Default)]
pub(crate) struct PausedLeaders {
    paused_at: BTreeMap<BrokerId, Instant>,
    /// The last pause of each running process.
    pauses: BTreeMap<BrokerId, Range<Instant>>,
    /// The latest epoch of each partition, and when its leader began.
    elected: BTreeMap<PartitionKey, (LeaderEpoch, Instant)>,
    /// The state of each broker in its last leadership of a partition.
    leaders: BTreeMap<(BrokerId, PartitionKey), Leader>,
}

struct Leader {
    epoch: LeaderEpoch,
    high_watermark: Offset,
    /// The first offset that it has appended after a pause in which it was replaced, and that pause.
    replaced: Option<(Offset, Range<Instant>)>,
}

impl Checker for PausedLeaders {
    identify!("paused_leaders", "I33", [NO_ACKNOWLEDGEMENT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Audited(Audited { what: Observation::Paused(broker), .. }) => {
                self.paused_at.entry(*broker).or_insert(context.now());
            }
            Seen::Audited(Audited { what: Observation::Resumed(broker), .. }) => {
                if let Some(began) =
                    self.paused_at.remove(broker).filter(|at| *at + PAUSE_MIN <= context.now())
                {
                    self.pauses.insert(*broker, began..context.now());
                }
            }
            Seen::Note(Note::Starting { broker }) => {
                self.paused_at.remove(&BrokerId(*broker));
                self.pauses.remove(&BrokerId(*broker));
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl PausedLeaders {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        match event {
            Event::BecameLeader { partition, epoch } => {
                let latest = self.elected.entry(*partition).or_insert((*epoch, context.now()));
                *latest = (*latest).max((*epoch, context.now()));
                let leader = Leader { epoch: *epoch, high_watermark: Offset::ZERO, replaced: None };
                self.leaders.insert((broker, *partition), leader);
            }
            Event::HighWatermark { partition, to } => {
                self.leaders.entry((broker, *partition)).and_modify(|leader| leader.high_watermark = *to);
            }
            Event::Appended { partition, epoch, base, .. } => {
                if let Some(pause) = self.pauses.get(&broker)
                    && let Some(leader) = self.leaders.get_mut(&(broker, *partition))
                    && let (latest, at) = self.elected[partition]
                    && *epoch == leader.epoch
                    && latest > leader.epoch
                    && pause.contains(&at)
                {
                    report.evaluated(NO_ACKNOWLEDGEMENT);
                    leader.replaced.get_or_insert((*base, pause.clone()));
                }
            }
            Event::Acknowledged { partition, base, end, acks: Acks::Leader } => {
                let conditions = &context.conditions;
                if let Some(leader) = self.leaders.get(&(broker, *partition))
                    && let Some((first, pause)) = &leader.replaced
                    && base >= first
                    && *end > leader.high_watermark
                    && context.now() < pause.end + APPLIES_FOR
                    && !conditions
                        .faults
                        .kinds_since(&[FaultKind::Network, FaultKind::ClockDrift], pause.start)
                {
                    report.violation(format!(
                        "{}: broker {broker} acknowledged offset {base}, although it was replaced during \
                         its pause of {} ms",
                        context.name(*partition),
                        whole_ms(pause.end - pause.start)
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "paused_leaders_test.rs"]
mod tests;
