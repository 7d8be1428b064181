//! Prepares and runs the background work of the `beside-*` rows, and measures its rate.

use super::rows::Work;
use super::subject::{Subject, TEMPORARY};
use crate::sample::Sample;
use crate::segments::{self, Lengths};
use crate::{Outcome, Programs};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// The longest compaction, and the longest run of the producer beside any work.
pub(super) const TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time from one roll of all partitions to the next, unless the rolls take longer.
const ROLL_INTERVAL: Duration = Duration::from_secs(1);
/// The segments of a partition before its compaction.
const SEGMENTS: u64 = 8;
/// The records of 1 KiB per second of the bulk load.
const BULK_RATE: u64 = 50_000;
/// A rate that no reader reaches. Without a rate, librdkafka pauses for a second whenever its queue is full.
const READ_RATE_MAX: u64 = 100_000_000;

pub(super) struct Background<'a> {
    pub(super) work: Work,
    pub(super) subject: &'a Subject,
    pub(super) programs: &'a Programs,
    /// The duration of the rolls and of the bulk load.
    pub(super) seconds: u64,
    /// The factor by which the topic's data is reduced.
    pub(super) divisor: u64,
}

impl Background<'_> {
    /// The labels of the rate alone and beside the producer.
    pub(super) fn labels(&self) -> [&'static str; 2] {
        match self.work {
            Work::Rolls => ["work alone, rolls/s", "work beside, rolls/s"],
            Work::Deletion | Work::Creation => ["work alone, partitions/s", "work beside, partitions/s"],
            Work::Compaction | Work::CatchUp | Work::Bulk => ["work alone, MB/s", "work beside, MB/s"],
        }
    }

    fn partitions(&self) -> u64 {
        match self.work {
            Work::Compaction | Work::CatchUp => 3,
            Work::Deletion | Work::Bulk => 100,
            Work::Rolls => 200,
            Work::Creation => 500,
        }
    }

    /// The records of 1 KiB that the topic has before the work.
    fn records(&self) -> u64 {
        let records = match self.work {
            Work::CatchUp => 400_000,
            Work::Compaction => 250_000,
            Work::Deletion => 100_000,
            Work::Rolls | Work::Creation | Work::Bulk => 0,
        };
        records / self.divisor
    }

    /// Prepares the topic for one run of the work.
    pub(super) fn prepare(&self) -> Outcome {
        let (cluster, programs) = (&self.subject.cluster, self.programs);
        if matches!(self.work, Work::Compaction | Work::Creation) {
            self.subject.delete_temporary_topic(programs)?;
        }
        if self.work != Work::Creation && !cluster.has_files_of(TEMPORARY) {
            self.create_topic()?;
        }
        self.subject.write_out()?;
        if matches!(self.work, Work::Compaction | Work::CatchUp) {
            for partition in 0..self.partitions() {
                let dir = cluster.log_dir().join(format!("{TEMPORARY}-{partition}"));
                cluster.generate("evict", &[("dir", &dir.display().to_string())], programs)?;
            }
        }
        Ok(())
    }

    fn create_topic(&self) -> Outcome {
        let records_each = self.records() / self.partitions();
        self.subject.cluster.create(TEMPORARY, self.partitions(), self.programs)?;
        match self.work {
            Work::Rolls => return self.configure("segment.ms=1"),
            Work::Compaction => {
                self.configure(&format!("segment.bytes={}", records_each * 1024 / SEGMENTS))?
            }
            _ => {}
        }
        let options = [("count", self.records()), ("keys", records_each * 4 / 5), ("linger-ms", 100)];
        self.generate("produce", &options).map(drop)
    }

    /// Does the work, and returns its rate in the unit of [`Background::labels`].
    pub(super) fn run(&self) -> Result<f64, String> {
        let (cluster, programs, began) = (&self.subject.cluster, self.programs, Instant::now());
        let (partitions, megabytes) = (self.partitions(), self.records() as f64 * 1024.0 / 1e6);
        let amount = match self.work {
            Work::Rolls => return self.roll(),
            Work::Bulk => return self.produce_bulk(),
            Work::Compaction => self.compact().map(|()| megabytes),
            Work::CatchUp => {
                let options = [("count", self.records()), ("rate", READ_RATE_MAX)];
                return self.megabytes_per_second("consume", &options);
            }
            Work::Deletion => cluster.delete(TEMPORARY, programs).map(|()| partitions as f64),
            Work::Creation => cluster.create(TEMPORARY, partitions, programs).map(|()| partitions as f64),
        };
        Ok(amount? / began.elapsed().as_secs_f64())
    }

    /// Repeatedly writes one record to each partition, which rolls them all at once. The rate counts only the
    /// time in which such a record is unacknowledged.
    fn roll(&self) -> Result<f64, String> {
        let (before, began, mut seconds) = (self.segments().len(), Instant::now(), 0.0);
        while began.elapsed().as_secs() < self.seconds {
            let next = Instant::now() + ROLL_INTERVAL;
            seconds += self.generate("produce", &[("count", self.partitions())])?.required("seconds")?;
            sleep(next.saturating_duration_since(Instant::now()));
        }
        match self.segments().len().saturating_sub(before) {
            0 => Err("the broker rolled no segment".to_string()),
            rolls => Ok(rolls as f64 / seconds),
        }
    }

    fn produce_bulk(&self) -> Result<f64, String> {
        let options = [("rate", BULK_RATE), ("seconds", self.seconds), ("ramp-seconds", 0)];
        self.megabytes_per_second("traffic", &options)
    }

    /// The rate that the load generator reports, which leaves out its start.
    fn megabytes_per_second(&self, command: &str, options: &[(&str, u64)]) -> Result<f64, String> {
        let result = self.generate(command, options)?;
        Ok(result.required("bytes")? / 1e6 / result.required("seconds")?)
    }

    /// `cleaner-offset-checkpoint` does not show the end, because Tidemark writes it up to a minute later.
    fn compact(&self) -> Outcome {
        let (before, began) = (self.segments(), Instant::now());
        self.configure("cleanup.policy=compact")?;
        while !segments::are_rewritten(&before, &self.segments()) {
            if began.elapsed() > TIMEOUT {
                return Err(format!("the broker did not compact the topic within {TIMEOUT:?}"));
            }
            sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    fn segments(&self) -> Lengths {
        segments::lengths(&self.subject.cluster.log_dir(), TEMPORARY, self.partitions())
    }

    fn configure(&self, config: &str) -> Outcome {
        let options = [("topic", TEMPORARY), ("config", config)];
        self.subject.cluster.generate("configure", &options, self.programs).map(drop)
    }

    /// Runs the load generator on the topic.
    fn generate(&self, command: &str, numbers: &[(&str, u64)]) -> Result<Sample, String> {
        let (brokers, partitions) = (self.subject.cluster.bootstrap(), self.partitions().to_string());
        let numbers = Vec::from_iter(numbers.iter().map(|(name, number)| (*name, number.to_string())));
        let mut options = vec![("brokers", &*brokers), ("topic", TEMPORARY), ("partitions", &*partitions)];
        options.extend(numbers.iter().map(|(name, number)| (*name, number.as_str())));
        self.subject.cluster.generate(command, &options, self.programs)
    }
}
