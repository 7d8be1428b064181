//! `tidemark consume`: prints a topic's records to standard output, one per line, or as JSON or CSV.

use super::bootstrap::{Bootstrap, Target};
use super::consume_output::{OutputOptions, Printer};
use super::progress::{Wait, Waits};
use super::{bootstrap, consume_group};
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::separator::Separator;
use crate::signals::Signals;
use clap::{Args, ValueEnum};
use client::consumer::{
    ConsumeError, ConsumeErrorKind, Consumer, ConsumerConfig, IsolationLevel, Reset, Start,
};
use client::group::MemberError;
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};

/// Timeout of one poll, and therefore the interval at which the exit conditions are checked.
pub const POLL_TIMEOUT: Duration = Duration::from_millis(200);

/// Options of `tidemark consume`.
#[derive(Debug, Args)]
pub struct Consume {
    /// The topic to read.
    pub topic: String,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    /// Join this consumer group: share the partitions with its other members, resume from its committed
    /// offsets, and commit the offsets of printed records.
    #[arg(short, long, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new(), conflicts_with_all = ["offset", "partition", "exit_at_end"])]
    pub group: Option<String>,

    /// Start at the earliest record instead of the end. With --group, applies only to partitions without a
    /// committed offset.
    #[arg(long, conflicts_with = "offset")]
    pub from_beginning: bool,

    /// Start at this offset: a number, `earliest` or `latest`.
    #[arg(short, long, value_name = "OFFSET", value_parser = start, allow_hyphen_values = true)]
    pub offset: Option<Start>,

    /// Read only this partition. May be repeated.
    #[arg(short, long, value_name = "N")]
    pub partition: Vec<i32>,

    /// Whether to print the records of open and aborted transactions (isolation.level).
    #[arg(long, value_enum, value_name = "LEVEL", default_value = "read_uncommitted")]
    pub isolation_level: Isolation,

    /// Exit after this many records.
    #[arg(long, value_name = "N")]
    pub max_messages: Option<u64>,

    /// Exit at the end offsets that the partitions had when the command started.
    #[arg(short, long)]
    pub exit_at_end: bool,

    /// Exit if no record arrives for this many milliseconds.
    #[arg(long, value_name = "MS")]
    pub timeout_ms: Option<u64>,

    /// Print the partition at the start of each line.
    #[arg(long)]
    pub print_partition: bool,

    /// Print the offset before the record.
    #[arg(long)]
    pub print_offset: bool,

    /// Print the key before the value.
    #[arg(long)]
    pub print_key: bool,

    /// Separator between the printed partition, offset, key and value. Escapes: \t, \n, \r, \0, \\, \xHH and
    /// \uHHHH.
    #[arg(short = 'K', long, value_name = "TEXT", default_value = "\\t", value_parser = Separator::parse)]
    pub key_separator: Separator,

    #[command(flatten)]
    pub output: OutputOptions,
}

/// The values of Kafka's `isolation.level` setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "snake_case")]
pub enum Isolation {
    /// Print all records.
    ReadUncommitted,
    /// Skip aborted records. A partition ends at the first record of its oldest open transaction.
    ReadCommitted,
}

impl From<Isolation> for IsolationLevel {
    fn from(isolation: Isolation) -> IsolationLevel {
        match isolation {
            Isolation::ReadUncommitted => IsolationLevel::ReadUncommitted,
            Isolation::ReadCommitted => IsolationLevel::ReadCommitted,
        }
    }
}

/// Consumes until an exit condition is met or a signal arrives.
pub fn run(arguments: &Arguments, options: &Consume) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.output.check().map_err(Exit::Usage)?;
    options.bootstrap.run(arguments, "tidemark-consume", |rt, target| consume(rt, target, options))
}

