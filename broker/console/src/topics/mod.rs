//! Topics: the list, each topic's partitions, groups and configs, and the forms that change them.

mod changes;
mod configs;
mod deletion;
mod groups;
mod list;
mod partitions;
mod tiers;
mod usage;

pub(crate) use changes::propagated;

use crate::prelude::*;
use client::admin::Moves;
use protocol::messages::metadata::{MetadataResponsePartition, MetadataResponseTopic};

const LIST: &str = "/console/topics";

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list::list))
        .route("/console/create-topic", get(changes::create_form).post(changes::create))
        .route("/console/topics/{topic}/partitions", get(partitions::partitions))
        .route("/console/topics/{topic}/groups", get(groups::groups))
        .route("/console/topics/{topic}/configs", get(configs::list))
        .route("/console/topics/{topic}/config", get(configs::form).post(configs::change))
        .route("/console/topics/{topic}/add-partitions", get(changes::grow_form).post(changes::grow))
        .route("/console/topics/{topic}/delete-records", get(deletion::preview).post(deletion::apply))
        .route("/console/topics/{topic}/delete", get(changes::confirm_deletion).post(changes::delete))
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tab {
    Records,
    Partitions,
    Groups,
    Configs,
}

/// A page with a topic's heading, buttons and tabs.
pub(crate) fn topic_page(
    name: &str,
    topic: &MetadataResponseTopic,
    moves: &Moves,
    current: Tab,
    content: &impl Template,
) -> Page {
    let (path, count) = (url::topic(name), topic.partitions.len());
    let partitions = format!("{} partition{}", format::count(count), if count == 1 { "" } else { "s" });
    let mut page = Page::new(name, content)
        .crumb("Topics", LIST)
        .subtitle(format!("{partitions}, replication factor {}", replication_factor(topic, moves)));
    if let Some((text, color)) = badge(topic, moves) {
        page = page.badge(text, color);
    }
    // Only brokers write to an internal topic.
    page = match is_internal(topic) {
        true => page.badge("Internal", "info"),
        false => page
            .action("Produce", format!("{path}/produce"))
            .secondary("Copy records", url::with_query("/console/copies/new", &[("from", name)]))
            .danger("Delete records", format!("{path}/delete-records"))
            .danger("Delete", format!("{path}/delete")),
    };
    for (tab, label, suffix) in [
        (Tab::Records, "Records", ""),
        (Tab::Partitions, "Partitions", "/partitions"),
        (Tab::Groups, "Groups", "/groups"),
        (Tab::Configs, "Configs", "/configs"),
    ] {
        page = page.tab(label, format!("{path}{suffix}"), tab == current);
    }
    page.tab("Timeline", url::with_query("/console/timeline", &[("topic", name)]), false)
}

/// A page below a topic, such as a form.
fn subpage(title: &str, topic: &str, content: &impl Template) -> Page {
    Page::new(title, content).crumb("Topics", LIST).crumb(topic, url::topic(topic))
}

/// The state of a partition. That of a topic is the worst of its partitions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Health {
    InSync,
    /// It is being reassigned, and has enough replicas in sync.
    Moving,
    UnderReplicated,
    Offline,
}

impl Health {
    /// The text and the color of a badge, if the state needs one.
    fn badge(self) -> Option<(&'static str, &'static str)> {
        match self {
            Health::InSync => None,
            Health::Moving => Some(("Moving", "info")),
            Health::UnderReplicated => Some(("Under-replicated", "warn")),
            Health::Offline => Some(("Offline", "bad")),
        }
    }
}

fn health(topic: &str, partition: &MetadataResponsePartition, moves: &Moves) -> Health {
    if partition.leader_id < 0 {
        Health::Offline
    } else if partition.isr_nodes.len() < own_replicas(topic, partition, moves) {
        Health::UnderReplicated
    } else if moves.of(topic, partition.partition_index, &partition.replica_nodes).is_some() {
        Health::Moving
    } else {
        Health::InSync
    }
}

/// The badge of a topic.
fn badge(topic: &MetadataResponseTopic, moves: &Moves) -> Option<(&'static str, &'static str)> {
    topic.partitions.iter().map(|at| health(name_of(topic), at, moves)).max().and_then(Health::badge)
}

/// The number of a partition's replicas, without those that are being added.
fn own_replicas(topic: &str, partition: &MetadataResponsePartition, moves: &Moves) -> usize {
    let replicas = &partition.replica_nodes;
    replicas.len() - moves.adding(topic, partition.partition_index, replicas).len()
}

fn replication_factor(topic: &MetadataResponseTopic, moves: &Moves) -> usize {
    topic.partitions.iter().map(|at| own_replicas(name_of(topic), at, moves)).min().unwrap_or(0)
}

/// Whether the cluster keeps its own state in the topic. Metadata marks only the coordinators' topics.
fn is_internal(topic: &MetadataResponseTopic) -> bool {
    topic.is_internal || [model::SCHEMAS_TOPIC, tiers::METADATA_TOPIC].contains(&name_of(topic))
}

fn name_of(topic: &MetadataResponseTopic) -> &str {
    topic.name.as_deref().unwrap_or_default()
}
