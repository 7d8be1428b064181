"""Writes the fixtures of storage format 1 beside this file: an archive and a manifest for each.

    generate.py PATH_OF_A_c6f19e4_BINARY

It needs Linux and the packages of tests/clients/requirements.txt. The archives hold the data directories as
the binary left them, except that the boot id in `.tidemark-boot` is zeroed and files have no owner and a
fixed modification time. Do not regenerate them with a later binary: a new format gets a new directory.
"""

import argparse
import gzip
import re
import signal
import socket
import subprocess
import tarfile
import tempfile
from functools import partial
from pathlib import Path
from typing import Any

from client import TIMEOUT_MS, TIMEOUT_S, Client, NotReadyError, equal, retry, succeeded
from manifest import (
    BROKER_RESOURCE,
    FIRST_TIMESTAMP,
    TOPIC_RESOURCE,
    Manifest,
    Writer,
    new_record,
)
from verify import check_content, read

HERE = Path(__file__).resolve().parent
CLUSTER_ID = "dGlkZW1hcmstZm9ybWF0MQ"

# The metadata log records these addresses, and a node may connect to them until its peers have registered
# again. No test listens on this loopback address, and the ports are below the ephemeral range.
HOST = "127.0.77.1"
CLIENT_PORT, CONTROLLER_PORT = 21090, 21190

CENTURIES_MS = str(10**13)


class Nodes:
    """The processes of a cluster."""

    def __init__(self, binary: Path, directory: Path, count: int) -> None:
        self.binary = binary
        self.directory = directory
        self.ids = list(range(1, count + 1))
        self.running: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, node: int) -> None:
        """Starts a node on a relative data directory, so that it cannot store an absolute path."""
        listeners = f"PLAINTEXT://{HOST}:{CLIENT_PORT + node}"
        settings = {"log.dirs": f"node-{node}", "tidemark.cluster.id": CLUSTER_ID, "listeners": listeners}
        if len(self.ids) > 1:
            settings |= {
                "node.id": str(node),
                "listeners": f"{listeners},CONTROLLER://{HOST}:{CONTROLLER_PORT + node}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{n}@{HOST}:{CONTROLLER_PORT + n}" for n in self.ids),
            }
        command = [str(self.binary), "--config", str(HERE / "node.properties")]
        command += [f"--set={key}={value}" for key, value in settings.items()]
        self.running[node] = subprocess.Popen(command, cwd=self.directory, env={"TIDEMARK_LOG": "warn"})

    def end(self, nodes: list[int], how: signal.Signals) -> None:
        """Sends the signal to all of `nodes` and waits until they have exited."""
        for node in nodes:
            self.running[node].send_signal(how)
        for node in nodes:
            status = self.running[node].wait(TIMEOUT_S * 2)
            del self.running[node]
            equal(status, 0 if how == signal.SIGTERM else -how, f"exit status of node {node}")


def write_metadata(writer: Writer) -> None:
    """Creates the topics, configs and quotas."""
    writer.set_config(BROKER_RESOURCE, "", "min.insync.replicas", str(min(2, len(writer.client.nodes))))
    writer.set_config(BROKER_RESOURCE, "", "message.max.bytes", "900000")
    writer.set_config(BROKER_RESOURCE, str(writer.client.bootstrap), "max.connections.per.ip", "5000")
    writer.set_quota("", "consumer_byte_rate", 5e8)
    writer.set_quota("limited", "producer_byte_rate", 1e6)
    writer.create_topic("plain", 3, {"max.message.bytes": "200000", "retention.bytes": "1000000000"})
    writer.create_topic("codecs", 1, {})
    writer.create_topic("idempotent", 1, {})
    writer.create_topic("trimmed", 1, {"retention.ms": "-1"})
    compaction = {"min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": CENTURIES_MS}
    writer.create_topic("compacted", 1, {"cleanup.policy": "compact"} | compaction)
    writer.create_topic("deleted", 2, {"max.message.bytes": "100000"})
    writer.create_topic("recreated", 1, {"max.message.bytes": "100000"})


def write_groups(writer: Writer) -> None:
    """Leaves a group that never had members, a group whose member has left, and a deleted group."""
    client = writer.client
    for name, offset in [("plain-0", 3), ("plain-0", 11), ("plain-2", 5), ("codecs-0", 20)]:
        writer.commit("standalone", name, offset)
    writer.commit("removed", "plain-1", 1)
    succeeded(
        client.call(client.coordinator("removed"), "DeleteGroups", 1, groups_names=["removed"]).results[0]
    )
    del writer.manifest.offsets["removed"], writer.manifest.groups["removed"]

    def call(api: str, **fields: Any) -> Any:
        return succeeded(client.call(client.coordinator("joined"), api, 1, group_id="joined", **fields))

    # Version 0 of the consumer protocol: a subscription to `plain`, and an empty assignment.
    subscription = b"\x00\x00\x00\x00\x00\x01\x00\x05plain\xff\xff\xff\xff"
    assignment = b"\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff"
    protocols = [{"name": "range", "metadata": subscription}]
    timeouts = {"session_timeout_ms": TIMEOUT_MS, "rebalance_timeout_ms": TIMEOUT_MS}
    joined = retry(
        lambda: call("JoinGroup", member_id="", protocol_type="consumer", protocols=protocols, **timeouts)
    )
    member, generation = joined.member_id, joined.generation_id
    assignments = [{"member_id": member, "assignment": assignment}]
    call("SyncGroup", member_id=member, generation_id=generation, assignments=assignments)
    writer.commit("joined", "plain-1", 7, member, generation)
    call("LeaveGroup", member_id=member)
    writer.manifest.groups["joined"] = "consumer"