async fn consume(rt: TokioRuntime, mut target: Target, options: &Consume) -> Result<(), Exit> {
    let mut admin = target.connect(&rt).await?;
    let topic = admin.topic(&options.topic);
    let topic = bootstrap::with_progress(&rt, || bootstrap::waiting_for(&options.topic), topic).await;
    let topic = topic.map_err(|error| bootstrap::topic_error(&options.topic, &error))?;
    drop(admin);
    let existing: Vec<i32> = topic.partitions.iter().map(|partition| partition.index).collect();
    if let Some(missing) = options.partition.iter().find(|wanted| !existing.contains(wanted)) {
        let count = existing.len();
        return Err(Exit::Client(format!(
            "topic {:?} has {count} partitions: partition {missing} does not exist",
            options.topic
        )));
    }
    // Consuming must not auto-create a topic that has been deleted.
    target.cluster.create_topics = false;
    let mut printer = Printer::new(&rt, &target, options).await?;
    if let Some(group) = &options.group {
        let result = consume_group::read(rt, options, target, group, &mut printer).await;
        return finish(result, printer).await;
    }
    let config = ConsumerConfig { reset: Reset::Error, ..ConsumerConfig::default() };
    let Target { cluster, security, .. } = target;
    let brokers = bootstrap::brokers(&cluster);
    let consumer = Consumer::secured(rt.clone(), cluster, security, config, options.isolation_level.into());
    let start = match (options.from_beginning, options.offset) {
        (true, _) => Start::Earliest,
        (false, start) => start.unwrap_or(Start::Latest),
    };
    let wanted = if options.partition.is_empty() { existing } else { options.partition.clone() };
    let (signals, last_record_at, waits) = (Signals::listen(), rt.now(), Waits::new());
    let only_new = !options.from_beginning && options.offset.is_none();
    let mut consume_loop = ConsumeLoop {
        rt,
        result: options,
        consumer,
        partitions: wanted,
        signals,
        last_record_at,
        only_new,
        brokers,
        waits,
    };
    let result = consume_loop.run(start, &mut printer).await;
    finish(result, printer).await
}

async fn finish(mut result: Result<(), ConsumeFailure>, mut printer: Printer<'_>) -> Result<(), Exit> {
    if result.is_ok() {
        result = printer.finish().await;
    }
    match result {
        // The reader of the pipe has closed it, as `head` does.
        Err(ConsumeFailure::Output(why)) if why.kind() == ErrorKind::BrokenPipe => {
            printer.discard();
            Ok(())
        }
        Err(ConsumeFailure::Output(why)) => {
            Err(Exit::Client(format!("cannot write to standard output: {why}")))
        }
        Err(ConsumeFailure::Consumer(why)) => Err(Exit::Client(error_message(&why))),
        Err(ConsumeFailure::Group(why)) => Err(Exit::Client(why.to_string())),
        Err(ConsumeFailure::Conversion(why)) => Err(Exit::Client(why)),
        Ok(()) => Ok(()),
    }
}

/// The error that stopped consuming.
pub enum ConsumeFailure {
    Output(io::Error),
    Consumer(ConsumeError),
    Group(MemberError),
    /// A record cannot be printed in the chosen format.
    Conversion(String),
}

/// The poll loop of a consumer without a group.
struct ConsumeLoop<'a> {
    rt: TokioRuntime,
    result: &'a Consume,
    consumer: Consumer<TokioRuntime>,
    /// Partitions that still have records to read.
    partitions: Vec<i32>,
    signals: Signals,
    /// When the last record arrived.
    last_record_at: Instant,
    /// No start position was given and no record has arrived, so the user may be expecting existing records.
    only_new: bool,
    /// The bootstrap servers, for messages.
    brokers: String,
    waits: Waits<Wait>,
}

