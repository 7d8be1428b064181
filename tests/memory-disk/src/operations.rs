//! The `Disk` and `File` operations of the in-memory disk.

use super::*;
use runtime::{Disk, Entry, EntryKind, File, OpenMode};
use std::ops::Range;

impl Disk for MemoryDisk {
    type File = MemoryFile;
    type Lock = MemoryLock;

    async fn open(&self, path: &Path, mode: OpenMode) -> Result<MemoryFile, DiskError> {
        self.fallible_step("open", path).await?;
        let mut state = self.state();
        if !state.has_dir(parent(path)) {
            return Err(error(DiskErrorKind::NotFound, "open", path));
        }
        let found = state.file(path);
        let inode = match (mode, found) {
            (OpenMode::Read | OpenMode::Write, None) => {
                return Err(error(DiskErrorKind::NotFound, "open", path));
            }
            (OpenMode::CreateNew, Some(_)) => return Err(error(DiskErrorKind::AlreadyExists, "open", path)),
            (OpenMode::Truncate, Some(inode)) => {
                state.change(inode, Change::SetLen(0));
                state.fsync_results.emptied(&FsyncTarget::File { device: 0, inode });
                inode
            }
            (_, Some(inode)) => inode,
            (_, None) if state.space == Some(0) || state.names == Some(0) => {
                return Err(error(DiskErrorKind::Full, "open", path));
            }
            (_, None) => {
                let inode = state.next_inode;
                state.next_inode += 1;
                state.names = state.names.map(|left| left - 1);
                state.inodes.insert(inode, Inode::default());
                state.set_names(vec![(path.to_owned(), Some(Node::File(inode)))]);
                inode
            }
        };
        Ok(MemoryFile { disk: self.clone(), inode, _handle: state.handles.clone() })
    }

    async fn lock(&self, path: &Path) -> Result<MemoryLock, DiskError> {
        self.step().await;
        if !self.state().locked.insert(path.to_owned()) {
            return Err(error(DiskErrorKind::Locked, "lock", path));
        }
        Ok(MemoryLock(self.clone(), path.to_owned()))
    }

