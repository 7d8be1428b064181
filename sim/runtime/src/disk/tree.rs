//! The directory tree: path lookup, name operations and removal of unreachable inodes.

use super::directory::{DirNode, Inode, NameChange, Names};
use super::file::FileNode;
use super::image::Image;
use crate::random::Stream;
use ::runtime::{DiskErrorKind, Entry, EntryKind};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

const ROOT: Inode = 1;

/// The kind and message of a failed name operation.
pub(super) type NameError = (DiskErrorKind, &'static str);

const NOT_FOUND: NameError = (DiskErrorKind::NotFound, "no such file or directory");
const EXISTS: NameError = (DiskErrorKind::AlreadyExists, "file exists");
const NOT_A_DIRECTORY: NameError = (DiskErrorKind::WrongKind, "not a directory");
const IS_A_DIRECTORY: NameError = (DiskErrorKind::WrongKind, "is a directory");
const NOT_EMPTY: NameError = (DiskErrorKind::WrongKind, "directory not empty");

/// Number of unlinked names tolerated before unreachable inodes are removed, which takes a full tree walk.
const UNLINKED_MAX: usize = 64;

/// A directory tree.
pub(super) struct Tree {
    nodes: BTreeMap<Inode, Node>,
    next: Inode,
    /// The sum of the files' live lengths.
    used_bytes: u64,
    /// Names unlinked since the last walk.
    unlinked: usize,
    /// Whether the last walk found an unlinked file that was still open.
    has_open_unlinked: bool,
    /// Whether the disk has ever ignored an fsync.
    pub(super) broke_fsync: bool,
}

enum Node {
    File(FileNode),
    Dir(DirNode),
}

impl Tree {
    pub(super) fn new() -> Tree {
        let root = (ROOT, Node::Dir(DirNode::default()));
        Tree {
            nodes: BTreeMap::from([root]),
            next: ROOT + 1,
            used_bytes: 0,
            unlinked: 0,
            has_open_unlinked: false,
            broke_fsync: false,
        }
    }

    pub(super) fn file(&mut self, inode: Inode) -> &mut FileNode {
        match self.nodes.get_mut(&inode) {
            Some(Node::File(file)) => file,
            _ => panic!("an open file must exist: {inode}"),
        }
    }

    /// Makes a change that may alter the file's live length.
    pub(super) fn resize(&mut self, inode: Inode, change: impl FnOnce(&mut FileNode)) -> &mut FileNode {
        self.used_bytes -= self.file(inode).live.len();
        change(self.file(inode));
        self.used_bytes += self.file(inode).live.len();
        self.file(inode)
    }

    pub(super) fn dir(&mut self, inode: Inode) -> &mut DirNode {
        match self.nodes.get_mut(&inode) {
            Some(Node::Dir(dir)) => dir,
            _ => panic!("not a directory: {inode}"),
        }
    }

    pub(super) fn is_dir(&self, inode: Inode) -> bool {
        self.as_dir(inode).is_some()
    }

    /// The directory at `path`.
    pub(super) fn find_dir(&self, path: &Path) -> Result<Inode, NameError> {
        let inode = self.find(path)?;
        if self.as_dir(inode).is_some() { Ok(inode) } else { Err(NOT_A_DIRECTORY) }
    }

    /// The file at `path`.
    pub(super) fn find_file(&self, path: &Path) -> Result<Inode, NameError> {
        let inode = self.find(path)?;
        if self.as_dir(inode).is_none() { Ok(inode) } else { Err(IS_A_DIRECTORY) }
    }

    /// Creates a file that must not exist.
    pub(super) fn create_file(&mut self, path: &Path) -> Result<Inode, NameError> {
        self.create(path, Node::File(FileNode::new()))
    }

    /// Creates a directory that must not exist.
    pub(super) fn create_dir(&mut self, path: &Path) -> Result<Inode, NameError> {
        self.create(path, Node::Dir(DirNode::default()))
    }

    /// Creates a file with these contents. Its parent directory must exist.
    pub(super) fn load_file(&mut self, path: &Path, image: Image) {
        self.used_bytes += image.len();
        self.create(path, Node::File(FileNode::from_image(image))).expect("each file is loaded once");
    }

    /// Creates a directory. Its parent must exist.
    pub(super) fn load_dir(&mut self, path: &Path) {
        self.create_dir(path).expect("each directory is loaded once, after its parent");
    }

    /// Makes every name durable.
    pub(super) fn sync_all_names(&mut self) {
        for node in self.nodes.values_mut() {
            if let Node::Dir(dir) = node {
                dir.synced(dir.next_change());
            }
        }
    }

    /// Makes everything durable.
    pub(super) fn store_all(&mut self) {
        self.sync_all_names();
        for node in self.nodes.values_mut() {
            if let Node::File(file) = node {
                file.store_all();
            }
        }
    }

    /// The live entries of a directory, by name.
    pub(super) fn list(&self, path: &Path) -> Result<Vec<Entry>, NameError> {
        let dir = self.as_dir(self.find_dir(path)?).expect("find_dir returns a directory");
        let entry = |(name, inode): (&String, &Inode)| {
            let kind = match &self.nodes[inode] {
                Node::File(file) => EntryKind::File { len: file.live.len() },
                Node::Dir(_) => EntryKind::Dir,
            };
            Entry { name: name.clone(), kind }
        };
        Ok(dir.live.iter().map(entry).collect())
    }

    /// Renames a file or directory, replacing a file or an empty directory of its own kind.
    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> Result<(), NameError> {
        let inode = self.find(from)?;
        let (from_dir, from_name) = self.parent_and_name(from)?;
        let (to_dir, to_name) = self.parent_and_name(to)?;
        if inode == ROOT || to.ancestors().skip(1).any(|above| above == from) {
            return Err((DiskErrorKind::Io, "a directory can't move into itself"));
        }
        if let Ok(target) = self.find(to) {
            match (self.as_dir(inode), self.as_dir(target)) {
                _ if target == inode => return Ok(()),
                (None, None) => {}
                (Some(_), Some(old)) if old.live.is_empty() => {}
                (Some(_), Some(_)) => return Err(NOT_EMPTY),
                (None, Some(_)) => return Err(IS_A_DIRECTORY),
                (Some(_), None) => return Err(NOT_A_DIRECTORY),
            }
        }
        if from_dir == to_dir {
            self.dir(to_dir).change(NameChange::Rename { from: from_name, to: to_name, inode });
        } else {
            self.dir(to_dir).change(NameChange::Link { name: to_name, inode });
            self.dir(from_dir).change(NameChange::Unlink { name: from_name, inode });
        }
        Ok(())
    }

    /// Unlinks a file. The inode is kept while it is open or a crash could restore the name.
    pub(super) fn remove_file(&mut self, path: &Path) -> Result<(), NameError> {
        let inode = self.find_file(path)?;
        self.unlink(path, inode)
    }

    /// Removes an empty directory.
    pub(super) fn remove_dir(&mut self, path: &Path) -> Result<(), NameError> {
        let inode = self.find_dir(path)?;
        if !self.as_dir(inode).expect("find_dir returns a directory").live.is_empty() {
            return Err(NOT_EMPTY);
        }
        self.unlink(path, inode)
    }

    /// Completes a directory fsync that started when its next change was `below`. If `tight`, frees the space
    /// of unlinked files immediately.
    pub(super) fn dir_synced(&mut self, dir: Inode, below: u64, tight: bool) {
        self.unlinked += self.dir(dir).synced(below);
        if self.unlinked > if tight { 0 } else { UNLINKED_MAX } {
            self.sweep();
        }
    }

    /// The next change number of every file and directory, which bounds a `sync_all` that starts now.
    pub(super) fn next_changes(&self) -> Vec<(Inode, u64)> {
        let next = |(inode, node): (&Inode, &Node)| match node {
            Node::File(file) => (*inode, file.next_change()),
            Node::Dir(dir) => (*inode, dir.next_change()),
        };
        self.nodes.iter().map(next).collect()
    }

    /// Completes a `sync_all` that started at these change numbers.
    pub(super) fn all_synced(&mut self, below: &[(Inode, u64)]) {
        for (inode, below) in below {
            match self.nodes.get_mut(inode) {
                Some(Node::File(file)) => file.synced(*below),
                Some(Node::Dir(dir)) => self.unlinked += dir.synced(*below),
                // The inode has been removed since.
                None => {}
            }
        }
        self.sweep();
    }

    /// Records a failed `sync_all`. It is unknown which file failed, so all are affected.
    pub(super) fn all_failed(&mut self) {
        for node in self.nodes.values_mut() {
            if let Node::File(file) = node {
                file.sync_failed();
            }
        }
    }

    /// Drops some of the writes whose fsync has failed from the page cache.
    pub(super) fn evict_failed_writes(&mut self, rng: &mut Stream) {
        for node in self.nodes.values_mut() {
            if let Node::File(file) = node {
                file.evict_failed_writes(rng);
            }
        }
        self.count_bytes();
    }

    /// Discards the page cache of every file and directory, then removes unreachable inodes.
    pub(super) fn crash(&mut self, rng: &mut Stream) {
        self.sweep();
        for node in self.nodes.values_mut() {
            match node {
                Node::File(file) => file.crash(rng),
                Node::Dir(dir) => dir.crash(rng),
            }
        }
        self.sweep();
    }

    /// Removes inodes that are unreachable and not open, if there may be any.
    pub(super) fn collect_garbage(&mut self) {
        if self.unlinked > 0 || self.has_open_unlinked {
            self.sweep();
        }
    }

    /// Walks the whole tree and removes inodes that are unreachable and not open.
    fn sweep(&mut self) {
        self.unlinked = 0;
        let mut reached = BTreeSet::new();
        let mut stack = vec![ROOT];
        while let Some(inode) = stack.pop() {
            if reached.insert(inode)
                && let Some(dir) = self.as_dir(inode)
            {
                stack.extend(dir.reachable());
            }
        }
        let mut has_open_unlinked = false;
        self.nodes.retain(|inode, node| {
            let named = reached.contains(inode);
            has_open_unlinked |= !named && is_open(node);
            named || is_open(node)
        });
        self.has_open_unlinked = has_open_unlinked;
        self.count_bytes();
    }

    /// Bytes that live files hold, unlinked but open or unsynced ones included.
    pub(super) fn used_bytes(&self) -> u64 {
        self.used_bytes
    }

    /// The number of those files and of the directories.
    pub(super) fn used_inodes(&self) -> u64 {
        self.nodes.len() as u64
    }

    fn count_bytes(&mut self) {
        let lens =
            self.nodes.values().map(|node| if let Node::File(file) = node { file.live.len() } else { 0 });
        self.used_bytes = lens.sum();
    }

    /// Handles that processes hold on files, each clone of one counted once.
    pub(super) fn open_files(&self) -> usize {
        let opened = |node: &Node| match node {
            Node::File(file) => Arc::strong_count(&file.handles) - 1,
            _ => 0,
        };
        self.nodes.values().map(opened).sum()
    }

    /// Every file by path, and every directory, in either the durable or the live view.
    pub(super) fn walk(&self, durable: bool) -> (BTreeMap<PathBuf, Inode>, BTreeSet<PathBuf>) {
        let (mut files, mut dirs) = (BTreeMap::new(), BTreeSet::new());
        let mut stack = vec![(PathBuf::new(), ROOT)];
        while let Some((path, inode)) = stack.pop() {
            let Some(dir) = self.as_dir(inode) else {
                files.insert(path, inode);
                continue;
            };
            let names: &Names = if durable { &dir.durable } else { &dir.live };
            stack.extend(names.iter().map(|(name, inode)| (path.join(name), *inode)));
            dirs.insert(path);
        }
        (files, dirs)
    }

    fn create(&mut self, path: &Path, node: Node) -> Result<Inode, NameError> {
        if self.find(path).is_ok() {
            return Err(EXISTS);
        }
        let (dir, name) = self.parent_and_name(path)?;
        let inode = self.next;
        self.next += 1;
        self.nodes.insert(inode, node);
        self.dir(dir).change(NameChange::Link { name, inode });
        Ok(inode)
    }

    fn unlink(&mut self, path: &Path, inode: Inode) -> Result<(), NameError> {
        let (dir, name) = self.parent_and_name(path)?;
        self.dir(dir).change(NameChange::Unlink { name, inode });
        Ok(())
    }

    pub(super) fn as_file(&self, inode: Inode) -> Option<&FileNode> {
        match self.nodes.get(&inode) {
            Some(Node::File(file)) => Some(file),
            _ => None,
        }
    }

    pub(super) fn as_dir(&self, inode: Inode) -> Option<&DirNode> {
        match self.nodes.get(&inode) {
            Some(Node::Dir(dir)) => Some(dir),
            _ => None,
        }
    }

    pub(super) fn find(&self, path: &Path) -> Result<Inode, NameError> {
        let mut at = ROOT;
        for name in components(path) {
            let dir = self.as_dir(at).ok_or(NOT_A_DIRECTORY)?;
            at = *dir.live.get(name).ok_or(NOT_FOUND)?;
        }
        Ok(at)
    }

    /// The parent directory of `path` and its last component.
    fn parent_and_name(&self, path: &Path) -> Result<(Inode, String), NameError> {
        let mut names: Vec<&str> = components(path).collect();
        let name = names.pop().ok_or((DiskErrorKind::WrongKind, "the root has no name"))?;
        let dir = self.find_dir(&names.iter().collect::<PathBuf>())?;
        Ok((dir, name.to_owned()))
    }
}

/// Whether the node is a file with an open handle.
fn is_open(node: &Node) -> bool {
    matches!(node, Node::File(file) if Arc::strong_count(&file.handles) > 1)
}

/// The names of a path. Panics when it leaves the data directory: that is the caller's bug.
fn components(path: &Path) -> impl Iterator<Item = &str> {
    path.components().filter(|component| *component != Component::CurDir).map(
        move |component| match component {
            Component::Normal(name) => name.to_str().expect("paths are valid Unicode"),
            _ => panic!("{} leaves the data directory", path.display()),
        },
    )
}
