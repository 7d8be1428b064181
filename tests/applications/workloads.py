"""Correct uses of librdkafka, which check their results. README.md describes the workloads."""

import sys
import time
from collections.abc import Callable
from functools import partial

import orders
from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition

PARTITIONS = 3


def expect_in_order(topic: str) -> None:
    for partition in range(PARTITIONS):
        found = orders.read(topic, partition)
        assert found == list(range(orders.COUNT)), f"{topic}-{partition} has {found}"


def produce() -> None:
    producer = Producer(orders.CLUSTER | {"enable.idempotence": True})
    errors = []
    for order in range(orders.COUNT):
        for partition in range(PARTITIONS):
            producer.produce("orders", str(order), partition=partition, on_delivery=lambda e, _: errors.append(e))
        time.sleep(0.01)
    producer.flush()
    assert errors == [None] * PARTITIONS * orders.COUNT, errors
    expect_in_order("orders")


def member(protocol: str) -> Consumer:
    settings = {"group.id": "workload", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    if protocol == "classic":
        settings["heartbeat.interval.ms"] = 200
    return Consumer(orders.CLUSTER | settings | {"group.protocol": protocol})


def partition_of(record: Message) -> int:
    partition = record.partition()
    assert partition is not None
    return partition


def group(protocol: str) -> None:
    consumer = member(protocol)
    committed, unread = [0] * PARTITIONS, [0] * PARTITIONS
    for records in orders.batches(consumer, PARTITIONS):
        for record, order in zip(records, orders.numbers(records), strict=True):
            partition = partition_of(record)
            assert order == record.offset(), f"order {order} has offset {record.offset()}"
            assert committed[partition] <= order <= unread[partition], f"{partition=} {order=} {committed=} {unread=}"
            unread[partition] = max(unread[partition], order + 1)
        time.sleep(0.05)
        for accepted in orders.commit(consumer):
            committed[accepted.partition] = max(committed[accepted.partition], accepted.offset)
    consumer.close()
    assert unread == [orders.COUNT] * PARTITIONS, f"{unread=}"


def retry(call: Callable[[], None]) -> None:
    while True:
        try:
            return call()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def transactions(protocol: str) -> None:
    # Without an idle timeout, send_offsets_to_transaction can block forever. See docs/use/transactions.md.
    producer = Producer(orders.CLUSTER | {"transactional.id": "workload", "connections.max.idle.ms": 10_000})
    retry(producer.init_transactions)
    consumer = member(protocol)
    for number, records in enumerate(orders.batches(consumer, PARTITIONS)):
        producer.begin_transaction()
        first: dict[int, TopicPartition] = {}
        following = {}
        for record, order in zip(records, orders.numbers(records), strict=True):
            partition = partition_of(record)
            first.setdefault(partition, TopicPartition("orders", partition, order))
            following[partition] = TopicPartition("orders", partition, order + 1)
            producer.produce("invoices", record.value(), partition=partition)
        time.sleep(0.05)
        try:
            metadata = consumer.consumer_group_metadata()
            retry(partial(producer.send_offsets_to_transaction, list(following.values()), metadata))
            if number % 10 != 2:
                retry(producer.commit_transaction)
                continue
            producer.flush()
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            print(f"aborting the transaction: {error}", file=sys.stderr)
        retry(producer.abort_transaction)
        for assigned in consumer.assignment():
            if assigned.partition in first:
                consumer.seek(first[assigned.partition])
    consumer.close()
    expect_in_order("invoices")


if __name__ == "__main__":
    workloads: dict[str, Callable[..., None]] = {"produce": produce, "group": group, "transactions": transactions}
    workloads[sys.argv[1]](*sys.argv[2:])
