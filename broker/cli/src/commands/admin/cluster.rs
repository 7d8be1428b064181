//! `tidemark cluster`: brokers, their balance, the controller quorum, feature levels and leader elections.

use super::balancing::decommission::{self, Decommission};
use super::balancing::maintenance::{self, Maintenance};
use super::balancing::{Action, balance};
use super::report::{
    Output, Report, Table, count, format_duration, optional, partition_json, split_failures,
    waiting_for_brokers,
};
use super::selection::{SELECTION, parse_selection};
use super::{directories, status, voters};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use clap::{Args, Subcommand, value_parser};
use client::Endpoint;
use client::admin::{Admin, BrokerDescription, Election, Feature, TopicSelection};
use serde_json::{Value, json};

/// Options of `tidemark cluster`.
#[derive(Debug, Args)]
pub struct Cluster {
    /// The subcommand to run. Defaults to `brokers`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark cluster`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the registered brokers with their racks and their numbers of replicas.
    #[command(aliases = ["info", "metadata"])]
    Brokers,
    /// Show whether the cluster is healthy, as `tidemark status` does.
    Health,
    /// Show the state and the disk usage of each log directory, or the size of each replica of a topic.
    #[command(alias = "logdirs")]
    LogDirs {
        /// Show the replicas of this topic.
        #[arg(long, value_name = "NAME")]
        topic: Option<String>,
    },
    /// Preview the moves that repair and balance the cluster, or make them.
    Balance(Action),
    /// Move all replicas off brokers, and take them out of the controller quorum and the cluster.
    Decommission(Decommission),
    /// Check that a broker can stop, and move its leaders away. With --end, wait for it and move them back.
    Maintenance(Maintenance),
    /// List the voters and the observers of the controller quorum, with their directory IDs.
    Voters,
    /// Make a running controller a voter. If its disk was replaced, its earlier voter is removed first.
    AddVoter {
        /// The controller's node ID.
        #[arg(value_parser = value_parser!(i32).range(0..))]
        id: i32,
        /// Its controller listener. Defaults to the one that it has registered.
        /// A Kafka leader needs this option.
        #[arg(long, value_name = "HOST:PORT")]
        address: Option<Endpoint>,
    },
    /// Remove a voter from the controller quorum, if a majority of the others runs.
    RemoveVoter {
        /// The voter's node ID.
        #[arg(value_parser = value_parser!(i32).range(0..))]
        id: i32,
    },
    /// Show the active controller, and how far each node has replicated the metadata log.
    Quorum,
    /// List the features and their levels.
    Features,
    /// Set the level of a feature for the whole cluster.
    SetFeature {
        /// The feature, such as transaction.version.
        feature: String,
        /// The new level.
        #[arg(value_parser = value_parser!(i16).range(0..))]
        level: i16,
        /// Allow a level below the current one.
        #[arg(long)]
        downgrade: bool,
    },
    /// Make each partition's first replica its leader, or elect leaders for offline partitions.
    ElectLeaders {
        /// Elect the leaders of this topic, or of some partitions such as orders:0,2. May be repeated.
        /// Defaults to all partitions.
        #[arg(long, value_name = SELECTION, value_parser = parse_selection)]
        topic: Vec<TopicSelection>,
        /// Elect a live replica for each partition without a leader, even if it is not in the ISR. Records
        /// that only offline replicas have are lost.
        #[arg(long)]
        unclean: bool,
    },
    /// Remove the registration of a broker that is drained and stopped.
    Unregister {
        /// The broker's ID.
        #[arg(value_parser = value_parser!(i32).range(0..))]
        id: i32,
        /// Also unregister a broker that is online or has replicas.
        #[arg(long)]
        force: bool,
    },
    /// Remove the registration of a controller that is stopped and no longer a voter. Needs metadata.version
    /// 33 (4.4-IV2).
    UnregisterController {
        /// The controller's node ID.
        #[arg(value_parser = value_parser!(i32).range(0..))]
        id: i32,
        /// Also unregister a voter. It stays a voter.
        #[arg(long)]
        force: bool,
    },
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Cluster) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-cluster", |rt, target| async move {
        let command = options.command.as_ref().unwrap_or(&Command::Brokers);
        if matches!(command, Command::Health) {
            return status::status(rt, target, options.output).await;
        }
        let admin = &mut target.connect(&rt).await?;
        // These show their own progress.
        match command {
            Command::Balance(action) => {
                return options.output.print(balance::run(&rt, admin, *action).await?);
            }
            Command::Decommission(own) => {
                return options.output.print(decommission::run(&rt, admin, own).await?);
            }
            Command::Maintenance(own) => {
                return options.output.print(maintenance::run(&rt, admin, own).await?);
            }
            Command::AddVoter { id, address } => {
                return options.output.print(voters::add(&rt, admin, *id, address.as_ref()).await?);
            }
            _ => {}
        }
        let running = async {
            match command {
                Command::Brokers => brokers(admin).await,
                Command::Health
                | Command::Balance(_)
                | Command::Decommission(_)
                | Command::Maintenance(_)
                | Command::AddVoter { .. } => unreachable!("handled above"),
                Command::Voters => voters::list(admin).await,
                Command::RemoveVoter { id } => voters::remove(admin, *id).await,
                Command::LogDirs { topic } => directories::list(admin, topic.as_deref()).await,
                Command::Quorum => quorum(admin).await,
                Command::Features => features(admin).await,
                Command::SetFeature { feature, level, downgrade } => {
                    admin.update_feature(feature, *level, *downgrade).await?;
                    let line = format!("{feature} is now at level {level}");
                    Ok(Report::lines([line], json!({"feature": feature, "level": level})))
                }
                Command::ElectLeaders { topic, unclean } => elect_leaders(admin, topic, *unclean).await,
                Command::Unregister { id, force } => unregister(admin, *id, *force).await,
                Command::UnregisterController { id, force } => {
                    unregister_controller(admin, *id, *force).await
                }
            }
        };
        options.output.print(bootstrap::with_progress(&rt, waiting_for_brokers, running).await?)
    })
}

