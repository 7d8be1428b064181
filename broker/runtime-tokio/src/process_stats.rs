//! Reads this process's resource usage from the kernel.

use crate::descriptors_max;
use runtime::Process;

/// Reads `/proc/self`. Returns `None` if that is not available.
pub(crate) fn read(started_ms: i64) -> Option<Process> {
    let pages: u64 = std::fs::read_to_string("/proc/self/statm").ok()?.split(' ').nth(1)?.parse().ok()?;
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    // Do not count the descriptor that is used for this listing.
    let descriptors = std::fs::read_dir("/proc/self/fd").ok()?.count().saturating_sub(1);
    Some(Process {
        resident_bytes: pages * rustix::param::page_size() as u64,
        cpu_seconds: used.tv_sec as f64 + used.tv_nsec as f64 / 1e9,
        descriptors: descriptors as u64,
        descriptors_max: descriptors_max(),
        started_ms,
    })
}

/// The bytes that the process has read from storage devices, and written for them. They are `None` on a
/// kernel without I/O accounting.
pub(crate) fn device_bytes() -> (Option<u64>, Option<u64>) {
    let text = std::fs::read_to_string("/proc/self/io").unwrap_or_default();
    let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
    (field("read_bytes:"), field("write_bytes:"))
}
