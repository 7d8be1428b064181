//! Metrics of the balancer. Only the active controller has them.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::MetricsWriter;
use crate::context::Context;
use balancer::Reason;

const RUNNING: &str = "tidemark_balancer_running_moves";
const PLANNED: &str = "tidemark_balancer_planned_moves";
const DEVIATION: &str = "tidemark_balancer_deviation_ratio";
const BROKERS: &str = "tidemark_balancer_brokers";

pub(super) fn write(text: &mut MetricsWriter, context: &Context) {
    if context.metadata.leadership().active() != Some(context.settings.node_id) {
        return;
    }
    let (state, metrics) =
        (context.metadata.committed_image().balancer_state(), context.metadata.balancer_metrics());
    let status = metrics.status.load();
    text.family(RUNNING, Gauge, "Number of the balancer's moves in progress, by reason.");
    for reason in Reason::ALL {
        let running = state.running.iter().filter(|running| running.reason == reason).count();
        text.sample(RUNNING, &[("reason", reason.name())], running);
    }
    text.family(
        PLANNED,
        Gauge,
        "Number of moves in the balancer's last plan that have not started, by reason.",
    );
    for (reason, planned) in Reason::ALL.into_iter().zip(status.planned_moves) {
        text.sample(PLANNED, &[("reason", reason.name())], planned);
    }
    text.single(
        "tidemark_balancer_planned_bytes",
        Gauge,
        "Bytes that those moves will copy.",
        status.planned_bytes,
    );
    let help = "Sizes of the replicas whose moves the balancer has started on this node, in bytes.";
    text.single("tidemark_balancer_started_bytes_total", Counter, help, metrics.started_bytes.get());
    text.single(
        "tidemark_balancer_plan_seconds",
        Gauge,
        "Time that the last plan has taken.",
        status.plan_seconds,
    );
    let help = "Number of lost or drained replicas that the balancer cannot move.";
    text.single("tidemark_balancer_blocked_replicas", Gauge, help, status.blocked_replicas);
    let help = "Number of reasons why the balancer waits or cannot reach its goal.";
    text.single("tidemark_balancer_notices", Gauge, help, status.notices);
    let help =
        "Largest deviation of a broker from the mean, as a fraction of it. 0 while the balancer is off.";
    text.family(DEVIATION, Gauge, help);
    text.sample(DEVIATION, &[("of", "bytes")], status.bytes_deviation);
    text.sample(DEVIATION, &[("of", "leaders")], status.leaders_deviation);
    text.family(BROKERS, Gauge, "Number of brokers that are decommissioned or in maintenance.");
    text.sample(BROKERS, &[("state", "decommissioned")], state.decommissioned.len());
    text.sample(BROKERS, &[("state", "maintenance")], state.maintenance.len());
}
