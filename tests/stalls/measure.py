#!/usr/bin/env python3
"""Measures a healthy client's latency and the broker's memory beside stalled connections.

Starts the given binary on loopback with an empty data directory, once for each case. Needs Linux and confluent-kafka.
Exits 1 if a request of the healthy client fails or takes a second.

The broker has default settings. The stalled connections have one of these kinds:

* partial: sends 1,000,000 bytes of a 1 MiB request;
* unread: fetches 50 MiB and does not read;
* join: sends a JoinGroup with 900 KB of metadata and closes.

With the manner trickle, they move a few bytes every 100 ms. With reconnect, they start again when the broker closes them.

A healthy client on the same address repeats two operations, each on a new connection: a produce of 900 KB with
acks=all, and fetches until it has read 50 MB. With --no-handshake, its connections are in the same class as the stalled
ones. Peak RSS is the broker's VmHWM, which includes writing the 54 MB that the fetches read.

With --memory-limit, which needs root, the broker runs in a cgroup, and the healthy clients are a producer and a consumer
at full rate. The script then exits 1 if the broker exits, exceeds the limit together with its socket buffers, or serves
one of the two nothing.
"""

import argparse
import contextlib
import multiprocessing
import resource
import select
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from multiprocessing.sharedctypes import Synchronized
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from memory_cgroup import MemoryCgroup, memory_cgroup

sys.path.append(str(Path(__file__).resolve().parents[1] / "clients"))
import launcher

HOST = "127.0.0.1"
BACKLOG_BATCHES = 60
RECORD_BYTES = 900_000
FETCH_BYTES = 50_000_000
LOAD_PARTITIONS = 100
# A request with one batch for each partition has about 1 MB, the default maximum of Kafka's producer.
LOAD_RECORD_BYTES = 10_000
LOAD_REQUESTS_IN_FLIGHT = 5
KINDS = ["none", "partial", "unread", "join"]
MANNERS = ["still", "trickle", "reconnect"]


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def frame(key: int, version: int, body: bytes) -> bytes:
    request = struct.pack(">hhi", key, version, 1) + string("measure") + body
    return struct.pack(">i", len(request)) + request


def fetch(offset: int, max_bytes: int = 50 << 20) -> bytes:
    partition = struct.pack(">iiqi", 1, 0, offset, max_bytes)
    return frame(1, 4, struct.pack(">iiiibi", -1, 500, 1, max_bytes, 0, 1) + string("backlog") + partition)


def join(group: str, metadata_bytes: int) -> bytes:
    protocols = struct.pack(">i", 1) + string("range") + struct.pack(">i", metadata_bytes) + bytes(metadata_bytes)
    timeouts = struct.pack(">ii", 300_000, 300_000)
    return frame(11, 3, string(group) + timeouts + string("") + string("consumer") + protocols)


def call(connection: socket.socket, request: bytes) -> bytearray:
    """Returns the response without its length."""
    connection.sendall(request)
    with connection.makefile("rb") as stream:
        response = bytearray(int.from_bytes(stream.read(4), "big"))
        if not response or stream.readinto(response) < len(response):
            raise ConnectionError("the broker closed the healthy connection")
    return response


def fetched_batches(response: bytearray) -> memoryview:
    # Correlation id, throttle time, one topic, one partition with its offsets and no aborted transactions.
    return memoryview(response)[12 + len(string("backlog")) + 4 + 22 + 4 + 4 :]


def stall(port: int, kind: str, manner: str, count: int) -> None:
    """Runs `count` stalled connections until the process is terminated."""
    poller = select.epoll()
    connections: dict[int, tuple[socket.socket, memoryview]] = {}
    request = struct.pack(">i", 1 << 20) + bytes(1_000_000) if kind == "partial" else fetch(0)

    def connect(sent: bytes) -> None:
        connection = socket.create_connection((HOST, port))
        connection.setblocking(False)
        connections[connection.fileno()] = (connection, memoryview(sent))
        poller.register(connection, select.EPOLLOUT | select.EPOLLRDHUP)

    def close(descriptor: int) -> None:
        connections.pop(descriptor)[0].close()
        if manner == "reconnect":
            connect(request)

    for n in range(count):
        connect(join(f"flood-{n}", RECORD_BYTES) if kind == "join" else request)
    next_trickle = 0.0
    while True:
        for descriptor, events in poller.poll(0.02):
            connection, rest = connections[descriptor]
            try:
                if events != select.EPOLLOUT:
                    raise ConnectionError
                rest = rest[connection.send(rest) :]
            except ConnectionError:
                close(descriptor)
                continue
            connections[descriptor] = (connection, rest)
            if not rest and kind == "join":
                close(descriptor)
            elif not rest:
                poller.modify(descriptor, select.EPOLLRDHUP)
        if manner != "still" and time.monotonic() >= next_trickle:
            next_trickle = time.monotonic() + 0.1
            for connection, rest in connections.values():
                # The poller reports a closed connection. A client that does not read learns of it only by writing.
                with contextlib.suppress(BlockingIOError, ConnectionError):
                    if kind == "unread" and manner == "trickle":
                        connection.recv(4096)
                    elif kind == "unread" and not rest:
                        connection.send(request)
                    elif manner == "trickle" and not rest:
                        connection.send(bytes(100))


