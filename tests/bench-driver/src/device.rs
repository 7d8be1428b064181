//! Reads the counters and the free space of the device that has the brokers' data, writes out its dirty
//! pages, and waits until it responds without stalls.

use crate::Outcome;
use crate::run::output;
use std::fs;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// The unit of the kernel's counters, on every device.
const SECTOR_BYTES: u64 = 512;
/// A small write and its fsync count as a stall if they take this long.
const STALL: Duration = Duration::from_millis(15);
/// The time without a stall after which the device is idle. Linux reports free pages every 2 s.
const IDLE_TIME: Duration = Duration::from_millis(2500);
const IDLE_TIMEOUT: Duration = Duration::from_secs(45);

/// What a device has transferred since the boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Transferred {
    /// Write requests.
    pub(super) writes: u64,
    /// Their bytes.
    pub(super) written: u64,
}

/// Returns `None` if the file system of `dir` is not on one block device.
pub(super) fn transferred(dir: &Path) -> Option<Transferred> {
    let id = fs::metadata(dir).ok()?.dev();
    let (major, minor) = ((id >> 8) & 0xfff, (id & 0xff) | ((id >> 12) & 0xf_ff00));
    parse(&fs::read_to_string(format!("/sys/dev/block/{major}:{minor}/stat")).ok()?)
}

fn parse(stat: &str) -> Option<Transferred> {
    let field = |at| stat.split_whitespace().nth(at)?.parse::<u64>().ok();
    Some(Transferred { writes: field(4)?, written: field(6)? * SECTOR_BYTES })
}

pub(super) fn free_bytes(dir: &Path) -> Result<u64, String> {
    let text = output(Command::new("df").args(["--output=avail", "--block-size=1"]).arg(dir))?;
    let bytes = text.split_whitespace().last().and_then(|word| word.parse().ok());
    bytes.ok_or_else(|| format!("cannot parse the output of df: {text}"))
}

/// Calls `syncfs` for the file system of `dir`.
pub(super) fn write_out(dir: &Path) -> Outcome {
    output(Command::new("sync").arg("--file-system").arg(dir)).map(drop)
}

/// Waits until the device of `dir` no longer stalls, and returns false if that times out.
///
/// A hypervisor with free page reporting reclaims the page cache of deleted or evicted files for many
/// seconds, and can stop the VM's disk for over 100 ms at a time while it does.
pub(super) fn wait_until_idle(dir: &Path) -> Result<bool, String> {
    let path = dir.join("idle-probe");
    let probe = || {
        let file = fs::File::create(&path)?;
        fs::remove_file(&path)?;
        let began = Instant::now();
        is_idle_in_time(|| {
            std::thread::sleep(STALL / 3);
            file.write_all_at(&[0], 0).and_then(|()| file.sync_data()).map(|()| began.elapsed())
        })
    };
    probe().map_err(|why| format!("{}: {why}", path.display()))
}

/// Repeats `write`, which returns the time since the start, until the device is idle or the wait times out.
fn is_idle_in_time(mut write: impl FnMut() -> io::Result<Duration>) -> io::Result<bool> {
    let (mut last_stall, mut now) = (Duration::ZERO, Duration::ZERO);
    while now < last_stall + IDLE_TIME {
        let before = std::mem::replace(&mut now, write()?);
        if now - before >= STALL {
            last_stall = now;
        }
        if now >= IDLE_TIMEOUT {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The age in seconds at which the kernel writes a dirty page, which decides when Kafka's records reach the
/// device at a low rate.
pub(super) fn dirty_expiry() -> Option<u64> {
    Some(fs::read_to_string("/proc/sys/vm/dirty_expire_centisecs").ok()?.trim().parse::<u64>().ok()? / 100)
}

#[cfg(test)]
#[path = "device_test.rs"]
mod tests;
