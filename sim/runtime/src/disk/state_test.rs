//! Tests of a disk that has a size.

use super::tests::{durable, path, run};
use ::runtime::{Disk, DiskErrorKind, File, Runtime};

const SIZE: u64 = 64 << 10;

#[test]
fn size_limits_the_bytes() {
    run(1, |_, node, rt| async move {
        node.disk().set_size(SIZE);
        let (disk, file) = (rt.disk(), durable(&rt, "f", &[1; 1000]).await);
        assert_eq!((disk.size().await, disk.free().await), (Ok(SIZE), Ok(SIZE - 1000)));
        let error = file.write_at(1000, vec![vec![1; SIZE as usize].into()]).await.unwrap_err();
        assert_eq!(error.kind, DiskErrorKind::Full);
        file.set_len(10).await.unwrap();
        node.disk().adjust(|params| params.capacity_bytes = 100);
        assert_eq!((disk.size().await, disk.free().await), (Ok(SIZE), Ok(90)));
    });
}

#[test]
fn size_limits_the_inodes() {
    run(1, |_, node, rt| async move {
        node.disk().set_size(SIZE);
        for name in ["a", "b", "c"] {
            durable(&rt, name, b"x").await;
        }
        let disk = rt.disk();
        assert_eq!(disk.create_dir(path("d")).await.unwrap_err().kind, DiskErrorKind::Full);
        disk.remove_file(path("a")).await.unwrap();
        disk.sync_dir(path("")).await.unwrap();
        assert_eq!((disk.inodes().await, disk.free().await), (Ok(Some((1, 4))), Ok(SIZE - 2)));
    });
}
