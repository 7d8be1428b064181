//! Runs the scripts that mount their own file systems, which needs root.

use crate::tools::{missing, python, root};
use std::path::Path;
use std::process::Command;

/// A command that runs a script from `tests/file-systems` as root, through sudo if necessary. Returns None,
/// and reports the test as skipped, if the script could not mount a loop device.
pub fn file_system_script(name: &str) -> Option<Command> {
    let python = python()?;
    let can_mount = |prefix: &[&str; 2]| {
        let mut probe = Command::new(prefix[0]);
        probe.args([prefix[1], "unshare", "--mount", "losetup", "--find"]);
        probe.output().is_ok_and(|output| output.status.success())
    };
    let Some([program, option]) = [["env", "--"], ["sudo", "-n"]].into_iter().find(can_mount) else {
        return missing("root or sudo, with mount namespaces and loop devices,");
    };
    let mut command = Command::new(program);
    command.arg(option).arg(python).arg("-B").arg(root().join("tests").join("file-systems").join(name));
    Some(command)
}

/// Whether the scripts can mount XFS. If not, the test is reported as skipped.
pub fn has_xfs() -> bool {
    let works = |command: &str| {
        let script = format!("PATH=$PATH:/usr/sbin:/sbin; {command}");
        Command::new("sh").args(["-c", &script]).output().is_ok_and(|output| output.status.success())
    };
    kernel_has("XFS", works("grep -qw xfs /proc/filesystems || modprobe --dry-run xfs"))
        && (works("mkfs.xfs -V") || missing::<()>("mkfs.xfs, from xfsprogs,").is_some())
}

/// Whether the scripts can serve a file through FUSE. If not, the test is reported as skipped.
pub fn has_fuse() -> bool {
    kernel_has("FUSE", Path::new("/dev/fuse").exists())
}

/// No package adds a feature to the kernel, so CI accepts a skip with this reason (`xtask/src/ci/skips.rs`).
fn kernel_has(feature: &str, has_it: bool) -> bool {
    if !has_it {
        crate::skip::report(&format!("the kernel lacks {feature}"));
    }
    has_it
}
