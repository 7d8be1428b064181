"""Compares a running cluster with the manifest of a fixture in tests/testdata.

verify.py MANIFEST ADDRESS... [--write-more NEW_MANIFEST]
"""

import argparse
from pathlib import Path

from cluster.client import Client
from content.checks import (
    check_content,
    check_format_2,
    check_nothing_was_replicated,
    check_producer,
)
from content.manifest import Manifest, Writer
from content.writes import write_more


def main() -> None:
    """Runs the checks. A failed check raises an exception."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("manifest", type=Path)
    parser.add_argument("addresses", nargs="+", help="of the nodes, in the order of their ids")
    parser.add_argument(
        "--write-more", type=Path, help="write after the checks, and save the new manifest here"
    )
    arguments = parser.parse_args()
    manifest = Manifest.load(arguments.manifest)
    client = Client(arguments.addresses, manifest.login)
    check_content(client, manifest)
    check_nothing_was_replicated(client)
    check_producer(client, manifest)
    if manifest.format >= 2:
        check_format_2(client, manifest)
    if arguments.write_more:
        write_more(Writer(client, manifest))
        check_content(client, manifest)
        manifest.save(arguments.write_more)


if __name__ == "__main__":
    main()
