//! Reduces one client's events, and the log as another client read it afterwards, to counts and stalls.
//!
//! This is pure code. A record is identified by its number, and all times are on one clock.

use std::ops::Range;
use std::time::Duration;

/// A record that was acknowledged this shortly before a disruption is still in flight: with acks=1, the
/// followers may not have fetched it.
const REPLICATION_LAG: Duration = Duration::from_millis(100);

/// A record that was read this shortly before a disruption is still in flight for the consumer, which may
/// not have committed its offset. It is the longest default interval between automatic commits.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

/// What happened to one record.
#[derive(Clone, Debug, Default)]
struct Record {
    sent: Duration,
    acked: Option<Duration>,
    failed: Option<Duration>,
    first_read: Option<Duration>,
    reads: usize,
}

/// The events of one client.
#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// The library's version, once the client is ready.
    pub version: Option<String>,
    records: Vec<Record>,
    /// The first fatal error of the producer.
    producer_error: Option<String>,
    /// The first fatal error of the consumer.
    consumer_error: Option<String>,
}

impl Observed {
    /// Adds a record that is sent now, and returns its number.
    pub fn send(&mut self, now: Duration) -> usize {
        self.records.push(Record { sent: now, ..Record::default() });
        self.records.len() - 1
    }

    /// Applies a line of the client's output. Returns None if the line is invalid or names an unsent record.
    pub fn apply(&mut self, line: &str, now: Duration) -> Option<()> {
        let mut words = line.splitn(3, ' ');
        let (event, subject, text) = (words.next()?, words.next()?, words.next().unwrap_or_default());
        let record = subject.parse().ok().and_then(|number: usize| self.records.get_mut(number));
        match (event, subject, record) {
            ("ready", version, _) => self.version = Some(version.to_string()),
            ("fatal", "producer", _) => _ = self.producer_error.get_or_insert_with(|| text.to_string()),
            ("fatal", "consumer", _) => _ = self.consumer_error.get_or_insert_with(|| text.to_string()),
            ("acked", _, Some(record)) => _ = record.acked.get_or_insert(now),
            ("failed", _, Some(record)) => _ = record.failed.get_or_insert(now),
            ("read", _, Some(record)) => {
                record.first_read.get_or_insert(now);
                record.reads += 1;
            }
            _ => return None,
        }
        Some(())
    }

    /// Whether the consumer has read a record.
    pub fn has_read(&self) -> bool {
        self.progress_since(Duration::ZERO, |record| record.first_read)
    }

    /// Whether each side has handled a record that was sent after `time`, or never will.
    pub fn has_recovered_or_stopped(&self, time: Duration) -> bool {
        let consumes = self.consumer_error.is_some() || self.progress_since(time, |record| record.first_read);
        self.producer_error.is_some() || (self.progress_since(time, |record| record.acked) && consumes)
    }

    /// Whether every record has its response and the consumer has read the last one, unless they never will.
    pub fn is_drained(&self) -> bool {
        let has_response = |record: &Record| record.acked.or(record.failed).is_some();
        let last_acked = self.records.iter().rfind(|record| record.acked.is_some());
        (self.producer_error.is_some() || self.records.iter().all(has_response))
            && (self.consumer_error.is_some() || last_acked.is_none_or(|record| record.reads > 0))
    }

    fn progress_since(&self, time: Duration, event: impl Fn(&Record) -> Option<Duration>) -> bool {
        self.records.iter().any(|record| record.sent >= time && event(record).is_some())
    }

    /// The longest time under load without an event, between the start and the end of the timeline.
    fn stall(&self, timeline: &Timeline, event: fn(&Record) -> Option<Duration>) -> Stall {
        let Timeline { start, healed, end, idle, .. } = timeline;
        if !self.progress_since(*healed, |record| event(record).filter(|time| time <= end)) {
            return Stall::Unending;
        }
        let inside = self.records.iter().filter_map(event).filter(|time| (start..end).contains(&time));
        let mut times: Vec<Duration> = inside.chain([*start, *end]).collect();
        times.sort();
        let under_load = |from: Duration, to: Duration| {
            (to - from) - to.min(idle.end).saturating_sub(from.max(idle.start))
        };
        Stall::Of(times.windows(2).map(|pair| under_load(pair[0], pair[1])).max().unwrap_or_default())
    }
}

