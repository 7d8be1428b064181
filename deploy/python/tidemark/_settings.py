"""The plugin's options, ini options and marker, and the options of `tidemark-sim serve` that follow from them."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from .cluster import Finding

MARKER_ARGUMENTS = ("seeds", "faults", "topics", "config", "strict", "disk_mb", "allow", "topic_configs", "sasl", "tls")
PORT_MAX = 65535


def add_options(parser: pytest.Parser) -> None:
    session, port = "run all tests with one cluster", "as tidemark_session, with a bootstrap server on this port"
    add = parser.getgroup("tidemark", "tests with a simulated Kafka cluster").addoption
    add("--tidemark-seed", type=int, metavar="N", help="run each test with the faults of this seed")
    add("--tidemark-runs", type=int, metavar="N", help="run each test with N seeds, from --tidemark-seed or 0")
    add("--tidemark-out", default="tidemark-sim-reports", metavar="DIR", help="the directory for reports")
    add("--tidemark-session", action="store_true", help=session)
    add("--tidemark-bootstrap-port", metavar="PORT", help=port)
    parser.addini("tidemark_session", session, "bool", False)
    parser.addini("tidemark_bootstrap_port", port)
    parser.addini("tidemark_topics", "the topics to create, each NAME[:PARTITIONS]", "args")
    parser.addini("tidemark_topic_configs", "topic configs, one NAME:KEY=VALUE on each line", "linelist")
    parser.addini("tidemark_config", "broker configs, one KEY=VALUE on each line", "linelist")
    parser.addini("tidemark_disk_mb", "the size of each broker's disk in MiB")
    parser.addini("tidemark_sasl", "require SASL, with one USER:PASSWORD on each line", "linelist")
    parser.addini("tidemark_tls", "require TLS", "bool", False)
    parser.addini("tidemark_strict", "a finding, or an ordered fault that is not injected, fails the test", "bool", False)
    parser.addini("tidemark_allow", "the findings that fail no test, each FINDING[:TOPIC]", "args")


@dataclass(frozen=True)
class ClusterSettings:
    """The settings that are fixed when a cluster starts."""

    #: The number of partitions of each topic.
    topics: Mapping[str, str] = field(default_factory=dict)
    #: The keys are NAME:KEY.
    topic_configs: Mapping[str, str] = field(default_factory=dict)
    config: Mapping[str, str] = field(default_factory=dict)
    disk_mb: int | None = None
    sasl: Sequence[str] = ()
    tls: bool = False
    bootstrap_port: int | None = None

    def differences(self, other: ClusterSettings) -> list[str]:
        return [name for name, value in vars(self).items() if value != getattr(other, name)]

    def options(self) -> list[str]:
        options = [f"--topic={name}:{partitions}" for name, partitions in self.topics.items()]
        options += [f"--topic-config={key}={value}" for key, value in self.topic_configs.items()]
        options += [f"--config={key}={value}" for key, value in self.config.items()]
        options += [f"--sasl={user}" for user in self.sasl]
        numbers = {"--disk-mb": self.disk_mb, "--bootstrap-port": self.bootstrap_port}
        options += [f"{name}={number}" for name, number in numbers.items() if number is not None]
        return [*options, "--tls"] if self.tls else options


@dataclass(frozen=True)
class Settings:
    """The settings of the session, or of one test."""

    cluster: ClusterSettings
    strict: bool
    allow: Sequence[str]
    faults: Sequence[str] = ()
    #: Under `tidemark-sim app`, that command's own --allow decides about the fatal findings.
    is_under_app: bool = False

    @classmethod
    def of_session(cls, config: pytest.Config, options: Namespace) -> Settings:
        ini = config.getini
        port = options.tidemark_bootstrap_port or ini("tidemark_bootstrap_port")
        cluster = ClusterSettings(
            _with_topics({}, ini("tidemark_topics")),
            _assignments(config, "tidemark_topic_configs"),
            _assignments(config, "tidemark_config"),
            _number("tidemark_disk_mb", ini("tidemark_disk_mb")),
            list(ini("tidemark_sasl")),
            ini("tidemark_tls"),
            _number("the bootstrap port", port, PORT_MAX),
        )
        return cls(cluster, ini("tidemark_strict"), ini("tidemark_allow"))

    def with_marker(self, test: pytest.Item) -> Settings:
        """The marker adds topics, configs and allowed findings, and replaces the other settings."""
        marker, base = marker_arguments(test), self.cluster
        try:
            topic_configs = {
                f"{topic}:{key}": value
                for topic, configs in marker.get("topic_configs", {}).items()
                for key, value in _as_text(configs).items()
            }
            cluster = replace(
                base,
                topics=_with_topics(base.topics, _as_list(marker.get("topics", ()))),
                topic_configs={**base.topic_configs, **topic_configs},
                config={**base.config, **_as_text(marker.get("config", {}))},
                disk_mb=marker.get("disk_mb", base.disk_mb),
                sasl=_as_list(marker.get("sasl", base.sasl)),
                tls=bool(marker.get("tls", base.tls)),
            )
            allow = [*self.allow, *_as_list(marker.get("allow", ()))]
            faults = [kind for kinds in _as_list(marker.get("faults", ())) for kind in kinds.split(",")]
        except (AttributeError, TypeError):
            message = (
                "in the marker tidemark, config is a dict, topic_configs is a dict of dicts, "
                "and each of topics, faults, allow and sasl is a string or a list of strings"
            )
            raise pytest.fail.Exception(message, pytrace=False) from None
        return replace(self, cluster=cluster, strict=marker.get("strict", self.strict), allow=allow, faults=faults)

    def rejects(self, finding: Finding) -> bool:
        names = [finding["name"], "all"]
        patterns = [*names, *(f"{name}:{finding.get('topic')}" for name in names if finding.get("topic"))]
        is_fatal = finding.get("is_fatal", False) and not self.is_under_app
        return (self.strict or is_fatal) and not any(pattern in self.allow for pattern in patterns)

    def serve_options(self) -> list[str]:
        options = [*self.cluster.options(), *(f"--allow={finding}" for finding in self.allow)]
        if self.faults:
            options.append(f"--faults={','.join(self.faults)}")
        return [*options, "--strict"] if self.strict else options


def covers_all_tests(config: pytest.Config, options: Namespace) -> bool:
    """Whether the session's cluster starts before the suite is imported, and not with the fixture `tidemark_session`."""
    return any(getattr(options, name) or config.getini(name) for name in ["tidemark_session", "tidemark_bootstrap_port"])


