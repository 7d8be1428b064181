//! `tidemark-chaos compare`: injects the same faults into Tidemark and then into Apache Kafka, and compares
//! what stock clients with default settings observe. The nodes run on loopback, so it needs no privileges.
//!
//! A `trial` is one of the `faults` on one `cluster`, under the `load` of all clients. `analysis` reduces
//! what a client observed to counts and stalls, `verdict` compares the two brokers, and `table` formats that.

mod admin;
mod analysis;
mod cluster;
mod faults;
mod load;
mod table;
mod trial;
mod verdict;

use crate::interrupt::Interrupt;
use crate::tools::{path_error, run};
use clap::{Parser, ValueEnum};
use cluster::Cluster;
use faults::Fault;
use launcher::{Kafka, Program, hardware};
use load::Programs;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;
use table::{Comparison, Style};
use trial::ClientResult;

/// Compares Tidemark with Apache Kafka under faults. `cargo xtask chaos compare` fills in the arguments.
#[derive(Debug, Parser)]
#[command(name = "tidemark-chaos compare")]
pub struct Arguments {
    /// The Tidemark binary. Without it, only Kafka runs.
    #[arg(long, required_unless_present = "kafka")]
    binary: Option<PathBuf>,

    /// Run Apache Kafka.
    #[arg(long)]
    kafka: bool,

    /// The faults to inject [default: all].
    #[arg(long, value_delimiter = ',')]
    fault: Vec<Fault>,

    /// The page whose tables are replaced.
    #[arg(long, requires_all = ["binary", "kafka"])]
    page: Option<PathBuf>,

    /// Directory for the nodes' and the clients' files, with one subdirectory per broker.
    #[arg(long)]
    keep: PathBuf,

    /// Directory into which Maven fetches Kafka's jars, unless `KAFKA_LIBS` names them.
    #[arg(long)]
    kafka_home: PathBuf,

    #[command(flatten)]
    programs: Programs,
}

/// The results of one broker. A trial that could not be completed has an error.
type Trials = BTreeMap<Fault, Result<Vec<ClientResult>, String>>;

/// Runs the comparison. Fails if a trial failed, or if Tidemark misses the target for records and errors.
pub fn execute(arguments: &Arguments) -> Result<(), String> {
    let (began, interrupt) = (Instant::now(), Interrupt::install()?);
    let kafka = Kafka::find(&arguments.kafka_home)
        .ok_or("Kafka and its Java client need a JDK, and Maven or the jars in KAFKA_LIBS")?;
    let mut faults = Fault::value_variants().to_vec();
    faults.retain(|fault| arguments.fault.is_empty() || arguments.fault.contains(fault));
    let keep = std::path::absolute(&arguments.keep).map_err(|why| path_error(&arguments.keep, why))?;
    let context = trial::Context { programs: &arguments.programs, kafka: &kafka, interrupt: &interrupt };
    let mut versions = Vec::new();
    let (mut on_tidemark, mut on_kafka) = (Trials::new(), Trials::new());
    if let Some(binary) = &arguments.binary {
        versions.push(run(Command::new(binary).arg("--version"))?.trim().to_string());
        let program = Program::TidemarkWithFile(binary.clone());
        on_tidemark = run_trials("Tidemark", &program, &faults, &keep, &context)?;
    }
    if arguments.kafka {
        versions.push(format!("Apache Kafka {}", kafka.version));
        // The optimizing compilers of three new JVMs would take the CPU from Kafka's requests.
        let program = kafka.program(&["-XX:TieredStopAtLevel=1"]);
        on_kafka = run_trials("Kafka", &program, &faults, &keep, &context)?;
    }

    let mut problems = Vec::new();
    for fault in faults {
        let trials = [on_tidemark.get(&fault), on_kafka.get(&fault)];
        let errors = trials.iter().flatten().filter_map(|trial| trial.as_ref().err());
        problems.extend(errors.map(|why| format!("{fault}: {why}")));
        let [tidemark, kafka] = trials.map(|trial| trial?.as_deref().ok());
        let comparison = Comparison { fault, tidemark, kafka };
        let section = |style| comparison.section(style, &versions, &hardware::description(&keep));
        println!("\n## {fault}\n\n{}", section(Style::Terminal));
        problems.extend(comparison.violations());
        if let (Some(page), Some(_), Some(_)) = (&arguments.page, tidemark, kafka) {
            let text = std::fs::read_to_string(page).map_err(|why| path_error(page, why))?;
            let text = table::with_section(&text, fault, &section(Style::Page))
                .map_err(|why| path_error(page, why))?;
            std::fs::write(page, text).map_err(|why| path_error(page, why))?;
        }
    }
    println!("{}\n", table::LEGEND);
    println!("The run took {} s. Its files are in {}.", began.elapsed().as_secs(), keep.display());
    if problems.is_empty() { Ok(()) } else { Err(format!("the comparison failed:\n{}", problems.join("\n"))) }
}

/// Runs each fault on one broker. Consecutive faults share a cluster, unless they need different nodes or a
/// trial has failed.
fn run_trials(
    software: &str,
    program: &Program,
    faults: &[Fault],
    keep: &Path,
    context: &trial::Context,
) -> Result<Trials, String> {
    let files = &keep.join(software.to_lowercase());
    if files.exists() {
        std::fs::remove_dir_all(files).map_err(|why| path_error(files, why))?;
    }
    let (mut trials, mut running) = (Trials::new(), None::<Cluster>);
    for &fault in faults {
        let began = Instant::now();
        println!("{software}: {fault}");
        let cluster = match running.take().filter(|cluster| cluster.layout == fault.layout()) {
            Some(cluster) => Ok(cluster),
            None => Cluster::start(program, fault.layout(), &files.join(format!("nodes-from-{fault}"))),
        };
        let trial = cluster.and_then(|mut cluster| {
            let results = trial::run(&mut cluster, fault, &files.join(fault.to_string()), context);
            // A node that has exited is the likely cause of any other error.
            let results = cluster.check().and(results)?;
            running = Some(cluster);
            Ok(results)
        });
        context.interrupt.check()?;
        match &trial {
            Ok(_) => println!("  done after {} s", began.elapsed().as_secs()),
            Err(why) => println!("  failed: {why}"),
        }
        trials.insert(fault, trial.map_err(|why| format!("{software}: {why}")));
    }
    Ok(trials)
}
