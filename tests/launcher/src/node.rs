//! A node of Tidemark or of Apache Kafka: its settings, its files and its successive processes.

use crate::probe::{listens, serves};
use crate::{Error, Process, Signal, read_log};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

/// The ID with which [`Node::format`] formats every directory.
pub const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qk";

/// The program that formats and runs a node.
#[derive(Clone, Debug)]
pub enum Program {
    /// This binary, with the settings as arguments.
    Tidemark(PathBuf),
    /// This binary, with the settings in a file.
    TidemarkWithFile(PathBuf),
    /// These words, which run a JVM with Kafka on its class path. The settings are in a file.
    Kafka(Vec<String>),
}

/// A node. Dropping it kills its process. A change of a public field applies from the next start on.
pub struct Node {
    /// The program that formats and runs it.
    pub program: Program,
    /// The settings as `key=value`. A later one overrides an earlier one.
    pub settings: Vec<String>,
    /// The words before the server's command. They must exec it, so that signals reach the server.
    pub wrapper: Vec<String>,
    /// The timeout of a start and of a clean shutdown. It should detect hangs, not slowness.
    pub timeout: Duration,
    /// The directories that the drop removes.
    pub temporary: Vec<PathBuf>,
    port: u16,
    data: PathBuf,
    /// The last process, which may have exited.
    process: Option<Process>,
    is_up: bool,
}

impl Node {
    /// A node that is down. One of the `settings` must give it a listener on `port`. Its log and its file of
    /// settings are beside the directory `data`, with the extensions `log` and `properties`.
    pub fn new(program: Program, data: PathBuf, port: u16, mut settings: Vec<String>) -> Node {
        settings.insert(0, format!("log.dirs={}", data.display()));
        let (wrapper, temporary, timeout) = (Vec::new(), Vec::new(), Duration::from_secs(60));
        Node { program, settings, wrapper, timeout, temporary, port, data, process: None, is_up: false }
    }

    /// Adds a setting.
    pub fn set(&mut self, setting: &str) {
        self.settings.push(setting.to_owned());
    }

    /// Formats the data directory, with these further options of `kafka-storage format`.
    pub fn format(&self, options: &[&str]) -> Result<(), Error> {
        self.format_for(CLUSTER_ID, options)
    }

    /// Like [`Node::format`], for another cluster.
    pub fn format_for(&self, cluster_id: &str, options: &[&str]) -> Result<(), Error> {
        let mut words = self.words("kafka.tools.StorageTool");
        words.extend(["format".to_owned(), format!("--cluster-id={cluster_id}")]);
        words.extend(self.settings_arguments(Some("--config"))?);
        let cause = match Command::new(&words[0]).args(&words[1..]).args(options).output() {
            Ok(output) if output.status.success() => return Ok(()),
            Ok(output) => {
                let printed = [output.stdout, output.stderr].concat();
                format!("{}\n{}", output.status, String::from_utf8_lossy(&printed))
            }
            Err(why) => why.to_string(),
        };
        Err(Error(format!("{} cannot format {}: {cause}", words[0], self.data.display())))
    }

