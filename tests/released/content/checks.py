"""Compares a running cluster with a manifest. A failed check raises an exception."""

import importlib
from functools import partial
from typing import Any

from cluster.client import Client, NotReadyError, equal, retry, succeeded

from content import groups, schemas, security, transactions
from content.manifest import (
    BROKER_RESOURCE,
    CODECS,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
    Manifest,
    Partition,
    Record,
    decode,
)

MEMORY_RECORDS = importlib.import_module("kafka.record.memory_records")

OFFSETS_TOPIC = "__consumer_offsets"
OFFSET_OUT_OF_RANGE = 1
# DescribeConfigs' sources of a topic's, a broker's, the cluster's and a group's dynamic configs.
TOPIC_SOURCE, BROKER_SOURCE, CLUSTER_SOURCE, GROUP_SOURCE = 1, 2, 3, 8


def read(client: Client, node: int, topic: str, index: int, offsets: range) -> list[Record]:
    """Reads one replica's records. The end of `offsets` must be its high watermark."""
    what = f"{topic}-{index} on node {node}"
    records: list[Record] = []
    offset = offsets.start
    while offset < offsets.stop:
        fetched = succeeded(client.fetch(node, topic, index, offset))
        equal(fetched.high_watermark, offsets.stop, f"high watermark of {what}", NotReadyError)
        batches = MEMORY_RECORDS.MemoryRecords(bytes(fetched.records))
        equal(batches.has_next(), True, f"{what} has a batch at offset {offset}")
        while batches.has_next():
            batch = batches.next_batch()
            equal(batch.validate_crc(), True, f"CRC at offset {batch.base_offset} of {what}")
            records += [
                Record(
                    offset=record.offset,
                    timestamp=record.timestamp,
                    key=decode(record.key),
                    value=decode(record.value),
                    headers=[[key, decode(value)] for key, value in record.headers],
                    codec=CODECS[batch.compression_type],
                )
                for record in batch
                if record.offset >= offset
            ]
            offset = batch.next_offset
    return records


