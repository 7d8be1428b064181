"""Stores a shipment for each order.

Mistake: the consumer commits a batch before it stores the shipments. If it crashes in between, the next
consumer starts after that batch.
"""

import orders
from confluent_kafka import Consumer

database = orders.database()
database.execute("CREATE TABLE IF NOT EXISTS shipments (id INTEGER PRIMARY KEY)")


def ship(batch: list[int]) -> None:
    with database:
        database.executemany("INSERT OR IGNORE INTO shipments VALUES (?)", [(order,) for order in batch])


consumer = Consumer(
    orders.CLUSTER | {"group.id": "shipping", "auto.offset.reset": "earliest", "enable.auto.commit": False}
)
for records in orders.batches(consumer):
    if orders.FIXED:
        ship(orders.numbers(records))
        orders.commit(consumer)
    else:
        orders.commit(consumer)
        ship(orders.numbers(records))
consumer.close()

orders.expect_each_once([order for (order,) in database.execute("SELECT id FROM shipments")])
