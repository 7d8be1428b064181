"""Faults that change one bit in a file of a stopped node. The functions have the form of those in `disk_faults.py`.

With other replicas, the node must repair its log by itself. The only copy of a record cannot be repaired: the node
must report it and keep its files, so that it recovers when the bit is restored.
"""

import os
import random
import re
from pathlib import Path

from cluster import Cluster, Member
from disk_faults import CORRUPT, DISK_FULL, forbid, high_rate
from loop_mount import BLOCK_BYTES
from segment_files import batch_ranges, segments
from wire import BATCH_PREFIX_BYTES, TOPIC, Connection, UnavailableError, crc32c
from workload import PARTITIONS

BATCH_HEADER_BYTES = 61
# The base offset and the length. No checksum covers them, or the leader epoch after them.
BATCH_FRAMING_BYTES = 12
FRAME_HEADER_BYTES = 32
# A recovery point that is too high looks like a log that has lost its end.
BELOW_RECOVERY_POINT = "but had reached offset"
CHECKPOINTS = ["*-offset-checkpoint", f"{TOPIC}-*/leader-epoch-checkpoint"]


class ChangedBit:
    def __init__(self, cluster: Cluster, file: Path, position: int, rng: random.Random) -> None:
        self.file, self.position, self.mask = file, position, 1 << rng.randrange(8)
        cluster.note(f"byte {position} of {file.parent.name}/{file.name} is changed by {self.mask:#x}")
        self.flip()
        self.changed = file.read_bytes()[: position + 1]

    def flip(self) -> None:
        with self.file.open("r+b", buffering=0) as file:
            [byte] = os.pread(file.fileno(), 1, self.position)
            os.pwrite(file.fileno(), bytes([byte ^ self.mask]), self.position)
            os.fsync(file.fileno())

    def restore(self, cluster: Cluster, node: Member) -> None:
        """Restarts the node, and changes the bit back unless the node has replaced the data."""
        cluster.stop(node, "kill")
        if self.file.exists() and self.file.read_bytes().startswith(self.changed):
            cluster.note("the bit is restored")
            self.flip()
        node.exit_cause = None
        cluster.start(node)
        cluster.settle()


def partition_of(file: Path) -> int:
    return int(file.parent.name.removeprefix(f"{TOPIC}-"))


def close_a_segment(cluster: Cluster, node: Member) -> None:
    with high_rate(cluster):
        cluster.until("a segment is rolled", lambda: len(segments(node, 0)) > 1)


def settle_or_restore(cluster: Cluster, node: Member, bit: ChangedBit, cause: str) -> str:
    """The node must serve all records, or report `cause`."""
    node.exit_cause = cause
    cluster.start(node)

    def serves_or_reports() -> None:
        try:
            cluster.require_in_sync()
            cluster.check_records()
        except (UnavailableError, ConnectionError):
            if not node.logged(cause):
                raise

    cluster.retry(f"node {node.id} serves its records or reports the change", serves_or_reports)
    if node.logged(cause):
        effect = "refused start" if node.exits else "reported"
        bit.restore(cluster, node)
        return effect
    cluster.settle()
    return "harmless"


def segment_bit(cluster: Cluster, node: Member, rng: random.Random) -> str:
    close_a_segment(cluster, node)
    cluster.stop(node, how := rng.choice(["clean", "kill"]))
    # After a kill, a change in the last segment can look like an unfinished write.
    files = [file for partition in range(PARTITIONS) for file in segments(node, partition)[: None if how == "clean" else -1]]
    file = rng.choice(
        [file for file in files if int(file.stem) in cluster.ledger.required[partition_of(file)] and file.stat().st_size]
    )
    partition, is_alone = partition_of(file), len(cluster.nodes) == 1
    batches = dict(enumerate(batch_ranges(file), int(file.stem)))
    offset = rng.choice([offset for offset in batches if offset in cluster.ledger.required[partition]])
    batch = batches[offset]
    parts = [batch[BATCH_PREFIX_BYTES:], batch[BATCH_PREFIX_BYTES:BATCH_HEADER_BYTES], batch[:BATCH_FRAMING_BYTES]]
    if is_alone and offset == max(batches):
        # After a clean stop, the header of the last batch gives the log end offset without a check of its CRC.
        parts = [batch[BATCH_HEADER_BYTES:]]
    bit = ChangedBit(cluster, file, rng.choice(rng.choice(parts[:2] if is_alone else parts)), rng)
    if not is_alone:
        cluster.start(node)
        cluster.settle()
        if node.logged(CORRUPT):
            return "repaired"
        # A higher offset in the last batch looks like a log that has diverged from the leader's.
        may_diverge = offset == max(batches) and bit.position in parts[2]
        assert may_diverge and node.logged("diverges"), f"node {node.id} does not report the corrupt segment"
        return "truncated and fetched again"

    def is_detected() -> bool:
        if node.logged(CORRUPT):
            return True
        # A sole replica sends its files without reading them, as Kafka does. The consumer checks the CRC.
        with Connection(node.port) as connection:
            [served] = connection.batches(partition, offset + 1, offset)
        stored = int.from_bytes(served[BATCH_PREFIX_BYTES : BATCH_PREFIX_BYTES + 4], "big")
        if crc32c(served[BATCH_PREFIX_BYTES + 4 :]) != stored:
            return True
        cluster.ledger.check_batch(partition, offset, served)
        return False

    node.exit_cause = CORRUPT
    cluster.start(node)
    cluster.until("the node or the consumer detects the corrupt batch", is_detected)
    effect = "reported" if node.logged(CORRUPT) else "the consumer's CRC check failed"
    bit.restore(cluster, node)
    return effect


