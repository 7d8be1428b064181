//! Checks the history of a transactional read-process-write workload.
//!
//! One process writes the history, so its lines are in the order in which the events happened. Each value is
//! written by one transaction. The value of an output record is `ID:INPUT`, where `INPUT` is the value of the
//! input record from which it was made. All consumers are `read_committed`.

use serde::Deserialize;
use std::collections::BTreeMap;
use std::fmt;

/// The number of violations of each kind that are shown.
const EXAMPLES_MAX: usize = 3;

/// A line of the history.
#[derive(Debug, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Event {
    /// A producer is about to send these values.
    Write { transaction: String, values: Vec<String> },
    /// The producer is about to commit.
    Commit { transaction: String },
    /// The commit has succeeded.
    Committed { transaction: String },
    /// An abort has succeeded.
    Aborted { transaction: String },
    /// A consumer has read a record. The final read covers each partition once, after the last write.
    Read { partition: String, offset: i64, value: String, is_final: bool },
    /// The offsets of a partition before its final read, after waiting for them to become equal.
    End { partition: String, last_stable_offset: i64, high_watermark: i64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Violation {
    UnknownRecord,
    OpenRead,
    AbortedRead,
    PartlyVisible,
    LostCommit,
    Duplicate,
    Unprocessed,
    StuckLastStableOffset,
    NoProgress,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Violation::UnknownRecord => "a consumer read a record that no producer had written",
            Violation::OpenRead => "a consumer read a record of an open transaction",
            Violation::AbortedRead => "a consumer read a record of an aborted transaction",
            Violation::PartlyVisible => "a transaction is only partly visible",
            Violation::LostCommit => "a committed transaction is lost",
            Violation::Duplicate => "a record is duplicated",
            Violation::Unprocessed => "a committed input record has no output",
            Violation::StuckLastStableOffset => "a last stable offset did not reach the high watermark",
            Violation::NoProgress => "the workload made no progress",
        })
    }
}

/// What a transaction's producer knows. A transaction stays `Open` or `Committing` if the producer fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Open,
    Committing,
    Committed,
    Aborted,
}

struct Transaction {
    outcome: Outcome,
    values: Vec<String>,
}

#[derive(Clone, PartialEq)]
struct Position {
    partition: String,
    offset: i64,
}

struct Record {
    transaction: String,
    /// The partition and offset at which a consumer first read it.
    read_at: Option<Position>,
    /// Whether the final read returned it.
    is_visible: bool,
}

#[derive(Default)]
struct Checker {
    transactions: BTreeMap<String, Transaction>,
    /// The records by value.
    records: BTreeMap<String, Record>,
    /// The number of partitions whose end offsets are known.
    ends: usize,
    violations: BTreeMap<Violation, Vec<String>>,
}

/// Returns a summary of a history, or its violations. Unless the client has `finished` its final read, the
/// checks that need that read are skipped.
pub fn check(history: &str, finished: bool) -> Result<String, String> {
    let checker = Checker::run(history, finished)?;
    if checker.violations.is_empty() {
        return Ok(checker.summary());
    }
    let line = |(violation, examples): (&Violation, &Vec<String>)| {
        let shown = examples[..examples.len().min(EXAMPLES_MAX)].join("; ");
        format!("{violation} ({} in total): {shown}", examples.len())
    };
    Err(checker.violations.iter().map(line).collect::<Vec<_>>().join("\n"))
}

impl Checker {
    fn run(history: &str, finished: bool) -> Result<Checker, String> {
        let mut checker = Checker::default();
        // Ignore a final line without a newline: the client was killed while writing it.
        for (at, line) in history.split_inclusive('\n').filter(|line| line.ends_with('\n')).enumerate() {
            let event = serde_json::from_str(line).map_err(|why| why.to_string());
            event.and_then(|event| checker.apply(event)).map_err(|why| format!("line {}: {why}", at + 1))?;
        }
        checker.check_transactions(finished);
        if finished {
            checker.check_processing();
        }
        Ok(checker)
    }

