//! Runs the conformance suite on the real file system and loopback, and provides the test directory.

use super::*;
use std::env::current_exe;
use tempfile::TempDir;

/// A directory on the build's file system, removed on drop. The system's temporary directory may be in
/// memory, where an fsync tests nothing.
pub(crate) fn directory() -> TempDir {
    let test = current_exe().unwrap();
    tempfile::tempdir_in(test.parent().expect("the test binary is in a directory")).unwrap()
}

#[test]
fn tokio_runtime_passes_the_conformance_suite() {
    let dir = directory();
    Threads::default().run(dir.path(), |rt| async move { runtime::conformance::all(&rt).await }).unwrap();
}

#[test]
fn a_missing_data_directory_is_created() {
    let dir = directory();
    let data = dir.path().join("a/b");
    Threads::default().run(&data, |_| async {}).unwrap();
    assert!(data.is_dir());
}

#[test]
fn every_fsync_of_a_file_or_directory_is_timed() {
    use runtime::{Disk, File, OpenMode};
    let dir = directory();
    let measure = |rt: TokioRuntime| async move {
        let file = rt.disk().open(Path::new("file"), OpenMode::CreateNew).await.unwrap();
        assert_eq!(rt.disk_metrics().unwrap().fsync_nanos, 0);
        file.sync().await.unwrap();
        rt.disk().sync_many(vec![file.clone(), file]).await.unwrap();
        rt.disk().sync_dir(Path::new("")).await.unwrap();
        rt.disk_metrics().unwrap()
    };
    let metrics = Threads::default().run(dir.path(), measure).unwrap();
    assert_eq!(metrics.fsyncs.iter().sum::<u64>(), 4);
    assert!(metrics.fsync_nanos > 0);
}

#[test]
fn directory_of_a_store_shares_the_budget_of_the_data_directory_on_its_device() {
    let (data, store) = (directory(), directory());
    let path = store.path().to_owned();
    let check = |rt: TokioRuntime| async move {
        let store = rt.open_store_dir(&path).await.unwrap();
        assert!(Arc::ptr_eq(&store.io.pacing, &rt.disk().io.pacing));
        assert!(store.io.shares_budget, "the metrics count the budget twice");
        let log_dir = rt.open_disk(&path, false).await.unwrap();
        assert!(!Arc::ptr_eq(&log_dir.io.pacing, &rt.disk().io.pacing));
    };
    Threads::default().run(data.path(), check).unwrap();
}

#[test]
fn directory_of_a_store_is_opened_again_with_the_same_threads() {
    use runtime::Disk;
    let (data, home) = (directory(), directory());
    let [path, old] = ["store", "old"].map(|name| home.path().join(name));
    std::fs::create_dir_all(path.join("entry")).unwrap();
    let check = |rt: TokioRuntime| async move {
        let first = rt.open_store_dir(&path).await.unwrap();
        std::fs::rename(&path, &old).unwrap();
        std::fs::create_dir(&path).unwrap();
        let second = rt.open_store_dir(&path).await.unwrap();
        assert!(Arc::ptr_eq(&first.io, &second.io));
        assert_eq!(first.list(Path::new("")).await.unwrap().len(), 1);
        assert_eq!(second.list(Path::new("")).await.unwrap(), []);
    };
    Threads::default().run(data.path(), check).unwrap();
}
