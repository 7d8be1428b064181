//! Simulates each pure core alone, as a proptest state machine with a reference model.
//!
//! There is no network, disk or executor: a machine calls its core directly, and the log is a vector.
//! Reloads, compaction, the loss of uncommitted records and skipped time are operations like the requests.
//! Only the shard and the machines of `tests/log-model` run real logs, on a disk in memory.
//!
//! The header of each machine lists its checks, and what its model does not predict.
//!
//! # Timeouts
//!
//! A timeout can fire too early, or too late. The table shows which machine, or which invariant of a cluster
//! run, checks each bound. The machines check theirs across reloads and leader changes. The upper limits of
//! cluster runs apply only without faults.
//!
//! | timeout | not early | not late |
//! |---|---|---|
//! | session, JoinGroup and SyncGroup in a classic group | `classic_groups`, I43 | the same |
//! | session in a consumer, share or streams group | `consumer_groups`, `share_groups`, `streams_groups` | the same |
//! | revocation in a consumer or streams group, while the member sends heartbeats | `rebalance_timeouts` | the same |
//! | session, JoinGroup and SyncGroup of a classic member in a consumer group | `rebalance_timeouts` | the same |
//! | `offsets.retention.minutes` | `offsets`, I46 | the same |
//! | the lock on a share group's record | `share_partition` | the same |
//! | a transaction, also while its producer adds partitions | `transactions`, I49 | the same |
//! | `transactional.id.expiration.ms` | `transactions`, I49 | the same |
//! | a request that waits for the previous transaction | none | `transactions` |
//! | `producer.id.expiration.ms` | `producers`, I45 | the same |
//! | `broker.session.timeout.ms`, `leader.imbalance.check.interval.seconds` | `controller` | the same |
//! | `replica.lag.time.max.ms` | `replica` | the same |
//! | a quorum leader without fetches from a majority | `raft` | `raft`, I32 |
//! | a voter's fetch and election timeouts | none | `raft`; of an election only that it ends |
//! | the wait of a fetch | I42 | the same |
//! | `connections.max.reauth.ms`, a delegation token | none | I71 |
//!
//! No model has the bounds of `connections.max.idle.ms`, `offsets.commit.timeout.ms`,
//! `share.coordinator.write.timeout.ms`, `controller.quorum.request.timeout.ms`, or the timeout in a Produce
//! or admin request. I100 requires a cause when a client's request times out.

#[macro_use]
mod check;
#[macro_use]
mod driver;

mod controller;
mod groups;
mod log;
mod log_directory;
mod producers;
mod raft;
mod registry;
mod replica;
mod shard;
mod share_partition;
mod share_state;
mod tiering;
mod transactions;
mod write_scheduler;

use driver::Plan;

/// The number of operations between two audits in [`run`].
const AUDIT_INTERVAL: usize = 128;
/// One seed in this many has an audit after each operation, and fewer operations by the same factor.
const AUDITED_SEED_INTERVAL: u64 = 32;

struct Core {
    name: &'static str,
    /// The number of operations that take about 0.1 CPU seconds.
    operations: u64,
    run: fn(Plan) -> CoreRun,
}

impl Core {
    fn plan<'a>(&self, seed: u64) -> Plan<'a> {
        match seed % AUDITED_SEED_INTERVAL {
            0 => Plan::new(seed, self.operations / AUDITED_SEED_INTERVAL, 1),
            _ => Plan::new(seed, self.operations, AUDIT_INTERVAL),
        }
    }
}

macro_rules! cores {
    ($($name:literal: $machine:ty, $operations:literal;)+) => {
        /// The names that [`run`] accepts.
        pub const NAMES: &[&str] = &[$($name),+];

        const CORES: &[Core] =
            &[$(Core { name: $name, operations: $operations, run: driver::run::<$machine> }),+];
    };
}

cores! {
    "classic_groups": groups::classic::ClassicGroup, 40_000;
    "consumer_groups": groups::consumer::ConsumerGroup, 15_000;
    "share_groups": groups::share::ShareGroup, 18_000;
    "streams_groups": groups::streams::StreamsGroup, 11_000;
    "rebalance_timeouts": groups::rebalance_timeouts::SlowMember, 4_000;
    "group_requests": groups::arbitrary::ArbitraryRequests, 16_000;
    "offsets": groups::standalone::Standalone, 35_000;
    "share_partition": share_partition::Model, 100_000;
    "share_state": share_state::ShareCoordinator, 120_000;
    "transactions": transactions::TransactionCoordinator, 90_000;
    "producers": producers::Partition, 70_000;
    "registry": registry::SchemaRegistry, 3_500;
    "controller": controller::Node, 12_000;
    "balancer": controller::BalancedCluster, 3_000;
    "raft": raft::Cluster, 60_000;
    "replica": replica::Cluster, 250_000;
    "log": log_model::Model<log_model::Segments>, 3_000;
    "log_cleaner": log_model::Model<log_model::Cleaner>, 2_500;
    "log_journal": log_model::Model<log_model::Journal>, 3_000;
    "write_scheduler": write_scheduler::Shard, 40_000;
    "shard": shard::Broker, 1_500;
    "tiering": tiering::Cluster, 100_000;
}

/// The result of one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CoreRun {
    /// The number of drawn operations that were applied, without those of shrinking and of the final checks.
    pub operations: u64,
    /// The check that failed, followed by lines with the setup and the shrunk operations.
    pub failure: Option<String>,
}

/// Runs the cases of one seed, until one fails. The result depends only on the arguments.
///
/// # Panics
///
/// If `name` is not in [`NAMES`].
pub fn run(name: &str, seed: u64) -> CoreRun {
    let core = find(name);
    (core.run)(core.plan(seed))
}

/// Like [`run`], and passes each setup and operation to `line` before it is applied. This shows the cause of
/// a panic that aborts the process.
pub fn trace(name: &str, seed: u64, line: &mut dyn FnMut(&str)) -> CoreRun {
    let core = find(name);
    (core.run)(Plan { trace: Some(line), ..core.plan(seed) })
}

fn find(name: &str) -> &'static Core {
    CORES.iter().find(|core| core.name == name).unwrap_or_else(|| panic!("no core is named {name:?}"))
}

#[cfg(test)]
#[path = "lib_test.rs"]
mod tests;
