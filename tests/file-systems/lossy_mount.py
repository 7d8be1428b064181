"""An ext4 or XFS file system on the device of `lossy_device.py`. Needs root and /dev/fuse."""

import contextlib
import dataclasses
import fcntl
import json
import random
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import lossy_device
from loop_mount import BLOCK_BYTES, MKFS, LoopMount, private_directory, run
from lossy_device import SECTOR_BYTES, WRITE_BYTES_MAX

FIBMAP = 1
# The checksum of ext4's superblock covers two sectors, so a tear between them would need a run of e2fsck.
MKFS_OPTIONS = {"ext4": ["-O", "^metadata_csum"], "xfs": []}


class LossyMount(LoopMount):
    """The mounted file system. `lossy_mount` creates it."""

    def __init__(self, server: subprocess.Popen[str], image: Path, path: Path, kind: str) -> None:
        self.server = server
        # The server responds once it has mounted the image.
        self._call("state")
        run(*MKFS[kind].split(), *MKFS_OPTIONS[kind], image)
        super().__init__(image, path, kind)

    def _call(self, *command: object) -> dict[str, Any]:
        assert self.server.stdin and self.server.stdout
        print(json.dumps(command), file=self.server.stdin, flush=True)
        if not (line := self.server.stdout.readline()):
            raise RuntimeError("lossy_device.py has exited")
        return json.loads(line)

    def mount(self) -> None:
        self._call("power-on")
        super().mount()
        # An earlier user of the loop device may have turned its flushes off.
        cache = Path("/sys/block", self._device(), "queue/write_cache")
        if cache.read_text().strip() != "write back":
            cache.write_text("write back")

    def schedule(self, cut: lossy_device.Cut) -> None:
        self._call("cut", dataclasses.asdict(cut))

    def schedule_random(self, rng: random.Random, pid: int, counts_max: dict[str, int]) -> None:
        """Schedules a cut during one of the next requests of a kind, and a random loss."""
        request, count_max = rng.choice(list(counts_max.items()))
        survival = rng.choice([0, 0.1, 0.5, 0.9, 0.99])
        unit = rng.choice([SECTOR_BYTES, SECTOR_BYTES, BLOCK_BYTES, WRITE_BYTES_MAX])
        self.schedule(lossy_device.Cut(request, rng.randint(1, count_max), survival, unit, pid))

    def delay_flushes(self, seconds: float) -> None:
        self._call("flush-seconds", seconds)

    def wait_for_cut(self) -> None:
        """After the cut, all requests fail until `remount`."""
        while self._call("state")["has_power"]:
            time.sleep(0.005)

    def counts(self) -> dict[str, int]:
        """How often each kind of fault has happened."""
        return self._call("state")["counts"]

    @contextlib.contextmanager
    def bad_sector(self, file: Path, position: int) -> Iterator[None]:
        """Fails the reads of the sector that has this position of the file, unless the file has a hole there."""
        with file.open("rb") as opened:
            (block,) = struct.unpack("i", fcntl.ioctl(opened, FIBMAP, struct.pack("i", position // BLOCK_BYTES)))
        self.evict()
        self._call("bad-sectors", [block * BLOCK_BYTES + position % BLOCK_BYTES] if block else [])
        try:
            yield
        finally:
            self._call("bad-sectors", [])


@contextlib.contextmanager
def lossy_mount(kind: str, mebibytes: int, seed: int) -> Iterator[LossyMount]:
    """Like `private_mount`."""
    with private_directory() as top:
        image, path = top / "image", top / "fs"
        image.touch()
        path.mkdir()
        command = [sys.executable, "-B", lossy_device.__file__, str(image), str(mebibytes << 20), str(seed)]
        # The server exits when its standard input closes, and not at Ctrl-C.
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True) as server:
            yield LossyMount(server, image, path, kind)
            run("umount", path)
