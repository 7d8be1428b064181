//! Sums up the counts of many runs, and finds what never took effect.

use super::one::CountedResult;
use super::unused_defaults::{OverriddenConfigs, RUNTIME_METHODS};
use sim_checkers::checkers::admin::conformance::REQUIRED_ACLS;
use sim_harness::counts::{self, Category, Counts, SUCCESS, TIMED};
use sim_harness::timeline::line::HARNESS;
use sim_scenario::scenario::swarm::SWARM;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The number of errors without any success from which a client's request counts as never taking effect.
const ERRORS_MIN: u64 = 20;
/// The number of triggers that the details name.
const TRIGGERS_LISTED: usize = 6;
pub(super) const LINE_WIDTH: usize = 110;

/// The requests that clients send in order to get an error, as `KIND` or `KIND/API`.
const MEANT_TO_FAIL: &[&str] = &[
    "auditor.rejections",
    // For a broker that never existed. The harness unregisters a real one.
    "administrators/UnregisterBroker",
    // Any error but a denial shows that a request was authorized.
    "auditor.restricted_user",
    // Only fenced members and members that have left send it.
    "auditor.groups/Heartbeat",
    // The conformance checks send them only for unknown partitions or without the required ACLs.
    "harness/OffsetDelete",
    "harness/TxnOffsetCommit",
    // The marker of an earlier transaction.
    "transactional.producer/WriteTxnMarkers",
];

/// The API whose only response is an error, as on a Kafka broker without a plugin for it.
const NEEDS_PLUGIN: &str = "StreamsGroupTopologyDescriptionUpdate";

/// What took effect in many runs.
#[derive(Debug, Default)]
pub(super) struct Effects {
    counts: Counts,
    /// The harness's errors in the runs that check the required ACLs. That check sends many APIs only if the
    /// broker must deny them, or for a resource that does not exist.
    intended_errors: Counts,
    /// The faults fired and drawn, by kind of source.
    faults: BTreeMap<&'static str, (u64, u64)>,
    swarm_seeds: u64,
    /// The number of swarm seeds with each feature.
    features: BTreeMap<String, u64>,
    overridden: OverriddenConfigs,
}

/// The things of one kind that never took effect.
struct Unreached {
    title: &'static str,
    names: BTreeSet<String>,
}

impl Effects {
    pub(super) fn add(&mut self, run: &CountedResult) {
        self.counts.merge(&run.counts);
        self.overridden.add(&run.counts);
        if run.counts.of(Category::Rules).any(|(rule, _)| rule.ends_with(REQUIRED_ACLS.name())) {
            for (name, errors) in
                run.counts.of(Category::ClientErrors).filter(|it| first_part(it.0) == HARNESS)
            {
                self.intended_errors.add(Category::ClientErrors, name, errors);
            }
        }
        let is_swarm = run.result.name == SWARM;
        let source = match (is_swarm, run.is_variation()) {
            (true, _) => SWARM,
            (_, true) => "variations",
            _ => "named scenarios",
        };
        let total = |category| run.counts.of(category).map(|(_, count)| count).sum::<u64>();
        let (fired, drawn) = self.faults.entry(source).or_default();
        *fired += total(Category::FaultsFired);
        *drawn += total(Category::FaultsDrawn);
        if is_swarm && !run.features.is_empty() {
            self.swarm_seeds += 1;
            run.features.iter().for_each(|name| *self.features.entry(name.clone()).or_default() += 1);
        }
    }

    /// The rates, and what was never reached. `features` are all that the swarm has.
    pub(super) fn describe(&self, features: &[String]) -> Vec<String> {
        if self.counts.is_empty() {
            return Vec::new();
        }
        let mut rates = Vec::from_iter(&self.features);
        rates.sort_by_key(|(_, seeds)| Reverse(**seeds));
        let rates =
            rates.iter().map(|(name, seeds)| format!("{name} {:.1}", percent(**seeds, self.swarm_seeds)));
        let mut lines = wrapped(&format!("features, in percent of {} swarm seeds", self.swarm_seeds), rates);
        let unselected =
            features.iter().filter(|name| self.swarm_seeds > 0 && !self.features.contains_key(*name));
        let others = [
            self.unreached("rules never evaluated", counts::rules(), Category::Rules),
            self.unreached("events never emitted", counts::event_kinds(), Category::Events),
            self.unreached(
                "bucket behaviours without an effect",
                counts::bucket_behaviours(),
                Category::BucketBehaviours,
            ),
            Unreached { title: "features never selected", names: unselected.cloned().collect() },
            Unreached { title: "broker settings whose default no run used", names: self.overridden.names() },
            Unreached {
                title: "runtime methods that are not simulated",
                names: RUNTIME_METHODS.iter().map(|name| name.to_string()).collect(),
            },
        ];
        for Unreached { title, names } in others {
            lines.extend(wrapped(title, names.into_iter()));
        }
        lines.extend(self.describe_faults());
        match self.require_all() {
            Ok(()) => lines.push("every API, kind of client, fault and checker took effect".to_owned()),
            Err(gaps) => lines.extend(gaps.lines().map(str::to_owned)),
        }
        lines
    }

