//! Runs stock clients as processes on their own host. `tests/chaos/clients` describes what they do and
//! record.

use crate::cluster::Cluster;
use crate::interrupt::Interrupt;
use crate::tools::path_error;
use rustix::process::{Pid, Signal, kill_process};
use std::fmt;
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::str::FromStr;
use std::time::Duration;

/// Timeout for a client to stop. In-flight records have a delivery timeout of two minutes.
const STOP_TIMEOUT: Duration = Duration::from_secs(180);

/// Timeout for reading a whole topic.
const READ_TIMEOUT: Duration = Duration::from_secs(1800);

/// Timeout for a transactional workload to finish. It waits up to a minute in each of three phases.
const TRANSACTIONS_TIMEOUT: Duration = Duration::from_secs(360);

/// The time for a client to print its stacks.
const STACK_DUMP_TIME: Duration = Duration::from_secs(1);

/// The size of a record's value.
const VALUE_BYTES: u32 = 256;

/// A small heap and fast JIT warm-up, because several JVMs share the machine with the brokers.
pub const JVM_OPTIONS: [&str; 3] = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// A client library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Library {
    /// librdkafka, through confluent-kafka.
    Librdkafka,
    /// Apache Kafka's Java client.
    Java,
    /// franz-go.
    FranzGo,
}

impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Library::Librdkafka => "librdkafka",
            Library::Java => "java",
            Library::FranzGo => "franz-go",
        })
    }
}

impl FromStr for Library {
    type Err = String;

    fn from_str(text: &str) -> Result<Library, String> {
        let all = [Library::Librdkafka, Library::Java, Library::FranzGo];
        let found = all.into_iter().find(|library| library.to_string() == text);
        found.ok_or_else(|| format!("unknown client {text:?}: expected librdkafka, java or franz-go"))
    }
}

/// The source files of a workload.
struct Workload {
    python: &'static str,
    java: &'static str,
}

const RECORDS: Workload = Workload { python: "librdkafka.py", java: "Java.java" };
const TRANSACTIONS: Workload = Workload { python: "transactions.py", java: "Transactions.java" };

/// The paths needed to run the client programs.
#[derive(Clone, Debug)]
pub struct Programs {
    /// The directory of the client sources.
    pub sources: PathBuf,
    /// A Python with confluent-kafka.
    pub python: Option<PathBuf>,
    /// The directory of Apache Kafka's jars.
    pub jars: Option<PathBuf>,
    /// The compiled `franz-go` client.
    pub franz_go: Option<PathBuf>,
}

impl Programs {
    /// The command for a library's client. An error names the missing option.
    fn command(&self, library: Library, workload: Workload, cluster: &Cluster) -> Result<Command, String> {
        let missing = |what: &str| format!("the {library} client needs {what}; use --clients to exclude it");
        match library {
            Library::Librdkafka => {
                let python = self.python.as_ref().ok_or_else(|| missing("--python"))?;
                let mut command = cluster.command(python);
                command.arg("-B").arg(self.sources.join(workload.python));
                Ok(command)
            }
            Library::Java => {
                let jars = self.jars.as_ref().ok_or_else(|| missing("--jars"))?;
                let mut command = cluster.command(Path::new("java"));
                command.args(JVM_OPTIONS).arg("-cp");
                command.arg(jars.join("*")).arg(self.sources.join(workload.java));
                Ok(command)
            }
            Library::FranzGo => {
                let program = self.franz_go.as_ref().ok_or_else(|| missing("--franz-go"))?;
                Ok(cluster.command(program))
            }
        }
    }

    /// Starts a client.
    pub fn start(&self, cluster: &Cluster, task: &ClientTask, files: &Path) -> Result<Client, String> {
        let ClientTask { library, mode, topic, number, .. } = task;
        let mut command = self.command(*library, RECORDS, cluster)?;
        let name = format!("{mode}-{number}-{topic}-{library}");
        command.args([*mode, "--bootstrap", &cluster.bootstrap(), "--topic", topic]);
        command.args(["--partitions", &task.partitions.to_string(), "--number", &number.to_string()]);
        command.args(["--value-bytes", &VALUE_BYTES.to_string()]);
        if let Some(rate) = task.rate {
            command.args(["--rate", &rate.to_string()]);
        }
        Client::spawn(command, name, files)
    }

    /// Starts the transactional workload of librdkafka or the Java client on two topics.
    pub fn start_transactions(
        &self,
        cluster: &Cluster,
        library: Library,
        [input, output]: &[String; 2],
        partitions: u32,
        files: &Path,
    ) -> Result<Client, String> {
        let mut command = self.command(library, TRANSACTIONS, cluster)?;
        command.args(["--bootstrap", &cluster.bootstrap(), "--input", input, "--output", output]);
        command.args(["--partitions", &partitions.to_string()]);
        Client::spawn(command, format!("transactions-{library}"), files)
    }
}

