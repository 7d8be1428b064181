//! `tidemark topics offsets` and `delete-records`. A deletion is a preview unless `--execute` is given.

use crate::commands::admin::report::{Report, Table, optional, partition_json, split_failures};
use crate::commands::admin::selection::{SELECTION, parse_selection};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::times;
use clap::{Args, value_parser};
use client::admin::{
    Admin, OffsetRange, OffsetSpec, RecordDeletion, ResetTarget, TopicPartition, TopicSelection,
};
use model::CollectByInsert;
use serde_json::json;
use std::collections::BTreeMap;

/// Options of `tidemark topics offsets`.
#[derive(Debug, Args)]
pub struct Offsets {
    /// Topics, or some partitions such as orders:0,2. Defaults to all topics.
    #[arg(value_name = SELECTION, value_parser = parse_selection)]
    topics: Vec<TopicSelection>,

    /// Also show the first offset at or after a time, such as 2026-03-01T12:00:00Z or -2h.
    #[arg(long, value_name = "TIME", value_parser = times::parse, allow_hyphen_values = true)]
    time: Option<i64>,
}

/// Options of `tidemark topics delete-records`.
#[derive(Debug, Args)]
pub struct DeleteRecords {
    /// A topic, or some partitions such as orders:0,2.
    #[arg(value_name = SELECTION, value_parser = parse_selection)]
    topic: TopicSelection,

    #[command(flatten)]
    bound: Bound,

    /// Delete the records. This cannot be undone.
    #[arg(long)]
    execute: bool,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Bound {
    /// Delete the records before this offset.
    #[arg(long, value_name = "OFFSET", value_parser = value_parser!(i64).range(0..))]
    before_offset: Option<i64>,
    /// Delete up to the first record at or after a time, such as 2026-03-01T12:00:00Z or -2h.
    #[arg(long, value_name = "TIME", value_parser = times::parse, allow_hyphen_values = true)]
    before_time: Option<i64>,
    /// Delete all records.
    #[arg(long)]
    all: bool,
}

pub async fn offsets(admin: &mut Admin, options: &Offsets) -> Result<Report, Exit> {
    let partitions: Vec<TopicPartition> = match options.topics.as_slice() {
        [] => admin.topics().await?.iter().flat_map(|topic| topic.topic_partitions()).collect(),
        selections => admin.selected_partitions(selections).await?,
    };
    let (ranges, mut failures) = split_failures(admin.offset_ranges(&partitions).await?);
    let available: Vec<TopicPartition> = ranges.iter().map(|(at, _)| at.clone()).collect();
    let mut lookup = async |spec| {
        let (listed, failed) = split_failures(admin.list_offsets(&available, spec).await?);
        failures.extend(failed);
        let found = listed.into_iter().filter_map(|(at, listed)| Some((at, listed?.offset)));
        Ok::<BTreeMap<TopicPartition, i64>, Exit>(found.collect_by_insert())
    };
    let stable = lookup(OffsetSpec::LastStable).await?;
    let by_time = match options.time {
        Some(ms) => Some(lookup(OffsetSpec::Timestamp(ms)).await?),
        None => None,
    };

    let mut plain = Table::new(["TOPIC", "PARTITION", "START", "STABLE", "END"]);
    let mut timed = Table::new(["TOPIC", "PARTITION", "START", "STABLE", "END", "AT-TIME"]);
    let mut objects = Vec::new();
    for (at, OffsetRange { start, end }) in &ranges {
        // The leader reported it later than the end offset.
        let stable = stable.get(at).map(|stable| stable.min(end));
        let mut fields = json!({"start_offset": start, "last_stable_offset": stable, "end_offset": end});
        match &by_time {
            None => plain.row([&at.topic, &at.partition, start, &optional(stable), end]),
            Some(by_time) => {
                timed.row([
                    &at.topic,
                    &at.partition,
                    start,
                    &optional(stable),
                    end,
                    &optional(by_time.get(at)),
                ]);
                fields["offset_at_time"] = json!(by_time.get(at));
            }
        }
        objects.push(partition_json(at, fields));
    }
    let text = if by_time.is_some() { timed.render() } else { plain.render() };
    Ok(Report::new(text, objects.into()).with_failures(failures))
}

pub async fn delete_records(admin: &mut Admin, options: &DeleteRecords) -> Result<Report, Exit> {
    let Bound { before_offset, before_time, .. } = options.bound;
    let before = before_offset.map(ResetTarget::Offset).or(before_time.map(ResetTarget::Timestamp));
    let RecordDeletion { partitions, is_policy_known } =
        admin.plan_record_deletion(&options.topic, before.unwrap_or(ResetTarget::Latest)).await?;
    let ranges: BTreeMap<_, _> =
        partitions.iter().map(|it| (it.partition.clone(), it.range)).collect_by_insert();
    let mut starts = partitions.into_iter().map(|it| (it.partition, it.new)).collect_by_insert();
    let mut failures = Vec::new();
    if options.execute {
        let deleted;
        (deleted, failures) = split_failures(admin.delete_records(&starts).await?);
        starts = deleted.into_iter().collect_by_insert();
    }

    if !is_policy_known && (!options.execute || !failures.is_empty()) {
        eprintln_escaped!(
            "cannot read the topic's cleanup.policy: the broker rejects the deletion if it is compact"
        );
    }

    let mut table = Table::new(["TOPIC", "PARTITION", "START", "NEW-START", "END"]);
    let (mut objects, mut removed) = (Vec::new(), 0);
    for (at, new) in &starts {
        let OffsetRange { start, end } = ranges[at];
        removed += i128::from(new - start);
        table.row([&at.topic, &at.partition, &start, new, &end]);
        let fields = json!({"old_start_offset": start, "new_start_offset": new, "end_offset": end});
        objects.push(partition_json(at, fields));
    }
    let outcome = match options.execute {
        true => format!("deleted the records at {removed} offsets"),
        false => format!("preview: add --execute to delete the records at {removed} offsets"),
    };
    let json = json!({"executed": options.execute, "partitions": objects});
    Ok(Report::new(format!("{}\n{outcome}\n", table.render()), json).with_failures(failures))
}
