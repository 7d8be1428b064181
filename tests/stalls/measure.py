#!/usr/bin/env python3
"""Measures a healthy client's latency and the broker's memory beside stalled connections.

Starts the given binary on loopback with an empty data directory, once for each case. Needs Linux and confluent-kafka.
Exits 1 if a request of the healthy client fails or takes a second.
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
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

HOST = "127.0.0.1"
BACKLOG_BATCHES = 60
RECORD_BYTES = 900_000
FETCH_BYTES = 50_000_000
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


@contextlib.contextmanager
def broker(binary: str, port: int) -> Iterator[int]:
    """Starts a broker with a backlog, and yields its process id."""
    with tempfile.TemporaryDirectory() as directory:
        settings = Path(directory, "server.properties")
        settings.write_text(f"listeners=PLAINTEXT://{HOST}:{port}\nlog.dirs={directory}/data\n")
        process = subprocess.Popen([binary, "--config", str(settings)], stdout=subprocess.DEVNULL)
        try:
            config: dict[str, str | int | float | bool] = {"bootstrap.servers": f"{HOST}:{port}", "log_level": 0}
            admin = AdminClient(config)
            for created in admin.create_topics([NewTopic(name, 1, 1) for name in ("backlog", "sink")]).values():
                created.result(30)
            producer = Producer(config)
            for _ in range(BACKLOG_BATCHES):
                producer.produce("backlog", bytes(RECORD_BYTES))
            assert producer.flush(60) == 0
            with socket.create_connection((HOST, port)) as connection:
                # FindCoordinator creates __consumer_offsets.
                while call(connection, frame(10, 0, string("g")))[4:6] != b"\0\0":
                    time.sleep(0.1)
            del admin, producer
            yield process.pid
        finally:
            process.kill()
            process.wait()


def timed(port: int, handshake: bool, work: Callable[[socket.socket], None]) -> float:
    """Seconds for `work` on a new connection, including the connect."""
    began = time.monotonic()
    with socket.create_connection((HOST, port), timeout=60) as connection:
        if handshake:
            call(connection, frame(18, 0, b""))
        work(connection)
    return time.monotonic() - began


def measure(binary: str, port: int, kind: str, manner: str, args: argparse.Namespace) -> bool:
    with broker(binary, port) as pid:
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
        staller = multiprocessing.get_context("spawn").Process(target=stall, args=(port, kind, manner, count))
        staller.start()
        seconds: tuple[list[float], list[float]] = ([], [])
        try:
            end = time.monotonic() + args.seconds
            while time.monotonic() < end:
                for times, work in zip(seconds, (produce, consume), strict=True):
                    times.append(timed(port, not args.no_handshake, work))
                time.sleep(0.2)
            assert staller.is_alive()
        finally:
            staller.terminate()
            staller.join()
        peak_kib = int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0])
    cells = [f"{statistics.median(times) * 1000:.0f} / {max(times) * 1000:.0f}" for times in seconds]
    print(f"| {kind} | {manner} | {cells[0]} | {cells[1]} | {peak_kib // 1024} |", flush=True)
    return max(seconds[0] + seconds[1]) < 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--port", type=int, default=24092)
    parser.add_argument("--connections", type=int, default=1000)
    parser.add_argument("--seconds", type=float, default=8)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--manners", nargs="+", choices=MANNERS, default=MANNERS)
    parser.add_argument("--no-handshake", action="store_true", help="the healthy client does not send ApiVersions first")
    args = parser.parse_args()
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    print("| kind | manner | produce, median / max ms | read 50 MB, median / max ms | peak RSS MiB |\n|---|---|---|---|---|")
    cases = [(k, m) for k in args.kinds for m in (args.manners if k in ("partial", "unread") else ["still"])]
    results = [measure(args.binary, args.port, kind, manner, args) for kind, manner in cases]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