/// The times of a trial.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The end of the warm-up.
    pub start: Duration,
    /// The steps that catch records in flight: a signal, a shutdown until the exit, or a deletion. The end
    /// of a pause is not one, because a broker can handle the waiting requests correctly.
    pub disruptions: Vec<Range<Duration>>,
    /// When no records were sent on purpose. Usually empty.
    pub idle: Range<Duration>,
    /// When the creation of the second topic was requested, or zero. Earlier acknowledgements came from the
    /// deleted topic.
    pub recreated: Duration,
    /// When the fault was over and all replicas were in sync.
    pub healed: Duration,
    /// When the last record was sent.
    pub end: Duration,
}

impl Timeline {
    /// Whether a disruption overlaps this time.
    fn disrupts(&self, from: Duration, to: Duration) -> bool {
        self.disruptions.iter().any(|disruption| from <= disruption.end && disruption.start <= to)
    }
}

/// A number of records, split by whether they were in flight at a disruption.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Count {
    /// Those that the disruption explains.
    pub in_flight: usize,
    /// All others.
    pub other: usize,
}

impl Count {
    /// Adds the occurrences of one record. Being in flight explains only one of them.
    fn add(&mut self, occurrences: usize, was_in_flight: bool) {
        let explained = occurrences.min(was_in_flight.into());
        self.in_flight += explained;
        self.other += occurrences - explained;
    }
}

/// The longest time without progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stall {
    /// The client recovered.
    Of(Duration),
    /// When the load ended, the client had handled no record that was sent after the fault.
    Unending,
}

impl Default for Stall {
    fn default() -> Stall {
        Stall::Of(Duration::ZERO)
    }
}

/// The result of one client under one fault.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measurement {
    /// Acknowledged records that are not in the log.
    pub lost: Count,
    /// Copies of a record in the log, beyond the first.
    pub repeated: Count,
    /// Records without an acknowledgement: the library reported an error, or nothing.
    pub failed: usize,
    /// Records in the log that the consumer did not receive, although it received a later one.
    pub skipped: usize,
    /// Deliveries to the consumer beyond a record's copies in the log.
    pub reread: Count,
    /// The fatal errors, at most one of each side.
    pub fatal: Vec<String>,
    /// The longest time between two acknowledgements.
    pub producer_stall: Stall,
    /// The longest time between two records that were new to the consumer.
    pub consumer_stall: Stall,
}

/// Analyses one client. `log` has the numbers of the stored records, in the order of their offsets.
pub fn measure(observed: &Observed, log: &[usize], timeline: &Timeline) -> Result<Measurement, String> {
    let records = &observed.records;
    let mut copies = vec![0_usize; records.len()];
    for number in log {
        *copies
            .get_mut(*number)
            .ok_or_else(|| format!("the log has record {number}, which was not sent"))? += 1;
    }
    let errors = [("producer", &observed.producer_error), ("consumer", &observed.consumer_error)];
    let fatal = errors.iter().filter_map(|(side, error)| Some(format!("{side}: {}", error.as_ref()?)));
    let mut measurement = Measurement {
        fatal: fatal.collect(),
        producer_stall: observed.stall(timeline, |record| record.acked),
        consumer_stall: observed.stall(timeline, |record| record.first_read),
        ..Measurement::default()
    };
    // Most consumers start at the end of the log, so they never receive the first records of the warm-up.
    let was_read = |record: &Record| record.reads > 0;
    let consumed =
        records.iter().position(was_read).unwrap_or(0)..records.iter().rposition(was_read).unwrap_or(0);
    for (number, (record, copies)) in records.iter().zip(copies).enumerate() {
        let was_deleted = record.acked.is_some_and(|time| time < timeline.recreated);
        let settled = record.acked.or(record.failed).map_or(Duration::MAX, |time| time + REPLICATION_LAG);
        let in_flight = timeline.disrupts(record.sent, settled);
        let uncommitted =
            record.first_read.is_some_and(|time| timeline.disrupts(time, time + COMMIT_INTERVAL));
        measurement.lost.add((record.acked.is_some() && copies == 0 && !was_deleted).into(), in_flight);
        measurement.repeated.add(copies.saturating_sub(1), in_flight);
        measurement.failed += usize::from(record.acked.is_none());
        measurement.skipped += usize::from(copies > 0 && record.reads == 0 && consumed.contains(&number));
        measurement.reread.add(record.reads.saturating_sub(copies.max(1)), uncommitted || in_flight);
    }
    Ok(measurement)
}

#[cfg(test)]
#[path = "analysis_test.rs"]
mod tests;
