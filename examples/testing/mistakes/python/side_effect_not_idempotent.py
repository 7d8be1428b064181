"""Charges each order, and then commits.

Mistake: the application assumes that it gets each record once. If it crashes before a commit, it gets the
batch again and charges those orders twice.
"""

import orders
from confluent_kafka import Consumer

database = orders.database()
if orders.FIXED:
    database.execute("CREATE TABLE IF NOT EXISTS charges (order_id INTEGER UNIQUE ON CONFLICT IGNORE)")
else:
    database.execute("CREATE TABLE IF NOT EXISTS charges (order_id INTEGER)")

consumer = Consumer(
    orders.CLUSTER | {"group.id": "payments", "auto.offset.reset": "earliest", "enable.auto.commit": False}
)
for records in orders.batches(consumer):
    with database:
        for order in orders.numbers(records):
            database.execute("INSERT INTO charges VALUES (?)", (order,))
    orders.commit(consumer)
consumer.close()

orders.expect_each_once([order for (order,) in database.execute("SELECT order_id FROM charges")])
