//! Tracks how each transaction may end, and the evidence of how it has ended.
//!
//! With the old protocol, consecutive transactions of a producer have the same epoch. A broker then cannot
//! tell that an EndTxn or TxnOffsetCommit request belongs to an earlier one (KAFKA-17754). So a transaction
//! that begins while such a request of its epoch has no response may be affected by that request, and only in
//! the way that the request asks for. The new protocol bumps the epoch after every transaction, so the same
//! rule permits nothing there. A late Produce request is never an excuse, because it has a sequence number.

use super::{Name, Observed, Processed, ProducerEpoch, Unsequenced};
use crate::checkers::TopicPartition;
use crate::checkers::records::Decided;
use crate::history::Value;
use model::Instant;
use std::collections::{BTreeMap, BTreeSet};

/// The transactions and records of a run.
#[derive(Debug, Default)]
pub(crate) struct Tracker {
    pub(super) transactions: BTreeMap<Name, Transaction>,
    pub(super) records: BTreeMap<Value, Record>,
    /// The number of attempts without a response.
    unanswered: BTreeMap<ProducerEpoch, BTreeMap<(Name, Unsequenced), u32>>,
    /// The transactions for which the current observation is the first evidence of a commit or an abort.
    pub(super) changed: Vec<Name>,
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
    /// Whether a request to commit could have taken effect by then.
    pub(super) follows_request: bool,
}

/// A record that a client has sent.
#[derive(Debug)]
pub(super) struct Record {
    pub(super) transaction: Option<Name>,
    tp: TopicPartition,
    /// The first offset at which it was acknowledged or got a marker.
    offset: Option<i64>,
    acknowledged: bool,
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

impl Tracker {
    /// Processes the markers since the previous observation and then this one, before the checkers do.
    pub(crate) fn observe(&mut self, now: Instant, observed: &Observed, decided: Vec<Decided>) {
        self.changed.clear();
        decided.into_iter().for_each(|it| self.decide(now, it));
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
                    record.offset = record.offset.or(base.map(|base| base + n));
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
            Observed::OffsetFetched { group, offset, transaction: Some(name), .. }
                if self.transactions.get(name).is_some_and(|transaction| !transaction.has_late_offsets) =>
            {
                self.ended(*name, true, now, || format!("group {group} has its offset {offset}"));
            }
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

    fn decide(&mut self, now: Instant, Decided { value, offset, marker, commits }: Decided) {
        let Some(record) = self.records.get_mut(&value) else { return };
        // A late retry of a deleted record may be stored again. A commit covers only acknowledged records.
        let counts = *record.offset.get_or_insert(offset) == offset && (commits || record.acknowledged);
        if let Some(name) = record.transaction.filter(|_| counts) {
            let ((topic, partition), kind) =
                (record.tp.clone(), if commits { "a commit" } else { "an abort" });
            self.ended(name, commits, now, || {
                format!("{value} in {topic}-{partition} has {kind} marker at offset {marker}")
            });
        }
    }

    fn ended(&mut self, name: Name, commit: bool, time: Instant, what: impl FnOnce() -> String) {
        let transaction = self.transaction_mut(name);
        let follows_request = transaction.may_commit();
        let evidence = if commit { &mut transaction.committed } else { &mut transaction.aborted };
        if evidence.is_none() {
            *evidence = Some(Evidence { time, what: what(), follows_request });
            if !self.changed.contains(&name) {
                self.changed.push(name);
            }
        }
    }
}
