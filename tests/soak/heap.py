"""Reads the heap of a running node, to tell a leak from free memory that the allocator keeps.

The broker has no metric for this, so the module finds the page headers of mimalloc 3 in /proc/PID/mem. The node
is not paused, so a sample is approximate. No rule depends on it, because a new mimalloc may change the layout.
"""

import os
import re
import struct
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

ARENA_BYTES_MIN = 1 << 30
# The page headers are within this many bytes of an arena's start.
HEADERS_BYTES = 8 << 20
# The bytes of all blocks of a page. A page with a single block may be larger.
PAGE_BYTES_MIN, PAGE_BYTES_MAX = 32 << 10, 4 << 20
HEADER = struct.Struct("<16x3H10x3Q8xQ")
BLOCK_SIZE_OFFSET = 40
# A 32-bit block size, followed by a 48-bit address.
CANDIDATE = re.compile(rb"(?=.{4}\0{4}.{5}[^\0]\0\0)", re.DOTALL)


class Page(NamedTuple):
    """The fields of `mi_page_t` that HEADER selects."""

    used: int
    capacity: int
    reserved: int
    xthread_free: int
    block_size: int
    start: int
    heap: int

    def is_valid(self) -> bool:
        """Other data can resemble a header. `heap` is null for the main heap."""
        size = self.reserved * self.block_size
        return (
            0 < self.used <= self.capacity <= self.reserved
            and self.heap == 0
            and self.block_size % 8 == 0
            and PAGE_BYTES_MIN <= size <= (ARENA_BYTES_MIN if self.reserved == 1 else PAGE_BYTES_MAX)
        )


def pages(memory: int, arena: range) -> Iterator[Page]:
    """The pages of an arena that have blocks in use."""
    headers = os.pread(memory, HEADERS_BYTES, arena.start).rstrip(b"\0") + bytes(HEADER.size)
    for match in CANDIDATE.finditer(headers, BLOCK_SIZE_OFFSET):
        if match.start() % 8 == 0:
            page = Page(*HEADER.unpack_from(headers, match.start() - BLOCK_SIZE_OFFSET))
            if page.is_valid() and page.start in arena:
                yield page


def allocated_blocks(memory: int, page: Page) -> int:
    """`used` still counts the blocks that other threads have freed, so this subtracts their list."""
    count, block = page.used, page.xthread_free & ~1
    while count and page.start <= block < page.start + page.capacity * page.block_size:
        count, block = count - 1, int.from_bytes(os.pread(memory, 8, block), "little")
    return count


def allocated(pid: int) -> Counter[int]:
    """The allocated bytes for each block size, resident or not. It is empty if the heap cannot be read."""
    sizes: Counter[int] = Counter()
    with suppress(OSError), open(f"/proc/{pid}/mem", "rb") as memory:
        for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
            mapping = range(*(int(address, 16) for address in line.split()[0].split("-")))
            if len(mapping) >= ARENA_BYTES_MIN:
                for page in pages(memory.fileno(), mapping):
                    sizes[page.block_size] += allocated_blocks(memory.fileno(), page) * page.block_size
    return sizes
