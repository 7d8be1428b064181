//! Waits for the machine to be idle, and describes its hardware.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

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

/// Describes the cores, processor, memory, kernel and the file system of `dir`.
pub(super) fn description(dir: &Path) -> String {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let cpuinfo = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = field(&cpuinfo, "model name").unwrap_or("unknown processor");
    let meminfo = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let kib: u64 =
        field(&meminfo, "MemTotal").and_then(|text| text.trim_end_matches(" kB").parse().ok()).unwrap_or(0);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    // Drop the suffix, which identifies a build and not a kind of machine.
    let kernel = kernel.trim().split('-').next().unwrap_or_default().to_string();
    format!("{cores} × {model}, {} GB, Linux {kernel}, {}", kib.div_ceil(1 << 20), file_system(dir))
}

/// The type of the file system that contains `dir`. For ext4 it also reports a missing journal, because fsync
/// waits for the journal.
fn file_system(dir: &Path) -> String {
    let mounts = fs::read_to_string("/proc/mounts").unwrap_or_default();
    let mounts = mounts.lines().filter_map(|line| {
        let mut words = line.split(' ');
        Some((words.next()?, words.next()?, words.next()?))
    });
    let above = mounts.filter(|(_, point, _)| dir.starts_with(point));
    let Some((device, _, kind)) = above.max_by_key(|(_, point, _)| point.len()) else {
        return "unknown file system".to_string();
    };
    let device = device.rsplit('/').next().unwrap_or_default();
    let journals = fs::read_dir("/proc/fs/jbd2").into_iter().flatten().flatten();
    let journal =
        journals.map(|entry| entry.file_name()).any(|name| name.to_string_lossy().starts_with(device));
    if kind == "ext4" && !journal { "ext4 without a journal".to_string() } else { kind.to_string() }
}

fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let line = text.lines().find(|line| line.starts_with(name))?;
    line.split_once(':').map(|(_, value)| value.trim())
}

/// The non-idle ticks of all CPUs.
pub(super) fn busy_ticks() -> u64 {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let ticks: Vec<u64> = stat
        .lines()
        .next()
        .unwrap_or_default()
        .split_whitespace()
        .filter_map(|word| word.parse().ok())
        .collect();
    // user nice system idle iowait irq softirq
    [0, 1, 2, 5, 6].iter().filter_map(|at| ticks.get(*at)).sum()
}
