"""The clusters of a pytest process, and the choice of one for each test."""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from argparse import Namespace
from dataclasses import replace
from pathlib import Path

import pytest

from ._case import Case, reports_directory
from ._environment import (
    CONTROLLED,
    OF_CONTROLLER,
    export_cluster,
    export_directory,
    export_no_cluster,
    external_cluster,
)
from ._outcome import SESSION, Outcome, finding_lines, printable, printable_lines
from ._server import Result, Server
from ._settings import Settings, covers_all_tests, marker_arguments, seeds_of
from ._shared_cluster import SharedCluster
from ._summary import ALLOW_UNDER_APP, Summary
from .cluster import Cluster

SEED_FIXTURE = "_tidemark_seed"
# The failures of `serve` about which the plugin decides for each test, because a marker can allow them.
DECIDED_BY_TEST = re.compile(r"^the cluster found | was not injected")


class Session:
    def __init__(self, config: pytest.Config, options: Namespace) -> None:
        self.config = config
        #: The command line. `config.getoption` does not have it until pytest has imported the first conftest.py files.
        self.options = options
        self.summary = Summary()
        #: The cluster of the `tidemark-sim app` that started this process.
        self.external = external_cluster()
        self.settings = replace(Settings.of_session(config, options), is_under_app=self.external is not None)
        #: The cluster to which the tests are announced.
        self.shared: SharedCluster | None = None
        #: The name of the only test to run.
        self.only_test: str | None = None
        self._server: Server | None = None
        self._patch = pytest.MonkeyPatch()
        config.add_cleanup(self._patch.undo)
        if self.external and os.environ.get(CONTROLLED) != self.external.control_url and self.worker is None:
            self.shared = SharedCluster(self.external, self.settings, is_external=True)
            self.only_test = os.environ.get("TIDEMARK_SIM_TEST") or None
            self._patch.delenv("TIDEMARK_SIM_TEST", raising=False)
            self._patch.setenv(CONTROLLED, self.external.control_url)

    @property
    def worker(self) -> str | None:
        """The ID of this process, if it is a worker of pytest-xdist."""
        return getattr(self.config, "workerinput", {}).get("workerid")

    @property
    def covers_all_tests(self) -> bool:
        return covers_all_tests(self.config, self.options)

    def cluster(self) -> Cluster:
        """The session's cluster. The first call starts it."""
        if self.external:
            return self.external
        if self._server is None:
            # pytest-xdist sets `workerinput` only after the import of conftest.py.
            worker = os.environ.get("PYTEST_XDIST_WORKER")
            out = reports_directory(self.config, self.options) / "-".join(filter(None, ["session", worker]))
            # The fixture tmp_path_factory does not exist before collection.
            directory = Path(tempfile.mkdtemp(prefix="tidemark-session-"))
            self.config.add_cleanup(lambda: shutil.rmtree(directory, ignore_errors=True))
            self._server = Server([*self.settings.serve_options(), f"--out={out}"], directory)
            # pytest does not call `finish` after a usage error or an error in conftest.py.
            self.config.add_cleanup(self._server.close)
            self.shared = SharedCluster(self._server.cluster, self.settings, is_external=False)
            (directory / "application").mkdir()
            export_directory(self._patch, directory / "application")
            self.export()
        return self._server.cluster

    def export(self) -> None:
        if self._server:
            export_cluster(self._patch, self._server.cluster)
        else:
            export_no_cluster(self._patch)

    def hide_cluster_from_workers(self) -> None:
        """The controller of pytest-xdist runs no test, and needs its cluster only for conftest.py."""
        if self._server:
            self.export()
            self._patch.setenv(OF_CONTROLLER, self._server.cluster.control_url)

    def is_used_by(self, fixtures: list[str]) -> bool:
        return self.covers_all_tests or SEED_FIXTURE in fixtures or SESSION in fixtures

    def new_case(self, test: pytest.Item) -> Case:
        """Chooses the test's cluster and seed. Fails the test if no cluster can have its marker's settings."""
        fixtures = getattr(test, "fixturenames", [])
        settings, outcome = self.settings.with_marker(test), Outcome(test.nodeid)
        if self.external:
            self._note_unused(test, settings)
            outcome.seed = self.external.seed
            return Case(test, self.only_test or test.nodeid, settings, None, outcome, has_own_cluster=False)

        seed = self._seed(test, outcome) if self.is_used_by(fixtures) else None
        differences = settings.cluster.differences(self.settings.cluster)
        case = Case(test, test.nodeid, settings, seed, outcome, has_own_cluster=self.shared is None)
        if self.shared is None:
            return case
        if differences and self.is_used_by(fixtures):
            if "tidemark" not in fixtures or SESSION in fixtures or settings.cluster.bootstrap_port is not None:
                names = ", ".join(f"tidemark_{name}" for name in differences)
                message = f"the marker's {', '.join(differences)} cannot change the session's cluster"
                pytest.fail(f"{message}, which this test uses. Set {names} in pytest's ini file.", pytrace=False)
            case.has_own_cluster = True
        else:
            outcome.seed = 0 if seed is None and settings.faults else seed
            outcome.repeat = case.repeat_command("--tidemark-session")
        return case

    def finish(self) -> None:
        """Stops the session's cluster, and completes the summary."""
        shared, result = self.shared, self._server.stop() if self._server else None
        if shared is None:
            return
        if result is not None:
            shared.add_findings(result.findings)
            self.summary.notes += map(printable, result.hints)
            if shared.cases and result.has_connected is not None:
                self.summary.connected.append(result.has_connected)
            for outcome in [shared.outcome, *(case.outcome for case in shared.cases.values())]:
                outcome.report = result.report if outcome.failure or outcome.findings else None
        if self.external and any(case.outcome.findings and case.settings.allow for case in shared.cases.values()):
            self.summary.notes.append(ALLOW_UNDER_APP)
        if shared.outcome.findings:
            self.summary.outcomes.append(shared.outcome)
        if reasons := _session_failure(shared, result):
            report = [printable(f"report: {result.report}")] if result and result.report else []
            text = "\n".join(reasons)
            self.summary.errors.append("\n".join([text, *(line for line in report if line not in text)]))

    def _seed(self, test: pytest.Item, outcome: Outcome) -> int | None:
        parameters = getattr(getattr(test, "callspec", None), "params", {})
        if SEED_FIXTURE in parameters:
            return int(parameters[SEED_FIXTURE])
        seeds = seeds_of(test)
        if seeds and len(seeds) > 1:
            outcome.warnings.append(f"pytest cannot parametrize this test, so it has run only with seed {seeds[0]}")
        return seeds[0] if seeds else None

    def _note_unused(self, test: pytest.Item, settings: Settings) -> None:
        names = [name for name, value in vars(settings.cluster).items() if value]
        names += [name for name in ("seeds", "faults") if name in marker_arguments(test)]
        if settings.strict and self.shared is None:
            names.append("strict")
        self.summary.unused_settings.extend(name for name in names if name not in self.summary.unused_settings)


SESSION_KEY = pytest.StashKey[Session]()


def _session_failure(shared: SharedCluster, result: Result | None) -> list[str]:
    """The reasons for a failure that no test has shown."""
    lines = []
    for finding in shared.rejected_late_findings():
        where = f"in {finding.get('test')}" if finding.get("test") else "outside the tests"
        lines += [printable(f"the cluster found {finding['name']} {where}"), *finding_lines(finding)]
    if lines or result is None or result.failure is None:
        return lines
    is_explained = shared.has_reported_failure or not shared.cases or DECIDED_BY_TEST.search(result.failure)
    return [] if is_explained and result.is_complete else [printable(result.failure), printable_lines(result.details())]
