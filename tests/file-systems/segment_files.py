"""Reads a node's segments and lists its journal files directly."""

import struct
from collections.abc import Iterator
from pathlib import Path

from node import Node
from wire import TOPIC
from workload import Ledger


def segments(node: Node, partition: int | str = "*") -> list[Path]:
    return sorted(node.data.glob(f"{TOPIC}-{partition}/*.log"))


def segment_sizes(node: Node) -> dict[Path, int]:
    return {segment: segment.stat().st_size for segment in segments(node)}


def journal_files(node: Node) -> set[tuple[int, str]]:
    """The inode and the name of each file."""
    files = set()
    for path in node.data.glob("*.journal"):
        try:
            files.add((path.stat().st_ino, path.name))
        except FileNotFoundError:
            continue
    return files


def batch_ranges(segment: Path) -> Iterator[range]:
    """The positions of the complete batches at the start of the file. Each must have one record."""
    data, position, expected = segment.read_bytes(), 0, int(segment.stem)
    while position + 12 <= len(data):
        offset, length = struct.unpack_from(">qi", data, position)
        end = position + 12 + length
        if offset != expected or length <= 0 or end > len(data):
            return
        yield range(position, end)
        position, expected = end, expected + 1


def acknowledged_but_not_in_segments(node: Node, ledger: Ledger) -> int:
    """Counts the acknowledged records after the last complete batch of each partition's files."""
    count = 0
    for partition, required in enumerate(ledger.required):
        end = sum(int(last.stem) + len(list(batch_ranges(last))) for last in segments(node, partition)[-1:])
        count += sum(offset >= end for offset in required)
    return count
