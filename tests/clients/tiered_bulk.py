"""Writes large overlapping transactions to three partitions, or checks what a read_committed consumer gets from them.

    tiered_bulk.py write|read BOOTSTRAP TOPIC

`write` reads a transaction's number from each line of its input. It prints the number and the outcome once the transaction
has ended. `read` takes the numbers of the committed transactions from its input.

Two producers take turns, so a segment usually ends within a transaction. Each value is a slice of one block of random
bytes: it does not compress, and costs one copy to write and one comparison to check.
"""

import random
import sys
import time
from collections import defaultdict, deque

from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from tiered_load import TIMEOUT_SECONDS, end_transaction

PARTITIONS = 3
PRODUCERS = 2
# A transaction has 10 MB.
RECORDS, RECORD_BYTES = 40, 250_000
POSITIONS = 1_000_003
BLOCK = random.Random(0).randbytes(POSITIONS + RECORD_BYTES)


def serials(number: int) -> range:
    return range(number * RECORDS, (number + 1) * RECORDS)


def position(serial: int) -> int:
    return serial * 7919 % POSITIONS


def write(bootstrap: str, topic: str) -> None:
    settings = {"bootstrap.servers": bootstrap, "transaction.timeout.ms": TIMEOUT_SECONDS * 1000, "log_level": 0}
    producers = [Producer({**settings, "transactional.id": f"{topic}-{at}"}) for at in range(PRODUCERS)]
    for producer in producers:
        producer.init_transactions(TIMEOUT_SECONDS)
    opened: deque[int] = deque()

    def end_oldest() -> None:
        number = opened.popleft()
        producer, commits = producers[number % PRODUCERS], number % 5 != 3
        # An abort would discard the records that are not sent yet.
        assert producer.flush(TIMEOUT_SECONDS) == 0, f"transaction {number} is not acknowledged"
        is_committed = end_transaction(producer, commits) and commits
        print(number, "committed" if is_committed else "aborted", flush=True)

    for number in map(int, sys.stdin):
        producer = producers[number % PRODUCERS]
        producer.begin_transaction()
        opened.append(number)
        try:
            for serial in serials(number):
                value = BLOCK[position(serial) : position(serial) + RECORD_BYTES]
                producer.produce(topic, value, str(serial), partition=serial % PARTITIONS)
        except KafkaException as error:
            # The transaction has failed already, and its end aborts it.
            if error.args[0].code() != KafkaError._STATE:
                raise
        if len(opened) == PRODUCERS:
            end_oldest()
    while opened:
        end_oldest()


def read(bootstrap: str, topic: str) -> None:
    def stream(serial: int) -> tuple[int, int]:
        return serial % PARTITIONS, serial // RECORDS % PRODUCERS

    # The records of one producer in one partition have a defined order.
    expected: defaultdict[tuple[int | None, int], deque[int]] = defaultdict(deque)
    for number in map(int, sys.stdin):
        for serial in serials(number):
            expected[stream(serial)].append(serial)
    settings = {"group.id": "reader", "isolation.level": "read_committed", "auto.offset.reset": "error"}
    # By default the client pauses for a second whenever its queue is full.
    settings |= {"enable.auto.commit": "false", "enable.partition.eof": "true", "fetch.queue.backoff.ms": "10"}
    consumer = Consumer({"bootstrap.servers": bootstrap, "log_level": 0, **settings})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
    unfinished, deadline = set(range(PARTITIONS)), time.time() + TIMEOUT_SECONDS
    while unfinished:
        assert time.time() < deadline, f"no record follows; missing: {[rest[0] for rest in expected.values() if rest]}"
        message = consumer.poll(0.5)
        if message is None:
            continue
        partition, error = message.partition(), message.error()
        if error is None:
            serial, value = int(message.key() or b""), message.value() or b""
            rest = expected[partition, stream(serial)[1]]
            wanted = rest.popleft() if rest else None
            where = f"offset {message.offset()} of partition {partition}"
            assert serial == wanted, f"{where} has record {serial} in place of {wanted}"
            assert len(value) == RECORD_BYTES and BLOCK.startswith(value, position(serial)), f"{where} has a wrong value"
            deadline = time.time() + TIMEOUT_SECONDS
        elif error.code() != KafkaError._PARTITION_EOF:
            raise KafkaException(error)
        elif not any(expected[partition, producer] for producer in range(PRODUCERS)):
            unfinished.discard(partition)
    consumer.close()


if __name__ == "__main__":
    action, bootstrap, topic = sys.argv[1:]
    {"write": write, "read": read}[action](bootstrap, topic)
