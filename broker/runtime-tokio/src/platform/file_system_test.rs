//! Tests the parsing of kernel releases and of ext4's `journal_task`.

use super::*;

#[test]
fn kernel_version_is_parsed_from_the_release() {
    for (release, expected) in [
        ("5.4.0-169-generic", Some((5, 4))),
        ("5.10.205", Some((5, 10))),
        ("6.1.0-13-amd64", Some((6, 1))),
        ("4.18.0-513.el8.x86_64", Some((4, 18))),
        ("unknown", None),
    ] {
        assert_eq!(version(release), expected, "{release}");
    }
    assert!((5, 10) > SYNCFS_REPORTS_ERRORS_SINCE && (5, 4) < SYNCFS_REPORTS_ERRORS_SINCE);
}

#[test]
fn numeric_journal_task_means_a_journal() {
    assert!(is_journal_task("28736\n") && is_journal_task("0\n"));
    assert!(!is_journal_task("<none>\n") && !is_journal_task(""));
}

/// `tests/file-systems` mounts a file system again between two starts.
#[test]
fn mount_id_is_the_same_only_within_one_file_system() {
    let id = |path: &Path| mount_id(std::fs::File::open(path).unwrap().as_fd());
    let (one, other) = (crate::tests::directory(), crate::tests::directory());
    assert_eq!(id(one.path()), id(other.path()));
    assert!(id(one.path()).is_none_or(|it| Some(it) != id(Path::new("/proc"))));
}