    fn apply(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Write { transaction, values } => {
                for value in &values {
                    let record =
                        Record { transaction: transaction.clone(), read_at: None, is_visible: false };
                    if self.records.insert(value.clone(), record).is_some() {
                        return Err(format!("the client wrote {value} twice"));
                    }
                }
                self.transactions.insert(transaction, Transaction { outcome: Outcome::Open, values });
            }
            Event::Commit { transaction } => self.set_outcome(&transaction, Outcome::Committing)?,
            Event::Committed { transaction } => self.set_outcome(&transaction, Outcome::Committed)?,
            Event::Aborted { transaction } => self.set_outcome(&transaction, Outcome::Aborted)?,
            Event::Read { partition, offset, value, is_final } => {
                self.read(&value, Position { partition, offset }, is_final)
            }
            Event::End { partition, last_stable_offset, high_watermark } => {
                self.ends += 1;
                if last_stable_offset != high_watermark {
                    let example = format!("{partition} is at {last_stable_offset} of {high_watermark}");
                    self.report(Violation::StuckLastStableOffset, example);
                }
            }
        }
        Ok(())
    }

    fn set_outcome(&mut self, name: &str, outcome: Outcome) -> Result<(), String> {
        let transaction = self.transactions.get_mut(name).ok_or_else(|| format!("{name} has no write"))?;
        transaction.outcome = outcome;
        Ok(())
    }

    fn read(&mut self, value: &str, at: Position, is_final: bool) {
        let example = format!("{value} in {} at offset {}", at.partition, at.offset);
        let Some(record) = self.records.get_mut(value) else {
            return self.report(Violation::UnknownRecord, example);
        };
        record.is_visible |= is_final;
        let first = record.read_at.get_or_insert_with(|| at.clone()).clone();
        if self.transactions[&record.transaction].outcome == Outcome::Open {
            self.report(Violation::OpenRead, example.clone());
        }
        if first != at {
            self.report(
                Violation::Duplicate,
                format!("{example}, and in {} at offset {}", first.partition, first.offset),
            );
        }
    }

    fn check_transactions(&mut self, finished: bool) {
        let mut found = Vec::new();
        for (name, Transaction { outcome, values }) in &self.transactions {
            let records = || values.iter().map(|value| &self.records[value]);
            let was_read = records().any(|record| record.read_at.is_some());
            let visible = records().filter(|record| record.is_visible).count();
            if *outcome == Outcome::Aborted && was_read {
                found.push((Violation::AbortedRead, name.clone()));
            } else if finished && (1..values.len()).contains(&visible) {
                found.push((
                    Violation::PartlyVisible,
                    format!("{visible} of the {} records of {name}", values.len()),
                ));
            } else if finished && visible == 0 && (*outcome == Outcome::Committed || was_read) {
                // A commit without an acknowledgement is final too, once a consumer has seen it.
                found.push((Violation::LostCommit, name.clone()));
            }
        }
        found.into_iter().for_each(|(violation, example)| self.report(violation, example));
    }

    /// Checks that each committed input record has exactly one output. Otherwise a transaction's offsets and
    /// its records have ended differently.
    fn check_processing(&mut self) {
        let visible = self.records.iter().filter(|(_, record)| record.is_visible);
        let mut outputs: BTreeMap<String, usize> = BTreeMap::new();
        for (value, _) in visible {
            match value.split_once(':') {
                Some((_, input)) => *outputs.entry(input.to_string()).or_default() += 1,
                None => _ = outputs.entry(value.clone()).or_default(),
            }
        }
        if outputs.is_empty() || self.ends == 0 {
            self.report(Violation::NoProgress, "the final read is empty".to_string());
        }
        for (input, count) in outputs {
            match count {
                0 => self.report(Violation::Unprocessed, input),
                1 => {}
                _ => self.report(Violation::Duplicate, format!("{input} has {count} outputs")),
            }
        }
    }

    fn report(&mut self, violation: Violation, example: String) {
        self.violations.entry(violation).or_default().push(example);
    }

    fn summary(&self) -> String {
        let count = |outcome| self.transactions.values().filter(|known| known.outcome == outcome).count();
        format!(
            "{} transactions committed, {} aborted, {} abandoned, {} with an unknown outcome",
            count(Outcome::Committed),
            count(Outcome::Aborted),
            count(Outcome::Open),
            count(Outcome::Committing)
        )
    }
}

#[cfg(test)]
#[path = "transaction_checker_test.rs"]
mod tests;
