"""Fails, fills, freezes and replaces one of a node's two disks, and cuts the power during moves. Needs Linux and root.

Each case has a new cluster of three nodes under the load of confluent-kafka. At its end, a consumer must read every
acknowledged record, and the replicas must have the same bytes.
"""

# Each node has two loop devices. An idempotent producer with acks=all runs throughout, and must get no error.
# The cases are:
#
# - replace-and-move: A device fails with EIO, and only its replicas go offline. The new disk stays offline
#   until it is formatted, and then its replicas return. All nodes lose power while every replica is moving,
#   and the moves complete. --cuts adds cuts during moves without a throttle.
# - full-and-frozen: A disk is filled, and then frozen. Each time only its replicas go offline, and they
#   return without a restart.
# - metadata-disk: The disk with the metadata log fails, and the process exits. After a format with
#   --replacement, the node keeps the replicas of its other disk.
#
# CI runs the first two cases on ext4, without further cuts. tests/tests/clients/log_directories.rs has the
# cases that need no device: an empty mount point, a move by hand, a cordon, and Kafka's tools.

import argparse
import contextlib
import functools
import os
import random
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

from chaos import CLONE_NEWNET
from cluster import RECOVERY_TIMEOUT_SECONDS
from loop_mount import MKFS, run, unshare, why_unavailable
from numbered_records import eventually
from two_disks import NODES, TwoDiskCluster, TwoDiskNode, two_disk_cluster
from wire import KAFKA_STORAGE_ERROR, TOPIC, Connection

THROTTLE = "replica.alter.log.dirs.io.max.bytes.per.second"
# With records of 2,000 bytes, a throttled copy of this many takes far longer than the test waits for its start.
RECORDS_BEFORE_MOVES = 1500
THROTTLE_BYTES_PER_SECOND = 100_000
# A power cut comes at most this long after the requests for moves without a throttle.
CUT_DELAY_SECONDS_MAX = 0.5


def lead_on_both_disks(cluster: TwoDiskCluster, node: TwoDiskNode) -> dict[int, int]:
    """Gives the node a leader in each of its directories, and returns its placement."""

    def preferred_leaders() -> list[int]:
        cluster.run("tidemark cluster elect-leaders")
        partitions = cluster.partitions()
        assert all(one.leader == one.replicas[0] for one in partitions), partitions
        return [partition for partition, one in enumerate(partitions) if one.leader == node.id]

    placement = eventually(node.placement)
    assert set(placement.values()) == {0, 1}, f"node {node.id} has placed all replicas in one directory: {placement}"
    targets = {partition: at for at, partition in enumerate(eventually(preferred_leaders))}
    assert len(targets) == 2, targets
    node.move(targets)
    expect_placement(node, placement | targets)
    cluster.wait_until_in_sync()
    eventually(preferred_leaders)
    return placement | targets


def expect_placement(node: TwoDiskNode, expected: dict[int, int]) -> None:
    def check() -> None:
        found = node.placement()
        assert found == expected, f"node {node.id} has the placement {found}, not {expected}"

    eventually(check)


def expect_second_offline(cluster: TwoDiskCluster, node: TwoDiskNode, placement: dict[int, int]) -> None:
    """Exactly the replicas of the second directory must be offline, and their partitions must have other leaders."""

    def check() -> None:
        for partition, one in enumerate(cluster.partitions()):
            if placement[partition] == 1:
                assert one.offline == [node.id] and node.id not in one.isr and one.leader > 0, (partition, one)
            else:
                assert not one.offline and sorted(one.isr) == NODES, (partition, one)

    eventually(check)
    cluster.status(1)


def expect_leader_on_first(cluster: TwoDiskCluster, node: TwoDiskNode, placement: dict[int, int]) -> None:
    partitions = cluster.partitions()
    led = [placement[partition] for partition, one in enumerate(partitions) if one.leader == node.id]
    assert led == [0], f"node {node.id} with the placement {placement} has not kept its leadership: {partitions}"


