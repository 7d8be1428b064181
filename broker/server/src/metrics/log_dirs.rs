//! Metrics for each log directory.

use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;
use client::admin::DiskState;
use storage::log_dirs::DirHandles;

pub(super) fn write(text: &mut MetricsWriter, context: &Context) {
    let (dirs, image, now) = (&context.dirs, context.image(), context.now());
    let (cordons, mut replicas) = (
        dirs.cordons(&image.layers_below(context.settings.node_id, &context.settings.given)),
        dirs.placements.load().counts(dirs.data.len()),
    );
    if let [only] = &mut replicas[..] {
        let partitions = image.topics().flat_map(|topic| topic.partitions.values());
        *only = partitions.filter(|partition| partition.is_replica(context.settings.node_id)).count();
    }
    // An offline directory has no value for its disk, and neither has a disk of unknown size.
    let mut gauge = |name: &str, help: &str, value: &dyn Fn(usize) -> Option<u64>| {
        let name = format!("tidemark_log_dir_{name}");
        text.family(&name, MetricType::Gauge, help);
        for (index, dir) in dirs.data.iter().enumerate() {
            if let Some(value) = value(index).filter(|value| *value < u64::MAX) {
                text.sample(&name, &[("directory", &dir.path)], value);
            }
        }
    };
    gauge("offline", "1 if the log directory has failed or could not be opened.", &|index| {
        Some(dirs.data[index].online().is_none().into())
    });
    gauge("cordoned", "1 if cordoned.log.dirs names the log directory.", &|index| {
        Some(cordons[index].into())
    });
    gauge("replicas", "Replicas in the log directory.", &|index| Some(replicas[index] as u64));
    gauge("future_replicas", "Replicas that are moving to the log directory.", &|index| {
        Some(dirs.moves.to(index).len() as u64)
    });
    let mut of_disk = |name: &str, help: &str, value: &dyn Fn(&DirHandles) -> u64| {
        gauge(name, help, &|index| dirs.data[index].online().map(value));
    };
    let state = |dir: &DirHandles| dir.space.state().disk_state();
    of_disk("full", "1 while the log directory is full.", &|dir| (state(dir) == DiskState::Full).into());
    of_disk("low", "1 while the log directory is almost full or full.", &|dir| {
        (state(dir) != DiskState::Ok).into()
    });
    of_disk("stalled", "1 while a write to the log directory is overdue.", &|dir| {
        dir.stall.is_stalled(now).into()
    });
    of_disk("size_bytes", "Size of the log directory's file system.", &|dir| dir.space.state().sample.size);
    of_disk("free_bytes", "Free bytes of the log directory's file system.", &|dir| {
        dir.space.state().sample.free
    });
    of_disk("usable_bytes", "Bytes that records may still use in the log directory.", &|dir| {
        dir.space.usable_bytes()
    });

    let (name, offline) =
        ("kafka_log_logmanager_offlinelogdirectorycount", dirs.data.len() - dirs.online().count());
    text.single(name, MetricType::Gauge, "Log directories that are offline.", offline);
    let help = "Bytes that moves between log directories have copied.";
    text.single(
        "tidemark_log_dir_moved_bytes_total",
        MetricType::Counter,
        help,
        dirs.moves.copied_bytes.get(),
    );
}
