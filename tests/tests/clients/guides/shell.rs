//! Runs the commands of the guides with bash, each as if in its own terminal.

use super::page::{Command, first_missing};
use launcher::{Process, read_log};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tidemark_tests::run;

/// Timeout for every wait. It detects hangs, not slowness.
const DEADLINE: Duration = Duration::from_secs(60);
/// The wait before a command is repeated.
const INTERVAL: Duration = Duration::from_millis(50);

/// With these options, an HTTP error fails curl, and curl prints what it would print on a terminal.
const CURLRC: &str = "fail-with-body\nno-progress-meter\n";

/// A user's home directory, and the commands that are running in it.
pub struct Shell {
    running: Vec<Started>,
    /// It contains `home`, and the output of each command.
    dir: TempDir,
    /// The value of `PATH`.
    path: String,
    commands: usize,
}

struct Started {
    text: String,
    process: Process,
    log: PathBuf,
}

impl Shell {
    /// The programs in `programs` hide those of the system.
    pub fn new(dir: TempDir, programs: &Path) -> Shell {
        std::fs::create_dir(dir.path().join("home")).expect("creating the home directory");
        std::fs::write(dir.path().join("home/.curlrc"), CURLRC).expect("writing .curlrc");
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap_or_default());
        Shell { running: Vec::new(), dir, path, commands: 0 }
    }

    /// Copies the contents of a directory into the home directory.
    pub fn copy_home_from(&self, source: &Path) {
        let mut copy = std::process::Command::new("cp");
        run(copy.arg("-R").arg(source.join(".")).arg(self.dir.path().join("home")), b"").expect("cp");
    }

    /// Runs a command until it has exited as expected or, if it keeps running, has printed its output.
    pub fn run(&mut self, command: &Command) -> Result<(), String> {
        let began = Instant::now();
        loop {
            let mut started = self.start(&command.text)?;
            let has_printed = |log: &Path| first_missing(&command.output, &read_log(log)).is_none();
            if command.keeps_running {
                started.process.wait_until_ready(DEADLINE, || has_printed(&started.log))?;
                self.running.push(started);
                break;
            }
            let status = started.process.wait(DEADLINE)?;
            let result = match status.code() == Some(command.exit_code) {
                true => started.check_output(&command.output),
                false => Err(started.failure(&format!("did not exit with {}: {status}", command.exit_code))),
            };
            if result.is_ok() || !command.is_repeated || began.elapsed() > DEADLINE {
                break result?;
            }
            std::thread::sleep(INTERVAL);
        }
        println!("{:5} ms  {}", began.elapsed().as_millis(), command.text.lines().next().unwrap_or_default());
        Ok(())
    }

    /// The number of commands that are running.
    pub fn running(&self) -> usize {
        self.running.len()
    }

    /// Presses Ctrl-C for the latest running command that contains `text`.
    pub fn interrupt(&mut self, text: &str, prints: Option<&str>) -> Result<(), String> {
        let at = self.running.iter().rposition(|started| started.text.contains(text));
        let mut started = self.running.remove(at.ok_or(format!("no running command contains `{text}`"))?);
        started.interrupt(prints)
    }

    /// Presses Ctrl-C for all running commands but the first `kept`, starting with the latest.
    pub fn interrupt_after(&mut self, kept: usize) -> Result<(), String> {
        self.running.drain(kept..).rev().try_for_each(|mut started| started.interrupt(None))
    }

    fn start(&mut self, text: &str) -> Result<Started, String> {
        self.commands += 1;
        let (home, log) = (self.dir.path().join("home"), self.dir.path().join(self.commands.to_string()));
        // A test that a script runs in the background inherits an ignored SIGINT.
        let mut bash = std::process::Command::new("env");
        bash.args(["--default-signal=INT", "bash", "-o", "pipefail", "-c", text]).process_group(0);
        bash.env_clear().env("PATH", &self.path).env("HOME", &home).current_dir(&home);
        Ok(Started {
            text: text.to_owned(),
            process: Process::spawn(&format!("`{text}`"), &mut bash, &log)?,
            log,
        })
    }
}

impl Started {
    /// Sends SIGINT to the command's process group, as a terminal does. The command must still be running.
    /// It must then print the line `prints` or, without one, end without an error.
    fn interrupt(&mut self, prints: Option<&str>) -> Result<(), String> {
        self.process.check()?;
        let group = format!("-{}", self.process.id());
        let sent = std::process::Command::new("kill").args(["-INT", "--", &group]).status();
        assert!(sent.is_ok_and(|status| status.success()), "cannot send SIGINT to `{}`", self.text);
        let status = self.process.wait(DEADLINE)?;
        match (prints, status.code()) {
            // The exit code of a producer depends on whether a line has arrived together with the signal.
            (Some(line), _) => self.check_output(&[line.to_owned()]),
            // A program may also die of the signal, or report it as a shell does.
            (None, Some(0 | 130) | None) => Ok(()),
            (None, Some(_)) => Err(self.failure(&format!("failed after Ctrl-C: {status}"))),
        }
    }

    fn check_output(&self, patterns: &[String]) -> Result<(), String> {
        let missing = first_missing(patterns, &read_log(&self.log));
        missing.map_or(Ok(()), |pattern| Err(self.failure(&format!("did not print `{pattern}`"))))
    }

    fn failure(&self, what: &str) -> String {
        format!("`{}` {what}; its output:\n{}", self.text, read_log(&self.log))
    }
}
