//! Starts the simulator in a directory of its own, and reads its output.

use crate::client::Cluster;
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

pub const TIMEOUT: Duration = Duration::from_secs(120);

pub fn program() -> Command {
    // Not `CARGO_BIN_EXE_tidemark-sim`: the shell of CI's compiler wrapper drops a name with a hyphen.
    Command::new(std::env::current_exe().unwrap().parent().unwrap().with_file_name("tidemark-sim"))
}

pub struct Simulator {
    pub child: Child,
    pub dir: TempDir,
    stdout: BufReader<ChildStdout>,
    output: String,
}

impl Simulator {
    /// `options` is split at spaces, and `more` is not.
    pub fn start(options: &str, more: &[&str]) -> Simulator {
        let (dir, mut command) = (tempfile::tempdir().unwrap(), program());
        command.args(options.split(' ')).args(more).current_dir(&dir).env("TMPDIR", dir.path());
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        Simulator { stdout: BufReader::new(child.stdout.take().unwrap()), child, dir, output: String::new() }
    }

    /// A cluster with the topic `t`, whose brokers are checked.
    pub fn serve(more: &[&str]) -> (Simulator, Cluster) {
        let mut simulator = Simulator::start("serve --until-stdin-closes --invariants --topic t", more);
        let cluster = Cluster::from_variables(&[(); 3].map(|()| simulator.line()).concat());
        (simulator, cluster)
    }

    pub fn line(&mut self) -> String {
        let from = self.output.len();
        assert!(self.stdout.read_line(&mut self.output).unwrap() > 0, "{}", self.finish(0));
        self.output[from..].into()
    }

    /// Waits for this exit code, and returns stdout and stderr.
    pub fn finish(&mut self, code: i32) -> String {
        drop(self.child.stdin.take());
        self.stdout.read_to_string(&mut self.output).unwrap();
        self.child.stderr.take().unwrap().read_to_string(&mut self.output).unwrap();
        assert_eq!(self.child.wait().unwrap().code(), Some(code), "{}", self.output);
        self.output.clone()
    }

    /// The path of a report or an input log.
    pub fn saved(&self, name: &str) -> String {
        format!("{}/tidemark-sim-reports/{name}", self.dir.path().display())
    }
}

impl Drop for Simulator {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

#[track_caller]
pub fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        match attempt() {
            Some(result) => return result,
            None => assert!(began.elapsed() < TIMEOUT, "timed out"),
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[track_caller]
pub fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing from:\n{text:.5000}");
    }
}
