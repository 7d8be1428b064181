//! Tests what the property test cannot: that every kind of data loss really occurs, and how each fault
//! behaves.

use super::*;
use crate::net::Latency;
use crate::runtime::{NodeHandle, SimRuntime, World, WorldParams, run_seed};
use ::runtime::{Disk, DiskErrorKind, File, OpenMode, Runtime};
use bytes::Bytes;
use model::time::Duration;
use std::collections::BTreeSet;
use std::path::Path;
use tokio::sync::oneshot;

pub(super) fn run<T, F, Fut>(seed: u64, main: F) -> T
where
    F: FnOnce(World, NodeHandle, SimRuntime) -> Fut + Send + 'static,
    Fut: Future<Output = T>,
    T: Send + 'static,
{
    let finished = run_seed(seed, WorldParams::default(), |world| async move {
        let node = world.node("b1");
        let rt = node.boot_idle();
        main(world, node, rt).await
    });
    finished.unwrap_or_else(|failure| panic!("{failure}")).value
}

pub(super) fn path(name: &str) -> &Path {
    Path::new(name)
}

async fn create(rt: &SimRuntime, name: &str, content: &[u8]) -> SimFile {
    let file = rt.disk().open(path(name), OpenMode::CreateNew).await.unwrap();
    write(&file, 0, content).await;
    file
}

pub(super) async fn write(file: &SimFile, offset: u64, content: &[u8]) {
    file.write_at(offset, vec![Bytes::copy_from_slice(content)]).await.unwrap();
}

/// Creates a file whose content and name are durable.
pub(super) async fn durable(rt: &SimRuntime, name: &str, content: &[u8]) -> SimFile {
    let file = create(rt, name, content).await;
    file.sync().await.unwrap();
    rt.disk().sync_dir(path("")).await.unwrap();
    file
}

/// The distinct outcomes of `case` over many seeds.
pub(super) fn outcomes<F, Fut>(case: F) -> BTreeSet<String>
where
    F: Fn(NodeHandle, SimRuntime) -> Fut + Copy + Send + 'static,
    Fut: Future<Output = String>,
{
    (0..150).map(|seed| run(seed, move |_, node, rt| case(node, rt))).collect()
}

pub(super) fn set(expected: &[&str]) -> BTreeSet<String> {
    expected.iter().map(|one| (*one).to_owned()).collect()
}

/// The content after a power loss, one letter per sector; `-` when there is no such file.
pub(super) fn sectors(node: &NodeHandle, name: &str) -> String {
    node.power_loss();
    let letter = |sector: &[u8]| if sector[0] == 0 { '0' } else { sector[0] as char };
    let content = node.disk().durable().read(path(name));
    content.map_or("-".to_owned(), |content| content.chunks(512).map(letter).collect())
}

#[test]
fn unsynced_sectors_are_kept_dropped_and_torn_in_every_way() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 1536]).await;
        write(&file, 0, &[b'b'; 1536]).await;
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["aaa", "aab", "aba", "abb", "baa", "bab", "bba", "bbb"]));
}

#[test]
fn sector_may_survive_at_any_version() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 512]).await;
        write(&file, 0, &[b'b'; 512]).await;
        write(&file, 0, &[b'c'; 512]).await;
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a", "b", "c"]));
}

#[test]
fn length_and_data_survive_independently() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 512]).await;
        write(&file, 512, &[b'b'; 512]).await;
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a", "a0", "ab"]));
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 1024]).await;
        file.set_len(512).await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a", "a0", "aa"]));
    // Old bytes under a new length, as in a log that was truncated and then appended to.
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 1024]).await;
        file.set_len(512).await.unwrap();
        write(&file, 1024, &[b'c'; 512]).await;
        sectors(&node, "f")
    });
    assert!(seen.contains("aac") && seen.contains("a0c") && seen.contains("a"), "{seen:?}");
}

#[test]
fn unsynced_name_changes_may_be_undone() {
    let seen = outcomes(|node, rt| async move {
        let file = create(&rt, "f", b"a").await;
        file.sync().await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["-", "a"]), "an fsync of a file does not make its name durable");
    let seen = outcomes(|node, rt| async move {
        durable(&rt, "old", b"a").await;
        durable(&rt, "new", b"b").await;
        rt.disk().rename(path("new"), path("old")).await.unwrap();
        let old = sectors(&node, "old");
        old + &sectors(&node, "new")
    });
    assert_eq!(seen, set(&["ab", "b-"]));
    let seen = outcomes(|node, rt| async move {
        durable(&rt, "f", b"a").await;
        rt.disk().remove_file(path("f")).await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["-", "a"]));
    let seen = outcomes(|node, rt| async move {
        rt.disk().create_dir(path("d")).await.unwrap();
        create(&rt, "d/f", b"a").await.sync().await.unwrap();
        rt.disk().sync_dir(path("d")).await.unwrap();
        sectors(&node, "d/f")
    });
    assert_eq!(seen, set(&["-", "a"]), "files are lost with their directory's name");
}