def expect_second_failed(node: TwoDiskNode, placement: dict[int, int]) -> None:
    """The node must report the failure, and must not create the directory's replicas in the other one."""
    first, second = node.described()
    assert (first.error, second.error, second.replicas) == (0, KAFKA_STORAGE_ERROR, []), (first, second)
    kept = sorted(partition for partition, at in placement.items() if at == 0)
    assert sorted(one.partition for one in first.replicas) == kept, first
    assert sorted(path.name for path in node.data.glob(f"{TOPIC}-*[0-9]")) == [f"{TOPIC}-{one}" for one in kept]
    with Connection(node.port) as connection:
        assert connection.move_replica(kept[0], str(node.directories[1])) == KAFKA_STORAGE_ERROR


def expect_second_closed(node: TwoDiskNode) -> None:
    def check() -> None:
        targets = []
        for descriptor in Path(f"/proc/{node.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                targets.append(Path(os.readlink(descriptor)))
        still_open = [target for target in targets if target.is_relative_to(node.second.path) and TOPIC in str(target)]
        assert not still_open, f"node {node.id} keeps these files of a failed directory open: {still_open}"

    eventually(check)


def replace_disk(cluster: TwoDiskCluster) -> None:
    node = cluster.members[0]
    placement = lead_on_both_disks(cluster, node)
    with node.second.device_errors():
        expect_second_offline(cluster, node, placement)
        cluster.progress("a device has failed")
        expect_leader_on_first(cluster, node, placement)
    expect_second_failed(node, placement)
    expect_second_closed(node)

    cluster.stop(node)
    node.second.replace()
    before = sorted(node.second.path.iterdir())
    cluster.start(node)
    expect_second_offline(cluster, node, placement)
    cluster.progress("the new disk is not formatted")
    expect_second_failed(node, placement)
    cluster.stop(node)
    assert sorted(node.second.path.iterdir()) == before, "the broker has written to a disk that is not formatted"

    cluster.run("tidemark format --ignore-formatted --config server.properties", node)
    cluster.start(node)
    cluster.wait_until_in_sync()
    assert 1 in eventually(node.placement).values(), "no replica has returned to the new disk"
    cluster.progress("the replicas have returned")


def start_moves(cluster: TwoDiskCluster) -> dict[TwoDiskNode, dict[int, int]]:
    """Requests a move of every replica to the other directory of its node, and returns the targets."""
    placements = {node: eventually(node.placement) for node in cluster.members}
    targets = {node: {partition: 1 - at for partition, at in placed.items()} for node, placed in placements.items()}
    for node, placement in targets.items():
        node.move(placement)
    return targets


def cut_power_during_throttled_moves(cluster: TwoDiskCluster) -> None:
    """The moves must resume without a further request."""

    def is_copying(node: TwoDiskNode) -> None:
        futures = [one for directory in node.described() for one in directory.replicas if one.is_future]
        assert any(one.size for one in futures), f"node {node.id} has the future replicas {futures}"

    cluster.progress("before the moves", RECORDS_BEFORE_MOVES)
    cluster.run(f"tidemark configs set --broker-defaults {THROTTLE}={THROTTLE_BYTES_PER_SECOND}")
    cluster.progress("the throttle is set")
    targets = start_moves(cluster)
    for node in cluster.members:
        eventually(functools.partial(is_copying, node))
    cluster.cut_power(*cluster.nodes)
    for node in cluster.members:
        assert any(any(directory.glob("*-future")) for directory in node.directories), f"node {node.id} had no move"
    cluster.start(*cluster.nodes)
    cluster.progress("the power has returned")
    cluster.run(f"tidemark configs delete --broker-defaults {THROTTLE}")
    for node, placement in targets.items():
        expect_placement(node, placement)
    cluster.wait_until_in_sync()
    cluster.progress("the moves have completed")


def cut_power_at_random(cluster: TwoDiskCluster, rng: random.Random) -> None:
    """Without a throttle, the cut can interrupt the switch to a copy."""
    targets = start_moves(cluster)
    time.sleep(rng.uniform(0, CUT_DELAY_SECONDS_MAX))
    nodes = cluster.nodes if rng.random() < 0.5 else [rng.choice(cluster.nodes)]
    cluster.cut_power(*nodes)
    cluster.start(*nodes)
    cluster.wait_until_in_sync()
    # The cut can come before a future replica is durable.
    for node, placement in targets.items():
        eventually(functools.partial(node.move, placement))
    for node, placement in targets.items():
        expect_placement(node, placement)
    cluster.wait_until_in_sync()
    cluster.progress(f"moves through a power cut of the nodes {[node.id for node in nodes]}")


def replace_and_move(cluster: TwoDiskCluster, args: argparse.Namespace) -> None:
    replace_disk(cluster)
    cut_power_during_throttled_moves(cluster)
    rng = random.Random(args.seed)
    for _ in range(args.cuts):
        cut_power_at_random(cluster, rng)


def full_and_frozen(cluster: TwoDiskCluster, _: argparse.Namespace) -> None:
    """The directory must be offline while the fault lasts, and return without a restart."""
    node = cluster.members[0]

    def expect_isolated(state: str, placement: dict[int, int]) -> None:
        expect_second_offline(cluster, node, placement)
        cluster.progress(state)
        expect_leader_on_first(cluster, node, placement)

    placement = lead_on_both_disks(cluster, node)
    node.second.fill()
    expect_isolated("a disk is full", placement)
    node.second.free()
    cluster.wait_until_in_sync()
    assert lead_on_both_disks(cluster, node) == placement
    with node.second.frozen():
        expect_isolated("a disk is frozen", placement)
    cluster.wait_until_in_sync()
    expect_placement(node, placement)
    cluster.progress("the disk has returned")


def metadata_disk(cluster: TwoDiskCluster, _: argparse.Namespace) -> None:
    """The process must exit. After the disk's replacement, the node must keep the replicas of its other disk."""
    node = cluster.members[0]
    placement = lead_on_both_disks(cluster, node)
    settings = (node.disk.path / "server.properties").read_text()
    node.disk.fail()
    code = node.process.wait(RECOVERY_TIMEOUT_SECONDS)
    node.is_running = False
    assert code == 5, f"node {node.id} exits with {code}"
    cluster.progress("the metadata directory has failed")

    node.disk.replace()
    (node.disk.path / "server.properties").write_text(settings)
    cluster.run("tidemark --config server.properties", node, code=4)
    cluster.run("tidemark format --replacement --config server.properties", node)
    cluster.start(node)
    cluster.wait_until_in_sync()
    found = eventually(node.placement)
    assert all(found[partition] == 1 for partition, at in placement.items() if at == 1), (placement, found)
    cluster.progress("the replicas have returned")


CASES: dict[str, Callable[[TwoDiskCluster, argparse.Namespace], None]] = {
    "replace-and-move": replace_and_move,
    "full-and-frozen": full_and_frozen,
    "metadata-disk": metadata_disk,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"{', '.join(CASES)}; by default all")
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--file-system", choices=MKFS, help="by default those that this machine can mount")
    parser.add_argument("--cuts", type=int, default=0, help="further power cuts, during moves without a throttle")
    parser.add_argument("--seed", type=int, default=0, help="chooses the nodes and the delays of those cuts")
    args = parser.parse_args()
    if unknown := set(args.cases) - set(CASES):
        parser.error(f"no such case: {', '.join(unknown)}")
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, lambda *_: sys.exit("interrupted"))
    unshare(CLONE_NEWNET)
    run("ip", "link", "set", "lo", "up")
    for kind in [args.file_system] if args.file_system else MKFS:
        if kind != "ext4" and not args.file_system and (why := why_unavailable(kind)):
            print(f"SKIPPED {kind}: {why}")
            continue
        for case in args.cases or CASES:
            print(f"── {case} on {kind}, seed {args.seed} ──", flush=True)
            with two_disk_cluster(args.binary, kind) as cluster:
                CASES[case](cluster, args)
                cluster.check_records()


if __name__ == "__main__":
    main()
