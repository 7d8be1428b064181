//! Invariant I126: each record that a share group rejects or takes to its delivery limit has a dead letter,
//! and no other record has one. Duplicates are allowed.
//!
//! The dead-letter topic outlasts a reset of the group, so this checker keeps what it has seen before one.

use super::records::{Record, Records, delivery_limit};
use super::{AcknowledgeResult, AcknowledgeType, DEAD_LETTER_PARTITIONS, Holder, MARKER, Observed, observed};
use crate::checkers::membership::Partition;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::history::Note;
use ::records::batch;
use model::{BrokerId, Instant};
use sim_scenario::scenario::Group;
use std::collections::{BTreeMap, BTreeSet};

const NONE_MISSING: Rule = Rule::new(
    "none_missing",
    "Each record of the log below the start offset has a dead letter, unless a member may have accepted it.",
);
const CAUSE: Rule = Rule::new(
    "cause",
    "A dead letter's record has reached the delivery limit, or was rejected and not delivered again.",
);
const CONTENTS: Rule = Rule::new(
    "contents",
    "A dead letter has Kafka's headers and partition, and its record's data only if the group copies it.",
);

/// The names of the headers after `__dlq.errors.`, in order.
pub(super) const HEADERS: [&str; 6] = ["topic", "partition", "offset", "group", "delivery.count", "message"];
pub(super) const REJECTED: &str = "Offset rejected by client.";
pub(super) const AT_LIMIT: &str = "Offset delivery count exceeded the threshold.";

/// A record's partition and offset.
type Position = (Partition, i64);

/// The state of the `dead_letters` checker.
#[derive(Default)]
pub(crate) struct DeadLetters {
    records: Records,
    /// The number of requests that may have accepted each record.
    accepts: BTreeMap<Position, u32>,
    /// The sender of each request that may have rejected a record, and the time at which the request ended.
    rejections: BTreeMap<Position, Vec<(Holder, Option<Instant>)>>,
    /// The records that may have been rejected when the harness last read the dead letters.
    rejected: BTreeSet<Position>,
    /// The values of the records that the start offsets have passed.
    passed: BTreeMap<Position, u64>,
}

impl Checker for DeadLetters {
    identify!("dead_letters", "I126", [NONE_MISSING, CAUSE, CONTENTS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Note(Note::Killed { broker, .. } | Note::PowerLost { broker }) = seen {
            let requests =
                self.rejections.values_mut().flatten().filter(|(holder, _)| holder.1 == BrokerId(*broker));
            requests.for_each(|(_, ended)| _ = ended.get_or_insert(context.now()));
        }
        match observed(seen) {
            Some((_, Observed::Reset(..))) => return,
            Some((_, Observed::DeadLetters { have_copies, letters })) => {
                let rejections = self.rejections.iter().filter(|(_, requests)| !requests.is_empty());
                self.rejected.extend(rejections.map(|(position, _)| position.clone()));
                for rule in self.rules() {
                    report.evaluated_if(!letters.is_empty(), *rule);
                }
                if let Err(what) = self.check(letters, *have_copies, context) {
                    report.violation(what);
                }
            }
            Some((sent, observed)) => self.apply(observed, sent, context.now()),
            None => {}
        }
        self.records.apply(seen, context);
    }
}

impl DeadLetters {
    fn apply(&mut self, observed: &Observed, sent: Instant, now: Instant) {
        match observed {
            Observed::Acknowledging(holder, partition, all) => {
                for (offset, kind) in all {
                    let position = (partition.clone(), *offset);
                    match kind {
                        AcknowledgeType::Accept => *self.accepts.entry(position).or_default() += 1,
                        AcknowledgeType::Reject => {
                            self.rejections.entry(position).or_default().push((holder.clone(), None))
                        }
                        AcknowledgeType::Release | AcknowledgeType::Renew => {}
                    }
                }
            }
            Observed::Acknowledged(holder, partition, all, result) => {
                let has_failed = *result == AcknowledgeResult::Rejected;
                for (offset, kind) in all {
                    let position = (partition.clone(), *offset);
                    if *kind == AcknowledgeType::Accept && has_failed {
                        self.accepts.entry(position).and_modify(|count| *count -= 1);
                    } else if *kind == AcknowledgeType::Reject
                        && let Some(requests) = self.rejections.get_mut(&position)
                        && let Some(at) = requests.iter().rposition(|(sender, _)| sender == holder)
                    {
                        requests.remove(at);
                        requests.extend((!has_failed).then(|| (holder.clone(), Some(now))));
                    }
                }
            }
            // The delivery shows that the earlier rejections were not stored.
            Observed::Delivered(_, partition, all) => {
                for it in all {
                    let requests = self.rejections.entry((partition.clone(), it.offset));
                    requests.and_modify(|all| all.retain(|(_, ended)| ended.is_none_or(|at| at > sent)));
                }
            }
            Observed::Drained { partition, log, .. } => {
                self.passed.extend(log.iter().map(|(offset, value)| ((partition.clone(), *offset), *value)));
            }
            _ => {}
        }
    }

