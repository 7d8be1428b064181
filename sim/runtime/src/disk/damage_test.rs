//! Tests what a running process sees of each kind of damage.

use crate::disk::tests::{durable, path, run, write};
use ::runtime::{DiskErrorKind, File};

#[test]
fn open_file_has_the_new_contents_and_outlives_its_name() {
    run(1, |_, node, rt| async move {
        let (disk, file) = (node.disk(), durable(&rt, "f", b"intact").await);
        disk.overwrite(path("f"), "bad".into());
        assert_eq!(disk.durable().read(path("f")).unwrap(), "bad");
        disk.delete(path("f"));
        assert_eq!(disk.durable().read(path("f")), None);
        assert_eq!(file.read_at(0, 10).await.unwrap(), "bad");
    });
}

#[test]
fn bad_sector_fails_its_reads_until_it_is_overwritten() {
    run(1, |_, node, rt| async move {
        let file = durable(&rt, "f", &[1; 2000]).await;
        node.disk().make_unreadable(path("f"), 600);
        assert!(file.read_at(0, 512).await.is_ok() && file.read_at(1024, 512).await.is_ok());
        write(&file, 512, &[2; 511]).await;
        assert_eq!(file.read_at(0, 513).await.unwrap_err().kind, DiskErrorKind::Unreadable);
        write(&file, 512, &[2; 512]).await;
        assert!(file.read_at(0, 2000).await.is_ok());
    });
}
