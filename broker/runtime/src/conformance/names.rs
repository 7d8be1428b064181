//! Checks for directories, renames, removals and locks.

use super::{CheckDir, content, error_kind};
use crate::{Disk, DiskErrorKind, Entry, EntryKind, File, OpenMode, Runtime};
use bytes::Bytes;
use std::path::Path;

pub(super) async fn a_directory_is_listed_by_name<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "listed").await;
    assert_eq!(list(rt, &check_dir.0).await, [], "a new directory is empty");
    for name in ["b", "a10", "a9", "B"] {
        check_dir.file(rt, name, b"12345").await;
    }
    rt.disk().create_dir(&check_dir.path("c")).await.expect("a directory can be created");
    rt.disk().create_dir(&check_dir.path("0")).await.expect("a directory can be created");
    let file = |name: &str| Entry { name: name.to_string(), kind: EntryKind::File { len: 5 } };
    let dir = |name: &str| Entry { name: name.to_string(), kind: EntryKind::Dir };
    let expected = [dir("0"), file("B"), file("a10"), file("a9"), file("b"), dir("c")];
    assert_eq!(list(rt, &check_dir.0).await, expected, "entries are sorted by their names' bytes");
    let lens = rt.disk().file_lens(vec![check_dir.path("none"), check_dir.path("b")]).await;
    let lens = Vec::from_iter(lens.into_iter().map(|len| len.map_err(|error| error.kind)));
    assert_eq!(lens, [Err(DiskErrorKind::NotFound), Ok(5)], "the lengths agree with the listing");
}

pub(super) async fn the_root_is_listed<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "in-the-root").await;
    let root = list(rt, Path::new("")).await;
    let expected = Entry { name: "in-the-root".to_string(), kind: EntryKind::Dir };
    assert!(root.contains(&expected), "{} is not in the root's list {root:?}", check_dir.0.display());
}

pub(super) async fn listing_nothing_is_not_found<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "list-nothing").await;
    let missing = rt.disk().list(&check_dir.path("none")).await;
    assert_eq!(error_kind(missing, "listing a missing directory"), DiskErrorKind::NotFound);
}

pub(super) async fn a_directory_exists_once<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "once").await;
    check_dir.file(rt, "file", b"").await;
    let again = rt.disk().create_dir(&check_dir.0).await;
    assert_eq!(error_kind(again, "creating a directory twice"), DiskErrorKind::AlreadyExists);
    let over_a_file = rt.disk().create_dir(&check_dir.path("file")).await;
    assert_eq!(
        error_kind(over_a_file, "creating a directory with a file's name"),
        DiskErrorKind::AlreadyExists
    );
}

pub(super) async fn a_parent_must_exist<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "parents").await;
    let path = check_dir.path("none").join("name");
    assert_eq!(
        error_kind(rt.disk().create_dir(&path).await, "creating a directory without a parent"),
        DiskErrorKind::NotFound
    );
    for mode in [OpenMode::CreateNew, OpenMode::Truncate] {
        let opened = rt.disk().open(&path, mode).await;
        assert_eq!(error_kind(opened, "creating a file without a parent"), DiskErrorKind::NotFound);
    }
    check_dir.file(rt, "file", b"").await;
    let moved = rt.disk().rename(&check_dir.path("file"), &path).await;
    assert_eq!(error_kind(moved, "moving a file into a missing directory"), DiskErrorKind::NotFound);
}

pub(super) async fn a_rename_replaces<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "replaced").await;
    check_dir.file(rt, "new", b"new").await;
    let old = check_dir.file(rt, "place", b"old!").await;
    rt.disk()
        .rename(&check_dir.path("new"), &check_dir.path("place"))
        .await
        .expect("a rename replaces a file");
    let found = rt.disk().open(&check_dir.path("place"), OpenMode::Read).await.expect("the name is there");
    assert_eq!(content(&found).await, b"new");
    assert_eq!(content(&old).await, b"old!", "an open handle still refers to the replaced file");
    let expected = [Entry { name: "place".to_string(), kind: EntryKind::File { len: 3 } }];
    assert_eq!(list(rt, &check_dir.0).await, expected, "the old name no longer exists");
}

pub(super) async fn a_rename_moves_between_directories<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "moved").await;
    rt.disk().create_dir(&check_dir.path("there")).await.expect("a directory can be created");
    check_dir.file(rt, "file", b"abc").await;
    let to = check_dir.path("there").join("file");
    rt.disk().rename(&check_dir.path("file"), &to).await.expect("a file can be moved");
    let found = rt.disk().open(&to, OpenMode::Read).await.expect("it is there");
    assert_eq!(content(&found).await, b"abc");
}

