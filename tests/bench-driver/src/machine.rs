//! Waits for the machine to be idle, and prepares its page cache.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// A run is short of CPU if the cores were idle for less than this share of it.
pub(super) const IDLE_SHARE_MIN: f64 = 0.1;

/// The page cache to prepare for a run: more than a run writes, but too little to trigger writeback.
const BACKED_BYTES: usize = 1536 << 20;

/// Waits until less than 30 % of one core has been busy for 0.4 s, but not longer than 12 s.
pub(super) fn wait_until_quiet() {
    wait_until_quiet_for(Duration::from_secs(12));
}

/// Like [`wait_until_quiet`], with another timeout.
pub(super) fn wait_until_quiet_for(timeout: Duration) {
    let began = Instant::now();
    while began.elapsed() < timeout {
        let before = busy_ticks();
        std::thread::sleep(Duration::from_millis(400));
        // 40 ticks of 10 ms are one whole core.
        if busy_ticks().saturating_sub(before) < 12 {
            return;
        }
    }
}

/// Flushes dirty pages, so that one broker's writeback does not affect the other's run.
pub(super) fn settle() {
    let _ = Command::new("sync").status();
}

/// Makes the hypervisor back the memory for the next run's page cache, by writing and deleting a file in
/// `dir`.
///
/// A hypervisor with free page reporting reclaims a VM's freed memory within seconds, and faults it in again
/// on first use. That can cost 2 s/GB of system time, more than any broker's own work, and is charged to the
/// broker that is running. The kernel reuses recently freed pages first.
pub(super) fn back_page_cache(dir: &Path) {
    back_page_cache_of(dir, BACKED_BYTES);
}

/// Like [`back_page_cache`], for a run that writes at most `bytes`.
pub(super) fn back_page_cache_of(dir: &Path, bytes: usize) {
    let path = dir.join("page-cache");
    if let Ok(mut file) = fs::File::create(&path) {
        let piece = vec![0u8; 1 << 20];
        for _ in 0..bytes.min(BACKED_BYTES) >> 20 {
            // Ignore errors: the run itself reports a full disk.
            let _ = file.write_all(&piece);
        }
    }
    let _ = fs::remove_file(&path);
}

/// The non-idle ticks of all CPUs: user, nice, system, irq and softirq.
pub(super) fn busy_ticks() -> u64 {
    ticks(&[0, 1, 2, 5, 6])
}

/// The idle ticks of all CPUs, including those in which a thread waited for I/O.
pub(super) fn idle_ticks() -> u64 {
    ticks(&[3, 4])
}

/// The ticks in which a CPU waited for the hypervisor.
pub(super) fn steal_ticks() -> u64 {
    ticks(&[7])
}

/// The sum of some columns of the first line of `/proc/stat`.
fn ticks(columns: &[usize]) -> u64 {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let words = stat.lines().next().unwrap_or_default().split_whitespace();
    let ticks: Vec<u64> = words.filter_map(|word| word.parse().ok()).collect();
    columns.iter().filter_map(|at| ticks.get(*at)).sum()
}
