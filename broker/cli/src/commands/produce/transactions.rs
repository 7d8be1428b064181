//! `tidemark produce --transactional-id`: writes the lines of standard input in transactions.
//!
//! Only the end of the input or `--transaction-records` commits a transaction. An invalid line, a pipe that
//! ends inside a line, an undelivered record or a signal aborts the open one and ends the command. The last
//! message says which lines are committed, so that the user can continue after them.

use super::Produce;
use super::input::{Input, Item};
use super::stdin_lines::Reservation;
use crate::commands::bootstrap::{self, Target};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::signals::Signals;
use client::producer::{
    Delivery, ProducerConfig, Record, TransactionConfig, TransactionError, TransactionalProducer, Undelivered,
};
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::VecDeque;

/// The time to wait for an abort. The coordinator also aborts the transaction at its timeout.
const ABORT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time to wait for a signal at the end of the input. Ctrl-C also ends the program that writes to the
/// pipe, and this command may see the end of the input before its own signal.
const SIGNAL_DELAY_MAX: Duration = Duration::from_millis(100);

/// The reason to stop before the end of the input.
enum Stop {
    /// A signal arrived.
    Interrupted,
    /// The open transaction will never be committed.
    Failed(String),
    /// The open transaction may be committed.
    Unknown(String),
    /// A second signal arrived during a commit.
    InterruptedTwice,
}

/// The records in a range of lines.
#[derive(Clone, Copy, Debug, Default)]
struct Span {
    records: u64,
    first_line: u64,
    last_line: u64,
}

struct TransactionLoop<'a> {
    rt: TokioRuntime,
    options: &'a Produce,
    producer: TransactionalProducer,
    signals: Signals,
    /// The number of the last line that was read.
    line: u64,
    /// The line number and delivery of each record whose outcome has not been read yet.
    deliveries: VecDeque<(u64, Delivery, Option<Reservation>)>,
    open: Span,
    committed: Span,
    transactions: u64,
}

/// Produces until standard input ends, a signal arrives or a transaction fails.
pub async fn write<'a>(
    rt: TokioRuntime,
    options: &'a Produce,
    Target { cluster, security, .. }: Target,
    config: ProducerConfig,
    transactions: TransactionConfig,
    start_input: impl FnOnce() -> Input<'a>,
) -> Result<(), Exit> {
    let producer = TransactionalProducer::start_secured(&rt, cluster, security, config, transactions);
    let producer = producer.map_err(|error| Exit::Usage(error.to_string()))?;
    let (signals, deliveries, open, committed) =
        (Signals::listen(), VecDeque::new(), Span::default(), Span::default());
    let mut transaction_loop = TransactionLoop {
        rt,
        options,
        producer,
        signals,
        line: 0,
        deliveries,
        open,
        committed,
        transactions: 0,
    };
    transaction_loop.init().await.map_err(|why| Exit::Client(format!("{why}; committed no records")))?;
    let mut input = start_input();
    let stop = transaction_loop.run(&mut input).await.err();
    transaction_loop.end(stop, &input).await
}

