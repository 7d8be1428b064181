"""Faults of a node's device, file system and descriptors.

Each function injects a fault, requires the broker's reaction, ends the fault and waits for the cluster to recover.
It returns what it observed, or None if the fault had no effect.
"""

import contextlib
import random
import resource
from collections.abc import Callable, Iterator
from pathlib import Path

from cluster import LAG_SECONDS, Cluster, Member
from segment_files import acknowledged_but_not_in_segments
from wire import KAFKA_STORAGE_ERROR, Connection
from workload import PARTITIONS

# Patterns for a node's output.
UNREADABLE = "cannot read a log"
DISK_FULL = "disk (is )?full"
CORRUPT = "corrupt"
# The kernel's error. It is usually EIO, ENOSPC or EROFS, but ext4 returns ENOMEM for a directory beyond the device's end.
DEVICE_ERROR = r"\(os error \d+\)"
TOO_MANY_FILES = "too many (open files|files)"

# A rate that soon rolls a segment and needs new blocks.
HIGH_BYTES_PER_SECOND = 4 << 20


@contextlib.contextmanager
def high_rate(cluster: Cluster) -> Iterator[None]:
    before = cluster.producer.bytes_per_second
    cluster.producer.bytes_per_second = max(before, HIGH_BYTES_PER_SECOND)
    try:
        yield
    finally:
        cluster.producer.bytes_per_second = before


def forbid(node: Member, pattern: str) -> None:
    line = node.logged(pattern)
    assert not line, f"node {node.id} reports the wrong cause: {line}"


def recover_from_errors(cluster: Cluster, node: Member) -> None:
    """The file system can fail, or become unable to read a file, also some time later. The machine is then rebooted."""
    reboots = 0

    def reboot_if_failed() -> None:
        nonlocal reboots
        # The error shows only when the kernel evicts the block, which it may do at any time.
        is_unreadable = UNREADABLE in node.output_since(node.process_mark) and node.disk.has_unreadable_file()
        if is_unreadable or node.disk.has_failed():
            cluster.stop(node, "kill")
            cluster.note(f"node {node.id} is rebooted, because its file system has failed")
            node.reboot()
            reboots += 1
            if reboots > 1:
                # A device error while a directory grows can corrupt it. ext4 then fails at each later attempt to extend it.
                cluster.note(f"the file system of node {node.id} is repaired, because it has failed again")
                node.disk.repair()
            cluster.start(node)

    reboot_if_failed()
    cluster.settle(reboot_if_failed)
    # Data whose writeback has failed can be read, so only a power cut shows whether the broker has written it again.
    cluster.stop(node, "kill")
    if not node.disk.has_failed():
        node.disk.cut_power()
    node.reboot()
    node.exit_cause = None
    cluster.start(node)
    cluster.settle()


def fail_device(cluster: Cluster, node: Member, rng: random.Random, errors: contextlib.AbstractContextManager[None]) -> str:
    node.exit_cause = DEVICE_ERROR
    exits, evicts = rng.choice([1, 1, 2]), rng.random() < 0.5
    with errors, high_rate(cluster):
        # ext4 can retry a failed write without end. The process cannot finish its exit until the device works again.
        cluster.until(f"node {node.id} exits", lambda: node.exits >= exits or node.is_blocked_in_exit())
        if node.exits >= exits:
            cluster.stop(node, "kill")
    if node.is_running:
        cluster.until(f"node {node.id} finishes its exit", lambda: not node.is_running)
        cluster.stop(node, "kill")
    effect = "exit, then an eviction" if evicts else "exit"
    if evicts and not node.disk.has_failed():
        node.disk.evict()
        # ext4 can fail each read of a block that it could not write, until it is mounted again.
        if node.disk.has_unreadable_file():
            cluster.note(f"node {node.id} is rebooted, because its file system cannot read a file")
            node.reboot()
            effect = "exit, then unreadable until a reboot"
    cluster.start(node)
    recover_from_errors(cluster, node)
    return effect


def writeback_errors(cluster: Cluster, node: Member, rng: random.Random) -> str:
    return fail_device(cluster, node, rng, node.disk.writeback_errors())


def device_errors(cluster: Cluster, node: Member, rng: random.Random) -> str:
    effect = fail_device(cluster, node, rng, node.disk.device_errors())
    forbid(node, DISK_FULL)
    return effect


def failed_file_system(cluster: Cluster, node: Member, _: random.Random) -> str:
    node.exit_cause = DEVICE_ERROR
    node.disk.fail()
    cluster.until(f"node {node.id} exits", lambda: node.exits)
    recover_from_errors(cluster, node)
    forbid(node, DISK_FULL)
    return "exit"


def read_only(cluster: Cluster, node: Member, rng: random.Random) -> str:
    cluster.stop(node, rng.choice(["clean", "kill", "power"]))
    node.exit_cause = "read-only file system"
    with node.disk.read_only():
        cluster.start(node)
        cluster.until(f"node {node.id} exits", lambda: node.exits)
        cluster.stop(node, "kill")
    node.exit_cause = None
    cluster.start(node)
    cluster.settle()
    forbid(node, f"{DISK_FULL}|{CORRUPT}")
    return "refused start"


