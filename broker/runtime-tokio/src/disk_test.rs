//! Tests behaviour specific to a real directory: path checks, locks of other processes, and kernel errors.

use super::{Mode, OFlags, is_single_file_system};
use crate::tests::directory;
use crate::{Threads, TokioRuntime};
use runtime::{Disk, DiskErrorKind, Entry, EntryKind, File, OpenMode, Runtime};
use rustix::fd::AsFd;
use rustix::fs::FlockOperation;
use std::future::Future;
use std::path::Path;

fn on_disk<F: Future>(main: impl FnOnce(TokioRuntime, std::path::PathBuf) -> F) {
    let dir = directory();
    let path = dir.path().to_path_buf();
    Threads::default().run(dir.path(), |rt| main(rt, path)).unwrap();
}

#[test]
#[should_panic(expected = "is not a path inside the data directory")]
fn path_with_parent_components_panics() {
    on_disk(|rt, _| async move { drop(rt.disk().open(Path::new("a/../../b"), OpenMode::Read).await) });
}

#[test]
#[should_panic(expected = "is not a path inside the data directory")]
fn absolute_path_panics() {
    on_disk(|rt, _| async move { drop(rt.disk().create_dir(Path::new("/elsewhere")).await) });
}

#[test]
#[should_panic(expected = "is not a path inside the data directory")]
fn rename_out_of_the_data_directory_panics() {
    on_disk(|rt, _| async move { drop(rt.disk().rename(Path::new("a"), Path::new("../a")).await) });
}

#[test]
fn lock_held_through_another_descriptor_is_detected() {
    on_disk(|rt, dir| async move {
        // To the kernel, a separate descriptor that holds the lock is the same as another broker.
        let file = std::fs::File::create(dir.join(".lock")).unwrap();
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive).unwrap();
        let error = rt.disk().lock(Path::new(".lock")).await.unwrap_err();
        assert_eq!(error.kind, DiskErrorKind::Locked);
        drop(file);
        rt.disk().lock(Path::new(".lock")).await.unwrap();
    });
}

#[test]
#[cfg(target_os = "linux")]
fn full_disk_reports_no_space() {
    on_disk(|rt, dir| async move {
        std::os::unix::fs::symlink("/dev/full", dir.join("full")).unwrap();
        let file = rt.disk().open(Path::new("full"), OpenMode::Write).await.unwrap();
        let error = file.write_at(0, vec![bytes::Bytes::from_static(b"x")]).await.unwrap_err();
        assert_eq!(
            (error.kind, error.op, error.path.as_path()),
            (DiskErrorKind::Full, "write", Path::new("full"))
        );
    });
}

#[test]
#[cfg(target_os = "linux")]
fn a_cold_read_comes_from_the_device() {
    on_disk(|rt, dir| async move {
        let file = rt.disk().open(Path::new("file"), OpenMode::CreateNew).await.unwrap();
        let content: Vec<u8> = (0..300_000u32).map(|n| (n % 255) as u8).collect();
        file.write_at(0, vec![content.clone().into()]).await.unwrap();
        file.sync().await.unwrap();
        let handle = std::fs::File::open(dir.join("file")).unwrap();
        rustix::fs::fadvise(&handle, 0, None, rustix::fs::Advice::DontNeed).unwrap();
        assert_eq!(file.read_once(200_000, 150_000).await.unwrap(), content[200_000..]);
        assert_eq!(file.read_at(100_000, 150_000).await.unwrap(), content[100_000..250_000]);
        assert_eq!(file.read_at(0, 1 << 30).await.unwrap(), content, "partly cached, and beyond the end");
    });
}

