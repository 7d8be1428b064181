"""Writes at least one quote for each cart. The discounts come from a topic that changes only between deployments."""

import json
import signal
import sys
import threading
from typing import Any

from common import SERVERS, changed, end_offsets
from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

FIXED = "--fixed" in sys.argv
CONSUMER = {"bootstrap.servers": SERVERS, "enable.auto.commit": False, "auto.offset.reset": "earliest"}


def load_discounts() -> dict[str, int]:
    end = end_offsets("discounts")[0] if FIXED else None
    consumer = Consumer({**CONSUMER, "group.id": "pricing-discounts"})
    consumer.assign([TopicPartition("discounts", 0, OFFSET_BEGINNING)])
    discounts: dict[str, int] = {}
    position = 0
    while end is None or position < end:
        message: Any = consumer.poll(2.0)
        if message is None:
            if not FIXED:
                break
        elif message.error():
            print(message.error(), file=sys.stderr)
        else:
            discounts[message.key().decode()] = json.loads(message.value())["percent"]
            position = message.offset() + 1
    consumer.close()
    return discounts


def on_delivery(error: KafkaError | None, _: object) -> None:
    if error:
        raise KafkaException(error)


def main() -> None:
    discounts = load_discounts()
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    producer = Producer(changed({"bootstrap.servers": SERVERS, "enable.idempotence": True}))
    consumer = Consumer(changed({**CONSUMER, "group.id": "pricing", "session.timeout.ms": 10000}))
    consumer.subscribe(["carts"])
    try:
        while not stopping.is_set():
            message: Any = consumer.poll(0.2)
            if message is None:
                continue
            if message.error():
                if message.error().fatal():
                    raise KafkaException(message.error())
                print(message.error(), file=sys.stderr)
                continue
            cart = json.loads(message.value())
            cents = cart["cents"] * (100 - discounts.get(cart["customer"], 0)) // 100
            quote = json.dumps({"cart": cart["id"], "cents": cents}).encode()
            producer.produce("quotes", key=message.key(), value=quote, on_delivery=on_delivery)
            producer.flush()
            # An error ends the process, and the partition's next owner starts at the committed offset.
            consumer.commit(message=message, asynchronous=False)
    finally:
        consumer.close()


if __name__ == "__main__":
    main()
