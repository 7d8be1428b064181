//! The workloads without traffic: hundreds of idle brokers, and one node with very many partitions.

use super::Programs;
use super::broker;
use super::cluster::Cluster;
use super::machine::settle;
use super::options::Options;
use super::restart::Subject;
use super::sample::Sample;
use super::usage::{Usage, resident_peak};
use super::workloads::{Case, Kind, System};
use launcher::Node;
use serde_json::json;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// The limit on open files of the rows with many partitions.
pub(super) const OPEN_FILES_MAX: u64 = 20_000;
/// The time that idle brokers get to finish their background work, and then the duration of the measurement.
const IDLE_SECONDS: u64 = 10;
/// The counter that a controller increments for each broker that it fences.
const FENCED_METRIC: &str = "tidemark_fenced_brokers_total";
const METRICS_TIMEOUT: Duration = Duration::from_secs(30);

/// Measures one run of a case on new brokers.
pub(super) fn measure(
    case: Case,
    system: System,
    options: &Options,
    programs: &Programs,
) -> Result<Sample, String> {
    let idle_seconds = IDLE_SECONDS / options.divisor();
    match case.workload.kind {
        Kind::Brokers(_) => brokers(case, system, idle_seconds, programs),
        _ => many_partitions(case.partitions, system, idle_seconds, programs),
    }
}

fn brokers(case: Case, system: System, idle_seconds: u64, programs: &Programs) -> Result<Sample, String> {
    let (implementation, mode) = system.launch();
    let mut cluster = Cluster::start_with(case.nodes, implementation, mode, programs, |_| {})?;
    cluster.create("idle", case.partitions, programs)?;
    settle();
    std::thread::sleep(Duration::from_secs(idle_seconds));
    let mut sample = cluster.generate("idle", &[("seconds", &idle_seconds.to_string())], programs)?;
    // No broker has exited, so every fenced broker was alive.
    cluster.check()?;
    let fenced = cluster.controllers().iter().map(|controller| metric_sum(controller.addr(), FENCED_METRIC));
    sample.0["fenced"] = json!(fenced.sum::<Result<f64, String>>()?);
    sample.0["threads"] = json!(Usage::of(&cluster.pids())?.threads);
    Ok(sample)
}

/// The sum of a node's metric over all its labels.
pub(super) fn metric_sum(node: SocketAddr, name: &str) -> Result<f64, String> {
    let scrape = || {
        let mut stream = TcpStream::connect_timeout(&node, METRICS_TIMEOUT)?;
        stream.set_read_timeout(Some(METRICS_TIMEOUT))?;
        let request = format!("GET /metrics HTTP/1.1\r\nHost: {node}\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes())?;
        let mut response = String::new();
        stream.read_to_string(&mut response).map(|_| response)
    };
    let response = scrape().map_err(|why| format!("the metrics of {node}: {why}"))?;
    metric_value(&response, name).ok_or_else(|| format!("{node} has no {name}"))
}

/// The sum of a metric's samples, in Prometheus's text format.
fn metric_value(text: &str, name: &str) -> Option<f64> {
    let samples = text.lines().filter_map(|line| line.strip_prefix(name));
    let samples = samples.filter(|rest| rest.starts_with([' ', '{']));
    samples.filter_map(|rest| rest.rsplit(' ').next()?.parse().ok()).reduce(|sum: f64, value| sum + value)
}

fn many_partitions(
    partitions: u64,
    system: System,
    idle_seconds: u64,
    programs: &Programs,
) -> Result<Sample, String> {
    let (implementation, mode) = system.launch();
    let limit = |node: &mut Node| broker::limit_open_files(node, OPEN_FILES_MAX);
    let broker = broker::start_with(implementation, mode, programs, limit)?;
    let mut node = Subject::with_partitions(broker, partitions, programs)?;
    let peak_before_restart = resident_peak(node.broker.pid())?;
    node.broker.terminate()?;
    settle();
    let restart = node.restart(programs)?;
    std::thread::sleep(Duration::from_secs(idle_seconds));
    let mut sample = node.generate("idle", &[("seconds", idle_seconds)], programs)?;
    sample.0["stopped_ms"] = json!(restart.as_secs_f64() * 1e3);
    sample.0["rss_peak"] = json!(peak_before_restart.max(resident_peak(node.broker.pid())?));
    sample.0["threads"] = json!(Usage::of(&[node.broker.pid()])?.threads);
    Ok(sample)
}

#[cfg(test)]
#[path = "scale_test.rs"]
mod tests;