    /// The server's command, for a caller that adds to it. Writes the program's file of settings, if any.
    pub fn command(&self) -> Result<Command, Error> {
        let words =
            [self.wrapper.clone(), self.words("kafka.Kafka"), self.settings_arguments(None)?].concat();
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]);
        Ok(command)
    }

    /// Starts a process, and does not wait for it.
    pub fn start(&mut self) -> Result<(), Error> {
        self.start_with(|command, log| Process::spawn("the node", command, log))
    }

    /// Like [`Node::start`]. `spawn` gets the server's command and the path of the log.
    pub fn start_with(
        &mut self,
        spawn: impl FnOnce(&mut Command, &Path) -> Result<Process, Error>,
    ) -> Result<(), Error> {
        assert!(!self.is_up, "the node is already running");
        self.process = Some(spawn(&mut self.command()?, &self.log())?);
        self.is_up = true;
        Ok(())
    }

    /// Polls until `is_ready` returns true. Fails if the process exits first.
    pub fn wait_until(&mut self, is_ready: impl FnMut() -> bool) -> Result<(), Error> {
        let timeout = self.timeout;
        self.running().wait_until_ready(timeout, is_ready)
    }

    /// Waits until the port accepts connections.
    pub fn wait_until_listening(&mut self) -> Result<(), Error> {
        let port = self.port;
        self.wait_until(|| listens(port))
    }

    /// Waits until the node responds to a request.
    pub fn wait_until_serving(&mut self) -> Result<(), Error> {
        let port = self.port;
        self.wait_until(|| serves(port))
    }

    /// Fails if the node is up and its process has exited.
    pub fn check(&mut self) -> Result<(), Error> {
        if self.is_up { self.running().check() } else { Ok(()) }
    }

    /// Sends a signal, and leaves the node up.
    pub fn signal(&self, signal: Signal) -> Result<(), Error> {
        self.process.as_ref().filter(|_| self.is_up).expect("the node is running").signal(signal)
    }

    /// Sends SIGTERM and waits for the exit, with any status. A JVM exits with 143 after a clean shutdown.
    pub fn terminate(&mut self) -> Result<ExitStatus, Error> {
        self.end(Process::terminate)
    }

    /// Like [`Node::terminate`], but fails unless the exit code is 0.
    pub fn stop(&mut self) -> Result<(), Error> {
        self.end(Process::stop)
    }

    /// Sends SIGKILL and waits for the exit. Fails if the process had already exited.
    pub fn kill(&mut self) -> Result<(), Error> {
        self.end(|process, _| process.check().map(|()| process.ensure_killed()))
    }

    /// Sends SIGKILL unless the process has exited, and does not wait.
    pub fn send_kill(&mut self) {
        self.process.iter_mut().for_each(Process::send_kill);
    }

    /// Sends SIGKILL unless the process has exited, and waits for the exit.
    pub fn ensure_killed(&mut self) {
        self.process.iter_mut().for_each(Process::ensure_killed);
        self.is_up = false;
    }

    /// Whether the node was started, and has not been stopped or killed since.
    pub fn is_up(&self) -> bool {
        self.is_up
    }

    /// The ID of the last process.
    pub fn pid(&self) -> u32 {
        self.process.as_ref().expect("the node was started").id()
    }

    /// The loopback address with the node's port.
    pub fn addr(&self) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.port).into()
    }

    /// The data directory.
    pub fn data(&self) -> PathBuf {
        self.data.clone()
    }

    /// The file with the stdout and stderr of all processes.
    pub fn log(&self) -> PathBuf {
        self.data.with_extension("log")
    }

    /// The text of the log.
    pub fn output(&self) -> String {
        read_log(&self.log())
    }

    /// Writes the settings as a `server.properties`, and returns its path.
    pub fn settings_file(&self) -> Result<PathBuf, Error> {
        let file = self.data.with_extension("properties");
        std::fs::write(&file, self.settings.join("\n") + "\n").map_err(|why| Error::file(&file, why))?;
        Ok(file)
    }

    /// The binary, or the JVM with Kafka's main `class`.
    fn words(&self, class: &str) -> Vec<String> {
        match &self.program {
            Program::Tidemark(binary) | Program::TidemarkWithFile(binary) => {
                vec![binary.display().to_string()]
            }
            Program::Kafka(java) => [java, &[class.to_owned()][..]].concat(),
        }
    }

    fn settings_arguments(&self, file_option: Option<&str>) -> Result<Vec<String>, Error> {
        Ok(match self.program {
            Program::Tidemark(_) => {
                self.settings.iter().flat_map(|it| ["--set", it]).map(str::to_owned).collect()
            }
            _ => {
                let file = self.settings_file()?.display().to_string();
                file_option.map(str::to_owned).into_iter().chain([file]).collect()
            }
        })
    }

    fn running(&mut self) -> &mut Process {
        self.process.as_mut().filter(|_| self.is_up).expect("the node is running")
    }

    fn end<T>(&mut self, how: impl FnOnce(&mut Process, Duration) -> Result<T, Error>) -> Result<T, Error> {
        let timeout = self.timeout;
        how(self.running(), timeout).inspect(|_| self.is_up = false)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.process = None;
        for directory in &self.temporary {
            let _ = std::fs::remove_dir_all(directory);
        }
    }
}

/// The addresses of these nodes, as a value of `bootstrap.servers`.
pub fn bootstrap<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> String {
    Vec::from_iter(nodes.into_iter().map(|node| node.addr().to_string())).join(",")
}

/// The program and the arguments of a command.
pub fn words(command: &Command) -> Vec<String> {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    words.map(|word| word.display().to_string()).collect()
}

#[cfg(test)]
#[path = "node_test.rs"]
mod tests;
