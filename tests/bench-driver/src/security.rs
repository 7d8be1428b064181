//! Measures the cost of security on one node: TLS beside Apache Kafka, and 10,000 ACLs against none.
//!
//! The two brokers of a row run in pairs, and take turns to be first. A verdict uses the median of the ratios
//! within the pairs, which cancels the drift of a shared machine.
//!
//! librdkafka uses one partition of a node that does not fsync. The TLS rows are `produce-1k` and
//! `consume-1k` with TLS, and are only printed. In `produce-acls`, 100 ACLs are on the measured topic, and
//! the client is not a super user.

use super::Programs;
use super::broker::{self, Implementation};
use super::machine::{settle, wait_until_quiet};
use super::options::Options;
use super::report::{self, Line};
use super::rows::{Load, Mode};
use super::run::{self, Measured, generate, make_ready, output};
use super::sample::{Metric, Sample, Spread};
use super::summary::Group;
use super::targets::{self, Limit};
use crate::{Outcome, tls};
use launcher::{Node, free_port};
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroUsize;
use std::process::Command;

const RECORD_BYTES: u64 = 1024;
const TLS_RECORDS: u64 = 1_000_000;
const TLS_PAIRS: usize = 5;
/// Runs before the pairs, for Kafka's JIT compiler.
const WARM_UP_RUNS: usize = 2;

const ACL_RECORDS: u64 = 400_000;
/// More than for TLS, because the target is smaller than the noise of one pair.
const ACL_PAIRS: usize = 11;
/// A broker authorizes each request, so the requests are as small as those of Java's default `batch.size`.
const ACL_BATCH_RECORDS: &str = "16";
const USERS: usize = 100;
/// Each user has this many literal ACLs and as many prefixed ones.
const NAMES_PER_USER: usize = 50;

/// The runs of Tidemark and of the broker that it is compared with. The second list may be empty.
type Pairs = [Vec<Sample>; 2];

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_security() {
        return Ok(());
    }
    let [produce, consume] = tls_rows(options, programs)?;
    let tls = figures(&[("produce-tls", &produce), ("consume-tls", &consume)], ["Tidemark", "Apache Kafka"]);
    print!("\n{}", report::aligned(&tls));
    let tables = acl_tables(&acl_row(options, programs)?);
    let setup = programs.setup.of_group(&Measured::default());
    Group { name: "security", setup, tables: &tables }.report()
}

/// A broker, and how the load generator connects to it.
struct Subject {
    broker: Node,
    addr: SocketAddr,
    options: [String; 2],
}

impl Subject {
    fn run(&self, load: Load, programs: &Programs) -> Result<Sample, String> {
        if let Load::Produce { .. } = load {
            make_ready(programs);
        } else {
            settle();
            wait_until_quiet();
        }
        let mut words = run::words(self.addr, self.broker.pid(), load);
        words.extend(self.options.clone());
        generate(programs, &words)
    }
}

fn pairs(
    subjects: &[Subject],
    load: Load,
    count: usize,
    options: &Options,
    programs: &Programs,
) -> Result<Pairs, String> {
    for _ in 0..if options.quick { 1 } else { WARM_UP_RUNS } {
        subjects.iter().try_for_each(|subject| subject.run(load, programs).map(drop))?;
    }
    let (mut pairs, count) = (Pairs::default(), options.pairs.map_or(count, NonZeroUsize::get));
    for pair in 0..count {
        eprint!("pair {} of {count}\r", pair + 1);
        for turn in 0..subjects.len() {
            let at = (pair + turn) % subjects.len();
            pairs[at].push(subjects[at].run(load, programs)?);
        }
    }
    eprintln!();
    Ok(pairs)
}

/// The rows `produce-tls` and `consume-tls`.
fn tls_rows(options: &Options, programs: &Programs) -> Result<[Pairs; 2], String> {
    println!("\n── TLS ──");
    tls::create(&programs.scratch)?;
    let implementations =
        [Implementation::Tidemark].into_iter().chain(programs.kafka.as_ref().map(|_| Implementation::Kafka));
    let subjects = implementations.map(|implementation| tls_broker(implementation, programs));
    let subjects: Vec<Subject> = subjects.collect::<Result<_, _>>()?;
    let (size, count) = (RECORD_BYTES, TLS_RECORDS / options.divisor());
    let produce = pairs(&subjects, Load::Produce { size, count }, TLS_PAIRS, options, programs)?;
    Ok([produce, pairs(&subjects, Load::Consume { size, count }, TLS_PAIRS, options, programs)?])
}

