//! The differential test: sends the same requests to Apache Kafka and to Tidemark and compares the responses.
//!
//! [`areas`] generates a case, which is a list of requests as JSON. A [`session`] runs the case on one broker
//! and returns normalised responses. [`compare`] finds the differences, [`known`] recognises the deliberate
//! ones, and [`shrink`] reduces every other one to a minimal case. [`search`] is the loop around them.
//! docs/internals/test-suites.md describes how to run the test and how to add an API.

// A test of real processes: it uses sockets, files and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod apis;
mod areas;
mod batch;
mod case;
mod codec;
mod compare;
mod connection;
mod controllers;
mod known;
mod pair;
mod regroup;
mod search;
mod session;
mod shrink;

use clap::Parser;
use pair::Pair;
use std::path::PathBuf;
use std::process::ExitCode;
use tidemark_tests::{Broker, Peer};

/// Settings of both brokers. With one partition in `__consumer_offsets`, one commit orders all group
/// requests.
const SETTINGS: &[&str] = &[
    "process.roles=broker,controller",
    "offsets.topic.replication.factor=1",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.replication.factor=1",
    "transaction.state.log.min.isr=1",
    "transaction.state.log.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.assignment.interval.ms=0",
    "group.share.assignment.interval.ms=0",
    "group.streams.assignment.interval.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "share.coordinator.state.topic.replication.factor=1",
    "share.coordinator.state.topic.min.isr=1",
    "share.coordinator.state.topic.num.partitions=1",
    "controller.quorum.append.linger.ms=0",
];

/// Further settings for `--secured`. The client listener keeps its name, and needs a login. Each password is
/// the user's name and `-secret`.
const SECURED_SETTINGS: &[&str] = &[
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name=PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
     required username=\"admin\" password=\"admin-secret\" user_admin=\"admin-secret\" \
     user_alice=\"alice-secret\" user_bob=\"bob-secret\";",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin;User:ANONYMOUS",
    "delegation.token.secret.key=differential",
];

/// Sends the same requests to Apache Kafka and to Tidemark and compares the responses.
#[derive(Parser)]
#[command(name = "cargo xtask differential")]
struct Options {
    /// Generate cases for this many minutes
    #[arg(long, default_value_t = 1.0)]
    minutes: f64,
    /// Run exactly this many cases, however long they take
    #[arg(long, conflicts_with = "minutes")]
    cases: Option<u64>,
    /// Seed of the first case; each further case adds 1 [default: from the clock]
    #[arg(long)]
    seed: Option<u64>,
    /// Areas to test, separated by commas [default: all]
    #[arg(long, value_delimiter = ',', value_parser = areas::names())]
    area: Vec<String>,
    /// Give both brokers an authorizer, and run each case under random ACLs
    #[arg(long)]
    secured: bool,
    /// Run the case in this file and print every response
    #[arg(long, value_name = "FILE")]
    replay: Option<PathBuf>,
    /// Shrink and print at most this many cases for each kind of difference
    #[arg(long, default_value_t = 2)]
    examples: usize,
    /// Use a running Apache Kafka. The test changes its cluster-wide configs and quotas
    #[arg(long, value_name = "HOST:PORT")]
    kafka: Option<String>,
    /// Use a running Tidemark. The test changes its cluster-wide configs and quotas
    #[arg(long, value_name = "HOST:PORT")]
    tidemark: Option<String>,
    /// Exit with 0 and a notice if Java or Maven is missing, unless CI=true
    #[arg(long)]
    skip_without_java: bool,
}

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(why) => {
            eprintln!("differential: {why}");
            ExitCode::from(2)
        }
    }
}

/// Returns whether the run found no unlisted difference.
fn run(options: &Options) -> Result<bool, String> {
    let settings = [SETTINGS, if options.secured { SECURED_SETTINGS } else { &[] }].concat();
    let own_kafka = options.kafka.is_none().then(|| Peer::start_configured(&[], &settings)).flatten();
    let Some(kafka) = options.kafka.clone().or(own_kafka.as_ref().map(Peer::address)) else {
        let why = "starting Apache Kafka needs Java and Maven";
        return if options.skip_without_java { Ok(true) } else { Err(why.to_owned()) };
    };
    let own_tidemark =
        options.tidemark.is_none().then(|| Broker::start_cluster(1, &settings)?.pop()).flatten();
    let tidemark = options.tidemark.clone().or(own_tidemark.as_ref().map(Broker::address));
    let tidemark = tidemark.ok_or("TIDEMARK_PEER is set: unset it, or pass --tidemark")?;
    if own_tidemark.is_some() {
        controllers::upgrade(&tidemark, options.secured)?;
    }
    let result =
        Pair::connect(&kafka, &tidemark, options.secured).and_then(|mut pair| match &options.replay {
            Some(file) => search::replay(&mut pair, file),
            None if own_kafka.is_some() && own_tidemark.is_some() => {
                let cases_pass = search::run(&mut pair, options)?;
                Ok(controllers::compare(&kafka, &tidemark, options.secured)? && cases_pass)
            }
            None => search::run(&mut pair, options),
        });
    if let (Err(_), Some(broker)) = (&result, &own_tidemark) {
        let log = broker.output();
        let lines: Vec<&str> = log.lines().collect();
        eprintln!("The end of Tidemark's log:\n{}", lines[lines.len().saturating_sub(30)..].join("\n"));
    }
    result
}
