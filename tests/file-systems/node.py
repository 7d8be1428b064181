"""Runs the broker under test on a loop mount."""

import contextlib
import resource
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from loop_mount import LIBC, LoopMount, private_ext4
from wire import HOST, TIMEOUT_SECONDS, Connection

PR_SET_PDEATHSIG = 1
SMALL_FILES = ["tidemark.journal.bytes=8388608", "log.segment.bytes=1048576"]
UNBUFFERED = ["tidemark.write.buffer.bytes=0"]


def buffered(mebibytes: int) -> list[str]:
    return ["tidemark.write.buffer.min.rate=0", f"tidemark.write.buffer.bytes={mebibytes << 20}"]


class Node:
    process: subprocess.Popen[bytes]

    def __init__(self, binary: Path, port: int, disk: LoopMount) -> None:
        self.binary = binary
        self.port = port
        self.disk = disk
        self.data = disk.path / "data"
        # Not on the file system under test.
        self.output = disk.path.with_name("output")

    def arguments(self, settings: list[str]) -> list[str]:
        settings = [f"listeners=PLAINTEXT://{HOST}:{self.port}", f"log.dirs={self.data}", *settings]
        return [word for setting in settings for word in ("--set", setting)]

    def spawn(self, settings: list[str], shards: int, files_max: int | None = None) -> None:
        """Starts the process, which ends with this one at the latest."""

        def prepare() -> None:
            LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
            if files_max:
                resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

        # With two workers, a write that blocks a worker is noticed on a machine of any size.
        environment = {"TOKIO_WORKER_THREADS": "2"}
        command = [str(self.binary), *self.arguments([f"tidemark.shards={shards}", *settings])]
        with self.output.open("ab") as output:
            # The scripts have one thread, so `preexec_fn` is safe.
            self.process = subprocess.Popen(command, stdout=output, stderr=output, env=environment, preexec_fn=prepare)  # noqa: PLW1509

    def start(self, settings: list[str], shards: int = 2) -> None:
        """Returns when the broker responds."""
        self.spawn(settings, shards)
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

    def assert_responsive(self) -> None:
        """Requires responses to the requests that need no disk."""
        with Connection(self.port) as connection:
            assert connection.api_versions_error() == 0
            assert connection.metadata_has_topic()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{HOST}:{self.port}/health", timeout=TIMEOUT_SECONDS) as response:
            assert response.status == 200

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(TIMEOUT_SECONDS)

    def terminate(self) -> int:
        """Sends SIGTERM, and returns the exit code."""
        self.process.terminate()
        return self.process.wait(TIMEOUT_SECONDS)

    def lose_power(self) -> None:
        """Leaves the data directory as the broker would find it after a power loss and a reboot."""
        # With the signal pending, the broker cannot act on an fsync that the cut interrupts.
        self.process.kill()
        self.disk.cut_power()
        self.reboot()

    def reboot(self) -> None:
        """Kills the broker, and mounts its file system again. The broker must notice that by itself."""
        self.kill()
        self.disk.remount()


@contextlib.contextmanager
def node_on(disk: LoopMount, binary: Path, port: int) -> Iterator[Node]:
    """Yields a node that is not started yet. Kills it at the end, and prints its output after a failure."""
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


@contextlib.contextmanager
def node_on_ext4(binary: Path, port: int, mebibytes: int) -> Iterator[Node]:
    with private_ext4(mebibytes) as disk, node_on(disk, binary, port) as node:
        yield node
