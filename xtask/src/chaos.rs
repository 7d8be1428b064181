//! `cargo xtask chaos`: builds the release binary, the checkers and the chaos driver, sets up the clients,
//! and runs the driver.
//!
//! The driver is the separate crate `tests/chaos`, because xtask must not have its dependencies.

mod compare;
mod disks;
mod log_dirs;
pub(crate) mod soak;

use crate::{Outcome, arguments, cargo, python, simulate};
use clap::{ArgAction, Parser};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// All clients.
const CLIENTS: [&str; 3] = ["librdkafka", "java", "franz-go"];

/// Runs release binaries and stock clients in separate network namespaces and injects seeded faults.
///
/// It then heals the cluster, reads all records, compares the replicas byte for byte, and runs the
/// simulator's checkers on the client history. Requires Linux and root, for network namespaces, TUN devices
/// and loop mounts.
///
/// `cargo xtask chaos compare` instead compares Tidemark with Apache Kafka under fixed faults,
/// `cargo xtask chaos disks` injects disk faults, `cargo xtask chaos log-dirs` does so on nodes with two
/// disks, and `cargo xtask chaos soak` runs all workloads for an hour.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask chaos", args_override_self = true)]
struct Options {
    /// Duration of fault injection
    #[arg(long, value_name = "M", default_value = "5")]
    minutes: String,
    /// Number of combined broker and controller nodes: 3, 4 or 5
    #[arg(long, value_name = "N", default_value = "3")]
    nodes: String,
    /// Partitions of each of the two topics, from 5 to 5000 [default: one per node]
    #[arg(long, value_name = "N")]
    partitions: Option<String>,
    /// Seed for the fault schedule [default: the current time]
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// Clients to run, separated by commas
    #[arg(long, action = ArgAction::Set, value_delimiter = ',', value_parser = CLIENTS, default_values = CLIENTS)]
    clients: Vec<String>,
    /// Records per second per producer. Each client runs one producer for each of two topics
    #[arg(long, value_name = "R", default_value = "100")]
    rate: String,
    /// Whether to inject full-disk faults
    #[arg(long, value_name = "yes|no", default_value = "yes")]
    full_disks: String,
    /// Whether librdkafka and the Java client also run a transactional read-process-write workload
    #[arg(long, value_name = "yes|no", default_value = "yes")]
    transactions: String,
    /// Use SASL_SSL and ACLs on all listeners, and rotate the certificates halfway through the faults
    #[arg(long)]
    secure: bool,
    /// Directory for reports and for all files of failed runs [default: target/chaos]
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// Directory with prebuilt tidemark-chaos, tidemark and tidemark-sim
    #[arg(long, value_name = "DIR")]
    built: Option<PathBuf>,
    /// Build as the current user, and run only the test through sudo
    #[arg(long)]
    sudo: bool,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    match args.first().map(String::as_str) {
        Some("compare") => return compare::run(&args[1..]),
        Some("disks") => return disks::run(&args[1..]),
        Some("log-dirs") => return log_dirs::run(&args[1..]),
        Some("soak") => return soak::run(&args[1..]),
        _ => {}
    }
    let options: Options = arguments::parse(args)?;
    let [chaos, broker, checker] = binaries(options.built.as_deref())?;
    let keep = options.keep.unwrap_or_else(|| cargo::target_dir().join("chaos"));
    let mut command = Command::new(&chaos);
    if options.sudo {
        command = Command::new("sudo");
        // Python must not leave files that root owns in the checkout.
        command.args(["env", "PYTHONDONTWRITEBYTECODE=1"]).arg(&chaos);
    }
    command.arg("--binary").arg(broker).arg("--checker").arg(checker);
    command.args(["--minutes", &options.minutes, "--nodes", &options.nodes, "--rate", &options.rate]);
    command.args(["--seed", &options.seed.unwrap_or_else(seed).to_string()]);
    command.args(["--clients", &options.clients.join(","), "--full-disks", &options.full_disks]);
    command.args(["--transactions", &options.transactions]);
    if let Some(partitions) = &options.partitions {
        command.args(["--partitions", partitions]);
    }
    command.args(options.secure.then_some("--secure"));
    command.arg("--keep").arg(&keep);
    for client in &options.clients {
        match client.as_str() {
            "librdkafka" => command.arg("--python").arg(python::with_clients()?),
            "java" => command.arg("--jars").arg(jars()?),
            _ => command
                .arg("--franz-go")
                .arg(go_program("franz-go").map_err(|why| missing_tool(client, &format!("Go ({why})")))?),
        };
    }
    let status = command.arg("--sources").arg(client_sources()).status().map_err(|why| why.to_string())?;
    if options.sudo {
        give_to_user(&keep)?;
    }
    if status.success() { Ok(()) } else { Err(format!("the chaos run exited with {status}")) }
}

