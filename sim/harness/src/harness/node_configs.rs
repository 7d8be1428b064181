//! Turns the settings of a run into the configs of one node.

use sim_scenario::scenario::Scenario;
use std::collections::BTreeMap;

const RACK_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// Adds the node's role and rack.
pub(super) fn apply_settings(scenario: &Scenario, node: i32, configs: &mut BTreeMap<String, String>) {
    if !scenario.broker_ids().contains(&node) {
        configs.insert("process.roles".into(), "controller".into());
    } else if let Some(rack) = scenario.settings().rack(node) {
        configs.insert("broker.rack".into(), rack);
        configs.insert("replica.selector.class".into(), RACK_SELECTOR.into());
    }
}
