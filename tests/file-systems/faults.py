"""Drives one broker on ext4 into states that the faults of `chaos.py` rarely reach. Needs Linux and root."""

import argparse
import collections
import contextlib
import resource
import signal
import sys
import time
from pathlib import Path

from node import SMALL_FILES, UNBUFFERED, Node, buffered, node_on_ext4
from segment_files import (
    acknowledged_but_not_in_segments,
    journal_files,
    segment_sizes,
    segments,
)
from wire import KAFKA_STORAGE_ERROR, TIMEOUT_SECONDS, BatchTemplate, Connection
from workload import PARTITIONS, Ledger, Producer, producer_for, wait_for_end_offset

DISK_MEBIBYTES = 512
DISK_FAILURE_EXIT_CODE = 5
# A shard buffers appends once it has had them for about a quarter of a second.
SECONDS_UNTIL_BUFFERED = 0.4


def start_with_topic(node: Node, ledger: Ledger, settings: list[str]) -> None:
    node.start(settings)
    with Connection(node.port) as connection:
        connection.create_topic(PARTITIONS)
    ledger.check(node.port)


def power_cuts(node: Node, ledger: Ledger, rounds: int) -> None:
    """Cuts the power or kills the broker under load. Each restart must have all acknowledged records."""

    def settings(number: int) -> list[str]:
        return SMALL_FILES + (buffered(1 + number // 2 % 2) if number % 2 else UNBUFFERED)

    start_with_topic(node, ledger, settings(0))
    cuts = kills = lost_bytes = reused_files = only_in_memory = 0
    # Without and with the write buffer.
    replayed = [0, 0]
    for number in range(4 * rounds):
        # On a busy machine, it can take further rounds until each kind of loss has happened.
        if number >= rounds and lost_bytes and all(replayed) and only_in_memory:
            break
        with producer_for(ledger, node.port) as producer:
            files, reused = set(), 0
            for step in range(200):
                producer.run_for(SECONDS_UNTIL_BUFFERED / 4, batches=10)
                files |= journal_files(node)
                reused = len(files) - len({inode for inode, _ in files})
                if step >= 3 and reused_files + reused and len(segments(node)) - PARTITIONS >= min(number + 1, rounds):
                    break
            reused_files += reused
            producer.run_for(ledger.random.uniform(0, 0.2))
            sizes = segment_sizes(node)
            producer.run_for(0)
            # Responses that arrive from here on are not read: ext4 does not define what an fsync guarantees while
            # the file system shuts down.
            if number % 3 == 1:
                node.kill()
                kills += 1
                only_in_memory += acknowledged_but_not_in_segments(node, ledger)
            else:
                node.lose_power()
                cuts += 1
                left = segment_sizes(node)
                lost_bytes += sum(max(0, size - left.get(segment, 0)) for segment, size in sizes.items())
                replayed[number % 2] += acknowledged_but_not_in_segments(node, ledger)
            assert not producer.errors, f"produce requests got these error codes: {dict(producer.errors)}"
        node.start(settings(number + 1))
        ledger.check(node.port)
    rolls = len(segments(node)) - PARTITIONS
    print(
        f"{cuts} power cuts and {kills} kills; {sum(map(len, ledger.required))} records, {rolls} rolls, "
        f"{reused_files} reused journal files. The cuts took {lost_bytes} bytes from the segments. Only the journal "
        f"had {replayed[0]} acknowledged records without the write buffer, and {replayed[1]} with it. "
        f"The kills took {only_in_memory} from the write buffer."
    )
    assert lost_bytes and all(replayed), "the power cuts lost no unsynced data, so the test proves nothing"
    assert only_in_memory, "no kill lost a buffered append, so the test does not cover the write buffer"
    assert reused_files and rolls >= rounds, "the load was too small to reuse journal files and to roll segments"


def failed_volume(node: Node, ledger: Ledger) -> None:
    """The volume fails under a running broker, which exits. After a new mount, every partition must be served."""
    start_with_topic(node, ledger, SMALL_FILES)
    for _ in range(6):
        with producer_for(ledger, node.port) as producer:
            producer.run_for(SECONDS_UNTIL_BUFFERED, batches=10)
            node.disk.cut_power()
            # The broker may be idle by now, and notices the failure only at its next write.
            with contextlib.suppress(ConnectionError):
                producer.send(0, small=True)
            assert node.process.wait(TIMEOUT_SECONDS) == DISK_FAILURE_EXIT_CODE
        node.disk.remount()
        assert (node.data / ".tidemark-boot").exists(), "the broker could record the failure, so the test proves nothing"
        node.start(SMALL_FILES)
        ledger.check(node.port)


def frozen(node: Node, ledger: Ledger) -> None:
    """While the file system is frozen, only produce requests wait."""
    start_with_topic(node, ledger, UNBUFFERED)
    freeze_under_load(node, ledger)
    assert node.terminate() == 0
    node.start(buffered(8))
    ledger.check(node.port)
    freeze_under_load(node, ledger)


def freeze_under_load(node: Node, ledger: Ledger) -> None:
    with producer_for(ledger, node.port) as producer:
        producer.run_for(SECONDS_UNTIL_BUFFERED, batches=10)
        producer.drain()
        with node.disk.frozen():
            for partition in [*range(PARTITIONS)] * 2:
                producer.send(partition, small=True)
            assert not producer.receive(0.3), "a produce request got a response while the file system was frozen"
            node.assert_responsive()
            ledger.check(node.port)
            assert not producer.receive(0), "a produce request got a response while the file system was frozen"
        producer.drain()
        assert not producer.errors, f"produce requests got these error codes: {dict(producer.errors)}"
    ledger.check(node.port)


def errors_on_new_connections(node: Node, ledger: Ledger) -> collections.Counter[int]:
    """Sends one batch to each partition, and counts the error codes."""
    with producer_for(ledger, node.port) as producer:
        for partition in range(PARTITIONS):
            producer.send(partition, small=True)
            ledger.abandoned.update(producer.in_flight[partition])
        while any(producer.in_flight) and producer.receive(0.5):
            pass
        return producer.errors


def fill_under_load(node: Node, producer: Producer) -> None:
    """Fills the disk while the broker buffers appends, and keeps it full until the broker rejects them."""
    producer.run_for(SECONDS_UNTIL_BUFFERED, batches=10)
    producer.errors.clear()
    start = time.monotonic()
    while time.monotonic() < start + 0.3 or producer.errors[KAFKA_STORAGE_ERROR] < 10 * PARTITIONS:
        assert time.monotonic() < start + TIMEOUT_SECONDS, f"the broker does not reject appends: {dict(producer.errors)}"
        node.disk.fill()
        # A buffered append that the journal cannot take waits for space, and so do its connection's later responses.
        # This can happen to all connections.
        if not producer.step() and time.monotonic() >= start + 2:
            producer.errors += errors_on_new_connections(node, producer.ledger)
    node.assert_running()


def full_disk(node: Node, ledger: Ledger) -> None:
    """Another program fills the disk, so that the broker cannot write appends that it has acknowledged."""
    # With a reserve, the broker would write its buffers.
    settings = [*SMALL_FILES, *buffered(8), "tidemark.disk.reserve.bytes=0"]
    start_with_topic(node, ledger, settings)
    with producer_for(ledger, node.port) as producer:
        fill_under_load(node, producer)
        unwritten = acknowledged_but_not_in_segments(node, ledger)
        ledger.check(node.port)
        node.disk.free()
        producer.run_for(0, batches=10)
        producer.drain()
    ledger.check(node.port)
    for number, stop in enumerate([node.terminate, node.lose_power] * 6):
        # The buffers may be empty at the moment when the disk becomes full.
        if number >= 2 and unwritten:
            break
        with producer_for(ledger, node.port) as producer:
            fill_under_load(node, producer)
            unwritten += acknowledged_but_not_in_segments(node, ledger)
            stop()
        node.disk.free()
        node.start(settings)
        ledger.check(node.port)
    with producer_for(ledger, node.port) as producer:
        producer.run_for(0, batches=10)
    print(f"The full disk had no space for {unwritten} acknowledged records.")
    assert unwritten, "the broker had buffered no append when the disk became full, so the test proves nothing"


def many_shards(node: Node) -> None:
    """64 shards open, write, roll and close their logs at once, within a limit of 1,024 open files."""
    partitions = range(384)
    resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
    node.start(["log.roll.ms=1"], shards=64)
    with contextlib.ExitStack() as stack:
        connection, *_ = [stack.enter_context(Connection(node.port)) for _ in range(380)]
        connection.create_topic(len(partitions))
        for partition in partitions:
            wait_for_end_offset(connection, partition)
        for offset in range(2):
            connection.send_produce(partitions, BatchTemplate(b"", int(time.time() * 1000) + 10 * offset).build(0))
            assert connection.read_produce() == [(0, offset)] * len(partitions), "an append was rejected"
        assert len(segments(node)) == 2 * len(partitions), "the second append did not roll each log"
        # The connections and the written segments now have nearly all their descriptors.
        connection.grow_topic(1400)
        for partition in range(1400):
            wait_for_end_offset(connection, partition)
        assert node.terminate() == 0
    assert "too many" not in node.output.read_text().lower(), "the broker ran out of descriptors"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("fault", choices=["power-cuts", "failed-volume", "frozen", "full-disk", "many-shards"])
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--rounds", type=int, default=12, help="the number of power cuts and kills")
    parser.add_argument("--seed", type=int, default=0, help="chooses the batches, but not the timing")
    args = parser.parse_args()
    # Unmounts the file system and kills the broker also after SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    ledger = Ledger(args.seed)
    with node_on_ext4(args.binary, args.port, max(DISK_MEBIBYTES, 32 * args.rounds)) as node:
        if args.fault == "power-cuts":
            power_cuts(node, ledger, args.rounds)
        elif args.fault == "failed-volume":
            failed_volume(node, ledger)
        elif args.fault == "frozen":
            frozen(node, ledger)
        elif args.fault == "full-disk":
            full_disk(node, ledger)
        else:
            many_shards(node)


if __name__ == "__main__":
    main()
