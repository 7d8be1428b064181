//! Describes the hardware on which a result was measured.

use std::fs;
use std::path::Path;

/// Describes the cores, processor, memory, kernel and the file system of `dir`.
pub fn description(dir: &Path) -> String {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let cpuinfo = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = field(&cpuinfo, "model name").unwrap_or("unknown processor");
    let meminfo = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let kib: u64 =
        field(&meminfo, "MemTotal").and_then(|text| text.trim_end_matches(" kB").parse().ok()).unwrap_or(0);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    // Drop the suffix, which identifies a build and not a kind of machine.
    let kernel = kernel.trim().split('-').next().unwrap_or_default().to_string();
    let unit = if cores == 1 { "core" } else { "cores" };
    format!("{cores} {unit} of {model}, {} GB, Linux {kernel}, {}", kib.div_ceil(1 << 20), file_system(dir))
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
