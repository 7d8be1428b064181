//! Tests the behaviour that `tests/file-systems/assumptions.py` finds in ext4 and XFS.

use super::tests::{durable, outcomes, path, run, sectors, set, write};
use super::*;
use crate::runtime::{NodeHandle, SimRuntime};
use ::runtime::{Disk, DiskErrorKind, File, OpenMode, Runtime};

/// A file with the durable sector `a`, and two sectors `b` whose fsync has failed.
async fn after_failed_fsync(node: &NodeHandle, rt: &SimRuntime) -> SimFile {
    let file = durable(rt, "f", &[b'a'; 512]).await;
    write(&file, 512, &[b'b'; 1024]).await;
    node.disk().fail_next(NextFailure { op: DiskOp::Sync, path_contains: String::new() });
    file.sync().await.unwrap_err();
    file.in_next_process()
}

#[test]
fn data_that_is_written_again_after_failed_fsync_becomes_durable() {
    let seen = outcomes(|node, rt| async move {
        let file = after_failed_fsync(&node, &rt).await;
        write(&file, 512, &[b'c'; 1024]).await;
        file.sync().await.unwrap();
        node.disk().evict_failed_writes();
        assert_eq!(file.read_at(512, 1024).await.unwrap(), [b'c'; 1024][..]);
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["acc"]));
}

#[test]
fn partial_rewrite_repairs_only_its_own_range() {
    let seen = outcomes(|node, rt| async move {
        let file = after_failed_fsync(&node, &rt).await;
        write(&file, 1024, &[b'c'; 1024]).await;
        file.sync().await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a0cc", "abcc"]));
}

#[test]
fn truncation_after_failed_fsync_becomes_durable() {
    let seen = outcomes(|node, rt| async move {
        let file = after_failed_fsync(&node, &rt).await;
        file.set_len(512).await.unwrap();
        file.sync().await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a"]));
}

#[test]
fn evicted_data_of_failed_fsync_reads_as_zeros() {
    let seen = outcomes(|node, rt| async move {
        let file = after_failed_fsync(&node, &rt).await;
        node.disk().evict_failed_writes();
        let data = file.read_at(0, 2048).await.unwrap();
        format!("{:?}", data.chunks(512).map(|sector| sector[0]).collect::<Vec<_>>())
    });
    assert_eq!(seen, set(&["[97, 0, 0]", "[97, 98, 98]"]));
}

#[test]
fn restrictions_reject_only_their_operations() {
    let (full, io) = (Some(DiskErrorKind::Full), Some(DiskErrorKind::Io));
    for (restriction, expected) in [
        (Restriction::NoInodes, [full, full, None, None, None, None]),
        (Restriction::NoNewNames, [full, full, full, None, None, None]),
        (Restriction::ReadOnly, [io, io, io, io, io, None]),
    ] {
        let errors = run(1, move |_, node, rt| async move {
            let (file, disk) = (durable(&rt, "f", b"a").await, rt.disk());
            durable(&rt, "g", b"a").await;
            node.disk().restrict(Some(restriction));
            let results = [
                disk.open(path("new"), OpenMode::CreateNew).await.map(drop),
                disk.create_dir(path("dir")).await,
                disk.rename(path("g"), path("h")).await,
                file.write_at(1, vec!["b".into()]).await,
                disk.remove_file(path("f")).await,
                file.read_at(0, 1).await.map(drop),
            ];
            node.disk().restrict(None);
            disk.create_dir(path("dir")).await.unwrap();
            results.map(|result| result.err().map(|error| error.kind))
        });
        assert_eq!(errors, expected, "{restriction:?}");
    }
}
