//! Tests of the timeline from the recorders of several nodes to a page.

use super::*;
use crate::diagnostics::timeline::TimelineRecorder;
use crate::inspection::authorization::tests::{CLUSTER, user_with};
use crate::support::test_cluster::*;
use controller::ClusterImage;
use coordinator::{Client, Rebalance, RebalanceCause};
use kraft::committed_image::Timeline as _;
use model::{BrokerId, LeaderEpoch};
use runtime::FencingReason;
use std::sync::Arc;
use sync::Counter;

/// A node whose clock begins at `start_ms` and advances with each record.
fn node(start_ms: i64) -> TimelineRecorder {
    let ticks = Arc::new(Counter::default());
    TimelineRecorder::new(move || {
        ticks.add(1);
        start_ms + ticks.get() as i64
    })
}

fn rebalance(group: &str, generation: i32) -> Rebalance {
    let client = Client { id: "é".repeat(10_000), host: "/10.0.0.7".into() };
    Rebalance {
        group: group.into(),
        generation,
        cause: RebalanceCause::Left,
        member: Some(("m".into(), client)),
    }
}

fn broker_1_fenced() -> ClusterImage {
    after(&healthy(), without_broker_1().chain([change_broker(1, 1, 0)]))
}

/// A node that has seen an election, the fencing of broker 1, and rebalances of the groups g and h.
fn eventful_node() -> TimelineRecorder {
    let node = node(0);
    node.elected(BrokerId(2), LeaderEpoch(4));
    node.metadata_changed(&healthy(), &broker_1_fenced());
    node.fenced(BrokerId(1), FencingReason::Refused);
    node.rebalanced(rebalance("g", 1), None);
    node.rebalanced(rebalance("h", 1), None);
    node
}

fn all() -> TimelineQuery {
    TimelineQuery { limit: 1000, ..TimelineQuery::default() }
}

fn page(nodes: &[&TimelineRecorder], access: &Access, query: &TimelineQuery) -> Timeline {
    merge(
        (1..).zip(nodes.iter().map(|node| select(node.recorded(), access, query))).collect(),
        &DiskChanges::new(),
        query,
    )
}

/// The kind and the partition count of each event.
fn outline(timeline: &Timeline) -> Vec<(EventKind, usize)> {
    timeline.events.iter().map(|event| (event.change.kind(), event.partition_count)).collect()
}

#[test]
fn user_sees_only_what_it_may_describe() {
    use EventKind::*;
    let node = eventful_node();
    let seen = |resources: &[_]| page(&[&node], &user_with(Describe, resources), &all());
    assert_eq!(outline(&seen(&[])), []);
    assert_eq!(outline(&seen(&[CLUSTER])), [(Broker, 0), (Controller, 0)]);
    let of_b = seen(&[(ResourceType::Topic, "b")]);
    assert_eq!(outline(&of_b), [(Leader, 1), (Isr, 2)]);
    assert_eq!(of_b.events[1].partitions, [("b".to_owned(), 0), ("b".to_owned(), 1)]);
    let of_h = seen(&[(ResourceType::Group, "h")]);
    assert!(
        matches!(&of_h.events[..], [TimelineEvent { change: Change::Rebalance { group, .. }, .. }] if group == "h")
    );
}

#[test]
fn filters_select_by_topic_partition_group_and_kind() {
    use EventKind::*;
    let node = eventful_node();
    let found = |query| outline(&page(&[&node], &Access::UNRESTRICTED, &query));
    assert_eq!(
        found(all()),
        [(Rebalance, 0), (Rebalance, 0), (Leader, 2), (Isr, 4), (Broker, 0), (Controller, 0)]
    );
    assert_eq!(found(TimelineQuery { topic: Some("a".into()), ..all() }), [(Leader, 1), (Isr, 2)]);
    assert_eq!(found(TimelineQuery { topic: Some("a".into()), partition: Some(1), ..all() }), [(Isr, 1)]);
    assert_eq!(found(TimelineQuery { group: Some("g".into()), ..all() }), [(Rebalance, 0)]);
    assert_eq!(found(TimelineQuery { kind: Some(Leader), ..all() }), [(Leader, 2)]);
    assert_eq!(found(TimelineQuery { group: Some("g".into()), topic: Some("a".into()), ..all() }), []);
}