def fetch_load(connection: socket.socket, offsets: list[int]) -> list[memoryview]:
    """Fetches all partitions of the topic `load` with the limits of Kafka's consumer, and returns their batches."""
    partitions = b"".join(struct.pack(">iqi", index, offset, 1 << 20) for index, offset in enumerate(offsets))
    topic = string("load") + struct.pack(">i", len(offsets)) + partitions
    response = memoryview(call(connection, frame(1, 4, struct.pack(">iiiibi", -1, 500, 1, 50 << 20, 0, 1) + topic)))
    position, batches = 12 + len(string("load")) + 4, [response[:0]] * len(offsets)
    for _ in offsets:
        index, error, _, _, _, length = struct.unpack_from(">ihqqii", response, position)
        assert error == 0, f"a fetch gets error {error}"
        batches[index] = response[position + 30 : position + 30 + length]
        position += 30 + length
    return batches


def produce_load(port: int, batch: bytes, done: "Synchronized[int]", closed: "Synchronized[int]") -> None:
    """Produces at full rate until the process is terminated. Counts the bytes, and the connections that were closed."""
    partitions = b"".join(struct.pack(">ii", index, len(batch)) + batch for index in range(LOAD_PARTITIONS))
    topic = string("load") + struct.pack(">i", LOAD_PARTITIONS) + partitions
    request = frame(0, 3, struct.pack(">hhii", -1, -1, 30_000, 1) + topic)
    while True:
        with contextlib.suppress(ConnectionError), socket.create_connection((HOST, port)) as connection:
            call(connection, frame(18, 0, b""))
            connection.sendall(request * (LOAD_REQUESTS_IN_FLIGHT - 1))
            with connection.makefile("rb") as stream:
                while True:
                    connection.sendall(request)
                    response = stream.read(int.from_bytes(stream.read(4), "big"))
                    if len(response) < 22 * LOAD_PARTITIONS:
                        break
                    results = struct.iter_unpack(">ihqq", response[-4 - 22 * LOAD_PARTITIONS : -4])
                    done.value += len(batch) * sum(error == 0 for _, error, _, _ in results)
        closed.value += 1


def consume_load(port: int, batch: bytes, done: "Synchronized[int]", closed: "Synchronized[int]") -> None:
    """The consumer for `produce_load`."""
    offsets = [0] * LOAD_PARTITIONS
    while True:
        with contextlib.suppress(ConnectionError), socket.create_connection((HOST, port)) as connection:
            call(connection, frame(18, 0, b""))
            while True:
                counts = [len(batches) // len(batch) for batches in fetch_load(connection, offsets)]
                offsets = [offset + count for offset, count in zip(offsets, counts, strict=True)]
                done.value += len(batch) * sum(counts)
        closed.value += 1


@contextlib.contextmanager
def running(target: Callable[..., None], *args: object) -> Iterator[Callable[[], bool]]:
    """Runs a function in another process. Yields a function that returns whether that process is alive."""
    process = multiprocessing.get_context("spawn").Process(target=target, args=args)
    process.start()
    try:
        yield process.is_alive
    finally:
        process.terminate()
        process.join()


@contextlib.contextmanager
def broker(binary: str, port: int, cgroup: MemoryCgroup | None = None) -> Iterator[subprocess.Popen[bytes]]:
    """Starts a broker with a backlog."""
    with tempfile.TemporaryDirectory() as directory, launcher.Node(binary, Path(directory, "log")) as node:
        node.launch(*launcher.arguments(launcher.single(port, f"{directory}/data")), wrapper=cgroup.wrapper() if cgroup else [])
        config: dict[str, str | int | float | bool] = {"bootstrap.servers": f"{HOST}:{port}", "log_level": 0}
        admin = AdminClient(config)
        topics = {"backlog": 1, "load": LOAD_PARTITIONS} if cgroup else {"backlog": 1, "sink": 1}
        for created in admin.create_topics([NewTopic(name, count, 1) for name, count in topics.items()]).values():
            created.result(30)
        producer = Producer(config)
        for _ in range(BACKLOG_BATCHES):
            producer.produce("backlog", bytes(RECORD_BYTES))
        if cgroup:
            producer.produce("load", bytes(LOAD_RECORD_BYTES), partition=0)
        assert producer.flush(60) == 0
        with socket.create_connection((HOST, port)) as connection:
            # FindCoordinator creates __consumer_offsets.
            while call(connection, frame(10, 0, string("g")))[4:6] != b"\0\0":
                time.sleep(0.1)
        del admin, producer
        yield node.process


def timed(port: int, handshake: bool, work: Callable[[socket.socket], None]) -> float:
    """Seconds for `work` on a new connection, including the connect."""
    began = time.monotonic()
    with socket.create_connection((HOST, port), timeout=60) as connection:
        if handshake:
            call(connection, frame(18, 0, b""))
        work(connection)
    return time.monotonic() - began


def measure(binary: str, port: int, kind: str, manner: str, args: argparse.Namespace) -> bool:
    with broker(binary, port) as process:
        with socket.create_connection((HOST, port)) as connection:
            batch = bytes(fetched_batches(call(connection, fetch(0, 1))))
        partition = struct.pack(">iii", 1, 0, len(batch)) + batch
        request = frame(0, 3, struct.pack(">hhii", -1, -1, 30_000, 1) + string("sink") + partition)

        def produce(connection: socket.socket) -> None:
            assert call(connection, request)[22:24] == b"\0\0"

        def consume(connection: socket.socket) -> None:
            offset = 0
            while offset * len(batch) < FETCH_BYTES:
                offset += len(fetched_batches(call(connection, fetch(offset)))) // len(batch)

        count = 0 if kind == "none" else args.connections
        seconds: tuple[list[float], list[float]] = ([], [])
        with running(stall, port, kind, manner, count) as is_stalling:
            end = time.monotonic() + args.seconds
            while time.monotonic() < end:
                for times, work in zip(seconds, (produce, consume), strict=True):
                    times.append(timed(port, not args.no_handshake, work))
                time.sleep(0.2)
            assert is_stalling()
        peak_kib = int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0])
    cells = [f"{statistics.median(times) * 1000:.0f} / {max(times) * 1000:.0f}" for times in seconds]
    print(f"| {kind} | {manner} | {cells[0]} | {cells[1]} | {peak_kib // 1024} |", flush=True)
    return max(seconds[0] + seconds[1]) < 1


