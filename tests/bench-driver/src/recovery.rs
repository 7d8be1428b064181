//! Measures what a recovery costs: a restart after a kill with a cold page cache, the growth of the restart
//! time with the number of partitions, and the repair of a corrupt journal.

pub(super) mod files;
mod journal;

use super::broker;
use super::machine::{settle, wait_until_quiet};
use super::options::Options;
use super::report::{self, Line};
use super::restart::Subject;
use super::run::Measured;
use super::sample::{Sample, Spread};
use super::summary::Group;
use super::targets::{self, Limit};
use super::workloads::System;
use super::{Outcome, Programs, scale, usage};
use launcher::Node;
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
/// The default number of restarts in each case.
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
    /// Adds the values of Tidemark's runs and of Kafka's, and returns their medians.
    fn figure(&mut self, case: &str, metric: &str, values: [Vec<f64>; 2]) -> [Option<f64>; 2] {
        let spreads = values.map(Spread::of_values);
        let [ours, theirs] = spreads.map(|spread| spread.map_or("–".to_string(), report::spread));
        self.figures.push(vec![case.to_string(), metric.to_string(), ours, theirs]);
        spreads.map(|spread| spread.map(|spread| spread.median))
    }

    /// As [`Tables::figure`], for a case that Kafka does not run.
    fn own_figure(&mut self, case: &str, metric: &str, values: impl Iterator<Item = f64>) -> Option<f64> {
        self.figure(case, metric, [values.collect(), Vec::new()])[0]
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
    let restarts = options.pairs.map_or(RESTARTS, NonZeroUsize::get);
    if selected[0] {
        cold_restart(Size::of(options, 200, 10_000), restarts, programs, &mut tables, &mut measured)?;
    }
    if selected[1] {
        restart_growth(Size::of(options, 100_000, 0).partitions, restarts, programs, &mut tables)?;
    }
    if selected[2] {
        journal::measure(Size::of(options, 3000, 1000), restarts, programs, &mut tables)?;
    }
    let setup = format!("{}; runs of each case: {restarts}", programs.setup.of_group(&measured));
    let group = Group { name: NAME, setup, tables: &[tables.verdicts, tables.figures] };
    group.write(options.publishes_recovery() && programs.kafka.is_some())
}

fn cold_restart(
    size: Size,
    pairs: usize,
    programs: &Programs,
    tables: &mut Tables,
    measured: &mut Measured,
) -> Outcome {
    let systems = [Some(System::Tidemark), programs.kafka.as_ref().map(|_| System::Kafka)];
    for (label, delay) in KILL_DELAYS {
        let case = format!("{} MB in {} partitions, {label}", size.megabytes, size.partitions);
        println!("\n── {case} ──");
        let mut runs: [Vec<Sample>; 2] = Default::default();
        // The systems take turns to be first.
        for at in (0..pairs).flat_map(|pair| [pair % 2, 1 - pair % 2]) {
            let run = systems[at].map(|system| killed_with_data(system, size, delay, programs));
            runs[at].extend(run.transpose()?);
        }
        let both =
            |field| runs.each_ref().map(|runs| runs.iter().filter_map(|run| run.number(field)).collect());
        let [ours, theirs] = tables.figure(&case, "restart, s", both("seconds"));
        let [read, _] = tables.figure(&case, "read, % of the log", both("read_percent"));
        let ratio = ours.zip(theirs).map(|(ours, theirs)| ours / theirs);
        tables.verdicts.extend([
            targets::line(&case, "% of the log that is read", Limit::Below(2.0), read),
            targets::line(&case, "restart time over Kafka's", Limit::AtMost(0.1), ratio),
        ]);
        measured.kafka.append(&mut runs[1]);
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
    let mut node = Subject::new(start(system, programs)?, size.partitions);
    node.fill(programs, size.records() / node.topics(), RECORD_BYTES)?;
    std::thread::sleep(delay);
    node.broker.ensure_killed();
    let stored: u64 = files::segment_sizes(&node.broker.data())?.values().sum();
    let (seconds, read) = restart_cold(&mut node, programs)?;
    Ok(Sample(json!({ "seconds": seconds, "read_percent": 100.0 * read as f64 / stored as f64 })))
}

fn restart_growth(partitions: u64, restarts: usize, programs: &Programs, tables: &mut Tables) -> Outcome {
    let kinds = ["clean shutdown", "kill"];
    let mut seconds = kinds.map(|_| Vec::new());
    for count in [partitions.div_ceil(10), partitions] {
        println!("\n── restarts with {count} partitions ──");
        let mut node = Subject::with_partitions(start(System::Tidemark, programs)?, count, programs)?;
        for (kind, seconds) in kinds.into_iter().zip(&mut seconds) {
            let mut runs = Vec::new();
            for _ in 0..restarts {
                if kind == "kill" {
                    node.broker.ensure_killed();
                } else {
                    node.broker.terminate()?;
                }
                runs.push(restart_cold(&mut node, programs)?);
            }
            let case = format!("{count} partitions, {kind}");
            seconds.extend(tables.own_figure(&case, "restart, s", runs.iter().map(|(seconds, _)| *seconds)));
            let read = runs.iter().map(|(_, read)| *read as f64 / 1e3 / count as f64);
            tables.own_figure(&case, "read per partition, kB", read);
        }
    }
    for (kind, seconds) in kinds.into_iter().zip(seconds) {
        let (case, ratio) = (format!("{partitions} partitions, {kind}"), seconds[1] / seconds[0]);
        let quantity = "restart time over that with a tenth of the partitions";
        tables.verdicts.push(targets::line(&case, quantity, Limit::AtMost(12.0), Some(ratio)));
    }
    Ok(())
}

fn start(system: System, programs: &Programs) -> Result<Node, String> {
    let (implementation, mode) = system.launch();
    broker::start_with(implementation, mode, programs, |node| {
        broker::limit_open_files(node, scale::OPEN_FILES_MAX)
    })
}

/// Restarts a stopped node with none of its files in the page cache. Returns the seconds until it serves all
/// partitions, and the bytes that it has read from the device by then.
fn restart_cold(node: &mut Subject, programs: &Programs) -> Result<(f64, u64), String> {
    settle();
    files::evict(&node.broker.data())?;
    wait_until_quiet();
    let time = node.restart(programs)?;
    Ok((time.as_secs_f64(), usage::device_bytes_read(node.broker.pid())?))
}
