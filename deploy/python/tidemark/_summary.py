"""The outcomes of a session's tests, and their section in pytest's terminal summary."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from typing import Any

import pytest

from ._outcome import SESSION, Outcome, printable

NO_CONNECTION = (
    "warning: no test connected to the simulated cluster. "
    "The suite must read KAFKA_BOOTSTRAP_SERVERS, or have its port in tidemark_bootstrap_port."
)

NO_CLUSTER = (
    "warning: no test used a simulated cluster, so --tidemark-seed and --tidemark-runs had no effect. "
    "Add --tidemark-session, or use the fixture tidemark."
)
ALLOW_UNDER_APP = "The plugin's allow does not apply to `tidemark-sim app`, which has its own --allow."


@dataclass
class Summary:
    outcomes: list[Outcome] = field(default_factory=list)
    #: The failures that became known only at the end of the session.
    errors: list[str] = field(default_factory=list)
    #: The settings that the plugin could not apply, because it did not start the cluster.
    unused_settings: list[str] = field(default_factory=list)
    #: For each session cluster that has had tests, whether a client has connected. pytest-xdist has several.
    connected: list[bool] = field(default_factory=list)
    #: More lines for the end of the section. A worker of pytest-xdist has none.
    notes: list[str] = field(default_factory=list)

    def as_data(self) -> dict[str, Any]:
        return asdict(self)

    def add_data(self, data: dict[str, Any]) -> None:
        """Adds the summary of a worker of pytest-xdist."""
        self.outcomes += [Outcome(**outcome) for outcome in data["outcomes"]]
        self.errors += data["errors"]
        self.connected += data["connected"]
        self.unused_settings += [name for name in data["unused_settings"] if name not in self.unused_settings]

    def error_reports(self) -> list[pytest.TestReport]:
        location = (SESSION, None, SESSION)
        return [pytest.TestReport(SESSION, location, {}, "failed", error, "teardown") for error in self.errors]

    def lines(self) -> list[str]:
        lines = []
        for outcome in self.outcomes:
            if (outcome.findings or outcome.report) and not outcome.is_shown:
                lines.append("outside the tests" if outcome.test == SESSION else printable(outcome.test))
                lines += [f"  {line}" for line in outcome.lines()]
        if self.unused_settings:
            names = ", ".join(self.unused_settings)
            lines.append(f"The cluster was already running, so only the options of tidemark-sim set these: {names}")
        is_error = any("never connected" in error for error in self.errors)
        if self.connected and not any(self.connected) and not is_error:
            lines.append(NO_CONNECTION)
        return lines + self.notes
