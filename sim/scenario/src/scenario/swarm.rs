//! The swarm: a distribution in which each seed has its own mix of workloads, configs and faults.
//!
//! The files in `scenarios/swarm` define *features*. A feature is a fragment of a scenario file, with the
//! percentage of seeds that have it. A seed selects features, merges their fragments into a [`Distribution`],
//! and samples that. Leaving most features out of each run finds more bugs than enabling all of them, because
//! one feature often hides the state that another needs.

mod selection;

use super::distribution::{Distribution, Range};
use super::{Scenario, swarm_faults};
use serde::Deserialize;
use sim_runtime::random::Stream;
use std::collections::{BTreeMap, BTreeSet};
use toml::{Table, Value};

/// The name by which commands select the swarm.
pub const SWARM: &str = "swarm";

/// The features of all files.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Swarm {
    #[serde(rename = "feature")]
    features: BTreeMap<String, Feature>,
    /// Features that exclude so many others that they would hardly ever be selected if they could lose.
    #[serde(default)]
    wins_conflicts: BTreeSet<String>,
}

/// What a feature contributes to a small seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Role {
    /// The shape of the cluster, which a small seed draws as a large one does.
    Topology,
    Workload,
    /// Changes the topics and groups of the workloads.
    Administrator,
    Fault,
    Config,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Feature {
    /// The percentage of seeds that select it, before `needs` and `excludes` apply.
    percent: u32,
    /// By default `Fault` if the fragment has faults, and otherwise `Config`.
    role: Option<Role>,
    /// Features without which this one is dropped. Its fragment overrides theirs.
    #[serde(default)]
    needs: Vec<String>,
    /// Features that this one acts on. It is dropped unless the seed has one of them.
    #[serde(default)]
    needs_any: Vec<String>,
    /// Features that cannot be combined with this one. The seed decides which of the two is dropped.
    #[serde(default)]
    excludes: Vec<String>,
    /// The fragment. Tables are merged, `faults` are appended, and other values are replaced.
    #[serde(default)]
    set: Table,
}

impl Swarm {
    /// Parses the files, given as name and text, and checks every feature.
    pub fn from_files(files: &[(String, String)]) -> Result<Swarm, String> {
        let mut swarm = Swarm::default();
        for (file, text) in files {
            let part: Swarm = toml::from_str(text).map_err(|error| format!("{file}: {error}"))?;
            swarm.wins_conflicts.extend(part.wins_conflicts);
            for (name, feature) in part.features {
                if swarm.features.insert(name.clone(), feature).is_some() {
                    return Err(format!("{file}: feature {name} is defined twice"));
                }
            }
        }
        for (name, feature) in &swarm.features {
            if feature.percent > 100 {
                return Err(format!("feature {name} has a percent above 100"));
            }
            let mut others = feature.needs.iter().chain(&feature.needs_any).chain(&feature.excludes);
            if let Some(unknown) = others.find(|other| !swarm.features.contains_key(*other)) {
                return Err(format!("feature {name} refers to the unknown feature {unknown}"));
            }
        }
        if let Some(unknown) = swarm.wins_conflicts.iter().find(|name| !swarm.features.contains_key(*name)) {
            return Err(format!("wins_conflicts has the unknown feature {unknown}"));
        }
        for name in swarm.features.keys() {
            swarm.depth(name, 0).ok_or_else(|| format!("the needs of feature {name} form a cycle"))?;
            let alone = swarm.compose(0, &[name]).map_err(|why| format!("feature {name}: {why}"))?;
            if let Some(config) = alone.unknown_configs().next() {
                return Err(format!("feature {name}: brokers have no config {config}"));
            }
        }
        Ok(swarm)
    }

    /// The names of all features that a seed can select.
    pub fn feature_names(&self) -> impl Iterator<Item = &str> {
        self.features.iter().filter(|(_, feature)| feature.percent > 0).map(|(name, _)| name.as_str())
    }

    /// Whether no feature is disabled.
    pub fn has_all_features(&self) -> bool {
        self.feature_names().count() == self.features.len()
    }

