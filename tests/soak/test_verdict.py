"""Changes the history of a correct run, to show that each rule can fail."""

import io
import tempfile
import unittest
from collections.abc import Iterator
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any
from unittest.mock import patch

import verdict
from events import (
    COMPACTED,
    COPIES,
    COUNTS,
    FORBIDDEN,
    NODES,
    NUMBERS,
    PARTITIONS,
    TOMBSTONE,
    TRANSACTION_SIZE,
    TRANSACTIONS,
    WITH_RETENTION,
    Event,
    History,
    Plan,
    Recorder,
)
from record_rules import DIRECT, GROUPS, PRODUCERS, READERS, SHARE
from run_rules import ACTIVITIES, PART_SECONDS, RESOURCES, ROLES, TIERING_COUNTERS

PLAN = Plan("tidemark 1.2.3 (abc)", 1, 3600)
PARTS = 12
ABORTED = 100 * TRANSACTION_SIZE


def record(workload: str, kind: str, number: int) -> Event:
    return Event(workload, kind, 0, number, number, "0", str(number + 1))


def correct_part(part: int) -> Iterator[Event]:
    yield from (record(producer, "acked", part) for producer in set(READERS.values()))
    yield record(TRANSACTIONS, "aborted", ABORTED + part)
    yield record(SHARE, "released", part)
    yield from (record(reader, "read", part) for reader in READERS)
    yield record(SHARE, "accepted", part)
    yield from (Event(group, "committed", 0, part + 1) for group in GROUPS)
    for partition in range(PARTITIONS):
        yield Event(COMPACTED, "acked", partition, 2 * part, TOMBSTONE, f"deleted-{partition}")
        for kind in ("acked", "read"):
            yield Event(COMPACTED, kind, partition, 2 * part + 1, part, str(partition))
        yield from (Event(f"late:{topic}", "log-start", partition, part) for topic in WITH_RETENTION)
    yield from (Event(COMPACTED, "scanned"), Event("soak-copiers", "aborted"), Event("driver", "killed"))
    yield from (Event("registry", "registered"), Event("invalid", "rejected"), Event(FORBIDDEN, "rejected"))
    yield Event("balancer", "moved")
    for node in NODES:
        yield Event(f"node-{node}", "moved")
        yield from (Event(f"node-{node}", counter, number=part) for counter in TIERING_COUNTERS)
        yield from (Event(f"node-{node}", role, number=1) for role in ROLES)
        # Growth in the first half is allowed.
        yield from (Event(f"node-{node}", r.kind, number=min(part, 5) * 20 * r.unit) for r in RESOURCES)


CORRECT = [
    Event("driver", "began"),
    *(event._replace(time=part * PART_SECONDS + 1) for part in range(PARTS) for event in correct_part(part)),
    Event("driver", "ended", time=PLAN.seconds),
    *(Event(producer, "finished") for producer in PRODUCERS),
]


def edited(workload: str, kind: str, parts: range = range(PARTS), **fields: Any) -> list[Event]:
    """The correct history, in which the selected events have these fields. No fields removes them."""
    events = []
    for event in CORRECT:
        if (event.workload, event.kind) != (workload, kind) or event.time // PART_SECONDS not in parts:
            events.append(event)
        elif fields:
            events.append(event._replace(**fields))
    return events


