"""Three nodes take ten times the size of their disks through an object store, while processes are killed and a disk is wiped.

A stock read_committed consumer must then read exactly the committed transactions. The caller runs the store: each time this
script prints STORE_REQUEST, the caller kills the store or starts it again, and responds with a line.
"""

import argparse
import contextlib
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from loop_mount import private_mount, run
from node import Node, launcher
from wire import HOST

STORE_REQUEST = "kill or start the store"
CLIENT = Path(__file__).parents[1] / "clients" / "tiered_bulk.py"
TOPIC = "bulk"
TRANSACTION_MEGABYTES = 10
# A smaller disk has no space for the open transactions beside the journal and the reserve.
DISK_MEGABYTES_MIN = 250
DOWN_SECONDS = 3
# Long, because it should detect hangs, not slowness.
TIMEOUT_SECONDS = 180
SETTINGS = [
    "min.insync.replicas=2",
    "transaction.state.log.num.partitions=3",
    "offsets.topic.num.partitions=3",
    "rlmm.config.remote.log.metadata.topic.num.partitions=3",
]


class Run:
    def __init__(self, nodes: list[Node], controller_ports: list[int], store_settings: list[str]) -> None:
        self.nodes = nodes
        controllers = {at: f"{HOST}:{port}" for at, port in enumerate(controller_ports, 1)}
        self.settings = {
            node: [*SETTINGS, *store_settings, *launcher.member(at, f"PLAINTEXT://{HOST}:{node.port}", controllers)]
            for at, node in enumerate(nodes, 1)
        }
        self.bootstrap = ",".join(f"{HOST}:{node.port}" for node in nodes)
        self.client = [sys.executable, "-B", str(CLIENT)]
        self.began = time.monotonic()
        # Whether each transaction that has ended was committed.
        self.outcomes: dict[int, bool] = {}
        self.writer: subprocess.Popen[bytes] | None = None

    def note(self, text: str) -> None:
        used = " ".join(f"{shutil.disk_usage(node.disk.path).used / 1e6:4.0f}" for node in self.nodes)
        written = len(self.outcomes) * TRANSACTION_MEGABYTES
        print(f"{time.monotonic() - self.began:6.1f} s, {written:5} MB written, {used} MB on the disks: {text}", flush=True)

    def succeeds(self, *arguments: str) -> bool:
        return subprocess.run([self.nodes[0].binary, *arguments], check=False, capture_output=True).returncode == 0

    def step(self) -> None:
        """Waits briefly for the end of a transaction. Fails if a process has exited by itself."""
        for node in self.nodes:
            if node.is_running:
                node.assert_running()
        if not self.writer or not self.writer.stdout:
            time.sleep(0.1)
        elif select.select([self.writer.stdout], [], [], 0.1)[0]:
            if line := self.writer.stdout.readline():
                number, outcome = line.split()
                self.outcomes[int(number)] = outcome == b"committed"
            else:
                assert self.writer.wait() == 0, "the producers have failed"
                self.writer = None

    def until(self, what: str, done: Callable[[], object], interval: float = 0) -> None:
        """The timeout starts again whenever a transaction ends."""
        ended, deadline = -1, 0.0
        while not done():
            if len(self.outcomes) > ended:
                ended, deadline = len(self.outcomes), time.monotonic() + TIMEOUT_SECONDS
            assert time.monotonic() < deadline, f"timeout before {what}"
            self.run_for(interval)

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.step()
        while time.monotonic() < end:
            self.step()

    def format(self, node: Node, *options: str) -> None:
        node.format(*options, *node.arguments(self.settings[node]))

    def start(self, node: Node) -> None:
        node.spawn(self.settings[node], shards=2)

    def kill(self, node: Node) -> None:
        self.note(f"node {self.nodes.index(node) + 1} is killed")
        node.kill()

    def wait_until_in_sync(self) -> None:
        def is_caught_up() -> bool:
            return all(self.succeeds("probe", "caught-up", "-b", f"{HOST}:{node.port}") for node in self.nodes)

        self.until("all nodes have caught up", is_caught_up, interval=1)
        self.note("all nodes have caught up")

    def wait_until_ended(self, transactions: int) -> None:
        self.until(f"{transactions} transactions have ended", lambda: len(self.outcomes) >= transactions)

    def switch_store(self, text: str) -> None:
        self.note(text)
        print(STORE_REQUEST, flush=True)
        assert sys.stdin.readline(), "the caller has exited"

    def restart(self, node: Node) -> None:
        self.kill(node)
        self.run_for(DOWN_SECONDS)
        self.start(node)

    def restart_with_store(self, node: Node) -> None:
        self.switch_store("the store is killed")
        self.restart(node)
        self.switch_store("the store starts")

    def stop_store_until_full(self) -> None:
        """The store stays down until the producers have stalled, or have written their share."""
        self.switch_store("the store is killed")
        ended = -1
        while len(self.outcomes) > ended:
            ended = len(self.outcomes)
            self.run_for(DOWN_SECONDS)
        self.switch_store("the store starts")

    def wipe(self, node: Node) -> None:
        self.kill(node)
        node.disk.replace()
        self.note("its disk is wiped")
        self.format(node, "--replacement")
        self.start(node)

    def form(self, disk_bytes: int) -> None:
        for node in self.nodes:
            self.format(node)
            self.start(node)
        self.wait_until_in_sync()
        configs = [
            "remote.storage.enable=true",
            "retention.ms=-1",
            f"segment.bytes={disk_bytes // 32}",
            f"local.retention.bytes={disk_bytes // 16}",
            "file.delete.delay.ms=0",
        ]
        options = [word for config in configs for word in ("-c", config)]
        run(self.nodes[0].binary, "topics", "create", TOPIC, "-p", "3", "-r", "3", *options, "-b", self.bootstrap)

    def write(self, transactions: int) -> None:
        """Each fault has an equal share of the transactions, and begins when a quarter of them has ended."""
        first, second, third = self.nodes
        faults = [
            lambda: self.restart(first),
            lambda: self.restart_with_store(second),
            self.stop_store_until_full,
            lambda: self.wipe(first),
            lambda: self.restart(third),
            lambda: self.restart_with_store(second),
        ]
        command = [*self.client, "write", self.bootstrap, TOPIC]
        self.writer = writer = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        assert writer.stdin
        for at, fault in enumerate(faults):
            share = range(transactions * at // len(faults), transactions * (at + 1) // len(faults))
            writer.stdin.write("".join(f"{number}\n" for number in share).encode())
            self.wait_until_ended(share.start + len(share) // 4)
            fault()
            self.wait_until_in_sync()
        writer.stdin.close()
        self.until("all transactions have ended", lambda: self.writer is None)
        assert sorted(self.outcomes) == list(range(transactions))

    def check(self) -> None:
        committed = [number for number, is_committed in self.outcomes.items() if is_committed]
        self.note(f"{len(committed)} transactions are committed, and {len(self.outcomes) - len(committed)} aborted")
        assert len(self.outcomes) / 2 < len(committed) < len(self.outcomes)
        numbers = "".join(f"{number}\n" for number in committed)
        subprocess.run([*self.client, "read", self.bootstrap, TOPIC], input=numbers, text=True, check=True)
        self.step()
        self.note("the consumer has read exactly the committed records")
        assert "after its remote segments" in self.nodes[0].output.read_text(errors="replace"), "the wiped node has not skipped"

    def close(self) -> None:
        if self.writer:
            self.writer.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--ports", type=int, nargs=6, required=True, help="three for clients, and three for controllers")
    parser.add_argument("--megabytes", type=int, required=True, help="the size of all transactions")
    parser.add_argument("--set", action="append", required=True, help="a setting of the store")
    parser.add_argument("--logs", type=Path, required=True, help="the directory that gets each node's output")
    options = parser.parse_args()
    disk_bytes = max(options.megabytes // 10, DISK_MEGABYTES_MIN) * 10**6
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(private_mount("ext4", disk_bytes >> 20)) for _ in range(3)]
        nodes = [stack.enter_context(Node(options.binary, port, disk)) for port, disk in zip(options.ports[:3], disks, strict=True)]
        for at, node in enumerate(nodes, 1):
            node.output = options.logs / f"node-{at}.log"
            node.output.write_bytes(b"")
        test = stack.enter_context(contextlib.closing(Run(nodes, options.ports[3:], options.set)))
        test.form(disk_bytes)
        test.write(options.megabytes // TRANSACTION_MEGABYTES)
        test.check()


if __name__ == "__main__":
    main()
