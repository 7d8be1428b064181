//! Command-line arguments: the settings file, setting overrides and subcommands.

use crate::commands::admin::acls::Acls;
use crate::commands::admin::clients::Clients;
use crate::commands::admin::cluster::Cluster;
use crate::commands::admin::configs::Configs;
use crate::commands::admin::connectors::Connectors;
use crate::commands::admin::doctor::Doctor;
use crate::commands::admin::groups::Groups;
use crate::commands::admin::quotas::Quotas;
use crate::commands::admin::reassign::Reassign;
use crate::commands::admin::schemas::Schemas;
use crate::commands::admin::status::Status;
use crate::commands::admin::topics::Topics;
use crate::commands::admin::transactions::Transactions;
use crate::commands::admin::users::Users;
use crate::commands::consume::Consume;
use crate::commands::local::control::Action;
use crate::commands::log_tools::Log;
use crate::commands::manual::{Completions, Man};
use crate::commands::perf::Perf;
use crate::commands::probe::Probe;
use crate::commands::produce::Produce;
use crate::commands::profiles::Profiles;
use clap::error::{ContextKind, ContextValue};
use clap::{Arg, ArgAction, ArgMatches, Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::OnceLock;

/// Maximum number of nodes in a `tidemark local` cluster.
pub const NODES_MAX: u16 = 9;

/// The default directory of a `tidemark local` cluster.
pub const LOCAL_DATA: &str = "tidemark-cluster";

/// The version and, if the build knows it, the commit. The binary sets it before it parses the arguments.
pub static LONG_VERSION: OnceLock<&str> = OnceLock::new();

/// The text of `--version`, without the program's name.
pub fn long_version() -> &'static str {
    LONG_VERSION.get().unwrap_or(&env!("CARGO_PKG_VERSION"))
}

/// The id of the option `-X`.
const PROPERTY: &str = "property";

/// Examples shown at the end of `--help`.
const EXAMPLES: &str = "\
Examples:
  tidemark                                              run a broker
  tidemark --set listeners=PLAINTEXT://127.0.0.1:9093   run one on another port
  tidemark server.properties                            run one with a file of settings
  tidemark --settings-from-env                          run one with the KAFKA_* variables of a container
  tidemark local                                        run a cluster of three on this machine
  tidemark local --secure                               run one with TLS, logins and ACLs
  echo hello | tidemark produce greetings               write a record into a topic
  tidemark consume greetings --from-beginning           read it
  tidemark produce orders --format csv < orders.csv     write the rows of a file, in the topic's schema";

/// A Kafka-compatible broker. With no arguments, it listens on 127.0.0.1:9092 and stores data in
/// ./tidemark-data.
///
/// Settings use Kafka's names, and their values may refer to Kafka's config providers. The TIDEMARK_LOG
/// environment variable sets the log level (for example `debug`, `warn` or `tidemark_server=trace`).
#[derive(Debug, Parser)]
#[command(name = "tidemark", version, long_version = long_version(), after_help = EXAMPLES)]
pub struct Arguments {
    /// The subcommand to run. Without one, the process runs a node.
    #[command(subcommand)]
    pub command: Option<Command>,

    /// Read the node's settings from a file in the format of Kafka's server.properties. A file named
    /// *.properties may also be given to `tidemark` without this option.
    #[arg(short, long, value_name = "FILE")]
    pub config: Option<PathBuf>,

    /// Read the node's settings from the KAFKA_* and CLUSTER_ID environment variables, as Kafka's container
    /// images do. They override the file.
    #[arg(long)]
    pub settings_from_env: bool,

    /// Set a node setting. May be repeated. Overrides the file and the environment.
    #[arg(long, visible_alias = "override", value_name = "KEY=VALUE", value_parser = parse_key_value)]
    pub set: Vec<(String, String)>,

    /// Shut down, as on SIGTERM, when standard input is closed or receives a byte. Print `ready` on standard
    /// output once the node serves clients.
    #[arg(long, hide = true)]
    pub supervised: bool,

