//! `tidemark profiles`: manages the named sets of client properties. No subcommand contacts a broker.

use super::admin::report::{Output, Report, Table, optional};
use super::admin::users::supplied_password;
use super::bootstrap::{self, Brokers, parse_endpoints};
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::settings::profiles::{PROFILE_VARIABLE, ProfileStore, parse_name};
use crate::settings::{ClientOptions, NewProfile, shown_properties};
use clap::{Args, Subcommand};
use model::text::escape;
use serde_json::json;
use std::path::PathBuf;

/// Options of `tidemark profiles`.
#[derive(Debug, Args)]
pub struct Profiles {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    command: Option<Command>,

    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the profiles, and mark the current one.
    List,
    /// Store brokers, TLS settings and a login under a name, in a file that only you can read.
    Create(Create),
    /// Show a profile's file and its properties, without the secrets.
    #[command(aliases = ["describe", "print"])]
    Show {
        /// The profile. Defaults to $TIDEMARK_PROFILE, or else to the current one.
        #[arg(value_parser = parse_name)]
        name: Option<String>,
    },
    /// Choose the current profile. A command uses it if no option or variable names brokers, a file or a
    /// profile.
    Use {
        /// The profile.
        #[arg(value_parser = parse_name, required_unless_present = "none")]
        name: Option<String>,
        /// Use no profile.
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// Delete a profile with its secrets.
    Delete {
        /// The profile.
        #[arg(value_parser = parse_name)]
        name: String,
    },
}

#[derive(Debug, Args)]
struct Create {
    /// The profile's name.
    #[arg(value_parser = parse_name)]
    name: String,

    /// Comma-separated list of brokers. Defaults to bootstrap.servers in --command-config.
    #[arg(short, long, alias = "brokers", value_name = "HOST:PORT,…", value_parser = parse_endpoints)]
    bootstrap_server: Option<Brokers>,

    /// Copy the properties of this file, in the format of Kafka's tools or of kcat.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,

    /// Copy the properties of this profile. With --replace, it may be the profile itself.
    #[arg(long, value_name = "PROFILE", value_parser = parse_name, conflicts_with = "command_config")]
    from: Option<String>,

    /// Read sasl.password from this file, which has one line.
    #[arg(long, value_name = "FILE", conflicts_with = "password_stdin")]
    password_file: Option<PathBuf>,

    /// Read sasl.password from standard input.
    #[arg(long)]
    password_stdin: bool,

    /// Replace the profile if it exists.
    #[arg(long)]
    replace: bool,

    /// Also make it the current profile.
    #[arg(long = "use")]
    is_current: bool,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Profiles) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    let store = ProfileStore::of_user().map_err(Exit::Usage)?;
    let report = match options.command.as_ref().unwrap_or(&Command::List) {
        Command::List => list(&store),
        Command::Create(new) => Ok(create(&store, new, &arguments.properties)?),
        Command::Show { name } => show(&store, name.clone().or_else(profile_variable)),
        Command::Use { name, .. } => make_current(&store, name.as_deref()),
        Command::Delete { name } => store.delete(name).map(|()| {
            Report::lines([format!("deleted profile {name}")], json!({"profile": name, "deleted": true}))
        }),
    };
    options.output.print(report.map_err(Exit::Client)?)
}

fn list(store: &ProfileStore) -> Result<Report, String> {
    let current = store.current()?;
    let mut table = Table::new(["PROFILE", "CURRENT", "BROKERS", "PROTOCOL"]);
    let (mut objects, mut failures) = (Vec::new(), Vec::new());
    for name in store.names()? {
        let properties = store.read(&name).map_err(|why| failures.push(why)).unwrap_or_default();
        let mut shown = shown_properties(properties);
        let [brokers, protocol] = ["bootstrap.servers", "security.protocol"].map(|key| shown.remove(key)?);
        let is_current = current.as_ref() == Some(&name);
        let mark = if is_current { "yes" } else { "" };
        table.row([&name, &mark, &optional(brokers.as_ref()), &optional(protocol.as_ref())]);
        objects.push(json!({
            "profile": name, "current": is_current, "bootstrap_servers": brokers, "security_protocol": protocol,
        }));
    }
    note_profile_variable();
    Ok(Report::new(table.render(), objects.into()).with_failures(failures))
}

fn create(store: &ProfileStore, new: &Create, properties: &[String]) -> Result<Report, Exit> {
    let name = &new.name;
    let path = store.path(name).map_err(Exit::Usage)?;
    if path.exists() && !new.replace {
        return Err(Exit::Client(format!("profile {name} already exists: add --replace to replace it")));
    }
    let password =
        supplied_password(new.password_file.as_deref(), new.password_stdin).map_err(Exit::Usage)?;
    let (file, profile) = (new.command_config.as_deref(), new.from.as_deref());
    let options = ClientOptions {
        is_second_cluster: false,
        file,
        profile,
        properties,
        has_brokers: new.bootstrap_server.is_some(),
    };
    let brokers = new.bootstrap_server.as_ref().map(Brokers::to_string);
    let profile = NewProfile::of(options, brokers, password, store).map_err(Exit::Usage)?;
    profile.warning.iter().for_each(|warning| eprintln_escaped!("{warning}"));
    store.write(name, &profile.properties).map_err(Exit::Client)?;
    let line = format!("created profile {name} in {}", path.display());
    let mut report = Report::lines([line], json!({"profile": name, "file": path.to_string_lossy()}));
    if new.is_current {
        report.text += &make_current(store, Some(name)).map_err(Exit::Client)?.text;
    }
    Ok(report)
}

fn show(store: &ProfileStore, name: Option<String>) -> Result<Report, String> {
    let current = store.current()?;
    let name = name.or(current.clone()).ok_or("no profile is current: name the one to show")?;
    let (shown, path) = (shown_properties(store.read(&name)?), store.path(&name)?);
    let mut table = Table::new(["KEY", "VALUE"]);
    shown.iter().for_each(|(key, value)| table.row([key, &value.as_deref().unwrap_or("(hidden)")]));
    let file = path.to_string_lossy();
    let text = format!("profile {name} in {}\n\n{}", escape(&file), table.render());
    let is_current = current.as_ref() == Some(&name);
    Ok(Report::new(text, json!({"profile": name, "current": is_current, "file": file, "properties": shown})))
}

fn make_current(store: &ProfileStore, name: Option<&str>) -> Result<Report, String> {
    store.set_current(name)?;
    note_profile_variable();
    let line =
        name.map_or("no profile is current".to_owned(), |name| format!("the current profile is {name}"));
    Ok(Report::lines([line], json!({"current": name})))
}

fn profile_variable() -> Option<String> {
    std::env::var(PROFILE_VARIABLE).ok().filter(|name| !name.is_empty())
}

fn note_profile_variable() {
    if let Some(name) = profile_variable() {
        eprintln_escaped!("{PROFILE_VARIABLE}={name} overrides the current profile");
    }
}
