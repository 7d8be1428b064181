//! The commands of the simulator's binary, which `cargo xtask simulate` builds and calls.

use super::arguments::{Arguments, Command};
use super::cores::{self, Core};
use super::input::Input;
use super::known::{KNOWN, KnownCauses};
use super::many::{self, Plan, Suite};
use super::source::Source;
use super::{all, app, history, hunt, regressions, replay, report, results, shrink, traces, worker};
use clap::Parser;
use sim_harness::harness::Main;
use sim_scenario::scenario::swarm::SWARM;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Runs the command that the process's arguments name. `broker` is the system under test.
pub fn main(broker: Main) -> ExitCode {
    let result = match Command::try_parse() {
        Ok(Command::App(arguments)) => app::search::run(*arguments),
        Ok(Command::Serve(arguments)) => app::serve::run(&arguments),
        Ok(Command::Replay(arguments)) => app::report::replay(&arguments),
        Ok(Command::AppWorker) => app::worker::run(broker),
        Ok(Command::Run(arguments)) => run(arguments, broker),
        Ok(Command::Print(arguments)) => print(arguments),
        Ok(Command::Shrink(arguments)) => run_shrink(arguments),
        Ok(Command::Report(output)) => report::write_report(&output),
        Ok(Command::Trace(output)) => report::write_trace(&output),
        Ok(Command::Diff(comparison)) => report::compare(&comparison),
        Ok(Command::TraceWorker) => traces::serve(broker),
        Ok(Command::CheckHistory { file }) => history::check(&file),
        Ok(Command::Hunt(arguments)) => hunt::run(&arguments),
        Ok(Command::Merge { files, require_effects }) => results::merge(&files, require_effects),
        Ok(Command::Worker) => worker::serve(broker),
        Err(help) if !help.use_stderr() => help.exit(),
        // Invalid arguments exit with 1 like every other failure, not with clap's 2.
        Err(error) => Err(error.to_string().trim_end().to_string()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("{}", super::printable(&why));
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: Arguments, broker: Main) -> Result<(), String> {
    if arguments.name.ends_with(".json") {
        return replay::run(&regressions::read(Path::new(&arguments.name))?, broker, arguments.whole);
    }
    if arguments.name == KNOWN {
        return KnownCauses::of_project()?.check();
    }
    if let Some(seed) = arguments.seed {
        return match Source::named(&arguments.name)?.input(seed)? {
            Input::Cluster(scenario) => replay::run(&scenario, broker, arguments.whole),
            Input::Core(seed) => seed.replay(arguments.whole),
        };
    }
    let failed = many::run(&suites(&arguments.name)?, &plan(&arguments, KnownCauses::of_project()?))?;
    if failed > 0 { Err(format!("{failed} seeds failed")) } else { Ok(()) }
}

fn suites(name: &str) -> Result<Vec<Suite>, String> {
    let regressions = || Suite::Regressions(regressions::files());
    Ok(match name {
        "all" => {
            let sources = all()?.into_iter().map(Source::from).chain([Source::named(SWARM)?]);
            sources.map(Suite::Seeds).chain([regressions()]).collect()
        }
        cores::ALL => Core::all().map(Source::Core).map(Suite::Seeds).collect(),
        "regressions" => vec![regressions()],
        name => vec![Suite::Seeds(Source::named(name)?)],
    })
}

fn plan(arguments: &Arguments, known: KnownCauses) -> Plan {
    let from = arguments.from;
    let seeds = match (arguments.seeds, arguments.minutes) {
        (Some((from, to)), _) => from..to,
        (None, Some(_)) => from..u64::MAX,
        (None, None) => from..from + 10,
    };
    let cores = std::thread::available_parallelism().map_or(1, |n| n.get());
    Plan {
        file: arguments.name.ends_with(".toml").then(|| arguments.name.clone()),
        seeds,
        minutes: arguments.minutes,
        jobs: arguments.jobs.unwrap_or(cores),
        twice: arguments.twice,
        twice_only: arguments.twice_only.clone(),
        hashes: arguments.hashes,
        until: arguments.invariants.clone(),
        until_failure: arguments.until_failure,
        ledger: arguments.ledger,
        results: arguments.results.clone(),
        keep: PathBuf::from(&arguments.keep),
        known,
    }
}

fn print(arguments: Arguments) -> Result<(), String> {
    let scenario = if arguments.name.ends_with(".json") {
        regressions::read(Path::new(&arguments.name))?
    } else {
        Source::named(&arguments.name)?.sample(arguments.seed.ok_or("missing --seed S")?)?
    };
    println!("{}", scenario.to_json());
    Ok(())
}

fn run_shrink(arguments: Arguments) -> Result<(), String> {
    let (scenario, stem) = match arguments.name.strip_suffix(".json") {
        Some(path) => {
            let stem = Path::new(path).file_name().unwrap_or_default().to_string_lossy();
            (regressions::read(Path::new(&arguments.name))?, format!("{stem}_shrunk"))
        }
        None => {
            let seed = arguments.seed.ok_or("missing --seed S")?;
            let scenario = Source::named(&arguments.name)?.sample(seed)?;
            let name = if arguments.name.ends_with(".toml") { &scenario.name } else { &arguments.name };
            let stem = format!("{name}_{seed}");
            (scenario, stem)
        }
    };
    let ([] | [_]) = &arguments.invariants[..] else {
        return Err("shrink accepts at most one --invariant".to_string());
    };
    shrink::run(&shrink::Task {
        scenario,
        invariant: arguments.invariants.first().cloned(),
        attempts: arguments.attempts.unwrap_or(shrink::ATTEMPTS),
        minutes: arguments.minutes.unwrap_or(shrink::MINUTES),
        name: arguments.file_name.unwrap_or(stem),
        description: arguments.description,
        dir: None,
    })
    .map(drop)
}
