"""An idempotent producer and a member of a classic group, which run until standard input closes.

    idempotent_load.py BOOTSTRAP USER PASSWORD

Each record's value is the offset that it must get, so a lost, duplicated or reordered record fails a check.
For each line of input, the script waits for further progress and prints the number of records read.
"""

import select
import sys
import time
from typing import Any

from cluster.client import equal
from confluent_kafka import Consumer, Producer, TopicPartition
from content.security import login

TOPIC, PARTITIONS = "numbers", 6
TIMEOUT_S = 120


def check_record(error: Any, record: Any) -> None:
    """Checks a record that was acknowledged or consumed."""
    equal(error, None, "error of a record")
    # librdkafka reports no offset for a retried batch that the leader calls a duplicate.
    if record.offset() is not None:
        equal(int(record.value()), record.offset(), f"value in partition {record.partition()}")


class Load:
    """The clients, and the offsets up to which they have written and read each partition."""

    def __init__(self, settings: dict[str, Any]) -> None:
        self.producer = Producer(settings | {"enable.idempotence": True})
        group = {"group.id": "readers", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100}
        self.consumer = Consumer(settings | group)
        self.consumer.subscribe([TOPIC])
        self.written = 0
        self.read = [0] * PARTITIONS

    def step(self, *, writes: bool) -> None:
        """Writes a record to each partition, and reads for 10 ms."""
        if writes:
            for index in range(PARTITIONS):
                self.producer.produce(TOPIC, str(self.written), partition=index, on_delivery=check_record)
            self.written += 1
        self.producer.poll(0)
        records: list[Any] = self.consumer.consume(1000, 0.01)
        for record in records:
            check_record(record.error(), record)
            equal(record.offset(), self.read[record.partition()], f"offset in partition {record.partition()}")
            self.read[record.partition()] += 1

    def read_until(self, offset: int, *, writes: bool) -> None:
        """Runs until the member has read every partition up to an offset."""
        deadline = time.monotonic() + TIMEOUT_S
        while min(self.read) < offset:
            assert time.monotonic() < deadline, f"no progress to offset {offset}: {self.read}"
            self.step(writes=writes)

    def finish(self) -> None:
        """Checks that each partition ends after the last record written, and has been read."""
        equal(self.producer.flush(TIMEOUT_S), 0, "unacknowledged records")
        self.read_until(self.written, writes=False)
        for index in range(PARTITIONS):
            offsets = self.consumer.get_watermark_offsets(TopicPartition(TOPIC, index), TIMEOUT_S)
            equal(offsets, (0, self.written), f"offsets of partition {index}")
        self.consumer.close()


def main() -> None:
    """Runs the load. A failed check raises an exception."""
    bootstrap, user, password = sys.argv[1:]
    load = Load(login([bootstrap], user, 256) | {"sasl.password": password, "reconnect.backoff.max.ms": 500})
    while True:
        load.step(writes=True)
        if select.select([sys.stdin], [], [], 0)[0]:
            if not sys.stdin.readline():
                break
            load.read_until(load.written + 200, writes=True)
            print(sum(load.read), flush=True)
    load.finish()
    print(f"{sum(load.read)} records were written and read exactly once, in order")


if __name__ == "__main__":
    main()
