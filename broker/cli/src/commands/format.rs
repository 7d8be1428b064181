//! `tidemark format` and `tidemark random-uuid`, the equivalents of `kafka-storage`. The server crate writes
//! the files.

use super::local;
use crate::arguments::{Arguments, Format};
use crate::exit::Exit;
use crate::settings;
use model::ClusterId;
use model::text::escape;
use runtime::Runtime;
use runtime_tokio::Threads;
use sasl::scram::{ScramUser, parse_add_scram};
use server::{Formatted, Formatting, InitialControllers, StartError};
use std::hash::{BuildHasher, RandomState};

/// Formats the data directory of one node.
pub fn format(arguments: &Arguments, options: &Format) -> Result<(), Exit> {
    let mut settings = settings::read(arguments)?.settings;
    if let Some(id) = &options.cluster_id {
        settings.cluster_id = Some(ClusterId(id.as_str().into()));
    }
    let formatting =
        Formatting { replacement: options.replacement, ignore_formatted: options.ignore_formatted };
    let data_dir = settings.log_dirs[0].clone();
    local::reject_cluster_dir(&data_dir)?;
    let threads = Threads { workers: 1, ..Threads::default() };
    let initial = match &options.initial_controllers[..] {
        _ if options.standalone => Some(InitialControllers::Standalone),
        _ if options.no_initial_controllers => Some(InitialControllers::None),
        [] => None,
        voters => Some(InitialControllers::Listed(voters.to_vec())),
    };
    let credentials = options.add_scram.clone();
    let formatted = threads.run(&data_dir, |rt| async move {
        let users: Result<Vec<_>, _> = credentials.iter().map(|text| scram_user(&rt, text)).collect();
        server::format_with_quorum(&rt, &settings, formatting, &users?, initial.as_ref()).await
    });
    let formatted =
        formatted.map_err(|error| Exit::Directory { path: data_dir.clone(), why: error.to_string() })?;
    let at = data_dir.display();
    let (verb, meta) = match formatted.map_err(|error| Exit::start(&error, &data_dir))? {
        Formatted::Now(meta) => (format!("formatted {at}"), meta),
        Formatted::Before(meta) => (format!("{at} is already formatted"), meta),
    };
    println!("{}", escape(&format!("{verb} for node {} of cluster {}", meta.node, meta.cluster)));
    Ok(())
}

/// Parses one `--add-scram` argument.
fn scram_user(rt: &impl Runtime, argument: &str) -> Result<ScramUser, StartError> {
    let random = std::array::from_fn(|_| rt.draw() as u8);
    parse_add_scram(argument, &random).map_err(|error| StartError::Settings(error.to_string()))
}

/// Generates an ID for a new cluster.
pub fn random_uuid() -> ClusterId {
    // `RandomState` is the standard library's only access to the system's random numbers.
    server::random_cluster_id(|| RandomState::new().hash_one(std::process::id()))
}
