//! The rows of the group `everyday`.

use crate::workloads::Library;

/// What a row measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Load {
    /// Records that are sent one at a time.
    Sends,
    /// Transactions of one record, one at a time.
    Transactions,
    /// The latency of acknowledgements, at this many records per second.
    Latency { rate: u64 },
    /// That latency while the broker works on another topic, and the rate of that work.
    Beside(Work),
    /// The maximum rate of one producer.
    Sustained,
}

/// The background work of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    Rolls,
    Compaction,
    CatchUp,
    Deletion,
    Creation,
    Bulk,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// The name on the command line and in `docs/results/method.md`.
    pub(crate) name: &'static str,
    pub(super) load: Load,
    pub(crate) nodes: usize,
    /// The partitions of the measured producer's topic.
    pub(crate) partitions: u64,
    pub(crate) library: Library,
    /// The producers, each with one connection.
    pub(super) producers: u64,
    /// Their `batch.size`, unless it is the default.
    pub(super) batch_bytes: Option<u64>,
    /// Whether retention deletes segments during a sustained load.
    pub(super) has_retention: bool,
    /// The default duration of a run, or of the work in `beside-rolls` and `beside-bulk`.
    pub(super) seconds: u64,
}

/// The first words of the names. Each selects its rows on the command line.
pub(crate) const PREFIXES: [&str; 5] = ["serial", "sustained", "raw", BESIDE, "ack"];
pub(crate) const BESIDE: &str = "beside";

impl Row {
    /// The name, and what the options have changed.
    pub(crate) fn label(&self) -> String {
        if ROWS.contains(self) {
            return self.name.to_string();
        }
        format!("{} ({:?}, {} partitions)", self.name, self.library, self.partitions)
    }

    /// The row with another client, if that client has the row's load.
    pub(crate) fn with_client(self, library: Library) -> Row {
        match self.load {
            Load::Sustained => Row { library, ..self },
            Load::Latency { .. } | Load::Beside(_) if library != Library::Raw => Row { library, ..self },
            _ => self,
        }
    }

    /// The row's client, unless that cannot send at a fixed rate.
    pub(super) fn stock_library(&self) -> Library {
        if self.library == Library::Raw { Library::Librdkafka } else { self.library }
    }

    pub(crate) fn with_partitions(self, partitions: u64) -> Row {
        Row { partitions, ..self }
    }

    /// Whether each run of Tidemark gets a new node. A cluster or a large topic takes too long to create.
    pub(super) fn has_new_node(&self) -> bool {
        self.nodes == 1 && (self.partitions < 1000 || !matches!(self.load, Load::Latency { .. }))
    }
}

const fn row(name: &'static str, load: Load, seconds: u64) -> Row {
    let (library, batch_bytes) = (Library::Librdkafka, None);
    Row {
        name,
        load,
        nodes: 1,
        partitions: 3,
        library,
        producers: 1,
        batch_bytes,
        has_retention: false,
        seconds,
    }
}

const fn sustained(name: &'static str, partitions: u64) -> Row {
    Row { partitions, library: Library::Java, ..row(name, Load::Sustained, 8) }
}

const fn raw(name: &'static str, producers: u64, batch_bytes: u64) -> Row {
    Row { library: Library::Raw, producers, batch_bytes: Some(batch_bytes), ..row(name, Load::Sustained, 3) }
}

const fn beside(name: &'static str, work: Work) -> Row {
    row(name, Load::Beside(work), 3)
}

const fn ack(name: &'static str, rate: u64, partitions: u64, nodes: usize) -> Row {
    Row { partitions, nodes, ..row(name, Load::Latency { rate }, 4) }
}

/// The first load of a new Kafka cluster.
pub(super) const WARM_UP: Row = ack("warm-up", 5000, 3, 1);

/// All rows, in measurement and report order. A cluster keeps its large topic, so those rows come last.
pub(crate) const ROWS: &[Row] = &[
    row("serial-sends", Load::Sends, 3),
    row("serial-transactions", Load::Transactions, 3),
    sustained("sustained-3", 3),
    sustained("sustained-100", 100),
    Row { batch_bytes: Some(256 << 10), ..sustained("sustained-3-256k", 3) },
    Row { has_retention: true, ..sustained("sustained-3-retention", 3) },
    raw("raw-16k", 1, 16 << 10),
    raw("raw-1000-connections", 1000, 1024),
    beside("beside-rolls", Work::Rolls),
    beside("beside-compaction", Work::Compaction),
    beside("beside-catch-up", Work::CatchUp),
    beside("beside-deletion", Work::Deletion),
    beside("beside-creation", Work::Creation),
    beside("beside-bulk", Work::Bulk),
    ack("ack-1k-3", 1000, 3, 1),
    ack("ack-5k-3", 5000, 3, 1),
    ack("ack-1k-1000", 1000, 1000, 1),
    // At this rate, the time that librdkafka takes to visit 1,000 partitions would dominate the p99.
    Row { seconds: 10, library: Library::Java, ..ack("ack-5k-1000", 5000, 1000, 1) },
    ack("ack-1k-3-replicated", 1000, 3, 3),
    ack("ack-5k-3-replicated", 5000, 3, 3),
    ack("ack-1k-1000-replicated", 1000, 1000, 3),
    ack("ack-5k-1000-replicated", 5000, 1000, 3),
];
