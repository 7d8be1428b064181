//! Memory that clients share, and the clients that were limited in it.

use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;
use sync::Usage;

pub(super) fn write(text: &mut MetricsWriter, context: &Context, http_pools: &[Usage]) {
    let pools = [&context.pools.usage()[..], http_pools].concat();
    let mut family = |name: &str, kind: MetricType, help: &str, value: fn(&Usage) -> u64| {
        text.family(name, kind, help);
        pools.iter().for_each(|pool| text.sample(name, &[("pool", pool.name)], value(pool)));
    };
    family("tidemark_pool_bytes", MetricType::Gauge, "Bytes of a memory pool in use.", |pool| {
        pool.used as u64
    });
    let help = "Size of a memory pool.";
    family("tidemark_pool_capacity_bytes", MetricType::Gauge, help, |pool| pool.capacity as u64);
    let help = "Times that a connection had to wait for a memory pool.";
    family("tidemark_pool_waits_total", MetricType::Counter, help, |pool| pool.waits);
    let incidents = &context.incidents;
    let help = "Requests and responses whose transfer made no progress for a second.";
    text.single("tidemark_stalled_transfers_total", MetricType::Counter, help, incidents.stalled.total());
    let help = "Stalled connections that were closed because other connections needed their memory.";
    text.single(
        "tidemark_stalled_connections_closed_total",
        MetricType::Counter,
        help,
        incidents.evicted.total(),
    );
    let groups = context.coordinators.memory();
    let help = "Bytes of member metadata and assignments that the group coordinators hold.";
    text.single("tidemark_group_metadata_bytes", MetricType::Gauge, help, groups.used());
    let help = "JoinGroup and SyncGroup requests rejected because of tidemark.group.metadata.max.bytes.";
    text.single(
        "tidemark_group_metadata_rejections_total",
        MetricType::Counter,
        help,
        groups.rejections.total(),
    );
}
