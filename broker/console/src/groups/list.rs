//! The list of groups, with the state and the lag of each.

use super::{lag, tone};
use crate::partial;
use crate::prelude::*;
use client::admin::{Admin, GroupLag, GroupListing};
use model::CollectByInsert;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The number of topics that a row names.
const TOPICS_SHOWN: usize = 3;

#[derive(Template)]
#[template(path = "groups/list.html")]
struct List {
    rows: Vec<Row>,
    /// The number of groups in each state, before the filters.
    states: BTreeMap<String, usize>,
    choices: Choices,
    pager: Pager,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Choices {
    q: String,
    /// A state, or empty for all.
    state: String,
    by_lag: bool,
}

struct Row {
    group: GroupListing,
    members: Option<usize>,
    lag: Option<GroupLag>,
}

pub(super) async fn show(cx: Context, paging: Paging, Query(choices): Query<Choices>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let list = admin.list_groups().await?;
    let mut states = BTreeMap::new();
    for group in &list.groups {
        *states.entry(group.state.clone()).or_default() += 1;
    }
    let is_chosen = |group: &GroupListing| {
        paging.matches(&group.id) && (choices.state.is_empty() || group.state == choices.state)
    };
    let groups = list.groups.into_iter().filter(is_chosen);
    let mut rows: Vec<Row> = groups.map(|group| Row { group, members: None, lag: None }).collect();
    if choices.by_lag {
        add_lags(&mut admin, &mut rows).await?;
        rows.sort_by_cached_key(|row| Reverse(row.lag.as_ref().map(GroupLag::records)));
    }
    let (mut rows, pager) = paging.cut(rows);
    if !choices.by_lag {
        add_lags(&mut admin, &mut rows).await?;
    }
    add_members(&mut admin, &mut rows).await?;
    let mut lags: Vec<&mut GroupLag> = rows.iter_mut().filter_map(|row| row.lag.as_mut()).collect();
    partial::optional(&cx, admin.add_lag_times(&mut lags)).await;
    let page = Page::new("Groups", &List { rows, states, choices, pager }).live();
    Ok(partial::warn(page, "groups", &list.failed_brokers))
}

async fn add_lags(admin: &mut Admin, rows: &mut [Row]) -> Result<()> {
    let groups: Vec<GroupListing> = rows.iter().map(|row| row.group.clone()).collect();
    let mut lags = admin.listed_lags(&groups, None).await?;
    for row in rows {
        row.lag =
            lags.remove(&row.group.id).and_then(|lag| lag.ok()).filter(|lag| !lag.partitions.is_empty());
    }
    Ok(())
}

async fn add_members(admin: &mut Admin, rows: &mut [Row]) -> Result<()> {
    let active = rows.iter().filter(|row| !row.group.is_empty());
    let ids: Vec<String> = active.map(|row| row.group.id.clone()).collect();
    let described = admin.describe_groups(&ids).await?;
    for row in rows {
        row.members = match described.get(&row.group.id) {
            Some(group) => group.as_ref().ok().map(|group| group.members.len()),
            None => Some(0),
        };
    }
    Ok(())
}

impl Row {
    /// The first topics in which the group has offsets, and the number of the others.
    fn topics(&self) -> (Vec<&str>, usize) {
        let partitions = self.lag.iter().flat_map(|lag| &lag.partitions);
        let topics: BTreeSet<&str> = partitions.map(|at| at.partition.topic.as_str()).collect_by_insert();
        (topics.iter().copied().take(TOPICS_SHOWN).collect(), topics.len().saturating_sub(TOPICS_SHOWN))
    }
}
