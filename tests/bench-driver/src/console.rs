//! Measures the web console and `tidemark status` against their targets: the time of each page on a node with
//! many topics and groups, the speed of a search, and the CPU of a console that is not open.
//!
//! The node does not fsync, its listener needs no login, and its groups have no members. A page's time runs
//! from the request to the last byte of its HTML. The first request, for which nothing is cached, counts too.
//! A search reads uncompressed records of one partition from the page cache, and its rate counts batches as
//! they are stored.

mod fixture;

use super::Programs;
use super::broker::client;
use super::options::Options;
use super::registry::loads::Measurement;
use super::report::{self, Line};
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use super::usage::{SECONDS_PER_TICK, Usage};
use super::wire::{Connection, Request};
use crate::Outcome;
use fixture::{Content, Size};
use launcher::Node;
use std::thread;
use std::time::{Duration, Instant};

const SIZE: Size = Size { topics: 10_000, groups: 10_000, subjects: 10_000, searched_bytes: 1 << 30 };
const RUNS: usize = 5;
const SEARCH_RUNS: usize = 3;
/// The time for a node to write its checkpoints after it was filled.
const SETTLE_TIME: Duration = Duration::from_secs(15);
/// One tick of CPU time is a sixth of the target in this time.
const IDLE_TIME: Duration = Duration::from_secs(60);

/// The paths after `/console`.
const PAGES: &[&str] = &[
    "",
    "/topics",
    "/topics?q=99",
    "/topics/json-1k",
    "/topics/json-1k/record?partition=0&offset=7",
    "/topics/topic-0/partitions",
    "/topics/topic-0/groups",
    "/topics/topic-0/configs",
    "/groups",
    "/groups/group?id=group-0",
    "/schemas",
    "/schemas/subject?name=avro-1k-value",
    "/transactions",
    "/brokers",
    "/brokers/1",
    "/partitions/topic-0/0",
    "/quorum",
    "/reassignments",
    "/connections",
    "/timeline",
    "/users",
    "/acls",
    "/quotas",
];

/// The name, the records and the query of each search. No record matches, so each reads its whole topic.
const SEARCHES: &[(&str, Content, &str)] = &[
    ("JSON of 1 KiB, newest first", Content::Json, "text=absent"),
    ("JSON of 1 KiB, oldest first", Content::Json, "text=absent&from=oldest"),
    ("text of 100 bytes, newest first", Content::SmallText, "text=absent"),
    ("text of 100 bytes, by key", Content::SmallText, "key=absent"),
    ("Avro of 1 KiB, decoded", Content::Avro, "text=absent"),
    ("Avro of 1 KiB, stored bytes only", Content::Avro, "text=absent&stored=on"),
];

struct Figures {
    /// The milliseconds of each page, and of `tidemark status`.
    times: Vec<(String, Spread)>,
    /// The megabytes per second of each search.
    searches: Vec<(String, Spread)>,
    /// The percent of a core, with the console and without.
    idle: [f64; 2],
}

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_console() {
        return Ok(());
    }
    let tables = tables(&figures(options, programs).map_err(|why| format!("console: {why}"))?);
    let setup = format!("{}; commit {}", programs.setup.machine, programs.setup.commit);
    Group { name: "console", setup, tables: &tables }.report()
}

fn figures(options: &Options, programs: &Programs) -> Measurement<Figures> {
    let (divisor, size) = (options.divisor() as u32, SIZE.divided_by(options.divisor()));
    let runs = |default| options.pairs.map_or(default, usize::from);
    println!("\n── creating {} topics and {} groups on each of two nodes ──", size.topics, size.groups);
    let (on, off) = (fixture::start(programs, size, true)?, fixture::start(programs, size, false)?);
    println!("── idle ──");
    thread::sleep(SETTLE_TIME / divisor);
    let idle = idle_load([on.pid(), off.pid()], IDLE_TIME / divisor)?;
    drop(off);
    println!("── searches ──");
    let (mut connection, mut searches) = (Connection::open(on.addr())?, Vec::new());
    for group in SEARCHES.chunk_by(|a, b| a.1 == b.1) {
        let records = fixture::fill(&on, group[0].1, size.searched_bytes, programs)?;
        for (name, content, query) in group {
            let path = format!("/console/topics/{}?{query}", content.topic());
            searches.push((
                name.to_string(),
                repeat(runs(SEARCH_RUNS), || search(&mut connection, &path, records))?,
            ));
        }
    }
    println!("── pages ──");
    let mut times = Vec::new();
    for path in PAGES.iter().map(|page| format!("/console{page}")) {
        let request = Request::get(&path);
        let load = || {
            milliseconds(|| {
                Ok(connection.call(&request).map(drop).map_err(|why| format!("{path}: {why:.40}"))?)
            })
        };
        times.push((format!("`{path}`"), repeat(runs(RUNS), load)?));
    }
    times.push(("`tidemark status`".into(), repeat(runs(RUNS), || milliseconds(|| status(&on, programs)))?));
    Ok(Figures { times, searches, idle })
}

