//! One run: a cluster in a worker, and the user's commands against it.

use super::arguments::AppArguments;
use super::ended::{Ended, OTHER_OUTPUT, RunDir};
use super::process_group::{self, ProcessGroup, is_interrupted};
use super::services::Services;
use super::worker::{Message, Order, Worker};
use super::{INTERRUPTED, POLL_INTERVAL};
use crate::runner::worker::SEED_MAX;
use sim_app::{COMMAND, Notice, Outcome, Phase, Ports, ServiceState, Setup, Signal, Step};
use std::ffi::OsStr;
use std::process::Command;
use std::time::{Duration, Instant};

/// A failure of `--setup` starts with this.
pub(super) const SETUP: &str = "the setup";

/// A running cluster.
pub(super) struct Run {
    pub(super) ports: Ports,
    /// Set when the cluster has ended.
    pub(super) outcome: Option<Outcome>,
    services: Services,
    /// The name and the last output of each command that has succeeded.
    outputs: Vec<(String, String)>,
    worker: Worker,
    seed: u64,
    began: Instant,
    dir: RunDir,
}

/// Why the steps of a run end early.
enum Stop {
    /// The application has failed, or the cluster has ended by itself.
    Failed(Option<String>),
    /// The run could not take place.
    Error(String),
}

impl From<String> for Stop {
    fn from(why: String) -> Stop {
        Stop::Error(why)
    }
}

/// Runs the commands of `app` once. With a `deadline` it hides their output, and ends by then.
pub(super) fn once(arguments: &AppArguments, deadline: Option<Instant>) -> Result<Ended, String> {
    let mut run = Run::start(arguments.cluster_setup(), true)?;
    let (_, state) = process_group::directory_variable(run.dir.0.path());
    std::fs::create_dir(&state).map_err(|why| format!("{}: {why}", state.display()))?;
    match steps(&mut run, arguments, deadline) {
        Ok(()) => run.finish(None),
        Err(Stop::Failed(why)) => run.finish(why),
        Err(Stop::Error(why)) => {
            run.services.end(&mut run.worker);
            Err(why)
        }
    }
}

