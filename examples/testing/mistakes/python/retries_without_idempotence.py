"""Publishes orders.

Mistake: librdkafka retries by default, but is not idempotent by default. If a response is lost, the retry
writes the records a second time.
"""

import time

import orders
from confluent_kafka import Producer

if orders.FIXED:
    producer = Producer(orders.CLUSTER | {"enable.idempotence": True})
else:
    producer = Producer(orders.CLUSTER)

for order in range(orders.COUNT):
    producer.produce("orders", str(order))
    time.sleep(0.01)  # The next order arrives.
producer.flush()

orders.expect_each_once(orders.read("orders"))
