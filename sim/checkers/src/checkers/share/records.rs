//! What the members' observations prove about each record of the share group.

use super::{AcknowledgeResult, AcknowledgeType, Acknowledgements, Delivery, Holder, Observed, observed};
use crate::checkers::membership::{Partition, Partitions};
use crate::checkers::support::conditions::SLACK;
use crate::checkers::support::leaders::SHARE_STATE_TOPIC;
use crate::checkers::{Context, Seen};
use crate::history::Note;
use crate::time::{Duration, Instant, NEVER};
use model::BrokerId;
use std::collections::BTreeMap;

/// The records that members have received.
#[derive(Default)]
pub(super) struct Records {
    partitions: BTreeMap<Partition, BTreeMap<i64, Record>>,
    sessions: BTreeMap<Holder, Sessions>,
    /// The fetches without a response. Each may have acquired records that no member has seen.
    fetches: Vec<Fetch>,
    /// When each broker's process last ended.
    ended: BTreeMap<BrokerId, Instant>,
}

#[derive(Default)]
pub(super) struct Record {
    pub(super) value: u64,
    /// One for each delivery, in the order of the responses.
    pub(super) locks: Vec<Lock>,
    /// The requests that may have accepted or rejected the record.
    pub(super) completions: u32,
    /// When the first of them succeeded.
    pub(super) completed_at: Option<Instant>,
    /// The time and the delivery count of each successful release.
    pub(super) releases: Vec<(Instant, i16)>,
}

/// An acquisition lock, as its member knows it.
pub(super) struct Lock {
    pub(super) holder: Holder,
    /// The value of [`Sessions::current`] at the delivery.
    pub(super) session: u32,
    pub(super) count: i16,
    /// The times of the fetch and of its response.
    pub(super) sent: Instant,
    pub(super) received: Instant,
    /// The earliest and the latest time at which the lock expires.
    pub(super) expiry_min: Instant,
    pub(super) expiry_max: Instant,
    /// Whether the member has sent a release that the broker has not rejected.
    pub(super) is_releasing: bool,
    /// The result of the acknowledgement that has or may have ended the lock.
    pub(super) ended: Option<AcknowledgeResult>,
}

/// The consecutive share sessions of a holder, numbered from 0.
#[derive(Clone, Copy, Default)]
pub(super) struct Sessions {
    pub(super) current: u32,
    /// The last one that the broker has closed on request.
    pub(super) closed: Option<u32>,
    pub(super) is_closing: bool,
    /// When the member last closed a connection. A fault delays the time at which the broker notices that.
    pub(super) disconnected_at: Option<Instant>,
}

struct Fetch {
    holder: Holder,
    session: u32,
    partitions: Partitions,
    sent: Instant,
    /// The fetch acquires nothing after this time.
    until: Instant,
}

pub(super) fn delivery_limit(context: &Context) -> i16 {
    context.conditions.config("group.share.delivery.count.limit", 5) as i16
}

pub(super) fn lock_duration(context: &Context) -> Duration {
    context.conditions.duration("group.share.record.lock.duration.ms", 30_000)
}

/// Whether a partition's leader has kept its locks and delivery counts since `time`. They are only in its
/// memory, and it loads the partition again after a change of the leader or of the share coordinator.
pub(super) fn keeps_state((topic, index): &Partition, time: Instant, context: &Context) -> bool {
    context.conditions.undisturbed_since(time)
        || !context.leader_changed(topic, Some(*index), time)
            && !context.leader_changed(SHARE_STATE_TOPIC, None, time)
}

impl Record {
    pub(super) fn count_max(&self) -> i16 {
        self.locks.iter().map(|lock| lock.count).max().unwrap_or(0)
    }

    /// The lock of the last delivery to `holder`.
    pub(super) fn lock_of(&self, holder: &Holder) -> Option<&Lock> {
        self.locks.iter().rfind(|lock| lock.holder == *holder)
    }
}

impl Records {
    pub(super) fn get(&self, partition: &Partition, offset: i64) -> Option<&Record> {
        self.partitions.get(partition)?.get(&offset)
    }

    /// The records of a partition below `end`.
    pub(super) fn below(&self, partition: &Partition, end: i64) -> impl Iterator<Item = (i64, &Record)> {
        let records = self.partitions.get(partition).into_iter();
        records.flat_map(move |records| records.range(..end)).map(|(offset, record)| (*offset, record))
    }

    pub(super) fn sessions(&self, holder: &Holder) -> Sessions {
        self.sessions.get(holder).copied().unwrap_or_default()
    }

    /// How many deliveries of a record may have ended without reaching a member.
    pub(super) fn unseen(&self, partition: &Partition, record: &Record, context: &Context) -> usize {
        let may_have_ended = |fetch: &Fetch| {
            !context.conditions.undisturbed_since(fetch.sent)
                || fetch.sent + lock_duration(context) <= context.now()
                || fetch.session < self.sessions(&fetch.holder).current
        };
        let fetches = self.fetches.iter().filter(|it| Instant(record.value) <= it.until);
        fetches.filter(|it| it.partitions.contains(partition) && may_have_ended(it)).count()
    }

