//! `tidemark consume`: prints a topic's records to standard output, one per line.

use super::bootstrap;
use super::bootstrap::Bootstrap;
use super::consume_group;
use super::progress::{Wait, Waits};
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::separator::Separator;
use crate::signals::Signals;
use clap::Args;
use client::consumer::{ConsumeError, Consumed, Consumer, ConsumerConfig, Reset, Start, Trouble};
use client::group::MemberError;
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufWriter, ErrorKind, Write};

/// Timeout of one poll, and therefore the interval at which the exit conditions are checked.
pub const POLL_MAX: Duration = Duration::from_millis(200);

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
}

/// Consumes until an exit condition is met or a signal arrives.
pub fn run(arguments: &Arguments, how: &Consume) -> Result<(), Exit> {
    bootstrap::no_settings(arguments)?;
    bootstrap::run(arguments, |rt| consume(rt, how))
}

async fn consume(rt: TokioRuntime, how: &Consume) -> Result<(), Exit> {
    let cluster = how.bootstrap.cluster("tidemark-consume");
    let mut admin = bootstrap::connect(&rt, &cluster).await?;
    let topic = admin.topic(&how.topic);
    let topic = bootstrap::patiently(&rt, || bootstrap::waiting_for(&how.topic), topic).await;
    let topic = topic.map_err(|error| bootstrap::about_topic(&how.topic, &error))?;
    drop(admin);
    let there: Vec<i32> = topic.partitions.iter().map(|partition| partition.index).collect();
    if let Some(missing) = how.partition.iter().find(|wanted| !there.contains(wanted)) {
        let count = there.len();
        return Err(Exit::Client(format!(
            "topic {:?} has {count} partitions, and none {missing}",
            how.topic
        )));
    }
    // Consuming must not auto-create a topic that has been deleted.
    let cluster = client::ClusterConfig { create_topics: false, ..cluster };
    if let Some(group) = &how.group {
        let mut out = BufWriter::new(io::stdout().lock());
        return ended(consume_group::read(rt, how, cluster, group, &mut out).await, out);
    }
    let config = ConsumerConfig { reset: Reset::Error, ..ConsumerConfig::default() };
    let brokers = bootstrap::brokers(&cluster);
    let consumer = Consumer::new(rt.clone(), cluster, config);
    let start = match (how.from_beginning, how.offset) {
        (true, _) => Start::Earliest,
        (false, start) => start.unwrap_or(Start::Latest),
    };
    let wanted = if how.partition.is_empty() { there } else { how.partition.clone() };
    let (signals, last, waits) = (Signals::listen(), rt.now(), Waits::new());
    let only_new = !how.from_beginning && how.offset.is_none();
    let mut copy = Copy { rt, how, consumer, wanted, signals, last, only_new, brokers, waits };
    let mut out = BufWriter::new(io::stdout().lock());
    ended(copy.run(start, &mut out).await, out)
}

fn ended<W: Write>(how: Result<(), Ended>, out: BufWriter<W>) -> Result<(), Exit> {
    match how {
        // The reader of the pipe has closed it, as `head` does.
        Err(Ended::Output(why)) if why.kind() == ErrorKind::BrokenPipe => {
            // Discard the buffer instead of flushing it on drop.
            let _ = out.into_parts();
            Ok(())
        }
        Err(Ended::Output(why)) => Err(Exit::Client(format!("standard output: {why}"))),
        Err(Ended::Consumer(why)) => Err(Exit::Client(said(&why))),
        Err(Ended::Group(why)) => Err(Exit::Client(why.to_string())),
        Ok(()) => Ok(()),
    }
}

/// The error that stopped consuming.
pub enum Ended {
    Output(io::Error),
    Consumer(ConsumeError),
    Group(MemberError),
}

/// The poll loop of a consumer without a group.
struct Copy<'a> {
    rt: TokioRuntime,
    how: &'a Consume,
    consumer: Consumer<TokioRuntime>,
    /// Partitions that still have records to read.
    wanted: Vec<i32>,
    signals: Signals,
    /// When the last record arrived.
    last: Instant,
    /// No start position was given and no record has arrived, so the user may be expecting existing records.
    only_new: bool,
    /// The bootstrap servers, for messages.
    brokers: String,
    waits: Waits<Wait>,
}

