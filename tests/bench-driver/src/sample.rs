//! The result of one run, and statistics over several runs.

use serde_json::Value;

/// The output of one run of the load generator.
#[derive(Clone, Debug)]
pub(super) struct Sample(pub(super) Value);

/// A run is disturbed if other processes used more CPU time than this share of the wall time.
const OTHERS_MAX: f64 = 0.1;

impl Sample {
    /// A number that every result of its kind has.
    pub(super) fn required(&self, key: &str) -> Result<f64, String> {
        self.number(key).ok_or_else(|| format!("the result has no {key}: {}", self.0))
    }

    /// Adds the fields of a JSON object.
    pub(super) fn extend(&mut self, other: Value) {
        if let (Value::Object(fields), Value::Object(other)) = (&mut self.0, other) {
            fields.extend(other);
        }
    }

    pub(super) fn number(&self, key: &str) -> Option<f64> {
        self.0[key].as_f64()
    }

    /// Whether other processes used little CPU during the run.
    pub(super) fn quiet(&self) -> bool {
        match (self.number("other_cpu"), self.number("seconds")) {
            (Some(other), Some(seconds)) => other <= seconds * OTHERS_MAX,
            _ => true,
        }
    }

    /// A measured or derived metric of the run, or `None` if this kind of run does not have it.
    pub(super) fn metric(&self, metric: Metric) -> Option<f64> {
        let per_gigabyte = |key| Some(self.number(key)? / (self.number("bytes")? / 1e9));
        match metric {
            Metric::Megabytes => Some(self.number("bytes")? / 1e6 / self.number("seconds")?),
            Metric::Thousands => Some(self.number("messages")? / 1e3 / self.number("seconds")?),
            Metric::BrokerCost => per_gigabyte("broker_cpu"),
            Metric::ClientCost => per_gigabyte("client_cpu"),
            Metric::BrokerLoad => Some(self.number("broker_cpu")? / self.number("seconds")? * 100.0),
            Metric::Median => self.number("p50_ms"),
            Metric::P99 => self.number("p99_ms"),
            Metric::P999 => self.number("p999_ms"),
            Metric::Listen => self.number("listen_ms"),
            Metric::FirstAck => self.number("first_ack_ms"),
            Metric::Resident => Some(self.number("rss")? / 1e6),
            Metric::ResidentPeak => Some(self.number("rss_peak")? / 1e6),
            Metric::ResidentWaiting => Some(self.number("rss_waiting")? / 1e6),
            Metric::Created => self.number("created_ms"),
            Metric::Moved => self.number("moved_ms"),
            Metric::Gap => self.number("gap_ms"),
            Metric::InSync => self.number("in_sync_ms"),
            Metric::LedKilled => self.number("killed_ms"),
            Metric::LedStopped => self.number("stopped_ms"),
            Metric::BusiestLoad => Some(self.number("busiest_cpu")? / self.number("seconds")? * 100.0),
            Metric::OtherLoad => Some(self.number("other_cpu")? / self.number("seconds")? * 100.0),
            Metric::Consumed => Some(self.number("consumed_bytes")? / 1e6 / self.number("seconds")?),
            Metric::CatchUp => Some(self.number("catch_up_bytes")? / 1e6 / self.number("seconds")?),
            Metric::Threads => self.number("threads"),
            Metric::Fenced => self.number("fenced"),
            Metric::Late => self.number("late"),
            Metric::Commits => Some(self.number("commits")? / self.number("seconds")?),
            Metric::Resumed => self.number("resumed_ms"),
        }
    }
}

/// A metric of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Metric {
    Megabytes,
    Thousands,
    BrokerCost,
    ClientCost,
    BrokerLoad,
    Median,
    P99,
    P999,
    Listen,
    FirstAck,
    Resident,
    ResidentPeak,
    /// Resident memory while every client waits for records.
    ResidentWaiting,
    /// Time from the kill until a topic is created.
    Created,
    /// Time from the kill until every partition has a leader.
    Moved,
    /// The longest time without an acknowledgement.
    Gap,
    /// Time from exec until every replica is in sync.
    InSync,
    /// Time from exec until every partition has a leader, after a kill.
    LedKilled,
    /// Time from exec until every partition has a leader, after a clean shutdown.
    LedStopped,
    /// CPU load of the busiest node.
    BusiestLoad,
    /// CPU load of the processes that are neither brokers nor clients.
    OtherLoad,
    /// The rate of the consumers that read the new records.
    Consumed,
    /// The rate of the consumer that reads from the start of the topic.
    CatchUp,
    /// The most threads of one broker.
    Threads,
    /// The number of times that a controller fenced a living broker.
    Fenced,
    /// The records that were still unacknowledged when a latency run ended.
    Late,
    /// Committed transactions per second.
    Commits,
    /// Time from the kill until a transaction that began after it is committed.
    Resumed,
}

impl Metric {
    pub(super) fn label(self) -> &'static str {
        match self {
            Metric::Megabytes => "MB/s",
            Metric::Thousands => "thousand records/s",
            Metric::BrokerCost => "broker CPU, s/GB",
            Metric::ClientCost => "client CPU, s/GB",
            Metric::BrokerLoad => "broker CPU, % of a core",
            Metric::Median => "p50, ms",
            Metric::P99 => "p99, ms",
            Metric::P999 => "p99.9, ms",
            Metric::Listen => "start to listening, ms",
            Metric::FirstAck => "start to first ack, ms",
            Metric::Resident => "idle RSS, MB",
            Metric::ResidentPeak => "peak RSS, MB",
            Metric::ResidentWaiting => "RSS during long polls, MB",
            Metric::Created => "kill to topic creation, ms",
            Metric::Moved => "kill to new leaders, ms",
            Metric::Gap => "longest gap between acks, ms",
            Metric::InSync => "start to full ISR, ms",
            Metric::LedKilled => "restart after a kill, ms",
            Metric::LedStopped => "restart after a clean shutdown, ms",
            Metric::BusiestLoad => "busiest node's CPU, % of a core",
            Metric::OtherLoad => "other processes' CPU, % of a core",
            Metric::Consumed => "consumed MB/s",
            Metric::CatchUp => "catch-up MB/s",
            Metric::Threads => "threads per broker",
            Metric::Fenced => "brokers fenced",
            Metric::Late => "unacknowledged records",
            Metric::Commits => "commits/s",
            Metric::Resumed => "kill to next commit, ms",
        }
    }

    /// Whether higher is better.
    pub(super) fn rate(self) -> bool {
        matches!(
            self,
            Metric::Megabytes | Metric::Thousands | Metric::Consumed | Metric::CatchUp | Metric::Commits
        )
    }
}

/// The median, minimum and maximum of a metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Spread {
    pub(super) median: f64,
    pub(super) min: f64,
    pub(super) max: f64,
}

impl Spread {
    /// Returns `None` if no sample has the metric.
    pub(super) fn of(samples: &[Sample], metric: Metric) -> Option<Spread> {
        Spread::of_values(samples.iter().filter_map(|sample| sample.metric(metric)).collect())
    }

    /// Returns `None` if there are no values.
    pub(super) fn of_values(mut values: Vec<f64>) -> Option<Spread> {
        values.sort_by(f64::total_cmp);
        let (min, max) = (*values.first()?, *values.last()?);
        let middle = values.len() / 2;
        let median =
            if values.len() % 2 == 1 { values[middle] } else { (values[middle - 1] + values[middle]) / 2.0 };
        Some(Spread { median, min, max })
    }
}

#[cfg(test)]
#[path = "sample_test.rs"]
mod tests;
