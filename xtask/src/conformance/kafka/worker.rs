//! A JVM that runs one test after another. `Worker.java` describes the lines that the two sides exchange.

use super::file_error;
use super::java::{JVM_OPTIONS, Java, Test};
use super::results::{Case, Status};
use crate::cargo;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

/// Some tests use fixed ports. When the JVM ends, the kernel kills its nodes and frees their files.
const NAMESPACES: [&str; 5] = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

/// Starts loopback, mounts a tmpfs at `$0`, and runs the other arguments there.
const SETUP: &str =
    r#"PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && mount -t tmpfs tmpfs "$0" && cd "$0" && exec "$@""#;

pub(super) enum Broker {
    Kafka,
    Tidemark(PathBuf),
}

pub(super) struct Worker {
    child: Child,
    lines: Receiver<String>,
    reusable: bool,
}

impl Worker {
    pub(super) fn start(java: &Java, broker: &Broker) -> Result<Worker, String> {
        let scratch = java.state.join("scratch");
        std::fs::create_dir_all(&scratch).map_err(file_error(&scratch))?;
        let mut command = in_namespaces(&scratch)?;
        command.arg("java").args(JVM_OPTIONS).args(["-ea", "-Xmx2g", "-Dfile.encoding=UTF-8"]);
        command.arg(format!("-Djava.io.tmpdir={}", scratch.display()));
        command.arg(format!("-javaagent:{}", java.agent()?.display()));
        let logging = cargo::root().join("tests/conformance/kafka/log4j2.properties");
        command.arg(format!("-Dlog4j2.configurationFile={}", logging.display()));
        match broker {
            Broker::Kafka => command.args(["-cp", &java.kafka_class_path()]),
            Broker::Tidemark(binary) => command
                .args(["-cp", &java.tidemark_class_path()])
                .arg(format!("-Dtidemark.bin={}", binary.display())),
        };
        Worker::spawn(command.arg("tidemark.Worker"))
    }

    pub(super) fn spawn(command: &mut Command) -> Result<Worker, String> {
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = child.map_err(|why| format!("{}: {why}", cargo::command_line(command)))?;
        let stdout = BufReader::new(child.stdout.take().expect("piped above"));
        let (sender, lines) = sync_channel(0);
        std::thread::spawn(move || {
            stdout.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Worker { child, lines, reusable: true })
    }

    /// Runs a test. A timeout or an exit of the JVM is a failed case.
    pub(super) fn run(&mut self, test: &Test, log: &Path, timeout: Duration) -> Vec<Case> {
        let stdin = self.child.stdin.as_mut().expect("piped at the start");
        // The write fails only if the JVM has exited, which the loop reports.
        _ = writeln!(stdin, "{}\t{}\t{}", test.class, test.method, log.display());
        let mut cases = Vec::new();
        self.reusable = false;
        let reason = loop {
            match self.lines.recv_timeout(timeout).as_deref() {
                Ok("done" | "done, with threads left") if cases.is_empty() => {
                    break "JUnit ran nothing".into();
                }
                Ok(line @ ("done" | "done, with threads left")) => {
                    self.reusable = line == "done";
                    return cases;
                }
                Ok(line) => cases.extend(Case::parse(line)),
                Err(RecvTimeoutError::Timeout) => break format!("timeout after {timeout:?}"),
                Err(RecvTimeoutError::Disconnected) => break "the JVM has exited".into(),
            }
        };
        cases.push(Case { status: Status::Failed, reason });
        cases
    }

    /// Whether nothing of the last test is still running.
    pub(super) fn is_reusable(&self) -> bool {
        self.reusable
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

/// A command that runs its further arguments in new namespaces.
fn in_namespaces(scratch: &Path) -> Result<Command, String> {
    let unshare = |user: Option<&str>| {
        let mut command = Command::new("unshare");
        command.args(user).args(NAMESPACES).args(["sh", "-c", SETUP]).arg(scratch);
        command
    };
    let works = |user: &Option<&str>| unshare(*user).arg("true").output().is_ok_and(|it| it.status.success());
    let user = [None, Some("--map-root-user")].into_iter().find(works);
    user.map(unshare).ok_or("Kafka's tests need unshare, ip, and either root or user namespaces".to_string())
}
