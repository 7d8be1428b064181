"""Checks transactions with confluent-kafka (librdkafka), which uses the protocol from before KIP-890."""

import time
from collections.abc import Callable

from checks import DEADLINE_S, check, equal, main, topic, until
from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from librdkafka import CLOSE_IDLE, consumer, create, fill, member, produce, read, take


def transactional(bootstrap: str, transactional_id: str, timeout_ms: int = 60_000) -> Producer:
    config = {"transactional.id": transactional_id, "transaction.timeout.ms": timeout_ms}
    producer = Producer({"bootstrap.servers": bootstrap, **CLOSE_IDLE, **config})
    producer.init_transactions(DEADLINE_S)
    return producer


def begin(producer: Producer, name: str, value: bytes, partitions: int = 1) -> None:
    """Begins a transaction with one record in each partition."""
    producer.begin_transaction()
    produce(producer, name, [{"value": value, "partition": partition} for partition in range(partitions)])


def values(bootstrap: str, name: str, isolation: str, partition: int = 0) -> list[bytes]:
    return [message.value() for message in read(bootstrap, name, partition, isolation_level=isolation)]


def expect_committed(bootstrap: str, name: str, expected: list[bytes], partition: int = 0) -> None:
    """Waits for the markers, which the coordinator writes after its response to EndTxn."""

    def enough() -> list[bytes] | None:
        found = values(bootstrap, name, "read_committed", partition)
        return found if len(found) >= len(expected) else None

    equal(until(enough, f"{expected} in {name}"), expected, "committed records")


def error_of(action: Callable[[], object]) -> KafkaError:
    try:
        action()
    except KafkaException as error:
        return error.args[0]
    raise AssertionError("the call succeeded")


def committed_offset(reader: Consumer, name: str, timeout: float = DEADLINE_S) -> int:
    return reader.committed([TopicPartition(name, 0)], timeout)[0].offset


@check
def read_committed_skips_aborted_records(bootstrap: str) -> None:
    name = topic("aborted")
    create(bootstrap, name, partitions=2)
    producer = transactional(bootstrap, name)
    for value in [b"commit-1", b"abort", b"commit-2"]:
        begin(producer, name, value, partitions=2)
        if value == b"abort":
            producer.abort_transaction(DEADLINE_S)
        else:
            producer.commit_transaction(DEADLINE_S)
    for partition in range(2):
        expect_committed(bootstrap, name, [b"commit-1", b"commit-2"], partition)
    equal(values(bootstrap, name, "read_uncommitted"), [b"commit-1", b"abort", b"commit-2"], "all records")


@check
def open_transaction_hides_later_records(bootstrap: str) -> None:
    name = topic("open")
    create(bootstrap, name)
    producer = transactional(bootstrap, name)
    begin(producer, name, b"open")
    fill(bootstrap, name, 1, 1)
    equal(values(bootstrap, name, "read_committed"), [], "records below the last stable offset")
    producer.commit_transaction(DEADLINE_S)
    expect_committed(bootstrap, name, [b"open", b"0"])


@check
def new_producer_fences_the_old_one(bootstrap: str) -> None:
    name = topic("fenced")
    create(bootstrap, name)
    old = transactional(bootstrap, name)
    begin(old, name, b"old")
    new = transactional(bootstrap, name)
    equal(error_of(lambda: old.commit_transaction(DEADLINE_S)).code(), KafkaError._FENCED, "the old commit")
    begin(new, name, b"new")
    new.commit_transaction(DEADLINE_S)
    expect_committed(bootstrap, name, [b"new"])


@check
def offsets_take_effect_with_their_transaction(bootstrap: str) -> None:
    name = topic("offsets")
    create(bootstrap, name)
    fill(bootstrap, name, 3, 1)
    reader = member(bootstrap, name)
    reader.subscribe([name])
    take(reader, 3)
    stable = consumer(bootstrap, group_id=name)
    unstable = consumer(bootstrap, group_id=name, isolation_level="read_uncommitted")
    producer = transactional(bootstrap, name)

    def send(offset: int) -> None:
        producer.begin_transaction()
        offsets = [TopicPartition(name, 0, offset)]
        producer.send_offsets_to_transaction(offsets, reader.consumer_group_metadata(), DEADLINE_S)

    send(1)
    producer.commit_transaction(DEADLINE_S)
    equal(committed_offset(stable, name), 1, "the offset after the commit")
    send(2)
    equal(committed_offset(unstable, name), 1, "the offset without require_stable")
    # librdkafka retries after UNSTABLE_OFFSET_COMMIT.
    error = error_of(lambda: committed_offset(stable, name, timeout=1))
    equal(error.code() in (KafkaError._TIMED_OUT, KafkaError.UNSTABLE_OFFSET_COMMIT), True, str(error))
    producer.abort_transaction(DEADLINE_S)
    equal(committed_offset(stable, name), 1, "the offset after the abort")

    former = reader.consumer_group_metadata()
    reader.close()
    producer.begin_transaction()
    error = error_of(lambda: producer.send_offsets_to_transaction([TopicPartition(name, 0, 3)], former, DEADLINE_S))
    equal(error.code(), KafkaError.UNKNOWN_MEMBER_ID, "the offsets of a former member")
    producer.abort_transaction(DEADLINE_S)
    stable.close()
    unstable.close()


@check
def transaction_is_aborted_after_its_timeout(bootstrap: str) -> None:
    name = topic("timeout")
    create(bootstrap, name)
    producer = transactional(bootstrap, name, timeout_ms=3000)
    begin(producer, name, b"late")
    fill(bootstrap, name, 1, 1)
    time.sleep(3)
    expect_committed(bootstrap, name, [b"0"])
    error_of(lambda: producer.commit_transaction(DEADLINE_S))


@check
def timeout_above_the_maximum_is_rejected(bootstrap: str) -> None:
    error = error_of(lambda: transactional(bootstrap, topic("long"), timeout_ms=900_001))
    equal(error.code(), KafkaError.INVALID_TRANSACTION_TIMEOUT, "InitProducerId")


main()
