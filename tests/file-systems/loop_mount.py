"""An ext4 or XFS file system for one test, on a loop device that the test can make fail. Needs root.

The image is in a tmpfs. All mounts are in a mount namespace of this process, so they end with it and its children.
The kernel detaches the loop device when its file system is unmounted.
"""

import contextlib
import ctypes
import errno
import fcntl
import functools
import itertools
import os
import re
import shutil
import struct
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

CLONE_NEWNS = 0x00020000
FIFREEZE = 0xC0045877
# ext4 and XFS have the same ioctl and the same flag.
IOC_SHUTDOWN = 0x8004587D
GOING_FLAGS_NOLOGFLUSH = 2
LOOP_SET_STATUS64 = 0x4C04
LOOP_GET_STATUS64 = 0x4C05
# The size of `struct loop_info64`, and the position of its `lo_sizelimit`.
LOOP_INFO_BYTES = 232
LOOP_SIZE_LIMIT_AT = 32
BLOCK_BYTES = 4096

# Both put the file system's own journal at the start of the device, so that a fault can spare it.
MKFS = {
    "ext4": f"mkfs.ext4 -q -b {BLOCK_BYTES} -N 16384 -m 0 -e remount-ro -E packed_meta_blocks=1,lazy_itable_init=0",
    "xfs": "mkfs.xfs -q -l agnum=0 -i maxpct=1",
}
PACKAGES = {"ext4": "e2fsprogs", "xfs": "xfsprogs"}
ENVIRONMENT = {"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin", "LC_ALL": "C"}
LIBC = ctypes.CDLL(None, use_errno=True)


def run(*command: str | Path) -> str:
    """Returns the command's output."""
    done = subprocess.run(command, check=False, env=ENVIRONMENT, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(map(str, command))} exited with {done.returncode}: {done.stderr.strip()}")
    return done.stdout


@functools.cache
def unshare(flag: int) -> None:
    """Moves this process, which must have one thread, to a new namespace. Only the first call for a flag does."""
    if LIBC.unshare(flag) != 0:
        raise OSError(ctypes.get_errno(), "cannot create a namespace; the test needs root")


def why_unavailable(kind: str) -> str | None:
    """Why this machine cannot mount a file system of this kind."""
    if not shutil.which(f"mkfs.{kind}", path=ENVIRONMENT["PATH"]):
        return f"mkfs.{kind} is not installed (Debian's package {PACKAGES[kind]})"
    if kind not in Path("/proc/filesystems").read_text().split():
        try:
            run("modprobe", "--dry-run", kind)
        except (OSError, RuntimeError):
            return f"this kernel has no {kind}"
    return None