/// Gives the user the files that root wrote, so that `cargo clean` can delete them.
fn give_to_user(directory: &Path) -> Outcome {
    if !directory.exists() {
        return Ok(());
    }
    cargo::run_command(Command::new("sudo").args(["chown", "-R", "--from=0", &user_id()?]).arg(directory))
}

/// The numeric ID of the current user.
pub(crate) fn user_id() -> Result<String, String> {
    let output = Command::new("id").arg("-u").output().map_err(|why| format!("id -u: {why}"))?;
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_string())
}

/// A default seed from the clock. The driver prints it and saves it with the results.
fn seed() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    now.map_or(1, |since| since.as_secs())
}

/// The chaos driver, the broker and the checker. They are taken from `built`, or built now.
fn binaries(built: Option<&Path>) -> Result<[PathBuf; 3], String> {
    match built {
        Some(folder) => Ok(["tidemark-chaos", "tidemark", "tidemark-sim"].map(|name| folder.join(name))),
        None => {
            let checker = simulate::build(simulate::OPTIMIZED)?;
            Ok([build("tidemark-chaos")?, build("tidemark")?, checker])
        }
    }
}

/// Builds a package's release binary.
fn build(package: &str) -> Result<PathBuf, String> {
    let built = cargo::command(&["build", "--locked", "--quiet", "--release", "--package", package]).status();
    match built.map_err(|why| why.to_string())?.success() {
        true => Ok(cargo::target_dir().join("release").join(package)),
        false => Err(format!("cannot build {package}")),
    }
}

/// The directory of Apache Kafka's jars, shared with the integration tests. Maven fetches them if necessary.
fn jars() -> Result<PathBuf, String> {
    if !works(Path::new("java"), &["-version"]) {
        return Err(missing_tool("java", "a JDK"));
    }
    let project = cargo::root().join("tests").join("kafka-tools");
    let cache_dir = cargo::root().join("target").join("kafka-tools");
    let (libs, pom) = (cache_dir.join("libs"), project.join("pom.xml"));
    let wanted = std::fs::read(&pom).map_err(|why| format!("{}: {why}", pom.display()))?;
    let _lock = crate::file_lock::lock(&cache_dir)?;
    // The copy of pom.xml is written last, so it marks a complete download of those versions.
    if std::fs::read(cache_dir.join("pom.xml")).ok().as_ref() != Some(&wanted) {
        let mut maven = Command::new("mvn");
        maven.args(["-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime"]);
        maven.arg(format!("-DoutputDirectory={}", libs.display())).current_dir(&project);
        if !maven.status().is_ok_and(|status| status.success()) {
            return Err(missing_tool("java", "Maven, to fetch Apache Kafka's client"));
        }
        std::fs::write(cache_dir.join("pom.xml"), wanted).map_err(|why| why.to_string())?;
    }
    Ok(libs)
}

/// The directory of the clients' sources, which is also a Go module.
fn client_sources() -> PathBuf {
    cargo::root().join("tests").join("chaos").join("clients")
}

/// Builds a Go package of the clients and returns the program's path.
fn go_program(package: &str) -> Result<PathBuf, String> {
    let program = cargo::target_dir().join(format!("chaos-go-{package}"));
    let mut go = Command::new("go");
    go.args(["build", "-o"]).arg(&program).arg(".").current_dir(client_sources().join(package));
    cargo::run_command(&mut go).map(|()| program)
}

fn works(program: &Path, arguments: &[&str]) -> bool {
    let status = Command::new(program).args(arguments).stdout(Stdio::null()).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}

fn missing_tool(client: &str, what: &str) -> String {
    format!("the {client} client needs {what}; use --clients to exclude it")
}

#[cfg(test)]
#[path = "chaos_test.rs"]
mod tests;
