//! `tidemark format` and `tidemark random-uuid`, the equivalents of `kafka-storage`. The server crate writes
//! the files.

mod notes;

pub use notes::FormatNotes;

use super::local;
use crate::arguments::{Arguments, Format};
use crate::exit::Exit;
use crate::settings::{self, FirstStart};
use formatter::{Formatted, Formatting, InitialControllers, InitialFeatures, StartError};
use model::ClusterId;
use model::config::BrokerSettings;
use model::text::escape;
use runtime::Runtime;
use runtime_tokio::Threads;
use sasl::scram::{self, ScramUser, parse_add_scram};
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use tracing::info;

/// Formats the directories of one node.
pub fn format(arguments: &Arguments, options: &Format) -> Result<(), Exit> {
    let loaded = settings::read(arguments)?;
    let (mut settings, first_start, redaction) = (loaded.settings, loaded.first_start, loaded.redaction);
    if let Some(id) = &options.cluster_id {
        settings.cluster_id = Some(ClusterId(id.as_str().into()));
    }
    local::reject_cluster_dirs(&settings)?;
    let features = InitialFeatures::parse(options.release_version.as_deref(), &options.feature);
    let initial = match &options.initial_controllers[..] {
        _ if options.standalone => Some(InitialControllers::Standalone),
        _ if options.no_initial_controllers => Some(InitialControllers::None),
        [] => None,
        voters => Some(InitialControllers::Listed(voters.to_vec())),
    };
    let plan = Plan {
        formatting: Formatting {
            replacement: options.replacement,
            ignore_formatted: options.ignore_formatted,
        },
        initial,
        features: features.map_err(Exit::Usage)?,
        add_scram: options.add_scram.clone(),
        first_start,
    };
    let all = plan.run(&settings).map_err(|exit| redaction.exit(exit))?;
    if let Some(notes) = FormatNotes::of(&settings, arguments.config.as_deref()) {
        notes.write(true);
    }
    for (path, formatted) in all {
        let (verb, meta) = match formatted {
            Formatted::Now(meta) => (format!("formatted {}", path.display()), meta),
            Formatted::Before(meta) => (format!("{} is already formatted", path.display()), meta),
        };
        let line = format!("{verb} for node {} of cluster {}", meta.node, meta.cluster);
        println!("{}", escape(&redaction.text(&line)));
    }
    Ok(())
}

/// Formats a container's new directory if the variables give SCRAM users or voters. Otherwise the start
/// formats it.
pub fn before_first_start(settings: &BrokerSettings, first_start: FirstStart) -> Result<(), Exit> {
    if !settings.roles.controller || first_start.users.is_empty() && first_start.controllers.is_empty() {
        return Ok(());
    }
    // The directory may stand for a lost disk, so the node must not record that it has never voted.
    let formatting = Formatting { replacement: first_start.controllers.is_empty(), ignore_formatted: true };
    let (users, voters) = (first_start.users.len(), first_start.controllers.len());
    let features = InitialFeatures::default();
    Plan { formatting, initial: None, features, add_scram: Vec::new(), first_start }.run(settings)?;
    info!(scram_credentials = users, initial_controllers = voters, "formatted a new data directory");
    Ok(())
}

/// What to format a directory with: the options, and in addition what the variables give.
struct Plan {
    formatting: Formatting,
    initial: Option<InitialControllers>,
    features: InitialFeatures,
    add_scram: Vec<String>,
    first_start: FirstStart,
}

impl Plan {
    fn run(self, settings: &BrokerSettings) -> Result<Vec<(PathBuf, Formatted)>, Exit> {
        let Plan { formatting, initial, features, add_scram, first_start } = self;
        let FirstStart { users: logins, controllers, .. } = first_start;
        let initial =
            initial.or((!controllers.is_empty()).then_some(InitialControllers::Listed(controllers)));
        let (data_dir, settings) = (settings.metadata_dir(), settings.clone());
        let formatted = Threads { workers: 1, ..Threads::default() }.run(data_dir, |rt| async move {
            let mut users = Vec::new();
            for (name, password, mechanism) in logins {
                let salt = scram::new_salt(&std::array::from_fn(|_| rt.draw() as u8));
                let credential = scram::credential_from_password(
                    mechanism,
                    password.expose(),
                    &salt,
                    scram::ITERATIONS_DEFAULT,
                );
                users.push(ScramUser { name, mechanism, credential });
            }
            for argument in &add_scram {
                users.push(scram_user(&rt, argument)?);
            }
            formatter::format_directories(&rt, &settings, formatting, &users, initial.as_ref(), &features)
                .await
        });
        let formatted = formatted
            .map_err(|error| Exit::Directory { path: data_dir.to_owned(), why: error.to_string() })?;
        formatted.map_err(|error| Exit::start(&error, data_dir))
    }
}

/// Parses one `--add-scram` argument.
fn scram_user(rt: &impl Runtime, argument: &str) -> Result<ScramUser, StartError> {
    let random = std::array::from_fn(|_| rt.draw() as u8);
    parse_add_scram(argument, &random).map_err(|error| StartError::Settings(error.to_string()))
}

/// Generates an ID for a new cluster.
pub fn random_uuid() -> ClusterId {
    // `RandomState` is the standard library's only access to the system's random numbers.
    formatter::random_cluster_id(|| RandomState::new().hash_one(std::process::id()))
}
