//! Tests the choice of sync strategy, and that each strategy succeeds and reports errors.

use super::*;
use crate::Threads;
use crate::tests::directory;
use bytes::Bytes;
use runtime::{Disk, DiskErrorKind, File, OpenMode, Runtime};
use std::path::Path;

#[test]
fn small_group_commit_does_not_check_dirty_bytes() {
    let never = || panic!("asked");
    assert_eq!(Strategy::for_round(1, never), Strategy::InTurn);
    assert_eq!(Strategy::for_round(127, never), Strategy::AtOnce(16));
}

#[test]
fn large_group_commit_never_uses_syncfs() {
    for dirty_bytes in [0, u64::MAX] {
        assert_eq!(Strategy::for_round(1000, || dirty_bytes), Strategy::AtOnce(16));
    }
}

#[test]
fn dirty_bytes_are_read_from_meminfo() {
    let text = "MemTotal:       24576000 kB\nDirty:              1200 kB\nWriteback:            34 kB\n";
    assert_eq!(parse_dirty_bytes(text), 1234 * 1024);
    assert_eq!(parse_dirty_bytes("MemTotal: 1 kB\n"), u64::MAX, "an unknown amount counts as the maximum");
    assert_eq!(dirty_bytes() < u64::MAX, cfg!(target_os = "linux"), "Linux reports dirty bytes");
}

#[test]
fn every_strategy_completes_without_an_error() {
    let dir = directory();
    Threads::default()
        .run(dir.path(), |rt| async move {
            let mut files = Vec::new();
            for n in 0..20 {
                let file = rt.disk().open(Path::new(&n.to_string()), OpenMode::CreateNew).await.unwrap();
                file.write_at(0, vec![Bytes::from_static(b"dirty")]).await.unwrap();
                files.push(file);
            }
            for strategy in
                [Strategy::InTurn, Strategy::AtOnce(3), Strategy::AtOnce(64), Strategy::FileSystem]
            {
                rt.disk().sync_by(strategy, files.clone()).await.unwrap();
            }
        })
        .unwrap();
}

#[test]
fn one_failed_file_fails_the_group_commit() {
    let dir = directory();
    Threads::default()
        .run(dir.path(), |rt| async move {
            let good = rt.disk().open(Path::new("good"), OpenMode::CreateNew).await.unwrap();
            // Syncing a pipe fails with EINVAL. It is not on the data directory's file system, so the
            // `syncfs` strategy syncs it individually too.
            let (_reader, writer) = rustix::pipe::pipe().unwrap();
            let target = fsync::target(&rustix::fs::fstat(&writer).unwrap());
            let bad = TokioFile::new(writer, target, Path::new("bad"), rt.disk().io.clone());
            for strategy in [Strategy::InTurn, Strategy::AtOnce(4), Strategy::FileSystem] {
                let files = vec![good.clone(), bad.clone(), good.clone()];
                let error = rt.disk().sync_by(strategy, files).await.unwrap_err();
                assert_eq!((error.kind, error.op), (DiskErrorKind::Io, "sync"));
            }
        })
        .unwrap();
}
