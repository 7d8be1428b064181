//! `tidemark perf`: measures throughput and latency, like Kafka's performance test tools.

mod load;
mod report;

use super::bootstrap::{self, Bootstrap, Target};
use super::consume::{self, Isolation, POLL_TIMEOUT};
use super::produce::TOPIC_CREATION_TIMEOUT;
use crate::arguments::Arguments;
use crate::commands::consume::output::Output;
use crate::exit::Exit;
use crate::signals::Signals;
use clap::{Args, Subcommand};
use client::consumer::{ConsumeError, Consumed, Consumer, ConsumerConfig, Reset, Start};
use client::group::TopicPartition;
use load::{Load, Stamp};
use model::CollectByInsert;
use model::time::Duration;
use report::{Measurements, Report};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::cell::Cell;
use std::collections::BTreeMap;

/// The default rate of `perf latency`, in records per second.
const LATENCY_RATE: u64 = 1_000;
/// The default `linger.ms` of `perf produce`, as in Kafka.
const LINGER_MS: u64 = 5;
/// The time without progress after which a consumer fails.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// Shown at the end of `--help`.
const EXAMPLES: &str = "\
Examples:
  tidemark perf produce test --duration 30s             write as fast as possible
  tidemark perf consume test                            read the topic from its beginning
  tidemark perf latency test --rate 5000                measure the time from producer to consumer";

/// Options of `tidemark perf`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct Perf {
    /// The test to run.
    #[command(subcommand)]
    pub test: Test,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    /// The format of the result. With `text`, progress is also printed to standard error every second.
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "text", global = true)]
    pub output: Output,
}

/// The subcommands of `tidemark perf`.
#[derive(Debug, Subcommand)]
pub enum Test {
    /// Write generated records, and report the rate and the time until their acknowledgements.
    Produce(Load),
    /// Read a topic from its beginning to its current end, and report the rate.
    Consume {
        /// The topic to read.
        topic: String,
        /// Stop after this many records.
        #[arg(short = 'n', long, alias = "messages", value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        records: Option<u64>,
        /// Whether to read the records of open and aborted transactions (isolation.level).
        #[arg(long, value_enum, value_name = "LEVEL", default_value = "read_uncommitted")]
        isolation_level: Isolation,
    },
    /// Write generated records at a fixed rate, and report the time until a consumer receives them.
    Latency(Load),
}

/// Runs the test and prints its result, also after a signal or a failure.
pub fn run(arguments: &Arguments, options: &Perf) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    if matches!(&options.test, Test::Latency(load) if load.record_size < Stamp::BYTES) {
        return Err(Exit::Usage(format!(
            "`perf latency` needs a --record-size of at least {}",
            Stamp::BYTES
        )));
    }
    options.bootstrap.run(arguments, "tidemark-perf", |rt, target| perf(rt, target, options))
}

async fn perf(rt: TokioRuntime, target: Target, options: &Perf) -> Result<(), Exit> {
    let partitions = partitions(&rt, &target, &options.test).await?;
    let (measurements, mut signals) = (Measurements::new(&rt), Signals::listen());
    let test = async {
        match &options.test {
            Test::Produce(load) => {
                let producer = load.producer(&rt, &target, LINGER_MS)?;
                load::send(&rt, load, &producer, load.rate, None, &measurements).await
            }
            Test::Consume { records, isolation_level, .. } => {
                let consumer = consumer(&rt, &target, *isolation_level);
                read_to_end(&rt, consumer, &partitions, records.unwrap_or(u64::MAX), &measurements).await
            }
            Test::Latency(load) => latency(&rt, &target, load, &partitions, &measurements).await,
        }
    };
    let result = tokio::select! { biased;
        () = signals.next() => Ok(()),
        () = measurements.print_progress(), if options.output == Output::Text => Ok(()),
        result = test => result,
    };
    let report: Report = measurements.report();
    bootstrap::print(&match options.output {
        Output::Text => report.to_string(),
        Output::Json => serde_json::to_string(&report).expect("the report has only numbers") + "\n",
    })?;
    result
}

/// The topic's partitions. The tests that write may create the topic.
async fn partitions(rt: &TokioRuntime, target: &Target, test: &Test) -> Result<Vec<TopicPartition>, Exit> {
    let mut admin = target.connect(rt).await?;
    let (name, topic) = match test {
        Test::Consume { topic, .. } => (topic, admin.topic(topic).await),
        Test::Produce(Load { topic, .. }) | Test::Latency(Load { topic, .. }) => {
            let created = admin.topic_or_created(topic, TOPIC_CREATION_TIMEOUT);
            (topic, bootstrap::with_progress(rt, || bootstrap::waiting_for(topic), created).await)
        }
    };
    consume::selected_partitions(&topic.map_err(|error| bootstrap::topic_error(name, &error))?, &[])
}

