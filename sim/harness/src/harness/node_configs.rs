//! Turns a scenario into the inputs of each node's process.

use super::damage::SCRUB_INTERVAL;
use super::{BrokerSpec, Format};
use model::Uuid;
use model::config::{Entry, Scope, table};
use sim_runtime::runtime::NodeHandle;
use sim_scenario::ports::{CONTROLLER_PORT, FORWARDED_PORT, PORT};
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::log_dirs::METADATA_PATH;
use sim_scenario::scenario::security::{listener_name, scram_between_nodes};
use std::net::{IpAddr, SocketAddr};

const RACK_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
/// A broker's file descriptor limit, the default on most systems. It is raised if the scenario's budget
/// exceeds a quarter of it.
const DESCRIPTORS_MAX: u64 = 1024;

/// Gives the machine of node `id` its disks. A node that is only a controller has one.
pub(super) fn add_disks(scenario: &Scenario, id: i32, node: &NodeHandle) {
    let settings = scenario.settings;
    if scenario.broker_ids().contains(&id) {
        let paths = settings.log_dir_paths().iter().skip(usize::from(!settings.separate_metadata_dir));
        paths.for_each(|path| _ = node.add_disk(path));
    }
    if settings.disk_mib > 0 {
        node.disks().iter().for_each(|disk| disk.set_size(settings.disk_mib << 20));
    }
}

/// The inputs of node `id`. `nodes` has the machines of all nodes.
pub(super) fn spec(scenario: &Scenario, nodes: &[NodeHandle], id: i32, ip: IpAddr) -> BrokerSpec {
    let list = |count: usize, entry: &dyn Fn(i32, String) -> String| {
        let nodes = scenario.topology.brokers.iter().zip(nodes).take(count);
        let entries = nodes.map(|(id, node)| entry(*id, format!("{}:{CONTROLLER_PORT}", node.ip())));
        entries.collect::<Vec<_>>().join(",")
    };
    let (params, voters) = (&scenario.brokers, scenario.topology.voters().len());
    let mut configs = scenario.security_configs();
    if !scenario.has_tight_limits() {
        // The default of 300 s is within the long limit, where an election would end a stall and hide it.
        configs.insert("leader.imbalance.check.interval.seconds".into(), "3600".into());
    }
    if !scenario.settings.grows && nodes.len() > 1 {
        // A scenario states its replication. Where it does not, it has Kafka's defaults.
        configs
            .extend(["default.replication.factor", "min.insync.replicas"].map(|it| (it.into(), "1".into())));
    }
    configs.extend(params.configs.clone());
    let advertised = format!("{}://{ip}:{FORWARDED_PORT}", listener_name(&configs));
    let mut set = |key: &str, value: &str| configs.insert(key.into(), value.into());
    set("tidemark.shards", &params.shards.to_string());
    if scenario.has_damage() {
        set(SCRUB_INTERVAL.0, SCRUB_INTERVAL.1);
    }
    let is_dynamic = scenario.has_dynamic_quorum();
    if nodes.len() > 1 {
        set("controller.listener.names", "CONTROLLER");
        set("tidemark.cluster.id", "c2ltdWxhdGVkY2x1c3RlcQ");
        if is_dynamic {
            let controllers = scenario.dynamic_controllers().len();
            set("controller.quorum.bootstrap.servers", &list(controllers, &|_, at| at));
        } else {
            set("controller.quorum.voters", &list(voters, &|id, at| format!("{id}@{at}")));
        }
    }
    if scenario.settings.has_several_disks() && scenario.broker_ids().contains(&id) {
        set("log.dirs", &scenario.settings.log_dir_paths().join(","));
        if scenario.settings.separate_metadata_dir {
            set("metadata.log.dir", METADATA_PATH);
        }
    }
    if params.unreachable.contains(&id) {
        set("advertised.listeners", &advertised);
    }
    if !scenario.broker_ids().contains(&id) {
        set("process.roles", "controller");
    } else if let Some(rack) = scenario.settings.rack(id) {
        set("broker.rack", &rack);
        set("replica.selector.class", RACK_SELECTOR);
    }
    // Only `tidemark format` can store the nodes' first credential, or the initial voters.
    let is_formatted = params.formatted || scram_between_nodes(&params.configs).is_some() || is_dynamic;
    let initial_voter = |id, at| format!("{id}@{at}:{}", Uuid([id as u8; 16]));
    BrokerSpec {
        id,
        listen: SocketAddr::new(ip, PORT),
        extra_listener: None,
        configs,
        format: is_formatted.then_some(Format::New),
        initial_controllers: is_dynamic.then(|| list(voters, &initial_voter)),
        descriptors_max: DESCRIPTORS_MAX.max(4 * scenario.budget.descriptors),
        log_commands: Vec::new(),
    }
}

/// The broker settings for which no node has the default of a real broker.
pub(super) fn overridden(scenario: &Scenario, nodes: &[NodeHandle]) -> Vec<&'static str> {
    let machines = scenario.topology.brokers.iter().zip(nodes);
    let specs = Vec::from_iter(machines.map(|(id, node)| spec(scenario, nodes, *id, node.ip())));
    let is_overridden = |entry: &&Entry| match entry.name {
        // The main function of a simulated broker sets them.
        "listeners" | "log.dirs" => true,
        // The default is a share of the disk's size.
        "tidemark.disk.reserve.bytes" if scenario.settings.disk_mib == 0 => true,
        name => specs
            .iter()
            .all(|spec| spec.configs.get(name).is_some_and(|text| entry.default != Some(text.as_str()))),
    };
    table(Scope::Broker).iter().filter(is_overridden).map(|entry| entry.name).collect()
}
