//! Changes a file without its process, as a failing device or an operator does. Each change is durable at
//! once, and the file or its directory must exist.

use super::tree::Tree;
use super::{DiskControl, SECTOR_BYTES};
use bytes::Bytes;
use std::path::Path;

impl DiskControl {
    /// Creates the file, or overwrites it in place, so that open handles see the new contents.
    pub fn overwrite(&self, path: &Path, contents: Bytes) {
        self.change_durably(path, |tree| {
            let inode =
                tree.find_file(path).or_else(|_| tree.create_file(path)).expect("the directory exists");
            tree.resize(inode, |file| {
                file.set_len(0);
                file.write(0, &[contents], u64::MAX, u64::MAX);
                file.store_all();
            });
        });
    }

    /// Removes the file's name. Open handles keep working.
    pub fn delete(&self, path: &Path) {
        self.change_durably(path, |tree| tree.remove_file(path).expect("the file exists"));
    }

    /// Fails the reads of the sector with the byte at `offset`, until it is overwritten or truncated.
    pub fn make_unreadable(&self, path: &Path, offset: u64) {
        self.change_durably(path, |tree| {
            let inode = tree.find_file(path).expect("the file exists");
            let (file, start) = (tree.file(inode), offset / SECTOR_BYTES * SECTOR_BYTES);
            file.unreadable = Some(start..file.live.len().min(start + SECTOR_BYTES));
        });
    }

    fn change_durably(&self, path: &Path, change: impl FnOnce(&mut Tree)) {
        let mut state = self.world.shared.lock();
        let tree = &mut state.disk_mut(self.id).tree;
        change(tree);
        let dir = path.parent().and_then(|dir| tree.find_dir(dir).ok()).expect("the directory exists");
        tree.dir_synced(dir, u64::MAX, true);
    }
}

#[cfg(test)]
#[path = "damage_test.rs"]
mod tests;