class VerdictTest(unittest.TestCase):
    def expect(self, events: list[Event], *rules: str) -> None:
        self.assertCountEqual(verdict.violations(PLAN, History(events)), rules)

    def test_correct_run_passes(self) -> None:
        self.expect(CORRECT)

    def test_each_reader_must_get_each_acknowledged_record(self) -> None:
        for reader in READERS:
            self.expect(edited(reader, "read", range(11, 12)), "lost", "stalled")

    def test_record_with_other_content(self) -> None:
        for reader in DIRECT:
            self.expect(edited(reader, "read", range(1), detail="other"), "changed")

    def test_record_at_two_offsets(self) -> None:
        self.expect([*CORRECT, record(f"late:{COPIES}", "read", 11)._replace(offset=12)], "duplicated")

    def test_record_after_a_later_one(self) -> None:
        self.expect(edited(f"late:{COPIES}", "read", range(1), offset=12), "reordered")

    def test_aborted_record_is_visible(self) -> None:
        self.expect([*CORRECT, record("soak-consumer", "read", ABORTED)], "uncommitted")

    def test_transaction_with_unknown_outcome_is_atomic(self) -> None:
        numbers = range(TRANSACTION_SIZE, 2 * TRANSACTION_SIZE)
        sent = CORRECT + [record(TRANSACTIONS, "unknown", number) for number in numbers]
        read = [record("soak-consumer", "read", number) for number in numbers]
        self.expect(sent)
        self.expect(sent + read)
        self.expect(sent + read[1:], "uncommitted")

    def test_group_reads_again_only_what_it_has_not_committed(self) -> None:
        again = [Event("soak-classic", "assigned", 0), record("soak-classic", "read", 11)]
        uncommitted = edited("soak-classic", "committed", range(11, 12), offset=11)
        self.expect(uncommitted + again)
        self.expect(uncommitted + again[1:], "repeated")
        self.expect(CORRECT + again, "repeated")

    def test_share_group_gets_again_only_what_it_has_not_accepted(self) -> None:
        self.expect([record(SHARE, "read", 3), *CORRECT])
        self.expect([*CORRECT, record(SHARE, "read", 3)], "redelivered")

    def test_streams_store_loses_its_count(self) -> None:
        self.expect(edited(f"late:{COUNTS}", "read", range(11, 12), detail="1"), "miscounted")

    def test_compacted_key_is_missing_or_stale_or_not_deleted(self) -> None:
        self.expect(edited(COMPACTED, "read", range(5, 6)), "wrong_last_value")
        self.expect(edited(COMPACTED, "read", range(5, 6), offset=9, number=4), "wrong_last_value")
        self.expect(edited(COMPACTED, "read", range(5, 6), offset=99), "wrong_last_value")
        deleted = [Event(COMPACTED, kind, 0, 0, 99, "deleted-0") for kind in ("acked", "read")]
        self.expect(deleted + CORRECT, "wrong_last_value")

    def test_compaction_removes_nothing(self) -> None:
        acked = History(CORRECT).of(COMPACTED, "acked")
        scan = [*(event._replace(kind="read") for event in acked), Event(COMPACTED, "scanned")]
        others = [event for event in edited(COMPACTED, "read") if event.kind != "scanned"]
        self.assertEqual(
            len(verdict.violations(PLAN, History(others + scan))["not_compacted"]), 2 * PARTITIONS
        )

    def test_retention_deletes_nothing(self) -> None:
        self.expect(edited(f"late:{NUMBERS}", "log-start", offset=0), "not_deleted")

    def test_node_moves_no_replica_between_its_directories(self) -> None:
        for node in NODES:
            self.expect(edited(f"node-{node}", "moved"), "stalled")

    def test_balancer_moves_no_replica(self) -> None:
        self.expect(edited("balancer", "moved"), "stalled")

    def test_tiering_never_starts_or_stops_or_has_no_samples(self) -> None:
        for counter in TIERING_COUNTERS:
            self.expect(edited("node-1", counter, number=0), "not_tiered")
            self.expect(edited("node-1", counter, range(5, 12), number=5), "not_tiered")
            self.expect(edited("node-1", counter), "not_tiered")

    def test_restarted_node_must_copy_and_serve_but_may_delay_deletions(self) -> None:
        copied, fetched, deleted = TIERING_COUNTERS
        for counter in (copied, fetched):
            self.expect(edited("node-2", counter, range(6, 12), number=1))
            self.expect(edited("node-2", counter, range(6, 12), number=0), "not_tiered")
        self.expect(edited("node-2", deleted, number=0))

    def test_error_that_no_kill_explains(self) -> None:
        self.expect([*CORRECT, Event(SHARE, "error", key="NetworkException")])
        self.expect([*CORRECT, Event(SHARE, "error", key="CorruptRecordException")], "unexpected_error")

    def test_producer_does_not_finish(self) -> None:
        self.expect(edited(NUMBERS, "finished"), "unfinished")

    def test_each_workload_must_progress_in_each_part(self) -> None:
        for workload, kind in ACTIVITIES:
            self.expect(edited(workload, kind, range(5, 6), time=6 * PART_SECONDS + 1), "stalled")

    def test_node_without_kills_must_have_each_role(self) -> None:
        for role in ROLES:
            self.expect(edited("node-1", role, range(7), number=0), "idle_node")

    def test_resource_grows_or_has_no_samples(self) -> None:
        for kind, _, unit, _ in RESOURCES:
            self.expect(edited("node-1", kind, range(9, 12), number=111 * unit), "growing")
            self.expect(edited("node-2", kind, range(9, 12), number=131 * unit), "growing")
            self.expect(edited("node-3", kind), "growing")

    def test_stored_history_fails_once_a_node_has_exited(self) -> None:
        with tempfile.TemporaryDirectory() as name, redirect_stdout(io.StringIO()) as output:
            directory = Path(name)
            PLAN.save(directory)
            recorder = Recorder(directory / "all.tsv")
            self.addCleanup(recorder.file.close)
            with patch("time.time", side_effect=[event.time for event in CORRECT]):
                for event in CORRECT:
                    recorder(event)
            self.assertEqual(verdict.report(directory), 0)
            recorder(Event("driver", "failed", detail="node 1\nexited by itself"))
            self.assertEqual(verdict.report(directory), 1)
        self.assertIn("| tidemark 1.2.3 (abc), 60 minutes, seed 1 |", output.getvalue())
        self.assertIn("driver: node 1 exited by itself", output.getvalue())
