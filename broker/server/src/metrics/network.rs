//! Metrics for the errors in responses and for the connections of each listener, with Strimzi's names.

use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;
use crate::diagnostics::counts::{ListenerIndex, RequestErrors};
use protocol::ErrorCode;

pub(super) fn write_errors(text: &mut MetricsWriter, errors: &RequestErrors) {
    let name = "kafka_network_requestmetrics_errors_total";
    let help =
        "Errors in responses, one for each partition or other entry that has one. NONE is not counted.";
    text.family(name, MetricType::Counter, help);
    for ((api, code), total) in errors.totals() {
        text.sample(name, &[("request", &format!("{api:?}")), ("error", &kafka_name(code))], total);
    }
}

pub(super) fn write_connections(text: &mut MetricsWriter, context: &Context) {
    let name = "kafka_server_socket_server_metrics_connection_count";
    text.family(name, MetricType::Gauge, "Open connections of the listener, including those for HTTP.");
    let settings = &context.settings;
    let of_broker = (0..).map(ListenerIndex::Broker).zip(&settings.listeners);
    let of_controller = (0..).map(ListenerIndex::Controller).zip(&settings.controller_listeners);
    for (index, listener) in of_broker.chain(of_controller) {
        text.sample(name, &[("listener", &listener.name)], context.diagnostics.listeners.count(index));
    }
}

/// The name of an error in Kafka, such as NOT_LEADER_OR_FOLLOWER.
fn kafka_name(code: ErrorCode) -> String {
    let mut name = String::new();
    for c in format!("{code:?}").chars() {
        if c.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(c.to_ascii_uppercase());
    }
    name
}
