"""What the scripts for the REST API share: a small HTTP client, consumer instances and librdkafka's view."""

import http.client
import json
import ssl
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from checks import DEADLINE_S, equal, topic, until
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

V2 = "application/vnd.kafka.v2+json"


def v2(embedded: str) -> str:
    return f"application/vnd.kafka.{embedded}.v2+json"


def fields(resource: Any, names: str) -> list[Any]:
    return [resource[name] for name in names.split()]


@dataclass
class Reply:
    status: int
    text: str
    location: str | None = None

    def json(self, status: int = 200) -> Any:
        equal(self.status, status, f"the status with {self.text[:300]}")
        return json.loads(self.text) if self.text else None

    def error(self) -> tuple[int, int]:
        return self.status, json.loads(self.text).get("error_code")


@dataclass
class Node:
    address: str
    headers: dict[str, str] = field(default_factory=dict)
    tls: ssl.SSLContext | None = None

    def connect(self) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection(self.address, timeout=DEADLINE_S, context=self.tls)
        return http.client.HTTPConnection(self.address, timeout=DEADLINE_S)

    def call(self, method: str, path: str, body: Any = None, media: str = "application/json") -> Reply:
        """A body that is not bytes is sent as JSON. Without a body, `media` is the accepted type."""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        connection = self.connect()
        connection.request(method, path, data, {"Accept" if body is None else "Content-Type": media, **self.headers})
        response = connection.getresponse()
        reply = Reply(response.status, response.read().decode(), response.getheader("Location"))
        connection.close()
        return reply

    def get(self, path: str) -> Any:
        return self.call("GET", path).json()

    def visit(self, link: Any) -> Any:
        """Gets the target of a resource's `metadata`, or of one of its links."""
        base = f"{'https' if self.tls else 'http'}://{self.address}"
        return self.get((link.get("related") or link["self"]).removeprefix(base))

    def commit(self, group: str, name: str, offsets: dict[int, int]) -> None:
        """Commits the offsets at which a group without members continues."""
        instance = Instance(self, quote(group, safe=""), auto_commit=False)
        last_read = [{"topic": name, "partition": index, "offset": offset - 1} for index, offset in offsets.items()]

        def attempt() -> Reply | None:
            """The coordinator may not know a new topic yet."""
            reply = self.call("POST", f"{instance.path}/offsets", {"offsets": last_read}, V2)
            return reply if reply.status != 404 else None

        until(attempt, "a commit").json()
        instance.close()

    def cluster(self) -> str:
        return f"/v3/clusters/{self.get('/v3/clusters')['data'][0]['cluster_id']}"

    def create(self, stem: str, partitions: int = 1, configs: dict[str, str] | None = None) -> str:
        entries = [{"name": name, "value": value} for name, value in (configs or {}).items()]
        name = topic(stem)
        body = {"topic_name": name, "partitions_count": partitions, "configs": entries}
        self.call("POST", f"{self.cluster()}/topics", body).json(201)
        return name

    def produce(self, name: str, records: list[Any], embedded: str = "json", **fields: Any) -> Reply:
        return self.call("POST", f"/topics/{name}", {"records": records, **fields}, v2(embedded))

    def follow(self, path: str, last_id: str = "") -> http.client.HTTPResponse:
        connection = self.connect()
        connection.request("GET", path, None, {"Accept": "text/event-stream", "Last-Event-ID": last_id, **self.headers})
        return connection.getresponse()


def nodes(addresses: str) -> list[Node]:
    return [Node(address) for address in addresses.split(",")]


def next_event(stream: http.client.HTTPResponse) -> dict[str, str]:
    """The fields of the next block that is not only a comment."""
    fields: dict[str, str] = {}
    for line in stream:
        name, _, value = line.decode().rstrip("\n").partition(": ")
        if name and name != ":":
            fields[name] = value
        elif fields:
            return fields
    raise AssertionError("the stream has ended")


class Instance:
    """A consumer instance of v2 that starts at the earliest offsets."""

    def __init__(self, node: Node, group: str, embedded: str = "json", auto_commit: bool = True) -> None:
        settings = {"format": embedded, "auto.offset.reset": "earliest", "auto.commit.enable": auto_commit}
        created = node.call("POST", f"/consumers/{group}", settings, V2).json()
        self.node, self.media = node, v2(embedded)
        self.path = created["base_uri"].removeprefix(f"http://{node.address}")

    def post(self, suffix: str, body: Any, status: int = 204) -> None:
        self.node.call("POST", self.path + suffix, body, V2).json(status)

    def poll(self, query: str = "timeout=200") -> Reply:
        return self.node.call("GET", f"{self.path}/records?{query}", None, self.media)

    def read(self, count: int) -> list[Any]:
        records: list[Any] = []

        def more() -> list[Any] | None:
            records.extend(self.poll().json())
            return records if len(records) >= count else None

        return list(until(more, f"{count} records"))

    def close(self) -> None:
        self.node.call("DELETE", self.path).json(204)


def native_read(addresses: str, name: str, partition: int = 0) -> list[Any]:
    """All messages of a partition, read with librdkafka."""
    consumer = Consumer({"bootstrap.servers": addresses, "group.id": "unused", "enable.partition.eof": True,
                         "enable.auto.commit": False, "fetch.wait.max.ms": 10, "log_level": 0})
    consumer.assign([TopicPartition(name, partition, OFFSET_BEGINNING)])
    messages = []
    while not (message := until(lambda: consumer.poll(1), "a message")).error():
        messages.append(message)
    equal(message.error().code(), KafkaError._PARTITION_EOF, "the end of the partition")
    consumer.close()
    return messages
