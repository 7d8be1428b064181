"""One or three nodes under load, each on its own file system. A node that exits is started again, as by systemd."""

import contextlib
import random
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from cluster_clients import Bootstrap, ClusterProducer, Committer
from loop_mount import LoopMount, private_mount, run
from node import SMALL_FILES, UNBUFFERED, Node, buffered, launcher
from wire import HOST, TOPIC, Connection, UnavailableError
from workload import PARTITIONS, Ledger

DISK_MEBIBYTES = 512
FILES_MAX = 1024
# The nodes have their own network namespace, so all ports are free.
CLIENT_PORTS, CONTROLLER_PORTS = 9100, 9200
# Long, because it should detect hangs, not slowness.
RECOVERY_TIMEOUT_SECONDS = 60
RESTART_DELAY_SECONDS = 0.3
POLL_INTERVAL_SECONDS = 0.05
EXIT_SECONDS = 2
LAG_SECONDS = 4
EVENTS_MAX = 12
# The exit codes of a data directory that cannot be used, and of a failed log directory.
DISK_EXIT_CODES = (4, 5)
SETTINGS = [
    *SMALL_FILES,
    f"replica.lag.time.max.ms={LAG_SECONDS * 1000}",
    "offsets.topic.num.partitions=3",
    "log.initial.task.delay.ms=1000",
]


class Layout(NamedTuple):
    file_system: str
    shards: int
    nodes: int

    def __str__(self) -> str:
        return f"{self.file_system}-{self.shards}-shards-{self.nodes}-nodes"


class Member(Node):
    """A node of the cluster."""

    # When the cluster starts the node. None while it runs, and while a fault keeps it stopped.
    starts_at: float | None = None
    # While a fault may end the process: a pattern for the cause, which the process must log.
    exit_cause: str | None = None
    exits = 0
    # The length of the output when the process started, and when the current fault began.
    process_mark = fault_mark = 0

    def __init__(self, number: int, binary: Path, disk: LoopMount) -> None:
        """The node runs the binary through a link named `tidemark`, so that a shell can find it."""
        super().__init__(disk.path.with_name("tidemark"), CLIENT_PORTS + number, disk)
        self.id = number
        self.binary.symlink_to(binary.resolve())
        self.output.touch()

    def output_since(self, mark: int) -> str:
        with self.output.open("rb") as output:
            output.seek(mark)
            return output.read().decode(errors="replace")

    def is_blocked_in_exit(self) -> bool:
        """Whether the process has called `exit`, and the kernel does not release one of its threads."""
        if not self.is_running or Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(") ")[2][0] != "Z":
            return False
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(EXIT_SECONDS)
        return self.process.returncode is None

    def warnings(self) -> list[str]:
        """The warnings and errors since the fault began, with the marks of the timeline that precede them."""
        return re.findall(r"^(?:── .*\n)?.* (?:WARN|ERROR) .*$", self.output_since(self.fault_mark), re.MULTILINE)

    def logged(self, pattern: str) -> str | None:
        """The first line since the fault began that matches."""
        found = re.search(f"^.*(?:{pattern}).*$", self.output_since(self.fault_mark), re.IGNORECASE | re.MULTILINE)
        return found[0] if found else None


