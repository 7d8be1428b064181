//! The table of paired rows. The client is librdkafka, and both brokers have the same durability mode.

use super::sample::Metric;

/// One benchmark.
pub(super) struct Row {
    /// The name on the command line.
    pub(super) name: &'static str,
    /// The durability mode.
    pub(super) mode: Mode,
    /// The workload.
    pub(super) load: Load,
}

/// The guarantee behind an acknowledgement. Every result is labelled with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// The record is in stable storage: Tidemark's default, Kafka with `log.flush.interval.messages=1`.
    Durable,
    /// The record is in the page cache: Kafka's default.
    PageCache,
}

/// A workload. Unless stated otherwise, messages go to a single-partition topic with acks=all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Load {
    /// Produces `count` messages of `size` bytes at maximum rate.
    Produce { size: u64, count: u64 },
    /// `count` JSON log events, which the producer compresses with `codec`. Bytes are counted before
    /// compression.
    Compressed { codec: &'static str, count: u64 },
    /// Consumes the messages of `Produce`.
    Consume { size: u64, count: u64 },
    /// Produces `count` messages of `size` bytes to a new broker, then consumes them.
    WrittenAndRead { size: u64, count: u64 },
    /// Measures end-to-end latency of `count` messages at `rate` per second.
    Latency { rate: u64, count: u64 },
    /// From exec to the first acknowledged message, then three idle seconds.
    Start,
    /// A node with one message in each partition is killed and restarted, idles for ten seconds, and is then
    /// stopped cleanly and restarted.
    Restart { partitions: u64 },
    /// Produces `count` messages of 1 KiB to a new broker, then immediately kills and restarts it.
    Recovery { count: u64, partitions: u64 },
    /// Kills the active controller of three nodes, then creates a topic.
    ControllerFailover,
    /// Kills one of three nodes, which leads a third of the partitions. Each partition has two replicas.
    LeadersMoved { partitions: u64 },
    /// Three nodes with this many partitions idle for ten seconds.
    IdleCluster { partitions: u64 },
    /// Produces `count` messages of `size` bytes with three replicas and `min.insync.replicas=2`.
    Replicated { size: u64, count: u64, partitions: u64 },
    /// Kills or suspends the leader of a three-replica partition while producing 500 messages per second.
    LeaderLost(Loss),
    /// Kills and restarts one of three nodes, each of which has a replica of every partition.
    Rejoin { partitions: u64 },
    /// `count` clients connect and idle, then each waits for records. 10,000 need a limit above 20,256 open
    /// files.
    Connections { count: u64 },
}

/// How the leader fails, and which client produces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// `kill -9`, with librdkafka.
    Killed,
    /// `kill -STOP`, with `tidemark produce` for both clusters, because librdkafka would wait for its request
    /// timeout.
    Stopped,
}

impl Load {
    /// The default number of pairs, each one Tidemark run and one Kafka run.
    pub(super) fn pairs(self) -> usize {
        match self {
            Load::ControllerFailover => 10,
            Load::LeadersMoved { .. } | Load::IdleCluster { .. } => 3,
            Load::Rejoin { .. } | Load::Restart { .. } => 3,
            // Each run takes minutes.
            Load::WrittenAndRead { .. } | Load::Latency { count: 100_000.., .. } => 3,
            Load::Recovery { .. } => 3,
            _ => 5,
        }
    }

    /// Whether the workload uses three nodes.
    pub(super) fn uses_three_nodes(self) -> bool {
        use Load::*;
        match self {
            Produce { .. } | Consume { .. } | Latency { .. } | Start | Restart { .. } => false,
            ControllerFailover | LeadersMoved { .. } | IdleCluster { .. } => true,
            Replicated { .. } | LeaderLost(_) | Rejoin { .. } => true,
            WrittenAndRead { .. } | Connections { .. } | Recovery { .. } | Compressed { .. } => false,
        }
    }

