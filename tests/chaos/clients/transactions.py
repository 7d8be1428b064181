"""The transactional read-process-write workload of a chaos run, on librdkafka.

Until standard input ends:

* A producer writes transactions to all partitions of the input topic. It aborts some, and abandons others,
  which its successor with the same transactional id then aborts.
* Two members of a group copy the committed input to the output topic, with their offsets in the same
  transaction. They abort some transactions and repeat them.
* A consumer reads both topics.

The producer then abandons a last transaction, which only its timeout ends. The program waits until the last
stable offsets have caught up and the input is processed, and reads both topics from the start.

All consumers are read_committed. A client that fails is replaced. tests/chaos/src/transaction_checker.rs
defines the history and checks it. Transactions.java is the same workload on the Java client.
"""

import argparse
import faulthandler
import itertools
import json
import os
import random
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

from confluent_kafka import (
    OFFSET_END,
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)
from login import login_settings

PROCESSORS = 2
TRANSACTION_TIMEOUT_MS = 15_000
SESSION_TIMEOUT_MS = 10_000
# After the group's coordinator has left the metadata, send_offsets_to_transaction ignores its timeout and blocks
# until any connection changes its state (librdkafka issues 5456 and 5511). Closing an idle connection is such a change.
MAX_IDLE_MS = TRANSACTION_TIMEOUT_MS // 3
# The timeout of one call to a client.
CALL_S = 20.0
# The time for the last stable offsets to catch up, and then for the processors.
CATCH_UP_S = 60.0
# The pause between input transactions, and the time for which a processor collects input.
INTERVAL_S = 0.1
ABORTED_SHARE = 0.15
ABANDONED_SHARE = 0.02
# librdkafka has only the first protocol of KIP-890, in which a late EndTxn can end the next transaction, also on
# Apache Kafka (KAFKA-17754). A producer whose transaction took this long may have left such a request in the
# network, so it is replaced, which bumps the epoch.
SLOW_S = 1.0


