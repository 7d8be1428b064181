//! The Groups tab of a topic: the groups that have a committed offset or an assigned partition in it.

use super::{Tab, topic_page, usage};
use crate::prelude::*;
use client::admin::GroupListing;
use std::collections::BTreeMap;

#[derive(Template)]
#[template(path = "topics/groups.html")]
struct Groups {
    rows: Vec<Row>,
    pager: Pager,
    has_groups: bool,
}

struct Row {
    id: String,
    state: String,
    /// The members that have a partition of the topic.
    members: usize,
    /// The partitions with a committed offset.
    committed: usize,
    lag: Option<i64>,
}

pub(super) async fn groups(cx: Context, Path(name): Path<String>, paging: Paging) -> Result<Page> {
    let (topic, mut admin) = (cx.topic(&name).await?, cx.admin().await?);
    let listed = admin.list_groups().await?;
    let ids = |is_wanted: fn(&GroupListing) -> bool| -> Vec<String> {
        listed.groups.iter().filter(|group| is_wanted(group)).map(|group| group.id.clone()).collect()
    };
    let (all, active) = (ids(|_| true), ids(|group| group.state != "Empty"));
    let mut commits = BTreeMap::new();
    for (group, offsets) in admin.committed_offsets(&all).await? {
        let offsets: Vec<_> = offsets.into_iter().flatten().filter(|(it, _)| it.topic == name).collect();
        commits.extend((!offsets.is_empty()).then_some((group, offsets)));
    }
    let mut members = BTreeMap::new();
    for group in admin.describe_groups(&active).await?.into_values().flatten() {
        let count = group.members.iter().filter(|it| it.assignment.iter().any(|it| it.topic == name)).count();
        members.extend((count > 0).then_some((group.id, count)));
    }
    let mut groups = listed.groups;
    groups.retain(|group| commits.contains_key(&group.id) || members.contains_key(&group.id));
    let has_groups = !groups.is_empty();
    groups.retain(|group| paging.matches(&group.id));
    let (groups, pager) = paging.cut(groups);
    let ranges = usage::offsets(&mut admin, std::slice::from_ref(&topic)).await?;
    let row = |GroupListing { id, state, .. }| {
        let commits = commits.get(&id);
        let lag =
            |(partition, offset): &(_, i64)| ranges.get(partition).map(|range| (range.end - offset).max(0));
        Row {
            state,
            members: members.get(&id).copied().unwrap_or(0),
            committed: commits.map_or(0, Vec::len),
            lag: commits.and_then(|commits| commits.iter().map(lag).sum()),
            id,
        }
    };
    let content = Groups { rows: groups.into_iter().map(row).collect(), pager, has_groups };
    let warnings =
        listed.failed_brokers.iter().map(|(id, why)| format!("The groups of broker {id} are missing: {why}"));
    Ok(warnings.fold(topic_page(&name, &topic, Tab::Groups, &content), Page::warning))
}
