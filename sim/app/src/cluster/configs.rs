//! The scenario of the cluster: three fast machines that detect a failure within a second.

use crate::setup::{BROKERS, Setup};
use sim_runtime::disk::DiskParams;
use sim_runtime::net::{Latency, LinkParams, NetParams};
use sim_scenario::scenario::{BrokerParams, Scenario, Topology};

/// The time that the cluster gets to recover, in simulated milliseconds.
pub(super) const RECOVERY_MS: u64 = 60_000;

/// The configs that differ from a broker's defaults, unless the user sets them.
const CONFIGS: &[(&str, &str)] = &[
    ("default.replication.factor", "3"),
    ("min.insync.replicas", "2"),
    // These timeouts are in simulated time, so a busy machine does not cause a failover.
    ("broker.heartbeat.interval.ms", "200"),
    ("broker.session.timeout.ms", "800"),
    ("controller.quorum.election.backoff.max.ms", "200"),
    ("controller.quorum.election.timeout.ms", "300"),
    ("controller.quorum.fetch.timeout.ms", "600"),
    ("controller.quorum.request.timeout.ms", "600"),
    // Members learn of a new assignment within a short test.
    ("group.consumer.assignment.interval.ms", "0"),
    ("group.consumer.heartbeat.interval.ms", "500"),
    ("group.consumer.min.heartbeat.interval.ms", "500"),
    ("group.share.heartbeat.interval.ms", "500"),
    ("group.share.min.heartbeat.interval.ms", "500"),
    ("group.streams.heartbeat.interval.ms", "500"),
    ("group.streams.min.heartbeat.interval.ms", "500"),
    // A follower adds a new partition to its next fetch.
    ("replica.fetch.wait.max.ms", "100"),
    // Only a fault moves a leader.
    ("auto.leader.rebalance.enable", "false"),
    // The cluster starts quickly, and its disks are in memory.
    ("offsets.topic.num.partitions", "3"),
    ("share.coordinator.state.topic.num.partitions", "3"),
    ("transaction.state.log.num.partitions", "3"),
    ("tidemark.disk.reserve.bytes", "0"),
    ("tidemark.journal.bytes", "16777216"),
    ("tidemark.journal.linger.ms", "0"),
    ("tidemark.recovery.point.bytes", "4194304"),
    ("tidemark.tail.cache.bytes", "4194304"),
];

pub(super) fn scenario(setup: &Setup) -> Scenario {
    let defaults = CONFIGS.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
    let configs = defaults.chain(setup.configs.clone()).collect();
    let link = LinkParams { latency: Latency::uniform(20, 60), ..NetParams::default().link };
    let call = Latency::uniform(2, 20);
    let (settings, limits, clients, faults, liveness, scheduler, budget, extremes, transactions, expected) =
        Default::default();
    Scenario {
        name: "application".into(),
        seed: setup.seed,
        topology: Topology { brokers: BROKERS.into(), voters: None, topics: Vec::new() },
        brokers: BrokerParams {
            shards: 1,
            configs,
            formatted: true,
            unreachable: Vec::new(),
            operated: false,
        },
        net: NetParams { link, window_bytes: 4 << 20, short_ppm: 0, ..NetParams::default() },
        disk: DiskParams {
            read: call,
            write: call,
            name: call,
            sync: Latency::uniform(50, 200),
            ..DiskParams::default()
        },
        duration_ms: 0,
        quiesce_ms: RECOVERY_MS,
        streams: None,
        settings,
        limits,
        clients,
        faults,
        liveness,
        scheduler,
        budget,
        extremes,
        transactions,
        expected,
    }
}
