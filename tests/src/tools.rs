//! Locates and runs third-party programs.
//!
//! If a tool is missing, its tests are skipped with a notice. With `CI=true` they fail instead.

use crate::class_archive;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

/// The output and exit status of a program.
#[derive(Debug)]
pub struct Output {
    /// Whether the exit code was 0.
    pub success: bool,
    /// Standard output, byte for byte.
    pub stdout: Vec<u8>,
    /// Standard error.
    pub stderr: String,
}

impl Output {
    /// Standard output as text.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// Asserts that the program succeeded and returns its output.
    pub fn expect(self, what: &str) -> Output {
        assert!(self.success, "{what} failed:\n{}\n{}", self.text(), self.stderr);
        self
    }
}

/// The root of the workspace.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("tests is directly below the workspace root")
        .to_path_buf()
}

/// Whether `TIDEMARK_FULL=1` selects the large test sizes.
pub fn full() -> bool {
    std::env::var("TIDEMARK_FULL").is_ok_and(|value| value == "1")
}

/// Runs a program to completion with `input` on its standard input.
pub fn run(command: &mut Command, input: &[u8]) -> Output {
    let spawned = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = spawned.unwrap_or_else(|why| panic!("{command:?}: {why}"));
    let mut stdin = child.stdin.take().expect("piped above");
    let input = input.to_vec();
    // Write from another thread, so a program that prints while it reads cannot deadlock with this one. A
    // write error is ignored: the exit code shows whether the program failed.
    let feeder = std::thread::spawn(move || drop(stdin.write_all(&input)));
    let output = child.wait_with_output().expect("waiting for the child process");
    feeder.join().expect("the stdin thread does not panic");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    Output { success: output.status.success(), stdout: output.stdout, stderr }
}

/// Runs a program and prints its output. Each time the program prints the line `request`, calls `act` and
/// then writes a line to its standard input. Returns whether the program succeeded.
pub fn run_interactive(command: &mut Command, request: &str, mut act: impl FnMut()) -> bool {
    let spawned = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut child = spawned.unwrap_or_else(|why| panic!("{command:?}: {why}"));
    let mut input = child.stdin.take().expect("piped above");
    for line in BufReader::new(child.stdout.take().expect("piped above")).lines() {
        let line = line.expect("lines of text");
        println!("  {line}");
        if line == request {
            act();
            // Ignore a write error: if the program has exited, its exit status reports the failure.
            let _ = writeln!(input, "done");
        }
    }
    child.wait().expect("waiting for the child process").success()
}

/// A command that runs `tests/clients/Transactions.java` against the broker at `address`.
pub fn java_transactions(address: &str, arguments: &[&str]) -> Option<Command> {
    let mut java = kafka_tools()?;
    java.arg(root().join("tests").join("clients").join("Transactions.java")).arg(address).args(arguments);
    Some(java)
}

/// A kcat command for the broker at `address`.
pub fn kcat(address: &str, arguments: &[&str]) -> Option<Command> {
    if !runs_successfully("kcat", &["-V"]) {
        return missing("kcat");
    }
    let mut command = Command::new("kcat");
    command.args(["-b", address]).args(arguments);
    Some(command)
}

/// Whether all these programs are on the `PATH`. If not, reports the test as skipped.
pub fn has_programs(names: &[&str]) -> bool {
    let absent = names.iter().find(|name| !runs_successfully("sh", &["-c", &format!("command -v {name}")]));
    absent.is_none_or(|name| missing::<()>(name).is_some())
}

/// Finds a Python with the pinned clients: `TIDEMARK_PYTHON`, the one that `cargo xtask ci` sets up, or the
/// system's.
pub fn python() -> Option<PathBuf> {
    static FOUND: OnceLock<Option<PathBuf>> = OnceLock::new();
    FOUND.get_or_init(find_python).clone().or_else(|| {
        missing("Python with the clients of tests/clients/requirements.txt (cargo xtask ci sets it up)")
    })
}

fn find_python() -> Option<PathBuf> {
    let ci_venv = root().join("target").join("ci-venv").join("bin").join("python3");
    let named = std::env::var_os("TIDEMARK_PYTHON").map(PathBuf::from);
    named.into_iter().chain([ci_venv, PathBuf::from("python3")]).find(|python| {
        runs_successfully(
            python.as_os_str().to_str().unwrap_or("python3"),
            &["-c", "import confluent_kafka, kafka, prometheus_client"],
        )
    })
}

/// Runs a script from `tests/clients` and prints its report.
pub fn script(python: &Path, name: &str, arguments: &[&str]) -> Output {
    let output = run(script_command(python, name).args(arguments), b"");
    println!("{}", output.text());
    output
}

/// A command that runs a script from `tests/clients`.
pub fn script_command(python: &Path, name: &str) -> Command {
    let mut command = Command::new(python);
    command.arg("-B").arg(root().join("tests").join("clients").join(name));
    command
}

