//! Tests the parsing of kernel releases and of ext4's `journal_task`.

use super::*;

#[test]
fn kernels_are_told_apart_by_their_names() {
    for (release, version_of_it) in [
        ("5.4.0-169-generic", Some((5, 4))),
        ("5.10.205", Some((5, 10))),
        ("6.1.0-13-amd64", Some((6, 1))),
        ("4.18.0-513.el8.x86_64", Some((4, 18))),
        ("unknown", None),
    ] {
        assert_eq!(version(release), version_of_it, "{release}");
    }
    assert!((5, 10) > SYNCFS_TELLS_FROM && (5, 4) < SYNCFS_TELLS_FROM);
}

#[test]
fn a_journal_has_a_task_that_writes_it() {
    assert!(writes_a_journal("28736\n") && writes_a_journal("0\n"));
    assert!(!writes_a_journal("<none>\n") && !writes_a_journal(""));
}