def while_short(cluster: Cluster, node: Member, rng: random.Random, take: Callable[[], None]) -> str:
    """The node reports a full disk and keeps running, also across a restart. Its records stay available."""
    rejected = cluster.producer.errors[KAFKA_STORAGE_ERROR]
    is_alone = len(cluster.nodes) == 1

    def is_reported() -> bool:
        take()
        return bool(node.logged(DISK_FULL)) and (not is_alone or cluster.producer.errors[KAFKA_STORAGE_ERROR] > rejected)

    with high_rate(cluster):
        cluster.until(f"node {node.id} reports a full disk", is_reported)
    how = rng.choice([None, "clean", "kill", "power"])
    if how:
        cluster.stop(node, how)
        cluster.start(node)
    if is_alone:
        cluster.retry("the full node serves its records", cluster.check_records)
        cluster.retry("the full node serves the committed offsets", cluster.committer.check)
    else:
        cluster.progress()
    return f"reported, then a restart ({how})" if how else "reported"


def no_space(cluster: Cluster, node: Member, rng: random.Random) -> str:
    effect = while_short(cluster, node, rng, node.disk.fill)
    node.disk.free()
    cluster.settle()
    forbid(node, CORRUPT)
    return effect


def no_inodes(cluster: Cluster, node: Member, rng: random.Random) -> str:
    effect = while_short(cluster, node, rng, node.disk.take_inodes)
    node.disk.free_inodes()
    cluster.settle()
    forbid(node, CORRUPT)
    return effect


def frozen(cluster: Cluster, node: Member, rng: random.Random) -> str | None:
    """The node stays responsive, and other nodes continue without it. Fetches may wait, because a roll blocks its shard."""
    producer, is_alone = cluster.producer, len(cluster.nodes) == 1
    is_long = not is_alone and rng.random() < 0.5
    with node.disk.frozen():
        first_frozen = len(cluster.ledger.sent)
        cluster.run_for(0.3)
        node.assert_responsive()
        if is_alone:
            for partition in range(PARTITIONS):
                producer.send(partition, small=True)
            cluster.run_for(0.1)
            newest = max(max(required.values()) for required in cluster.ledger.required)
            assert newest < first_frozen, f"batch {newest} was acknowledged while the file system was frozen"
        if is_long:
            cluster.run_for(LAG_SECONDS)
            cluster.progress()
        waiting = any(producer.in_flight)
    cluster.settle()
    forbid(node, f"{DISK_FULL}|{CORRUPT}")
    return "the other nodes continued" if is_long else "writes waited" if waiting else None


def power_cut(cluster: Cluster, node: Member, rng: random.Random) -> str | None:
    nodes = cluster.nodes if rng.random() < 0.5 else [node]
    cluster.note(f"the power of the nodes {[one.id for one in nodes]} is cut")
    for one in nodes:
        one.process.kill()
    lost = 0
    for one in nodes:
        one.lose_power()
        lost += acknowledged_but_not_in_segments(one, cluster.ledger)
    for one in nodes:
        cluster.start(one)
    cluster.settle()
    for one in nodes:
        forbid(one, f"{DISK_FULL}|{CORRUPT}")
    return f"segments lost records on {'one node' if len(nodes) == 1 else 'all nodes'}" if lost else None


def cold_cache(cluster: Cluster, node: Member, rng: random.Random) -> str | None:
    node.disk.evict()
    cluster.settle()
    cluster.stop(node, rng.choice(["clean", "kill"]))
    node.disk.evict()
    cluster.start(node)
    cluster.settle(node.disk.evict)
    forbid(node, f"{DISK_FULL}|{CORRUPT}")
    counters = dict(line.split(": ") for line in Path(f"/proc/{node.process.pid}/io").read_text().splitlines())
    return "reads from the device" if int(counters["read_bytes"]) else None


def no_descriptors(cluster: Cluster, node: Member, _: random.Random) -> str:
    """For a while the broker cannot open any file, although it keeps to its limit."""
    limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)

    @contextlib.contextmanager
    def limited() -> Iterator[None]:
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (0, limits[1]))
        cluster.bootstrap.avoided.add(node.id)
        yield
        cluster.bootstrap.avoided.clear()
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)

    with high_rate(cluster):
        # The short periods often begin between the creation of a file and the fsync of its directory.
        for _period in range(20):
            cluster.run_for(0.02)
            with limited():
                cluster.run_for(0.01)
        with limited():
            cluster.run_for(0.5)
            # A new connection needs a descriptor too.
            with Connection(node.port):
                cluster.until(f"node {node.id} reports the limit", lambda: node.logged(TOO_MANY_FILES))
    cluster.settle()
    forbid(node, f"{DISK_FULL}|{CORRUPT}")
    return "reported"