def check_replica(client: Client, node: int, partition: Partition) -> None:
    """Checks one replica's log start offset and records, read from the start and from the middle."""
    topic, index, start, end = partition["topic"], partition["index"], partition["start"], partition["end"]
    what = f"{topic}-{index} on node {node}"
    fetched = succeeded(client.fetch(node, topic, index, start))
    equal(fetched.log_start_offset, start, f"log start offset of {what}")
    if start > 0 and node == client.leader(topic, index):
        equal(client.fetch(node, topic, index, start - 1).error_code, OFFSET_OUT_OF_RANGE, f"error of {what}")
    for first in (start, (start + end) // 2):
        actual = read(client, node, topic, index, range(first, end))
        expected = [record for record in partition["records"] if record["offset"] >= first]
        equal([r["offset"] for r in actual], [r["offset"] for r in expected], f"offsets of {what}")
        for got, record in zip(actual, expected, strict=True):
            equal(got, record, f"record of {what}")


def check_lookups(client: Client, partition: Partition) -> None:
    """Checks the leader's lookups by timestamp and by leader epoch."""
    topic, index, records = partition["topic"], partition["index"], partition["records"]
    leader = client.leader(topic, index)
    for timestamp in [record["timestamp"] for record in records[::5] if record["timestamp"] >= 0]:
        topics: Any = [{"name": topic, "partitions": [{"partition_index": index, "timestamp": timestamp}]}]
        found = client.call(leader, "ListOffsets", 5, replica_id=-1, topics=topics).topics[0].partitions[0]
        expected = next(record["offset"] for record in records if record["timestamp"] >= timestamp)
        equal(succeeded(found).offset, expected, f"offset of timestamp {timestamp} in {topic}-{index}")
    if partition["first_epoch_end"] is not None:
        topics = [{"topic": topic, "partitions": [{"partition": index, "leader_epoch": 0}]}]
        found = (
            client.call(leader, "OffsetForLeaderEpoch", 3, replica_id=-1, topics=topics)
            .topics[0]
            .partitions[0]
        )
        equal(succeeded(found).end_offset, partition["first_epoch_end"], f"end of epoch 0 in {topic}-{index}")


def check_metadata(client: Client, node: int, manifest: Manifest) -> None:
    """Checks one node's cluster id, topics, configs and quotas. The node may lag behind the controller."""
    metadata = client.metadata(node)
    equal(metadata.cluster_id, manifest.cluster_id, f"cluster id on node {node}")
    replicas = {
        f"{topic.name}-{partition.partition_index}": partition.replica_nodes
        for topic in metadata.topics
        for partition in topic.partitions
        if topic.name not in (OFFSETS_TOPIC, *manifest.other_topics)
    }
    expected = {name: partition["replicas"] for name, partition in manifest.partitions.items()}
    equal(replicas, expected, f"partitions on node {node}", NotReadyError)
    for resource, configs in manifest.configs.items():
        kind, name = resource.split("/")
        if int(kind) == BROKER_RESOURCE and name not in ("", str(node)):
            continue
        sources = {TOPIC_RESOURCE: TOPIC_SOURCE, GROUP_RESOURCE: GROUP_SOURCE}
        source = sources.get(int(kind), BROKER_SOURCE if name else CLUSTER_SOURCE)
        resources = [{"resource_type": int(kind), "resource_name": name, "configuration_keys": None}]
        described = succeeded(client.call(node, "DescribeConfigs", 2, resources=resources).results[0])
        dynamic = {
            config.name: config.value for config in described.configs if config.config_source == source
        }
        equal(dynamic, configs, f"configs of {resource} on node {node}", NotReadyError)
    entries = succeeded(client.call(node, "DescribeClientQuotas", 0, components=[], strict=False)).entries
    quotas = {entry.entity[0].entity_name or "": {v.key: v.value for v in entry.values} for entry in entries}
    equal(quotas, manifest.quotas, f"quotas on node {node}", NotReadyError)


def check_groups(client: Client, manifest: Manifest) -> None:
    """Checks the groups and their offsets, and that all replicas of the offsets topic are equal."""
    listed = [
        group for node in client.nodes for group in succeeded(client.call(node, "ListGroups", 2)).groups
    ]
    equal({group.group_id: group.protocol_type for group in listed}, manifest.groups, "groups", NotReadyError)
    for group, expected in manifest.offsets.items():
        response = succeeded(
            client.call(client.coordinator(group), "OffsetFetch", 5, group_id=group, topics=None)
        )
        offsets = {
            f"{topic.name}-{p.partition_index}": [
                succeeded(p).committed_offset,
                p.committed_leader_epoch,
                p.metadata,
            ]
            for topic in response.topics
            for p in topic.partitions
        }
        equal(offsets, expected, f"offsets of group {group}")
    topic = next(topic for topic in client.metadata(client.bootstrap).topics if topic.name == OFFSETS_TOPIC)
    for index in range(len(topic.partitions)):
        end = succeeded(
            client.fetch(client.leader(OFFSETS_TOPIC, index), OFFSETS_TOPIC, index, 0)
        ).high_watermark
        copies = [read(client, node, OFFSETS_TOPIC, index, range(end)) for node in client.nodes]
        # In a fixture older than segment.ms, a commit rolls a segment, which each node then compacts.
        equal(copies, copies[:1] * len(copies), f"replicas of {OFFSETS_TOPIC}-{index}", NotReadyError)


def check_nothing_was_replicated(client: Client) -> None:
    """Checks that each follower served its stored copy, and not one that it fetched again after the start."""
    for node in client.nodes:
        lines = client.http(node, "GET", "/metrics")[1].splitlines()
        counters = [line for line in lines if line.startswith("tidemark_topic_replication_bytes_in_total")]
        equal(bool(counters), True, f"node {node} reports replicated bytes")
        equal(
            [line for line in counters if float(line.split()[-1]) > 0],
            [],
            f"bytes that node {node} replicated",
        )


def check_content(client: Client, manifest: Manifest) -> None:
    """Checks the topics, configs, quotas and offsets on every node, without writing."""
    client.wait_for_isr(client.nodes)
    for node in client.nodes:
        retry(partial(check_metadata, client, node, manifest))
    for partition in manifest.partitions.values():
        for node in client.nodes:
            retry(partial(check_replica, client, node, partition))
        retry(partial(check_lookups, client, partition))
    retry(partial(check_groups, client, manifest))


def check_producer(client: Client, manifest: Manifest) -> None:
    """Checks that the leader recognizes a duplicate batch, and that the producer id is not reused."""
    offset = client.produce("idempotent", 0, bytes.fromhex(manifest.last_batch))
    equal(offset, manifest.last_batch_offset, "offset of a duplicate batch")
    equal(client.new_producer_id() > manifest.producer_id, True, "a new producer gets a higher id")


def describe(client: Client, manifest: Manifest) -> dict[str, Any]:
    """The current value for `Manifest.descriptions`."""
    return {
        **groups.describe(client),
        **transactions.describe(client, manifest),
        **security.describe(client),
        **schemas.describe(client),
    }


def check_format_2(client: Client, manifest: Manifest) -> None:
    """Checks the group members, transactions, users, ACLs and schemas."""

    def compare_descriptions() -> None:
        actual = describe(client, manifest)
        for name, expected in manifest.descriptions.items():
            equal(actual[name], expected, name, NotReadyError)

    retry(compare_descriptions)
    groups.check(client, manifest)
    transactions.check(client, manifest)
    security.check(client)
