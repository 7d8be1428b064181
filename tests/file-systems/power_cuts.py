"""Cuts the power of one broker and of its device, which loses and tears unflushed writes. Needs Linux and root."""

# The power cuts of the other scripts lose only the page cache. This script's device also has a volatile write
# cache, and needs /dev/fuse. It kills the broker during a random write or flush, and keeps a random part of
# the unflushed writes: sectors of 512 bytes, blocks or whole writes.
#
# The load has small and large batches and transactions, rolls segments, and makes the broker reuse journal
# files. After each cut, the broker must have every acknowledged record, and a read_committed consumer must
# get exactly the committed transactions. One restart in four has a further cut. Another has a temporarily
# unreadable sector in the journal or a segment, which must not make the broker truncate a log.
#
# Two controls run first, to show that the test can fail: the device must tear an unflushed write, and a topic
# without fsync must lose records. CI runs four cuts on ext4. --file-system xfs selects XFS, --set changes a
# broker setting, and --keep DIR saves the broker's files after a failure.

import argparse
import collections
import contextlib
import mmap
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from loop_mount import BLOCK_BYTES, run
from lossy_device import SECTOR_BYTES, Cut
from lossy_mount import LossyMount, lossy_mount
from node import SMALL_FILES, UNBUFFERED, Node, buffered
from segment_files import acknowledged_but_not_in_segments, journal_files, segments
from transactions import TRANSACTION_PARTITIONS, Transactions
from wire import TIMEOUT_SECONDS, Connection
from workload import PARTITIONS, Ledger, LostRecordsError, Producer, producer_for

DISK_MEBIBYTES = 1024
# Each check reads all records, so the test starts again on a new file system after this many cuts.
CUTS_PER_DISK = 4
SETTINGS = [*SMALL_FILES, "transaction.state.log.num.partitions=2"]
# A run of at least `CUTS_PER_DISK` cuts fails if one of these counts is zero.
REQUIRED = ["rolls", "large batches", "commits", "aborts", "reused journal files", "records only in the journal"]


class Fixture:
    """One broker on one file system, and what its clients expect."""

    def __init__(self, node: Node, disk: LossyMount, seed: int, settings: list[str]) -> None:
        self.node = node
        self.disk = disk
        self.random = random.Random(seed)
        self.ledger = Ledger(seed)
        self.transactions = Transactions(seed)
        self.extra_settings = settings
        self.counts: collections.Counter[str] = collections.Counter()

    def settings(self) -> list[str]:
        return SETTINGS + self.random.choice([UNBUFFERED, buffered(1), []]) + self.extra_settings

    def create_topic(self, configs: dict[str, str]) -> None:
        self.node.start(self.settings())
        with Connection(self.node.port) as connection:
            connection.create_topic(TRANSACTION_PARTITIONS.stop, configs=configs)
        self.check()

    def check(self) -> None:
        self.ledger.check(self.node.port)
        self.transactions.check(self.node.port)

    def restart(self) -> None:
        self.node.start(self.settings())
        self.check()

    def schedule_cut(self) -> None:
        self.disk.schedule_random(self.random, self.node.process.pid, {"write": 200, "flush": 30})

    def reboot_after_cut(self) -> None:
        self.disk.wait_for_cut()
        code = self.node.process.wait(TIMEOUT_SECONDS)
        assert code == -signal.SIGKILL, f"the broker exited with code {code} before the cut"
        self.disk.remount()

    def cut_under_load(self, waits_for_reuse: bool) -> None:
        with producer_for(self.ledger, self.node.port) as producer, Connection(self.node.port) as connection:
            steps = self.transactions.steps(connection)
            self.load(producer, steps, waits_for_reuse)
            self.schedule_cut()
            with contextlib.suppress(ConnectionError):
                for _ in steps:
                    producer.step()
            # The responses that are still in the sockets were sent closest to the cut.
            with contextlib.suppress(ConnectionError):
                next(steps, None)
            for partition, in_flight in enumerate(producer.in_flight):
                with contextlib.suppress(ConnectionError):
                    while in_flight:
                        producer.read(partition)
            assert not producer.errors, f"produce requests got these error codes: {dict(producer.errors)}"
        self.reboot_after_cut()
        self.counts["records only in the journal"] += acknowledged_but_not_in_segments(self.node, self.ledger)

    def load(self, producer: Producer, steps: Iterator[None], waits_for_reuse: bool) -> None:
        """Produces for a random time, which starts at the first reuse of a journal file with `waits_for_reuse`."""
        files: set[tuple[int, str]] = set()
        reused, seconds = 0, self.random.uniform(0, 0.3)
        end, deadline = time.monotonic() + seconds, time.monotonic() + TIMEOUT_SECONDS
        while (waits := waits_for_reuse and not reused) or time.monotonic() < end:
            assert time.monotonic() < deadline, "the broker reuses no journal file"
            for _ in range(20):
                producer.step()
                next(steps)
            files |= journal_files(self.node)
            reused = len(files) - len({inode for inode, _ in files})
            if waits:
                end = time.monotonic() + seconds
        self.counts["reused journal files"] += reused

    def cut_during_start(self) -> None:
        self.node.spawn(self.settings(), shards=2)
        self.schedule_cut()
        self.reboot_after_cut()
        self.counts["further cuts during a start"] += 1

    def start_with_bad_sector(self) -> None:
        """The broker may exit or keep a partition offline, but must not truncate records that it cannot read."""
        files = self.random.choice([sorted(self.node.data.glob("*.journal")), segments(self.node, 0)[-2:]])
        if not (files := [file for file in files if file.stat().st_size]):
            return
        file = self.random.choice(files)
        with self.disk.bad_sector(file, self.random.randrange(file.stat().st_size)):
            self.node.spawn(self.settings(), shards=2)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.node.process.wait(0.5)
            with contextlib.suppress(ConnectionError, TimeoutError), Connection(self.node.port, 1) as connection:
                for partition in range(PARTITIONS):
                    if (end := connection.end_offset(partition)) is not None:
                        self.ledger.check_end(partition, end)
            self.node.kill()

    def summary(self) -> dict[str, int]:
        serials = [serial for required in self.ledger.required for serial in required.values()]
        return {
            "records": len(serials),
            "large batches": sum(self.ledger.sent[serial][1] in self.ledger.large for serial in serials),
            "rolls": len(segments(self.node)) - TRANSACTION_PARTITIONS.stop,
            "commits": self.transactions.committed.count(True),
            "aborts": self.transactions.committed.count(False),
            **self.counts,
            **self.disk.counts(),
        }


