"""A minimal client for one topic. Unlike a stock client, it never retries and has no threads.

A test therefore knows exactly which responses had arrived when it injected a fault.
"""

import socket
import struct
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple, TypeVar

HOST = "127.0.0.1"
TOPIC = "events"
# Long, because it should detect hangs, not slowness.
TIMEOUT_SECONDS = 30
CORRUPT_MESSAGE = 2
KAFKA_STORAGE_ERROR = 56
# The bytes before a batch's CRC, which the broker sets: the base offset, length, leader epoch and magic.
BATCH_PREFIX_BYTES = 17
TRANSACTIONAL_FLAG = 0x10

T = TypeVar("T")


class UnavailableError(AssertionError):
    """The broker does not serve the request now."""


class Partition(NamedTuple):
    error: int
    leader: int
    replicas: list[int]
    isr: list[int]
    offline: list[int]


class Replica(NamedTuple):
    partition: int
    size: int
    is_future: bool


class LogDirectory(NamedTuple):
    error: int
    replicas: list[Replica]


class Reader:
    """Decodes a response from its start."""

    def __init__(self, data: bytes) -> None:
        self.data, self.position = data, 0

    def take(self, length: int) -> bytes:
        self.position += length
        return self.data[self.position - length : self.position]

    def number(self, length: int = 4) -> int:
        return int.from_bytes(self.take(length), "big", signed=True)

    def string(self) -> bytes:
        return self.take(max(0, self.number(2)))

    def array(self, item: Callable[[], T]) -> list[T]:
        return [item() for _ in range(self.number())]


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def array(items: list[bytes]) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


def topic_with(partitions: list[bytes]) -> bytes:
    return array([string(TOPIC) + array(partitions)])


# The length of `topic_with` up to its first partition.
TOPIC_BYTES = len(topic_with([]))


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def crc32c(data: bytes, crc: int = 0) -> int:
    """Continues `crc` over `data`."""
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def varint(number: int) -> bytes:
    """The encoding of a number that is not negative."""
    rest, encoded = number * 2, bytearray()
    while rest >= 0x80:
        encoded.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes(encoded) + bytes([rest])


class BatchTemplate:
    """Builds batches of one record, whose value is `filling` and then a serial number.

    The number is last, so that the slow CRC covers `filling` only once.
    """

    def __init__(self, filling: bytes, timestamp: int, transaction: tuple[int, int, int] | None = None, key: bytes = b"") -> None:
        """`transaction` has the producer id, the epoch and the sequence number of a transactional batch."""
        # The attributes, both deltas and the key, which is null if empty. The number and the count of headers take 9 bytes.
        record = b"\0\0\0" + (varint(len(key)) + key if key else b"\1") + varint(len(filling) + 8) + filling
        attributes = TRANSACTIONAL_FLAG if transaction else 0
        header = struct.pack(">hiqqqhii", attributes, 0, timestamp, timestamp, *(transaction or (-1, -1, -1)), 1)
        self.start = header + varint(len(record) + 9) + record
        self.crc = crc32c(self.start)

    def build(self, serial: int) -> bytes:
        end = struct.pack(">qb", serial, 0)
        return struct.pack(">qiibI", 0, len(self.start) + 18, -1, 2, crc32c(end, self.crc)) + self.start + end


def offset_of(batch: bytes) -> int:
    return int.from_bytes(batch[:8], "big")


def serial_of(batch: bytes) -> int:
    return int.from_bytes(batch[-9:-1], "big")


