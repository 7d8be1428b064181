//! `cargo xtask bench`: compares the release binary's throughput, latency, cost and startup with Apache
//! Kafka's. The load comes from `tests/bench`. There are four kinds of rows.
//!
//! The *comparison* (`comparison.rs`) has the rates and latencies of long runs on the local disk.
//!
//! The *everyday* rows (`everyday.rs`) depend on the disk, and can run on a model of a cloud volume.
//!
//! *Workloads* (`workloads.rs`) compare Tidemark's defaults with Kafka's. They run one system at a time, on
//! one cluster per size. `targets.rs` has the targets for scale and transactions.
//!
//! *Paired rows* (`rows.rs`) give both brokers the same durability mode. On shared cores, absolute rates
//! drift from minute to minute. Each of these rows is therefore measured in interleaved pairs (Tidemark,
//! Kafka, Tidemark, Kafka, ...) and reported as a ratio of medians. CPU seconds per gigabyte are more stable
//! than rates. Each row also has a bound: librdkafka against its own mock broker, or a null broker that only
//! receives, appends and fsyncs.
//!
//! A pair is discarded if other processes used more than a tenth of a core, unless too few pairs would
//! remain. The paired rows are only printed.
//!
//! The groups `security`, `registry`, `files`, `console`, `consumer-groups`, `share-groups`, `recovery`,
//! `log-dirs`, `balancer` and `tiered` each have their own module. The group `builds` compares two Tidemark
//! binaries, and `app` compares the cluster of `tidemark-sim serve` with real nodes.
//!
//! Only `comparison`, `scale`, `recovery`, `registry`, `files`, `log-dirs`, `balancer`, `tiered` and `app`
//! have a section in the manual. Three Kafka nodes and a client at the maximum rate need four cores. With
//! fewer, Kafka's figures for transactions and groups measure the competition of the JVMs for the cores.

// The benchmarks use real processes, files, sockets and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod app;
mod balancer;
mod broker;
mod builds;
mod cargo;
mod charts;
mod clients;
mod cluster;
mod comparison;
mod console;
mod consumer_groups;
mod device;
mod everyday;
mod files;
mod groups;
mod log_dirs;
mod machine;
mod options;
mod page;
mod recovery;
mod registry;
mod report;
mod restart;
mod results;
mod rows;
mod run;
mod sample;
mod scale;
mod security;
mod segments;
mod setup;
mod share_groups;
mod steady;
mod summary;
mod svg;
mod targets;
mod tiered;
mod tls;
mod traffic;
mod transactions;
mod usage;
mod volume;
mod wire;
mod workloads;

use clients::Clients;
use launcher::{Kafka, hardware};
use options::{DISK_COSTS, Options};
use results::{Results, nodes_label};
use setup::Setup;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;
use workloads::{Case, Library, System};

/// The result of a step, with a message for the user.
type Outcome = Result<(), String>;

/// The programs that a run needs.
struct Programs {
    /// The broker.
    tidemark: PathBuf,
    /// Another build of the broker, for comparison.
    baseline: Option<PathBuf>,
    /// The load generator. Empty if no selected row uses it.
    generator: PathBuf,
    /// Apache Kafka, if it is selected and available.
    kafka: Option<Kafka>,
    /// The class path of the Java client, if it is needed and available.
    java_client: Option<String>,
    /// The directory for the brokers' data.
    scratch: PathBuf,
    /// The machine, and the versions of the programs.
    setup: Setup,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let Err(why) = run(&args) else { return ExitCode::SUCCESS };
    eprintln!("xtask bench: {why}");
    ExitCode::FAILURE
}