class Workload:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.history = open(options.history, "w", buffering=1)  # noqa: SIM115
        self.lock = threading.Lock()
        self.numbers = itertools.count(1)
        self.input_ended = threading.Event()
        self.processing_ended = threading.Event()
        self.processed: set[str] = set()
        # The current producer of each name, and the producers that have failed.
        self.producers: dict[str, Producer] = {}
        self.failed_producers: list[Producer] = []

    def run(self) -> None:
        feeder = spawn(self.feed)
        others = [spawn(self.process, f"processor-{number}") for number in range(PROCESSORS)] + [spawn(self.watch)]
        sys.stdin.buffer.read()
        self.input_ended.set()
        feeder.join()
        inputs = self.read_all(self.options.input)
        deadline = time.monotonic() + CATCH_UP_S
        while not inputs <= self.processed and time.monotonic() < deadline:
            time.sleep(INTERVAL_S)
        self.processing_ended.set()
        for thread in others:
            thread.join()
        self.read_all(self.options.output)

    def record(self, event: str, **fields: object) -> None:
        with self.lock:
            self.history.write(json.dumps({"event": event, **fields}) + "\n")

    def on_error(self, name: str, error: KafkaException) -> None:
        """Keeps the failed producer until the program exits.

        librdkafka 2.16 corrupts the heap when it destroys a producer that was fenced in a transaction."""
        print(f"{name}: {error}", file=sys.stderr)
        if name in self.producers:
            self.failed_producers.append(self.producers.pop(name))

    def feed(self) -> None:
        producer = None
        while True:
            is_last = self.input_ended.is_set()
            try:
                if producer is None:
                    producer = self.producer("feeder")
                began = time.monotonic()
                transaction = self.write(producer, self.options.input, [""] * random.randint(1, 6))
                if is_last or random.random() < ABANDONED_SHARE:
                    producer.flush(CALL_S)
                    producer = None
                else:
                    self.end(producer, transaction)
                if time.monotonic() - began > SLOW_S:
                    producer = None
            except KafkaException as error:
                self.on_error("feeder", error)
                producer = None
            if is_last:
                return
            time.sleep(INTERVAL_S)

    def process(self, name: str) -> None:
        while not self.processing_ended.is_set():
            consumer = self.consumer({"session.timeout.ms": SESSION_TIMEOUT_MS, "heartbeat.interval.ms": 1000})
            try:
                self.process_with(name, consumer)
            except KafkaException as error:
                self.on_error(name, error)
                time.sleep(INTERVAL_S)
            consumer.close()

    def process_with(self, name: str, consumer: Consumer) -> None:
        """Processes input until an error. The next consumer then resumes at the committed offsets."""
        producer = self.producer(name)
        batch: list[Message] = []
        group: Any = None

        def on_assign(*_: object) -> None:
            nonlocal group
            # The generation in which the input is read must fence its offsets, not a later one.
            group = consumer.consumer_group_metadata()

        consumer.subscribe([self.options.input], on_assign=on_assign, on_revoke=lambda *_: batch.clear())
        while not self.processing_ended.is_set():
            deadline = time.monotonic() + INTERVAL_S
            while time.monotonic() < deadline:
                message = self.poll(consumer)
                if message is not None:
                    batch.append(message)
            while batch:
                began = time.monotonic()
                transaction = self.write(producer, self.options.output, [f":{text(read)}" for read in batch])
                ends = {read.partition() or 0: (read.offset() or 0) + 1 for read in batch}
                offsets = [TopicPartition(self.options.input, partition, end) for partition, end in ends.items()]
                producer.send_offsets_to_transaction(offsets, group, CALL_S)
                if self.end(producer, transaction):
                    batch.clear()
                if time.monotonic() - began > SLOW_S:
                    producer = self.producer(name)

    def watch(self) -> None:
        consumer = self.consumer({})
        consumer.assign(self.partitions(self.options.input, 0) + self.partitions(self.options.output, 0))
        while not self.processing_ended.is_set():
            message = self.poll(consumer)
            if message is not None:
                self.processed.add(text(message).partition(":")[2])
        consumer.close()

    def write(self, producer: Producer, topic: str, suffixes: list[str]) -> str:
        """Begins a transaction with one record for each suffix, and returns its name."""
        number = next(self.numbers)
        values = [f"t{number}/{index}{suffix}" for index, suffix in enumerate(suffixes)]
        self.record("write", transaction=f"t{number}", values=values)
        producer.begin_transaction()
        for index, value in enumerate(values):
            producer.produce(topic, value=value.encode(), partition=(number + index) % self.options.partitions)
        return f"t{number}"

    def end(self, producer: Producer, transaction: str) -> bool:
        """Commits or aborts at random. Returns whether it committed."""
        if random.random() < ABORTED_SHARE:
            # An abort drops the records that have not been sent yet.
            producer.flush(CALL_S)
            producer.abort_transaction(CALL_S)
            self.record("aborted", transaction=transaction)
            return False
        self.record("commit", transaction=transaction)
        producer.commit_transaction(CALL_S)
        self.record("committed", transaction=transaction)
        return True

    def poll(self, consumer: Consumer) -> Message | None:
        message = consumer.poll(INTERVAL_S)
        if message is None:
            return None
        if message.error() is not None:
            print(f"consumer: {message.error()}", file=sys.stderr)
            return None
        self.record_read(message, is_final=False)
        return message

    def record_read(self, message: Message, is_final: bool) -> None:
        partition = f"{message.topic()}-{message.partition()}"
        self.record("read", partition=partition, offset=message.offset(), value=text(message), is_final=is_final)

    def read_all(self, topic: str) -> set[str]:
        """Waits until no transaction is open in a topic, then returns its committed values."""
        consumer = self.consumer({"enable.partition.eof": True})
        uncommitted = self.consumer({"isolation.level": "read_uncommitted"})
        deadline = time.monotonic() + CATCH_UP_S
        while True:
            ends, stable = self.ends(uncommitted, topic), self.ends(consumer, topic)
            if stable == ends or time.monotonic() > deadline:
                break
            time.sleep(INTERVAL_S)
        for partition, end in ends.items():
            self.record("end", partition=f"{topic}-{partition}", last_stable_offset=stable[partition], high_watermark=end)
        consumer.assign(self.partitions(topic, 0))
        values = set()
        while ends:
            message = consumer.poll(CATCH_UP_S)
            if message is None:
                raise TimeoutError(f"partitions {list(ends)} of {topic} were not read to their ends")
            error = message.error()
            if error is None:
                self.record_read(message, is_final=True)
                values.add(text(message))
            elif error.code() == KafkaError._PARTITION_EOF:
                ends.pop(message.partition() or 0, None)
            else:
                raise KafkaException(error)
        consumer.close()
        uncommitted.close()
        return values

    def ends(self, consumer: Consumer, topic: str) -> dict[int, int]:
        """The end offsets at the consumer's isolation level. A new leader may not know them yet."""
        deadline = time.monotonic() + CATCH_UP_S
        while True:
            try:
                ends = consumer.offsets_for_times(self.partitions(topic, OFFSET_END), CALL_S)
                for end in ends:
                    if end.error is not None or end.offset < 0:
                        raise KafkaException(end.error)
                return {end.partition: end.offset for end in ends}
            except KafkaException:
                if time.monotonic() > deadline:
                    raise
                time.sleep(INTERVAL_S)

    def partitions(self, topic: str, offset: int) -> list[TopicPartition]:
        return [TopicPartition(topic, partition, offset) for partition in range(self.options.partitions)]

    def settings(self) -> dict[str, Any]:
        settings = {"bootstrap.servers": self.options.bootstrap, "reconnect.backoff.max.ms": 200, "log_level": 0}
        return settings | login_settings()

    def producer(self, name: str) -> Producer:
        settings = {"transactional.id": f"{self.options.input}-{name}", "transaction.timeout.ms": TRANSACTION_TIMEOUT_MS}
        producer = Producer(self.settings() | settings | {"connections.max.idle.ms": MAX_IDLE_MS})
        producer.init_transactions(CALL_S)
        self.producers[name] = producer
        return producer

    def consumer(self, settings: dict[str, Any]) -> Consumer:
        common = {"group.id": self.options.input, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        return Consumer(self.settings() | common | {"isolation.level": "read_committed"} | settings)


def text(message: Message) -> str:
    return (message.value() or b"").decode(errors="replace")


def spawn(task: Callable[..., None], *arguments: str) -> threading.Thread:
    """Starts a thread. An exception in it ends the process."""

    def run() -> None:
        try:
            task(*arguments)
        except Exception:  # noqa: BLE001 (any failure of a thread must end the process)
            traceback.print_exc()
            os._exit(1)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for option in ["--bootstrap", "--input", "--output", "--history"]:
        parser.add_argument(option, required=True)
    parser.add_argument("--partitions", type=int, required=True)
    # Print the stack of each thread on a crash, and on SIGQUIT as a JVM does.
    faulthandler.enable()
    faulthandler.register(signal.SIGQUIT)
    workload = Workload(parser.parse_args())
    workload.run()
    # A normal exit would destroy the failed producers.
    os._exit(0)


if __name__ == "__main__":
    main()
