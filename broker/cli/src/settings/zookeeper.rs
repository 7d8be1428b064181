//! Settings from the time of ZooKeeper. They name no controller, so each node with them is a cluster of its
//! own. That suits a single broker, and splits a cluster of several.

use super::listeners::{Given, members, value};

/// The settings that need several brokers if they are above 1.
const REPLICA_COUNTS: [&str; 5] = [
    "default.replication.factor",
    "min.insync.replicas",
    "offsets.topic.replication.factor",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
];

/// The ID that Kafka generates for the first broker without one. Files for a single broker copy it.
const FIRST_GENERATED_ID: i64 = 1001;

/// Whether ZooKeeper is the only way to other nodes that the settings name.
pub fn is_used(given: &Given) -> bool {
    let quorum = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"];
    value(given, "zookeeper.connect").is_some() && quorum.iter().all(|name| value(given, name).is_none())
}

/// The problem and its remedy, if the settings are those of one of several brokers.
pub fn split_cluster(given: &Given) -> Option<String> {
    let number = |name: &str| value(given, name).and_then(|it| it.parse::<i64>().ok());
    let is_later_id = |name: &&str| number(name).is_some_and(|id| id > 1 && id != FIRST_GENERATED_ID);
    let mut signs: Vec<&str> = ["broker.id", "node.id"].into_iter().filter(is_later_id).collect();
    signs.extend(REPLICA_COUNTS.into_iter().filter(|name| number(name).is_some_and(|count| count > 1)));
    let mut advertised = members(value(given, "advertised.listeners").unwrap_or_default());
    if advertised.any(|(_, address)| is_later_broker(address.trim_start_matches('/'))) {
        signs.push("the host in advertised.listeners");
    }
    (is_used(given) && !signs.is_empty()).then(|| {
        format!(
            "zookeeper.connect is set for one of several brokers (see {}), but Tidemark does not use ZooKeeper, so \
             each broker is a separate cluster: give all nodes the same controller.quorum.voters and a \
             CONTROLLER listener, or remove zookeeper.connect if this is the only broker",
            signs.join(", ")
        )
    })
}

/// The warning for settings that may be those of the only broker. Brokers 0 and 1 of one cluster both have
/// such settings.
pub fn single_broker(given: &Given) -> Option<String> {
    let warning = "zookeeper.connect is set, but Tidemark does not use ZooKeeper, so this node is a cluster of its \
                   own: if there are other brokers, give all nodes the same controller.quorum.voters and a \
                   CONTROLLER listener";
    (is_used(given) && split_cluster(given).is_none()).then(|| warning.to_owned())
}

/// Whether the host has a name such as `kafka2` or `broker-3`.
fn is_later_broker(address: &str) -> bool {
    let label = address.split(['.', ':']).next().unwrap_or_default();
    let number = ["kafka", "broker"].iter().find_map(|name| label.strip_prefix(name));
    number
        .and_then(|it| it.trim_start_matches(['-', '_']).parse().ok())
        .is_some_and(|n: u8| (2..10).contains(&n))
}
