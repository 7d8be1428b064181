//! Metrics for the node itself and for its view of the cluster.

use super::Seen;
use super::prometheus::{Kind, Text};
use model::BrokerId;
use protocol::ApiKey;
use runtime::{ANSWERED_WITHIN, Answered, Process};

const LATENCY: &str = "tidemark_request_seconds";

pub(super) fn write(text: &mut Text, seen: &Seen<'_>) {
    let version = env!("CARGO_PKG_VERSION");
    text.family("tidemark_build_info", Kind::Gauge, "The version that runs.");
    text.sample("tidemark_build_info", &[("version", version)], 1);
    let help = "The id of the active controller; -1 while this node hears of none.";
    let controller = seen.controller.unwrap_or(BrokerId::NONE).0;
    text.single("tidemark_active_controller", Kind::Gauge, help, controller);
    let active = seen.image.brokers().filter(|broker| broker.is_active()).count();
    text.single("kafka_brokers", Kind::Gauge, "Brokers that are available.", active);
    let fenced = seen.image.brokers().count() - active;
    text.single(
        "tidemark_brokers_away",
        Kind::Gauge,
        "Brokers that are fenced or on their way down.",
        fenced,
    );
    let without = seen.image.partitions_without_leader().count();
    text.single("tidemark_partitions_offline", Kind::Gauge, "Partitions that nobody leads.", without);
    for counted in &seen.figures.counted {
        text.single(&format!("tidemark_{}_total", counted.name), Kind::Counter, counted.help, counted.total);
    }
    if !seen.figures.answered.is_empty() {
        let help = "From a request's last byte to its answer, waits that the client asked for included.";
        text.family(LATENCY, Kind::Histogram, help);
        seen.figures.answered.iter().for_each(|api| latencies(text, api));
    }
    if let Some(process) = &seen.figures.process {
        write_process(text, process);
    }
}

fn latencies(text: &mut Text, answered: &Answered) {
    let api = match answered.api {
        Some(key) => ApiKey::from_key(key).map_or_else(|| key.to_string(), |api| format!("{api:?}")),
        None => "HTTP".to_owned(),
    };
    let mut so_far = 0;
    for (n, answers) in answered.within.iter().enumerate() {
        so_far += answers;
        let end = ANSWERED_WITHIN.get(n).map_or("+Inf".to_owned(), |nanos| (*nanos as f64 / 1e9).to_string());
        text.sample(&format!("{LATENCY}_bucket"), &[("api", &api), ("le", &end)], so_far);
    }
    text.sample(&format!("{LATENCY}_sum"), &[("api", &api)], answered.nanos as f64 / 1e9);
    text.sample(&format!("{LATENCY}_count"), &[("api", &api)], so_far);
}

fn write_process(text: &mut Text, process: &Process) {
    let Process { resident_bytes, cpu_seconds, descriptors, descriptors_max, started_ms } = process;
    let started = *started_ms as f64 / 1e3;
    text.single("process_resident_memory_bytes", Kind::Gauge, "Memory in use.", resident_bytes);
    text.single("process_cpu_seconds_total", Kind::Counter, "Processor time used.", cpu_seconds);
    text.single("process_open_fds", Kind::Gauge, "Files and sockets that are open.", descriptors);
    text.single("process_max_fds", Kind::Gauge, "How many may be.", descriptors_max);
    text.single("process_start_time_seconds", Kind::Gauge, "When it started, since the Unix epoch.", started);
}