fn run(args: &[String]) -> Outcome {
    if let [measure] = args
        && DISK_COSTS.contains(&measure.as_str())
    {
        return disk_costs(measure);
    }
    let options = Options::parse_arguments(args)?;
    let programs = prepare(&options)?;
    let (mut results, began) = (Results::default(), Instant::now());
    let measured = comparison::measure(&options, &programs)
        .and_then(|()| everyday::measure(&options, &programs))
        .and_then(|()| measure_workloads(&options, &programs, &mut results))
        .and_then(|()| security::measure(&options, &programs))
        .and_then(|()| registry::measure(&options, &programs))
        .and_then(|()| files::measure(&options, &programs))
        .and_then(|()| console::measure(&options, &programs))
        .and_then(|()| consumer_groups::measure(&options, &programs))
        .and_then(|()| share_groups::measure(&options, &programs))
        .and_then(|()| recovery::measure(&options, &programs))
        .and_then(|()| log_dirs::measure(&options, &programs))
        .and_then(|()| balancer::measure(&options, &programs))
        .and_then(|()| tiered::measure(&options, &programs))
        .and_then(|()| app::measure(&options, &programs))
        .and_then(|()| builds::measure(&options, &programs))
        .and_then(|()| measure_paired_rows(&options, &programs, &mut results));
    let _ = std::fs::remove_dir_all(&programs.scratch);
    let mut failed = measured?;
    summarize(&options, &programs, &results)?;
    println!("measured in {} s", began.elapsed().as_secs());
    for run in results.runs.iter().filter(|run| run.outcome.is_err()) {
        if !failed.contains(&run.case.workload.name) {
            failed.push(run.case.workload.name);
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(format!("not measured: {}", failed.join(" "))) }
}

/// Measures the selected workloads, and rewrites the report after each cluster.
fn measure_workloads(options: &Options, programs: &Programs, results: &mut Results) -> Outcome {
    let has_traffic = |case: &Case| case.library().is_some() && !case.has_transactions();
    let is_available = |system: &System| !system.is_kafka() || programs.kafka.is_some();
    let systems: Vec<System> = System::ALL.into_iter().filter(is_available).collect();
    let heading = |system: System, nodes| println!("\n── {}, {} ──", system.label(), nodes_label(nodes));
    let mut clients = Clients::default();
    for nodes in [1, 3] {
        for &system in &systems {
            let mut cases = options.cases(system);
            cases.retain(|case| has_traffic(case) && case.nodes == nodes);
            if cases.is_empty() {
                continue;
            }
            heading(system, nodes);
            if let Err(why) = traffic::measure(system, &cases, options, programs, &mut clients, results) {
                println!("{why}");
                results.fail_remaining(&cases, system, &why);
            }
            write_report(options, programs, results)?;
        }
    }
    drop(clients);
    let mut client = transactions::Client::default();
    for &system in &systems {
        let cases: Vec<Case> = options.cases(system).into_iter().filter(Case::has_transactions).collect();
        let Some(first) = cases.first() else { continue };
        heading(system, first.nodes);
        if let Err(why) = transactions::measure(system, &cases, options, programs, &mut client, results) {
            println!("{why}");
            results.fail_remaining(&cases, system, &why);
        }
        write_report(options, programs, results)?;
    }
    drop(client);
    for &system in &systems {
        for case in options.cases(system).into_iter().filter(|case| case.library().is_none()) {
            heading(system, case.nodes);
            for _ in 0..options.pairs.map_or(1, NonZeroUsize::get) {
                results.add(case, system, scale::measure(case, system, options, programs));
            }
            write_report(options, programs, results)?;
        }
    }
    Ok(())
}

/// Measures the selected paired rows, and returns the names of those that failed.
fn measure_paired_rows(
    options: &Options,
    programs: &Programs,
    results: &mut Results,
) -> Result<Vec<&'static str>, String> {
    let mut failed = Vec::new();
    for (row, pairs) in options.rows() {
        println!("\n── {}, {} ──", row.name, row.mode.label());
        match run::row(row, programs, pairs, options.divisor()) {
            Ok(measured) => {
                let lines = report::lines(row, &measured);
                print!("{}", report::terminal(&lines));
                results.paired.push((row.name, measured));
            }
            Err(why) => {
                println!("{why}");
                failed.push(row.name);
            }
        }
    }
    Ok(failed)
}

/// Prints the workloads and the targets, and writes them to the report. Publishes the rows for scale.
fn summarize(options: &Options, programs: &Programs, results: &Results) -> Outcome {
    let verdicts = targets::table(results, &options.complete_pages());
    for (title, table) in [("workloads", results.table()), ("targets", verdicts)] {
        if table.len() > 1 {
            print!("\n── {title} ──\n{}", report::aligned(&table));
        }
    }
    if results.runs.is_empty() {
        return Ok(());
    }
    write_report(options, programs, results)?;
    println!("\nThe report and its charts are in {}.", report_dir().display());
    if options.publishes_scale() {
        summary::publish_scale(&cargo::root(), results, &programs.setup)?;
        println!("Updated the section scale of {}.", page::with_section("scale"));
    }
    Ok(())
}