#[test]
fn metadata_change_appears_once_however_the_brokers_applied_it() {
    let images = [healthy(), broker_1_fenced(), after(&broker_1_fenced(), [change_broker(1, -1, 0)])];
    let (behind, in_two_steps, restarted) = (node(0), node(100), node(200));
    let between = after(&images[0], without_broker_1());
    behind.metadata_changed(&images[0], &images[1]);
    in_two_steps.metadata_changed(&images[0], &between);
    in_two_steps.metadata_changed(&between, &images[1]);
    restarted.metadata_changed(&images[1], &images[2]);
    let merged = page(&[&restarted, &behind, &in_two_steps], &Access::UNRESTRICTED, &all());
    assert_eq!(merged.events[0].change, Change::BrokerUnfenced(1));
    assert_eq!(merged.events[1..], page(&[&behind], &Access::UNRESTRICTED, &all()).events);
}

#[test]
fn fencing_gets_the_cause_that_a_controller_recorded_at_that_time() {
    let broker = node(1_000_000);
    broker.metadata_changed(&healthy(), &broker_1_fenced());
    for (time_ms, fenced, cause) in [
        (1_000_050, 1, FenceCause::ProbeTimeout),
        (0, 1, FenceCause::Unknown),
        (1_000_000, 3, FenceCause::Unknown),
    ] {
        let controller = node(time_ms);
        controller.fenced(BrokerId(fenced), FencingReason::Unanswered);
        let merged = page(&[&broker, &controller], &Access::UNRESTRICTED, &all());
        assert_eq!(merged.events.last().unwrap().change, Change::BrokerFenced(1, cause));
    }
}

#[test]
fn pages_of_any_size_add_up_to_the_whole_timeline() {
    let nodes = [eventful_node(), eventful_node(), node(2)];
    (0..9).for_each(|generation| nodes[2].rebalanced(rebalance("k", generation), None));
    let nodes: Vec<_> = nodes.iter().collect();
    let whole = page(&nodes, &Access::UNRESTRICTED, &all()).events;
    for limit in 1..=whole.len() + 1 {
        for (skip, expected) in (0..).step_by(limit).zip(whole.chunks(limit)) {
            let found = page(&nodes, &Access::UNRESTRICTED, &TimelineQuery { skip, limit, ..all() });
            assert_eq!((&found.events[..], found.has_more), (expected, skip + limit < whole.len()));
        }
    }
}

#[test]
fn rebalances_displace_only_rebalances() {
    let node = eventful_node();
    (0..10_000).for_each(|generation| node.rebalanced(rebalance("g", generation), None));
    let entries = node.recorded().entries;
    let (rebalances, others): (Vec<_>, Vec<_>) =
        entries.iter().partition(|it| it.change.kind() == EventKind::Rebalance);
    assert_eq!(others.len(), 4);
    assert!((1_000..10_000).contains(&rebalances.len()), "{} are kept", rebalances.len());
    let Change::Rebalance { generation, member: Some(member), .. } = &rebalances[0].change else { panic!() };
    assert_eq!((*generation, member.client_id.len(), &*member.host), (9_999, 256, "10.0.0.7"));
}

#[test]
fn fencing_is_attributed_to_the_disk_only_while_that_is_full() {
    use {Change::*, FenceCause::Unknown};
    let fenced = |(time_ms, broker)| {
        let change = BrokerFenced(broker, Unknown);
        let event = TimelineEvent { time_ms, change, partitions: Vec::new(), partition_count: 0 };
        NodeEvent { sequence: 0, end_offset: None, event }
    };
    let events = [(5, 1), (15, 1), (16, 2), (25, 1)].map(fenced).into();
    let parts = [(1, NodeTimeline { offsets: None, events, fencings: Vec::new() })].into();
    let timeline = merge(parts, &[(1, vec![(10, true), (20, false)])].into(), &all());
    let oldest_first = Vec::from_iter(timeline.events.into_iter().rev().map(|event| event.change));
    let (unknown, full) = (|broker| BrokerFenced(broker, Unknown), BrokerFenced(1, FenceCause::DiskFull));
    assert_eq!(oldest_first, [unknown(1), DiskFull(1), full, unknown(2), DiskFreed(1), unknown(1)]);
}

#[test]
fn disks_are_listed_only_with_describe_on_the_cluster() {
    let selects = |resources: &[_]| selects_disks(&user_with(Describe, resources), &all());
    assert!(selects(&[CLUSTER]) && !selects(&[]));
    assert!(!selects_disks(&Access::UNRESTRICTED, &TimelineQuery { topic: Some("a".into()), ..all() }));
}
