"""Committed, aborted and open transactions.

Each writes one batch to both partitions of a topic, and commits an offset for a group of its own name.
"""

import importlib
from functools import partial
from typing import Any

from cluster.client import (
    GROUP,
    TIMEOUT_MS,
    TRANSACTION,
    Client,
    NotReadyError,
    equal,
    retry,
)

from content.manifest import Manifest, Transaction, Writer, batch_of, decode

MEMORY_RECORDS = importlib.import_module("kafka.record.memory_records")

TOPIC, PARTITIONS = "transactional", 2
ONGOING, COMMITTED, ABORTED = "Ongoing", "CompleteCommit", "CompleteAbort"
READ_UNCOMMITTED, READ_COMMITTED = 0, 1
COMMITTED_OFFSET = 6


def values_of(name: str) -> list[str]:
    """The values that a transaction writes to each partition."""
    return [f"{name} 1", f"{name} 2"]


def end_offset(manifest: Manifest) -> int:
    """The number of records and markers in each partition."""
    return sum(len(values_of(name)) + (t["state"] != ONGOING) for name, t in manifest.transactions.items())


def producer_fields(name: str, transaction: Transaction) -> dict[str, Any]:
    """The fields that identify the producer in a request."""
    return {
        "transactional_id": name,
        "producer_id": transaction["producer_id"],
        "producer_epoch": transaction["producer_epoch"],
    }


def produce(client: Client, name: str, transaction: Transaction, index: int) -> None:
    """Sends a transaction's batch. In this version, the leader adds its partition to the transaction."""
    batch = batch_of(values_of(name), (transaction["producer_id"], transaction["producer_epoch"]))
    data = [{"name": TOPIC, "partition_data": [{"index": index, "records": batch.hex()}]}]
    fields = {"transactional_id": name, "acks": -1, "timeout_ms": TIMEOUT_MS, "topic_data": data}
    response = retry(lambda: client.call_flexible(client.leader(TOPIC, index), "Produce", 12, **fields))
    offset = response.responses[0].partition_responses[0].base_offset
    equal(offset, transaction["first_offset"], f"offset of {name} in {TOPIC}-{index}")


def begin(writer: Writer, name: str) -> None:
    """Leaves an open transaction with the longest possible timeout."""
    client, manifest = writer.client, writer.manifest
    producer = client.call_coordinator(
        TRANSACTION, name, "InitProducerId", 5, transactional_id=name, transaction_timeout_ms=2**31 - 1
    )
    transaction = manifest.transactions[name] = Transaction(
        state=ONGOING,
        first_offset=end_offset(manifest),
        producer_id=producer.producer_id,
        producer_epoch=producer.producer_epoch,
    )
    for index in range(PARTITIONS):
        produce(client, name, transaction, index)
    writer.commit(name, "plain-0", 1)
    offset = {"partition_index": 0, "committed_offset": COMMITTED_OFFSET, "committed_metadata": name}
    fields = producer_fields(name, transaction) | {"topics": [{"name": "plain", "partitions": [offset]}]}
    client.call_coordinator(GROUP, name, "TxnOffsetCommit", 5, group_id=name, **fields)


def end(writer: Writer, name: str, state: str) -> None:
    """Commits or aborts a transaction, and waits until the coordinator has written its markers."""
    client, transaction = writer.client, writer.manifest.transactions[name]
    fields = producer_fields(name, transaction)
    response = client.call_coordinator(TRANSACTION, name, "EndTxn", 5, committed=state == COMMITTED, **fields)
    transaction["state"], transaction["producer_epoch"] = state, response.producer_epoch
    if state == COMMITTED:
        writer.manifest.offsets[name]["plain-0"] = [COMMITTED_OFFSET, -1, name]
    retry(lambda: equal(describe_one(client, name).transaction_state, state, name, NotReadyError))


def write(writer: Writer) -> None:
    """Leaves two open transactions, with completed ones before and after them."""
    writer.create_other_topic(TOPIC, PARTITIONS)
    writer.manifest.other_topics.append("__transaction_state")
    for name, state in [
        ("committed", COMMITTED),
        ("aborted", ABORTED),
        ("open-to-commit", ONGOING),
        ("open-to-abort", ONGOING),
        ("aborted-later", ABORTED),
        ("committed-later", COMMITTED),
    ]:
        begin(writer, name)
        if state != ONGOING:
            end(writer, name, state)


def end_open_transactions(writer: Writer) -> None:
    """Each producer repeats a batch, which the leader must recognize, and then ends its transaction."""
    for name, state in [("open-to-commit", COMMITTED), ("open-to-abort", ABORTED)]:
        produce(writer.client, name, writer.manifest.transactions[name], 0)
        end(writer, name, state)
    check(writer.client, writer.manifest)


def describe_one(client: Client, name: str) -> Any:
    """The coordinator's description of a transactional id."""
    response = client.call_coordinator(TRANSACTION, name, "DescribeTransactions", 0, transactional_ids=[name])
    return response.transaction_states[0]


def describe(client: Client, manifest: Manifest) -> dict[str, Any]:
    """The descriptions of all transactional ids."""
    return {f"transaction {name}": describe_one(client, name) for name in manifest.transactions}


def check_replica(client: Client, manifest: Manifest, node: int, index: int, isolation: int) -> None:
    """Checks one replica's records, last stable offset and aborted transactions."""
    what, transactions = f"{TOPIC}-{index} on node {node}", manifest.transactions
    log_end = end_offset(manifest)
    stable = min((t["first_offset"] for t in transactions.values() if t["state"] == ONGOING), default=log_end)
    limit = stable if isolation == READ_COMMITTED else log_end
    values, aborted, offset = [], set(), 0
    while offset < limit:
        partition = {"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
        topics = [{"topic": TOPIC, "partitions": [partition]}]
        response = client.call_flexible(node, "Fetch", 12, isolation_level=isolation, topics=topics)
        fetched = response.responses[0].partitions[0]
        equal(fetched.high_watermark, log_end, f"high watermark of {what}", NotReadyError)
        equal(fetched.last_stable_offset, stable, f"last stable offset of {what}", NotReadyError)
        aborted |= {(t.producer_id, t.first_offset) for t in fetched.aborted_transactions or []}
        batches = MEMORY_RECORDS.MemoryRecords(bytes.fromhex(fetched.records))
        equal(batches.has_next(), True, f"{what} has a batch at offset {offset}")
        for batch in iter(batches.next_batch, None):
            if not batch.is_control_batch:
                values += [decode(record.value) for record in batch]
            offset = batch.next_offset
    visible = {name: t for name, t in transactions.items() if t["first_offset"] < limit}
    equal(values, [value for name in visible for value in values_of(name)], f"values of {what}")
    if isolation == READ_COMMITTED:
        expected = {(t["producer_id"], t["first_offset"]) for t in visible.values() if t["state"] == ABORTED}
        equal(aborted, expected, f"aborted transactions of {what}")


def check(client: Client, manifest: Manifest) -> None:
    """Reads every replica at both isolation levels."""
    for node in client.nodes:
        for index in range(PARTITIONS):
            for isolation in (READ_UNCOMMITTED, READ_COMMITTED):
                retry(partial(check_replica, client, manifest, node, index, isolation))