/// A `java` command with Apache Kafka's tools on the class path. Maven fetches them on first use.
pub fn kafka_tools() -> Option<Command> {
    let mut command = java()?;
    // Tests run in parallel: one fetches while the others wait.
    static FETCHED: OnceLock<bool> = OnceLock::new();
    if !FETCHED.get_or_init(fetch_kafka_tools) {
        return missing("Maven");
    }
    let cache_dir = root().join("target").join("kafka-tools");
    command.arg("-cp").arg(cache_dir.join("libs").join("*"));
    static ARCHIVE: OnceLock<Vec<String>> = OnceLock::new();
    command.args(ARCHIVE.get_or_init(|| {
        let mut java = short_lived_java();
        java.arg("-cp").arg(cache_dir.join("libs").join("*"));
        class_archive::options(java, &cache_dir)
    }));
    Some(command)
}

/// `java` with the broker of a Kafka release, and a logger, on the class path. Fetches them if necessary.
pub(crate) fn kafka_release(version: &str) -> Command {
    let home = root().join("target").join(format!("kafka-{version}"));
    let pom =
        std::fs::read_to_string(root().join("tests/kafka-tools/release.pom.xml")).expect("the template");
    let project = home.join("project");
    let _lock = lock_directory(&project);
    std::fs::write(project.join("pom.xml"), pom.replace("@VERSION@", version)).expect("writing pom.xml");
    assert!(fetch_jars(&project, &home), "Maven is missing");
    let mut command = short_lived_java();
    command.arg("-cp").arg(home.join("libs").join("*"));
    command
}

/// Fetches Apache Kafka's tools if necessary. Returns false if Maven is missing.
fn fetch_kafka_tools() -> bool {
    fetch_jars(&root().join("tests").join("kafka-tools"), &root().join("target").join("kafka-tools"))
}

/// Fetches a Maven project's runtime dependencies into `cache_dir/libs` if necessary. Returns false if Maven
/// is missing.
pub fn fetch_jars(project: &Path, cache_dir: &Path) -> bool {
    let _lock = lock_directory(cache_dir);
    let pom = std::fs::read(project.join("pom.xml")).expect("reading pom.xml");
    // The copy of pom.xml is written last, so it marks a complete download of those versions.
    if std::fs::read(cache_dir.join("pom.xml")).ok().as_ref() != Some(&pom) {
        if !runs_successfully("mvn", &["--version"]) {
            return false;
        }
        // Maven only adds files, and the class path has all of them.
        if cache_dir.join("libs").exists() {
            std::fs::remove_dir_all(cache_dir.join("libs")).expect("removing the jars of other versions");
        }
        let mut maven = Command::new("mvn");
        maven.args(["-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime"]);
        maven.arg(format!("-DoutputDirectory={}", cache_dir.join("libs").display())).current_dir(project);
        run(&mut maven, b"").expect("mvn dependency:copy-dependencies");
        std::fs::write(cache_dir.join("pom.xml"), pom).expect("copying pom.xml to the cache directory");
    }
    true
}

/// Creates a directory if necessary, and locks it against other threads and processes until the drop.
pub(crate) fn lock_directory(path: &Path) -> File {
    let lock = || {
        std::fs::create_dir_all(path)?;
        let directory = File::open(path)?;
        directory.lock().map(|()| directory)
    };
    lock().unwrap_or_else(|why| panic!("cannot lock {}: {why}", path.display()))
}

fn java() -> Option<Command> {
    static INSTALLED: OnceLock<bool> = OnceLock::new();
    if !INSTALLED.get_or_init(|| runs_successfully("java", &["-version"])) {
        return missing("a JDK");
    }
    Some(short_lived_java())
}

/// `java` without the optimizing compiler, whose work does not pay off within a test.
fn short_lived_java() -> Command {
    let mut command = Command::new("java");
    command.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]);
    command
}

/// A client history file, written by a script and validated by the simulator's checkers.
pub struct History(pub PathBuf);

impl History {
    /// Checks the history with `TIDEMARK_SIM` if set, otherwise with `cargo xtask simulate`, which builds the
    /// simulator.
    pub fn check(&self) -> Output {
        let mut command = match std::env::var_os("TIDEMARK_SIM") {
            Some(simulator) => Command::new(simulator),
            None => {
                let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
                cargo.args(["xtask", "simulate"]).current_dir(root());
                cargo
            }
        };
        let output = run(command.arg("check-history").arg(&self.0), b"");
        println!("{}", output.text());
        output
    }
}

fn runs_successfully(program: &str, arguments: &[&str]) -> bool {
    let status = Command::new(program).args(arguments).stdout(Stdio::null()).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}

/// Reports the test as skipped. Panics in CI.
pub(crate) fn missing<T>(what: &str) -> Option<T> {
    let ci = std::env::var("CI").is_ok_and(|value| value == "true");
    assert!(!ci, "{what} is missing, and tests may not be skipped in CI");
    crate::skip::report(&format!("{what} is missing"));
    None
}
