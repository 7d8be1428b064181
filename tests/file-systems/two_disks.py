"""Three nodes with two log directories each, on six loop devices, under the load of a stock client."""

import contextlib
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from cluster import LAG_SECONDS, Member
from idle_cluster import IdleCluster, Roles
from loop_mount import LoopMount, private_mount
from numbered_records import eventually
from wire import HOST, TOPIC, Connection, LogDirectory, Partition

PARTITIONS = range(6)
NODES = [1, 2, 3]
DISK_MEBIBYTES = 512
LOAD = Path(__file__).resolve().parents[1] / "clients" / "acknowledged_load.py"


class TwoDiskNode(Member):
    """`disk` has the metadata log and the first log directory."""

    def __init__(self, number: int, binary: Path, disk: LoopMount, second: LoopMount) -> None:
        super().__init__(number, binary, disk)
        self.second = second
        # The second directory is the mount point itself.
        self.directories = [self.data, second.path]

    def lose_power(self) -> None:
        self.process.kill()
        self.second.cut_power()
        super().lose_power()
        self.second.remount()

    def described(self) -> list[LogDirectory]:
        """The response to DescribeLogDirs, in the order of `log.dirs`."""
        self.assert_running()
        with Connection(self.port) as connection:
            found = connection.log_directories()
        assert sorted(found) == sorted(map(str, self.directories)), found
        return [found[str(directory)] for directory in self.directories]

    def placement(self) -> dict[int, int]:
        """The index of the directory of each partition. Fails unless the response and the files agree, and no move is left."""
        described = self.described()
        placed = sorted((one.partition, at) for at, directory in enumerate(described) for one in directory.replicas)
        assert [partition for partition, _ in placed] == list(PARTITIONS), f"node {self.id} describes {described}"
        on_disk = sorted(
            (path.name, at)
            for at, directory in enumerate(self.directories)
            for path in directory.glob(f"{TOPIC}-*")
            if not path.name.endswith(("-delete", "-stray"))
        )
        assert on_disk == [(f"{TOPIC}-{partition}", at) for partition, at in placed], f"node {self.id} has {on_disk}"
        return dict(placed)

    def move(self, targets: dict[int, int]) -> None:
        with Connection(self.port) as connection:
            for partition, at in targets.items():
                error = connection.move_replica(partition, str(self.directories[at]))
                assert not error, f"node {self.id} rejects the move of partition {partition} with error {error}"

    def log_bytes(self, partition: int) -> bytes:
        segments = [file for directory in self.directories for file in directory.glob(f"{TOPIC}-{partition}/*.log")]
        return b"".join(file.read_bytes() for file in sorted(segments))


class TwoDiskCluster(IdleCluster):
    def __init__(self, nodes: list[TwoDiskNode]) -> None:
        super().__init__(Roles(NODES, NODES), list(nodes))
        self.members = nodes
        self.load: subprocess.Popen[str] | None = None

    def settings(self, node: Member) -> list[str]:
        directories = ",".join(map(str, self.members[node.id - 1].directories))
        others = [setting for setting in super().settings(node) if not setting.startswith("log.dirs=")]
        return [*others, f"log.dirs={directories}", f"replica.lag.time.max.ms={LAG_SECONDS * 1000}"]

    def start_load(self) -> None:
        self.run(f"tidemark topics create {TOPIC} -p {len(PARTITIONS)} -r 3 --config min.insync.replicas=2")
        bootstrap = ",".join(f"{HOST}:{node.port}" for node in self.nodes)
        command = [sys.executable, "-B", str(LOAD), bootstrap, TOPIC, str(len(PARTITIONS))]
        self.load = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def progress(self, state: str, records: int = 20) -> None:
        """Waits until each partition has acknowledged this many new records."""
        assert self.load and self.load.stdin and self.load.stdout
        print(records, file=self.load.stdin, flush=True)
        total = self.load.stdout.readline().strip()
        assert total, f"{state}: the load has failed"
        print(f"{state}: {total} records are acknowledged", flush=True)

    def partitions(self) -> list[Partition]:
        """The metadata of the topic. The running brokers must agree."""
        found = []
        for node in self.running_brokers():
            node.assert_running()
            with Connection(node.port) as connection:
                found.append(connection.partitions())
        assert all(one == found[0] for one in found) and len(found[0]) == len(PARTITIONS), found
        return [found[0][TOPIC, partition] for partition in PARTITIONS]

    def wait_until_in_sync(self) -> None:
        def check() -> None:
            partitions = self.partitions()
            assert all(sorted(one.isr) == NODES and not one.offline for one in partitions), partitions
            self.run("tidemark status")

        eventually(check)

    def check_records(self) -> None:
        """Ends the load, which reads every acknowledged record. Then stops the nodes, and compares their logs."""
        assert self.load
        self.wait_until_in_sync()
        report, _ = self.load.communicate()
        assert self.load.returncode == 0, "the load has failed"
        print(report, end="")
        self.stop(*self.nodes)
        for partition in PARTITIONS:
            logs = [node.log_bytes(partition) for node in self.members]
            assert logs[0] and len(set(logs)) == 1, f"the logs of partition {partition} differ: {list(map(len, logs))} bytes"

    def close(self) -> None:
        if self.load:
            self.load.kill()
            self.load.wait()


@contextlib.contextmanager
def two_disk_cluster(binary: Path, file_system: str) -> Iterator[TwoDiskCluster]:
    """Yields a cluster under load. Its ports are fixed, so it needs its own network namespace."""
    with contextlib.ExitStack() as stack:
        disks = {number: [stack.enter_context(private_mount(file_system, DISK_MEBIBYTES)) for _ in range(2)] for number in NODES}
        nodes = [stack.enter_context(TwoDiskNode(number, binary, *pair)) for number, pair in disks.items()]
        cluster = stack.enter_context(contextlib.closing(TwoDiskCluster(nodes)))
        cluster.form()
        cluster.start_load()
        cluster.progress("the load runs")
        cluster.wait_until_in_sync()
        yield cluster