    async fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.fallible_step("create_dir", path).await?;
        let mut state = self.state();
        if state.visible.contains_key(path) {
            return Err(error(DiskErrorKind::AlreadyExists, "create_dir", path));
        }
        state.set_names(vec![(path.to_owned(), Some(Node::Dir))]);
        Ok(())
    }

    async fn list(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        self.fallible_step("list", path).await?;
        let state = self.state();
        if !state.has_dir(path) {
            return Err(error(DiskErrorKind::NotFound, "list", path));
        }
        let within = state.visible.iter().filter(|(name, _)| parent(name) == path);
        Ok(within
            .map(|(name, node)| Entry {
                name: name.file_name().expect("a name").to_string_lossy().into_owned(),
                kind: match node {
                    Node::Dir => EntryKind::Dir,
                    Node::File(inode) => EntryKind::File { len: state.inodes[inode].visible.len() as u64 },
                },
            })
            .collect())
    }

    async fn file_lens(&self, paths: Vec<std::path::PathBuf>) -> Vec<Result<u64, DiskError>> {
        let state = self.state();
        let len = |path: &Path| {
            let inode = state.file(path).ok_or_else(|| error(DiskErrorKind::NotFound, "stat", path))?;
            Ok(state.inodes[&inode].visible.len() as u64)
        };
        paths.iter().map(|path| len(path)).collect()
    }

    async fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.fallible_step("rename", from).await?;
        let mut state = self.state();
        let Some(node) = state.visible.get(from).copied() else {
            return Err(error(DiskErrorKind::NotFound, "rename", from));
        };
        if state.fail_renames > 0 {
            state.fail_renames -= 1;
            return Err(error(DiskErrorKind::Full, "rename", from));
        }
        state.set_names(vec![(from.to_owned(), None), (to.to_owned(), Some(node))]);
        Ok(())
    }

    async fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.fallible_step("remove_file", path).await?;
        let mut state = self.state();
        if state.file(path).is_none() {
            return Err(error(DiskErrorKind::NotFound, "remove_file", path));
        }
        if state.fail_removals > 0 {
            state.fail_removals -= 1;
            return Err(error(DiskErrorKind::Io, "remove_file", path));
        }
        state.set_names(vec![(path.to_owned(), None)]);
        Ok(())
    }

    async fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.fallible_step("remove_dir", path).await?;
        self.state().set_names(vec![(path.to_owned(), None)]);
        Ok(())
    }

    async fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.fallible_step("sync_dir", path).await?;
        let mut state = self.state();
        let state = &mut *state;
        let (synced, rest): (Vec<_>, Vec<_>) = std::mem::take(&mut state.dirty_names)
            .into_iter()
            .partition(|change| parent(&change[0].0) == path);
        synced.iter().for_each(|change| apply_names(&mut state.durable, change));
        state.dirty_names = rest;
        Ok(())
    }

    async fn sync_many(&self, files: Vec<MemoryFile>) -> Result<(), DiskError> {
        self.step().await;
        let mut state = self.state();
        state.sync_calls += 1;
        let failed = files.iter().filter(|file| state.sync_file(file.inode).is_err()).count();
        if failed == 0 { Ok(()) } else { Err(error(DiskErrorKind::Io, "sync_many", Path::new(""))) }
    }

    async fn sync_all(&self) -> bool {
        self.step().await;
        let mut state = self.state();
        if state.lacks_sync_all {
            return false;
        }
        let state = &mut *state;
        for change in std::mem::take(&mut state.dirty_names) {
            apply_names(&mut state.durable, &change);
        }
        let mut inodes: Vec<u64> = state.inodes.keys().copied().collect();
        // An injected failure affects the first file, which must have data to lose.
        inodes.sort_by_key(|inode| state.inodes[inode].dirty.is_empty());
        inodes.into_iter().filter(|inode| !state.sync(*inode)).count() == 0
    }

    async fn free(&self) -> Result<u64, DiskError> {
        self.step().await;
        Ok(self.state().space.unwrap_or(u64::MAX))
    }
}

impl File for MemoryFile {
    async fn write_at(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        self.disk.fallible_step("write_at", Path::new("")).await?;
        let outcome = self.disk.state().write(self.inode, offset, parts.concat().into());
        outcome.map_err(|kind| error(kind, "write", Path::new("")))
    }

    async fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        self.disk.fallible_step("read_at", Path::new("")).await?;
        let mut state = self.disk.state();
        let Inode { visible: data, unreadable, .. } = &state.inodes[&self.inode];
        if offset < unreadable.end && unreadable.start < offset + len.max(1) as u64 {
            return Err(error(DiskErrorKind::Unreadable, "read", Path::new("")));
        }
        let from = data.len().min(offset as usize);
        let bytes = Bytes::copy_from_slice(&data[from..data.len().min(from + len)]);
        state.bytes_read += bytes.len() as u64;
        Ok(bytes)
    }

    async fn cached_range(&self, offset: u64, len: usize) -> Option<runtime::FileRange> {
        let bytes = self.read_at(offset, len).await.ok()?;
        Some(runtime::FileRange::new(std::sync::Arc::new(bytes), 0, len))
    }

    async fn len(&self) -> Result<u64, DiskError> {
        self.disk.fallible_step("len", Path::new("")).await?;
        Ok(self.disk.state().inodes[&self.inode].visible.len() as u64)
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        self.disk.fallible_step("modified", Path::new("")).await?;
        Ok(self.disk.state().inodes[&self.inode].modified_ms)
    }

    async fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.disk.fallible_step("set_len", Path::new("")).await?;
        self.disk.state().change(self.inode, Change::SetLen(len as usize));
        Ok(())
    }

    async fn sync(&self) -> Result<(), DiskError> {
        self.disk.step().await;
        let mut state = self.disk.state();
        state.sync_calls += 1;
        state.sync_file(self.inode)
    }

    async fn start_writeback(&self, _: Range<u64>) {}

    async fn write_zeros(&self, _: Range<u64>) -> Result<(), DiskError> {
        Ok(())
    }

    async fn allocate(&self, _: u64) {}
}
