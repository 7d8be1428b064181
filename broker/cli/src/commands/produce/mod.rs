//! `tidemark produce`: writes each line of standard input to a topic as a record, or the records of a CSV
//! or JSON file.

mod ack_gaps;
pub(crate) mod file;
mod file_input;
mod input;
mod record;
mod report;
mod stdin_lines;
mod transactions;

use super::bootstrap;
use super::bootstrap::{Bootstrap, Target};
use super::consume;
use crate::arguments::Arguments;
use crate::commands::consume::output::Output;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::separator::Separator;
use crate::signals::Signals;
use clap::{Args, ValueEnum};
use client::admin::{Admin, ConfigResource};
use client::producer::{Acks, Compression, Delivery, Producer, ProducerConfig, Record, TransactionConfig};
use file::FileOptions;
use formats::TopicLimits;
use input::{Input, Item};
use model::time::Duration;
use record::RecordOptions;
use report::{DeliveryResult, Report};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::VecDeque;
use std::io::IsTerminal;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use stdin_lines::Reservation;
use tokio::sync::mpsc;

/// Capacity of the channel for lists of delivery results.
const RESULTS_MAX: usize = 1_024;
/// Timeout for the auto-creation of the topic.
pub const TOPIC_CREATION_TIMEOUT: Duration = Duration::from_secs(10);

/// A line of up to this many bytes is always sent, and the broker decides whether the topic allows it.
const LINE_BYTES_MIN: usize = 1 << 20;
/// The same limit for a compressed line. It is higher because `max.message.bytes` applies to the compressed
/// batch. It also applies when the broker does not describe the topic.
const COMPRESSED_LINE_BYTES_MIN: usize = 64 << 20;
/// An upper bound on the bytes that a record takes in a batch besides its key and value.
const RECORD_OVERHEAD: usize = 64;

/// The largest default `batch.size`. With smaller batches, the wait for acknowledgements limits the rate.
const BATCH_BYTES_MAX: usize = 256 << 10;
/// The default if the broker does not describe the topic, which is Kafka's.
const BATCH_BYTES: usize = 16_384;

/// Shown at the end of `--help`.
const EXAMPLES: &str = "\
Examples:
  echo alice:1 | tidemark produce scores -K : -H source=shop     a record with a key and a header
  echo alice: | tidemark produce scores -K : -Z                  a tombstone for that key
  tidemark produce scores -f '%T,%k,%s' < scores.txt             a timestamp and a key on each line
  tidemark produce images --one-record < logo.png                a whole file as one record";

/// Options of `tidemark produce`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct Produce {
    /// The topic to write to.
    pub topic: String,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    /// Write to this partition. By default the key selects the partition, and records without a key go to
    /// any.
    #[arg(short, long, value_name = "N")]
    pub partition: Option<i32>,

    /// Split each line into key and value at this separator, and skip empty lines. By default the whole line
    /// is the value. Escapes: \t, \r, \0, \\, \xHH and \uHHHH.
    #[arg(short = 'K', long, value_name = "TEXT", value_parser = Separator::parse)]
    pub key_separator: Option<Separator>,

    /// Split lines at LF only, and keep every other byte. By default CRLF and CR also end a line, as in
    /// Kafka's console producer, and a leading byte order mark is dropped.
    #[arg(long)]
    pub keep_bytes: bool,

    /// Acknowledgements required before a record counts as delivered.
    #[arg(
        long,
        alias = "request-required-acks",
        value_enum,
        default_value = "all",
        allow_negative_numbers = true
    )]
    pub acks: Acknowledgements,

    /// Disable idempotence (enable.idempotence=false), so that retries may duplicate or reorder records.
    /// Implied by --acks 0 and --acks 1.
    #[arg(long)]
    pub no_idempotence: bool,

    /// Compression codec for record batches.
    #[arg(short = 'z', long, alias = "compression-codec", value_enum, default_value = "none")]
    pub compression_type: Codec,

    /// Time to wait for more records before sending a batch (linger.ms).
    #[arg(long, value_name = "MS", default_value_t = 5)]
    pub linger_ms: u64,

    /// Maximum size of a batch for one partition (batch.size). The default is half of the topic's
    /// max.message.bytes, and at most 262144.
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u32).range(1..=1 << 20))]
    pub batch_size: Option<u32>,

    /// Time limit for delivering a record, including retries (delivery.timeout.ms).
    #[arg(long, value_name = "MS", default_value_t = 120_000)]
    pub delivery_timeout_ms: u64,

    /// Print the number of delivered records and the longest time without an acknowledgement while records
    /// were in flight. Also print each such gap of 200 ms or more when it ends. Useful for measuring a
    /// failover.
    #[arg(long)]
    pub report_gaps: bool,

    /// Write all input in one transaction, which commits at the end of the input (transactional.id). An
    /// invalid line, an undelivered record or a signal aborts it. Fences other producers with this id.
    #[arg(long, value_name = "ID", conflicts_with_all = ["no_idempotence", "report_gaps"])]
    pub transactional_id: Option<String>,

    /// Commit a transaction after every N records, instead of only at the end of the input.
    #[arg(long, value_name = "N", requires = "transactional_id", value_parser = clap::value_parser!(u64).range(1..))]
    pub transaction_records: Option<u64>,

    /// Commit although a pipe ends inside a line. By default that aborts the transaction, because the program
    /// before the pipe may have failed.
    #[arg(long, requires = "transactional_id")]
    pub allow_unended_line: bool,

    /// Time after which the coordinator aborts an open transaction (transaction.timeout.ms).
    #[arg(long, value_name = "MS", default_value_t = 60_000, requires = "transactional_id")]
    pub transaction_timeout_ms: u64,

    /// With `json`, print a line for each record: its partition and offset, or why it was not delivered.
    #[arg(long, value_enum, value_name = "FORMAT", conflicts_with_all = ["transactional_id", "dry_run"])]
    pub output: Option<Output>,

    #[command(flatten)]
    pub record: RecordOptions,

    #[command(flatten)]
    pub file: FileOptions,
}

