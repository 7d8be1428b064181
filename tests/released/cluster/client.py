"""Sends single Kafka and HTTP requests to a chosen node.

It connects only to the addresses that it is given. Right after a start, Metadata responses can still name
the addresses that a fixture recorded.
"""

import base64
import http.client
import importlib
import socket
import time
from collections.abc import Callable
from contextlib import closing
from typing import Any, TypeVar

from cluster import flexible

T = TypeVar("T")

CLIENT_ID = "upgrade"
# FindCoordinator's key types.
GROUP, TRANSACTION = 0, 1

TIMEOUT_S = 30
TIMEOUT_MS = TIMEOUT_S * 1000

# UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, REPLICA_NOT_AVAILABLE, the three
# coordinator errors, NOT_ENOUGH_REPLICAS, NOT_CONTROLLER, CONCURRENT_TRANSACTIONS and OFFSET_NOT_AVAILABLE.
RETRIABLE = {3, 5, 6, 9, 14, 15, 16, 19, 41, 51, 78}

PROTOCOL = [
    importlib.import_module(f"kafka.protocol.{name}")
    for name in ("admin", "consumer", "metadata", "producer", "sasl")
]


class NotReadyError(Exception):
    """A condition that may pass, such as an election in progress."""


def retry(attempt: Callable[[], T]) -> T:
    """Repeats `attempt` while it raises NotReadyError, until the timeout."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return attempt()
        except NotReadyError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def equal(actual: object, expected: object, what: str, error: type[Exception] = AssertionError) -> None:
    """Raises `error` if the two values differ."""
    if actual != expected:
        raise error(f"{what}: got {actual!r}, expected {expected!r}")


def succeeded(result: Any) -> Any:
    """Returns a part of a response if it has no error code."""
    if result.error_code != 0:
        raise (NotReadyError if result.error_code in RETRIABLE else AssertionError)(repr(result))
    return result


def all_succeeded(value: Any) -> Any:
    """Returns a response that `flexible` decoded, if no part of it has an error code."""
    if isinstance(value, dict):
        if "error_code" in value:
            succeeded(value)
        all_succeeded(list(value.values()))
    elif isinstance(value, list):
        for item in value:
            all_succeeded(item)
    return value


def basic_authorization(user: str, password: str) -> str:
    """The value of HTTP's Authorization header."""
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def message_class(name: str) -> Any:
    """kafka-python's class for a request or response."""
    return next(getattr(module, name) for module in PROTOCOL if hasattr(module, name))


def build(struct: Any, fields: dict[str, Any]) -> Any:
    """Builds a request from nested dictionaries."""

    def convert(name: str, value: Any) -> Any:
        if isinstance(value, list) and value and isinstance(value[0], dict):
            return [build(struct.fields[name].data_class, item) for item in value]
        return value

    return struct(**{name: convert(name, value) for name, value in fields.items()})


