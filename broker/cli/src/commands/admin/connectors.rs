//! `tidemark connectors`: lists, pauses, resumes and restarts the connectors of a Kafka Connect cluster.

use super::report::{Output, Report, Table};
use crate::arguments::Arguments;
use crate::commands::bootstrap;
use crate::exit::Exit;
use clap::{Args, Subcommand};
use client::ToClientRuntime;
use client::connect::{Action, Connect, Connector};
use model::text::escape;
use serde_json::json;

const URL_VARIABLE: &str = "TIDEMARK_CONNECT_URL";
const DEFAULT_URL: &str = "http://127.0.0.1:8083";

/// Options of `tidemark connectors`.
#[derive(Debug, Args)]
pub struct Connectors {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    command: Option<Command>,

    /// The REST address of a Connect worker, which may have USER:PASSWORD@ before its host. Defaults to
    /// $TIDEMARK_CONNECT_URL, or else to http://127.0.0.1:8083.
    #[arg(long, global = true)]
    url: Option<String>,

    /// Trust the certificate authorities in this PEM file, in place of the system's.
    #[arg(long, value_name = "FILE", global = true)]
    ca: Option<String>,

    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the connectors with their tasks and errors. The JSON has the whole stack traces.
    #[command(alias = "ls")]
    List,
    /// Stop a connector's tasks until it is resumed.
    Pause(Named),
    /// End a connector's pause.
    Resume(Named),
    /// Restart a connector and its tasks, also after a failure.
    Restart(Named),
}

#[derive(Debug, Args)]
struct Named {
    /// The connector.
    name: String,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Connectors) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    let url = options.url.clone().or(std::env::var(URL_VARIABLE).ok()).unwrap_or(DEFAULT_URL.to_owned());
    bootstrap::run(arguments, |rt| async move {
        let ssl = |name: &str| options.ca.clone().filter(|_| name == "ssl.ca.location");
        let connect = Connect::new(rt.to_client_runtime(), &url, &ssl).await.map_err(Exit::Usage)?;
        let (action, Named { name }) = match &options.command {
            None | Some(Command::List) => {
                return options.output.print(list(&connect.connectors().await.map_err(Exit::Client)?));
            }
            Some(Command::Pause(named)) => (Action::Pause, named),
            Some(Command::Resume(named)) => (Action::Resume, named),
            Some(Command::Restart(named)) => (Action::Restart, named),
        };
        connect.change(name, action).await.map_err(Exit::Client)?;
        let line = format!("asked Kafka Connect to {} {name}", action.name());
        options.output.print(Report::lines([line], json!({"connector": name, "action": action.name()})))
    })
}

fn list(connectors: &[Connector]) -> Report {
    let (mut table, mut errors) =
        (Table::new(["CONNECTOR", "TYPE", "STATE", "RUNNING-TASKS"]), String::new());
    for connector in connectors {
        let tasks = format!("{}/{}", connector.running_tasks(), connector.tasks.len());
        table.row([&connector.name, &connector.kind, &connector.state(), &tasks]);
        for (unit, error) in connector.units().filter_map(|unit| Some((unit.name(), unit.error()?))) {
            errors += &format!("\n{}\n", escape(&format!("{}, {unit}: {error}", connector.name)));
        }
    }
    Report::new(table.render() + &errors, json!(connectors))
}