/// The values of Kafka's `acks` setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Acknowledgements {
    /// Do not wait for an acknowledgement.
    #[value(name = "0")]
    None,
    /// Wait for the partition leader.
    #[value(name = "1")]
    Leader,
    /// Wait for all in-sync replicas.
    #[value(name = "all", alias = "-1")]
    All,
}

/// Kafka's compression codecs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Codec {
    /// No compression.
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

impl From<Acknowledgements> for Acks {
    fn from(acks: Acknowledgements) -> Acks {
        match acks {
            Acknowledgements::None => Acks::None,
            Acknowledgements::Leader => Acks::Leader,
            Acknowledgements::All => Acks::All,
        }
    }
}

impl From<Codec> for Compression {
    fn from(codec: Codec) -> Compression {
        match codec {
            Codec::None => Compression::None,
            Codec::Gzip => Compression::Gzip,
            Codec::Snappy => Compression::Snappy,
            Codec::Lz4 => Compression::Lz4,
            Codec::Zstd => Compression::Zstd,
        }
    }
}

/// Produces until standard input ends or a signal arrives.
pub fn run(arguments: &Arguments, options: &Produce) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    if let Some(Separator(separator)) = &options.key_separator {
        if separator.is_empty() {
            return Err(Exit::Usage("--key-separator must not be empty".to_owned()));
        }
        if separator.contains(&b'\n') || (separator.contains(&b'\r') && !options.keep_bytes) {
            return Err(Exit::Usage("--key-separator must not contain a line ending".to_owned()));
        }
    }
    options.file.check(options.record.null_marker.as_deref()).map_err(Exit::Usage)?;
    if let Some(transactions) = options.transactions() {
        transactions
            .check(&options.config(LINE_BYTES_MIN))
            .map_err(|error| Exit::Usage(error.to_string()))?;
    }
    options.bootstrap.run(arguments, "tidemark-produce", |rt, target| produce(rt, target, options))
}

