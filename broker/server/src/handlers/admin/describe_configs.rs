//! DescribeConfigs (key 32): returns the configs of topics, groups, client metrics subscriptions and this
//! broker, with their sources. It also returns the broker's log levels.
//!
//! * Versions 1 to 4. From version 3 on, the response has config types (KIP-569), and documentation on
//!   request.
//! * This broker's ID selects its own configs, and the empty name selects the cluster-wide dynamic defaults.
//!   Another broker's ID gets INVALID_REQUEST, as in Kafka.
//! * A group or subscription without configs has the defaults, whether or not it exists.
//! * A null or empty key list selects all configs. Unknown keys are omitted.
//! * As in Kafka, a value is printed from its parsed form (` +05` as `5`), except the cluster-wide defaults
//!   and the synonyms from a broker's layers, which are returned as they were set. Unknown names in a
//!   broker's file are left out.
//! * Synonyms, if requested, list every layer that sets a config, in order of precedence; the first is the
//!   value's source. As in Kafka, synonyms in hours and minutes are omitted if the one in milliseconds is not
//!   set, and the derived value is reported as a default.
//! * An unset `default.replication.factor` is the factor that a new topic gets now.
//! * The value of a password is null, also in synonyms.
//! * A duplicated resource gets one result, for its first entry.

use super::{broker_loggers, describe_listener_configs};
use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, denial, respond_lazily,
};
use controller::{ClusterImage, ConfigResource, ResourceKind, check_topic_name, shown_default};
use model::CollectByInsert;
use model::config::{
    BrokerSettings, ConfigEntry, ConfigSynonym, Layers, Lookup, Scope, Source, documentation, lookup,
};
use model::security::AclOperation;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsResponse,
    DescribeConfigsResult, DescribeConfigsSynonym,
};
use runtime::Loggers;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: DescribeConfigsRequest,
) -> Result<Outcome, RequestError> {
    let keys = |resource: &DescribeConfigsResource| resource.configuration_keys.as_ref().map_or(0, Vec::len);
    check_entry_count(request.resources.iter().map(keys))?;
    let access = request_ctx.access();
    Ok(respond_lazily(context, request_ctx, move |context| {
        let mut denied = Vec::new();
        request.resources.retain(|DescribeConfigsResource { resource_type, resource_name, .. }| {
            let code =
                denial::of_configs(&access, AclOperation::DescribeConfigs, *resource_type, resource_name);
            denied.extend(code.map(|code| DescribeConfigsResult {
                error_code: code as i16,
                error_message: denial::message(code),
                resource_type: *resource_type,
                resource_name: resource_name.clone(),
                configs: Vec::new(),
            }));
            code.is_none()
        });
        let mut response =
            respond(&context.image(), &context.settings, context.loggers().as_deref(), request);
        response.results.extend(denied);
        response
    }))
}

/// The optional fields that the request asks for.
#[derive(Clone, Copy)]
struct Include {
    synonyms: bool,
    documentation: bool,
}

fn respond(
    image: &ClusterImage,
    settings: &BrokerSettings,
    loggers: Option<&dyn Loggers>,
    request: DescribeConfigsRequest,
) -> DescribeConfigsResponse {
    let include =
        Include { synonyms: request.include_synonyms, documentation: request.include_documentation };
    let mut seen = BTreeSet::new();
    let mut results = Vec::new();
    for resource in request.resources {
        let DescribeConfigsResource { resource_type, resource_name, configuration_keys } = resource;
        if !seen.insert((resource_type, resource_name.clone())) {
            continue;
        }
        let keys: BTreeSet<String> = configuration_keys.into_iter().flatten().collect_by_insert();
        let is_requested = |name: &str| keys.is_empty() || keys.contains(name);
        let described = match resource_type {
            broker_loggers::KIND => {
                broker_loggers::describe(loggers, settings.node_id, &resource_name, &is_requested)
            }
            kind => describe(image, settings, kind, &resource_name).map(|described| {
                let requested = described.entries.iter().filter(|entry| is_requested(entry.name));
                let mut configs: Vec<_> =
                    requested.map(|it| config_result(&described, it, include)).collect();
                if described.scope == Scope::Broker && described.only.is_none() {
                    let Include { synonyms, documentation } = include;
                    let own = describe_listener_configs::results(&described.layers, synonyms, documentation);
                    configs.extend(own.filter(|config| is_requested(&config.name)));
                }
                configs.iter_mut().for_each(|config| show_replication_default(image, config));
                configs
            }),
        };
        let (error_code, error_message, configs) = match described {
            Ok(configs) => (ErrorCode::None, None, configs),
            Err((code, message)) => (code, Some(message), Vec::new()),
        };
        let error_code = error_code as i16;
        results.push(DescribeConfigsResult {
            error_code,
            error_message,
            resource_type,
            resource_name,
            configs,
        });
    }
    DescribeConfigsResponse { results, ..DescribeConfigsResponse::default() }
}

/// Replaces the defaults that depend on the size of the cluster with their present numbers.
fn show_replication_default(image: &ClusterImage, config: &mut DescribeConfigsResourceResult) {
    let synonyms = config.synonyms.iter_mut().map(|synonym| (&mut synonym.value, synonym.source));
    for (value, source) in synonyms.chain([(&mut config.value, config.config_source)]) {
        if config.name == "default.replication.factor" && source == Source::Default.code() {
            *value = Some(image.default_replication_factor().to_string());
        } else if let Some(shown) = value.as_deref().and_then(|text| shown_default(&config.name, text)) {
            *value = Some(shown.to_owned());
        }
    }
}

