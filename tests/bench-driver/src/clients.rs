//! Runs the traffic of a workload with the Java client or librdkafka, and measures the brokers meanwhile.
//!
//! `tests/bench/src/traffic.rs` describes the output of both programs.

use super::Programs;
use super::cluster::Cluster;
use super::machine::busy_ticks;
use super::sample::Sample;
use super::usage::{SECONDS_PER_TICK, Usage};
use super::workloads::{Library, Traffic};
use crate::cargo;
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};

/// The time that the traffic runs before a measurement, in which the clients connect and fill their buffers.
pub(super) const RAMP_SECONDS: f64 = 1.0;

/// One run of traffic.
#[derive(Clone, Copy)]
pub(super) struct Task<'a> {
    pub(super) traffic: Traffic,
    pub(super) topic: &'a str,
    pub(super) partitions: u64,
    /// Records per second, or 0 for the maximum rate.
    pub(super) rate: u64,
    pub(super) seconds: u64,
}

/// The client programs. One Java process serves all runs, so that its JIT compiler warms up only once.
#[derive(Default)]
pub(super) struct Clients {
    java: Option<Process>,
}

impl Clients {
    pub(super) fn java_is_running(&self) -> bool {
        self.java.is_some()
    }

    pub(super) fn run(
        &mut self,
        task: Task,
        cluster: &Cluster,
        programs: &Programs,
    ) -> Result<Sample, String> {
        let Task { traffic: Traffic { library, producers, consumers, catch_up }, topic, .. } = task;
        let options = format!(
            "--brokers {} --topic {topic} --partitions {} --producers {producers} --consumers {consumers} \
             --rate {} --ramp-seconds {RAMP_SECONDS} --seconds {}",
            cluster.bootstrap(),
            task.partitions,
            task.rate,
            task.seconds,
        );
        if library == Library::Librdkafka {
            let mut command = Command::new(&programs.generator);
            command.arg("traffic").args(options.split(' '));
            return Process::spawn(command, "librdkafka", programs)?.measure(cluster);
        }
        // After a failure the process is dropped, and the next run starts another.
        let mut java = self.java.take().map_or_else(|| spawn_java("Traffic.java", programs), Ok)?;
        let sample = java.run(&format!("{options} --catch-up {}", u8::from(catch_up)), cluster)?;
        self.java = Some(java);
        Ok(sample)
    }
}

/// Starts a program of `tests/bench/java`.
pub(super) fn spawn_java(source: &str, programs: &Programs) -> Result<Process, String> {
    let jars = programs.java_client.as_ref().ok_or("the Java client needs a JDK (17 or later) and Maven")?;
    let mut command = Command::new("java");
    // The parallel collector has no concurrent threads that would compete with the brokers.
    command.args(["-Xms2g", "-Xmx2g", "-XX:+UseParallelGC", "-cp", jars]);
    command.arg(cargo::root().join("tests/bench/java").join(source));
    Process::spawn(command, "java", programs)
}

/// A client process. Dropping it kills the process.
pub(super) struct Process {
    child: Child,
    stdout: BufReader<ChildStdout>,
    name: &'static str,
    stderr_path: PathBuf,
}

impl Process {
    fn spawn(mut command: Command, name: &'static str, programs: &Programs) -> Result<Process, String> {
        let stderr_path = programs.scratch.join(format!("{name}.err"));
        let stderr = File::create(&stderr_path).map_err(|why| format!("{}: {why}", stderr_path.display()))?;
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr).spawn();
        let mut child = child.map_err(|why| format!("{name}: {why}"))?;
        let stdout = BufReader::new(child.stdout.take().expect("stdout is a pipe"));
        Ok(Process { child, stdout, name, stderr_path })
    }

    /// Measures one run of a program that reads the options of each run from its standard input.
    pub(super) fn run(&mut self, options: &str, cluster: &Cluster) -> Result<Sample, String> {
        let stdin = self.child.stdin.as_mut().expect("stdin is a pipe");
        writeln!(stdin, "{options}").map_err(|_| self.failure())?;
        self.measure(cluster)
    }

    /// Reads the output of one run, and adds the usage of the brokers and the client to its result.
    fn measure(&mut self, cluster: &Cluster) -> Result<Sample, String> {
        let mut usage_at = |marker: &str| {
            while self.line()? != marker {}
            Ok::<_, String>((Usage::of(&cluster.pids())?, Usage::of(&[self.child.id()])?, busy_ticks()))
        };
        let (before, after) = (usage_at("begin")?, usage_at("end")?);
        let (brokers, client) = (after.0.ticks - before.0.ticks, after.1.ticks - before.1.ticks);
        let others = after.2.saturating_sub(before.2 + brokers + client);
        let line = self.line()?;
        let mut result: Value = serde_json::from_str(&line).map_err(|why| format!("{why}: {line}"))?;
        for (key, ticks) in [("broker_cpu", brokers), ("client_cpu", client), ("other_cpu", others)] {
            result[key] = json!(ticks as f64 * SECONDS_PER_TICK);
        }
        result["threads"] = json!(before.0.threads.max(after.0.threads));
        Ok(Sample(result))
    }

    fn line(&mut self) -> Result<String, String> {
        let mut line = String::new();
        match self.stdout.read_line(&mut line) {
            Ok(1..) => Ok(line.trim_end().to_string()),
            _ => Err(self.failure()),
        }
    }

    /// The last message of a process that has exited.
    fn failure(&self) -> String {
        let stderr = fs::read_to_string(&self.stderr_path).unwrap_or_default();
        let last = stderr.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("no reason given");
        format!("{}: {last}", self.name)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
