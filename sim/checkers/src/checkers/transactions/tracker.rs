//! Tracks how each transaction may end, and the evidence of how it has ended.
//!
//! With the old protocol, consecutive transactions of a producer have the same epoch. A broker then cannot
//! tell that an EndTxn or TxnOffsetCommit request belongs to an earlier one (KAFKA-17754). So a transaction
//! that begins while such a request of its epoch has no response may be affected by that request, and only in
//! the way that the request asks for. The new protocol bumps the epoch after every transaction, so the same
//! rule permits nothing there. A late Produce request is never an excuse, because it has a sequence number.

use super::{BatchKind, Log, Name, Observed, Processed, ProducerEpoch, Read, ReadAs, Unsequenced, key_of};
use crate::checkers::TopicPartition;
use crate::checkers::support::allowed_starts::AllowedStarts;
use crate::history::{COMPACTED, Value};
use model::Instant;
use std::collections::{BTreeMap, BTreeSet};

/// The transactions and records of a run.
#[derive(Debug, Default)]
pub(crate) struct Tracker {
    pub(super) transactions: BTreeMap<Name, Transaction>,
    pub(super) records: BTreeMap<Value, Record>,
    /// The first value that was seen at each offset.
    pub(super) offsets: BTreeMap<TopicPartition, BTreeMap<i64, Value>>,
    /// The number of attempts without a response.
    unanswered: BTreeMap<ProducerEpoch, BTreeMap<(Name, Unsequenced), u32>>,
    /// The transactions for which the current observation is the first evidence of a commit or an abort.
    pub(super) changed: Vec<Name>,
    /// The acknowledged records that the log in the current observation must have, but lacks.
    pub(super) missing: Vec<Value>,
}

/// What is known about a transaction.
#[derive(Debug)]
pub(super) struct Transaction {
    pub(super) id: String,
    pub(super) producer: ProducerEpoch,
    pub(super) input: Option<Processed>,
    pub(super) commit_requested: bool,
    /// When its commit was acknowledged.
    pub(super) acknowledged: Option<Instant>,
    /// The requests of earlier transactions that may take effect in this one.
    late: BTreeSet<Unsequenced>,
    /// Whether its own offsets may take effect in a later transaction.
    pub(super) has_late_offsets: bool,
    /// The first evidence in a log or in a group's offsets that it was committed, or aborted.
    pub(super) committed: Option<Evidence>,
    pub(super) aborted: Option<Evidence>,
}

/// An observation that shows how a transaction has ended.
#[derive(Debug)]
pub(super) struct Evidence {
    pub(super) time: Instant,
    pub(super) what: String,
}

/// A record that a client has sent.
#[derive(Debug)]
pub(super) struct Record {
    pub(super) transaction: Option<Name>,
    pub(super) tp: TopicPartition,
    /// The first offset at which it was acknowledged or read.
    pub(super) offset: Option<i64>,
    acknowledged: bool,
}

/// The batches of one producer up to its next marker.
pub(super) struct Span {
    pub(super) first: i64,
    pub(super) records: Vec<(i64, Value)>,
    /// The marker's offset, and whether it commits.
    pub(super) marker: Option<(i64, bool)>,
}

impl Transaction {
    /// Whether some of its records may be committed.
    pub(super) fn may_commit(&self) -> bool {
        self.commit_requested || self.late.contains(&Unsequenced::Commit)
    }

    /// Whether all of its records must be committed.
    pub(super) fn must_commit(&self) -> bool {
        self.acknowledged.is_some() && !self.late.contains(&Unsequenced::Abort)
    }

    /// Whether no late EndTxn request can split it.
    pub(super) fn is_atomic(&self) -> bool {
        self.late.iter().all(|request| *request == Unsequenced::Offsets)
    }

    /// Whether no late request can affect it.
    pub(super) fn is_unaffected(&self) -> bool {
        self.late.is_empty()
    }
}

impl Log {
    /// The transactions in the log.
    pub(super) fn spans(&self) -> Vec<Span> {
        let (mut spans, mut open) = (Vec::new(), BTreeMap::new());
        for batch in &self.batches {
            match batch.kind {
                BatchKind::Transactional if !batch.records.is_empty() => {
                    let span = Span { first: batch.base, records: Vec::new(), marker: None };
                    open.entry(batch.producer.id).or_insert(span).records.extend(&batch.records);
                }
                BatchKind::Marker { commit } => {
                    let ended = open.remove(&batch.producer.id);
                    spans.extend(ended.map(|span| Span { marker: Some((batch.base, commit)), ..span }));
                }
                _ => {}
            }
        }
        spans.into_iter().chain(open.into_values()).collect()
    }

