//! Maps the kernel's error numbers to `DiskError`s.

use runtime::{DiskError, DiskErrorKind};
use rustix::io::Errno;
use std::path::Path;

/// The error for `errno` from the operation `op` on `path`, which is relative to the data directory.
pub(crate) fn disk_error(op: &'static str, path: &Path, errno: Errno) -> DiskError {
    let detail = match errno {
        Errno::MFILE => "too many open files in this process (ulimit -n, LimitNOFILE=)".to_owned(),
        Errno::NFILE => "too many open files on this machine (fs.file-max)".to_owned(),
        Errno::ACCESS => format!("{errno}; check the owner of the file and of its directory"),
        _ => errno.to_string(),
    };
    DiskError { kind: kind(errno), op, path: path.to_path_buf(), detail }
}

/// The error for a failed sync of `path`. It is never a shortage: data that a sync could not write is lost
/// whatever the cause, so the caller must not retry on that file.
pub(crate) fn sync_error(path: &Path, errno: Errno) -> DiskError {
    match disk_error("sync", path, errno) {
        error if error.is_shortage() => DiskError { kind: DiskErrorKind::Io, ..error },
        error => error,
    }
}

/// The error for an operation that only reads `path`. It is `Unreadable` if the device or the file system
/// reports damage, and not for a lack of memory or permission, or a failure of the network.
pub(crate) fn read_error(op: &'static str, path: &Path, errno: Errno) -> DiskError {
    let is_damage = match errno {
        Errno::IO | Errno::BADMSG | Errno::ILSEQ | Errno::NODATA => true,
        #[cfg(target_os = "linux")]
        Errno::UCLEAN => true,
        _ => false,
    };
    let error = disk_error(op, path, errno);
    if is_damage { DiskError { kind: DiskErrorKind::Unreadable, ..error } } else { error }
}

fn kind(errno: Errno) -> DiskErrorKind {
    match errno {
        Errno::NOENT => DiskErrorKind::NotFound,
        Errno::EXIST => DiskErrorKind::AlreadyExists,
        Errno::NOSPC | Errno::DQUOT => DiskErrorKind::Full,
        Errno::MFILE | Errno::NFILE => DiskErrorKind::TooManyFiles,
        // No file is opened non-blocking, so only a held lock causes this error.
        Errno::AGAIN => DiskErrorKind::Locked,
        Errno::NOTEMPTY | Errno::NOTDIR | Errno::ISDIR => DiskErrorKind::WrongKind,
        _ => DiskErrorKind::Io,
    }
}

/// Retries a system call until no signal interrupts it.
pub(crate) fn uninterrupted<T>(mut call: impl FnMut() -> rustix::io::Result<T>) -> rustix::io::Result<T> {
    loop {
        match call() {
            Err(Errno::INTR) => {}
            result => return result,
        }
    }
}

#[cfg(test)]
#[path = "errno_test.rs"]
mod tests;
