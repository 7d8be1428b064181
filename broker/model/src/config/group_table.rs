//! The tables of Kafka 4.4's group configs and client metrics configs, each sorted by name.
//!
//! The bounds of group configs are Kafka's defaults. Broker configs can replace them (`group_bounds.rs`).

use super::entry::{Check, Entry, Kind, Synonym, Unit};

const fn same(name: &'static str) -> Synonym {
    Synonym { name, unit: Unit::Same }
}

/// Bounds of the assignment interval, in milliseconds.
const ASSIGNMENT: Check = Check::Between(0, 15_000);
/// Bounds of the heartbeat interval, in milliseconds.
const HEARTBEAT: Check = Check::Between(5_000, 15_000);
/// Bounds of the session timeout, in milliseconds.
const SESSION: Check = Check::Between(45_000, 60_000);

#[rustfmt::skip]
pub(super) static GROUP: &[Entry] = &[
    Entry::group("consumer.assignment.interval.ms", Kind::Int, "1000").check(ASSIGNMENT)
        .from(&[same("group.consumer.assignment.interval.ms")]).obeyed(),
    Entry::group("consumer.assignor.offload.enable", Kind::Bool, "true").internal()
        .from(&[same("group.consumer.assignor.offload.enable")]),
    Entry::group("consumer.heartbeat.interval.ms", Kind::Int, "5000").check(HEARTBEAT)
        .from(&[same("group.consumer.heartbeat.interval.ms")]).obeyed(),
    Entry::group("consumer.session.timeout.ms", Kind::Int, "45000").check(SESSION).from(&[same("group.consumer.session.timeout.ms")]).obeyed(),
    Entry::group("errors.deadletterqueue.copy.record.enable", Kind::Bool, "false").obeyed(),
    Entry::group("errors.deadletterqueue.topic.name", Kind::Text, "").obeyed(),
    Entry::group("share.assignment.interval.ms", Kind::Int, "1000").check(ASSIGNMENT).from(&[same("group.share.assignment.interval.ms")]),
    Entry::group("share.assignor.offload.enable", Kind::Bool, "true").internal()
        .from(&[same("group.share.assignor.offload.enable")]),
    Entry::group("share.auto.offset.reset", Kind::Text, "latest").check(Check::OffsetReset).obeyed(),
    Entry::group("share.delivery.count.limit", Kind::Int, "5").check(Check::Between(2, 10)).from(&[same("group.share.delivery.count.limit")]).obeyed(),
    Entry::group("share.heartbeat.interval.ms", Kind::Int, "5000").check(HEARTBEAT).from(&[same("group.share.heartbeat.interval.ms")]).obeyed(),
    Entry::group("share.isolation.level", Kind::Text, "read_uncommitted").check(Check::OneOf(&["read_committed", "read_uncommitted"])).obeyed(),
    Entry::group("share.partition.max.record.locks", Kind::Int, "2000").check(Check::Between(100, 4000))
        .from(&[same("group.share.partition.max.record.locks")]).obeyed(),
    Entry::group("share.record.lock.duration.ms", Kind::Int, "30000").check(Check::Between(15_000, 60_000))
        .from(&[same("group.share.record.lock.duration.ms")]).obeyed(),
    Entry::group("share.renew.acknowledge.enable", Kind::Bool, "true").obeyed(),
    Entry::group("share.session.timeout.ms", Kind::Int, "45000").check(SESSION).from(&[same("group.share.session.timeout.ms")]).obeyed(),
    Entry::group("streams.acceptable.recovery.lag", Kind::Long, "10000").check(Check::AtLeast(0)).obeyed().internal()
        .from(&[same("group.streams.acceptable.recovery.lag")]),
    Entry::group("streams.assignment.interval.ms", Kind::Int, "1000").check(ASSIGNMENT)
        .from(&[same("group.streams.assignment.interval.ms")]).obeyed(),
    Entry::group("streams.assignor.name", Kind::Text, "sticky").check(Check::OneOf(&["sticky"])).obeyed()
        .from(&[same("group.streams.assignors")]),
    Entry::group("streams.assignor.offload.enable", Kind::Bool, "true").internal()
        .from(&[same("group.streams.assignor.offload.enable")]),
    Entry::group("streams.heartbeat.interval.ms", Kind::Int, "5000").check(HEARTBEAT)
        .from(&[same("group.streams.heartbeat.interval.ms")]).obeyed(),
    Entry::group("streams.initial.rebalance.delay.ms", Kind::Int, "3000").check(Check::AtLeast(0))
        .from(&[same("group.streams.initial.rebalance.delay.ms")]).obeyed(),
    Entry::group("streams.num.standby.replicas", Kind::Int, "0").check(Check::Between(0, 2))
        .from(&[same("group.streams.num.standby.replicas")]).obeyed(),
    Entry::group("streams.num.warmup.replicas", Kind::Int, "2").check(Check::Between(0, 20)).obeyed().internal()
        .from(&[same("group.streams.num.warmup.replicas")]),
    Entry::group("streams.rack.aware.assignment.tags", Kind::List, "").check(Check::ListOf { of: &[], empty: true }).obeyed()
        .from(&[same("group.streams.rack.aware.assignment.tags")]),
    Entry::group("streams.session.timeout.ms", Kind::Int, "45000").check(SESSION).from(&[same("group.streams.session.timeout.ms")]).obeyed(),
    Entry::group("streams.task.offset.interval.ms", Kind::Int, "60000").check(Check::Between(15_000, i32::MAX as i64)).obeyed().internal()
        .from(&[same("group.streams.task.offset.interval.ms")]),
];

#[rustfmt::skip]
pub(super) static CLIENT_METRICS: &[Entry] = &[
    Entry::client_metrics("interval.ms", Kind::Int, "300000").check(Check::Between(100, 3_600_000)).obeyed(),
    Entry::client_metrics("match", Kind::List, "").check(Check::ClientMatch).obeyed(),
    Entry::client_metrics("metrics", Kind::List, "").check(Check::ListOf { of: &[], empty: true }).obeyed(),
];

/// The attributes by which a subscription can select clients.
pub(super) const CLIENT_ATTRIBUTES: &[&str] = &[
    "client_id",
    "client_instance_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];
