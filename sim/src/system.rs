//! Boots the system under test, the production broker, on a simulated machine.
//!
//! No other part of the simulator depends on the broker. Its tests are a separate binary: see `tests/system`.

mod log_commands;

use formatter::{Formatting, InitialControllers, InitialFeatures, format_directories};
use model::config::BrokerSettings;
use model::security::ScramMechanism;
use sasl::scram::{self, ScramUser};
use server::{Broker, StartError, Stopped};
use sim_harness::harness::{BrokerSpec, Format, Stop};
use sim_runtime::runtime::{Boxed, SimRuntime};
use sim_scenario::ports::CONTROLLER_PORT;
use sim_scenario::scenario::security::{NODE, STATIC_PASSWORD, listener_name, scram_between_nodes};

/// Runs a broker process from start to exit, with the same calls that the `tidemark` binary makes.
#[inline(never)]
pub fn run_broker(runtime: SimRuntime, spec: BrokerSpec, stop: Stop) -> Boxed<Result<(), String>> {
    match spec.log_commands.is_empty() {
        true => Box::pin(serve(runtime, spec, stop)),
        false => Box::pin(log_commands::run(runtime, spec)),
    }
}

/// [`Broker::start`] in a box, so that the system tests do not compile the generic broker again.
#[inline(never)]
pub fn start_broker(
    runtime: SimRuntime,
    settings: BrokerSettings,
    descriptors_max: u64,
) -> Boxed<Result<Broker<SimRuntime>, StartError>> {
    Box::pin(Broker::start(runtime, settings, descriptors_max))
}

async fn serve(runtime: SimRuntime, spec: BrokerSpec, mut stop: Stop) -> Result<(), String> {
    let mut pairs = spec.configs;
    pairs.insert("node.id".into(), spec.id.to_string());
    // DescribeLogDirs would resolve a relative path against the simulator's working directory.
    let log_dir = pairs.get("log.dirs").or(pairs.get("log.dir")).map_or("data", |dir| dir.trim_matches('/'));
    pairs.insert("log.dirs".into(), format!("/{log_dir}"));
    let mut listeners = format!("{}://{}", listener_name(&pairs), spec.listen);
    let controller = format!("{}:{CONTROLLER_PORT}", spec.listen.ip());
    if let Some(all) =
        pairs.get("controller.quorum.voters").or(pairs.get("controller.quorum.bootstrap.servers"))
    {
        if pairs.get("process.roles").is_some_and(|roles| roles == "controller") {
            listeners = format!("CONTROLLER://{controller}");
        } else if all
            .split(',')
            .any(|entry| entry == controller || entry.starts_with(&format!("{}@", spec.id)))
        {
            listeners += &format!(",CONTROLLER://{controller}");
        } else {
            pairs.insert("process.roles".into(), "broker".into());
        }
    }
    listeners.extend(spec.extra_listener.map(|listener| format!(",{listener}")));
    let initial = spec.initial_controllers.map(|list| initial_controllers(&list, spec.id)).transpose()?;
    pairs.insert("listeners".into(), listeners);
    let scram = scram_between_nodes(&pairs);
    let (settings, _) = BrokerSettings::from_pairs(pairs).map_err(|e| e.to_string())?;
    // With several directories, the harness asks for the format only while one of them needs it.
    let ignore_formatted = settings.directories().len() > 1;
    if let Some(format) = spec.format
        && (ignore_formatted || formatter::identity(&runtime).await.map_err(|e| e.to_string())?.is_none())
    {
        let formatting = Formatting { replacement: format == Format::Replacement, ignore_formatted };
        let users = Vec::from_iter(scram.map(node_user));
        let features = InitialFeatures::default();
        format_directories(&runtime, &settings, formatting, &users, initial.as_ref(), &features)
            .await
            .map_err(|e| e.to_string())?;
    }
    let broker = start_broker(runtime, settings, spec.descriptors_max).await.map_err(|e| e.to_string())?;
    let stopped = tokio::select! {
        biased;
        stopped = broker.stopped() => stopped,
        () = stop.requested() => broker.stop().await,
    };
    match stopped {
        Stopped::Clean => Ok(()),
        Stopped::Unclean => Err("stopped, but the clean-shutdown file was not written".to_owned()),
        Stopped::Fenced(why) => Err(format!("fenced: {why:?}")),
    }
}

/// The option of `tidemark format` for a node of a dynamic quorum with these initial voters.
fn initial_controllers(list: &str, node: i32) -> Result<InitialControllers, String> {
    match list.split(',').any(|voter| voter.starts_with(&format!("{node}@"))) {
        true => list.split(',').map(str::parse).collect::<Result<_, _>>().map(InitialControllers::Listed),
        false => Ok(InitialControllers::None),
    }
}

/// The credential with which nodes log in to each other, as given to `tidemark format --add-scram`.
fn node_user(mechanism: ScramMechanism) -> ScramUser {
    let credential =
        scram::credential_from_password(mechanism, STATIC_PASSWORD, b"node-salt", scram::ITERATIONS_DEFAULT);
    ScramUser { name: NODE.into(), mechanism, credential }
}
