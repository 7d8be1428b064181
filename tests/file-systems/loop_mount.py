"""An ext4 file system for one test, which the test may freeze, fill or cut off from power. Needs root.

The image is in a tmpfs. Both mounts are in a mount namespace of this process, so they end with it and its children.
"""

import contextlib
import ctypes
import errno
import fcntl
import os
import struct
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

CLONE_NEWNS = 0x00020000
FIFREEZE = 0xC0045877
FITHAW = 0xC0045878
EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
BLOCK_BYTES = 4096


def run(*command: str | Path) -> None:
    path = os.environ["PATH"] + ":/usr/sbin:/sbin"
    subprocess.run(command, check=True, env={**os.environ, "PATH": path})


class LoopMount:
    """The mounted file system. `private_ext4` creates it."""

    def __init__(self, image: Path, path: Path) -> None:
        self.image = image
        self.path = path

    def mount(self) -> None:
        run("mount", "-o", "loop", self.image, self.path)

    def remount(self) -> None:
        """Drops the page cache of the file system. After a power cut, ext4 replays its own journal."""
        run("umount", self.path)
        self.mount()

    @contextlib.contextmanager
    def _root(self) -> Iterator[int]:
        """Opens the root directory. Fails unless it is on the loop device of this image."""
        descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            device = os.fstat(descriptor).st_dev
            backing = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
            if not backing.exists() or backing.read_text().strip() != str(self.image):
                raise RuntimeError(f"{self.path} is not the mount of {self.image}")
            yield descriptor
        finally:
            os.close(descriptor)

    def cut_power(self) -> None:
        """Fails all further I/O, and writes nothing back. `remount` then loses what was only in the page cache."""
        with self._root() as root:
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Blocks all writes in the kernel, as `fsfreeze` does."""
        with self._root() as root:
            fcntl.ioctl(root, FIFREEZE, 0)
            try:
                yield
            finally:
                fcntl.ioctl(root, FITHAW, 0)

    def fill(self) -> None:
        """Allocates all free blocks to one file. A further call takes the blocks that have become free."""
        with self._root() as root:
            filler = os.open("filler", os.O_WRONLY | os.O_CREAT, dir_fd=root)
        try:
            length = self.image.stat().st_size
            while length >= BLOCK_BYTES:
                try:
                    os.posix_fallocate(filler, os.fstat(filler).st_size, length)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    length //= 16
        finally:
            os.close(filler)

    def free(self) -> None:
        """Releases the blocks that `fill` has allocated."""
        with self._root() as root:
            os.unlink("filler", dir_fd=root)


@contextlib.contextmanager
def private_ext4(mebibytes: int) -> Iterator[LoopMount]:
    """Moves this process, which must have one thread, to a new mount namespace, and mounts an empty ext4 there."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise OSError(ctypes.get_errno(), "cannot create a mount namespace")
    run("mount", "--make-rprivate", "/")
    with tempfile.TemporaryDirectory() as name:
        top = Path(name).resolve()
        run("mount", "-t", "tmpfs", "-o", f"size={mebibytes + 64}m", "none", top)
        try:
            disk = LoopMount(top / "image", top / "fs")
            disk.path.mkdir()
            run("truncate", "-s", f"{mebibytes}M", disk.image)
            run("mkfs.ext4", "-q", "-b", str(BLOCK_BYTES), "-m", "0", disk.image)
            disk.mount()
            yield disk
        finally:
            run("umount", "--lazy", top)
