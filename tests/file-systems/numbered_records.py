"""Writes records that have their number as text, corrupts them in a node's files, and checks which ones a node serves."""

import re
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TypeVar

from cluster import RECOVERY_TIMEOUT_SECONDS
from node import Node
from segment_files import batch_ranges, segments
from wire import (
    BATCH_PREFIX_BYTES,
    KAFKA_STORAGE_ERROR,
    BatchTemplate,
    Connection,
    UnavailableError,
    offset_of,
)
from workload import wait_for_end_offset

# A segment of 1 MiB has 52 records.
TEMPLATE = BatchTemplate(b"x" * 20_000 + b"record-", int(time.time() * 1000))

T = TypeVar("T")


def eventually(check: Callable[[], T]) -> T:
    """Repeats `check` while an assertion or a connection fails. Raises the last failure after the timeout."""
    deadline = time.monotonic() + RECOVERY_TIMEOUT_SECONDS
    while True:
        try:
            return check()
        except (AssertionError, ConnectionError, TimeoutError):
            if time.monotonic() > deadline:
                raise
        time.sleep(0.2)


def batch_of(number: int) -> bytes:
    return TEMPLATE.build(int.from_bytes(b"%08d" % number, "big"))


def numbers_in(text: str) -> list[int]:
    return [int(digits) for digits in re.findall(r"record-(\d{8})", text)]


def write(leader: Node, numbers: Iterable[int], partition: int = 0) -> None:
    with Connection(leader.port) as connection:
        wait_for_end_offset(connection, partition)
        for number in numbers:
            connection.send_produce([partition], batch_of(number))
            [(error, _)] = connection.read_produce()
            assert not error, f"record {number} gets error {error}"


def served(node: Node, start: int, end: int, partition: int = 0) -> dict[int, int]:
    """The number of the record at each offset. The records must be unchanged."""
    found = {}
    with Connection(node.port) as connection:
        for batch in connection.batches(partition, end, start, allows_gaps=True):
            found[offset_of(batch)] = number = int(batch[-9:-1])
            assert batch[BATCH_PREFIX_BYTES:] == batch_of(number)[BATCH_PREFIX_BYTES:], f"record {number} has changed"
    return found


def expect_range(node: Node, offsets: range, partition: int = 0) -> None:
    """Waits until the node serves these offsets. Each must have the record of the same number."""
    found = eventually(lambda: served(node, offsets.start, offsets.stop, partition))
    assert found == {offset: offset for offset in offsets}, f"for {offsets}, the broker serves {found}"


def assert_read_fails(node: Node, offset: int, code: int = KAFKA_STORAGE_ERROR) -> None:
    with Connection(node.port) as connection:
        try:
            offsets = [offset_of(batch) for batch in connection.fetch(0, offset, 1)]
        except UnavailableError as error:
            assert str(error).endswith(f"error {code}"), error
            return
    raise AssertionError(f"a fetch at the corrupt offset {offset} gets no error, and the offsets {offsets}")


def change_bit(file: Path, position: int) -> None:
    with file.open("r+b") as opened:
        opened.seek(position)
        (byte,) = opened.read(1)
        opened.seek(position)
        opened.write(bytes([byte ^ 1]))


def corrupt(node: Node, offset: int) -> None:
    """Changes one bit in the value of a record of partition 0."""
    segment = [file for file in segments(node, 0) if int(file.stem) <= offset][-1]
    change_bit(segment, list(batch_ranges(segment))[offset - int(segment.stem)][1000])