/// The task of one client process.
#[derive(Clone, Debug)]
pub struct ClientTask {
    /// The client library.
    pub library: Library,
    /// `produce`, `watch`, `read`, or (Java only) `member`.
    pub mode: &'static str,
    /// The topic.
    pub topic: &'static str,
    /// The topic's partition count.
    pub partitions: u32,
    /// The client's number among the clients with the same mode.
    pub number: usize,
    /// Records per second, for a producer.
    pub rate: Option<u32>,
}

/// A running client process.
pub struct Client {
    /// The client's name in reports.
    pub name: String,
    /// The client's history file.
    pub history: PathBuf,
    child: Child,
    stdout_path: PathBuf,
    stderr_path: PathBuf,
}

impl Client {
    fn spawn(mut command: Command, name: String, files: &Path) -> Result<Client, String> {
        let path = |end: &str| files.join(format!("{name}.{end}"));
        let create = |path: PathBuf| File::create(&path).map_err(|why| path_error(&path, why));
        command.arg("--history").arg(path("jsonl"));
        // A separate process group shields the client from Ctrl-C. Its stdin closes when this program exits.
        command.stdin(Stdio::piped()).process_group(0);
        command.stdout(create(path("out"))?).stderr(create(path("err"))?);
        let child = command.spawn().map_err(|why| format!("{name}: {why}"))?;
        Ok(Client { child, stdout_path: path("out"), stderr_path: path("err"), history: path("jsonl"), name })
    }

    /// Returns an error if the client has exited before it was asked to stop.
    pub fn check(&mut self) -> Result<(), String> {
        match self.child.try_wait() {
            Ok(None) => Ok(()),
            Ok(Some(status)) => Err(self.failure(&format!("exited unexpectedly: {status}"))),
            Err(why) => Err(self.failure(&why.to_string())),
        }
    }

    /// Closes the client's stdin to make it stop. It may first wait for outstanding responses.
    pub fn request_stop(&mut self) {
        self.child.stdin = None;
    }

    /// Waits for the client to exit successfully and returns its stdout.
    pub fn finish(&mut self, interrupt: &Interrupt) -> Result<String, String> {
        self.wait(STOP_TIMEOUT, interrupt)
    }

    /// Like [`Client::finish`], with a timeout long enough to read a whole topic.
    pub fn finish_reading(&mut self, interrupt: &Interrupt) -> Result<String, String> {
        self.wait(READ_TIMEOUT, interrupt)
    }

    /// Waits for a transactional workload to exit successfully. If it keeps running, SIGQUIT makes it print
    /// the stack of each thread.
    pub fn finish_transactions(&mut self, interrupt: &Interrupt) -> Result<(), String> {
        let Err(why) = self.wait(TRANSACTIONS_TIMEOUT, interrupt) else { return Ok(()) };
        if interrupt.check().is_err() || self.check().is_err() {
            return Err(why);
        }
        kill_process(Pid::from_child(&self.child), Signal::QUIT)
            .map_err(|error| format!("{why}: {error}"))?;
        std::thread::sleep(STACK_DUMP_TIME);
        Err(format!("{why}; its stacks are in {0}.err or {0}.out", self.name))
    }

    fn wait(&mut self, timeout: Duration, interrupt: &Interrupt) -> Result<String, String> {
        let mut ended = None;
        let child = &mut self.child;
        interrupt.until(&format!("waiting for {} to exit", self.name), timeout, || {
            ended = child.try_wait().map_err(|why| why.to_string())?;
            Ok(ended.is_some())
        })?;
        match ended {
            Some(status) if status.success() => {
                std::fs::read_to_string(&self.stdout_path).map_err(|why| path_error(&self.stdout_path, why))
            }
            ended => Err(self.failure(&format!("failed: {ended:?}"))),
        }
    }

    fn failure(&self, what: &str) -> String {
        let stderr = std::fs::read_to_string(&self.stderr_path).unwrap_or_default();
        let lines: Vec<&str> = stderr.lines().collect();
        format!("{} {what}\n{}", self.name, lines[lines.len().saturating_sub(20)..].join("\n"))
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Parses a producer's final output: the number of failed records, and the first few errors.
pub fn errors(output: &str) -> Result<(u64, Vec<String>), String> {
    let mut lines = output.lines().skip_while(|line| !line.starts_with("errors: "));
    let count = lines.next().and_then(|line| line["errors: ".len()..].trim().parse().ok());
    Ok((count.ok_or("a producer did not report its error count")?, lines.map(str::to_string).collect()))
}

#[cfg(test)]
#[path = "clients_test.rs"]
mod tests;