def delete_records(writer: Writer, offset: int) -> None:
    """Moves the log start offset of `trimmed`."""
    topics = [{"name": "trimmed", "partitions": [{"partition_index": 0, "offset": offset}]}]
    leader = writer.client.leader("trimmed", 0)
    response = writer.client.call(leader, "DeleteRecords", 1, topics=topics, timeout_ms=TIMEOUT_MS)
    succeeded(response.topics[0].partitions[0])
    partition = writer.manifest.partitions["trimmed-0"]
    partition["start"] = offset
    partition["records"] = [record for record in partition["records"] if record["offset"] >= offset]


def wait_for_cleaner(writer: Writer) -> None:
    """Reduces `compacted` in the manifest to the last record of each key, and waits for every replica."""
    partition = writer.manifest.partitions["compacted-0"]
    last = {record["key"]: record["offset"] for record in partition["records"]}
    partition["records"] = [
        record for record in partition["records"] if last[record["key"]] == record["offset"]
    ]

    def attempt(node: int) -> None:
        records = read(writer.client, node, "compacted", 0, range(partition["end"]))
        equal(records, partition["records"], f"compacted records on node {node}", NotReadyError)

    for node in writer.client.nodes:
        retry(partial(attempt, node))


def populate(nodes: Nodes) -> Manifest:
    """Starts the nodes and writes the content."""
    client = Client([f"{HOST}:{CLIENT_PORT + node}" for node in nodes.ids])
    manifest = Manifest(CLUSTER_ID)
    writer = Writer(client, manifest)
    for node in nodes.ids:
        nodes.start(node)
    client.wait_for_isr(nodes.ids)
    write_metadata(writer)
    client.wait_for_isr(nodes.ids)
    manifest.producer_id = client.new_producer_id()
    writer.write_round(overwrite_keys=True)
    writer.write_round(overwrite_keys=True)
    write_groups(writer)
    writer.delete_topic("recreated")
    writer.create_topic("recreated", 1, {})
    client.wait_for_isr(nodes.ids)
    if len(nodes.ids) > 1:
        nodes.end([1], signal.SIGTERM)
        client.wait_for_isr(nodes.ids[1:])
        for partition in manifest.partitions.values():
            if partition["replicas"][0] == 1:
                partition["first_epoch_end"] = partition["end"]
    writer.write_round(overwrite_keys=True)
    if len(nodes.ids) > 1:
        nodes.start(1)
        client.wait_for_isr(nodes.ids)
    # This round closes the last segment with overwritten keys, so the cleaner can reach all of them.
    writer.write_round(overwrite_keys=False)
    wait_for_cleaner(writer)
    # Offset 10 is inside a batch of the second segment.
    delete_records(writer, 10)
    writer.delete_topic("deleted")
    writer.create_topic("empty", 1, {})
    writer.set_config(TOPIC_RESOURCE, "plain", "retention.bytes", None)
    writer.set_quota("limited", "request_percentage", 12.5)
    writer.commit("standalone", "plain-2", 17)
    # A record with an empty key and no timestamp.
    writer.append("plain-1", "none", [new_record(-1, "", "no timestamp", [])])
    check_content(client, manifest)
    return manifest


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
    for path in filter(Path.is_file, directory.rglob("*")):
        for text in (boot_id, directory.name, socket.gethostname()):
            found = re.search(rb"\b%b\b" % re.escape(text.encode()), path.read_bytes())
            equal(found, None, f"{text} in {path}")

    def anonymize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        entry.mtime = FIRST_TIMESTAMP // 1000
        return entry

    with gzip.GzipFile(target, "wb", mtime=0) as file, tarfile.open(fileobj=file, mode="w") as tar:
        for data in sorted(directory.iterdir()):
            tar.add(data, data.name, filter=anonymize)


def main() -> None:
    """Writes the four fixtures."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    binary = parser.parse_args().binary.resolve()
    for size, count in [("one-node", 1), ("three-nodes", 3)]:
        for ending, how in [("stopped", signal.SIGTERM), ("killed", signal.SIGKILL)]:
            with tempfile.TemporaryDirectory() as temporary:
                nodes = Nodes(binary, Path(temporary), count)
                try:
                    manifest = populate(nodes)
                    nodes.end(nodes.ids, how)
                finally:
                    for process in nodes.running.values():
                        process.kill()
                        process.wait()
                for data in nodes.directory.iterdir():
                    check_files(data, clean=how == signal.SIGTERM)
                archive(nodes.directory, HERE / f"{size}-{ending}.tar.gz")
                manifest.save(HERE / f"{size}-{ending}.json")


if __name__ == "__main__":
    main()
