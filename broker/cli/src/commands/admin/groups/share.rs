//! `tidemark groups describe` and `delete-offsets` for a share group, which has start offsets in place of
//! committed offsets.

use super::{member_json, members_table};
use crate::commands::admin::report::{Report, Table, count, failure, optional, partition_json};
use client::admin::{Admin, AdminError, GroupDescription, TopicPartition};
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub async fn describe(admin: &mut Admin, group: &GroupDescription) -> Result<Report, AdminError> {
    let GroupDescription { id, group_type, protocol_type, state, assignor, coordinator, members, .. } = group;
    let offsets = admin.share_group_offsets(id).await?;
    let mut assigned: BTreeMap<&TopicPartition, usize> = BTreeMap::new();
    members.iter().flat_map(|member| &member.assignment).for_each(|at| *assigned.entry(at).or_default() += 1);

    let mut table = Table::new(["TOPIC", "PARTITION", "START-OFFSET", "LAG", "MEMBERS"]);
    let mut partitions = Vec::new();
    for (at, offset) in &offsets.0 {
        let members = assigned.get(at).copied().unwrap_or(0);
        table.row([&at.topic, &at.partition, &optional(offset.start), &optional(offset.lag), &members]);
        partitions.push(partition_json(
            at,
            json!({"start_offset": offset.start, "lag": offset.lag, "members": members}),
        ));
    }
    let (dead_letter_lines, dead_letters) = dead_letters(admin, id).await;
    let json = json!({
        "group": id, "type": group_type, "protocol_type": protocol_type, "state": state, "assignor": assignor,
        "coordinator": coordinator, "lag": offsets.lag(),
        "members": members.iter().map(member_json).collect::<Value>(), "partitions": partitions,
        "dead_letters": dead_letters,
    });
    let lag = offsets.lag().map_or(String::new(), |records| format!(", lag {records}"));
    let summary =
        format!("{state}, {group_type}, {}, coordinator {coordinator}{lag}", count(members.len(), "member"));
    let mut report =
        Report::lines([format!("group {id}: {summary}")].into_iter().chain(dead_letter_lines), json);
    if !offsets.0.is_empty() {
        report.text += &format!("\n{}", table.render());
    }
    if !members.is_empty() {
        report.text += &format!("\n{}", members_table(members));
    }
    Ok(report)
}

/// The lines and the JSON about the group's dead-letter topic. The JSON is null if the group has none, or if
/// its configs cannot be described.
async fn dead_letters(admin: &mut Admin, group: &str) -> (Vec<String>, Value) {
    let Ok(Some(topic)) = admin.dead_letter_topic(group).await else { return (Vec::new(), Value::Null) };
    let problems = admin.dead_letter_problems(&topic).await;
    let mut lines = vec![format!("dead-letter topic: {topic}")];
    lines.extend(problems.iter().map(|problem| format!("dead letters do not reach it, because {problem}")));
    (lines, json!({"topic": topic, "problems": problems}))
}

pub async fn delete_offsets(admin: &mut Admin, group: &str, topics: &[String]) -> Result<Report, AdminError> {
    let (mut lines, mut deleted, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for (topic, result) in admin.delete_share_offsets(group, topics).await? {
        match result {
            Ok(()) => {
                lines.push(format!("deleted the offsets of topic {topic}"));
                deleted.push(json!({"topic": topic}));
            }
            Err(error) => failures.push(failure(format_args!("topic {topic}"), &error)),
        }
    }
    Ok(Report::lines(lines, json!({"group": group, "deleted": deleted})).with_failures(failures))
}
