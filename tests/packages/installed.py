"""The checks that several kinds of installation share."""

import os
import re
import sys
import tempfile
import unittest
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from containers import eventually, run

sys.path.append(str(Path(__file__).resolve().parents[1] / "clients"))
import launcher

# What NOTICES.txt must have, one example of each kind.
NOTICES = {
    "a crate of the broker": r"\ntokio \d",
    "a NOTICE file": r"Apache Avro.*\nCopyright",
    "the licence of C code": r"LZ4 Library\s+Copyright",
    "C code of a build dependency": r"The OpenSSL Project Authors",
    "embedded data": r"JSON Schema Specification Authors",
    "the source of a crate under the MPL": r"\nimbl .*\n  Licence: MPL-2.0.*\n  Source: https://",
    "the text of the MPL": r"Mozilla Public License,? Version 2.0",
    "a crate of the simulator that has no licence file": r"\nmadsim .*\n(  .*\n)*  Standard text of Apache-2.0",
}


def assert_notices(test: unittest.TestCase, read: Callable[[str], str]) -> None:
    """`read` returns a file of the directory that has the package's LICENSE."""
    test.assertIn("Apache License", read("LICENSE"))
    test.assertIn("Rust Standard Library", read("third-party/rust-standard-library.html"))
    text = read("third-party/NOTICES.txt")
    test.assertEqual([what for what, pattern in NOTICES.items() if not re.search(pattern, text)], [])


@contextmanager
def broker(program: Path, directory: Path) -> Iterator[str]:
    """Runs a broker on a free loopback port, and yields its address."""
    log = directory / "broker.log"

    def address() -> str:
        found = re.search(r"the console is at http://(127\.0\.0\.1:\d+)", log.read_text())
        assert found, log.read_text()
        return found[1]

    log.write_text("")
    with launcher.Node(program, log, directory) as node:
        node.launch("--set", "listeners=PLAINTEXT://127.0.0.1:0")
        yield eventually(address)
        launcher.stop(node)


def assert_stores_a_record(test: unittest.TestCase, program: Path) -> None:
    """Produces a record, restarts the broker, and consumes the record. This does not need root."""
    with tempfile.TemporaryDirectory(prefix="tidemark-installed-") as directory:
        client = ["env", "-i", "-C", directory, os.fspath(program)]
        with broker(program, Path(directory)) as address:
            run(*client, "produce", "tide", "-b", address, stdin="high\n")
        with broker(program, Path(directory)) as address:
            records = run(*client, "consume", "tide", "-b", address, "--from-beginning", "--exit-at-end")
    test.assertEqual(records, "high\n")