    fn check(
        &self,
        letters: &[(i32, batch::Record)],
        have_copies: bool,
        context: &Context,
    ) -> Result<(), String> {
        let mut found = BTreeSet::new();
        for (index, letter) in letters {
            let (position, count, message) = parse(*index, letter)
                .ok_or_else(|| format!("a dead letter in partition {index} is malformed: {letter:?}"))?;
            if !self.has_cause(&position, count, message, context) {
                return Err(format!(
                    "{position:?} has a wrong dead letter: {message:?} at delivery count {count}"
                ));
            }
            if !self.has_right_value(&position, letter.value.as_deref(), have_copies, context) {
                return Err(format!(
                    "the dead letter of {position:?} has the wrong value {:?}",
                    letter.value
                ));
            }
            found.insert(position);
        }
        let is_missing =
            |it: &&Position| !found.contains(*it) && self.accepts.get(*it).is_none_or(|count| *count == 0);
        // A DeleteRecords may take effect after the harness has read the log.
        let mut kept =
            self.passed.keys().filter(|(partition, offset)| *offset >= context.may_begin_at(partition).0);
        match kept.find(is_missing) {
            Some(position) => Err(format!("no member has accepted {position:?}, but it has no dead letter")),
            None => Ok(()),
        }
    }

    fn has_cause(&self, position: &Position, count: i16, message: &str, context: &Context) -> bool {
        let never_received = Record { value: self.value(position).unwrap_or(0), ..Record::default() };
        let record = self.records.get(&position.0, position.1).unwrap_or(&never_received);
        let deliveries = record.count_max() as i64 + self.records.unseen(&position.0, record, context) as i64;
        (1..=deliveries).contains(&count.into())
            && (message == REJECTED && self.rejected.contains(position)
                || message == AT_LIMIT && count == delivery_limit(context))
    }

    fn has_right_value(
        &self,
        position: &Position,
        value: Option<&[u8]>,
        have_copies: bool,
        context: &Context,
    ) -> bool {
        let expected = self.value(position);
        match value {
            _ if !have_copies || expected == Some(MARKER) => value.is_none(),
            Some(value) => expected.is_none_or(|it| value == it.to_be_bytes()),
            None => position.1 < context.may_begin_at(&position.0).0,
        }
    }

    /// The value of a record, unless it was deleted before any client had read it.
    fn value(&self, position: &Position) -> Option<u64> {
        self.passed.get(position).copied().or_else(|| Some(self.records.get(&position.0, position.1)?.value))
    }
}

/// The record, the delivery count and the message of a well-formed dead letter in partition `index`.
fn parse(index: i32, letter: &batch::Record) -> Option<(Position, i16, &str)> {
    let names = letter.headers.iter().map(|it| it.key.strip_prefix(b"__dlq.errors."));
    let values =
        Vec::from_iter(letter.headers.iter().filter_map(|it| str::from_utf8(it.value.as_deref()?).ok()));
    let [topic, partition, offset, group, count, message] = values[..] else { return None };
    let partition: i32 = partition.parse().ok()?;
    let is_valid = names.eq(HEADERS.map(|name| Some(name.as_bytes())))
        && group == Group::Share.id()
        && partition % DEAD_LETTER_PARTITIONS == index
        && letter.key.is_none();
    is_valid.then_some((((topic.to_owned(), partition), offset.parse().ok()?), count.parse().ok()?, message))
}
