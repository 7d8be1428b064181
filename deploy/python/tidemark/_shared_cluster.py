"""A cluster that several tests use in turn. Each test is announced, so that it gets its own faults and findings."""

from __future__ import annotations

import json
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any

from ._case import Case
from ._outcome import SESSION, Outcome
from ._settings import Settings
from .cluster import Cluster, Finding, SimulatorError


@dataclass(frozen=True, eq=False)
class ClusterOfTest(Cluster):
    """Omits the faults and findings of earlier tests."""

    test: str = ""
    earlier_faults: int = field(default=0, repr=False)
    earlier_findings: list[Finding] = field(default_factory=list, repr=False)

    def faults(self) -> list[dict[str, Any]]:
        return super().faults()[self.earlier_faults :]

    def findings(self) -> list[Finding]:
        findings = [finding for finding in super().findings() if finding.get("test") in (self.test, None)]
        return [finding for finding in findings if finding not in self.earlier_findings]


class SharedCluster:
    def __init__(self, cluster: Cluster, settings: Settings, is_external: bool) -> None:
        self.cluster = cluster
        #: Whether another program, such as `tidemark-sim app`, has started the cluster and chooses its faults.
        self.is_external = is_external
        #: The findings that belong to no test.
        self.outcome = Outcome(SESSION)
        self.cases: dict[str, Case] = {}
        self.has_reported_failure = False
        self._settings = settings
        self._running: Case | None = None
        # The findings that became known only after their test, or that have no test.
        self._late: list[Finding] = []

    def view(self, case: Case) -> Cluster:
        fields = {**vars(self.cluster), "seed": self.cluster.seed if case.seed is None else case.seed}
        earlier = list(self.outcome.findings)
        return ClusterOfTest(
            **fields, test=case.name, earlier_faults=len(self.cluster.faults()), earlier_findings=earlier
        )

    def begin(self, case: Case) -> None:
        body: dict[str, object] = {"name": case.name}
        if case.seed is not None:
            body["seed"] = case.seed
        if case.settings.faults and not self.is_external:
            body["faults"] = list(case.settings.faults)
        if self._announce(body):
            self._running = self.cases[case.name] = case

    def end(self, case: Case) -> str | None:
        """Heals the cluster. If the test has passed but must fail, returns the reason."""
        if self._running is not case:
            return None
        ended = self._end(case.outcome.failure)
        case.outcome.faults = ended["faults"]
        unmet = [f"{fault} was not injected, for lack of such a request or of a target" for fault in ended["unmet"]]
        case.outcome.warnings += unmet
        self.add_findings(ended["findings"], case)
        self._running = None
        reasons = [f"the cluster found {it['name']}" for it in case.outcome.findings if case.settings.rejects(it)]
        reasons += unmet if case.settings.strict else []
        return next(iter(reasons), None) if case.outcome.failure is None else None

    def report_failure(self, case: Case) -> None:
        """Reports a failure that the end of the test did not: one of a fixture, or of a finding. This also heals."""
        self.cases[case.name] = case
        # The test has failed anyway, and the simulator's output says why it does not respond.
        with suppress(SimulatorError):
            if self._announce({"name": case.name}):
                self.add_findings(self._end(case.outcome.failure)["findings"])

    def add_findings(self, findings: Iterable[Finding], current: Case | None = None) -> None:
        """Adds each finding to its test. A later text replaces an earlier one, whose counts may be too low."""
        grouped: dict[tuple[str | None, ...], list[Finding]] = {}
        for finding in findings:
            grouped.setdefault(_identity(finding), []).append(finding)
        for identity, alike in grouped.items():
            case = self.cases.get(alike[0].get("test") or SESSION)
            outcome = case.outcome if case else self.outcome
            others = [known for known in outcome.findings if _identity(known) != identity]
            if len(others) == len(outcome.findings) and (case is None or case is not current):
                self._late += alike
                outcome.is_shown = False
            outcome.findings = others + alike

    def rejected_late_findings(self) -> list[Finding]:
        """The findings that must fail the session, because they could not fail their test."""
        settings = {name: case.settings for name, case in self.cases.items()}
        return [it for it in self._late if settings.get(it.get("test") or SESSION, self._settings).rejects(it)]

    def _announce(self, body: dict[str, object]) -> bool:
        try:
            self.cluster._request("POST", "/tests", body)
        except SimulatorError as error:
            # Another process is running a test on this cluster, or the simulator is older than the plugin.
            if self.is_external and error.status in (HTTPStatus.CONFLICT, HTTPStatus.NOT_FOUND):
                return False
            raise
        return True

    def _end(self, failure: str | None) -> dict[str, Any]:
        response = self.cluster._request("DELETE", "/tests", None if failure is None else {"failure": failure})
        self.has_reported_failure |= failure is not None
        return dict(json.loads(response))


def _identity(finding: Finding) -> tuple[str | None, ...]:
    return finding["name"], finding.get("topic"), finding.get("test")
