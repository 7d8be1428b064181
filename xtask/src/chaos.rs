//! `cargo xtask chaos`: builds the release binary, the checkers and the chaos driver, sets up the clients,
//! and runs the driver.
//!
//! The driver is the separate crate `tests/chaos`, because xtask must not have its dependencies.

use crate::{Outcome, cargo, python, simulate};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const USAGE: &str = "usage: cargo xtask chaos [OPTION VALUE]…\n\nRuns release binaries and stock clients in separate \
 network namespaces and injects seeded faults. It then heals the\ncluster, reads all records, compares \
 the replicas byte for byte, and runs the simulator's checkers on the client\nhistory. Requires Linux \
 and root, for network namespaces, TUN devices and loop mounts.\n\n  --minutes M    duration of fault \
 injection (default 5)\n  --nodes N      3, 4 or 5 combined broker and controller nodes (default 3)\n  \
 --seed S       seed for the fault schedule (default: the current time)\n  --clients C,…  any of \
 librdkafka, java and franz-go (default: all)\n  --rate R       records per second per producer; each \
 client runs one for each of two topics (default 100)\n  --full-disks F whether to inject full-disk \
 faults: yes or no (default yes)\n  --keep DIR     directory for reports and for all files of failed \
 runs (default target/chaos)\n  --built DIR    directory with prebuilt tidemark-chaos, tidemark and \
 tidemark-sim\n";

/// All clients.
const CLIENTS: &[&str] = &["librdkafka", "java", "franz-go"];

/// The parsed command line.
#[derive(Debug, PartialEq, Eq)]
struct Options {
    minutes: String,
    nodes: String,
    seed: Option<u64>,
    clients: Vec<String>,
    rate: String,
    full_disks: String,
    keep: Option<PathBuf>,
    built: Option<PathBuf>,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    if args.iter().any(|word| word == "--help" || word == "-h") {
        print!("{USAGE}");
        return Ok(());
    }
    let options = options(args)?;
    let [chaos, broker, checker] = binaries(options.built.as_deref())?;
    let mut command = Command::new(chaos);
    command.arg("--binary").arg(broker).arg("--checker").arg(checker);
    command.args(["--minutes", &options.minutes, "--nodes", &options.nodes, "--rate", &options.rate]);
    command.args(["--seed", &options.seed.unwrap_or_else(seed).to_string()]);
    command.args(["--clients", &options.clients.join(","), "--full-disks", &options.full_disks]);
    command.arg("--keep").arg(options.keep.unwrap_or_else(|| cargo::target_dir().join("chaos")));
    let sources = cargo::root().join("tests").join("chaos").join("clients");
    for client in &options.clients {
        match client.as_str() {
            "librdkafka" => command.arg("--python").arg(python::with_clients()?),
            "java" => command.arg("--jars").arg(jars()?),
            _ => command.arg("--franz-go").arg(franz_go(&sources)?),
        };
    }
    let status = command.arg("--sources").arg(&sources).status().map_err(|why| why.to_string())?;
    if status.success() { Ok(()) } else { Err(format!("the chaos run exited with {status}")) }
}

fn options(args: &[String]) -> Result<Options, String> {
    let clients = CLIENTS.iter().map(|client| client.to_string()).collect();
    let (minutes, nodes, rate) = ("5".to_string(), "3".to_string(), "100".to_string());
    let full_disks = "yes".to_string();
    let mut options =
        Options { minutes, nodes, seed: None, clients, rate, full_disks, keep: None, built: None };
    let mut words = args.iter();
    while let Some(word) = words.next() {
        let value = words.next().ok_or_else(|| format!("{word} needs a value\n\n{USAGE}"))?;
        match word.as_str() {
            "--minutes" => options.minutes = value.clone(),
            "--nodes" => options.nodes = value.clone(),
            "--seed" => {
                options.seed = Some(value.parse().map_err(|_| "--seed requires a number".to_string())?)
            }
            "--clients" => options.clients = value.split(',').map(str::to_string).collect(),
            "--rate" => options.rate = value.clone(),
            "--full-disks" => options.full_disks = value.clone(),
            "--keep" => options.keep = Some(PathBuf::from(value)),
            "--built" => options.built = Some(PathBuf::from(value)),
            unknown => return Err(format!("unknown option {unknown:?}\n\n{USAGE}")),
        }
    }
    match options.clients.iter().find(|client| !CLIENTS.contains(&client.as_str())) {
        Some(unknown) => Err(format!("unknown client {unknown:?}\n\n{USAGE}")),
        None => Ok(options),
    }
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
            let checker = simulate::build(&cargo::root(), &cargo::target_dir(), "sim", cargo::cores())?;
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

/// Builds the franz-go client and returns its path.
fn franz_go(sources: &Path) -> Result<PathBuf, String> {
    let program = cargo::target_dir().join("chaos-franz-go");
    let mut go = Command::new("go");
    go.args(["build", "-o"]).arg(&program).arg(".").current_dir(sources.join("franz-go"));
    match go.status() {
        Ok(status) if status.success() => Ok(program),
        Ok(status) => Err(format!("cannot build the franz-go client: {status}")),
        Err(why) => Err(missing_tool("franz-go", &format!("Go ({why})"))),
    }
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
