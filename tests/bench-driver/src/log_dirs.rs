//! Measures a node with several log directories: the rate on two volumes, the latency beside a frozen
//! directory, and the memory of an idle one.
//!
//! The client is the binary's own `tidemark perf`, so these rows need neither librdkafka nor Java.

use super::broker::{self, Implementation};
use super::options::Options;
use super::registry::loads::{Measurement, wait_until_ready};
use super::report::{self, Line};
use super::rows::Mode;
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use super::volume::{Model, Volume};
use super::{Outcome, Programs, usage};
use launcher::Node;
use serde_json::Value;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

pub(super) const NAME: &str = "log-dirs";
pub(super) const ROWS: [&str; 3] = ["two-volumes", "frozen-directory", "idle-directory"];

const ROUNDS: usize = 3;
const SECONDS: u64 = 8;
/// The load before each measurement, in which the broker creates its journal files.
const WARM_UP_SECONDS: u64 = 2;
const VOLUME_MIBS: u32 = 50;
/// The partitions of `two-volumes`.
const PARTITIONS: usize = 12;
/// The partitions in each directory of `frozen-directory`, and the records per second that they get together.
const PARTITIONS_PER_DIRECTORY: usize = 3;
const RECORDS_PER_SECOND: u64 = 1000;
/// The directories that `idle-directory` adds. Several of them make the noise of the allocator smaller.
const FURTHER_DIRECTORIES: usize = 4;
/// Longer than the 10 s after which idle threads exit.
const IDLE_TIME: Duration = Duration::from_secs(12);

/// The two figures of each round of a row. The second is from the run that has the target.
type Rounds = Vec<[f64; 2]>;

/// Measures the selected rows, and writes their results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !ROWS.iter().any(|row| options.selects_log_dirs(row)) {
        return Ok(());
    }
    let seconds = options.seconds_or(SECONDS);
    // The reserve, the journal and the file system take the first GiB.
    let gibibytes = 1 + ((seconds + WARM_UP_SECONDS) as u32 * VOLUME_MIBS).div_ceil(1024);
    let model = Model::with_bandwidth(VOLUME_MIBS, gibibytes);
    let rounds = measure_rows(options, &model, &Bench { programs, seconds });
    let tables = tables(&rounds.map_err(|why| format!("{NAME}: {why}"))?);
    let (machine, commit, disk) = (&programs.setup.machine, &programs.setup.commit, model.description());
    let setup = format!("{machine}; {disk}; commit {commit}; runs of {seconds} s");
    let is_complete = ROWS.iter().all(|row| options.selects_log_dirs(row));
    Group { name: NAME, setup, tables: &tables }.write(is_complete && options.publishes_rows())
}

fn measure_rows(options: &Options, model: &Model, bench: &Bench<'_>) -> Measurement<[Rounds; 3]> {
    let selected = ROWS.map(|row| options.selects_log_dirs(row));
    let mut volumes = Vec::new();
    if selected[0] || selected[1] {
        for name in ["first-volume", "second-volume"] {
            volumes.push(model.mount(&bench.programs.scratch.join(name))?);
        }
    }
    let mut rounds: [Rounds; 3] = Default::default();
    for row in (0..ROWS.len()).filter(|row| selected[*row]) {
        println!("── {} ──", ROWS[row]);
        for round in 0..options.pairs.map_or(ROUNDS, NonZeroUsize::get) {
            rounds[row].push(match row {
                0 => in_turns(round, |second| bench.rate(&volumes[..=usize::from(second)]))?,
                1 => in_turns(round, |second| bench.p99(&volumes, second))?,
                _ => bench.idle_megabytes()?,
            });
        }
    }
    Ok(rounds)
}

/// Measures the first and the second figure. They take turns to be measured first.
fn in_turns(round: usize, measure: impl Fn(bool) -> Measurement<f64>) -> Measurement<[f64; 2]> {
    let mut figures = [0.0; 2];
    for at in [round % 2, 1 - round % 2] {
        figures[at] = measure(at == 1)?;
    }
    Ok(figures)
}