pub(super) async fn a_renamed_directory_takes_its_files_along<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "dir-renamed").await;
    rt.disk().create_dir(&check_dir.path("old")).await.expect("a directory can be created");
    let inner = CheckDir(check_dir.path("old"));
    let file = inner.file(rt, "file", b"abc").await;
    rt.disk()
        .rename(&check_dir.path("old"), &check_dir.path("new"))
        .await
        .expect("a directory can be renamed");
    file.write_at(3, vec![Bytes::from_static(b"d")]).await.expect("its file can still be written");
    let found = rt.disk().open(&check_dir.path("new").join("file"), OpenMode::Read).await;
    assert_eq!(content(&found.expect("the file moved along")).await, b"abcd");
    let old_listing = rt.disk().list(&check_dir.path("old")).await;
    assert_eq!(error_kind(old_listing, "listing the old name"), DiskErrorKind::NotFound);
}

pub(super) async fn renaming_nothing_is_not_found<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "rename-nothing").await;
    let renamed = rt.disk().rename(&check_dir.path("none"), &check_dir.path("new")).await;
    assert_eq!(error_kind(renamed, "renaming a missing file"), DiskErrorKind::NotFound);
}

pub(super) async fn a_removed_file_is_gone<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "gone").await;
    check_dir.file(rt, "file", b"abc").await;
    rt.disk().remove_file(&check_dir.path("file")).await.expect("a file can be removed");
    let opened = rt.disk().open(&check_dir.path("file"), OpenMode::Read).await;
    assert_eq!(error_kind(opened, "opening a removed file"), DiskErrorKind::NotFound);
    assert_eq!(list(rt, &check_dir.0).await, []);
}

pub(super) async fn removing_nothing_is_not_found<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "remove-nothing").await;
    let file = rt.disk().remove_file(&check_dir.path("none")).await;
    assert_eq!(error_kind(file, "removing a missing file"), DiskErrorKind::NotFound);
    let dir = rt.disk().remove_dir(&check_dir.path("none")).await;
    assert_eq!(error_kind(dir, "removing a missing directory"), DiskErrorKind::NotFound);
}

pub(super) async fn only_an_empty_directory_is_removed<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "only-empty").await;
    let dir = check_dir.path("dir");
    rt.disk().create_dir(&dir).await.expect("a directory can be created");
    let inner = CheckDir(dir.clone());
    inner.file(rt, "file", b"").await;
    assert_eq!(
        error_kind(rt.disk().remove_dir(&dir).await, "removing a non-empty directory"),
        DiskErrorKind::WrongKind
    );
    rt.disk().remove_file(&inner.path("file")).await.expect("a file can be removed");
    rt.disk().remove_dir(&dir).await.expect("an empty directory can be removed");
    assert_eq!(list(rt, &check_dir.0).await, []);
}

pub(super) async fn a_file_is_no_directory<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "kinds").await;
    let file = check_dir.path("file");
    check_dir.file(rt, "file", b"").await;
    assert_eq!(error_kind(rt.disk().list(&file).await, "listing a file"), DiskErrorKind::WrongKind);
    assert_eq!(
        error_kind(rt.disk().remove_dir(&file).await, "remove_dir of a file"),
        DiskErrorKind::WrongKind
    );
    let below = rt.disk().open(&file.join("name"), OpenMode::CreateNew).await;
    assert_eq!(error_kind(below, "creating a file below a file"), DiskErrorKind::WrongKind);
    for mode in [OpenMode::Read, OpenMode::Write, OpenMode::Truncate] {
        let opened = rt.disk().open(&check_dir.0, mode).await;
        assert_eq!(error_kind(opened, "opening a directory"), DiskErrorKind::WrongKind);
    }
    let unlinked = rt.disk().remove_file(&check_dir.0).await;
    assert_eq!(error_kind(unlinked, "remove_file of a directory"), DiskErrorKind::WrongKind);
}

pub(super) async fn a_lock_excludes<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "lock").await;
    let held = rt.disk().lock(&check_dir.path("lock")).await.expect("a free lock is taken");
    let second = rt.disk().lock(&check_dir.path("lock")).await;
    assert_eq!(error_kind(second, "taking a lock twice"), DiskErrorKind::Locked);
    let names: Vec<String> = list(rt, &check_dir.0).await.into_iter().map(|entry| entry.name).collect();
    assert_eq!(names, ["lock"], "the lock creates its file");
    let third = rt.disk().lock(&check_dir.path("lock")).await;
    assert_eq!(error_kind(third, "taking a lock after a failed attempt"), DiskErrorKind::Locked);
    drop(held);
}

pub(super) async fn a_dropped_lock_is_free<R: Runtime>(rt: &R) {
    let check_dir = CheckDir::new(rt, "unlock").await;
    let held = rt.disk().lock(&check_dir.path("lock")).await.expect("a free lock is taken");
    drop(held);
    rt.disk().lock(&check_dir.path("lock")).await.expect("a dropped lock is free again");
}

async fn list<R: Runtime>(rt: &R, path: &Path) -> Vec<Entry> {
    rt.disk().list(path).await.unwrap_or_else(|error| panic!("a directory can be listed: {error}"))
}