fn tls_broker(implementation: Implementation, programs: &Programs) -> Result<Subject, String> {
    let (port, keystore) = (free_port(), tls::keystore(&programs.scratch));
    let add_tls = |node: &mut Node| broker::add_tls_listener(node, port, &keystore);
    let broker = broker::start_with(implementation, Mode::PageCache, programs, add_tls)?;
    let options = ["--ca-file".to_string(), tls::certificate(&programs.scratch).display().to_string()];
    Ok(Subject { broker, addr: (Ipv4Addr::LOCALHOST, port).into(), options })
}

/// The row `produce-acls`: a broker with ACLs, and one without an authorizer.
fn acl_row(options: &Options, programs: &Programs) -> Result<Pairs, String> {
    println!("\n── ACLs ──");
    let start = |settings: &[&str]| {
        let configure = |node: &mut Node| settings.iter().for_each(|setting| node.set(setting));
        let broker = broker::start_with(Implementation::Tidemark, Mode::PageCache, programs, configure)?;
        let options = ["--batch-records", ACL_BATCH_RECORDS].map(str::to_string);
        Ok::<_, String>(Subject { addr: broker.addr(), broker, options })
    };
    // The cluster has no ACLs, so the client may create them. The topic has some, so the client needs one.
    let with_acls = start(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ])?;
    create_acls(with_acls.addr, programs)?;
    let load = Load::Produce { size: RECORD_BYTES, count: ACL_RECORDS / options.divisor() };
    pairs(&[with_acls, start(&[])?], load, ACL_PAIRS, options, programs)
}

/// Gives every user write access to the measured topic and to others of its own. The client is the last user.
fn create_acls(addr: SocketAddr, programs: &Programs) -> Outcome {
    let acls = |words: &[&str]| {
        let mut command = Command::new(&programs.tidemark);
        command.arg("acls").args(words).args(["-b", &addr.to_string()]);
        command
    };
    for user in (1..USERS).map(|user| format!("user-{user}")).chain(["ANONYMOUS".to_string()]) {
        let topics = (0..NAMES_PER_USER).map(|topic| format!("--topic=bench-{user}-{topic}"));
        output(acls(&["add", &user, "--operation=write", "--topic=bench"]).args(topics.clone().skip(1)))?;
        output(acls(&["add", &user, "--operation=write", "--prefixed"]).args(topics))?;
    }
    match output(&mut acls(&["list"]))?.lines().count() {
        count if count == USERS * NAMES_PER_USER * 2 => Ok(()),
        count => Err(format!("the broker has {count} ACLs")),
    }
}

/// The median of Tidemark's figure over the other broker's in the same pair.
fn median_ratio([ours, theirs]: &Pairs, metric: Metric) -> Option<f64> {
    let ratios = ours
        .iter()
        .zip(theirs)
        .filter_map(|(ours, theirs)| Some(ours.metric(metric)? / theirs.metric(metric)?));
    Spread::of_values(ratios.collect()).map(|spread| spread.median)
}

/// The verdict and the figures of `produce-acls`.
fn acl_tables(acls: &Pairs) -> [Vec<Line>; 2] {
    let rate = median_ratio(acls, Metric::Megabytes);
    let verdicts = vec![
        targets::HEAD.iter().map(|column| column.to_string()).collect(),
        targets::line("produce-acls", "rate over that without ACLs", Limit::Above(0.95), rate),
    ];
    [verdicts, figures(&[("produce-acls", acls)], ["10,000 ACLs", "no authorizer"])]
}

fn figures(rows: &[(&str, &Pairs)], [ours, theirs]: [&str; 2]) -> Vec<Line> {
    let mut table = vec![["row", "metric", ours, theirs, "pairs"].map(str::to_string).to_vec()];
    for (row, pairs) in rows {
        for metric in [Metric::Megabytes, Metric::BrokerCost, Metric::ClientCost, Metric::OtherLoad] {
            let [ours, theirs] =
                pairs.each_ref().map(|runs| Spread::of(runs, metric).map_or("–".to_string(), report::spread));
            table.push(vec![
                row.to_string(),
                metric.label().to_string(),
                ours,
                theirs,
                pairs[0].len().to_string(),
            ]);
        }
    }
    table
}

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
