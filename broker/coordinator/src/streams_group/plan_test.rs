//! Tests of the partition counts and tasks that a topology gets.

use super::super::fixture::topology;
use super::*;
use crate::cluster_fixture::TestCluster;
use proptest::prelude::*;
use records::streams_group::CopartitionGroup;

fn plan(topology: &StreamsGroupTopologyValue, topics: &[(&str, i32)]) -> Plan {
    let mut cluster = TestCluster::default();
    for (name, partitions) in topics {
        cluster.set_topic(name, *partitions);
    }
    Plan::new(topology, &existing_topics(topology, &cluster), 1_000_000)
}

fn missing(plan: &Plan) -> Vec<(&str, i32)> {
    plan.missing.iter().map(|topic| (&*topic.name, topic.partitions)).collect()
}

/// A topology whose last subtopology joins all its inputs.
fn with_join(text: &str) -> StreamsGroupTopologyValue {
    let mut topology = topology(text);
    let last = topology.subtopologies.last_mut().unwrap();
    last.copartition_groups.push(CopartitionGroup {
        source_topics: (0..last.source_topics.len() as i16).collect(),
        repartition_source_topics: (0..last.repartition_source_topics.len() as i16).collect(),
        ..CopartitionGroup::default()
    });
    topology
}

#[test]
fn internal_topics_get_the_largest_count_of_their_inputs() {
    let plan = plan(&topology("<s #l, <r >s >f, a b >r, <f:7 #m"), &[("a", 2), ("b", 5)]);
    assert_eq!(missing(&plan), [("f", 7), ("l", 5), ("m", 7), ("r", 5), ("s", 5)]);
    assert_eq!(plan.tasks(true), []);
    assert_eq!(plan.problem.unwrap().1, "Internal topics are missing: f, l, m and 2 more");
}

#[test]
fn repartition_topic_adapts_to_its_copartition_group() {
    let topics = [("a", 5), ("b", 3)];
    assert_eq!(missing(&plan(&with_join("a >r, b <r #l"), &topics)), [("l", 3), ("r", 3)]);
    assert_eq!(missing(&plan(&with_join("a >r, b >s, <r <s"), &topics)), [("r", 5), ("s", 5)]);
    assert_eq!(missing(&plan(&with_join("a >r, b >s, <r <s:2"), &topics)), [("r", 2), ("s", 2)]);
}

#[test]
fn existing_repartition_topic_keeps_its_count_unless_it_is_fixed_or_joined() {
    // A foreign-key join of `a` and `b`, whose result is grouped by another key.
    let grouped = topology("a <response >subscription >grouped, b <subscription >response, <grouped #l");
    let topics = [("a", 2), ("b", 3), ("subscription", 3), ("response", 2), ("grouped", 3), ("l", 3)];
    let migrated = plan(&grouped, &topics);
    assert_eq!((migrated.problem, migrated.task_count), (None, 8));
    let topics = [("a", 5), ("b", 3), ("r", 2)];
    assert_eq!(missing(&plan(&with_join("a >r, b >s, <r <s #l"), &topics)), [("l", 2), ("s", 2)]);
    for text in ["a >r, b <r", "a >r, <r:5", "a >r, <r #b"] {
        let status = plan(&with_join(text), &topics).problem.unwrap().0;
        assert_eq!(status, Status::IncorrectlyPartitionedTopics, "{text}");
    }
}

#[test]
fn unusable_topics_prevent_tasks_and_topic_creation() {
    for (text, status) in [
        ("a x #l", Status::MissingSourceTopics),
        ("a b #l", Status::IncorrectlyPartitionedTopics),
        ("a >r, b <r:4", Status::IncorrectlyPartitionedTopics),
        ("a #b #l", Status::IncorrectlyPartitionedTopics),
        ("a >r, <r:50000", Status::IncorrectlyPartitionedTopics),
    ] {
        let plan = plan(&with_join(text), &[("a", 5), ("b", 3)]);
        assert_eq!((plan.missing.len(), plan.task_count, plan.problem.unwrap().0), (0, 0, status), "{text}");
    }
}

#[test]
fn subtopologies_are_evaluated_in_the_order_of_a_java_hash_map() {
    let topology = topology(&["a"; 12].join(","));
    let ids: Vec<&str> = in_kafka_order(&topology).iter().map(|it| &*it.subtopology_id).collect();
    assert_eq!(ids.join(" "), "0 11 1 2 3 4 5 6 7 8 9 10");
}

proptest! {
    #[test]
    fn creating_the_missing_topics_makes_any_topology_ready(
        text in "(([a-c]|[<>][p-s]|<[p-s]:4|#[l-n]) ){0,4}(,(([a-c]|[<>][p-s]|#[l-n]) ){1,3}){0,2}",
    ) {
        let (topology, sources) = (with_join(&text), [("a", 2), ("b", 2), ("c", 3)]);
        let first = plan(&topology, &sources);
        let second = plan(&topology, &[&sources[..], &missing(&first)].concat());
        prop_assert_eq!(second.problem.is_none(), first.task_count > 0);
        prop_assert_eq!(second.tasks(true).len() + second.tasks(false).len(), first.task_count);
    }
}
