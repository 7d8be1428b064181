"""Commits and aborts transactions, and checks what a consumer with read_committed gets of them."""

import random
import select
import struct
import time
from collections.abc import Iterator

from wire import (
    TIMEOUT_SECONDS,
    TOPIC_BYTES,
    BatchTemplate,
    Connection,
    Reader,
    serial_of,
    string,
    topic_with,
)
from workload import PARTITIONS, wait_for_end_offset

# Each transaction has one record in each of these partitions, which follow those of `workload.py`.
TRANSACTION_PARTITIONS = range(PARTITIONS, PARTITIONS + 2)
TRANSACTIONAL_ID = "power-cuts"
COMMIT_SHARE = 0.7
FETCH, FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN, END_TXN = 1, 10, 22, 24, 26
CONCURRENT_TRANSACTIONS = 51
# The position of the low byte of a batch's attributes, and the flag of a marker in it.
ATTRIBUTES_AT, CONTROL_FLAG = 22, 0x20


class Transactions:
    """One transactional producer. A transaction's records have its serial number."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        # Whether each transaction is committed. None if its commit was sent but not acknowledged.
        self.committed: list[bool | None] = []
        self.producer = (-1, -1)

    def check(self, port: int) -> None:
        """Starts a new producer epoch, which ends an open transaction, and then fetches both partitions."""
        with Connection(port) as connection:
            self.producer = init_producer_id(connection)
            first, second = (list(read_committed(connection, partition)) for partition in TRANSACTION_PARTITIONS)
        assert first == second, f"the partitions differ in the transactions {set(first) ^ set(second)}"
        self.committed = [serial in first if known is None else known for serial, known in enumerate(self.committed)]
        expected = [serial for serial, is_committed in enumerate(self.committed) if is_committed]
        lost, extra = set(expected) - set(first), set(first) - set(expected)
        assert first == expected, f"committed transactions that are lost: {lost}; aborted ones that are visible: {extra}"

    def steps(self, connection: Connection) -> Iterator[None]:
        """Runs transactions in the epoch of the last check. Yields instead of waiting for a response."""
        for _ in self._requests(connection):
            yield
            while not select.select([connection], [], [], 0)[0]:
                yield

    def _requests(self, connection: Connection) -> Iterator[None]:
        """Yields between each request and its response."""
        producer = string(TRANSACTIONAL_ID) + struct.pack(">qh", *self.producer)
        partitions = topic_with([struct.pack(">i", partition) for partition in TRANSACTION_PARTITIONS])
        first = len(self.committed)
        while True:
            connection.send_request(ADD_PARTITIONS_TO_TXN, 0, producer + partitions)
            yield
            errors = {error for _, error in struct.iter_unpack(">ih", connection.read_response()[4 + TOPIC_BYTES :])}
            if CONCURRENT_TRANSACTIONS in errors:
                continue
            assert errors == {0}, f"AddPartitionsToTxn got the error codes {errors}"

            serial = len(self.committed)
            self.committed.append(False)
            template = BatchTemplate(self.random.randbytes(600), int(time.time() * 1000), (*self.producer, serial - first))
            connection.send_produce(TRANSACTION_PARTITIONS, template.build(serial), TRANSACTIONAL_ID)
            yield
            errors = {error for error, _ in connection.read_produce()}
            assert errors == {0}, f"a transactional produce request got the error codes {errors}"

            commits = self.random.random() < COMMIT_SHARE
            self.committed[serial] = None if commits else False
            connection.send_request(END_TXN, 0, producer + bytes([commits]))
            yield
            (error,) = struct.unpack(">4xh", connection.read_response())
            assert error == 0, f"EndTxn got the error code {error}"
            self.committed[serial] = commits


def init_producer_id(connection: Connection) -> tuple[int, int]:
    """Returns the producer id and the epoch."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        # This request creates the transaction state topic.
        connection.call(FIND_COORDINATOR, 1, string(TRANSACTIONAL_ID) + b"\1")
        response = connection.call(INIT_PRODUCER_ID, 0, string(TRANSACTIONAL_ID) + struct.pack(">i", 600_000))
        error, producer_id, epoch = struct.unpack(">4xhqh", response)
        if not error:
            return producer_id, epoch
        assert time.monotonic() < deadline, f"InitProducerId gets the error code {error}"
        time.sleep(0.01)


def read_committed(connection: Connection, partition: int) -> Iterator[int]:
    """The serial numbers that a consumer gets. As a consumer does, this relies on the list of aborted transactions."""
    offset, end = 0, wait_for_end_offset(connection, partition)
    while offset < end:
        wanted = topic_with([struct.pack(">iqi", partition, offset, 4 << 20)])
        response = connection.call(FETCH, 4, struct.pack(">iiiib", -1, 5000, 1, 4 << 20, 1) + wanted)
        reader = Reader(response[4 + TOPIC_BYTES + 4 :])
        error, _, stable = reader.number(2), reader.number(8), reader.number(8)
        aborted = {struct.unpack(">qq", reader.take(16))[1] for _ in range(reader.number())}
        assert not error, f"partition {partition}: a fetch at offset {offset} gets error {error}"
        assert reader.number() > 0, f"partition {partition} ends at {end}, but its last stable offset stays at {stable}"
        while header := reader.take(12):
            base, length = struct.unpack(">qi", header)
            assert base == offset, f"partition {partition}: offset {base} is in the place of {offset}"
            batch = header + reader.take(length)
            if not batch[ATTRIBUTES_AT] & CONTROL_FLAG and offset not in aborted:
                yield serial_of(batch)
            offset += 1