def marker_arguments(test: pytest.Item) -> dict[str, Any]:
    """Merges the markers of the module, the class and the test. The closest one wins."""
    arguments: dict[str, Any] = {}
    for mark in test.iter_markers("tidemark"):
        if mark.args or not set(mark.kwargs) <= set(MARKER_ARGUMENTS):
            keywords = ", ".join(MARKER_ARGUMENTS)
            pytest.fail(f"{test.name}: the marker tidemark takes the keywords {keywords}", pytrace=False)
        arguments = {**mark.kwargs, **arguments}
    return {name: value for name, value in arguments.items() if value is not None}


def seeds_of(test: pytest.Item) -> list[int] | None:
    """The seeds of the options, or else of the marker."""
    seeds = marker_arguments(test).get("seeds")
    first, runs = test.config.getoption("--tidemark-seed"), test.config.getoption("--tidemark-runs")
    if first is not None or runs is not None:
        return [(first or 0) + run for run in range(runs or 1)]
    return None if seeds is None else list(range(seeds) if isinstance(seeds, int) else seeds)


def _with_topics(known: Mapping[str, str], topics: Iterable[str]) -> dict[str, str]:
    merged = dict(known)
    for topic in topics:
        name, _, partitions = topic.partition(":")
        merged[name] = partitions or merged.get(name, "1")
    return merged


def _assignments(config: pytest.Config, name: str) -> dict[str, str]:
    assignments = {}
    for line in config.getini(name):
        key, equals, value = line.partition("=")
        if not equals:
            raise pytest.UsageError(f"{name}: expected KEY=VALUE, but got {line!r}")
        assignments[key.strip()] = value.strip()
    return assignments


def _number(name: str, value: object, most: int | None = None) -> int | None:
    if value in ("", None):
        return None
    text = str(value)
    if not text.isdecimal() or int(text) < 1 or (most is not None and int(text) > most):
        raise pytest.UsageError(f"{name} must be a number from 1{f' to {most}' if most else ' on'}, but is {text!r}")
    return int(text)


def _as_text(configs: Mapping[str, object]) -> dict[str, str]:
    return {key: str(value).lower() if isinstance(value, bool) else str(value) for key, value in configs.items()}


def _as_list(names: str | Iterable[str]) -> list[str]:
    return [names] if isinstance(names, str) else list(names)
