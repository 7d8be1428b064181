"""Tests what the simulated disk assumes against this kernel's ext4 and XFS. Needs Linux and root.

Each test is named after its assumption. Where the simulator allows several outcomes, a test accepts
each of them, and returns the one that it saw.
"""

import argparse
import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path

from loop_mount import BLOCK_BYTES, LIBC, MKFS, LoopMount, evict, private_mount

DISK_MEBIBYTES = 320
TIMEOUT_SECONDS = 30
ATTEMPTS = 3
# The fsynced data ends inside a block.
OLD, NEW = b"o" * 6000, b"n" * 100_000
SYNC_FILE_RANGE_WRITE = 2

Test = Callable[[LoopMount], str | None]
TESTS: dict[str, Test] = {}


class InconclusiveError(AssertionError):
    """The kernel has written back or evicted a page by itself, as it may on a busy machine."""


def assumption(test: Test) -> Test:
    TESTS[test.__name__] = test
    return test


def with_each_error(test: Callable[[LoopMount, contextlib.AbstractContextManager[None]], str | None]) -> None:
    TESTS[f"{test.__name__} (EIO)"] = lambda disk: test(disk, disk.device_errors())
    TESTS[f"{test.__name__} (thin device)"] = lambda disk: test(disk, disk.writeback_errors())


def outcome(call: Callable[[], object]) -> str:
    try:
        call()
    except OSError as error:
        return errno.errorcode[error.errno or 0]
    return "ok"


@contextlib.contextmanager
def opened(path: Path, flags: int = os.O_RDWR | os.O_CREAT) -> Iterator[int]:
    descriptor = os.open(path, flags)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def fsync(path: Path) -> None:
    with opened(path, os.O_RDONLY) as descriptor:
        os.fsync(descriptor)


def syncfs(path: Path) -> None:
    with opened(path, os.O_RDONLY) as descriptor:
        if LIBC.syncfs(descriptor):
            raise OSError(ctypes.get_errno(), "syncfs")


def start_writeback(descriptor: int) -> None:
    assert LIBC.sync_file_range(descriptor, ctypes.c_long(0), ctypes.c_long(0), SYNC_FILE_RANGE_WRITE) == 0


def durable(disk: LoopMount, name: str = "file", data: bytes = OLD) -> Path:
    path = disk.path / name
    path.write_bytes(data)
    fsync(path)
    fsync(disk.path)
    return path


def power_cut(disk: LoopMount) -> None:
    disk.cut_power()
    disk.remount()


def describe_append(data: bytes) -> str:
    """Requires `OLD`, and then at most `NEW`, in which any bytes may be zeros."""
    assert data.startswith(OLD), "fsynced data has changed"
    rest = data[len(OLD) :]
    assert len(rest) <= len(NEW) and set(rest) <= set(b"n\0"), "the file has data that was never written to it"
    return "all data" if rest == NEW else "the old length" if not rest else "zeros"


def free_bytes(disk: LoopMount) -> int:
    stat = os.statvfs(disk.path)
    return stat.f_bavail * stat.f_frsize


def fill(disk: LoopMount) -> None:
    """A file system gives back speculative allocations when it is full, so one attempt leaves some space."""
    for _ in range(3):
        disk.fill()
        syncfs(disk.path)


@assumption
def fdatasync_stores_data_and_length(disk: LoopMount) -> None:
    longer, shorter = durable(disk, "longer"), durable(disk, "shorter")
    with opened(longer) as descriptor:
        os.pwrite(descriptor, NEW, len(OLD))
        os.fdatasync(descriptor)
    with opened(shorter) as descriptor:
        os.ftruncate(descriptor, 100)
        os.fdatasync(descriptor)
    power_cut(disk)
    assert (longer.read_bytes(), shorter.read_bytes()) == (OLD + NEW, OLD[:100])