def measure_under_limit(binary: str, port: int, kind: str, manner: str, args: argparse.Namespace) -> bool:
    limit = args.memory_limit << 20
    with memory_cgroup(limit) as cgroup, broker(binary, port, cgroup) as process:
        with socket.create_connection((HOST, port)) as connection:
            batch = bytes(fetch_load(connection, [0] * LOAD_PARTITIONS)[0])
        produced, consumed, closed = (multiprocessing.get_context("spawn").Value("q") for _ in range(3))
        with (
            running(produce_load, port, batch, produced, closed) as is_producing,
            running(consume_load, port, batch, consumed, closed) as is_consuming,
        ):
            # The page cache fills the cgroup before the stalled clients connect.
            deadline = time.monotonic() + 30
            while produced.value < limit and time.monotonic() < deadline and process.poll() is None:
                time.sleep(0.05)
            with running(stall, port, kind, manner, 0 if kind == "none" else args.connections) as is_stalling:
                before, began, samples = (produced.value, consumed.value), time.monotonic(), [cgroup.usage()]
                while time.monotonic() < began + args.seconds and process.poll() is None:
                    time.sleep(0.02)
                    samples.append(cgroup.usage())
                seconds = time.monotonic() - began
                rates = [(now.value - start) / seconds / 1e6 for now, start in zip((produced, consumed), before, strict=True)]
                closes, is_running = closed.value, process.poll() is None
                assert not is_running or (is_producing() and is_consuming() and is_stalling())
        state = "runs" if is_running else "killed by the kernel" if cgroup.oom_kills() else "exited"
    anonymous, sockets, both = (max(values) for values in (*zip(*samples, strict=True), map(sum, samples)))
    cells = [kind, manner, f"{rates[0]:.0f} / {rates[1]:.0f}", closes, anonymous >> 20, sockets >> 20, both >> 20, state]
    print("|", " | ".join(map(str, cells)), "|", flush=True)
    return is_running and both < limit and all(rates)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--port", type=int, default=24092)
    parser.add_argument("--connections", type=int, default=1000)
    parser.add_argument("--seconds", type=float, default=8)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--manners", nargs="+", choices=MANNERS, default=MANNERS)
    parser.add_argument("--no-handshake", action="store_true", help="the healthy client does not send ApiVersions first")
    parser.add_argument("--memory-limit", type=int, metavar="MIB", help="run the broker at full load in a cgroup")
    args = parser.parse_args()
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    if args.memory_limit:
        run, columns = measure_under_limit, ["produce / consume MB/s", "closed", "anonymous MiB", "sockets MiB", "both MiB", "node"]
    else:
        run, columns = measure, ["produce, median / max ms", "read 50 MB, median / max ms", "peak RSS MiB"]
    print("| kind | manner |", " | ".join(columns), "|\n" + "|---" * (2 + len(columns)) + "|")
    cases = [(k, m) for k in args.kinds for m in (args.manners if k in ("partial", "unread") else ["still"])]
    results = [run(args.binary, args.port, kind, manner, args) for kind, manner in cases]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
