//! What `tidemark groups describe` adds for a streams group: its topology and its members' tasks.

use crate::commands::admin::report::{Report, Table, optional};
use client::admin::{GroupDescription, StreamsTasks};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Adds to a report whose JSON already lists the group's members. `warmups` has their warm-up tasks.
pub fn extend(report: &mut Report, group: &GroupDescription, warmups: &BTreeMap<String, Vec<String>>) {
    let list = |names: &[String]| optional((!names.is_empty()).then(|| names.join(",")));
    let mut table = Table::new(["SUBTOPOLOGY", "READS", "REPARTITIONS-TO", "CHANGELOGS"]);
    let mut topology = Vec::new();
    for it in &group.topology {
        table.row([&it.id, &list(&it.inputs), &list(&it.repartition_sinks), &list(&it.changelogs)]);
        topology.push(json!({
            "id": it.id, "input_topics": it.inputs, "repartition_sink_topics": it.repartition_sinks,
            "changelog_topics": it.changelogs,
        }));
    }
    report.json["subtopologies"] = topology.into();
    report.text += &format!("\n{}", table.render());

    let mut table = Table::new(["MEMBER", "PROCESS", "HOST", "EPOCH", "ACTIVE", "STANDBY", "WARM-UP"]);
    for (at, member) in group.members.iter().enumerate() {
        let Some(it) = &member.streams else { continue };
        let (active, standby) = (list(&it.tasks.active), list(&it.tasks.standby));
        let warmup = warmups.get(&member.member_id).map(Vec::as_slice).unwrap_or_default();
        table.row([
            &member.member_id,
            &it.process,
            &member.host,
            &it.epoch,
            &active,
            &standby,
            &list(warmup),
        ]);
        let json = &mut report.json["members"][at];
        (json["member_epoch"], json["process_id"]) = (it.epoch.into(), json!(it.process));
        (json["tasks"], json["target_tasks"]) = (tasks_json(&it.tasks), tasks_json(&it.target));
        json["warmup_tasks"] = json!(warmup);
    }
    if !group.members.is_empty() {
        report.text += &format!("\n{}", table.render());
    }
}

fn tasks_json(tasks: &StreamsTasks) -> Value {
    json!({"active": tasks.active, "standby": tasks.standby})
}
