//! Compares the produce and consume rates of two Tidemark binaries, in alternating runs on one node.
//!
//! The client of both is the baseline's `tidemark perf`, so the comparison needs neither librdkafka nor Java.

use super::broker::{self, Implementation};
use super::options::Options;
use super::report::{self, Line};
use super::rows::Mode;
use super::run::make_ready;
use super::sample::{Metric, Sample, Spread};
use super::usage::{SECONDS_PER_TICK, Usage};
use super::{Outcome, Programs};
use launcher::Node;
use serde_json::{Value, json};
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::Command;

/// The records of 1 KiB in one run.
const RECORDS: u64 = 1_000_000;
/// The default number of pairs.
const PAIRS: usize = 10;

/// The runs of one binary.
#[derive(Default)]
struct Runs {
    produce: Vec<Sample>,
    consume: Vec<Sample>,
}

/// Measures the group if it is selected, and prints the results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_builds() {
        return Ok(());
    }
    let client = programs.baseline.as_ref().ok_or("there is no baseline")?;
    let (records, pairs) = (RECORDS / options.divisor(), options.pairs.map_or(PAIRS, NonZeroUsize::get));
    let (mut ours, mut baseline) = (Runs::default(), Runs::default());
    let mut order = [(Implementation::Tidemark, &mut ours), (Implementation::Baseline, &mut baseline)];
    for pair in 1..=pairs {
        eprint!("pair {pair} of {pairs}\r");
        for (implementation, runs) in &mut order {
            // With fsync, the disk would hide a difference between the binaries.
            let broker = broker::start(*implementation, Mode::PageCache, programs)?;
            make_ready(programs);
            runs.produce.push(perf(client, &broker, &["produce", "-s", "1024"], records)?);
            runs.consume.push(perf(client, &broker, &["consume"], records)?);
        }
        order.reverse();
    }
    let mut table = vec![["load", "metric", "binary", "baseline", "ratio"].map(str::to_string).to_vec()];
    for metric in [Metric::Megabytes, Metric::BrokerCost] {
        table.extend(line("produce", metric, &ours.produce, &baseline.produce));
        table.extend(line("consume", metric, &ours.consume, &baseline.consume));
    }
    println!("\n── builds ──\n{}A ratio above 1 is better than the baseline.", report::aligned(&table));
    Ok(())
}

/// Runs `tidemark perf`, and adds the broker's CPU time to its result.
fn perf(client: &Path, broker: &Node, arguments: &[&str], records: u64) -> Result<Sample, String> {
    let mut command = Command::new(client);
    command.args(["perf", "--output", "json"]).args(arguments);
    command.args(["bench", "-n", &records.to_string(), "-b", &broker.addr().to_string()]);
    let before = Usage::of(&[broker.pid()])?.ticks;
    let output = command.output().map_err(|why| format!("{}: {why}", client.display()))?;
    let ticks = Usage::of(&[broker.pid()])?.ticks - before;
    let mut result: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    if !output.status.success() || result["records"] != records {
        return Err(format!("{command:?} returned {result}: {}", String::from_utf8_lossy(&output.stderr)));
    }
    result["broker_cpu"] = json!(ticks as f64 * SECONDS_PER_TICK);
    Ok(Sample(result))
}

fn line(load: &str, metric: Metric, ours: &[Sample], baseline: &[Sample]) -> Option<Line> {
    let (ours, baseline) = (Spread::of(ours, metric)?, Spread::of(baseline, metric)?);
    let ratio = report::ratio(metric, ours.median, baseline.median);
    Some(vec![load.into(), metric.label().into(), report::spread(ours), report::spread(baseline), ratio])
}