    /// An error if an API, a client, a fault or a checker never took effect.
    pub(super) fn require_all(&self) -> Result<(), String> {
        let lines: Vec<String> =
            self.required().into_iter().flat_map(|it| wrapped(it.title, it.names.into_iter())).collect();
        if lines.is_empty() {
            Ok(())
        } else {
            Err(format!("not everything took effect\n{}", lines.join("\n")))
        }
    }

    /// What a scenario asked for, and its runs did not do.
    pub(super) fn describe_unused(&self) -> impl Iterator<Item = String> {
        self.drawn_without_effect().into_iter().flat_map(|it| wrapped(it.title, it.names.into_iter()))
    }

    fn drawn_without_effect(&self) -> [Unreached; 2] {
        let kinds = |category| self.counts.of(category).map(|(name, _)| first_part(name).to_owned());
        [
            self.unreached("clients without an effect", kinds(Category::Clients), Category::ClientSuccesses),
            self.unreached("faults that never fired", kinds(Category::FaultsDrawn), Category::FaultsFired),
        ]
    }

    fn required(&self) -> [Unreached; 8] {
        let [idle_clients, unfired_faults] = self.drawn_without_effect();
        let always_fails = |api: &String| {
            let responses = |name: &str| self.counts.sum(Category::Responses, name);
            api != NEEDS_PLUGIN && responses(api) > 0 && responses(&format!("{api}/{SUCCESS}")) == 0
        };
        let should_succeed = |name: &str| {
            !MEANT_TO_FAIL.contains(&name)
                && !MEANT_TO_FAIL.contains(&first_part(name))
                && !name.ends_with(NEEDS_PLUGIN)
        };
        let failing = self.counts.of(Category::ClientErrors).filter(|(name, errors)| {
            *errors >= ERRORS_MIN + self.intended_errors.sum(Category::ClientErrors, name)
                && should_succeed(name)
        });
        let failing = failing.map(|(name, _)| name.to_owned());
        let checkers = counts::rules().into_iter().map(|rule| first_part(&rule).to_owned());
        let mut undrawn = self.unreached("faults never drawn", counts::fault_kinds(), Category::FaultsDrawn);
        undrawn
            .names
            .retain(|name| self.counts.sum(Category::FaultsDrawn, &name.replace("link.", "peers.")) == 0);
        [
            undrawn,
            self.unreached("clients never drawn", counts::client_kinds(), Category::Clients),
            self.unreached("APIs without a response", counts::apis(), Category::Responses),
            Unreached {
                title: "APIs that always failed",
                names: counts::apis().into_iter().filter(always_fails).collect(),
            },
            idle_clients,
            self.unreached("client requests that always failed", failing, Category::ClientSuccesses),
            unfired_faults,
            self.unreached("checkers that evaluated no rule", checkers, Category::Rules),
        ]
    }

    /// Those of `expected` that have no count in the category.
    fn unreached(
        &self,
        title: &'static str,
        expected: impl IntoIterator<Item = String>,
        category: Category,
    ) -> Unreached {
        Unreached {
            title,
            names: expected.into_iter().filter(|name| self.counts.sum(category, name) == 0).collect(),
        }
    }

    fn describe_faults(&self) -> Vec<String> {
        let mut triggers: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
        for (name, count) in self.counts.of(Category::FaultsDrawn) {
            let (fired, drawn) = triggers.entry(name.rsplit('/').next().unwrap_or(name)).or_default();
            *fired += self.counts.sum(Category::FaultsFired, name);
            *drawn += count;
        }
        let sum = |all: &BTreeMap<&str, (u64, u64)>| {
            all.values().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1))
        };
        let mut shares = vec![("all", sum(&triggers))];
        triggers.remove(TIMED);
        shares.push(("with an event trigger", sum(&triggers)));
        shares.extend(self.faults.clone());
        shares.retain(|(_, (_, drawn))| *drawn > 0);
        let mut missed = Vec::from_iter(triggers.into_iter().filter(|(_, (fired, drawn))| fired < drawn));
        missed.sort_by_key(|(_, (fired, drawn))| Reverse(drawn - fired));
        missed.truncate(TRIGGERS_LISTED);
        let share = |(name, (fired, drawn)): (&str, (u64, u64))| {
            format!("{name} {fired} of {drawn} ({:.1} %)", percent(fired, drawn))
        };
        let mut lines = wrapped("faults fired", shares.into_iter().map(share));
        lines.extend(wrapped(
            "faults fired on the triggers that missed most often",
            missed.into_iter().map(share),
        ));
        lines
    }
}

fn first_part(name: &str) -> &str {
    name.split_once('/').map_or(name, |(first, _)| first)
}

fn percent(part: u64, whole: u64) -> f64 {
    100.0 * part as f64 / whole as f64
}

/// A title and its items in lines of limited width, or nothing if there is no item.
fn wrapped(title: &str, items: impl Iterator<Item = String>) -> Vec<String> {
    let (mut lines, mut line) = (Vec::new(), format!("{title}:"));
    for item in items {
        if line.len() + item.len() + 2 > LINE_WIDTH {
            lines.push(std::mem::replace(&mut line, " ".to_owned()));
        }
        line += &format!(" {},", item.escape_debug());
    }
    lines.extend(line.strip_suffix(',').map(str::to_owned));
    lines
}

#[cfg(test)]
#[path = "effects_test.rs"]
mod tests;