fn write_report(options: &Options, programs: &Programs, results: &Results) -> Outcome {
    summary::write_report(&report_dir(), results, &options.complete_pages(), &programs.setup)
}

fn report_dir() -> PathBuf {
    cargo::target_dir().join("bench-report")
}

/// Builds the broker and the load generator unless they are given, and locates Apache Kafka.
fn prepare(options: &Options) -> Result<Programs, String> {
    let commit = match &options.binary {
        Some(_) => options.commit.as_deref().unwrap_or("unknown").to_string(),
        None => report::commit(),
    };
    let existing = |path: &PathBuf| path.canonicalize().map_err(|why| format!("{}: {why}", path.display()));
    let baseline = options.baseline.as_ref().filter(|_| options.measures(System::Baseline));
    let baseline = baseline.map(existing).transpose()?;
    let tidemark = options.binary.as_ref().map_or_else(|| build("tidemark", ""), existing)?;
    let compared = options.comparison_rows();
    let features =
        if options.selects_security() || compared.iter().any(|row| row.traffic.tls) { "tls" } else { "" };
    let generator = match &options.generator {
        Some(path) => existing(path)?,
        None if !options.needs_generator() => PathBuf::new(),
        None => build("tidemark-bench", features)?,
    };
    let scratch = cargo::target_dir().join("bench");
    std::fs::create_dir_all(&scratch).map_err(|error| format!("{}: {error}", scratch.display()))?;
    let mut cases = System::ALL.into_iter().flat_map(|system| options.cases(system));
    let needs_jars = options.selects_consumer_groups()
        || options.selects_share_groups()
        || (options.measures_kafka() && !options.brings_its_own_clients())
        || compared.iter().any(|row| row.traffic.library == Library::Java)
        || options.everyday_rows().iter().any(|row| row.library == Library::Java)
        || cases.any(|case| case.library() == Some(Library::Java));
    let kafka = if needs_jars { Kafka::find(&cargo::target_dir().join("peer")) } else { None };
    if needs_jars && kafka.is_none() {
        println!(
            "Apache Kafka and its Java client are not measured: they need a JDK (17 or later) and Maven"
        );
    }
    let java_client = kafka.as_ref().map(Kafka::class_path);
    let setup = Setup {
        machine: hardware::description(&cargo::target_dir()),
        kafka_version: kafka.as_ref().map(|kafka| kafka.version.clone()),
        commit,
        baseline_commit: options.baseline_commit.clone(),
        seconds: options.seconds(),
    };
    let kafka = kafka.filter(|_| options.measures_kafka());
    Ok(Programs { tidemark, baseline, generator, kafka, java_client, scratch, setup })
}

/// Builds a package's release binary.
fn build(package: &str, features: &str) -> Result<PathBuf, String> {
    build_with(&[], package, features)
}

/// Builds a package's release binary together with other packages, whose libraries it then shares.
fn build_with(others: &[&str], package: &str, features: &str) -> Result<PathBuf, String> {
    let built = cargo::command(&["build", "--release", "--package", package, "--features", features])
        .args(others.iter().flat_map(|other| ["--package", other]))
        .status();
    match built.map_err(|error| error.to_string())?.success() {
        true => Ok(cargo::target_dir().join("release").join(package)),
        false => Err(format!("cannot build {package}")),
    }
}

/// Runs the measurements behind the runtime's choices of how to fsync and on which thread to write.
fn disk_costs(measure: &str) -> Outcome {
    let words =
        ["run", "--release", "--package", "tidemark-runtime-tokio", "--example", "disk_costs", "--", measure];
    let dir = cargo::target_dir().join("disk-costs");
    let ran = cargo::command(&words).arg(&dir).status().map_err(|error| error.to_string())?;
    if ran.success() { Ok(()) } else { Err(format!("{measure} failed")) }
}
