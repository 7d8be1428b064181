//! The command line: a measurement, `--name value` options, and a command to start after `--`.

use clap::builder::PossibleValue;
use clap::{Arg, ArgMatches, Command};
use rdkafka::ClientConfig;
use std::path::Path;
use std::str::FromStr;
use std::time::Duration;

const MEASUREMENTS: &[(&str, &str)] = &[
    ("produce", "producer throughput"),
    ("consume", "consumer throughput from a topic that `produce` filled"),
    ("latency", "time from scheduled send to receipt, at a fixed rate"),
    ("null-latency", "`latency` against a broker that only appends, fsyncs and responds"),
    ("connections", "broker memory with thousands of idle and waiting connections"),
    ("start", "time from exec to the first acknowledged message, and idle memory"),
    ("ceiling", "`produce` against librdkafka's in-process mock broker"),
    ("ready", "waits until a cluster is up and has its partitions"),
    ("failover", "time from kill -9 of the active controller to a created topic"),
    ("moved", "time from kill -9 of a node until its partitions have new leaders"),
    ("idle", "cost of an idle cluster"),
    ("replicated", "`produce` to a topic with three replicas"),
    ("lost", "longest gap in acknowledgements when the leader is killed or suspended"),
    ("rejoined", "time until a restarted node is back in every ISR"),
    ("led", "time until a restarted node leads all its partitions"),
    ("null", "one thread that only receives, appends and fsyncs"),
    ("traffic", "throughput or latency of keyed records with default batching, for a fixed time"),
    ("raw", "throughput of requests that were encoded in advance"),
    ("serial", "rate of records or transactions that are sent one at a time"),
    ("create", "creates a topic and writes one record to each partition"),
    ("delete", "deletes a topic"),
    ("configure", "replaces the configs of a topic"),
    ("bandwidth", "the device's sequential write bandwidth"),
    ("durable-write", "the latency of a small write and its fsync"),
    ("discard", "serves as a broker that acknowledges and discards every batch"),
    ("evict", "evicts the segment files below a directory from the page cache"),
];

/// Every measurement accepts all options, ignores those that it does not use, and has its own defaults.
const OPTIONS: &[(&str, &str)] = &[
    ("acks", "the producer's acks"),
    ("batch-bytes", "the producer's batch.size"),
    ("batch-records", "the most records in one batch"),
    ("beside", "PID,… of processes that do not count as background load"),
    ("broker-pid", "the broker process whose CPU time and memory are measured"),
    ("brokers", "the bootstrap servers"),
    ("bytes", "bytes to write"),
    ("ca-file", "connect with TLS, and trust this PEM file; needs the feature tls"),
    ("client", "a program to run as the producer"),
    ("codec", "the compression type"),
    ("config", "NAME=VALUE,… of a topic's configs"),
    ("consumers", "number of consumers that share the partitions"),
    ("count", "number of messages or connections"),
    ("dir", "directory to write files in, or to evict"),
    ("duty", "what the null broker does with the bytes that it receives"),
    ("end-to-end", "1 to measure the latency until a consumer receives a record"),
    ("idempotence", "the producer's enable.idempotence"),
    ("keys", "number of distinct keys"),
    ("linger-ms", "the producer's linger.ms"),
    ("nodes", "ID=ADDRESS=PID,… of the cluster"),
    ("partitions", "partitions per topic"),
    ("producers", "number of producers"),
    ("ramp-seconds", "duration of the load before the measurement"),
    ("rate", "messages per second"),
    ("replicas", "the replication factor"),
    ("seconds", "duration of the measurement"),
    ("signal", "the signal to send to the leader"),
    ("size", "bytes per message"),
    ("stop-file", "end the measurement early when this file exists"),
    ("topic", "the topic name"),
    ("topics", "number of topics"),
    ("transactional-id", "commit each record in a transaction with this id"),
    ("warmup", "messages to send before measuring"),
    ("writers", "number of writers"),
];

/// The parsed command line.
pub(crate) struct Arguments {
    matches: ArgMatches,
    /// The words after `--`.
    pub(crate) command: Vec<String>,
}

impl Arguments {
    /// Parses the process's arguments.
    pub(crate) fn parse() -> Result<Arguments, clap::Error> {
        let measurements = MEASUREMENTS.iter().map(|&(name, help)| PossibleValue::new(name).help(help));
        let option = |&(name, help): &(&'static str, &'static str)| {
            Arg::new(name).long(name).value_name("VALUE").allow_hyphen_values(true).help(help)
        };
        let matches = Command::new("tidemark-bench")
            .about("Makes one measurement and prints it as one line of JSON")
            .args_override_self(true)
            .arg(Arg::new("MEASUREMENT").required(true).value_parser(measurements.collect::<Vec<_>>()))
            .args(OPTIONS.iter().map(option))
            .arg(Arg::new("COMMAND").num_args(0..).last(true).help("the broker command that `start` runs"))
            .try_get_matches()?;
        let command = matches.get_many::<String>("COMMAND").into_iter().flatten().cloned().collect();
        Ok(Arguments { matches, command })
    }

    /// The name of the measurement.
    pub(crate) fn measurement(&self) -> &str {
        self.matches.get_one::<String>("MEASUREMENT").expect("a required argument")
    }

    /// The settings of a client of `brokers`, with TLS if `--ca-file` is given.
    pub(crate) fn client(&self, brokers: &str) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", brokers);
        if let Ok(path) = self.text("ca-file") {
            config.set("security.protocol", "SSL").set("ssl.ca.location", path);
        }
        config
    }

    /// Whether the file of `--stop-file` exists.
    pub(crate) fn is_stopped(&self) -> bool {
        self.text("stop-file").is_ok_and(|path| Path::new(path).exists())
    }

    /// The value of an option in seconds, or `default`.
    pub(crate) fn duration(&self, name: &str, default: f64) -> Result<Duration, String> {
        Duration::try_from_secs_f64(self.or(name, default)?).map_err(|why| format!("--{name}: {why}"))
    }

    /// The value of a required option.
    pub(crate) fn text(&self, name: &str) -> Result<&str, String> {
        self.matches.get_one::<String>(name).map(String::as_str).ok_or_else(|| format!("--{name} is missing"))
    }

    /// The value of an option, or `default`.
    pub(crate) fn or<T: FromStr>(&self, name: &str, default: T) -> Result<T, String> {
        Ok(self.maybe(name)?.unwrap_or(default))
    }

    /// The value of an option, if it was given.
    pub(crate) fn maybe<T: FromStr>(&self, name: &str) -> Result<Option<T>, String> {
        let Some(text) = self.matches.get_one::<String>(name) else { return Ok(None) };
        text.parse().map(Some).map_err(|_| format!("invalid value for --{name}: {text:?}"))
    }
}