/// The configs of one resource, and the layers that they come from.
struct ResourceConfigs<'a> {
    layers: Layers<'a>,
    scope: Scope,
    entries: Vec<ConfigEntry>,
    /// The only layer to report, or `None` for all layers.
    only: Option<Source>,
}

impl<'a> ResourceConfigs<'a> {
    fn of_broker(layers: Layers<'a>, entries: Vec<ConfigEntry>, only: Option<Source>) -> ResourceConfigs<'a> {
        ResourceConfigs { layers, scope: Scope::Broker, entries, only }
    }

    /// Describes a resource that has its own configs: a topic, group or subscription.
    fn own(layers: Layers<'a>, scope: Scope) -> ResourceConfigs<'a> {
        ResourceConfigs { layers, scope, entries: layers.own_entries(scope), only: None }
    }
}

fn describe<'a>(
    image: &'a ClusterImage,
    settings: &'a BrokerSettings,
    kind: i8,
    name: &str,
) -> Result<ResourceConfigs<'a>, (ErrorCode, String)> {
    let BrokerSettings { node_id: me, given, .. } = settings;
    let invalid = |message: String| Err((ErrorCode::InvalidRequest, message));
    let Some(kind) = ResourceKind::from_code(kind) else {
        return invalid(format!("Unsupported resource type: {kind}"));
    };
    let resource = ConfigResource { kind, name: Arc::from(name) };
    match kind {
        ResourceKind::Topic => {
            check_topic_name(name).map_err(|error| (ErrorCode::InvalidTopicException, error.message))?;
            if image.topic_named(name).is_none() {
                let code = ErrorCode::UnknownTopicOrPartition;
                return Err((code, code.description().to_owned()));
            }
        }
        ResourceKind::Broker => {
            let layers = image.layers_below(*me, given);
            if name.is_empty() {
                return Ok(ResourceConfigs::of_broker(
                    layers,
                    layers.cluster_entries(),
                    Some(Source::Cluster),
                ));
            }
            check_broker(name, me.0).map_err(|message| (ErrorCode::InvalidRequest, message))?;
            return Ok(ResourceConfigs::of_broker(layers, layers.broker_entries(), None));
        }
        ResourceKind::ClientMetrics if name.is_empty() => {
            return invalid("Client metrics subscription name must not be empty".to_owned());
        }
        ResourceKind::Group if name.is_empty() => {
            return invalid("Group name must not be empty".to_owned());
        }
        ResourceKind::ClientMetrics | ResourceKind::Group => {}
    }
    Ok(ResourceConfigs::own(image.layers_of(&resource, *me, given), kind.scope()))
}

fn check_broker(name: &str, me: i32) -> Result<(), String> {
    let id: i32 = name.parse().map_err(|_| format!("Broker id must be an integer, but it is: {name}"))?;
    if id != me {
        return Err(format!("Unexpected broker id, expected {me} or empty string, but received {name}"));
    }
    Ok(())
}

/// Kafka's broker does not know the settings of its authorizer, so it describes them without type and value.
const AUTHORIZER_CONFIGS: [&str; 2] = ["allow.everyone.if.no.acl.found", "super.users"];

fn config_result(
    described: &ResourceConfigs<'_>,
    config: &ConfigEntry,
    include: Include,
) -> DescribeConfigsResourceResult {
    let ResourceConfigs { layers, scope, only, .. } = described;
    let Lookup::Known(entry) = lookup(*scope, config.name) else { unreachable!("listed from the table") };
    let is_untyped = AUTHORIZER_CONFIGS.contains(&config.name);
    let is_sensitive = config.sensitive || is_untyped;
    let mut synonyms = layers.synonyms(entry);
    synonyms.retain(|synonym| only.is_none_or(|only| synonym.source == only));
    let source = synonyms.first().map_or(Source::Default, |synonym| synonym.source);
    let synonym = |synonym: ConfigSynonym| DescribeConfigsSynonym {
        name: synonym.name.to_owned(),
        value: Some(match synonym.source {
            Source::Topic | Source::Group | Source::ClientMetrics => entry.described(&synonym.value),
            Source::Broker | Source::Cluster | Source::Static | Source::Default => synonym.value,
        })
        .filter(|_| !is_sensitive),
        source: synonym.source.code(),
    };
    let synonyms = if include.synonyms { synonyms.into_iter().map(synonym).collect() } else { Vec::new() };
    DescribeConfigsResourceResult {
        name: config.name.to_owned(),
        value: config
            .value
            .as_ref()
            .filter(|_| !is_untyped)
            .map(|text| if only.is_some() { text.clone() } else { entry.described(text) }),
        read_only: config.read_only,
        config_source: source.code(),
        is_sensitive,
        synonyms,
        config_type: if is_untyped { 0 } else { config.kind.code() },
        documentation: include.documentation.then(|| documentation(entry)),
    }
}

#[cfg(test)]
#[path = "describe_configs_test.rs"]
mod tests;