def control_of_device(disk: LossyMount) -> None:
    """The device must keep a flushed write, and tear the blocks of a completed write that was not flushed."""
    path, length = disk.path / "control", 16 * BLOCK_BYTES
    path.write_bytes(b"a" * length)
    run("sync", "--file-system", path)
    with open(os.open(path, os.O_WRONLY | os.O_DIRECT), "wb", buffering=0) as file, mmap.mmap(-1, length) as aligned:
        aligned.write(b"b" * length)
        disk.schedule(Cut("flush", 1, 0.5, SECTOR_BYTES, None))
        file.write(aligned)
        with contextlib.suppress(OSError):
            os.fdatasync(file)
    disk.wait_for_cut()
    disk.remount()
    data = path.read_bytes()
    assert set(data) == set(b"ab"), "the device lost a flushed write, or did not tear an unflushed one"
    assert any(len(set(data[at : at + BLOCK_BYTES])) > 1 for at in range(0, length, BLOCK_BYTES)), "no block is torn"


def control_without_fsync(fixture: Fixture) -> None:
    """The same load and check must find a loss in a topic that the broker does not fsync."""
    fixture.create_topic({"flush.messages": str(2**63 - 1)})
    with producer_for(fixture.ledger, fixture.node.port) as producer:
        producer.run_for(0)
        producer.drain()
    fixture.cut_under_load(waits_for_reuse=False)
    try:
        fixture.restart()
    except LostRecordsError as error:
        print(f"Control: a topic without fsync loses records ({error}).", flush=True)
    else:
        raise AssertionError("a topic without fsync lost no record, so the test proves nothing")


def cut_repeatedly(fixture: Fixture, cuts: int) -> None:
    fixture.create_topic({})
    for number in range(cuts):
        fixture.cut_under_load(waits_for_reuse=number % 2 == 1)
        if number % 4 == 1:
            fixture.cut_during_start()
        elif number % 4 == 3:
            fixture.start_with_bad_sector()
        fixture.restart()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--cuts", type=int, default=CUTS_PER_DISK, help="the number of power cuts under load")
    parser.add_argument("--file-system", choices=["ext4", "xfs"], default="ext4")
    parser.add_argument("--seed", type=int, default=0, help="chooses the batches and the faults, but not the timing")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a broker setting")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="gets the broker's files and output after a failure")
    args = parser.parse_args()
    # Unmounts the file system and kills the broker also after SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))

    @contextlib.contextmanager
    def new_fixture(seed: int) -> Iterator[Fixture]:
        with lossy_mount(args.file_system, DISK_MEBIBYTES, seed) as disk:
            try:
                with Node(args.binary, args.port, disk) as node:
                    yield Fixture(node, disk, seed, args.set)
            except Exception:
                print(f"This file system's faults are those of --seed {seed}.", file=sys.stderr)
                if args.keep:
                    args.keep.mkdir(parents=True, exist_ok=True)
                    disk.remount()
                    run("cp", "-r", node.output, node.data, args.keep)
                raise

    with new_fixture(args.seed) as fixture:
        control_of_device(fixture.disk)
        control_without_fsync(fixture)
    counts: collections.Counter[str] = collections.Counter()
    for done in range(0, args.cuts, CUTS_PER_DISK):
        cuts = min(CUTS_PER_DISK, args.cuts - done)
        with new_fixture(args.seed + done) as fixture:
            cut_repeatedly(fixture, cuts)
            counts.update(fixture.summary())
        print(f"{done + cuts} power cuts lost no acknowledged record or commit.", flush=True)
    print("; ".join(f"{name}: {count}" for name, count in counts.items()))
    missing = [name for name in REQUIRED if not counts[name]]
    assert args.cuts < CUTS_PER_DISK or not missing, f"the load had no {', '.join(missing)}"


if __name__ == "__main__":
    main()
