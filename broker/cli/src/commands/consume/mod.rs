//! `tidemark consume`: prints the records of topics to standard output.

mod group;
mod last;
pub(crate) mod output;
mod pipe;
mod reader;

use super::admin::selection::{matching_topics, whole_names};
use super::bootstrap;
use super::bootstrap::{Bootstrap, Target};
use crate::arguments::Arguments;
use crate::commands::produce::file::FileFormat;
use crate::exit::Exit;
use crate::signals::Signals;
use crate::times;
use clap::{Args, ValueEnum};
use client::TOPICS_MAX;
use client::admin::TopicDescription;
use client::consumer::{ConsumeError, ConsumeErrorKind, IsolationLevel, Start};
use client::group::{MemberError, TopicPartition};
use model::time::Duration;
use output::{OutputOptions, Printer};
use reader::Reader;
use runtime_tokio::TokioRuntime;
use std::collections::BTreeSet;
use std::io::{self, ErrorKind};

/// Timeout of one poll, and therefore the interval at which the exit conditions are checked.
pub const POLL_TIMEOUT: Duration = Duration::from_millis(200);

/// The time after which the command notices that a topic has further partitions.
const METADATA_AGE_MAX: Duration = Duration::from_secs(5);

/// Shown at the end of `--help`.
const EXAMPLES: &str = "\
Examples:
  tidemark consume orders --last 10                     the last ten records
  tidemark consume orders --from-time -1h -e            the records of the last hour
  tidemark consume orders refunds --output json         new records of two topics, with their metadata
  tidemark consume orders -f '%p@%o:%k=%s\\n'            new records in your own format
  tidemark consume orders -g billing -e                 what the group has not read yet";

/// Options of `tidemark consume`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct Consume {
    /// The topics to read.
    #[arg(required = true, value_name = "TOPIC")]
    pub topics: Vec<String>,

    /// Each TOPIC is a regular expression for whole names. It selects from the topics that exist at the
    /// start, except internal ones.
    #[arg(short, long)]
    pub regex: bool,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    /// Join this consumer group: share the partitions with its other members, resume from its committed
    /// offsets, and commit the offsets of printed records. A record in a pipe counts once it has been read.
    #[arg(short, long, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new(), conflicts_with_all = ["offset", "partition", "last"])]
    pub group: Option<String>,

    /// Start at the earliest record instead of the end. With --group, applies only to partitions without a
    /// committed offset.
    #[arg(long, group = "start")]
    pub from_beginning: bool,

    /// Start at this offset: a number, `earliest`, `latest`, or -N for N offsets before the end of each
    /// partition.
    #[arg(short, long, value_name = "OFFSET", value_parser = offset, allow_hyphen_values = true, group = "start")]
    pub offset: Option<Origin>,

    /// Print the last N records of all partitions together, ordered by their timestamps, and exit.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..), group = "start", conflicts_with = "max_messages")]
    pub last: Option<u32>,

    /// Start at the first record at or after this time: 2025-01-31T12:00:00Z, 2025-01-31 (UTC), -1h30m, or
    /// milliseconds since the epoch. With --group, applies only to partitions without a committed offset.
    #[arg(long, alias = "since", value_name = "TIME", value_parser = times::parse, allow_hyphen_values = true, group = "start")]
    pub from_time: Option<i64>,

    /// Stop each partition before its first record at or after this time, and then exit. Without a start
    /// option or --group, start at the earliest record.
    #[arg(long, alias = "until", value_name = "TIME", value_parser = times::parse, allow_hyphen_values = true)]
    pub to_time: Option<i64>,

    /// Read only this partition. May be repeated.
    #[arg(short, long, value_name = "N")]
    pub partition: Vec<i32>,

    /// Whether to print the records of open and aborted transactions (isolation.level).
    #[arg(long, value_enum, value_name = "LEVEL", default_value = "read_committed")]
    pub isolation_level: Isolation,

    /// Exit after this many records.
    #[arg(short = 'n', long, value_name = "N")]
    pub max_messages: Option<u64>,

    /// Exit at the end offsets that the partitions had when the command started.
    #[arg(short, long)]
    pub exit_at_end: bool,

    /// Exit if no record arrives for this many milliseconds.
    #[arg(long, value_name = "MS")]
    pub timeout_ms: Option<u64>,

    #[command(flatten)]
    pub output: OutputOptions,
}

