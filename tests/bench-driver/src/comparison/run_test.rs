//! Tests what a run concludes from the files in a log directory.

use super::*;

#[test]
fn compaction_has_ended_when_all_partitions_have_shrunk_and_stay_unchanged() {
    let has_ended = |later: [[u64; 2]; 3]| {
        is_compacted(&[[9, 9]].iter().chain(&later).map(|sizes| sizes.to_vec()).collect::<Vec<_>>())
    };
    assert!(has_ended([[4, 5]; 3]));
    assert!(!has_ended([[9, 9]; 3]) && !has_ended([[4, 9]; 3]) && !is_compacted(&[]));
    assert!(!has_ended([[4, 7], [4, 5], [4, 5]]));
}

#[test]
fn only_files_with_the_suffix_count() {
    let dir = tempfile::TempDir::new().unwrap();
    for (name, length) in [("0.log", 1), ("7.log", 2), ("0.index", 4), ("0.log.cleaned", 8)] {
        fs::write(dir.path().join(name), vec![0; length]).unwrap();
    }
    assert_eq!([".log", ""].map(|suffix| bytes_in(dir.path(), suffix)), [3, 15]);
}
