"""Injects seeded disk faults into real brokers under load. `cargo xtask chaos disks` runs it. Needs Linux and root.

Each round has a new cluster with one of the layouts. The seed chooses the faults, but not their timing.
"""

# After each fault, the cluster must recover within a minute, and every replica must have every acknowledged
# record. If a bit changes in a sole replica, the test accepts a report of the corruption, and restores the
# bit.
#
# No checksum covers a batch's offset, length and leader epoch. The run therefore changes the first two only
# with three nodes, and never the third. After a clean stop, a sole replica does not detect a change of the
# offsets in its log's last batch, so the run leaves that header alone.

import argparse
import collections
import itertools
import random
import shutil
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path

import changed_bits
import disk_faults
from cluster import Cluster, Layout, Member, cluster_of
from loop_mount import MKFS, run, unshare, why_unavailable

CLONE_NEWNET = 0x40000000
# Limits the data that each check reads.
ROUND_SECONDS_MAX = 150

FAULTS: dict[str, Callable[[Cluster, Member, random.Random], str | None]] = {
    "writeback-errors": disk_faults.writeback_errors,
    "device-errors": disk_faults.device_errors,
    "failed-file-system": disk_faults.failed_file_system,
    "read-only": disk_faults.read_only,
    "no-space": disk_faults.no_space,
    "no-inodes": disk_faults.no_inodes,
    "frozen": disk_faults.frozen,
    "power-cut": disk_faults.power_cut,
    "cold-cache": disk_faults.cold_cache,
    "no-descriptors": disk_faults.no_descriptors,
    "segment-bit": changed_bits.segment_bit,
    "journal-bit": changed_bits.journal_bit,
    "index-bit": changed_bits.index_bit,
    "checkpoint-bit": changed_bits.checkpoint_bit,
}


