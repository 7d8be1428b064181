//! One run: a cluster in a worker, and the user's commands against it.

use super::arguments::AppArguments;
use super::process_group::{ProcessGroup, is_interrupted};
use super::worker::{Message, Order, Worker};
use super::{INTERRUPTED, POLL_INTERVAL};
use crate::runner::worker::SEED_MAX;
use sim_app::{Notice, Outcome, Phase, Ports, Setup, Signal, Step};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A failure of `--setup` starts with this.
pub(super) const SETUP: &str = "the setup";
const INPUT_LOG: &str = "inputs";

/// A running cluster.
pub(super) struct Run {
    pub(super) ports: Ports,
    /// Set when the cluster has ended.
    pub(super) outcome: Option<Outcome>,
    worker: Worker,
    seed: u64,
    began: Instant,
    dir: TempDir,
}

/// A run that has ended. Dropping it deletes its files.
pub(super) struct Ended {
    pub(super) seed: u64,
    pub(super) outcome: Outcome,
    pub(super) time: Duration,
    dir: TempDir,
}

impl Ended {
    pub(super) fn input_log(&self) -> PathBuf {
        self.dir.path().join(INPUT_LOG)
    }

    /// Why the run failed, in one line.
    pub(super) fn failure(&self, strict: bool) -> Option<String> {
        let Outcome { failure, findings, violations, .. } = &self.outcome;
        if !violations.is_empty() || findings.iter().any(|finding| finding.is_broker_bug) {
            return Some("the cluster failed, which is no fault of the application".into());
        }
        let finding = findings.first().filter(|_| strict).map(|it| format!("the cluster found {}", it.name));
        failure.as_ref().map(|(_, why)| why.lines().next().unwrap_or_default().into()).or(finding)
    }
}

/// Runs the commands of `app` once. With a `deadline` it hides their output, and ends by then.
pub(super) fn once(arguments: &AppArguments, deadline: Option<Instant>) -> Result<Ended, String> {
    let mut run = Run::start(arguments.cluster_setup(), true)?;
    let state = run.dir.path().join("application");
    std::fs::create_dir(&state).map_err(|why| format!("{}: {why}", state.display()))?;
    let shell = |line: &Option<String>| line.as_ref().map(|line| vec!["sh".into(), "-c".into(), line.into()]);
    let steps = [
        (SETUP, None, shell(&arguments.setup)),
        ("the command", Some(Phase::Faults), Some(arguments.command.clone())),
        ("the check", Some(Phase::Healed), shell(&arguments.check)),
    ];
    for (name, phase, words) in steps {
        let Some(words) = words else { continue };
        phase.map_or(Ok(()), |phase| run.enter(phase))?;
        if run.outcome.is_some() {
            break;
        }
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).envs(run.ports.variables());
        command.env("TIDEMARK_SIM_SEED", run.seed.to_string()).env("TIDEMARK_SIM_DIR", &state);
        let left = deadline.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
        let timeout = left.min(Duration::from_secs(arguments.timeout.into()));
        if let Some(why) = run.supervise(command, timeout, deadline.is_none())? {
            return run.finish(Some(format!("{name} {why}")));
        }
    }
    run.finish(None)
}

impl Run {
    /// Returns when the cluster is ready.
    pub(super) fn start(setup: Setup, keeps_inputs: bool) -> Result<Run, String> {
        let dir = tempfile::Builder::new().prefix("tidemark-sim-").tempdir();
        let dir = dir.map_err(|why| format!("cannot create a temporary directory: {why}"))?;
        let (seed, began) = (setup.seed, Instant::now());
        let log = keeps_inputs.then(|| dir.path().join(INPUT_LOG).into());
        let worker = Worker::start(&Order::Run { setup, dir: dir.path().into(), log })?;
        let mut run = Run { ports: Ports::default(), outcome: None, worker, seed, began, dir };
        if let Some(Notice::Ready(ports)) = run.wait()? {
            run.ports = ports;
        }
        Ok(run)
    }

    pub(super) fn enter(&mut self, phase: Phase) -> Result<(), String> {
        self.worker.send(&Order::Step(Step::Enter(phase)));
        self.wait().map(drop)
    }

    pub(super) fn finish(mut self, failure: Option<String>) -> Result<Ended, String> {
        self.worker.send(&Order::Step(Step::Finish(failure)));
        while self.wait()?.is_some() {}
        let Run { seed, outcome, began, dir, .. } = self;
        Ok(Ended { seed, outcome: outcome.expect("`wait` has seen the end"), time: began.elapsed(), dir })
    }

    /// The next notice, if one comes soon.
    pub(super) fn poll(&mut self) -> Result<Option<Notice>, String> {
        match self.worker.receive(POLL_INTERVAL) {
            Some(Message::Notice(notice)) => return Ok(Some(notice)),
            Some(Message::Done(outcome)) => self.outcome = Some(outcome?),
            Some(Message::Line(_)) | None => {}
        }
        Ok(None)
    }

    /// Waits for the next notice while no command runs. Returns `None` if the cluster has ended.
    fn wait(&mut self) -> Result<Option<Notice>, String> {
        let began = Instant::now();
        while self.outcome.is_none() {
            match self.poll()? {
                _ if is_interrupted() => return Err(INTERRUPTED.into()),
                Some(Notice::Signal(_)) => self.worker.send(&Order::Step(Step::Signalled(false))),
                Some(notice) => return Ok(Some(notice)),
                None if began.elapsed() > SEED_MAX => return Err("the simulated cluster hangs".into()),
                None => {}
            }
        }
        Ok(None)
    }

    /// Runs a command to its end, with the kills and pauses that the cluster asks for. Returns how it failed,
    /// and its last output.
    fn supervise(
        &mut self,
        mut command: Command,
        timeout: Duration,
        shows: bool,
    ) -> Result<Option<String>, String> {
        let (began, mut restarts, mut is_killed) = (Instant::now(), 0.., false);
        let mut start = |worker: &mut Worker| {
            command.env("TIDEMARK_SIM_RESTARTS", restarts.next().unwrap_or(u32::MAX).to_string());
            ProcessGroup::start(&mut command, shows, |group| worker.send(&Order::Guard(Some(group))))
        };
        let mut group = start(&mut self.worker)?;
        let failure = loop {
            if let Some(Notice::Signal(signal)) = self.poll()? {
                match signal {
                    Signal::Kill => is_killed = group.kill(),
                    Signal::Restart => (group, is_killed) = (start(&mut self.worker)?, false),
                    Signal::Pause => group.pause(),
                    Signal::Resume => group.resume(),
                }
                self.worker.send(&Order::Step(Step::Signalled(is_killed || signal != Signal::Kill)));
            }
            match group.status().filter(|_| !is_killed) {
                _ if is_interrupted() => break Err(INTERRUPTED),
                _ if self.outcome.is_some() => break Ok(None),
                Some(status) => break Ok((!status.success()).then(|| format!("failed with {status}"))),
                None if began.elapsed() >= timeout => {
                    break Ok(Some(format!("timed out after {} s (--timeout)", timeout.as_secs())));
                }
                None => {}
            }
        };
        let output = group.end();
        self.worker.send(&Order::Guard(None));
        Ok(failure?.map(|why| format!("{why}\n{output}")))
    }
}
