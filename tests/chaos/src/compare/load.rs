//! Runs one process for each client library, from `tests/chaos/clients/compare`, and records what it reports.
//!
//! A process has a producer and a group consumer on its own topic. This program sets the rate and takes the
//! times, so they are the same for every library. It writes a record's number to the process's stdin, and
//! the process produces that text without waiting for earlier records. The process prints one event per line:
//!
//! | line | meaning |
//! |---|---|
//! | `ready VERSION` | the process accepts records |
//! | `acked NUMBER` | the library reported the record as delivered |
//! | `failed NUMBER ERROR` | the library reported an error for the record |
//! | `read NUMBER` | the consumer received the record |
//! | `fatal producer ERROR`, `fatal consumer ERROR` | that side cannot continue |

use super::analysis::Observed;
use crate::tools::path_error;
use launcher::Kafka;
use std::fmt;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// The records per second of each producer.
pub const RATE: u32 = 20;

/// A client library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Library {
    Java,
    Librdkafka,
    FranzGo,
    Sarama,
    KafkaJs,
    KafkaPython,
}

impl Library {
    /// All libraries, in the order of the tables.
    pub const ALL: [Library; 6] = [
        Library::Java,
        Library::Librdkafka,
        Library::FranzGo,
        Library::Sarama,
        Library::KafkaJs,
        Library::KafkaPython,
    ];
}

impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Library::Java => "Java",
            Library::Librdkafka => "librdkafka",
            Library::FranzGo => "franz-go",
            Library::Sarama => "Sarama",
            Library::KafkaJs => "KafkaJS",
            Library::KafkaPython => "kafka-python",
        })
    }
}

/// The paths needed to run the clients.
#[derive(Debug, clap::Args)]
pub struct Programs {
    /// Directory of the client sources.
    #[arg(long)]
    sources: PathBuf,

    /// Python with confluent-kafka and kafka-python.
    #[arg(long)]
    python: PathBuf,

    /// The compiled Go program: franz-go, Sarama and the administrator.
    #[arg(long)]
    pub go_program: PathBuf,

    /// Directory that contains the package kafkajs.
    #[arg(long)]
    node_modules: PathBuf,
}

impl Programs {
    /// The command of a library, without its arguments BOOTSTRAP, TOPIC and GROUP.
    pub fn command(&self, library: Library, kafka: &Kafka) -> Command {
        let mut command = Command::new(match library {
            Library::Java => Path::new("java"),
            Library::Librdkafka | Library::KafkaPython => &self.python,
            Library::FranzGo | Library::Sarama => &self.go_program,
            Library::KafkaJs => Path::new("node"),
        });
        let (name, source) = (library.to_string().to_lowercase(), |file| self.sources.join(file));
        match library {
            Library::Java => command
                .args(crate::clients::JVM_OPTIONS)
                .args(["-cp", &kafka.class_path()])
                .arg(source("JavaClient.java")),
            Library::Librdkafka | Library::KafkaPython => {
                command.arg("-B").arg(source("python_clients.py")).arg(name)
            }
            Library::FranzGo | Library::Sarama => command.arg(name),
            Library::KafkaJs => command.env("NODE_PATH", &self.node_modules).arg(source("kafkajs.cjs")),
        };
        command
    }
}

/// What a client's two threads share with the [`Load`].
#[derive(Default)]
struct Shared {
    observed: Observed,
    /// The first line that was not a valid event.
    invalid: Option<String>,
}

struct Client {
    library: Library,
    child: Child,
    shared: Arc<Mutex<Shared>>,
    stderr: PathBuf,
}

/// The running clients. Dropping it kills them, which ends their threads.
pub struct Load {
    origin: Instant,
    sending: Arc<AtomicBool>,
    clients: Vec<Client>,
}

impl Load {
    /// A load without clients. All times count from now.
    pub fn new() -> Load {
        Load { origin: Instant::now(), sending: Arc::new(AtomicBool::new(true)), clients: Vec::new() }
    }

    /// Starts a client. Its stderr and its events with their times are written to `files`.
    pub fn start(&mut self, library: Library, command: &mut Command, files: &Path) -> Result<(), String> {
        let [stderr, events] = ["err", "events"].map(|end| files.join(format!("{library}.{end}")));
        let create = |path: &Path| File::create(path).map_err(|why| path_error(path, why));
        let events = create(&events)?;
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(create(&stderr)?);
        let program = PathBuf::from(command.get_program());
        let mut child =
            command.spawn().map_err(|why| format!("{library} needs {}", path_error(&program, why)))?;
        let (stdin, stdout) = child.stdin.take().zip(child.stdout.take()).expect("piped above");
        let (origin, sending, shared) = (self.origin, self.sending.clone(), Arc::default());
        let (for_sender, for_receiver) = (Arc::clone(&shared), Arc::clone(&shared));
        std::thread::spawn(move || send(stdin, origin, &sending, &for_sender));
        std::thread::spawn(move || receive(stdout, origin, events, &for_receiver));
        self.clients.push(Client { library, child, shared, stderr });
        Ok(())
    }

    /// The current time on the clock of the observations.
    pub fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    /// Suspends or resumes the sending of new records, and returns the time.
    pub fn set_sending(&self, sending: bool) -> Duration {
        self.sending.store(sending, Ordering::SeqCst);
        self.now()
    }

    /// The clients whose observations do not satisfy the condition. Fails if a client has exited or has
    /// printed an invalid line.
    pub fn lacking(&mut self, condition: impl Fn(&Observed) -> bool) -> Result<Vec<Library>, String> {
        let mut lacking = Vec::new();
        for Client { library, child, shared, stderr } in &mut self.clients {
            if let Some(status) = child.try_wait().map_err(|why| why.to_string())? {
                return Err(format!("{library} exited unexpectedly: {status}; see {}", stderr.display()));
            }
            let shared = lock(shared);
            if let Some(line) = &shared.invalid {
                return Err(format!("{library} printed an invalid event: {line}"));
            }
            lacking.extend((!condition(&shared.observed)).then_some(*library));
        }
        Ok(lacking)
    }

    /// Kills the clients and returns what each has observed.
    pub fn finish(self) -> Vec<Observed> {
        self.clients.iter().map(|client| lock(&client.shared).observed.clone()).collect()
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Writes record numbers at [`RATE`] once the client is ready, until the [`Load`] is dropped.
fn send(mut stdin: ChildStdin, origin: Instant, sending: &AtomicBool, shared: &Arc<Mutex<Shared>>) {
    // The client and the receiving thread hold the other references.
    while Arc::strong_count(shared) > 1 {
        std::thread::sleep(Duration::from_secs(1) / RATE);
        let mut shared = lock(shared);
        if shared.observed.version.is_none() || !sending.load(Ordering::SeqCst) {
            continue;
        }
        let line = format!("{}\n", shared.observed.send(origin.elapsed()));
        drop(shared);
        if stdin.write_all(line.as_bytes()).is_err() {
            return;
        }
    }
}

/// Records the client's events until it exits.
fn receive(stdout: ChildStdout, origin: Instant, mut events: File, shared: &Mutex<Shared>) {
    for line in BufReader::new(stdout).lines().map_while(Result::ok) {
        let now = origin.elapsed();
        // The file only helps to explain a result, so a write error does not fail the trial.
        let _ = events.write_all(format!("{:.3} {line}\n", now.as_secs_f64()).as_bytes());
        let mut shared = lock(shared);
        if shared.observed.apply(&line, now).is_none() {
            shared.invalid.get_or_insert(line);
        }
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().expect("no thread panics while it holds the lock")
}
