//! A node's process: its start, its log, signals and its exit.

use crate::Error;
use rustix::process::{Pid, Signal, kill_process};
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The number of lines that an error quotes from the end of the log.
const QUOTED_LINES: usize = 40;

/// A child process. Dropping it kills the process. Every error quotes the end of its log,
/// and so does the drop during a panic.
pub struct Process {
    child: Child,
    /// The subject of error messages, such as `node 2`.
    name: String,
    log: PathBuf,
}

impl Process {
    /// Starts a process that appends its stdout and stderr to `log`.
    pub fn spawn(name: &str, command: &mut Command, log: &Path) -> Result<Process, Error> {
        Process::start(name, command.stdin(Stdio::null()).stdout(append_to(log)?), log)
    }

    /// Starts Tidemark with `--supervised`. It writes `ready` to the file `stdout` when it serves clients,
    /// and exits when this program does. It has its own process group, so it does not receive Ctrl-C.
    pub fn spawn_supervised(
        name: &str,
        command: &mut Command,
        log: &Path,
        stdout: &Path,
    ) -> Result<Process, Error> {
        let stdout = File::create(stdout).map_err(|why| Error::file(stdout, why))?;
        command.arg("--supervised").stdin(Stdio::piped()).stdout(stdout).process_group(0);
        Process::start(name, command, log)
    }

    fn start(name: &str, command: &mut Command, log: &Path) -> Result<Process, Error> {
        match command.stderr(append_to(log)?).spawn() {
            Ok(child) => Ok(Process { child, name: name.to_owned(), log: log.to_owned() }),
            Err(why) => {
                Err(Error(format!("cannot start {name}: {}: {why}", command.get_program().display())))
            }
        }
    }

    /// The process ID.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// The text of the log.
    pub fn output(&self) -> String {
        read_log(&self.log)
    }

    /// Fails if the process has exited.
    pub fn check(&mut self) -> Result<(), Error> {
        self.status()?.map_or(Ok(()), |status| Err(self.failure(&format!("exited unexpectedly: {status}"))))
    }

    /// Polls until `is_ready` returns true. Fails if the process exits first.
    pub fn wait_until_ready(
        &mut self,
        timeout: Duration,
        mut is_ready: impl FnMut() -> bool,
    ) -> Result<(), Error> {
        self.poll("become ready", timeout, |process| process.check().map(|()| is_ready().then_some(())))
    }

    /// Waits until the process exits.
    pub fn wait(&mut self, timeout: Duration) -> Result<ExitStatus, Error> {
        self.poll("exit", timeout, Process::status)
    }

    /// Sends a signal. Do not call it after another method has reported the exit: the ID may be reused.
    pub fn signal(&self, signal: Signal) -> Result<(), Error> {
        kill_process(Pid::from_child(&self.child), signal)
            .map_err(|why| self.failure(&format!("did not receive {signal:?}: {why}")))
    }

    /// Sends SIGTERM and waits for the exit, with any status. A JVM exits with 143 after a clean shutdown.
    pub fn terminate(&mut self, timeout: Duration) -> Result<ExitStatus, Error> {
        self.check()?;
        self.signal(Signal::TERM)?;
        self.wait(timeout)
    }

    /// Like [`Process::terminate`], but fails unless the exit code is 0.
    pub fn stop(&mut self, timeout: Duration) -> Result<(), Error> {
        let status = self.terminate(timeout)?;
        if status.success() { Ok(()) } else { Err(self.failure(&format!("failed after SIGTERM: {status}"))) }
    }

    /// Sends SIGKILL and waits for the exit. Fails if the process had already exited.
    pub fn kill(mut self) -> Result<(), Error> {
        self.check()?;
        self.ensure_killed();
        Ok(())
    }

    /// Sends SIGKILL unless the process has exited, and does not wait.
    pub fn send_kill(&mut self) {
        let _ = self.child.kill();
    }

    /// Sends SIGKILL unless the process has exited, and waits for the exit.
    pub fn ensure_killed(&mut self) {
        self.send_kill();
        let _ = self.child.wait();
    }

    fn status(&mut self) -> Result<Option<ExitStatus>, Error> {
        self.child.try_wait().map_err(|why| self.failure(&format!("cannot be polled: {why}")))
    }

    fn poll<T>(
        &mut self,
        goal: &str,
        timeout: Duration,
        mut attempt: impl FnMut(&mut Process) -> Result<Option<T>, Error>,
    ) -> Result<T, Error> {
        let began = Instant::now();
        loop {
            match attempt(self)? {
                Some(value) => return Ok(value),
                None if began.elapsed() < timeout => std::thread::sleep(POLL_INTERVAL),
                None => return Err(self.failure(&format!("did not {goal} within {timeout:?}"))),
            }
        }
    }

    fn failure(&self, what: &str) -> Error {
        let log = self.output();
        let is_verbose = |line: &str| line.contains(" TRACE ") || line.contains(" DEBUG ");
        let lines: Vec<&str> = log.lines().filter(|line| !is_verbose(line)).collect();
        let end = lines[lines.len().saturating_sub(QUOTED_LINES)..].join("\n");
        Error(format!("{} {what}; the end of {}:\n{end}", self.name, self.log.display()))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.ensure_killed();
        if std::thread::panicking() {
            eprintln!("── {}", self.failure("has run in the failed test"));
        }
    }
}

/// The output of all processes that have used this log. It is empty before the first start.
pub fn read_log(log: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(log).unwrap_or_default()).into_owned()
}

fn append_to(log: &Path) -> Result<File, Error> {
    File::options().create(true).append(true).open(log).map_err(|why| Error::file(log, why))
}

#[cfg(test)]
#[path = "process_test.rs"]
mod tests;