    /// The project's goal for a metric, as an upper limit in the metric's unit.
    pub(super) fn goal(self, metric: Metric) -> Option<f64> {
        match (self, metric) {
            (Load::Restart { .. }, Metric::LedKilled | Metric::LedStopped) => Some(1000.0),
            (Load::Recovery { .. }, Metric::LedKilled) => Some(1000.0),
            (Load::Restart { .. }, Metric::BrokerLoad) => Some(3.0),
            (Load::ControllerFailover, Metric::Created) => Some(500.0),
            (Load::LeadersMoved { .. }, Metric::Moved) => Some(1000.0),
            (Load::IdleCluster { .. }, Metric::BusiestLoad) => Some(3.0),
            (Load::LeaderLost(Loss::Killed), Metric::Gap) => Some(500.0),
            (Load::Rejoin { .. }, Metric::InSync) => Some(2000.0),
            (Load::Connections { .. }, Metric::Resident | Metric::ResidentWaiting) => Some(100.0),
            (Load::Produce { .. } | Load::Consume { .. }, Metric::ResidentPeak) => Some(100.0),
            (Load::WrittenAndRead { .. }, Metric::ResidentPeak) => Some(100.0),
            _ => None,
        }
    }
}

impl Mode {
    pub(super) fn label(self) -> &'static str {
        match self {
            Mode::Durable => "durable",
            Mode::PageCache => "page cache",
        }
    }

    /// The value of `log.flush.interval.messages` for both brokers.
    pub(super) fn flush_interval(self) -> &'static str {
        match self {
            Mode::Durable => "1",
            Mode::PageCache => "9223372036854775807",
        }
    }
}

const REPLICATED: Load = Load::Replicated { size: 1024, count: 500_000, partitions: 3 };

/// All rows, in measurement and report order.
pub(super) const ROWS: &[Row] = &[
    Row { name: "produce-1k", mode: Mode::PageCache, load: Load::Produce { size: 1024, count: 1_000_000 } },
    Row {
        name: "produce-1k-durable",
        mode: Mode::Durable,
        load: Load::Produce { size: 1024, count: 1_000_000 },
    },
    Row { name: "produce-100b", mode: Mode::PageCache, load: Load::Produce { size: 100, count: 5_000_000 } },
    Row {
        name: "produce-lz4",
        mode: Mode::PageCache,
        load: Load::Compressed { codec: "lz4", count: 3_000_000 },
    },
    Row {
        name: "produce-zstd",
        mode: Mode::PageCache,
        load: Load::Compressed { codec: "zstd", count: 3_000_000 },
    },
    Row { name: "consume-1k", mode: Mode::PageCache, load: Load::Consume { size: 1024, count: 2_000_000 } },
    Row {
        name: "memory-10gb",
        mode: Mode::PageCache,
        load: Load::WrittenAndRead { size: 1024, count: 9_765_625 },
    },
    Row { name: "end-to-end", mode: Mode::PageCache, load: Load::Latency { rate: 1000, count: 10_000 } },
    Row {
        name: "end-to-end-durable",
        mode: Mode::Durable,
        // On a busy machine, Kafka's fsync per message may not keep up with this rate. The result then
        // measures queueing, which p50 reveals.
        load: Load::Latency { rate: 1000, count: 100_000 },
    },
    Row { name: "start", mode: Mode::Durable, load: Load::Start },
    Row { name: "start-10k", mode: Mode::Durable, load: Load::Restart { partitions: 10_000 } },
    Row {
        name: "recovery-10gb",
        mode: Mode::Durable,
        load: Load::Recovery { count: 9_765_625, partitions: 3 },
    },
    Row { name: "controller-failover", mode: Mode::Durable, load: Load::ControllerFailover },
    Row { name: "leaders-moved", mode: Mode::Durable, load: Load::LeadersMoved { partitions: 10_000 } },
    Row { name: "idle-cluster", mode: Mode::Durable, load: Load::IdleCluster { partitions: 1_000 } },
    Row { name: "replicated-1k", mode: Mode::PageCache, load: REPLICATED },
    Row { name: "replicated-1k-durable", mode: Mode::Durable, load: REPLICATED },
    Row { name: "leader-killed", mode: Mode::Durable, load: Load::LeaderLost(Loss::Killed) },
    Row { name: "leader-stopped", mode: Mode::Durable, load: Load::LeaderLost(Loss::Stopped) },
    Row { name: "rejoin", mode: Mode::Durable, load: Load::Rejoin { partitions: 1_000 } },
    Row { name: "connections-10k", mode: Mode::Durable, load: Load::Connections { count: 10_000 } },
];
