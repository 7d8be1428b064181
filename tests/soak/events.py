"""The files of a run: its plan, and one history for each process. History.java writes the same format."""

import json
import sys
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import NamedTuple, Self

NODES = (1, 2, 3)
# A kill resets memory, descriptors and threads, so only this node can show a slow leak.
NEVER_KILLED = 1
PARTITIONS = 6
# Transaction T has the records with the numbers from T * TRANSACTION_SIZE on.
TRANSACTION_SIZE = 24

NUMBERS, TRANSACTIONS, AVRO = "soak-numbers", "soak-transactions", "soak-avro"
COPIES, COUNTS, COMPACTED = "soak-copies", "soak-counts", "soak-compacted"
WITH_RETENTION = (NUMBERS, TRANSACTIONS, AVRO, COPIES, COUNTS)
TIERED = (NUMBERS, TRANSACTIONS, AVRO)
# The only topic with two replicas, so the balancer can move it between the three nodes.
BALANCED = AVRO
# The clients have no ACL for this topic.
FORBIDDEN = "forbidden"
TOMBSTONE = -1


@dataclass(frozen=True)
class Plan:
    """The parameters of a run."""

    version: str
    seed: int
    seconds: float

    @property
    def retention(self) -> float:
        """How long topics keep records, in seconds. The other intervals are fractions of it."""
        return min(max(self.seconds / 6, 120), 300)

    def save(self, directory: Path) -> None:
        (directory / "plan.json").write_text(json.dumps(asdict(self)))

    @classmethod
    def load(cls, directory: Path) -> Self:
        return cls(**json.loads((directory / "plan.json").read_text()))


class Event(NamedTuple):
    """A line of a history. `number` identifies a record among those of its producer, or is a sample."""

    workload: str
    kind: str
    partition: int = -1
    offset: int = -1
    number: int = -1
    key: str = ""
    detail: str = ""
    member: str = ""
    time: float = 0


class Recorder:
    """Appends to a history. Each event is one write, so threads may share a recorder."""

    def __init__(self, path: Path) -> None:
        self.file = path.open("ab", buffering=0)

    def __call__(self, event: Event) -> None:
        event = event._replace(detail=" ".join(event.detail.split()), time=round(time.time(), 3))
        self.file.write(("\t".join(map(str, event)) + "\n").encode())


class History:
    """The events of each workload, in the order in which its process wrote them."""

    def __init__(self, events: Iterable[Event]) -> None:
        self.workloads: dict[str, list[Event]] = defaultdict(list)
        for event in events:
            self.workloads[event.workload].append(event)

    def of(self, workload: str, *kinds: str) -> list[Event]:
        return [event for event in self.workloads.get(workload, []) if event.kind in kinds]

    def everywhere(self, *kinds: str) -> list[Event]:
        return [event for workload in self.workloads for event in self.of(workload, *kinds)]


def read_events(directory: Path) -> Iterator[Event]:
    """Reads all histories, except a last line that is still being written."""
    for path in sorted(directory.glob("*.tsv")):
        with path.open() as lines:
            for line in lines:
                if not line.endswith("\n"):
                    break
                workload, kind, partition, offset, number, key, detail, member, when = line.split("\t")
                workload, kind, member = sys.intern(workload), sys.intern(kind), sys.intern(member)
                position = int(partition), int(offset)
                yield Event(workload, kind, *position, int(number), key, detail, member, float(when))