    /// The records that are committed or belong to no transaction.
    pub(super) fn committed(&self) -> BTreeMap<i64, Value> {
        let plain = self.batches.iter().filter(|batch| batch.kind == BatchKind::Plain);
        let committed = self.spans().into_iter().filter(|span| span.marker.is_some_and(|(_, commit)| commit));
        plain.flat_map(|batch| batch.records.clone()).chain(committed.flat_map(|span| span.records)).collect()
    }
}

impl Tracker {
    /// Processes an observation, before the checkers do.
    pub(crate) fn observe(&mut self, now: Instant, observed: &Observed, starts: &AllowedStarts) {
        self.changed.clear();
        self.missing.clear();
        match observed {
            Observed::Began { transaction, id, producer } => self.begin(*transaction, id, *producer),
            Observed::Sent { transaction, tp, values } => {
                let (transaction, offset) = (*transaction, None);
                let record = || Record { transaction, tp: tp.clone(), offset, acknowledged: false };
                self.records.extend(values.iter().map(|value| (*value, record())));
            }
            Observed::Written { values, base } => {
                for (n, value) in (0..).zip(values) {
                    let record = self.records.get_mut(value).expect("a client reports what it sends");
                    record.acknowledged = true;
                    let tp = record.tp.clone();
                    base.iter().for_each(|base| self.locate(&tp, base + n, *value));
                }
            }
            Observed::Processed(name, input) => self.transaction_mut(*name).input = Some(input.clone()),
            Observed::Requested(name, request) => {
                let transaction = self.transaction_mut(*name);
                transaction.commit_requested |= *request == Unsequenced::Commit;
                let producer = transaction.producer;
                *self.unanswered.entry(producer).or_default().entry((*name, *request)).or_default() += 1;
            }
            Observed::Responded(name, request) => {
                let unanswered = self.unanswered.entry(self.transactions[name].producer).or_default();
                unanswered.entry((*name, *request)).and_modify(|count| *count -= 1);
                unanswered.retain(|_, count| *count > 0);
            }
            Observed::Committed(name) => self.transaction_mut(*name).acknowledged = Some(now),
            Observed::Read(read) => self.read(now, read),
            Observed::OffsetFetched { group, offset, transaction: Some(name), .. }
                if self.transactions.get(name).is_some_and(|transaction| !transaction.has_late_offsets) =>
            {
                self.ended(*name, true, now, || format!("group {group} has its offset {offset}"));
            }
            Observed::Log(log) => self.log(now, log, starts.may_begin(&log.tp).0),
            _ => {}
        }
    }