async fn produce(rt: TokioRuntime, target: Target, options: &Produce) -> Result<(), Exit> {
    let mut admin = target.connect(&rt).await?;
    let mut file = options.file.prepare(&rt, &target, options).await?;
    if let Some(file) = file.take_if(|_| options.file.dry_run) {
        let allowed = message_bytes_max(&mut admin, &options.topic).await;
        let limits = topic_limits(&mut admin, allowed, options).await;
        let partitions = admin.topic(&options.topic).await.ok().map(|topic| topic.partitions.len());
        return file.open(line_bytes_max(allowed, options), partitions).dry_run(limits).await;
    }
    let topic = admin.topic_or_created(&options.topic, TOPIC_CREATION_TIMEOUT);
    let topic = bootstrap::with_progress(&rt, || bootstrap::waiting_for(&options.topic), topic).await;
    let topic = topic.map_err(|error| bootstrap::topic_error(&options.topic, &error))?;
    consume::selected_partitions(&topic, options.partition.as_slice())?;
    let allowed = message_bytes_max(&mut admin, &options.topic).await;
    let format = stdin_lines::Format {
        keep_bytes: options.keep_bytes,
        bytes_max: line_bytes_max(allowed, options),
        needs_line_end: options.needs_line_end(),
    };
    let limits = if file.is_some() {
        topic_limits(&mut admin, allowed, options).await
    } else {
        TopicLimits::default()
    };
    drop(admin);
    let file = match file {
        Some(file) => Some(file.open(format.bytes_max, Some(topic.partitions.len())).checked(limits).await?),
        None => None,
    };
    if std::io::stdin().is_terminal() && file.is_none() && !options.record.one_record {
        eprintln_escaped!(
            "each line is written to topic {} as a record; press Ctrl-D to finish",
            options.topic
        );
    }
    let mut config = options.config(format.bytes_max);
    if let (None, Some(bytes_max)) = (options.batch_size, allowed) {
        config.batch_bytes = (bytes_max / 2).clamp(1, BATCH_BYTES_MAX);
    }
    let start_input = || match file {
        Some(file) => Input::file(options, file),
        None => Input::lines(options, format, topic.partitions.len()),
    };
    if let Some(transactions) = options.transactions() {
        return transactions::write(rt, options, target, config, transactions, start_input).await;
    }
    let producer = Producer::start_secured(&rt, target.cluster, target.security, config);
    let producer = producer.map_err(|error| Exit::Usage(error.to_string()))?;
    let (result_sender, results) = mpsc::channel(RESULTS_MAX);
    let (signals, report) = (Signals::listen(), Report::new(options));
    let mut produce_loop =
        ProduceLoop { rt, producer, signals, results, group: Vec::new(), report, is_signalled: false };
    let input_error = produce_loop.run(start_input(), &result_sender).await;
    produce_loop.await_group(None, result_sender);
    produce_loop.flush(input_error).await
}

/// The topic's `max.message.bytes`, if the broker describes it. A dry run does not create a missing topic, so
/// for one this is the default of a broker.
async fn message_bytes_max(admin: &mut Admin, topic: &str) -> Option<usize> {
    let text = match admin.topic_config(topic, "max.message.bytes").await {
        Err(error) if error.is_unknown_topic() => {
            let broker = admin.brokers().await.ok()?.into_iter().find(|broker| !broker.is_fenced)?;
            let configs = admin.describe_configs(&ConfigResource::Broker(broker.id)).await.ok()?;
            configs.into_iter().find(|config| config.name == "message.max.bytes")?.value
        }
        described => described.ok()?,
    };
    text?.trim().parse().ok()
}

/// The longest line that is sent: the topic's `max.message.bytes`, or more if the broker has to decide.
fn line_bytes_max(allowed: Option<usize>, options: &Produce) -> usize {
    allowed.unwrap_or(COMPRESSED_LINE_BYTES_MIN).max(if options.compression_type == Codec::None {
        LINE_BYTES_MIN
    } else {
        COMPRESSED_LINE_BYTES_MIN
    })
}

/// What the topic requires of a record, as far as the broker describes it.
async fn topic_limits(admin: &mut Admin, allowed: Option<usize>, options: &Produce) -> TopicLimits {
    let policy = admin.topic_config(&options.topic, "cleanup.policy").await.ok().flatten();
    TopicLimits {
        message_bytes_max: allowed
            .filter(|_| options.compression_type == Codec::None)
            .map(|bytes| bytes.saturating_sub(options.record.bytes_max())),
        needs_key: policy.is_some_and(|policy| policy.contains("compact")),
    }
}

/// The loop that passes lines to the producer. It handles delivery results and signals during every wait.
struct ProduceLoop {
    rt: TokioRuntime,
    producer: Producer,
    signals: Signals,
    results: mpsc::Receiver<Vec<DeliveryResult>>,
    /// The lines and deliveries of the sent records whose group is not complete yet.
    group: Vec<(u64, Delivery)>,
    report: Report,
    /// The first signal has arrived.
    is_signalled: bool,
}