async fn brokers(admin: &mut Admin) -> Result<Report, Exit> {
    let (brokers, topics) = (admin.brokers().await?, admin.topics().await?);
    let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
    let mut table = Table::new(["BROKER", "ADDRESS", "RACK", "STATE", "LEADERS", "REPLICAS"]);
    let mut objects = Vec::new();
    for BrokerDescription { id, endpoint, rack, is_fenced } in &brokers {
        let leaders = partitions().filter(|at| at.leader == Some(*id)).count();
        let replicas = partitions().filter(|at| at.replicas.contains(id)).count();
        let (address, state) =
            (endpoint.as_ref().map(ToString::to_string), if *is_fenced { "fenced" } else { "online" });
        table.row([id, &optional(address.as_ref()), &optional(rack.as_ref()), &state, &leaders, &replicas]);
        objects.push(json!({
            "broker": id, "address": address, "rack": rack, "fenced": is_fenced, "leaders": leaders,
            "replicas": replicas,
        }));
    }
    Ok(Report::new(table.render(), objects.into()))
}

async fn quorum(admin: &mut Admin) -> Result<Report, Exit> {
    let quorum = admin.quorum().await.map_err(|error| match error.is_denied() {
        true => Exit::from(error),
        false => Exit::Client(format!("no active controller responded: {error}")),
    })?;
    let nodes = || {
        let voters = quorum
            .voters
            .iter()
            .map(|node| (node, if quorum.leader == Some(node.id) { "leader" } else { "follower" }));
        voters.chain(quorum.observers.iter().map(|node| (node, "observer")))
    };
    // The leader's own entry has the current time on its clock.
    let now_ms = nodes().filter_map(|(node, _)| node.last_caught_up_ms).max().unwrap_or(0);
    let end = nodes().map(|(node, _)| node.log_end_offset).max().unwrap_or(0);
    let age_ms = |then: Option<i64>| then.map(|then| now_ms.saturating_sub(then).max(0).unsigned_abs());
    let mut table = Table::new(["NODE", "ROLE", "END-OFFSET", "LAG", "SINCE-FETCH", "SINCE-CAUGHT-UP"]);
    let mut objects = Vec::new();
    for (node, role) in nodes() {
        let offset = Some(node.log_end_offset).filter(|offset| *offset >= 0);
        let lag = offset.map(|offset| end - offset);
        let [fetch, caught_up] = [node.last_fetch_ms, node.last_caught_up_ms]
            .map(|then| optional(age_ms(then).map(format_duration)));
        table.row([&node.id, &role, &optional(offset), &optional(lag), &fetch, &caught_up]);
        objects.push(json!({
            "node": node.id, "role": role, "log_end_offset": offset, "lag": lag,
            "last_fetch_timestamp": node.last_fetch_ms, "last_caught_up_timestamp": node.last_caught_up_ms,
        }));
    }
    let (leader, epoch, high_watermark) = (quorum.leader, quorum.epoch, quorum.high_watermark);
    let controller = leader.map_or("no active controller".to_owned(), |id| format!("active controller {id}"));
    Ok(Report::new(
        format!("{controller}, epoch {epoch}, high watermark {high_watermark}\n\n{}", table.render()),
        json!({"leader": leader, "epoch": epoch, "high_watermark": high_watermark, "nodes": objects}),
    ))
}

