//! Runs the seeds of a [`Simulation`], and shrinks and reports its first failure.

use super::{Error, Failure, Simulation, process};
use sim_checkers::checkers::Violation;
use sim_harness::harness::extension::Extension;
use sim_harness::timeline::Timeline;
use sim_runner::SeedResult;
use sim_scenario::scenario::distribution::Distribution;
use sim_scenario::scenario::{Scenario, TopicSpec};
use sim_scenario::shrink::{Verdict, shrink};
use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs;
use std::path::Path;
use std::sync::Arc;

const REPLICAS: usize = 3;
/// The topic of the schema registry, and those that the read-backs create.
const RESERVED_TOPICS: [&str; 4] = ["_schemas", "read-1", "read-2", "read-3"];

impl<S: Default + Send + 'static> Simulation<S> {
    /// Runs the seeds until one fails. It then shrinks that scenario, and writes it and its report.
    ///
    /// The first seed and a failing one run twice, to show that they are deterministic.
    pub fn run(&self) -> Result<(), Error> {
        let invalid = |why| Error::Invalid(format!("invalid scenario: {why}"));
        let distribution = Distribution::from_toml(&self.scenario).map_err(invalid)?;
        if let Some(config) = distribution.unknown_configs().next() {
            return Err(invalid(format!("brokers have no config {config:?}")));
        }
        if self.seeds.is_empty() {
            return Err(Error::Invalid(format!("the range {:?} has no seed", self.seeds)));
        }
        for seed in self.seeds.clone() {
            let scenario =
                Scenario { name: self.name.clone(), ..distribution.try_sample(seed).map_err(invalid)? };
            if let Some(violation) = self.first_violation(&scenario, seed == self.seeds.start)? {
                return self.report(&self.shrink(&scenario, &violation), &violation);
            }
        }
        Ok(())
    }

    /// Runs the scenario that a [`Failure`] has saved, with the current clients and checks.
    pub fn replay(&self, path: impl AsRef<Path>) -> Result<(), Error> {
        let path = path.as_ref();
        let scenario = sim_runner::read_scenario(path).map_err(Error::Invalid)?;
        self.first_violation(&scenario, true)?.map_or(Ok(()), |violation| self.report(&scenario, &violation))
    }

    fn first_violation(&self, scenario: &Scenario, repeats: bool) -> Result<Option<Violation>, Error> {
        self.validate(scenario).map_err(Error::Invalid)?;
        let SeedResult { hash, violations, .. } = self.run_once(scenario, None);
        if repeats || !violations.is_empty() {
            let again = self.run_once(scenario, None);
            if again.hash != hash || again.violations != violations {
                return Err(Error::Nondeterministic(scenario.seed));
            }
        }
        Ok(violations.into_iter().next())
    }

    fn validate(&self, scenario: &Scenario) -> Result<(), String> {
        let is_valid = |name: &str| {
            let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
            name.len() <= 200 && name.chars().all(is_legal) && name.chars().any(|c| c != '.')
        };
        let topics = || self.topics.iter().map(|(name, _)| name);
        if let Some(name) = topics().chain([&self.name]).find(|name| !is_valid(name)) {
            return Err(format!("invalid name {name:?}: use up to 200 letters, digits, '.', '_' and '-'"));
        }
        if let Some((name, _)) = self.topics.iter().find(|(_, partitions)| *partitions < 1) {
            return Err(format!("the topic {name} needs a partition"));
        }
        let of_features =
            [scenario.auditor_topics(), scenario.transactional_topics(), scenario.secured_topics()].concat();
        let mut used =
            BTreeSet::from_iter(scenario.topology.topics.iter().chain(&of_features).map(|it| &it.name));
        let is_reserved = |name: &str| name.starts_with("__") || RESERVED_TOPICS.contains(&name);
        if let Some(name) = topics().find(|name| is_reserved(name) || !used.insert(name)) {
            return Err(format!("the simulation already has a topic {name}"));
        }
        let mut used = BTreeSet::new();
        match self.clients.iter().chain(&self.checks).find(|(name, _)| !used.insert(name)) {
            Some((name, _)) => Err(format!("two clients or checks have the name {name}")),
            None => Ok(()),
        }
    }

    fn run_once(&self, scenario: &Scenario, timeline: Option<Timeline>) -> SeedResult {
        let replicas = scenario.broker_ids().len().min(REPLICAS) as i16;
        let topic = |(name, partitions): &(String, i32)| TopicSpec {
            replicas,
            configs: [("min.insync.replicas".into(), (replicas - 1).max(1).to_string())].into(),
            ..TopicSpec::plain(name, *partitions, true)
        };
        let topics = self.topics.iter().map(topic).collect();
        let programs = [self.clients.clone(), self.checks.clone()];
        // The run creates the state, so that the seed also decides the order of a `HashMap` in it.
        let extension = Box::new(move || {
            let state = Arc::default();
            let bind = |(name, main): (String, _)| process::program(&name, main, Arc::clone(&state));
            let [clients, checks] = programs.map(|all| all.into_iter().map(bind).collect());
            Extension { topics, clients, checks }
        });
        sim_runner::run_extended(scenario, crate::system::run_broker, extension, timeline).result
    }

    fn shrink(&self, scenario: &Scenario, violation: &Violation) -> Scenario {
        let mut attempts = 0..self.shrink_attempts;
        let evaluate = |candidate: &Scenario| match attempts.next() {
            None => Verdict::Stop,
            Some(_) if find_same(self.run_once(candidate, None), violation).is_some() => Verdict::Fails,
            Some(_) => Verdict::Passes,
        };
        shrink(scenario, evaluate, |_, _, _| ()).scenario
    }

    /// Writes the files of a failure, and returns it as the error.
    fn report(&self, scenario: &Scenario, expected: &Violation) -> Result<(), Error> {
        let (seed, faults) = (scenario.seed, scenario.faults.len());
        let [saved, report] =
            ["json", "html"].map(|end| self.output_dir.join(format!("{}-{seed}.{end}", self.name)));
        let failed = |why: &dyn Display| {
            let (what, dir) = (&expected.what, self.output_dir.display());
            Error::Invalid(format!("seed {seed} fails: {what}\n  cannot write its report to {dir}: {why}"))
        };
        let run = |timeline| self.run_once(scenario, Some(timeline));
        let (result, page) = sim_runner::render_report(scenario, &format!(".replay({saved:?})"), &run)
            .map_err(|why| failed(&why))?;
        let violation = find_same(result, expected).ok_or(Error::Nondeterministic(seed))?;
        fs::create_dir_all(&self.output_dir)
            .and_then(|()| fs::write(&saved, scenario.to_json()))
            .and_then(|()| fs::write(&report, page))
            .map_err(|why| failed(&why))?;
        Err(Error::Failed(Box::new(Failure {
            seed,
            violation,
            before_shrinking: expected.clone(),
            faults,
            scenario: saved,
            report,
        })))
    }
}

/// The violation of the same checker whose message starts with the same three words, numbers aside. One
/// check can fail for several reasons, and shrinking must not trade one for another.
fn find_same(result: SeedResult, expected: &Violation) -> Option<Violation> {
    fn start(violation: &Violation) -> impl Iterator<Item = &str> {
        // All messages of `assert_eq!` or `unwrap` start alike, so a panic's whole first line counts.
        let line = violation.what.lines().next().unwrap_or_default();
        let words = if line.starts_with("panicked") { usize::MAX } else { 3 };
        line.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).take(words)
    }
    result.violations.into_iter().find(|it| it.checker == expected.checker && start(it).eq(start(expected)))
}
