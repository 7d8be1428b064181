//! Startup warnings about settings that have no effect, or probably not the intended one.

use super::file::Property;
use super::redaction::Redaction;
use model::CollectByInsert;
use model::config::{BrokerSettings, Notice, Roles, Scope, shown, table};
use std::collections::{BTreeMap, BTreeSet};

/// Prefixes of the settings that only a controller reads.
const CONTROLLER_PREFIXES: &[&str] = &[
    "auto.leader.rebalance.enable",
    "broker.session.timeout.ms",
    "controller.quota.",
    "delete.topic.enable",
    "leader.imbalance.",
];

/// Prefixes of the settings that only a broker reads. A controller reads the defaults of topics too.
const BROKER_PREFIXES: &[&str] = &[
    "add.partitions.to.txn.",
    "auto.create.topics.enable",
    "broker.rack",
    "group.",
    "offset.metadata.",
    "offsets.",
    "replica.",
    "transaction.",
    "transactional.",
];

/// One warning for each kind of notice, because Kafka's own file has ten settings of one kind.
pub fn grouped(notices: &[Notice]) -> Vec<String> {
    let mut kinds: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for notice in notices {
        kinds.entry(notice.why()).or_default().push(named(notice));
    }
    kinds.into_iter().map(|(why, names)| format!("{why}: {}", names.join(", "))).collect()
}

/// The setting's name, with a suggestion if the name is unknown and close to a known one.
fn named(notice: &Notice) -> String {
    let suggestion = match notice {
        Notice::Unknown(name) => closest_name(Scope::Broker, name),
        _ => None,
    };
    match suggestion {
        Some(suggestion) => format!("{notice} (did you mean {suggestion}?)"),
        None => notice.to_string(),
    }
}

/// The config whose name is closest to a misspelt one, if at most one letter in five differs.
pub fn closest_name(scope: Scope, misspelt: &str) -> Option<&'static str> {
    let distance_max = misspelt.len() / 5;
    let names = table(scope).iter().map(|entry| entry.name);
    // A line of a file may be very long, and the distance takes quadratic time.
    let near = names.filter(|name| name.len().abs_diff(misspelt.len()) <= distance_max);
    let (distance, name) = near.map(|name| (strsim::damerau_levenshtein(misspelt, name), name)).min()?;
    (distance <= distance_max).then_some(name)
}

/// Names the settings that a file sets to several different values.
pub fn repeated(in_file: &[Property], redaction: &Redaction) -> Option<String> {
    let mut values = BTreeMap::new();
    let changes = |Property { name, value, .. }: &&Property| {
        values.insert(name.clone(), value.clone()).is_some_and(|earlier| earlier != *value)
    };
    let names = in_file.iter().filter(changes).map(|property| property.name.as_str());
    let names: BTreeSet<&str> = names.filter(|name| redaction.shows(name)).collect_by_insert();
    warning("settings that the file repeats, of which only the last value is used", names)
}

/// Names the settings whose value contains syntax of a shell or of YAML, which a properties file takes
/// literally.
pub fn literal(settings: &BrokerSettings) -> Option<String> {
    let is_suspect =
        |text: &str| text.starts_with(['"', '\'', '~', '$']) || text.contains("${") || text.contains(" #");
    // A password may contain anything.
    let names = settings.given.iter().filter(|(name, text)| is_suspect(shown(name, text).trim()));
    let names = names.map(|(name, _)| &**name);
    warning("settings in which quotes, ~, $NAME or a # comment are taken as part of the value", names)
}

/// Names the settings that another setting for the same thing takes precedence over.
pub fn superseded(settings: &BrokerSettings) -> Option<String> {
    let synonyms = table(Scope::Topic).iter().map(|entry| entry.synonyms.iter().map(|it| it.name).collect());
    let mut names = Vec::new();
    for mut family in synonyms.chain([vec!["log.dirs", "log.dir"]]) {
        family.retain(|name| settings.given.contains_key(*name));
        names.extend(family.iter().skip(1).map(|name| format!("{name} ({})", family[0])));
    }
    warning("settings that are ignored because the one in brackets is set", names.iter().map(String::as_str))
}

/// Names the settings for a role that the node does not have.
pub fn for_other_role(settings: &BrokerSettings) -> Option<String> {
    let (role, prefixes) = match settings.roles {
        Roles { controller: false, .. } => ("controller", CONTROLLER_PREFIXES),
        Roles { broker: false, .. } => ("broker", BROKER_PREFIXES),
        Roles { .. } => return None,
    };
    let names = settings.given.keys().map(|name| &**name);
    let names = names.filter(|name| prefixes.iter().any(|prefix| name.starts_with(prefix)));
    warning(&format!("settings that are ignored because this node is not a {role}"), names)
}

fn warning<'a>(why: &str, names: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let names: Vec<&str> = names.into_iter().collect();
    (!names.is_empty()).then(|| format!("{why}: {}", names.join(", ")))
}