class Run:
    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.injected: collections.Counter[str] = collections.Counter()
        self.effects: dict[str, collections.Counter[str]] = {name: collections.Counter() for name in FAULTS}
        self.failures: list[str] = []
        self.records = self.commits = 0
        self.schedule = self.shuffled_faults()

    def shuffled_faults(self) -> Iterator[str]:
        """Each fault comes once before any comes again, also across rounds."""
        rng = random.Random(self.args.seed)
        while True:
            yield from rng.sample(list(FAULTS), len(FAULTS))

    def faults_for(self, seconds: float) -> Iterator[str]:
        end = time.monotonic() + seconds
        yield next(self.schedule)
        while time.monotonic() < end:
            yield next(self.schedule)

    def inject(self, cluster: Cluster, name: str, rng: random.Random) -> None:
        cluster.run_for(rng.uniform(0.1, 0.6))
        victim, began = rng.choice(cluster.nodes), time.monotonic()
        cluster.note(f"fault {name} on node {victim.id}")
        for node in cluster.nodes:
            node.fault_mark, node.exits, node.exit_cause = node.output.stat().st_size, 0, None
        self.injected[name] += 1
        effect = FAULTS[name](cluster, victim, rng)
        victim.exit_cause = None
        if effect:
            self.effects[name][effect] += 1
        print(f"  {name} on node {victim.id}: {effect or 'no effect'} ({time.monotonic() - began:.1f} s)", flush=True)

    def round(self, layout: Layout, seed: int, faults: Iterator[str]) -> None:
        print(f"seed {seed}, {layout}", flush=True)
        done: list[str] = []
        with cluster_of(self.args.binary, layout, f"{seed}/{layout}", self.args.rate << 10) as cluster:
            try:
                cluster.form()
                for name in faults:
                    done.append(name)
                    self.inject(cluster, name, random.Random(f"{seed}/{layout}/{name}/{done.count(name)}"))
            except Exception as error:  # noqa: BLE001
                print(cluster.last_events(), end="")
                cluster.note(f"failure: {traceback.format_exc()}")
                cluster.close()
                evidence = self.args.keep / f"{seed}-{layout}"
                shutil.rmtree(evidence, ignore_errors=True)
                cluster.save(evidence)
                flags = f"--file-system {layout.file_system} --shards {layout.shards} --nodes {layout.nodes} --rate {self.args.rate}"
                self.failures.append(
                    f"FAILED in {done[-1] if done else 'the first start'}, {layout}: {error or repr(error)}\n"
                    f"  evidence: {evidence}\n"
                    f"  replay:   cargo xtask chaos disks --seed {seed} {flags} --fault {','.join(done) or 'frozen'}"
                )
                print(self.failures[-1], flush=True)
            self.records += sum(cluster.producer.acknowledged)
            self.commits += sum(cluster.committer.acknowledged)

    def execute(self, layouts: list[Layout]) -> None:
        if self.args.fault:
            for layout in layouts:
                self.round(layout, self.args.seed, iter(self.args.fault))
            return
        random.Random(self.args.seed).shuffle(layouts)
        seconds = self.args.minutes * 60
        end = time.monotonic() + seconds
        for number, layout in enumerate(itertools.cycle(layouts)):
            left = end - time.monotonic()
            if left <= 0:
                return
            share = left / max(1, len(layouts) - number)
            self.round(layout, self.args.seed + number // len(layouts), self.faults_for(min(share, ROUND_SECONDS_MAX)))

    def report(self) -> bool:
        """Returns whether the run has passed."""
        print(f"\n{'fault':20} injected  took effect")
        for name, effects in self.effects.items():
            details = "; ".join(f"{count} {effect}" for effect, count in sorted(effects.items()))
            print(f"{name:20} {self.injected[name]:8}  {effects.total():11}  {details}".rstrip())
        print(f"\n{self.records} records and {self.commits} offset commits were acknowledged.")
        # One injection can miss. If every one does, the test proves nothing about that fault.
        missed = [name for name, count in self.injected.items() if count > 2 and not self.effects[name]]
        for line in self.failures + [f"FAILED: {name} never took effect" for name in missed]:
            print(line)
        return not self.failures and not missed


def list_of(choices: list[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if text == "all":
            return choices
        if unknown := [word for word in text.split(",") if word not in choices]:
            raise argparse.ArgumentTypeError(f"{unknown[0]} is not one of {', '.join(choices)}")
        return text.split(",")

    return parse


def main() -> None:
    parser = argparse.ArgumentParser(prog="cargo xtask chaos disks", description=__doc__)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--keep", type=Path, required=True, help="the directory for the evidence of failures")
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--fault", type=list_of(list(FAULTS)), help="these faults in this order, in place of --minutes")
    parser.add_argument("--file-system", type=list_of(list(MKFS)))
    parser.add_argument("--shards", type=list_of([str(count) for count in range(1, 65)]), default="2,64")
    parser.add_argument("--nodes", type=list_of(["1", "3"]), default="1,3")
    parser.add_argument("--rate", type=int, default=512, help="KiB per second")
    args = parser.parse_args()
    args.binary = args.binary.resolve()
    skipped = {kind: why for kind in args.file_system or MKFS if (why := why_unavailable(kind))}
    kinds = [kind for kind in args.file_system or MKFS if kind not in skipped]
    notice = "".join(f"SKIPPED {kind}: {why}\n" for kind, why in skipped.items())
    if skipped and (args.file_system or not kinds):
        sys.exit(notice)
    print(notice, end="")
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, lambda *_: sys.exit("interrupted"))
    unshare(CLONE_NEWNET)
    run("ip", "link", "set", "lo", "up")
    test = Run(args)
    try:
        test.execute(
            [Layout(kind, int(shards), int(nodes)) for kind in kinds for shards in args.shards for nodes in args.nodes]
        )
    finally:
        passed = test.report()
        print(notice, end="")
    sys.exit(0 if passed else 1)


if __name__ == "__main__":
    main()