fn steps(run: &mut Run, arguments: &AppArguments, deadline: Option<Instant>) -> Result<(), Stop> {
    let (shows, has_services) = (deadline.is_none(), !arguments.services.is_empty());
    let timeout = || {
        let left = deadline.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
        left.min(Duration::from_secs(arguments.timeout.into()))
    };
    if let Some(line) = &arguments.setup {
        run.supervise(SETUP, run.shell(line), timeout(), shows)?;
    }
    run.enter(Phase::Faults)?;
    run.services = Services::new(arguments.services.iter().map(|line| run.shell(line)).collect(), shows);
    for instance in 1..=arguments.all_instances() {
        run.services.signal(instance, Signal::Restart, &mut run.worker)?;
    }
    let await_ready = |run: &mut Run| {
        let Some(line) = &arguments.ready else { return Ok(()) };
        let repeat = run.command(&["sh", "-c", r#"until sh -c "$0"; do sleep 0.1; done"#, line]);
        run.supervise("--ready", repeat, timeout(), false)
    };
    await_ready(run)?;
    if has_services && arguments.ready.is_none() {
        run.await_services(ServiceState::Started, "start", timeout())?;
    }
    run.supervise("the command", run.command(&arguments.command), timeout(), shows)?;
    if has_services {
        run.await_services(ServiceState::CaughtUp, "catch up", timeout())?;
    }
    if has_services || arguments.check.is_some() {
        run.enter(Phase::Healed)?;
        await_ready(run)?;
    }
    arguments
        .check
        .as_ref()
        .map_or(Ok(()), |line| run.supervise("the check", run.shell(line), timeout(), shows))
}

impl Run {
    /// Returns when the cluster is ready.
    pub(super) fn start(setup: Setup, keeps_inputs: bool) -> Result<Run, String> {
        setup.faults.iter().try_for_each(|fault| setup.allows(fault.kind))?;
        let dir = tempfile::Builder::new().prefix("tidemark-sim-").tempdir();
        let dir = dir.map(RunDir).map_err(|why| format!("cannot create a temporary directory: {why}"))?;
        let (seed, began) = (setup.seed, Instant::now());
        let log = keeps_inputs.then(|| dir.input_log().into());
        let worker = Worker::start(&Order::Run { setup, dir: dir.0.path().into(), log })?;
        let (ports, outcome, services, outputs) = Default::default();
        let mut run = Run { ports, outcome, services, outputs, worker, seed, began, dir };
        if let Some(Notice::Ready(ports)) = run.wait()? {
            run.ports = ports;
        }
        Ok(run)
    }

    fn command(&self, words: &[impl AsRef<OsStr>]) -> Command {
        let mut command = Command::new(&words[0]);
        command
            .args(&words[1..])
            .envs(self.ports.variables())
            .env("TIDEMARK_SIM_SEED", self.seed.to_string());
        command.envs([process_group::directory_variable(self.dir.0.path())]);
        command
    }

    fn shell(&self, line: &str) -> Command {
        self.command(&["sh", "-c", line])
    }

    fn await_services(&mut self, state: ServiceState, verb: &str, timeout: Duration) -> Result<(), Stop> {
        self.worker.send(&Order::Step(Step::Await(state)));
        let late = || format!("the services did not {verb} in {} s (--timeout)", timeout.as_secs());
        self.wait_at_most(timeout)?.map(drop).ok_or_else(|| Stop::Failed(Some(late())))
    }

    pub(super) fn enter(&mut self, phase: Phase) -> Result<(), String> {
        self.worker.send(&Order::Step(Step::Enter(phase)));
        self.wait().map(drop)
    }

    pub(super) fn finish(mut self, mut failure: Option<String>) -> Result<Ended, String> {
        self.outputs.extend(self.services.end(&mut self.worker));
        process_group::kill_daemons(self.dir.0.path());
        if let Some(failure) = &mut failure {
            let outputs = self.outputs.iter().filter(|(_, output)| !output.is_empty());
            failure.extend(outputs.map(|(name, output)| format!("{OTHER_OUTPUT}{name}:\n{output}")));
        }
        self.worker.send(&Order::Step(Step::Finish(failure)));
        while self.wait()?.is_some() {}
        let Run { seed, outcome, began, dir, .. } = self;
        Ok(Ended { seed, outcome: outcome.expect("`wait` has seen the end"), time: began.elapsed(), dir })
    }

    /// The next notice, if one comes soon.
    pub(super) fn poll(&mut self) -> Result<Option<Notice>, String> {
        self.services.report_exits(&mut self.worker);
        match self.worker.receive(POLL_INTERVAL) {
            Some(Message::Notice(Notice::Signal(instance, signal))) if instance != COMMAND => {
                let has_effect = self.services.signal(instance, signal, &mut self.worker)?;
                self.worker.send(&Order::Step(Step::Signalled(has_effect)));
            }
            Some(Message::Notice(notice)) => return Ok(Some(notice)),
            Some(Message::Done(outcome)) => self.outcome = Some(outcome?),
            Some(Message::Line(_)) | None => {}
        }
        Ok(None)
    }

    /// Waits for the next notice while no command runs. Returns `None` if the cluster has ended.
    fn wait(&mut self) -> Result<Option<Notice>, String> {
        match self.wait_at_most(SEED_MAX)? {
            None if self.outcome.is_none() => Err("the simulated cluster hangs".into()),
            notice => Ok(notice),
        }
    }

    fn wait_at_most(&mut self, timeout: Duration) -> Result<Option<Notice>, String> {
        let began = Instant::now();
        while self.outcome.is_none() && began.elapsed() < timeout {
            match self.poll()? {
                _ if is_interrupted() => return Err(INTERRUPTED.into()),
                Some(Notice::Signal(..)) => self.worker.send(&Order::Step(Step::Signalled(false))),
                Some(notice) => return Ok(Some(notice)),
                None => {}
            }
        }
        Ok(None)
    }

    /// Runs a command to its end, with the kills and pauses that the cluster asks for.
    fn supervise(
        &mut self,
        name: &str,
        mut command: Command,
        timeout: Duration,
        shows: bool,
    ) -> Result<(), Stop> {
        if self.outcome.is_some() {
            return Err(Stop::Failed(None));
        }
        let (began, mut restarts, mut is_killed) = (Instant::now(), 0.., false);
        let mut start = |worker: &mut Worker| {
            command.env("TIDEMARK_SIM_RESTARTS", restarts.next().unwrap_or(u32::MAX).to_string());
            ProcessGroup::start(&mut command, shows, |group| worker.send(&Order::Guard(COMMAND, Some(group))))
        };
        let mut group = start(&mut self.worker)?;
        let failure = loop {
            if let Some(Notice::Signal(_, signal)) = self.poll()? {
                match signal {
                    Signal::Kill => is_killed = group.kill(),
                    Signal::Restart => (group, is_killed) = (start(&mut self.worker)?, false),
                    Signal::Terminate => group.terminate(),
                    Signal::Pause => group.pause(),
                    Signal::Resume => group.resume(),
                }
                self.worker.send(&Order::Step(Step::Signalled(is_killed || signal != Signal::Kill)));
            }
            match group.status().filter(|_| !is_killed) {
                _ if is_interrupted() => break Err(INTERRUPTED.to_owned()),
                _ if self.outcome.is_some() => break Ok(None),
                Some(status) => break Ok((!status.success()).then(|| format!("failed with {status}"))),
                None if began.elapsed() >= timeout => {
                    break Ok(Some(format!("timed out after {} s (--timeout)", timeout.as_secs())));
                }
                None => {}
            }
        };
        let output = group.end();
        self.worker.send(&Order::Guard(COMMAND, None));
        if let Some(why) = failure? {
            return Err(Stop::Failed(Some(format!("{name} {why}\n{output}"))));
        }
        self.outputs.push((name.into(), output));
        Ok(())
    }
}