class Connection(socket.socket):
    def __init__(self, port: int, timeout: float = TIMEOUT_SECONDS) -> None:
        super().__init__()
        self.settimeout(timeout)
        self.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            self.connect((HOST, port))
        except OSError:
            self.close()
            raise

    def send_request(self, key: int, version: int, body: bytes) -> None:
        self.sendall(struct.pack(">ihhih", 10 + len(body), key, version, 0, -1) + body)

    def read_exactly(self, length: int) -> bytes:
        parts = []
        while length:
            parts.append(self.recv(length))
            if not parts[-1]:
                raise ConnectionError("the broker closed the connection")
            length -= len(parts[-1])
        return b"".join(parts)

    def read_response(self) -> bytes:
        """The next response, after its correlation id."""
        return self.read_exactly(int.from_bytes(self.read_exactly(8)[:4], "big") - 4)

    def call(self, key: int, version: int, body: bytes) -> bytes:
        self.send_request(key, version, body)
        return self.read_response()

    def api_versions_error(self) -> int:
        return int.from_bytes(self.call(18, 0, b"")[:2], "big")

    def metadata_has_topic(self) -> bool:
        return b"\0\0" + string(TOPIC) in self.call(3, 1, array([string(TOPIC)]))

    def partitions(self) -> dict[tuple[str, int], Partition]:
        """The metadata of all topics."""
        reader, found = Reader(self.call(3, 5, struct.pack(">ib", -1, 0))), {}
        # The throttle time, the brokers, the cluster id and the controller.
        reader.number()
        reader.array(lambda: (reader.number(), reader.string(), reader.number(), reader.string()))
        reader.string()
        reader.number()
        for _ in range(reader.number()):
            _, topic, _ = reader.number(2), reader.string().decode(), reader.number(1)
            for _ in range(reader.number()):
                error, index, leader = reader.number(2), reader.number(), reader.number()
                found[topic, index] = Partition(error, leader, *(reader.array(reader.number) for _ in range(3)))
        return found

    def log_directories(self) -> dict[str, LogDirectory]:
        """Each log directory of this broker by its path, with the replicas of the topic."""
        reader, found = Reader(self.call(35, 1, struct.pack(">i", -1))), {}
        # The throttle time.
        reader.number()
        for _ in range(reader.number()):
            error, path = reader.number(2), reader.string().decode()
            found[path] = LogDirectory(error, [])
            for _ in range(reader.number()):
                topic = reader.string().decode()
                rows = reader.array(lambda: struct.unpack(">iq8x?", reader.take(21)))
                found[path].replicas.extend(Replica(*row) for row in rows if topic == TOPIC)
        return found

    def move_replica(self, partition: int, directory: str) -> int:
        """Sends AlterReplicaLogDirs, and returns the error code."""
        response = self.call(34, 1, array([string(directory) + topic_with([struct.pack(">i", partition)])]))
        return int.from_bytes(response[-2:], "big")

    def coordinator_port(self, group: str) -> int:
        response = self.call(10, 0, string(group))
        if response[:2] != b"\0\0":
            raise UnavailableError(f"group {group} has no coordinator: {response!r}")
        return int.from_bytes(response[-4:], "big")

    def send_commit(self, group: str, partition: int, offset: int) -> None:
        """Commits as a consumer that is not a member."""
        no_member = struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
        self.send_request(8, 2, string(group) + no_member + topic_with([struct.pack(">iq", partition, offset) + string("")]))

    def read_commit(self) -> int:
        """The error code."""
        return int.from_bytes(self.read_response()[-2:], "big")

    def committed(self, group: str, partitions: Iterable[int]) -> dict[int, int]:
        """The committed offset of each partition, or -1."""
        response = self.call(9, 1, string(group) + topic_with([struct.pack(">i", partition) for partition in partitions]))
        reader = Reader(response[TOPIC_BYTES - 4 :])
        rows = reader.array(lambda: (reader.number(), reader.number(8), reader.string(), reader.number(2)))
        if not rows or any(error for *_, error in rows):
            raise UnavailableError(f"OffsetFetch of group {group} fails: {rows}")
        return {partition: offset for partition, offset, *_ in rows}

    def create_topic(self, partitions: int, replicas: int = 1, configs: dict[str, str] | None = None) -> None:
        pairs = [string(name) + string(value) for name, value in (configs or {}).items()]
        topic = string(TOPIC) + struct.pack(">ihi", partitions, replicas, 0) + array(pairs)
        response = self.call(19, 2, array([topic]) + struct.pack(">ib", TIMEOUT_SECONDS * 1000, 0))
        assert response.endswith(string(TOPIC) + b"\0\0\xff\xff"), f"CreateTopics failed: {response!r}"

    def grow_topic(self, partitions: int) -> None:
        topic = string(TOPIC) + struct.pack(">ii", partitions, -1)
        response = self.call(37, 0, array([topic]) + struct.pack(">ib", TIMEOUT_SECONDS * 1000, 0))
        assert response.endswith(string(TOPIC) + b"\0\0\xff\xff"), f"CreatePartitions failed: {response!r}"

    def send_produce(self, partitions: Iterable[int], batch: bytes, transactional_id: str | None = None) -> None:
        """Sends a request with acks=all."""
        data = topic_with([struct.pack(">ii", partition, len(batch)) + batch for partition in partitions])
        nullable_id = string(transactional_id) if transactional_id else struct.pack(">h", -1)
        self.send_request(0, 3, nullable_id + struct.pack(">hi", -1, TIMEOUT_SECONDS * 1000) + data)

    def read_produce(self) -> list[tuple[int, int]]:
        """The error code and the base offset of each partition."""
        partitions = struct.iter_unpack(">ihqq", self.read_response()[TOPIC_BYTES:-4])
        return [(error, offset) for _, error, offset, _ in partitions]

    def end_offset(self, partition: int) -> int | None:
        """None if ListOffsets returns an error."""
        response = self.call(2, 1, struct.pack(">i", -1) + topic_with([struct.pack(">iq", partition, -1)]))
        error, _, offset = struct.unpack_from(">hqq", response, TOPIC_BYTES + 4)
        return None if error else offset

    def fetch(self, partition: int, offset: int, max_bytes: int = 4 << 20) -> Iterator[bytes]:
        """The complete batches of one response. A follower serves this version too."""
        wanted = topic_with([struct.pack(">iiqqi", partition, -1, offset, -1, max_bytes)])
        no_session = struct.pack(">iiiibii", -1, 1000, 1, max_bytes, 0, 0, -1)
        response = self.call(1, 11, no_session + wanted + array([]) + string(""))
        (error,) = struct.unpack_from(">h", response, TOPIC_BYTES + 14)
        if error:
            raise UnavailableError(f"partition {partition}: a fetch at offset {offset} gets error {error}")
        # The session, the partition with its offsets, no aborted transactions, no preferred replica, and the length.
        position = TOPIC_BYTES + 52
        while position + 12 <= len(response):
            end = position + 12 + struct.unpack_from(">i", response, position + 8)[0]
            if end > len(response):
                return
            yield response[position:end]
            position = end

    def batches(self, partition: int, end: int, start: int = 0, allows_gaps: bool = False) -> Iterator[bytes]:
        """Fetches the batches from `start` to `end`. Each must have one record.

        `allows_gaps` is for a compacted or salvaged log. It skips missing offsets, and batches without records.
        """
        # A response always has its first batch.
        offset, max_bytes = start, 4 << 20 if end - start > 1 else 1
        while offset < end:
            first = offset
            for batch in self.fetch(partition, offset, max_bytes):
                base = offset_of(batch)
                is_next = base >= offset if allows_gaps else base == offset
                assert is_next, f"partition {partition}: offset {base} is in the place of {offset}"
                last_delta, count = struct.unpack_from(">23xi30xi", batch) if allows_gaps else (0, 1)
                if count:
                    yield batch
                offset = base + last_delta + 1
                if offset >= end:
                    return
            if offset == first:
                raise UnavailableError(f"partition {partition}: a fetch at offset {offset} is empty, and the end is {end}")
