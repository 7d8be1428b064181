"""A producer and a group consumer with the defaults of librdkafka or kafka-python, for `cargo xtask chaos compare`.

    python_clients.py librdkafka|kafka-python BOOTSTRAP TOPIC GROUP

tests/chaos/src/compare/load.rs describes the input and the output.
"""

import os
import sys
import threading
from collections.abc import Callable
from functools import partial

import confluent_kafka
import kafka
import kafka.errors

Send = Callable[[str], None]


def report(event: str) -> None:
    """Prints one event with one write, because several threads report."""
    os.write(sys.stdout.fileno(), (event.replace("\n", " ") + "\n").encode())


def report_delivery(value: str, error: object) -> None:
    report(f"acked {value}" if error is None else f"failed {value} {error}")


def in_background(task: Callable[[], None]) -> None:
    threading.Thread(target=task, daemon=True).start()


def start_librdkafka(bootstrap: str, topic: str, group: str) -> Send:
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap})
    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap, "group.id": group})

    def serve_callbacks() -> None:
        while True:
            producer.poll(1)

    def consume() -> None:
        consumer.subscribe([topic])
        while True:
            message = consumer.poll(1)
            if message is None:
                continue
            error = message.error()
            if error is None:
                report(f"read {(message.value() or b'').decode()}")
            elif error.fatal():
                report(f"fatal consumer {error}")
                return
            else:
                print(f"consumer: {error}", file=sys.stderr)

    def send(value: str) -> None:
        try:
            producer.produce(topic, value.encode(), on_delivery=lambda error, _: report_delivery(value, error))
        except confluent_kafka.KafkaException as exception:
            if exception.args[0].code() == confluent_kafka.KafkaError._FATAL:
                report(f"fatal producer {exception}")
            report_delivery(value, exception)

    in_background(serve_callbacks)
    in_background(consume)
    report(f"ready {confluent_kafka.libversion()[0]}")
    return send


def start_kafka_python(bootstrap: str, topic: str, group: str) -> Send:
    producer = kafka.KafkaProducer(bootstrap_servers=bootstrap.split(","))
    consumer = kafka.KafkaConsumer(topic, bootstrap_servers=bootstrap.split(","), group_id=group)

    def consume() -> None:
        while True:
            try:
                for record in consumer:
                    report(f"read {record.value.decode()}")
            except Exception as error:  # noqa: BLE001 - an application would stop on any type
                if not getattr(error, "retriable", False):
                    report(f"fatal consumer {error!r}")
                    return
                print(f"consumer: {error!r}", file=sys.stderr)

    def send(value: str) -> None:
        try:
            future = producer.send(topic, value.encode())
        except kafka.errors.KafkaTimeoutError as error:
            report_delivery(value, error)
        except Exception as error:  # noqa: BLE001 - an application would stop on any type
            report(f"fatal producer {error!r}")
        else:
            future.add_callback(lambda _: report_delivery(value, None))
            future.add_errback(partial(report_delivery, value))

    in_background(consume)
    report(f"ready {kafka.__version__}")
    return send


def main() -> None:
    library, bootstrap, topic, group = sys.argv[1:]
    send = {"librdkafka": start_librdkafka, "kafka-python": start_kafka_python}[library](bootstrap, topic, group)
    for line in sys.stdin:
        send(line.strip())
    # A normal exit would wait for the clients to close.
    os._exit(0)


if __name__ == "__main__":
    main()
