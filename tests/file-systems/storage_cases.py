"""Gives a single node corrupt files, misleading reports of free space, or a symbolic link. Needs Linux and root."""

# Each case names what the node must do:
#
# - changed-record: fail the fetch of a batch that the scrub has found corrupt, and serve the other batches.
# - changed-commit: not load a committed offset in which a bit has changed.
# - full-compacted-log: roll and compact an active segment that has filled the disk.
# - xfs-preallocation: use the space that XFS has preallocated before it rejects records.
# - unknown-size: not report a full disk if the file system reports a size of 0.
# - unreadable-optional-files: start with a bad sector in .tidemark-boot or replication-offset-checkpoint.
# - unreadable-checkpoints: exit at a bad sector in the recovery points or log start offsets, and name the
#   file to remove.
# - corrupt-directory: start with a corrupt block in a partition's directory, serve the other partitions, and
#   replace that log after an unclean election.
# - symbolic-link: remove a link to a partition's directory when the topic is deleted.
#
# The two cases with bad sectors need /dev/fuse.

import argparse
import contextlib
import functools
import json
import os
import re
import signal
import struct
import sys
import time
from collections.abc import Callable
from pathlib import Path

from full_disk import cli, page, wait_until
from loop_mount import LoopMount, private_ext4, private_mount, run
from lossy_mount import LossyMount, lossy_mount
from node import SMALL_FILES, UNBUFFERED, Node
from numbered_records import (
    assert_read_fails,
    change_bit,
    corrupt,
    eventually,
    expect_range,
    write,
)
from segment_files import segment_sizes
from wire import (
    CORRUPT_MESSAGE,
    KAFKA_STORAGE_ERROR,
    TIMEOUT_SECONDS,
    TOPIC,
    BatchTemplate,
    Connection,
    UnavailableError,
    serial_of,
)
from workload import wait_for_end_offset

# The journal would free its space some seconds after the disk has become full.
NO_JOURNAL = [*UNBUFFERED, "tidemark.journal.bytes=0"]
# The disk counts as full once the broker has rejected all records for this long.
REJECTED_SECONDS = 2
UNUSABLE_DIRECTORY_EXIT_CODE = 4


def start_with_records(node: Node, settings: list[str], records: int, partitions: int = 1) -> None:
    node.start(settings)
    with Connection(node.port) as connection:
        connection.create_topic(partitions)
    for partition in range(partitions):
        write(node, range(records), partition)


def has_logged(node: Node, pattern: str) -> bool:
    return bool(re.search(pattern, node.output.read_text()))


def changed_record(node: Node) -> None:
    """Once the scrub has found a corrupt batch, the only replica serves the batches around it, but not that one."""
    start_with_records(node, SMALL_FILES, 120)
    assert node.terminate() == 0
    corrupt(node, 70)
    node.start([*SMALL_FILES, "tidemark.scrub.interval.ms=1000"])
    wait_until("the scrub finds the corruption", lambda: has_logged(node, f"ERROR .*corrupt.*{TOPIC}-0"))
    eventually(lambda: assert_read_fails(node, 70, CORRUPT_MESSAGE))
    expect_range(node, range(70))
    expect_range(node, range(71, 120))
    with Connection(node.port) as connection:
        assert len(list(connection.fetch(0, 69))) == 1, "a fetch continues into or beyond the corrupt batch"
    assert f"{TOPIC}-0 is corrupt" in cli(node, "status", code=1)


def changed_commit(node: Node) -> None:
    """One bit changes the committed offset 77 to 333, in a batch that the start of the node does not read."""
    settings = ["offsets.topic.num.partitions=1"]
    start_with_records(node, settings, 1)
    with Connection(node.port) as connection:
        eventually(lambda: connection.coordinator_port("changed"))
        eventually(lambda: connection.committed("changed", [0]))
        for group, offset in [("changed", 77), *[("other", 1)] * 200]:
            connection.send_commit(group, 0, offset)
            assert connection.read_commit() == 0
    assert node.terminate() == 0
    [segment] = node.data.glob("__consumer_offsets-0/*.log")
    change_bit(segment, segment.read_bytes().index(struct.pack(">q", 77)) + 6)
    node.start(settings)

    def is_reported() -> bool:
        found = has_logged(node, "ERROR .*corrupt.*__consumer_offsets-0")
        with contextlib.suppress(UnavailableError), Connection(node.port) as connection:
            raise AssertionError(f"the coordinator returns the offsets {connection.committed('changed', [0])}")
        return found

    wait_until("the broker logs the corruption", is_reported)
    eventually(lambda: cli(node, "status", code=1))
    assert is_reported()
    expect_range(node, range(1))


