//! Tests that the same error number maps to different kinds for writes, syncs and reads.

use super::*;

#[test]
fn no_space_during_sync_is_an_io_error() {
    let path = Path::new("t-0/00000000000000000000.log");
    for errno in [Errno::NOSPC, Errno::DQUOT] {
        assert_eq!(disk_error("write", path, errno).kind, DiskErrorKind::Full);
        let failed = sync_error(path, errno);
        assert_eq!((failed.kind, failed.op), (DiskErrorKind::Io, "sync"));
        assert_eq!(failed.detail, errno.to_string());
    }
}

#[test]
fn device_error_during_read_is_unreadable() {
    let path = Path::new("t-0/00000000000000000000.log");
    for errno in [Errno::IO, Errno::BADMSG] {
        assert_eq!(read_error("read", path, errno).kind, DiskErrorKind::Unreadable);
        assert_eq!(disk_error("write", path, errno).kind, DiskErrorKind::Io);
    }
}

#[test]
fn lack_of_descriptors_is_retriable_and_not_called_a_full_disk() {
    let error = |errno| disk_error("open", Path::new("t-0"), errno);
    for errno in [Errno::MFILE, Errno::NFILE] {
        assert_eq!(error(errno).kind, DiskErrorKind::TooManyFiles);
        assert_eq!(error(errno).shortage(), "too many files are open");
    }
    for errno in [Errno::NOSPC, Errno::DQUOT] {
        assert_eq!(error(errno).shortage(), "the disk is full");
    }
}

#[test]
fn other_read_errors_are_no_sign_of_damage() {
    for errno in [Errno::NOMEM, Errno::STALE, Errno::TIMEDOUT, Errno::ACCESS] {
        assert_eq!(read_error("read", Path::new("t-0"), errno).kind, DiskErrorKind::Io);
    }
}

#[test]
fn denied_access_names_the_remedy_and_is_no_sign_of_damage() {
    let error = read_error("open", Path::new("t-0/segment-list.deleted"), Errno::ACCESS);
    assert_eq!(error.kind, DiskErrorKind::Io);
    assert!(error.detail.starts_with("Permission denied") && error.detail.contains("check the owner"));
}
