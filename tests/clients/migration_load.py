"""Transactional, grouped and authenticated load that runs until standard input closes, and then checks itself.

One producer commits numbers to `input`, and aborts other values between them. A group member copies them to
`output`, with its offsets in the same transaction. Each line on standard input waits for further progress of both.

usage: migration_load.py BOOTSTRAP USER PASSWORD
"""

import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer
from librdkafka import CLOSE_IDLE

BATCH = 10
TIMEOUT = 120
bootstrap, user, password = sys.argv[1:]
LOGIN: dict[str, Any] = {
    "bootstrap.servers": bootstrap,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "SCRAM-SHA-256",
    "sasl.username": user,
    "sasl.password": password,
    "reconnect.backoff.max.ms": 500,
    "log_level": 2,
}
stop_writing, stop_copying = threading.Event(), threading.Event()
progress = {"written": 0, "copied": 0}


def transactional(name: str) -> Producer:
    producer = Producer({**LOGIN, **CLOSE_IDLE, "transactional.id": name, "transaction.timeout.ms": 300_000})
    producer.init_transactions(TIMEOUT)
    return producer


def reader(group: str, topic: str) -> Consumer:
    settings = {"group.id": group, "group.protocol": "consumer", "auto.offset.reset": "earliest"}
    consumer = Consumer({**LOGIN, **settings, "enable.auto.commit": False, "isolation.level": "read_committed"})
    consumer.subscribe([topic])
    return consumer


def succeeds(call: Callable[[], object]) -> bool:
    """Repeats a transactional call after retriable errors. False if the transaction must be aborted."""
    while True:
        try:
            call()
            return True
        except KafkaException as failure:
            if failure.args[0].txn_requires_abort():
                return False
            if not failure.args[0].retriable():
                raise


def write() -> None:
    producer = transactional("writer")
    while not stop_writing.is_set():
        for commits in (True, False):
            producer.begin_transaction()
            for number in range(progress["written"], progress["written"] + BATCH):
                producer.produce("input", str(number if commits else -1), key=str(number))
            producer.flush(TIMEOUT)
            if commits and succeeds(producer.commit_transaction):
                progress["written"] += BATCH
            else:
                assert succeeds(producer.abort_transaction)
        time.sleep(0.02)


def copy_until_aborted(producer: Producer, consumer: Consumer) -> None:
    while not stop_copying.is_set():
        records = [record for record in consumer.consume(100, 0.1) if not record.error()]
        if not records:
            continue
        producer.begin_transaction()
        for record in records:
            producer.produce("output", record.value(), key=record.key())
        offsets, member = consumer.position(consumer.assignment()), consumer.consumer_group_metadata()

        def send(offsets: Any = offsets, member: Any = member) -> None:
            producer.send_offsets_to_transaction(offsets, member)

        if not (succeeds(send) and succeeds(producer.commit_transaction)):
            assert succeeds(producer.abort_transaction)
            return
        progress["copied"] += len(records)


def copy() -> None:
    producer = transactional("copier")
    while not stop_copying.is_set():
        # After an abort, a new member starts from the committed offsets.
        consumer = reader("copiers", "input")
        copy_until_aborted(producer, consumer)
        consumer.close()


def start(work: Callable[[], None]) -> threading.Thread:
    def run() -> None:
        try:
            work()
        except (KafkaException, AssertionError):
            traceback.print_exc()
            os._exit(1)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


def wait_until_copied(count: int) -> None:
    deadline = time.monotonic() + TIMEOUT
    while progress["copied"] < count:
        assert time.monotonic() < deadline, f"no progress to {count}: {progress}"
        time.sleep(0.05)


def check(topic: str) -> None:
    consumer, numbers = reader(f"checker-{topic}", topic), []
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        numbers += [int(record.value() or b"") for record in consumer.consume(1000, 0.2) if not record.error()]
        if len(numbers) >= progress["written"]:
            # A duplicate would arrive within this time.
            deadline = min(deadline, time.monotonic() + 2)
    consumer.close()
    assert sorted(numbers) == list(range(progress["written"])), f"{topic} has {len(numbers)} records: {progress}"


writer, copier = start(write), start(copy)
for _ in sys.stdin:
    wait_until_copied(progress["written"] + 10 * BATCH)
    print(progress["copied"], flush=True)
stop_writing.set()
writer.join()
wait_until_copied(progress["written"])
stop_copying.set()
copier.join()
check("input")
check("output")
print(f"{progress['written']} records were committed and copied exactly once")
