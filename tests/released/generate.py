"""Writes the fixtures in tests/testdata/format-N: an archive and a manifest for each.

    generate.py 1 PATH_OF_A_c6f19e4_BINARY
    generate.py 2 PATH_OF_AN_8c868d33_BINARY
    generate.py 2.1 PATH_OF_A_7257aa88_BINARY
    generate.py 2.5 PATH_OF_AN_f3398f3e_BINARY
    generate.py 2.8 PATH_OF_A_23f74bbc_BINARY

It needs Linux, the packages of tests/clients/requirements.txt, and from format 2 Debian's libfaketime. The
archives hold the data directories as the binary left them, except for `drop_unsynced_batches` and `archive`.
Do not regenerate them with a later binary: a new format gets a new directory.
"""

import argparse
import re
import signal
import socket
import struct
import tempfile
import time
from pathlib import Path

from cluster.client import equal
from cluster.nodes import Nodes
from content.archive import write_archive
from content.writes import populate

TESTDATA = Path(__file__).resolve().parents[1] / "testdata"

# The metadata log records this address, and a node may connect to it until its peers have registered again.
# No test listens on it.
HOST = "127.0.77.1"

# A clean shutdown removes everything that format 2.1 has added.
ENDINGS = {
    "1": ["stopped", "killed"],
    "2": ["stopped", "killed", "power-loss"],
    "2.1": ["killed", "power-loss"],
    "2.5": ["stopped", "killed", "power-loss"],
    "2.8": ["stopped", "killed", "power-loss"],
}

# A node updates the journal's manifest at most 2 s after its last write.
JOURNAL_MANIFEST_DELAY_S = 3

# After the power loss, each of these topics has acknowledged records that are only in the journal.
JOURNALED = {
    "plain",
    "transactional",
    "__consumer_offsets",
    "__transaction_state",
    "__share_group_state",
    "_schemas",
}


def future_clock() -> dict[str, str]:
    """The environment that sets a node's wall clock 100 years ahead.

    The timeout of a transaction and the expiration of its id are at most 25 days. A broker counts both from a
    stored time, so only a fixture with times in the future keeps its open transactions.
    """
    libraries = list(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    equal(bool(libraries), True, "libfaketime is installed")
    return {"LD_PRELOAD": str(libraries[0]), "FAKETIME": "+100y", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def drop_unsynced_batches(data: Path) -> None:
    """Truncates a killed node's segments as a power loss may.

    It removes the last batches of each log, as far as they are in the journal and above the recovery point.
    """
    journal = b"".join(path.read_bytes() for path in data.glob("*.journal"))
    checkpoint = (data / "recovery-point-offset-checkpoint").read_text().splitlines()[2:]
    recovery_points = {f"{topic}-{index}": int(offset) for topic, index, offset in map(str.split, checkpoint)}
    truncated = set()
    for log in {token.parent for token in data.glob("*/*.journal-token")}:
        segment = max(log.glob("*.log"))
        content, position, kept = segment.read_bytes(), 0, 0
        while position < len(content):
            offset, length = struct.unpack_from(">qi", content, position)
            batch = content[position : position + 12 + length]
            position += len(batch)
            if batch not in journal or offset < recovery_points.get(log.name, 0):
                kept = position
        if kept < len(content):
            segment.write_bytes(content[:kept])
            truncated.add(log.name.rpartition("-")[0])
    equal(JOURNALED - truncated, set(), f"topics of {data.name} that do not need the journal")


def check_files(data: Path, *, clean: bool) -> None:
    """Checks that a data directory has the files that the fixture is meant to cover."""
    equal((data / ".kafka_cleanshutdown").exists(), clean, f"{data.name} has a clean-shutdown file")
    for pattern, minimum in [
        ("__cluster_metadata-0/*.checkpoint", 1),
        ("plain-0/*.log", 3),
        ("idempotent-0/*.snapshot", 1),
        ("cleaner-offset-checkpoint", 1),
        ("log-start-offset-checkpoint", 1),
    ]:
        equal(len(list(data.glob(pattern))) >= minimum, True, f"{data.name} has {minimum} of {pattern}")


def archive(directory: Path, target: Path) -> None:
    """Archives the data directories without anything that identifies this machine."""
    boot_id = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    for path in directory.glob("*/.tidemark-boot"):
        path.write_text(path.read_text().replace(boot_id, re.sub("[0-9a-f]", "0", boot_id)))
    for path in list(directory.glob("*/.tidemark-reserve-*")):
        path.unlink()
    for path in filter(Path.is_file, directory.rglob("*")):
        for text in (boot_id, directory.name, socket.gethostname()):
            found = re.search(rb"\b%b\b" % re.escape(text.encode()), path.read_bytes())
            equal(found, None, f"{text} in {path}")
    write_archive(directory, target)


def generate(binary: Path, storage_format: str, count: int, ending: str) -> None:
    """Writes one fixture."""
    target = TESTDATA / f"format-{storage_format}"
    name = f"{'one-node' if count == 1 else 'three-nodes'}-{ending}"
    major, has_journal_manifest = int(storage_format.partition(".")[0]), storage_format not in ("1", "2")
    with tempfile.TemporaryDirectory() as temporary:
        with Nodes(binary, Path(temporary), count, HOST, target / "node.properties") as nodes:
            if major >= 2:
                nodes.environment |= future_clock()
            writer = populate(nodes, major)
            writer.client.disconnect()
            if has_journal_manifest:
                time.sleep(JOURNAL_MANIFEST_DELAY_S)
            nodes.end(nodes.ids, signal.SIGTERM if ending == "stopped" else signal.SIGKILL)
        for data in nodes.directory.iterdir():
            check_files(data, clean=ending == "stopped")
            keeps_manifest = has_journal_manifest and ending != "stopped"
            equal(any(data.glob("*.journal-manifest")), keeps_manifest, f"{data.name} has a manifest")
            if ending == "power-loss":
                drop_unsynced_batches(data)
        archive(nodes.directory, target / f"{name}.tar.gz")
        writer.manifest.save(target / f"{name}.json")


def main() -> None:
    """Writes the fixtures of one format."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("format", choices=ENDINGS)
    parser.add_argument("binary", type=Path)
    arguments = parser.parse_args()
    for count in (1, 3):
        for ending in ENDINGS[arguments.format]:
            generate(arguments.binary.resolve(), arguments.format, count, ending)


if __name__ == "__main__":
    main()