    /// The values of a client command's `-X`, which [`command_line`] defines.
    #[arg(skip)]
    pub properties: Vec<String>,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Format a node's data directory, like `kafka-storage format`.
    Format(Format),
    /// Run a test cluster on this machine, with one process per node on loopback.
    ///
    /// Each node is both a broker and a controller, and stores its data in ./tidemark-cluster/node-N.
    /// --config and --set apply to all nodes. Press Ctrl-C to stop the cluster. The subcommands control its
    /// nodes from another terminal.
    Local(Local),
    /// Write each line of standard input to a topic as a record, or convert CSV or JSON to records.
    Produce(Produce),
    /// Print the records of topics to standard output: as lines, by a format string, or as JSON or CSV.
    Consume(Consume),
    /// List, create, describe or delete topics, add partitions, show offsets or delete records.
    #[command(alias = "topic")]
    Topics(Topics),
    /// List, describe or delete consumer groups, show their lag or reset their offsets.
    #[command(alias = "group")]
    Groups(Groups),
    /// Show or change the configs of a topic, a broker, a logger or a group.
    #[command(alias = "config")]
    Configs(Configs),
    /// Plan, start, follow or cancel partition reassignments, to add or drain a broker.
    Reassign(Reassign),
    /// List, set or delete client quotas.
    #[command(alias = "quota")]
    Quotas(Quotas),
    /// List, describe or abort transactions, or find hanging ones.
    #[command(aliases = ["transaction", "txn"])]
    Transactions(Transactions),
    /// Show the brokers, their disks, the quorum and the features, or elect leaders.
    Cluster(Cluster),
    /// List, show, register, check or delete the schemas in the schema registry.
    #[command(alias = "schema")]
    Schemas(Schemas),
    /// List, create, update or delete the users that log in with SCRAM.
    #[command(alias = "user")]
    Users(Users),
    /// List, add or remove ACLs.
    #[command(alias = "acl")]
    Acls(Acls),
    /// Store the brokers, TLS settings and login of a cluster under a name, or choose such a profile.
    #[command(alias = "profile")]
    Profiles(Profiles),
    /// Show the cluster's brokers, unhealthy partitions and consumer group lag.
    ///
    /// Exits with 0 if the cluster is healthy, 1 if a controller, broker or replica is offline or lagging
    /// or a disk is full, and 8 if no broker responds.
    Status(Status),
    /// Check a running cluster against the production checklist, and name the remedy of each finding.
    ///
    /// Exits with 1 if it finds a problem or cannot complete a check, and with 0 if it has only advice.
    Doctor(Doctor),
    /// Show which clients cause the load, and the metrics that they push.
    #[command(alias = "client")]
    Clients(Clients),
    /// List, pause, resume and restart the connectors of a Kafka Connect cluster.
    #[command(alias = "connector")]
    Connectors(Connectors),
    /// Ask one node whether it is alive, ready or caught up, whatever the state of the other nodes.
    ///
    /// Exits with 0 if it is, 1 if it is not, and 8 if the node does not respond.
    Probe(Probe),
    /// Print, verify or salvage the files of a stopped node.
    Log(Log),
    /// Measure the throughput and the latency of a cluster.
    Perf(Perf),
    /// Print a random ID for a new cluster.
    RandomUuid,
    /// Print the version, as --version does.
    Version,
    /// Print a completion script for a shell.
    Completions(Completions),
    /// Write the man pages of all commands to a directory.
    #[command(hide = true)]
    Man(Man),
}

/// Options of `tidemark format`.
#[derive(Debug, Args)]
pub struct Format {
    /// The cluster ID, which must be the same on all nodes. Generated if omitted for a single-node cluster.
    #[arg(short = 't', long, value_name = "ID")]
    pub cluster_id: Option<String>,

    /// Succeed without changes if the directory is already formatted for this node and cluster.
    #[arg(short = 'g', long)]
    pub ignore_formatted: bool,

    /// Format a replacement for a lost disk of a node in an existing cluster. A controller then stays out of
    /// elections until it has replicated the committed metadata.
    #[arg(long)]
    pub replacement: bool,

    /// Create a quorum with dynamic voters, in which this node is the only voter at first.
    #[arg(short = 's', long, group = "voters", conflicts_with = "replacement")]
    pub standalone: bool,

    /// Create a quorum with these dynamic voters. Give the same list to all of them.
    #[arg(short = 'I', long, value_name = "ID@HOST:PORT:DIRECTORY_ID,…", value_delimiter = ',')]
    #[arg(group = "voters", conflicts_with = "replacement")]
    pub initial_controllers: Vec<formatter::InitialController>,

    /// Join the quorum at controller.quorum.bootstrap.servers as an observer.
    #[arg(short = 'N', long, group = "voters")]
    pub no_initial_controllers: bool,

    /// A SCRAM user of a new cluster, such as 'SCRAM-SHA-256=[name=admin,password=secret]'. May be repeated.
    /// Give the same users to all controllers.
    #[arg(short = 'S', long, value_name = "CREDENTIAL")]
    pub add_scram: Vec<String>,

