//! The feature levels that a directory is formatted with: `--release-version` and `--feature` of
//! `kafka-storage format`.

use crate::initial_voters::InitialControllers;
use controller::features::{
    self, ELIGIBLE_LEADER_REPLICAS, GROUP_VERSION, KRAFT_VERSION, METADATA_VERSION, METADATA_VERSION_4_3,
    METADATA_VERSION_MIN, SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION,
};
use model::config::BrokerSettings;
use std::collections::BTreeMap;

/// The names of the supported levels of `metadata.version`, from [`METADATA_VERSION_MIN`] on.
const RELEASES: [&str; 11] = [
    "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0", "4.4-IV0",
    "4.4-IV1", "4.4-IV2",
];

/// Kafka's defaults: a feature, its level, and the `metadata.version` from which that applies.
const DEFAULTS: [(&str, i16, i16); 6] = [
    (ELIGIBLE_LEADER_REPLICAS, 1, 26),
    (GROUP_VERSION, 1, 22),
    (SHARE_VERSION, 1, 28),
    (SHARE_VERSION, 2, 31),
    (STREAMS_VERSION, 1, 29),
    (TRANSACTION_VERSION, 2, 24),
];

/// The levels that the options ask for. The default asks for none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InitialFeatures(BTreeMap<String, i16>);

impl InitialFeatures {
    /// Parses `--release-version` and each `--feature`. Fails for a level that Tidemark does not support.
    pub fn parse(release: Option<&str>, levels: &[String]) -> Result<InitialFeatures, String> {
        let (supported, mut asked) = (features::supported(), BTreeMap::new());
        for argument in levels {
            let pair =
                argument.split_once('=').and_then(|(name, it)| Some((name.trim(), it.trim().parse().ok()?)));
            let (name, level) =
                pair.ok_or_else(|| format!("--feature {argument}: expected NAME=LEVEL with a number"))?;
            let range = supported.get(name).ok_or_else(|| {
                let names: Vec<&str> = supported.keys().map(String::as_str).collect();
                format!("--feature {argument}: the features are {}", names.join(", "))
            })?;
            if !range.contains(level) {
                return Err(format!(
                    "--feature {argument}: the supported levels are {} to {}",
                    range.min, range.max
                ));
            }
            if asked.insert(name.to_owned(), level).is_some() {
                return Err(format!("--feature gives {name} more than once"));
            }
        }
        if let Some(release) = release
            && asked.insert(METADATA_VERSION.to_owned(), release_level(release)?).is_some()
        {
            return Err(format!("give either --release-version or --feature {METADATA_VERSION}"));
        }
        Ok(InitialFeatures(asked))
    }

    /// The levels above 0 in write order, or `None` for those of `features::bootstrap`. The quorum stores
    /// `kraft.version` itself.
    pub(super) fn levels(&self) -> Option<Vec<(&str, i16)>> {
        let metadata = self.0.get(METADATA_VERSION).copied().unwrap_or(METADATA_VERSION_4_3);
        let defaults = DEFAULTS.into_iter().filter(|(_, _, from)| metadata >= *from);
        let mut levels = BTreeMap::new();
        levels.extend(defaults.map(|(name, level, _)| (name, level)));
        levels.extend(self.0.iter().map(|(name, level)| (name.as_str(), *level)));
        levels.retain(|name, level| *level > 0 && ![METADATA_VERSION, KRAFT_VERSION].contains(name));
        (!self.0.is_empty()).then(|| [(METADATA_VERSION, metadata)].into_iter().chain(levels).collect())
    }

    /// The option for the voters that agrees with `kraft.version`, which is 1 exactly if they are dynamic.
    pub(super) fn voters<'a>(
        &self,
        settings: &BrokerSettings,
        option: Option<&'a InitialControllers>,
    ) -> Result<Option<&'a InitialControllers>, String> {
        let is_static = !settings.quorum_voters.is_empty();
        let is_alone = settings.roles.controller && settings.other_controllers().next().is_none();
        match self.0.get(KRAFT_VERSION) {
            Some(0) if !is_static && option.is_some() => Err(format!(
                "--feature {KRAFT_VERSION}=0 needs controller.quorum.voters, in place of --standalone, \
                 --initial-controllers or --no-initial-controllers"
            )),
            Some(1) if is_static => Err(format!(
                "--feature {KRAFT_VERSION}=1 needs dynamic voters: replace controller.quorum.voters with \
                 controller.quorum.bootstrap.servers"
            )),
            Some(1) if option.is_none() && is_alone && settings.controller_listeners.is_empty() => {
                Err(format!(
                    "--feature {KRAFT_VERSION}=1 needs a controller listener: add CONTROLLER://HOST:PORT to listeners"
                ))
            }
            Some(1) if option.is_none() && is_alone => Ok(Some(&InitialControllers::Standalone)),
            _ => Ok(option),
        }
    }
}

/// As in Kafka, `4.1` and `4.1.2` stand for the last level of that release.
fn release_level(release: &str) -> Result<i16, String> {
    let short = release.split('.').take(2).collect::<Vec<_>>().join(".");
    let is_named = |name: &&str| *name == short || name.split('-').next() == Some(&short);
    let at = RELEASES.iter().rposition(is_named).ok_or_else(|| {
        format!(
            "--release-version {release} is not supported: use 4.0 to 4.4, or one of {}",
            RELEASES.join(", ")
        )
    })?;
    Ok(METADATA_VERSION_MIN + at as i16)
}

#[cfg(test)]
#[path = "initial_features_test.rs"]
mod tests;
