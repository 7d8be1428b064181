//! The result of the balancer's last round, for the metrics.

use balancer::{Cluster, Intent, Load, Plan, Presence, Reason};

/// All zero on a standby, and while the balancer has no task.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BalancerStatus {
    /// The moves that have not started, in the order of [`Reason::ALL`].
    pub planned_moves: [u64; Reason::ALL.len()],
    /// The bytes that they copy.
    pub planned_bytes: u64,
    /// The replicas that must leave their broker, and cannot.
    pub blocked_replicas: usize,
    /// The reasons why the plan leaves out a stage or does not reach its goal.
    pub notices: usize,
    /// The largest deviation of a serving broker's bytes from the mean, as a fraction of it.
    pub bytes_deviation: f64,
    /// The same for the number of leaders.
    pub leaders_deviation: f64,
    /// The time that the plan has taken, which the server measures.
    pub plan_seconds: f64,
}

impl BalancerStatus {
    pub(super) fn of(cluster: &Cluster, plan: &Plan, started: &[balancer::Move]) -> BalancerStatus {
        let mut status = BalancerStatus {
            blocked_replicas: plan.blocked.len(),
            notices: plan.notices.len(),
            ..Default::default()
        };
        for planned in &plan.moves {
            status.planned_moves[planned.reason as usize] += 1;
            status.planned_bytes += planned.bytes(cluster);
        }
        for planned in started {
            status.planned_moves[planned.reason as usize] -= 1;
            status.planned_bytes -= planned.bytes(cluster);
        }
        let serving = cluster.brokers.iter().zip(cluster.loads());
        let serving = serving.filter(|(it, _)| it.presence == Presence::Online && it.intent == Intent::Serve);
        let loads: Vec<Load> = serving.map(|(_, load)| load).collect();
        status.bytes_deviation = balancer::deviation(loads.iter().map(|load| load.bytes));
        status.leaders_deviation = balancer::deviation(loads.iter().map(|load| load.leaders));
        status
    }
}