#[test]
fn data_of_failed_fsync_may_be_lost_after_later_successful_fsync() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 512]).await;
        write(&file, 0, &[b'b'; 512]).await;
        node.disk().fail_next(NextFailure { op: DiskOp::Sync, path_contains: String::new() });
        file.sync().await.unwrap_err();
        assert_eq!(file.read_at(0, 1).await.unwrap(), "b", "the data is still readable from the page cache");
        let reopened = rt.disk().open(path("f"), OpenMode::Write).await.unwrap();
        reopened.sync().await.expect_err("this process knows of the failure");
        write(&file, 512, &[b'c'; 512]).await;
        file.in_next_process().sync().await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["ac", "bc"]));
}

#[test]
fn data_that_was_written_back_may_or_may_not_survive() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 1024]).await;
        write(&file, 0, &[b'b'; 1024]).await;
        file.start_writeback(0..1024).await;
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["aa", "ab", "ba", "bb"]));
}

#[test]
fn fsync_failing_with_no_space_may_also_lose_data() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        write(&file, 0, b"b").await;
        node.disk().fail_next(NextFailure { op: DiskOp::Sync, path_contains: String::new() });
        let error = file.sync().await.unwrap_err();
        file.in_next_process().sync().await.unwrap();
        format!("{:?} {}", error.kind, sectors(&node, "f"))
    });
    assert_eq!(seen, set(&["Full a", "Full b", "Io a", "Io b"]));
}

#[test]
fn failed_sync_many_affects_every_file() {
    let seen = outcomes(|node, rt| async move {
        let (f, g) = (durable(&rt, "f", b"a").await, durable(&rt, "g", b"a").await);
        write(&f, 0, b"b").await;
        write(&g, 0, b"b").await;
        node.disk().fail_next(NextFailure { op: DiskOp::Sync, path_contains: "g".to_owned() });
        rt.disk().sync_many(vec![f.clone(), g]).await.unwrap_err();
        f.in_next_process().sync().await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a", "b"]));
}

#[test]
fn cancelled_failure_is_not_injected() {
    run(1, |_, node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        let next = |path: &str| NextFailure { op: DiskOp::Sync, path_contains: path.to_owned() };
        node.disk().fail_next(next("g"));
        node.disk().fail_next(next("f"));
        node.disk().cancel_failure(&next("f"));
        file.sync().await.unwrap();
        // Cancelling twice has no effect on other pending failures.
        node.disk().cancel_failure(&next("f"));
        create(&rt, "g", b"a").await.sync().await.unwrap_err();
    });
}

#[test]
fn write_after_fsync_started_is_not_durable() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", &[b'a'; 512]).await;
        let syncing = {
            let file = file.clone();
            rt.spawn("sync", async move { file.sync().await.unwrap() })
        };
        rt.sleep_until(rt.now() + Duration::from_micros(50)).await;
        write(&file, 0, &[b'b'; 512]).await;
        syncing.await.unwrap();
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a", "b"]));
}

#[test]
fn write_of_killed_process_is_complete_partial_or_absent() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", b"").await;
        node.disk().adjust(|params| {
            params.instant_ppm = 0;
            params.write = Latency::fixed(1000);
        });
        rt.spawn_detached("writer", async move { write(&file, 0, &[b'b'; 100]).await });
        rt.sleep_until(rt.now() + Duration::from_micros(500)).await;
        node.kill();
        let len = node.disk().live().read(path("f")).unwrap().len();
        match len {
            0 => "none",
            100 => "all",
            _ => "part",
        }
        .to_owned()
    });
    assert_eq!(seen, set(&["all", "none", "part"]));
}

#[test]
fn dropped_operation_still_completes() {
    run(1, |world, node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        node.disk().adjust(|params| params.instant_ppm = 0);
        let task = rt.spawn("writer", async move { write(&file, 0, b"b").await });
        world.sleep(Duration::from_micros(1)).await;
        ::runtime::Task::abort(&task);
        world.sleep(Duration::from_secs(1)).await;
        assert_eq!(node.disk().live().read(path("f")).unwrap(), "b");
        assert_eq!(node.disk().durable().read(path("f")).unwrap(), "a");
    });
}