@assumption
def allocated_file_has_zeros_and_direct_writes(disk: LoopMount) -> None:
    durable(disk, "removed", NEW).unlink()
    path, block = durable(disk, data=b""), mmap.mmap(-1, BLOCK_BYTES)
    block.write(NEW[:BLOCK_BYTES])
    with opened(path, os.O_RDWR | os.O_DIRECT) as descriptor:
        os.posix_fallocate(descriptor, 0, 3 * BLOCK_BYTES)
        os.pwrite(descriptor, block, BLOCK_BYTES)
        os.fdatasync(descriptor)
    power_cut(disk)
    assert path.read_bytes() == bytes(BLOCK_BYTES) + NEW[:BLOCK_BYTES] + bytes(BLOCK_BYTES)


@assumption
def unsynced_append_leaves_a_part_or_zeros(disk: LoopMount) -> str:
    durable(disk, "removed", b"x" * len(NEW)).unlink()
    paths = [durable(disk, name) for name in ("cached", "written-back")]
    for path in paths:
        with opened(path) as descriptor:
            os.pwrite(descriptor, NEW, len(OLD))
            if path.name == "written-back":
                start_writeback(descriptor)
    # This commits the file system's journal, with any new lengths.
    durable(disk, "other")
    power_cut(disk)
    found = [describe_append(path.read_bytes()) for path in paths]
    if found[0] == "all data":
        raise InconclusiveError("the power cut lost nothing, so the tests of power cuts prove nothing")
    return f"{found[0]}; after a writeback, {found[1]}"


@assumption
def fsync_of_directory_stores_names(disk: LoopMount) -> None:
    removed, renamed = durable(disk, "removed"), durable(disk, "renamed")
    removed.unlink()
    renamed.rename(disk.path / "target")
    (disk.path / "directory").mkdir()
    (disk.path / "created").touch()
    fsync(disk.path)
    power_cut(disk)
    assert set(os.listdir(disk.path)) - {"lost+found"} == {"target", "directory", "created"}


@assumption
def rename_is_atomic(disk: LoopMount) -> str:
    target, source = durable(disk, "target"), durable(disk, "source", NEW)
    source.rename(target)
    power_cut(disk)
    found = (target.read_bytes(), source.exists() and source.read_bytes())
    assert found in [(OLD, NEW), (NEW, False)]
    return "undone" if source.exists() else "kept"


@assumption
def syncfs_stores_all_files_and_names(disk: LoopMount) -> None:
    path = disk.path / "directory" / "file"
    path.parent.mkdir()
    path.write_bytes(NEW)
    syncfs(disk.path)
    power_cut(disk)
    assert path.read_bytes() == NEW


@assumption
def kill_keeps_writes_and_releases_locks(disk: LoopMount) -> None:
    path = durable(disk)
    if (child := os.fork()) == 0:
        with opened(path) as descriptor:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            fcntl.lockf(descriptor, fcntl.LOCK_EX)
            os.pwrite(descriptor, NEW, len(OLD))
            signal.raise_signal(signal.SIGKILL)
    os.waitpid(child, 0)
    evict(path)
    with opened(path) as descriptor:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    assert path.read_bytes() == OLD + NEW


def after_failed_fsync(disk: LoopMount, errors: contextlib.AbstractContextManager[None]) -> Path:
    path = durable(disk)
    with opened(path) as descriptor:
        with errors:
            os.pwrite(descriptor, NEW, len(OLD))
            assert outcome(lambda: os.fdatasync(descriptor)) in ("EIO", "ENOSPC")
        os.fdatasync(descriptor)
    return path


@with_each_error
def later_fsync_succeeds_and_stores_nothing(disk: LoopMount, errors: contextlib.AbstractContextManager[None]) -> str:
    path = after_failed_fsync(disk, errors)
    fsync(path)
    if path.read_bytes() != OLD + NEW:
        raise InconclusiveError("the page cache does not have the data")
    power_cut(disk)
    found = describe_append(path.read_bytes())
    assert found != "all data", "the fault lost nothing, so the tests of failed fsyncs prove nothing"
    return found


