//! Topics: the list, each topic's partitions, groups and configs, and the forms that change them.

mod changes;
mod configs;
mod groups;
mod list;
mod partitions;
mod usage;

use crate::prelude::*;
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
    current: Tab,
    content: &impl Template,
) -> Page {
    let (path, count) = (url::topic(name), topic.partitions.len());
    let partitions = format!("{} partition{}", format::count(count), if count == 1 { "" } else { "s" });
    let mut page = Page::new(name, content)
        .crumb("Topics", LIST)
        .subtitle(format!("{partitions}, replication factor {}", replication_factor(topic)));
    if let Some((text, color)) = topic.partitions.iter().map(health).max().and_then(Health::badge) {
        page = page.badge(text, color);
    }
    // Only brokers write to an internal topic.
    page = match topic.is_internal {
        true => page.badge("Internal", "info"),
        false => page.action("Produce", format!("{path}/produce")).danger("Delete", format!("{path}/delete")),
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
    UnderReplicated,
    Offline,
}

impl Health {
    /// The text and the color of a badge, if there is a problem.
    fn badge(self) -> Option<(&'static str, &'static str)> {
        match self {
            Health::InSync => None,
            Health::UnderReplicated => Some(("Under-replicated", "warn")),
            Health::Offline => Some(("Offline", "bad")),
        }
    }
}

fn health(partition: &MetadataResponsePartition) -> Health {
    if partition.leader_id < 0 {
        Health::Offline
    } else if partition.isr_nodes.len() < partition.replica_nodes.len() {
        Health::UnderReplicated
    } else {
        Health::InSync
    }
}

/// A partition has more replicas while it is reassigned.
fn replication_factor(topic: &MetadataResponseTopic) -> usize {
    topic.partitions.iter().map(|partition| partition.replica_nodes.len()).min().unwrap_or(0)
}

fn name_of(topic: &MetadataResponseTopic) -> &str {
    topic.name.as_deref().unwrap_or_default()
}