def fill(node: Node, partitions: int, batch: Callable[[int], bytes]) -> int:
    """Appends to all partitions until the disk is full. `batch` gets the number of accepted requests, which this returns."""
    with Connection(node.port) as connection:
        for partition in range(partitions):
            wait_for_end_offset(connection, partition)
        accepted, accepted_at = 0, time.monotonic()
        while time.monotonic() < accepted_at + REJECTED_SECONDS:
            connection.send_produce(range(partitions), batch(accepted))
            errors = {error for error, _ in connection.read_produce()}
            assert errors <= {0, KAFKA_STORAGE_ERROR}, f"a produce request gets the errors {errors}"
            if 0 in errors:
                accepted, accepted_at = accepted + 1, time.monotonic()
            else:
                time.sleep(0.05)
    return accepted


def full_compacted_log(node: Node) -> None:
    """The broker must roll the active segment without an append, to compact it."""
    templates = [BatchTemplate(bytes(100_000), int(time.time() * 1000), key=b"%d" % key) for key in range(5)]
    node.start([*NO_JOURNAL, "log.cleaner.backoff.ms=500"])
    with Connection(node.port) as connection:
        connection.create_topic(1, configs={"cleanup.policy": "compact"})
        end = fill(node, 1, lambda serial: templates[serial % len(templates)].build(serial))
        assert "disk full" in cli(node, "status", code=1) and len(segment_sizes(node)) == 1
        # With this config from the start, an append could roll the segment on a slow machine.
        cli(node, f"configs set --topic {TOPIC} max.compaction.lag.ms=1000")
        wait_until("compaction has freed the disk", lambda: "disk full" not in page(node, "/ready"))
        serials = [serial_of(batch) for batch in connection.batches(0, end, allows_gaps=True)]
        assert serials == list(range(end - len(templates), end)), f"of {end} records, the log has {serials}"
        connection.send_produce([0], templates[0].build(end))
        assert connection.read_produce() == [(0, end)]
    eventually(lambda: cli(node, "status"))


def xfs_preallocation(node: Node) -> None:
    """XFS allocates blocks beyond the end of a growing file. A new mount frees them, which must not gain much space."""
    partitions, template = 12, BatchTemplate(bytes(300_000), int(time.time() * 1000))
    start_with_records(node, NO_JOURNAL, 0, partitions)
    preallocated = []

    def batch(serial: int) -> bytes:
        preallocated.append(sum(file.stat().st_blocks * 512 - size for file, size in segment_sizes(node).items()))
        # The broker must measure the free space before a write finds none, because XFS then frees the blocks by itself.
        time.sleep(0.05)
        return template.build(serial)

    fill(node, partitions, batch)
    first = sum(segment_sizes(node).values())
    assert max(preallocated) > first * 0.05, "XFS has preallocated too little, so the test proves nothing"
    assert node.terminate() == 0
    node.disk.remount()
    node.start(NO_JOURNAL)
    fill(node, partitions, batch)
    second = sum(segment_sizes(node).values())
    result = f"The broker rejects records at {first >> 20} MiB, and after a new mount at {second >> 20} MiB."
    assert second < first * 1.05, result
    print(result)


def unknown_size(node: Node) -> None:
    """A tmpfs without a limit reports 0 blocks."""
    node.data.mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=0", "none", node.data)
    assert os.statvfs(node.data).f_blocks == 0
    start_with_records(node, [], 10)
    expect_range(node, range(10))
    for command in ("status", "cluster log-dirs"):
        output = cli(node, command)
        assert not re.search("disk (almost )?full", output), output
    assert page(node, "/ready") == "200 ready\n"


def bad_first_sector(node: Node, name: str) -> contextlib.AbstractContextManager[None]:
    assert isinstance(node.disk, LossyMount)
    run("sync", "--file-system", node.data)
    return node.disk.bad_sector(node.data / name, 0)


def unreadable_optional_files(node: Node) -> None:
    """The node starts without these files, and has all records."""
    assert isinstance(node.disk, LossyMount)
    start_with_records(node, SMALL_FILES, 10)
    for end, (name, stop) in enumerate([("replication-offset-checkpoint", node.terminate), (".tidemark-boot", node.kill)], 10):
        assert not stop(), "the broker does not stop with code 0"
        before = node.disk.counts()
        with bad_first_sector(node, name):
            node.start(SMALL_FILES)
            write(node, [end])
            expect_range(node, range(end + 1))
            eventually(lambda: cli(node, "status"))
        assert node.disk.counts() != before, f"the broker has not read {name}, so the test proves nothing"


