//! Starts, throttles and cancels moves between the log directories of a broker.

use super::directory_plan::{self, find, locate, of_broker};
use super::{Pace, not_started, progress};
use crate::commands::admin::directories::{move_blocker, move_json};
use crate::commands::admin::report::{Report, Table, count, failure, format_size, optional, partition_json};
use crate::commands::admin::selection::{SELECTION, parse_selection};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use clap::{ArgGroup, Args, value_parser};
use client::admin::{
    Admin, DirectoryAssignment, DirectoryMove, LogDirDescriptions, PerReplica, ReplicaLog, TopicPartition,
    TopicSelection,
};
use model::CollectByInsert;
use runtime_tokio::TokioRuntime;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Options of `tidemark reassign move`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("replicas").args(["topic", "from"]).required(true).multiple(true)))]
#[command(group(ArgGroup::new("directories").args(["from", "to"]).required(true).multiple(true)))]
pub struct Move {
    /// The broker whose replicas move.
    #[arg(long, value_name = "ID", value_parser = value_parser!(i32).range(0..))]
    broker: i32,
    /// Move the replicas of this topic, or of some partitions such as orders:0,2. May be repeated.
    #[arg(long, value_name = SELECTION, value_parser = parse_selection)]
    topic: Vec<TopicSelection>,
    /// Move the replicas that are in this log directory. Without --topic, this empties it.
    #[arg(long, value_name = "DIR")]
    from: Option<String>,
    /// The target directory. By default, the replicas are spread over the broker's other directories.
    #[arg(long, value_name = "DIR")]
    to: Option<String>,
    #[command(flatten)]
    pace: Pace,
}

/// The limit that each of some brokers gets when its moves have ended.
pub type FinalRates = BTreeMap<i32, Option<u64>>;

/// Runs `tidemark reassign move`.
pub async fn run(rt: &TokioRuntime, admin: &mut Admin, options: &Move) -> Result<Report, Exit> {
    let selected = match options.topic.is_empty() {
        true => None,
        false => Some(admin.selected_partitions(&options.topic).await?),
    };
    let all = admin.log_dirs_of_brokers(&[options.broker]).await;
    let mut plan = options.plan(&all, selected.as_deref()).map_err(not_started)?;
    check(&mut plan, &all, options.pace.force)?;
    let rates = throttle(admin, &plan, options.pace.throttle).await?;
    let mut failures = start(admin, &mut plan).await;
    if options.pace.no_wait {
        let line = format!("started {}: follow with `tidemark reassign wait`", moves(plan.len()));
        let json = json!({"started_directory_moves": plan_json(&plan)});
        return Ok(Report::lines([line], json).with_failures(failures));
    }
    failures.extend(progress::follow_directories(rt, admin, &mut plan).await?);
    remove_throttle(admin, &rates).await?;
    let json = json!({"completed_directory_moves": plan_json(&plan)});
    Ok(Report::lines([format!("completed {}", moves(plan.len()))], json).with_failures(failures))
}

impl Move {
    /// `selected` are the sorted partitions of `--topic`.
    fn plan(
        &self,
        all: &LogDirDescriptions,
        selected: Option<&[TopicPartition]>,
    ) -> Result<DirectoryAssignment, String> {
        let (broker, own) = (self.broker, of_broker(all, self.broker)?);
        let named = |path: &Option<String>| path.as_ref().map(|path| find(own, broker, path)).transpose();
        let (from, to) = (named(&self.from)?, named(&self.to)?);
        if from.is_some() && from == to {
            return Err("--from and --to name the same directory".to_owned());
        }
        let is_selected =
            |log: &&ReplicaLog| selected.is_none_or(|all| all.binary_search(&log.partition).is_ok());
        let sources = own.iter().filter(|it| from.is_none_or(|from| from.path == it.path));
        let logs: Vec<&ReplicaLog> = sources.flat_map(|it| &it.replicas).filter(is_selected).collect();
        if selected.is_some() && logs.is_empty() {
            let place = from.map(|from| format!(" in {}", from.path)).unwrap_or_default();
            return Err(format!("broker {broker} has no open replica of these partitions{place}"));
        }
        let others = own.iter().filter(|it| !it.is_offline && !it.is_cordoned && Some(*it) != from);
        let targets = to.map_or_else(|| others.collect(), |to| vec![to]);
        let plan = directory_plan::spread(broker, logs, &targets).ok_or_else(|| {
            format!("broker {broker} has no other directory that is online and not cordoned")
        })?;
        if let Some(from) = from.filter(|from| selected.is_none() && !from.is_cordoned) {
            eprintln_escaped!(
                "{} still gets new replicas, because it is not in cordoned.log.dirs",
                from.path
            );
        }
        Ok(plan)
    }
}

