//! The checks of the quorum, the replicas, the racks and the configs.

use super::Severity::{Advice, Problem, Unknown};
use super::{Examination, Findings};
use crate::admin::TopicDescription;
use model::CollectByInsert;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn check(seen: &Examination, found: &mut Findings) {
    check_cluster(seen, found);
    check_topics(seen, found);
    check_racks(seen, found);
    check_settings(seen, found);
}

fn factor(topic: &TopicDescription) -> usize {
    topic.partitions.iter().map(|at| at.replicas.len()).min().unwrap_or(0)
}

fn check_cluster(Examination { status, storage, brokers, .. }: &Examination, found: &mut Findings) {
    if !status.is_healthy() || !storage.is_healthy() {
        let finding = "a controller, a broker, a replica or a store is offline, behind or failing";
        found.add("health", Problem, finding, "`tidemark status` names it, with the next step");
    }
    let remedy = "add a voter with `tidemark cluster add-voter`";
    match status.voters {
        0 => found.add(
            "quorum",
            Unknown,
            "no active controller has listed the voters",
            "start a majority of them",
        ),
        few @ ..3 => found.add(
            "quorum",
            Problem,
            format!("the quorum has {few} of 3 voters, so one failure stops it"),
            remedy,
        ),
        even if even % 2 == 0 => found.add(
            "quorum",
            Advice,
            format!("{even} voters tolerate no more failures than one less"),
            remedy,
        ),
        _ => {}
    }
    if brokers.len() < 3 {
        let finding = format!("the cluster has {} of the 3 brokers that three replicas need", brokers.len());
        found.add(
            "replicas",
            Problem,
            finding,
            "add brokers, as the manual's page \"Grow from one node\" shows",
        );
    }
}

fn check_topics(Examination { status, topic_configs, .. }: &Examination, found: &mut Findings) {
    let names = |is_found: &dyn Fn(usize, &BTreeMap<String, String>) -> bool| {
        let is_found = |topic: &&TopicDescription| {
            topic_configs.get(&topic.name).is_some_and(|it| is_found(factor(topic), it))
        };
        Vec::from_iter(status.topics.iter().filter(is_found).map(|topic| &topic.name))
    };
    let min_isr =
        |configs: &BTreeMap<String, String>| configs.get("min.insync.replicas")?.parse::<usize>().ok();
    let short = status.topics.iter().filter(|topic| factor(topic) < 3).map(|topic| &topic.name);
    found.about(
        ("replicas", Problem),
        "topics have fewer than three replicas",
        short,
        "run `tidemark topics set-replicas TOPIC 3`",
    );
    let remedy = "run `tidemark configs set --topic TOPIC min.insync.replicas=2`";
    let single = names(&|factor, configs| factor >= 3 && min_isr(configs) == Some(1));
    found.about(
        ("durability", Problem),
        "one replica can acknowledge a write with acks=all to",
        single,
        remedy,
    );
    let all = names(&|factor, configs| factor >= 3 && min_isr(configs) >= Some(factor));
    found.about(("replicas", Problem), "the stop of one broker rejects writes with acks=all to", all, remedy);
    let unclean =
        names(&|_, configs| configs.get("unclean.leader.election.enable").is_some_and(|it| it == "true"));
    let remedy = "run `tidemark configs set --topic TOPIC unclean.leader.election.enable=false`";
    found.about(("durability", Problem), "an election can lose acknowledged records of", unclean, remedy);
    let buffered = names(&|_, configs| configs.get("flush.messages").is_some_and(|it| it != "1"));
    let remedy = "run `tidemark configs set --topic TOPIC flush.messages=1`";
    found.about(
        ("durability", Advice),
        "a power loss on all replicas can lose acknowledged records of",
        buffered,
        remedy,
    );
    let hidden =
        status.topics.iter().map(|topic| &topic.name).filter(|name| !topic_configs.contains_key(*name));
    found.about(
        ("durability", Unknown),
        "you may not read the configs of",
        hidden,
        "use a login with DescribeConfigs on the topics",
    );
}

fn check_racks(Examination { status, brokers, .. }: &Examination, found: &mut Findings) {
    let racks: BTreeMap<i32, &String> =
        brokers.iter().filter_map(|it| Some((it.id, it.rack.as_ref()?))).collect_by_insert();
    let without = brokers.iter().filter(|it| brokers.len() > 1 && it.rack.is_none()).map(|it| it.id);
    let severity = if racks.is_empty() { Advice } else { Problem };
    let remedy = "set broker.rack to the zone or rack of each broker, so that replicas are spread over them";
    found.about(("racks", severity), "brokers have no rack", without, remedy);
    let count = |ids: &mut dyn Iterator<Item = &i32>| BTreeSet::from_iter(ids.map(|id| racks.get(id))).len();
    let all = count(&mut racks.keys());
    let is_crowded = |topic: &&TopicDescription| {
        topic.partitions.iter().any(|at| count(&mut at.replicas.iter()) < at.replicas.len().min(all))
    };
    let crowded = status.topics.iter().filter(is_crowded).map(|topic| &topic.name);
    found.about(
        ("racks", Problem),
        "partitions use fewer racks than they could in",
        crowded,
        "run `tidemark cluster balance --execute`",
    );
    if all == 1 && racks.len() > 1 {
        found.add("racks", Advice, "all brokers are in one rack", "move brokers to other zones or racks");
    }
    let hosts = Vec::from_iter(brokers.iter().filter_map(|it| Some((it.id, &it.endpoint.as_ref()?.host))));
    let sharing = hosts.iter().filter(|one| hosts.iter().any(|other| other.0 != one.0 && other.1 == one.1));
    let remedy = "give each broker its own machine, unless the host is a proxy";
    found.about(("racks", Advice), "brokers advertise the same host", sharing.map(|it| it.0), remedy);
}

fn check_settings(Examination { broker_configs, .. }: &Examination, found: &mut Findings) {
    let with = |name: &str, is_found: fn(&str) -> bool| {
        let has = |configs: &[crate::admin::ConfigEntry]| {
            configs.iter().any(|it| it.name == name && it.value.as_deref().is_some_and(is_found))
        };
        Vec::from_iter(broker_configs.iter().filter(|(_, it)| it.as_deref().is_ok_and(has)).map(|it| it.0))
    };
    let creating = with("auto.create.topics.enable", |it| it == "true");
    found.about(
        ("settings", Advice),
        "a mistyped name creates a topic on brokers",
        creating,
        "set auto.create.topics.enable=false",
    );
    if broker_configs.len() > 1 && !with(balancer::ENABLE, |it| it == "false").is_empty() {
        let remedy = format!("run `tidemark configs set --broker-defaults {}=true`", balancer::ENABLE);
        found.add("settings", Advice, "the balancer is off, so lost replicas are not rebuilt", remedy);
    }
    let failed = broker_configs.iter().filter(|(_, configs)| configs.is_err()).map(|it| it.0);
    let remedy = "use a login with DescribeConfigs on the cluster";
    found.about(("settings", Unknown), "the configs could not be read from brokers", failed, remedy);
}
