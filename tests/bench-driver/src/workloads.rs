//! The table of workloads, which compare Tidemark's defaults with Kafka's defaults.
//!
//! A paired row (`rows.rs`) starts its own brokers. The workloads share one cluster per system and size.

use super::broker::Implementation;
use super::page::Page;
use super::rows::Mode;
use super::sample::Metric;

/// A broker and its durability mode. Each has a column in the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum System {
    /// Tidemark with its defaults, so with fsync
    Tidemark,
    /// Tidemark without fsync
    NoFsync,
    /// Apache Kafka with its defaults, so without fsync
    Kafka,
    /// Apache Kafka with flush.messages=1
    KafkaFsync,
    /// The build of --baseline with its defaults
    Baseline,
}

impl System {
    pub(super) const ALL: [System; 5] =
        [System::Tidemark, System::NoFsync, System::Kafka, System::KafkaFsync, System::Baseline];

    pub(super) fn label(self) -> &'static str {
        match self {
            System::Tidemark => "Tidemark",
            System::NoFsync => "Tidemark without fsync",
            System::Kafka => "Apache Kafka",
            System::KafkaFsync => "Kafka with fsync",
            System::Baseline => "baseline",
        }
    }

    pub(super) fn is_kafka(self) -> bool {
        self.launch().0 == Implementation::Kafka
    }

    pub(super) fn launch(self) -> (Implementation, Mode) {
        match self {
            System::Tidemark => (Implementation::Tidemark, Mode::Durable),
            System::NoFsync => (Implementation::Tidemark, Mode::PageCache),
            System::Kafka => (Implementation::Kafka, Mode::PageCache),
            System::KafkaFsync => (Implementation::Kafka, Mode::Durable),
            System::Baseline => (Implementation::Baseline, Mode::Durable),
        }
    }
}

/// A client library.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Library {
    Java,
    Librdkafka,
    /// Requests that were encoded in advance, for the sustained rows
    Raw,
}

/// Clients that produce keyed records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Traffic {
    pub(super) library: Library,
    pub(super) producers: u64,
    /// Consumers that share the partitions and read the new records.
    pub(super) consumers: u64,
    /// Whether one more consumer reads the topic from its start, from disk.
    pub(super) catch_up: bool,
    /// The bytes of a value. The Java client always sends 1,024.
    pub(super) size: u64,
    /// The producers' `linger.ms`, unless it is their default.
    pub(super) linger_ms: Option<u64>,
    /// The same for their `batch.size`.
    pub(super) batch_bytes: Option<u64>,
    /// Whether the latency is also measured until a consumer receives the record.
    pub(super) end_to_end: bool,
    /// Whether the producers connect with TLS, which only librdkafka does.
    pub(super) tls: bool,
    /// The time that the traffic runs before the measurement, in which the clients fill their buffers.
    pub(super) ramp_seconds: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Traffic(Traffic),
    /// [`JAVA`] on a small topic, before and after the case's partitions are created in another topic.
    IdlePartitions,
    /// This many Java producers commit transactions of ten records at the maximum rate, on three nodes.
    Transactions(u64),
    /// One such producer, whose transaction coordinator is killed.
    CoordinatorKilled,
    /// This many idle broker processes.
    Brokers(usize),
    /// One node with a limit on open files: its restart, memory and idle CPU.
    ManyPartitions,
}

impl Kind {
    /// The group of the row.
    pub(super) fn page(self) -> Page {
        match self {
            Kind::Traffic(_) => Page::Traffic,
            Kind::IdlePartitions | Kind::Brokers(_) | Kind::ManyPartitions => Page::Scale,
            Kind::Transactions(_) | Kind::CoordinatorKilled => Page::Transactions,
        }
    }

    /// Whether the manual's section for scale has the row.
    pub(super) fn is_published(self) -> bool {
        matches!(self, Kind::Brokers(_) | Kind::ManyPartitions)
    }

    pub(super) fn has_transactions(self) -> bool {
        self.page() == Page::Transactions
    }
}

/// One row of the workloads.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Workload {
    /// The name on the command line.
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    /// The default partition counts.
    pub(super) partitions: &'static [u64],
    /// Records per second. 0 is the maximum rate, or no traffic for a kind that has none.
    pub(super) rates: &'static [u64],
    /// Whether `--targets-only` keeps this row.
    pub(super) is_target: bool,
}

/// A workload at one size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Case {
    pub(super) workload: &'static Workload,
    pub(super) nodes: usize,
    pub(super) partitions: u64,
    pub(super) rate: u64,
}

