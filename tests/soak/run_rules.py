"""The rules on processes, progress and resources. Each one yields its violations."""

from collections.abc import Iterator
from itertools import pairwise
from statistics import median
from typing import NamedTuple

from events import (
    COMPACTED,
    FORBIDDEN,
    NEVER_KILLED,
    NODES,
    PARTITIONS,
    TRANSACTIONS,
    WITH_RETENTION,
    Event,
    History,
)
from record_rules import GROUPS, PRODUCERS, READERS, SHARE

MIB = 1 << 20
# Each of ACTIVITIES must occur in each part of the run. A part has about this length.
PART_SECONDS = 300
ACTIVITIES = [
    *((producer, "acked") for producer in PRODUCERS),
    *((reader, "read") for reader in READERS),
    *((group, "committed") for group in GROUPS),
    (TRANSACTIONS, "aborted"),
    ("soak-copiers", "aborted"),
    (SHARE, "accepted"),
    (SHARE, "released"),
    (COMPACTED, "scanned"),
    ("registry", "registered"),
    ("invalid", "rejected"),
    (FORBIDDEN, "rejected"),
    ("driver", "killed"),
    *((f"node-{node}", "moved") for node in NODES),
    ("balancer", "moved"),
]
# Each counter, and the nodes on which it must increase.
TIERING_COUNTERS = {
    "tidemark_remote_copied_segments_total": NODES,
    "tidemark_remote_fetched_bytes_total": NODES,
    # After a restart, a node delays retention in case its clock has jumped, perhaps until its next kill.
    "tidemark_remote_deleted_segments_total": (NEVER_KILLED,),
}
ROLES = ("partition-leader", "group-coordinator", "transaction-coordinator", "share-coordinator")
# The errors that a kill explains. Java's share consumer reports a disconnect as UnknownServerException.
EXPECTED_ERRORS = {
    (SHARE, "NetworkException"),
    (SHARE, "NotLeaderOrFollowerException"),
    (SHARE, "UnknownServerException"),
}


class Resource(NamedTuple):
    """A sampled quantity. It may grow by GROWTH and by `slack` units."""

    kind: str
    title: str
    unit: int
    slack: int


RESOURCES = (
    Resource("memory", "anonymous memory, MiB", MIB, 1),
    Resource("descriptors", "descriptors", 1, 5),
    Resource("threads", "threads", 1, 3),
    Resource("disk", "disk use, MiB", MIB, 2),
)
# Only reported, and only for the node that is never killed.
HEAP = Resource("heap", "allocated heap, MiB", MIB, 0)
GROWTH = 0.05
# Except for disk use, the samples of a killed node also depend on the time since its restart.
GROWTH_WITH_KILLS = 0.25


def period(history: History) -> tuple[float, float]:
    """When the load began and when it ended. An interrupted run ends with the driver's last event."""
    events = history.workloads["driver"]
    return events[0].time, (history.of("driver", "ended") or events)[-1].time


def split(history: History, events: list[Event], count: int) -> list[list[Event]]:
    """The events in each of `count` equal parts of the run."""
    start, end = period(history)
    parts: list[list[Event]] = [[] for _ in range(count)]
    for event in events:
        if start <= event.time < end:
            parts[int((event.time - start) / (end - start) * count)].append(event)
    return parts


def failed(history: History) -> Iterator[str]:
    """No node or client exits by itself, no valid record is rejected, and no invalid one is accepted."""
    for event in history.everywhere("failed"):
        yield f"{event.workload}: {event.detail}"


def unexpected_error(history: History) -> Iterator[str]:
    """A client gets only errors that a kill explains, even if its retry succeeds."""
    for event in history.everywhere("error"):
        if (event.workload, event.key) not in EXPECTED_ERRORS:
            yield f"{event.workload} got {event.key}: {event.detail!r}"


def unfinished(history: History) -> Iterator[str]:
    """Each producer has got the response to its last request."""
    return (f"{name} did not finish" for name in PRODUCERS if not history.of(name, "finished"))


def stalled(history: History) -> Iterator[str]:
    """Each workload makes progress in each part of the run."""
    start, end = period(history)
    count = max(1, round((end - start) / PART_SECONDS))
    for workload, kind in ACTIVITIES:
        for index, part in enumerate(split(history, history.of(workload, kind), count), 1):
            if not part:
                yield f"{workload} has no `{kind}` event in part {index} of {count}"


def not_deleted(history: History) -> Iterator[str]:
    """Retention has advanced the log start offset of each partition."""
    for topic in WITH_RETENTION:
        advanced = {event.partition for event in history.of(f"late:{topic}", "log-start") if event.offset > 0}
        for partition in set(range(PARTITIONS)) - advanced:
            yield f"retention deleted nothing from {topic}-{partition}"


def not_tiered(history: History) -> Iterator[str]:
    """The nodes still copy, serve and delete remote segments in the second half of the run."""
    middle = sum(period(history)) / 2
    for counter, nodes in TIERING_COUNTERS.items():
        for node in nodes:
            samples = pairwise(history.of(f"node-{node}", counter))
            # A restart resets a counter, so any other value above 0 shows progress.
            if not any(new.time > middle and new.number not in (0, old.number) for old, new in samples):
                yield f"node {node}: {counter} did not increase in the second half of the run"


def idle_node(history: History) -> Iterator[str]:
    """The node that is never killed has each role in most samples."""
    for role in ROLES:
        if median([event.number for event in history.of(f"node-{NEVER_KILLED}", role)] or [0]) < 1:
            yield f"node {NEVER_KILLED} was not a {role} in most samples"


def quarters(history: History, node: int, resource: Resource) -> list[float]:
    """The median of the samples in each quarter of the run, or NaN if it has none."""
    parts = split(history, history.of(f"node-{node}", resource.kind), 4)
    return [median([event.number / resource.unit for event in part] or [float("nan")]) for part in parts]


def growing(history: History) -> Iterator[str]:
    """Each resource levels off: its median in the last quarter is close to that in the third, or lower."""
    for node in NODES:
        for resource in RESOURCES:
            growth = GROWTH if node == NEVER_KILLED or resource.kind == "disk" else GROWTH_WITH_KILLS
            *_, third, last = quarters(history, node, resource)
            if not last <= third * (1 + growth) + resource.slack:
                yield f"node {node}, {resource.title}: {third:.1f} in the third quarter, then {last:.1f}"