async fn features(admin: &mut Admin) -> Result<Report, Exit> {
    let mut table = Table::new(["FEATURE", "LEVEL", "MIN", "MAX"]);
    let mut objects = Vec::new();
    for Feature { name, min_level, max_level, finalized_level } in admin.features().await? {
        table.row([&name, &finalized_level, &min_level, &max_level]);
        objects.push(json!({"feature": name, "level": finalized_level, "min_level": min_level, "max_level": max_level}));
    }
    Ok(Report::new(table.render(), objects.into()))
}

async fn elect_leaders(
    admin: &mut Admin,
    selections: &[TopicSelection],
    is_unclean: bool,
) -> Result<Report, Exit> {
    let partitions = match selections {
        [] => None,
        selections => Some(admin.selected_partitions(selections).await?),
    };
    let election = if is_unclean { Election::Unclean } else { Election::Preferred };
    let (mut elected, failures) = split_failures(admin.elect_leaders(election, partitions.as_deref()).await?);
    elected.retain(|(_, was_needed)| *was_needed);
    let mut lines: Vec<String> = elected.iter().map(|(at, _)| format!("elected a leader for {at}")).collect();
    if lines.is_empty() && failures.is_empty() {
        lines.push("no partition needs an election".to_owned());
    }
    let objects: Value = elected.iter().map(|(at, _)| partition_json(at, json!({}))).collect();
    Ok(Report::lines(lines, json!({"elected": objects})).with_failures(failures))
}

async fn unregister(admin: &mut Admin, id: i32, force: bool) -> Result<Report, Exit> {
    if !force {
        let topics = admin.topics().await?;
        let replicas =
            topics.iter().flat_map(|topic| &topic.partitions).filter(|at| at.replicas.contains(&id)).count();
        if replicas > 0 {
            return Err(Exit::Client(format!(
                "broker {id} has {}: drain it with `tidemark cluster decommission {id}`, or add --force",
                count(replicas, "replica")
            )));
        }
        if admin.live_brokers().await?.contains(&id) {
            return Err(Exit::Client(format!("broker {id} is online: stop it first, or add --force")));
        }
    }
    admin.unregister_broker(id).await?;
    if admin.quorum().await.is_ok_and(|quorum| quorum.voters.iter().any(|voter| voter.id == id)) {
        eprintln_escaped!("node {id} is still a voter: remove it with `tidemark cluster remove-voter {id}`");
    }
    Ok(Report::lines([format!("unregistered broker {id}")], json!({"unregistered": id})))
}

async fn unregister_controller(admin: &mut Admin, id: i32, force: bool) -> Result<Report, Exit> {
    if !force && admin.quorum().await?.voters.iter().any(|voter| voter.id == id) {
        return Err(Exit::Client(format!(
            "controller {id} is a voter: remove it with `tidemark cluster remove-voter {id}`, or add --force"
        )));
    }
    admin.unregister_controller(id).await?;
    Ok(Report::lines([format!("unregistered controller {id}")], json!({"unregistered": id})))
}