/// Where the partitions start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A position that the consumer resolves.
    At(Start),
    /// This many offsets before the end.
    BeforeEnd(i64),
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

impl Consume {
    /// The start that the options give or imply.
    pub fn start(&self) -> Option<Origin> {
        let is_earliest = self.from_beginning || self.to_time.is_some() && self.group.is_none();
        let start = self.from_time.map(Start::Time).or(is_earliest.then_some(Start::Earliest));
        self.offset.or(self.last.map(|count| Origin::BeforeEnd(count.into()))).or(start.map(Origin::At))
    }

    fn check(&self) -> Result<(), String> {
        if self.from_time.zip(self.to_time).is_some_and(|(from, to)| from > to) {
            return Err("--from-time is later than --to-time".to_owned());
        }
        if self.output.format == Some(FileFormat::Csv) && (self.topics.len() > 1 || self.regex) {
            return Err("--format csv prints one topic: use --output json for several".to_owned());
        }
        self.output.check()
    }

    /// The result after a signal. It is the usual way to stop, unless the output has a defined end.
    fn interrupted(&self) -> Result<(), ConsumeFailure> {
        if self.has_end_by(i64::MAX) { Err(ConsumeFailure::Incomplete("a signal arrived")) } else { Ok(()) }
    }

    /// Whether the offsets at which the output ends are fixed at this wall-clock time.
    fn has_end_by(&self, wall_ms: i64) -> bool {
        self.exit_at_end || self.last.is_some() || self.to_time.is_some_and(|end| end <= wall_ms)
    }
}

/// Consumes until an exit condition is met or a signal arrives.
pub fn run(arguments: &Arguments, options: &Consume) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.check().map_err(Exit::Usage)?;
    options.bootstrap.run(arguments, "tidemark-consume", |rt, target| consume(rt, target, options))
}

async fn consume(rt: TokioRuntime, mut target: Target, options: &Consume) -> Result<(), Exit> {
    let mut partitions = Vec::new();
    for topic in topics(&rt, &target, options).await? {
        partitions.extend(selected_partitions(&topic, &options.partition)?);
    }
    // Consuming must not auto-create a topic that has been deleted.
    target.cluster.create_topics = false;
    target.cluster.metadata_age_max = METADATA_AGE_MAX;
    let mut printer = Printer::new(&rt, &target, options).await?;
    let mut reader = Reader::new(rt.clone(), target.clone(), options, partitions);
    let mut signals = Signals::listen();
    let result = match &options.group {
        Some(group) => group::read(rt, options, &target, group, reader, signals, &mut printer).await,
        None => tokio::select! { biased;
            () = signals.next() => options.interrupted(),
            result = read(&mut reader, options, &mut printer) => result,
        },
    };
    finish(result, printer).await
}

/// Describes the topics that the options name or match.
async fn topics(
    rt: &TokioRuntime,
    target: &Target,
    options: &Consume,
) -> Result<Vec<TopicDescription>, Exit> {
    let patterns = whole_names(if options.regex { &options.topics } else { &[] })?;
    let (mut admin, mut topics) = (target.connect(rt).await?, Vec::new());
    if options.regex {
        topics = matching_topics(&mut admin, &patterns).await?;
    } else {
        for name in BTreeSet::from_iter(&options.topics) {
            let topic =
                bootstrap::with_progress(rt, || bootstrap::waiting_for(name), admin.topic(name)).await;
            topics.push(topic.map_err(|error| bootstrap::topic_error(name, &error))?);
        }
    }
    match topics.len() {
        0 => Err(Exit::Client(format!("no topic matches {}", options.topics.join(" or ")))),
        1..=TOPICS_MAX => Ok(topics),
        count => Err(Exit::Client(format!("{count} topics are selected, but the limit is {TOPICS_MAX}"))),
    }
}

