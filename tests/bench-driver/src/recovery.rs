//! Measures what a recovery costs: a restart after a kill with a cold page cache, the growth of the restart
//! time with the number of partitions, and the repair of a corrupt journal.

pub(super) mod files;
mod journal;

use super::broker::{Broker, LaunchSpec};
use super::machine::{settle, wait_until_quiet};
use super::options::Options;
use super::report::{self, Line};
use super::restart::Node;
use super::run::Measured;
use super::sample::{Sample, Spread};
use super::summary::Group;
use super::targets::{self, Limit};
use super::workloads::System;
use super::{Outcome, Programs, scale, usage};
use serde_json::json;
use std::num::NonZeroUsize;
use std::time::Duration;

/// The name of the group.
pub(super) const NAME: &str = "recovery";
/// The names of its rows.
pub(super) const ROWS: [&str; 3] = ["cold-restart", "restart-growth", "corrupt-journal"];

/// The size of a record's value.
const RECORD_BYTES: u64 = 1024;
/// The times from the last acknowledgement to the kill.
const KILL_DELAYS: [(&str, Duration); 2] =
    [("killed after 3 idle seconds", Duration::from_secs(3)), ("killed at once", Duration::ZERO)];
/// The default number of restarts of each kind and size in `restart-growth`.
const RESTARTS: usize = 3;

/// The size of a row.
#[derive(Clone, Copy)]
struct Size {
    partitions: u64,
    megabytes: u64,
}

impl Size {
    /// The size that the options select, given the default.
    fn of(options: &Options, partitions: u64, megabytes: u64) -> Size {
        Size {
            partitions: options.partition_count().unwrap_or(partitions / options.divisor()),
            megabytes: options.megabytes.unwrap_or(megabytes / options.divisor()),
        }
    }

    fn records(self) -> u64 {
        self.megabytes * 1_000_000 / RECORD_BYTES
    }
}

/// The verdicts and the figures, each with its header.
struct Tables {
    verdicts: Vec<Line>,
    figures: Vec<Line>,
}

impl Tables {
    fn figure(&mut self, case: &str, metric: &str, ours: Option<f64>, theirs: Option<f64>) {
        let [ours, theirs] = [ours, theirs].map(|value| value.map_or("–".to_string(), report::number));
        self.figures.push(vec![case.to_string(), metric.to_string(), ours, theirs]);
    }
}

/// Measures the selected rows, and writes their results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    let selected = ROWS.map(|row| options.selects_recovery(row));
    if !selected.contains(&true) {
        return Ok(());
    }
    let line = |columns: &[&str]| vec![columns.iter().map(|column| column.to_string()).collect()];
    let mut tables = Tables {
        verdicts: line(targets::HEAD),
        figures: line(&["case", "metric", System::Tidemark.label(), System::Kafka.label()]),
    };
    let mut measured = Measured::default();
    if selected[0] {
        cold_restart(Size::of(options, 200, 10_000), programs, &mut tables, &mut measured)?;
    }
    if selected[1] {
        let restarts = options.pairs.map_or(RESTARTS, NonZeroUsize::get);
        restart_growth(Size::of(options, 100_000, 0).partitions, restarts, programs, &mut tables)?;
    }
    if selected[2] {
        journal::measure(Size::of(options, 3000, 1000), programs, &mut tables)?;
    }
    let setup = programs.setup.of_group(&measured);
    let group = Group { name: NAME, setup, tables: &[tables.verdicts, tables.figures] };
    group.write(options.publishes_recovery() && programs.kafka.is_some())
}