class Cluster:
    def __init__(self, layout: Layout, nodes: list[Member], seed: str, bytes_per_second: int) -> None:
        self.layout = layout
        self.nodes = nodes
        self.random = random.Random(seed)
        self.ledger = Ledger(self.random.getrandbits(32))
        self.bootstrap = Bootstrap({node.id: node.port for node in nodes})
        self.producer = ClusterProducer(self.ledger, self.bootstrap)
        self.producer.bytes_per_second = bytes_per_second
        self.committer = Committer(self.bootstrap)
        self.has_load = False
        self.began = time.monotonic()
        self.timeline: list[str] = []

    def note(self, text: str) -> None:
        """Adds a line to the timeline, and to the output of each node."""
        self.timeline.append(f"{time.monotonic() - self.began:7.2f} s  {text}")
        for node in self.nodes:
            with node.output.open("a") as output:
                print(f"── step {len(self.timeline)} of the timeline ──", file=output)

    def settings(self, node: Member) -> list[str]:
        count = len(self.nodes)
        controllers = {one.id: f"{HOST}:{CONTROLLER_PORTS + one.id}" for one in self.nodes}
        return [
            *SETTINGS,
            *launcher.member(node.id, f"PLAINTEXT://{HOST}:{node.port}", controllers),
            "default.replication.factor=1",
            f"offsets.topic.replication.factor={count}",
            f"min.insync.replicas={count // 2 + 1}",
        ]

    def form(self) -> None:
        for node in self.nodes:
            node.format(*node.arguments(self.settings(node)))
            self.start(node)

        def create() -> None:
            with Connection(self.nodes[0].port) as connection:
                if not connection.partitions():
                    try:
                        connection.create_topic(PARTITIONS, len(self.nodes))
                    except AssertionError as error:
                        raise UnavailableError(error) from error

        self.retry("the topic is created", create)
        self.has_load = True
        self.settle()

    def start(self, node: Member) -> None:
        write_buffer = self.random.choice([UNBUFFERED, buffered(8)])
        self.note(f"node {node.id} starts with {write_buffer[-1]}")
        node.process_mark = node.output.stat().st_size
        node.spawn(self.settings(node) + write_buffer, self.layout.shards, FILES_MAX)
        node.starts_at = None

    def stop(self, node: Member, how: str) -> None:
        """Stops the node until `start`. `how` is "clean", "kill" or "power"."""
        self.supervise()
        self.note(f"node {node.id} is stopped: {how}")
        if how == "power":
            node.lose_power()
        elif how == "kill" or not node.is_running:
            node.kill()
        elif node.terminate() != 0:
            self.check_exit(node)
        node.starts_at = None

    def check_exit(self, node: Member) -> None:
        code, output = node.process.returncode, node.output_since(node.process_mark)
        self.note(f"node {node.id} exits with code {code}")
        last_lines = "\n".join(f"    {line[:300]}" for line in output.splitlines()[-4:])
        ending = f"node {node.id} exited with code {code}; its output ends with:\n{last_lines}\n"
        assert node.exit_cause and code in DISK_EXIT_CODES, ending
        assert re.search(node.exit_cause, output, re.IGNORECASE), f"{ending}It does not name the cause: {node.exit_cause}"
        node.exits += 1

    def supervise(self) -> None:
        for node in self.nodes:
            if node.is_running and node.process.poll() is not None:
                node.is_running, node.starts_at = False, time.monotonic() + RESTART_DELAY_SECONDS
                self.check_exit(node)
            elif node.starts_at and time.monotonic() >= node.starts_at:
                self.start(node)

    def step(self) -> None:
        self.supervise()
        if self.has_load:
            self.producer.step()
            self.committer.step()
        else:
            time.sleep(0.005)

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.step()

    def retry(self, what: str, attempt: Callable[[], object]) -> None:
        """Continues the load until `attempt` finds the cluster available."""
        deadline = time.monotonic() + RECOVERY_TIMEOUT_SECONDS
        while True:
            try:
                attempt()
                return
            except (UnavailableError, ConnectionError, TimeoutError) as error:
                assert time.monotonic() < deadline, f"timeout before {what}: {error}"
            self.run_for(POLL_INTERVAL_SECONDS)

    def until(self, what: str, done: Callable[[], object]) -> None:
        def attempt() -> None:
            if not done():
                raise UnavailableError(f"produce requests got the error codes {dict(self.producer.errors)}")

        self.retry(what, attempt)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Sends no further produce requests and commits."""
        had_load, self.has_load = self.has_load, False
        try:
            yield
        finally:
            self.has_load = had_load

    def progress(self, also: Callable[[], object] = lambda: None) -> None:
        """Waits until each partition and a coordinator have acknowledged more. Calls `also` meanwhile."""
        # Requests that are in flight now do not count.
        before = [
            count + len(waiting) for count, waiting in zip(self.producer.acknowledged, self.producer.in_flight, strict=True)
        ]
        commits = sum(self.committer.acknowledged) + 1

        def done() -> bool:
            also()
            produced = all(now > then for now, then in zip(self.producer.acknowledged, before, strict=True))
            return produced and sum(self.committer.acknowledged) > commits

        self.until("each partition accepts records, and a coordinator accepts commits", done)

    def require_in_sync(self) -> None:
        for node in self.nodes:
            with Connection(node.port, timeout=1) as connection:
                partitions = connection.partitions()
            for name, one in partitions.items():
                if one.error or one.offline or len(one.isr) < len(self.nodes):
                    raise UnavailableError(f"node {node.id} describes {name} as {one}")
            if (TOPIC, 0) not in partitions:
                raise UnavailableError(f"node {node.id} does not know the topic")

    def check_records(self) -> None:
        """Compares each replica with the ledger."""
        metadata = self.bootstrap.call(Connection.partitions)
        with contextlib.ExitStack() as stack:
            connections = {node.id: stack.enter_context(Connection(node.port)) for node in self.nodes}
            for partition in range(PARTITIONS):
                leader = metadata[TOPIC, partition].leader if (TOPIC, partition) in metadata else -1
                if leader < 0 or (end := connections[leader].end_offset(partition)) is None:
                    raise UnavailableError(f"partition {partition} has no leader that serves it")
                for node, connection in connections.items():
                    try:
                        self.ledger.check_partition(connection, partition, end)
                    except AssertionError as error:
                        raise type(error)(f"node {node}: {error}") from error

    def settle(self, also: Callable[[], object] = lambda: None) -> None:
        """Requires that the cluster recovers by itself, and has all that it has acknowledged. Calls `also` meanwhile."""

        def check() -> None:
            also()
            self.require_in_sync()
            self.check_records()
            self.committer.check()

        self.progress(also)
        self.retry("all replicas are in sync and serve their records", check)
        self.note("all replicas are in sync and complete")

    def close(self) -> None:
        self.producer.close()
        self.committer.close()
        for node in self.nodes:
            if node.is_running:
                node.kill()

    def last_events(self) -> str:
        """The last steps, and the first warnings of each node. They explain a failure if its files are not kept."""
        lines = [f"{at:4} {line}" for at, line in enumerate(self.timeline, 1)][-EVENTS_MAX:]
        for node in self.nodes:
            lines += [f"node {node.id}:", *"\n".join(node.warnings()[:EVENTS_MAX]).splitlines()]
        return "".join(f"  {line[:300]}\n" for line in lines)

    def save(self, directory: Path) -> None:
        """Copies the timeline, the ledger, and each node's output and disk."""
        directory.mkdir(parents=True)
        (directory / "timeline.txt").write_text("".join(f"{at:4} {line}\n" for at, line in enumerate(self.timeline, 1)))
        rows = [
            (partition, *row) for partition, required in enumerate(self.ledger.required) for row in sorted(required.items())
        ]
        (directory / "ledger.txt").write_text("partition offset serial\n" + "".join(f"{p} {o} {s}\n" for p, o, s in rows))
        for node in self.nodes:
            run("cp", node.output, directory / f"node-{node.id}.log")
            # A failed file system cannot be read or unmounted cleanly.
            with contextlib.suppress(RuntimeError):
                run("umount", node.disk.path)
            run("cp", "--sparse=always", node.disk.image, directory / f"node-{node.id}.{node.disk.kind}")


@contextlib.contextmanager
def cluster_of(binary: Path, layout: Layout, seed: str, bytes_per_second: int) -> Iterator[Cluster]:
    """Yields a cluster that is not formed yet."""
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(private_mount(layout.file_system, DISK_MEBIBYTES)) for _ in range(layout.nodes)]
        nodes = [Member(number, binary, disk) for number, disk in enumerate(disks, 1)]
        yield stack.enter_context(contextlib.closing(Cluster(layout, nodes, seed, bytes_per_second)))