    /// Removes a feature, and so every feature that needs it.
    pub fn disable(&mut self, name: &str) -> Result<(), String> {
        self.set_percent(name, 0)
    }

    /// Lets every seed select a feature. Its needs and conflicts may still drop it.
    pub fn enable(&mut self, name: &str) -> Result<(), String> {
        self.set_percent(name, 100)
    }

    fn set_percent(&mut self, name: &str, percent: u32) -> Result<(), String> {
        let feature =
            self.features.get_mut(name).ok_or_else(|| format!("the swarm has no feature {name}"))?;
        feature.percent = percent;
        Ok(())
    }

    /// The scenario of a seed. It depends only on the features and the seed.
    pub fn sample(&self, seed: u64) -> Result<Scenario, String> {
        let features = self.features(seed);
        let scenario = self.compose(seed, &features).and_then(|distribution| distribution.try_sample(seed));
        let scenario = scenario.map(super::swarm_aim::aim);
        scenario.map_err(|why| format!("swarm seed {seed} ({}): {why}", features.join(", ")))
    }

    /// The length of the longest chain of needs from `name`, or `None` for a cycle. `base` comes before all.
    fn depth(&self, name: &str, visited: usize) -> Option<usize> {
        if visited > self.features.len() {
            return None;
        }
        let least = usize::from(name != "base");
        self.features[name]
            .needs
            .iter()
            .try_fold(least, |depth, need| Some(depth.max(self.depth(need, visited + 1)? + 1)))
    }

    fn compose(&self, seed: u64, features: &[&str]) -> Result<Distribution, String> {
        let mut file = Table::new();
        file.insert("name".into(), SWARM.into());
        file.insert("claim".into(), "No mix of features violates an invariant.".into());
        for name in features {
            let mut fragment = self.features[*name].set.clone();
            let stream = &mut Stream::new(seed, &format!("swarm/{name}/configs"));
            sample_configs(&mut fragment, stream)?;
            for key in ["administrators", "settings"] {
                if let Some(Value::Table(table)) = fragment.get_mut(key) {
                    sample_lists(table, stream, Value::Integer)?;
                }
            }
            merge(&mut file, fragment);
        }
        if let Some(Value::Array(faults)) = file.get_mut("faults") {
            swarm_faults::vary(faults, &mut Stream::new(seed, "swarm/triggers"));
        }
        Distribution::from_toml(&file.to_string())
    }
}

fn merge(into: &mut Table, fragment: Table) {
    for (key, value) in fragment {
        match (into.get_mut(&key), value) {
            (Some(Value::Table(old)), Value::Table(new)) => merge(old, new),
            (Some(Value::Array(old)), Value::Array(new)) if key == "faults" => old.extend(new),
            (_, value) => _ = into.insert(key, value),
        }
    }
}

/// Samples the lists in each `configs` table. A config is a string, also if it is numeric.
fn sample_configs(table: &mut Table, stream: &mut Stream) -> Result<(), String> {
    table.iter_mut().try_for_each(|(key, value)| match value {
        Value::Table(inner) if key == "configs" => sample_lists(inner, stream, |it| it.to_string().into()),
        Value::Table(inner) => sample_configs(inner, stream),
        _ => Ok(()),
    })
}

/// Replaces each list by a sample: log-uniform for `[low, high]`, otherwise one item.
pub(super) fn sample_lists(
    table: &mut Table,
    stream: &mut Stream,
    number: fn(i64) -> Value,
) -> Result<(), String> {
    for (key, value) in table {
        let Value::Array(items) = value else { continue };
        *value = match items[..] {
            [Value::Integer(low @ 0..), Value::Integer(high)] if low <= high => {
                number(Range(low as u64, high as u64).sample_log(stream) as i64)
            }
            [Value::String(_) | Value::Boolean(_), ..] if items.iter().all(|it| it.same_type(&items[0])) => {
                items[stream.index(items.len())].clone()
            }
            _ => return Err(format!("{key} must be a single value, a list of choices or [low, high]")),
        };
    }
    Ok(())
}

#[cfg(test)]
#[path = "swarm_test.rs"]
mod tests;