#[test]
fn full_disk_writes_partially_and_frees_space_on_delete() {
    run(1, |_, node, rt| async move {
        assert_eq!(rt.disk().free().await, Ok(u64::MAX), "the capacity is unlimited");
        node.disk().adjust(|params| params.capacity_bytes = 1000);
        let file = create(&rt, "f", &[1; 600]).await;
        assert_eq!(rt.disk().free().await, Ok(400));
        let error = file.write_at(600, vec![Bytes::from(vec![2; 600])]).await.unwrap_err();
        assert_eq!(error.kind, DiskErrorKind::Full);
        assert_eq!(rt.disk().free().await, Ok(1000 - file.len().await.unwrap()));
        write(&file, 0, &[3; 600]).await;
        rt.disk().remove_file(path("f")).await.unwrap();
        rt.disk().sync_dir(path("")).await.unwrap();
        assert!(node.disk().used_bytes() > 0, "the file is still open");
        drop(file);
        create(&rt, "g", b"").await;
        rt.disk().sync_dir(path("")).await.unwrap();
        assert_eq!(node.disk().used_bytes(), 0);
    });
}

#[test]
fn full_disk_sometimes_rejects_new_names() {
    run(1, |_, node, rt| async move {
        let file = create(&rt, "f", &[1; 600]).await;
        node.disk().adjust(|params| params.capacity_bytes = 1000);
        let mut rejected = [0; 2];
        for n in 0..40 {
            let name = format!("{n}");
            let made = match n % 2 {
                0 => rt.disk().open(path(&name), OpenMode::Truncate).await.map(drop),
                _ => rt.disk().create_dir(path(&name)).await,
            };
            if let Err(error) = made {
                assert_eq!(error.kind, DiskErrorKind::Full);
                rejected[n % 2] += 1;
            }
            rt.disk().open(path("f"), OpenMode::Write).await.expect("an existing file can be opened");
        }
        assert!(rejected.iter().all(|times| (1..20).contains(times)), "{rejected:?}");
        file.set_len(100).await.unwrap();
        create(&rt, "g", b"").await;
    });
}

#[test]
fn hung_fsync_completes_when_fault_clears() {
    run(1, |world, node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        node.disk().adjust(|params| params.hung_sync = true);
        let (done, mut finished) = oneshot::channel();
        rt.spawn_detached("sync", async move { done.send(file.sync().await).unwrap() });
        world.sleep(Duration::from_secs(100)).await;
        assert!(finished.try_recv().is_err());
        node.disk().adjust(|params| params.hung_sync = false);
        world.sleep(Duration::from_secs(1)).await;
        finished.try_recv().unwrap().unwrap();
        // An fsync that never completes does not block a crash.
        node.disk().adjust(|params| params.hung_sync = true);
        let file = rt.disk().open(path("f"), OpenMode::Write).await.unwrap();
        rt.spawn_detached("sync", async move { file.sync().await.unwrap() });
        world.sleep(Duration::from_secs(1)).await;
        node.power_loss();
        node.disk().adjust(|params| params.hung_sync = false);
        node.boot_idle();
    });
}

#[test]
fn lying_disk_persists_data_only_when_fault_clears() {
    run(1, |_, node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        node.disk().adjust(|params| params.lies = true);
        write(&file, 1, b"b").await;
        file.sync().await.unwrap();
        create(&rt, "g", b"").await;
        rt.disk().sync_dir(path("")).await.unwrap();
        assert_eq!(node.disk().durable().read(path("f")).unwrap(), b"a"[..]);
        assert_eq!(node.disk().durable().read(path("g")), None);
        assert_eq!(node.disk().live().read(path("f")).unwrap(), b"ab"[..]);
        // Clearing the fault flushes the drive's cache.
        node.disk().adjust(|params| params.lies = false);
        assert_eq!(node.disk().durable().read(path("f")).unwrap(), b"ab"[..]);
        assert_eq!(node.disk().durable().read(path("g")).unwrap(), b""[..]);
    });
}

#[test]
fn hung_write_completes_when_fault_clears_and_does_not_block_fsync() {
    run(1, |world, node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        node.disk().adjust(|params| params.hung_write = true);
        let (done, mut finished) = oneshot::channel();
        let writing = rt.disk().open(path("f"), OpenMode::Write).await.unwrap();
        rt.spawn_detached("write", async move {
            done.send(writing.write_at(1, vec![Bytes::from_static(b"b")]).await).unwrap();
        });
        file.sync().await.unwrap();
        world.sleep(Duration::from_secs(100)).await;
        assert!(finished.try_recv().is_err());
        assert_eq!(file.read_at(0, 10).await.unwrap(), &b"a"[..]);
        node.disk().adjust(|params| params.hung_write = false);
        world.sleep(Duration::from_secs(1)).await;
        finished.try_recv().unwrap().unwrap();
        assert_eq!(file.read_at(0, 10).await.unwrap(), &b"ab"[..]);
    });
}

