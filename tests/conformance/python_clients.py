"""Clients that Python drives, each as its own documentation uses it. Of each: `create` a topic; a `producer`, which is a function that
returns when a record is acknowledged; and `read` at least so many records as a member that commits what it gives and leaves."""

import asyncio
import subprocess
import threading
from collections import namedtuple

Record = namedtuple("Record", "partition key value headers")

MEMBER = {"session_timeout_ms": 6000, "heartbeat_interval_ms": 500, "auto_offset_reset": "earliest"}
LIBRDKAFKA_MEMBER = {name.replace("_", "."): value for name, value in MEMBER.items()}


class Client:
    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        # Some don't leave that to the cluster.
        self.replicas = min(3, bootstrap.count(",") + 1)


class Aiokafka(Client):
    def __init__(self, bootstrap):
        super().__init__(bootstrap)
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def wait(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    def create(self, topic, partitions):
        from aiokafka.admin import AIOKafkaAdminClient, NewTopic

        async def create():
            admin = AIOKafkaAdminClient(bootstrap_servers=self.bootstrap)
            await admin.start()
            await admin.create_topics([NewTopic(topic, partitions, self.replicas)])
            await admin.close()

        self.wait(create())

    def producer(self, topic, codec):
        from aiokafka import AIOKafkaProducer

        async def start():
            producer = AIOKafkaProducer(bootstrap_servers=self.bootstrap, enable_idempotence=True, compression_type=codec)
            await producer.start()
            return producer

        producer = self.wait(start())
        return lambda record: self.wait(producer.send_and_wait(topic, **record._asdict()))

    def read(self, topic, group, count):
        from aiokafka import AIOKafkaConsumer

        async def read():
            consumer = AIOKafkaConsumer(topic, bootstrap_servers=self.bootstrap, group_id=group, enable_auto_commit=False, **MEMBER)
            await consumer.start()
            got = []
            while len(got) < count:
                for batch in (await consumer.getmany(timeout_ms=500)).values():
                    got += batch
            await consumer.commit()
            await consumer.stop()
            return [Record(one.partition, one.key, one.value, list(one.headers)) for one in got]

        return self.wait(read())


class KafkaPython(Client):
    def create(self, topic, partitions):
        from kafka.admin import KafkaAdminClient, NewTopic

        admin = KafkaAdminClient(bootstrap_servers=self.bootstrap.split(","))
        admin.create_topics([NewTopic(topic, partitions, self.replicas)])
        admin.close()

    def producer(self, topic, codec):
        from kafka import KafkaProducer

        producer = KafkaProducer(bootstrap_servers=self.bootstrap.split(","), enable_idempotence=True, compression_type=codec)
        return lambda record: producer.send(topic, **record._asdict()).get()

    def read(self, topic, group, count):
        from kafka import KafkaConsumer

        consumer = KafkaConsumer(topic, bootstrap_servers=self.bootstrap.split(","), group_id=group, enable_auto_commit=False, **MEMBER)
        got = []
        while len(got) < count:
            for batch in consumer.poll(timeout_ms=500).values():
                got += batch
        consumer.commit()
        consumer.close()
        return [Record(one.partition, one.key, one.value, list(one.headers)) for one in got]


class ConfluentKafka(Client):
    def create(self, topic, partitions):
        from confluent_kafka.admin import AdminClient, NewTopic

        admin = AdminClient({"bootstrap.servers": self.bootstrap})
        admin.create_topics([NewTopic(topic, partitions)])[topic].result()

    def producer(self, topic, codec):
        from confluent_kafka import Producer

        producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "compression.type": codec or "none"})

        def send(record):
            errors = []
            producer.produce(topic, **record._asdict(), on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            assert errors == [None], errors

        return send

    def read(self, topic, group, count):
        from confluent_kafka import Consumer

        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": group, "enable.auto.commit": False, **LIBRDKAFKA_MEMBER})
        consumer.subscribe([topic])
        got = []
        while len(got) < count:
            got += consumer.consume(1000, 0.5)
            assert not any(one.error() for one in got), [one.error() for one in got]
        consumer.commit(asynchronous=False)
        consumer.close()
        return [Record(one.partition(), one.key(), one.value(), one.headers()) for one in got]


class Kcat(ConfluentKafka):
    """It creates no topics. Each record has a process of its own, and a member reads to the end."""

    def run(self, arguments, given=b""):
        # -E: a node by itself is all brokers there are, and away for a moment.
        ended = subprocess.run(["kcat", "-b", self.bootstrap, "-q", "-E", *arguments], input=given, capture_output=True)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout

    def producer(self, topic, codec):
        def send(record):
            headers = [word for name, value in record.headers for word in ("-H", f"{name}={value.decode()}")]
            how = ["-X", "enable.idempotence=true", "-z", codec or "none"]
            self.run(["-P", "-t", topic, "-p", str(record.partition), "-k", record.key, *headers, *how], record.value)

        return send

    def read(self, topic, group, count):
        how = [word for name, value in LIBRDKAFKA_MEMBER.items() for word in ("-X", f"{name}={value}")]
        lines = self.run(["-G", group, "-e", "-f", r"%p %k %s %h\n", *how, topic]).splitlines()

        def record(partition, key, value, header):
            name, _, told = header.partition(b"=")
            return Record(int(partition), key, value, [(name.decode(), told)])

        return [record(*line.split()) for line in lines]


CLIENTS = {"aiokafka": Aiokafka, "kafka-python": KafkaPython, "confluent-kafka": ConfluentKafka, "kcat": Kcat}