    /// Whether the broker may have dropped a record: at its delivery limit, or below the log start offset.
    pub(super) fn may_be_dropped(
        &self,
        partition: &Partition,
        offset: i64,
        record: &Record,
        context: &Context,
    ) -> bool {
        let deliveries = record.count_max() as i64 + self.unseen(partition, record, context) as i64;
        deliveries >= delivery_limit(context).into() || offset < context.may_begin_at(partition).0
    }

    pub(super) fn apply(&mut self, seen: &Seen<'_>, context: &Context) {
        if let Seen::Note(Note::Killed { broker, .. } | Note::PowerLost { broker }) = seen {
            self.ended.insert(BrokerId(*broker), context.now());
            self.end_fetches(context.now(), |fetch| fetch.holder.1 == BrokerId(*broker));
        }
        let Some((began, observed)) = observed(seen) else { return };
        match observed {
            Observed::Fetching(holder, partitions) => {
                let (sent, session) = (context.now(), self.sessions(holder).current);
                self.end_fetches(sent, |fetch| context.conditions.is_overdue(fetch.sent, SLACK, sent));
                if self.ended.get(&holder.1).is_none_or(|ended| *ended <= began) {
                    let (holder, partitions) = (holder.clone(), partitions.clone());
                    self.fetches.push(Fetch { holder, session, partitions, sent, until: NEVER });
                }
            }
            Observed::Responded(holder) => {
                let session = self.sessions(holder).current;
                self.fetches.retain(|fetch| (&fetch.holder, fetch.session) != (holder, session));
            }
            Observed::Acknowledging(holder, partition, acknowledgements) => {
                self.for_each(partition, acknowledgements, |record, kind| {
                    record.completions += u32::from(kind.completes());
                    if let Some(lock) = record.locks.iter_mut().rfind(|lock| lock.holder == *holder) {
                        lock.is_releasing |= kind == AcknowledgeType::Release;
                    }
                });
            }
            Observed::Acknowledged(holder, partition, acknowledgements, result) => {
                let session = self.sessions(holder).current;
                self.for_each(partition, acknowledgements, |record, kind| {
                    acknowledge(record, holder, session, kind, *result, began, context);
                });
            }
            Observed::Delivered(holder, partition, deliveries) => {
                self.deliver(holder, partition, deliveries, began, context);
            }
            Observed::Closing(holder) => self.sessions.entry(holder.clone()).or_default().is_closing = true,
            Observed::Closed(holder) | Observed::Disconnected(holder) => {
                let sessions = self.sessions.entry(holder.clone()).or_default();
                match observed {
                    Observed::Closed(_) => sessions.closed = Some(sessions.current),
                    _ => sessions.disconnected_at = Some(context.now()),
                }
                (sessions.current, sessions.is_closing) = (sessions.current + 1, false);
            }
            Observed::Reset(partition, _) => _ = self.partitions.remove(partition),
            Observed::Drained { .. } | Observed::DeadLetters { .. } => {}
        }
    }

    fn end_fetches(&mut self, now: Instant, has_ended: impl Fn(&Fetch) -> bool) {
        self.fetches.iter_mut().filter(|it| has_ended(it)).for_each(|it| it.until = it.until.min(now));
    }

    fn for_each(
        &mut self,
        partition: &Partition,
        acknowledgements: &Acknowledgements,
        change: impl Fn(&mut Record, AcknowledgeType),
    ) {
        let records = self.partitions.entry(partition.clone()).or_default();
        acknowledgements.iter().for_each(|(offset, kind)| change(records.entry(*offset).or_default(), *kind));
    }

    fn deliver(
        &mut self,
        holder: &Holder,
        partition: &Partition,
        all: &[Delivery],
        sent: Instant,
        context: &Context,
    ) {
        let (session, duration) = (self.sessions(holder).current, lock_duration(context));
        let records = self.partitions.entry(partition.clone()).or_default();
        for delivery in all {
            let record = records.entry(delivery.offset).or_default();
            record.value = delivery.value.unwrap_or(0);
            record.locks.push(Lock {
                holder: holder.clone(),
                session,
                count: delivery.count,
                sent,
                received: context.now(),
                expiry_min: sent + duration,
                expiry_max: context.now() + duration,
                is_releasing: false,
                ended: None,
            });
        }
    }
}

fn acknowledge(
    record: &mut Record,
    holder: &Holder,
    session: u32,
    kind: AcknowledgeType,
    result: AcknowledgeResult,
    sent: Instant,
    context: &Context,
) {
    let has_succeeded = result == AcknowledgeResult::Succeeded;
    if kind.completes() && has_succeeded {
        record.completed_at.get_or_insert(context.now());
    }
    record.completions -= u32::from(kind.completes() && result == AcknowledgeResult::Rejected);
    let lock = record.locks.iter_mut().rfind(|lock| lock.holder == *holder);
    let Some(lock) = lock.filter(|lock| lock.ended.is_none()) else { return };
    if result == AcknowledgeResult::Rejected {
        lock.is_releasing = false;
    } else if kind == AcknowledgeType::Renew {
        lock.expiry_max = context.now() + lock_duration(context);
        // A late renewal also succeeds if the record is below the start offset.
        if has_succeeded && context.now() < lock.expiry_min {
            lock.expiry_min = sent + lock_duration(context);
        }
    } else {
        lock.ended = Some(result);
        if kind == AcknowledgeType::Release && has_succeeded && lock.session == session {
            record.releases.push((context.now(), lock.count));
        }
    }
}
