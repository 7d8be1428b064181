"""A librdkafka producer that writes while a cluster changes, and afterwards finds each acknowledged record."""

import threading

import librdkafka
from confluent_kafka import Producer

TIMEOUT_S = 120
PARTITIONS = 12


class Load(threading.Thread):
    """Produces to a topic of its own, and remembers the offset of each acknowledged record."""

    def __init__(self, topic, acks, client):
        super().__init__(daemon=True)
        self.topic, self.acknowledged, self.errors, self.stopping = topic, [], [], threading.Event()
        settings = {"acks": acks, "enable.idempotence": acks == "all", "reconnect.backoff.max.ms": 500, "log_level": 2}
        self.producer = Producer({**client, **settings})

    def on_delivery(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged.append((message.partition(), message.offset(), message.value()))

    def run(self):
        number = 0
        while not self.stopping.wait(0.005):
            number += 1
            value = b"%010d" % number * 20
            self.producer.produce(self.topic, value, partition=number % PARTITIONS, on_delivery=self.on_delivery)
            self.producer.poll(0)
        self.errors.extend(["a record was not sent"] * self.producer.flush(TIMEOUT_S))

    def end(self):
        self.stopping.set()
        self.join()

    def check(self, servers, login, explain=str):
        assert not self.errors and len(self.acknowledged) > 100, f"{self.topic}: {self.errors[:3]}"
        stored = set()
        for partition in range(PARTITIONS):
            for record in librdkafka.read(servers, self.topic, partition, **login):
                # librdkafka has no offset for a batch that the broker reports as a duplicate.
                stored |= {(partition, record.offset(), record.value()), (partition, None, record.value())}
        lost = [record[:2] for record in self.acknowledged if record not in stored]
        assert not lost, f"{self.topic} has lost {len(lost)} acknowledged records: {lost[:5]}\n{explain()}"
        print(f"{self.topic}: all {len(self.acknowledged)} acknowledged records were read at their offsets")
