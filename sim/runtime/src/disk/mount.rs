//! The further disks of a machine, which a process opens by path, and disks that are not mounted.

use super::{DiskControl, DiskId, DiskState, SimDisk};
use crate::runtime::{NodeHandle, Process, State};
use std::io;
use std::path::{Path, PathBuf};

/// Where a disk is mounted.
#[derive(Default)]
pub(super) struct Mount {
    /// `None` for a machine's first disk.
    path: Option<PathBuf>,
    /// The position of the directory that a process finds while this disk is absent.
    mount_point: Option<usize>,
    is_absent: bool,
    /// Whether this is such a directory, and no disk.
    is_mount_point: bool,
    /// How often the disk was mounted again without a power loss.
    remounts: u32,
}

impl Mount {
    pub(super) fn is_mounted_disk(&self) -> bool {
        !self.is_absent && !self.is_mount_point
    }
}

impl NodeHandle {
    /// Adds an empty disk with the world's disk parameters, which `Runtime::open_disk` finds at `path`.
    /// Panics if the path is in use, or if a disk of the machine has been absent.
    pub fn add_disk(&self, path: impl Into<PathBuf>) -> DiskControl {
        let (path, mut state) = (path.into(), self.world.shared.lock());
        let machine = state.machine(self.id());
        let is_free = |disk: &DiskState| disk.mount.path.as_ref() != Some(&path);
        assert!(machine.disks.iter().all(is_free), "{} already has a disk", path.display());
        assert!(machine.disks.iter().all(|disk| !disk.mount.is_mount_point), "a disk has been absent");
        let (name, index) = (format!("{}/{}", machine.name, path.display()), machine.disks.len());
        let mut disk = DiskState::new(state.seed, &name, state.params.disk);
        disk.mount.path = Some(path);
        state.machine_mut(self.id()).disks.push(disk);
        DiskControl::new(self.world.clone(), DiskId { node: self.id(), index })
    }

    /// All disks: [`NodeHandle::disk`], and then the others in the order in which they were added.
    pub fn disks(&self) -> Vec<DiskControl> {
        let state = self.world.shared.lock();
        let count = state.machine(self.id()).disks.iter().filter(|disk| !disk.mount.is_mount_point).count();
        let control = |index| DiskControl::new(self.world.clone(), DiskId { node: self.id(), index });
        (0..count).map(control).collect()
    }
}

impl DiskControl {
    /// Sets whether the disk is absent. A process that opens an absent disk finds its mount point, which is
    /// an empty directory at first. The disk keeps its files, and this handle still shows them.
    ///
    /// A process without the first disk has another history than the machine's, so it is not observed.
    pub fn set_absent(&self, is_absent: bool) {
        let mut state = self.world.shared.lock();
        if is_absent && state.disk(self.id).mount.mount_point.is_none() {
            let machine = state.machine(self.id.node);
            let name = format!("{}/mount point {}", machine.name, self.id.index);
            let mut directory = DiskState::new(state.seed, &name, state.params.disk);
            directory.mount.is_mount_point = true;
            state.disk_mut(self.id).mount.mount_point = Some(machine.disks.len());
            state.machine_mut(self.id.node).disks.push(directory);
        }
        let was_absent = std::mem::replace(&mut state.disk_mut(self.id).mount.is_absent, is_absent);
        if self.id.index == 0 && was_absent != is_absent {
            let machine = state.machine_mut(self.id.node);
            std::mem::swap(&mut machine.observer, &mut machine.idle_observer);
        }
    }

    /// Mounts the disk again while no process runs. Without its page cache, as after a detachment, it loses
    /// what a power loss would. With it, the disk is like a copy of the directory on another volume.
    pub fn remount(&self, keeps_page_cache: bool) {
        let mut state = self.world.shared.lock();
        assert!(!state.machine(self.id.node).alive, "a running process keeps its disks mounted");
        let disk = state.disk_mut(self.id);
        disk.mount.remounts += 1;
        if !keeps_page_cache {
            disk.tree.crash(&mut disk.crashes);
        }
    }

    /// Whether the disk is absent.
    pub fn is_absent(&self) -> bool {
        self.world.shared.lock().disk(self.id).mount.is_absent
    }

    /// The directory that processes have found in place of this disk; `None` if it was never absent.
    pub fn mount_point(&self) -> Option<DiskControl> {
        let index = self.world.shared.lock().disk(self.id).mount.mount_point?;
        Some(DiskControl::new(self.world.clone(), DiskId { index, ..self.id }))
    }
}

impl SimDisk {
    /// Changes whenever the page cache may have been lost.
    pub(crate) fn boot_id(&self) -> String {
        let state = self.process.shared.lock();
        let machine = state.machine(self.id.node);
        match state.disk(self.id).mount.remounts {
            0 => format!("{}-{}", machine.name, machine.power_cuts),
            remounts => format!("{}-{}-{remounts}", machine.name, machine.power_cuts),
        }
    }

    /// The machine's first disk.
    pub(crate) fn first(process: Process) -> SimDisk {
        let id = process.shared.lock().disk_or_mount_point(DiskId { node: process.node, index: 0 });
        SimDisk::new(process, id)
    }

    /// The disk that was added at `path`.
    pub(crate) fn at(process: Process, path: &Path) -> io::Result<SimDisk> {
        let state = process.shared.lock();
        let mut disks = state.machine(process.node).disks.iter();
        let index = disks.position(|disk| disk.mount.path.as_deref() == Some(path));
        let index = index.ok_or(io::ErrorKind::NotFound)?;
        let id = state.disk_or_mount_point(DiskId { node: process.node, index });
        drop(state);
        Ok(SimDisk::new(process, id))
    }
}

impl State {
    fn disk_or_mount_point(&self, id: DiskId) -> DiskId {
        let mount = &self.disk(id).mount;
        DiskId { index: mount.mount_point.filter(|_| mount.is_absent).unwrap_or(id.index), ..id }
    }
}

#[cfg(test)]
#[path = "mount_test.rs"]
mod tests;
