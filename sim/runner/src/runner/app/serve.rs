//! The `serve` command: keeps one cluster running.

use super::arguments::ServeArguments;
use super::run::Run;
use super::{process_group, report};
use serde_json::json;
use sim_app::{Phase, mix};
use std::io;

pub fn run(
    ServeArguments { cluster, json, until_stdin_closes, record }: &ServeArguments,
) -> Result<(), String> {
    let kinds = cluster.drawn_kinds(if cluster.seed.is_some() { "default" } else { "none" });
    let setup = cluster.setup(|seed| mix::draw(seed, &kinds));
    cluster.named_kinds().try_for_each(|kind| setup.allows(kind))?;
    process_group::catch_signals()?;
    let (seed, mut run) = (setup.seed, Run::start(setup, *record)?);
    run.enter(Phase::Faults)?;
    match run.ports.variables() {
        _ if run.outcome.is_some() => {}
        [(_, brokers), (_, registry), (_, control)] if *json => {
            let addresses = json!({
                "bootstrap_servers": brokers,
                "schema_registry_url": registry,
                "control_url": control,
                "seed": seed,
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
    let Some(why) = ended.failure(cluster) else {
        ended.outcome.findings.iter().for_each(report::print_finding);
        ended.unmet(cluster).for_each(|why| say!("  warning: {why}"));
        return Ok(());
    };
    report::print_failure(&ended, &why);
    if *record {
        report::save(&ended, &cluster.out, "", None)?;
    }
    Err("the run failed".into())
}