def journal_bit(cluster: Cluster, node: Member, rng: random.Random) -> str | None:
    """Changes a frame that later frames follow. A change in the last frame looks like a torn write."""
    ledger, producer = cluster.ledger, cluster.producer
    first = len(ledger.sent)
    with cluster.paused():
        # One request at a time, so that each batch has its own frame.
        for number in range(5 * PARTITIONS):
            producer.send(number % PARTITIONS, small=True)
            while any(producer.in_flight):
                producer.receive(0.1)
    cluster.stop(node, rng.choice(["kill", "power", "power"]))
    journal = {file: file.read_bytes() for file in sorted(node.data.glob("*.journal"))}
    found = []
    for serial in range(first, len(ledger.sent)):
        sent = ledger.sent[serial][1].build(serial)[BATCH_PREFIX_BYTES:]
        found += [(file, range(at, at + len(sent))) for file, data in journal.items() if (at := data.find(sent)) >= 0]
    earlier = [
        (file, batch) for number, (file, batch) in enumerate(found) if [other for other, _ in found[number:]].count(file) > 2
    ]
    if not earlier:
        cluster.start(node)
        cluster.settle()
        return None
    file, batch = rng.choice(earlier)
    frame = batch.start // BLOCK_BYTES * BLOCK_BYTES
    part, positions = rng.choice([("a batch", batch), ("a header", range(frame, frame + FRAME_HEADER_BYTES))])
    bit = ChangedBit(cluster, file, rng.choice(positions), rng)
    if len(cluster.nodes) == 1:
        return f"{part}: {settle_or_restore(cluster, node, bit, CORRUPT)}"
    cluster.start(node)
    cluster.settle()
    return f"{part}: {'repaired' if node.logged(CORRUPT) else 'harmless'}"


def index_bit(cluster: Cluster, node: Member, rng: random.Random) -> str:
    """An index can be rebuilt, so a sole replica must recover by itself too."""
    close_a_segment(cluster, node)
    cluster.stop(node, rng.choice(["clean", "kill"]))
    indexes = [segment.with_suffix(suffix) for segment in segments(node) for suffix in (".index", ".timeindex")]
    file = rng.choice([index for index in indexes if index.exists() and index.stat().st_size])
    ChangedBit(cluster, file, rng.randrange(file.stat().st_size), rng)
    partition = partition_of(file)
    batches = dict(enumerate(batch_ranges(file.with_suffix(".log")), int(file.stem)))

    def fetch_at_each_offset() -> None:
        with Connection(node.port) as connection:
            for offset in sorted(batches.keys() & cluster.ledger.required[partition].keys()):
                [batch] = connection.batches(partition, offset + 1, offset)
                cluster.ledger.check_batch(partition, offset, batch)

    cluster.start(node)
    cluster.retry(f"node {node.id} serves each offset of the segment", fetch_at_each_offset)
    cluster.settle()
    return f"{file.suffix}: {'reported' if node.logged(f'{CORRUPT}|index') else 'harmless'}"


def checkpoint_bit(cluster: Cluster, node: Member, rng: random.Random) -> str:
    """Not every checkpoint has a checksum. The node may refuse to start if it names the file."""
    cluster.stop(node, "clean")
    file = rng.choice(sorted(node.data.glob(rng.choice(CHECKPOINTS))))
    bit = ChangedBit(cluster, file, rng.randrange(file.stat().st_size), rng)
    effect = settle_or_restore(cluster, node, bit, f"{CORRUPT}|{re.escape(file.name)}|{BELOW_RECOVERY_POINT}")
    forbid(node, DISK_FULL)
    return effect
