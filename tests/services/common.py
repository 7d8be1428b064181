"""What the drivers, the checks and the Python services share."""

import json
import os
import sqlite3
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
DIRECTORY = Path(os.environ["TIDEMARK_SIM_DIR"])
TIMEOUT_SECONDS = 600


def encode(value: Any) -> bytes | None:
    """Bytes and None stay as they are, a string becomes UTF-8, and anything else becomes JSON."""
    if value is None or isinstance(value, bytes):
        return value
    return (value if isinstance(value, str) else json.dumps(value)).encode()


def produce(records: Iterable[tuple[str, Any, Any]], seconds: float = 3.0) -> None:
    """Writes each (topic, key, value) once and in order, spread over `seconds`, with Java's partitioner."""
    errors: list[KafkaError] = []
    producer = Producer({
        "bootstrap.servers": SERVERS,
        "enable.idempotence": True,
        "message.timeout.ms": TIMEOUT_SECONDS * 1000,
        "partitioner": "murmur2_random",
        "on_delivery": lambda error, _: errors.append(error) if error else None,
    })
    pending = list(records)
    for topic, key, value in pending:
        producer.produce(topic, key=encode(key), value=encode(value))
        producer.poll(0)
        time.sleep(seconds / len(pending))
    producer.flush()
    require(not errors, f"the driver could not write {len(errors)} records: {errors[:1]}")


def end_offsets(topic: str) -> dict[int, int]:
    """Each partition's high watermark. Unlike a fetch response, ListOffsets never gives a new leader's stale one."""
    consumer = Consumer({"bootstrap.servers": SERVERS, "group.id": "check", "isolation.level": "read_uncommitted"})
    deadline = time.monotonic() + TIMEOUT_SECONDS
    ends: dict[int, int] = {}
    while not ends:
        require(time.monotonic() < deadline, f"no broker gave the end offsets of {topic}")
        try:
            partitions = consumer.list_topics(topic, timeout=10).topics[topic].partitions
            ends = {p: consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=10)[1] for p in partitions}
        except KafkaException as error:
            print(error, file=sys.stderr)
        if not ends or min(ends.values()) < 0:
            ends = {}
            time.sleep(0.5)
    consumer.close()
    return ends


def read(topic: str) -> list[Any]:
    """The topic's committed records, as confluent_kafka.Message, in offset order within each partition."""
    unread = end_offsets(topic)
    consumer = Consumer({
        "bootstrap.servers": SERVERS,
        "group.id": "check",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "earliest",
        "isolation.level": "read_committed",
        "fetch.wait.max.ms": 50,
    })
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unread])
    deadline = time.monotonic() + TIMEOUT_SECONDS
    records = {}
    while unread:
        require(time.monotonic() < deadline, f"the check did not reach the end of {topic}")
        message: Any = consumer.poll(0.5)
        if message is None:
            continue
        partition, offset = message.partition(), message.offset()
        if not message.error():
            records[partition, offset] = message
        elif message.error().code() == KafkaError._PARTITION_EOF and offset >= unread.get(partition, 0):
            unread.pop(partition, None)
    consumer.close()
    return list(records.values())


def read_json(topic: str) -> list[Any]:
    return [json.loads(record.value()) for record in read(topic)]


def database(name: str) -> sqlite3.Connection:
    """Opens an SQLite file that all processes share. Each statement commits unless it follows a BEGIN."""
    connection = sqlite3.connect(DIRECTORY / name, timeout=TIMEOUT_SECONDS, isolation_level=None)
    connection.execute("PRAGMA synchronous = OFF")
    return connection


def changed(settings: dict[str, Any], separator: str = ".") -> dict[str, Any]:
    """Adds the client setting with which score.py generates a bug. Its name has this separator."""
    key, _, text = os.environ.get("CHANGED_SETTING", "").partition("=")
    value = json.loads(text) if text.isdigit() or text in ("true", "false") else text
    return {**settings, key.replace(".", separator): value} if key else settings


def require(condition: object, message: str) -> None:
    """Exits with 1 and the message unless the condition holds."""
    if not condition:
        sys.exit(message)