#[test]
fn slow_disk_multiplies_latency() {
    run(1, |world, node, rt| async move {
        let file = create(&rt, "f", b"a").await;
        node.disk().adjust(|params| {
            params.sync = Latency::fixed(1000);
            params.slow_percent = 10_000;
        });
        let start = world.now_nanos();
        file.sync().await.unwrap();
        assert!((100..105).contains(&((world.now_nanos() - start) / 1_000_000)));
    });
}

#[test]
fn operations_fail_at_configured_rate() {
    run(1, |_, node, rt| async move {
        let file = create(&rt, "f", &[1; 1000]).await;
        node.disk().adjust(|params| {
            params.read_error_ppm = 500_000;
            params.write_error_ppm = 500_000;
        });
        let (mut reads, mut writes) = (0, 0);
        for _ in 0..100 {
            reads += u32::from(file.read_at(0, 1).await.is_err());
            writes += u32::from(file.write_at(0, vec![Bytes::from_static(b"x")]).await.is_err());
        }
        assert!((30..70).contains(&reads) && (30..70).contains(&writes), "{reads} {writes}");
        node.disk().fail_next(NextFailure { op: DiskOp::Name, path_contains: "g".to_owned() });
        rt.disk().list(path("")).await.unwrap();
        let failed = rt.disk().open(path("g"), OpenMode::CreateNew).await.err().unwrap();
        assert_eq!(failed.kind, DiskErrorKind::Io);
    });
}

#[test]
fn rot_inverts_one_bit() {
    run(1, |_, node, rt| async move {
        let file = durable(&rt, "f", &[0; 1000]).await;
        assert_eq!(node.disk().rot(&[]), None);
        let rot = node.disk().rot(&[("f".into(), 100..200)]).unwrap();
        assert!((100..200).contains(&rot.offset));
        let mut expected = vec![0; 1000];
        expected[rot.offset as usize] = 1 << rot.bit;
        assert_eq!(file.read_at(0, 1000).await.unwrap(), expected);
        assert_eq!(node.disk().durable().read(path("f")).unwrap(), expected);
    });
}

#[test]
fn lock_is_released_when_process_dies() {
    run(1, |_, node, rt| async move {
        let _lock = rt.disk().lock(path(".lock")).await.unwrap();
        let again = rt.disk().lock(path(".lock")).await.err().unwrap();
        assert_eq!(again.kind, DiskErrorKind::Locked);
        node.kill();
        let rt = node.boot_idle();
        rt.disk().lock(path(".lock")).await.unwrap();
    });
}

#[test]
fn disk_can_be_wiped_and_copied_to_another_node() {
    run(1, |world, node, rt| async move {
        rt.disk().create_dir(path("d")).await.unwrap();
        rt.disk().sync_dir(path("")).await.unwrap();
        durable(&rt, "f", b"a").await;
        create(&rt, "d/g", b"b").await;
        node.kill();
        let disk = node.disk().live();
        assert_eq!(disk.files().count(), 2);
        assert_eq!(node.disk().durable().files().collect::<Vec<_>>(), [(path("f"), 1)]);
        node.disk().wipe();
        assert_eq!((node.disk().live().files().count(), node.disk().live().dirs().count()), (0, 1));
        let other = world.node("b2");
        other.disk().load(&disk);
        assert_eq!(other.disk().durable(), disk);
        let rt = other.boot_idle();
        let file = rt.disk().open(path("d/g"), OpenMode::Read).await.unwrap();
        assert_eq!(file.read_at(0, 9).await.unwrap(), "b");
    });
}

#[test]
fn power_loss_after_kill_still_discards_page_cache() {
    let seen = outcomes(|node, rt| async move {
        let file = durable(&rt, "f", b"a").await;
        write(&file, 0, b"b").await;
        node.kill();
        assert_eq!(node.disk().live().read(path("f")).unwrap(), "b");
        sectors(&node, "f")
    });
    assert_eq!(seen, set(&["a", "b"]));
}

#[test]
fn sync_all_persists_files_and_names_or_returns_false() {
    let found = outcomes(|node, rt| async move {
        create(&rt, "a", b"A").await;
        rt.disk().create_dir(path("d")).await.unwrap();
        create(&rt, "d/b", b"B").await;
        let synced = rt.disk().sync_all().await;
        node.power_loss();
        let left = node.disk().durable();
        let is = |name, content: &[u8]| left.read(path(name)).is_some_and(|found| found == content);
        format!("{synced}, {}", is("a", b"A") && is("d/b", b"B"))
    });
    assert!(found.contains("true, true") && found.contains("false, false"), "{found:?}");
    assert!(!found.contains("true, false"), "sync_all returned true but data was lost");
}