struct Bench<'a> {
    programs: &'a Programs,
    seconds: u64,
}

impl Bench<'_> {
    /// The acknowledged MB/s of a producer at the maximum rate, on a new node with these volumes.
    fn rate(&self, volumes: &[Volume]) -> Measurement<f64> {
        let node = self.start(volumes.iter().map(|volume| volume.path.join("data")))?;
        node.create("bench", PARTITIONS)?;
        node.require_placement("bench", &vec![PARTITIONS / volumes.len(); volumes.len()])?;
        node.produce("bench", &format!("--duration {WARM_UP_SECONDS}s"))?;
        figure(&node.produce("bench", &format!("--duration {}s", self.seconds))?, "/mb_per_second")
    }

    /// The p99 of acknowledgements in the metadata directory, while the other directory has the same load.
    fn p99(&self, volumes: &[Volume], freezes: bool) -> Measurement<f64> {
        let node = self.start(volumes.iter().map(|volume| volume.path.join("data")))?;
        let load = |topic: &str, seconds: u64| {
            let records = seconds * RECORDS_PER_SECOND;
            node.produce(topic, &format!("--records {records} --rate {RECORDS_PER_SECOND} --linger-ms 0"))
        };
        for (at, topic) in ["measured", "other"].into_iter().enumerate() {
            let cordon = format!("cordoned.log.dirs={}", node.directories[1 - at].display());
            node.command(&["configs", "set", "--broker", "1", &cordon])?;
            node.create(topic, PARTITIONS_PER_DIRECTORY)?;
            node.require_placement(topic, &[1 - at, at].map(|share| share * PARTITIONS_PER_DIRECTORY))?;
        }
        let (measured, other) = thread::scope(|scope| -> Measurement<_> {
            let other = scope.spawn(|| load("other", WARM_UP_SECONDS + self.seconds + 1));
            load("measured", WARM_UP_SECONDS)?;
            let frozen = freezes.then(|| volumes[1].freeze()).transpose()?;
            let measured = load("measured", self.seconds)?;
            drop(frozen);
            Ok((measured, other.join().expect("the thread only runs a command")?))
        })?;
        if freezes && figure(&other, "/ack_latency_ms/max")? < self.seconds as f64 * 500.0 {
            return Err(format!("the freeze has not blocked the directory's producer: {other}").into());
        }
        figure(&measured, "/ack_latency_ms/p99")
    }

    /// The resident MB of two idle nodes with the same records: one with one directory, and one with more.
    fn idle_megabytes(&self) -> Measurement<[f64; 2]> {
        let partitions = 1 + FURTHER_DIRECTORIES;
        let start = |count: usize| -> Measurement<Subject> {
            let path = |at| self.programs.scratch.join(format!("idle-{at}-of-{count}"));
            let node = self.start((0..count).map(path))?;
            node.create("bench", partitions)?;
            node.require_placement("bench", &vec![partitions / count; count])?;
            node.produce("bench", "--records 100").map(|_| node)
        };
        let nodes = [start(1)?, start(partitions)?];
        thread::sleep(IDLE_TIME);
        let [one, more] = nodes.each_ref().map(|node| usage::resident(node.broker.pid()));
        Ok([one?, more?].map(|bytes| bytes as f64 / 1e6))
    }

    fn start(&self, directories: impl Iterator<Item = PathBuf>) -> Measurement<Subject> {
        let directories: Vec<PathBuf> = directories.collect();
        let list: Vec<String> = directories.iter().map(|path| path.display().to_string()).collect();
        let broker = broker::start_with(Implementation::Tidemark, Mode::Durable, self.programs, |node| {
            node.set(&format!("log.dirs={}", list.join(",")));
        })?;
        let node = Subject { broker, directories, client: self.programs.tidemark.clone() };
        wait_until_ready(node.broker.addr()).map(|()| node)
    }
}

