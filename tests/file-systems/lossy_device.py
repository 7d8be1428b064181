"""Serves the backing file of a loop device through FUSE, with a volatile write cache and bad sectors.

Usage: lossy_device.py FILE BYTES SEED. The program mounts itself on FILE. Each line of standard input is a JSON array
with the name and the arguments of a command of `Device`, and gets one line of JSON. `lossy_mount.py` is the client.
"""

import collections
import contextlib
import ctypes
import errno
import json
import mmap
import os
import random
import select
import signal
import struct
import sys
import time
from dataclasses import dataclass

from loop_mount import BLOCK_BYTES, LIBC

SECTOR_BYTES = 512
WRITE_BYTES_MAX = 1 << 20
# A scheduled cut happens after this time, even if the device has had too few requests.
CUT_TIMEOUT_SECONDS = 0.5

# From linux/fuse.h, protocol 7.31.
FORGET, GETATTR, SETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC = 2, 3, 4, 14, 15, 16, 17, 18, 20
FLUSH, INIT, INTERRUPT, BATCH_FORGET = 25, 26, 36, 42
BIG_WRITES, MAX_PAGES, FOPEN_DIRECT_IO = 1 << 5, 1 << 22, 1
IN_HEADER_BYTES, WRITE_IN_BYTES, OUT_HEADER_BYTES = 40, 40, 16


@dataclass
class Cut:
    # The power fails during the `count`th further request of this kind, which is "write" or "flush".
    request: str
    count: int
    # The probability with which each `unit` of bytes of an unflushed write survives.
    survival: float
    unit: int
    # The process that loses power together with the device.
    pid: int | None


class Device:
    def __init__(self, size: int, seed: int) -> None:
        self.data = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE)
        self.random = random.Random(seed)
        # The position, the old bytes and the new bytes of each write since the last flush.
        self.unflushed: list[tuple[int, bytes, bytes]] = []
        self.has_power = True
        self.cut: Cut | None = None
        self.cut_deadline = self.flush_seconds = 0.0
        self.bad_sectors: list[int] = []
        self.counts: collections.Counter[str] = collections.Counter()

    def read(self, position: int, length: int) -> bytes:
        self.require_power()
        if any(position <= bad < position + length for bad in self.bad_sectors):
            self.counts["reads of bad sectors"] += 1
            raise OSError(errno.EIO, "bad sector")
        return self.data[position : position + length]

    def write(self, position: int, new: bytes) -> None:
        self.require_power()
        end = position + len(new)
        self.unflushed.append((position, self.data[position:end], new))
        self.data[position:end] = new
        # A disk replaces a bad sector when it is written.
        self.bad_sectors = [bad for bad in self.bad_sectors if not position <= bad < end]
        self.count_request("write")

    def flush(self) -> None:
        if self.flush_seconds:
            time.sleep(self.flush_seconds)
        self.count_request("flush")
        self.unflushed.clear()

    def require_power(self) -> None:
        if not self.has_power:
            raise OSError(errno.EIO, "no power")

    def count_request(self, request: str) -> None:
        if self.cut and self.cut.request == request:
            self.cut.count -= 1
            if self.cut.count == 0:
                self.lose_power(self.cut, f"cuts during a {request}")
        self.require_power()

    def lose_power(self, cut: Cut, counter: str) -> None:
        # The process gets the signal before any request fails, so it has sent all its responses before the cut.
        if cut.pid:
            with contextlib.suppress(ProcessLookupError):
                os.kill(cut.pid, signal.SIGKILL)
        for position, old, _ in reversed(self.unflushed):
            self.data[position : position + len(old)] = old
        for position, _, new in self.unflushed:
            starts = range(0, len(new), cut.unit)
            kept = [start for start in starts if self.random.random() < cut.survival]
            for start in kept:
                part = new[start : start + cut.unit]
                self.data[position + start : position + start + len(part)] = part
            if len(kept) < len(starts):
                self.counts["torn writes" if kept else "lost writes"] += 1
        self.unflushed.clear()
        self.counts[counter] += 1
        self.cut, self.has_power = None, False

    def execute(self, line: str) -> dict[str, object]:
        """Executes a command, and returns the state."""
        match json.loads(line):
            case ["cut", fields]:
                self.cut, self.cut_deadline = Cut(**fields), time.monotonic() + CUT_TIMEOUT_SECONDS
            case ["power-on"]:
                self.has_power = True
            case ["flush-seconds", seconds]:
                self.flush_seconds = seconds
            case ["bad-sectors", positions]:
                self.bad_sectors = positions
            case other:
                assert other == ["state"], f"unknown command {other}"
        return {"has_power": self.has_power, "counts": self.counts}


