//! The `[rough]` table of a distribution: the network and the disks when no fault is active.

use super::distribution::{PERCENT, Range};
use serde::Deserialize;
use sim_runtime::disk::DiskParams;
use sim_runtime::net::{Latency, LinkParams, NetParams};
use sim_runtime::random::Stream;

/// The percentage of seeds in which each adverse condition applies for the whole run.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Rough {
    /// The network loses segments all the time.
    lossy_percent: u32,
    /// Fsyncs are always slow, so appended records take long to become durable.
    slow_sync_percent: u32,
    /// The dirty page limit is small compared with the files, so the kernel writes back on its own.
    writeback_percent: u32,
    /// The links have wide-area latency.
    far_percent: u32,
}

impl Default for Rough {
    fn default() -> Rough {
        Rough { lossy_percent: 20, slow_sync_percent: 30, writeback_percent: 30, far_percent: 0 }
    }
}

impl Rough {
    pub(super) fn net(&self, stream: &mut Stream) -> NetParams {
        let usual = NetParams::default();
        let lossy = stream.chance(self.lossy_percent * PERCENT);
        let loss_ppm = if lossy { stream.between(1, 5 * u64::from(PERCENT)) as u32 } else { 0 };
        let mut latency = usual.link.latency;
        if stream.chance(self.far_percent * PERCENT) {
            let least_us = stream.between(2_000, 60_000);
            latency = Latency::uniform(least_us, least_us + least_us / 10);
        }
        NetParams { link: LinkParams { latency, loss_ppm, ..usual.link }, ..usual }
    }

    pub(super) fn disk(&self, stream: &mut Stream) -> DiskParams {
        let mut disk = DiskParams::default();
        if stream.chance(self.slow_sync_percent * PERCENT) {
            disk.sync.max_us = stream.between(5_000, 40_000);
            disk.sync.tail_us = 2 * disk.sync.max_us;
        }
        if stream.chance(self.writeback_percent * PERCENT) {
            disk.dirty_bytes = Range(4096, 1 << 20).sample_log(stream);
        }
        disk
    }
}
