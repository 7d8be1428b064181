"""A cluster without a load, in which only the test starts and stops nodes, and runs an operator's commands."""

import contextlib
import json
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from cluster import CONTROLLER_PORTS, RECOVERY_TIMEOUT_SECONDS, Member
from loop_mount import ENVIRONMENT, private_ext4
from node import SMALL_FILES, launcher
from numbered_records import eventually, served, write
from wire import HOST, TOPIC, Connection, Partition

DISK_MEBIBYTES = 128
SETTINGS = [
    *SMALL_FILES,
    "inter.broker.listener.name=PLAINTEXT",
    "default.replication.factor=1",
    "min.insync.replicas=1",
    "broker.heartbeat.interval.ms=500",
    "replica.high.watermark.checkpoint.interval.ms=500",
]


class Roles(NamedTuple):
    brokers: list[int]
    controllers: list[int]
    is_dynamic: bool = False


class IdleCluster:
    def __init__(self, roles: Roles, nodes: list[Member]) -> None:
        self.roles = roles
        self.nodes = nodes
        self.brokers = [node for node in nodes if node.id in roles.brokers]
        self.controller_ports = CONTROLLER_PORTS

    def controller_address(self, node_id: int) -> str:
        return f"{HOST}:{self.controller_ports + node_id}"

    def settings(self, node: Member) -> list[str]:
        listener = f"PLAINTEXT://{HOST}:{node.port}" if node in self.brokers else None
        controllers = {one: self.controller_address(one) for one in self.roles.controllers}
        own = launcher.member(node.id, listener, controllers, self.roles.is_dynamic)
        auto_join = ["controller.quorum.auto.join.enable=true"] if self.roles.is_dynamic else []
        return [*SETTINGS, *own, *auto_join, f"log.dirs={node.data}"]

    def form(self) -> None:
        def new_id() -> str:
            return self.run("tidemark random-uuid").strip()

        options = f"--cluster-id={new_id()} --config server.properties"
        if self.roles.is_dynamic:
            voters = [f"{one}@{self.controller_address(one)}:{new_id()}" for one in self.roles.controllers]
            options += " --initial-controllers " + ",".join(voters)
        for node in self.nodes:
            (node.disk.path / "server.properties").write_text("\n".join(self.settings(node)))
            self.run(f"tidemark format {options}", node)
        self.start(*self.nodes)

        def check() -> None:
            assert sum(bool(broker["address"]) for broker in self.status(0)["brokers"]) == len(self.brokers)

        eventually(check)

    def run(self, command: str, node: Member | None = None, code: int = 0) -> str:
        """Runs a command in the directory that has the node's `data`. Replaces the manual's address and topic."""
        node = node or self.nodes[0]
        address = f"{HOST}:{(self.running_brokers() or self.brokers)[0].port}"
        command = command.replace("10.0.0.1:9092", address).replace("orders", TOPIC)
        environment = {"PATH": f"{node.binary.parent}:{ENVIRONMENT['PATH']}", "TIDEMARK_BOOTSTRAP_SERVER": address}
        done = subprocess.run(
            ["sh", "-c", f"exec {command}"],
            cwd=node.disk.path,
            env=environment,
            capture_output=True,
            text=True,
            timeout=RECOVERY_TIMEOUT_SECONDS,
            check=False,
        )
        output = done.stdout + done.stderr
        assert done.returncode == code, f"`{command}` exits with {done.returncode}, not {code}:\n{output[-3000:]}"
        return done.stdout or done.stderr

    def status(self, code: int) -> dict[str, Any]:
        return json.loads(self.run("tidemark status --output json", code=code))

    def running_brokers(self) -> list[Member]:
        return [node for node in self.brokers if node.is_running]

    def start(self, *nodes: Member) -> None:
        """Does not wait for the nodes, because they may need a quorum."""
        for node in nodes:
            node.fault_mark = node.output.stat().st_size
            node.spawn(self.settings(node), shards=1)

    def stop(self, *nodes: Member) -> None:
        for node in nodes:
            assert node.terminate() == 0, f"node {node.id} exits with {node.process.returncode}"

    def cut_power(self, *nodes: Member) -> None:
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.lose_power()

    def partition(self) -> Partition:
        """The metadata of partition 0. The running brokers must agree."""
        found = []
        for node in self.running_brokers():
            node.assert_running()
            with Connection(node.port) as connection:
                found.append(connection.partitions().get((TOPIC, 0)))
        assert found[0] and all(one == found[0] for one in found), f"the brokers describe the partition as {found}"
        return found[0]

    def leader(self) -> Member:
        """Waits until the ISR consists of the running brokers."""

        def find() -> Member:
            partition, running = self.partition(), {node.id: node for node in self.running_brokers()}
            assert partition.leader in running and set(partition.isr) == set(running), partition
            return running[partition.leader]

        return eventually(find)

    def create_topic(self, records: int, min_isr: int = 1) -> list[Member]:
        """Creates one partition with a replica on each broker. Returns the leader and then the followers."""
        self.run(f"tidemark topics create {TOPIC} -p 1 -r {len(self.brokers)} --config min.insync.replicas={min_isr}")
        write(self.leader(), range(records))
        self.expect_records(range(records))
        leader = self.leader()
        return [leader, *(node for node in self.brokers if node is not leader)]

    def expect_records(self, expected: Iterable[int] | dict[int, int]) -> None:
        """Each running broker must serve exactly these records. A dict has the number of the record at each offset.

        `status` must exit with 0 if all nodes run, and otherwise with 1.
        """
        wanted = expected if isinstance(expected, dict) else {number: number for number in expected}

        def read() -> dict[int, dict[int, int]]:
            with Connection(self.leader().port) as connection:
                end = connection.end_offset(0)
            assert end is not None, "the leader has no end offset"
            return {node.id: served(node, 0, end) for node in self.running_brokers()}

        for node, found in eventually(read).items():
            lacking, extra = sorted(wanted.items() - found.items()), sorted(found.items() - wanted.items())
            assert found == wanted, f"broker {node} lacks the (offset, record) pairs {lacking}, and has the extra ones {extra}"
        code = 0 if all(node.is_running for node in self.nodes) else 1
        eventually(lambda: self.run("tidemark status", code=code))

    def expect_no_leader(self) -> None:
        """Waits until exactly the running brokers are unfenced, and the partition is offline."""

        def check() -> None:
            assert self.partition().leader < 0, self.partition()
            status = self.status(1)
            unfenced = {broker["broker"] for broker in status["brokers"] if broker["address"]}
            assert unfenced == {node.id for node in self.running_brokers()}, status
            assert [one["leader"] for one in status["unhealthy_partitions"]] == [None], status

        eventually(check)


def expect_logged(node: Member, pattern: str) -> None:
    """Waits for a line of the node's current process."""

    def check() -> None:
        assert node.logged(pattern), f"node {node.id} does not log {pattern}"

    eventually(check)


@contextlib.contextmanager
def idle_cluster(binary: Path, roles: Roles) -> Iterator[IdleCluster]:
    """Yields a running cluster. Its ports are fixed, so it needs its own network namespace."""
    with contextlib.ExitStack() as stack:
        numbers = sorted({*roles.brokers, *roles.controllers})
        disks = {number: stack.enter_context(private_ext4(DISK_MEBIBYTES)) for number in numbers}
        cluster = IdleCluster(roles, [stack.enter_context(Member(number, binary, disk)) for number, disk in disks.items()])
        cluster.form()
        yield cluster
