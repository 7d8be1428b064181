//! Detects the type of a file system, and the durability and locking guarantees that depend on it.

use crate::errno::uninterrupted;
use rustix::fd::{AsFd, BorrowedFd};
use rustix::fs::{AtFlags, FallocateFlags, Mode, OFlags, StatxFlags, major, minor};
use std::path::{Path, PathBuf};

// File system magic numbers from `statfs(2)`.
const EXT4: u64 = 0xef53;
const XFS: u64 = 0x5846_5342;
const BTRFS: u64 = 0x9123_683e;
const BCACHEFS: u64 = 0xca45_1a4e;
const F2FS: u64 = 0xf2f5_2010;
const OVERLAYFS: u64 = 0x794c_7630;
const TMPFS: u64 = 0x0102_1994;
const ZFS: u64 = 0x2fc1_2fc1;
const NFS: u64 = 0x6969;
const SMB: u64 = 0x517b;
const SMB2: u64 = 0xfe53_4d42;
const CIFS: u64 = 0xff53_4d42;

/// The most that XFS allocates in one transaction, in blocks.
const XFS_EXTENT_BLOCKS: u64 = (1 << 21) - 1;

/// From `statx(2)`. rustix lacks it.
const STATX_MNT_ID_UNIQUE: u32 = 0x4000;

/// The first Linux version whose `syncfs` reports writeback errors.
const SYNCFS_REPORTS_ERRORS_SINCE: (u32, u32) = (5, 8);

/// Whether `syncfs` reports all writeback errors. It does not before Linux 5.8, nor on stacked or user-space
/// file systems (overlayfs, FUSE).
pub(crate) fn syncfs_reports_errors(root: &impl AsFd) -> bool {
    let release = rustix::system::uname();
    let release = release.release().to_str().ok().and_then(version);
    release.is_some_and(|release| release >= SYNCFS_REPORTS_ERRORS_SINCE) && is_local(root)
}

/// Makes all writes to the file system of `root` durable.
pub(crate) fn sync_all(root: BorrowedFd<'_>) -> rustix::io::Result<()> {
    uninterrupted(|| rustix::fs::syncfs(root))?;
    if kind(&root) == Some(EXT4) && !has_journal(&root) {
        // Without a journal, ext4 flushes the device cache before it writes the file lengths. The second call
        // flushes those.
        uninterrupted(|| rustix::fs::syncfs(root))?;
    }
    Ok(())
}

/// Whether the ext4 file system of `root` has a journal. Returns false if the kernel does not report it.
fn has_journal(root: &impl AsFd) -> bool {
    let Some(dir) = sysfs_dir(root) else { return false };
    let task = std::fs::read_to_string(dir.join("journal_task"));
    task.is_ok_and(|task| is_journal_task(&task))
}

/// The directory that the kernel creates in sysfs when it mounts an ext4 or XFS file system.
fn sysfs_dir(root: &impl AsFd) -> Option<PathBuf> {
    let parent = match kind(root)? {
        EXT4 => "/sys/fs/ext4",
        XFS => "/sys/fs/xfs",
        _ => return None,
    };
    let device = rustix::fs::fstat(root).ok()?.st_dev;
    let device = std::fs::read_link(format!("/sys/dev/block/{}:{}", major(device), minor(device))).ok()?;
    Some(Path::new(parent).join(device.file_name()?))
}

/// An ID that changes if the file system of `root` is unmounted and mounted again. It is unique until the
/// kernel restarts.
///
/// sysfs does not reuse inode numbers, and all containers see the same ones. The ID of the mount also changes
/// with each new container, although the page cache stays, so it is the second choice.
pub(crate) fn mount_id(root: BorrowedFd<'_>) -> Option<String> {
    match sysfs_dir(&root).and_then(|dir| rustix::fs::stat(dir).ok()) {
        Some(dir) => Some(format!("sysfs-{}", dir.st_ino)),
        None => unique_mount_id(root).map(|id| format!("mount-{id}")),
    }
}

/// Returns `None` before Linux 6.8, which reuses the IDs of mounts.
fn unique_mount_id(root: BorrowedFd<'_>) -> Option<u64> {
    let wanted = StatxFlags::from_bits_retain(STATX_MNT_ID_UNIQUE);
    let stat = rustix::fs::statx(root, "", AtFlags::EMPTY_PATH, wanted).ok()?;
    (stat.stx_mask & STATX_MNT_ID_UNIQUE != 0).then_some(stat.stx_mnt_id)
}

/// Whether the content of `journal_task` names a task: its ID, or 0 if it is in another PID namespace.
fn is_journal_task(task: &str) -> bool {
    task.trim().parse::<u32>().is_ok()
}

/// Whether the file system is on a local device and handled entirely by the kernel, without a network or
/// another process.
pub(crate) fn is_local(root: &impl AsFd) -> bool {
    kind(root).is_some_and(|kind| [EXT4, XFS, BTRFS].contains(&kind))
}

/// Whether any call may wait for another machine or process. An unknown file system may.
pub(crate) fn is_remote(root: &impl AsFd) -> bool {
    kind(root).is_none_or(|kind| ![EXT4, XFS, BTRFS, BCACHEFS, F2FS, OVERLAYFS, TMPFS, ZFS].contains(&kind))
}

/// XFS reserves blocks beyond the end of growing files, and counts them as used. The call that frees them
/// needs privileges, but since Linux 5.12 an allocation that fails frees them too. One transaction takes all
/// of its blocks or none, so the failing allocation takes no space from other writers.
pub(crate) fn release_preallocated(root: BorrowedFd<'_>) -> bool {
    let Ok(stat) = rustix::fs::fstatvfs(root) else { return false };
    if kind(&root) != Some(XFS) || stat.f_bfree > XFS_EXTENT_BLOCKS / 2 {
        return false;
    }
    let unnamed =
        rustix::fs::openat(root, ".", OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC, Mode::WUSR);
    let Ok(file) = unnamed else { return false };
    let _ = rustix::fs::fallocate(file, FallocateFlags::KEEP_SIZE, 0, XFS_EXTENT_BLOCKS * stat.f_frsize);
    true
}

/// Whether the file is on a network file system, whose server manages the locks.
pub(crate) fn has_server_locks(file: &impl AsFd) -> bool {
    kind(file).is_some_and(|kind| [NFS, SMB, SMB2, CIFS].contains(&kind))
}

/// The type of the file system, or `other` for one that is rare under a broker.
pub(crate) fn name(root: &impl AsFd) -> Option<&'static str> {
    Some(match kind(root)? {
        EXT4 => "ext4",
        XFS => "xfs",
        BTRFS => "btrfs",
        OVERLAYFS => "overlay",
        TMPFS => "tmpfs",
        ZFS => "zfs",
        NFS => "nfs",
        SMB | SMB2 | CIFS => "smb",
        _ => "other",
    })
}

fn kind(file: &impl AsFd) -> Option<u64> {
    // On some architectures the field is signed and 32 bits wide.
    rustix::fs::fstatfs(file).ok().map(|stat| stat.f_type as u64 & 0xffff_ffff)
}

/// The major and minor version of a kernel release, for example 6 and 1 for `6.1.0-13-amd64`.
fn version(release: &str) -> Option<(u32, u32)> {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

#[cfg(test)]
#[path = "file_system_test.rs"]
mod tests;
