"""The expected content of a cluster, and the writes that add to it.

Each write updates the manifest from its request. Only ids, epochs and `descriptions` come from responses.
Bytes are stored as Latin-1 strings.
"""

import importlib
import json
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, TypedDict

from cluster.client import TIMEOUT_MS, Client, equal, retry, succeeded

RECORDS = importlib.import_module("kafka.record.default_records")

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
TOPIC_RESOURCE = 2
BROKER_RESOURCE = 4
GROUP_RESOURCE = 32

# 2024-01-01. Rounds are further apart than the default segment.ms, so each round rolls a segment.
FIRST_TIMESTAMP = 1_704_067_200_000
ROUND_MS = 10 * 86_400_000


class Record(TypedDict):
    """A record, with the codec of its batch."""

    offset: int
    timestamp: int
    key: str | None
    value: str | None
    headers: list[list[str | None]]
    codec: str


class Partition(TypedDict):
    """A partition. `first_epoch_end` is the offset at which the generator caused a leader change."""

    topic: str
    index: int
    replicas: list[int]
    start: int
    end: int
    first_epoch_end: int | None
    records: list[Record]


class Transaction(TypedDict):
    """A transaction, the offset of its batch in each partition, and its producer's current id and epoch."""

    state: str
    first_offset: int
    producer_id: int
    producer_epoch: int


@dataclass
class Manifest:
    """What a cluster must contain."""

    cluster_id: str
    producer_id: int = -1
    rounds: int = 0
    # The idempotent producer's last batch in hexadecimal, and its base offset.
    last_batch: str = ""
    last_batch_offset: int = -1
    # "resource type/name" -> config -> value.
    configs: dict[str, dict[str, str]] = field(default_factory=dict)
    # Client id, or "" for the default -> quota -> value.
    quotas: dict[str, dict[str, float]] = field(default_factory=dict)
    # Group -> "topic-partition" -> offset, leader epoch and metadata.
    offsets: dict[str, dict[str, list[int | str]]] = field(default_factory=dict)
    # Group -> protocol type.
    groups: dict[str, str] = field(default_factory=dict)
    partitions: dict[str, Partition] = field(default_factory=dict)

    # The manifests of format 1 have none of the following fields.
    format: int = 1
    # A super user and its password, if the listeners require SASL.
    login: list[str] | None = None
    # The topics whose records are not in `partitions`.
    other_topics: list[str] = field(default_factory=list)
    # By transactional id.
    transactions: dict[str, Transaction] = field(default_factory=dict)
    # Group -> the id of its member, and the member's epoch or generation.
    members: dict[str, tuple[str, int]] = field(default_factory=dict)
    # The responses in which the cluster described its groups, transactions, users, ACLs and schemas.
    descriptions: dict[str, Any] = field(default_factory=dict)

    @staticmethod
    def load(path: Path) -> "Manifest":
        """Reads a manifest."""
        return Manifest(**json.loads(path.read_text()))

    def save(self, path: Path) -> None:
        """Writes the manifest with one record on each line."""
        text = json.dumps(asdict(self)).replace('{"offset"', '\n{"offset"').replace(" \n", "\n")
        path.write_text(text + "\n")


def encode(text: str | None) -> bytes | None:
    """The bytes that a string of the manifest stands for."""
    return None if text is None else text.encode("latin-1")


def decode(data: bytes | None) -> str | None:
    """The manifest's string for these bytes."""
    return None if data is None else bytes(data).decode("latin-1")