def response_body(device: Device, opcode: int, body: bytes) -> bytes:
    if opcode in (READ, WRITE):
        _, position, length = struct.unpack_from("QQI", body)
        if opcode == READ:
            return device.read(position, length)
        device.write(position, body[WRITE_IN_BYTES : WRITE_IN_BYTES + length])
        return struct.pack("II", length, 0)
    if opcode == FSYNC:
        device.flush()
        return b""
    size, pages = len(device.data), WRITE_BYTES_MAX // mmap.PAGESIZE
    attributes = struct.pack("Q8x3Q36xII12xI4x", 1000, 1, size, size // SECTOR_BYTES, 0o100600, 1, BLOCK_BYTES)
    constant = {
        INIT: struct.pack("IIIIHHIIH34x", 7, 31, 0, BIG_WRITES | MAX_PAGES, 16, 12, WRITE_BYTES_MAX, 1, pages),
        GETATTR: attributes,
        SETATTR: attributes,
        OPEN: struct.pack("QI4x", 1, FOPEN_DIRECT_IO),
        STATFS: struct.pack("40x3I28x", BLOCK_BYTES, 255, BLOCK_BYTES),
        # FUSE's FLUSH is the close of a descriptor.
        FLUSH: b"",
        RELEASE: b"",
    }
    if opcode not in constant:
        raise OSError(errno.ENOSYS, "unsupported request")
    return constant[opcode]


def respond(device: Device, fuse: int, request: bytes) -> None:
    _, opcode, unique = struct.unpack_from("IIQ", request)
    if opcode in (FORGET, BATCH_FORGET, INTERRUPT):
        return
    try:
        code, body = 0, response_body(device, opcode, request[IN_HEADER_BYTES:])
    except OSError as error:
        code, body = error.args[0], b""
    # The kernel no longer knows a request that was interrupted.
    with contextlib.suppress(FileNotFoundError):
        os.write(fuse, struct.pack("IiQ", OUT_HEADER_BYTES + len(body), -code, unique) + body)


def main() -> None:
    path, size, seed = sys.argv[1:]
    device, buffer = Device(int(size), int(seed)), memoryview(bytearray(2 * WRITE_BYTES_MAX))
    # Closing the descriptor fails all further requests, so the unmount at the exit cannot wait for this process.
    with open("/dev/fuse", "r+b", buffering=0) as fuse:
        options = f"fd={fuse.fileno()},rootmode=100000,user_id=0,group_id=0,allow_other"
        if LIBC.mount(b"lossy", path.encode(), b"fuse", 0, options.encode()) != 0:
            raise OSError(ctypes.get_errno(), f"cannot mount {path}")
        while True:
            readable = select.select([fuse.fileno(), 0], [], [], 0.05)[0]
            if device.cut and time.monotonic() > device.cut_deadline:
                device.lose_power(device.cut, "cuts between requests")
            if 0 in readable:
                if not (line := sys.stdin.readline()):
                    return
                print(json.dumps(device.execute(line)), flush=True)
            elif readable:
                respond(device, fuse.fileno(), bytes(buffer[: fuse.readinto(buffer)]))


if __name__ == "__main__":
    main()