class Client:
    """A client of the nodes at `addresses`, whose ids start at 1. `login` is a user and its password."""

    def __init__(self, addresses: list[str], login: list[str] | None = None) -> None:
        self.login = login
        self.connections: dict[int, socket.socket] = {}
        self.addresses = dict(enumerate(addresses, start=1))
        self.nodes = list(self.addresses)
        # The last node stays up during the generator's leader change.
        self.bootstrap = self.nodes[-1]

    def connect(self, node: int) -> None:
        """Opens the connection to a node, and logs in with SASL/PLAIN if the client has a login."""
        host, port = self.addresses[node].split(":")
        try:
            self.connections[node] = socket.create_connection((host, int(port)), TIMEOUT_S)
        except ConnectionRefusedError as error:
            raise NotReadyError(f"node {node} refuses connections") from error
        if self.login:
            succeeded(self.call(node, "SaslHandshake", 1, mechanism="PLAIN"))
            succeeded(
                self.call(node, "SaslAuthenticate", 1, auth_bytes="\0".join(["", *self.login]).encode())
            )

    def disconnect(self) -> None:
        """Closes all connections. The next request opens a new one."""
        while self.connections:
            self.connections.popitem()[1].close()

    def exchange(self, node: int, request: bytes) -> bytes:
        """Sends an encoded request and returns the response without its length."""
        if node not in self.connections:
            self.connect(node)
        self.connections[node].sendall(request)
        with self.connections[node].makefile("rb") as stream:
            response = stream.read(int.from_bytes(stream.read(4), "big"))
        if not response:
            raise ConnectionError(f"node {node} closed the connection")
        return response

    def call(self, node: int, api: str, version: int, **fields: Any) -> Any:
        """Sends one request with kafka-python's codecs and returns the response."""
        request = build(message_class(f"{api}Request"), fields)
        request.API_VERSION = version
        request.with_header(correlation_id=1, client_id=CLIENT_ID)
        response = self.exchange(node, request.encode(header=True, framed=True))
        return message_class(f"{api}Response").decode(response, version=version, header=True)

    def call_flexible(self, node: int, api: str, version: int, **fields: Any) -> Any:
        """Like `call`, with the codec of `flexible`. Any error code in the response is an exception."""
        response = self.exchange(node, flexible.encode_request(api, version, CLIENT_ID, fields))
        return all_succeeded(flexible.decode_response(api, version, response))

    def call_coordinator(self, key_type: int, key: str, api: str, version: int, **fields: Any) -> Any:
        """Like `call_flexible`, with retries, to the coordinator of a group or a transactional id."""
        return retry(lambda: self.call_flexible(self.coordinator(key, key_type), api, version, **fields))

    def http(self, node: int, method: str, path: str, body: str | None = None) -> tuple[int, str]:
        """Sends an HTTP request, and returns the status and the body of the response."""
        headers = {"Content-Type": "application/json", "Origin": f"http://{self.addresses[node]}"}
        if self.login:
            headers["Authorization"] = basic_authorization(*self.login)
        with closing(http.client.HTTPConnection(self.addresses[node], timeout=TIMEOUT_S)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def metadata(self, node: int) -> Any:
        """A node's metadata of all topics."""
        return self.call(node, "Metadata", 9, topics=None, allow_auto_topic_creation=False)

    def leader(self, topic: str, index: int) -> int:
        """The current leader of a partition."""
        for described in self.metadata(self.bootstrap).topics:
            for partition in described.partitions:
                if (described.name, partition.partition_index) == (topic, index) and partition.leader_id > 0:
                    return int(partition.leader_id)
        raise NotReadyError(f"{topic}-{index} has no leader")

    def coordinator(self, key: str, key_type: int = GROUP) -> int:
        """The current coordinator of a group or a transactional id."""
        response = self.call(self.bootstrap, "FindCoordinator", 2, key=key, key_type=key_type)
        return int(succeeded(response).node_id)

    def wait_for_isr(self, nodes: list[int]) -> None:
        """Waits until each of `nodes` reports that exactly these nodes are the ISR of every partition."""

        def attempt() -> None:
            for node in nodes:
                metadata = self.metadata(node)
                brokers = {broker.node_id: f"{broker.host}:{broker.port}" for broker in metadata.brokers}
                equal(brokers, {n: self.addresses[n] for n in nodes}, "brokers", NotReadyError)
                for topic in metadata.topics:
                    for partition in topic.partitions:
                        what = f"ISR of {topic.name}-{partition.partition_index}"
                        equal(sorted(succeeded(partition).isr_nodes), nodes, what, NotReadyError)

        retry(attempt)

    def produce(self, topic: str, index: int, batch: bytes) -> int:
        """Sends a batch with acks=all and returns its base offset."""
        data = [{"name": topic, "partition_data": [{"index": index, "records": batch}]}]

        def attempt() -> int:
            leader = self.leader(topic, index)
            response = self.call(leader, "Produce", 8, acks=-1, timeout_ms=TIMEOUT_MS, topic_data=data)
            return int(succeeded(response.responses[0].partition_responses[0]).base_offset)

        return retry(attempt)

    def fetch(self, node: int, topic: str, index: int, offset: int) -> Any:
        """Fetches as a consumer from one replica, which may be a follower."""
        partition = {"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
        topics = [{"topic": topic, "partitions": [partition]}]
        response = self.call(node, "Fetch", 11, replica_id=-1, max_wait_ms=0, min_bytes=0, topics=topics)
        return succeeded(response).responses[0].partitions[0]

    def new_producer_id(self) -> int:
        """Allocates the id of an idempotent producer."""

        def attempt() -> int:
            response = self.call(self.bootstrap, "InitProducerId", 1, transactional_id=None)
            return int(succeeded(response).producer_id)

        return retry(attempt)
