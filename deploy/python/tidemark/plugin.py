"""The pytest plugin: the fixture `tidemark`, the marker of the same name and the options `--tidemark-*`."""

from __future__ import annotations

import os
import re
import shlex
import zlib
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

import pytest

from ._server import Server
from .cluster import Cluster, SimulatorError


@dataclass
class Marker:
    """The arguments of `pytest.mark.tidemark`."""

    seeds: int | Iterable[int] | None = None
    faults: str | Sequence[str] = ()
    topics: str | Sequence[str] = ()
    config: Mapping[str, object] = field(default_factory=dict)
    strict: bool = False
    disk_mb: int | None = None

    @classmethod
    def of(cls, test: pytest.Item) -> Marker:
        """Merges the markers of the module, the class and the test. The closest one wins."""
        names = [argument.name for argument in fields(cls)]
        arguments: dict[str, Any] = {}
        for mark in test.iter_markers("tidemark"):
            if mark.args or not set(mark.kwargs) <= set(names):
                pytest.fail(f"{test.name}: the marker tidemark takes the keywords {', '.join(names)}", pytrace=False)
            arguments = {**mark.kwargs, **arguments}
        return cls(**arguments)

    def serve_options(self) -> list[str]:
        options = [f"--topic={topic}" for topic in _as_list(self.topics)]
        for key, value in self.config.items():
            options.append(f"--config={key}={str(value).lower() if isinstance(value, bool) else value}")
        if self.faults:
            options.append(f"--faults={','.join(_as_list(self.faults))}")
        if self.disk_mb is not None:
            options.append(f"--disk-mb={self.disk_mb}")
        if self.strict:
            options.append("--strict")
        return options


@dataclass
class Run:
    """One test with its own simulator."""

    test: pytest.Item
    server: Server
    seed: int | None
    failure: pytest.TestReport | None = None

    def finish(self) -> str | None:
        """Stops the simulator. If the test or the simulator has failed, returns the explanation."""
        try:
            if self.failure is not None:
                # If the simulator has exited, its output says why.
                with suppress(SimulatorError):
                    self.server.cluster.fail(f"{self.test.nodeid} failed")
        finally:
            code = self.server.stop()
        if self.failure is None and code == 0:
            return None
        file = os.path.relpath(self.test.path, self.test.config.invocation_params.dir)
        repeat = ["pytest", f"{file}::{self.test.nodeid.partition('::')[2]}"]
        if self.seed is not None:
            repeat.append(f"--tidemark-seed={self.seed}")
        output = self.server.output() or f"tidemark-sim exited with {code}"
        return f"seed: {self.server.cluster.seed}\n{output}\nrepeat: {shlex.join(repeat)}"


RUN = pytest.StashKey[Run]()


def pytest_addoption(parser: pytest.Parser) -> None:
    add = parser.getgroup("tidemark", "tests that use the fixture tidemark").addoption
    add("--tidemark-seed", type=int, metavar="N", help="run each test with the faults of this seed")
    add("--tidemark-runs", type=int, metavar="N", help="run each test with N seeds, from --tidemark-seed or 0")
    add("--tidemark-out", default="tidemark-sim-reports", metavar="DIR", help="the directory for reports")


def pytest_configure(config: pytest.Config) -> None:
    names = ", ".join(argument.name for argument in fields(Marker))
    config.addinivalue_line("markers", f"tidemark({names}): the test's simulated cluster; the test runs once per seed")
    for option, least in [("--tidemark-seed", 0), ("--tidemark-runs", 1)]:
        if (value := config.getoption(option)) is None:
            continue
        if value < least:
            raise pytest.UsageError(f"{option} must be at least {least}")
        if Cluster.from_environment():
            raise pytest.UsageError(f"{option} has no effect on the running cluster that TIDEMARK_SIM_URL names")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    test = metafunc.definition
    if "_tidemark_seed" not in metafunc.fixturenames:
        if any(mark.name == "tidemark" for mark in test.own_markers):
            pytest.fail(f"{test.name} has the marker tidemark, but does not use the fixture", pytrace=False)
        return
    seeds = Marker.of(test).seeds
    first, runs = metafunc.config.getoption("--tidemark-seed"), metafunc.config.getoption("--tidemark-runs")
    if first is not None or runs is not None:
        seeds = [(first or 0) + run for run in range(runs or 1)]
    if seeds is not None and not Cluster.from_environment():
        seeds = list(range(seeds) if isinstance(seeds, int) else seeds)
        metafunc.parametrize("_tidemark_seed", seeds, ids=[f"seed{seed}" for seed in seeds])


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    report = (yield).get_result()
    if report.failed and RUN in item.stash:
        item.stash[RUN].failure = report


@pytest.fixture
def _tidemark_seed() -> int | None:
    """The seed whose faults the test gets. `pytest_generate_tests` overrides it."""
    return None


@pytest.fixture
def tidemark(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, _tidemark_seed: int | None
) -> Iterator[Cluster]:
    """A simulated Kafka cluster: that of `tidemark-sim app`, or else a new one for this test."""
    with pytest.MonkeyPatch.context() as patch:
        _exclude_loopback_from_proxies(patch)
        if cluster := Cluster.from_environment():
            yield cluster
            return
        test = request.node
        options = [*Marker.of(test).serve_options(), f"--out={_report_directory(test)}"]
        if _tidemark_seed is not None:
            options.append(f"--seed={_tidemark_seed}")
        patch.setenv("TIDEMARK_SIM_DIR", str(tmp_path_factory.mktemp("tidemark")))
        patch.setenv("TIDEMARK_SIM_RESTARTS", "0")
        server = Server(options, tmp_path_factory.mktemp("tidemark-sim") / "output.txt")
        run = test.stash[RUN] = Run(test, server, _tidemark_seed)
        for name, value in server.cluster.environment().items():
            patch.setenv(name, value)
        yield server.cluster
    # The simulator stops only now, because other fixtures close their clients in their teardown.
    if explanation := run.finish():
        if run.failure is None:
            pytest.fail(explanation, pytrace=False)
        if run.failure.when == "call":
            test.add_report_section("teardown", "tidemark", explanation)
        else:
            # pytest prints no teardown sections below an error in another fixture.
            run.failure.sections.append(("tidemark", explanation))


def _exclude_loopback_from_proxies(patch: pytest.MonkeyPatch) -> None:
    """Lets the application's HTTP clients reach the schema registry."""
    hosts = os.environ.get("no_proxy") or os.environ.get("NO_PROXY", "")
    if hosts != "*":
        for name in ["no_proxy", "NO_PROXY"]:
            patch.setenv(name, f"{hosts},127.0.0.1".lstrip(","))


def _report_directory(test: pytest.Item) -> Path:
    """Each test has its own directory, because the simulator names a report only by its seed."""
    name = re.sub(r"\W+", "-", test.name, flags=re.ASCII).strip("-")[:100]
    reports = Path(test.config.invocation_params.dir, test.config.getoption("--tidemark-out"))
    return reports / f"{name}-{zlib.crc32(test.nodeid.encode()):08x}"


def _as_list(names: str | Sequence[str]) -> list[str]:
    return [names] if isinstance(names, str) else list(names)