fn consumer(rt: &TokioRuntime, target: &Target, isolation: Isolation) -> Consumer {
    // Retention may delete records during the test.
    let config = ConsumerConfig { reset: Reset::Earliest, ..ConsumerConfig::default() };
    Consumer::secured(rt.clone(), target.cluster.clone(), target.security.clone(), config, isolation.into())
}

/// The end offset of each partition.
async fn ends(
    rt: &TokioRuntime,
    consumer: &mut Consumer,
    partitions: &[TopicPartition],
) -> Result<BTreeMap<i32, i64>, Exit> {
    for (topic, index) in partitions {
        consumer.locate(topic, *index, Start::Latest);
    }
    if !consumer.located(rt.now() + READ_TIMEOUT).await.map_err(consume_error)? {
        return Err(Exit::Client("not all partitions have a leader that responds".to_owned()));
    }
    let end = |(topic, index): &TopicPartition| (*index, consumer.position(topic, *index).expect("located"));
    Ok(partitions.iter().map(end).collect_by_insert())
}

async fn read_to_end(
    rt: &TokioRuntime,
    mut consumer: Consumer,
    partitions: &[TopicPartition],
    mut remaining: u64,
    measurements: &Measurements,
) -> Result<(), Exit> {
    let ends = ends(rt, &mut consumer, partitions).await?;
    let mut open: Vec<&TopicPartition> = partitions.iter().filter(|(_, index)| ends[index] > 0).collect();
    for (topic, index) in partitions {
        match ends[index] {
            0 => consumer.unassign(topic, *index),
            _ => _ = consumer.assign(topic, *index, Start::Earliest),
        }
    }
    measurements.start();
    let mut last_record_at = rt.now();
    while remaining > 0 && !open.is_empty() {
        let mut records = consumer.poll(rt.now() + POLL_TIMEOUT).await.map_err(consume_error)?;
        if !records.is_empty() {
            last_record_at = rt.now();
        } else if rt.now() - last_record_at >= READ_TIMEOUT {
            return Err(read_timeout(open.len() as u64, "partitions are not read to their ends"));
        }
        records.retain(|record| record.offset < ends[&record.partition]);
        records.truncate(usize::try_from(remaining).unwrap_or(usize::MAX));
        remaining -= records.len() as u64;
        measurements.count(records.len() as u64, records.iter().map(payload_bytes).sum());
        open.retain(|(topic, index)| {
            let is_open = consumer.position(topic, *index).is_none_or(|at| at < ends[index]);
            if !is_open {
                consumer.unassign(topic, *index);
            }
            is_open
        });
        tokio::task::yield_now().await;
    }
    Ok(())
}

/// Produces and consumes in one process, so that both ends use the same clock.
async fn latency(
    rt: &TokioRuntime,
    target: &Target,
    load: &Load,
    partitions: &[TopicPartition],
    measurements: &Measurements,
) -> Result<(), Exit> {
    let mut consumer = consumer(rt, target, Isolation::ReadUncommitted);
    for (index, end) in ends(rt, &mut consumer, partitions).await? {
        consumer.assign(&load.topic, index, Start::At(end));
    }
    let (producer, run, sent_at) = (load.producer(rt, target, 0)?, rt.draw(), Cell::new(None));
    let send = async {
        load::send(rt, load, &producer, load.rate.or(Some(LATENCY_RATE)), Some(run), measurements).await?;
        sent_at.set(Some(rt.now()));
        Ok(())
    };
    let receive = async {
        let (mut received, mut last_record_at) = (0, rt.now());
        loop {
            if let Some(sent_at) = sent_at.get() {
                let missing = measurements.records().saturating_sub(received);
                if missing == 0 {
                    return Ok(());
                } else if rt.now() - last_record_at.max(sent_at) >= READ_TIMEOUT {
                    return Err(read_timeout(missing, "delivered records were not received"));
                }
            }
            let records = consumer.poll(rt.now() + POLL_TIMEOUT).await.map_err(consume_error)?;
            let (stamps, now) =
                (records.iter().filter_map(|record| Stamp::read(record.value.as_ref()?)), rt.now());
            for stamp in stamps.filter(|stamp| stamp.run == run) {
                measurements.received(now - stamp.sent_at);
                (received, last_record_at) = (received + 1, now);
            }
            tokio::task::yield_now().await;
        }
    };
    tokio::try_join!(send, receive).map(|_| ())
}

fn payload_bytes(record: &Consumed) -> u64 {
    record.key.iter().chain(&record.value).map(|bytes| bytes.len() as u64).sum()
}

fn consume_error(error: ConsumeError) -> Exit {
    Exit::Client(error.to_string())
}

fn read_timeout(count: u64, what: &str) -> Exit {
    Exit::Client(format!("no record arrived for {} s: {count} {what}", READ_TIMEOUT.as_secs()))
}
