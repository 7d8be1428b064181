//! The `serve` command: keeps one cluster running.

use super::arguments::{ClusterArguments, ServeArguments};
use super::ended::Ended;
use super::run::Run;
use super::summary::Rules;
use super::{process_group, report};
use serde_json::json;
use sim_app::{Phase, mix};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

pub fn run(
    ServeArguments { cluster, json, until_stdin_closes, record, result }: &ServeArguments,
) -> Result<(), String> {
    let kinds = cluster.drawn_kinds(if cluster.seed.is_some() { "default" } else { "none" });
    let setup = cluster.setup(|seed| mix::draw(seed, &kinds));
    cluster.named_kinds().try_for_each(|kind| setup.allows(kind))?;
    process_group::catch_signals()?;
    let (seed, mut run) = (setup.seed, Run::start(setup, cluster, *record)?);
    run.enter(Phase::Faults)?;
    match &run.variables[..] {
        _ if run.outcome.is_some() => {}
        [(_, brokers), (_, registry), (_, control), ..] if *json => {
            let addresses = json!({
                "bootstrap_servers": brokers,
                "schema_registry_url": registry,
                "control_url": control,
                "seed": seed,
                "environment": BTreeMap::from_iter(run.variables.clone()),
            });
            say!("{addresses}");
        }
        variables => variables.iter().for_each(|(name, value)| say!("{name}={value}")),
    }
    let stdin =
        until_stdin_closes.then(|| std::thread::spawn(|| io::copy(&mut io::stdin(), &mut io::sink())));
    let is_stopped = || process_group::is_interrupted() || stdin.as_ref().is_some_and(|it| it.is_finished());
    while run.outcome.is_none() && !is_stopped() {
        run.poll()?;
    }
    // A fixture may close stdin and send a signal too.
    process_group::ignore_signals();
    let ended = run.finish(None)?;
    let (failure, mut page) = (ended.failure(cluster), None);
    match &failure {
        None => {
            ended.outcome.findings.iter().for_each(report::print_finding);
            report::print_hints(&ended.advice(cluster));
            ended.warnings(cluster).for_each(|why| say!("  warning: {why}"));
            let mut rules = Rules::default();
            rules.add(&ended.outcome);
            rules.print();
        }
        Some(why) => {
            report::print_failure(&ended, cluster, why);
            page = record.then(|| report::save(&ended, &cluster.out, "", None)).transpose()?;
        }
    }
    if let Some(path) = result {
        write_result(path, &ended, cluster, page.as_deref())?;
    }
    failure.map_or(Ok(()), |_| Err("the run failed".into()))
}

fn write_result(
    path: &Path,
    ended: &Ended,
    cluster: &ClusterArguments,
    page: Option<&Path>,
) -> Result<(), String> {
    let findings = ended.outcome.findings.iter().map(|finding| {
        let mut fields = finding.to_json();
        fields["is_allowed"] = cluster.allows(finding).into();
        fields
    });
    let result = json!({
        "failure": ended.failure(cluster),
        "findings": Vec::from_iter(findings),
        "hints": Vec::from_iter(ended.advice(cluster).iter().map(|hint| hint.to_json())),
        "faults": ended.outcome.fault_names,
        "warnings": Vec::from_iter(ended.warnings(cluster)),
        "has_connected": ended.outcome.connections > 0 || !ended.outcome.profile.triggers.is_empty(),
        "report": page.map(|page| page.display().to_string()),
    });
    std::fs::write(path, format!("{result}\n")).map_err(|why| format!("{}: {why}", path.display()))
}