/// The `wanted` partitions of a topic, or all if that is empty.
pub fn selected_partitions(topic: &TopicDescription, wanted: &[i32]) -> Result<Vec<TopicPartition>, Exit> {
    let existing: Vec<i32> = topic.partitions.iter().map(|partition| partition.index).collect();
    if let Some(missing) = wanted.iter().find(|index| !existing.contains(index)) {
        let (name, count) = (&topic.name, existing.len());
        return Err(Exit::Client(format!(
            "topic {name:?} has {count} partitions: partition {missing} does not exist"
        )));
    }
    let selected = existing.into_iter().filter(|index| wanted.is_empty() || wanted.contains(index));
    Ok(selected.map(|index| (topic.name.clone(), index)).collect())
}

/// The poll loop of a consumer without a group.
async fn read(
    reader: &mut Reader<'_>,
    options: &Consume,
    printer: &mut Printer<'_>,
) -> Result<(), ConsumeFailure> {
    reader.locate_ends().await?;
    if let Some(count) = options.last {
        return printer.print(&last::read(reader, count).await?).await.1;
    }
    match options.start().unwrap_or(Origin::At(Start::Latest)) {
        Origin::At(start) => reader.partitions.clone().iter().for_each(|key| reader.assign(key, start)),
        Origin::BeforeEnd(count) => {
            let ends =
                if reader.has_ends() { reader.ends.clone() } else { reader.locate(Start::Latest).await? };
            for (key, first) in reader.locate(Start::Earliest).await? {
                reader.assign(&key, Start::At((ends[&key] - count).max(first)));
            }
        }
    }
    let mut remaining = options.max_messages.unwrap_or(u64::MAX);
    reader.unassign_finished();
    while remaining > 0 && !reader.is_finished() {
        let mut records = reader.poll().await?;
        records.truncate(usize::try_from(remaining).unwrap_or(usize::MAX));
        printer.print(&records).await.1?;
        reader.printed(&records);
        remaining -= records.len() as u64;
        reader.assign_added_partitions();
        reader.locate_ends().await?;
        reader.unassign_finished();
        if remaining > 0 && !reader.is_finished() {
            reader.check_idle_timeout()?;
        }
        // A poll that has buffered records does not yield, and the caller must see a signal.
        tokio::task::yield_now().await;
    }
    Ok(())
}

async fn finish(mut result: Result<(), ConsumeFailure>, mut printer: Printer<'_>) -> Result<(), Exit> {
    if matches!(result, Ok(()) | Err(ConsumeFailure::Idle)) {
        result = printer.finish().await;
    } else if matches!(result, Err(ConsumeFailure::Incomplete(_))) {
        result = printer.finish().await.and(result);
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
        Err(ConsumeFailure::Incomplete(cause)) => {
            Err(Exit::Client(format!("{cause} before the last record, so the output is incomplete")))
        }
        Err(ConsumeFailure::Other(why)) => Err(Exit::Client(why)),
        Ok(()) | Err(ConsumeFailure::Idle) => Ok(()),
    }
}

/// The error that stopped consuming.
pub enum ConsumeFailure {
    Output(io::Error),
    Consumer(ConsumeError),
    Group(MemberError),
    /// `--timeout-ms` has expired and the output has no fixed end, so the command succeeds.
    Idle,
    /// This event has stopped the command before the end that the options ask for.
    Incomplete(&'static str),
    /// Any other cause, such as a record that cannot be printed in the chosen format.
    Other(String),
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

fn offset(text: &str) -> Result<Origin, String> {
    match (text, text.parse::<i64>()) {
        ("earliest" | "beginning", _) => Ok(Origin::At(Start::Earliest)),
        ("latest" | "end", _) => Ok(Origin::At(Start::Latest)),
        (_, Ok(offset @ 0..)) => Ok(Origin::At(Start::At(offset))),
        (_, Ok(negative)) => Ok(Origin::BeforeEnd(negative.saturating_neg())),
        _ if text.contains('@') => Err("give a time with --from-time or --to-time".to_owned()),
        _ => Err("expected an offset, -N, `earliest` or `latest`".to_owned()),
    }
}
