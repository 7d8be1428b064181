//! `tidemark reassign`: plans, starts, follows and cancels partition reassignments.

mod blockers;
mod directory_moves;
mod directory_plan;
mod file;
mod progress;
mod throttle;

use super::report::{Output, Report, Table, comma_list, count, format_size, partition_json, split_failures};
use super::selection::{SELECTION, parse_selection};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::units;
use clap::{Args, Subcommand};
use client::admin::{
    Admin, Assignment, DirectoryMove, PlanFacts, PlanGoal, Reassignment, ReplacedRates, TopicPartition,
    TopicSelection, assignment_of, plan_reassignment,
};
use file::Plan;
use model::CollectByInsert;
use runtime_tokio::TokioRuntime;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Options of `tidemark reassign`.
#[derive(Debug, Args)]
#[command(
    after_help = "Example:\n  tidemark reassign plan --add-broker 4 > plan.json\n  tidemark reassign start plan.json --throttle 50MB\n  tidemark reassign move --broker 1 --from /disk1/data"
)]
pub struct Reassign {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark reassign`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the reassignments and the moves between log directories in progress, and what blocks them.
    List,
    /// Print a plan in the JSON format of kafka-reassign-partitions. This changes nothing.
    Plan {
        #[command(flatten)]
        goal: Goal,
        /// Move and count only this topic, or some partitions such as orders:0,2. May be repeated.
        #[arg(long, value_name = SELECTION, value_parser = parse_selection)]
        topic: Vec<TopicSelection>,
    },
    /// Start the reassignments of a plan, and show their progress until they complete.
    Start(Start),
    /// Move replicas between the log directories of one broker, and show their progress.
    Move(directory_moves::Move),
    /// Show the progress until the reassignments complete, and then remove the throttle.
    Wait {
        /// Wait only for this plan, and check that its partitions have the planned replicas.
        file: Option<PathBuf>,
    },
    /// Set or change the throttle of the reassignments in progress.
    Throttle {
        /// Bytes per second for each broker, such as 50MB.
        #[arg(value_parser = units::rate)]
        rate: u64,
    },
    /// Cancel reassignments and remove their throttle. The partitions return to their original replicas
    /// and directories.
    #[group(required = true, multiple = false)]
    Cancel {
        /// Cancel the reassignments of this plan.
        file: Option<PathBuf>,
        /// Cancel those of this topic, or of some partitions such as orders:0,2. May be repeated.
        #[arg(long, value_name = SELECTION, value_parser = parse_selection)]
        topic: Vec<TopicSelection>,
        /// Cancel all reassignments.
        #[arg(long)]
        all: bool,
    },
}

/// The purpose of a plan.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub struct Goal {
    /// Give these brokers their share of the replicas.
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    add_broker: Vec<i32>,
    /// Move all replicas off these brokers.
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    drain_broker: Vec<i32>,
    /// Even out the bytes and the numbers of replicas of all live brokers.
    #[arg(long)]
    balance: bool,
}

/// Options of `tidemark reassign start`.
#[derive(Debug, Args)]
pub struct Start {
    /// The plan, or - for standard input.
    file: PathBuf,
    /// First write a plan that restores the current replicas to this file, which must not exist.
    #[arg(long, value_name = "FILE")]
    rollback_file: Option<PathBuf>,
    #[command(flatten)]
    pace: Pace,
}

/// The options that `start`, `move` and `topics set-replicas` share.
#[derive(Debug, Args)]
pub struct Pace {
    /// Limit the copying of each broker to this many bytes per second, such as 50MB.
    #[arg(long, value_name = "RATE", value_parser = units::rate)]
    throttle: Option<u64>,
    /// Return at once. Use `tidemark reassign wait` later, which also removes the throttle.
    #[arg(long)]
    no_wait: bool,
    /// Start even if the new replicas do not fit on a broker's disk, or their broker is decommissioned.
    #[arg(long)]
    force: bool,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Reassign) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    let command = options.command.as_ref().unwrap_or(&Command::List);
    let file = match command {
        Command::Start(Start { file, .. }) => Some(file),
        Command::Wait { file } | Command::Cancel { file, .. } => file.as_ref(),
        _ => None,
    };
    let plan = file.map(|path| file::read(path)).transpose()?;
    options.bootstrap.run(arguments, "tidemark-reassign", |rt, target| async move {
        let admin = &mut target.connect(&rt).await?;
        let report = match command {
            Command::List => list(&rt, admin).await?,
            Command::Plan { goal, topic } => {
                return bootstrap::print(&file::format(&generate(admin, goal, topic).await?.into()));
            }
            Command::Start(Start { rollback_file, pace, .. }) => {
                start(&rt, admin, rollback_file.as_deref(), pace, plan.unwrap_or_default()).await?
            }
            Command::Move(options) => directory_moves::run(&rt, admin, options).await?,
            Command::Wait { .. } => wait(&rt, admin, plan).await?,
            Command::Throttle { rate } => change_throttle(admin, *rate).await?,
            Command::Cancel { topic, .. } => cancel(admin, plan, topic).await?,
        };
        options.output.print(report)
    })
}

async fn list(rt: &TokioRuntime, admin: &mut Admin) -> Result<Report, Exit> {
    let reassignments = admin.reassignments().await?;
    let blockers = blockers::find(rt, admin, &reassignments).await?;
    let progress = admin.reassignment_progress(&reassignments).await?;
    let mut table = Table::new(["TOPIC", "PARTITION", "TARGET", "ADDING", "REMOVING", "COPIED", "TOTAL"]);
    let mut objects = Vec::new();
    for ((at, copy), blocker) in reassignments.iter().zip(progress).zip(&blockers) {
        let [target, adding, removing] = [&at.target(), &at.adding, &at.removing].map(|ids| comma_list(ids));
        let [copied, total] = [copy.copied_bytes, copy.total_bytes].map(format_size);
        table.row([
            &at.partition.topic,
            &at.partition.partition,
            &target,
            &adding,
            &removing,
            &copied,
            &total,
        ]);
        let fields = json!({
            "target": at.target(), "adding": at.adding, "removing": at.removing,
            "copied_bytes": copy.copied_bytes, "total_bytes": copy.total_bytes,
            "blocked_by": blocker.as_ref().map(|blocker| blocker.describe(format_size)),
        });
        objects.push(partition_json(&at.partition, fields));
    }
    let mut text = if objects.is_empty() { String::new() } else { table.render() };
    text += &Report::lines(blockers::lines(&reassignments, &blockers).into_values(), Value::Null).text;
    let moves = directory_moves::running(admin).await?;
    if !moves.is_empty() {
        let (table, mut more) = directory_moves::list(&moves, &settled_assignment(admin).await?);
        text += &format!("{}{table}", if text.is_empty() { "" } else { "\n" });
        objects.append(&mut more);
    }
    if objects.is_empty() {
        text += "no reassignment is in progress\n";
    }
    Ok(Report::new(text, objects.into()))
}

/// Generates a plan, and summarizes it on standard error.
async fn generate(admin: &mut Admin, goal: &Goal, selections: &[TopicSelection]) -> Result<Assignment, Exit> {
    let mut current = settled_assignment(admin).await?;
    if !selections.is_empty() {
        let selected = admin.selected_partitions(selections).await?;
        current.retain(|at, _| selected.binary_search(at).is_ok());
    }
    let goal = match goal {
        Goal { balance: true, .. } => PlanGoal::Balance,
        Goal { add_broker, .. } if !add_broker.is_empty() => PlanGoal::Add(add_broker.clone()),
        Goal { drain_broker, .. } => PlanGoal::Drain(drain_broker.clone()),
    };
    let brokers = admin.brokers().await?;
    let directories = admin.describe_log_dirs(None).await.unwrap_or_default();
    let facts = PlanFacts { directories, state: super::balancing::requests_or_warn(admin).await };
    for broker in
        brokers.iter().filter(|it| !it.is_fenced && !matches!(facts.directories.get(&it.id), Some(Ok(_))))
    {
        eprintln_escaped!(
            "broker {} has not described its log directories, so the plan lacks its sizes",
            broker.id
        );
    }
    let plan = plan_reassignment(&current, &brokers, &facts, &goal)
        .map_err(|error| Exit::Client(error.to_string()))?;

    let mut counts: BTreeMap<i32, [usize; 2]> =
        brokers.iter().map(|broker| (broker.id, [0, 0])).collect_by_insert();
    let mut copies = 0;
    for (at, before) in &current {
        let after = plan.get(at).unwrap_or(before);
        before.iter().for_each(|id| counts.entry(*id).or_default()[0] += 1);
        after.iter().for_each(|id| counts.entry(*id).or_default()[1] += 1);
        copies += after.iter().filter(|id| !before.contains(id)).count();
    }
    let mut table = Table::new(["BROKER", "REPLICAS", "PLANNED"]);
    counts.iter().for_each(|(id, [before, after])| table.row([id, before, after]));
    eprint!("{}", table.render());
    eprintln_escaped!("the plan moves {} of {}", count(copies, "replica"), count(plan.len(), "partition"));
    Ok(plan)
}

/// The replicas that each partition has once the reassignments in progress are complete.
pub(super) async fn settled_assignment(admin: &mut Admin) -> Result<Assignment, Exit> {
    // In this order, a reassignment that completes between the two requests has the same result.
    let reassignments = admin.reassignments().await?;
    let mut assignment = assignment_of(&admin.topics().await?);
    assignment.extend(reassignments.iter().map(|at| (at.partition.clone(), at.target())));
    Ok(assignment)
}

fn not_started(why: String) -> Exit {
    Exit::Client(format!("{why}; no reassignment was started"))
}

/// A decommissioned broker may be stopped at any moment once it is empty.
async fn check_decommissions(admin: &mut Admin, current: &Assignment, plan: &Assignment) -> Result<(), Exit> {
    let leaving = super::balancing::requests_or_warn(admin).await.decommissioned;
    for (at, replicas) in plan {
        let is_new = |id: &i32| current.get(at).is_none_or(|now| !now.contains(id));
        if let Some(id) = replicas.iter().find(|id| leaving.contains(id) && is_new(id)) {
            let undo = format!("`tidemark cluster decommission {id} --cancel`");
            return Err(not_started(format!(
                "{at} would move to broker {id}, which is decommissioned; {undo} keeps that broker"
            )));
        }
    }
    Ok(())
}

fn lacks_space(why: &str) -> Exit {
    Exit::Client(format!("{why}; no reassignment was started. Free space, or add --force"))
}

pub(super) async fn start(
    rt: &TokioRuntime,
    admin: &mut Admin,
    rollback_file: Option<&Path>,
    pace: &Pace,
    Plan { replicas: mut plan, mut directories }: Plan,
) -> Result<Report, Exit> {
    let reassignments = admin.reassignments().await?;
    let mut current = assignment_of(&admin.topics().await?);
    current.extend(reassignments.iter().map(|at| (at.partition.clone(), at.original())));
    current.retain(|at, _| plan.contains_key(at));
    check(admin, &current, &plan).await?;
    if !pace.force {
        check_decommissions(admin, &current, &plan).await?;
    }
    let described = admin.log_dirs_of_brokers(&directory_moves::brokers_of(&directories)).await;
    directory_moves::check(&mut directories, &described, pace.force)?;
    if !pace.force
        && let Some(shortage) = admin.space_shortage(&plan).await?
    {
        return Err(lacks_space(&shortage.describe(format_size)));
    }
    let placed = directory_moves::current(&directories, &described);
    if let Some(path) = rollback_file {
        file::write_new(path, &Plan { replicas: current.clone(), directories: placed.clone() })?;
    }
    let replaced = match pace.throttle {
        Some(rate) => Some(throttle::set(admin, &current, &plan, rate).await?),
        None => None,
    };
    let rates = directory_moves::throttle(admin, &directories, pace.throttle).await?;
    // A broker that knows the directory of a new replica creates it there, which saves a second copy. The
    // request is repeated below, and its errors are reported then.
    let mut new = directories.clone();
    new.retain(|replica, _| !placed.contains_key(replica));
    admin.alter_replica_log_dirs(&new).await;
    let planned = as_reassignments(&plan);
    let starting = bootstrap::with_progress(rt, bootstrap::waiting_for_controller, admin.reassign(&plan));
    let (started, mut failures) = split_failures(starting.await?);
    let started: BTreeSet<TopicPartition> = started.into_iter().map(|(at, ())| at).collect_by_insert();
    plan.retain(|at, _| started.contains(at));
    directories.retain(|(at, _), _| started.contains(at));
    failures.extend(directory_moves::start(admin, &mut directories).await);
    if pace.no_wait {
        // The reassignments have started, also if this fails.
        let _ = print_blockers(rt, admin, &plan).await;
        let line =
            format!("started {}: follow with `tidemark reassign wait`", count(plan.len(), "reassignment"));
        let moves = directory_moves::plan_json(&directories);
        let json = json!({"started": assignment_json(&plan), "started_directory_moves": moves});
        return Ok(Report::lines([line], json).with_failures(failures));
    }
    let mut report = follow(rt, admin, Plan { replicas: plan, directories }).await?;
    if let Some(replaced) = &replaced {
        throttle::remove(admin, &planned, replaced).await?;
    }
    directory_moves::remove_throttle(admin, &rates).await?;
    failures.append(&mut report.failures);
    Ok(report.with_failures(failures))
}

/// Waits for the reassignments of a plan, and then for its moves between directories.
async fn follow(rt: &TokioRuntime, admin: &mut Admin, mut plan: Plan) -> Result<Report, Exit> {
    let mut report = progress::follow(rt, admin, plan.replicas).await?;
    if !plan.directories.is_empty() {
        report.failures.extend(progress::follow_directories(rt, admin, &mut plan.directories).await?);
        report.text += &format!("completed {}\n", directory_moves::moves(plan.directories.len()));
    }
    report.json["completed_directory_moves"] = directory_moves::plan_json(&plan.directories);
    Ok(report)
}

async fn print_blockers(rt: &TokioRuntime, admin: &mut Admin, plan: &Assignment) -> Result<(), Exit> {
    let mut running = admin.reassignments().await?;
    running.retain(|at| plan.contains_key(&at.partition));
    for line in blockers::lines(&running, &blockers::find(rt, admin, &running).await?).into_values() {
        eprintln_escaped!("{line}");
    }
    Ok(())
}

/// Checks a plan against the cluster, so that a mistake in it starts no reassignment at all.
async fn check(admin: &mut Admin, current: &Assignment, plan: &Assignment) -> Result<(), Exit> {
    let registered: BTreeSet<i32> = admin.brokers().await?.iter().map(|broker| broker.id).collect_by_insert();
    let mut resized = 0;
    for (at, replicas) in plan {
        let before = current.get(at).ok_or_else(|| {
            not_started(format!("partition {} of topic {:?} does not exist", at.partition, at.topic))
        })?;
        if let Some(id) = replicas.iter().find(|id| !registered.contains(id) && !before.contains(id)) {
            return Err(not_started(format!("the plan puts {at} on broker {id}, which is not registered")));
        }
        resized += usize::from(before.len() != replicas.len());
    }
    if resized > 0 {
        eprintln_escaped!("the plan changes the replication factor of {}", count(resized, "partition"));
    }
    Ok(())
}

async fn wait(rt: &TokioRuntime, admin: &mut Admin, plan: Option<Plan>) -> Result<Report, Exit> {
    let mut seen = admin.reassignments().await?;
    let (plan, brokers) = match plan {
        Some(mut plan) => {
            seen.retain(|at| plan.replicas.contains_key(&at.partition));
            seen.extend(as_reassignments(&plan.replicas));
            // A broker reports its paths without a final slash.
            for path in plan.directories.values_mut() {
                *path = PathBuf::from_iter(Path::new(path).components()).display().to_string();
            }
            let brokers = directory_moves::brokers_of(&plan.directories);
            (plan, brokers)
        }
        None => {
            let replicas = seen.iter().map(|at| (at.partition.clone(), at.target())).collect_by_insert();
            let described = admin.describe_log_dirs(None).await?;
            let directories = directory_moves::targets(&DirectoryMove::all(&described));
            // Throttled moves may have ended before this command.
            let several = described.iter().filter(|(_, own)| own.as_ref().is_ok_and(|own| own.len() > 1));
            (Plan { replicas, directories }, several.map(|(broker, _)| *broker).collect())
        }
    };
    let report = follow(rt, admin, plan).await?;
    throttle::remove(admin, &seen, &ReplacedRates::new()).await?;
    directory_moves::remove_throttle(admin, &brokers.into_iter().map(|id| (id, None)).collect_by_insert())
        .await?;
    Ok(report)
}

/// A plan's reassignments after their completion.
fn as_reassignments(plan: &Assignment) -> Vec<Reassignment> {
    let completed = |(at, replicas): (&TopicPartition, &Vec<i32>)| Reassignment {
        partition: at.clone(),
        replicas: replicas.clone(),
        adding: Vec::new(),
        removing: Vec::new(),
    };
    plan.iter().map(completed).collect()
}

async fn change_throttle(admin: &mut Admin, rate: u64) -> Result<Report, Exit> {
    let moves = directory_moves::targets(&directory_moves::running(admin).await?);
    if !admin.reassignments().await?.is_empty() {
        throttle::set(admin, &Assignment::new(), &Assignment::new(), rate).await?;
    } else if moves.is_empty() {
        return Err(Exit::Client("no reassignment is in progress".to_owned()));
    }
    directory_moves::throttle(admin, &moves, Some(rate)).await?;
    let line = format!("the throttle is {}/s for each broker", format_size(rate));
    Ok(Report::lines([line], json!({"bytes_per_second": rate})))
}

async fn cancel(
    admin: &mut Admin,
    plan: Option<Plan>,
    selections: &[TopicSelection],
) -> Result<Report, Exit> {
    let mut running = admin.reassignments().await?;
    let selected: Option<Vec<TopicPartition>> = match (plan, selections) {
        (Some(plan), _) => Some(plan.replicas.into_keys().collect()),
        (None, []) => None,
        (None, selections) => Some(admin.selected_partitions(selections).await?),
    };
    let is_selected = |at: &TopicPartition| selected.as_ref().is_none_or(|all| all.binary_search(at).is_ok());
    running.retain(|at| is_selected(&at.partition));
    let balanced = admin.balancer_moves().await.unwrap_or_default();
    if running.iter().any(|at| balanced.contains(&at.partition)) {
        eprintln_escaped!(
            "the balancer starts its moves again: end its run with `tidemark cluster balance --cancel`"
        );
    }
    // These come first, because the cancellation of a reassignment removes the replicas that it has added.
    let mut moves = directory_moves::running(admin).await?;
    moves.retain(|at| is_selected(&at.partition));
    let (staying, move_failures) = match moves.is_empty() {
        true => Default::default(),
        false => directory_moves::cancel(admin, &moves).await?,
    };
    let partitions: Vec<TopicPartition> = running.iter().map(|at| at.partition.clone()).collect();
    let results = admin.cancel_reassignments(&partitions).await?;
    throttle::remove(admin, &running, &ReplacedRates::new()).await?;
    let ended = partitions.len() - results.len();
    let (cancelled, failures) = split_failures(results);
    let objects: Value = cancelled.iter().map(|(at, ())| partition_json(at, json!({}))).collect();
    let mut line = format!("cancelled {}", count(cancelled.len(), "reassignment"));
    if !moves.is_empty() {
        line += &format!(" and {}", directory_moves::moves(staying.len()));
    }
    if ended > 0 {
        line += &format!("; {ended} ended before the cancellation");
    }
    let moves = directory_moves::plan_json(&staying);
    let json = json!({"cancelled": objects, "already_ended": ended, "cancelled_directory_moves": moves});
    Ok(Report::lines([line], json).with_failures([failures, move_failures].concat()))
}

/// The topics of sorted partitions.
pub fn topics_of<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Vec<String> {
    let mut topics: Vec<String> = partitions.into_iter().map(|at| at.topic.clone()).collect();
    topics.dedup();
    topics
}

pub fn assignment_json(assignment: &Assignment) -> Value {
    assignment.iter().map(|(at, replicas)| partition_json(at, json!({"replicas": replicas}))).collect()
}
