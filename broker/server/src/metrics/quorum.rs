//! Metrics for the controller and for this node's replica of the metadata log, with Strimzi's names.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::MetricsWriter;
use crate::context::Context;
use model::BrokerId;
use model::time::Duration;
use raft::RoleName;

/// Timeout for the metadata task, which does not respond while its disk is full or stalls.
const QUORUM_TIMEOUT: Duration = Duration::from_millis(500);

/// As in Kafka, every controller reports these, and a node that is only a broker does not.
pub(super) fn write_controller(text: &mut MetricsWriter, context: &Context) {
    if !context.settings.roles.controller {
        return;
    }
    let image = context.image();
    let is_active = context.metadata.leadership().active() == Some(context.settings.node_id);
    let fenced = image.brokers().filter(|broker| broker.fenced).count();
    let gauges = [
        (
            "kafka_controller_kafkacontroller_activecontrollercount",
            "1 on the active controller.",
            is_active.into(),
        ),
        (
            "kafka_controller_kafkacontroller_activebrokercount",
            "Brokers that are not fenced.",
            image.brokers().count() - fenced,
        ),
        ("kafka_controller_kafkacontroller_fencedbrokercount", "Fenced brokers.", fenced),
        (
            "kafka_controller_kafkacontroller_globaltopiccount",
            "Topics in the cluster.",
            image.topics().count(),
        ),
        (
            "kafka_controller_kafkacontroller_globalpartitioncount",
            "Partitions in the cluster.",
            image.topics().map(|topic| topic.partitions.len()).sum(),
        ),
        (
            "kafka_controller_kafkacontroller_offlinepartitionscount",
            "Partitions without a leader.",
            image.partitions_without_leader().count(),
        ),
    ];
    for (name, help, value) in gauges {
        text.single(name, Gauge, help, value);
    }
    let name = "kafka_controller_controllerstats_uncleanleaderelections_total";
    let help = "Unclean leader elections by this process as the active controller.";
    text.single(name, Counter, help, context.metadata.unclean_elections());
}

/// Writes nothing if the metadata task does not respond in time.
pub(super) async fn write_raft(text: &mut MetricsWriter, context: &Context) {
    let read = context.metadata.read(|view| {
        let quorum = view.quorum;
        let state = match quorum.role() {
            RoleName::Leader => "leader",
            RoleName::Follower if quorum.config().is_voter() => "follower",
            RoleName::Follower => "observer",
            RoleName::Prospective => "prospective",
            RoleName::Candidate => "candidate",
            RoleName::Unattached | RoleName::Resigned => "unattached",
        };
        (state, quorum.leader(), quorum.epoch(), quorum.high_watermark(), quorum.log().end().0)
    });
    let read = tokio::select! { biased;
        read = read => read,
        () = context.sleep_until(context.now() + QUORUM_TIMEOUT) => None,
    };
    let Some((state, leader, epoch, high_watermark, end)) = read else { return };
    let name = "kafka_server_raftmetrics_current_state";
    text.family(name, Gauge, "1, with this node's role in the metadata quorum.");
    text.sample(name, &[("current_state", state)], 1);
    let help = "ID of the quorum's leader, or -1 if it is unknown.";
    text.single("kafka_server_raftmetrics_current_leader", Gauge, help, leader.unwrap_or(BrokerId::NONE).0);
    text.single("kafka_server_raftmetrics_current_epoch", Gauge, "Epoch of the metadata quorum.", epoch.0);
    let help = "High watermark of the metadata log, or -1 if it is unknown.";
    text.single("kafka_server_raftmetrics_high_watermark", Gauge, help, high_watermark.map_or(-1, |at| at.0));
    text.single("kafka_server_raftmetrics_log_end_offset", Gauge, "End offset of the metadata log.", end.0);
}