    /// The Kafka release whose feature levels a new cluster starts with, such as 4.1 or 4.1-IV1. From 4.0 to
    /// 4.4; the default is 4.3.
    #[arg(short = 'r', long, value_name = "VERSION")]
    pub release_version: Option<String>,

    /// The level of one feature in a new cluster, such as transaction.version=1. May be repeated.
    #[arg(short = 'f', long, value_name = "NAME=LEVEL")]
    pub feature: Vec<String>,
}

/// Options of `tidemark local`.
#[derive(Debug, Args)]
pub struct Local {
    /// An action on the cluster that is running in --data. Without one, the command runs the cluster.
    #[command(subcommand)]
    pub action: Option<Action>,

    /// Number of nodes at the first start. `tidemark local add` adds brokers later.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=i64::from(NODES_MAX)))]
    pub nodes: u16,

    /// Client port of the first node. The other nodes' client ports follow it, then the controller ports. 0
    /// picks free ports.
    #[arg(long, default_value_t = 9092)]
    pub port: u16,

    /// Parent directory of the nodes' data directories.
    #[arg(long, value_name = "DIR", default_value = LOCAL_DATA, global = true)]
    pub data: PathBuf,

    /// Require TLS, a login and ACLs. The first start creates certificates and an admin user in DIR/security.
    #[arg(long)]
    pub secure: bool,
}

impl Arguments {
    /// Parses the command line. For a usage error, `--help` or `--version`, prints the message and returns
    /// the exit code.
    pub fn read() -> Result<Arguments, ExitCode> {
        Arguments::from_words(std::env::args_os()).map_err(|mut error| {
            let hint = kafka_option_hint(&error).or_else(|| rpk_command_hint(&error));
            if hint.is_some() {
                // Drop clap's suggestion to pass the option as a value.
                error.remove(ContextKind::Suggested);
            }
            // The output may already be closed.
            let _ = error.print();
            if let Some(file) = file_as_command(&error) {
                eprintln!("\n{file} is a file: to read settings from it, use --config {file}");
            }
            if let Some(hint) = hint {
                eprintln!("\n{hint}");
            }
            ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2))
        })
    }

    /// Parses a command line. Like `kafka-server-start`, a node takes a properties file without an option.
    pub fn from_words(words: impl IntoIterator<Item: Into<OsString>>) -> Result<Arguments, clap::Error> {
        let mut words: Vec<OsString> = words.into_iter().map(Into::into).collect();
        let error = match Arguments::from_options(&words) {
            Ok(arguments) => return Ok(arguments),
            Err(error) => error,
        };
        // rpk has these two commands below `topic`.
        if let Some(name @ ("produce" | "consume")) = unknown_command(&error)
            && words.get(2).is_some_and(|word| word == name)
            && (words[1] == "topic" || words[1] == "topics")
        {
            words.remove(1);
            return Arguments::from_options(&words);
        }
        // A positional argument would also accept every mistyped subcommand.
        let file = unknown_command(&error).filter(|name| name.ends_with(".properties"));
        let Some(at) = file.and_then(|file| words.iter().position(|word| word == file)) else {
            return Err(error);
        };
        words.insert(at, "--config".into());
        Arguments::from_options(&words).map_err(|later| match later.get(ContextKind::InvalidArg) {
            Some(ContextValue::String(option)) if option == "--config" => error,
            _ => later,
        })
    }

    fn from_options(words: &[OsString]) -> Result<Arguments, clap::Error> {
        let matches = command_line().try_get_matches_from(words)?;
        let mut arguments = Arguments::from_arg_matches(&matches)?;
        let mut level = &matches;
        while let Some((_, subcommand)) = level.subcommand() {
            arguments.add_settings(subcommand);
            level = subcommand;
        }
        Ok(arguments)
    }

    /// Adds the settings options and the `-X` that follow a subcommand. See [`command_line`].
    fn add_settings(&mut self, matches: &ArgMatches) {
        if let Ok(Some(file)) = matches.try_get_one::<PathBuf>("config") {
            self.config = Some(file.clone());
        }
        self.settings_from_env |= matches!(matches.try_get_one("settings_from_env"), Ok(Some(true)));
        if let Ok(Some(pairs)) = matches.try_get_many::<(String, String)>("set") {
            self.set.extend(pairs.cloned());
        }
        if let Ok(Some(properties)) = matches.try_get_many::<String>(PROPERTY) {
            self.properties.extend(properties.cloned());
        }
    }
}