/// Checks a plan against the brokers' directories, so that a mistake in it starts nothing.
pub fn check(plan: &mut DirectoryAssignment, all: &LogDirDescriptions, force: bool) -> Result<(), Exit> {
    directory_plan::resolve(plan, all).map_err(not_started)?;
    match directory_plan::shortage(plan, all).filter(|_| !force) {
        Some(why) => Err(super::lacks_space(&why)),
        None => Ok(()),
    }
}

/// The brokers of a plan, sorted.
pub fn brokers_of(plan: &DirectoryAssignment) -> Vec<i32> {
    plan.keys().map(|(_, broker)| *broker).collect_by_insert::<BTreeSet<i32>>().into_iter().collect()
}

/// The current directories of those replicas of `plan` that exist.
pub fn current(plan: &DirectoryAssignment, all: &LogDirDescriptions) -> DirectoryAssignment {
    plan.keys()
        .filter_map(|replica| Some((replica.clone(), locate(all, replica)?.0.path.clone())))
        .collect_by_insert()
}

/// Starts the moves. Removes those from `plan` that a broker has rejected, and returns the reasons.
pub async fn start(admin: &mut Admin, plan: &mut DirectoryAssignment) -> Vec<String> {
    let results = admin.move_to_directories(plan).await;
    keep_accepted(plan, results)
}

fn keep_accepted(plan: &mut DirectoryAssignment, results: PerReplica) -> Vec<String> {
    let rejected = results.into_iter().filter_map(|(replica, result)| {
        let (error, path) = (result.err()?, plan.remove(&replica)?);
        Some(failure(format_args!("{} to {path} on broker {}", replica.0, replica.1), &error))
    });
    rejected.collect()
}

/// The moves in progress on all live brokers, as far as the client may describe them.
pub async fn running(admin: &mut Admin) -> Result<Vec<DirectoryMove>, Exit> {
    Ok(DirectoryMove::all(&admin.describe_log_dirs(None).await?))
}

/// The plan that the `running` moves carry out.
pub fn targets(running: &[DirectoryMove]) -> DirectoryAssignment {
    running.iter().map(|at| (at.replica(), at.to.clone())).collect_by_insert()
}

/// Cancels moves and removes their throttle. Returns those that are cancelled, and the failures.
pub async fn cancel(
    admin: &mut Admin,
    running: &[DirectoryMove],
) -> Result<(DirectoryAssignment, Vec<String>), Exit> {
    let (mut staying, mut failures) = (DirectoryAssignment::new(), Vec::new());
    for at in running {
        match &at.from {
            Some(from) => drop(staying.insert(at.replica(), from.clone())),
            None => failures
                .push(format!("{} is not open on broker {}, so its move stays", at.partition, at.broker)),
        }
    }
    let results = admin.alter_replica_log_dirs(&staying).await;
    failures.extend(keep_accepted(&mut staying, results));
    let mut remaining = targets(&self::running(admin).await?);
    remaining.retain(|replica, _| !staying.contains_key(replica));
    let busy = brokers_of(&remaining);
    for broker in brokers_of(&staying).into_iter().filter(|broker| !busy.contains(broker)) {
        set_final_rate(admin, broker, None).await?;
    }
    Ok((staying, failures))
}

