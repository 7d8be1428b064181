//! The Groups tab of a topic: the groups that have an offset or an assigned partition in it.

use super::{Tab, topic_page, usage};
use crate::partial;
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
    /// The partitions with a committed offset or, in a share group, with state.
    committed: usize,
    lag: Option<i64>,
}

pub(super) async fn groups(cx: Context, Path(name): Path<String>, paging: Paging) -> Result<Page> {
    let (topic, mut admin) = (cx.topic(&name).await?, cx.admin().await?);
    let listed = admin.list_groups().await?;
    let ids = |is_wanted: fn(&GroupListing) -> bool| -> Vec<String> {
        listed.groups.iter().filter(|group| is_wanted(group)).map(|group| group.id.clone()).collect()
    };
    let (committing, active) = (ids(|group| !group.is_share()), ids(|group| group.state != "Empty"));
    let mut shares = BTreeMap::new();
    for (group, offsets) in admin.share_offsets(&ids(GroupListing::is_share)).await? {
        let mut offsets = offsets.unwrap_or_default();
        offsets.0.retain(|it, _| it.topic == name);
        shares.extend((!offsets.0.is_empty()).then_some((group, offsets)));
    }
    let mut commits = BTreeMap::new();
    for (group, offsets) in admin.committed_offsets(&committing).await? {
        let offsets: Vec<_> = offsets.into_iter().flatten().filter(|(it, _)| it.topic == name).collect();
        commits.extend((!offsets.is_empty()).then_some((group, offsets)));
    }
    let mut members = BTreeMap::new();
    for group in admin.describe_groups(&active).await?.into_values().flatten() {
        let count = group.members.iter().filter(|it| it.assignment.iter().any(|it| it.topic == name)).count();
        members.extend((count > 0).then_some((group.id, count)));
    }
    let mut groups = listed.groups;
    groups.retain(|GroupListing { id, .. }| {
        commits.contains_key(id) || shares.contains_key(id) || members.contains_key(id)
    });
    let has_groups = !groups.is_empty();
    groups.retain(|group| paging.matches(&group.id));
    let (groups, pager) = paging.cut(groups);
    let ranges = usage::offsets(&mut admin, std::slice::from_ref(&topic)).await?;
    let row = |GroupListing { id, state, .. }| {
        let (commits, share) = (commits.get(&id), shares.get(&id));
        let lag =
            |(partition, offset): &(_, i64)| ranges.get(partition).map(|range| (range.end - offset).max(0));
        Row {
            state,
            members: members.get(&id).copied().unwrap_or(0),
            committed: share.map_or(commits.map_or(0, Vec::len), |offsets| offsets.0.len()),
            lag: match share {
                Some(offsets) => offsets.lag().and_then(|lag| lag.try_into().ok()),
                None => commits.and_then(|commits| commits.iter().map(lag).sum()),
            },
            id,
        }
    };
    let moves = partial::moves(&cx, std::slice::from_ref(&topic)).await?;
    let content = Groups { rows: groups.into_iter().map(row).collect(), pager, has_groups };
    let warnings =
        listed.failed_brokers.iter().map(|(id, why)| format!("The groups of broker {id} are missing: {why}"));
    Ok(warnings.fold(topic_page(&name, &topic, &moves, Tab::Groups, &content), Page::warning))
}
