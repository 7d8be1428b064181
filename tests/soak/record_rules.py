"""The rules on records. Each one yields its violations.

A producer's workload has the name of its topic. It records each record as `acked`, `aborted`, or `unknown` if
a commit failed. `late:TOPIC` reads each record long after its write, and so after further kills.
"""

from collections import Counter
from collections.abc import Iterator
from itertools import pairwise

from events import (
    AVRO,
    COMPACTED,
    COPIES,
    COUNTS,
    NUMBERS,
    PARTITIONS,
    TOMBSTONE,
    TRANSACTION_SIZE,
    TRANSACTIONS,
    Event,
    History,
)

SHARE = "soak-share"
# Each reader, and the producer whose records it must read.
GROUPS = {"soak-classic": NUMBERS, "soak-consumer": TRANSACTIONS, "soak-decoders": AVRO}
DIRECT = GROUPS | {SHARE: NUMBERS} | {f"late:{topic}": topic for topic in (NUMBERS, TRANSACTIONS, AVRO)}
READERS = DIRECT | {f"late:{COPIES}": NUMBERS, f"late:{COUNTS}": TRANSACTIONS}
PRODUCERS = (NUMBERS, TRANSACTIONS, AVRO, COMPACTED)


def numbers(history: History, workload: str, *kinds: str) -> set[int]:
    return {event.number for event in history.of(workload, *kinds)}


def content(event: Event) -> tuple[int, int, int, str, str]:
    return event.partition, event.offset, event.number, event.key, event.detail


def lost(history: History) -> Iterator[str]:
    """Every reader gets every acknowledged record. A record that a share consumer released is not read."""
    for reader, producer in READERS.items():
        for number in sorted(numbers(history, producer, "acked") - numbers(history, reader, "read")):
            yield f"{reader} did not read record {number}"


def changed(history: History) -> Iterator[str]:
    """A record has the offset, the key and the schema version with which it was acknowledged."""
    for reader, producer in DIRECT.items():
        acked = {event.number: event for event in history.of(producer, "acked")}
        for event in history.of(reader, "read"):
            if content(event) != content(acked.get(event.number, event)):
                yield f"{event} differs from {acked[event.number]}"


def duplicated(history: History) -> Iterator[str]:
    """No record is at two offsets."""
    for reader in READERS:
        first: dict[int, Event] = {}
        for event in history.of(reader, "read"):
            other = first.setdefault(event.number, event)
            if (other.partition, other.offset) != (event.partition, event.offset):
                yield f"{event} duplicates {other}"


def reordered(history: History) -> Iterator[str]:
    """The records of a key are in the producer's order. A producer uses one key for each partition."""
    for reader in READERS:
        log = sorted({(event.key, event.offset, event.number) for event in history.of(reader, "read")})
        for (key, _, earlier), (next_key, offset, later) in pairwise(log):
            if key == next_key and later < earlier:
                yield f"{reader}: record {later} at offset {offset} follows record {earlier}"


def uncommitted(history: History) -> Iterator[str]:
    """No reader gets a record that was aborted or never sent, or only a part of a transaction."""
    for reader, producer in READERS.items():
        read, unknown = numbers(history, reader, "read"), numbers(history, producer, "unknown")
        for number in sorted(read - unknown - numbers(history, producer, "acked")):
            yield f"{reader} read record {number}, which was aborted or never sent"
        for transaction, count in Counter(number // TRANSACTION_SIZE for number in read & unknown).items():
            if count != TRANSACTION_SIZE:
                yield f"{reader} read only {count} records of transaction {transaction}"


def repeated(history: History) -> Iterator[str]:
    """A member reads forward, from no less than the offset that was committed before its assignment."""
    for group in GROUPS:
        committed: dict[int, int] = {}
        positions: dict[tuple[str, int], int] = {}
        for event in history.of(group, "assigned", "committed", "read"):
            owner = event.member, event.partition
            if event.kind == "committed":
                committed[event.partition] = event.offset
            elif event.kind == "assigned":
                positions[owner] = committed.get(event.partition, 0)
            else:
                if event.offset < positions.get(owner, 0):
                    yield f"{event} is below offset {positions[owner]}"
                positions[owner] = event.offset + 1


def redelivered(history: History) -> Iterator[str]:
    """The share group does not get a record again after the broker has confirmed its acceptance."""
    accepted: dict[int, Event] = {}
    for event in history.of(SHARE, "read", "released", "accepted"):
        if event.number in accepted:
            yield f"{event} follows {accepted[event.number]}"
        elif event.kind == "accepted":
            accepted[event.number] = event


def miscounted(history: History) -> Iterator[str]:
    """The count of a key in Kafka Streams' store grows by one with each record, also after a restore."""
    counts: dict[str, int] = {}
    for event in history.of(f"late:{COUNTS}", "read"):
        if int(event.detail) != counts.get(event.key, 0) + 1:
            yield f"{event} follows the count {counts.get(event.key, 0)}"
        counts[event.key] = int(event.detail)


def scans(history: History) -> Iterator[tuple[list[Event], list[Event]]]:
    """For each scan of the compacted topic, the records acknowledged before it and those that it read."""
    acked: list[Event] = []
    read: list[Event] = []
    for event in history.of(COMPACTED, "acked", "read", "scanned"):
        if event.kind == "scanned":
            yield acked.copy(), read
            read = []
        else:
            (acked if event.kind == "acked" else read).append(event)


def wrong_last_value(history: History) -> Iterator[str]:
    """A scan has only acknowledged records, and ends with the last value of each key."""
    for acked, read in scans(history):
        for record in set(map(content, read)) - set(map(content, acked)):
            yield f"a scan read {record}, which was not acknowledged"
        found = {event.key: event.number for event in read}
        for key, number in {event.key: event.number for event in acked}.items():
            if found.get(key, TOMBSTONE) != number:
                yield f"key {key} has the value {found.get(key)}, not {number}, after {len(acked)} records"


def not_compacted(history: History) -> Iterator[str]:
    """In each partition, compaction has removed a value, and a tombstone that was its key's last record."""
    values: set[int] = set()
    tombstones: set[int] = set()
    for acked, read in scans(history):
        keys, kept = {event.key for event in read}, {event.number for event in read} | {TOMBSTONE}
        values |= {event.partition for event in acked if event.number not in kept}
        tombstones |= {event.partition for event in acked if event.key not in keys}
    for what, partitions in (("value", values), ("tombstone", tombstones)):
        for partition in set(range(PARTITIONS)) - partitions:
            yield f"compaction removed no {what} from partition {partition}"
