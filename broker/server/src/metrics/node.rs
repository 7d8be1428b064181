//! Metrics for the node itself and for its view of the cluster.

use super::MetricsInputs;
use super::prometheus::{MetricType, MetricsWriter};
use controller::NodeEndpoint;
use model::BrokerId;
use protocol::ApiKey;
use runtime::{LatencyHistogram, Process};

const LATENCY: &str = "tidemark_request_seconds";

pub(super) fn write(text: &mut MetricsWriter, inputs: &MetricsInputs<'_>) {
    let version = env!("CARGO_PKG_VERSION");
    text.family("tidemark_build_info", MetricType::Gauge, "Version of the running binary.");
    text.sample("tidemark_build_info", &[("version", version)], 1);
    let help = "ID of the active controller, or -1 if this node is not in contact with one.";
    let controller = inputs.controller.unwrap_or(BrokerId::NONE).0;
    text.single("tidemark_active_controller", MetricType::Gauge, help, controller);
    let active = inputs.image.brokers().filter(|broker| broker.is_active()).count();
    text.single("kafka_brokers", MetricType::Gauge, "Number of active brokers.", active);
    let help = "1 for this broker while it is not fenced, with the address of its first advertised listener.";
    text.family("kafka_broker_info", MetricType::Gauge, help);
    let registered = inputs.image.broker(inputs.me).filter(|broker| !broker.fenced);
    if let Some(NodeEndpoint { host, port, .. }) = registered.and_then(|broker| broker.endpoints.first()) {
        let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        text.sample("kafka_broker_info", &[("id", &inputs.me.0.to_string()), ("address", &address)], 1);
    }
    let fenced = inputs.image.brokers().count() - active;
    text.single(
        "tidemark_brokers_away",
        MetricType::Gauge,
        "Number of brokers that are fenced or in controlled shutdown.",
        fenced,
    );
    let without = inputs.image.partitions_without_leader().count();
    text.single(
        "tidemark_partitions_offline",
        MetricType::Gauge,
        "Number of partitions without a leader.",
        without,
    );
    for counted in &inputs.metrics_snapshot.counted {
        text.single(
            &format!("tidemark_{}_total", counted.name),
            MetricType::Counter,
            counted.help,
            counted.total,
        );
    }
    if !inputs.metrics_snapshot.answered.is_empty() {
        let help =
            "Time from a request's last byte to its response, including waits that the client requested.";
        text.family(LATENCY, MetricType::Histogram, help);
        inputs.metrics_snapshot.answered.iter().for_each(|api| latencies(text, api));
    }
    if let Some(process) = &inputs.metrics_snapshot.process {
        write_process(text, process);
    }
}

fn latencies(text: &mut MetricsWriter, histogram: &LatencyHistogram) {
    let api = match histogram.api {
        Some(key) => ApiKey::from_key(key).map_or_else(|| key.to_string(), |api| format!("{api:?}")),
        None => "HTTP".to_owned(),
    };
    text.histogram(LATENCY, &[("api", &api)], &histogram.within, histogram.nanos);
}

fn write_process(text: &mut MetricsWriter, process: &Process) {
    let Process { resident_bytes, cpu_seconds, descriptors, descriptors_max, started_ms } = process;
    let started = *started_ms as f64 / 1e3;
    text.single(
        "process_resident_memory_bytes",
        MetricType::Gauge,
        "Resident memory in bytes.",
        resident_bytes,
    );
    text.single("process_cpu_seconds_total", MetricType::Counter, "CPU time used, in seconds.", cpu_seconds);
    text.single("process_open_fds", MetricType::Gauge, "Number of open file descriptors.", descriptors);
    text.single(
        "process_max_fds",
        MetricType::Gauge,
        "Maximum number of open file descriptors.",
        descriptors_max,
    );
    text.single(
        "process_start_time_seconds",
        MetricType::Gauge,
        "Start time of the process, in seconds since the Unix epoch.",
        started,
    );
}