    /// The transactions that commit offsets for a group.
    pub(super) fn of_group<'a>(
        &'a self,
        group: &'a str,
    ) -> impl Iterator<Item = (Name, &'a Transaction, &'a Processed)> {
        self.transactions.iter().filter_map(move |(name, transaction)| {
            Some((*name, transaction, transaction.input.as_ref().filter(|input| input.group == group)?))
        })
    }

    fn transaction_mut(&mut self, name: Name) -> &mut Transaction {
        self.transactions.get_mut(&name).expect("a client reports that its transaction begins")
    }

    fn begin(&mut self, name: Name, id: &str, producer: ProducerEpoch) {
        let unanswered: Vec<(Name, Unsequenced)> =
            self.unanswered.get(&producer).into_iter().flat_map(BTreeMap::keys).copied().collect();
        for (earlier, request) in &unanswered {
            self.transaction_mut(*earlier).has_late_offsets |= *request == Unsequenced::Offsets;
        }
        let transaction = Transaction {
            id: id.to_string(),
            producer,
            input: None,
            commit_requested: false,
            acknowledged: None,
            late: unanswered.into_iter().map(|(_, request)| request).collect(),
            has_late_offsets: false,
            committed: None,
            aborted: None,
        };
        self.transactions.insert(name, transaction);
    }

    fn locate(&mut self, tp: &TopicPartition, offset: i64, value: Value) {
        if let Some(record) = self.records.get_mut(&value) {
            record.offset.get_or_insert(offset);
        }
        match self.offsets.get_mut(tp) {
            Some(offsets) => _ = offsets.entry(offset).or_insert(value),
            None => _ = self.offsets.insert(tp.clone(), BTreeMap::from([(offset, value)])),
        }
    }

    fn read(&mut self, now: Instant, Read { tp, read_committed, from, next, records, .. }: &Read) {
        let (topic, partition) = tp;
        for (offset, value, how) in records {
            self.locate(tp, *offset, *value);
            if *how != ReadAs::Uncommitted {
                let commit = *how == ReadAs::Committed;
                let how = if commit { "committed" } else { "aborted" };
                let what = || format!("{value} at {topic}-{partition} offset {offset} was read as {how}");
                self.record_ended(*value, Some(*offset), commit, now, what);
            }
        }
        if !read_committed || topic.starts_with(COMPACTED) || next < from {
            return;
        }
        let was_read = |offset: &i64| records.binary_search_by_key(offset, |(offset, ..)| *offset).is_ok();
        let known = self.offsets.get(tp).into_iter().flat_map(|offsets| offsets.range(from..next));
        let skipped: Vec<(i64, Value)> =
            known.filter(|(offset, _)| !was_read(offset)).map(|(offset, value)| (*offset, *value)).collect();
        for (offset, value) in skipped {
            let what = || format!("a consumer skipped {value} at {topic}-{partition} offset {offset}");
            self.record_ended(value, Some(offset), false, now, what);
        }
    }

    /// Processes a whole log, in which records below `start_max` may have been deleted.
    fn log(&mut self, now: Instant, log: &Log, start_max: i64) {
        let (topic, partition) = &log.tp;
        let mut present = BTreeSet::new();
        for (offset, value) in log.batches.iter().flat_map(|batch| &batch.records) {
            self.locate(&log.tp, *offset, *value);
            present.insert(*value);
        }
        for Span { records, marker, .. } in log.spans() {
            let Some((marker, commit)) = marker else { continue };
            let kind = if commit { "a commit" } else { "an abort" };
            for (offset, value) in records {
                let what = || format!("{value} in {topic}-{partition} has {kind} marker at offset {marker}");
                self.record_ended(value, Some(offset), commit, now, what);
            }
        }
        let is_compacted = topic.starts_with(COMPACTED);
        let last_offsets: BTreeMap<Vec<u8>, i64> =
            log.committed().into_iter().map(|(offset, value)| (key_of(value), offset)).collect();
        let may_be_removed = |value: Value, offset: Option<i64>| match is_compacted {
            true => last_offsets.get(&key_of(value)).is_some_and(|last| offset < Some(*last)),
            false => offset.unwrap_or(0) < start_max,
        };
        let absent = self.records.iter().filter(|(value, record)| {
            record.acknowledged
                && record.tp == log.tp
                && !present.contains(value)
                && !may_be_removed(**value, record.offset)
        });
        let absent: Vec<(Value, bool)> =
            absent.map(|(value, record)| (*value, record.transaction.is_some())).collect();
        for (value, is_transactional) in absent {
            // Compaction also removes aborted records.
            if is_compacted && is_transactional {
                let what = || format!("compaction removed {value} from {topic}-{partition}");
                self.record_ended(value, self.records[&value].offset, false, now, what);
            } else {
                self.missing.push(value);
            }
        }
    }

    /// Records that a record at an offset was committed or aborted.
    fn record_ended(
        &mut self,
        value: Value,
        offset: Option<i64>,
        commit: bool,
        now: Instant,
        what: impl FnOnce() -> String,
    ) {
        // A duplicate is reported by `unique_records`. A commit covers only acknowledged records.
        let counts = |record: &&Record| record.offset == offset && (commit || record.acknowledged);
        if let Some(name) = self.records.get(&value).filter(counts).and_then(|record| record.transaction) {
            self.ended(name, commit, now, what);
        }
    }

    fn ended(&mut self, name: Name, commit: bool, time: Instant, what: impl FnOnce() -> String) {
        let transaction = self.transaction_mut(name);
        let evidence = if commit { &mut transaction.committed } else { &mut transaction.aborted };
        if evidence.is_none() {
            *evidence = Some(Evidence { time, what: what() });
            if !self.changed.contains(&name) {
                self.changed.push(name);
            }
        }
    }
}
