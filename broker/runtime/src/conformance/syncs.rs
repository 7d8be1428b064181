//! Checks for successful syncs. The simulator tests the state after a crash.

use super::{CheckDir, content, error_kind};
use crate::{AfterWrite, Disk, DiskErrorKind, File, FileWrite, OpenMode, Runtime};
use bytes::Bytes;
use std::path::Path;

pub(super) async fn a_file_syncs<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync").await;
    let file = check_dir.file(rt, "file", b"abc").await;
    file.sync().await.expect("a written file syncs");
    file.write_at(3, vec![Bytes::from_static(b"def")]).await.expect("it can be written again");
    file.sync().await.expect("and synced again");
    file.set_len(2).await.expect("it can be truncated");
    file.sync().await.expect("and synced once more");
    assert_eq!(content(&file).await, b"ab");
}

pub(super) async fn an_untouched_file_syncs<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync-untouched").await;
    check_dir.file(rt, "file", b"abc").await;
    let file = rt.disk().open(&check_dir.path("file"), OpenMode::Read).await.expect("an existing file opens");
    file.sync().await.expect("a file that was only read syncs");
}

pub(super) async fn a_directory_syncs<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync-dir").await;
    check_dir.file(rt, "file", b"").await;
    rt.disk().sync_dir(&check_dir.0).await.expect("a directory syncs");
    rt.disk().sync_dir(Path::new("")).await.expect("the root syncs");
}

pub(super) async fn syncing_no_directory_is_not_found<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync-nothing").await;
    let missing = rt.disk().sync_dir(&check_dir.path("none")).await;
    assert_eq!(error_kind(missing, "syncing a missing directory"), DiskErrorKind::NotFound);
    check_dir.file(rt, "file", b"").await;
    let file = rt.disk().sync_dir(&check_dir.path("file")).await;
    assert_eq!(error_kind(file, "sync_dir of a file"), DiskErrorKind::WrongKind);
}

pub(super) async fn many_files_sync_as_one_round<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync-many").await;
    // Cover the file counts at which an implementation might switch strategies.
    for count in [1, 2, 3, 8, 64, 65, 200] {
        let mut files = Vec::new();
        for n in 0..count {
            files.push(check_dir.file(rt, &format!("{count}-{n}"), b"dirty").await);
        }
        let synced = rt.disk().sync_many(files.clone()).await;
        synced.unwrap_or_else(|error| panic!("a group commit of {count} files succeeds: {error}"));
        assert_eq!(content(&files[0]).await, b"dirty");
    }
}

pub(super) async fn an_empty_round_is_fine<R: Runtime>(rt: &R) {
    rt.disk().sync_many(Vec::new()).await.expect("an empty group commit succeeds");
}

pub(super) async fn everything_may_sync<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync-all").await;
    let file = check_dir.file(rt, "file", b"abc").await;
    // The result depends on the platform. Either way, the file's content must not change.
    let _done = rt.disk().sync_all().await;
    file.write_at(3, vec![Bytes::from_static(b"def")]).await.expect("it can be written again");
    file.sync().await.expect("and synced");
    assert_eq!(content(&file).await, b"abcdef");
}

pub(super) async fn writes_go_on_while_a_sync_runs<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "sync-and-write").await;
    let file = check_dir.file(rt, "file", b"").await;
    let syncing = file.clone();
    let syncs = rt.spawn("sync", async move {
        for _ in 0..10 {
            syncing.sync().await.expect("a file syncs while it is written");
        }
    });
    for n in 0..100u64 {
        file.write_at(n * 8, vec![Bytes::copy_from_slice(&n.to_be_bytes())])
            .await
            .expect("a write during a sync");
    }
    syncs.await.expect("the task is not aborted");
    let expected: Vec<u8> = (0..100u64).flat_map(u64::to_be_bytes).collect();
    assert_eq!(content(&file).await, expected);
}

pub(super) async fn each_of_many_writes_has_its_own_result<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "write-many").await;
    let steps = [AfterWrite::Nothing, AfterWrite::StartWriteback(0..6), AfterWrite::Sync];
    let mut writes = Vec::new();
    for (n, then) in steps.into_iter().cycle().take(60).enumerate() {
        let mut file = check_dir.file(rt, &n.to_string(), b"abc").await;
        if n % 7 == 0 {
            file = rt.disk().open(&check_dir.path(&n.to_string()), OpenMode::Read).await.expect("it exists");
        }
        writes.push(FileWrite { file, offset: 3, parts: vec![Bytes::from_static(b"def")], then });
    }
    let results = rt.disk().write_many(writes.clone()).await;
    assert_eq!(results.len(), writes.len());
    for (n, (write, result)) in writes.iter().zip(results).enumerate() {
        let (is_ok, expected): (bool, &[u8]) = if n % 7 == 0 { (false, b"abc") } else { (true, b"abcdef") };
        assert_eq!((result.is_ok(), &content(&write.file).await[..]), (is_ok, expected), "write {n}");
    }
}

pub(super) async fn a_durable_write_is_visible_to_other_handles<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "write-durably").await;
    let file = check_dir.file(rt, "file", b"").await;
    let reader = rt.disk().open(&check_dir.path("file"), OpenMode::Read).await.expect("it exists");
    file.allocate(8192).await;
    let mut expected = Vec::new();
    for (fill, blocks) in [(1, 1), (2, 1100), (3, 2)] {
        let parts = vec![Bytes::from(vec![fill; 100]), Bytes::from(vec![fill + 10; blocks * 4096 - 100])];
        let offset = expected.len() as u64;
        expected.extend(parts.concat());
        file.write_durably(offset, parts).await.expect("whole blocks can be written");
        let read = reader.read_at(0, expected.len()).await.expect("the file can be read");
        assert!(read == expected, "the reader sees other bytes after {blocks} blocks");
    }
}
