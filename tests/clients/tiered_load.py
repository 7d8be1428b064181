"""Writes numbered transactions to one partition, or checks what a read_committed consumer gets from it.

    tiered_load.py write|read BOOTSTRAP TOPIC FROM TO

Each transaction from FROM up to TO has ten records of 20 kB. Every third one is aborted.
"""

import sys
import time

from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

RECORDS = 10
TIMEOUT_SECONDS = 180


def values(number: int) -> list[bytes]:
    return [f"{number:08}-{record}|".encode() * 2000 for record in range(RECORDS)]


def is_committed(number: int) -> bool:
    return number % 3 != 1


def end_transaction(producer: Producer, commits: bool) -> bool:
    """Returns False if the transaction had to be aborted instead of committed."""
    wanted = commits
    while True:
        try:
            if commits:
                producer.commit_transaction(TIMEOUT_SECONDS)
            else:
                producer.abort_transaction(TIMEOUT_SECONDS)
            return commits == wanted
        except KafkaException as error:
            if error.args[0].txn_requires_abort():
                commits = False
            elif not error.args[0].retriable():
                raise


def write(bootstrap: str, topic: str, numbers: range) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic, "log_level": 0})
    producer.init_transactions(TIMEOUT_SECONDS)
    for number in numbers:
        while True:
            producer.begin_transaction()
            for value in values(number):
                producer.produce(topic, value, partition=0)
            producer.flush(TIMEOUT_SECONDS)
            if end_transaction(producer, is_committed(number)):
                break


def read(bootstrap: str, topic: str, numbers: range) -> None:
    settings = {"group.id": "reader", "isolation.level": "read_committed", "auto.offset.reset": "error"}
    consumer = Consumer({"bootstrap.servers": bootstrap, "enable.partition.eof": True, "log_level": 0, **settings})
    consumer.assign([TopicPartition(topic, 0, 0)])
    expected = (value for number in numbers if is_committed(number) for value in values(number))
    wanted, deadline = next(expected, None), time.time() + TIMEOUT_SECONDS
    while True:
        assert time.time() < deadline, f"no record follows; the next one is {wanted!r:.20}"
        message = consumer.poll(0.5)
        if message is None:
            continue
        error = message.error()
        if error is None:
            assert message.value() == wanted, f"offset {message.offset()} has {message.value()!r:.20}"
            wanted, deadline = next(expected, None), time.time() + TIMEOUT_SECONDS
        elif error.code() != KafkaError._PARTITION_EOF:
            raise KafkaException(error)
        elif wanted is None:
            break
    consumer.close()


if __name__ == "__main__":
    action, bootstrap, topic, first, end = sys.argv[1:]
    {"write": write, "read": read}[action](bootstrap, topic, range(int(first), int(end)))
