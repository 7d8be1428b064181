"""The hooks around each test: they announce it to a shared cluster, and add the outcome to pytest's reports."""

from __future__ import annotations

import warnings
from collections.abc import Generator
from contextlib import suppress
from typing import Any

import pytest

from . import _junit
from ._case import CASE, Case
from ._outcome import printable
from ._session import Session
from ._shared_cluster import SharedCluster
from .cluster import SimulatorError, SimulatorWarning


class TestHooks:
    def __init__(self, session: Session) -> None:
        self._session = session
        # pytest also makes a report for each subtest, while the test is still running.
        self._is_in_call = False
        self._patch = pytest.MonkeyPatch()

    def case(self, test: pytest.Item) -> Case:
        if CASE not in test.stash:
            case = test.stash[CASE] = self._session.new_case(test)
            if case.has_own_cluster or self._session.shared:
                self._session.summary.outcomes.append(case.outcome)
                if (key := (_junit.KEY_PROPERTY, _junit.key(test.nodeid))) not in test.user_properties:
                    test.user_properties.append(key)
        return test.stash[CASE]

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """Runs after the fixtures' setup, one of which may have started the session's cluster."""
        if self._session.shared or self._session.external:
            self.case(item)

    @pytest.hookimpl(tryfirst=True, specname="pytest_runtest_call")
    def pytest_runtest_call_begin(self, item: pytest.Item) -> None:
        if (case := item.stash.get(CASE, None)) and (shared := self._shared(case)):
            if case.seed is not None:
                self._patch.setenv("TIDEMARK_SIM_SEED", str(case.seed))
            try:
                shared.begin(case)
            except SimulatorError as error:
                raise pytest.fail.Exception(printable(str(error)), pytrace=False) from None

    @pytest.hookimpl(trylast=True, specname="pytest_runtest_call")
    def pytest_runtest_call_end(self, item: pytest.Item) -> None:
        """Fails an xfail test for a finding, because pytest decides by the call whether the test has passed."""
        case = item.stash.get(CASE, None)
        if case is None or item.get_closest_marker("xfail") is None:
            return
        if shared := self._shared(case):
            findings = [it for it in shared.cluster.findings() if it.get("test") == case.name]
        else:
            findings = case.own_cluster.findings() if case.own_cluster else []
        if rejected := next(filter(case.settings.rejects, findings), None):
            pytest.fail(f"the cluster found {rejected['name']}", pytrace=False)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_call(self) -> Generator[None, Any, None]:
        self._is_in_call = True
        yield
        self._is_in_call = False
        self._patch.undo()

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> None:
        if (case := item.stash.get(CASE, None)) and case.outcome.failure is None:
            for warning in case.outcome.warnings:
                line = (item.location[1] or 0) + 1
                warnings.warn_explicit(SimulatorWarning(printable(warning)), None, str(item.path), line)

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, None]:
        report = (yield).get_result()
        if report.when == "setup" and report.failed and self._session.shared:
            # The marker may be the cause of this failure.
            with suppress(pytest.fail.Exception):
                self.case(item)
        if (case := item.stash.get(CASE, None)) is None:
            return
        case.record(report)
        if (shared := self._shared(case)) and not self._is_in_call:
            if report.when == "call":
                _end(shared, case, report)
            elif report is case.failed_report:
                shared.report_failure(case)
            elif report.skipped:
                # A fixture may have ordered a fault before another one skipped the test.
                with suppress(SimulatorError):
                    shared.cluster.heal()
            if report.failed:
                report.sections.append(("tidemark", "\n".join(case.outcome.lines())))
                case.outcome.is_shown = shared.is_external
        if report.when == "teardown":
            if report.skipped:
                # pytest does not print the error of an xfail test's teardown.
                case.outcome.is_shown = False
            # A plugin that repeats failed tests runs the same item again.
            del item.stash[CASE]

    def _shared(self, case: Case) -> SharedCluster | None:
        return None if case.has_own_cluster else self._session.shared


def _end(shared: SharedCluster, case: Case, report: pytest.TestReport) -> None:
    try:
        reason = shared.end(case)
    except SimulatorError as error:
        reason = str(error)
    if reason is not None and report.passed:
        report.outcome, report.longrepr = "failed", printable(reason)
        # A test that is expected to fail has passed, but pytest would not count this failure.
        vars(report).pop("wasxfail", None)
        case.record(report)
        shared.report_failure(case)
