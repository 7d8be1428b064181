//! `tidemark groups reset` and `delete-offsets`. As in Kafka's tool, a reset is a preview unless `--execute`
//! is given.

use super::group_failure;
use super::share;
use crate::commands::admin::report::{Report, Table, count, optional, partition_json, split_failures};
use crate::commands::admin::selection::{SELECTION, parse_selection};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::times;
use clap::{Args, value_parser};
use client::admin::{Admin, AdminError, OffsetChange, ResetTarget, TopicSelection};
use client::input::offset_file;
use model::CollectByInsert;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Options of `tidemark groups reset`.
#[derive(Debug, Args)]
pub struct Reset {
    /// The group. It must have no members.
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: String,

    #[command(flatten)]
    position: Position,

    /// Reset this topic, or some partitions such as orders:0,2. May be repeated. Defaults to all partitions
    /// in which the group has an offset.
    #[arg(long, value_name = SELECTION, value_parser = parse_selection)]
    topic: Vec<TopicSelection>,

    /// Commit the new offsets.
    #[arg(long)]
    execute: bool,

    /// Print the new offsets as CSV, which --from-file and Kafka's tool read. With --to-current, this saves
    /// the group's offsets.
    #[arg(long, conflicts_with = "output")]
    export: bool,

    /// The default, under the name that Kafka's tool gives it.
    #[arg(long, hide = true, conflicts_with = "topic")]
    all_topics: bool,

    /// The default, under the name that Kafka's tool gives it.
    #[arg(long, hide = true, conflicts_with = "execute")]
    dry_run: bool,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Position {
    /// Move to the first record.
    #[arg(long)]
    to_earliest: bool,
    /// Move to the end, and skip all unread records.
    #[arg(long)]
    to_latest: bool,
    /// Move to this offset.
    #[arg(long, value_name = "OFFSET", value_parser = value_parser!(i64).range(0..))]
    to_offset: Option<i64>,
    /// Move to the first record at or after a time, such as 2026-03-01T12:00:00Z or -2h.
    #[arg(long, value_name = "TIME", value_parser = times::parse, allow_hyphen_values = true)]
    to_datetime: Option<i64>,
    /// Move forward by N offsets, or back if N is negative.
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    shift_by: Option<i64>,
    /// Stay at the committed offsets.
    #[arg(long)]
    to_current: bool,
    /// Move to the offsets in a CSV file with lines of topic,partition,offset.
    #[arg(long, value_name = "FILE")]
    from_file: Option<PathBuf>,
    /// Move to the offsets of another group.
    #[arg(long, value_name = "GROUP")]
    from_group: Option<String>,
}

impl Position {
    fn target(&self, group: &str) -> Result<ResetTarget, Exit> {
        Ok(match *self {
            Position { from_file: Some(ref path), .. } => {
                let text = std::fs::read(path).map_err(|why| why.to_string());
                let text = text.and_then(|bytes| formats::decode(&bytes).map_err(|why| why.to_string()));
                let offsets = text.and_then(|text| offset_file::read(&text, group));
                ResetTarget::Listed(offsets.map_err(|why| Exit::Usage(format!("{}: {why}", path.display())))?)
            }
            Position { from_group: Some(ref source), .. } => ResetTarget::Group(source.clone()),
            Position { to_current: true, .. } => ResetTarget::Current,
            Position { to_offset: Some(offset), .. } => ResetTarget::Offset(offset),
            Position { to_datetime: Some(ms), .. } => ResetTarget::Timestamp(ms),
            Position { shift_by: Some(shift), .. } => ResetTarget::ShiftBy(shift),
            Position { to_earliest: true, .. } => ResetTarget::Earliest,
            _ => ResetTarget::Latest,
        })
    }
}

/// Options of `tidemark groups delete-offsets`.
#[derive(Debug, Args)]
pub struct DeleteOffsets {
    /// The group.
    group: String,

