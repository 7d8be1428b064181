//! Reads the counters and the free space of the device that has the brokers' data, and writes out its dirty
//! pages.

use crate::Outcome;
use crate::run::output;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

/// The unit of the kernel's counters, on every device.
const SECTOR_BYTES: u64 = 512;

/// The bytes that a device has transferred since the boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Transferred {
    pub(super) read: u64,
    pub(super) written: u64,
}

/// Returns `None` if the file system of `dir` is not on one block device.
pub(super) fn transferred(dir: &Path) -> Option<Transferred> {
    let id = fs::metadata(dir).ok()?.dev();
    let (major, minor) = ((id >> 8) & 0xfff, (id & 0xff) | ((id >> 12) & 0xf_ff00));
    parse(&fs::read_to_string(format!("/sys/dev/block/{major}:{minor}/stat")).ok()?)
}

fn parse(stat: &str) -> Option<Transferred> {
    let bytes = |at| Some(stat.split_whitespace().nth(at)?.parse::<u64>().ok()? * SECTOR_BYTES);
    Some(Transferred { read: bytes(2)?, written: bytes(6)? })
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

/// The age in seconds at which the kernel writes a dirty page, which decides when Kafka's records reach the
/// device at a low rate.
pub(super) fn dirty_expiry() -> Option<u64> {
    Some(fs::read_to_string("/proc/sys/vm/dirty_expire_centisecs").ok()?.trim().parse::<u64>().ok()? / 100)
}

#[cfg(test)]
#[path = "device_test.rs"]
mod tests;
