"""The workloads that use confluent-kafka: schemas, compaction, rejected records and the late readers.

It runs in the directory of the run. The producers finish at the end of standard input.
"""

import itertools
import json
import os
import random
import sys
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import MessageField, SerializationContext
from events import (
    AVRO,
    COMPACTED,
    FORBIDDEN,
    PARTITIONS,
    TOMBSTONE,
    WITH_RETENTION,
    Event,
    Plan,
    Recorder,
)
from httpx2 import TransportError
from secured_cluster import TIMEOUT_S, read_properties

T = TypeVar("T")
PLAN = Plan.load(Path())
LOGIN: dict[str, Any] = read_properties(Path("client.kcat.conf")) | {"reconnect.backoff.max.ms": 1000}
CONTEXT = SerializationContext(AVRO, MessageField.VALUE)
TOPIC_NAME_STRATEGY = {"subject.name.strategy.type": "TOPIC"}
INTERVAL_S = 0.5
KEYS = 3000

record = Recorder(Path("librdkafka.tsv"))
finishing = threading.Event()


def new_producer() -> Producer:
    return Producer(LOGIN | {"enable.idempotence": True, "linger.ms": 50, "compression.type": "zstd"})


def new_consumer(group: str, protocol: str = "classic") -> Consumer:
    reading = {"auto.offset.reset": "earliest", "isolation.level": "read_committed", "check.crcs": True}
    return Consumer(
        LOGIN | reading | {"group.id": group, "group.protocol": protocol, "enable.auto.commit": False}
    )


def new_registry() -> SchemaRegistryClient:
    """A client that has cached nothing, and tries the nodes in a random order."""
    urls = [f"https://{address}" for address in LOGIN["bootstrap.servers"].split(",")]
    return SchemaRegistryClient(
        {
            "url": ",".join(random.sample(urls, len(urls))),
            "ssl.ca.location": LOGIN["ssl.ca.location"],
            "basic.auth.user.info": f"{LOGIN['sasl.username']}:{LOGIN['sasl.password']}",
            "max.retries": 0,
        }
    )


def with_registry(call: Callable[[], T]) -> T:
    """Retries while the registry is unavailable. Any other error, such as an unknown schema, ends the run."""
    while True:
        try:
            return call()
        except (SchemaRegistryError, TransportError) as error:
            if isinstance(error, SchemaRegistryError) and error.http_status_code < 500:
                raise
            record(Event("registry", "error", key=type(error).__name__, detail=str(error)))
            time.sleep(1)


def event_of(workload: str, kind: str, message: Message, number: int, detail: str) -> Event:
    partition, offset = message.partition(), message.offset()
    assert partition is not None and offset is not None
    return Event(workload, kind, partition, offset, number, (message.key() or b"").decode(), detail)


class Writer:
    """An idempotent producer that records its acknowledgements."""

    def __init__(self, topic: str) -> None:
        self.topic, self.producer = topic, new_producer()
        self.last_offsets: dict[int, int] = {}

    def send(self, key: int, value: bytes | None, number: int, detail: str = "") -> None:
        def done(error: KafkaError | None, message: Message) -> None:
            if error:
                raise KafkaException(error)
            event = event_of(self.topic, "acked", message, number, detail)
            self.last_offsets[event.partition] = event.offset
            record(event)

        self.producer.produce(self.topic, value, str(key), key % PARTITIONS, on_delivery=done)
        self.producer.poll(0)


class Reader:
    """A consumer that decodes records. The detail of an Avro record is the version of its schema."""

    def __init__(self, workload: str, consumer: Consumer) -> None:
        self.workload, self.consumer = workload, consumer
        self.deserializer = AvroDeserializer(new_registry(), conf=TOPIC_NAME_STRATEGY)

    def close(self) -> None:
        self.consumer.close()

    def poll(self) -> list[Event]:
        """The next records, with their timestamps as the time."""
        events = []
        for message in self.consumer.consume(5000, INTERVAL_S):
            if error := message.error():
                record(Event(self.workload, "error", key=error.name(), detail=error.str()))
            else:
                event = event_of(self.workload, "read", message, *self.decode(message))
                events.append(event._replace(time=message.timestamp()[1] / 1000))
        return events

    def decode(self, message: Message) -> tuple[int, str]:
        value = message.value()
        if value is None:
            return TOMBSTONE, ""
        if message.topic() == AVRO:
            fields: Any = with_registry(lambda: self.deserializer(value, CONTEXT))
            return fields["number"], str(len(fields))
        number, detail, _padding = value.decode().split(",")
        return int(number), detail


def rounds(seconds: float) -> range:
    return range(int(seconds / INTERVAL_S))


def new_serializer(version: int) -> Callable[[int], bytes]:
    """Each version of the schema adds a field with a default. The first record registers it."""
    added = [{"name": f"added{n}", "type": "long", "default": n} for n in range(1, version)]
    schema = {"type": "record", "name": "Numbered", "fields": [{"name": "number", "type": "long"}, *added]}
    serializer: Any = AvroSerializer(new_registry(), json.dumps(schema), conf=TOPIC_NAME_STRATEGY)
    return lambda number: with_registry(lambda: serializer({"number": number}, CONTEXT))


