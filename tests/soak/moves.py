"""Moves replicas between log directories, gives the balancer work, and records which moves have completed."""

import json
import random
from pathlib import Path

from events import (
    BALANCED,
    COMPACTED,
    COPIES,
    NEVER_KILLED,
    NODES,
    NUMBERS,
    PARTITIONS,
    TRANSACTIONS,
    Event,
    Recorder,
)
from secured_cluster import Cluster

# Each node has all partitions of these topics, so only a move changes a replica's directory.
MOVED_TOPICS = (NUMBERS, TRANSACTIONS, COPIES, COMPACTED)


class Moves:
    """Starts moves without waiting for them, so that a kill can interrupt one."""

    def __init__(self, cluster: Cluster, record: Recorder, seed: int) -> None:
        self.cluster, self.record, self.rng = cluster, record, random.Random(seed)
        # The target directory for each node, topic and partition.
        self.targets: dict[tuple[int, str, int], Path] = {}
        self.is_unbalanced = False

    def reassign(self, *arguments: str, stdin: str = "") -> bool:
        """The command can conflict with the balancer. The verdict fails only if no move completes."""
        try:
            self.cluster.run("reassign", *arguments, "--no-wait", stdin=stdin)
        except RuntimeError as error:
            self.record(Event("driver", "move-rejected", detail=str(error)))
            return False
        return True

    def start_directory_moves(self, node: int) -> None:
        """Moves one partition of each topic to the node's other log directory."""
        for topic in MOVED_TOPICS:
            partition = self.rng.randrange(PARTITIONS)
            first, second = self.cluster.log_dirs(node)
            target = second if (first / f"{topic}-{partition}").exists() else first
            if self.reassign("move", f"--broker={node}", f"--topic={topic}:{partition}", f"--to={target}"):
                self.targets[node, topic, partition] = target

    def record_directory_moves(self) -> None:
        for (node, topic, partition), target in list(self.targets.items()):
            if (target / f"{topic}-{partition}").exists():
                self.record(Event(f"node-{node}", "moved", partition, key=topic, detail=target.name))
                del self.targets[node, topic, partition]

    def unbalance(self) -> None:
        """Moves BALANCED off the node that is never killed. Only the balancer moves it back."""
        others = [node for node in NODES if node != NEVER_KILLED]
        partitions = [
            {"topic": BALANCED, "partition": partition, "replicas": self.rng.sample(others, len(others))}
            for partition in range(PARTITIONS)
        ]
        plan = json.dumps({"version": 1, "partitions": partitions})
        self.is_unbalanced = self.reassign("start", "-", stdin=plan)

    def record_balancer_moves(self) -> None:
        """Records the replicas that are back in sync. During a reassignment, a partition is on all nodes."""
        if self.is_unbalanced:
            for partition in self.cluster.topics()[BALANCED].partitions.values():
                if NEVER_KILLED in partition.isrs and len(partition.replicas) < len(NODES):
                    self.record(Event("balancer", "moved", partition.id, key=BALANCED))
