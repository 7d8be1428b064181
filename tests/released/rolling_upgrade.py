"""Upgrades three nodes one at a time under load. `cargo xtask conformance upgrade` runs it.

    rolling_upgrade.py OLD_BINARY NEW_BINARY

The cluster starts with the content of a fixture of format 2.8, which must be intact at the end. The load is
an idempotent producer with a classic group, and the transactions and the consumer group of migration_load.py.
"""

import argparse
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from cluster.client import TIMEOUT_MS, Client, NotReadyError, equal, retry
from cluster.nodes import Nodes
from content import security
from content.checks import check_content, check_format_2, check_producer
from content.manifest import Writer
from content.writes import populate, write_more

TESTS = Path(__file__).resolve().parents[1]
PROPERTIES = TESTS / "testdata/format-2.8/node.properties"
# Not the address that the fixtures have recorded.
HOST = "127.0.77.2"
USER = "load"

# Each script responds to a line of input once it has made progress, and checks its records at the end.
LOADS = [TESTS / "clients/migration_load.py", TESTS / "released/idempotent_load.py"]
LOAD_TOPICS = ["input", "output", "numbers"]
LOAD_GROUPS = ["copiers", "checker-input", "checker-output", "readers"]
LOAD_TIMEOUT_S = 300


def prepare_load(writer: Writer) -> None:
    """Creates the user and the topics of the load, and adds them and its groups to the manifest."""
    client, manifest = writer.client, writer.manifest
    security.add_user(client, USER, 256)
    for resource in (security.TOPIC, security.GROUP, security.TRANSACTIONAL_ID):
        security.add_acl(client, USER, security.ALLOW, security.ALL, resource, "*")
    for topic in LOAD_TOPICS:
        writer.create_other_topic(topic, 6)
    elect_preferred_leaders(client)
    manifest.groups |= dict.fromkeys(LOAD_GROUPS, "consumer")
    manifest.descriptions |= security.describe(client)


def elect_preferred_leaders(client: Client) -> None:
    """Waits for full ISRs, and then makes every node a leader and a coordinator again."""

    def attempt() -> None:
        client.call(client.bootstrap, "ElectLeaders", 1, topic_partitions=None, timeout_ms=TIMEOUT_MS)
        for node in client.nodes:
            topics = client.metadata(node).topics
            others = {t.name for t in topics for p in t.partitions if p.leader_id != p.replica_nodes[0]}
            equal(others, set(), "topics without their preferred leaders", NotReadyError)

    client.wait_for_isr(client.nodes)
    retry(attempt)


def wait_for_progress(loads: list[subprocess.Popen[str]], state: str) -> None:
    """Waits until each load has written and read more records."""
    counts = []
    for load in loads:
        assert load.stdin and load.stdout
        print(file=load.stdin, flush=True)
        counts.append(load.stdout.readline().strip())
        equal(counts[-1].isdigit(), True, f"{load.args!r} is running")
    print(f"{state}: the loads have read {' and '.join(counts)} records", flush=True)


def upgrade(nodes: Nodes, client: Client, binary: Path) -> None:
    """Replaces the binary of each node while the loads run."""
    arguments = [",".join(nodes.addresses()), USER, security.password_of(USER)]
    loads = [
        subprocess.Popen(
            [sys.executable, "-B", script, *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        for script in LOADS
    ]
    try:
        wait_for_progress(loads, "all nodes run the old binary")
        nodes.binary = binary
        for node in nodes.ids:
            client.disconnect()
            # Node 2 is killed, so that the new binary also recovers logs and a journal of the old one.
            nodes.end([node], signal.SIGKILL if node == 2 else signal.SIGTERM)
            wait_for_progress(loads, f"node {node} is down")
            nodes.start(node)
            elect_preferred_leaders(client)
            wait_for_progress(loads, f"node {node} runs the new binary")
        for load in loads:
            print(load.communicate(timeout=LOAD_TIMEOUT_S)[0], end="")
            equal(load.returncode, 0, f"exit code of {load.args!r}")
    finally:
        for load in loads:
            load.kill()
            load.wait()


def main() -> None:
    """Runs the upgrade. A failed check raises an exception."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    arguments = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as directory,
        Nodes(arguments.old.resolve(), Path(directory), 3, HOST, PROPERTIES) as nodes,
    ):
        writer = populate(nodes, 2)
        client, manifest = writer.client, writer.manifest
        prepare_load(writer)
        upgrade(nodes, client, arguments.new.resolve())
        check_content(client, manifest)
        check_producer(client, manifest)
        check_format_2(client, manifest)
        write_more(writer)
        check_content(client, manifest)
        client.disconnect()
        nodes.end(nodes.ids, signal.SIGTERM)
    print("the upgraded cluster has everything that the old binary wrote")


if __name__ == "__main__":
    main()
