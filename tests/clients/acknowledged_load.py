"""An idempotent producer with acks=all that runs until standard input closes. A consumer then checks every record.

Each line on standard input has a number. The script prints the total of acknowledged records once each partition has
acknowledged that many of the records that were produced after the line. The topic must be empty at the start.

usage: acknowledged_load.py BOOTSTRAP TOPIC PARTITIONS
"""

import functools
import os
import sys
import threading
import time

import librdkafka
from checks import DEADLINE_S
from confluent_kafka import KafkaError, Message, Producer

RECORD_BYTES = 2000
ROUNDS_PER_SECOND = 50
# A partition without a leader gets no further records while this many are waiting.
UNACKNOWLEDGED_MAX = 500

bootstrap, topic, partitions = sys.argv[1], sys.argv[2], range(int(sys.argv[3]))
# For each partition. Record `n` of a partition must get the offset `n`.
produced, acknowledged = [0 for _ in partitions], [0 for _ in partitions]
# Up to this count, a partition is not limited to the rate.
wanted = [0 for _ in partitions]
stopping = threading.Event()


def value_of(partition: int, number: int) -> bytes:
    return (b"%04d:%011d" % (partition, number)) * (RECORD_BYTES // 16)


def on_delivery(partition: int, number: int, error: KafkaError | None, message: Message) -> None:
    # librdkafka has no offset for a batch that the broker reports as a duplicate.
    if error or message.offset() not in (number, None):
        print(f"record {number} of partition {partition}: error {error}, offset {message.offset()}", file=sys.stderr)
        os._exit(1)
    acknowledged[partition] += 1


def produce() -> None:
    settings = {"enable.idempotence": True, "acks": "all", "message.timeout.ms": 0, "reconnect.backoff.max.ms": 500}
    producer = Producer({"bootstrap.servers": bootstrap, "log_level": 2, **settings})
    while not stopping.is_set():
        for partition in partitions:
            end = max(produced[partition] + 1, wanted[partition])
            for number in range(produced[partition], min(end, acknowledged[partition] + UNACKNOWLEDGED_MAX)):
                callback = functools.partial(on_delivery, partition, number)
                producer.produce(topic, value_of(partition, number), partition=partition, on_delivery=callback)
                produced[partition] += 1
        producer.poll(0)
        time.sleep(1 / ROUNDS_PER_SECOND)
    producer.flush(DEADLINE_S)


def wait_for(records: int) -> None:
    wanted[:] = [count + records for count in produced]
    deadline = time.monotonic() + DEADLINE_S
    while any(count < end for count, end in zip(acknowledged, wanted, strict=True)):
        assert time.monotonic() < deadline, f"the partitions have acknowledged {acknowledged} records, not {wanted}"
        time.sleep(0.02)


thread = threading.Thread(target=produce, daemon=True)
thread.start()
for line in sys.stdin:
    wait_for(int(line))
    print(sum(acknowledged), flush=True)
stopping.set()
thread.join()
assert acknowledged == produced, f"the partitions have acknowledged {acknowledged} of {produced} records"
for partition, count in enumerate(acknowledged):
    records = librdkafka.read(bootstrap, topic, partition)
    assert len(records) == count, f"partition {partition} has {len(records)} records, and has acknowledged {count}"
    for number, record in enumerate(records):
        assert (record.offset(), record.value()) == (number, value_of(partition, number)), f"{partition}: record {number}"
print(f"{sum(acknowledged)} acknowledged records were read once, unchanged and in order")
