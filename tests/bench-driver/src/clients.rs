//! Runs the traffic of a workload with the Java client or librdkafka, and measures the brokers meanwhile.
//!
//! `tests/bench/src/traffic.rs` describes the output of both programs.

use super::Programs;
use super::cluster::Cluster;
use super::machine::busy_ticks;
use super::sample::Sample;
use super::usage::{SECONDS_PER_TICK, Usage};
use super::workloads::{Library, Traffic};
use crate::{Outcome, cargo, tls};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};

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

    pub(super) fn java_pid(&self) -> Option<u32> {
        self.java.as_ref().map(Process::pid)
    }

    pub(super) fn run(
        &mut self,
        task: Task,
        cluster: &Cluster,
        programs: &Programs,
    ) -> Result<Sample, String> {
        self.run_with(task, &cluster.bootstrap(), programs, |client| client.measure(&cluster.pids()))
    }

    /// Starts the traffic, and lets `measure` read the client's output up to its result.
    pub(super) fn run_with(
        &mut self,
        task: Task,
        brokers: &str,
        programs: &Programs,
        measure: impl FnOnce(&mut Process) -> Result<Sample, String>,
    ) -> Result<Sample, String> {
        let Task { traffic, topic, partitions, rate, seconds } = task;
        let Traffic { producers, consumers, size, ramp_seconds, .. } = traffic;
        let mut options = format!(
            "--brokers {brokers} --topic {topic} --partitions {partitions} --producers {producers} \
             --consumers {consumers} --rate {rate} --ramp-seconds {ramp_seconds} --seconds {seconds} \
             --size {size} --end-to-end {}",
            u8::from(traffic.end_to_end),
        );
        options.extend(traffic.linger_ms.map(|linger| format!(" --linger-ms {linger}")));
        options.extend(traffic.batch_bytes.map(|bytes| format!(" --batch-bytes {bytes}")));
        // An earlier run may have left the file.
        let _ = fs::remove_file(stop_file(programs));
        if traffic.library != Library::Java {
            let name = if traffic.library == Library::Raw { "raw" } else { "traffic" };
            let certificate = tls::certificate(&programs.scratch).display().to_string();
            let mut words: Vec<&str> = [name].into_iter().chain(options.split(' ')).collect();
            if traffic.tls {
                words.extend(["--ca-file", &certificate]);
            }
            return measure(&mut Process::generator(&words, name, programs)?);
        }
        // After a failure the process is dropped, and the next run starts another.
        let mut java = self.java.take().map_or_else(|| spawn_java("Traffic.java", programs), Ok)?;
        java.start(&format!("{options} --catch-up {}", u8::from(traffic.catch_up)))?;
        let sample = measure(&mut java)?;
        self.java = Some(java);
        Ok(sample)
    }
}

/// The file whose creation ends a client's run early.
fn stop_file(programs: &Programs) -> PathBuf {
    programs.scratch.join("stop")
}

/// Ends the current run early.
pub(super) fn stop(programs: &Programs) -> Outcome {
    let path = stop_file(programs);
    fs::write(&path, "").map_err(|why| format!("{}: {why}", path.display()))
}

/// Starts a program of `tests/bench/java`.
pub(super) fn spawn_java(source: &str, programs: &Programs) -> Result<Process, String> {
    let jars = programs.java_client.as_ref().ok_or("the Java client needs a JDK (17 or later) and Maven")?;
    let mut command = Command::new("java");
    // The parallel collector has no concurrent threads that would compete with the brokers.
    command.args(["-Xms2g", "-Xmx2g", "-XX:+AlwaysPreTouch", "-XX:+UseParallelGC", "-cp", jars]);
    command.arg(cargo::root().join("tests/bench/java").join(source)).arg(stop_file(programs));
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

    /// Starts the load generator.
    pub(super) fn generator(
        words: &[&str],
        name: &'static str,
        programs: &Programs,
    ) -> Result<Process, String> {
        let mut command = Command::new(&programs.generator);
        command.args(words).arg("--stop-file").arg(stop_file(programs));
        Process::spawn(command, name, programs)
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Measures one run of a program that reads the options of each run from its standard input.
    pub(super) fn run(&mut self, options: &str, cluster: &Cluster) -> Result<Sample, String> {
        self.start(options)?;
        self.measure(&cluster.pids())
    }

    fn start(&mut self, options: &str) -> Outcome {
        let stdin = self.child.stdin.as_mut().expect("stdin is a pipe");
        writeln!(stdin, "{options}").map_err(|_| self.failure())
    }

    /// Reads the output of one run, and adds the usage of the brokers and the client to its result.
    pub(super) fn measure(&mut self, brokers: &[u32]) -> Result<Sample, String> {
        let mut usage_at = |marker: &str| {
            self.wait_for(marker)?;
            Ok::<_, String>((Usage::of(brokers)?, Usage::of(&[self.pid()])?, busy_ticks()))
        };
        let (before, after) = (usage_at("begin")?, usage_at("end")?);
        let (brokers, client) = (after.0.ticks - before.0.ticks, after.1.ticks - before.1.ticks);
        let others = after.2.saturating_sub(before.2 + brokers + client);
        let mut result = self.result()?;
        for (key, ticks) in [("broker_cpu", brokers), ("client_cpu", client), ("other_cpu", others)] {
            result[key] = json!(ticks as f64 * SECONDS_PER_TICK);
        }
        result["threads"] = json!(before.0.threads.max(after.0.threads));
        Ok(Sample(result))
    }

    /// Skips the output up to a line.
    pub(super) fn wait_for(&mut self, marker: &str) -> Outcome {
        while self.line()? != marker {}
        Ok(())
    }

    /// Parses the next line.
    pub(super) fn result(&mut self) -> Result<Value, String> {
        let line = self.line()?;
        serde_json::from_str(&line).map_err(|why| format!("{why}: {line}"))
    }

    pub(super) fn line(&mut self) -> Result<String, String> {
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
