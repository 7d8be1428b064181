//! One group: its lag in each partition, its members, and its deletion.

use super::{DELETE, GroupId, LIST, MEMBERS, RESET, lag, share, tone};
use crate::partial;
use crate::prelude::*;
use client::admin::{Admin, GroupDescription, GroupLag, GroupMember, PartitionLag, TopicPartition};
use model::CollectByInsert;
use std::collections::BTreeMap;

/// The number of topics, and of partitions of each, that the row of a member names.
const ASSIGNED_SHOWN: usize = 20;

#[derive(Template)]
#[template(path = "groups/offsets.html")]
struct Offsets<'a> {
    group: &'a GroupDescription,
    total: &'a GroupLag,
    /// Each partition with the member to which it is assigned.
    rows: Vec<(&'a PartitionLag, Option<&'a GroupMember>)>,
    pager: Pager,
}

#[derive(Template)]
#[template(path = "groups/members.html")]
struct Members<'a> {
    members: Vec<&'a GroupMember>,
    /// Whether the members have epochs and target assignments.
    has_targets: bool,
    /// Whether the members have the tasks of a streams group.
    has_tasks: bool,
    /// The warm-up tasks of the members that have any.
    warmups: BTreeMap<String, Vec<String>>,
    pager: Pager,
}

pub(super) async fn offsets(cx: Context, paging: Paging, Query(query): Query<GroupId>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let group = describe(&mut admin, &query.id).await?;
    if group.is_share() {
        return share::show(&cx, &mut admin, &group, &paging).await;
    }
    let total = admin.group_lag(&group).await?;
    let assigned =
        group.members.iter().flat_map(|member| member.assignment.iter().map(move |at| (at, member)));
    let owners: BTreeMap<&TopicPartition, &GroupMember> = assigned.collect_by_insert();
    let partitions = total.partitions.iter().filter(|at| paging.matches(&at.partition.topic));
    let (rows, pager) = paging.cut(partitions.map(|at| (at, owners.get(&at.partition).copied())).collect());
    let page = frame(&group, &Offsets { group: &group, total: &total, rows, pager }, false);
    Ok(match total.partitions.iter().filter(|at| at.end.is_none()).count() {
        0 => page,
        unknown => page.warning(format!(
            "The lag leaves out {}, whose leader is offline or did not respond.",
            format::counted(unknown, "partition")
        )),
    })
}

pub(super) async fn members(cx: Context, paging: Paging, Query(query): Query<GroupId>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let mut group = describe(&mut admin, &query.id).await?;
    let warmups = admin.take_warmup_tasks(&mut group).await?;
    let matches = |member: &&GroupMember| {
        let names = [&member.member_id, &member.client_id, &member.host];
        names.into_iter().chain(&member.instance_id).any(|name| paging.matches(name))
    };
    let (members, pager) = paging.cut(group.members.iter().filter(matches).collect());
    let has_tasks = group.members.iter().any(|member| member.streams.is_some());
    let has_targets = group.members.iter().any(|member| member.consumer.is_some());
    Ok(frame(&group, &Members { members, has_targets, has_tasks, warmups, pager }, true))
}

/// The title, the actions and the tabs that the pages of a group share.
pub(super) fn frame(group: &GroupDescription, content: &impl Template, shows_members: bool) -> Page {
    let id = [("id", group.id.as_str())];
    let page = Page::new(&group.id, content)
        .crumb("Groups", LIST)
        .badge(&group.state, tone(&group.state))
        .tab("Offsets", url::group(&group.id), !shows_members)
        .tab("Members", url::with_query(MEMBERS, &id), shows_members)
        .live()
        .secondary("Reset offsets", url::with_query(RESET, &id));
    page.danger("Delete", url::with_query(DELETE, &id))
}

/// Describes a group. For a type that the client cannot describe, the result has only what ListGroups
/// reports.
pub(super) async fn describe(admin: &mut Admin, id: &str) -> Result<GroupDescription> {
    match admin.describe_group(id).await {
        Err(error) if error.is_unknown_group() => {}
        described => return Ok(described?),
    }
    let listed = admin.list_groups().await?.groups.into_iter().find(|group| group.id == id);
    let listed = listed.ok_or_else(|| PageError::not_found(format!("Group {id} does not exist.")))?;
    Ok(GroupDescription {
        id: listed.id,
        group_type: listed.group_type,
        protocol_type: listed.protocol_type,
        state: listed.state,
        coordinator: listed.coordinator,
        ..GroupDescription::default()
    })
}

pub(super) async fn ask_delete(cx: Context, Query(GroupId { id }): Query<GroupId>) -> Result<Page> {
    let group = describe(&mut cx.admin().await?, &id).await?;
    let page = Confirm::new(format!("Delete group {id}?"), "Delete group", url::group(&id))
        .text("This deletes its offsets. A consumer that joins it later starts at its auto.offset.reset.")
        .page();
    Ok(warn_of_members(page.crumb("Groups", LIST).crumb(&id, url::group(&id)), &group))
}

pub(super) async fn delete(cx: Context, Query(GroupId { id }): Query<GroupId>) -> Result<Redirect> {
    for result in cx.admin().await?.delete_groups(std::slice::from_ref(&id)).await?.into_values() {
        result?;
    }
    Ok(Redirect::to(LIST).flash(format!("Deleted group {id}.")))
}

/// The coordinator neither resets nor deletes a group that has members.
pub(super) fn warn_of_members(page: Page, group: &GroupDescription) -> Page {
    match group.members.len() {
        0 => page,
        members => page.warning(format!(
            "The group has {}. Stop its consumers first, or the coordinator rejects the change.",
            format::counted(members, "member")
        )),
    }
}

/// The first topics of an assignment, each with its first partitions.
fn assigned_topics(assignment: &[TopicPartition]) -> Vec<(&str, String)> {
    let topics = assignment.chunk_by(|a, b| a.topic == b.topic).take(ASSIGNED_SHOWN);
    let described = topics.map(|partitions| {
        let indexes: Vec<i32> = partitions.iter().take(ASSIGNED_SHOWN).map(|at| at.partition).collect();
        let rest = if partitions.len() > indexes.len() { ", …" } else { "" };
        (partitions[0].topic.as_str(), format!("{}{rest}", format::list(&indexes)))
    });
    described.collect()
}

/// The first of a member's tasks.
fn first_tasks(tasks: &[String]) -> String {
    let rest = if tasks.len() > ASSIGNED_SHOWN { ", …" } else { "" };
    format!("{}{rest}", tasks[..tasks.len().min(ASSIGNED_SHOWN)].join(", "))
}