impl ProduceLoop {
    /// Sends lines until the input ends, a signal arrives or a line is invalid. Returns a message if any
    /// input was read but not sent.
    async fn run(
        &mut self,
        mut input: Input<'_>,
        result_sender: &mpsc::Sender<Vec<DeliveryResult>>,
    ) -> Option<String> {
        loop {
            let item = tokio::select! { biased;
                Some(results) = self.results.recv() => {
                    self.report.on_results(results, self.rt.now());
                    continue;
                }
                item = input.next() => item?,
                () = self.signals.next() => {
                    self.is_signalled = true;
                    return input.unsent_message(false);
                }
            };
            match item {
                Item::Record(record) => {
                    if !self.send(input.line(), record).await {
                        return input.unsent_message(true);
                    }
                }
                Item::GroupEnd(reservation) => self.await_group(Some(reservation), result_sender.clone()),
                Item::TooLong(why) => self.report.too_long(input.line(), &why),
                Item::Invalid(why) => return Some(why),
            }
        }
    }

    /// Passes a record to the producer once it has buffer space. Returns false if a signal arrives first.
    async fn send(&mut self, number: u64, record: Record) -> bool {
        let mut sending = std::pin::pin!(self.producer.send(record));
        let delivery = loop {
            tokio::select! { biased;
                Some(results) = self.results.recv() => self.report.on_results(results, self.rt.now()),
                delivery = &mut sending => break delivery,
                () = self.signals.next() => {
                    self.is_signalled = true;
                    return false;
                }
            }
        };
        self.report.sent(|| self.rt.now());
        self.group.push((number, delivery));
        true
    }

    /// Starts a task that passes the delivery results of the group to the channel. The results that are
    /// ready together share one message.
    fn await_group(
        &mut self,
        reservation: Option<Reservation>,
        result_sender: mpsc::Sender<Vec<DeliveryResult>>,
    ) {
        let next = Vec::with_capacity(self.group.len());
        let group = std::mem::replace(&mut self.group, next);
        self.rt.spawn_detached("delivery", async move {
            let mut waiting = VecDeque::from(group);
            while let Some((number, delivery)) = waiting.pop_front() {
                let mut results = vec![(number, delivery.await)];
                while let Some((number, delivery)) = waiting.front_mut()
                    && let Poll::Ready(result) =
                        Pin::new(delivery).poll(&mut Context::from_waker(Waker::noop()))
                {
                    results.push((*number, result));
                    waiting.pop_front();
                }
                // The send fails only if the command has already exited.
                let _ = result_sender.send(results).await;
            }
            drop(reservation);
        });
    }

    /// Waits for the delivery results of all sent records. Only a second signal ends this wait. The first may
    /// arrive after the end of the input, because Ctrl-C also stops the program before this one in a pipe.
    async fn flush(mut self, input_error: Option<String>) -> Result<(), Exit> {
        let mut flushing = std::pin::pin!(self.producer.flush());
        let mut flushed = false;
        loop {
            tokio::select! { biased;
                results = self.results.recv() => match results {
                    Some(results) => self.report.on_results(results, self.rt.now()),
                    None => return self.report.end(input_error),
                },
                () = &mut flushing, if !flushed => flushed = true,
                () = self.signals.next() => match std::mem::replace(&mut self.is_signalled, true) {
                    true => return Err(Exit::ClientInterrupted(self.report.interrupted_message(input_error))),
                    false => eprintln_escaped!("waiting for the records in flight; a second signal ends the wait"),
                },
            }
        }
    }
}

impl Produce {
    /// Whether input that ends inside a line is an error.
    fn needs_line_end(&self) -> bool {
        self.transactional_id.is_some() && !self.allow_unended_line && !file_input::is_regular_file()
    }

    fn transactions(&self) -> Option<TransactionConfig> {
        let timeout = Duration::from_millis(self.transaction_timeout_ms);
        Some(TransactionConfig { timeout, ..TransactionConfig::new(self.transactional_id.as_ref()?) })
    }

    fn config(&self, line_bytes_max: usize) -> ProducerConfig {
        let (acks, compression) = (self.acks.into(), self.compression_type.into());
        ProducerConfig {
            acks,
            idempotent: acks == Acks::All && !self.no_idempotence,
            linger: Duration::from_millis(self.linger_ms),
            batch_bytes: self.batch_size.map_or(BATCH_BYTES, |bytes| bytes as usize),
            compression,
            request_bytes_max: line_bytes_max + RECORD_OVERHEAD + self.record.bytes_max(),
            delivery_timeout: Duration::from_millis(self.delivery_timeout_ms),
            ..ProducerConfig::default()
        }
    }
}
