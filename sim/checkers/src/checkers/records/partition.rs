//! One partition: which log each replica has, and which log the cluster has committed.

use super::catalog::Policy;
use super::losses::Loss;
use super::one_log::{HIGH_WATERMARK, REPLICAS};
use super::records_kept::{COPIES, ELECTIONS, LOG_START};
use super::written::{Contents, Tip, Written};
use super::{Decided, Verdicts};
use bytes::Bytes;
use model::{BrokerId, Instant, LeaderEpoch, Offset};
use records::batch::split;
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

#[derive(Debug, Default)]
pub(super) struct Partition {
    /// As in `orders-0`.
    pub(super) name: String,
    pub(super) policy: Policy,
    /// The brokers that have a replica according to the metadata.
    pub(super) assigned: Vec<BrokerId>,
    /// Whether it has ever had several replicas.
    pub(super) is_replicated: bool,
    /// Its lowest replication factor so far.
    pub(super) fewest_replicas: Option<usize>,
    /// The epochs whose leaders were neither in sync nor eligible, in a topic that permits that.
    pub(super) unclean_epochs: BTreeSet<LeaderEpoch>,
    pub(super) written: Written,
    pub(super) replicas: BTreeMap<BrokerId, Replica>,
    /// The leader of the latest epoch that has had one.
    pub(super) leader: Option<Leader>,
    /// The log that every later leader must have.
    pub(super) committed: Tip,
    /// The highest high watermark so far.
    pub(super) high_watermark: Offset,
    /// The offset below which all records may be deleted.
    pub(super) deleted_below: Offset,
    /// The lowest offset of a committed record that a fault has destroyed.
    pub(super) lost_from: Option<Offset>,
    /// The offsets that the operator has given up.
    pub(super) salvaged: Range<i64>,
    /// The offset below which a leader has not known the producers of the records.
    pub(super) forgotten_below: Offset,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Leader {
    pub(super) broker: BrokerId,
    epoch: LeaderEpoch,
    /// Its log at its election.
    log: Tip,
    pub(super) since: Instant,
}

#[derive(Debug, Default)]
pub(super) struct Replica {
    /// It includes the batches that the replica has deleted or skipped.
    pub(super) log: Tip,
    /// The log on its disk, until the broker opens it.
    pub(super) stored: Option<Tip>,
    pub(super) synced: Offset,
    pub(super) leads: Option<LeaderEpoch>,
    /// When its log was last opened or truncated.
    pub(super) opened_at: Instant,
    /// The offset at which it has last begun with an empty log.
    pub(super) begun_at: Offset,
    /// The log start offset that it has reported.
    pub(super) start: Offset,
    high_watermark: Offset,
    /// Whether the broker has opened the log since the last fault that closed it.
    pub(super) is_open: bool,
    pub(super) is_removed: bool,
    /// Whether the broker has yet to report the removal of an earlier log on a disk that hangs.
    pub(super) has_earlier_log: bool,
    pub(super) losses: Vec<Loss>,
}

impl Partition {
    pub(super) fn replica(&mut self, broker: BrokerId) -> &mut Replica {
        self.replicas.entry(broker).or_default()
    }

    pub(super) fn on_event(&mut self, broker: BrokerId, event: &Event, verdicts: &mut Verdicts) {
        match *event {
            Event::Appending { ref batches, .. } => self.appending(broker, batches, verdicts),
            Event::Appended { epoch, end, crc, .. } => self.appended(broker, (end.0, epoch, crc), verdicts),
            Event::Synced { end, .. } => self.replica(broker).synced = end.0,
            Event::Truncated { end, .. } => self.reopen(broker, end.0, verdicts.now),
            Event::Recovered { start, end, .. } => self.recovered(broker, start, end.0, verdicts),
            Event::Left { .. } => {
                let replica = self.replica(broker);
                if !std::mem::take(&mut replica.has_earlier_log) {
                    (replica.is_removed, replica.leads, replica.start) = (true, None, Offset::ZERO);
                }
            }
            Event::BecameFollower { .. } => self.replica(broker).leads = None,
            Event::BecameLeader { epoch, .. } => self.elected(broker, epoch, verdicts),
            Event::InSync { ref members, .. } => members.iter().for_each(|id| self.caught_up(*id)),
            Event::HighWatermark { to, .. } => {
                let before = std::mem::replace(&mut self.replica(broker).high_watermark, to);
                verdicts.require(
                    HIGH_WATERMARK,
                    before <= to || self.replica(broker).has_earlier_log,
                    || {
                        format!(
                            "{}: broker {broker} moved its high watermark from {before} back to {to}",
                            self.name
                        )
                    },
                );
                self.commit(broker, to, verdicts);
            }
            Event::Trimmed { start, .. } => self.trimmed(broker, start, verdicts),
            Event::LeaderLacksCommitted { from, end, .. } => {
                verdicts.require(ELECTIONS, self.may_have_diverged(), || {
                    format!(
                        "{}: broker {broker} found that the leader lacks its committed records {from}..{end}, but \
                         no committed record was lost",
                        self.name
                    )
                });
            }
            _ => {}
        }
    }