/// Limits the moves on the brokers of `plan` to `rate`, if there is one. Otherwise takes over the throttle
/// of the moves in progress.
pub async fn throttle(
    admin: &mut Admin,
    plan: &DirectoryAssignment,
    rate: Option<u64>,
) -> Result<FinalRates, Exit> {
    let mut rates = FinalRates::new();
    let all = admin.log_dirs_of_brokers(&brokers_of(plan)).await;
    let busy = brokers_of(&targets(&DirectoryMove::all(&all)));
    for broker in all.into_keys() {
        let Some(rate) = rate else {
            // A user who may not describe configs learns of no limit.
            if let Ok(Some(old)) = admin.directory_throttle(broker).await {
                eprintln_escaped!(
                    "moves between the directories of broker {broker} are limited to {}/s",
                    format_size(old)
                );
                rates.extend(busy.contains(&broker).then_some((broker, None)));
            }
            continue;
        };
        // The rate of a broker with moves in progress is their throttle, and ends with them.
        let own = if busy.contains(&broker) { None } else { admin.directory_throttle(broker).await? };
        if let Some(old) = own.filter(|old| *old != rate).map(format_size) {
            eprintln_escaped!(
                "the throttle replaces the rate between the directories of broker {broker}, which was {old}/s"
            );
        }
        admin.set_directory_throttle(broker, Some(rate)).await?;
        rates.insert(broker, own);
    }
    Ok(rates)
}

/// Gives each broker its final rate, unless it has further moves in progress.
pub async fn remove_throttle(admin: &mut Admin, rates: &FinalRates) -> Result<(), Exit> {
    for (broker, own) in admin.log_dirs_of_brokers(&Vec::from_iter(rates.keys().copied())).await {
        if own?.iter().all(|directory| directory.future_replicas.is_empty()) {
            set_final_rate(admin, broker, rates[&broker]).await?;
        }
    }
    Ok(())
}

async fn set_final_rate(admin: &mut Admin, broker: i32, rate: Option<u64>) -> Result<(), Exit> {
    match admin.set_directory_throttle(broker, rate).await {
        // A user who may move replicas but not change configs has set no throttle.
        Err(error) if error.is_denied() => Ok(()),
        result => Ok(result?),
    }
}

/// The table of `tidemark reassign list`, and one object for each move. These also have the fields of a
/// reassignment, which adds and removes no broker.
pub fn list(running: &[DirectoryMove], replicas: &client::admin::Assignment) -> (String, Vec<Value>) {
    let mut table = Table::new(["TOPIC", "PARTITION", "BROKER", "FROM", "TO", "COPIED", "TOTAL"]);
    let (mut objects, mut blockers) = (Vec::new(), BTreeSet::new());
    for at in running {
        let [copied, total] = [at.progress.copied_bytes, at.progress.total_bytes].map(format_size);
        let TopicPartition { topic, partition } = &at.partition;
        table.row([topic, partition, &at.broker, &optional(at.from.as_ref()), &at.to, &copied, &total]);
        blockers.extend(move_blocker(at));
        let mut object = move_json(at);
        object["target"] = json!(replicas.get(&at.partition).map_or(&[][..], Vec::as_slice));
        (object["adding"], object["removing"]) = (json!([]), json!([]));
        objects.push(object);
    }
    (table.render() + &Report::lines(blockers, Value::Null).text, objects)
}

/// A number of moves, in words.
pub fn moves(number: usize) -> String {
    format!("{} between directories", count(number, "move"))
}

pub fn plan_json(plan: &DirectoryAssignment) -> Value {
    plan.iter()
        .map(|((at, broker), path)| partition_json(at, json!({"broker": broker, "log_dir": path})))
        .collect()
}
