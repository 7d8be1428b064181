//! The requests with which the fixtures create topics and set configs.

use protocol::messages::create_topics::*;
use protocol::messages::incremental_alter_configs::*;

/// Creates a topic whose replicas the controller places.
pub fn create(name: &str, partitions: i32, replicas: i16, configs: &[(&str, &str)]) -> CreateTopicsRequest {
    let configs = Vec::from_iter(configs.iter().map(|&(name, value)| (name.into(), value.into())));
    let mut request = ::client::single::create_topic(name, partitions, &configs, 10_000);
    request.topics[0].replication_factor = replicas;
    request
}

/// Creates a topic with one partition on these brokers.
pub fn create_on(name: &str, broker_ids: Vec<i32>) -> CreateTopicsRequest {
    let mut request = create(name, -1, -1, &[]);
    request.topics[0].assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids }];
    request
}

/// Sets configs of a resource, whose `kind` is its `ConfigResource.Type`.
pub fn set_configs((kind, name): (i8, &str), configs: &[(&str, &str)]) -> IncrementalAlterConfigsRequest {
    let set = |name, value| AlterableConfig { name, config_operation: 0, value: Some(value) };
    let configs = configs.iter().map(|&(name, value)| set(name.into(), value.into())).collect();
    let resources = vec![AlterConfigsResource { resource_type: kind, resource_name: name.into(), configs }];
    IncrementalAlterConfigsRequest { resources, validate_only: false }
}