fn cold_restart(size: Size, programs: &Programs, tables: &mut Tables, measured: &mut Measured) -> Outcome {
    for (label, delay) in KILL_DELAYS {
        let case = format!("{} MB in {} partitions, {label}", size.megabytes, size.partitions);
        println!("\n── {case} ──");
        let run = |system| killed_with_data(system, size, delay, programs);
        let ours = run(System::Tidemark)?;
        let theirs = programs.kafka.as_ref().map(|_| run(System::Kafka)).transpose()?;
        let both = |field| (ours.number(field), theirs.as_ref().and_then(|theirs| theirs.number(field)));
        for (metric, field) in [("restart, s", "seconds"), ("read, % of the log", "read_percent")] {
            tables.figure(&case, metric, both(field).0, both(field).1);
        }
        let ratio = both("seconds").0.zip(both("seconds").1).map(|(ours, theirs)| ours / theirs);
        tables.verdicts.extend([
            targets::line(&case, "% of the log that is read", Limit::Below(2.0), ours.number("read_percent")),
            targets::line(&case, "restart time over Kafka's", Limit::AtMost(0.1), ratio),
        ]);
        measured.kafka.extend(theirs);
    }
    Ok(())
}

/// Fills a new node, kills it `delay` after the last acknowledgement, and restarts it.
fn killed_with_data(
    system: System,
    size: Size,
    delay: Duration,
    programs: &Programs,
) -> Result<Sample, String> {
    let mut node = Node::new(start(system, programs)?, size.partitions);
    node.fill(programs, size.records() / node.topics(), RECORD_BYTES)?;
    std::thread::sleep(delay);
    node.broker.kill();
    let stored: u64 = files::segment_sizes(&node.broker.log_dir())?.values().sum();
    let (seconds, read) = restart_cold(&mut node, programs)?;
    Ok(Sample(json!({ "seconds": seconds, "read_percent": 100.0 * read as f64 / stored as f64 })))
}

fn restart_growth(partitions: u64, restarts: usize, programs: &Programs, tables: &mut Tables) -> Outcome {
    let kinds = ["clean shutdown", "kill"];
    let mut seconds = kinds.map(|_| Vec::new());
    for count in [partitions.div_ceil(10), partitions] {
        println!("\n── restarts with {count} partitions ──");
        let mut node = Node::with_partitions(start(System::Tidemark, programs)?, count, programs)?;
        for (kind, seconds) in kinds.into_iter().zip(&mut seconds) {
            let mut runs = Vec::new();
            for _ in 0..restarts {
                if kind == "kill" {
                    node.broker.kill()
                } else {
                    node.broker.stop()?
                }
                runs.push(restart_cold(&mut node, programs)?);
            }
            let median = |values| Spread::of_values(values).map(|spread| spread.median);
            let time = median(runs.iter().map(|(seconds, _)| *seconds).collect());
            let read = median(runs.iter().map(|(_, read)| *read as f64 / 1e3 / count as f64).collect());
            let case = format!("{count} partitions, {kind}");
            tables.figure(&case, "restart, s", time, None);
            tables.figure(&case, "read per partition, kB", read, None);
            seconds.extend(time);
        }
    }
    for (kind, seconds) in kinds.into_iter().zip(seconds) {
        let (case, ratio) = (format!("{partitions} partitions, {kind}"), seconds[1] / seconds[0]);
        let quantity = "restart time over that with a tenth of the partitions";
        tables.verdicts.push(targets::line(&case, quantity, Limit::AtMost(12.0), Some(ratio)));
    }
    Ok(())
}

fn start(system: System, programs: &Programs) -> Result<Broker, String> {
    let (implementation, mode) = system.launch();
    let mut spec = LaunchSpec::new(implementation, mode, programs)?;
    spec.limit_connections();
    spec.limit_open_files(scale::OPEN_FILES_MAX);
    Broker::start(spec)
}

/// Restarts a stopped node with none of its files in the page cache. Returns the seconds until it serves all
/// partitions, and the bytes that it has read from the device by then.
fn restart_cold(node: &mut Node, programs: &Programs) -> Result<(f64, u64), String> {
    settle();
    files::evict(&node.broker.log_dir())?;
    wait_until_quiet();
    let time = node.restart(programs)?;
    Ok((time.as_secs_f64(), usage::device_bytes_read(node.broker.pid())?))
}
