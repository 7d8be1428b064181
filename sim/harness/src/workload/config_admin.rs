//! Clients that change topic configs during the fault phase, only in ways that preserve the topic's
//! guarantees. The variant that changes one config once is for handwritten scenarios.

use super::topic_admin::initial_configs;
use super::{Client, Session, TOPIC_CONFIGS, code};
use client::CallError;
use protocol::messages::alter_configs::{self, AlterConfigsRequest};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use runtime::Runtime;
use sim_checkers::history::{Call, Reply};
use sim_runtime::random::Stream;
use sim_scenario::scenario::TopicSpec;
use std::collections::BTreeMap;

/// `ConfigSource`: a topic-level override.
pub(super) const DYNAMIC_TOPIC_CONFIG: i8 = 1;
/// `AlterConfigOp`.
const SET: i8 = 0;
const DELETE: i8 = 1;
/// Request timeout, in milliseconds.
const REQUEST_TIMEOUT_MS: u64 = 5_000;
/// The configs that [`choice`] picks from.
const CHANGED: [&str; 6] = [
    "min.insync.replicas",
    "internal.segment.bytes",
    "segment.ms",
    "index.interval.bytes",
    "max.message.bytes",
    "compression.type",
];
const COMPRESSION_TYPES: [&str; 6] = ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"];

pub(super) async fn run(mut client: Client) {
    while let Some(mut session) = Session::open(&mut client).await {
        while !client.over() {
            client.next_operation().await;
            if !tune(&mut client, &mut session).await {
                break;
            }
        }
    }
}

/// Changes one config `at_ms` after the client starts, retrying until it succeeds.
pub(super) async fn set_once(
    mut client: Client,
    topic: &str,
    config: &str,
    value: Option<String>,
    at_ms: u64,
) {
    client.runtime.sleep_until(client.after_ms(at_ms)).await;
    while let Some(mut session) = Session::open(&mut client).await {
        if set(&client, &mut session, topic, config, value.clone()).await == Ok(true) {
            return;
        }
        client.rest_ms(100).await;
    }
}

/// Picks a random config and a valid value.
fn choice(stream: &mut Stream, topic: &TopicSpec) -> (&'static str, String) {
    // A durable topic fsyncs every acknowledged record, so it must lose nothing at any `min.insync.replicas`.
    if topic.durable && topic.replicas > 1 && stream.chance(400_000) {
        return ("min.insync.replicas", stream.between(1, topic.replicas as u64).to_string());
    }
    match stream.below(5) {
        0 => ("internal.segment.bytes", stream.between(2_000, 200_000).to_string()),
        1 => ("segment.ms", stream.between(200, 20_000).to_string()),
        2 => ("index.interval.bytes", stream.between(0, 4096).to_string()),
        3 => ("max.message.bytes", stream.between(500_000, 2_000_000).to_string()),
        _ => ("compression.type", COMPRESSION_TYPES[stream.index(COMPRESSION_TYPES.len())].to_owned()),
    }
}

/// Changes a random config. Returns whether the connection is still usable.
pub(super) async fn tune(client: &mut Client, session: &mut Session) -> bool {
    let Some(topic) = client.stream.pick(&client.context.topics).cloned() else { return true };
    let (name, value) = choice(&mut client.stream, &topic);
    let value = Some(value).filter(|_| client.stream.chance(800_000));
    set(client, session, &topic.name, name, value).await.is_ok()
}

