//! Metrics for the disk's space, and for the process's disk I/O, which the simulator does not measure.

use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;
use crate::replication::fetcher::copy_space::copying;
use client::admin::DiskState;
use model::PartitionKey;
use runtime::DiskMetrics;
use storage::log_dirs::DirHandles;

/// The figures of all directories that are online together.
pub(super) fn write_space(text: &mut MetricsWriter, context: &Context) {
    let (dirs, image, me) = (&context.dirs, context.image(), context.settings.node_id);
    let sum = |value: &dyn Fn(&DirHandles) -> u64| {
        dirs.online().map(|(_, dir)| value(dir)).fold(0, u64::saturating_add)
    };
    let (disk, unopened) = (dirs.disk_state(), context.unopened());
    let is_paused = |key: &PartitionKey| {
        let dir = dirs.placements.dir_of(*key).and_then(|index| dirs.data[index].online());
        dir.is_some_and(|dir| !dir.space.state().admits_copy(0, 0))
    };
    let paused = copying(&image, me).filter(is_paused).count();
    let gauges = [
        (
            "tidemark_disk_full",
            "1 while a disk is full and records are rejected.",
            (disk == DiskState::Full).into(),
        ),
        ("tidemark_disk_low", "1 while a disk is almost full or full.", (disk != DiskState::Ok).into()),
        (
            "tidemark_disk_size_bytes",
            "Size of the log directories' file systems.",
            sum(&|dir| dir.space.state().sample.size),
        ),
        (
            "tidemark_disk_free_bytes",
            "Free bytes of the log directories' file systems.",
            sum(&|dir| dir.space.state().sample.free),
        ),
        (
            "tidemark_disk_usable_bytes",
            "Bytes that records may still use.",
            sum(&|dir| dir.space.usable_bytes()),
        ),
        (
            "tidemark_replicas_not_open",
            "Replicas of this broker whose logs are not open.",
            (unopened.leaders + unopened.followers) as u64,
        ),
        (
            "tidemark_reassignment_paused_replicas",
            "Replicas that are being added to this broker and wait for disk space.",
            paused as u64,
        ),
        (
            "tidemark_set_aside_committed_bytes",
            "Size of the committed records that were set aside because their leader lacks them.",
            sum(&|dir| dir.set_aside.inventory().committed_bytes()),
        ),
        (
            "tidemark_set_aside_temporary_bytes",
            "Size of the other records that were set aside, which the broker deletes by itself.",
            sum(&|dir| dir.set_aside.inventory().temporary_bytes()),
        ),
        (
            "tidemark_set_aside_waiting_replicas",
            "Followers that do not replicate because there is no space to set their committed records aside.",
            sum(&|dir| dir.set_aside.waiting_replicas() as u64),
        ),
    ];
    for (name, help, value) in gauges.into_iter().filter(|(.., value)| *value < u64::MAX) {
        text.single(name, MetricType::Gauge, help, value);
    }
}

pub(super) fn write(text: &mut MetricsWriter, disk: &DiskMetrics) {
    let name = "tidemark_fsync_seconds";
    text.family(name, MetricType::Histogram, "Duration of each fsync of a file or a directory.");
    text.histogram(name, &[], &disk.fsyncs, disk.fsync_nanos);
    let help = "Time during which the journal's writes or group commits were slowed by the disk's queue. A rate near 1 means that the disk is at a limit.";
    text.single(
        "tidemark_disk_congested_seconds_total",
        MetricType::Counter,
        help,
        disk.congested_nanos as f64 / 1e9,
    );
    let help = "Background I/O that the log directories currently allow in flight.";
    text.single("tidemark_disk_background_limit_bytes", MetricType::Gauge, help, disk.background_limit);
    // They are gauges in Kafka too.
    if let Some(bytes) = disk.read_bytes {
        let help = "Bytes that the process has read from storage devices.";
        text.single("kafka_server_kafkaserver_linux_disk_read_bytes", MetricType::Gauge, help, bytes);
    }
    if let Some(bytes) = disk.write_bytes {
        let help = "Bytes that the process has written for storage devices.";
        text.single("kafka_server_kafkaserver_linux_disk_write_bytes", MetricType::Gauge, help, bytes);
    }
}
