//! `tidemark groups`: lists, describes and deletes groups. `offsets` changes their offsets.

mod offsets;
mod share;
mod streams;

use super::report::{
    Output, Report, Table, count, failure, format_duration, optional, partition_json, waiting_for_brokers,
};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use clap::{Args, Subcommand};
use client::admin::{
    Admin, AdminError, ConsumerMember, GroupDescription, GroupLag, GroupMember, TopicPartition,
};
use model::CollectByInsert;
use model::time::Duration;
use offsets::{DeleteOffsets, Reset};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// A reset can create a cluster's first group, and then waits until the offsets topic is created and loaded.
const RESET_RETRY_TIMEOUT: Duration = Duration::from_secs(30);

const STATES: [&str; 8] = [
    "Empty",
    "Stable",
    "PreparingRebalance",
    "CompletingRebalance",
    "Assigning",
    "Reconciling",
    "NotReady",
    "Dead",
];

/// Options of `tidemark groups`.
#[derive(Debug, Args)]
pub struct Groups {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark groups`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the groups with their state, members and lag.
    List(Filter),
    /// Show a group's members, and its offset and lag in each partition.
    Describe {
        /// The group.
        group: String,
    },
    /// Preview new offsets for a group, or commit them with --execute.
    #[command(alias = "reset-offsets")]
    Reset(Reset),
    /// Delete groups that have no members, with their offsets.
    Delete {
        /// The groups.
        #[arg(required = true, value_name = "GROUP")]
        groups: Vec<String>,
        /// Succeed if a group does not exist.
        #[arg(long)]
        if_exists: bool,
    },
    /// Delete a group's offsets for some topics or partitions.
    DeleteOffsets(DeleteOffsets),
}

/// Options of `tidemark groups list`.
#[derive(Debug, Default, Args)]
pub struct Filter {
    /// List only the groups in this state. May be repeated.
    #[arg(long, value_name = "STATE", value_parser = STATES, ignore_case = true, value_delimiter = ',')]
    state: Vec<String>,
    /// List only the groups of this type. May be repeated.
    #[arg(long = "type", value_name = "TYPE", value_parser = ["classic", "consumer", "share", "streams"], ignore_case = true, value_delimiter = ',')]
    types: Vec<String>,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Groups) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-groups", |rt, target| async move {
        let admin = &mut target.connect(&rt).await?;
        let running = async {
            match options.command.as_ref().unwrap_or(&Command::List(Filter::default())) {
                Command::List(filter) => Ok(list(admin, filter).await?),
                Command::Describe { group } => describe(admin, group).await,
                Command::Reset(reset) => {
                    admin.set_retry_timeout(RESET_RETRY_TIMEOUT);
                    offsets::reset(admin, reset).await
                }
                Command::Delete { groups, if_exists } => Ok(delete(admin, groups, *if_exists).await?),
                Command::DeleteOffsets(offsets) => offsets::delete(admin, offsets).await,
            }
        };
        options.output.print(bootstrap::with_progress(&rt, waiting_for_brokers, running).await?)
    })
}

/// The message for an error that concerns a whole group.
pub fn group_failure(group: &str, error: &AdminError) -> String {
    match error.is_unknown_group() {
        true => format!("group {group:?} does not exist: list groups with `tidemark groups`"),
        false => failure(format_args!("group {group:?}"), error),
    }
}

async fn list(admin: &mut Admin, filter: &Filter) -> Result<Report, AdminError> {
    let mut listed = admin.list_groups().await?;
    let matches = |wanted: &[String], actual: &str| {
        wanted.is_empty() || wanted.iter().any(|name| name.eq_ignore_ascii_case(actual))
    };
    listed
        .groups
        .retain(|group| matches(&filter.state, &group.state) && matches(&filter.types, &group.group_type));
    let ids: Vec<String> = listed.groups.iter().map(|group| group.id.clone()).collect();
    let active = listed.groups.iter().filter(|group| !group.is_empty());
    let described = admin.describe_groups(&active.map(|group| group.id.clone()).collect::<Vec<_>>()).await?;
    let lags = admin.group_lags(&ids).await?;
    let share = listed.groups.iter().filter(|group| group.group_type == "share");
    let share = admin.share_offsets(&share.map(|group| group.id.clone()).collect::<Vec<_>>()).await?;

    let mut table = Table::new(["GROUP", "TYPE", "STATE", "MEMBERS", "LAG", "COORDINATOR"]);
    let mut objects = Vec::new();
    for group in &listed.groups {
        let members = match described.get(&group.id) {
            Some(described) => described.as_ref().ok().map(|group| group.members.len()),
            None => Some(0),
        };
        let lag = lags.get(&group.id).and_then(|lag| total_lag(lag.as_ref().ok()?));
        let lag = lag.or_else(|| share.get(&group.id)?.as_ref().ok()?.lag());
        table.row([
            &group.id,
            &group.group_type,
            &group.state,
            &optional(members),
            &optional(lag),
            &group.coordinator,
        ]);
        objects.push(json!({
            "group": group.id, "type": group.group_type, "protocol_type": group.protocol_type,
            "state": group.state, "members": members, "lag": lag, "coordinator": group.coordinator,
        }));
    }
    let failures = listed.failed_brokers.iter();
    let failures =
        failures.map(|(id, error)| failure(format_args!("the groups of broker {id} are missing"), error));
    Ok(Report::new(table.render(), objects.into()).with_failures(failures.collect()))
}

/// The lag in records, or `None` if the group has no offsets or a leader did not report its end offset.
fn total_lag(lag: &GroupLag) -> Option<u64> {
    let mut committed = lag.partitions.iter().filter(|at| at.committed.is_some()).peekable();
    (committed.peek().is_some() && committed.all(|at| at.end.is_some())).then(|| lag.records())
}

async fn describe(admin: &mut Admin, id: &str) -> Result<Report, Exit> {
    let failed = |error: AdminError| Exit::Client(group_failure(id, &error));
    let mut group = admin.describe_group(id).await.map_err(failed)?;
    let warmups = admin.take_warmup_tasks(&mut group).await.map_err(failed)?;
    if group.is_share() {
        return share::describe(admin, &group).await.map_err(failed);
    }
    let lag = admin.group_lag(&group).await.map_err(failed)?;
    let owners: BTreeMap<&TopicPartition, &GroupMember> = group
        .members
        .iter()
        .flat_map(|member| member.assignment.iter().map(move |at| (at, member)))
        .collect_by_insert();

    if let deleted @ 1.. = lag.deleted_unread() {
        eprintln_escaped!(
            "{deleted} records were deleted before the group read them; the lag leaves them out"
        );
    }
    let mut table = Table::new(["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "LAG-TIME", "MEMBER"]);
    let mut partitions = Vec::new();
    for at in &lag.partitions {
        let member = owners.get(&at.partition).map(|member| &member.member_id);
        table.row([
            &at.partition.topic,
            &at.partition.partition,
            &optional(at.committed),
            &optional(at.end),
            &optional(at.records()),
            &optional(at.lag_ms.map(format_duration)),
            &optional(member),
        ]);
        let fields = json!({
            "committed_offset": at.committed, "end_offset": at.end, "lag": at.records(), "lag_ms": at.lag_ms,
            "deleted_unread": at.deleted_unread(),
            "member_id": member,
        });
        partitions.push(partition_json(&at.partition, fields));
    }
    let mut json = json!({
        "group": group.id, "type": group.group_type, "protocol_type": group.protocol_type, "state": group.state,
        "assignor": group.assignor, "coordinator": group.coordinator, "lag": total_lag(&lag),
        "lag_ms": lag.max_lag_ms(), "members": group.members.iter().map(member_json).collect::<Value>(),
        "partitions": partitions,
    });
    if let Some(epochs) = group.epochs {
        (json["group_epoch"], json["assignment_epoch"]) = (epochs.group.into(), epochs.assignment.into());
    }
    let mut report = Report::lines([summary(&group, &lag)], json);
    if !lag.partitions.is_empty() {
        report.text += &format!("\n{}", table.render());
    }
    if !group.topology.is_empty() {
        streams::extend(&mut report, &group, &warmups);
    } else if group.members.iter().any(|member| member.consumer.is_some()) {
        report.text += &format!("\n{}", consumer_members_table(&group.members));
    } else if !group.members.is_empty() {
        report.text += &format!("\n{}", members_table(&group.members));
    }
    Ok(report)
}

fn summary(group: &GroupDescription, lag: &GroupLag) -> String {
    let GroupDescription { id, group_type, state, assignor, coordinator, members, .. } = group;
    let mut parts = vec![state.clone(), group_type.clone(), count(members.len(), "member")];
    parts.extend((!assignor.is_empty()).then(|| format!("assignor {assignor}")));
    parts.extend(
        group.epochs.map(|it| format!("group epoch {}, assignment epoch {}", it.group, it.assignment)),
    );
    parts.push(format!("coordinator {coordinator}"));
    parts.extend(total_lag(lag).map(|records| format!("lag {records}")));
    format!("group {id}: {}", parts.join(", "))
}

pub fn members_table(members: &[GroupMember]) -> String {
    let mut table = Table::new(["MEMBER", "INSTANCE", "CLIENT", "HOST", "PARTITIONS"]);
    for GroupMember { member_id, instance_id, client_id, host, assignment, .. } in members {
        table.row([member_id, &optional(instance_id.as_ref()), client_id, host, &assignment.len()]);
    }
    table.render()
}

fn consumer_members_table(members: &[GroupMember]) -> String {
    let mut table =
        Table::new(["MEMBER", "INSTANCE", "CLIENT", "HOST", "PROTOCOL", "EPOCH", "PARTITIONS", "TARGET"]);
    for GroupMember { member_id, instance_id, client_id, host, assignment, consumer, .. } in members {
        let Some(consumer) = consumer else { continue };
        table.row([
            member_id,
            &optional(instance_id.as_ref()),
            client_id,
            host,
            &protocol(consumer),
            &consumer.epoch,
            &assignment.len(),
            &consumer.target.len(),
        ]);
    }
    table.render()
}

/// The member's `group.protocol`.
fn protocol(member: &ConsumerMember) -> &'static str {
    if member.is_classic { "classic" } else { "consumer" }
}

pub fn member_json(member: &GroupMember) -> Value {
    let partitions =
        |all: &[TopicPartition]| all.iter().map(|at| partition_json(at, json!({}))).collect::<Value>();
    let mut json = json!({
        "member_id": member.member_id, "instance_id": member.instance_id, "client_id": member.client_id,
        "host": member.host, "assignment": partitions(&member.assignment),
    });
    if let Some(consumer) = &member.consumer {
        json["protocol"] = protocol(consumer).into();
        json["member_epoch"] = consumer.epoch.into();
        json["subscribed_topics"] = json!(consumer.topics);
        json["subscribed_regex"] = json!(consumer.regex);
        json["target_assignment"] = partitions(&consumer.target);
    }
    json
}

async fn delete(admin: &mut Admin, groups: &[String], if_exists: bool) -> Result<Report, AdminError> {
    let (mut deleted, mut failures) = (Vec::new(), Vec::new());
    for (group, result) in admin.delete_groups(groups).await? {
        match result {
            Ok(()) => deleted.push(group),
            Err(error) if if_exists && error.is_unknown_group() => {}
            Err(error) => failures.push(group_failure(&group, &error)),
        }
    }
    let lines = deleted.iter().map(|group| format!("deleted group {group}"));
    Ok(Report::lines(lines, json!({"deleted": deleted})).with_failures(failures))
}