/// Replaces a topic's configs with its initial ones and one random change, through AlterConfigs. Records an
/// operation for each config that a client may have changed. Returns `None` without a response.
pub(super) async fn replace(client: &mut Client, session: &mut Session, topic: &TopicSpec) -> Option<()> {
    let mut configs = BTreeMap::from_iter(initial_configs(topic));
    let (name, value) = choice(&mut client.stream, topic);
    configs.insert(name.to_owned(), value);
    let validate_only = client.stream.chance(200_000);
    let ops = CHANGED.map(|name| {
        let value = configs.get(name).cloned();
        client.invoke(Call::SetConfig { topic: topic.name.clone(), name: name.into(), value })
    });
    let config = |(name, value)| alter_configs::AlterableConfig { name, value: Some(value) };
    let resource = alter_configs::AlterConfigsResource {
        resource_type: TOPIC_CONFIGS,
        resource_name: topic.name.clone(),
        configs: configs.into_iter().map(config).collect(),
    };
    let request = AlterConfigsRequest { resources: vec![resource], validate_only };
    let response = session.call(client, &request, REQUEST_TIMEOUT_MS).await;
    let error_code = response.ok().and_then(|it| Some(it.responses.first()?.error_code));
    for op in ops {
        match error_code {
            _ if validate_only => client.fail(op, "the request only validates"),
            Some(0) => client.ok(op, Reply::Done),
            _ => client.info(op, error_code.map_or("no response".into(), code)),
        }
    }
    error_code.map(drop)
}

/// Sets or removes a topic config and records the operation. Returns whether it succeeded, or an error if the
/// connection failed.
async fn set(
    client: &Client,
    session: &mut Session,
    topic: &str,
    name: &str,
    value: Option<String>,
) -> Result<bool, CallError> {
    let request = alter_request(TOPIC_CONFIGS, topic, &[(name, value.as_deref())]);
    let op = client.invoke(Call::SetConfig { topic: topic.into(), name: name.into(), value });
    let outcome = session.call(client, &request, REQUEST_TIMEOUT_MS).await;
    let response = outcome.inspect_err(|error| client.info(op, error.to_string()))?;
    let result = response.responses.first().map(|result| result.error_code);
    match result {
        Some(0) => client.ok(op, Reply::Done),
        _ => client.info(op, result.map_or("nothing told".into(), code)),
    }
    Ok(result == Some(0))
}

/// Describes a topic's config overrides and records the operation. Returns whether it succeeded.
pub(crate) async fn describe_configs(client: &Client, session: &mut Session, topic: &str) -> bool {
    let op = client.invoke(Call::Configs { topic: topic.to_owned() });
    let request = describe_request(TOPIC_CONFIGS, topic, None);
    match session.call(client, &request, REQUEST_TIMEOUT_MS).await {
        Ok(response) => match response.results.into_iter().next() {
            Some(result) if result.error_code == 0 => {
                let own =
                    result.configs.into_iter().filter(|config| config.config_source == DYNAMIC_TOPIC_CONFIG);
                let configs = own.filter_map(|config| Some((config.name, config.value?))).collect();
                client.ok(op, Reply::Configs { configs });
                return true;
            }
            result => client.info(op, result.map_or("nothing told".into(), |result| code(result.error_code))),
        },
        Err(error) => client.info(op, error.to_string()),
    }
    false
}

/// The request that sets the configs with a value, and deletes the others.
pub(super) fn alter_request(
    resource_type: i8,
    resource: &str,
    configs: &[(&str, Option<&str>)],
) -> IncrementalAlterConfigsRequest {
    let config = |&(name, value): &(&str, Option<&str>)| AlterableConfig {
        name: name.into(),
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.map(String::from),
    };
    let configs = configs.iter().map(config).collect();
    let resources = vec![AlterConfigsResource { resource_type, resource_name: resource.into(), configs }];
    IncrementalAlterConfigsRequest { resources, validate_only: false }
}

/// The request for one config of a resource, or for all.
pub(super) fn describe_request(resource_type: i8, name: &str, key: Option<&str>) -> DescribeConfigsRequest {
    let configuration_keys = key.map(|key| vec![key.into()]);
    let resource = DescribeConfigsResource { resource_type, resource_name: name.into(), configuration_keys };
    DescribeConfigsRequest { resources: vec![resource], ..Default::default() }
}
