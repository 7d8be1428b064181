"""The writes before an upgrade, and those after it."""

import signal
from functools import partial

from cluster.client import TIMEOUT_MS, Client, NotReadyError, equal, retry, succeeded
from cluster.nodes import CLUSTER_ID, Nodes

from content import groups, schemas, security, transactions
from content.checks import OFFSETS_TOPIC, check_content, check_format_2, describe, read
from content.manifest import (
    BROKER_RESOURCE,
    TOPIC_RESOURCE,
    Manifest,
    Writer,
    new_record,
)

CENTURIES_MS = str(10**13)
# The super user in format-2/node.properties.
ADMIN = ["admin", "admin-password"]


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

    member, generation = groups.join_classic(client, "joined")
    writer.commit("joined", "plain-1", 7, member, generation)
    succeeded(client.call(client.coordinator("joined"), "LeaveGroup", 1, group_id="joined", member_id=member))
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


def write_format_2(writer: Writer) -> None:
    """Adds users, ACLs, schemas, transactions and a group of each type. The topic `plain` must exist."""
    security.write(writer.client)
    schemas.write(writer)
    transactions.write(writer)
    # Recovery rolls each replica's segment at another offset, so compaction would make the replicas differ.
    lag = {"name": "min.compaction.lag.ms", "config_operation": 0, "value": CENTURIES_MS}
    resources = [{"resource_type": TOPIC_RESOURCE, "resource_name": OFFSETS_TOPIC, "configs": [lag]}]
    writer.administer("IncrementalAlterConfigs", 0, "responses", resources=resources)
    groups.write(writer)


def populate(nodes: Nodes, storage_format: int) -> Writer:
    """Starts the nodes and writes the content."""
    manifest = Manifest(CLUSTER_ID, format=storage_format, login=ADMIN if storage_format >= 2 else None)
    client = Client(nodes.addresses(), manifest.login)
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
        client.disconnect()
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
    if storage_format >= 2:
        write_format_2(writer)
        manifest.descriptions = describe(client, manifest)
        check_format_2(client, manifest)
    check_content(client, manifest)
    return writer


def write_more(writer: Writer) -> None:
    """Adds a topic, records, an offset, a config and a quota. The new topic has a deleted topic's name."""
    writer.create_topic("deleted", 1, {})
    writer.client.wait_for_isr(writer.client.nodes)
    writer.write_round(overwrite_keys=False)
    writer.commit("standalone", "plain-0", writer.manifest.partitions["plain-0"]["end"])
    writer.set_config(TOPIC_RESOURCE, "plain", "max.message.bytes", "300000")
    writer.set_quota("added", "producer_byte_rate", 7e6)
    if writer.manifest.format >= 2:
        schemas.write_more(writer.client)
        transactions.end_open_transactions(writer)
        groups.consume_released_records(writer)
        writer.manifest.descriptions = describe(writer.client, writer.manifest)
