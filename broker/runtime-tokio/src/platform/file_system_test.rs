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
