"""Leaves a transaction that no coordinator knows in partition 0 of a topic: two records from offset 0.

Usage: hanging_transaction.py ADDRESS TOPIC. The broker must have transaction.partition.verification.enable=false.
"""

import sys

from idempotence import Client, batch, expect


def main() -> None:
    address, topic = sys.argv[1:]
    client = Client(address, topic)
    client.wait_for_topic()
    _error, producer, epoch = client.init()
    records = batch(producer, epoch, 0, transactional=True)
    client.socket.sendall(client.produce_frame(records, transactional_id="unknown"))
    expect("the batch is appended without verification", client.produced()[:2], (0, 0))


main()