impl TransactionLoop<'_> {
    async fn init(&mut self) -> Result<(), String> {
        let deadline = self.deadline();
        let message = || "waiting for the transaction coordinator".to_owned();
        tokio::select! { biased;
            () = self.signals.next() => Err("interrupted".to_owned()),
            result = bootstrap::with_progress(&self.rt, message, self.producer.init(deadline)) => {
                result.map_err(|error| format!("cannot initialize the transactional id: {error}"))
            }
        }
    }

    async fn run(&mut self, input: &mut Input<'_>) -> Result<(), Stop> {
        loop {
            let item = tokio::select! { biased;
                () = self.signals.next() => return Err(Stop::Interrupted),
                failed = first_failure(&mut self.deliveries), if !self.deliveries.is_empty() => match failed {
                    Some(failed) => return Err(self.undelivered(failed).await),
                    None => continue,
                },
                item = input.next() => item,
            };
            self.line = input.line();
            match item {
                None => break,
                Some(Item::Record(record)) => self.send(record).await?,
                Some(Item::GroupEnd(reservation)) => {
                    // If the last record has a reservation already, none of this group is in flight.
                    if let Some((.., held @ None)) = self.deliveries.back_mut() {
                        *held = Some(reservation);
                    }
                }
                Some(Item::TooLong(why)) => return Err(Stop::Failed(format!("line {}: {why}", self.line))),
                Some(Item::Invalid(why)) => return Err(Stop::Failed(why)),
            }
            if Some(self.open.records) == self.options.transaction_records {
                self.commit().await?;
            }
        }
        if self.open.records == 0 {
            return Ok(());
        }
        tokio::select! { biased;
            () = self.signals.next() => Err(Stop::Interrupted),
            () = self.rt.sleep_until(self.rt.now() + SIGNAL_DELAY_MAX) => self.commit().await,
        }
    }

    async fn send(&mut self, record: Record) -> Result<(), Stop> {
        if self.open.records == 0 {
            self.producer.begin().await.map_err(|error| Stop::Failed(self.explain(&error)))?;
            self.open.first_line = self.line;
        }
        (self.open.records, self.open.last_line) = (self.open.records + 1, self.line);
        let delivery = tokio::select! { biased;
            () = self.signals.next() => return Err(Stop::Interrupted),
            delivery = self.producer.send(record) => delivery.expect("a transaction is open"),
        };
        self.deliveries.push_back((self.line, delivery, None));
        Ok(())
    }

    /// Commits the open transaction. A signal aborts it only until its records are delivered.
    async fn commit(&mut self) -> Result<(), Stop> {
        tokio::select! { biased;
            () = self.signals.next() => return Err(Stop::Interrupted),
            () = self.producer.flush() => {}
        }
        if let Some(failed) = first_failure(&mut self.deliveries).await {
            return Err(self.undelivered(failed).await);
        }
        let (deadline, mut interrupted) = (self.deadline(), false);
        let result = {
            let mut committing = std::pin::pin!(self.producer.commit(deadline));
            loop {
                tokio::select! { biased;
                    result = &mut committing => break result,
                    () = self.signals.next() => match std::mem::replace(&mut interrupted, true) {
                        true => return Err(Stop::InterruptedTwice),
                        false => eprintln_escaped!("waiting for the commit that is in progress"),
                    },
                }
            }
        };
        if let Err(error) = result {
            let why = format!("cannot commit: {}", self.explain(&error));
            return Err(if error.may_be_committed() { Stop::Unknown(why) } else { Stop::Failed(why) });
        }
        let Span { records, last_line, .. } = std::mem::take(&mut self.open);
        self.committed = Span { records: self.committed.records + records, first_line: 1, last_line };
        self.transactions += 1;
        if interrupted { Err(Stop::Interrupted) } else { Ok(()) }
    }

    /// Reports the record that failed the transaction. The producer then drops the others, also earlier ones.
    async fn undelivered(&mut self, mut failed: (u64, Undelivered)) -> Stop {
        while failed.1.cause.is_aborted_transaction()
            && let Some(next) = first_failure(&mut self.deliveries).await
        {
            if !next.1.cause.is_aborted_transaction() {
                failed = next;
            }
        }
        let (line, Undelivered { cause, .. }) = failed;
        let hint = if cause.is_fenced() { self.fenced_hint() } else { String::new() };
        Stop::Failed(format!(
            "line {line} was not delivered: {}{hint}",
            cause.to_string().trim_end_matches('.')
        ))
    }

    /// Aborts the open transaction if that is possible, and reports what was committed.
    async fn end(mut self, stop: Option<Stop>, input: &Input<'_>) -> Result<(), Exit> {
        let committed = committed_message(self.committed, self.transactions);
        let open = format!("the transaction with {}", self.open.lines());
        let why = match stop {
            None => None,
            Some(Stop::Interrupted) if self.open.records == 0 => input.unsent_message(false),
            Some(Stop::Interrupted) => Some("interrupted".to_owned()),
            Some(Stop::Failed(why)) => Some(why),
            Some(Stop::Unknown(why)) => {
                return Err(Exit::Client(format!("{why}; {open} may or may not be committed; {committed}")));
            }
            Some(Stop::InterruptedTwice) => {
                let why = format!(
                    "interrupted by a second signal; {open} may or may not be committed; {committed}"
                );
                return Err(Exit::ClientInterrupted(why));
            }
        };
        let Some(why) = why else {
            eprintln_escaped!("{committed}");
            return Ok(());
        };
        if self.open.records == 0 {
            return Err(Exit::Client(format!("{why}; {committed}")));
        }
        let message = |outcome: &str| format!("{why}; {open} {outcome}; {committed}");
        let left_open = "will be aborted by the coordinator";
        tokio::select! { biased;
            result = self.producer.abort(self.rt.now() + ABORT_TIMEOUT) => Err(Exit::Client(message(match result {
                Ok(()) => "was aborted",
                Err(TransactionError::TimedOut) => left_open,
                Err(_) => "was not committed",
            }))),
            () = self.signals.next() => Err(Exit::ClientInterrupted(message(left_open))),
        }
    }

    /// The deadline for a call that starts now.
    fn deadline(&self) -> Instant {
        self.rt.now() + Duration::from_millis(self.options.delivery_timeout_ms)
    }

    fn explain(&self, error: &TransactionError) -> String {
        format!("{error}{}", if error.is_fenced() { self.fenced_hint() } else { String::new() })
    }

    fn fenced_hint(&self) -> String {
        format!(
            " (another producer uses this transactional id, or the transaction was open for more than {} ms: \
             see --transaction-timeout-ms)",
            self.options.transaction_timeout_ms
        )
    }
}

/// Waits for the deliveries in order, until one fails or none is left. This function is cancel-safe.
async fn first_failure(
    deliveries: &mut VecDeque<(u64, Delivery, Option<Reservation>)>,
) -> Option<(u64, Undelivered)> {
    loop {
        let (line, delivery, _) = deliveries.front_mut()?;
        let (line, outcome) = (*line, delivery.await);
        deliveries.pop_front();
        if let Err(why) = outcome {
            return Some((line, why));
        }
    }
}

impl Span {
    fn lines(self) -> String {
        match self.first_line == self.last_line {
            true => format!("line {}", self.first_line),
            false => format!("lines {} to {}", self.first_line, self.last_line),
        }
    }
}

fn committed_message(committed: Span, transactions: u64) -> String {
    let count = |count: u64, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    match committed.records {
        0 => "committed no records".to_owned(),
        records => {
            let (records, transactions) = (count(records, "record"), count(transactions, "transaction"));
            format!("committed {records} in {transactions} ({})", committed.lines())
        }
    }
}