impl ConsumeLoop<'_> {
    async fn run(&mut self, start: Start, printer: &mut Printer<'_>) -> Result<(), ConsumeFailure> {
        let mut ends = BTreeMap::new();
        if self.result.exit_at_end {
            let Some(found) = self.ends().await? else { return Ok(()) };
            ends = found;
        }
        for partition in &self.partitions {
            self.consumer.assign(&self.result.topic, *partition, start);
        }
        let mut remaining = self.result.max_messages.unwrap_or(u64::MAX);
        while remaining > 0 && !self.partitions.is_empty() {
            let mut records = tokio::select! { biased;
                () = self.signals.next() => break,
                polled = self.consumer.poll(self.rt.now() + POLL_TIMEOUT) => polled.map_err(ConsumeFailure::Consumer)?,
            };
            if !records.is_empty() {
                (self.last_record_at, self.only_new) = (self.rt.now(), false);
            }
            records.retain(|record| ends.get(&record.partition).is_none_or(|end| record.offset < *end));
            records.truncate(usize::try_from(remaining).unwrap_or(usize::MAX));
            let (printed, result) = tokio::select! { biased;
                printed = printer.print(&records) => printed,
                () = self.signals.next() => break,
            };
            result?;
            remaining -= printed as u64;
            self.unassign_finished(&ends);
            self.report_waits();
            if self.idle_timeout_expired() {
                break;
            }
        }
        Ok(())
    }

    /// Lists the partitions' current end offsets from their leaders. The high watermark in a fetch response
    /// is not used, because it can be stale right after an election. Returns `None` on a signal or the idle
    /// timeout.
    async fn ends(&mut self) -> Result<Option<BTreeMap<i32, i64>>, ConsumeFailure> {
        for partition in &self.partitions {
            self.consumer.locate(&self.result.topic, *partition, Start::Latest);
        }
        loop {
            let located = tokio::select! { biased;
                () = self.signals.next() => return Ok(None),
                located = self.consumer.located(self.rt.now() + POLL_TIMEOUT) => located.map_err(ConsumeFailure::Consumer)?,
            };
            if located {
                let end = |partition: &i32| self.consumer.position(&self.result.topic, *partition);
                let ends =
                    self.partitions.iter().map(|partition| (*partition, end(partition).expect("located")));
                return Ok(Some(ends.collect()));
            }
            self.report_waits();
            if self.idle_timeout_expired() {
                return Ok(None);
            }
        }
    }

    /// Unassigns the partitions that have reached their end offsets.
    fn unassign_finished(&mut self, ends: &BTreeMap<i32, i64>) {
        let ConsumeLoop { consumer, result: Consume { topic, .. }, partitions: wanted, .. } = self;
        wanted.retain(|partition| {
            let (Some(end), Some(at)) = (ends.get(partition), consumer.position(topic, *partition)) else {
                return true;
            };
            // For a start offset past the end, wait for a fetch response, which reports an offset out of
            // range.
            let done = at == *end || (at > *end && consumer.high_watermark(topic, *partition).is_some());
            if done {
                consumer.unassign(topic, *partition);
            }
            !done
        });
    }

    /// Prints progress messages for long waits.
    fn report_waits(&mut self) {
        let (metadata, topic) = (self.consumer.metadata(), &self.result.topic);
        let mut waits = BTreeSet::new();
        match metadata.topic(topic) {
            _ if !metadata.is_known() => _ = waits.insert(Wait::Broker),
            Some(known) if metadata.unknown_for(topic).is_none() => {
                let led =
                    |index: &i32| known.partitions.get(index).is_some_and(|leader| leader.node.is_some());
                waits.extend(
                    self.partitions.iter().filter(|index| !led(index)).map(|index| Wait::Leader(*index)),
                );
            }
            _ => _ = waits.insert(Wait::Topic),
        }
        if waits.is_empty() && self.only_new {
            waits.insert(Wait::NewRecords);
        }
        for wait in self.waits.update(&waits, self.rt.now()) {
            match wait {
                Wait::Broker => eprintln_escaped!("waiting for a broker to respond at {}", self.brokers),
                Wait::Topic => eprintln_escaped!("{}", bootstrap::waiting_for(topic)),
                Wait::Leader(index) => {
                    eprintln_escaped!("partition {index} of topic {topic} has no leader: waiting for one")
                }
                Wait::NewRecords => {
                    eprintln_escaped!(
                        "waiting for new records: use --from-beginning to read the existing records too"
                    )
                }
            }
        }
    }

    /// Whether no record has arrived for `--timeout-ms`.
    fn idle_timeout_expired(&self) -> bool {
        let timeout = self.result.timeout_ms.map(Duration::from_millis);
        timeout.is_some_and(|timeout| self.rt.now() - self.last_record_at >= timeout)
    }
}

/// The message for `error`, with a remedy if there is one.
fn error_message(error: &ConsumeError) -> String {
    match error.trouble {
        ConsumeErrorKind::OutOfRange | ConsumeErrorKind::Truncated { .. } | ConsumeErrorKind::Recreated => {
            format!("{error}: use --from-beginning or --offset to start at another offset")
        }
        ConsumeErrorKind::NoTopic
        | ConsumeErrorKind::NothingCommitted
        | ConsumeErrorKind::Corrupt(_)
        | ConsumeErrorKind::Refused(_) => error.to_string(),
    }
}

fn start(text: &str) -> Result<Start, String> {
    match text {
        "earliest" | "beginning" => Ok(Start::Earliest),
        "latest" | "end" => Ok(Start::Latest),
        number => match number.parse::<i64>() {
            Ok(offset) if offset >= 0 => Ok(Start::At(offset)),
            _ => Err("expected a non-negative offset, `earliest` or `latest`".to_owned()),
        },
    }
}
