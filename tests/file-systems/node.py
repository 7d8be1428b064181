"""Runs the broker under test on a loop mount."""

import contextlib
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from loop_mount import LoopMount, private_ext4
from wire import HOST, TIMEOUT_SECONDS, Connection


class Node:
    process: subprocess.Popen[bytes]

    def __init__(self, binary: Path, port: int, disk: LoopMount) -> None:
        self.binary = binary
        self.port = port
        self.disk = disk
        self.data = disk.path / "data"
        # Not on the file system under test.
        self.output = disk.path.with_name("output")

    def start(self, settings: list[str], shards: int = 2) -> None:
        """Returns when the broker responds."""
        # With two workers, a write that blocks a worker is noticed on a machine of any size.
        environment = {"TOKIO_WORKER_THREADS": "2"}
        settings = [f"listeners=PLAINTEXT://{HOST}:{self.port}", f"log.dirs={self.data}", f"tidemark.shards={shards}", *settings]
        command = [str(self.binary), *(word for setting in settings for word in ("--set", setting))]
        with self.output.open("ab") as output:
            self.process = subprocess.Popen(command, stdout=output, stderr=output, env=environment)
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            with contextlib.suppress(ConnectionError), Connection(self.port) as connection:
                connection.api_versions_error()
                return
            self.assert_running()
            assert time.monotonic() < deadline, "the broker does not respond after its start"
            time.sleep(0.01)

    def assert_running(self) -> None:
        assert self.process.poll() is None, f"the broker exited with code {self.process.returncode}"

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(TIMEOUT_SECONDS)

    def terminate(self) -> int:
        """Sends SIGTERM, and returns the exit code."""
        self.process.terminate()
        return self.process.wait(TIMEOUT_SECONDS)

    def lose_power(self) -> None:
        """Leaves the data directory as the broker would find it after a power loss and a reboot."""
        self.disk.cut_power()
        self.kill()
        self.disk.remount()
        # This file has the kernel's boot id. A reboot would change the id.
        (self.data / ".tidemark-boot").unlink(missing_ok=True)


@contextlib.contextmanager
def node_on_ext4(binary: Path, port: int, mebibytes: int) -> Iterator[Node]:
    """Yields a node that is not started yet. Kills it at the end, and prints its output after a failure."""
    with private_ext4(mebibytes) as disk:
        node = Node(binary, port, disk)
        try:
            yield node
        except BaseException:
            if node.output.exists():
                print("── broker output ──", node.output.read_text(errors="replace")[-8000:], sep="\n", file=sys.stderr)
            raise
        finally:
            if hasattr(node, "process"):
                node.kill()