    /// A topic to which no member subscribes, or some partitions such as orders:0,2. May be repeated.
    #[arg(long, required = true, value_name = SELECTION, value_parser = parse_selection)]
    topic: Vec<TopicSelection>,
}

pub async fn reset(admin: &mut Admin, options: &Reset) -> Result<Report, Exit> {
    let Reset { group, position, topic, execute, .. } = options;
    let failed = |error: AdminError| Exit::Client(group_failure(group, &error));
    let target = position.target(group)?;
    let names_partitions =
        !topic.is_empty() || matches!(target, ResetTarget::Listed(_) | ResetTarget::Group(_));
    let members = match admin.describe_group(group).await {
        Ok(described) => Some(described.members.len()),
        Err(error) if error.is_unknown_group() && names_partitions => None,
        Err(error) => return Err(failed(error)),
    };
    let mut changes = admin.plan_offset_reset(group, topic, target).await.map_err(failed)?;
    if changes.is_empty() {
        return Err(Exit::Client(format!("group {group:?} has no offsets: name a topic with --topic")));
    }
    let mut failures = Vec::new();
    if *execute {
        let planned =
            changes.iter().map(|it| (it.partition.clone(), (it.current, it.new))).collect_by_insert();
        let results = admin.reset_offsets(group, &planned).await;
        let committed;
        (committed, failures) = split_failures(results.map_err(failed)?);
        let committed: BTreeSet<_> =
            committed.into_iter().map(|(partition, ())| partition).collect_by_insert();
        changes.retain(|change| committed.contains(&change.partition));
    }

    let mut table = Table::new(["TOPIC", "PARTITION", "COMMITTED", "NEW", "START", "END", "NEW-LAG"]);
    let mut partitions = Vec::new();
    for OffsetChange { partition: at, current, new, range, .. } in &changes {
        table.row([
            &at.topic,
            &at.partition,
            &optional(*current),
            new,
            &range.start,
            &range.end,
            &(range.end - new),
        ]);
        let fields = json!({
            "old_offset": current, "new_offset": new, "start_offset": range.start, "end_offset": range.end,
        });
        partitions.push(partition_json(at, fields));
    }
    let outcome = match members {
        _ if *execute => format!("committed {}", count(changes.len(), "offset")),
        None => "preview: the group does not exist; add --execute to create it with these offsets".to_owned(),
        Some(0) => "preview: add --execute to commit these offsets".to_owned(),
        Some(members) => format!(
            "preview: the group has {}; stop its consumers and add --execute",
            count(members, "member")
        ),
    };
    if let Some(OffsetChange { wanted, .. }) =
        changes.iter().find(|it| it.new != it.wanted && position.shift_by.is_none())
    {
        eprintln_escaped!("a partition that does not have offset {wanted} gets its nearest offset");
    }
    let json = json!({"group": group, "executed": execute, "partitions": partitions});
    let text = if options.export {
        offset_file::write(&changes)
    } else {
        format!("{}\n{outcome}\n", table.render())
    };
    Ok(Report::new(text, json).with_failures(failures))
}

pub async fn delete(admin: &mut Admin, options: &DeleteOffsets) -> Result<Report, Exit> {
    let DeleteOffsets { group, topic } = options;
    if admin.describe_group(group).await.is_ok_and(|described| described.is_share()) {
        if topic.iter().any(|selection| selection.partitions.is_some()) {
            return Err(Exit::Client(format!("group {group:?} is a share group: name whole topics")));
        }
        let topics: Vec<String> = topic.iter().map(|selection| selection.topic.clone()).collect();
        let report = share::delete_offsets(admin, group, &topics).await;
        return report.map_err(|error| Exit::Client(group_failure(group, &error)));
    }
    let partitions = admin.selected_partitions(topic).await?;
    let results = admin.delete_offsets(group, &partitions).await;
    let (deleted, failures) =
        split_failures(results.map_err(|error| Exit::Client(group_failure(group, &error)))?);
    let lines = deleted.iter().map(|(at, ())| format!("deleted the offset of {at}"));
    let objects: Value = deleted.iter().map(|(at, ())| partition_json(at, json!({}))).collect();
    Ok(Report::lines(lines, json!({"group": group, "deleted": objects})).with_failures(failures))
}
