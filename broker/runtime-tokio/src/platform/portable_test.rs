//! Runs the conformance suite on the portable calls, and tests what replaces the calls that only Linux has.

use super::*;
use crate::tests::directory;
use crate::{Strategy, TokioFile, TokioRuntime};
use bytes::Bytes;
use runtime::{Disk, File, OpenMode, Runtime};

fn on_portable(test: impl AsyncFnOnce(&TokioRuntime)) {
    let dir = directory();
    let tokio = tokio::runtime::Runtime::new().unwrap();
    tokio.block_on(async { test(&TokioRuntime::on(&Portable, dir.path(), 2).unwrap()).await });
}

async fn create(rt: &TokioRuntime) -> TokioFile {
    rt.disk().open(Path::new("file"), OpenMode::CreateNew).await.unwrap()
}

#[test]
fn portable_runtime_passes_the_conformance_suite() {
    on_portable(async |rt| runtime::conformance::all(rt).await);
}

#[test]
fn durable_write_is_read_back_but_not_offered_as_a_range() {
    on_portable(async |rt| {
        let (file, block) = (create(rt).await, Bytes::from(vec![7; 4096]));
        file.allocate(1 << 20).await;
        file.write_durably(4096, vec![block.clone()]).await.unwrap();
        assert_eq!(file.read_at(0, 4096).await.unwrap(), vec![0; 4096]);
        assert_eq!(file.read_once(4096, 8192).await.unwrap(), block);
        assert!(file.cached_range(4096, 4096).await.is_none());
    });
}

#[test]
fn each_file_is_fsynced_in_place_of_syncfs() {
    on_portable(async |rt| {
        assert!(!rt.disk().sync_all().await);
        rt.disk().sync_by(Strategy::FileSystem, vec![create(rt).await; 3]).await.unwrap();
        assert_eq!(rt.disk_metrics().unwrap().fsyncs.iter().sum::<u64>(), 3);
    });
}

#[test]
fn fsync_follows_only_an_unsupported_full_fsync() {
    assert_eq!(or_if_unsupported(Err(Errno::NOTSUP), || Ok(())), Ok(()));
    assert_eq!(or_if_unsupported(Err(Errno::NOTTY), || Err(Errno::IO)), Err(Errno::IO));
    for full in [Ok(()), Err(Errno::IO), Err(Errno::NOSPC)] {
        assert_eq!(or_if_unsupported(full, || panic!("fsync was called")), full);
    }
}

#[test]
fn descriptor_limit_rises_to_open_max_and_never_falls() {
    let limit = |current, maximum| Portable.descriptor_limit(Rlimit { current, maximum });
    assert_eq!(limit(Some(256), None), Some(OPEN_MAX));
    assert_eq!(limit(Some(256), Some(1 << 20)), Some(OPEN_MAX));
    assert_eq!(limit(Some(256), Some(4096)), Some(4096));
    assert_eq!(limit(Some(60_000), None), Some(60_000));
    assert_eq!(limit(None, None), None);
}