    fn appending(&mut self, broker: BrokerId, batches: &Bytes, verdicts: &mut Verdicts) {
        let mut log = self.replica(broker).log;
        for bytes in split(batches.clone()) {
            match bytes.and_then(|bytes| Contents::decode(&bytes)) {
                Ok(contents) => {
                    log = self.written.cut(log, contents.header.base_offset);
                    self.check_sequence(broker, log, &contents.header, verdicts);
                    log = self.written.push(log, contents, verdicts.now);
                }
                Err(why) => verdicts
                    .fail(REPLICAS, format!("{}: broker {broker} appends a bad batch: {why}", self.name)),
            }
        }
    }

    fn appended(&mut self, broker: BrokerId, last: (Offset, LeaderEpoch, u32), verdicts: &mut Verdicts) {
        let ((end, epoch, crc), before) = (last, self.replica(broker).log);
        let name = &self.name;
        let Some(log) = self.written.find(end, epoch, crc).map(|batch| batch.tip) else {
            let what = format!("a batch up to offset {end} that no leader of epoch {epoch} has written");
            return verdicts.fail(REPLICAS, format!("{name}: broker {broker} appended {what}"));
        };
        // A leader has no epochs below its log start offset, so it sees no divergence there.
        let continues =
            self.written.begins_with(log, before) || self.written.end(before) <= self.deleted_below;
        verdicts.require(REPLICAS, continues || self.replicas[&broker].has_earlier_log, || {
            let from = self.written.end(self.written.common(log, before));
            format!(
                "{name}: broker {broker} appended up to offset {end} to a log that diverges at offset {from}"
            )
        });
        self.replica(broker).log = log;
    }

    /// Follows a recovery or a truncation. A follower that skips deleted or remote records also reports one.
    fn reopen(&mut self, broker: BrokerId, end: Offset, now: Instant) {
        let (written, replica) = (&self.written, self.replicas.entry(broker).or_default());
        let own = replica.stored.take().into_iter().chain([replica.log]).map(|log| written.cut(log, end));
        let own = own.into_iter().find(|log| written.end(*log) == end);
        if own.is_none() || end <= self.deleted_below {
            replica.begun_at = end;
        }
        replica.log = own.unwrap_or_else(|| written.cut(self.committed, end));
        (replica.synced, replica.start) = (replica.synced.min(end), replica.start.min(end));
        (replica.high_watermark, replica.opened_at) = (replica.high_watermark.min(end), now);
    }

    fn recovered(&mut self, broker: BrokerId, start: Offset, end: Offset, verdicts: &mut Verdicts) {
        let replica = self.replicas.entry(broker).or_default();
        replica.is_open = true;
        let reported = std::mem::replace(&mut replica.start, Offset::ZERO);
        // A move to another directory opens the log again in the same process, with its high watermark.
        if std::mem::take(&mut replica.is_removed) || start == end {
            replica.high_watermark = Offset::ZERO;
        }
        // The start of a tiered log is that of its local segments. A follower may have replaced its log.
        if !replica.has_lost_files() && start < end {
            replica.start = reported;
            verdicts.require(LOG_START, start >= reported, || {
                format!("{}: broker {broker} recovered with log start offset {start}, but had reported {reported}", self.name)
            });
            if !self.policy.is_tiered {
                self.check_start(broker, start, verdicts);
            }
        }
        self.reopen(broker, end, verdicts.now);
    }

    pub(super) fn process_ended(&mut self, broker: BrokerId) {
        if let Some(replica) = self.replicas.get_mut(&broker) {
            (replica.leads, replica.high_watermark, replica.has_earlier_log) = (None, Offset::ZERO, false);
        }
    }

    fn elected(&mut self, broker: BrokerId, epoch: LeaderEpoch, verdicts: &mut Verdicts) {
        let replica = self.replica(broker);
        replica.leads = Some(epoch);
        let (log, known_from, previous) =
            (replica.log, self.knows_producers_from(broker), self.leader.map(|it| it.epoch));
        // A broker that learns of its election late may lack later records. It cannot commit.
        if Some(epoch) >= previous {
            let leader = Leader { broker, epoch, log, since: verdicts.now };
            self.require_committed(
                leader,
                self.committed,
                previous.unwrap_or(LeaderEpoch::UNKNOWN),
                verdicts,
            );
            self.committed = self.written.common(self.committed, log);
            (self.leader, self.forgotten_below) = (Some(leader), self.forgotten_below.max(known_from));
            self.caught_up(broker);
        }
    }

