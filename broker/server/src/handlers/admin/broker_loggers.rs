//! The BROKER_LOGGER resource of DescribeConfigs and IncrementalAlterConfigs: this node's log level for each
//! module (KIP-412).
//!
//! * Each node describes and changes only its own levels, and changes last until the process ends.
//! * A logger name covers every module with that path prefix, unless a longer name overrides it. `root`
//!   covers all modules. Names use dots, as in Java, because kafka-configs does not accept colons. The
//!   response has the effective level, even if it is inherited.
//! * The changes to one resource apply atomically. The levels are log4j's; FATAL logs only the reason why the
//!   process exits.
//! * As in Kafka, a change needs AlterConfigs on the cluster, or ClusterAction on a controller listener.

use crate::context::Context;
use crate::handlers::common::{
    ListenerType, Outcome, RequestContext, RequestError, check_entry_count, denial, encode,
};
use model::BrokerId;
use model::security::AclOperation;
use protocol::ErrorCode;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, AlterableConfig, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};
use runtime::{LogLevel, Loggers};
use tracing::warn;

/// `ConfigResource.Type` of loggers.
pub(crate) const KIND: i8 = denial::LOGGERS;
/// `ConfigSource` of log levels.
const SOURCE: i8 = 6;
const ROOT: &str = "root";

/// The logger names, sorted after the root: the binary, HTTP, this crate, its modules that log, the crates
/// below it, and the audit log.
const NAMES: &[&str] = &[
    ROOT,
    "tidemark",
    "tidemark_http",
    "tidemark_server",
    "tidemark_server.broker",
    "tidemark_server.cluster",
    "tidemark_server.coordinator_runtime",
    "tidemark_server.groups",
    "tidemark_server.handlers",
    "tidemark_server.inspection",
    "tidemark_server.kraft",
    "tidemark_server.network",
    "tidemark_server.registry",
    "tidemark_server.remote_log_manager",
    "tidemark_server.remote_tier",
    "tidemark_server.replication",
    "tidemark_server.security",
    "tidemark_server.security.audit",
    "tidemark_server.shard",
    "tidemark_server.share",
    "tidemark_server.storage",
    "tidemark_server.support",
    "tidemark_server.telemetry",
    "tidemark_server.transactions",
];

const LEVELS: [(&str, LogLevel); 6] = [
    ("DEBUG", LogLevel::Debug),
    ("ERROR", LogLevel::Error),
    ("FATAL", LogLevel::Fatal),
    ("INFO", LogLevel::Info),
    ("TRACE", LogLevel::Trace),
    ("WARN", LogLevel::Warn),
];

/// An error code and Kafka's message for it.
type LoggerError = (ErrorCode, String);

/// A module path and its new level. `None` removes the module's own level.
type LevelChange = (String, Option<LogLevel>);

/// The levels of the requested loggers. `name` must be the ID of this node, `me`.
pub(crate) fn describe(
    loggers: Option<&dyn Loggers>,
    me: BrokerId,
    name: &str,
    is_requested: &dyn Fn(&str) -> bool,
) -> Result<Vec<DescribeConfigsResourceResult>, LoggerError> {
    let why = match name.parse::<i32>() {
        Ok(id) if id == me.0 => {
            let loggers = loggers.ok_or_else(no_loggers_error)?;
            let requested = NAMES.iter().filter(|name| is_requested(name));
            return Ok(requested.map(|name| config_result(loggers, name)).collect());
        }
        Ok(_) => format!("Unexpected broker id, expected {me} but received {name}"),
        Err(_) if name.is_empty() => "Broker id must not be empty".to_owned(),
        Err(_) => format!("Broker id must be an integer, but it is: {name}"),
    };
    Err((ErrorCode::InvalidRequest, why))
}

fn config_result(loggers: &dyn Loggers, name: &str) -> DescribeConfigsResourceResult {
    let effective = loggers.level(&path(name));
    let (level, _) = LEVELS.iter().find(|(_, level)| *level == effective).expect("all levels have names");
    DescribeConfigsResourceResult {
        name: name.to_owned(),
        value: Some((*level).to_owned()),
        config_source: SOURCE,
        documentation: None,
        ..DescribeConfigsResourceResult::default()
    }
}

/// Whether a request contains only loggers, so that this node serves it without the controller.
pub(crate) fn is_logger_request(request: &IncrementalAlterConfigsRequest) -> bool {
    let resources = &request.resources;
    !resources.is_empty() && resources.iter().all(|resource| resource.resource_type == KIND)
}

