"""The addresses of a simulated cluster, and the client of its HTTP control port."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass, field
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any, TypedDict
from urllib.parse import urlsplit

# The longest wait for the simulator to start, respond or stop.
TIMEOUT_SECONDS = 120

# The variables of a cluster with SASL or TLS, and librdkafka's names for them.
SECURITY_SETTINGS = {
    "KAFKA_SECURITY_PROTOCOL": "security.protocol",
    "KAFKA_SSL_CA_LOCATION": "ssl.ca.location",
    "KAFKA_SASL_MECHANISM": "sasl.mechanism",
    "KAFKA_SASL_USERNAME": "sasl.username",
    "KAFKA_SASL_PASSWORD": "sasl.password",
}


class SimulatorError(Exception):
    """The simulator did not start, did not respond or rejected a request."""

    #: The HTTP status, if the simulator rejected a request.
    status: int | None = None


class SimulatorWarning(UserWarning):
    """A test did not get a fault or a seed that it had ordered."""


class _FindingOrigin(TypedDict, total=False):
    topic: str | None
    test: str | None
    #: Whether it proves missing or wrong records, and so fails a test that is not strict.
    is_fatal: bool


class Finding(_FindingOrigin):
    """A mistake of the application that the cluster saw."""

    name: str
    what: str
    remedy: str


@dataclass(frozen=True)
class Cluster:
    """Three simulated brokers and a schema registry on loopback ports."""

    bootstrap_servers: str
    schema_registry_url: str
    control_url: str
    seed: int
    #: More environment variables, such as those for SASL and TLS.
    variables: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)

    @classmethod
    def from_environment(cls) -> Cluster | None:
        """The cluster of the `tidemark-sim app` that started this process, if there is one."""
        if not os.environ.get("TIDEMARK_SIM_URL"):
            return None
        try:
            return cls(
                os.environ["KAFKA_BOOTSTRAP_SERVERS"],
                os.environ["SCHEMA_REGISTRY_URL"],
                os.environ["TIDEMARK_SIM_URL"],
                int(os.environ.get("TIDEMARK_SIM_SEED", "0")),
                {name: os.environ[name] for name in SECURITY_SETTINGS if name in os.environ},
            )
        except KeyError as name:
            raise SimulatorError(f"TIDEMARK_SIM_URL is set, but {name} is not") from None

    def environment(self) -> dict[str, str]:
        """The environment variables with which an application finds this cluster."""
        return {
            **self.variables,
            "KAFKA_BOOTSTRAP_SERVERS": self.bootstrap_servers,
            "SCHEMA_REGISTRY_URL": self.schema_registry_url,
            "TIDEMARK_SIM_URL": self.control_url,
            "TIDEMARK_SIM_SEED": str(self.seed),
        }

    def client_config(self) -> dict[str, str]:
        """The settings with which a client that is based on librdkafka connects, also with SASL and TLS."""
        security = {key: self.variables[name] for name, key in SECURITY_SETTINGS.items() if name in self.variables}
        return {"bootstrap.servers": self.bootstrap_servers, **security}

    def inject(
        self,
        fault: str,
        on: str | None = None,
        *,
        nth: int | None = None,
        ms: int | None = None,
        broker: int | None = None,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
    ) -> None:
        """Injects a fault now, or at the `nth` request from now that matches the trigger `on`.

        `ms` is the fault's duration. The other arguments select the request or the fault's target.
        """
        fields = {
            "fault": fault,
            "on": on,
            "nth": nth,
            "ms": ms,
            "broker": broker,
            "topic": topic,
            "partition": partition,
            "group": group,
            "transactional_id": transactional_id,
        }
        __tracebackhide__ = True
        try:
            self._request("POST", "/faults", {name: value for name, value in fields.items() if value is not None})
        except SimulatorError as error:
            if error.status != HTTPStatus.BAD_REQUEST:
                raise
            rejection = SimulatorError(f"cannot inject {fault}: {_reason(str(error), fault, on)}")
            rejection.status = error.status
            raise rejection from None

    def heal(self) -> None:
        """Cancels the waiting faults, and returns when the cluster is healthy."""
        self._request("DELETE", "/faults")

    def faults(self) -> list[dict[str, Any]]:
        """The faults of the run. The `state` of each is waiting, injected, skipped or cancelled."""
        return list(json.loads(self._request("GET", "/faults")))

    def findings(self) -> list[Finding]:
        """The mistakes that the cluster has seen so far."""
        return list(json.loads(self._request("GET", "/findings")))

    def fail(self, message: str) -> None:
        """Marks the run as failed, so that the simulator writes a report when it stops."""
        self._request("POST", "/fail", {"message": message})

    def _request(self, method: str, path: str, fields: object = None) -> str:
        body = None if fields is None else json.dumps(fields)
        try:
            # Unlike urllib, http.client ignores the proxies in the environment.
            with closing(HTTPConnection(urlsplit(self.control_url).netloc, timeout=TIMEOUT_SECONDS)) as connection:
                connection.request(method, path, body, {"Content-Type": "application/json"})
                response = connection.getresponse()
                text = response.read().decode()
        except (OSError, HTTPException) as error:
            raise SimulatorError(f"{method} {self.control_url}{path}: {error}") from None
        if response.status >= 400:
            rejection = SimulatorError(f"{method} {path} returned {response.status}: {text.strip()}")
            rejection.status = response.status
            raise rejection
        return text


def _reason(rejection: str, fault: str, trigger: str | None) -> str:
    """Why the simulator has rejected a fault, without the terms of HTTP and JSON."""
    try:
        reason = str(json.loads(rejection.partition(": ")[2])["error"])
    except (ValueError, KeyError, TypeError):
        return rejection
    reason = re.sub(r"^invalid JSON body: | at line \d+ column \d+$", "", reason)
    for what, name in [("fault", fault), ("trigger", trigger)]:
        reason = reason.replace(f"unknown variant `{name}`", f"unknown {what} `{name}`")
    return reason
