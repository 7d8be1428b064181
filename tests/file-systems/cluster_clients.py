"""Clients that continue when a node fails. They never retry a request, so each has one outcome."""

import contextlib
import select
import time
from collections.abc import Callable
from typing import TypeVar

from wire import TOPIC, Connection, Partition, UnavailableError
from workload import PARTITIONS, Ledger, Producer

# After this time without a response, a client closes its connection and looks for another node.
REQUEST_TIMEOUT_SECONDS = 3
RETRY_BACKOFF_SECONDS = 0.1
COMMIT_INTERVAL_SECONDS = 0.02
COMMITS_PER_GROUP = 2 * PARTITIONS
CONNECTION_LOST = -1

T = TypeVar("T")


class Bootstrap:
    """Sends a request to any node."""

    def __init__(self, ports: dict[int, int]) -> None:
        # By node id.
        self.ports = ports
        # The nodes that accept no connections for a while, although they listen.
        self.avoided: set[int] = set()
        self.calls = 0

    def call(self, request: Callable[[Connection], T]) -> T:
        ports = [port for node, port in self.ports.items() if node not in self.avoided]
        self.calls += 1
        for attempt in range(len(ports)):
            port = ports[(self.calls + attempt) % len(ports)]
            with contextlib.suppress(OSError), Connection(port, timeout=0.5) as connection:
                return request(connection)
        raise UnavailableError("no node responds")


class ClusterProducer(Producer):
    """Sends to the leader of each partition."""

    def __init__(self, ledger: Ledger, bootstrap: Bootstrap) -> None:
        super().__init__(ledger, {})
        self.bootstrap = bootstrap
        self.metadata: dict[tuple[str, int], Partition] = {}
        self.metadata_expires = 0.0
        # For each partition, the time of the last response, or of the first request after it.
        self.waiting_since = [0.0] * PARTITIONS
        self.resumes = [0.0] * PARTITIONS

    def connect(self, partition: int) -> None:
        if time.monotonic() >= self.metadata_expires:
            with contextlib.suppress(UnavailableError):
                self.metadata = self.bootstrap.call(Connection.partitions)
            self.metadata_expires = time.monotonic() + RETRY_BACKOFF_SECONDS
        known = self.metadata.get((TOPIC, partition))
        if not known or known.leader < 0:
            raise ConnectionError("the partition has no leader")
        self.connections[partition] = Connection(self.bootstrap.ports[known.leader], REQUEST_TIMEOUT_SECONDS)

    def disconnect(self, partition: int) -> None:
        if connection := self.connections.pop(partition, None):
            connection.close()
        self.ledger.abandoned.update(self.in_flight[partition])
        self.in_flight[partition].clear()
        self.resumes[partition] = time.monotonic() + RETRY_BACKOFF_SECONDS

    def send(self, partition: int, small: bool = False) -> None:
        if time.monotonic() < self.resumes[partition]:
            return
        try:
            if partition not in self.connections:
                self.connect(partition)
            if not self.in_flight[partition]:
                self.waiting_since[partition] = time.monotonic()
            super().send(partition, small)
        except OSError:
            self.disconnect(partition)

    def read(self, partition: int) -> int:
        try:
            error = super().read(partition)
        except OSError:
            error = CONNECTION_LOST
        self.waiting_since[partition] = time.monotonic()
        if error:
            self.disconnect(partition)
        return error

    def receive(self, seconds: float) -> int:
        count = super().receive(seconds)
        for partition, since in enumerate(self.waiting_since):
            if self.in_flight[partition] and time.monotonic() > since + REQUEST_TIMEOUT_SECONDS:
                self.disconnect(partition)
        return count

    def close(self) -> None:
        for partition in range(PARTITIONS):
            self.disconnect(partition)


class Committer:
    """Commits increasing offsets, one at a time.

    It changes the group often, so that later commits do not hide the loss of earlier ones. It also does after an error.
    """

    def __init__(self, bootstrap: Bootstrap) -> None:
        self.bootstrap = bootstrap
        self.connection: Connection | None = None
        # For each group, the number of commits that were sent, and that were acknowledged or fetched.
        # Commit `n` has the offset `n` and the partition `n % PARTITIONS`.
        self.sent: list[int] = []
        self.acknowledged: list[int] = []
        # When the next request is due, or when the request in flight times out.
        self.deadline = 0.0

    def step(self) -> None:
        try:
            if self.connection and self.sent[-1] > self.acknowledged[-1]:
                self.receive(self.connection)
            elif time.monotonic() >= self.deadline:
                self.send()
        except (OSError, UnavailableError):
            self.close()
            self.deadline = time.monotonic() + RETRY_BACKOFF_SECONDS

    def send(self) -> None:
        if not self.connection or self.sent[-1] == COMMITS_PER_GROUP:
            self.close()
            port = self.bootstrap.call(lambda connection: connection.coordinator_port(f"group-{len(self.sent)}"))
            self.connection = Connection(port, REQUEST_TIMEOUT_SECONDS)
            self.sent.append(0)
            self.acknowledged.append(0)
        number = self.sent[-1]
        self.sent[-1] += 1
        self.connection.send_commit(f"group-{len(self.sent) - 1}", number % PARTITIONS, number)
        self.deadline = time.monotonic() + REQUEST_TIMEOUT_SECONDS

    def receive(self, connection: Connection) -> None:
        if select.select([connection], [], [], 0)[0]:
            if connection.read_commit():
                raise UnavailableError("the commit was rejected")
            self.acknowledged[-1] += 1
            self.deadline = time.monotonic() + COMMIT_INTERVAL_SECONDS
        elif time.monotonic() > self.deadline:
            raise TimeoutError

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def check(self) -> None:
        """Each group must have the offsets of its acknowledged commits, or of the one commit after those."""

        def offsets_after(commits: int) -> dict[int, int]:
            return {partition: max(range(partition, commits, PARTITIONS), default=-1) for partition in range(PARTITIONS)}

        self.close()
        with contextlib.ExitStack() as stack:
            connections: dict[int, Connection] = {}
            for number, (sent, acknowledged) in enumerate(zip(self.sent, self.acknowledged, strict=True)):
                if not acknowledged:
                    continue
                group = f"group-{number}"
                port = self.bootstrap.call(lambda connection: connection.coordinator_port(group))  # noqa: B023
                if port not in connections:
                    connections[port] = stack.enter_context(Connection(port))
                found, expected = connections[port].committed(group, range(PARTITIONS)), offsets_after(acknowledged)
                if found == offsets_after(sent):
                    self.acknowledged[number] = sent
                else:
                    assert found == expected, f"{group} has the offsets {found}, but {expected} were acknowledged or fetched"
