"""Runs one test with a cluster of its own."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from ._case import Case
from ._outcome import printable, printable_lines
from ._server import Result, Server
from .cluster import Cluster, SimulatorError


@contextmanager
def own_cluster(case: Case, directory: Path) -> Iterator[Cluster]:
    """Fails at its end if the simulator's run has failed although the test has passed."""
    options = [*case.settings.serve_options(), f"--out={case.report_directory()}"]
    server = Server(options if case.seed is None else [*options, f"--seed={case.seed}"], directory)
    case.outcome.seed, case.outcome.repeat = server.cluster.seed, case.repeat_command()
    case.own_cluster = server.cluster
    try:
        yield server.cluster
        if case.outcome.failure is not None:
            # If the simulator has exited, its output says why.
            with suppress(SimulatorError):
                server.cluster.fail(f"{case.test.nodeid} failed: {case.outcome.failure}")
    finally:
        result = server.stop()
    _explain(case, result)


def _explain(case: Case, result: Result) -> None:
    outcome = case.outcome
    outcome.faults, outcome.findings, outcome.report = result.faults, result.findings, result.report
    outcome.warnings += result.warnings + result.hints
    if case.failed_report is None and (result.failure is None or (case.has_xfailed and result.is_complete)):
        return
    outcome.is_shown = True
    lines = [f"seed: {outcome.seed}", printable_lines(result.details()), printable(f"repeat: {outcome.repeat}")]
    # pytest already shows the failure of the test itself.
    if result.failure is not None and not result.failure.startswith(f"{case.name} failed"):
        lines.insert(0, printable(result.failure))
    explanation = "\n".join(filter(None, lines))
    if case.failed_report is None:
        pytest.fail(explanation, pytrace=False)
    if case.failed_report.when == "call":
        case.test.add_report_section("teardown", "tidemark", explanation)
    else:
        # pytest prints no teardown sections below an error in another fixture.
        case.failed_report.sections.append(("tidemark", explanation))