@with_each_error
def evicted_data_of_failed_fsync_is_lost(disk: LoopMount, errors: contextlib.AbstractContextManager[None]) -> str:
    path = after_failed_fsync(disk, errors)
    evict(path)
    found = outcome(path.read_bytes)
    assert found in ("ok", "EIO")
    if found == "ok":
        assert path.stat().st_size == len(OLD + NEW)
        return describe_append(path.read_bytes())
    disk.remount()
    return f"EIO; after a new mount, {describe_append(path.read_bytes())}"


@with_each_error
def writing_again_stores_the_data(disk: LoopMount, errors: contextlib.AbstractContextManager[None]) -> None:
    path = after_failed_fsync(disk, errors)
    with opened(path) as descriptor:
        os.pwrite(descriptor, NEW, len(OLD))
        os.fdatasync(descriptor)
    power_cut(disk)
    assert path.read_bytes() == OLD + NEW


@with_each_error
def truncation_after_failed_fsync_is_stored(disk: LoopMount, errors: contextlib.AbstractContextManager[None]) -> None:
    path = durable(disk, data=OLD + OLD)
    with opened(path) as descriptor:
        with errors:
            os.ftruncate(descriptor, 2 * BLOCK_BYTES)
            os.pwrite(descriptor, NEW, 2 * BLOCK_BYTES)
            assert outcome(lambda: os.fdatasync(descriptor)) != "ok"
        os.ftruncate(descriptor, len(OLD))
        os.fdatasync(descriptor)
    power_cut(disk)
    assert path.read_bytes() == OLD


@with_each_error
def failed_writeback_is_reported_once(disk: LoopMount, errors: contextlib.AbstractContextManager[None]) -> None:
    """The process that wrote the data has closed the file before any fsync."""
    path = durable(disk)
    with errors, opened(path) as descriptor:
        os.pwrite(descriptor, NEW, len(OLD))
        start_writeback(descriptor)
        assert outcome(lambda: syncfs(disk.path)) != "ok"
    assert [outcome(lambda: fsync(path)) == "ok" for _ in range(2)] == [False, True]
    assert "ok" in [outcome(lambda: syncfs(disk.path)) for _ in range(2)]
    power_cut(disk)
    assert describe_append(path.read_bytes()) != "all data", "syncfs has written the data again"


@assumption
def full_disk_fails_the_write_and_not_the_fsync(disk: LoopMount) -> None:
    path = durable(disk, data=b"")
    spare = durable(disk, "spare", NEW)
    fill(disk)
    os.truncate(spare, 0)
    with opened(path) as descriptor:
        written = 0
        try:
            while True:
                written += os.write(descriptor, OLD)
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
        os.fdatasync(descriptor)
    power_cut(disk)
    assert written and path.read_bytes() == b"o" * written


@assumption
def overwrite_needs_no_space(disk: LoopMount) -> None:
    written, allocated = durable(disk, "written", bytes(len(NEW))), durable(disk, "allocated", b"")
    with opened(allocated) as descriptor:
        os.posix_fallocate(descriptor, 0, len(NEW))
    fill(disk)
    for path in (written, allocated):
        with opened(path) as descriptor:
            assert os.write(descriptor, NEW) == len(NEW)
            os.fdatasync(descriptor)
    power_cut(disk)
    assert written.read_bytes() == allocated.read_bytes() == NEW


@assumption
def full_disk_may_reject_new_names(disk: LoopMount) -> str:
    names = [durable(disk, str(number), b"") for number in range(41)]
    fill(disk)

    def first_error(call: Callable[[int], object]) -> str:
        results = (outcome(lambda: call(number)) for number in range(40))  # noqa: B023
        return next((result for result in results if result != "ok"), "ok")

    found = {
        "rename": first_error(lambda number: names[number].rename(disk.path / f"{number:r>250}")),
        "create": first_error(lambda number: (disk.path / f"{number:c>250}").touch()),
        "mkdir": first_error(lambda number: (disk.path / f"{number:d>250}").mkdir()),
        "rename over a file": outcome(lambda: names[-1].rename(next(disk.path.glob("r*"), names[0]))),
    }
    assert set(found.values()) <= {"ok", "ENOSPC"}, found
    fsync(disk.path)
    return ", ".join(f"{call} {result}" for call, result in found.items())


