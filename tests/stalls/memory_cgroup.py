"""A memory cgroup for one broker, in version 1 or 2. Needs root."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

ROOT = Path("/sys/fs/cgroup")


class MemoryCgroup:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.is_version_1 = (path / "memory.limit_in_bytes").exists()

    def limit(self, limit_bytes: int) -> None:
        if self.is_version_1:
            # Version 1 counts socket buffers apart from other memory, and only once they have a limit.
            limits = {"memory.memsw.limit_in_bytes": limit_bytes, "memory.kmem.tcp.limit_in_bytes": 1 << 40}
            (self.path / "memory.limit_in_bytes").write_text(str(limit_bytes))
        else:
            limits = {"memory.swap.max": 0}
            (self.path / "memory.max").write_text(str(limit_bytes))
        for name, value in limits.items():
            # A kernel without swap lacks its file.
            if (self.path / name).exists():
                (self.path / name).write_text(str(value))

    def wrapper(self) -> list[str]:
        """The words that start a command in the cgroup, because the broker reads its limit at the start."""
        return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def counter(self, file: str, name: str) -> int:
        return int(dict(line.split() for line in (self.path / file).read_text().splitlines())[name])

    def usage(self) -> tuple[int, int]:
        """The bytes that the kernel cannot reclaim: anonymous memory, and socket buffers."""
        if self.is_version_1:
            return self.counter("memory.stat", "rss"), int((self.path / "memory.kmem.tcp.usage_in_bytes").read_text())
        return self.counter("memory.stat", "anon"), self.counter("memory.stat", "sock")

    def oom_kills(self) -> int:
        return self.counter("memory.oom_control" if self.is_version_1 else "memory.events", "oom_kill")


@contextlib.contextmanager
def memory_cgroup(limit_bytes: int) -> Iterator[MemoryCgroup]:
    """Creates a cgroup, and removes it at the end. Its processes must have exited by then."""
    # In version 2, a cgroup with processes cannot have children with a memory limit, unless it is the root.
    parent = ROOT
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, own = line.split(":", 2)
        if controllers == "memory":
            parent = ROOT / "memory" / own.lstrip("/")
    path = parent / f"tidemark-stalls-{os.getpid()}"
    path.mkdir()
    try:
        cgroup = MemoryCgroup(path)
        cgroup.limit(limit_bytes)
        yield cgroup
    finally:
        path.rmdir()