def write_avro() -> None:
    writer, numbers, version = Writer(AVRO), itertools.count(), 0
    while not finishing.is_set():
        version += 1
        serialize = new_serializer(version)
        serialize(0)
        record(Event("registry", "registered", number=version))
        for _ in rounds(PLAN.retention / 3):
            for number in itertools.islice(numbers, 12):
                writer.send(number % PARTITIONS, serialize(number), number, str(version))
            if finishing.wait(INTERVAL_S):
                break
    writer.producer.flush()
    record(Event(AVRO, "finished"))


def write_rejected() -> None:
    """Sends a record that does not match its schema, and one without an ACL. Each has a new producer."""

    def done(workload: str, expected: int, error: KafkaError | None, _: Message) -> None:
        if error and error.code() == expected:
            record(Event(workload, "rejected"))
        else:
            record(Event(workload, "failed", detail=f"expected error code {expected}, got {error}"))

    serialize = new_serializer(1)
    while not finishing.wait(20):
        for workload, topic, expected in (
            ("invalid", AVRO, KafkaError.INVALID_RECORD),
            (FORBIDDEN, FORBIDDEN, KafkaError.TOPIC_AUTHORIZATION_FAILED),
        ):
            truncated, producer = serialize(0)[:-1], new_producer()
            producer.produce(topic, truncated, on_delivery=partial(done, workload, expected))
            producer.flush()


def read_avro() -> None:
    """The only member of a group, which is replaced regularly. The protocols alternate."""
    group = "soak-decoders"

    def assigned(_: Consumer, partitions: list[TopicPartition]) -> None:
        for partition in partitions:
            record(Event(group, "assigned", partition.partition))

    for protocol in itertools.cycle(["consumer", "classic"]):
        with closing(Reader(group, new_consumer(group, protocol))) as reader:
            reader.consumer.subscribe([AVRO], on_assign=assigned)
            for _ in rounds(PLAN.retention / 2):
                events = reader.poll()
                for event in events:
                    record(event)
                if events:
                    commit(reader)


def commit(reader: Reader) -> None:
    try:
        for partition in reader.consumer.commit(asynchronous=False):
            if not partition.error and partition.offset >= 0:
                record(Event(reader.workload, "committed", partition.partition, partition.offset))
    except KafkaException as error:
        record(Event(reader.workload, "error", key=error.args[0].name(), detail=str(error)))


def write_compacted() -> None:
    """Writes and scans in turn. Most keys change rarely, so their last records are compacted many times."""
    writer, numbers, rng = Writer(COMPACTED), itertools.count(), random.Random(PLAN.seed)
    while not finishing.is_set():
        for _ in rounds(PLAN.retention / 3):
            for number in itertools.islice(numbers, 20):
                key = int(KEYS * rng.random() ** 4)
                if rng.random() < 0.2:
                    writer.send(key, None, TOMBSTONE)
                else:
                    writer.send(key, f"{number},,{rng.randbytes(100).hex()}".encode(), number)
            if finishing.wait(INTERVAL_S):
                break
        writer.producer.flush()
        scan(writer.last_offsets)
    record(Event(COMPACTED, "finished"))


def scan(last_offsets: dict[int, int]) -> None:
    with closing(Reader(COMPACTED, new_consumer("soak-scan"))) as reader:
        reader.consumer.assign([TopicPartition(COMPACTED, p, OFFSET_BEGINNING) for p in last_offsets])
        left, deadline = set(last_offsets), time.monotonic() + TIMEOUT_S
        while left and time.monotonic() < deadline:
            for event in reader.poll():
                record(event)
                if event.offset >= last_offsets[event.partition]:
                    left.discard(event.partition)
    record(Event(COMPACTED, "scanned"))


def read_late(topic: str) -> None:
    """Reads records that have reached a third of the retention time. Each pass has a new consumer."""
    workload, positions = f"late:{topic}", dict.fromkeys(range(PARTITIONS), 0)
    while True:
        newest = float("inf") if finishing.wait(PLAN.retention / 10) else time.time() - PLAN.retention / 3
        with closing(Reader(workload, new_consumer("soak-late"))) as reader:
            reader.consumer.assign([TopicPartition(topic, *position) for position in positions.items()])
            left, deadline = set(positions), time.monotonic() + 10
            while left and time.monotonic() < deadline:
                for event in reader.poll():
                    if event.time > newest:
                        left.discard(event.partition)
                    if event.partition in left:
                        record(event)
                        positions[event.partition] = event.offset + 1
            for partition in positions:
                start, _ = reader.consumer.get_watermark_offsets(
                    TopicPartition(topic, partition), cached=True
                )
                record(Event(workload, "log-start", partition, start))


def exit_process(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    threading.excepthook = exit_process
    late: list[Callable[[], None]] = [partial(read_late, topic) for topic in WITH_RETENTION]
    for workload in (write_avro, write_rejected, read_avro, write_compacted, *late):
        threading.Thread(target=workload).start()
    sys.stdin.read()
    finishing.set()
    threading.Event().wait()


if __name__ == "__main__":
    main()