/// A single node. Dropping it kills the process and removes the directories.
struct Subject {
    broker: Node,
    directories: Vec<PathBuf>,
    client: PathBuf,
}

impl Subject {
    fn command(&self, arguments: &[&str]) -> Measurement<String> {
        Ok(super::run::output(&mut broker::client(&self.client, &self.broker, arguments.iter().copied()))?)
    }

    /// Creates a topic, and writes to it so that its logs exist.
    fn create(&self, topic: &str, partitions: usize) -> Measurement<()> {
        self.command(&["topics", "create", topic, "--partitions", &partitions.to_string()])?;
        self.produce(topic, "--records 200").map(drop)
    }

    fn produce(&self, topic: &str, options: &str) -> Measurement<Value> {
        let mut arguments = vec!["perf", "produce", topic, "--keys", "1000", "--output", "json"];
        arguments.extend(options.split(' '));
        Ok(serde_json::from_str(&self.command(&arguments)?)?)
    }

    /// Fails unless the directories have these numbers of the topic's partitions.
    fn require_placement(&self, topic: &str, expected: &[usize]) -> Measurement<()> {
        let count = |directory: &Path| {
            (0..expected.iter().sum())
                .filter(|at: &usize| directory.join(format!("{topic}-{at}")).exists())
                .count()
        };
        let found: Vec<usize> = self.directories.iter().map(|directory| count(directory)).collect();
        if found != expected {
            return Err(
                format!("the directories have {found:?} partitions of {topic}, not {expected:?}").into()
            );
        }
        Ok(())
    }
}

impl Drop for Subject {
    fn drop(&mut self) {
        self.broker.ensure_killed();
        for directory in &self.directories {
            let _ = fs::remove_dir_all(directory);
        }
        // The removal must not use the volume's bandwidth during the next run.
        super::machine::settle();
    }
}

fn figure(result: &Value, pointer: &str) -> Measurement<f64> {
    Ok(result.pointer(pointer).and_then(Value::as_f64).ok_or_else(|| format!("no {pointer} in {result}"))?)
}

/// The verdicts and the figures. Each verdict is on the median of the rounds.
fn tables(rounds: &[Rounds; 3]) -> [Vec<Line>; 2] {
    let ratio: fn([f64; 2]) -> f64 = |[first, second]| second / first;
    let per_directory: fn([f64; 2]) -> f64 = |[one, more]| (more - one) / FURTHER_DIRECTORIES as f64;
    let rows = [
        (["MB/s on one volume", "MB/s on two volumes", "two against one"], ratio, Limit::AtLeast(1.8)),
        (
            ["usual p99, ms", "p99 beside a frozen directory, ms", "frozen against usual"],
            ratio,
            Limit::AtMost(2.0),
        ),
        (
            ["MB with one directory", "MB with five", "MB per further directory"],
            per_directory,
            Limit::Below(5.0),
        ),
    ];
    let head = |columns: &[&str]| vec![columns.iter().map(|column| column.to_string()).collect::<Line>()];
    let (mut verdicts, mut figures) = (head(targets::HEAD), head(&["row", "figure", "value", "rounds"]));
    for ((name, rounds), (labels, derive, limit)) in ROWS.into_iter().zip(rounds).zip(rows) {
        let spread = |of: fn([f64; 2]) -> f64| Spread::of_values(rounds.iter().copied().map(of).collect());
        let (Some(first), Some(second), Some(derived)) =
            (spread(|pair| pair[0]), spread(|pair| pair[1]), spread(derive))
        else {
            continue;
        };
        verdicts.push(targets::line(name, labels[2], limit, Some(derived.median)));
        for (label, spread) in labels.into_iter().zip([first, second, derived]) {
            figures.push(vec![name.into(), label.into(), report::spread(spread), rounds.len().to_string()]);
        }
    }
    [verdicts, figures]
}

#[cfg(test)]
#[path = "log_dirs_test.rs"]
mod tests;
