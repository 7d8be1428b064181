"""Produces batches, and checks that the broker keeps those that it has acknowledged."""

import collections
import contextlib
import random
import select
import time
from collections.abc import Callable, Iterator

from wire import (
    BATCH_PREFIX_BYTES,
    TIMEOUT_SECONDS,
    BatchTemplate,
    Connection,
    serial_of,
)

PARTITIONS = 8
# The other partitions get only small batches, so that they depend on the journal for long periods.
PARTITIONS_WITH_LARGE_BATCHES = 2
SMALL_BYTES = [1, 60, 300, 1000, 4000, 9000]
# The last size is too large for the journal.
LARGE_BYTES = [70_000, 300_000]
LARGE_SHARE = 0.08
IN_FLIGHT_MAX = 4
# Limits the data that each check reads.
BYTES_PER_SECOND = 16 << 20


class LostRecordsError(AssertionError):
    """A partition ends before a record that it must have."""


class Ledger:
    """The batches that the test has sent, and those that each partition must have."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        now = int(time.time() * 1000)
        self.small = [BatchTemplate(self.random.randbytes(size), now) for size in SMALL_BYTES]
        self.large = [BatchTemplate(self.random.randbytes(size), now) for size in LARGE_BYTES]
        # The partition and the template of each serial number.
        self.sent: list[tuple[int, BatchTemplate]] = []
        # For each partition, the serial number at each offset that was acknowledged or fetched.
        self.required: list[dict[int, int]] = [{} for _ in range(PARTITIONS)]
        # The batches whose connection was closed before the response. The broker may append them after later ones.
        self.abandoned: set[int] = set()

    def next_batch(self, partition: int, small: bool = False) -> bytes:
        large = not small and partition < PARTITIONS_WITH_LARGE_BATCHES and self.random.random() < LARGE_SHARE
        template = self.random.choice(self.large if large else self.small)
        self.sent.append((partition, template))
        return template.build(len(self.sent) - 1)

    def require(self, partition: int, offset: int, serial: int) -> None:
        earlier = self.required[partition].setdefault(offset, serial)
        assert earlier == serial, f"partition {partition}: offset {offset} had batch {earlier}, and now has {serial}"

    def check(self, port: int) -> None:
        """Fetches all partitions. A batch that was not acknowledged may be missing, but not changed or reordered."""
        with Connection(port) as connection:
            for partition in range(PARTITIONS):
                self.check_partition(connection, partition, wait_for_end_offset(connection, partition))

    def check_end(self, partition: int, end: int) -> None:
        if end <= (last := max(self.required[partition], default=-1)):
            raise LostRecordsError(f"partition {partition} ends at {end}, but offset {last} was acknowledged or fetched")

    def check_partition(self, connection: Connection, partition: int, end: int) -> None:
        self.check_end(partition, end)
        previous, seen = -1, set()
        for offset, batch in enumerate(connection.batches(partition, end)):
            serial = self.check_batch(partition, offset, batch)
            assert serial not in seen, f"partition {partition}, offset {offset}: batch {serial} is repeated"
            seen.add(serial)
            if serial not in self.abandoned:
                assert previous < serial, f"partition {partition}, offset {offset}: batch {serial} follows batch {previous}"
                previous = serial

    def check_batch(self, partition: int, offset: int, batch: bytes) -> int:
        """Returns the batch's serial number."""
        serial, place = serial_of(batch), f"partition {partition}, offset {offset}"
        assert serial < len(self.sent), f"{place} has changed"
        sent_to, template = self.sent[serial]
        assert batch[BATCH_PREFIX_BYTES:] == template.build(serial)[BATCH_PREFIX_BYTES:], f"{place} has changed"
        assert sent_to == partition, f"{place}: the batch belongs to partition {sent_to}"
        self.require(partition, offset, serial)
        return serial


def wait_for_end_offset(connection: Connection, partition: int) -> int:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while (end := connection.end_offset(partition)) is None:
        assert time.monotonic() < deadline, f"the broker does not serve partition {partition}"
        time.sleep(0.01)
    return end


class Producer:
    """Has one connection for each partition. It sends and receives only during calls of its methods."""

    def __init__(self, ledger: Ledger, connections: dict[int, Connection]) -> None:
        self.ledger = ledger
        self.connections = connections
        self.in_flight: list[collections.deque[int]] = [collections.deque() for _ in range(PARTITIONS)]
        self.acknowledged = [0] * PARTITIONS
        self.errors: collections.Counter[int] = collections.Counter()
        self.bytes_per_second = BYTES_PER_SECOND
        self.next_send = 0.0

    def send(self, partition: int, small: bool = False) -> None:
        batch = self.ledger.next_batch(partition, small)
        self.in_flight[partition].append(serial_of(batch))
        self.connections[partition].send_produce([partition], batch)
        self.next_send = max(self.next_send, time.monotonic() - 0.02) + len(batch) / self.bytes_per_second

    def read(self, partition: int) -> int:
        """Reads one response, and returns its error code."""
        [(error, offset)] = self.connections[partition].read_produce()
        serial = self.in_flight[partition].popleft()
        if error:
            self.errors[error] += 1
        else:
            self.ledger.require(partition, offset, serial)
            self.acknowledged[partition] += 1
        return error

    def receive(self, seconds: float) -> int:
        """Waits at most `seconds` for a response. Returns the number of responses that it has read."""
        readable = select.select(self.connections.values(), [], [], seconds)[0]
        for partition in [partition for partition, connection in self.connections.items() if connection in readable]:
            self.read(partition)
        return len(readable)

    def step(self) -> int:
        """Sends the requests that are due, and waits briefly. Returns the number of responses that it has read."""
        for partition in self.ledger.random.sample(range(PARTITIONS), PARTITIONS):
            if len(self.in_flight[partition]) < IN_FLIGHT_MAX and time.monotonic() >= self.next_send:
                self.send(partition)
        return self.receive(0.001)

    def run_until(self, what: str, done: Callable[[], bool]) -> None:
        """Produces until `done` holds directly after a response. Other requests are then still in flight."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            assert time.monotonic() < deadline, f"timeout before {what}; error codes: {dict(self.errors)}"
            if self.step() and done():
                return

    def run_for(self, seconds: float, batches: int = 1) -> None:
        """Produces for at least `seconds`, and until each partition has acknowledged `batches` more."""
        end, targets = time.monotonic() + seconds, [count + batches for count in self.acknowledged]

        def done() -> bool:
            return time.monotonic() >= end and all(n >= target for n, target in zip(self.acknowledged, targets, strict=True))

        self.run_until("each partition acknowledges batches", done)

    def drain(self) -> None:
        """Waits for the responses to all requests."""
        while any(self.in_flight):
            assert self.receive(TIMEOUT_SECONDS), "a produce request gets no response"


@contextlib.contextmanager
def producer_for(ledger: Ledger, port: int) -> Iterator[Producer]:
    with contextlib.ExitStack() as stack:
        yield Producer(ledger, {partition: stack.enter_context(Connection(port)) for partition in range(PARTITIONS)})