impl Copy<'_> {
    async fn run(&mut self, start: Start, out: &mut impl Write) -> Result<(), Ended> {
        let mut ends = BTreeMap::new();
        if self.how.exit_at_end {
            let Some(found) = self.ends().await? else { return Ok(()) };
            ends = found;
        }
        for partition in &self.wanted {
            self.consumer.assign(&self.how.topic, *partition, start);
        }
        let mut left = self.how.max_messages.unwrap_or(u64::MAX);
        while left > 0 && !self.wanted.is_empty() {
            let records = tokio::select! { biased;
                () = self.signals.next() => break,
                polled = self.consumer.poll(self.rt.now() + POLL_MAX) => polled.map_err(Ended::Consumer)?,
            };
            if !records.is_empty() {
                (self.last, self.only_new) = (self.rt.now(), false);
            }
            let within =
                |record: &&Consumed| ends.get(&record.partition).is_none_or(|end| record.offset < *end);
            for record in records.iter().filter(within).take(usize::try_from(left).unwrap_or(usize::MAX)) {
                line(self.how, record, out).map_err(Ended::Output)?;
                left -= 1;
            }
            out.flush().map_err(Ended::Output)?;
            self.let_go(&ends);
            self.speak();
            if self.is_quiet() {
                break;
            }
        }
        Ok(())
    }

    /// Lists the partitions' current end offsets from their leaders. The high watermark in a fetch response
    /// is not used, because it can be stale right after an election. Returns `None` on a signal or the idle
    /// timeout.
    async fn ends(&mut self) -> Result<Option<BTreeMap<i32, i64>>, Ended> {
        for partition in &self.wanted {
            self.consumer.locate(&self.how.topic, *partition, Start::Latest);
        }
        loop {
            let located = tokio::select! { biased;
                () = self.signals.next() => return Ok(None),
                located = self.consumer.located(self.rt.now() + POLL_MAX) => located.map_err(Ended::Consumer)?,
            };
            if located {
                let end = |partition: &i32| self.consumer.position(&self.how.topic, *partition);
                let ends = self.wanted.iter().map(|partition| (*partition, end(partition).expect("located")));
                return Ok(Some(ends.collect()));
            }
            self.speak();
            if self.is_quiet() {
                return Ok(None);
            }
        }
    }

    /// Unassigns the partitions that have reached their end offsets.
    fn let_go(&mut self, ends: &BTreeMap<i32, i64>) {
        let Copy { consumer, how: Consume { topic, .. }, wanted, .. } = self;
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
    fn speak(&mut self) {
        let (metadata, topic) = (self.consumer.metadata(), &self.how.topic);
        let mut waits = BTreeSet::new();
        match metadata.topic(topic) {
            _ if !metadata.is_known() => _ = waits.insert(Wait::Broker),
            Some(known) if metadata.unknown_for(topic).is_none() => {
                let led =
                    |index: &i32| known.partitions.get(index).is_some_and(|leader| leader.node.is_some());
                waits
                    .extend(self.wanted.iter().filter(|index| !led(index)).map(|index| Wait::Leader(*index)));
            }
            _ => _ = waits.insert(Wait::Topic),
        }
        if waits.is_empty() && self.only_new {
            waits.insert(Wait::News);
        }
        for wait in self.waits.look(&waits, self.rt.now()) {
            match wait {
                Wait::Broker => eprintln_escaped!("no broker answers at {}: waiting", self.brokers),
                Wait::Topic => eprintln_escaped!("{}", bootstrap::waiting_for(topic)),
                Wait::Leader(index) => {
                    eprintln_escaped!("partition {index} of topic {topic} has no leader: waiting for one")
                }
                Wait::News => {
                    eprintln_escaped!(
                        "waiting for new records: --from-beginning reads those that are there, too"
                    )
                }
            }
        }
    }

    /// Whether no record has arrived for `--timeout-ms`.
    fn is_quiet(&self) -> bool {
        let most = self.how.timeout_ms.map(Duration::from_millis);
        most.is_some_and(|most| self.rt.now() - self.last >= most)
    }
}

/// The message for `error`, with a remedy if there is one.
fn said(error: &ConsumeError) -> String {
    match error.trouble {
        Trouble::OutOfRange | Trouble::Truncated { .. } | Trouble::Recreated => {
            format!("{error}: --from-beginning, or --offset, begins elsewhere")
        }
        Trouble::NoTopic | Trouble::NothingCommitted | Trouble::Corrupt(_) | Trouble::Refused(_) => {
            error.to_string()
        }
    }
}

/// Prints a record with the fields that the options select.
pub fn line(how: &Consume, record: &Consumed, out: &mut impl Write) -> io::Result<()> {
    let separator = &how.key_separator.0;
    if how.print_partition {
        write!(out, "Partition:{}", record.partition)?;
        out.write_all(separator)?;
    }
    if how.print_offset {
        write!(out, "Offset:{}", record.offset)?;
        out.write_all(separator)?;
    }
    if how.print_key {
        out.write_all(record.key.as_deref().unwrap_or(b"null"))?;
        out.write_all(separator)?;
    }
    // Kafka's console consumer also prints `null` for a null value.
    out.write_all(record.value.as_deref().unwrap_or(b"null"))?;
    out.write_all(b"\n")
}

fn start(text: &str) -> Result<Start, String> {
    match text {
        "earliest" | "beginning" => Ok(Start::Earliest),
        "latest" | "end" => Ok(Start::Latest),
        number => match number.parse::<i64>() {
            Ok(offset) if offset >= 0 => Ok(Start::At(offset)),
            _ => Err("an offset is a number from 0 on, `earliest` or `latest`".to_owned()),
        },
    }
}