class Writer:
    """Writes to a cluster and to its manifest."""

    def __init__(self, client: Client, manifest: Manifest) -> None:
        self.client = client
        self.manifest = manifest

    def create_topic(self, topic: str, partitions: int, configs: dict[str, str]) -> None:
        """Creates a topic with a replica on every node. Node 1 leads partition 0, node 2 partition 1."""
        nodes = self.client.nodes
        assignments = []
        for index in range(partitions):
            replicas = [nodes[(index + n) % len(nodes)] for n in range(len(nodes))]
            assignments.append({"partition_index": index, "broker_ids": replicas})
            self.manifest.partitions[f"{topic}-{index}"] = Partition(
                topic=topic, index=index, replicas=replicas, start=0, end=0, first_epoch_end=None, records=[]
            )
        self.manifest.configs[f"{TOPIC_RESOURCE}/{topic}"] = dict(configs)
        request = {
            "name": topic,
            "num_partitions": -1,
            "replication_factor": -1,
            "assignments": assignments,
            "configs": [{"name": name, "value": value} for name, value in configs.items()],
        }
        self.administer("CreateTopics", 4, "topics", topics=[request], timeout_ms=TIMEOUT_MS)

    def create_other_topic(self, topic: str, partitions: int) -> None:
        """Creates a topic whose records the caller writes and checks."""
        self.create_topic(topic, partitions, {})
        for index in range(partitions):
            del self.manifest.partitions[f"{topic}-{index}"]
        self.manifest.other_topics.append(topic)

    def delete_topic(self, topic: str) -> None:
        """Deletes a topic."""
        self.administer("DeleteTopics", 3, "responses", topic_names=[topic], timeout_ms=TIMEOUT_MS)
        self.manifest.partitions = {k: p for k, p in self.manifest.partitions.items() if p["topic"] != topic}
        del self.manifest.configs[f"{TOPIC_RESOURCE}/{topic}"]

    def set_config(self, resource: int, name: str, key: str, value: str | None) -> None:
        """Sets a dynamic config, or deletes it if `value` is None."""
        change = {"name": key, "config_operation": int(value is None), "value": value}
        resources = [{"resource_type": resource, "resource_name": name, "configs": [change]}]
        self.administer("IncrementalAlterConfigs", 0, "responses", resources=resources)
        configs = self.manifest.configs.setdefault(f"{resource}/{name}", {})
        if value is None:
            del configs[key]
        else:
            configs[key] = value

    def set_quota(self, client_id: str, key: str, value: float) -> None:
        """Sets a quota of a client id, or the default quota if `client_id` is empty."""
        entity = [{"entity_type": "client-id", "entity_name": client_id or None}]
        entries = [{"entity": entity, "ops": [{"key": key, "value": value, "remove": False}]}]
        self.administer("AlterClientQuotas", 0, "entries", entries=entries)
        self.manifest.quotas.setdefault(client_id, {})[key] = value

    def administer(self, api: str, version: int, results: str, **fields: Any) -> None:
        """Sends an admin request for one resource. `results` names the list in the response."""
        client = self.client
        retry(lambda: succeeded(getattr(client.call(client.bootstrap, api, version, **fields), results)[0]))

    def commit(self, group: str, name: str, offset: int, member: str = "", generation: int = -1) -> None:
        """Commits a group's offset for the partition `name`."""
        partition = self.manifest.partitions[name]
        metadata = f"{group} at {offset}"
        committed = {
            "partition_index": partition["index"],
            "committed_offset": offset,
            "committed_leader_epoch": 0,
            "committed_metadata": metadata,
        }
        fields = {
            "group_id": group,
            "member_id": member,
            "generation_id_or_member_epoch": generation,
            "topics": [{"name": partition["topic"], "partitions": [committed]}],
        }

        def attempt() -> None:
            # The members of consumer and streams groups need version 9.
            version = 9 if group in self.manifest.members else 8
            self.client.call_flexible(self.client.coordinator(group), "OffsetCommit", version, **fields)

        retry(attempt)
        self.manifest.offsets.setdefault(group, {})[name] = [offset, 0, metadata]
        self.manifest.groups.setdefault(group, "")

    def append(self, name: str, codec: str, records: list[Record]) -> None:
        """Sends one batch. The topic `idempotent` gets it with a producer id and sequence numbers."""
        partition = self.manifest.partitions[name]
        base = partition["end"]
        idempotent = partition["topic"] == "idempotent"
        producer = (self.manifest.producer_id, 0, base) if idempotent else (-1, -1, -1)
        builder = RECORDS.DefaultRecordBatchBuilder(2, CODECS.index(codec), False, *producer, 1 << 20)
        for delta, record in enumerate(records):
            headers = [(key, encode(value)) for key, value in record["headers"]]
            builder.append(
                delta, record["timestamp"], encode(record["key"]), encode(record["value"]), headers
            )
            record["offset"], record["codec"] = base + delta, codec
        batch = bytes(builder.build())
        equal(self.client.produce(partition["topic"], partition["index"], batch), base, f"offset in {name}")
        partition["records"] += records
        partition["end"] += len(records)
        if idempotent:
            self.manifest.last_batch, self.manifest.last_batch_offset = batch.hex(), base

    def write_round(self, *, overwrite_keys: bool) -> None:
        """Appends two batches to every partition, or one for each codec in the topic `codecs`.

        The keys are new unless `overwrite_keys` is set. The cleaner removes nothing because of new keys.
        """
        self.manifest.rounds += 1
        number = self.manifest.rounds
        for name, partition in self.manifest.partitions.items():
            for batch, codec in enumerate(CODECS if partition["topic"] == "codecs" else ["none", "gzip"]):
                time = FIRST_TIMESTAMP + number * ROUND_MS + batch * 1000
                unique = f"{number}.{batch}"
                key = f"key {batch}" if overwrite_keys else f"key {unique}"
                no_key = f"other {key}" if partition["topic"] == "compacted" else None
                headers: list[list[str | None]] = [
                    ["h", unique],
                    ["h", "\x00\xff"],
                    ["empty", ""],
                    ["null", None],
                ]
                records = [
                    # The value is repetitive because kafka-python sends an incompressible batch uncompressed.
                    new_record(time + 5, key, f"{name} {unique} " + "ab" * 50, headers),
                    new_record(time, no_key, "", []),
                    new_record(time + 9, f"null {key}", None, []),
                    new_record(time + 7, f"binary {unique}", "\x00\x80\xff", []),
                ]
                self.append(name, codec, records)


def new_record(timestamp: int, key: str | None, value: str | None, headers: list[list[str | None]]) -> Record:
    """A record without an offset and a codec, which `Writer.append` assigns."""
    return Record(offset=-1, timestamp=timestamp, key=key, value=value, headers=headers, codec="")


def batch_of(values: list[str], producer: tuple[int, int] | None = None) -> bytes:
    """A batch of values. With a producer's id and epoch, it is that producer's first transactional batch."""
    sequence = (*producer, 0) if producer else (-1, -1, -1)
    builder = RECORDS.DefaultRecordBatchBuilder(2, 0, producer is not None, *sequence, 1 << 20)
    for delta, value in enumerate(values):
        builder.append(delta, FIRST_TIMESTAMP, None, encode(value), [])
    return bytes(builder.build())