pub(crate) fn alter(
    context: &Context,
    request_ctx: &RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.resources.iter().map(|resource| resource.configs.len()))?;
    let operation = match request_ctx.listener_type {
        ListenerType::Broker => AclOperation::AlterConfigs,
        ListenerType::Controller => AclOperation::ClusterAction,
    };
    let response = match request_ctx.access().authorize_cluster(operation) {
        true => respond(context.loggers().as_deref(), context.settings.node_id, request),
        false => denied(request),
    };
    Ok(Outcome::Ready(encode(request_ctx, &response, Vec::new())))
}

fn denied(request: IncrementalAlterConfigsRequest) -> IncrementalAlterConfigsResponse {
    let code = ErrorCode::ClusterAuthorizationFailed;
    let responses = request.resources.into_iter().map(|resource| AlterConfigsResourceResponse {
        error_code: code as i16,
        error_message: denial::message(code),
        resource_type: resource.resource_type,
        resource_name: resource.resource_name,
    });
    IncrementalAlterConfigsResponse { responses: responses.collect(), ..Default::default() }
}

fn respond(
    loggers: Option<&dyn Loggers>,
    me: BrokerId,
    request: IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let validate_only = request.validate_only;
    let alter_resource = |resource: AlterConfigsResource| {
        let done = levels(&resource, me).and_then(|levels| {
            let loggers = loggers.ok_or_else(no_loggers_error)?;
            if !validate_only {
                // Log before the change, because the new levels may suppress this message.
                warn!(?levels, "changing log levels");
                loggers.set(&levels.iter().map(|(path, level)| (&path[..], *level)).collect::<Vec<_>>());
            }
            Ok(())
        });
        let (error, error_message) = match done {
            Ok(()) => (ErrorCode::None, None),
            Err((code, message)) => (code, Some(message)),
        };
        let AlterConfigsResource { resource_type, resource_name, .. } = resource;
        AlterConfigsResourceResponse { error_code: error as i16, error_message, resource_type, resource_name }
    };
    let responses = request.resources.into_iter().map(alter_resource).collect();
    IncrementalAlterConfigsResponse { responses, ..IncrementalAlterConfigsResponse::default() }
}

/// Validates a resource and returns its level changes.
fn levels(resource: &AlterConfigsResource, me: BrokerId) -> Result<Vec<LevelChange>, LoggerError> {
    let name = &resource.resource_name;
    let why = match name.parse::<i32>() {
        Ok(id) if id == me.0 => return resource.configs.iter().map(level).collect(),
        Ok(id) => format!("Unexpected node id. Expected {me}, but received {id}"),
        Err(_) => format!("Node id must be an integer, but it is: {name}"),
    };
    Err((ErrorCode::InvalidRequest, why))
}

/// Validates one config entry and returns its level change.
fn level(config: &AlterableConfig) -> Result<LevelChange, LoggerError> {
    let AlterableConfig { name, config_operation, value } = config;
    let not_here = "is not allowed for the BROKER_LOGGER resource";
    let why = match *config_operation {
        0 | 1 if !NAMES.contains(&name.as_str()) => {
            return Err((ErrorCode::InvalidConfig, format!("Logger {name} does not exist!")));
        }
        0 => {
            let value = value.as_deref().unwrap_or("null");
            if let Some((_, level)) = LEVELS.iter().find(|(known, _)| *known == value) {
                return Ok((path(name), Some(*level)));
            }
            let known = LEVELS.map(|(known, _)| known).join(", ");
            let why = format!("as it is not a supported log level. Valid log levels are {known}");
            let message = format!("Cannot set the log level of {name} to {value} {why}");
            return Err((ErrorCode::InvalidConfig, message));
        }
        1 if name == ROOT => "Removing the log level of the root logger is not allowed".to_owned(),
        1 => return Ok((path(name), None)),
        2 => format!("APPEND operation {not_here}"),
        3 => format!("SUBTRACT operation {not_here}"),
        other => format!("Unknown operation type {other} {not_here}"),
    };
    Err((ErrorCode::InvalidRequest, why))
}

/// Converts a logger name to the module path that [`Loggers`] uses.
fn path(name: &str) -> String {
    if name == ROOT { String::new() } else { name.replace('.', "::") }
}

fn no_loggers_error() -> LoggerError {
    (ErrorCode::InvalidRequest, "This node has no loggers".to_owned())
}

#[cfg(test)]
#[path = "broker_loggers_test.rs"]
mod tests;
