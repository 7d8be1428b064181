//! Reads the CPU time, threads, memory and I/O of processes from `/proc`.

use std::fs;

/// `/proc` reports CPU time in ticks of 10 ms (USER_HZ) on all common Linux platforms.
pub(super) const SECONDS_PER_TICK: f64 = 0.01;

/// The usage of a set of processes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Usage {
    /// The user and system time of all processes.
    pub(super) ticks: u64,
    /// The most threads of one process.
    pub(super) threads: u64,
}

impl Usage {
    pub(super) fn of(pids: &[u32]) -> Result<Usage, String> {
        pids.iter().try_fold(Usage::default(), |all, pid| {
            let one = read(*pid, "stat", parse_stat)?;
            Ok(Usage { ticks: all.ticks + one.ticks, threads: all.threads.max(one.threads) })
        })
    }
}

/// The CPU time of the JIT compiler threads of a HotSpot JVM, and 0 for another process.
pub(super) fn compiler_ticks(pid: u32) -> u64 {
    // The kernel truncates a name such as "C2 CompilerThread0".
    of_threads(pid, "stat")
        .filter(|stat| stat.contains(" CompilerThre"))
        .filter_map(|stat| Some(parse_stat(&stat)?.ticks))
        .sum()
}

/// How often the running threads of a process have gone to sleep, and so have been woken.
pub(super) fn wake_ups(pid: u32) -> u64 {
    let count = |line: &str| line.strip_prefix("voluntary_ctxt_switches:")?.trim().parse::<u64>().ok();
    of_threads(pid, "status").filter_map(|status| status.lines().find_map(count)).sum()
}

/// The content of a file for each thread of a process.
fn of_threads(pid: u32, file: &str) -> impl Iterator<Item = String> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    threads.filter_map(move |thread| fs::read_to_string(thread.path().join(file)).ok())
}

/// The peak resident bytes of a process.
pub(super) fn resident_peak(pid: u32) -> Result<u64, String> {
    read(pid, "status", parse_peak)
}

/// The resident bytes of a process.
pub(super) fn resident(pid: u32) -> Result<u64, String> {
    read(pid, "status", |status| parse_bytes(status, "VmRSS:"))
}

/// The sum of the peak resident bytes of a process and its running descendants. Pages that they share count
/// once for each.
pub(super) fn resident_peak_with_children(pid: u32) -> Result<u64, String> {
    let all = fs::read_dir("/proc").map_err(|error| format!("/proc: {error}"))?;
    let parent =
        |status: &str| status.lines().find_map(|line| line.strip_prefix("PPid:")?.trim().parse().ok());
    let pids = all.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    let children = pids.filter(|other| read(*other, "status", parent) == Ok(pid));
    children.map(resident_peak_with_children).chain([resident_peak(pid)]).sum()
}

/// Whether a child process has exited and is not reaped yet.
pub(super) fn has_exited(pid: u32) -> Result<bool, String> {
    read(pid, "stat", |stat| Some(stat.rsplit_once(") ")?.1.starts_with('Z')))
}

/// The bytes that a process has read from block devices, including readahead.
pub(super) fn device_bytes_read(pid: u32) -> Result<u64, String> {
    read(pid, "io", |io| io.lines().find_map(|line| line.strip_prefix("read_bytes: ")?.parse().ok()))
}

fn read<T>(pid: u32, file: &str, parse: fn(&str) -> Option<T>) -> Result<T, String> {
    let path = format!("/proc/{pid}/{file}");
    let text = fs::read_to_string(&path).map_err(|error| format!("{path}: {error}"))?;
    parse(&text).ok_or_else(|| format!("cannot parse {path}"))
}

fn parse_stat(stat: &str) -> Option<Usage> {
    // The second field is the name in parentheses, which may contain any character.
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let field = |at: usize| fields.get(at)?.parse::<u64>().ok();
    Some(Usage { ticks: field(11)? + field(12)?, threads: field(17)? })
}

fn parse_peak(status: &str) -> Option<u64> {
    parse_bytes(status, "VmHWM:")
}

fn parse_bytes(status: &str, label: &str) -> Option<u64> {
    let value = status.lines().find_map(|line| line.strip_prefix(label))?;
    Some(value.trim().strip_suffix(" kB")?.parse::<u64>().ok()? * 1024)
}

#[cfg(test)]
#[path = "usage_test.rs"]
mod tests;
