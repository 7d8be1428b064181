//! Tests what a run concludes from the files in a log directory.

use super::*;

#[test]
fn compaction_has_ended_when_all_closed_segments_have_changed() {
    let files = |lengths: [u64; 5]| {
        let paths = ["t-0/0.log", "t-0/1.log", "t-0/2.log", "t-1/0.log", "t-1/1.log"].map(PathBuf::from);
        paths.into_iter().zip(lengths).filter(|(_, length)| *length > 0).collect::<Lengths>()
    };
    let has_ended = |now| are_rewritten(&files([9; 5]), &files(now));
    assert!(has_ended([4, 5, 9, 4, 9]) && has_ended([12, 0, 9, 4, 9]));
    assert!(!has_ended([9; 5]) && !has_ended([4, 9, 9, 4, 9]) && !has_ended([4, 5, 9, 9, 9]));
}

#[test]
fn only_segment_files_count() {
    let dir = tempfile::TempDir::new().unwrap();
    fs::create_dir(dir.path().join("t-0")).unwrap();
    for (name, length) in [("0.log", 1), ("7.log", 2), ("0.index", 4), ("0.log.cleaned", 8)] {
        fs::write(dir.path().join("t-0").join(name), vec![0; length]).unwrap();
    }
    assert_eq!(Vec::from_iter(lengths(dir.path(), "t", 2).into_values()), [1, 2]);
}