fn repeat(runs: usize, mut run: impl FnMut() -> Measurement<f64>) -> Measurement<Spread> {
    let values = (0..runs).map(|_| run()).collect::<Measurement<_>>()?;
    Ok(Spread::of_values(values).ok_or("there was no run")?)
}

fn milliseconds(run: impl FnOnce() -> Measurement<()>) -> Measurement<f64> {
    let began = Instant::now();
    run().map(|()| began.elapsed().as_secs_f64() * 1e3)
}

fn status(broker: &Node, programs: &Programs) -> Measurement<()> {
    crate::run::output(&mut client(&programs.tidemark, broker, ["status"]))?;
    Ok(())
}

/// The CPU of each process in percent of a core, over the same time.
fn idle_load(pids: [u32; 2], time: Duration) -> Measurement<[f64; 2]> {
    let ticks = || Ok::<_, String>([Usage::of(&pids[..1])?.ticks, Usage::of(&pids[1..])?.ticks]);
    let (began, before) = (Instant::now(), ticks()?);
    thread::sleep(time);
    let (seconds, after) = (began.elapsed().as_secs_f64(), ticks()?);
    Ok([0, 1].map(|at| (after[at] - before[at]) as f64 * SECONDS_PER_TICK / seconds * 100.0))
}

/// Follows the steps of a search to its end, as the browser does, and returns its megabytes per second.
fn search(connection: &mut Connection, path: &str, expected_records: u64) -> Measurement<f64> {
    let (began, mut next, mut records, mut bytes) = (Instant::now(), Some(path.to_owned()), 0, 0);
    while let Some(path) = next {
        let step = parse_step(&String::from_utf8(connection.call(&Request::get(&path))?)?);
        let step = step.ok_or_else(|| format!("{path} is not a step of a search without matches"))?;
        (records, bytes, next) = (records + step.records, bytes + step.bytes, step.next);
    }
    if records != expected_records {
        return Err(format!("{path} read {records} of {expected_records} records").into());
    }
    Ok(bytes as f64 / 1e6 / began.elapsed().as_secs_f64())
}

#[derive(Debug, PartialEq, Eq)]
struct Step {
    records: u64,
    bytes: u64,
    next: Option<String>,
}

fn parse_step(html: &str) -> Option<Step> {
    fn attribute<'a>(html: &'a str, name: &str) -> Option<&'a str> {
        Some(html.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0)
    }
    let next = match attribute(html, "data-state")? {
        "done" => None,
        "paused" => Some(
            attribute(html.split_once("id=\"next\"")?.1, "href")?.replace("&amp;", "&").replace("&#38;", "&"),
        ),
        _ => return None,
    };
    let number = |name| attribute(html, name)?.parse().ok();
    Some(Step { records: number("data-records")?, bytes: number("data-bytes")?, next })
}

/// The verdicts, and the figures for pages, searches and the idle nodes.
fn tables(Figures { times, searches, idle }: &Figures) -> [Vec<Line>; 4] {
    let line = |cells: &[&str]| cells.iter().map(|cell| cell.to_string()).collect::<Line>();
    let table = |head: &[&str], rows: &[(String, Spread)]| -> Vec<Line> {
        let rows = rows.iter().map(|(name, spread)| vec![name.clone(), report::spread(*spread)]);
        [line(head)].into_iter().chain(rows).collect()
    };
    let (status, pages) = times.split_last().expect("the status is measured");
    let slowest_page = pages.iter().map(|(_, spread)| spread.max).reduce(f64::max);
    let slowest_search = searches.iter().map(|(_, spread)| spread.median).reduce(f64::min);
    let verdicts = vec![
        line(targets::HEAD),
        targets::line("pages", "slowest response, ms", Limit::AtMost(500.0), slowest_page),
        targets::line("status", "slowest run, ms", Limit::AtMost(500.0), Some(status.1.max)),
        targets::line("search", "slowest search, MB/s", Limit::AtLeast(200.0), slowest_search),
        targets::line(
            "idle",
            "CPU with the console less that without, %",
            Limit::Below(0.1),
            Some(idle[0] - idle[1]),
        ),
    ];
    let [on, off] = idle.map(report::number);
    let idle = vec![
        line(&["idle node", "CPU, % of a core"]),
        line(&["with the console", &on]),
        line(&["without", &off]),
    ];
    [verdicts, table(&["page", "ms"], times), table(&["search", "MB/s"], searches), idle]
}

#[cfg(test)]
#[path = "console_test.rs"]
mod tests;
