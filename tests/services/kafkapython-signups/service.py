"""Publishes each sign-up in the outbox table at least once. Each instance publishes its own share of the rows."""

import os
import signal
import sys
import threading

from common import DIRECTORY, SERVERS, changed, database
from kafka import KafkaProducer

FIXED = "--fixed" in sys.argv
INSTANCE = int(os.environ["TIDEMARK_SIM_INSTANCE"])
INSTANCES = 2


def main() -> None:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    db = database("accounts.db")
    producer = KafkaProducer(
        bootstrap_servers=SERVERS.split(","),
        client_id=f"signups-{INSTANCE}",
        linger_ms=5,
        request_timeout_ms=5000,
        delivery_timeout_ms=15000,
        **changed({"acks": "all"}, "_"),
    )
    producer.partitions_for("signups")
    (DIRECTORY / f"ready-{INSTANCE}").touch()
    while not stopping.is_set():
        rows = db.execute(
            "SELECT id, account, event FROM outbox WHERE id % ? = ? ORDER BY id LIMIT 100",
            (INSTANCES, INSTANCE % INSTANCES),
        ).fetchall()
        if not rows:
            stopping.wait(0.1)
            continue
        sent = [producer.send("signups", key=account.encode(), value=event.encode()) for _, account, event in rows]
        producer.flush(timeout=20)  # After a batch has expired, kafka-python 3.0.12 sends no further one.
        if FIXED:
            for future in sent:
                future.get()  # An error ends the process, and the next process sends the rows again.
        db.execute("BEGIN IMMEDIATE")
        db.executemany("DELETE FROM outbox WHERE id = ?", [(row[0],) for row in rows])
        db.execute("COMMIT")
    producer.close()


if __name__ == "__main__":
    main()
