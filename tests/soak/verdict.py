"""Computes the verdict of a soak from its stored histories, and prints the results as Markdown."""

# A run fails on a wrong record, offset or count, on an unexpected error, if a process exits, or if a
# workload, retention or compaction makes no progress.
#
# A run of 30 minutes or more also fails if a resource grows. The median of the last quarter may exceed that
# of the third by 5%, plus 1 MiB of anonymous memory, 5 descriptors, 3 threads or 2 MiB of disk. A killed node
# may grow by 25%, except on disk.

import argparse
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

import record_rules
import run_rules
from events import (
    COMPACTED,
    NEVER_KILLED,
    NODES,
    TRANSACTION_SIZE,
    TRANSACTIONS,
    History,
    Plan,
    read_events,
)

RULES: tuple[Callable[[History], Iterator[str]], ...] = (
    run_rules.failed,
    run_rules.unexpected_error,
    run_rules.unfinished,
    record_rules.lost,
    record_rules.changed,
    record_rules.duplicated,
    record_rules.reordered,
    record_rules.uncommitted,
    record_rules.repeated,
    record_rules.redelivered,
    record_rules.miscounted,
    record_rules.wrong_last_value,
    record_rules.not_compacted,
    run_rules.not_deleted,
    run_rules.not_tiered,
    run_rules.stalled,
    run_rules.idle_node,
    run_rules.growing,
)
# In a shorter run, logs and caches may still fill in the second half.
LEVEL_OFF_MINUTES = 30
EXAMPLES = 5


def violations(plan: Plan, history: History) -> dict[str, list[str]]:
    """The violations of each rule that has some."""
    rules = [rule for rule in RULES if rule is not run_rules.growing or not is_short(plan)]
    return {rule.__name__: found for rule in rules if (found := list(rule(history)))}


def is_short(plan: Plan) -> bool:
    return plan.seconds < LEVEL_OFF_MINUTES * 60


def print_tables(plan: Plan, history: History, violation_count: int) -> None:
    start, end = run_rules.period(history)
    counts = {
        "kills": len(history.of("driver", "killed")),
        "acknowledged records": len(history.everywhere("acked")),
        "committed transactions": len(history.of(TRANSACTIONS, "acked")) // TRANSACTION_SIZE,
        "aborted transactions": len(history.of(TRANSACTIONS, "aborted")) // TRANSACTION_SIZE,
        "confirmed acceptances of the share group": len(history.of(record_rules.SHARE, "accepted")),
        "schema versions": len(history.of("registry", "registered")),
        "scans of the compacted topic": len(history.of(COMPACTED, "scanned")),
        "moves between log directories": sum(len(history.of(f"node-{node}", "moved")) for node in NODES),
        "replicas that the balancer moved back": len(history.of("balancer", "moved")),
        "violations": violation_count,
    }
    print(f"| {plan.version}, {(end - start) / 60:.0f} minutes, seed {plan.seed} | count |\n|---|---|")
    for title, count in counts.items():
        print(f"| {title} | {count:,} |")
    titles = [f"node {node}{', never killed' if node == NEVER_KILLED else ''}" for node in NODES]
    print(f"\n| median of each quarter | {' | '.join(titles)} |\n|---|{'---|' * len(NODES)}")
    for resource in run_rules.RESOURCES:
        cells = [", ".join(f"{n:.0f}" for n in run_rules.quarters(history, node, resource)) for node in NODES]
        print(f"| {resource.title} | {' | '.join(cells)} |")
    if history.of(f"node-{NEVER_KILLED}", run_rules.HEAP.kind):
        heap = ", ".join(f"{n:.1f}" for n in run_rules.quarters(history, NEVER_KILLED, run_rules.HEAP))
        cells = [heap if node == NEVER_KILLED else "–" for node in NODES]
        print(f"| {run_rules.HEAP.title} | {' | '.join(cells)} |")
    print()


def report(directory: Path) -> int:
    """Prints the results, and returns the exit code."""
    plan, history = Plan.load(directory), History(read_events(directory))
    found = violations(plan, history)
    print_tables(plan, history, sum(map(len, found.values())))
    errors = Counter((event.workload, event.key) for event in history.everywhere("error"))
    for (workload, error), count in sorted(errors.items()):
        print(f"{workload} continued after {error}: {count}")
    if rejected := history.of("driver", "move-rejected"):
        print(f"rejected moves: {len(rejected)}, such as {rejected[0].detail}")
    if is_short(plan):
        print(f"NOT CHECKED: whether resources level off, which needs {LEVEL_OFF_MINUTES} minutes")
    for rule, messages in found.items():
        print(f"FAILED {rule}: {len(messages)}", *messages[:EXAMPLES], sep="\n    ")
    print(f"the soak {'failed' if found else 'passed'}; its files are in {directory}")
    return 1 if found else 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="the directory with plan.json")
    sys.exit(report(parser.parse_args().directory))
