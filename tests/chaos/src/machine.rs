//! Checks the machine's prerequisites before a run starts.

use crate::tools::is_installed;
use std::path::Path;

/// The required capabilities and their bit numbers: for network devices and namespaces, and for mounts.
const CAPABILITIES: &[(u32, &str)] = &[(12, "CAP_NET_ADMIN"), (21, "CAP_SYS_ADMIN")];

const TUN: &str = "/dev/net/tun";

/// Returns an error that lists every missing prerequisite.
pub fn check() -> Result<(), String> {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mut missing: Vec<String> =
        lacking(&status).iter().map(|name| format!("{name} (run as root)")).collect();
    if !Path::new(TUN).exists() {
        missing.push(TUN.to_string());
    }
    let programs = ["ip", "nsenter", "mkfs.ext4", "mount", "umount"];
    missing
        .extend(programs.iter().filter(|name| !is_installed(name)).map(|name| format!("the program {name}")));
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("this machine lacks {}", missing.join(", "))),
    }
}

/// The required capabilities that a process lacks, given its `/proc/…/status`.
fn lacking(status: &str) -> Vec<&'static str> {
    let effective = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    let bits = effective.and_then(|bits| u64::from_str_radix(bits.trim(), 16).ok()).unwrap_or(0);
    let lacks = |(bit, _): &&(u32, &str)| bits & (1 << bit) == 0;
    CAPABILITIES.iter().filter(lacks).map(|(_, name)| *name).collect()
}

#[cfg(test)]
#[path = "machine_test.rs"]
mod tests;
