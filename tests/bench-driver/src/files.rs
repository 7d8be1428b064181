//! Measures the CPU time and the memory with which `tidemark produce` imports a CSV file.

use super::Programs;
use super::options::Options;
use super::registry::loads::{self, Measurement};
use super::report::{self, Line};
use super::rows::Mode;
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use super::usage::{SECONDS_PER_TICK, Usage, has_exited, resident_peak};
use super::wire::{Connection, Request};
use crate::Outcome;
use serde_json::json;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const FILE_BYTES: u64 = 1_000_000_000;
const RUNS: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Each row's name, whether its topic has a schema, and its target in MB per CPU second.
const ROWS: [(&str, bool, f64); 2] = [("csv-to-json", false, 40.0), ("csv-to-avro", true, 25.0)];
const PEAK_MEGABYTES_MAX: f64 = 64.0;

/// One run of the command.
struct Import {
    megabytes_per_cpu_second: f64,
    megabytes_per_second: f64,
    peak_megabytes: f64,
}

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_files() {
        return Ok(());
    }
    let tables = tables(&imports(options, programs).map_err(|why| format!("files: {why}"))?);
    let setup = format!("{}; commit {}", programs.setup.machine, programs.setup.commit);
    Group { name: "files", setup, tables: &tables }.write(options.publishes_rows())
}

fn imports(options: &Options, programs: &Programs) -> Measurement<[Vec<Import>; 2]> {
    std::fs::create_dir_all(&programs.scratch)?;
    let path = programs.scratch.join("orders.csv");
    let records = write_orders(BufWriter::new(File::create(&path)?), FILE_BYTES / options.divisor())?;
    let mut runs = [Vec::new(), Vec::new()];
    for _ in 0..options.pairs.map_or(RUNS, NonZeroUsize::get) {
        for ((name, has_schema, _), runs) in ROWS.into_iter().zip(&mut runs) {
            println!("── {name} ──");
            runs.push(import(programs, &path, records, has_schema)?);
        }
    }
    Ok(runs)
}

/// Writes at least `bytes` of orders, and returns their number. One note in eight needs quotes.
fn write_orders(mut out: impl Write, bytes: u64) -> io::Result<u64> {
    const CITIES: [&str; 4] = ["Lisbon", "São Paulo", "Rotterdam", "Kraków"];
    writeln!(out, "id,customer,email,city,day,quantity,price,paid,note")?;
    let (mut id, mut written) = (0_u64, 0);
    while written < bytes {
        id += 1;
        let random = id.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 16;
        let (customer, city, cents) = (random % 99_991, CITIES[random as usize % 4], random % 99_989);
        let note = if random.is_multiple_of(8) { "\"ring twice, then wait\"" } else { "leave at the desk" };
        let row = format!(
            "{id},Customer {customer},c{customer}@example.com,{city},2024-{:02}-{:02},{},{}.{:02},{},{note}\n",
            1 + random % 12,
            1 + random % 28,
            1 + random % 97,
            cents / 100,
            cents % 100,
            random.is_multiple_of(3)
        );
        out.write_all(row.as_bytes())?;
        written += row.len() as u64;
    }
    out.flush().map(|()| id)
}

fn order_schema() -> String {
    let fields = [
        ("id", json!("long")),
        ("customer", json!("string")),
        ("email", json!("string")),
        ("city", json!("string")),
        ("day", json!({"type": "int", "logicalType": "date"})),
        ("quantity", json!("int")),
        ("price", json!("double")),
        ("paid", json!("boolean")),
        ("note", json!(["null", "string"])),
    ];
    let fields = fields.map(|(name, of)| json!({"name": name, "type": of}));
    json!({"type": "record", "name": "Order", "fields": fields}).to_string()
}

/// Imports the file to one partition of a new broker.
fn import(programs: &Programs, path: &Path, records: u64, has_schema: bool) -> Measurement<Import> {
    let broker = loads::start(programs, Mode::PageCache)?;
    if has_schema {
        let body = json!({"schema": order_schema()}).to_string();
        let request = Request::post("/subjects/bench-value/versions", "application/json", &body);
        Connection::open(broker.addr())?.call(&request)?;
    }
    let (file, mut command) = (File::open(path)?, Command::new(&programs.tidemark));
    let megabytes = file.metadata()?.len() as f64 / 1e6;
    command.args(["produce", "bench", "--format", "csv", "-b", &broker.addr().to_string()]);
    let (began, child) = (Instant::now(), command.stdin(file).stderr(Stdio::piped()).spawn()?);
    // A process that has exited keeps its CPU time until it is reaped, but not its peak memory.
    let mut peak = 0;
    while !has_exited(child.id())? {
        peak = resident_peak(child.id()).unwrap_or(peak);
        std::thread::sleep(POLL_INTERVAL);
    }
    let (seconds, ticks) = (began.elapsed().as_secs_f64(), Usage::of(&[child.id()])?.ticks);
    let report = String::from_utf8(child.wait_with_output()?.stderr)?;
    if !report.ends_with(&format!("\n{records} records were delivered\n")) {
        return Err(report.into());
    }
    Ok(Import {
        megabytes_per_cpu_second: megabytes / (ticks as f64 * SECONDS_PER_TICK),
        megabytes_per_second: megabytes / seconds,
        peak_megabytes: peak as f64 / 1e6,
    })
}

/// The verdicts and the figures.
fn tables(runs: &[Vec<Import>; 2]) -> [Vec<Line>; 2] {
    let head = |columns: &[&str]| vec![columns.iter().map(|column| column.to_string()).collect::<Line>()];
    let mut verdicts = head(targets::HEAD);
    let mut figures = head(&["row", "MB per CPU second", "MB/s", "peak memory, MB", "runs"]);
    for ((name, _, target), runs) in ROWS.into_iter().zip(runs) {
        let spread = |figure: fn(&Import) -> f64| Spread::of_values(runs.iter().map(figure).collect());
        let rate = spread(|run| run.megabytes_per_cpu_second).map(|spread| spread.median);
        let peak = runs.iter().map(|run| run.peak_megabytes).reduce(f64::max);
        verdicts.push(targets::line(name, "MB per CPU second", Limit::AtLeast(target), rate));
        verdicts.push(targets::line(name, "peak memory, MB", Limit::Below(PEAK_MEGABYTES_MAX), peak));
        let cell = |figure| spread(figure).map_or("–".to_string(), report::spread);
        figures.push(vec![
            name.to_string(),
            cell(|run| run.megabytes_per_cpu_second),
            cell(|run| run.megabytes_per_second),
            cell(|run| run.peak_megabytes),
            runs.len().to_string(),
        ]);
    }
    [verdicts, figures]
}

#[cfg(test)]
#[path = "files_test.rs"]
mod tests;
