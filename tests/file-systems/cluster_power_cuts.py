"""Cuts the power of three nodes and of their devices, which lose and tear unflushed writes. Needs Linux and root."""

# The devices are those of power_cuts.py, and so slow that followers fetch during their fsyncs. After each cut,
# one node stays down. A partition would wait for it, so the test asks for unclean elections among the other two.
# Those have every acknowledged record, unless a follower has acknowledged too much. All replicas must then have
# every acknowledged record and offset commit.
#
# With --other, node 3 runs another release.

import argparse
import contextlib
import signal
import subprocess
import sys
from pathlib import Path

from chaos import CLONE_NEWNET
from cluster import DISK_MEBIBYTES, Cluster, Layout, Member
from loop_mount import run, unshare
from lossy_mount import LossyMount, lossy_mount
from wire import HOST, TIMEOUT_SECONDS

NODES = 3
# Each check reads all records, so the test starts a new cluster after this many cuts.
CUTS_PER_CLUSTER = 10
BYTES_PER_SECOND = 4 << 20
FLUSH_SECONDS = 0.001


class LossyCluster(Cluster):
    def __init__(self, layout: Layout, nodes: list[Member], disks: list[LossyMount], seed: int) -> None:
        super().__init__(layout, nodes, str(seed), BYTES_PER_SECOND)
        self.disks = disks

    def settings(self, node: Member) -> list[str]:
        return [*super().settings(node), "broker.session.timeout.ms=1500", "broker.heartbeat.interval.ms=250"]

    def cut(self) -> None:
        self.run_for(self.random.uniform(0.05, 0.3))
        self.note("all nodes lose power")
        for node, disk in zip(self.nodes, self.disks, strict=True):
            disk.schedule_random(self.random, node.process.pid, {"write": 20, "flush": 5})
        while any(node.process.poll() is None for node in self.nodes):
            self.producer.step()
        for node, disk in zip(self.nodes, self.disks, strict=True):
            disk.wait_for_cut()
            assert node.process.wait(TIMEOUT_SECONDS) == -signal.SIGKILL, f"node {node.id} exited before the cut"
            node.reboot()
        *first, last = self.random.sample(self.nodes, NODES)
        for node in first:
            self.start(node)
        elect = [str(first[0].binary), "cluster", "elect-leaders", "--unclean", "-b", f"{HOST}:{first[0].port}"]
        self.progress(lambda: subprocess.run(elect, capture_output=True, timeout=TIMEOUT_SECONDS, check=False))
        self.start(last)
        self.settle()


def cut_repeatedly(binaries: list[Path], file_system: str, seed: int, cuts: int) -> int:
    """Returns the number of acknowledged records."""
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(lossy_mount(file_system, DISK_MEBIBYTES, seed + at)) for at in range(NODES)]
        nodes = [Member(at + 1, binaries[at], disk) for at, disk in enumerate(disks)]
        cluster = stack.enter_context(contextlib.closing(LossyCluster(Layout(file_system, 2, NODES), nodes, disks, seed)))
        try:
            for disk in disks:
                disk.delay_flushes(FLUSH_SECONDS)
            cluster.form()
            for _ in range(cuts):
                cluster.cut()
        except Exception:
            print(f"{cluster.last_events()}This cluster's faults are those of --seed {seed}.", file=sys.stderr)
            raise
        return sum(cluster.producer.acknowledged)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--other", type=Path, metavar="BINARY", help="the binary of node 3")
    parser.add_argument("--cuts", type=int, default=2, help="the number of power cuts")
    parser.add_argument("--file-system", choices=["ext4", "xfs"], default="ext4")
    parser.add_argument("--seed", type=int, default=0, help="chooses the batches and the faults, but not the timing")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    unshare(CLONE_NEWNET)
    run("ip", "link", "set", "lo", "up")
    binaries, records = [args.binary, args.binary, args.other or args.binary], 0
    for done in range(0, args.cuts, CUTS_PER_CLUSTER):
        cuts = min(CUTS_PER_CLUSTER, args.cuts - done)
        records += cut_repeatedly(binaries, args.file_system, args.seed + done, cuts)
        print(f"{done + cuts} power cuts of all nodes lost none of {records} acknowledged records.", flush=True)


if __name__ == "__main__":
    main()
