"""Steps of the checks that drive confluent-kafka (librdkafka): create a topic, produce, read all of a partition."""

import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from checks import DEADLINE_S, equal, until

# Settings of a producer that calls send_offsets_to_transaction. After the group's coordinator has left the metadata,
# that call blocks until any connection changes its state (librdkafka issues 5456 and 5511).
CLOSE_IDLE = {"connections.max.idle.ms": 10_000}


def create(bootstrap, name, partitions=1, config=None):
    admin = AdminClient({"bootstrap.servers": bootstrap})
    new = NewTopic(name, num_partitions=partitions, replication_factor=1, config=config or {})
    for future in admin.create_topics([new], operation_timeout=DEADLINE_S).values():
        future.result(DEADLINE_S)
    return admin


def dotted(config):
    """Keyword arguments as librdkafka names them; callbacks keep their own way."""
    return {name if name.endswith("_cb") else name.replace("_", "."): value for name, value in config.items()}


def producer(bootstrap, **config):
    """One request in flight unless told otherwise: a retry, which a topic made a moment ago may cause, keeps order."""
    fixed = {"bootstrap.servers": bootstrap, "acks": "all", "max.in.flight.requests.per.connection": 1}
    return Producer(fixed | dotted(config))


def consumer(bootstrap, **config):
    """By assignment: the group's name is never sent to a broker."""
    fixed = {"bootstrap.servers": bootstrap, "group.id": "by-assignment", "enable.auto.commit": False}
    fixed |= {"enable.partition.eof": True, "auto.offset.reset": "error", "check.crcs": True}
    # The end of a partition is reported only after a fetch has waited this long.
    fixed |= {"fetch.wait.max.ms": 50}
    return Consumer(fixed | dotted(config))


def produce(p, name, messages):
    """Sends all, waits for all answers; returns (partition, offset) of each, in the order of `messages`."""
    told = [None] * len(messages)

    def on_delivery(n):
        def deliver(error, message):
            told[n] = error if error is not None else (message.partition(), message.offset())

        return deliver

    for n, message in enumerate(messages):
        while True:
            try:
                p.produce(name, on_delivery=on_delivery(n), **message)
                break
            except BufferError:
                p.poll(0.05)
        p.poll(0)
    equal(p.flush(DEADLINE_S), 0, "messages without an answer")
    for answer in told:
        if not isinstance(answer, tuple):
            raise KafkaException(answer)
    return told


def read(bootstrap, name, partition=0, offset=OFFSET_BEGINNING, **config):
    """Everything from `offset` to the end of the partition."""
    c = consumer(bootstrap, **config)
    try:
        c.assign([TopicPartition(name, partition, offset)])
        messages = []
        end = time.monotonic() + DEADLINE_S
        while time.monotonic() < end:
            message = c.poll(0.5)
            if message is None:
                continue
            if message.error():
                if message.error().code() == KafkaError._PARTITION_EOF:
                    return messages
                raise KafkaException(message.error())
            messages.append(message)
        raise AssertionError(f"no end of {name}/{partition} within {DEADLINE_S:.0f} s, {len(messages)} messages read")
    finally:
        c.close()


def member(bootstrap, group, **config):
    """A consumer in a group, whose offsets are committed when it is told so."""
    fixed = {"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest"}
    fixed |= {"enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
    return Consumer(fixed | dotted(config))


def fill(bootstrap, name, count, partitions):
    """So many messages, round the partitions."""
    sent = [{"value": b"%d" % n, "partition": n % partitions} for n in range(count)]
    produce(producer(bootstrap), name, sent)


def take(consumer, count):
    """So many messages, each without an error."""
    messages = []

    def more():
        message = consumer.poll(0.2)
        if message is not None:
            if message.error():
                raise KafkaException(message.error())
            messages.append(message)
        return messages if len(messages) >= count else None

    return until(more, f"{count} messages, {len(messages)} are there")