#[test]
#[cfg(target_os = "linux")]
fn prefetch_loads_a_small_file() {
    on_disk(|rt, dir| async move {
        let disk = rt.disk();
        assert_eq!(disk.prefetch(Path::new("log")).await, None);
        std::fs::create_dir_all(dir.join("log/nested")).unwrap();
        std::fs::write(dir.join("log/empty"), b"").unwrap();
        let file = disk.open(Path::new("log/small"), OpenMode::CreateNew).await.unwrap();
        file.write_at(0, vec![vec![7; 100].into()]).await.unwrap();
        file.sync().await.unwrap();
        let open = file.blocking_calls();
        rustix::fs::fadvise(open.fd(), 0, None, rustix::fs::Advice::DontNeed).unwrap();
        let entries = disk.list(Path::new("log")).await.unwrap();
        assert_eq!(disk.prefetch(Path::new("log")).await, disk.io.can_probe_cache.then_some(entries));
        let read = open.platform().read_cached(open.fd(), &mut [0; 100], 0);
        assert!(!disk.io.can_probe_cache || read != Err(rustix::io::Errno::AGAIN));
    });
}

#[test]
fn cached_open_behaves_like_blocking_open() {
    on_disk(|rt, dir| async move {
        std::fs::write(dir.join("file"), b"abc").unwrap();
        std::fs::create_dir(dir.join("dir")).unwrap();
        let open = async |path: &str, mode: OpenMode| rt.disk().open(Path::new(path), mode).await;
        // The first open may miss the kernel's path cache. The second one hits it.
        for _ in 0..2 {
            for mode in [OpenMode::Read, OpenMode::Write] {
                assert_eq!(open("file", mode).await.unwrap().read_at(0, 9).await.unwrap(), "abc");
                assert_eq!(open("dir", mode).await.unwrap_err().kind, DiskErrorKind::WrongKind);
                assert_eq!(open("none", mode).await.unwrap_err().kind, DiskErrorKind::NotFound);
            }
        }
        std::fs::remove_file(dir.join("file")).unwrap();
        assert_eq!(open("file", OpenMode::Read).await.unwrap_err().kind, DiskErrorKind::NotFound);
    });
}

#[test]
fn tree_spanning_file_systems_is_detected() {
    let is_single = |dir: &Path| {
        let flags = OFlags::RDONLY | OFlags::DIRECTORY;
        is_single_file_system(rustix::fs::open(dir, flags, Mode::empty()).unwrap().as_fd()).unwrap()
    };
    let dir = directory();
    std::fs::create_dir(dir.path().join("t-0")).unwrap();
    std::os::unix::fs::symlink("t-0", dir.path().join("t-1")).unwrap();
    std::os::unix::fs::symlink("nowhere", dir.path().join("t-2")).unwrap();
    assert!(is_single(dir.path()));
    std::os::unix::fs::symlink("/dev", dir.path().join("t-3")).unwrap();
    assert!(!is_single(dir.path()));
}

#[test]
fn dangling_symlink_is_not_listed() {
    on_disk(|rt, dir| async move {
        std::os::unix::fs::symlink("nowhere", dir.join("link")).unwrap();
        std::fs::write(dir.join("file"), b"abc").unwrap();
        let expected = [Entry { name: "file".to_string(), kind: EntryKind::File { len: 3 } }];
        assert_eq!(rt.disk().list(Path::new("")).await.unwrap(), expected);
    });
}

#[test]
fn parent_chain_ends_at_the_current_directory() {
    let parent = |dir: &str| super::parent(Path::new(dir)).map(|parent| parent.display().to_string());
    assert_eq!(parent("a/b").as_deref(), Some("a"));
    assert_eq!(parent("a").as_deref(), Some("."));
    assert_eq!(parent("..").as_deref(), Some("."));
    assert_eq!((parent("."), parent("./")), (None, None));
}

#[test]
fn created_files_and_directories_are_closed_to_other_users() {
    use std::os::unix::fs::PermissionsExt;
    let dir = directory();
    let root = dir.path().join("parent/data");
    let create = |rt: TokioRuntime| async move {
        rt.disk().create_dir(Path::new("t-0")).await.unwrap();
        rt.disk().open(Path::new("t-0/log"), OpenMode::CreateNew).await.unwrap();
    };
    Threads::default().run(&root, create).unwrap();
    let mode = |path: &str| std::fs::metadata(root.join(path)).unwrap().permissions().mode();
    assert_eq!([mode("") & 0o777, mode("t-0") & 0o007, mode("t-0/log") & 0o007], [0o700, 0, 0]);
}
