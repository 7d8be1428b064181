"""Runs the broker under test on a loop mount."""

import contextlib
import resource
import signal
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from loop_mount import LIBC, LoopMount, private_ext4
from wire import HOST, TIMEOUT_SECONDS, Connection

sys.path.append(str(Path(__file__).resolve().parents[1] / "clients"))
import launcher

PR_SET_PDEATHSIG = 1
SMALL_FILES = ["tidemark.journal.bytes=8388608", "log.segment.bytes=1048576"]
UNBUFFERED = ["tidemark.write.buffer.bytes=0"]


def buffered(mebibytes: int) -> list[str]:
    return ["tidemark.write.buffer.min.rate=0", f"tidemark.write.buffer.bytes={mebibytes << 20}"]


class Node(launcher.Node):
    timeout_seconds = TIMEOUT_SECONDS

    def __init__(self, binary: Path, port: int, disk: LoopMount) -> None:
        # The output is not on the file system under test. With two workers, a write that blocks a worker is noticed
        # on a machine of any size.
        super().__init__(binary, disk.path.with_name("output"), environment={"TOKIO_WORKER_THREADS": "2"})
        self.port, self.disk, self.data = port, disk, disk.path / "data"

    def arguments(self, settings: list[str]) -> list[str]:
        return launcher.arguments([*launcher.single(self.port, self.data), *settings])

    def spawn(self, settings: list[str], shards: int, files_max: int | None = None) -> None:
        """Starts the process, which ends with this one at the latest."""

        def prepare() -> None:
            LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
            if files_max:
                resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

        self.launch(*self.arguments([f"tidemark.shards={shards}", *settings]), prepare=prepare)

    def start(self, settings: list[str], shards: int = 2) -> None:
        """Returns when the broker responds."""
        self.spawn(settings, shards)
        self.wait_until_serving(self.port)

    def assert_responsive(self) -> None:
        """Requires responses to the requests that need no disk."""
        with Connection(self.port) as connection:
            assert connection.api_versions_error() == 0
            assert connection.metadata_has_topic()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{HOST}:{self.port}/health", timeout=TIMEOUT_SECONDS) as response:
            assert response.status == 200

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
def node_on_ext4(binary: Path, port: int, mebibytes: int) -> Iterator[Node]:
    with private_ext4(mebibytes) as disk, Node(binary, port, disk) as node:
        yield node