def evict(file: Path) -> None:
    """Drops the file's clean pages from the page cache."""
    with contextlib.suppress(FileNotFoundError), file.open("rb") as opened:
        os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class LoopMount:
    """The mounted file system. `private_mount` creates it."""

    def __init__(self, image: Path, path: Path, kind: str) -> None:
        self.image = image
        self.path = path
        self.kind = kind
        self.journal_end = self._journal_end()
        self.inode_names = itertools.count()
        self.mount()

    def _journal_end(self) -> int:
        """The position on the device at which the file system's journal ends and the blocks for files begin."""
        if self.kind == "ext4":
            return int(re.findall(r"\n  Free blocks: (\d+)", run("dumpe2fs", self.image))[0]) * BLOCK_BYTES
        with self.image.open("rb") as image:
            start, blocks = struct.unpack(">48xQ40xI", image.read(100))
        return int(start + blocks) * BLOCK_BYTES

    def mount(self) -> None:
        run("mount", "-o", "loop", self.image, self.path)
        self.number = self.path.stat().st_dev

    def remount(self) -> None:
        """Drops the page cache of the file system. After a power cut, the file system replays its own journal."""
        run("umount", self.path)
        self.mount()

    def repair(self) -> None:
        """As `remount`, with a run of e2fsck in between if the file system is ext4 and has recorded an error."""
        run("umount", self.path)
        if self.kind == "ext4":
            # The exit code 1 means that e2fsck has corrected the errors.
            run("sh", "-c", 'e2fsck -y "$0" >&2 || [ $? = 1 ]', self.image)
        self.mount()

    def replace(self) -> None:
        """Mounts an empty file system at the same path, as after the exchange of a disk."""
        size = self.image.stat().st_size
        run("umount", self.path)
        self.image.unlink()
        run("truncate", "-s", str(size), self.image)
        run(*MKFS[self.kind].split(), self.image)
        self.mount()

    def _device(self) -> str:
        """The name of the loop device. Fails unless it belongs to this image."""
        device = Path(f"/sys/dev/block/{os.major(self.number)}:{os.minor(self.number)}")
        backing = device / "loop" / "backing_file"
        if not backing.exists() or backing.read_text().strip() != str(self.image):
            raise RuntimeError(f"{self.path} is not the mount of {self.image}")
        return device.resolve().name

    @contextlib.contextmanager
    def _root(self) -> Iterator[int]:
        """Opens the root directory. Fails unless it is on the loop device of this image."""
        descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            if not self._device() or os.fstat(descriptor).st_dev != self.number:
                raise RuntimeError(f"{self.path} is not the mount of {self.image}")
            yield descriptor
        finally:
            os.close(descriptor)

    def cut_power(self) -> None:
        """Fails all further I/O, and writes nothing back. `remount` then loses what was only in the page cache."""
        with self._root() as root:
            fcntl.ioctl(root, IOC_SHUTDOWN, struct.pack("I", GOING_FLAGS_NOLOGFLUSH))

    def fail(self) -> None:
        """Does what an error in its metadata does: ext4 becomes read-only, and XFS shuts down. `remount` ends that."""
        if self.kind == "ext4":
            Path("/sys/fs/ext4", self._device(), "trigger_fs_error").write_text("injected by a test")
        else:
            self.cut_power()

    def has_failed(self) -> bool:
        """Whether the file system rejects changes until it is mounted again."""
        try:
            with self._root() as root:
                os.utime(root)
                os.fsync(root)
        except OSError:
            return True
        return False

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Blocks all writes in the kernel."""
        # A frozen file system outlives its mounts. Another process thaws it, so that this also happens after a SIGKILL.
        thaw = ["sh", "-c", 'read -r _; exec fsfreeze --unfreeze "$0"', str(self.path)]
        with self._root() as root, subprocess.Popen(thaw, stdin=subprocess.PIPE, env=ENVIRONMENT, start_new_session=True):
            fcntl.ioctl(root, FIFREEZE, 0)
            yield

    @contextlib.contextmanager
    def read_only(self) -> Iterator[None]:
        """Mounts the file system read-only. No file may be open for writing."""
        run("mount", "-o", "remount,ro", self.path)
        try:
            yield
        finally:
            run("mount", "-o", "remount,rw", self.path)

    @contextlib.contextmanager
    def device_errors(self) -> Iterator[None]:
        """Shortens the device, so that each read and write of a file's blocks fails with EIO. The data stays."""

        def limit(size: int) -> None:
            with open(f"/dev/{self._device()}", "rb") as device:
                info = bytearray(LOOP_INFO_BYTES)
                fcntl.ioctl(device, LOOP_GET_STATUS64, info)
                struct.pack_into("Q", info, LOOP_SIZE_LIMIT_AT, size)
                fcntl.ioctl(device, LOOP_SET_STATUS64, info)

        limit(self.journal_end)
        try:
            yield
        finally:
            limit(0)

    @contextlib.contextmanager
    def writeback_errors(self) -> Iterator[None]:
        """Acts as a thinly provisioned device without space: a write fails unless its block was written before."""
        with self.image.open("r+b") as image:
            os.posix_fallocate(image.fileno(), 0, self.journal_end)
        store = os.statvfs(self.image)
        used = (store.f_blocks - store.f_bfree) * store.f_frsize
        # The filler takes the space that remains, also if the device is written meanwhile.
        filler = self.image.with_name("filler")
        run("mount", "-o", f"remount,size={used + (16 << 20)}", self.image.parent)
        try:
            with filler.open("wb", buffering=0) as file, contextlib.suppress(OSError):
                while True:
                    file.write(bytes(1 << 20))
            yield
        finally:
            filler.unlink()
            run("mount", "-o", f"remount,size={store.f_blocks * store.f_frsize}", self.image.parent)

    def evict(self) -> None:
        """Drops the clean pages of all files from the page cache."""
        for directory, _, names in os.walk(self.path):
            for name in names:
                evict(Path(directory, name))

    def has_unreadable_file(self) -> bool:
        try:
            for file in self.path.rglob("*.log"):
                with contextlib.suppress(FileNotFoundError):
                    file.read_bytes()
        except OSError:
            return True
        return False

    def take_inodes(self) -> None:
        """Creates empty files until no inode is free. A further call takes the inodes that have become free."""
        directory = self.path / "inodes"
        with self._root() as root:
            try:
                directory.mkdir(exist_ok=True)
                for number in self.inode_names:
                    os.mknod(f"{directory}/{number}")
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
            # The fault lasts across a power cut.
            LIBC.syncfs(root)

    def free_inodes(self) -> None:
        shutil.rmtree(self.path / "inodes")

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
            os.fsync(filler)
        finally:
            os.close(filler)

    def free(self) -> None:
        """Releases the blocks that `fill` has allocated."""
        with self._root() as root:
            os.unlink("filler", dir_fd=root)


@contextlib.contextmanager
def private_directory() -> Iterator[Path]:
    """Moves this process to its own mount namespace, and mounts a tmpfs there. Unmounts all below it at the end."""
    unshare(CLONE_NEWNS)
    run("mount", "--make-rprivate", "/")
    with tempfile.TemporaryDirectory() as name:
        top = Path(name).resolve()
        run("mount", "-t", "tmpfs", "none", top)
        try:
            yield top
        finally:
            run("umount", "--lazy", top)


@contextlib.contextmanager
def private_mount(kind: str, mebibytes: int) -> Iterator[LoopMount]:
    """Mounts an empty file system in a `private_directory`. XFS needs 300 MiB."""
    with private_directory() as top:
        image, path = top / "device" / "image", top / "fs"
        image.parent.mkdir()
        path.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={mebibytes + 64}m", "none", image.parent)
        run("truncate", "-s", f"{mebibytes}M", image)
        run(*MKFS[kind].split(), image)
        yield LoopMount(image, path, kind)


def private_ext4(mebibytes: int) -> contextlib.AbstractContextManager[LoopMount]:
    return private_mount("ext4", mebibytes)