    /// Requires that a leader has a log which was committed up to the epoch `before`.
    fn require_committed(&mut self, leader: Leader, log: Tip, before: LeaderEpoch, verdicts: &mut Verdicts) {
        let from = self.written.end(self.written.common(log, leader.log)).max(self.deleted_below);
        let is_unclean = self.unclean_epochs.iter().any(|it| before < *it && *it <= leader.epoch);
        let kept = self.written.batches(log, from).find(|it| !is_unclean && !self.is_destroyed(it));
        verdicts.require(ELECTIONS, kept.is_none(), || {
            format!(
                "{}: committed records lost: broker {} leads in epoch {} without the offsets from {} to {}",
                self.name,
                leader.broker,
                leader.epoch,
                kept.map_or(from, |it| it.base()),
                self.written.end(log)
            )
        });
        if !self.written.begins_with(leader.log, log) {
            self.lose(self.written.end(self.written.common(log, leader.log)));
        }
    }

    /// Commits a leader's records below `end`.
    pub(super) fn commit(&mut self, broker: BrokerId, end: Offset, verdicts: &mut Verdicts) {
        let &mut Replica { log, leads: Some(epoch), .. } = self.replica(broker) else { return };
        let (log, latest) = (self.written.cut(log, end), self.leader.expect("a broker leads"));
        self.high_watermark = self.high_watermark.max(end);
        let mut new = Vec::new();
        for batch in self.written.batches(log, Offset::ZERO).rev().take_while(|it| it.committed_at.is_none())
        {
            new.push(batch.tip);
        }
        new.first().into_iter().for_each(|last| self.require_copies(broker, *last, verdicts));
        for tip in new.into_iter().rev() {
            self.written.last_mut(tip).expect("the log has the batch").committed_at = Some(verdicts.now);
            self.on_committed(tip, verdicts);
        }
        // A replaced leader commits until it learns of its successor.
        let is_replaced = epoch < latest.epoch;
        if is_replaced {
            self.require_committed(latest, log, epoch, verdicts);
        }
        let log = if is_replaced { self.written.common(log, latest.log) } else { log };
        if self.written.begins_with(log, self.committed) {
            self.committed = log;
        }
    }

    /// Requires that enough replicas have a batch at its commit. Otherwise one fault would excuse its loss.
    fn require_copies(&self, leader: BrokerId, tip: Tip, verdicts: &mut Verdicts) {
        let batch = self.written.last(tip).expect("the log has the batch");
        // A replica may have lost the batch since it has told the leader of it.
        let has_had =
            |it: &&Replica| self.written.begins_with(it.log, tip) || it.opened_at >= batch.written_at;
        let copies = self.replicas.values().filter(has_had).count();
        let needed = self.policy.min_isr.min(self.fewest_replicas.unwrap_or(0));
        verdicts.require(COPIES, copies >= needed, || {
            let (name, end) = (&self.name, batch.end());
            format!("{name}: broker {leader} committed up to offset {end} with {copies} of {needed} copies")
        });
    }

    fn on_committed(&self, tip: Tip, verdicts: &mut Verdicts) {
        let batch = self.written.last(tip).expect("the log has the batch");
        self.check_copies(batch, verdicts);
        let Some(commits) = batch.contents.commits else { return };
        let before = self.written.cut(tip, batch.base());
        for record in
            self.written.open_batches(batch.header().producer_id, before).flat_map(|it| &it.contents.records)
        {
            let decided = |value| Decided { value, offset: record.offset.0, marker: batch.base().0, commits };
            verdicts.decided.extend(record.value.map(decided));
        }
    }

    /// The log of the broker that has been the latest leader since `time`.
    pub(super) fn log_of_leader(&self, broker: BrokerId, time: Instant) -> Option<Tip> {
        self.leader.filter(|it| it.broker == broker && it.since < time)?;
        self.replicas.get(&broker).filter(|it| it.leads.is_some()).map(|it| it.log)
    }

    /// The end of the part of a log that was committed before `time`.
    pub(super) fn committed_end(&self, log: Tip, time: Instant) -> Offset {
        let last = self.written.batches(log, Offset::ZERO).rfind(|it| it.was_committed_by(time));
        last.map_or(Offset::ZERO, |it| it.end())
    }
}
