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
