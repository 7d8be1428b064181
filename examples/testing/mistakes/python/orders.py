"""The settings and checks that the Python applications share. An order is a number from 0 to 99."""

import os
import sqlite3
import sys
from collections.abc import Iterator

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition

COUNT = 100
FIXED = "--fixed" in sys.argv
CLUSTER = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}


def database() -> sqlite3.Connection:
    """Opens a database that survives a restart of the application."""
    return sqlite3.connect(os.path.join(os.environ["TIDEMARK_SIM_DIR"], "orders.db"))


def poll(consumer: Consumer) -> list[Message]:
    """Returns up to ten records. The client recovers from every error that is not fatal."""
    records = []
    for message in consumer.consume(10, timeout=0.2):
        error = message.error()
        if error is None:
            records.append(message)
        elif error.fatal():
            raise KafkaException(error)
        else:
            print(error, file=sys.stderr)
    return records


def numbers(records: list[Message]) -> list[int]:
    return [int(value) for record in records if (value := record.value())]


def commit(consumer: Consumer) -> list[TopicPartition]:
    """Commits the consumer's positions, and returns those that the coordinator accepted."""
    try:
        return [partition for partition in consumer.commit(asynchronous=False) if not partition.error]
    except KafkaException as error:
        print(f"the commit failed: {error}", file=sys.stderr)
        return []


def batches(consumer: Consumer, partitions: int = 1) -> Iterator[list[Message]]:
    """Yields the records of `orders`, until the consumer or an earlier one has reached the end."""
    consumer.subscribe(["orders"])
    while True:
        if records := poll(consumer):
            yield records
        elif len(consumer.assignment()) == partitions and is_at_end(consumer):
            return


def is_at_end(consumer: Consumer) -> bool:
    positions = consumer.position(consumer.assignment())
    if any(0 <= position.offset < COUNT for position in positions):
        return False
    # A partition has no position until the consumer gets a record from it.
    unread = [position for position in positions if position.offset < 0]
    try:
        return not unread or all(partition.offset == COUNT for partition in consumer.committed(unread, timeout=5))
    except KafkaException as error:
        print(f"cannot fetch the committed offsets: {error}", file=sys.stderr)
        return False


def read(topic: str, partition: int = 0) -> list[int]:
    """Appends a record without a value, and returns the committed orders before it."""
    producer = Producer(CLUSTER | {"enable.idempotence": True})
    producer.produce(topic, None, partition=partition)
    producer.flush()
    consumer = Consumer(CLUSTER | {"group.id": "check", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, partition, 0)])
    records: list[Message] = []
    while all(record.value() for record in records):
        records += poll(consumer)
    consumer.close()
    return numbers(records)


def expect_each_once(found: list[int]) -> None:
    if sorted(found) != list(range(COUNT)):
        missing = [order for order in range(COUNT) if order not in found]
        repeated = [order for order in range(COUNT) if found.count(order) > 1]
        sys.exit(f"wrong result: missing {missing}, repeated {repeated}")
