"""Fills the ext4 file system of a single node, restarts the node and deletes a topic. Needs Linux and root."""

import argparse
import contextlib
import errno
import http.client
import itertools
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from node import Node, node_on_ext4
from wire import (
    HOST,
    KAFKA_STORAGE_ERROR,
    TIMEOUT_SECONDS,
    TOPIC,
    BatchTemplate,
    Connection,
)
from workload import wait_for_end_offset

DISK_MEBIBYTES = 64
BATCH = BatchTemplate(bytes(100_000), int(time.time() * 1000)).build(0)


def cli(node: Node, words: str, code: int = 0) -> str:
    command = [str(node.binary), *words.split(), "-b", f"{HOST}:{node.port}"]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
    assert result.returncode == code, f"{words} exits with {result.returncode}: {result.stdout}{result.stderr}"
    return result.stdout


def page(node: Node, path: str) -> str:
    """The status code and the body."""
    with contextlib.closing(http.client.HTTPConnection(HOST, node.port, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return f"{response.status} {response.read().decode()}"


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)


def produce(node: Node) -> int:
    """Returns the error code."""
    with Connection(node.port) as connection:
        connection.send_produce([0], BATCH)
        return connection.read_produce()[0][0]


def end_offset(node: Node) -> int:
    with Connection(node.port) as connection:
        return wait_for_end_offset(connection, 0)


def create_topic(node: Node) -> None:
    with Connection(node.port) as connection:
        connection.create_topic(1)
    assert end_offset(node) == 0


def wait_for_empty_journal(node: Node) -> None:
    """The broker frees the journal's space some seconds after the disk has become full."""

    def is_empty() -> bool:
        with contextlib.suppress(FileNotFoundError):
            return not any(path.stat().st_size for path in node.data.glob("*.journal"))
        return False

    wait_until("the journal has freed its space", is_empty)


def fill_with_records(node: Node) -> None:
    """Ends only when the space that the journal has given up is used too."""
    while produce(node) == 0:
        pass
    wait_for_empty_journal(node)
    rejected_since = time.monotonic()
    while time.monotonic() < rejected_since + 2:
        code = produce(node)
        assert code in (0, KAFKA_STORAGE_ERROR), f"a produce request gets error {code}"
        if code:
            time.sleep(0.05)
        else:
            rejected_since = time.monotonic()


def take_inodes(node: Node) -> None:
    others = node.disk.path / "others"
    others.mkdir(exist_ok=True)
    try:
        for number in itertools.count(len(list(others.iterdir()))):
            (others / str(number)).touch()
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


def check_reports(node: Node) -> None:
    wait_until("/ready names the disk", lambda: page(node, "/ready") == "200 ready\ndisk full: records are rejected\n")
    assert produce(node) == KAFKA_STORAGE_ERROR
    assert "broker 1: disk full" in cli(node, "status", code=1)
    assert "disk full" in cli(node, "cluster log-dirs")
    assert "\ntidemark_disk_full 1\n" in page(node, "/metrics")
    for path in ("/console", "/console/brokers", "/console/timeline"):
        assert "disk full" in page(node, path).lower(), f"{path} does not name the disk"
    assert "disk full" in node.output.read_text()


def restart_and_delete(node: Node, refill: Callable[[], None]) -> None:
    """`refill` takes the space that the broker has freed."""
    end = end_offset(node)
    for number, stop in enumerate((node.terminate, node.kill)):
        refill()
        cli(node, f"configs set --topic {TOPIC} retention.ms={10**9 + number}")
        assert not stop(), "the broker does not stop with code 0"
        refill()
        node.start([])
        assert end_offset(node) == end, "the restart has changed the log"
        with Connection(node.port) as connection:
            assert len(list(connection.batches(0, end))) == end
    refill()
    cli(node, f"topics delete {TOPIC}")
    wait_until("the topic's files are deleted", lambda: not list(node.data.glob(f"{TOPIC}-*")))


def write_again(node: Node) -> None:
    create_topic(node)
    wait_until("the broker accepts records", lambda: produce(node) == 0)
    assert "disk full" not in cli(node, "status")
    wait_until("the reserve is complete", lambda: len(list(node.data.glob(".tidemark-reserve-*"))) == 16)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("filler", choices=["records", "other-bytes", "other-inodes"])
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--port", type=int, required=True)
    args = parser.parse_args()
    # Kills the broker also after SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with node_on_ext4(args.binary, args.port, DISK_MEBIBYTES) as node:
        node.start([])
        create_topic(node)
        assert all(produce(node) == 0 for _ in range(200))
        refill = {"records": lambda: None, "other-bytes": node.disk.fill, "other-inodes": lambda: take_inodes(node)}
        if args.filler == "records":
            fill_with_records(node)
        elif args.filler == "other-bytes":
            node.disk.fill()
            wait_for_empty_journal(node)
        refill[args.filler]()
        check_reports(node)
        if args.filler != "other-inodes":
            # The first commit creates the offsets topic.
            cli(node, f"consume {TOPIC} --group readers --from-beginning --max-messages 1")
            assert TOPIC in cli(node, "groups describe readers"), "the group has no committed offset"
        restart_and_delete(node, refill[args.filler])
        if args.filler == "other-inodes":
            # A small topic has fewer inodes than the reserve.
            for other in (node.disk.path / "others").iterdir():
                other.unlink()
        write_again(node)


if __name__ == "__main__":
    main()