/// The definition of the whole command line. A node's settings options are repeated only in the subcommands
/// that use them, so that no help text lists an option that its command rejects.
pub fn command_line() -> clap::Command {
    let root = Arguments::command();
    let option = |id: &str| -> Arg {
        root.get_arguments().find(|option| option.get_id() == id).expect("a field of Arguments").clone()
    };
    let config =
        option("config").help("Read settings from a file in the format of Kafka's server.properties");
    let (from_env, set) = (option("settings_from_env"), option("set"));
    let topic_config = set
        .clone()
        .short('c')
        .visible_alias("config")
        .help("Set a topic config, such as retention.ms=7d. May be repeated");
    let root = root.mut_subcommands(|command| with_property_option(command, false));
    root.mut_subcommands(|command| match command.get_name() {
        "format" => command.args([&config, &from_env, &set]),
        "log" => command.mut_subcommands(|action| action.args([&config, &from_env, &set])),
        "local" => command.args([&config, &set]),
        "topics" => command.arg(set.clone().hide(true)).mut_subcommands(|action| match action.get_name() {
            "create" => action.arg(&topic_config),
            _ => action,
        }),
        _ => command,
    })
}

/// Adds `-X` to each command that has `--bootstrap-server`, and to its subcommands. It is not a global
/// option, because clap would then drop the values before a subcommand if another one follows it.
fn with_property_option(command: clap::Command, is_inherited: bool) -> clap::Command {
    let has_option = is_inherited || command.get_arguments().any(|it| it.get_id() == "bootstrap_server");
    let help = "Set a client property that is not a secret, such as security.protocol=SSL. May be repeated";
    let option = Arg::new(PROPERTY).short('X').value_name("KEY=VALUE").action(ArgAction::Append).help(help);
    let command = command.mut_subcommands(|subcommand| with_property_option(subcommand, has_option));
    if has_option { command.arg(option) } else { command }
}

/// A hint that names Tidemark's equivalent of a subcommand of rpk.
fn rpk_command_hint(error: &clap::Error) -> Option<&'static str> {
    match unknown_command(error)? {
        "alter-config" => Some("for example: tidemark configs set --topic orders retention.ms=7d"),
        "seek" => Some("for example: tidemark groups reset billing --to-earliest"),
        "trim-prefix" => Some("for example: tidemark topics delete-records orders --before-offset 1000"),
        "registry" => Some("the commands of the schema registry are those of `tidemark schemas`"),
        "security" => Some("use `tidemark users` and `tidemark acls`"),
        _ => None,
    }
}

/// A hint that names Tidemark's equivalent of an option of Kafka's tools.
fn kafka_option_hint(error: &clap::Error) -> Option<&'static str> {
    let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg) else { return None };
    match option.as_str() {
        "--topic" => Some("pass the topic name without --topic, for example: tidemark consume orders"),
        "--list" | "--create" | "--describe" | "--delete" => {
            Some("pass the action as a subcommand, for example: tidemark topics create orders")
        }
        "--config" | "-c" => Some(
            "--config is a node's settings file: a client command takes its properties with --command-config",
        ),
        "-X" | "--profile" | "-b" | "--bootstrap-server" | "--brokers" | "--command-config" => Some(
            "a connection option follows a client command, for example: tidemark topics -b 127.0.0.1:9092",
        ),
        "--set" | "--override" => Some("--set applies only to nodes and to `tidemark topics create`"),
        "--settings-from-env" => Some("--settings-from-env applies only to a node and to `tidemark format`"),
        "--password" => Some("a password is never an argument: use --password-file or --password-stdin"),
        "--allow-principal" | "--deny-principal" | "--add" | "--remove" | "--resource-pattern-type" => {
            Some("for example: tidemark acls add alice --producer --topic orders [--prefixed] [--deny]")
        }
        "--property" | "--formatter-property" | "--reader-property" => {
            Some("use --key-separator and --print-key to produce and print keys, or a format string with -f")
        }
        _ => None,
    }
}

/// The unknown subcommand, if it names a file. `kafka-server-start` takes its settings file in that position.
fn file_as_command(error: &clap::Error) -> Option<&str> {
    unknown_command(error).filter(|name| Path::new(name).is_file())
}

fn unknown_command(error: &clap::Error) -> Option<&str> {
    match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(name)) => Some(name),
        _ => None,
    }
}

fn parse_key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => Ok((key.trim().to_owned(), value.trim().to_owned())),
        _ => Err("expected KEY=VALUE".to_owned()),
    }
}

#[cfg(test)]
#[path = "arguments_test.rs"]
mod tests;

#[cfg(test)]
#[path = "arguments_golden.rs"]
mod golden;