impl Case {
    /// The row's name, with the rate if the row has several.
    pub(super) fn label(&self) -> String {
        match self.workload.rates {
            [_] => self.workload.name.to_string(),
            _ => format!("{} at {}/s", self.workload.name, self.rate),
        }
    }

    /// The client library, or `None` for a case without traffic.
    pub(super) fn library(&self) -> Option<Library> {
        match self.workload.kind {
            Kind::Traffic(traffic) => Some(traffic.library),
            Kind::IdlePartitions => Some(JAVA.library),
            Kind::Transactions(_) | Kind::CoordinatorKilled => Some(Library::Java),
            Kind::Brokers(_) | Kind::ManyPartitions => None,
        }
    }

    pub(super) fn has_transactions(&self) -> bool {
        self.workload.kind.has_transactions()
    }

    pub(super) fn metrics(&self) -> &'static [Metric] {
        use Metric::*;
        match self.workload.kind {
            Kind::Traffic(Traffic { catch_up: true, .. }) => &[CatchUp, Median, P99, BrokerLoad, Threads],
            Kind::Traffic(_) if self.rate > 0 => &[Megabytes, Median, P99, BrokerCost, Threads],
            Kind::Traffic(Traffic { consumers: 1.., .. }) => &[Megabytes, Consumed, BrokerCost, Threads],
            Kind::Traffic(_) | Kind::IdlePartitions => &[Megabytes, BrokerCost, Threads],
            Kind::Transactions(_) => &[Commits, Median, P99, BrokerLoad],
            Kind::CoordinatorKilled => &[Resumed],
            Kind::Brokers(_) => &[BrokerLoad, Fenced, Resident, Threads],
            Kind::ManyPartitions => &[LedStopped, ResidentPeak, Resident, BrokerLoad, Threads],
        }
    }
}

pub(super) const JAVA: Traffic = Traffic {
    library: Library::Java,
    producers: 1,
    consumers: 0,
    catch_up: false,
    size: 1024,
    linger_ms: None,
    batch_bytes: None,
    end_to_end: false,
    tls: false,
    ramp_seconds: 1,
};
pub(super) const LIBRDKAFKA: Traffic = Traffic { library: Library::Librdkafka, ..JAVA };

const fn row(name: &'static str, kind: Kind, partitions: &'static [u64]) -> Workload {
    Workload { name, kind, partitions, rates: &[0], is_target: false }
}

impl Workload {
    const fn at(self, rates: &'static [u64]) -> Workload {
        Workload { rates, ..self }
    }

    const fn target(self) -> Workload {
        Workload { is_target: true, ..self }
    }
}

/// All workloads, in report order.
pub(super) const WORKLOADS: &[Workload] = &[
    row("keyed-java", Kind::Traffic(JAVA), &[3, 100, 1000, 10_000]).target(),
    row("keyed-librdkafka", Kind::Traffic(LIBRDKAFKA), &[3, 100, 1000, 10_000]).target(),
    row("latency-java", Kind::Traffic(JAVA), &[3, 100, 1000, 10_000]).at(&[5000]).target(),
    row("latency-librdkafka", Kind::Traffic(LIBRDKAFKA), &[3, 100, 1000, 10_000]).at(&[5000]).target(),
    row("latency-curve", Kind::Traffic(JAVA), &[100]).at(&[2500, 10_000, 20_000, 40_000, 80_000]),
    row("producers-64-java", Kind::Traffic(Traffic { producers: 64, ..JAVA }), &[100]),
    row("producers-64-librdkafka", Kind::Traffic(Traffic { producers: 64, ..LIBRDKAFKA }), &[100]),
    row("consumers-java", Kind::Traffic(Traffic { consumers: 3, ..JAVA }), &[100]),
    row("consumers-librdkafka", Kind::Traffic(Traffic { consumers: 3, ..LIBRDKAFKA }), &[100]),
    row("catch-up", Kind::Traffic(Traffic { consumers: 1, catch_up: true, ..JAVA }), &[100]).at(&[5000]),
    row("transactions-1", Kind::Transactions(1), &[3]).target(),
    row("transactions-50", Kind::Transactions(50), &[3]).target(),
    row("coordinator-killed", Kind::CoordinatorKilled, &[3]).target(),
    row("idle-partitions", Kind::IdlePartitions, &[10_000]).target(),
    row("brokers-200", Kind::Brokers(200), &[2000]).target(),
    row("brokers-500", Kind::Brokers(500), &[2000]).target(),
    row("many-partitions", Kind::ManyPartitions, &[10_000, 100_000]).target(),
];
