//! A node's disk: its own loop-mounted file system, so a full-disk fault produces real ENOSPC errors.

use crate::fabric::HostId;
use crate::tools::{command, path_error, run};
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use std::fs::File;
use std::path::{Path, PathBuf};

/// The size of a disk. The image file is sparse.
const DISK_BYTES: u64 = 4 * 1024 * 1024 * 1024;

/// The largest and smallest allocation used to fill the disk.
const PIECE_BYTES: (u64, u64) = (256 * 1024 * 1024, 4096);

/// A disk. It is unmounted when the run's resources are cleaned up.
#[derive(Debug)]
pub struct Disk {
    image: PathBuf,
    mounted: PathBuf,
}

impl Disk {
    /// Creates and mounts a node's file system under `directory`.
    pub fn new(directory: &Path, node: HostId) -> Result<Disk, String> {
        let image = directory.join(format!("node-{node}.ext4"));
        let mounted = directory.join(format!("node-{node}"));
        let sparse = File::create_new(&image).and_then(|file| file.set_len(DISK_BYTES));
        sparse.map_err(|why| path_error(&image, why))?;
        std::fs::create_dir(&mounted).map_err(|why| path_error(&mounted, why))?;
        // Reserve no blocks for root, because the node runs as root.
        run(command("mkfs.ext4", &["-q", "-F", "-m", "0", "-J", "size=16"]).arg(&image))?;
        run(command("mount", &["-o", "loop"]).arg(&image).arg(&mounted))?;
        Ok(Disk { image, mounted })
    }

    /// The node's data directory.
    pub fn data(&self) -> PathBuf {
        self.mounted.join("data")
    }

    /// Allocates all free space to a ballast file.
    pub fn fill(&self) -> Result<(), String> {
        let path = self.ballast();
        let file = File::create(&path).map_err(|why| path_error(&path, why))?;
        let (mut piece, mut at) = (PIECE_BYTES.0, 0);
        while piece >= PIECE_BYTES.1 {
            match fallocate(&file, FallocateFlags::empty(), at, piece) {
                Ok(()) => at += piece,
                Err(Errno::NOSPC) => piece /= 2,
                Err(why) => return Err(path_error(&path, why)),
            }
        }
        Ok(())
    }

    /// Deletes the ballast file, if it exists.
    pub fn empty(&self) -> Result<(), String> {
        let path = self.ballast();
        match std::fs::remove_file(&path) {
            Err(why) if why.kind() != std::io::ErrorKind::NotFound => Err(path_error(&path, why)),
            _ => Ok(()),
        }
    }

    /// Unmounts the disk and moves its image to `directory`. The node must have stopped.
    pub fn save(&self, directory: &Path) -> Result<(), String> {
        run(command("umount", &[]).arg(&self.mounted))?;
        let kept = directory.join(self.image.file_name().expect("the image has a file name"));
        std::fs::rename(&self.image, &kept).map_err(|why| path_error(&kept, why))
    }

    fn ballast(&self) -> PathBuf {
        self.mounted.join("ballast")
    }
}