def unreadable_checkpoints(node: Node) -> None:
    """These files stop the start until the operator removes them, and the error says so."""
    start_with_records(node, SMALL_FILES, 10)
    for name in ("recovery-point-offset-checkpoint", "log-start-offset-checkpoint"):
        assert node.terminate() == 0
        with bad_first_sector(node, name):
            node.spawn(SMALL_FILES, shards=2)
            assert node.process.wait(TIMEOUT_SECONDS) == UNUSABLE_DIRECTORY_EXIT_CODE
            assert has_logged(node, f"{name}.*remove it"), f"the error does not say to remove {name}"
            (node.data / name).unlink()
            node.start(SMALL_FILES)
            expect_range(node, range(10))


def corrupt_directory(node: Node) -> None:
    """The directory of partition 1 has a corrupt block. The node serves the others, also after a further kill."""
    start_with_records(node, SMALL_FILES, 10, partitions=3)
    assert node.terminate() == 0
    run("umount", node.disk.path)
    # This is the default of ext4. The other tests' file systems become read-only after an error.
    run("tune2fs", "-e", "continue", node.disk.image)
    run("debugfs", "-w", "-R", f"zap_block -f /data/{TOPIC}-1 -p 0x55 0", node.disk.image)
    node.disk.mount()
    assert not os.access(node.data / f"{TOPIC}-1" / "partition.metadata", os.R_OK), "the directory is still readable"

    def check_status() -> None:
        status = json.loads(cli(node, "status --output json", code=1))
        assert [one["partition"] for one in status["unhealthy_partitions"]] == [1], status

    for end, stop in enumerate((node.kill, node.terminate), 10):
        node.start(SMALL_FILES)
        for partition in (0, 2):
            write(node, [end], partition)
            expect_range(node, range(end + 1), partition)
        eventually(check_status)
        wait_until("the broker logs the directory", lambda: has_logged(node, f"(WARN|ERROR) .*{TOPIC}-1"))
        with Connection(node.port) as connection:
            assert connection.end_offset(1) is None, "the broker serves the unreadable partition"
        node.assert_running()
        assert not stop(), "the broker does not stop with code 0"

    # The broker's error recommends this election.
    node.start(SMALL_FILES)
    with Connection(node.port) as connection:
        wait_until("the partition has no leader", lambda: connection.partitions()[TOPIC, 1].leader < 0)
    cli(node, f"cluster elect-leaders --unclean --topic {TOPIC}:1")
    write(node, range(3), partition=1)
    expect_range(node, range(3), partition=1)
    eventually(lambda: cli(node, "status"))
    assert any(node.data.glob(f"{TOPIC}-1.*-stray")), "the broker has not kept the corrupt directory"


def symbolic_link(node: Node) -> None:
    """An operator has moved a partition's directory, and left a link. The deletion of the topic removes that link."""
    settings = [*SMALL_FILES, "log.segment.delete.delay.ms=0"]
    start_with_records(node, settings, 10)
    assert node.terminate() == 0
    link = node.data / f"{TOPIC}-0"
    link.symlink_to(link.rename(node.disk.path / "moved"))
    node.start(settings)
    expect_range(node, range(10))
    cli(node, f"topics delete {TOPIC}")
    wait_until("the link is removed", lambda: not any(name.startswith(TOPIC) for name in os.listdir(node.data)))
    assert not has_logged(node, "Not a directory")
    cli(node, "status")


EXT4 = functools.partial(private_ext4, 64)
EXT4_WITH_BAD_SECTORS = functools.partial(lossy_mount, "ext4", 64, 0)
CASES: dict[str, tuple[Callable[[Node], None], Callable[[], contextlib.AbstractContextManager[LoopMount]]]] = {
    "changed-record": (changed_record, EXT4),
    "changed-commit": (changed_commit, EXT4),
    "full-compacted-log": (full_compacted_log, EXT4),
    "xfs-preallocation": (xfs_preallocation, functools.partial(private_mount, "xfs", 600)),
    "unknown-size": (unknown_size, EXT4),
    "unreadable-optional-files": (unreadable_optional_files, EXT4_WITH_BAD_SECTORS),
    "unreadable-checkpoints": (unreadable_checkpoints, EXT4_WITH_BAD_SECTORS),
    "corrupt-directory": (corrupt_directory, EXT4),
    "symbolic-link": (symbolic_link, EXT4),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case", choices=CASES)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--port", type=int, required=True)
    args = parser.parse_args()
    # Unmounts the file system and kills the broker also after SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    case, mount = CASES[args.case]
    with mount() as disk, Node(args.binary, args.port, disk) as node:
        case(node)


if __name__ == "__main__":
    main()