@assumption
def unlink_and_truncate_free_space_on_full_disk(disk: LoopMount) -> str:
    size = 4 << 20
    truncated, removed = durable(disk, "truncated", bytes(size)), durable(disk, "removed", bytes(size))
    (disk.path / "directory").mkdir()
    fill(disk)
    (disk.path / "directory").rmdir()
    os.truncate(truncated, 0)
    fsync(truncated)
    assert free_bytes(disk) > size // 2
    fill(disk)
    with opened(removed):
        removed.unlink()
        fsync(disk.path)
        assert free_bytes(disk) < size // 2, "an open file keeps its space"
    at_once = free_bytes(disk) > size // 2
    durable(disk, "new", NEW)
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while free_bytes(disk) < size // 2:
        assert time.monotonic() < deadline, "the space does not become free"
    return "statvfs shows it at once" if at_once else "statvfs shows it later"


@assumption
def lack_of_inodes_fails_only_creation(disk: LoopMount) -> None:
    path, removed = durable(disk), durable(disk, "removed")
    disk.take_inodes()
    assert free_bytes(disk) > 100 << 20
    assert outcome((disk.path / "new").touch) == outcome((disk.path / "new").mkdir) == "ENOSPC"
    with opened(path) as descriptor:
        os.pwrite(descriptor, NEW, len(OLD))
        os.fdatasync(descriptor)
    path.rename(disk.path / "renamed")
    removed.unlink()
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while outcome((disk.path / "new").touch) != "ok":
        assert time.monotonic() < deadline, "the inode does not become free"


@assumption
def read_only_file_system_fails_each_change(disk: LoopMount) -> None:
    path, new = durable(disk), disk.path / "new"
    with disk.read_only():
        changes: list[Callable[[], object]] = [
            lambda: path.write_bytes(NEW),
            new.touch,
            new.mkdir,
            path.unlink,
            lambda: path.rename(new),
        ]
        assert {outcome(change) for change in changes} == {"EROFS"}
        assert path.read_bytes() == OLD


@assumption
def failed_file_system_confirms_no_write(disk: LoopMount) -> str:
    path = durable(disk)
    with opened(path) as descriptor:
        os.pwrite(descriptor, NEW, len(OLD))
        disk.fail()
        found = [
            outcome(lambda: os.fdatasync(descriptor)),
            outcome(lambda: os.pwrite(descriptor, NEW, 0)),
            outcome(path.unlink),
        ]
    assert set(found) <= {"EROFS", "EIO"}, found
    disk.remount()
    return f"{found[0]}; after a new mount, {describe_append(path.read_bytes())}"


@assumption
def frozen_file_system_blocks_only_changes(disk: LoopMount) -> None:
    path = durable(disk)
    with opened(path, os.O_WRONLY | os.O_APPEND) as descriptor:
        with disk.frozen():
            writers = [subprocess.Popen(["printf", "n"], stdout=descriptor), subprocess.Popen(["mkdir", disk.path / "new"])]
            time.sleep(0.2)
            evict(path)
            assert path.read_bytes() == OLD and "new" not in os.listdir(disk.path)
            assert [writer.poll() for writer in writers] == [None, None]
        assert [writer.wait(TIMEOUT_SECONDS) for writer in writers] == [0, 0]
    assert path.read_bytes() == OLD + b"n"


def on_new_mount(test: Test, kind: str) -> str | None:
    """Repeats only a test that was inconclusive."""
    for _ in range(ATTEMPTS - 1):
        with private_mount(kind, DISK_MEBIBYTES) as disk, contextlib.suppress(InconclusiveError):
            return test(disk)
    with private_mount(kind, DISK_MEBIBYTES) as disk:
        return test(disk)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file_system", choices=list(MKFS))
    kind = parser.parse_args().file_system
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    failures = 0
    for name, test in TESTS.items():
        try:
            print(f"{name}: {on_new_mount(test, kind) or 'holds'}", flush=True)
        except (AssertionError, OSError):
            print(f"{name}: FAILED on {kind}\n{traceback.format_exc()}", flush=True)
            failures += 1
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
